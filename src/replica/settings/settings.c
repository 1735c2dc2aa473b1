/* settings.c -- the cluster's level and the epoch of its clock: see settings.h. */
#include "replica/settings/settings.h"

#include <string.h>

#include "base/assert.h"
#include "base/level.h"
#include "base/logger.h"
#include "kv/keyspace/keyspace_limits.h"
#include "replica/replica_internal.h"
#include "replica/time/wall_clocks.h"

_Static_assert((int)REDIS_COMPAT_8 == ENTRY_REDIS_COMPAT_MAX, "an entry can carry every value");

/* What is less is slewed away. */
enum { EPOCH_ERROR_MS_MAX = 500 };

struct entry_settings settings_in_force(const struct replica *replica)
{
    return (struct entry_settings){.level = keyspace_level(replica->keyspace),
                                   .epoch_ms = keyspace_epoch(replica->keyspace)};
}

void settings_note_peer(struct replica *replica, uint64_t peer, uint32_t level)
{
    struct settings *settings = replica->settings;
    uint32_t at = 0;
    while (at < settings->told_count && settings->told[at].peer != peer) {
        at++;
    }
    if (at == LIMIT_MEMBERS) { /* with more nodes than members, some are no members any more */
        for (at = 0; at + 1 < LIMIT_MEMBERS; at++) {
            if (raft_configuration_find(replica_configuration(replica), settings->told[at].peer) ==
                NULL) {
                break;
            }
        }
    } else if (at == settings->told_count) {
        settings->told_count++;
    }
    uint32_t lowest = settings->told[at].peer == peer ? settings->told[at].lowest_level : 0;
    settings->told[at].lowest_level =
        level != 0 && (lowest == 0 || level < lowest) ? level : lowest;
    settings->told[at].peer = peer;
    settings->told[at].level = level;
}

static uint32_t offered_level(const struct replica *replica, uint64_t member)
{
    const struct settings *settings = replica->settings;
    if (member == replica->self) {
        uint32_t supported = LEVEL_LATEST - settings->levels_behind;
        if (settings->level_max == 0) {
            return supported;
        }
        uint32_t reached = keyspace_level(replica->keyspace);
        uint32_t cap = settings->level_max > reached ? settings->level_max : reached;
        return cap < supported ? cap : supported;
    }
    for (uint32_t i = 0; i < settings->told_count; i++) {
        if (settings->told[i].peer == member) {
            return settings->told[i].level;
        }
    }
    return 0;
}

/* Level 5 cannot record that a cluster has never evicted without maxmemory, so such a cluster skips
 * it, unless the node's configuration decides that question. */
static bool skips_level_5(const struct replica *replica)
{
    const struct replica_memory_options *memory = &replica->options.memory;
    return keyspace_level(replica->keyspace) < LEVEL_MEMORY_ROOM &&
           replica->settings->has_history && memory->bytes_max == 0 &&
           memory->policy != EVICT_NOTHING && !memory->has_safe_eviction;
}

uint32_t settings_level_of(const struct replica *replica, uint64_t member)
{
    uint32_t level = offered_level(replica, member);
    return level == LEVEL_MEMORY_ROOM && skips_level_5(replica) ? level - 1 : level;
}

void settings_log_skipped_level(struct replica *replica)
{
    if (replica->settings->has_logged_skip || !skips_level_5(replica) ||
        replica->applied_term != replica->status.term ||
        offered_level(replica, replica->self) != LEVEL_MEMORY_ROOM) {
        return;
    }
    replica->settings->has_logged_skip = true;
    logger_log(
        LOGGER_WARNING,
        "the feature level stays below 5, because level 5 would begin to evict keys although "
        "maxmemory is 0. Remove max-feature-level, or put " OPTION_SAFE_EVICTION
        " yes or no into the configuration of every node");
}

uint64_t settings_find_behind(const struct replica *replica, uint32_t *level)
{
    const struct raft_configuration *configuration = replica_configuration(replica);
    bool is_in_force = keyspace_level(replica->keyspace) == LEVEL_LATEST;
    uint64_t lowest = RAFT_ID_NONE;
    *level = LEVEL_LATEST;
    for (uint32_t i = 0; i < configuration->members_count && !is_in_force; i++) {
        const uint32_t offered = settings_level_of(replica, configuration->members[i].id);
        if (offered < *level) {
            lowest = configuration->members[i].id;
            *level = offered;
        }
    }
    return lowest;
}

/* A node that goes back to the version before, behind a cut link that seems to be whole, cannot
 * tell so: what it told before counts only as long as it is heard. */
static bool are_all_heard(const struct replica *replica)
{
    struct raft_progress progress[LIMIT_MEMBERS];
    uint32_t count = replica_get_progress(replica, progress, LIMIT_MEMBERS);
    bool are_heard = true;
    for (uint32_t i = 0; i < count; i++) {
        are_heard = are_heard && progress[i].recently_active;
    }
    return are_heard;
}

/* The highest level that every member of the configuration in force knows; 0: not known of all. */
static uint32_t common_level(const struct replica *replica)
{
    const struct raft_configuration *configuration = replica_configuration(replica);
    uint32_t common = LEVEL_LATEST;
    for (uint32_t i = 0; i < configuration->members_count; i++) {
        uint32_t level = settings_level_of(replica, configuration->members[i].id);
        common = level < common ? level : common;
    }
    return common > keyspace_level(replica->keyspace) && !are_all_heard(replica) ? 0 : common;
}

/* The highest level that no member is known to have lacked. */
static uint32_t bootstrap_level(const struct replica *replica)
{
    const struct settings *settings = replica->settings;
    uint32_t shared = settings_level_of(replica, replica->self);
    for (uint32_t i = 0; i < settings->told_count; i++) {
        uint32_t level = settings->told[i].lowest_level;
        bool is_member =
            raft_configuration_find(replica_configuration(replica), settings->told[i].peer) != NULL;
        shared = is_member && level != 0 && level < shared ? level : shared;
    }
    return shared;
}

/* The last bytes of a marked ID. One in four billion random IDs has them by chance. */
static const uint8_t new_mark[] = {0x51, 0x9c, 0x3e, 0x05};
enum { MARK_AT = RAFT_CLUSTER_ID_BYTES - sizeof(new_mark) };

void settings_mark_new_cluster(uint8_t cluster_id[RAFT_CLUSTER_ID_BYTES])
{
    memcpy(cluster_id + MARK_AT, new_mark, sizeof(new_mark));
}

bool settings_has_new_mark(const struct replica *replica)
{
    const uint8_t *id = replica->applied_configuration.cluster_id;
    return memcmp(id + MARK_AT, new_mark, sizeof(new_mark)) == 0;
}

bool settings_is_new_cluster(const struct replica *replica)
{
    return keyspace_level(replica->keyspace) == LEVEL_FIRST && !replica->settings->has_history &&
           settings_has_new_mark(replica) && bootstrap_level(replica) >= LEVEL_MODULE_TYPES;
}

/* A new shard takes the option from shard 0. */
static enum entry_json first_json(const struct replica *replica, uint32_t level)
{
    if (level < LEVEL_MODULE_TYPES || !settings_is_new_cluster(replica) ||
        replica->options.shard_of[0] != '\0') {
        return ENTRY_JSON_NONE;
    }
    return replica->options.json_choice == JSON_CHOICE_YES ? ENTRY_JSON_YES : ENTRY_JSON_NO;
}

bool settings_hold_commands(const struct replica *replica)
{
    return !replica->settings->has_history && replica->applied_term != replica->status.term;
}

int64_t settings_clock_now(const struct replica *replica)
{
    return wall_clocks_now(replica) + keyspace_epoch(replica->keyspace);
}

/* Only commands can ask what time it is: an idle cluster writes nothing because clocks drift. */
static bool has_commands(const struct replica *replica)
{
    return !list_is_empty(&replica->inbox.batches) ||
           batches_peek_unsent(&replica->batches) != NULL;
}

bool settings_may_be_pending(const struct replica *replica)
{
    const struct settings *settings = replica->settings;
    bool is_under_way = settings->proposed_term == replica->status.term &&
                        settings->proposed_index > replica->applied_index;
    /* Before it has applied an entry of its own term, a leader does not know what is in force. */
    return is_under_way || replica->applied_term != replica->status.term;
}

bool settings_are_due(const struct replica *replica, int64_t stamp_ms, struct entry_settings *out)
{
    const struct settings *settings = replica->settings;
    if (settings_may_be_pending(replica)) {
        return false;
    }
    struct entry_settings in_force = settings_in_force(replica);
    *out = in_force;
    if (in_force.level < LEVEL_LATEST) {
        uint32_t level = common_level(replica);
        uint32_t first = settings->has_history ? 0 : bootstrap_level(replica);
        level = first > level ? first : level;
        out->level = level > in_force.level ? level : in_force.level;
        out->json = first_json(replica, out->level);
        if (out->json != ENTRY_JSON_NONE && out->level >= LEVEL_REDIS_COMPAT) {
            out->redis_compat = (uint8_t)replica->options.redis_compat;
        }
    }
    int64_t error_ms = stamp_ms - settings_clock_now(replica);
    bool is_far = error_ms > EPOCH_ERROR_MS_MAX || error_ms < -EPOCH_ERROR_MS_MAX;
    if (out->level >= LEVEL_EPOCH && is_far && has_commands(replica)) {
        out->epoch_ms = in_force.epoch_ms + error_ms;
    }
    return out->level != in_force.level || out->epoch_ms != in_force.epoch_ms;
}

void settings_proposed(struct replica *replica, uint64_t index)
{
    replica->settings->proposed_index = index;
    replica->settings->proposed_term = replica->status.term;
}

bool settings_know(const struct raft_entry *entry)
{
    if (entry->type != RAFT_ENTRY_COMMAND) {
        return true;
    }
    bool is_known = entry_payload_judge(blob_slice(entry->payload)) != RESULT_VERSION;
    if (!is_known) {
        logger_log(LOGGER_ERROR, "stopping because entry %llu cannot be applied: " LEVEL_REMEDY,
                   (unsigned long long)entry->index);
    }
    return is_known;
}

void settings_apply(struct replica *replica, const struct entry_settings *settings)
{
    uint32_t before = keyspace_level(replica->keyspace);
    /* One of an earlier leader may come behind a later one's. */
    uint32_t level = settings->level > before ? settings->level : before;
    ASSERT(level <= LEVEL_LATEST);
    if (settings->epoch_ms != keyspace_epoch(replica->keyspace) && replica->has_started) {
        logger_log(
            LOGGER_NOTICE,
            "the wall clock has moved by %lld ms relative to the Raft log's clock: absolute times "
            "from clients now use the new offset, and existing keys keep their remaining TTL",
            (long long)(keyspace_epoch(replica->keyspace) - settings->epoch_ms));
    }
    keyspace_set_settings(replica->keyspace, level, settings->epoch_ms);
    replica->configuration_changed |= level > before; /* the links judge callers by it */
    if (level > before && replica->has_started) {
        struct keyspace_stats stats;
        keyspace_get_stats(replica->keyspace, &stats);
        /* Nobody has to hear it of a cluster that is new. */
        logger_log(stats.mutations == 0 ? LOGGER_VERBOSE : LOGGER_NOTICE,
                   "every member supports feature level %u: it is in effect from entry %llu, and "
                   "nodes that do not support it can no longer join",
                   level, (unsigned long long)(replica->applied_index + 1));
    }
}
