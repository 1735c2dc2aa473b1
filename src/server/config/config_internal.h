/* config_internal.h -- what the config_*.c files share: the table, values, addresses, layers. */
#ifndef QUORUM_SERVER_CONFIG_CONFIG_INTERNAL_H
#define QUORUM_SERVER_CONFIG_CONFIG_INTERNAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/config_text.h"
#include "base/result.h"
#include "base/slice.h"
#include "server/config/config.h"

/* ---- The table (config_table.c), and its rows by name (config_lookup.c) ---- */

enum config_type {
    CONFIG_TYPE_STRING,        /* char * */
    CONFIG_TYPE_PASSWORD,      /* struct buf; any bytes */
    CONFIG_TYPE_PORT,          /* uint16_t, 1 to 65535 */
    CONFIG_TYPE_INTEGER,       /* uint32_t */
    CONFIG_TYPE_LONG,          /* uint64_t */
    CONFIG_TYPE_SIGNED,        /* int64_t; min and max are the bits of such */
    CONFIG_TYPE_BYTES,         /* uint64_t; 100, 1k = 1000, 1kb = 1024, m, mb, g, gb */
    CONFIG_TYPE_SHARE,         /* struct config_share; as BYTES, or 1% to 100% */
    CONFIG_TYPE_MILLISECONDS,  /* uint32_t; 150, 150ms, 2s */
    CONFIG_TYPE_SECONDS,       /* uint32_t; 60, 60s */
    CONFIG_TYPE_BOOLEAN,       /* bool; yes or no */
    CONFIG_TYPE_WORD,          /* uint32_t, the position in words */
    CONFIG_TYPE_CHOICES,       /* uint32_t, a bit for each of words, shown with blanks between */
    CONFIG_TYPE_WORDS,         /* struct config_list, shown with blanks between */
    CONFIG_TYPE_ADDRESSES,     /* struct config_list of [id=]host:port, shown with commas */
    CONFIG_TYPE_OUTPUT_LIMITS, /* struct config_output_limit[CONFIG_CLASSES] */
    CONFIG_TYPE_EVENTS,        /* uint32_t, classes of keyspace events; letters */
    CONFIG_TYPE_PERCENTILES,   /* struct percentiles */
    CONFIG_TYPE_FACT,          /* no field: can only be what it is */
};

enum config_flag {
    CONFIG_MUTABLE = 1,  /* CONFIG SET may change it */
    CONFIG_SECRET = 2,   /* never shown in the log or in error messages */
    CONFIG_FIXED = 4,    /* as in Redis, CONFIG SET refuses it even with the value it has */
    CONFIG_HIDDEN = 8,   /* CONFIG GET shows it only when it is named, not by a pattern */
    CONFIG_SEVERAL = 16, /* a STRING that may be several words of a line */
    CONFIG_IDLE = 32,    /* nothing depends on it */
    CONFIG_CLUSTER = 64, /* the cluster's: command/admin/cluster_options.h */
    CONFIG_SWITCH = 128, /* on the command line, the flag alone means yes */
};

struct config_directive {
    const char *name;
    const char *alias; /* another name for the same, or NULL */
    /* Its names in CONFIG GET and SET, NULL-terminated; NULL: the two above. Redis's clients mean
     * their own port by 'port'. */
    const char *const *client_names;
    const char *argument; /* what --help calls the value */
    const char *summary;  /* for --help */
    const char *section;  /* heading for --help */
    /* Text of the default, parsed like any other; NULL: resolved when all layers are read. */
    const char *default_text;
    /* NULL-terminated. WORD, CHOICES: the values. FACT: what else a file may ask for, because what
     * is true here serves as well; a warning says so. */
    const char *const *words;
    const char *advice; /* FACT: why it is so, and what to do instead */
    /* Further demands on one value (STRING) or one item (WORDS), or NULL. */
    bool (*check)(struct slice value, struct buf *reason);
    uint64_t min, max; /* numbers; max 0 for all others */
    size_t offset;     /* of the field in struct config */
    enum config_type type;
    unsigned flags;
};

extern const struct config_directive config_table[];
extern const uint32_t config_table_count;

/* Finds a directive by name or alias, ignoring case; NULL when there is none. */
const struct config_directive *config_table_find(struct slice name);

/* The same by the names that CONFIG GET and SET know. */
const struct config_directive *config_table_find_for_client(struct slice name);

enum { CONFIG_CLIENT_NAMES_MAX = 2 };

/* Those names; the rest of out is NULL. */
void config_table_client_names(const struct config_directive *directive,
                               const char *out[CONFIG_CLIENT_NAMES_MAX]);

/* The position of a row, which indexes config.origins. */
uint32_t config_table_index(const struct config_directive *directive);

/* The name nearest to a mistyped one, or NULL when none is near enough to be meant. */
const char *config_table_nearest(struct slice name);

/* ---- Values (config_value.c) ---- */

/* Parses text into the directive's field of config. False with a reason, and nothing changed, when
 * it is not a value of that directive. */
bool config_value_parse(const struct config_directive *directive, struct slice text,
                        struct config *config, struct buf *reason);

/* Appends the value as CONFIG GET shows it. */
void config_value_format(const struct config_directive *directive, const struct config *config,
                         struct buf *out);

/* Whether the directive has the same value in both. */
bool config_value_is_same(const struct config_directive *directive, const struct config *a,
                          const struct config *b);

/* Sets every field to its default, resolving nothing; config is uninitialised before. */
void config_value_defaults(struct config *config);

/* Whether the value may be several words of a line or arguments of a flag. */
bool config_value_takes_words(const struct config_directive *directive);

/* Replaces an owned string; adds an item to a list. */
void config_string_set(char **field, struct slice text);
void config_list_append(struct config_list *list, struct slice item);

/* Appends "name value" as a line of a file has it, without its end. */
void config_append_line(const struct config_directive *directive, const struct config *config,
                        struct buf *out);

/* Appends "name value (where it comes from)" for a row of the table, secrets masked. */
void config_append_sourced(const struct config *config, uint32_t i, struct buf *out);

/* Copies all that config owns; out is uninitialised before. */
void config_copy(const struct config *config, struct config *out);

/* ---- Users (config_users.c) ---- */

/* Adds such a line to those of the configuration. What is wrong in them is said when all are read.
 */
void config_add_user(struct config *config, struct slice line);

/* Reads lines "user NAME RULE..."; source: where they are from, for the error. Appends them without
 * passwords in the clear. False after having appended to error what is wrong. */
bool config_read_users(const struct config *config, struct slice text, const char *source,
                       struct buf *lines, struct buf *error);

/* Appends the text of an ACL file. False after having appended to error what is wrong. */
bool config_read_users_text(const char *path, struct buf *content, struct buf *error);

/* Reads such lines into initialised users. False after having appended to error what is wrong. */
struct acl_users;
bool config_parse_users(struct slice text, const char *source, struct acl_users *users,
                        struct buf *error);

/* Adds a line of a configuration file, whose words may have been quoted. False: a name or a pattern
 * contains a blank. */
bool config_add_user_words(struct config *config, const struct config_words *words);

/* ---- Addresses (config_address.c) ---- */

struct config_address {
    struct slice name; /* before '='; empty when there is none */
    struct slice text; /* host:port as written */
    struct slice host; /* without brackets */
    uint16_t port;
};

/* Parses [name=]host:port, [name=][v6]:port. False with a reason that names the slip. */
bool config_address_parse(struct slice text, struct config_address *out, struct buf *reason);

/* Takes the first address off a list with commas between; false at its end. */
bool config_take_address(struct slice *list, struct slice *out);

/* Checks for the table: a node's name; an address that others can connect to; those that this node
 * connects to, or empty; an address to bind to; the origins of web pages; a value that may not be
 * empty. */
bool config_check_name(struct slice value, struct buf *reason);
bool config_check_zone(struct slice value, struct buf *reason);
bool config_check_ids(struct slice value, struct buf *reason);
bool config_check_announced(struct slice value, struct buf *reason);
/* The same, or "". */
bool config_check_announced_host(struct slice value, struct buf *reason);
bool config_check_announced_if_any(struct slice value, struct buf *reason);
bool config_check_join(struct slice value, struct buf *reason);
bool config_check_shard_of(struct slice value, struct buf *reason);
/* Checks shard-of against the members, once those are resolved. */
bool config_check_shard_target(const struct config *config, struct buf *reason);
bool config_check_bind(struct slice value, struct buf *reason);
bool config_check_origins(struct slice value, struct buf *reason);
bool config_check_not_empty(struct slice value, struct buf *reason);

/* A version of Redis, such as 7.2.4. */
bool config_check_redis_version(struct slice value, struct buf *reason);

/* config_ports.c: the path of a Unix socket, or ""; and up to three digits. Those must be octal
 * only if there is a socket, because versions without sockets accepted any number up to 777. */
bool config_check_socket_path(struct slice value, struct buf *reason);
bool config_check_socket_mode(struct slice value, struct buf *reason);

/* Redis's save points: pairs of seconds, from 1, and changes, from 0. */
bool config_check_save(struct slice value, struct buf *reason);

/* Three scores for oom-score-adj (oom_score.c). */
bool config_check_oom_scores(struct slice value, struct buf *reason);

/* ---- What keeps strangers from the peer port (config_guard.c) ---- */

/* Check for the table: one secret, or two with a blank between, each long enough; or none. */
bool config_check_secret(struct slice value, struct buf *reason);

/* Whether what is demanded of the other nodes is there. False with a reason. */
bool config_check_guard(const struct config *config, struct buf *reason);

/* Whether the peer port is open to this machine alone. */
bool config_is_raft_local(const struct config *config);

/* Appends a warning if it is not, and whoever comes is let in. */
void config_warn_unguarded(const struct config *config, struct buf *warnings);

/* Whether a host names this machine's loopback interface, e.g. localhost or 127.0.0.1. */
bool config_host_is_loopback(struct slice host);

/* Whether host is the address that stands for every interface. */
bool config_host_is_any(struct slice host);

/* ---- Layers (config_file.c, config_layers.c) ---- */

/* What is to be said of all that was read. Free both buffers. */
struct config_findings {
    struct buf errors;      /* any: the start ends with this text */
    struct buf warnings;    /* for the log, one a line */
    uint32_t lines_refused; /* of files */
};

/* The first argument that is neither a flag nor the value of one; NULL when there is none. */
const char *config_find_file(int argc, char *const *argv);

/* Each reads one source over what is in config. */
void config_read_file(struct config *config, const char *path, struct config_findings *findings);
void config_read_environment(struct config *config, char *const *environment,
                             struct config_findings *findings);
void config_read_flags(struct config *config, int argc, char *const *argv,
                       struct config_findings *findings);

/* Sets a directive to what stands in a source. False with a reason. */
bool config_take_value(struct config *config, const struct config_directive *directive,
                       struct slice value, struct config_findings *findings, struct buf *reason);

/* For their messages: what was written, cut and printable; a name that no option has. */
void config_append_shown(struct buf *text, struct slice source);
void config_append_unknown(struct slice name, struct buf *reason);

void config_set_origin(struct config *config, const struct config_directive *directive,
                       enum config_source source, uint32_t line);

/* ---- Resolving (config_defaults.c) ---- */

/* Fills in what was left open and derives the members. False with a reason. Warnings are appended
 * to warnings, one a line. */
bool config_resolve(struct config *config, struct buf *warnings, struct buf *reason);

/* Derives config->members from peers, peer-http and the announced addresses. */
bool config_resolve_members(struct config *config, struct buf *warnings, struct buf *reason);

/* The same of what follows from options that have changed since. */
void config_derive_anew(struct config *config);

/* Demands between options that each are well-formed. False with a reason. */
bool config_check_together(const struct config *config, struct buf *reason);

/* config_announce.c: derives the announced addresses that were left open, at the start and after
 * options have changed. */
void config_announce(struct config *config);
void config_announce_again(struct config *config);

/* What the options of Redis, such as cluster-announce-ip, announce; "" and 0: nothing. */
const char *config_given_redis_host(const struct config *config);
uint16_t config_given_redis_port(const struct config *config);

/* Warns of each such option that is ignored because its value is no host. */
void config_warn_of_hosts(const struct config *config, struct buf *warnings);

/* The name of such an option that next changes to an unusable host, with a reason; or NULL. */
const char *config_find_bad_host(const struct config *config, const struct config *next,
                                 struct buf *reason);

/* The Redis address that this node would announce if no option gave one. */
void config_own_redis_address(const struct config *config, char out[LIMIT_ADDRESS_BYTES]);

/* Without asking a resolver. localhost, 127.0.0.1 and ::1 are one host. */
bool config_is_same_host(const char *a, const char *b);
bool config_may_listen_at(const struct config_list *bind, const char *host);

/* Returns host, or an address in bind if only the Raft port listens at host. */
const char *config_client_host(const struct config *config, const char *host);

/* config_ports.c: whether no two ports are the same, and the socket has a valid mode. False
 * with a reason. */
bool config_has_ports_apart(const struct config *config, struct buf *reason);

/* config.c: whether no two of them write to one file. False with a reason. */
bool config_has_files_apart(const struct config *config, struct buf *reason);

/* Whether the operator set the directive of that name. */
bool config_is_set(const struct config *config, const char *name);

#endif
