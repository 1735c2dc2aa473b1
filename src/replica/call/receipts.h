/* receipts.h -- proofs that shared transactions have committed, in case their home is lost.
 *
 * From LEVEL_RECEIPTS on, a shared FINISH leaves a receipt in its shard. The commands of the other
 * shares are in their locks, so one receipt suffices to rebuild the decision record
 * (replica/replace/replace_receipts.c). A transaction without any receipt has run in no survivor.
 *
 * A receipt is needed until all participants have confirmed their FINISH. Each later FINISH reports
 * how far the other shards have got, and so drops receipts without a log entry of its own. A shard
 * that is down keeps only the receipts of its own transactions alive.
 *
 * call.receipt, as varints: the generation of the home's last replacement, the decision's place,
 * and a bit for each participant. Then for each other shard with an unconfirmed FINISH: its number,
 * and how much the token of its oldest one is below call.token.
 *
 * Row CALL_ROW_RECEIPTS, whose number is a home: the fields of each struct receipt in their order.
 * The node is a u64, and the others are varints.
 */
#ifndef QUORUM_REPLICA_CALL_RECEIPTS_H
#define QUORUM_REPLICA_CALL_RECEIPTS_H

#include "replica/call/locks.h"

struct receipt {
    struct call_name decision;
    uint64_t token; /* with place, its position in the home's order */
    uint64_t place;
    uint64_t participants;
    int64_t time_ms;
};

/* False at the end of the list, and if it is malformed. */
MUST_CHECK bool receipts_next(struct bytes_reader *receipts, struct receipt *out);

/* The list for one home. Borrowed until the keyspace changes. */
struct slice receipts_of(struct replica *replica, uint32_t home);

/* Whether a FINISH comes from nodes that have been replaced. It must not run, because the
 * replacement has collected the receipts. */
bool receipts_are_fenced(const struct replica *replica, const struct lock *lock,
                         const struct call *finish);

/* Adds the receipt of a FINISH that runs, and drops those that are no longer needed. */
void receipts_add(struct replica *replica, const struct lock *lock, const struct call *finish);

#endif
