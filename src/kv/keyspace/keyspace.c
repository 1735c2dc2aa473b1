/* keyspace.c -- the replicated state: life, clock, lookups, expiry, figures. Changes are in
 * keyspace_write.c, walks over many keys in keyspace_scan.c, RANDOMKEY in keyspace_random.c,
 * snapshots in keyspace_snapshot.c and keyspace_restore.c.
 */
#include "kv/keyspace/keyspace.h"

#include "base/assert.h"
#include "base/level.h"
#include "base/mem.h"
#include "base/slab.h"
#include "kv/keyspace/keyspace_fields.h"
#include "kv/keyspace/keyspace_internal.h"
#include "kv/keyspace/keyspace_watcher.h"

enum {
    /* Some 0.2 ms of moving buckets a call. */
    HOUSEKEEPING_MOVES_MAX = 2048,
    /* Removed keys of a snapshot that was given up: some 0.3 ms. */
    HOUSEKEEPING_MERGES_MAX = 512,
};

struct keyspace *keyspace_create(uint64_t hash_seed)
{
    struct keyspace *keyspace = mem_alloc_zeroed(1, sizeof(*keyspace));
    keyspace_snapshot_init(keyspace, hash_seed);
    prng_init(&keyspace->access.prng, hash_seed);
    keyspace->level = LEVEL_FIRST;
    keyspace->cold.bytes_max = UINT64_MAX;
    return keyspace;
}

/* Moves everything that lives to the garbage. */
static void discard_all(struct keyspace *keyspace)
{
    journal_destroy(keyspace);
    large_containers_deinit(&keyspace->large);
    removals_deinit(&keyspace->removals);
    mem_free(keyspace->removal_indexes.by_hash);
    for (uint32_t i = 0; i < KEYSPACE_DATABASES; i++) {
        dict_clear(&keyspace->databases[i].dict);
        expiry_heap_clear(&keyspace->databases[i].expiries);
        keyspace_forget_fields(keyspace, &keyspace->databases[i]);
        keyspace_forget_labeled(keyspace, &keyspace->databases[i]);
        keyspace_clear_tally(&keyspace->databases[i]);
    }
    keyspace_snapshot_deinit(keyspace);
}

void keyspace_destroy(struct keyspace *keyspace)
{
    discard_all(keyspace);
    garbage_deinit(&keyspace->garbage);
    mem_free(keyspace->slots.operations);
    mem_free(keyspace);
}

void keyspace_destroy_gradually(struct keyspace *keyspace, struct keyspace *old)
{
    discard_all(old);
    garbage_take(&keyspace->garbage, &old->garbage);
    keyspace->item_bytes += old->item_bytes;
    mem_free(old->slots.operations);
    mem_free(old);
}

void keyspace_bury(struct keyspace *keyspace, struct keyspace *old)
{
    keyspace->stats.hits += old->stats.hits;
    keyspace->stats.misses += old->stats.misses;
    keyspace->stats.expired_keys += old->stats.expired_keys;
    keyspace->stats.expired_fields += old->stats.expired_fields;
    keyspace->stats.evicted_scripts += old->stats.evicted_scripts;
    keyspace->stats.mutations += old->stats.mutations;
    keyspace->retries.dropped += old->retries.dropped;
    keyspace_set_access(keyspace,
                        &(struct keyspace_access){old->access.is_counting, old->access.log_factor,
                                                  old->access.decay_minutes});
    keyspace->uses = old->uses;
    keyspace->cold.lookups += old->cold.lookups;
    keyspace->cold.drops += old->cold.drops;
    keyspace->cold.loads += old->cold.loads;
    keyspace->cold.coolings += old->cold.coolings;
    keyspace_destroy_gradually(keyspace, old);
}

static void find_due(struct keyspace *keyspace)
{
    keyspace->expiry.due_ms = keyspace_paused_ms(keyspace) > 0 ? 0 : keyspace->clock_ms;
}

void keyspace_set_clock(struct keyspace *keyspace, int64_t now_ms)
{
    if (now_ms > keyspace->clock_ms) {
        keyspace->clock_ms = now_ms;
        find_due(keyspace);
    }
}

void keyspace_rewind_clock(struct keyspace *keyspace, int64_t clock_ms)
{
    keyspace->clock_ms = clock_ms;
    find_due(keyspace);
}

void keyspace_suspend_expiry(struct keyspace *keyspace, bool is_suspended)
{
    find_due(keyspace);
    keyspace->expiry.due_ms = is_suspended ? 0 : keyspace->expiry.due_ms;
}

void keyspace_pause_expiry(struct keyspace *keyspace, int64_t until_ms)
{
    keyspace->paused_until_ms = until_ms;
    find_due(keyspace);
}

int64_t keyspace_paused_ms(const struct keyspace *keyspace)
{
    int64_t left_ms = keyspace->paused_until_ms - keyspace->clock_ms;
    return left_ms > 0 ? left_ms : 0;
}

int64_t keyspace_due_ms(const struct keyspace *keyspace)
{
    return keyspace->expiry.due_ms;
}

int64_t keyspace_clock(const struct keyspace *keyspace)
{
    return keyspace->clock_ms;
}

void keyspace_set_settings(struct keyspace *keyspace, uint32_t level, int64_t epoch_ms)
{
    ASSERT(level >= keyspace->level);
    keyspace->level = level;
    keyspace->epoch_ms = epoch_ms;
}

uint32_t keyspace_level(const struct keyspace *keyspace)
{
    return keyspace->level;
}

int64_t keyspace_epoch(const struct keyspace *keyspace)
{
    return keyspace->epoch_ms;
}

uint64_t keyspace_applied_index(const struct keyspace *keyspace)
{
    return keyspace->window.applied_index;
}

void keyspace_set_applied_index(struct keyspace *keyspace, uint64_t index)
{
    keyspace->window.applied_index = index;
    cold_begin_entry(keyspace);
}

void keyspace_set_listener(struct keyspace *keyspace, keyspace_listener *listener, void *context)
{
    keyspace->listener = listener;
    keyspace->listener_context = context;
}

void keyspace_set_recorder(struct keyspace *keyspace, const struct recorder *recorder)
{
    keyspace->recorder = recorder;
}

const struct recorder *keyspace_recorder(const struct keyspace *keyspace)
{
    return keyspace->recorder;
}

struct spot keyspace_spot(struct keyspace *keyspace, uint32_t database, struct slice key)
{
    ASSERT(database < KEYSPACE_DATABASES);
    struct spot spot = {.database = &keyspace->databases[database], .number = database, .key = key};
    spot.hash = dict_hash(&spot.database->dict, key);
    spot.link = dict_find(&spot.database->dict, key, spot.hash);
    return spot;
}

uint32_t keyspace_database_of_slot(const struct keyspace *keyspace, uint32_t slot)
{
    uint32_t number = 0;
    while (number < KEYSPACE_DATABASES && keyspace->databases[number].slot != slot) {
        number++;
    }
    return number;
}

bool keyspace_is_due(const struct keyspace *keyspace, const struct item *item)
{
    return (item->is_volatile &&
            expiry_clock_is_due(&keyspace->expiry, item_volatile_const(item)->expiry_ms)) ||
           (item_is_timed(item) && keyspace_fields_are_over(item));
}

static bool is_change_of_key(enum mutation_kind kind)
{
    return kind != MUTATION_EXPIRED && kind != MUTATION_SWAP_DATABASES && kind != MUTATION_FLUSH;
}

/* For keyspace_steps. Part of the replicated behaviour. */
enum { MUTATION_STEPS = 20, BYTES_A_STEP = 16 };

void keyspace_note(struct keyspace *keyspace, const struct mutation *mutation)
{
    /* Else no snapshot would ever hold it. */
    ASSERT(keyspace->window.applied_index >= keyspace->snapshot.fresh_index);
    if (keyspace->snapshot.long_row.missing > 0) {
        long_row_preserve(keyspace, mutation);
    }
    keyspace->state_hash = state_hash_mix(keyspace->state_hash, mutation);
    keyspace->stats.mutations++;
    keyspace->steps += MUTATION_STEPS + (mutation->key.size + mutation->bytes.size) / BYTES_A_STEP;
    if (keyspace->changes != NULL && !mutation->is_quiet) {
        keyspace_log_change(keyspace, mutation);
    }
    if (keyspace->recorder != NULL) {
        keyspace->recorder->on_mutation(keyspace->recorder->context, mutation);
    }
    if (keyspace->listener != NULL && is_change_of_key(mutation->kind) && !mutation->is_quiet &&
        !keyspace_is_hidden(keyspace, mutation->database, mutation->key)) {
        keyspace->listener(keyspace->listener_context, KEYSPACE_CHANGED, mutation->database,
                           mutation->key);
    }
}

struct item *keyspace_take(struct keyspace *keyspace, const struct spot *spot)
{
    struct item *item = *spot->link;
    keyspace_unwatch_fields(keyspace, spot->database, item);
    keyspace_note_labeled(keyspace, spot->database, item, false);
    if (item->is_volatile) {
        expiry_heap_remove(&spot->database->expiries, item);
    }
    if (item->is_stored) {
        keyspace_note_removed(keyspace, spot, item);
    }
    keyspace_tally(keyspace, spot->database, item, -1);
    dict_remove(&spot->database->dict, spot->link, spot->hash);
    keyspace_uncount_item(keyspace, spot->database, item);
    keyspace_resize_data(keyspace, spot->database, item_data_bytes(item), 0);
    return item;
}

void keyspace_discard(struct keyspace *keyspace, const struct spot *spot)
{
    keyspace_preserve(keyspace, spot);
    if (spot->number == 0 && (keyspace->watched_databases & 1) != 0) {
        keyspace->watcher->on_removal(keyspace->watcher->context, *spot->link);
    }
    keyspace_note_leaving(keyspace, spot, *spot->link);
    keyspace_tell_gone(keyspace, spot, *spot->link);
    keyspace_retire(keyspace, spot, keyspace_take(keyspace, spot), false);
}

static void expire(struct keyspace *keyspace, const struct spot *spot)
{
    int64_t expiry_ms = keyspace_item_expiry(*spot->link);
    bool is_due = expiry_ms <= keyspace->expiry.due_ms;
    struct mutation mutation = {
        .kind = is_due ? MUTATION_EXPIRED : MUTATION_DELETE,
        .database = spot->number,
        .key = spot->key,
        .expiry_ms = expiry_ms,
    };
    keyspace_note(keyspace, &mutation);
    if (keyspace_is_hidden(keyspace, spot->number, spot->key)) {
        keyspace_discard(keyspace, spot);
        return;
    }
    if (is_due) {
        keyspace_tell(keyspace, KEYSPACE_EXPIRED, spot);
        keyspace->stats.expired_keys += spot->number < LIMIT_DATABASES;
    } else { /* a hash, of which no field is there any more */
        keyspace->stats.expired_fields += container_count(item_container(*spot->link));
        keyspace_tell(keyspace, KEYSPACE_FIELDS_EXPIRED, spot);
        keyspace_tell(keyspace, KEYSPACE_EMPTIED, spot);
    }
    keyspace_discard(keyspace, spot);
}

/* The database whose earliest expiry is the earliest of all, the lowest if several; or NULL. */
static struct database *earliest_database(const struct keyspace *keyspace)
{
    const struct database *earliest = NULL;
    for (uint32_t i = 0; i < KEYSPACE_DATABASES; i++) {
        const struct database *database = &keyspace->databases[i];
        if (database->expiries.count == 0) {
            continue;
        }
        if (earliest == NULL || expiry_heap_top(&database->expiries)->expiry_ms <
                                    expiry_heap_top(&earliest->expiries)->expiry_ms) {
            earliest = database;
        }
    }
    return (struct database *)(uintptr_t)earliest;
}

uint32_t keyspace_remove_due(struct keyspace *keyspace, uint32_t count_max)
{
    uint32_t removed = 0;
    while (removed < count_max) {
        struct database *database = earliest_database(keyspace);
        if (database == NULL ||
            expiry_heap_top(&database->expiries)->expiry_ms > keyspace->expiry.due_ms) {
            break;
        }
        uint32_t number = (uint32_t)(database - keyspace->databases);
        struct slice key = item_key(expiry_heap_top(&database->expiries)->item);
        if (keyspace_is_held(keyspace, number, key)) {
            /* This does not count, because another node may have parked the key already. */
            expiry_heap_park_top(&database->expiries);
            continue;
        }
        struct spot spot = keyspace_spot(keyspace, number, key);
        ASSERT(spot.link != NULL);
        expire(keyspace, &spot);
        removed++;
        keyspace_pause_for_watcher(keyspace);
    }
    return removed + keyspace_remove_due_fields(keyspace, count_max - removed);
}

void keyspace_remove_due_at(struct keyspace *keyspace, uint32_t database, struct slice key)
{
    struct spot spot = keyspace_spot(keyspace, database, key);
    if (spot.link != NULL && keyspace_is_due(keyspace, *spot.link)) {
        expire(keyspace, &spot);
    } else if (spot.link != NULL && item_is_timed(*spot.link)) {
        keyspace_remove_due_fields_at(keyspace, &spot);
    }
}

const struct item *keyspace_earliest(const struct keyspace *keyspace, uint32_t database)
{
    ASSERT(database < KEYSPACE_DATABASES);
    const struct expiry_heap *expiries = &keyspace->databases[database].expiries;
    return expiries->count == 0 ? NULL : expiry_heap_top(expiries)->item;
}

/* When an expiry time takes effect. */
static int64_t behind_pause(const struct keyspace *keyspace, int64_t time_ms)
{
    return time_ms > keyspace->paused_until_ms ? time_ms : keyspace->paused_until_ms;
}

int64_t keyspace_next_expiry(const struct keyspace *keyspace)
{
    const struct database *database = earliest_database(keyspace);
    int64_t field_ms = keyspace_next_field_time(keyspace);
    int64_t key_ms =
        database == NULL ? KEYSPACE_NEVER : expiry_heap_top(&database->expiries)->expiry_ms;
    return behind_pause(keyspace, key_ms < field_ms ? key_ms : field_ms);
}

int64_t keyspace_next_expiry_ahead(const struct keyspace *keyspace)
{
    int64_t next_ms = keyspace_next_field_time_ahead(keyspace);
    for (uint32_t i = 0; i < KEYSPACE_DATABASES; i++) {
        const struct expiry_heap *heap = &keyspace->databases[i].expiries;
        for (uint32_t j = 0; j < heap->count; j++) {
            int64_t expiry_ms = expiry_heap_at(heap, j)->expiry_ms;
            if (expiry_ms > keyspace->expiry.due_ms && expiry_ms < next_ms) {
                next_ms = expiry_ms;
            }
        }
    }
    return behind_pause(keyspace, next_ms);
}

bool keyspace_do_housekeeping(struct keyspace *keyspace)
{
    bool is_more = garbage_free_some(&keyspace->garbage, &keyspace->item_bytes);
    /* At the end, when what is empty lies side by side. */
    is_more = is_more || slab_trim();
    bool has_stepped = false;
    for (uint32_t i = 0; i < KEYSPACE_DATABASES; i++) {
        struct dict *dict = &keyspace->databases[i].dict;
        if (dict_is_resizing(dict)) {
            if (!has_stepped) {
                dict_step(dict, HOUSEKEEPING_MOVES_MAX);
                has_stepped = true;
            }
            is_more = is_more || dict_is_resizing(dict);
        }
    }
    is_more = keyspace_merge_some(keyspace, HOUSEKEEPING_MERGES_MAX) || is_more;
    is_more = keyspace_tally_some(keyspace) || is_more;
    return is_more || garbage_has_some(&keyspace->garbage);
}

uint64_t keyspace_state_hash(const struct keyspace *keyspace)
{
    return keyspace->state_hash;
}

uint64_t keyspace_string_bytes_max(const struct keyspace *keyspace)
{
    return keyspace->item_bytes_max;
}

uint64_t keyspace_keys_count(const struct keyspace *keyspace, uint32_t database)
{
    ASSERT(database < KEYSPACE_DATABASES);
    return keyspace->databases[database].dict.count - keyspace->databases[database].tally.hidden;
}

uint64_t keyspace_expiring_count(const struct keyspace *keyspace, uint32_t database)
{
    ASSERT(database < KEYSPACE_DATABASES);
    return keyspace->databases[database].expiries.count -
           keyspace->databases[database].tally.hidden_expiring;
}

void keyspace_get_stats(const struct keyspace *keyspace, struct keyspace_stats *out)
{
    *out = keyspace->stats;
    out->memory_bytes = keyspace->item_bytes + keyspace->garbage.block_bytes +
                        keyspace->garbage.container_bytes + keyspace_snapshot_overhead(keyspace);
    out->containers_to_free = keyspace->garbage.containers_count;
    out->containers_freed = keyspace->garbage.containers_freed;
    for (uint32_t i = 0; i < KEYSPACE_DATABASES; i++) {
        const struct database *database = &keyspace->databases[i];
        out->memory_bytes += dict_memory(&database->dict);
        out->memory_bytes += expiry_heap_memory(&database->expiries);
        out->memory_bytes += keyspace_fields_memory(database) + keyspace_labeled_memory(database);
    }
}

void keyspace_reset_stats(struct keyspace *keyspace)
{
    keyspace->stats.hits = 0;
    keyspace->stats.misses = 0;
    keyspace->stats.expired_keys = 0;
    keyspace->stats.expired_fields = 0;
    keyspace->stats.evicted_scripts = 0;
    keyspace->garbage.containers_freed = 0;
}

void keyspace_count_evicted_script(struct keyspace *keyspace)
{
    keyspace->stats.evicted_scripts++;
}

void keyspace_set_access(struct keyspace *keyspace, const struct keyspace_access *access)
{
    keyspace->access.is_counting = access->is_counting;
    keyspace->access.log_factor = access->log_factor;
    keyspace->access.decay_minutes = access->decay_minutes;
}

void keyspace_seed_access(struct keyspace *keyspace, uint64_t seed)
{
    prng_init(&keyspace->access.prng, seed);
}

bool keyspace_counts_access(const struct keyspace *keyspace)
{
    return keyspace->access.is_counting;
}

void keyspace_set_unnoted(struct keyspace *keyspace, bool is_unnoted)
{
    keyspace->is_unnoted = is_unnoted;
}

/* Returns whether that has changed what is known of the item's use. */
static bool touch(struct keyspace *keyspace, struct item *item, int64_t access_ms)
{
    if (keyspace->is_unnoted) {
        return false;
    }
    uint32_t access = access_again(&keyspace->access, item->access, access_ms);
    /* Most reads of a busy key need not write to it. */
    if (item->access == access) {
        return false;
    }
    item->access = access & ACCESS_MASK;
    return true;
}

const struct item *keyspace_lookup_read(struct keyspace *keyspace, uint32_t database,
                                        struct slice key, int64_t access_ms)
{
    keyspace_count_lookup(&keyspace->slots, database, key);
    struct spot spot = keyspace_spot(keyspace, database, key);
    if (spot.link == NULL || keyspace_is_due(keyspace, *spot.link)) {
        keyspace->stats.misses++;
        keyspace_tell(keyspace, KEYSPACE_MISSED, &spot);
        return NULL;
    }
    keyspace->stats.hits++;
    keyspace->cold.lookups++;
    keyspace_tell(keyspace, KEYSPACE_FOUND, &spot);
    if (access_ms != KEYSPACE_UNTOUCHED && touch(keyspace, *spot.link, access_ms) &&
        keyspace->uses != NULL) {
        keyspace_note_use(keyspace, &spot, access_ms);
    }
    return *spot.link;
}

const struct item *keyspace_lookup_write(struct keyspace *keyspace, uint32_t database,
                                         struct slice key)
{
    keyspace_count_lookup(&keyspace->slots, database, key);
    struct spot spot = keyspace_spot(keyspace, database, key);
    if (spot.link == NULL) {
        return NULL;
    }
    if (keyspace_is_due(keyspace, *spot.link)) {
        expire(keyspace, &spot);
        return NULL;
    }
    keyspace->cold.lookups += database < LIMIT_DATABASES;
    (void)touch(keyspace, *spot.link, keyspace->clock_ms);
    return *spot.link;
}

int64_t keyspace_item_idle_ms(const struct keyspace *keyspace, const struct item *item,
                              int64_t now_ms)
{
    return access_idle_ms(&keyspace->access, item->access, now_ms);
}

uint8_t keyspace_item_frequency(const struct keyspace *keyspace, const struct item *item,
                                int64_t now_ms)
{
    return access_frequency(&keyspace->access, item->access, now_ms);
}

void keyspace_set_idle(struct keyspace *keyspace, uint32_t database, struct slice key,
                       uint64_t idle_s)
{
    struct spot spot = keyspace_spot(keyspace, database, key);
    ASSERT(spot.link != NULL);
    (*spot.link)->access = access_of_idle(idle_s, keyspace->clock_ms) & ACCESS_MASK;
}

void keyspace_set_frequency(struct keyspace *keyspace, uint32_t database, struct slice key,
                            uint8_t frequency)
{
    struct spot spot = keyspace_spot(keyspace, database, key);
    ASSERT(spot.link != NULL);
    (*spot.link)->access = access_of_frequency(frequency, keyspace->clock_ms) & ACCESS_MASK;
}
