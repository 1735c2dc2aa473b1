/* similar_writes.h -- private: lets cheap writes pass the costly writes of many connections.
 *
 * A write's cost is unknown until it has run, so the queued writes that resemble a costly one are
 * assumed to be costly too. They move to the end of the queue in their order. That happens only
 * after one of them has run, so the kinds of writes take turns, and none starves.
 */
#ifndef QUORUM_REPLICA_WRITE_SIMILAR_WRITES_H
#define QUORUM_REPLICA_WRITE_SIMILAR_WRITES_H

#include "base/slice.h"

struct batches;

/* Postpones the calls and connections whose next command has the name of the costly one. Those that
 * also have its first argument, which is a key or a script, go last. costly is as batch_put_command
 * wrote it, and must not point into a batch. No batch may be in flight. */
void similar_writes_postpone(struct batches *batches, struct slice costly);

#endif
