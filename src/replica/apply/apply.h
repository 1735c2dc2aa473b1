/* apply.h -- applies committed entries to the state. */
#ifndef QUORUM_REPLICA_APPLY_APPLY_H
#define QUORUM_REPLICA_APPLY_APPLY_H

#include <stdbool.h>
#include <stdint.h>

struct replica;

/* Applies what is committed, in bounded bits; true while there is more. */
bool apply_committed(struct replica *replica);

#endif
