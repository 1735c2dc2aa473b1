/* shared_options.h -- this replica and the options that the cluster has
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
 * json-and-search must be decided before a new cluster answers any client, so it is part of the
 * entry that sets the first feature level. A cluster of version 0.1.0 that was never written to has
 * the same log as a new one. Only a mark in the cluster's ID tells them apart, whichever node
 * leads.
 */
#ifndef QUORUM_REPLICA_SETTINGS_SHARED_OPTIONS_H
#define QUORUM_REPLICA_SETTINGS_SHARED_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "command/admin/cluster_options.h"
#include "raft/raft.h"
#include "wire/entry_payload.h"

struct replica;

struct shared_options {
    uint64_t changes; /* how often they were set, or read back */
    uint64_t batch;   /* in which this node writes the first ones; 0: none */
};

/* An entry, or another state, has set them. */
void shared_options_changed(struct replica *replica);

/* Puts the cluster's maxmemory in the place of this node's own, if it has one. */
void shared_options_overrule(struct replica *replica);

/* Marks the random ID that a node would give to a new cluster. Not for a node whose feature level
 * is held back, and not for restored or recovered data. */
void shared_options_mark_new(uint8_t cluster_id[RAFT_CLUSTER_ID_BYTES]);

/* Whether this is a new cluster whose first feature level is still to come, and will be the latest.
 */
bool shared_options_is_new_cluster(const struct replica *replica);

/* For a leader: what an entry that sets this level says of json-and-search. */
enum entry_json shared_options_first_json(const struct replica *replica, uint32_t level);

/* An entry has raised the level to LEVEL_MODULE_TYPES or beyond. */
void shared_options_begin_modules(struct replica *replica, enum entry_json json);

/* Once a turn: writes the first ones, if that is this node's to do. */
void shared_options_turn(struct replica *replica);

#endif
