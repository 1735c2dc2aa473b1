/* shared_options.c -- see shared_options.h. */
#include "replica/settings/shared_options.h"

#include <string.h>

#include "base/level.h"
#include "base/logger.h"
#include "command/acl/acl_users.h"
#include "replica/replica_internal.h"
#include "replica/resources/eviction.h"
#include "replica/settings/command_level.h"
#include "replica/settings/options.h"
#include "replica/settings/settings.h"
#include "replica/shard/shards.h"

void shared_options_overrule(struct replica *replica)
{
    const struct cluster_options *shared = &replica->cluster_options;
    if (shared->has_memory) {
        replica->options.memory.bytes_max = (uint64_t)shared->memory_bytes_max;
        replica->options.memory.policy = shared->memory_policy;
    }
}

/* Whether these options, at this feature level, make version 0.4.0 evict at the safe limit. */
static bool evicts_unasked(const struct cluster_options *options, uint32_t level)
{
    return level >= LEVEL_MEMORY_ROOM && level < LEVEL_EVICTION_OPTION && options->has_memory &&
           options->memory_bytes_max == 0 && options->memory_policy != EVICT_NOTHING;
}

void shared_options_changed(struct replica *replica)
{
    struct cluster_options *options = &replica->cluster_options;
    cluster_options_read(replica->keyspace, options);
    options->inherits_eviction |= evicts_unasked(options, command_level_of_definitions(replica));
    replica->shared->changes++;
    options_changed(replica);
}

uint64_t replica_cluster_options_changes(const struct replica *replica)
{
    return replica->shared->changes;
}

const struct cluster_options *replica_cluster_options(struct replica *replica)
{
    /* A transaction can change these with FT.CONFIG, and be undone, so no copy stays valid. */
    cluster_options_read_search(replica->keyspace, &replica->cluster_options);
    return keyspace_level(replica->keyspace) < LEVEL_CLUSTER_OPTIONS ? NULL
                                                                     : &replica->cluster_options;
}

/* ---- The first ones ---- */

static void keep_first(struct replica *replica, const char *name, bool is_yes)
{
    cluster_options_keep(replica->keyspace, slice_of_string(name),
                         slice_of_string(is_yes ? "yes" : "no"), true);
}

void shared_options_level_rose(struct replica *replica, uint32_t before,
                               const struct entry_settings *settings)
{
    if (before < LEVEL_MODULE_TYPES && settings->json != ENTRY_JSON_NONE) {
        keep_first(replica, OPTION_JSON, settings->json == ENTRY_JSON_YES);
    }
    if (before < LEVEL_REDIS_COMPAT && settings->redis_compat != REDIS_COMPAT_7_0) {
        cluster_options_keep(replica->keyspace, SLICE_LITERAL(OPTION_REDIS_COMPAT),
                             slice_of_string(redis_compat_names[settings->redis_compat]), true);
    }
    if (shards_state(replica)->number == SHARD_FIRST && before < LEVEL_EVICTION_OPTION &&
        keyspace_level(replica->keyspace) >= LEVEL_EVICTION_OPTION) {
        if (evicts_unasked(&replica->cluster_options, before)) {
            keep_first(replica, OPTION_INHERITS_EVICTION, true);
        }
        if (acl_users_were_changed(replica->keyspace)) {
            keep_first(replica, OPTION_INHERITS_USERS, true);
        }
    }
    shared_options_changed(replica);
    keyspace_set_json_choice(replica->keyspace, replica->cluster_options.json_choice);
    keyspace_set_redis_compat(replica->keyspace, replica->cluster_options.redis_compat);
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

static void log_inherited_eviction(struct replica *replica)
{
    const uint32_t level = keyspace_level(replica->keyspace);
    if (replica->cluster_options.has_safe_eviction || replica->shared->logged_level == level ||
        replica->options.memory.bytes_max != 0 || !replica->eviction->limit.has_caught_up ||
        eviction_in_effect(replica) == PEER_EVICTS_NOTHING) {
        return;
    }
    replica->shared->logged_level = level;
    logger_log(LOGGER_WARNING,
               "memory: " OPTION_SAFE_EVICTION " is yes, because this cluster has run with an "
               "eviction policy and without maxmemory at feature level 5 (version 0.4.0). Keys are "
               "evicted (%s) at the safe limit. At level 6, run CONFIG SET " OPTION_SAFE_EVICTION
               " no to refuse writes instead, or yes to end this warning",
               eviction_policy_names[replica->options.memory.policy]);
}

/* Adds maxmemory and its policy, and the founder's limits, if this node has to write them. */
static void add_first_options(const struct replica *replica, struct cluster_options_change *change)
{
    bool founds = is_founder(replica);
    if (!founds && (replica->status.role != RAFT_LEADER || !do_all_say_the_same(replica))) {
        return;
    }
    const struct replica_memory_options *memory = &replica->options.memory;
    const enum eviction_policy policy = (enum eviction_policy)memory->policy;
    if (cluster_options_level_of_policy(policy) > keyspace_level(replica->keyspace)) {
        return; /* The entry would be refused. Each node follows its own options until then. */
    }
    cluster_options_change_add_memory(change, memory->bytes_max, policy);
    if (founds) {
        cluster_options_change_add_limits(change, &replica->options.limits,
                                          &replica->options.budgets,
                                          keyspace_level(replica->keyspace));
    }
    if (founds && keyspace_level(replica->keyspace) >= LEVEL_LATER_SEARCH) {
        cluster_options_change_add_search(change, replica->options.search_dialect,
                                          replica->options.search_scorer);
    }
}

void shared_options_turn(struct replica *replica)
{
    struct shared_options *shared = replica->shared;
    const struct cluster_options *cluster = &replica->cluster_options;
    const struct replica_memory_options *own = &replica->options.memory;
    const uint32_t level = keyspace_level(replica->keyspace);
    log_inherited_eviction(replica);
    settings_log_skipped_level(replica);
    bool decides_eviction =
        own->has_safe_eviction && !cluster->has_safe_eviction && level >= LEVEL_EVICTION_OPTION &&
        (cluster->inherits_eviction || (!cluster->has_memory && is_founder(replica)));
    if ((cluster->has_memory && !decides_eviction) || level < LEVEL_CLUSTER_OPTIONS ||
        shards_state(replica)->number != SHARD_FIRST ||
        (shared->batch != 0 && batches_outcome(&replica->batches, shared->batch) == BATCH_WAITS)) {
        return;
    }
    struct cluster_options_change change;
    cluster_options_change_begin(&change, true);
    const uint32_t empty_count = change.arguments_count;
    if (!cluster->has_memory) {
        add_first_options(replica, &change);
    }
    if (decides_eviction) {
        cluster_options_change_add(&change, SLICE_LITERAL(OPTION_SAFE_EVICTION),
                                   slice_of_string(own->evicts_at_safe_limit ? "yes" : "no"));
    }
    if (change.arguments_count > empty_count) {
        shared->batch =
            batches_add_watched(&replica->batches, 0, change.arguments, change.arguments_count);
    }
}
