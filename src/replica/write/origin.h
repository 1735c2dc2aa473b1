/* origin.h -- the incarnation under which this node's batches are numbered. */
#ifndef QUORUM_REPLICA_WRITE_ORIGIN_H
#define QUORUM_REPLICA_WRITE_ORIGIN_H

#include <stdbool.h>
#include <stdint.h>

struct replica;

/* After applying: takes a new incarnation if this one is over. */
void origin_check(struct replica *replica);
/* Takes a new incarnation of at least this number. */
void origin_begin(struct replica *replica, uint64_t incarnation);

#endif
