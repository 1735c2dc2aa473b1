/* call_time.h -- all shares of a transaction run at one time, from LEVEL_ONE_CLOCK on.
 *
 * Nobody else sees a key while it is locked. A share may therefore run at any time between the
 * grant of its lock and its shard's clock. A time outside that range is due to clock skew, and is
 * clamped. Calls carry times as the log clock less its epoch, because each shard has its own epoch.
 *
 * If the home is not locked exclusively, no LOCK has read anything. The time is then the home's
 * clock at the RUN, and the home writes it into each FINISH of its decision record.
 *
 * Otherwise the origin takes the latest grant. Each answer to a LOCK has read its keys at its own
 * grant, and reports when the first of them expires. If that is not after the transaction's time,
 * the origin RENEWS the lock: a further LOCK takes it over, moves its grant to that time, and reads
 * again. The time is fixed by then, so one renewal suffices however many keys expire.
 */
#ifndef QUORUM_REPLICA_CALL_CALL_TIME_H
#define QUORUM_REPLICA_CALL_CALL_TIME_H

#include "replica/call/locks.h"

/* As locks_enter, for the share of a RUN or FINISH with this call.time_ms. */
void call_time_enter(struct replica *replica, const struct lock *lock, int64_t time_ms);

/* Returns the participants of a RUN, with the present time in each FINISH that asks for it. The
 * answer gets that time too. The result borrows from the call or from out. */
struct slice call_time_stamp(struct replica *replica, const struct call *run,
                             struct call_answer *answer, struct buf *out);

/* Applies a LOCK with CALL_HOLDS_LOCK. False: the earlier lock is gone. */
MUST_CHECK bool call_time_renew(struct replica *replica, const struct call_name *name,
                                const struct call *call);

/* Sets has_clock and expiry_ms in the answer to a LOCK or a step with CALL_HAS_CLOCK. An exclusive
 * lock must be entered. */
void call_time_report(struct replica *replica, const struct call *call, struct call_answer *answer);

#endif
