/* metering.c -- see metering.h. */
#include "replica/apply/metering.h"

#include "base/level.h"
#include "base/min_max.h"
#include "command/meter.h"
#include "kv/keyspace/keyspace_cold.h"
#include "kv/keyspace/keyspace_cost.h"
#include "replica/apply/work.h"
#include "replica/replica_internal.h"
#include "replica/resources/cold_limit.h"
#include "replica/resources/eviction.h"
#include "replica/resources/memory_guard.h"
#include "replica/settings/settings.h"
#include "replica/snapshot/snapshot.h"

enum {
    /* As in Redis, a write that was admitted may exceed maxmemory: by a quarter, or by this. */
    OVERSHOOT_BYTES_MIN = 64 * 1024 * 1024,
    /* As an entry's data_bytes_max: not even small writes may add data. */
    OVERRUN_DATA_BYTES_MAX = 1,
    /* Changed values stay in memory until a snapshot has them. Once an entry has changed an eighth
     * of the leader's memory for values, and at least SHARE_BYTES_MIN, the remaining commands of a
     * batch therefore wait for a later entry (replica/write/fair_share.h). */
    SHARE_DIVISOR = 8,
    /* Used while a snapshot is due, because each member's value gate admits whole calls. */
    SAVING_SHARE_DIVISOR = 32,
    SHARE_BYTES_MIN = 1024 * 1024,
    /* A few seconds. */
    UNSAVED_STEPS_MAX = 500 * 1000 * 1000,
};

uint64_t metering_room_below_maxmemory(const struct replica *replica)
{
    uint64_t limit = replica->options.memory.bytes_max;
    if (limit == 0) {
        return UINT64_MAX;
    }
    const struct eviction_limit *eviction = &replica->eviction->limit;
    if (eviction->bytes > eviction->target_bytes) {
        limit = max_u64(limit, eviction->bytes);
    }
    limit += limit / 4 > OVERSHOOT_BYTES_MIN ? limit / 4 : OVERSHOOT_BYTES_MIN;
    uint64_t used = memory_guard_data_bytes(replica);
    return limit > used ? limit - used : 0;
}

/* A power of two, as in an entry's header; 0: no limit. */
static uint64_t find_string_bytes_max(const struct replica *replica)
{
    uint64_t bytes = memory_guard_string_bytes_max(replica);
    return bytes < LIMIT_BULK_BYTES ? UINT64_C(1) << (64 - __builtin_clzll(bytes - 1)) : 0;
}

uint64_t metering_data_bytes_max(const struct replica *replica, uint64_t room, bool is_overrun)
{
    if (is_overrun) {
        return OVERRUN_DATA_BYTES_MAX;
    }
    return room == UINT64_MAX
               ? 0
               : keyspace_data_bytes(replica->keyspace) + room + OVERRUN_DATA_BYTES_MAX + 1;
}

bool metering_is_overrun(const struct replica *replica)
{
    return replica->metering->data_bytes_max == OVERRUN_DATA_BYTES_MAX;
}

/* debug-value-memory makes a node act as if its data exceeded its memory. */
static bool exceeds_memory(const struct replica *replica)
{
    return replica->cold->is_needed ||
           (replica->options.memory.value_bytes_max != 0 && cold_limit_maxdata(replica) != 0);
}

static uint64_t find_values_rule(const struct replica *replica)
{
    if (!exceeds_memory(replica)) {
        return VALUES_FIT;
    }
    const uint64_t divisor =
        cold_limit_wants_snapshot(replica) ? SAVING_SHARE_DIVISOR : SHARE_DIVISOR;
    const uint64_t share = max_u64(replica->cold->values_bytes_max / divisor, SHARE_BYTES_MIN);
    return cold_limit_keeps_values(replica)
               ? VALUES_KEPT
               : min_u64((uint64_t)(63 - __builtin_clzll(share)), ENTRY_VALUES_RULE_MAX);
}

/* All replicas must compute the same limit, so a change needs a new feature level. */
static uint64_t values_bytes_max(uint64_t string_bytes_max)
{
    return string_bytes_max == 0 ? LIMIT_BULK_BYTES : string_bytes_max;
}

/* The memory that the smallest node has left after the growth that the entry allows. Values that
 * replace cold values may use it until they are saved. A save and a merge each copy a string. */
static uint64_t find_spare_bytes(const struct replica *replica, uint64_t allowed_bytes)
{
    const struct memory_guard *guard = memory_guard_of(replica);
    const uint64_t used = cold_limit_pinned_bytes(replica) +
                          keyspace_cold_figures(replica->keyspace).unsaved_bytes +
                          2 * guard->longest_string_bytes;
    return guard->is_known ? minus_u64(guard->peak_bytes, used + allowed_bytes) : UINT64_MAX;
}

/* One number holds the rule, a flag and the spare megabytes, so that a lock stores them all. */
enum { WEIGHS_LONG = ENTRY_VALUES_RULE_MAX + 1, SPARE_SHIFT = 6, MB_BITS = 20 };

static uint64_t read_values_rule(const struct entry_header *header)
{
    const uint64_t rule = entry_header_values_rule(header);
    return rule | (rule != VALUES_FIT && entry_header_weighs_long(header) ? WEIGHS_LONG : 0) |
           (rule > VALUES_KEPT ? entry_header_spare_mb(header) << SPARE_SHIFT : 0);
}

void metering_use_values_rule(struct replica *replica, uint64_t rule)
{
    replica->metering->values_rule = rule;
    keyspace_weigh_long(replica->keyspace, (rule & WEIGHS_LONG) != 0);
}

void metering_set_limits(const struct replica *replica, struct entry_header *header)
{
    /* The entry is applied at the level that the entries before it set. */
    const bool has_rule = keyspace_level(replica->keyspace) >= LEVEL_WHOLE_TRANSACTIONS ||
                          settings_may_be_pending(replica);
    if (has_rule) {
        entry_header_set_values_rule(header, find_values_rule(replica));
    }
    if (has_rule && entry_header_values_rule(header) != VALUES_FIT) {
        entry_header_set_weighs_long(header, !cold_limit_fits_parts(replica));
    }
    if (keyspace_level(replica->keyspace) < LEVEL_BUDGETS) {
        return;
    }
    uint64_t room = metering_room_below_maxmemory(replica);
    uint64_t safe_room = memory_guard_room_bytes(replica);
    room = room < safe_room ? room : safe_room;
    if (cold_limit_maxdata(replica) != 0 &&
        keyspace_level(replica->keyspace) < LEVEL_WHOLE_TRANSACTIONS) {
        const uint64_t limit = cold_limit_maxdata(replica);
        room = min_u64(room, minus_u64(limit, keyspace_data_bytes(replica->keyspace)) +
                                 OVERSHOOT_BYTES_MIN);
    }
    header->data_bytes_max =
        metering_data_bytes_max(replica, room, memory_guard_is_overrun(replica));
    header->string_bytes_max = find_string_bytes_max(replica);
    if (has_rule && entry_header_values_rule(header) > VALUES_KEPT) {
        const uint64_t allowed = room + values_bytes_max(header->string_bytes_max);
        entry_header_set_spare_mb(header, find_spare_bytes(replica, allowed) >> MB_BITS);
    }
}

void metering_take_limits(struct replica *replica, const struct entry_header *header)
{
    replica->metering->data_bytes_max = header->data_bytes_max;
    replica->metering->string_bytes_max = header->string_bytes_max;
    metering_use_values_rule(replica, keyspace_level(replica->keyspace) < LEVEL_WHOLE_TRANSACTIONS
                                          ? ENTRY_VALUES_RULE_MAX
                                          : read_values_rule(header));
}

void metering_limit_values(const struct replica *replica, struct meter *meter)
{
    const struct metering *metering = replica->metering;
    meter->values_bytes_max =
        metering->values_rule == VALUES_FIT ? 0 : values_bytes_max(metering->string_bytes_max);
    meter->keeps_values = (metering->values_rule & ENTRY_VALUES_RULE_MAX) == VALUES_KEPT;
}

uint64_t metering_values_share(const struct replica *replica)
{
    const struct metering *metering = replica->metering;
    const uint64_t rule = metering->values_rule & ENTRY_VALUES_RULE_MAX;
    return min_u64(values_bytes_max(metering->string_bytes_max) / 2,
                   rule > VALUES_KEPT ? UINT64_C(1) << rule : UINT64_MAX);
}

uint64_t metering_entry_room(const struct replica *replica)
{
    uint64_t limit = replica->metering->data_bytes_max;
    uint64_t used = keyspace_data_bytes(replica->keyspace) + replica->metering->reserved_bytes;
    return limit == 0 ? UINT64_MAX : limit > used ? limit - used : 0;
}

static uint64_t find_entry_room(void *context)
{
    return metering_entry_room(context);
}

struct meter *metering_begin(struct replica *replica, struct meter *meter)
{
    static const struct meter_host host = {work_rest, find_entry_room, work_pause};
    if (keyspace_level(replica->keyspace) < LEVEL_BUDGETS) {
        return NULL;
    }
    meter_init(meter, replica->keyspace, &host, replica);
    meter->string_bytes_max = replica->metering->string_bytes_max;
    metering_limit_values(replica, meter);
    meter->spare_bytes = replica->metering->values_rule >> SPARE_SHIFT << MB_BITS;
    meter->is_overrun = metering_is_overrun(replica);
    return meter;
}

uint64_t metering_read_room(const struct replica *replica)
{
    uint64_t bytes = memory_guard_transient_bytes(replica);
    /* A read frees its memory again, so it may use some of what a snapshot install would need. */
    return bytes == UINT64_MAX ? bytes : bytes / 2;
}

static uint64_t find_read_room(void *context)
{
    struct replica *replica = context;
    replica->metering->has_asked_room = true;
    return metering_read_room(replica);
}

void replica_meter_read(struct replica *replica, struct meter *meter)
{
    static const struct meter_host host = {work_rest, find_read_room, work_pause};
    meter_init(meter, replica->keyspace, &host, replica);
    meter->string_bytes_max = find_string_bytes_max(replica);
    meter->values_bytes_max =
        !exceeds_memory(replica) && keyspace_level(replica->keyspace) >= LEVEL_WHOLE_TRANSACTIONS
            ? 0
            : values_bytes_max(meter->string_bytes_max);
}

void metering_begin_read(struct replica *replica, struct meter *meter)
{
    replica_meter_read(replica, meter);
    meter->string_bytes_max = replica->metering->string_bytes_max;
    if (keyspace_level(replica->keyspace) >= LEVEL_WHOLE_TRANSACTIONS) {
        metering_limit_values(replica, meter);
    }
}

void metering_note_steps(struct replica *replica, uint64_t steps)
{
    struct metering *metering = replica->metering;
    if (metering->saved_index != replica->save->index) {
        metering->saved_index = replica->save->index;
        metering->unsaved_steps = 0;
    }
    metering->unsaved_steps += steps;
    if (metering->unsaved_steps >= UNSAVED_STEPS_MAX) {
        metering->unsaved_steps = 0;
        snapshot_save_request(replica);
    }
}
