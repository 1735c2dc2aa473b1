/* config_table.c -- every directive there is: the options, what is accepted, and what is a fact. */

#include "base/limits.h"
#include "command/search/catalog.h"
#include "kv/keyspace/keyspace_limits.h"
#include "server/config/config_internal.h"

/* Where an owner's fields are in struct config. */
#define IN_server(field) offsetof(struct config, field)
#define IN_replica(field) offsetof(struct config, replica.field)
#define IN_memory(field) offsetof(struct config, replica.memory.field)
#define IN_snapshot(field) offsetof(struct config, replica.snapshot.field)
#define IN_limits(field) offsetof(struct config, replica.limits.field)
#define IN_budgets(field) offsetof(struct config, replica.budgets.field)
#define ROW(owner, field, kind, word, text, heading, value, ...)                                   \
    {.name = (word),                                                                               \
     .type = CONFIG_TYPE_##kind,                                                                   \
     .offset = IN_##owner(field),                                                                  \
     .default_text = (text),                                                                       \
     .section = (heading),                                                                         \
     .argument = (value),                                                                          \
     .summary = __VA_ARGS__},
#define RANGE(low, high) .min = (low), .max = (high)
#define WORDS(...)                                                                                 \
    .words = (const char *const[])                                                                 \
    {                                                                                              \
        __VA_ARGS__, NULL                                                                          \
    }
#define CLIENTS_SAY(...)                                                                           \
    .client_names = (const char *const[])                                                          \
    {                                                                                              \
        __VA_ARGS__, NULL                                                                          \
    }
/* The rows of config_accepted.h: for CONFIG SET and files, without a word in --help. */
#define SET (CONFIG_IDLE | CONFIG_MUTABLE)
#define FILE (CONFIG_IDLE | CONFIG_FIXED)
#define LATER (SET | CONFIG_HIDDEN)
#define ACCEPTED(kind, field, word, text, ...)                                                     \
    {.name = (word),                                                                               \
     .type = CONFIG_TYPE_##kind,                                                                   \
     .offset = IN_server(accepted.field),                                                          \
     .default_text = (text),                                                                       \
     .section = accepted,                                                                          \
     .flags = __VA_ARGS__},
/* What Redis lets one choose and is one way here. */
#define FACT(word, text, why, ...)                                                                 \
    {                                                                                              \
        .name = (word), .type = CONFIG_TYPE_FACT, .default_text = (text), .advice = (why),         \
        .section = facts, .flags = __VA_ARGS__                                                     \
    }
#define KB UINT64_C(1024)
#define MB (1024 * KB)
#define GB (1024 * MB)

static const char node[] = "This node";
static const char cluster[] = "Cluster";
static const char clients[] = "Clients";
static const char tls[] = "TLS";
static const char memory[] = "Memory";
static const char budgets[] = "Budgets";
static const char encodings[] = "Encodings";
static const char raft[] = "Raft";
static const char snapshots[] = "Snapshots and disk";
static const char diagnostics[] = "Diagnostics";
static const char accepted[] = "Redis options that have no effect";
static const char facts[] = "Redis options with a fixed value";

const struct config_directive config_table[] = {
#define OPTION ROW
#include "base/node_options.h"
    CONFIG_ACCEPTED(ACCEPTED)

        FACT("databases", "16", "Quorum has 16 databases", CONFIG_FIXED),
    FACT("appendonly", "yes", "every write is on disk before it is acknowledged", 0, WORDS("no")),
    FACT("appendfsync", "always", "every write is on disk before it is acknowledged", 0,
         WORDS("everysec", "no")),
    FACT("daemonize", "no", "use a service manager or '&' to run the node in the background",
         CONFIG_FIXED, WORDS("yes")),
    FACT("replicaof", "", "Raft elects the leader; use peers or join to add a node", CONFIG_FIXED,
         .alias = "slaveof"),
    FACT("syslog-enabled", "no", "log lines go to logfile, or to standard output", CONFIG_FIXED),
    FACT("enable-protected-configs", "no", "CONFIG SET never changes protected options",
         CONFIG_FIXED, WORDS("yes", "local")),
    FACT("enable-module-command", "no", "Quorum does not support modules", CONFIG_FIXED,
         WORDS("yes", "local")),
    FACT("cluster-databases", "1", "cluster clients use only database 0",
         CONFIG_FIXED | CONFIG_HIDDEN),
    FACT("import-mode", "no", "use quorumctl import", CONFIG_HIDDEN),
    FACT("rdma-port", "0", "Quorum does not support RDMA", CONFIG_FIXED | CONFIG_HIDDEN),
    FACT("unixsocketgroup", "", "the socket belongs to the group of the node's process",
         CONFIG_FIXED | CONFIG_HIDDEN),
};
const uint32_t config_table_count = sizeof(config_table) / sizeof(config_table[0]);
_Static_assert(sizeof(config_table) / sizeof(config_table[0]) <= CONFIG_DIRECTIVES_MAX,
               "origins must have an element for every row");
