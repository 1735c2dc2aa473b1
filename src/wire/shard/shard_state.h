/* shard_state.h -- what a shard's own Raft log has decided about its slots.
 *
 * This is the authority; the catalog (shard_catalog.h) is only a hint. The state is one row of the
 * keyspace's library, so snapshots and backups contain it. A cluster that was never sharded has no
 * such row, and owns all slots.
 *
 * Bytes: u8 format 1, then the fields of struct shard_state in their order. Numbers are varints,
 * and sets are as in base/slot_set.h.
 */
#ifndef QUORUM_WIRE_SHARD_SHARD_STATE_H
#define QUORUM_WIRE_SHARD_SHARD_STATE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/result.h"
#include "base/slot_set.h"
#include "raft/raft.h"

#define SHARD_STATE_ROW SLICE_LITERAL("G")

/* The shard that keeps the catalog, and a number that no shard has. */
enum { SHARD_FIRST = 0, SHARD_NONE = 255 };

/* The ID of a Raft group. The ID that shard 0 had when it was first sharded names the whole. */
struct shard_id {
    uint8_t bytes[RAFT_CLUSTER_ID_BYTES];
};

/* The numbers of the next three enums are stored: append only. */
enum shard_standing { SHARD_ALONE, SHARD_MEMBER, SHARD_REMOVED, SHARD_STANDINGS };

enum move_phase {
    MOVE_NONE,
    /* On the source. */
    MOVE_EXPORTING,
    MOVE_FROZEN,
    MOVE_RELEASED,
    MOVE_THAWED,
    /* On the target. */
    MOVE_IMPORTING,
    MOVE_ACCEPTED,
    MOVE_REJECTED,
    MOVE_PHASES,
};

enum move_outcome {
    MOVE_DONE,
    MOVE_CANCELLED,
    MOVE_LEADER_CHANGED,
    MOVE_TIMED_OUT,
    MOVE_NO_MEMORY,
    MOVE_FLUSHED,
    MOVE_EXPIRY_PAUSED,
    MOVE_OUTPACED,
    MOVE_MISMATCH,
    /* From LEVEL_DRAINED_SHARDS on: see move_outcome_for_level. */
    MOVE_NO_DISK_SPACE,
    MOVE_NO_REPLICAS,
    MOVE_OUTCOMES,
};

/* Why a shard refuses writes, as its leader reports it. The numbers are sent: append only. */
enum shard_obstacle {
    OBSTACLE_NONE,
    OBSTACLE_DISK_LOW,   /* on the leader, or on at least half of the voters */
    OBSTACLE_DISK_HANGS, /* on the leader, or on too many followers to commit */
    OBSTACLE_FEW_REPLICAS,
    OBSTACLES,
};

/* How far a shard is with the last move in which it took part. */
struct move_report {
    uint64_t number; /* 0: there was none */
    enum move_phase phase;
    enum move_outcome outcome; /* of MOVE_THAWED and MOVE_REJECTED */
    uint64_t chunks;           /* that the target has applied */
};

struct shard_state {
    struct shard_id cluster;
    enum shard_standing standing;
    uint32_t number;
    struct slot_set owned;   /* frozen slots included */
    struct slot_set purging; /* foreign slots of which keys may be left here */
    uint64_t token_offset;   /* a fencing token is a Raft index plus this */
    uint64_t first_accept;   /* the entry that gave it its first slots; 0: none, or shard 0 */
    uint64_t definitions;    /* the version of shard 0's users, functions, scripts and options */
    /* An unfinished copy of newer ones has the changes up to this index of shard 0's log, as they
     * were at that version. Both are 0 without such a copy. */
    uint64_t definitions_staged;
    uint64_t definitions_staged_at;
    /* The history of shard 0's log that these versions count in; 0: no copy has come yet. A
     * recovery of shard 0 from quorum loss begins another history. */
    uint64_t definitions_history;
    struct move_report move;
    uint32_t move_partner;
    struct slot_set move_slots;
    uint64_t move_term;    /* on the source: only the leader of this term sends keys */
    int64_t move_shift_ms; /* on the target: what it adds to times of the source's log clock */
    bool defers_commits;   /* of transactions across shards, for a backup */
};

bool shard_id_equals(const struct shard_id *id, const struct shard_id *other);
bool shard_id_is_zero(const struct shard_id *id);
void shard_id_encode(const struct shard_id *id, struct buf *out);
void shard_id_decode(struct bytes_reader *reader, struct shard_id *out);

/* Reads a varint. One that is not below end leaves the reader bad, and gives 0. */
uint32_t shard_number_decode(struct bytes_reader *reader, uint32_t end);

void move_report_encode(const struct move_report *report, struct buf *out);
void move_report_decode(struct bytes_reader *reader, struct move_report *out);

/* Where accepted slots come from: that shard has changed their keys only up to this index. */
struct shard_handover {
    uint32_t shard;
    uint32_t tag; /* shards_tag */
    uint64_t index;
};

void shard_handover_encode(const struct shard_handover *handover, struct buf *out);
MUST_CHECK bool shard_handover_decode(struct slice bytes, struct shard_handover *out);

/* One word for programs, and a sentence with cause and remedy for people. */
const char *move_phase_name(enum move_phase phase);
const char *move_outcome_name(enum move_outcome outcome);
const char *move_outcome_text(enum move_outcome outcome);

/* The outcome, or one that stands in for it where nodes of that feature level must read it. */
enum move_outcome move_outcome_for_level(enum move_outcome outcome, uint32_t level);

/* Cause and remedy, to follow the words "shard N". */
const char *shard_obstacle_text(enum shard_obstacle obstacle);
/* How a move to a shard with this obstacle ends. MOVE_DONE: it goes on. */
enum move_outcome shard_obstacle_outcome(enum shard_obstacle obstacle);

/* The state of a cluster that was never sharded. */
void shard_state_init(struct shard_state *state);

void shard_state_encode(const struct shard_state *state, struct buf *out);
MUST_CHECK enum result shard_state_decode(struct slice bytes, struct shard_state *out);

#endif
