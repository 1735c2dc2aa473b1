/* lab_copy.c -- see lab_copy.h. */
#include "sim/lab_copy.h"

#include "base/assert.h"
#include "replica/replica_internal.h"
#include "replica/shard/shard_identity.h"

static void stop_judging(struct lab *lab)
{
    lab->is_unjudged = true;
    lab->allows_divergence = true;
}

void lab_copy_disks(const struct lab *from, struct lab *to)
{
    ASSERT(from->nodes_count == to->nodes_count);
    stop_judging(to);
    for (uint32_t i = 0; i < to->nodes_count; i++) {
        struct lab_node *node = &to->nodes[i];
        lab_crash(node);
        lab_take_image(&from->nodes[i], &node->backup);
        lab_put_back(node);
        node->disk.faults = &to->faults;
        node->disk.incarnation += to->now_ms << 20; /* the server takes it from the clock */
        node->is_state_missing = from->nodes[i].is_state_missing;
    }
}

void lab_copy_start(struct lab *lab)
{
    for (struct lab_node *node = lab->nodes; node < lab->nodes + lab->nodes_count; node++) {
        if (node->replica != NULL || lab_disk_last_index(&node->disk) == 0) {
            continue;
        }
        lab_start(node);
        struct raft_member moved = {.id = lab_id(node->number)};
        const struct raft_member *self =
            raft_configuration_find(replica_configuration(node->replica), moved.id);
        lab_address(lab, node->number, LAB_RAFT_PORT, moved.raft_address);
        if (self == NULL) {
            lab_crash(node);
        } else if (strcmp(self->raft_address, moved.raft_address) != 0) {
            replica_move(node->replica, &moved);
            shard_identity_locate(node->replica, node->directory, true);
        }
    }
}

void lab_copy_wipe(struct lab *lab)
{
    struct lab_options options = lab->options;
    uint64_t now_ms = lab->now_ms;
    uint32_t failures = lab->failures;
    lab_close(lab);
    options.seed = ~options.seed;
    options.outdated = 0; /* A wipe does not bring back the version that the run began with. */
    lab_open(lab, &options);
    lab->options.seed = ~options.seed;
    lab->now_ms = now_ms;
    lab->failures = failures;
}

static struct blob *encode(const struct raft_configuration *configuration)
{
    struct buf bytes = {0};
    raft_configuration_encode(configuration, &bytes);
    struct blob *payload = blob_copy(buf_slice(&bytes));
    buf_deinit(&bytes);
    return payload;
}

void lab_copy_recover(struct lab_node *node)
{
    struct lab_disk *disk = &node->disk;
    struct raft_configuration alone = {.members_count = 1};
    const uint64_t id[2] = {prng_next(&node->lab->prng), node->number};
    ASSERT(node->replica == NULL);
    stop_judging(node->lab);
    memcpy(alone.cluster_id, id, sizeof(id));
    memcpy(node->state.saved.meta.configuration.cluster_id, id, sizeof(id));
    struct raft_configuration latest = node->state.saved.meta.configuration;
    for (uint64_t i = 0; i < disk->entries_count; i++) {
        struct raft_entry *entry = &disk->entries[i];
        if (entry->type == RAFT_ENTRY_CONFIGURATION &&
            raft_configuration_decode(blob_slice(entry->payload), &latest) == RESULT_OK) {
            memcpy(latest.cluster_id, id, sizeof(id));
            blob_release(entry->payload);
            entry->payload = encode(&latest);
        }
    }
    alone.members[0] = *raft_configuration_find(&latest, lab_id(node->number));
    disk->hard_state = (struct raft_hard_state){.term = disk->hard_state.term + 1};
    disk->commit_index = lab_disk_last_index(disk) + 1;
    lab_disk_append(disk, &(struct raft_entry){.index = disk->commit_index,
                                               .term = disk->hard_state.term,
                                               .type = RAFT_ENTRY_CONFIGURATION,
                                               .payload = encode(&alone)});
    lab_isolate(node);
    lab_network_cut(&node->lab->network, node->number, node->number, false);
}
