/* notify.h -- what applying a command gives beside its reply: gathered while it runs, and then told
 * to waiting clients, subscribers and caches of this node.
 *
 * Published messages and the events of commands come by the tape of command_events.h; keys that
 * expire, come to be or are missed by what the keyspace tells (kv/keyspace/keyspace.h).
 */
#ifndef QUORUM_CLIENT_PUBSUB_NOTIFY_H
#define QUORUM_CLIENT_PUBSUB_NOTIFY_H

#include <stdint.h>

#include "command/command_events.h"

struct executor;

/* Where handlers, and the keyspace, are to tell their events from now on; NULL: nobody on this node
 * listens. */
struct command_events *notify_listen(struct executor *executor);

/* notify-keyspace-events: NOTIFY_ classes. */
void notify_options_changed(struct executor *executor);

/* Tells subscribers of one published message or keyspace event. */
void notify_publish(struct executor *executor, const struct command_event *event);

/* Tells subscribers, and clients that have caches, what was gathered, and empties the tape. */
void notify_hand_out(struct executor *executor);

#endif
