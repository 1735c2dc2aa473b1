/* config.h -- the options of a node: where they come from, what they are, how they change.
 *
 * One table (config_table.c) describes every directive; the configuration file, flags, environment,
 * CONFIG GET and SET, --help, --print-config and the start-up lines all read it. Precedence: flag,
 * then QUORUM_DIRECTIVE in the environment, then file, then default; for each value it is
 * remembered which it was. conf/quorum.conf is the manual.
 *
 * After config_load everything is resolved: what the operator left open has its derived value
 * (data, ports of the local cluster, members, announced addresses). Fields are read freely; only
 * the functions here change them. Loop thread only.
 */
#ifndef QUORUM_SERVER_CONFIG_CONFIG_H
#define QUORUM_SERVER_CONFIG_CONFIG_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/limits.h"
#include "base/node_options.h"
#include "base/result.h"
#include "base/slice.h"
#include "replica/settings/replica_options.h"
#include "server/config/config_accepted.h"

/* Rows of the table at most. */
#define CONFIG_DIRECTIVES_MAX 320

/* Owned strings. An item of bind may begin with '-': listen there if this machine has it. */
struct config_list {
    char **items;
    uint32_t count;
};

enum config_client_class { CONFIG_NORMAL, CONFIG_REPLICA, CONFIG_PUBSUB, CONFIG_CLASSES };

struct config_output_limit {
    uint64_t hard_bytes; /* 0: no limit */
    uint64_t soft_bytes; /* 0: no limit */
    uint32_t soft_seconds;
};

/* What a start does about data that cannot be trusted. */
enum config_damaged_data {
    CONFIG_REFETCH, /* sets it aside and fetches the state from the other nodes */
    CONFIG_STOP,    /* says so and ends */
};

/* Which links with other nodes speak TLS, and which begin with a proof of the cluster's secret. */
enum config_links {
    CONFIG_LINKS_NONE,
    CONFIG_LINKS_POSSIBLE, /* those whose other end can */
    CONFIG_LINKS_ALL,
};

/* Whether the kernel is told how soon to end this process when memory is short. */
enum config_oom {
    CONFIG_OOM_NO,
    CONFIG_OOM_YES, /* as relative */
    CONFIG_OOM_RELATIVE,
    CONFIG_OOM_ABSOLUTE,
};

/* Whether systemd is told how the node does. */
enum config_supervised {
    CONFIG_SUPERVISED_AUTO, /* if it asks */
    CONFIG_SUPERVISED_SYSTEMD,
    CONFIG_SUPERVISED_NO,
    CONFIG_SUPERVISED_UPSTART, /* as no */
};

/* A node of the cluster as the operator named it. */
struct config_member {
    char name[LIMIT_NODE_NAME_BYTES];        /* "" when not told: learned from its hello */
    char raft_address[LIMIT_ADDRESS_BYTES];  /* host:port */
    char http_address[LIMIT_ADDRESS_BYTES];  /* "" when not told */
    char redis_address[LIMIT_ADDRESS_BYTES]; /* "" when not told */
};

enum config_source {
    CONFIG_FROM_DEFAULT,
    CONFIG_FROM_FILE,
    CONFIG_FROM_ENVIRONMENT,
    CONFIG_FROM_FLAG,
    CONFIG_FROM_COMMAND, /* CONFIG SET */
    CONFIG_FROM_CLUSTER, /* all nodes have it: config_cluster.h */
};

struct config_origin {
    enum config_source source;
    uint32_t line; /* of the file; 0 otherwise */
};

/* A field of each row of config_accepted.h. */
struct config_accepted {
#define CONFIG_ACCEPTED_FIELD(type, field, ...) option_##type field;
    CONFIG_ACCEPTED(CONFIG_ACCEPTED_FIELD)
#undef CONFIG_ACCEPTED_FIELD
};

/* Memory in bytes, or in percent of maxmemory; one of them is 0. */
struct config_share {
    uint64_t bytes;
    uint32_t percent;
};

/* Types of options that the server alone has. */
typedef struct config_list option_WORDS;
typedef struct config_list option_ADDRESSES;
typedef struct config_share option_SHARE;
typedef struct config_output_limit option_OUTPUT_LIMITS[CONFIG_CLASSES];

struct config {
    struct config_accepted accepted;
    struct replica_options replica; /* config_replica_options adds what others use, too */
#define OPTION_server(type, field) option_##type field;
#include "base/node_options.h"

    /* Derived: every member, this node among them, in the order of peers; with join, this node. */
    struct config_member members[LIMIT_MEMBERS];
    uint32_t members_count;
    uint32_t self_index;
    /* No entry of peers could be told to be this node, so one was added. If peers has unnamed
     * entries, one of them may still turn out to be this node when it answers its own hello. */
    bool self_is_implied;

    bool is_for_redis;        /* the configuration file was written for Redis */
    bool is_port_for_clients; /* 'port' was taken for what 'redis' is here */

    char *users; /* lines of 'user', whole */
    char *file;  /* absolute path of the configuration file; "" when none, "-" for standard input */
    struct config_origin origins[CONFIG_DIRECTIVES_MAX];
};

enum config_outcome {
    CONFIG_RUN,        /* start; text holds warnings for the log, one a line */
    CONFIG_CHECK,      /* --check-config: as CONFIG_EXIT_OK if server_check passes, too */
    CONFIG_EXIT_OK,    /* print text on standard output and exit 0: --help and the like */
    CONFIG_EXIT_ERROR, /* print text on standard error and exit 1 */
};

/*
 * Reads file, environment and command line, and checks and resolves all options.
 *
 * argv[0] is skipped; environment is as environ. The first argument that is no flag names the file,
 * "-" is standard input. text is appended to, with a newline behind every line. Whatever the
 * outcome, out is to be freed with config_deinit.
 */
MUST_CHECK enum config_outcome config_load(int argc, char *const *argv, char *const *environment,
                                           struct config *out, struct buf *text);

/* Which of the addresses that this node announces. */
/* Whether the operator has set peers, with an entry for this node. */
bool config_lists_self(const struct config *config);

/* What the cluster has on record about this node. */
struct config_record {
    struct config_member addresses;
    bool is_alone;       /* it is the only member */
    bool was_http_given; /* the address came from an option of this node: see config_move */
    bool was_redis_given;
};

struct config_move {
    struct config_member addresses; /* that replace the recorded ones; "": none */
    bool is_http_given; /* an option gives the address, which should therefore end with it */
    bool is_redis_given;
};

void config_find_move(const struct config *config, const struct config_record *record,
                      struct config_move *out);

struct peer_node_info;

/* Sets the fields of out that say where clients reach this node. */
void config_announce_client_addresses(const struct config *config, struct peer_node_info *out);

/* The value of unixsocketperm. */
uint32_t config_socket_mode(const struct config *config);

/* This node's zone and leader priority. */
struct placement config_placement(const struct config *config);

/* Frees all that config holds. */
void config_deinit(struct config *config);

/* What this node demands of clients, without the hash of the password. */
struct access_rules config_access_rules(const struct config *config);

/* What this node's replica goes by; the password is borrowed. */
struct replica_options config_replica_options(const struct config *config);

/* ---- CONFIG GET and SET ---- */

typedef void config_visitor(struct slice name, struct slice value, void *context);

/* Visits each directive (and alias) whose name matches one of the glob patterns, once, in the
 * table's order, with its value as CONFIG GET shows it. Hidden ones have to be named in full.
 * Slices are borrowed for the call. */
void config_get(const struct config *config, const struct slice *patterns, uint32_t patterns_count,
                config_visitor *visit, void *context);

/* How CONFIG SET says that a value does not do: with the option's name, and then the reason. */
#define CONFIG_SET_FAILED "ERR CONFIG SET failed (possibly related to argument '%s') - "

/*
 * Sets name, value, name, value...; all or, with RESULT_INVALID, none. What only a restart changes
 * may be set to what it is, so that whoever read all options can set them back.
 *
 * error receives one line in Redis 7.0's words, with its "ERR " and without line breaks.
 */
MUST_CHECK enum result config_set_pairs(struct config *config, const struct slice *pairs,
                                        uint32_t pairs_count, struct buf *error);

/* Appends, with commas, the names among the pairs that nothing depends on and that CONFIG SET has
 * not set before: for the log, before they are set. */
void config_name_idle(const struct config *config, const struct slice *pairs, uint32_t pairs_count,
                      struct buf *names);

/* Frees the items. */
void config_list_clear(struct config_list *list);

/* ---- CONFIG REWRITE ---- */

/* Appends a line of a configuration file for each option that CONFIG SET changed. */
void config_list_changes(const struct config *config, struct config_list *out);

/*
 * Appends a configuration file's content with these lines in it: each where the option stood last,
 * or at the end. All else stays as it is. Uses nothing but its arguments, in any thread.
 */
void config_merge_changes(struct slice content, const struct config_list *changes, struct buf *out);

/* ---- Saying what is in force ---- */

/* Calls on_line for each value that is not the default, e.g. "port 9101 (command line)". Secrets
 * are masked. */
void config_describe_sources(const struct config *config, void (*on_line)(const char *, void *),
                             void *context);

/* Appends a configuration file that says the same as config, secrets included. */
void config_print(const struct config *config, struct buf *out);

/* Whether election timeouts grow with the round trip, which they do unless one of them is set. */
bool config_follows_round_trips(const struct config *config);

#endif
