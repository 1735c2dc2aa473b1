/* shared_options.h -- private: this replica and the options that the cluster has
 * (command/admin/cluster_options.h); and how a cluster comes to them.
 *
 * DESIGN. A new cluster begins with what the options of its founder say, the node that gave it its
 * name: that one writes them into the log as soon as the level allows. From then on files and flags
 * are not asked any more, on no node.
 *
 * A cluster that version 0.1.0 founded goes on as it was. Encodings keep the limits that were
 * constants there, whatever files said. maxmemory and its policy were each node's own, and that of
 * whoever led counted for all. To take over any one node's could lose the limit, or have writes
 * refused from one moment to the next that were taken before. So the leader writes them into the
 * log when all members say the same, which changes nothing for anybody. As long as they differ,
 * each goes by its own, as before, INFO and the log say how they differ (differences.h), and the
 * first CONFIG SET on any node settles it for all.
 *
 * A new cluster gets json-and-search and redis-compat together with its first feature level
 * (settings.h).
 *
 * At feature level 5, a policy without maxmemory evicts at the safe limit. Shard 0 records whether
 * the cluster ran so when it leaves that level, and evict-at-safe-limit then defaults to yes. The
 * record is a row of its own, so that a node whose configuration sets the option can still write
 * that value, without overwriting a CONFIG SET.
 */
#ifndef QUORUM_REPLICA_SETTINGS_SHARED_OPTIONS_H
#define QUORUM_REPLICA_SETTINGS_SHARED_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "command/admin/cluster_options.h"
#include "wire/entry_payload.h"

struct replica;

struct shared_options {
    uint64_t changes;      /* how often they were set, or read back */
    uint64_t batch;        /* in which this node writes the first ones; 0: none */
    uint32_t logged_level; /* at which the inherited eviction was last logged */
};

/* An entry, or another state, has set them. */
void shared_options_changed(struct replica *replica);

/* Puts the cluster's maxmemory in the place of this node's own, if it has one. */
void shared_options_overrule(struct replica *replica);

/* An entry has raised the level from before to LEVEL_MODULE_TYPES or beyond. */
void shared_options_level_rose(struct replica *replica, uint32_t before,
                               const struct entry_settings *settings);

/* Once a turn: writes the first ones, if that is this node's to do. */
void shared_options_turn(struct replica *replica);

#endif
