/* step.h -- gives Raft one event, and passes its results to the parts of the replica. */
#ifndef QUORUM_REPLICA_STEP_H
#define QUORUM_REPLICA_STEP_H

#include <stdbool.h>
#include <stdint.h>

#include "base/result.h"

struct raft_event;
struct replica;

/* Steps raft and takes up everything it wants; returns its answer. */
enum result replica_step(struct replica *replica, const struct raft_event *event);

#endif
