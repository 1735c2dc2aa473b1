/* snapshot_pin.h -- a snapshot of exactly the state before the mark of a full set.
 *
 * A snapshot that precedes the oldest point of an archive would keep the values that were deleted
 * in between. So an archiver pins a node of each shard, and then has a leader begin such a mark
 * (wire/shard/shard_mark.h). No write waits. While a pin lasts, no other snapshot begins, unless
 * the log's size demands one, or somebody has waited for two seconds. A pin that fails only makes
 * the snapshot a later one.
 */
#ifndef QUORUM_REPLICA_SNAPSHOT_SNAPSHOT_PIN_H
#define QUORUM_REPLICA_SNAPSHOT_SNAPSHOT_PIN_H

#include "raft/raft.h"

struct replica;

struct snapshot_pin {
    uint64_t client;
    uint64_t until_ms;
    uint64_t index;  /* before the mark; 0: the mark has not come yet */
    bool is_at_mark; /* nothing is applied until the snapshot has had a turn to begin */
};

/* ---- For the client's commands ---- */

/* False: a snapshot, a cut or another pin has to end first. Call it again in later turns. */
MUST_CHECK bool snapshot_pin_begin(struct replica *replica, uint64_t client);
bool snapshot_pin_is_held_by(const struct replica *replica, uint64_t client);
/* For the holder, who expects the mark within seconds now. Returns the index, or 0 until then. */
uint64_t snapshot_pin_await(struct replica *replica);
void snapshot_pin_end(struct replica *replica, uint64_t client);

/* ---- For the replica ---- */

/* For one who has to wait until no pin is held, which it hastens. Returns whether one still is. */
bool snapshot_pin_contend(struct replica *replica);
/* Whether the entry, which is the next to apply, has to wait for the next turn. */
bool snapshot_pin_stops(struct replica *replica, const struct raft_entry *entry);
/* Call this once a turn. Returns whether a snapshot may begin. */
bool snapshot_pin_turn(struct replica *replica);

#endif
