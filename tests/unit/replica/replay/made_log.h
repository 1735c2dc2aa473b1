/* made_log.h -- an empty snapshot and a log after it, written by hand, for the tests of replays.
 *
 * With two shards, shard 0 has the key b, and shard 1 has the key a. Each entry is 1 ms after the
 * one before. Commands are words between single spaces. The functions return their entry's index.
 */
#ifndef QUORUM_TESTS_UNIT_REPLICA_REPLAY_MADE_LOG_H
#define QUORUM_TESTS_UNIT_REPLICA_REPLAY_MADE_LOG_H

#include "replica/replica.h"
#include "wire/entry_payload.h"
#include "wire/shard/shard_call.h"

enum { MADE_SNAPSHOT_INDEX = 10 };

struct made_log {
    struct replica_state_meta meta;
    struct buf replica_state;
    struct buf rows; /* of the snapshot */
    struct raft_entry *entries;
    uint32_t count;
    uint32_t capacity;
    uint32_t read_count; /* by made_log_next */
    int64_t clock_ms;
    /* These six go into the entries that are added. */
    const char *announced; /* the command that an exclusive lock will run, or NULL */
    uint32_t home;
    uint16_t lead_ms;
    uint32_t conditions;
    uint64_t data_bytes_max;
    uint64_t string_bytes_max;
    uint64_t batches_count;
    uint64_t calls_count;
};

/* shards_count is 0 for an unsharded cluster. */
void made_log_init(struct made_log *log, uint32_t shard, uint32_t shards_count);
/* Gives the snapshot another feature level than the latest. */
void made_log_set_level(struct made_log *log, uint32_t level);
void made_log_deinit(struct made_log *log);

/* As the next function of a replay, whose context is the log. */
enum result made_log_next(void *log, struct raft_entry *out);

static inline uint64_t made_log_last(const struct made_log *log)
{
    return MADE_SNAPSHOT_INDEX + log->count;
}

uint64_t made_log_command(struct made_log *log, const char *words);
/* Makes one entry of the last two, which must each have one command or call. */
uint64_t made_log_join(struct made_log *log);
uint64_t made_log_mark(struct made_log *log, uint64_t applied_index);
uint64_t made_log_raise_level(struct made_log *log);
/* Skips the command of that entry. */
uint64_t made_log_skip(struct made_log *log, uint64_t index);
uint64_t made_log_permit(struct made_log *log, struct entry_script script);
/* The only member had this hash at the check entry with that index. */
uint64_t made_log_check(struct made_log *log, uint64_t index, uint64_t hash);

/* Locks a key for a transaction whose home is log.home, and returns the number of the lock. With
 * words, the lock is shared and stores that command. */
uint64_t made_log_lock(struct made_log *log, const char *key, const char *words);

/* A transaction that shard 0 commits, and in which shard 1 takes part. */
struct made_commit {
    const char *own;   /* the command of shard 0, or NULL */
    uint64_t lock;     /* of shard 1 */
    const char *share; /* the command of shard 1; NULL: the lock is shared */
    uint64_t token;    /* the least fencing token */
};
uint64_t made_log_commit(struct made_log *log, const struct made_commit *commit);
/* The FINISH of that transaction, for the log of shard 1. */
uint64_t made_log_finish(struct made_log *log, const struct made_commit *commit);

#endif
