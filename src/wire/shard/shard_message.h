/* shard_message.h -- what nodes of different shards send to each other.
 *
 * Bytes: u8 format 1, the fields of struct shard_message in their order, and the body up to the
 * end. Numbers are varints, and the address is a slice. A node ignores types that it does not know.
 *
 * The position, sent_ms, the flow and the mark are not among them. They come first, in an
 * extension: u8 format 2 and a slice, to which later versions may append. A link leaves the
 * extension out for a node of version 0.3.0.
 */
#ifndef QUORUM_WIRE_SHARD_SHARD_MESSAGE_H
#define QUORUM_WIRE_SHARD_SHARD_MESSAGE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/access_rules.h"
#include "wire/shard/shard_generation.h"
#include "wire/shard/shard_roster.h"
#include "wire/shard/shard_state.h"

/* Append only. */
enum shard_message_type {
    /* For any node. */
    SHARD_MESSAGE_STATUS,  /* struct shard_status */
    SHARD_MESSAGE_REFUSAL, /* a varint enum shard_refusal */
    SHARD_MESSAGE_PUBLISH, /* pairs of slices: a channel and a message */
    /* For the leader. Another node passes them on. */
    SHARD_MESSAGE_JOIN, /* the roster; no body from a follower, which only wants the refusal */
    SHARD_MESSAGE_ASK,  /* for a status; no body */
    SHARD_MESSAGE_STEP, /* shard_step.h */
    /* shard_definitions.h */
    SHARD_MESSAGE_DEFINE,  /* a call, for the leader of shard 0 */
    SHARD_MESSAGE_DEFINED, /* its answer, for the node that has called */
    /* replica/shard/shard_events.h; for any node */
    SHARD_MESSAGE_FOLLOW,
    SHARD_MESSAGE_EVENTS,
    /* shard_call.h; for any node. */
    SHARD_MESSAGE_CALLS,
    SHARD_MESSAGE_ANSWERS,
    SHARD_MESSAGE_MAIL, /* replica/shard/shard_mail.h; for any node */
    /* replica/shard/identity_inquiry.c; for any node */
    SHARD_MESSAGE_INQUIRY,
    SHARD_MESSAGE_RECORD,
    SHARD_MESSAGE_ADMIT, /* for the sender's own leader: a u64, the generation to exceed */
    SHARD_MESSAGE_LAG,   /* replica/shard/shard_lag.h; for any node: a varint, in milliseconds */
    SHARD_MESSAGE_MARK,  /* for the leader; no body */
    /* replica/shard/shard_detour.h; for any node, from LEVEL_DETOURS on */
    SHARD_MESSAGE_DETOUR,
    SHARD_MESSAGE_TYPES,
};

/* Why a cluster does not take the sender for one of its shards. Append only. */
enum shard_refusal {
    SHARD_REFUSAL_NONE,
    SHARD_REFUSAL_SELF,
    SHARD_REFUSAL_OTHER_CLUSTER,
    SHARD_REFUSAL_LEVEL,
    SHARD_REFUSAL_FULL,
    SHARD_REFUSAL_HAS_DATA, /* the sender finds this out by itself */
    SHARD_REFUSAL_TAKEN,
    SHARD_REFUSAL_ADDRESS,
    SHARD_REFUSAL_PASSWORD,
    SHARD_REFUSALS,
};

/* Flow control of CALLS and ANSWERS between two nodes. Each direction numbers its messages. */
struct shard_flow {
    uint64_t number;       /* from 1; a heartbeat or an echo repeats the last one */
    uint64_t acknowledged; /* the last number that has arrived from the other node */
    /* In CALLS: a link of the origin is busy. In ANSWERS: a busy link delays the transaction that
     * has the shard's oldest lock. */
    bool is_delayed;
    /* Only in ANSWERS. */
    uint64_t lost;    /* calls in messages up to this number may have been lost */
    uint64_t echo_ms; /* sent_ms of the last message from the origin */
    bool is_paused;   /* the sender is in the middle of a long command */
    bool is_stalled;  /* from LEVEL_DETOURS on: the sender has long seen no entry committed */
};

struct shard_message {
    /* The last entry that the sender has applied. Without the extension, only the group is set. */
    struct generation_position position;
    uint64_t sent_ms; /* on the sender's monotonic clock; 0: the sender has no flow control */
    struct shard_flow flow;
    uint64_t mark; /* the sender's highest one: replica/shard/shard_marks.h */
    enum shard_message_type type;
    uint32_t hops;           /* how often it was passed on */
    struct shard_id cluster; /* of the whole; zero: the sender is no shard */
    struct shard_id sender;  /* of the sender's shard */
    struct shard_id first;   /* of shard 0 as the sender knows it; zero: it knows none */
    bool has_password; /* the node that wrote it demands its own or the cluster's requirepass */
    uint32_t from;
    uint32_t to;
    char address[LIMIT_ADDRESS_BYTES]; /* the Raft address of the node that wrote it */
    struct slice body;                 /* borrowed */
};

void shard_message_encode(const struct shard_message *message, struct buf *out);
MUST_CHECK bool shard_message_decode(struct slice bytes, struct shard_message *out);

/* The part of an encoded message that a node with this feature level understands. */
struct slice shard_message_for_level(struct slice bytes, uint32_t level);

/* The keys of a shard in each database. Bytes: both varints for each. */
struct shard_keys {
    uint64_t all[LIMIT_DATABASES];
    uint64_t expiring[LIMIT_DATABASES];
};

void shard_keys_encode(const struct shard_keys *keys, struct buf *out);
void shard_keys_decode(struct bytes_reader *reader, struct shard_keys *out);

/* What a leader reports about its shard. Only committed facts decide anything. */
struct shard_status {
    uint64_t term;
    uint64_t index; /* applied */
    uint64_t catalog_version;
    uint64_t definitions;
    uint64_t definitions_staged;
    uint64_t definitions_history;
    struct move_report move;
    bool is_purging;
    bool has_conflict; /* it owns other slots than the catalog lists for it */
    /* For people. */
    uint64_t keys;
    struct shard_keys database_keys;
    uint64_t memory_bytes;       /* of keys and values, cold ones too (cold_limit_project) */
    uint64_t memory_limit_bytes; /* what they may take; 0: no limit is known */
    uint64_t operations;         /* lookups and changes of keys a second, on the leader */
    uint64_t move_keys;          /* in the slots that it is exporting */
    uint64_t move_keys_sent;
    /* For clients. */
    uint64_t leader;  /* the ID of the node; RAFT_ID_NONE: there is none */
    uint32_t serving; /* a bit for each node of the roster that clients may use */
    struct shard_roster roster;
    /* What its members demand of clients (replica/settings/access.h). Version 0.3.0 does not send
     * it. */
    bool has_access;
    struct access_rules access;
    bool is_access_complete;
    /* Sent with those. Without them, both are LEVEL_SHARDS. */
    uint32_t level;             /* its feature level */
    uint32_t definitions_level; /* its definitions lack what needs a higher level */
    /* Version 0.4.0 does not send it. The move's exact outcome follows it, because the report above
     * has only outcomes that every version can read. */
    enum shard_obstacle obstacle;
    /* Sent with it: evict-at-safe-limit is no. A shard below that option's level has no copy. */
    bool refuses_safe_eviction;
    bool needs_maxdata;         /* its data does not fit into memory */
    uint32_t words_fingerprint; /* of its leader; 0 up to version 0.5.0 */
    uint32_t commit_ms;         /* replica/write/commit_time.h; version 0.5.0 does not send it */
    bool is_busy; /* Its writes or frozen keys have a backlog. Version 0.5.0 does not send it. */
    uint32_t archivers; /* as in struct peer_node_info */
    /* As in replica/shard/shard_archives.h. Version 0.5.0 does not send these. */
    bool knows_archives;
    uint32_t archives;
    uint64_t archive_lag_ms;
};

void shard_status_encode(const struct shard_status *status, struct buf *out);
/* The caller frees the roster of the result, unless the bytes are malformed. */
MUST_CHECK bool shard_status_decode(struct slice bytes, struct shard_status *out);

#endif
