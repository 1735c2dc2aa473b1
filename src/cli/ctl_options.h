/* ctl_options.h -- the command line: one table of options, of which each command takes some. */
#ifndef QUORUM_CLI_CTL_OPTIONS_H
#define QUORUM_CLI_CTL_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/wide.h"
#include "cli/ctl.h"

enum ctl_option {
    CTL_OPTION_HELP,
    CTL_OPTION_HOST,
    CTL_OPTION_PORT,
    CTL_OPTION_SOCKET,
    CTL_OPTION_PROFILE,
    CTL_OPTION_PASSWORD,
    CTL_OPTION_USER,
    CTL_OPTION_READY,
    CTL_OPTION_JSON,
    CTL_OPTION_YES,
    CTL_OPTION_FORCE,
    CTL_OPTION_LEARNER,
    CTL_OPTION_FULL,
    CTL_OPTION_BRIEF,
    CTL_OPTION_DRY_RUN,
    CTL_OPTION_WAIT_FOR_SHARDS,
    CTL_OPTION_EXCLUDE,
    CTL_OPTION_BY,
    CTL_OPTION_ID,
    CTL_OPTION_RAFT,
    CTL_OPTION_HTTP,
    CTL_OPTION_REDIS,
    CTL_OPTION_FROM,
    CTL_OPTION_TO,
    CTL_OPTION_COUNT,
    CTL_OPTION_TO_DIRECTORY, /* --to, too */
    CTL_OPTION_EVERY,
    CTL_OPTION_KEEP,
    CTL_OPTION_FOLLOW,
    CTL_OPTION_UPLOAD_EVERY,
    CTL_OPTION_SINCE,
    CTL_OPTION_FORGET,
    CTL_OPTION_ENCRYPTION_KEY,
    CTL_OPTION_CLUSTER,
    CTL_OPTION_WITH,
    CTL_OPTION_EMPTY,
    CTL_OPTION_UNTIL,
    CTL_OPTION_LOG,
    CTL_OPTION_NEW_SHARD,
    CTL_OPTION_PASSWORDS,
    CTL_OPTION_FROM_BACKUP, /* --from, too */
    CTL_OPTION_RDB_VERSION,
    CTL_OPTION_OMIT,
    CTL_OPTION_OF_KEY, /* --key, too */
    CTL_OPTION_CUT_OVER,
    CTL_OPTION_VERIFY,
    CTL_OPTION_IGNORE_MEMORY,
    CTL_OPTION_SINGLE_NODE,
    CTL_OPTION_JSON_VERSION,
    CTL_OPTION_DATA,
    CTL_OPTION_CONF,
    CTL_OPTION_SHARDS,
    CTL_OPTION_ZONES,
    CTL_OPTION_MEMORY,
    CTL_OPTION_ARCHIVE,
    CTL_OPTION_LOAD_BALANCER,
    CTL_OPTION_CLIENTS,
    CTL_OPTION_REDIS_COMPAT,
    CTL_OPTION_TLS,
    CTL_OPTION_CACERT,
    CTL_OPTION_CACERTDIR,
    CTL_OPTION_CERT,
    CTL_OPTION_KEY,
    CTL_OPTION_SNI,
    CTL_OPTION_INSECURE,
    CTL_OPTIONS_COUNT
};
_Static_assert(CTL_OPTIONS_COUNT <= WIDE_BITS, "each option needs a bit");

#define CTL_BIT(option) ((wide)1 << (option))
/* What every command takes that asks a node. */
#define CTL_OPTIONS_NODE                                                                           \
    (CTL_BIT(CTL_OPTION_HOST) | CTL_BIT(CTL_OPTION_PORT) | CTL_BIT(CTL_OPTION_PASSWORD) |          \
     CTL_BIT(CTL_OPTION_USER) | CTL_BIT(CTL_OPTION_SOCKET) | CTL_BIT(CTL_OPTION_PROFILE) |         \
     CTL_OPTIONS_TLS)
#define CTL_OPTIONS_TLS                                                                            \
    (CTL_BIT(CTL_OPTION_TLS) | CTL_BIT(CTL_OPTION_CACERT) | CTL_BIT(CTL_OPTION_CACERTDIR) |        \
     CTL_BIT(CTL_OPTION_CERT) | CTL_BIT(CTL_OPTION_KEY) | CTL_BIT(CTL_OPTION_SNI) |                \
     CTL_BIT(CTL_OPTION_INSECURE))

enum { CTL_ARGUMENTS_MAX = LIMIT_MEMBERS, CTL_LIST_BYTES = 256 };

/* Strings are borrowed from the command line and the environment; NULL when not given. */
struct ctl_options {
    wide given; /* CTL_BIT of each option that was */
    struct ctl_target target;
    bool is_port_named; /* by a flag or a variable */
    struct ctl_tls tls; /* of the flags or variables */
    const char *socket;
    const char *profile;
    uint64_t shards;
    char zones[CTL_LIST_BYTES]; /* joined by commas, as omit is */
    const char *memory;
    const char *archive;
    const char *balancer;
    const char *clients;
    const char *redis_compat;
    const char *id;
    const char *raft;
    const char *http;
    const char *redis;
    uint64_t from;
    uint64_t to;
    uint64_t count;
    uint64_t awaited_shards;
    uint64_t excluded_shards; /* a bit for each number */
    const char *by;
    const char *directory;
    uint64_t every_seconds;
    uint64_t keep;
    uint64_t upload_seconds;
    const char *since;
    const char *encryption_key;
    const char *cluster;
    const char *with;
    const char *until;
    const char *log;
    const char *new_shard;
    const char *passwords;
    const char *backup;
    uint64_t rdb_version;
    char omit[CTL_LIST_BYTES]; /* the values of each --omit, joined by commas; empty: none */
    const char *key;
    const char *verify;
    const char *json_version;
    const char *data;
    const char *conf;
    const char *arguments[CTL_ARGUMENTS_MAX]; /* what is no option */
    int arguments_count;
};

static inline bool ctl_options_has(const struct ctl_options *options, enum ctl_option option)
{
    return (options->given & CTL_BIT(option)) != 0;
}

/* Whether to print for a person: with --brief, or on a terminal without --full. Pipes get the full
 * text, because scripts read it. */
bool ctl_options_want_brief(const struct ctl_options *options);

/* A command of quorumctl. */
struct ctl_command {
    const char *name;
    const char *summary; /* one line for the list of commands */
    const char *usage;   /* its arguments, as "DIR [--from N]" */
    const char *help;    /* the manual behind the usage line */
    const char *exits;   /* what the exit status says */
    wide options;        /* CTL_BIT of each that it takes; --help need not be among them */
    int arguments_min;
    int arguments_max;
    enum ctl_exit (*run)(const struct ctl_options *options);
};

/*
 * Reads what follows the command's name. The host defaults to localhost; the port, the user and the
 * password default to those of the environment (see ctl_node_help).
 *
 * An option's value follows it or, for long names, a "=". "--" ends the options. Returns false with
 * one line in error (CTL_ERROR_BYTES) when the line makes no sense for this command; with --help
 * given, nothing else is judged.
 */
bool ctl_options_parse(const struct ctl_command *command, int argc, const char *const *argv,
                       struct ctl_options *out, char *error);

/* The long name of an option, with its dashes, and whether a value belongs to it. */
const char *ctl_option_name(enum ctl_option option, bool *takes_value);

/* The lines on -h, -p, -a, --user and TLS in the manual of every command that takes them. */
extern const char ctl_node_help[];

/* Appends the manual of a command. */
void ctl_help_write(const struct ctl_command *command, struct buf *out);

/* Says why the command line makes no sense, and where the manual is; returns CTL_USAGE. */
enum ctl_exit ctl_usage(const char *command, const char *why);

#endif
