/* settings.h -- what the cluster goes by besides its commands: its level (base/level.h)
 * and the epoch of its clock (log_clock.h).
 *
 * Both are replicated state, in force from the entry on that sets them. The leader appends it once
 * every member has said that it knows the level. The links tell what a peer knows when it greets;
 * that it goes back to a version that knows less is told by its next greeting, and what an entry
 * may contain is judged by the newest one.
 *
 * A new cluster chooses its level before it takes its first command, and does not wait for absent
 * members. They hold no data, and can join once they run a version that knows the level.
 *
 * json-and-search and redis-compat must be decided before a new cluster answers any client, so they
 * are part of the entry that sets the first feature level. A cluster of version 0.1.0 that was
 * never written to has the same log as a new one. Only a mark in the cluster's ID tells them apart,
 * whichever node leads.
 */
#ifndef QUORUM_REPLICA_SETTINGS_SETTINGS_H
#define QUORUM_REPLICA_SETTINGS_SETTINGS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/limits.h"
#include "raft/raft.h"
#include "wire/entry_payload.h"

struct raft_entry;
struct replica;

struct settings {
    struct {
        uint64_t peer;
        uint32_t level;        /* 0: not connected */
        uint32_t lowest_level; /* of all its greetings; 0: it never greeted */
    } told[LIMIT_MEMBERS];
    uint32_t told_count;
    uint64_t proposed_index; /* the entry that this leader appended last */
    uint64_t proposed_term;
    bool has_history; /* commands were applied, or a snapshot was loaded: the cluster is not new */
    bool has_logged_skip;
    uint32_t level_max;     /* max-feature-level; 0: no cap */
    uint32_t levels_behind; /* a test's node of an earlier version knows so many levels less */
};

struct entry_settings settings_in_force(const struct replica *replica);

/* A link came up to a node that knows so high a level; 0: it broke. */
void settings_note_peer(struct replica *replica, uint64_t peer, uint32_t level);

/* The highest level that a member supports and its max-feature-level allows; 0: it is not
 * connected. Level 5 counts as 4 while it would make the cluster begin to evict keys unasked. */
uint32_t settings_level_of(const struct replica *replica, uint64_t member);

/* Warns once if this node's cap of 5 counts as 4. */
void settings_log_skipped_level(struct replica *replica);

/* Marks the random ID that a node would give to a new cluster. Not for a node whose feature level
 * is held back, and not for restored or recovered data. */
void settings_mark_new_cluster(uint8_t cluster_id[RAFT_CLUSTER_ID_BYTES]);
bool settings_has_new_mark(const struct replica *replica);

/* Whether this is a new cluster whose first feature level is still to come, and will be the latest.
 */
bool settings_is_new_cluster(const struct replica *replica);

/* Whom the next level waits for: the member with the lowest level below the latest, and that level
 * (0: not connected). RAFT_ID_NONE: nobody, or the latest level is in effect. */
uint64_t settings_find_behind(const struct replica *replica, uint32_t *level);

/* What the log's clock should show now: the time of day (wall_clocks.h), reckoned from its epoch.
 */
int64_t settings_clock_now(const struct replica *replica);

/* Whether a leader's log may have settings that it has not applied yet. */
bool settings_may_be_pending(const struct replica *replica);
/* Whether a leader has to append settings now, with this stamp, and which. */
bool settings_are_due(const struct replica *replica, int64_t stamp_ms, struct entry_settings *out);
/* Whether a leader has to keep commands out of the log, as the first level is not chosen yet. */
bool settings_hold_commands(const struct replica *replica);
/* The settings were appended at index. */
void settings_proposed(struct replica *replica, uint64_t index);

/* Whether this version knows what applying an entry asks of it; if not, that is logged, and the
 * node has to stop before it. */
bool settings_know(const struct raft_entry *entry);

/* The entry was applied. */
void settings_apply(struct replica *replica, const struct entry_settings *settings);

#endif
