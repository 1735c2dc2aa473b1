/* locks.h -- the keys that transactions over several shards have locked here.
 *
 * Locks are replicated: only log entries add, grant and release them, and no timer does. A lock is
 * granted once no earlier lock conflicts with it. No other command then uses its keys, and they are
 * not evicted. Keys that were alive at the grant stay in memory (call_time.h).
 *
 * Two locks on one key do not conflict if both are shared and have the same home, because that home
 * orders their transactions (sequencer.h). At its own home, a shared lock holds up only other
 * locks: it has read nothing, and its commands run in the entry that decides it. One that only
 * reads does not hold up a CALL_READ, or readers would keep driving each other into locks.
 *
 * A pop lock only keeps absent keys absent. It holds up neither reads, nor pops, nor other pop
 * locks.
 *
 * When a pop lock or an exclusive lock ends, the shared locks that wait for its keys go first. A
 * plain write therefore waits for one holder, however many are queued. Each holder waits for one
 * set of writes.
 *
 * Row CALL_ROW_LOCK: u64 place in the order, u64 log clock at the grant or 0, and the CALL_LOCK.
 * A CALL_STEP adds its claims to that call, sets its token to the number of hidden values, and
 * counts the extensions in its request. The call also holds the share's limits (lock_limits.h).
 * Row CALL_ROW_TIME, whose number is a home: u64 log clock at which its last shared lock has run.
 */
#ifndef QUORUM_REPLICA_CALL_LOCKS_H
#define QUORUM_REPLICA_CALL_LOCKS_H

#include "base/slot_set.h"
#include "replica/call/call_rows.h"
#include "replica/call/claim_table.h"
#include "replica/call/recent_slots.h"

struct replica;

struct lock {
    struct call_record record;
    uint64_t place;
    int64_t granted_ms;     /* 0: it waits */
    uint64_t held_since_ms; /* of this node alone: when it saw the grant, or else the lock */
    uint64_t granted_index; /* applied_index at the grant; 0 if loaded from a snapshot */
    bool is_transparent;    /* it is shared, and this shard is its home */
    struct call call;       /* borrows from bytes */
    struct slice bytes;
    struct buf extended; /* has the bytes after a CALL_STEP */
    struct claim_list claims;
};

struct locks {
    struct call_table table;
    uint64_t granted_count;
    uint64_t claims_all_count;
    uint64_t shared_counts[LIMIT_SHARDS]; /* by their home */
    uint64_t hiding_count;                /* of the locks that own hidden values */
    uint64_t reserved_bytes;              /* lock_limits.h */
    /* Upper bounds that save lock_limits.c from walking the table. They differ between nodes. */
    uint64_t unmeasured_room_max; /* of the shared locks that have had no dry run */
    int64_t reserving_ms_max;     /* of the grants of the locks that reserve memory */
    struct claim_table claims;
    struct recent_slots recent;
    /* Node-local moving averages that distinguish a slow lock from a stuck one. */
    uint64_t commit_ms;        /* from the arrival of a LOCK until it is applied */
    uint64_t committed_ms;     /* when commit_ms was last updated */
    uint64_t hold_ms;          /* from the grant of a lock that is not shared until its release */
    const struct lock *holder; /* between locks_enter and locks_leave */
    bool is_reading;           /* a CALL_READ is running */
    bool is_confined;          /* the holder may use nothing but its claims */
    int64_t clock_ms;          /* the log's clock meanwhile */
};

/* Forgets all locks, and takes those of the keyspace. */
void locks_load(struct replica *replica);
void locks_deinit(struct locks *locks);

struct lock *locks_find(const struct replica *replica, const struct call_name *name);

static inline bool lock_is_shared(const struct lock *lock)
{
    return (lock->call.flags & CALL_IS_SHARED) != 0;
}

static inline bool lock_only_reads(const struct lock *lock)
{
    return lock_is_shared(lock) && (lock->call.flags & CALL_ONLY_READS) != 0;
}

static inline bool call_checks_absence(const struct call *call)
{
    return call->kind == CALL_READ &&
           (call->flags & (CALL_FOLLOWS_LOCKS | CALL_SEARCHES)) == CALL_FOLLOWS_LOCKS;
}

/* Reads the next of a pop lock's further decisions from its call.participants. False at their end.
 */
MUST_CHECK bool lock_next_decision(struct bytes_reader *further, uint32_t *shard, uint64_t *number);

/* Whether a call meets a granted lock, or a CALL_LOCK meets any lock. If so, this describes that
 * lock in the answer. */
bool locks_conflict(const struct replica *replica, const struct call *call,
                    struct call_answer *answer);
/* Notes how long a LOCK has taken to commit. */
void locks_note_commit(struct replica *replica, uint64_t took_ms);
/* Whether locks are queued or are committing slowly, and none of the granted ones is old. */
bool locks_are_advancing(const struct replica *replica);

/* Whether a lock, granted or not, has a key in these slots. */
bool locks_touch(const struct replica *replica, const struct slot_set *slots);

/* Whether a granted lock covers all keys. */
bool locks_cover_all(const struct replica *replica);

/* The same for a lock whose transaction may flush or swap databases. No slot can move meanwhile. */
bool locks_hold_moves(const struct replica *replica);

/* Whether a claim lies within those of a lock. */
bool locks_include(const struct replica *replica, const struct lock *lock, uint32_t claim);

/* Whether a granted lock can get further claims without waiting or overtaking an earlier one. */
bool locks_may_extend(const struct replica *replica, const struct lock *lock, struct slice claims);
/* claims: those of the step that the lock lacks. */
void locks_extend(struct replica *replica, struct lock *lock, struct slice claims,
                  const struct call *step);

/* The name in the library of a hidden value of the holder; empty: it has none with that number. */
struct slice locks_find_hidden(const struct replica *replica, uint64_t number,
                               uint8_t name[CALL_HIDDEN_KEY_BYTES]);

/* Adds the lock of an encoded CALL_LOCK, and grants it if it need not wait. */
void locks_add(struct replica *replica, const struct call_name *name, struct slice call);
/* Writes the row of a lock that has changed. */
void locks_store(struct replica *replica, const struct lock *lock);
/* Renames a granted lock that has no hidden values, and advances its grant time. Like a grant, this
 * may refuse and free the lock (lock_limits_decide). */
void locks_renew(struct replica *replica, struct lock *lock, const struct call_name *name,
                 int64_t granted_ms);
/* Frees it with its hidden values, and grants those that have waited for it. */
void locks_release(struct replica *replica, struct lock *lock);

/* Until locks_leave, commands may use the lock's keys, also in frozen slots. The clock shows the
 * time of the grant. */
void locks_enter(struct replica *replica, const struct lock *lock);
/* As locks_enter, with a later clock. The commands of a shared lock may use only its claims. */
void locks_enter_at(struct replica *replica, const struct lock *lock, int64_t clock_ms);
void locks_leave(struct replica *replica);

/* As keyspace_remove_due, but keeps the keys that were alive when a lock was granted. */
uint32_t locks_remove_due(struct replica *replica, uint32_t count_max);

/* ---- Private to locks.c and lock_conflicts.c ---- */

/* A lock that is held longer is probably waiting for a shard that is down. Replicated behaviour. */
enum { LOCK_OLD_MS = 1000 };

static inline struct lock *locks_next(const struct locks *locks, const struct lock *lock)
{
    return (struct lock *)call_table_next(&locks->table, lock == NULL ? NULL : &lock->record);
}

static inline bool call_claims_all(const struct call *call)
{
    return (call->flags & CALL_CLAIMS_ALL) != 0;
}

bool lock_holds_up_commands(const struct lock *lock);

/* Whether a lock conflicts with no granted lock, and with no queued one before place. */
bool locks_may_grant(const struct locks *locks, const struct lock *lock, uint64_t place);

/* Whether this is a queued shared lock that waits for nothing but the released claims. */
bool locks_may_overtake(const struct locks *locks, const struct lock *lock, struct slice released);

/* Whether other pop locks hold all keys of this one, so that its release can grant nothing. */
bool lock_is_redundant(const struct locks *locks, const struct lock *lock);

/* For keyspace_set_guard. The context is the struct calls. */
bool locks_guard_key(const void *context, struct slice key, bool is_served);

#endif
