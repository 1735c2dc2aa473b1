/* forward_return.h -- private: the calls that put popped elements back (blocked_return.c).
 *
 * The locks on a busy queue follow each other without a gap. A push that has met one therefore
 * queues for a lock of its own.
 */
#ifndef QUORUM_CLIENT_FORWARD_FORWARD_RETURN_H
#define QUORUM_CLIENT_FORWARD_FORWARD_RETURN_H

#include "replica/call/calls.h"

/* Zeroed memory stands for no lock. */
struct return_lock {
    struct open_call *call;
    struct open_call *decision; /* reserved for the push */
    struct call_origin origin;
};

/* Queues for a lock on the key. The caller polls lock.call for the answer. */
void forward_return_lock(struct replica *replica, struct slice key, struct return_lock *lock);

/* Sends a push, under the lock if that was granted. The caller closes the returned call. */
struct open_call *forward_return_push(struct replica *replica, uint32_t database,
                                      const struct slice *arguments, uint32_t count,
                                      struct return_lock *lock);

/* Call this when the push has its answer. It releases the lock if the shard still has it. */
void forward_return_unlock(struct replica *replica, struct return_lock *lock);

#endif
