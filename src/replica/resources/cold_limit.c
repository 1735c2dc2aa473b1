/* cold_limit.c -- see cold_limit.h. */
#include "replica/resources/cold_limit.h"

#include "base/level.h"
#include "base/min_max.h"
#include "kv/keyspace/keyspace_cold.h"
#include "kv/keyspace/keyspace_cost.h"
#include "replica/members/node_info.h"
#include "replica/replica_internal.h"
#include "replica/resources/eviction.h"
#include "replica/resources/loads.h"
#include "replica/snapshot/snapshot.h"

enum {
    VALUES_DIVISOR = 4, /* values have at least this part of the memory */
    SNAPSHOT_DIVISOR = 4,
    /* The limit also has to hold the cached log, the rows of snapshots and clients' buffers. */
    SPARE_DIVISOR = 16,
    /* A start applies this much more, so that it shows what the node showed before. */
    START_SLACK_BYTES = 64 * 1024 * 1024,
    MIX_BYTES_MIN = 1024 * 1024, /* less data says little about the sizes of later values */
    /* Rows are held back while owed_bytes exceeds loads_bytes_max divided by this. */
    OWED_DIVISOR = 4,
    QUICK_SNAPSHOT_MS = 500,
    TURN_US = 1000,
    TURN_STEPS_MAX = 256, /* a simulated clock may stand still */
};

uint64_t cold_limit_maxdata(const struct replica *replica)
{
    return keyspace_budgets(replica->keyspace)->data_bytes_max;
}

/* Below that level, an older leader would evict what this one has admitted. */
uint64_t cold_limit_data_bytes(const struct replica *replica)
{
    const struct keyspace *keyspace = replica->keyspace;
    return keyspace_level(keyspace) < LEVEL_DATA_SIZES ? keyspace_data_bytes(keyspace)
                                                       : keyspace_size_bytes(keyspace);
}

static uint64_t pinned_key_bytes(const struct replica *replica)
{
    return keyspace_lasting_bytes(replica->keyspace) -
           keyspace_cold_figures(replica->keyspace).loose_bytes;
}

uint64_t cold_limit_pinned_bytes(const struct replica *replica)
{
    return pinned_key_bytes(replica) + memory_guard_of(replica)->index_bytes;
}

static uint64_t with_values(uint64_t pinned_bytes)
{
    return pinned_bytes + pinned_bytes / (VALUES_DIVISOR - 1);
}

uint64_t cold_limit_least_bytes(const struct keyspace *keyspace)
{
    return with_values(keyspace_lasting_bytes(keyspace) -
                       keyspace_cold_figures(keyspace).loose_bytes);
}

static uint64_t whole_bytes(const struct replica *replica)
{
    const struct keyspace *keyspace = replica->keyspace;
    return keyspace_lasting_bytes(keyspace) +
           (keyspace_has_stubs(keyspace) ? keyspace_cold_figures(keyspace).cold_bytes : 0);
}

/* Values need no more memory than their size, so whatever fits without maxdata fits with it. */
static bool reserves_for_values(const struct replica *replica, uint64_t index_bytes)
{
    return cold_limit_maxdata(replica) != 0 &&
           (keyspace_level(replica->keyspace) < LEVEL_DATA_SIZES ||
            with_values(pinned_key_bytes(replica) + index_bytes) <
                whole_bytes(replica) + index_bytes);
}

uint64_t cold_limit_held_bytes(const struct replica *replica, uint64_t index_bytes)
{
    return reserves_for_values(replica, index_bytes)
               ? with_values(pinned_key_bytes(replica) + index_bytes)
               : whole_bytes(replica) + index_bytes;
}

uint64_t cold_limit_item_bytes(const struct replica *replica, const struct item *item,
                               uint64_t index_bytes)
{
    if (reserves_for_values(replica, memory_guard_of(replica)->index_bytes)) {
        return with_values(keyspace_item_pinned_bytes(item) + index_bytes);
    }
    return keyspace_item_memory(item) + index_bytes + keyspace_item_dropped_bytes(item);
}

void cold_limit_project(const struct replica *replica, uint64_t *bytes, uint64_t *limit)
{
    const uint64_t maxdata = cold_limit_maxdata(replica);
    if (maxdata == 0) {
        return;
    }
    const uint64_t whole = whole_bytes(replica) + memory_guard_of(replica)->index_bytes;
    const uint64_t data = cold_limit_data_bytes(replica);
    double room = (double)maxdata;
    if (whole >= MIX_BYTES_MIN) {
        room = room * (double)whole / (double)max_u64(data, 1);
        const double memory = (double)*limit * (double)whole / (double)max_u64(*bytes, 1);
        room = *limit != 0 && memory < room ? memory : room;
    }
    *bytes = whole;
    *limit = room < (double)INT64_MAX ? (uint64_t)room : INT64_MAX;
}

static uint64_t find_memory_bytes_max(const struct replica *replica)
{
    const struct replica_memory_options *options = &replica->options.memory;
    const struct memory_guard *guard = memory_guard_of(replica);
    return min_u64(options->bytes_max == 0 ? UINT64_MAX
                                           : minus_u64(options->bytes_max, options->startup_bytes),
                   guard->is_known ? guard->safe_bytes : UINT64_MAX);
}

uint64_t cold_limit_pinned_bytes_max(const struct replica *replica)
{
    const uint64_t bytes = find_memory_bytes_max(replica);
    return cold_limit_maxdata(replica) == 0 || bytes == UINT64_MAX ? 0
                                                                   : bytes - bytes / VALUES_DIVISOR;
}

const char *cold_limit_explain_full(const struct replica *replica)
{
    if (cold_limit_maxdata(replica) == 0) {
        return "";
    }
    return " Keys, indexes and values that must stay in memory take at least "
           "three quarters of it: delete keys, or raise maxmemory";
}

bool cold_limit_is_on(const struct replica *replica)
{
    return replica->cold->is_on;
}

static bool fits_all(const struct replica *replica)
{
    return whole_bytes(replica) + memory_guard_of(replica)->index_bytes <
           find_memory_bytes_max(replica);
}

bool cold_limit_is_needed(const struct replica *replica)
{
    return cold_limit_maxdata(replica) != 0 && !fits_all(replica);
}

bool cold_limit_fits_parts(const struct replica *replica)
{
    const uint64_t bytes =
        cold_limit_pinned_bytes(replica) + keyspace_cold_figures(replica->keyspace).parts_bytes;
    return with_values(bytes) <= find_memory_bytes_max(replica) || fits_all(replica);
}

/* ---- Turns ---- */

static uint64_t least_values_bytes(const struct cold_limit *cold)
{
    return cold->memory_bytes_max / VALUES_DIVISOR / 2 + 1;
}

static void review(struct replica *replica)
{
    struct cold_limit *cold = replica->cold;
    const struct replica_memory_options *options = &replica->options.memory;
    const bool is_needed = cold_limit_maxdata(replica) != 0 ||
                           (keyspace_has_stubs(replica->keyspace) && !fits_all(replica));
    const uint64_t bytes_max = find_memory_bytes_max(replica);
    cold->is_on = (is_needed || options->value_bytes_max != 0) && replica->host.read_row != NULL;
    cold->memory_bytes_max = bytes_max;
    cold->values_bytes_max = options->value_bytes_max - 1; /* UINT64_MAX without that option */
    if (is_needed && bytes_max != UINT64_MAX) {
        const uint64_t left =
            minus_u64(bytes_max - bytes_max / SPARE_DIVISOR, cold_limit_pinned_bytes(replica));
        cold->values_bytes_max =
            min_u64(cold->values_bytes_max, max_u64(left, least_values_bytes(cold)));
    }
    if (is_needed && cold->values_bytes_cap != 0) {
        cold->values_bytes_max = min_u64(cold->values_bytes_max, cold->values_bytes_cap);
    }
    if (options->value_bytes_max != 0) {
        keyspace_drop_small_values(replica->keyspace);
    }
    const bool fits_parts = cold_limit_fits_parts(replica);
    keyspace_spare_parts(replica->keyspace, options->value_bytes_max == 0 &&
                                                cold->values_bytes_cap == 0 && fits_parts);
    /* This is for reads. Each entry replaces it with the leader's choice. */
    keyspace_weigh_long(replica->keyspace, !fits_parts && keyspace_level(replica->keyspace) >=
                                                              LEVEL_WHOLE_TRANSACTIONS);
    /* The files of a fetched snapshot are about to replace those that have the rows. */
    const bool may_drop = cold->is_on && replica->receive->phase < RECEIVE_LOADING;
    keyspace_limit_values(replica->keyspace, may_drop ? cold->values_bytes_max : UINT64_MAX,
                          log_clock_estimate(&replica->clock, replica->now_ms));
}

static uint64_t count_values_bytes(const struct keyspace *keyspace)
{
    return cold_figures_hot_bytes(keyspace_cold_figures(keyspace));
}

bool cold_limit_turn(struct replica *replica)
{
    struct keyspace *keyspace = replica->keyspace;
    /* Nothing is owed afterwards, unless this turn runs out of time while it drops values. */
    const uint64_t owed_bytes = replica->cold->owed_bytes;
    replica->cold->owed_bytes = 0;
    replica->cold->is_needed = cold_limit_is_needed(replica);
    if (!replica->cold->is_on && cold_limit_maxdata(replica) == 0 &&
        !keyspace_has_stubs(keyspace) && replica->options.memory.value_bytes_max == 0) {
        return false;
    }
    review(replica);
    if (!replica->cold->is_on) {
        return replica->has_started && keyspace_has_stubs(keyspace) && keyspace_warm_some(keyspace);
    }
    const uint64_t before_bytes = owed_bytes == 0 ? 0 : count_values_bytes(keyspace);
    if (!keyspace_drop_some(keyspace)) {
        return false;
    }
    const uint64_t end_us = replica_monotonic_us(replica) + TURN_US;
    for (uint32_t i = 0; i < TURN_STEPS_MAX && replica_monotonic_us(replica) < end_us; i++) {
        if (!keyspace_drop_some(keyspace)) {
            return false;
        }
    }
    const uint64_t dropped_bytes = minus_u64(before_bytes, count_values_bytes(keyspace));
    replica->cold->owed_bytes = minus_u64(owed_bytes, dropped_bytes);
    return true;
}

/* No turn drops values while a command is paused. That command may be waiting for a row, so
 * holding rows then would deadlock. */
bool cold_limit_holds_loads(const struct replica *replica)
{
    return replica->cold->owed_bytes > loads_bytes_max(replica) / OWED_DIVISOR &&
           !replica_is_paused(replica);
}

bool cold_limit_holds_reads(const struct replica *replica)
{
    return replica_is_paused(replica) &&
           count_values_bytes(replica->keyspace) > replica->cold->values_bytes_max;
}

struct unsaved_memory cold_limit_unsaved(const struct replica *replica)
{
    const struct cold_limit *cold = replica->cold;
    if (!cold->is_on) {
        return (struct unsaved_memory){0, cold->values_bytes_max};
    }
    const struct cold_figures figures = keyspace_cold_figures(replica->keyspace);
    const uint64_t least = min_u64(cold->values_bytes_max, least_values_bytes(cold));
    return (struct unsaved_memory){
        figures.unsaved_bytes - figures.spared_bytes,
        max_u64(minus_u64(cold->values_bytes_max, figures.spared_bytes), least)};
}

bool cold_limit_wants_snapshot(const struct replica *replica)
{
    const struct unsaved_memory unsaved = cold_limit_unsaved(replica);
    return unsaved.bytes > unsaved.bytes_max / SNAPSHOT_DIVISOR;
}

bool cold_limit_is_save_slow(const struct replica *replica)
{
    const struct snapshot_save *save = replica->save;
    return save->took_ms > QUICK_SNAPSHOT_MS ||
           (save->phase != SAVE_IDLE && replica->now_ms > save->begun_ms + QUICK_SNAPSHOT_MS);
}

/* A quick snapshot ends before anyone notices the wait, so it is not worth slowing writes for. */
bool cold_limit_wants_throttle(const struct replica *replica)
{
    const struct unsaved_memory unsaved = cold_limit_unsaved(replica);
    return cold_limit_holds_apply(replica) ||
           (unsaved.bytes > unsaved.bytes_max / 2 && cold_limit_is_save_slow(replica));
}

bool cold_limit_is_exceeded(const struct replica *replica)
{
    const struct unsaved_memory unsaved = cold_limit_unsaved(replica);
    return minus_u64(unsaved.bytes, replica->has_started ? 0 : START_SLACK_BYTES) >
           unsaved.bytes_max - unsaved.bytes_max / SNAPSHOT_DIVISOR;
}

bool cold_limit_cannot_save(const struct replica *replica)
{
    /* A snapshot waits for the log, so it neither ends nor fails while the log has no space. */
    return (replica->save->has_failed || replica->health.is_disk_full) &&
           replica->cold->is_needed && cold_limit_is_exceeded(replica);
}

bool cold_limit_keeps_values(const struct replica *replica)
{
    if (!replica->cold->is_needed) {
        return false;
    }
    const struct peer_node_info *leader = replica_peer_info(replica, replica->status.leader);
    return (leader != NULL && leader->is_disk_low) || node_info_most_disks_are_low(replica);
}

/* If most disks are full, the leader lets no more values change, and the deletions that free the
 * disks come after the few entries that were under way. A leader has checked its own entries. */
bool cold_limit_awaits_space(const struct replica *replica)
{
    if (!cold_limit_cannot_save(replica)) {
        return false;
    }
    const bool is_leader = replica->status.role == RAFT_LEADER;
    if (node_info_most_disks_are_low(replica)) {
        const struct unsaved_memory unsaved = cold_limit_unsaved(replica);
        return !is_leader && minus_u64(unsaved.bytes, START_SLACK_BYTES) > unsaved.bytes_max;
    }
    return !is_leader || replica->applied_term < replica->status.term;
}

/* A snapshot that has not begun may need further entries, so applying does not wait for it. */
bool cold_limit_holds_apply(const struct replica *replica)
{
    const struct snapshot_save *save = replica->save;
    return cold_limit_is_exceeded(replica) &&
           (!replica->has_started || (save->phase != SAVE_IDLE && !save->has_failed) ||
            cold_limit_awaits_space(replica));
}

uint64_t cold_limit_restore_bytes(const struct replica *replica)
{
    const struct replica_memory_options *options = &replica->options.memory;
    if (cold_limit_maxdata(replica) == 0 && !replica->cold->is_on) {
        return 0;
    }
    const uint64_t bytes =
        options->value_bytes_max != 0 ? options->value_bytes_max : options->bytes_max;
    return bytes == 0 ? UINT64_MAX : bytes;
}

/* The keys come later than some values, and may need all the rest of the memory. */
void replica_restore_allow_cold(struct replica_restore *restore, uint64_t safe_bytes)
{
    const uint64_t bytes_max = restore->state.memory_bytes_max;
    if (bytes_max != 0) {
        keyspace_restore_cold(restore->keyspace, min_u64(bytes_max, safe_bytes) / VALUES_DIVISOR);
    }
}
