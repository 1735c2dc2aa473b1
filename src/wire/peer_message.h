/* peer_message.h -- what nodes say to each other, as structs; peer_frame.h has the bytes. */
#ifndef QUORUM_WIRE_PEER_MESSAGE_H
#define QUORUM_WIRE_PEER_MESSAGE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/access_rules.h"
#include "base/limits.h"
#include "base/placement.h"
#include "base/result.h"
#include "base/slice.h"
#include "raft/raft.h"
#include "wire/entry_payload.h"
#include "wire/peer_skip.h"

/* PEER_MESSAGE_RAFT is any of raft.h's messages; what the others are for: peer_frames.h. */
enum peer_message_type {
    PEER_MESSAGE_RAFT = 1,
#define MESSAGE_FRAME(id, ...) PEER_MESSAGE_##id,
#include "wire/peer_frames.h"
};

/* How much of the leader's log each member has on disk, without the receiver's own progress. */
struct peer_progress {
    uint64_t term;
    uint64_t count;
    uint64_t indexes[LIMIT_MEMBERS];
};

/* Keys that the sender's clients have read: the records of kv/keyspace/keyspace_uses.h. */
struct peer_keys_used {
    bool is_counting;     /* the sender's policy is LFU */
    struct slice records; /* borrowed */
    bool wants_all;       /* the sender has loaded its state, and asks for a record of every key */
};

#define PEER_KEYS_USED_BYTES (20u * 1024)

/* The batch keeps its sequence through every resend. */
struct peer_forward {
    struct batch_header header;
    struct slice commands; /* borrowed */
    uint64_t mark;         /* the sender's highest one: replica/shard/shard_marks.h */
};

struct peer_forward_refused {
    uint64_t incarnation;
    uint64_t sequence; /* the refused batch; those behind it were refused or will be */
    uint64_t leader;   /* whom the refuser takes for the leader; RAFT_ID_NONE: nobody */
};

/* Which keys a leader removes when the memory it allows is used up. */
enum peer_eviction { PEER_EVICTS_NOTHING, PEER_EVICTS_VOLATILE, PEER_EVICTS_ALL };

/* Times by which the receiver measures the way there and back: microseconds by the sender's own
 * clock, but for echoed_us. All 0 in what was not sent yet. */
struct peer_echo {
    uint64_t sent_us;
    uint64_t echoed_us; /* sent_us of the last one that came from the receiver; 0: none has */
    uint64_t held_us;   /* since that came */
};

/* What limits the memory of a node's process. */
enum peer_memory_source {
    PEER_MEMORY_UNKNOWN,
    PEER_MEMORY_RAM,
    PEER_MEMORY_CGROUP,
    PEER_MEMORY_RLIMIT_DATA,
    PEER_MEMORY_RLIMIT_AS,
};

/* A node's memory, for replica/resources/memory_guard.h. All 0: the node does not report it. */
struct peer_memory {
    enum peer_memory_source source;
    uint64_t limit_bytes;
    uint64_t capacity_bytes;  /* the largest data that fits into the limit once */
    uint64_t available_bytes; /* the largest data that fits now; 0: not measured */
};

/* What replica/members/leader_priority.h needs to know about a node. All 0 in a greeting. */
struct peer_candidacy {
    bool can_lead;        /* it is a ready voter that is connected to a majority */
    uint64_t start_id;    /* differs after each restart */
    uint64_t manual_term; /* the term of a leader to which it hands over for an operator */
};

/* NUL-terminated; empty when not known. */
struct peer_node_info {
    char name[LIMIT_NODE_NAME_BYTES];
    char raft_address[LIMIT_ADDRESS_BYTES];
    char http_address[LIMIT_ADDRESS_BYTES];
    char redis_address[LIMIT_ADDRESS_BYTES];
    char version[LIMIT_NODE_NAME_BYTES];
    /* Told again whenever they change. */
    bool is_disk_low;          /* refuses writes that need room */
    uint64_t memory_bytes_max; /* for keys and values; 0: no limit */
    enum peer_eviction eviction;
    /* What follows is neither told to nor by a node that knows only the first level: told_more is
     * false then, and the rest 0. A later version may add to its end. */
    bool told_more;
    /* The network's greeting leaves out the hash of the password. */
    struct access_rules access;
    int64_t wall_ms;      /* its wall clock when it said this, Unix milliseconds */
    uint32_t replicas_up; /* of a leader: how many others are up, and one; 0: it does not say */
    struct peer_echo echo;
    uint16_t tls_port; /* for Redis clients, on the host of redis_address; 0: none, or not told */
    bool is_out_of_service; /* clients should go elsewhere, whoever leads */
    char sentinel_address[LIMIT_ADDRESS_BYTES];
    bool is_save_behind; /* its log outgrows its saves: a leader is to take writes more slowly */
    struct peer_memory memory;
    char https_address[LIMIT_ADDRESS_BYTES];
    bool is_http_closed; /* it has no plain HTTP port, whatever address the Raft log records */
    struct placement placement;
    struct peer_candidacy candidacy;
    uint32_t words_fingerprint; /* search/words/fingerprint.h; 0: it is not reported */
    uint64_t state_index; /* its files can rebuild the state up to here; 0: none, or not reported */
    bool is_disk_critical;   /* replica/resources/disk_full.h */
    uint64_t retained_index; /* the first entry that it keeps for a member to catch up; 0: none */
    bool is_behind;          /* replica/members/lag.h */
    uint64_t lag_ms;         /* 0: little, or not reported */
    uint64_t data_bytes;     /* roughly the size of a merged snapshot; 0: not reported */
    uint64_t next_index;     /* after its last entry, so 1 without data; 0: not reported */
    uint32_t archivers;      /* of a leader: its running archivers, plus 1; 0: not known */
    bool lacks_vote;         /* because of its role, or because it has lost data */
    bool lacks_state;        /* it has only its log until it has fetched a snapshot */
};

/* A snapshot is told from any other by all four together. */
struct peer_snapshot {
    uint64_t index;
    uint64_t term;
    uint64_t bytes; /* of the whole file */
    uint64_t hash;  /* XXH3 of the whole file, made when it was made (X6) */
};

/* At most PEER_SNAPSHOT_PIECE_BYTES; bytes is 0 in a piece that says: that snapshot is gone. */
struct peer_snapshot_ask {
    struct peer_snapshot snapshot;
    uint64_t offset;
    uint32_t bytes;
};

struct peer_snapshot_piece {
    struct peer_snapshot snapshot;
    uint64_t offset;
    struct slice bytes; /* borrowed */
};

#define PEER_SNAPSHOT_PIECE_BYTES (128u * 1024)

/* A request to change the membership, or to hand leadership over. Its number is the asker's own and
 * comes back with the answer. */
enum peer_change_kind {
    PEER_CHANGE_MEMBERS = 1, /* change says what */
    PEER_CHANGE_TRANSFER,    /* change.member.id: to whom; RAFT_ID_NONE: the best one */
};

struct peer_change {
    uint64_t number;
    enum peer_change_kind kind;
    struct raft_change change;
};

struct peer_change_reply {
    uint64_t number;
    enum result result; /* RESULT_OK: committed (transfer: begun); else as of raft_step, and
                         * RESULT_CLOSED: leadership was lost meanwhile, the outcome is unknown */
    uint64_t index;     /* of the configuration entry */
};

struct peer_state_hash {
    uint64_t index; /* of the check entry that it was taken at */
    uint64_t hash;
};

struct peer_script_kill {
    uint64_t index;  /* of the entry */
    uint64_t script; /* 1 plus the steps of the entry's earlier scripts; 0: whichever runs */
};

struct peer_message {
    enum peer_message_type type;
    uint64_t from;
    uint64_t to;
    union {
        struct raft_message raft; /* its from, to are the same */
#define MESSAGE_FRAME(id, number, bytes, more, urgency, level, said, field, ...) said field;
#include "wire/peer_frames.h"
    };
};

#endif
