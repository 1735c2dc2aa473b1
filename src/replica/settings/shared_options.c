/* shared_options.c -- see shared_options.h. */
#include "replica/settings/shared_options.h"

#include <string.h>

#include "base/level.h"
#include "replica/replica_internal.h"
#include "replica/settings/options.h"
#include "replica/shard/shards.h"

void shared_options_overrule(struct replica *replica)
{
    const struct cluster_options *shared = &replica->cluster_options;
    if (shared->has_memory) {
        replica->options.memory.bytes_max = (uint64_t)shared->memory_bytes_max;
        replica->options.memory.policy = shared->memory_policy;
    }
}

void shared_options_changed(struct replica *replica)
{
    cluster_options_read(replica->keyspace, &replica->cluster_options);
    replica->shared->changes++;
    options_changed(replica);
}

uint64_t replica_cluster_options_changes(const struct replica *replica)
{
    return replica->shared->changes;
}

const struct cluster_options *replica_cluster_options(const struct replica *replica)
{
    return keyspace_level(replica->keyspace) < LEVEL_CLUSTER_OPTIONS ? NULL
                                                                     : &replica->cluster_options;
}

/* ---- The first ones ---- */

void shared_options_begin_modules(struct replica *replica, enum entry_json json)
{
    if (json != ENTRY_JSON_NONE) {
        cluster_options_keep(replica->keyspace, SLICE_LITERAL(OPTION_JSON),
                             slice_of_string(json == ENTRY_JSON_YES ? "yes" : "no"), true);
    }
    shared_options_changed(replica);
    keyspace_set_json_choice(replica->keyspace, replica->cluster_options.json_choice);
}

/* Whether this node gave the cluster its name, since its last start. */
static bool is_founder(const struct replica *replica)
{
    return memcmp(replica->applied_configuration.cluster_id, replica->new_cluster_id,
                  RAFT_CLUSTER_ID_BYTES) == 0;
}

static bool do_all_say_the_same(const struct replica *replica)
{
    const struct raft_configuration *configuration = replica_configuration(replica);
    for (uint32_t i = 0; i < configuration->members_count; i++) {
        uint64_t member = configuration->members[i].id;
        const struct peer_node_info *info = replica_peer_info(replica, member);
        bool is_same = info != NULL && info->name[0] != '\0' &&
                       info->memory_bytes_max == replica->self_info.memory_bytes_max &&
                       info->eviction == replica->self_info.eviction;
        if (member != replica->self && !is_same) {
            return false;
        }
    }
    return true;
}

void shared_options_turn(struct replica *replica)
{
    struct shared_options *shared = replica->shared;
    if (replica->cluster_options.has_memory ||
        keyspace_level(replica->keyspace) < LEVEL_CLUSTER_OPTIONS ||
        shards_state(replica)->number != SHARD_FIRST ||
        (shared->batch != 0 && batches_outcome(&replica->batches, shared->batch) == BATCH_WAITS)) {
        return;
    }
    bool founds = is_founder(replica);
    if (!founds && (replica->status.role != RAFT_LEADER || !do_all_say_the_same(replica))) {
        return;
    }
    struct cluster_options_change change;
    cluster_options_change_begin(&change, true);
    const struct replica_memory_options *memory = &replica->options.memory;
    cluster_options_change_add_memory(&change, memory->bytes_max,
                                      (enum eviction_policy)memory->policy);
    if (founds) {
        cluster_options_change_add_limits(&change, &replica->options.limits,
                                          &replica->options.budgets,
                                          keyspace_level(replica->keyspace));
    }
    shared->batch =
        batches_add_watched(&replica->batches, 0, change.arguments, change.arguments_count);
}
