/* shard_events_internal.h -- private: the state and the messages of shard_events.h.
 *
 * SHARD_MESSAGE_FOLLOW has three varints: the classes, the position (0: none yet), and FOLLOW_
 * flags. Without classes it ends the lease.
 *
 * SHARD_MESSAGE_EVENTS has the events of the entries after `from` up to `to`. It begins with
 * varints: from, to, EVENTS_ flags, the classes, and for each class the index after which the
 * sender has all its events. Then come records: a varint index, class and database, and the name
 * and the key as slices.
 */
#ifndef QUORUM_REPLICA_SHARD_SHARD_EVENTS_INTERNAL_H
#define QUORUM_REPLICA_SHARD_SHARD_EVENTS_INTERNAL_H

#include "replica/shard/shard_events.h"
#include "wire/shard/shard_message.h"

enum {
    EVENT_CLASS_BITS = 32,
    /* Of a backlog, and of the messages that wait for a follower's turn. */
    EVENT_BYTES_MAX = 64 * 1024 * 1024,
    EVENT_KEEP_BYTES = 64 * 1024,
};

enum {
    FOLLOW_HAS_MISSED = 1 << 0, /* send again from the position */
    FOLLOW_ASKS_ALL = 1 << 1,   /* the leader does not answer, so any node is to send */
};

enum {
    EVENTS_FROM_LEADER = 1 << 0,
    EVENTS_WITHOUT_SLOTS = 1 << 1, /* the shard owns no slot */
};

struct event_lease {
    char address[LIMIT_ADDRESS_BYTES];
    uint32_t shard;
    uint32_t classes;
    uint64_t until_ms;
    uint64_t confirmed;    /* the follower's position */
    uint64_t sent;         /* the next message begins after this index */
    uint64_t offset;       /* in all bytes ever recorded: no record before it is still to be sent */
    uint64_t checkpoint;   /* the follower has to confirm it before it gets a further window */
    uint64_t window_bytes; /* sent since the checkpoint */
    bool asks_all;
    bool is_owed; /* a message, even without events */
};

struct event_source {
    struct event_lease *leases;
    uint32_t leases_count;
    uint32_t leases_capacity;
    uint32_t classes;                 /* of all leases */
    uint64_t since[EVENT_CLASS_BITS]; /* each class is recorded after this index */
    uint64_t floor;                   /* records up to this index may be missing */
    struct buf backlog;               /* records */
    uint64_t dropped_bytes;           /* from its front, ever */
    uint64_t losses;                  /* shards_losses at the last turn */
};

/* A followed shard. */
struct event_link {
    bool exists;
    struct shard_id id;
    uint64_t replaced; /* the generation of the shard's last replacement */
    uint64_t position; /* 0: none yet */
    uint32_t classes;  /* that are complete up to the position */
    uint64_t asked_ms; /* since when a wanted class is missing */
    uint64_t heard_ms;
    uint64_t sent_ms;
    uint64_t due_ms;    /* of the next renewal */
    uint64_t missed_ms; /* of the last renewal with FOLLOW_HAS_MISSED */
    bool has_missed;
    bool is_silent;
};

struct event_follower {
    uint32_t classes;
    uint64_t until_ms[EVENT_CLASS_BITS];
    uint64_t catalog_version; /* that the links follow */
    struct event_link links[LIMIT_SHARDS];
    struct buf received; /* a varint shard and a slice for each message */
    uint64_t due_ms;
};

void shard_event_record_put(struct buf *out, uint64_t index, const struct command_event *event);
/* False at the end, and if the bytes are malformed. */
MUST_CHECK bool shard_event_record_next(struct bytes_reader *reader, uint64_t *index,
                                        struct command_event *event);

void shard_event_source_receive(struct replica *replica, const struct shard_message *message);
bool shard_event_source_turn(struct replica *replica);
void shard_event_source_deinit(struct event_source *source);

void shard_event_follower_receive(struct replica *replica, const struct shard_message *message);

#endif
