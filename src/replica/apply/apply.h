/* apply.h -- applies committed entries to the state. */
#ifndef QUORUM_REPLICA_APPLY_APPLY_H
#define QUORUM_REPLICA_APPLY_APPLY_H

#include <stdbool.h>
#include <stdint.h>

struct raft_entry;
struct replica;

/* Applies what is committed, in bounded bits; true while there is more. */
bool apply_committed(struct replica *replica);

/* Applies the next entry of the log, which this version must know. Call it in a job of work.h. */
void apply_entry(struct replica *replica, const struct raft_entry *borrowed);

#endif
