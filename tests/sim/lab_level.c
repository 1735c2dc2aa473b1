/* lab_level.c -- see lab_level.h. */
#include "sim/lab_level.h"

#include "replica/replica_internal.h"
#include "sim/lab.h"

/* The level that the node has last proposed or applied. */
static uint32_t proposed_level(const struct replica *replica)
{
    uint32_t level = keyspace_level(replica->keyspace);
    uint64_t index = replica->settings.proposed_index;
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

void lab_level_observe(struct lab_node *node)
{
    struct lab *lab = node->lab;
    node->replica->settings.levels_behind = LEVEL_LATEST - lab_level(node);
    if (lab->is_level_raised || node->replica->settings.proposed_index == 0) {
        return;
    }
    uint32_t level = proposed_level(node->replica);
    lab->is_level_raised = level == LEVEL_LATEST;
    for (uint32_t i = 0; i < lab->nodes_count; i++) {
        struct lab_node *other = &lab->nodes[i];
        if (lab_level(other) >= level) {
            continue;
        }
        if (raft_configuration_find(replica_configuration(node->replica), lab_id(i)) != NULL) {
            lab_fail(lab, "node %u raises the level, and member %u does not know it",
                     node->number + 1, i + 1);
        }
        other->level = 0; /* nobody would let it in as it is */
    }
}
