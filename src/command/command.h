/* command.h -- the command table and how a command runs: implemented once, whoever asks.
 *
 * One row a command or subcommand (commands.h); data commands have their handler here, in the
 * t_*.c files. Commands about the connection or the node have no handler here: the executor
 * (client/request/admit.c) answers them, by their id.
 */
#ifndef QUORUM_COMMAND_COMMAND_H
#define QUORUM_COMMAND_COMMAND_H

#include <stdbool.h>
#include <stdint.h>

#include "base/prng.h"
#include "base/result.h"
#include "base/slice.h"
#include "command/command_traits.h"
#include "kv/keyspace/keyspace.h"
#include "wire/reply.h"

/* Who answers a command. */
enum command_class {
    COMMAND_CLASS_READ,  /* from the keyspace, after a ReadIndex round; changes nothing */
    COMMAND_CLASS_WRITE, /* through the log: every node runs the handler at apply */
    COMMAND_CLASS_NODE,  /* by this node alone, never through Raft; handler may be NULL here */
};

/* Bits of command.flags, named as COMMAND INFO names them. */
#define COMMAND_FLAG_WRITE (1u << 0)
#define COMMAND_FLAG_READONLY (1u << 1)
#define COMMAND_FLAG_DENYOOM (1u << 2)
#define COMMAND_FLAG_ADMIN (1u << 3)
#define COMMAND_FLAG_PUBSUB (1u << 4)
#define COMMAND_FLAG_NOSCRIPT (1u << 5)
#define COMMAND_FLAG_BLOCKING (1u << 6)
#define COMMAND_FLAG_LOADING (1u << 7)
#define COMMAND_FLAG_STALE (1u << 8)
#define COMMAND_FLAG_SKIP_MONITOR (1u << 9)
#define COMMAND_FLAG_SKIP_SLOWLOG (1u << 10)
#define COMMAND_FLAG_ASKING (1u << 11)
#define COMMAND_FLAG_FAST (1u << 12)
#define COMMAND_FLAG_NO_AUTH (1u << 13)
#define COMMAND_FLAG_MAY_REPLICATE (1u << 14)
#define COMMAND_FLAG_NO_MANDATORY_KEYS (1u << 15)
#define COMMAND_FLAG_PROTECTED (1u << 16)
#define COMMAND_FLAG_MOVABLEKEYS (1u << 17)
#define COMMAND_FLAG_ALLOW_BUSY (1u << 18)
#define COMMAND_FLAG_NO_MULTI (1u << 19)
#define COMMAND_FLAG_NO_ASYNC_LOADING (1u << 20)

struct acl_user;
struct acl_users;
struct command_events;
struct link_piece;
struct meter;
struct script_clock;
struct script_engine;
struct search_job;
struct search_node;

/* What a user lacks who may not run a command (acl_user.h), in the order in which one is said
 * rather than another. */
enum acl_reason { ACL_ALLOWED, ACL_NO_COMMAND, ACL_NO_KEY, ACL_NO_CHANNEL, ACL_NO_SORT_OPTION };

struct acl_denial {
    enum acl_reason reason;
    struct slice object; /* the command, key or channel; borrowed from its table or the arguments */
};

/* How a command with COMMAND_FLAG_BLOCKING ended. */
enum command_miss {
    COMMAND_MISS_NONE,       /* it was served, or its arguments were refused */
    COMMAND_MISS_EMPTY,      /* no key had elements: outside a transaction, its client waits */
    COMMAND_MISS_WRONG_TYPE, /* a key to be popped from is of another type */
};

/* A moment of a command that a script calls. */
enum command_moment {
    COMMAND_BEGINS,
    COMMAND_ENDED,   /* it ran, and replied */
    COMMAND_REFUSED, /* it was answered with an error instead; there may be no such command */
};

/* What a handler works with. Everything is borrowed. */
struct command_context {
    struct keyspace *keyspace;
    const struct command *command;
    const struct slice *arguments;
    uint32_t arguments_count;
    uint32_t database; /* SELECTed, below LIMIT_DATABASES */
    struct reply *reply;
    struct command_events *events; /* command_events.h; NULL: nobody listens */
    enum command_miss miss;        /* set by the handler; the reply is what a transaction gets */
    bool is_in_script;             /* a script runs it */
    bool is_applied;               /* every node runs it, so it must not see facts of this node */
    bool needs_node;     /* set by an applied script that asked for such a fact and wrote nothing */
    bool is_rerun;       /* the client's node runs that script again, as a read */
    bool needs_renewal;  /* set by a read whose script is close to eviction (script_store.h) */
    bool may_differ;     /* set by a script: its reply may be another one on other nodes */
    bool repeats_error;  /* set by a handler: its error was given to a script, and counted then */
    struct meter *meter; /* meter.h; NULL: no budgets apply, as to entries of older levels */
    bool is_full;        /* it may not add data: see command_needs_conditions in meter.h */
    bool lacks_replicas; /* nor may it write */
    bool is_disk_low;    /* nor what needs room on disks */
    bool is_redis_7_0;   /* redis-version is below 7.2 on the node that took the command */
    bool is_forwarded;   /* its client expects one server, and not just this shard */
    bool may_escape;     /* its origin takes over if it needs a key that is not served here */
    bool has_escaped;    /* set by a command that needed one, and has changed nothing */
    bool was_undone;     /* set by a script whose writes were taken back */
    bool locks_all_shards; /* it is part of a transaction that has locked all keys of a cluster */
    bool wants_part;       /* its origin merges what the shards have found: search/search_node.h */
    uint32_t bulk_bytes_max; /* proto-max-bulk-len: no string may become longer (command_size.h).
                                Applying uses LIMIT_BULK_BYTES, the same on every node. */
    int64_t now_ms;      /* the log's clock: times to live count from it; equals keyspace_clock */
    int64_t estimate_ms; /* where that clock probably is by now (>= now_ms): only for when a key was
                            last used; equals now_ms when applying */
    int64_t told_ms;     /* the same as this node's clients see it: only for what TTL and PTTL
                            report of a living key; equals now_ms when applying */
    struct prng *prng;   /* when applying: seeded from the entry, so the same on every node */
    struct script_engine *scripts; /* in which EVAL runs */
    struct script_clock *clock;    /* for TIME in scripts (script_clock.h) */
    struct search_node *search;    /* the indexes of this node; NULL when applying */
    struct search_job **job;       /* where a query stays until a later run; NULL: it cannot wait */
    struct acl_users *users;       /* of the cluster, which ACL changes */
    const struct acl_user *user;   /* whose rights bound the command; NULL: nobody's */
    struct acl_denial denial;      /* set where he may not run it, and it was not run */
    /* Hears of the commands that a script calls, whose replies begin their buffers; NULL: nobody
     * does.  */
    void (*note_inner)(const struct command_context *inner, enum command_moment moment);
    /* Answers a script's call of INFO or another command that the executor implements; NULL: the
     * script cannot call them. */
    void (*ask_node)(struct command_context *inner);
    /* Takes the place of command_run for a script's data commands, and its owner undoes them after
     * was_undone. NULL: nothing does. */
    void (*run_inner)(struct command_context *inner);
    void *executor;
    const void *client; /* whose command it is; NULL: of no client of this node */
    const struct command_context *running; /* for FUNCTION STATS: FCALL that is at rest, or NULL */
    uint64_t running_ms;                   /* since when */
    struct link_piece *link_piece; /* series/series_links.h; NULL: the keyspace has the partners */
};

/* Every command zeroes several contexts, and the compiler calls memset for a larger one. */
_Static_assert(sizeof(struct command_context) <= 256, "fill the padding before the context grows");

/* Runs one command and appends exactly one reply. Argument count was checked already. */
typedef void command_handler(struct command_context *context);

#define COMMAND(id, ...) COMMAND_##id,
#define SUBCOMMAND(id, ...) COMMAND_##id,
enum command_id {
#include "command/table/commands.h"
    COMMAND_ID_COUNT
};
#undef COMMAND
#undef SUBCOMMAND

struct command {
    enum command_id id;
    const char *name;      /* lower case; of a subcommand, "client|id" */
    const char *container; /* of a subcommand: "client"; else NULL */
    enum command_class class;
    command_handler *handler; /* NULL: the executor answers, or it only contains subcommands */
    int32_t arity;            /* as in Redis: with the name; negative: at least */
    uint32_t flags;
    int32_t first_key; /* 0: none */
    int32_t last_key;  /* negative: from the end */
    int32_t key_step;

    /* A row names the following fields, and omits those that are zero. */
    uint64_t traits;
    enum needs needs;
    enum extent extent;
    uint32_t level; /* from which on all nodes know it (base/level.h); 0: they always did */
    /* Its fixed price (command_price.h), which is part of the replicated behaviour. */
    uint32_t steps;
    uint32_t argument_steps;
    bool may_take_long; /* a read that can do much more work than its arguments and reply show */
    bool may_amplify;   /* a write that can add much more than its arguments: lock_limits.h */
    enum pipeline_rule pipeline; /* of a node command */
    enum across across;
    enum merge merge; /* of ACROSS_SPLIT and ACROSS_ALL_SHARDS */

    /* What COMMAND INFO, DOCS and HELP show. A text that does not apply is NULL. */
    const char *since; /* the version of Redis that had it first */
    const char *group;
    const char *complexity;
    const char *categories; /* of ACLs, beside those that flags imply: "keyspace,dangerous" */
    const char *tips;       /* separated by commas */
    /* Where keys are and what is done with them, a specification each, separated by spaces:
     * "RW/access/update@1:-1:2" is flags, the first position, the last one counted from the first
     * (negative: from the end; default 0) and the step (default 1). "RO/access@1#" is an argument
     * that says how many keys follow it, "OW/update@STORE+6" is behind a word that comes at a
     * position or later, "RO/access@STREAMS+1:-1:1:2" the same with the first half of what follows,
     * and "RO/access@?" is where only the command itself knows. */
    const char *key_specs;
    const char *key_notes; /* one a specification, separated by bars */
    const char *syntax;    /* see command_syntax.h */
    const char *summary;
    const char *doc_flags;
    const char *deprecated_since;
    const char *replaced_by;
};

/* Whether a command has at least one of these traits (command_traits.h). */
static inline bool command_has(const struct command *command, uint64_t traits)
{
    return (command->traits & traits) != 0;
}

/* A read that may block goes through the log when it must learn where a stream ends. */
static inline bool command_is_blocking_read(const struct command *command)
{
    return command->class == COMMAND_CLASS_READ && (command->flags & COMMAND_FLAG_BLOCKING) != 0;
}

/* Finds a command by name, in any case; NULL when there is none. */
const struct command *command_lookup(struct slice name);
/* The same with the subcommand that the words go on with, if it has any; count is at least 1. */
const struct command *command_lookup_words(const struct slice *words, uint32_t count);

/*
 * Resolves the command, or the subcommand of a container, and checks the argument count.
 * arguments_count is at least 1. On failure replies with Redis 7.0's error text ("ERR unknown
 * command ...", "ERR wrong number of arguments for '...' command", "ERR unknown subcommand ...")
 * and returns NULL.
 */
const struct command *command_resolve(const struct slice *arguments, uint32_t arguments_count,
                                      struct reply *reply);

/* The row to run a resolved command by: that of its form that only reads, where these arguments ask
 * for no more (SORT and GEORADIUS without STORE, BITFIELD with nothing but GET), or its own. */
const struct command *command_read_form(const struct command *command,
                                        const struct slice *arguments, uint32_t arguments_count);

/* The row that the client named, where command is what command_read_form made of it. */
const struct command *command_as_named(const struct command *command,
                                       const struct slice *arguments);

/* Number of commands, containers included, subcommands not: COMMAND COUNT. */
uint32_t command_count(void);

/* Whether a command that goes through the log runs a script or a function. */
bool command_runs_script(const struct command *command);

static inline bool command_id_calls_function(enum command_id id)
{
    return id == COMMAND_FCALL || id == COMMAND_FCALL_RO;
}

/* The level (base/level.h) from which on all nodes know a command that goes through the log. */
uint32_t command_level(const struct command *command);

/* Whether all nodes reply the same where the log runs a command: not to what each has seen or laid
 * out by itself, nor to what is about one of them. Scripts and transactions are as what they run.
 */
bool command_replies_alike(const struct command *command);

/* Whether a command that scripts may call reports facts of one node, such as INFO or how the node
 * stores a key. */
bool command_tells_of_node(const struct command *command);

/* The row of an id. */
const struct command *command_by_id(enum command_id id);

#define COMMAND_ERROR_STRING_SIZE "ERR string exceeds maximum allowed size (proto-max-bulk-len)"

/* The size check of a value of size bytes that would come to be: replies COMMAND_ERROR_STRING_SIZE
 * and returns false when it is too large. */
bool command_check_string_size(struct command_context *context, uint64_t size);

#endif
