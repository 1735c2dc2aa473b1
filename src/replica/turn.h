/* turn.h -- what creating a replica shares with its turns. replica.h has their interface. */
#ifndef QUORUM_REPLICA_TURN_H
#define QUORUM_REPLICA_TURN_H

#include <stdbool.h>
#include <stdint.h>

struct replica;

/* Does a job that applies entries, as work_do does, unless its paused script is held back. */
bool turn_work_on_log(struct replica *replica, bool (*job)(struct replica *replica));

#endif
