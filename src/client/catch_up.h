/* catch_up.h -- private: commands that copy this node's state first wait for acknowledged writes.
 *
 * Any node, even the leader, can lack a write that another node has acknowledged. A snapshot, a
 * backup or an export that is requested after that write should contain it, and CONFIG GET
 * should show a cluster-wide option that was set on another node.
 */
#ifndef QUORUM_CLIENT_CATCH_UP_H
#define QUORUM_CLIENT_CATCH_UP_H

#include <stdbool.h>

struct session;

/* Whether the session's command has to stall for a read round. Call it each time that the command
 * is offered. These commands must also work without a majority, so there is no wait on a node
 * without a leader, and a round that fails only ends the wait. */
bool catch_up_holds(struct session *session);

#endif
