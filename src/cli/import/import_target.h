/* import_target.h -- an import's side of the cluster: commands go there in batches, each once.
 *
 * A batch is repeated until the cluster has answered it. What may be done twice without harm
 * (RESTORE with REPLACE) goes as it is. Anything else goes in a transaction that also counts up a
 * key of the import's own, and WATCHes it: so a batch whose answer was lost is either found done,
 * or undone for good.
 *
 * A sharded cluster has one more target for each shard, with its own connection, batch and marker.
 * Commands are added to those. All other functions take the cluster's target and cover every shard,
 * unless they say otherwise. A cluster that is not sharded is its own only shard.
 */
#ifndef QUORUM_CLI_IMPORT_IMPORT_TARGET_H
#define QUORUM_CLI_IMPORT_IMPORT_TARGET_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "cli/ctl_link.h"
#include "cli/import/import_limits.h"
#include "cli/import/import_pipeline.h"
#include "cli/import/import_report.h"
#include "wire/reply.h"

/* Another connection that is to be heard while the cluster is waited for. */
struct import_other {
    int (*descriptor)(void *context); /* -1: there is none now */
    void (*serve)(void *context);     /* it has something, or half a second is over */
    void *context;
};

struct import_command {
    size_t at; /* in the batch */
    uint64_t database;
    uint64_t *taken; /* counts those that the cluster took; NULL: nobody asks */
};

/* Zeroed but for node and report, it is ready. */
struct import_target {
    const struct ctl_target *node;
    struct import_report *report;
    const struct import_other *other; /* NULL: none */
    /* import_replay, for JSON commands below feature level 6. It depends on this module. */
    enum ctl_exit (*replay)(struct import_target *shard);
    struct import_shards *shards; /* NULL unless this stands for a sharded cluster */
    struct import_shard *shard;   /* NULL unless this stands for one shard of such a cluster */
    bool can_cross;       /* a sharded cluster accepts the import's commands across shards */
    bool skips_libraries; /* and the search indexes, of an RDB file */
    bool has_only;        /* one database alone is wanted */
    uint64_t only;
    struct import_limits limits;
    bool ignores_memory;      /* the import goes on although the data may not fit */
    uint32_t json_version;    /* of the source's RedisJSON, if the user has named it */
    bool is_once;             /* commands may not be done twice; flush before changing it */
    bool is_redirected;       /* connections go to leader instead of node */
    struct ctl_target leader; /* that MOVED named, or that the link found; port 0: none */
    struct ctl_link link;  /* to a shard; or, without shards, to the nodes that stand in for node */
    redisContext *context; /* NULL: not connected */
    struct import_pipeline *query; /* during import_target_query */
    struct buf batch;
    struct import_command *commands;
    uint32_t commands_count;
    uint32_t commands_capacity;
    uint64_t database; /* of the last command */
    uint64_t bulk_max; /* bytes that an argument may have there */
    uint64_t done;     /* batches that went once */
    bool is_paused;    /* expiry, by us */
    int64_t paused_ms; /* when that was last asked for */
    bool has_marker;
    char marker[64]; /* the key that counts them */
};

static inline bool import_target_wants(const struct import_target *target, uint64_t database)
{
    return !target->has_only || target->only == database;
}

/* Connects; says why not. */
enum ctl_exit import_target_open(struct import_target *target);
void import_target_close(struct import_target *target);

/* The shards that the import uses. The first one is shard 0, which takes functions and scripts. */
uint32_t import_target_count(const struct import_target *target);
struct import_target *import_target_at(struct import_target *target, uint32_t index);

/* Which of them owns a key. */
uint32_t import_target_index(const struct import_target *target, struct slice key);

static inline struct import_target *import_target_for(struct import_target *target,
                                                      struct slice key)
{
    return import_target_at(target, import_target_index(target, key));
}

static inline bool import_target_is_marker(const struct import_target *shard, uint64_t database,
                                           struct slice key)
{
    return shard->has_marker && database == 0 && slice_equals(key, slice_of_string(shard->marker));
}

/* Begins a command for a database below LIMIT_DATABASES, which the caller appends to the batch of
 * one shard. taken is counted up when the cluster has taken it. */
struct buf *import_target_add(struct import_target *target, uint64_t database, uint64_t *taken);

/* Adds DEL to the batch of one shard. */
void import_target_add_removal(struct import_target *target, uint64_t database, struct slice key);

/* Whether a batch is large enough to go. */
bool import_target_is_full(struct import_target *target);

/* Whether any command waits to be sent. */
bool import_target_has_batch(struct import_target *target);

/* Sends the batch and waits until all of it is answered. What the cluster refuses is told to the
 * report. Any but CTL_OK has been said, and is the end of the import. */
enum ctl_exit import_target_flush(struct import_target *target);

/* From now on no key expires in the cluster but by the source's DEL, as on a replica: a command
 * that comes late must find what it found there. Each import_target_flush, also of nothing, keeps
 * that up. Answers as that. */
enum ctl_exit import_target_pause_expiry(struct import_target *target);

/* Renews the pause of expiry, if there is one and it is due. Fails if the pause has lapsed. Also
 * renews the rebalance lock of a sharded cluster, and fails if slots have moved. */
enum ctl_exit import_target_keep_paused(struct import_target *target);

/* Ends it, if it was begun; fails if it did not hold all the time. */
enum ctl_exit import_target_resume_expiry(struct import_target *target);

/* Removes all keys, function libraries and search indexes of the cluster, and forgets what was not
 * sent. Answers as import_target_flush. */
enum ctl_exit import_target_empty(struct import_target *target);

/* Forgets what was not sent. */
void import_target_drop(struct import_target *target);

/* Runs commands that can be repeated, with the same retries and redirects as a batch. Errors that
 * concern only one command are left in the replies. Each command goes to the shard of its key, or
 * else to the first one. A shard's target runs all of them itself. Answers as import_target_flush.
 */
enum ctl_exit import_target_query(struct import_target *target, struct import_pipeline *query);

/* Sends a command to one shard and returns the reply; NULL, said, when there is none or it is an
 * error. */
redisReply *import_target_ask(struct import_target *target, int argc, const char **argv);

#endif
