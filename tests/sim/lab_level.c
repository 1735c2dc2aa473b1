/* lab_level.c -- see lab_level.h. */
#include "sim/lab_level.h"

#include "replica/replica_internal.h"
#include "replica/settings/settings.h"
#include "sim/lab.h"

/* The level that the node has last proposed or applied. */
static uint32_t proposed_level(const struct replica *replica)
{
    uint32_t level = keyspace_level(replica->keyspace);
    uint64_t index = replica->settings->proposed_index;
    if (index <= replica->applied_index || index > replica->status.last_index) {
        return level;
    }
    const struct raft_entry *entry = raft_entry_at(replica->raft, index);
    struct bytes_reader reader = bytes_reader_of(blob_slice(entry->payload));
    struct entry_header header;
    struct entry_settings settings;
    bool is_settings = entry->type == RAFT_ENTRY_COMMAND &&
                       entry_payload_get_header(&reader, &header) == RESULT_OK &&
                       header.kind == ENTRY_SETTINGS &&
                       entry_payload_get_settings(&reader, &settings) == RESULT_OK;
    return is_settings && settings.level > level ? settings.level : level;
}

/* Until then the cluster is new, and chooses its level without absent members. */
static bool has_data(const struct lab *lab)
{
    for (uint32_t i = 0; i < lab->nodes_count; i++) {
        struct keyspace_stats stats = {.mutations = 0};
        if (lab->nodes[i].replica != NULL) {
            keyspace_get_stats(lab->nodes[i].replica->keyspace, &stats);
        }
        if (stats.mutations > 0) {
            return true;
        }
    }
    return false;
}

static bool is_known_as_outdated(const struct lab_node *leader, const struct lab_node *other)
{
    return settings_level_of(leader->replica, lab_id(other->number)) == lab_level(other);
}

void lab_level_observe(struct lab_node *node)
{
    struct lab *lab = node->lab;
    node->replica->settings->levels_behind = LEVEL_LATEST - lab_level(node);
    if (lab->is_level_raised || node->replica->settings->proposed_index == 0) {
        return;
    }
    uint32_t level = proposed_level(node->replica);
    lab->is_level_raised = level == LEVEL_LATEST;
    for (uint32_t i = 0; i < lab->nodes_count; i++) {
        struct lab_node *other = &lab->nodes[i];
        if (lab_level(other) >= level) {
            continue;
        }
        bool is_member =
            raft_configuration_find(replica_configuration(node->replica), lab_id(i)) != NULL;
        if (is_member && (has_data(lab) || is_known_as_outdated(node, other))) {
            lab_fail(lab, "node %u raises the level, and member %u does not know it",
                     node->number + 1, i + 1);
        }
        other->level = 0; /* nobody would let it in as it is */
    }
}
