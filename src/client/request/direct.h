/* direct.h -- private: the transport to this node's own shard (request.h).
 *
 * A write joins the batch of this turn, and applied.c completes it. A read waits in the session's
 * queue, and answer.c runs and completes it. session_internal.h explains their order.
 */
#ifndef QUORUM_CLIENT_REQUEST_DIRECT_H
#define QUORUM_CLIENT_REQUEST_DIRECT_H

#include "client/executor.h"
#include "client/request/request.h"

/* Whether the batches have room for another write. */
bool direct_has_room(const struct replica *replica);

/* Whether this shard can take the command now. False: result says what has become of it. */
bool direct_admits(struct session *session, const struct admitted *admitted,
                   enum execute_result *result);

void direct_execute(struct session *session, const struct admitted *admitted,
                    const struct waiter *waiter);

#endif
