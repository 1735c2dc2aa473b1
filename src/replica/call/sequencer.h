/* sequencer.h -- a home's leader has the participants run shared locks in the order of their
 * commits.
 *
 * It sends each FINISH as soon as it has applied the decision. That call names the lock of the
 * previous transaction that the participant has not confirmed, and is refused while that lock is
 * there. So a lock runs only after all earlier ones, whichever leader has sent which call, and
 * however the calls are lost or reordered. A new leader begins again with the oldest record.
 */
#ifndef QUORUM_REPLICA_CALL_SEQUENCER_H
#define QUORUM_REPLICA_CALL_SEQUENCER_H

#include "base/list.h"
#include "replica/call/call_rows.h"

struct replica;

/* Not replicated. */
struct sequencer {
    struct list tickets[LIMIT_SHARDS]; /* the unconfirmed FINISH calls, oldest first */
    uint64_t busy_shards;              /* a bit for each list that is not empty */
    struct buf receipt;                /* of the FINISH that is being sent */
    uint64_t term;                     /* in which it has sent them; 0: it has sent nothing */
};

void sequencer_init(struct sequencer *sequencer);
/* Closes its calls, and forgets what it has sent. */
void sequencer_reset(struct replica *replica);
void sequencer_turn(struct replica *replica);

/* Reads the lock that a shared FINISH has to follow. False: there is none. */
bool sequencer_find_previous(const struct call *finish, struct call_name *out);

#endif
