/* eviction.c -- what is refused, and which keys go, when there is no memory left: see eviction.h.
 *
 * As Redis, a leader does not know the key that was not used for longest: it looks at some keys and
 * takes the best of them. It looks at a page of keys at a time and takes one in maxmemory-samples,
 * which is about as good as Redis's pool of candidates.
 */
#include "replica/resources/eviction.h"

#include <stdio.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "base/sort.h"
#include "command/command_events.h"
#include "command/search/search_node.h"
#include "kv/keyspace/keyspace_cold.h"
#include "kv/keyspace/keyspace_cost.h"
#include "kv/keyspace/keyspace_slots.h"
#include "kv/keyspace/keyspace_watcher.h"
#include "replica/replica_internal.h"
#include "replica/resources/cold_limit.h"
#include "replica/resources/memory_guard.h"

enum {
    /* Victims of a page, and keys looked at for them in one database. */
    PAGE_VICTIMS = 16,
    PAGE_KEYS_MAX = 1024,
    /* Names in one turn's entries, in bytes. The other half is for writes: each names a key with at
     * least as many bytes, so what is written cannot outgrow what is evicted. */
    NAMES_BYTES_MAX = LIMIT_TURN_ENTRY_BYTES / 2,
    FREQUENCY_MAX = 255,
    TENACITY_LINEAR_MAX = 10,
    TENACITY_MAX = 100,
    TENACITY_STEP_US = 50,
};

/* A key that may go; the item is borrowed for the choice. */
struct victim {
    const struct item *item;
    uint64_t merit; /* the highest goes first */
    uint32_t database;
};

/* ---- Options ---- */

static enum peer_eviction eviction_of(enum eviction_policy policy)
{
    switch (policy) {
    case EVICT_VOLATILE_LRU:
    case EVICT_VOLATILE_LFU:
    case EVICT_VOLATILE_RANDOM:
    case EVICT_VOLATILE_TTL:
    case EVICT_VOLATILE_LRM:
        return PEER_EVICTS_VOLATILE;
    case EVICT_ALLKEYS_LRU:
    case EVICT_ALLKEYS_LFU:
    case EVICT_ALLKEYS_RANDOM:
    case EVICT_ALLKEYS_LRM:
        return PEER_EVICTS_ALL;
    case EVICT_NOTHING:
    case EVICT_POLICIES:
        break;
    }
    return PEER_EVICTS_NOTHING;
}

void replica_tell_memory_options(const struct replica_memory_options *options,
                                 struct peer_node_info *out)
{
    out->memory_bytes_max = options->bytes_max;
    out->eviction = eviction_of((enum eviction_policy)options->policy);
}

void eviction_options_changed(struct replica *replica)
{
    const struct replica_memory_options *options = &replica->options.memory;
    bool is_counting =
        options->policy == EVICT_VOLATILE_LFU || options->policy == EVICT_ALLKEYS_LFU;
    replica_tell_memory_options(options, &replica->self_info);
    keyspace_set_access(replica->keyspace,
                        &(struct keyspace_access){is_counting, options->lfu_log_factor,
                                                  options->lfu_decay_minutes});
}

enum peer_eviction eviction_in_effect(const struct replica *replica)
{
    const struct replica_memory_options *own = &replica->options.memory;
    bool refuses = (own->has_safe_eviction && !own->evicts_at_safe_limit) ||
                   replica->eviction->is_refused_by_first;
    return own->bytes_max != 0 || cold_limit_maxdata(replica) != 0 ||
                   cluster_options_evict_at_safe_limit(&replica->cluster_options, refuses)
               ? replica->self_info.eviction
               : PEER_EVICTS_NOTHING;
}

void eviction_deinit(struct eviction *eviction)
{
    mem_free(eviction->candidates);
    buf_deinit(&eviction->names);
}

/* What is held against maxmemory: used_memory without what goes by itself. */
static uint64_t counted_bytes(const struct replica *replica)
{
    return memory_guard_data_bytes(replica) + replica->options.memory.startup_bytes;
}

/* ---- Refusing ---- */

bool eviction_has_victims(const struct keyspace *keyspace, enum peer_eviction eviction)
{
    for (uint32_t i = 0; i < LIMIT_DATABASES && eviction != PEER_EVICTS_NOTHING; i++) {
        uint64_t count = eviction == PEER_EVICTS_ALL ? keyspace_keys_count(keyspace, i)
                                                     : keyspace_expiring_count(keyspace, i);
        if (count > 0) {
            return true;
        }
    }
    return false;
}

/* By the limit of one node; all have the same keys. */
static bool is_full_for(const struct replica *replica, const struct peer_node_info *info)
{
    return info != NULL && info->memory_bytes_max != 0 &&
           counted_bytes(replica) > info->memory_bytes_max &&
           !eviction_has_victims(replica->keyspace, info->eviction);
}

bool eviction_exceeds_maxdata(const struct replica *replica, uint64_t more_bytes)
{
    enum { LAG_DIVISOR = 16, LAG_BYTES_MIN = 4 * 1024 * 1024 };
    const uint64_t maxdata = cold_limit_maxdata(replica);
    const uint64_t bytes = maxdata == 0 ? 0 : cold_limit_data_bytes(replica) + more_bytes;
    if (bytes <= maxdata) {
        return false;
    }
    return !eviction_has_victims(replica->keyspace, eviction_in_effect(replica)) ||
           minus_u64(bytes, replica->eviction->data_limit.bytes) >
               max_u64(maxdata / LAG_DIVISOR, LAG_BYTES_MIN);
}

/* Clients know the error by its beginning, which is Redis's. */
static bool is_full(const struct replica *replica, const char *prefix,
                    char text[EVICTION_REFUSAL_BYTES])
{
    static const char error[] = "OOM command not allowed when used memory > 'maxmemory'.";
    if (eviction_exceeds_maxdata(replica, 0)) {
        (void)snprintf(text, EVICTION_REFUSAL_BYTES,
                       "%s%s The data has reached maxdata (%llu bytes): delete keys, or raise it",
                       prefix, error, (unsigned long long)cold_limit_maxdata(replica));
        return true;
    }
    if (is_full_for(replica, &replica->self_info)) {
        (void)snprintf(text, EVICTION_REFUSAL_BYTES, "%s%s%s", prefix, error,
                       cold_limit_explain_full(replica));
        return true;
    }
    if (replica->eviction->guard.is_full) {
        size_t used = (size_t)snprintf(text, EVICTION_REFUSAL_BYTES, "%s", prefix);
        memory_guard_describe_full(replica, text + used, EVICTION_REFUSAL_BYTES - used);
        return true;
    }
    uint64_t leader = replica->status.leader;
    const struct peer_node_info *info = replica_peer_info(replica, leader);
    if (replica->cluster_options.has_memory || !is_full_for(replica, info)) {
        return false;
    }
    (void)snprintf(text, EVICTION_REFUSAL_BYTES,
                   "%s%s The limit is that of the leader, %s: %llu bytes; CONFIG SET maxmemory on "
                   "any node sets it for all nodes",
                   prefix, error, replica_node_name(replica, leader),
                   (unsigned long long)info->memory_bytes_max);
    return true;
}

bool eviction_is_full(const struct replica *replica, char text[EVICTION_REFUSAL_BYTES])
{
    return is_full(replica, "", text);
}

bool eviction_refuses(const struct replica *replica, const struct command *command, uint32_t flags,
                      char text[EVICTION_REFUSAL_BYTES])
{
    bool is_exec = command->id == COMMAND_EXEC;
    return (flags & COMMAND_FLAG_DENYOOM) != 0 &&
           is_full(replica, is_exec ? "EXECABORT Transaction discarded because of: " : "", text);
}

/* ---- Choosing ---- */

struct gathering {
    struct replica *replica;
    uint32_t database;
    int64_t now_ms;
};

static uint64_t merit_of(const struct gathering *gathering, const struct item *item)
{
    const struct keyspace *keyspace = gathering->replica->keyspace;
    switch ((enum eviction_policy)gathering->replica->options.memory.policy) {
    case EVICT_VOLATILE_LRU:
    case EVICT_ALLKEYS_LRU:
        return (uint64_t)keyspace_item_idle_ms(keyspace, item, gathering->now_ms);
    case EVICT_VOLATILE_LFU:
    case EVICT_ALLKEYS_LFU:
        return FREQUENCY_MAX - (uint64_t)keyspace_item_frequency(keyspace, item, gathering->now_ms);
    case EVICT_VOLATILE_LRM:
    case EVICT_ALLKEYS_LRM:
        return UINT64_MAX - keyspace_item_modified_index(item);
    case EVICT_VOLATILE_TTL:
        return (uint64_t)INT64_MAX - (uint64_t)keyspace_item_expiry(item);
    case EVICT_VOLATILE_RANDOM:
    case EVICT_ALLKEYS_RANDOM:
    case EVICT_NOTHING:
    case EVICT_POLICIES:
        break;
    }
    return 0;
}

static void add_candidate(const struct item *item, void *context)
{
    const struct gathering *gathering = context;
    struct eviction *eviction = gathering->replica->eviction;
    if (!keyspace_serves(gathering->replica->keyspace, keyspace_item_key(item))) {
        return;
    }
    if (eviction->candidates_count == eviction->candidates_capacity) {
        eviction->candidates_capacity = eviction->candidates_capacity * 2 + PAGE_VICTIMS;
        eviction->candidates = mem_realloc(eviction->candidates, eviction->candidates_capacity *
                                                                     sizeof(*eviction->candidates));
    }
    eviction->candidates[eviction->candidates_count++] =
        (struct victim){item, merit_of(gathering, item), gathering->database};
}

/* Looks at the next page of keys; false when there are none behind it. */
static bool gather(struct replica *replica, struct keyspace_sample samples[LIMIT_DATABASES])
{
    struct eviction *eviction = replica->eviction;
    struct gathering gathering = {.replica = replica,
                                  .now_ms = log_clock_estimate(&replica->clock, replica->now_ms)};
    uint32_t keys_max = replica->options.memory.samples < PAGE_KEYS_MAX / PAGE_VICTIMS
                            ? replica->options.memory.samples * PAGE_VICTIMS
                            : PAGE_KEYS_MAX;
    bool is_more = false;
    eviction->candidates_count = 0;
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        gathering.database = i;
        is_more |= keyspace_sample_more(replica->keyspace, &samples[i], keys_max, add_candidate,
                                        &gathering);
    }
    return is_more;
}

static int compare_merits(const void *a, const void *b)
{
    uint64_t merit_a = ((const struct victim *)a)->merit;
    uint64_t merit_b = ((const struct victim *)b)->merit;
    return merit_a < merit_b ? 1 : merit_a > merit_b ? -1 : 0;
}

/* Names the best of the page, as long as they are wanted; returns the bytes that they take. */
static uint64_t name_best(struct replica *replica, uint64_t wanted_bytes, uint32_t *names_count)
{
    struct eviction *eviction = replica->eviction;
    uint64_t bytes = 0;
    const bool counts_memory =
        cold_limit_data_bytes(replica) < keyspace_data_bytes(replica->keyspace);
    uint32_t count = eviction->candidates_count;
    uint32_t count_max = count / replica->options.memory.samples;
    count_max = count_max == 0 && count > 0 ? 1 : count_max;
    if (count > 0) {
        sort_stable(eviction->candidates, count, sizeof(*eviction->candidates), compare_merits);
    }
    for (uint32_t i = 0; i < count_max && bytes < wanted_bytes; i++) {
        const struct victim *victim = &eviction->candidates[i];
        struct slice key = keyspace_item_key(victim->item);
        batch_put_command(&eviction->names, victim->database, &key, 1);
        const uint64_t index_bytes =
            victim->database == 0 ? search_node_key_bytes(replica->search, victim->item) : 0;
        bytes += !eviction->is_for_data ? cold_limit_item_bytes(replica, victim->item, index_bytes)
                 : counts_memory
                     ? keyspace_key_size_bytes(replica->keyspace, victim->database, victim->item)
                     : keyspace_item_data_bytes(victim->item);
        *names_count += 1;
    }
    return bytes;
}

/* What a turn may spend, in microseconds, by Redis's reckoning. */
static uint64_t patience_us(uint32_t tenacity)
{
    if (tenacity >= TENACITY_MAX) {
        return UINT64_MAX;
    }
    uint64_t us = (uint64_t)TENACITY_STEP_US *
                  (tenacity < TENACITY_LINEAR_MAX ? tenacity : TENACITY_LINEAR_MAX);
    for (uint32_t i = TENACITY_LINEAR_MAX; i < tenacity; i++) {
        us += us * 15 / 100;
    }
    return us;
}

/* Names keys of wanted_bytes; fewer when time is up, but not fewer than least_bytes. */
static uint64_t choose(struct replica *replica, uint64_t wanted_bytes, uint64_t least_bytes,
                       uint32_t *names_count)
{
    struct eviction *eviction = replica->eviction;
    struct keyspace_sample samples[LIMIT_DATABASES];
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        samples[i] = (struct keyspace_sample){.database = i,
                                              .is_volatile = replica->self_info.eviction ==
                                                             PEER_EVICTS_VOLATILE,
                                              .start = prng_next(&eviction->prng)};
    }
    uint64_t begin_us = replica_monotonic_us(replica);
    uint64_t limit_us = patience_us(replica->options.memory.tenacity);
    uint64_t bytes = 0;
    bool is_more = true;
    buf_clear(&eviction->names);
    while (is_more && bytes < wanted_bytes && buf_size(&eviction->names) < NAMES_BYTES_MAX) {
        is_more = gather(replica, samples);
        bytes += name_best(replica, wanted_bytes - bytes, names_count);
        /* Where hardly any key is served, the search would cover the whole table. */
        bool may_stop = bytes >= least_bytes || eviction->candidates_count == 0;
        if (may_stop && replica_monotonic_us(replica) - begin_us >= limit_us) {
            break;
        }
    }
    return bytes;
}

uint32_t eviction_put_batch(struct replica *replica, struct buf *payload)
{
    struct eviction *eviction = replica->eviction;
    if (eviction_in_effect(replica) == PEER_EVICTS_NOTHING ||
        replica->applied_index < eviction->settled_index) {
        return 0;
    }
    const uint64_t data_bytes = cold_limit_data_bytes(replica);
    const bool is_for_data =
        eviction_limit_due_bytes(&eviction->data_limit, data_bytes) > 0 &&
        eviction_limit_due_bytes(&eviction->limit, memory_guard_data_bytes(replica)) == 0;
    struct eviction_limit *limit = is_for_data ? &eviction->data_limit : &eviction->limit;
    if (is_for_data != eviction->is_for_data) {
        eviction->is_for_data = is_for_data;
        eviction->expected_bytes = 0;
    }
    uint64_t bytes = is_for_data ? data_bytes : memory_guard_data_bytes(replica);
    uint64_t grown_bytes = bytes > eviction->expected_bytes ? bytes - eviction->expected_bytes : 0;
    grown_bytes = eviction->expected_bytes == 0 ? 0 : grown_bytes;
    eviction->expected_bytes = bytes;
    uint64_t due_bytes = eviction_limit_due_bytes(limit, bytes);
    if (due_bytes == 0) {
        return 0;
    }
    uint32_t names_count = 0;
    /* Twice what came in since the last time: so it gets less, however fast that is. */
    uint64_t chosen_bytes = choose(replica, due_bytes, 2 * grown_bytes, &names_count);
    eviction->expected_bytes -= chosen_bytes;
    eviction_limit_note_chosen(limit, bytes, chosen_bytes);
    if (names_count == 0) {
        return 0;
    }
    struct batch_header header = {.origin = RAFT_ID_NONE,
                                  .sequence = replica->applied_index,
                                  .commands_count = names_count,
                                  .commands_bytes = (uint32_t)buf_size(&eviction->names)};
    batch_put_header(payload, &header);
    buf_append_slice(payload, buf_slice(&eviction->names));
    buf_clear_and_shrink(&eviction->names, NAMES_BYTES_MAX);
    return 1;
}

void eviction_wait_for(struct replica *replica, uint64_t index)
{
    replica->eviction->settled_index = index;
}

/* ---- Applying ---- */

bool eviction_is_batch(const struct batch_header *header)
{
    return header->origin == RAFT_ID_NONE;
}

void eviction_apply(struct replica *replica, const struct batch_header *header,
                    struct slice commands)
{
    struct command_arguments *arguments = &replica->arguments;
    struct bytes_reader reader = bytes_reader_of(commands);
    const struct audience *audience = &replica->audience;
    struct command_events *events = audience->begin_changes(audience->context);
    keyspace_set_cause(replica->keyspace, CHANGE_BY_EVICTION);
    for (uint32_t i = 0; i < header->commands_count; i++) {
        enum result result = batch_get_command(&reader, arguments);
        ASSERT(result == RESULT_OK); /* the leader wrote it, and every row has a checksum */
        struct slice key = arguments->slices[0];
        if (!keyspace_serves(replica->keyspace, key)) {
            continue;
        }
        const struct item *item =
            keyspace_lookup_write(replica->keyspace, arguments->database, key);
        /* Who changed it meanwhile uses it. */
        if (item != NULL && keyspace_item_modified_index(item) <= header->sequence) {
            (void)keyspace_delete(replica->keyspace, arguments->database, key);
            if (events != NULL) {
                command_events_put(events, NOTIFY_EVICTED, arguments->database,
                                   SLICE_LITERAL("evicted"), key);
            }
            replica->eviction->evicted_keys++;
            keyspace_pause_for_watcher(replica->keyspace);
        }
    }
    audience->end_changes(audience->context);
}
