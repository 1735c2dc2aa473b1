/* catch_up.h -- private: commands that copy this node's state first wait for acknowledged writes.
 *
 * Any node, even the leader, can lack a write that another node has acknowledged. A snapshot, a
 * backup or an export that is requested after that write should contain it, and CONFIG GET
 * should show a cluster-wide option that was set on another node.
 */
#ifndef QUORUM_CLIENT_CATCH_UP_H
#define QUORUM_CLIENT_CATCH_UP_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"

struct session;

/* Whether the session's command has to stall for a read round. Call it each time that the command
 * is offered. These commands must also work without a majority, so there is no wait on a node
 * without a leader, and a round that fails only ends the wait. */
bool catch_up_holds(struct session *session);

/* Whether CONFIG GET with these arguments has to catch up. Patterns do not, because monitoring
 * tools use them on nodes that lag. */
bool catch_up_is_for_options(const struct slice *arguments, uint32_t arguments_count);

/* Whether a command that joins the session's queue now will have caught up when its turn comes. If
 * not, it has to stall until the queue is empty, because it cannot wait in its turn. */
bool catch_up_comes_in_turn(const struct session *session);

#endif
