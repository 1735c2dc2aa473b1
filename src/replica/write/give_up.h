/* give_up.h -- ends the writes and reads that have waited too long. */
#ifndef QUORUM_REPLICA_WRITE_GIVE_UP_H
#define QUORUM_REPLICA_WRITE_GIVE_UP_H

#include <stdbool.h>
#include <stdint.h>

struct replica;

/* Answers what has waited longer than the limit. */
void give_up_overdue(struct replica *replica);
/* Takes away the sent batches up to a sequence, which were applied without their replies. */
void give_up_covered(struct replica *replica, uint64_t sequence);
/* Tells the clients of sent batches that their outcome is unknown; the batches keep their places,
 * but do not go again under another incarnation. */
void give_up_sent(struct replica *replica);
/* Ends the paused command, because the state is discarded. Its client gets an unknown outcome in
 * place of the reply, since the rest of a transaction would see the wrong state. */
void give_up_paused_work(struct replica *replica);
/* Reports an unknown outcome for all writes, and drops those that are unsent. */
void give_up_held(struct replica *replica);
/* The node ends, and answers nobody any more. */
void give_up_all(struct replica *replica);
uint64_t give_up_deadline_ms(const struct replica *replica);

#endif
