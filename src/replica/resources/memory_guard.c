/* memory_guard.c -- see memory_guard.h. docs/memory.md explains the margins to operators. */
#include "replica/resources/memory_guard.h"

#include <stdio.h>

#include "base/level.h"
#include "base/logger.h"
#include "base/min_max.h"
#include "command/search/search_node.h"
#include "kv/keyspace/keyspace_change.h"
#include "kv/keyspace/keyspace_compact.h"
#include "replica/apply/metering.h"
#include "replica/members/node_info.h"
#include "replica/replica_internal.h"
#include "replica/resources/cold_limit.h"
#include "replica/resources/eviction.h"
#include "replica/snapshot/snapshot.h"
#include "script/script.h"

/* Clients recognise the error by this beginning, which is Redis's. */
#define ERROR_OOM "OOM command not allowed when used memory > 'maxmemory'."

typedef unsigned long long u64; /* what %llu takes */

enum {
    MB = 1024 * 1024,
    /* For the Raft log, snapshots, client buffers and a running script: a quarter of the limit
     * plus RESERVE_BYTES_BASE, up to RESERVE_BYTES_MAX. */
    RESERVE_BYTES_BASE = 32 * MB,
    RESERVE_BYTES_MAX = 768 * MB,
    /* Free memory that the data may never take: an eighth of what maxmemory leaves, up to this. */
    MARGIN_BYTES_MAX = 256 * MB,
    /* This part of the memory stays free even at a peak, for the threads that save and merge. */
    PEAK_MARGIN_DIVISOR = 16,
    /* A shortage of free memory does not refuse data this small, which cannot be its cause. */
    SMALL_DATA_BYTES_MAX = 64 * MB,
    /* A write exists as client input, in a batch, in the log and as a value at the same time. */
    WRITE_COPIES = 4,
    /* Writes in transit and reads may borrow this part of the capacity from the reserve, up to
     * RESERVE_BYTES_BASE. The same part of that fits into the margin of free memory. */
    BORROWED_DIVISOR = 4,
    /* Saving, merging or loading snapshots holds up to this many copies of one string. */
    STRING_COPIES = 3,
    /* The reserve covers the copies of a string of up to this part of the capacity. */
    ORDINARY_STRING_DIVISOR = 16,
    /* The data may exceed the eviction limit by this part before writes are refused. Less is
     * allowed below the free memory, or every snapshot would cause evictions. */
    LAG_DIVISOR = 16,
    SHORT_LAG_DIVISOR = 64,
    SMALL_WRITE_BYTES = 256 * 1024,
    /* Small elements take up to ten times their size in a command, and all nodes admit writes. */
    PENDING_DIVISOR = 32,
    PENDING_BYTES_MIN = 256 * 1024,
    LOG_INTERVAL_MS = 10000,
    /* A node whose capacity is this share of its limit, which holds from 500 MB on, may have a
     * maxmemory of 70 %. The rest allows for a rounded figure. */
    CAPACITY_PERCENT_MIN = 60,
    MAXMEMORY_PERCENT_MAX = 72,
    /* The smallest rows of a snapshot take less than this multiple of their size in memory. */
    LOADED_FACTOR_MAX = 64,
};

/* ---- One node's limit ---- */

struct peer_memory memory_guard_report_of(const struct memory_measurement *measurement)
{
    uint64_t usable = measurement->usable_bytes;
    uint64_t reserve = min_u64(usable / 4 + RESERVE_BYTES_BASE, RESERVE_BYTES_MAX);
    /* An eighth is left for the allocator's overhead and for tables while they grow. */
    uint64_t capacity = max_u64(minus_u64(usable, reserve) / 8 * 7, usable / 8);
    return (struct peer_memory){.source = measurement->source,
                                .limit_bytes = measurement->limit_bytes,
                                .capacity_bytes = capacity};
}

/* The resource limits count address ranges, of which the data cannot have such a large share. */
static uint64_t maxmemory_bytes_max(const struct peer_memory *memory)
{
    bool is_resident = memory->source == PEER_MEMORY_RAM || memory->source == PEER_MEMORY_CGROUP;
    return is_resident && memory->capacity_bytes >= memory->limit_bytes / 100 * CAPACITY_PERCENT_MIN
               ? max_u64(memory->capacity_bytes, memory->limit_bytes / 100 * MAXMEMORY_PERCENT_MAX)
               : memory->capacity_bytes;
}

/* A maxmemory that a member cannot hold counts as the highest that it can. */
static uint64_t granted_bytes(const struct peer_memory *memory, uint64_t maxmemory_bytes)
{
    return min_u64(maxmemory_bytes, maxmemory_bytes_max(memory));
}

/* Eviction lags behind writes, and must not be mistaken for a lack of memory. */
static uint64_t with_lag(uint64_t bytes)
{
    return bytes + bytes / LAG_DIVISOR;
}

/* Without maxmemory the data may take half of the capacity, so that a node can keep its old state
 * while it loads a snapshot. */
uint64_t memory_guard_safe_bytes(const struct peer_memory *memory, uint64_t maxmemory_bytes)
{
    return max_u64(memory->capacity_bytes / 2, with_lag(granted_bytes(memory, maxmemory_bytes)));
}

/* A maxmemory above the reported capacity still has to leave room for writes, reads and clients. */
static uint64_t capacity_of(const struct replica *replica, const struct peer_memory *memory)
{
    uint64_t granted = granted_bytes(memory, replica->self_info.memory_bytes_max);
    return maxmemory_bytes_max(memory) > memory->capacity_bytes
               ? max_u64(memory->capacity_bytes, granted + granted / 12)
               : memory->capacity_bytes;
}

const char *memory_guard_source_name(enum peer_memory_source source)
{
    switch (source) {
    case PEER_MEMORY_RAM:
        return "ram";
    case PEER_MEMORY_CGROUP:
        return "cgroup";
    case PEER_MEMORY_RLIMIT_DATA:
        return "rlimit-data";
    case PEER_MEMORY_RLIMIT_AS:
        return "rlimit-as";
    case PEER_MEMORY_UNKNOWN:
        break;
    }
    return "unknown";
}

static uint64_t held_bytes(const struct keyspace *keyspace)
{
    struct keyspace_stats stats;
    keyspace_get_stats(keyspace, &stats);
    return stats.memory_bytes;
}

static uint64_t margin_bytes(const struct replica *replica, const struct peer_memory *memory,
                             uint64_t usable_bytes)
{
    uint64_t granted = granted_bytes(memory, replica->self_info.memory_bytes_max);
    return min_u64(minus_u64(usable_bytes, granted) / 8, MARGIN_BYTES_MAX);
}

/* The size that the data can reach in the memory that is free now. This covers what the fixed
 * margins cannot foresee: fragmentation, client buffers, and other processes. */
static uint64_t available_bytes(const struct replica *replica,
                                const struct memory_measurement *measurement,
                                const struct peer_memory *memory)
{
    if (replica->is_data_dropped) {
        return 0; /* not known while freed memory is on its way back to the system */
    }
    /* Garbage is freed soon, but a snapshot may hold a flushed database for long. */
    const struct keyspace *keyspace = replica->keyspace;
    uint64_t held = keyspace_has_garbage(keyspace) && !keyspace_snapshot_holds_flushed(keyspace)
                        ? held_bytes(keyspace)
                        : keyspace_lasting_bytes(keyspace);
    held += search_node_bytes(replica->search) + script_engine_running_bytes(replica->scripts);
    if (replica->receive->restore != NULL) {
        held += held_bytes(replica_restore_keyspace(replica->receive->restore));
    }
    uint64_t margin = margin_bytes(replica, memory, measurement->usable_bytes);
    uint64_t small = min_u64(measurement->usable_bytes / 16, SMALL_DATA_BYTES_MAX);
    return max_u64(minus_u64(held + measurement->free_bytes, margin), small);
}

static uint64_t safe_bytes_of(const struct replica *replica, const struct peer_memory *memory)
{
    return memory_guard_safe_bytes(memory, replica->self_info.memory_bytes_max);
}

void memory_guard_measured(struct replica *replica, const struct memory_measurement *measurement)
{
    struct peer_memory before = replica->self_info.memory;
    struct peer_memory now = memory_guard_report_of(measurement);
    now.available_bytes = available_bytes(replica, measurement, &now);
    replica->self_info.memory = now;
    /* Free memory changes all the time. The periodic announcement carries it while it is ample. */
    bool is_short =
        min_u64(before.available_bytes, now.available_bytes) < safe_bytes_of(replica, &now);
    if (before.limit_bytes != now.limit_bytes || before.capacity_bytes != now.capacity_bytes ||
        (is_short && before.available_bytes / MB != now.available_bytes / MB)) {
        announce_to_all(replica);
    }
}

bool memory_guard_fits_snapshot(const struct replica *replica, uint64_t file_bytes)
{
    const struct peer_memory *memory = &replica->self_info.memory;
    uint64_t node_bytes = replica->options.snapshot.node_bytes;
    uint64_t loaded = min_u64(file_bytes, UINT64_MAX / 2 / LOADED_FACTOR_MAX) * LOADED_FACTOR_MAX;
    if (memory->capacity_bytes != 0) {
        loaded = min_u64(loaded, safe_bytes_of(replica, memory));
    }
    uint64_t both = held_bytes(replica->keyspace) + search_node_bytes(replica->search) + loaded;
    return (node_bytes == 0 || both <= node_bytes / 8 * 7) &&
           (memory->available_bytes == 0 || both <= memory->available_bytes);
}

/* ---- The smallest member ---- */

/* The safe limit, lowered so that a snapshot can copy the longest string. */
static uint64_t safe_bytes_with_strings(const struct replica *replica,
                                        const struct peer_memory *memory, uint64_t longest_bytes)
{
    uint64_t safe = safe_bytes_of(replica, memory);
    uint64_t capacity = capacity_of(replica, memory);
    uint64_t copies = minus_u64(longest_bytes, capacity / ORDINARY_STRING_DIVISOR) * STRING_COPIES;
    return copies == 0
               ? safe
               : min_u64(safe, max_u64(minus_u64(capacity, copies), memory->capacity_bytes / 2));
}

/* The size that the data can reach on a member until its next snapshot. */
static uint64_t peak_bytes_of(const struct replica *replica, const struct peer_memory *memory)
{
    if (memory->available_bytes == 0) {
        return capacity_of(replica, memory);
    }
    /* This inverts memory_guard_report_of, because members do not report their usable memory. */
    const uint64_t rest = memory->capacity_bytes / 7 * 8;
    const uint64_t usable = min_u64((rest + RESERVE_BYTES_BASE) / 3 * 4, rest + RESERVE_BYTES_MAX);
    return minus_u64(memory->available_bytes + margin_bytes(replica, memory, usable),
                     usable / PEAK_MARGIN_DIVISOR);
}

static void count_member(const struct replica *replica, uint64_t id, struct memory_guard *guard)
{
    const struct peer_node_info *info = replica_peer_info(replica, id);
    if (info == NULL || info->memory.limit_bytes == 0) {
        return;
    }
    const struct peer_memory *memory = &info->memory;
    /* A member that is down will start again with its memory free. */
    bool is_current =
        memory->available_bytes != 0 && replica_silent_ms(replica, id) <= REPLICA_SILENT_MS_MAX;
    uint64_t available = is_current ? memory->available_bytes : UINT64_MAX;
    uint64_t safe = safe_bytes_with_strings(replica, memory, guard->longest_string_bytes);
    guard->peak_bytes =
        min_u64(guard->peak_bytes,
                max_u64(peak_bytes_of(replica, memory), is_current ? 0 : memory->capacity_bytes));
    guard->planned_bytes = min_u64(guard->planned_bytes, safe);
    guard->available_bytes = min_u64(guard->available_bytes, available);
    if (!guard->is_known || min_u64(safe, available) < guard->safe_bytes) {
        guard->member = id;
        guard->safe_bytes = min_u64(safe, available);
        guard->is_short = available < safe;
    }
    uint64_t capacity = min_u64(capacity_of(replica, memory), available);
    if (!guard->is_known || capacity < guard->capacity_bytes) {
        guard->capacity_member = id;
        guard->capacity_bytes = capacity;
    }
    guard->borrowed_bytes =
        min_u64(guard->borrowed_bytes, capacity_of(replica, memory) / BORROWED_DIVISOR);
    guard->is_known = true;
}

static void log_change(struct replica *replica, struct memory_guard *guard)
{
    if (guard->is_full == guard->is_logged_full || replica->now_ms < guard->next_log_ms) {
        return;
    }
    guard->is_logged_full = guard->is_full;
    guard->next_log_ms = replica->now_ms + LOG_INTERVAL_MS;
    if (guard->is_full) {
        char text[MEMORY_GUARD_TEXT_BYTES];
        memory_guard_describe_full(replica, text, sizeof(text));
        logger_log(LOGGER_WARNING, "memory: writes that need memory are refused.%s",
                   &text[sizeof(ERROR_OOM) - 1]);
    } else {
        logger_log(LOGGER_NOTICE, "memory: the data is below the safe limit, and writes resume");
    }
}

/* Half of the room below the safe limit and below maxmemory. With maxdata there is none, so that
 * a container has the same size before it is dropped and after it is loaded. */
static uint64_t spare_bytes(const struct replica *replica)
{
    if (cold_limit_maxdata(replica) != 0) {
        return 0;
    }
    const struct memory_guard *guard = &replica->eviction->guard;
    uint64_t maxmemory_bytes = replica->options.memory.bytes_max;
    uint64_t room = guard->is_known ? minus_u64(guard->safe_bytes, guard->data_bytes) : UINT64_MAX;
    if (maxmemory_bytes != 0) {
        room = min_u64(room, minus_u64(maxmemory_bytes, guard->data_bytes));
    }
    return room / 2;
}

/* With a policy that evicts, writes are admitted while the data is within the eviction limit. That
 * may be above the safe limit, but never above the memory that is free. */
static void review_eviction(struct replica *replica, struct memory_guard *guard)
{
    uint64_t bytes_max = UINT64_MAX;
    if (guard->is_known) {
        bytes_max = min_u64(guard->planned_bytes - guard->planned_bytes / (LAG_DIVISOR + 1),
                            guard->available_bytes - guard->available_bytes / SHORT_LAG_DIVISOR);
    }
    eviction_limit_review(replica, bytes_max);
    const struct eviction_limit *limit = &replica->eviction->limit;
    guard->full_bytes = guard->safe_bytes;
    if (guard->is_known && limit->bytes > limit->target_bytes &&
        eviction_has_victims(replica->keyspace, eviction_in_effect(replica))) {
        guard->full_bytes =
            max_u64(guard->safe_bytes, min_u64(with_lag(limit->bytes), guard->available_bytes));
    }
}

void memory_guard_turn(struct replica *replica)
{
    struct memory_guard *guard = &replica->eviction->guard;
    const struct raft_configuration *configuration = replica_configuration(replica);
    guard->is_known = false;
    guard->planned_bytes = UINT64_MAX;
    guard->peak_bytes = UINT64_MAX;
    guard->available_bytes = UINT64_MAX;
    guard->borrowed_bytes = RESERVE_BYTES_BASE;
    guard->longest_string_bytes = keyspace_longest_string_bytes(replica->keyspace);
    for (uint32_t i = 0; i < configuration->members_count; i++) {
        count_member(replica, configuration->members[i].id, guard);
    }
    guard->index_bytes = search_node_lasting_bytes(replica->search);
    guard->data_bytes = memory_guard_data_bytes(replica);
    guard->resident_bytes = replica->cold->is_on
                                ? keyspace_lasting_bytes(replica->keyspace) + guard->index_bytes
                                : guard->data_bytes;
    review_eviction(replica, guard);
    /* A committed transaction cannot be refused, so its reserved memory counts as taken. Like any
     * admitted write, it may exceed the limit by an eighth. */
    const uint64_t taken =
        guard->data_bytes + minus_u64(replica->metering->reserved_bytes, guard->full_bytes / 8);
    guard->is_full = guard->is_known && taken >= guard->full_bytes;
    uint64_t share = minus_u64(guard->full_bytes, taken) / PENDING_DIVISOR;
    guard->pending_bytes_max = min_u64(max_u64(share, PENDING_BYTES_MIN), LIMIT_UNANSWERED_BYTES);
    keyspace_set_spare_bytes(replica->keyspace, spare_bytes(replica));
    log_change(replica, guard);
}

/* ---- Admission ---- */

const struct memory_guard *memory_guard_of(const struct replica *replica)
{
    return &replica->eviction->guard;
}

uint64_t memory_guard_data_bytes(const struct replica *replica)
{
    return cold_limit_held_bytes(replica, memory_guard_of(replica)->index_bytes);
}

uint64_t memory_guard_room_bytes(const struct replica *replica)
{
    const struct memory_guard *guard = memory_guard_of(replica);
    return guard->is_known ? minus_u64(guard->full_bytes, memory_guard_data_bytes(replica))
                           : UINT64_MAX;
}

uint64_t memory_guard_transient_bytes(const struct replica *replica)
{
    const struct memory_guard *guard = memory_guard_of(replica);
    if (!guard->is_known) {
        return UINT64_MAX;
    }
    uint64_t unused = minus_u64(guard->capacity_bytes, guard->resident_bytes);
    uint64_t taken = minus_u64(guard->resident_bytes, guard->borrowed_bytes / BORROWED_DIVISOR);
    return min_u64(max_u64(unused, guard->borrowed_bytes),
                   minus_u64(guard->available_bytes, taken));
}

uint64_t memory_guard_pending_bytes_max(const struct replica *replica)
{
    const struct memory_guard *guard = memory_guard_of(replica);
    return guard->is_known ? guard->pending_bytes_max : LIMIT_UNANSWERED_BYTES;
}

/* A peer that has just reconnected may have reported less than the last review saw. */
static struct peer_memory memory_of(const struct replica *replica, uint64_t member)
{
    const struct peer_node_info *info = replica_peer_info(replica, member);
    return info != NULL ? info->memory : (struct peer_memory){0};
}

void memory_guard_describe_full(const struct replica *replica, char *out, size_t out_bytes)
{
    const struct memory_guard *guard = memory_guard_of(replica);
    if (guard->is_full && guard->data_bytes < guard->full_bytes) {
        (void)snprintf(out, out_bytes,
                       ERROR_OOM " An unfinished transaction across shards has reserved the "
                                 "remaining memory. Retry, or find it with quorumctl status");
        return;
    }
    struct peer_memory memory = memory_of(replica, guard->member);
    char more[96] = "; MEMORY PURGE on it frees fragmented memory";
    if (!guard->is_short) {
        bool may_raise = guard->safe_bytes < maxmemory_bytes_max(&memory) &&
                         replica->self_info.memory_bytes_max < maxmemory_bytes_max(&memory);
        more[0] = '\0';
        if (may_raise) {
            (void)snprintf(more, sizeof(more), "; or set maxmemory, up to %llu MB",
                           (u64)maxmemory_bytes_max(&memory) / MB);
        }
    }
    bool is_policy_idle = eviction_in_effect(replica) != replica->self_info.eviction;
    (void)snprintf(
        out, out_bytes,
        ERROR_OOM " Member %s has a memory limit of %llu MB (%s)%s, so the data may take "
                  "%llu MB. Delete keys, give that member more memory, or remove it%s%s",
        replica_node_name(replica, guard->member), (u64)memory.limit_bytes / MB,
        memory_guard_source_name(memory.source), guard->is_short ? " and little of it is free" : "",
        (u64)guard->safe_bytes / MB, more,
        is_policy_idle ? ". maxmemory-policy needs maxmemory or " OPTION_SAFE_EVICTION : "");
}

static const char *refuse_size(struct replica *replica, const char *what, uint64_t bytes_max)
{
    struct memory_guard *guard = &replica->eviction->guard;
    struct peer_memory memory = memory_of(replica, guard->capacity_member);
    (void)snprintf(guard->refusal, sizeof(guard->refusal),
                   ERROR_OOM " Member %s has a memory limit of %llu MB (%s), so one %s may have "
                             "%llu bytes now. Write in parts, delete keys, or give that member "
                             "more memory",
                   replica_node_name(replica, guard->capacity_member), (u64)memory.limit_bytes / MB,
                   memory_guard_source_name(memory.source), what, (u64)bytes_max);
    return guard->refusal;
}

const char *memory_guard_find_size_refusal(struct replica *replica, uint64_t bytes)
{
    uint64_t bytes_max =
        max_u64(memory_guard_transient_bytes(replica) / WRITE_COPIES, SMALL_WRITE_BYTES);
    return bytes > bytes_max ? refuse_size(replica, "write", bytes_max) : NULL;
}

uint64_t memory_guard_buffer_bytes_max(const struct replica *replica)
{
    /* Half of the capacity is free, and a buffer grows by doubling. */
    uint64_t capacity = replica->self_info.memory.capacity_bytes;
    return capacity == 0 ? UINT64_MAX : capacity / 4;
}

uint64_t memory_guard_clients_bytes_max(const struct replica *replica)
{
    uint64_t capacity = capacity_of(replica, &replica->self_info.memory);
    uint64_t unused = minus_u64(capacity, memory_guard_of(replica)->resident_bytes);
    return capacity == 0 ? UINT64_MAX : max_u64(unused / 4 * 3, capacity / 8);
}

bool memory_guard_is_overrun(const struct replica *replica)
{
    const struct memory_guard *guard = memory_guard_of(replica);
    return guard->is_full && guard->data_bytes >= guard->full_bytes + guard->full_bytes / 8;
}

const char *memory_guard_find_overrun_refusal(struct replica *replica)
{
    struct memory_guard *guard = &replica->eviction->guard;
    if (!memory_guard_is_overrun(replica)) {
        return NULL;
    }
    memory_guard_describe_full(replica, guard->refusal, sizeof(guard->refusal));
    return guard->refusal;
}

uint64_t memory_guard_string_bytes_max(const struct replica *replica)
{
    const struct memory_guard *guard = memory_guard_of(replica);
    if (!guard->is_known) {
        return UINT64_MAX;
    }
    uint64_t ordinary = max_u64(guard->capacity_bytes / ORDINARY_STRING_DIVISOR, SMALL_WRITE_BYTES);
    if (keyspace_level(replica->keyspace) < LEVEL_MEMORY_ROOM) {
        return ordinary;
    }
    uint64_t unused = minus_u64(guard->capacity_bytes, guard->resident_bytes);
    uint64_t fitting = min_u64(ordinary + unused / (1 + STRING_COPIES),
                               guard->capacity_bytes / (1 + STRING_COPIES));
    /* An entry's header rounds up to a power of two, so a long limit must be one already. */
    uint64_t power = UINT64_C(1) << (63 - __builtin_clzll(fitting | 1));
    return max_u64(max_u64(ordinary, power), guard->longest_string_bytes);
}

const char *memory_guard_refuse_string(struct replica *replica)
{
    return refuse_size(replica, "string", memory_guard_string_bytes_max(replica));
}
