/* forward.h -- a follower sends its clients' batches to the leader. */
#ifndef QUORUM_REPLICA_WRITE_FORWARD_H
#define QUORUM_REPLICA_WRITE_FORWARD_H

#include <stdbool.h>
#include <stdint.h>

#include "wire/entry_payload.h"

struct batch;
struct peer_forward_refused;
struct replica;

/* The header that a batch of this node's goes into the log with; sequence is given apart
 * because an unsent batch has none yet. */
struct batch_header forward_header(const struct replica *replica, const struct batch *batch,
                                   uint64_t sequence);
/* A follower sends its clients' batches to the leader, again if need be. */
void forward_batches(struct replica *replica);
/* Raft's view of the leader changed: what was sent is sent again. */
void forward_leader_changed(struct replica *replica);
void forward_refused(struct replica *replica, uint64_t from,
                     const struct peer_forward_refused *refused);
/* A batch of ours was applied: there is progress. */
void forward_applied(struct replica *replica);
/* When forward_batches has something to send again, or UINT64_MAX. */
uint64_t forward_deadline_ms(const struct replica *replica);
/* Sends everything again at a time; an earlier one already set stays. */
void forward_resend_at(struct replica *replica, uint64_t at_ms);

#endif
