/* keyspace_sweep.c -- chooses the values to drop: see keyspace_cold.h.
 *
 * The sweep walks the tables in circles. It collects a sample of droppable values, and drops the
 * least used quarter. A value that was just loaded is passed over once, so that whoever ordered it
 * finds it.
 */
#include "kv/keyspace/keyspace_cold.h"

#include "base/mem.h"
#include "base/min_max.h"
#include "base/pause.h"
#include "base/slab.h"
#include "base/sort.h"
#include "kv/keyspace/keyspace_internal.h"
#include "kv/part_cache.h"

enum {
    SAMPLE_VALUES = 64,
    SAMPLE_DIVISOR = 4,
    STEP_BUCKETS = 256,
    /* Saved values keep this part of the limit, even if unsaved ones need all of it. Otherwise the
     * sweep would search the whole table for each of the last few. */
    KEPT_DIVISOR = 8,
    /* The old parts of streams go before any key while they take more than this part of the limit.
     */
    SINGLE_DIVISOR = 4,
    IDLE_ROUNDS_MAX = 3,
    ROOM_BYTES = 256 * 1024, /* keyspace_make_room sweeps after this much was loaded */
    FREQUENCY_MAX = 255,
};

struct candidate {
    struct item *item;
    uint64_t merit; /* the highest goes first */
};

static uint64_t count_pinned_bytes(const struct keyspace *keyspace)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        const struct database_memory *memory = &keyspace->databases[i].memory;
        bytes += memory->item_bytes - memory->loose_bytes;
    }
    return bytes;
}

void keyspace_limit_values(struct keyspace *keyspace, uint64_t bytes_max, int64_t now_ms)
{
    struct cold_state *cold = &keyspace->cold;
    cold->bytes_max = bytes_max;
    cold->now_ms = now_ms;
    cold->pinned_bytes = count_pinned_bytes(keyspace);
    cold->displaced_bytes = 0;
    cold->written_bytes = 0;
    const struct cold_figures figures = keyspace_cold_figures(keyspace);
    cold->has_stubs = figures.cold_keys + figures.cold_parts > 0;
    struct part_cache *cache = &keyspace->large.shared.cache;
    cache->values_bytes_max = bytes_max;
    cache->spare_bytes = minus_u64(bytes_max, figures.loose_bytes);
    cache->now_ms = now_ms;
}

static void drop(struct keyspace *keyspace, struct database *database, struct item *item)
{
    keyspace->cold.gained_bytes = minus_u64(keyspace->cold.gained_bytes, item_value_memory(item));
    keyspace_uncount_item(keyspace, database, item);
    item_make_stub(item);
    keyspace_count_item(keyspace, database, item);
    keyspace->cold.drops++;
}

void keyspace_restore_cold(struct keyspace *keyspace, uint64_t bytes_max)
{
    keyspace->cold.bytes_max = bytes_max;
}

void cold_note_restored(struct keyspace *keyspace, struct database *database, struct item *item)
{
    struct cold_state *cold = &keyspace->cold;
    if (!item_has_flag(item, ITEM_IS_LOOSE)) {
        return;
    }
    if (cold->loaded_bytes >= cold->bytes_max) {
        drop(keyspace, database, item);
    } else {
        cold->loaded_bytes += item_value_memory(item);
    }
}

/* ---- The walk ---- */

/* Returns the next bucket of the sweep's database, or NULL after it has moved to the next one. */
static struct bucket *next_bucket(struct keyspace *keyspace, bool has_candidates)
{
    struct cold_state *cold = &keyspace->cold;
    struct dict *dict = &keyspace->databases[cold->database].dict;
    if (has_candidates && cold->position < dict_buckets_count(dict)) {
        return dict_walk_bucket(dict, cold->position++);
    }
    cold->position = 0;
    cold->database = (cold->database + 1) % LIMIT_DATABASES;
    cold->idle_rounds += cold->database == 0;
    return NULL;
}

static bool is_noted(struct removed_keys *notes, const struct item *item)
{
    const struct slice key = item_key(item);
    return notes->dict.count > 0 &&
           dict_find(&notes->dict, key, dict_hash(&notes->dict, key)) != NULL;
}

static bool is_saved(struct keyspace *keyspace, struct database *database, const struct item *item)
{
    const struct container_parts *parts = item_parts(item);
    return item->is_stored && item->modified_index < keyspace->window.from_index &&
           (parts == NULL || parts->modified_index < keyspace->window.from_index) &&
           !is_noted(&database->rewritten, item) && !is_noted(&database->rewritten_earlier, item) &&
           (keyspace->section == NULL || !journal_has_key(keyspace, database, item_key(item)));
}

bool cold_may_drop(struct keyspace *keyspace, const struct spot *spot)
{
    return keyspace->cold.bytes_max != UINT64_MAX && keyspace->cold.loader != NULL &&
           item_has_flag(*spot->link, ITEM_IS_LOOSE) &&
           is_saved(keyspace, spot->database, *spot->link);
}

void cold_drop_saved(struct keyspace *keyspace, struct database *database)
{
    struct dict *dict = &database->dict;
    for (uint64_t i = 0; i < dict_buckets_count(dict) && database->memory.loose_bytes > 0; i++) {
        struct bucket *bucket = dict_walk_bucket(dict, i);
        struct item **link;
        for (uint32_t at = 0; (link = bucket_link(bucket, at)) != NULL; at++) {
            if (cold_may_drop(keyspace, &(struct spot){.database = database, .link = link})) {
                drop(keyspace, database, *link);
            }
        }
        pause_after((size_t)BUCKET_SLOTS * PAUSE_ELEMENT_BYTES);
    }
}

static uint64_t merit_of(const struct keyspace *keyspace, const struct item *item)
{
    const int64_t now_ms = keyspace->cold.now_ms;
    return keyspace->access.is_counting
               ? FREQUENCY_MAX - (uint64_t)access_frequency(&keyspace->access, item->access, now_ms)
               : (uint64_t)access_idle_ms(&keyspace->access, item->access, now_ms);
}

static int compare_merits(const void *a, const void *b)
{
    const uint64_t merit_a = ((const struct candidate *)a)->merit;
    const uint64_t merit_b = ((const struct candidate *)b)->merit;
    return merit_a < merit_b ? 1 : merit_a > merit_b ? -1 : 0;
}

/* An entry keeps the value of keyspace_await. It also keeps the value that was loaded last, because
 * it may be copying that one many times. */
static bool is_in_demand(const struct cold_state *cold, struct database *database,
                         const struct item *item)
{
    const bool may_be_source =
        cold->written_bytes > 0 && item_value_memory(item) <= cold->bytes_max;
    if (!may_be_source && cold->awaited_hash == 0) {
        return false;
    }
    const uint64_t hash = dict_hash(&database->dict, item_key(item));
    return hash == cold->awaited_hash || (may_be_source && hash == cold->newest_hash);
}

static void sweep_step(struct keyspace *keyspace, bool is_in_entry)
{
    struct cold_state *cold = &keyspace->cold;
    struct database *database = &keyspace->databases[cold->database];
    const bool has_candidates = database->memory.loose_bytes > database->memory.single_bytes;
    struct candidate sample[2 * SAMPLE_VALUES]; /* so that the last bucket fits */
    uint32_t count = 0;
    struct bucket *bucket = NULL;
    struct item **link = NULL;
    for (uint32_t i = 0; i < STEP_BUCKETS && count < SAMPLE_VALUES &&
                         (bucket = next_bucket(keyspace, has_candidates)) != NULL;
         i++) {
        for (uint32_t at = 0; count < 2 * SAMPLE_VALUES && (link = bucket_link(bucket, at)) != NULL;
             at++) {
            struct item *item = *link;
            if (!item_has_flag(item, ITEM_IS_LOOSE)) {
                continue;
            }
            if (item_has_flag(item, ITEM_IS_NEW)) {
                item_set_flag(item, ITEM_IS_NEW, false);
            } else if (is_in_entry && is_in_demand(cold, database, item)) {
                cold->idle_rounds = 0; /* Housekeeping can still drop it. */
            } else if (is_saved(keyspace, database, item)) {
                sample[count++] = (struct candidate){item, merit_of(keyspace, item)};
            } else if (cold->displaced_bytes > 0) {
                /* One unsaved value would keep the slab of many dropped ones from being freed. */
                keyspace_compact_value(item);
            }
        }
    }
    if (count == 0) {
        return;
    }
    cold->idle_rounds = 0;
    sort_stable(sample, count, sizeof(*sample), compare_merits);
    const uint32_t dropped =
        cold->bytes_max == 0 ? count : (count + SAMPLE_DIVISOR - 1) / SAMPLE_DIVISOR;
    /* Large values take long to free, and a few of them may be all that exceeds the limit. */
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < dropped && (bytes < LIMIT_COLD_VALUE_BYTES || cold->bytes_max == 0);
         i++) {
        bytes += item_value_memory(sample[i].item);
        drop(keyspace, database, sample[i].item);
    }
}

static bool is_over_limit(const struct keyspace *keyspace, const struct cold_figures *figures)
{
    const struct cold_state *cold = &keyspace->cold;
    if (cold->bytes_max == UINT64_MAX || cold->loader == NULL ||
        cold->idle_rounds >= IDLE_ROUNDS_MAX) {
        return false;
    }
    const uint64_t bytes = cold_figures_hot_bytes(*figures);
    if (cold->displaced_bytes > 0) {
        return bytes + cold->displaced_bytes > cold->bytes_max;
    }
    /* unsaved_bytes still counts values that were removed again, and no snapshot corrects it during
     * an entry. It must not keep the sweep from dropping what a long entry loads. */
    const uint64_t kept = cold->bytes_max / KEPT_DIVISOR;
    const uint64_t held = cold->gained_bytes > 2 * kept ? 0 : figures->unsaved_bytes + kept;
    return bytes > (cold->bytes_max == 0 ? 0 : max_u64(cold->bytes_max, held));
}

static bool drop_some(struct keyspace *keyspace, bool is_in_entry)
{
    struct cold_state *cold = &keyspace->cold;
    cold->loaded_bytes = 0;
    const struct cold_figures figures = keyspace_cold_figures(keyspace);
    if (!is_over_limit(keyspace, &figures)) {
        return false;
    }
    const bool prefers_parts = figures.single_bytes > cold->bytes_max / SINGLE_DIVISOR ||
                               figures.single_bytes == figures.loose_bytes || cold->idle_rounds > 0;
    if (prefers_parts && cold_drop_parts(keyspace)) {
        cold->idle_rounds = 0;
    } else {
        sweep_step(keyspace, is_in_entry);
    }
    return true;
}

bool keyspace_drop_some(struct keyspace *keyspace)
{
    return part_cache_shrink(&keyspace->large.shared.cache) || drop_some(keyspace, false);
}

/* Housekeeping does not run during an entry, which may remove each value that it has loaded. */
static void free_removed(struct keyspace *keyspace, uint64_t bytes)
{
    struct garbage *garbage = &keyspace->garbage;
    const uint64_t goal = minus_u64(garbage->block_bytes + garbage->container_bytes, bytes);
    while (garbage->block_bytes + garbage->container_bytes > goal &&
           garbage_free_some(garbage, &keyspace->item_bytes)) {
    }
}

static bool may_sweep(const struct cold_state *cold)
{
    return cold->loader != NULL && !cold->loader->is_suspended(cold->loader->context);
}

static void make_up_for_loads(struct keyspace *keyspace)
{
    const struct cold_state *cold = &keyspace->cold;
    /* Twice what was loaded, so that an excess shrinks, but in a bounded time. */
    free_removed(keyspace, 2 * cold->loaded_bytes);
    const bool begins_pass = cold->displaced_bytes > 0 && !slab_statistics().is_compacting;
    if (begins_pass) {
        slab_begin_compaction();
    }
    const uint64_t goal =
        minus_u64(keyspace_cold_figures(keyspace).loose_bytes, 2 * cold->loaded_bytes);
    for (uint32_t i = 0; i < 4 * LIMIT_DATABASES && drop_some(keyspace, true) &&
                         keyspace_cold_figures(keyspace).loose_bytes > goal;
         i++) {
    }
    if (begins_pass) {
        slab_end_compaction();
    }
    /* The new values may be too large for the slabs that have become empty. */
    while ((cold->displaced_bytes > 0 || cold->written_bytes > cold->bytes_max) && slab_trim()) {
    }
}

/* How far the limit still has to fall for the running writes, plus coming_bytes. Dropped values
 * leave holes that other sizes cannot use until a whole slab is empty, and saved values are not
 * compacted during an entry. So a large write displaces a multiple of its size. */
static uint64_t find_shortfall(const struct keyspace *keyspace, uint64_t coming_bytes)
{
    enum { HOLES_FACTOR = 2 };
    const struct cold_state *cold = &keyspace->cold;
    if (cold->bytes_max == UINT64_MAX) {
        return 0;
    }
    const uint64_t pinned =
        minus_u64(count_pinned_bytes(keyspace), cold->pinned_bytes) + coming_bytes;
    const uint64_t excess = minus_u64(pinned + cold->written_bytes, ORDINARY_ENTRY_BYTES);
    if (excess == 0 || !may_sweep(cold)) {
        return 0;
    }
    const uint64_t holes = cold->has_stubs ? HOLES_FACTOR * excess : 0;
    return minus_u64(min_u64(pinned + holes, cold->bytes_max), cold->displaced_bytes);
}

static void displace(struct keyspace *keyspace, uint64_t bytes)
{
    for (uint64_t i = 0; i < bytes / ROOM_BYTES; i++) {
        keyspace->cold.displaced_bytes += ROOM_BYTES;
        keyspace->cold.loaded_bytes += ROOM_BYTES;
        make_up_for_loads(keyspace);
    }
}

void keyspace_make_room(struct keyspace *keyspace)
{
    const struct cold_state *cold = &keyspace->cold;
    struct part_cache *cache = &keyspace->large.shared.cache;
    while (cache->unread.count > 0 && may_sweep(cold) && part_cache_shrink(cache)) {
    }
    displace(keyspace, min_u64(find_shortfall(keyspace, 0), 4 * ORDINARY_ENTRY_BYTES));
    if (cold->loaded_bytes > min_u64(cold->bytes_max, ROOM_BYTES) && may_sweep(cold)) {
        make_up_for_loads(keyspace);
    }
}

/* Protects the borrowed values by clearing ITEM_IS_LOOSE, so that the sweep skips them. No other
 * code may run until the flags are restored. */
static void displace_others(struct keyspace *keyspace, uint64_t bytes,
                            struct borrowed_keys borrowed)
{
    struct pause_scope *scope = pause_enter(NULL);
    struct item **hidden = mem_alloc_zeroed(borrowed.count, sizeof(struct item *));
    uint32_t count = 0;
    for (uint32_t i = 0; i < borrowed.count; i++) {
        struct item **link = keyspace_spot(keyspace, borrowed.database, borrowed.keys[i]).link;
        if (link != NULL && item_has_flag(*link, ITEM_IS_LOOSE)) {
            item_set_flag(*link, ITEM_IS_LOOSE, false);
            hidden[count++] = *link;
        }
    }
    displace(keyspace, bytes);
    while (count > 0) {
        item_set_flag(hidden[--count], ITEM_IS_LOOSE, true);
        keyspace->cold.idle_rounds = 0;
    }
    mem_free(hidden);
    (void)pause_enter(scope);
}

void keyspace_make_room_for(struct keyspace *keyspace, uint64_t bytes,
                            struct borrowed_keys borrowed)
{
    uint64_t shortfall = 0;
    while (bytes > ORDINARY_ENTRY_BYTES &&
           (shortfall = find_shortfall(keyspace, bytes)) >= ROOM_BYTES) {
        displace_others(keyspace, min_u64(shortfall, ORDINARY_ENTRY_BYTES), borrowed);
        pause_after(PAUSE_EVERY_BYTES);
    }
}

bool keyspace_warm_some(struct keyspace *keyspace)
{
    struct cold_state *cold = &keyspace->cold;
    if (keyspace_cold_figures(keyspace).cold_keys == 0) {
        return cold_warm_parts(keyspace);
    }
    const uint32_t number = cold->database;
    const bool has_stubs = keyspace->databases[number].memory.cold_keys > 0;
    struct bucket *bucket = NULL;
    struct item **link = NULL;
    bool has_ordered = false;
    for (uint32_t i = 0; i < STEP_BUCKETS && (bucket = next_bucket(keyspace, has_stubs)) != NULL;
         i++) {
        for (uint32_t at = 0; (link = bucket_link(bucket, at)) != NULL; at++) {
            const enum wanted wanted = keyspace_want(keyspace, number, *link, LOAD_IN_BACKGROUND);
            if (wanted == WANTED_LATER) {
                cold->position--;
                return false;
            }
            has_ordered |= wanted == WANTED_COMES;
        }
    }
    return !has_ordered;
}
