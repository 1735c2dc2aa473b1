/* pubsub.h -- who listens to which channels on this node, and handing messages out to them.
 *
 * DESIGN. PUBLISH is a command in the log, so that the subscribers of all nodes see the messages of
 * all nodes in one order; each node hands a message out while it applies the entry, to its own
 * subscribers. So the answer of PUBLISH counts those of the node that took it. Subscriptions belong
 * to connections and are in no log; nothing is kept for those who come later.
 *
 * Keyspace notifications (notify-keyspace-events) are messages that each node makes itself, of the
 * events that applying gives on every node alike (command_events.h). Events and published messages
 * are gathered on one tape and handed out when the command, or the transaction, is done: so they
 * come in order, behind its reply on the connection that sent it, and never in the middle of one.
 */
#ifndef QUORUM_CLIENT_PUBSUB_PUBSUB_H
#define QUORUM_CLIENT_PUBSUB_PUBSUB_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/list.h"
#include "base/name_table.h"
#include "base/slice.h"

struct command;
struct executor;
struct fanout;
struct acl_user;
struct session;

enum pubsub_kind {
    PUBSUB_CHANNEL,
    PUBSUB_PATTERN,
    PUBSUB_SHARD,
    PUBSUB_PREFIX, /* no channel: names of keys that begin so (tracking.h) */
    PUBSUB_KINDS
};

/* A channel or pattern that somebody listens to. */
struct pubsub_topic {
    struct list link;          /* of all of the kind, oldest first */
    struct list subscriptions; /* oldest first */
    uint32_t subscriptions_count;
    uint64_t match_steps; /* of a pattern: the price of matching a short channel name */
    struct slice name;    /* in the same allocation */
    struct name_entry entry;
};

struct pubsub_topics {
    struct name_table names;
    struct list all;
};

struct pubsub {
    struct pubsub_topics kinds[PUBSUB_KINDS];
    uint64_t subscriptions_count;
    uint64_t bytes;     /* of topics and subscriptions */
    struct list missed; /* sessions that did not get the message being handed out */
    bool (*admits)(const struct session *session); /* to that message; NULL: every session */
};

/* What a session listens to. */
struct session_subscriptions {
    struct session *session;
    struct pubsub *pubsub;           /* whose topics they are */
    struct list lists[PUBSUB_KINDS]; /* oldest first */
    uint32_t counts[PUBSUB_KINDS];
    uint64_t bytes; /* of the subscriptions; topics belong to nobody */
    struct list missed_link;
};

/* Zeroed memory, then pubsub_init. All sessions are gone before pubsub_deinit. */
void pubsub_init(struct pubsub *pubsub, uint64_t hash_seed);
void pubsub_deinit(struct pubsub *pubsub);
void pubsub_session_init(struct session_subscriptions *subscriptions, struct pubsub *pubsub);

/* Channels and patterns, or shard channels, as the confirmations of a kind count them. */
uint32_t pubsub_count(const struct session *session, enum pubsub_kind kind);

/* Whether the session listens to anything, be it changes of keys (change_feed.h). */
bool pubsub_listens(const struct session *session);

/* Whether a session may have one more subscription to such a name: LIMIT_PUBSUB_BYTES. */
bool pubsub_has_room(const struct pubsub *pubsub, struct slice name);

/* No effect if it is so already. */
void pubsub_subscribe(struct session *session, enum pubsub_kind kind, struct slice name);
void pubsub_unsubscribe(struct session *session, enum pubsub_kind kind, struct slice name);

/* The name of the session's oldest subscription of a kind; false: there is none. Borrowed until it
 * ends. */
bool pubsub_first(const struct session *session, enum pubsub_kind kind, struct slice *name);

/* The names of all of the session's subscriptions of a kind: as many as it has. Borrowed likewise.
 */
void pubsub_get_names(const struct session *session, enum pubsub_kind kind, struct slice *names);

/* Whether the name of one of the session's channels or patterns passes a test. */
bool pubsub_has_channel(const struct session *session,
                        bool (*passes)(enum pubsub_kind kind, struct slice name));

/* Whether a connection may not send a command because it is subscribed, in RESP2; error: why, in at
 * most PUBSUB_REFUSAL_BYTES. */
enum { PUBSUB_REFUSAL_BYTES = 160 };
bool pubsub_refuses(const struct session *session, const struct command *command, char *error);

/* Whether a user may hear all that the session is subscribed to. */
bool pubsub_may_listen(const struct session *session, const struct acl_user *user);

/* Ends all subscriptions of a session. */
void pubsub_leave(struct session *session);

/* Sessions subscribed to a channel or shard channel; NULL is none. */
const struct pubsub_topic *pubsub_find(const struct pubsub *pubsub, enum pubsub_kind kind,
                                       struct slice name);

/* Visits the sessions subscribed to it; the visitor ends no subscription. */
void pubsub_for_each(const struct pubsub_topic *topic,
                     void (*visit)(struct session *session, void *context), void *context);

/* How many times a message to a channel would be received on this node. If the allowance for
 * patterns is used up, their subscribers are closed and not counted. */
uint64_t pubsub_receivers(struct pubsub *pubsub, struct fanout *fanout, bool is_sharded,
                          struct slice channel);

/* Hands a message out. A subscriber for which the allowance or the memory does not suffice
 * (fanout.h) loses its subscriptions and is closed. */
void pubsub_publish(struct pubsub *pubsub, struct fanout *fanout, bool is_sharded,
                    struct slice channel, struct slice message);

#endif
