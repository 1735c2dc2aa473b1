/* propose.h -- a leader puts batches and steps into the log. */
#ifndef QUORUM_REPLICA_WRITE_PROPOSE_H
#define QUORUM_REPLICA_WRITE_PROPOSE_H

#include <stdbool.h>
#include <stdint.h>

struct replica;
struct shard_step;

/* A leader cuts the next entry, or several, from what gathered on this node and from
 * followers. */
void propose_entries(struct replica *replica);
/* Appends a step of the shard protocols at once. False: Raft has refused it. */
bool propose_shard_step(struct replica *replica, const struct shard_step *step);
/* When the leader has to append an entry to move the clock, or UINT64_MAX. */
uint64_t propose_clock_deadline_ms(const struct replica *replica);
/* A client of that node waits for elements. */
void propose_note_waiting_node(struct replica *replica, uint64_t node);

#endif
