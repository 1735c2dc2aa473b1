/* lock_limits.h -- a participant's share runs under the limits that applied at its lock's grant.
 *
 * A restore finishes a committed share without seeing the cluster's FINISH entry (replay_settle.h),
 * and so does a shard that replaces a lost one. From LEVEL_LIMITS_AT_LOCK on, the lock therefore
 * stores the shortages of its LOCK entry, and the memory limits and budgets of its grant. The
 * share's random numbers derive from the lock's name. A lock that was taken below that level stores
 * nothing, and its share runs without memory or disk limits, as it does in a restore.
 *
 * Many locks must not each use all free memory. The shared locks of one home run in a fixed order,
 * so a share's growth is deducted from the later ones. Exclusive locks run in any order, so they
 * reserve the memory that their writes add in a dry run at the grant, or in a script's rounds.
 * No other write or lock gets reserved memory. Shared locks reserve nothing at their grant, because
 * pipelines would run twice. They get their dry run only if other writes use up a part of their
 * room. A share whose estimated size is large takes an exclusive lock instead (CALL_IS_WEIGHED).
 *
 * With maxdata, a transaction must not fail in part. If it may add much more data than its own size
 * (command_may_amplify), it takes exclusive locks, and each participant makes a dry run of its
 * share at the grant. The dry run has the same values, limits and random numbers as the real run,
 * and no key expires between them (call_time.h). If the dry run fails, the lock is refused. The
 * home shard makes its dry run when it commits (call_gate_admits_values).
 *
 * The limits are stored in the field receipt of the CALL_LOCK, which lower levels ignore: a u64 for
 * each member of enum field in lock_limits.c.
 */
#ifndef QUORUM_REPLICA_CALL_LOCK_LIMITS_H
#define QUORUM_REPLICA_CALL_LOCK_LIMITS_H

#include "base/prng.h"
#include "replica/call/locks.h"
#include "replica/write/fair_share.h"
#include "wire/shard/call_entry.h"

struct command;

/* The encoded CALL_LOCK to store for an entry. It borrows from the entry or from call_scratch. */
struct slice lock_limits_attach(struct replica *replica, const struct call_entry *entry);

uint64_t lock_limits_reserved_bytes(const struct lock *lock);

/* Raises the lock's reserved memory to bytes, unless that amount is small. Call it after
 * locks_enter. If it returns true, the reservation has changed, and the caller stores the lock. */
bool lock_limits_reserve(struct replica *replica, struct lock *lock, uint64_t bytes);

/* The commands that have to pass a dry run at the grant of this CALL_LOCK, or an empty slice. */
struct slice lock_limits_checked_commands(const struct replica *replica, const struct call *lock);

/* Sets the limits of a lock that was just granted. This may pause. If it returns true, the caller
 * stores the lock. Otherwise it has recorded a refusal as the answer to the LOCK, and the caller
 * frees the lock. */
MUST_CHECK bool lock_limits_decide(struct replica *replica, struct lock *lock);

/* Whether a command should wait, because it may need memory that recently granted locks have
 * reserved. That memory becomes free if their transactions abort. Small reservations, and those of
 * stuck transactions, delay nothing. */
bool lock_limits_delay_command(const struct replica *replica, const struct command *command);
/* Whether a RUN or LOCK should wait for reserved memory (see lock_limits_delay_command). Without
 * maxdata, a participant's LOCK that does not queue gets its dry run first, and waits only if its
 * writes do not fit. A RUN passes if a dry run shows that it adds little. This may pause. */
bool lock_limits_delay_call(struct replica *replica, const struct call *call);
/* Whether the call's scripts run without waiting. One that lacks memory is then undone and escapes
 * to its origin, whose LOCK waits. */
bool lock_limits_divert_scripts(const struct replica *replica, const struct call *call);

/* Reserves memory for each shared lock whose room has shrunk since its grant. This may pause. Call
 * it as part of a command, which the quarantine can skip if a dry run stops the node. */
void lock_limits_review_shared(struct replica *replica);

/* Keeps the upper bounds in struct locks valid. Call it for each new or changed lock. */
void lock_limits_raise_bounds(struct locks *locks, const struct lock *lock);

struct limited_share {
    uint32_t conditions; /* replace those of the FINISH entry */
    struct prng prng;
    /* Private: what lock_limits_leave needs. */
    uint64_t data_bytes_begin;
    uint64_t entry_data_bytes_max;
    uint64_t entry_string_bytes_max;
    uint64_t entry_values_rule;
    struct fair_share entry_share;
    bool has_other_budgets;
};

/* Replaces the entry's limits with the lock's, until lock_limits_leave. False: the entry's limits
 * apply, and nothing has changed. */
MUST_CHECK bool lock_limits_enter(struct replica *replica, const struct lock *lock,
                                  struct limited_share *out);
void lock_limits_leave(struct replica *replica, const struct lock *lock,
                       const struct limited_share *share);

#endif
