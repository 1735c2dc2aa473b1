/* change_feed.h -- QUORUM CHANGES: clients that hear of every change of a key, in the log's order.
 *
 * DESIGN. The changes are in the replica's change log (kv/keyspace/change_log.h), which is the same
 * on every node. The node keeps only a position in that log for each client, and sends as fast as
 * the client reads. A client whose position drops out of the log gets an error and is disconnected.
 * A client that reconnects passes its last position, on any node.
 *
 * A session whose commands are forwarded gets the changes of all shards instead, from a merge
 * (change_merge.h).
 *
 * A feed is in one of these states:
 *     ready   there may be something to read: each gets a share of every turn
 *     idle    it has read all; when something was added, all of these are ready, within a ms
 *     waiting its merge has nothing now; it is ready when a batch comes, and ten times a second
 *     full    the client has to take what there is: session_refill
 *
 * Messages are as those of SUBSCRIBE, and have three elements as these do:
 *     change    place, [event, database, key or null], with VALUES also [type, string or null]
 *     position  place, null: all up to there was told. The first message, and a sign of life
 *     gap       first place that can be had, why
 */
#ifndef QUORUM_CLIENT_PUBSUB_CHANGE_FEED_H
#define QUORUM_CLIENT_PUBSUB_CHANGE_FEED_H

#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"
#include "base/slice.h"
#include "client/pubsub/change_event.h"

struct acl_user;
struct executor;
struct replica;
struct session;

struct change_feed;
struct change_merge;

/* Of a node. */
struct change_feeds {
    struct list ready, idle, waiting;
    uint32_t count;
    uint64_t seen;       /* changes in the log when the idle ones were idle */
    uint64_t woken_ms;   /* when they were made ready last */
    uint64_t look_at_ms; /* for those that were silent for long */
    uint64_t waiting_due_ms;
    uint64_t arrivals; /* keyspace_arrivals at the last look at the waiting feeds */
};

void change_feeds_init(struct change_feeds *feeds);

/* What a client wants to hear. */
struct change_feed_options {
    struct change_filter filter;
    struct change_place place;  /* what is behind it */
    struct change_merge *merge; /* NULL, or instead of the place; the feed takes it over */
};

/* The session has a feed from now on, in the place of the one that it had. */
void change_feed_begin(struct session *session, const struct change_feed_options *options);
/* No effect on a session that has none. */
void change_feed_end(struct session *session);

/* Whether the session has a feed. */
bool change_feed_is_on(const struct session *session);

/* Whether it waits for its client to take what there is; and goes on when he has. */
bool change_feed_is_full(const struct session *session);
void change_feed_refill(struct session *session);

/* Whether a user may have what the session's feed tells; what he may not read is left out. */
bool change_feed_is_allowed(const struct session *session, const struct acl_user *user);

/* At the end of a turn: tells what is new. Returns whether there is more to tell at once. */
bool change_feeds_turn(struct executor *executor);
/* When the next sign of life may be due, or UINT64_MAX. */
uint64_t change_feeds_due_ms(const struct executor *executor);

/* ---- Places as text (change_place.c) ---- */

enum { CHANGE_PLACE_BYTES = 32 };

/* What the places of a shard's log add to its indexes as text. It is 0 until the shard is replaced,
 * and then tells the new log's places from those of the lost one. */
uint64_t change_place_base(const struct replica *replica, uint32_t shard);
uint64_t change_place_own_base(const struct replica *replica); /* of this node's shard */

/* "12": after all of entry 12; "12-3": after its third change. */
void change_place_write(struct change_place place, uint64_t base, char text[CHANGE_PLACE_BYTES]);
/* Reads that; is_from: the change of that place is to come, too. False: it is no place. */
bool change_place_read(struct slice text, bool is_from, struct change_place *out);

#endif
