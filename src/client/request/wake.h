/* wake.h -- private: connects each queue of wait_queue.h to the module that owns its event. */
#ifndef QUORUM_CLIENT_REQUEST_WAKE_H
#define QUORUM_CLIENT_REQUEST_WAKE_H

#include "client/wait_queue.h"

/* A number that changes when the entries of one of the WAIT_STATE_QUEUES have to wake. */
uint64_t wake_read_state(const struct executor *executor, enum wait_queue queue);

/* At the end of a turn: wakes the entries whose event or deadline has come. */
void wake_turn(struct executor *executor);

#endif
