/* options.c -- see options.h. */
#include "replica/settings/options.h"

#include "base/limits.h"
#include "base/mem.h"
#include "base/redis_version.h"
#include "command/acl/acl_users.h"
#include "replica/members/node_info.h"
#include "replica/replica_internal.h"
#include "replica/resources/eviction.h"
#include "replica/resources/recency.h"
#include "replica/settings/access.h"
#include "replica/settings/shared_options.h"

enum {
    REQUEST_TIMEOUT_MS_DEFAULT = 5000,
    LOG_BYTES_DEFAULT = 64 * 1024 * 1024,
    LOG_ENTRIES_DEFAULT = 100 * 1000,
    STEP_ITEMS_DEFAULT = 250,
    THROTTLE_BYTES_DEFAULT = 16 * 1024 * 1024, /* a file of the log */
    /* Of what a cluster with quick disks writes in a quarter of a second, more than any follower
     * lags that is well. */
    MEMORY_BYTES_DEFAULT = 8 * 1024 * 1024,
    SAMPLES_DEFAULT = 5,
    /* A tenth to a quarter of a second. Part of the replicated behaviour. */
    SCRIPT_PART_STEPS_DEFAULT = 20 * 1000 * 1000,
};

static void fill_defaults(struct replica_options *options)
{
    struct replica_snapshot_options *snapshot = &options->snapshot;
#define DEFAULT(field, value) (field) = (field) == 0 ? (value) : (field)
    DEFAULT(options->request_timeout_ms, REQUEST_TIMEOUT_MS_DEFAULT);
    DEFAULT(options->bulk_bytes_max, LIMIT_BULK_BYTES);
    DEFAULT(options->redis_version, REDIS_VERSION_7_4);
    DEFAULT(options->script_part_steps, SCRIPT_PART_STEPS_DEFAULT);
    DEFAULT(options->write_window_bytes, WRITE_WINDOW_FIRST_BYTES);
    DEFAULT(options->memory.samples, SAMPLES_DEFAULT);
    DEFAULT(snapshot->log_bytes, LOG_BYTES_DEFAULT);
    DEFAULT(snapshot->log_entries, LOG_ENTRIES_DEFAULT);
    DEFAULT(snapshot->step_items, STEP_ITEMS_DEFAULT);
    DEFAULT(snapshot->throttle_bytes, THROTTLE_BYTES_DEFAULT);
    DEFAULT(snapshot->memory_bytes, MEMORY_BYTES_DEFAULT);
    DEFAULT(options->budgets.steps_max, budgets_default.steps_max);
    DEFAULT(options->budgets.growth_bytes_max, budgets_default.growth_bytes_max);
    DEFAULT(options->budgets.retry_bytes_max, budgets_default.retry_bytes_max);
    DEFAULT(options->budgets.idmp_duration_s, budgets_default.idmp_duration_s);
    DEFAULT(options->budgets.idmp_size_max, budgets_default.idmp_size_max);
#undef DEFAULT
}

void options_keep(struct replica *replica, const struct replica_options *options)
{
    struct buf password = {0}; /* the former one may be what options has */
    buf_append_slice(&password, options->password);
    replica->options = *options;
    buf_deinit(&replica->password);
    replica->password = password;
    replica->options.password = buf_slice(&replica->password);
    acl_users_set_own_password(replica->users, replica->options.password);
    fill_defaults(&replica->options);
}

void options_follow_changes(struct replica *replica)
{
    uint64_t bytes_max = replica->options.changes_log_bytes;
    /* Of an entry that is half applied, what is changed already is not there. */
    uint64_t next_index = replica->applied_index + (replica_is_paused(replica) ? 2 : 1);
    change_log_set_bytes_max(&replica->changes, bytes_max, next_index);
    keyspace_set_change_log(replica->keyspace, bytes_max == 0 ? NULL : &replica->changes);
}

void options_changed(struct replica *replica)
{
    options_follow_changes(replica);
    shared_options_overrule(replica);
    eviction_options_changed(replica);
    recency_options_changed(replica);
    access_review(replica);
}

void replica_set_options(struct replica *replica, const struct replica_options *options)
{
    struct peer_node_info before = replica->self_info;
    options_keep(replica, options);
    options_changed(replica);
    if (before.memory_bytes_max != replica->self_info.memory_bytes_max ||
        before.eviction != replica->self_info.eviction ||
        !access_rules_equal(&before.access, &replica->self_info.access)) {
        announce_to_all(replica);
    }
}

struct replica_options replica_get_options(const struct replica *replica)
{
    return replica->options;
}
