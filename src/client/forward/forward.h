/* forward.h -- private: a sharded cluster as one server, for clients that do not know of shards.
 *
 * DESIGN. Every data command of such a client joins its session's forward queue, whichever shard
 * has the keys. For the order of replies it counts as a write (session_internal.h). The queue is
 * cut into runs, of which one is under way at a time. A run becomes calls (replica/call/calls.h).
 *
 *     forward.c          which commands are taken, and the queue
 *     forward_turn.c     starts runs, and answers the client when they end
 *     run_plan.c         divides a run into a share for each shard
 *     run_drive.c        the calls of one try, and the next try after a refusal
 *     run_split.c        commands that fall into pieces, and how their replies are merged
 *     run_compute.c      commands whose shares follow from a look at locked keys
 *     run_replies.c      makes the client's replies from those of the shards
 */
#ifndef QUORUM_CLIENT_FORWARD_FORWARD_H
#define QUORUM_CLIENT_FORWARD_FORWARD_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/list.h"
#include "command/command.h"

struct executor;
struct run;
struct session;

/* CLIENT ROUTING. */
enum forward_mode {
    FORWARD_ORDERED,   /* commands take effect in the order in which they were sent */
    FORWARD_UNORDERED, /* only those for the same key do */
    FORWARD_NEVER,     /* the connection sees this node's shard alone */
};

/* Whether the session's data commands are forwarded now. */
bool forward_is_on(const struct session *session);

/* ---- For a command that blocks ---- */

/* After a try that found nothing, the queue waits until one of these is called. */

/* Tries the oldest command again with these arguments, which are copied. */
void forward_try_again(struct session *session, const struct slice *arguments, uint32_t count);

/* Answers it with this reply, and goes on with the next command. */
void forward_end_wait(struct session *session, struct slice reply);

#endif
