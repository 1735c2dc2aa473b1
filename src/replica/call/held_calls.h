/* held_calls.h -- private: the calls that wait at write/value_gate.h before they are proposed.
 *
 * To its origin, such a call is in a backlog. It keeps its place in the origin's write window,
 * which bounds this queue. A call that lends keys leaves a promise when it passes, so that
 * its weight counts until its lock ends.
 */
#ifndef QUORUM_REPLICA_CALL_HELD_CALLS_H
#define QUORUM_REPLICA_CALL_HELD_CALLS_H

#include "replica/call/calls_internal.h"

/* The calls of one origin. */
struct held_calls {
    struct list waiting;
    struct list promises; /* one for each lock */
};

void held_calls_init(struct held_calls *calls);

/* Appends a copy of the call to the queue if it has to wait. Otherwise the caller proposes it. */
bool held_calls_add(struct replica *replica, struct held_calls *calls,
                    const struct call_header *header, const struct call *call, struct slice bytes);

typedef void held_call_proposer(struct replica *replica, const struct call_header *header,
                                const struct call *call, struct slice bytes);

/* Proposes the calls that may pass now, and returns whether one exceeded the gate's credit. Calls
 * below floor are dropped, because their origin has abandoned them. */
bool held_calls_release(struct replica *replica, struct held_calls *calls, uint64_t floor,
                        held_call_proposer *propose);

void held_calls_clear(struct held_calls *calls);

#endif
