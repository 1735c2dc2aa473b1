/* keyspace_slots.c -- see keyspace_slots.h. */
#include "kv/keyspace/keyspace_slots.h"

#include "base/assert.h"
#include "base/hash.h"
#include "base/mem.h"
#include "kv/keyspace/keyspace_fields.h"
#include "kv/keyspace/keyspace_internal.h"

enum {
    /* About 0.3 ms. */
    HOUSEKEEPING_BUCKETS_MAX = 2048,
    PREFETCH_BUCKETS = 16,
};

struct slot_count {
    uint32_t all;
    uint32_t expiring;
    uint32_t lasting;
};

/* ---- Walking ---- */

struct filter {
    const struct dict *dict;
    const struct slots_scan *scan;
    uint64_t cursor;
};

/* A table that has shrunk since the last call shows some keys again. */
static void visit_if_new(struct item *item, void *context)
{
    const struct filter *filter = context;
    const struct slots_scan *scan = filter->scan;
    struct slice key = item_key(item);
    if ((scan->slots == NULL || slot_set_has(scan->slots, hash_slot(key))) &&
        !dict_scan_is_past(filter->cursor, dict_hash(filter->dict, key))) {
        scan->visit(item, scan->context);
    }
}

static void prefetch_item(struct item *item, void *context)
{
    (void)context;
    item_prefetch(item);
}

static void prefetch_buckets(const struct dict *dict, uint64_t cursor)
{
    for (uint32_t i = 0; i < PREFETCH_BUCKETS; i++) {
        cursor = dict_scan(dict, cursor, prefetch_item, NULL);
        if (cursor == 0) {
            return;
        }
    }
}

static uint64_t scan_dict(const struct dict *dict, uint64_t cursor, const struct slots_scan *scan)
{
    struct filter filter = {dict, scan, cursor};
    uint32_t buckets = 0;
    do {
        if (buckets % PREFETCH_BUCKETS == 0) {
            prefetch_buckets(dict, cursor);
        }
        cursor = dict_scan(dict, cursor, visit_if_new, &filter);
    } while (cursor != 0 && ++buckets < scan->buckets_max);
    return cursor;
}

uint64_t keyspace_scan_slots(struct keyspace *keyspace, uint32_t database, uint64_t cursor,
                             const struct slots_scan *scan)
{
    ASSERT(database < KEYSPACE_DATABASES);
    return scan_dict(&keyspace->databases[database].dict, cursor, scan);
}

bool keyspace_scan_is_past(const struct keyspace *keyspace, uint64_t cursor, struct slice key)
{
    return dict_scan_is_past(cursor, dict_hash(&keyspace->databases[0].dict, key));
}

uint64_t keyspace_scan_cursor(const struct keyspace *keyspace, struct slice key)
{
    return (uint32_t)dict_hash(&keyspace->databases[0].dict, key);
}

/* ---- Counting ---- */

static void add_to_tally(const struct keyspace *keyspace, struct slot_tally *tally,
                         const struct item *item, int32_t change)
{
    if (tally->counts == NULL) {
        tally->counts = mem_alloc_zeroed(HASH_SLOTS, sizeof(*tally->counts));
    }
    uint32_t slot = hash_slot(item_key(item));
    struct slot_count *count = &tally->counts[slot];
    count->all += (uint32_t)change;
    count->expiring += item->is_volatile ? (uint32_t)change : 0;
    count->lasting += item->is_volatile || item_is_timed(item) ? 0 : (uint32_t)change;
    if (slot_set_has(&keyspace->slots.hidden, slot)) {
        tally->hidden += (uint64_t)change;
        tally->hidden_expiring += item->is_volatile ? (uint64_t)change : 0;
    }
}

void keyspace_tally_item(struct keyspace *keyspace, struct database *database,
                         const struct item *item, int32_t change)
{
    struct slot_tally *tally = &database->tally;
    if (database - keyspace->databases < LIMIT_DATABASES &&
        (!tally->is_walking || keyspace_scan_is_past(keyspace, tally->cursor, item_key(item)))) {
        add_to_tally(keyspace, tally, item, change);
    }
}

void keyspace_clear_tally(struct database *database)
{
    mem_free(database->tally.counts);
    database->tally = (struct slot_tally){.counts = NULL};
}

struct counting {
    const struct keyspace *keyspace;
    struct slot_tally *tally;
};

static void count_item(const struct item *item, void *context)
{
    const struct counting *counting = context;
    add_to_tally(counting->keyspace, counting->tally, item, 1);
}

bool keyspace_tally_some(struct keyspace *keyspace)
{
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        struct slot_tally *tally = &keyspace->databases[i].tally;
        if (tally->is_walking) {
            struct counting counting = {keyspace, tally};
            struct slots_scan scan = {NULL, HOUSEKEEPING_BUCKETS_MAX, count_item, &counting};
            tally->cursor = scan_dict(&keyspace->databases[i].dict, tally->cursor, &scan);
            tally->is_walking = tally->cursor != 0;
            return true;
        }
    }
    return false;
}

void keyspace_count_slots(struct keyspace *keyspace)
{
    if (keyspace->slots.is_counting) {
        return;
    }
    keyspace->slots.is_counting = true;
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        keyspace->databases[i].tally.is_walking = keyspace->databases[i].dict.count > 0;
    }
}

bool keyspace_has_slot_counts(const struct keyspace *keyspace)
{
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        if (keyspace->databases[i].tally.is_walking) {
            return false;
        }
    }
    return keyspace->slots.is_counting;
}

static void finish_counting(struct keyspace *keyspace)
{
    keyspace_count_slots(keyspace);
    while (keyspace_tally_some(keyspace)) {
    }
}

struct slot_sum {
    uint64_t all;
    uint64_t expiring;
    uint64_t lasting;
};

static struct slot_sum sum_of(const struct slot_tally *tally, const struct slot_set *slots)
{
    struct slot_sum sum = {0};
    struct slot_range range;
    for (uint32_t from = 0; tally->counts != NULL && slot_set_next_range(slots, from, &range);
         from = range.last + 1) {
        for (uint32_t slot = range.first; slot <= range.last; slot++) {
            sum.all += tally->counts[slot].all;
            sum.expiring += tally->counts[slot].expiring;
            sum.lasting += tally->counts[slot].lasting;
        }
    }
    return sum;
}

struct slot_keys keyspace_slot_keys(struct keyspace *keyspace, const struct slot_set *slots)
{
    finish_counting(keyspace);
    struct slot_keys keys = {0};
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        struct slot_sum sum = sum_of(&keyspace->databases[i].tally, slots);
        keys.all += sum.all;
        keys.lasting += sum.lasting;
    }
    return keys;
}

uint64_t keyspace_keys_in_slot(struct keyspace *keyspace, uint32_t database, uint32_t slot)
{
    ASSERT(database < LIMIT_DATABASES && slot < HASH_SLOTS);
    finish_counting(keyspace);
    const struct slot_count *counts = keyspace->databases[database].tally.counts;
    return counts == NULL ? 0 : counts[slot].all;
}

/* The gaps vary, because a fixed one would always hit the same key of a regular workload. */
void keyspace_sample_lookup(struct slot_state *slots, uint32_t database, struct slice key)
{
    enum { MEAN_GAP = 16 };
    slots->samples++;
    uint64_t chance = hash_bytes(0, slice_of(&slots->samples, sizeof(slots->samples)));
    slots->lookups_left = (uint32_t)(chance % (2 * MEAN_GAP - 1));
    if (database >= LIMIT_DATABASES) {
        return;
    }
    if (slots->operations == NULL) {
        slots->operations = mem_alloc_zeroed(HASH_SLOTS, sizeof(*slots->operations));
    }
    slots->operations[hash_slot(key)] += MEAN_GAP;
}

uint64_t keyspace_operations_in_slot(const struct keyspace *keyspace, uint32_t slot)
{
    ASSERT(slot < HASH_SLOTS);
    return keyspace->slots.operations == NULL ? 0 : keyspace->slots.operations[slot];
}

/* ---- Hiding and serving ---- */

void keyspace_hide_slots(struct keyspace *keyspace, const struct slot_set *slots)
{
    if (keyspace->watcher != NULL && memcmp(&keyspace->slots.hidden, slots, sizeof(*slots)) != 0) {
        keyspace->watcher->on_hidden(keyspace->watcher->context);
    }
    keyspace->slots.hidden = *slots;
    keyspace->slots.has_hidden = slot_set_count(slots) > 0;
    if (keyspace->slots.has_hidden) {
        finish_counting(keyspace);
    }
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        struct slot_tally *tally = &keyspace->databases[i].tally;
        struct slot_sum sum = sum_of(tally, slots);
        tally->hidden = sum.all;
        tally->hidden_expiring = sum.expiring;
    }
}

void keyspace_unpark_expiry(struct keyspace *keyspace)
{
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        expiry_heap_unpark(&keyspace->databases[i].expiries);
        keyspace_unpark_fields(keyspace, i);
    }
}

void keyspace_hold_expiry(struct keyspace *keyspace, const struct slot_set *slots)
{
    struct slot_state *state = &keyspace->slots;
    if (state->has_held && (slots == NULL || !slot_set_contains(slots, &state->held))) {
        keyspace_unpark_expiry(keyspace);
    }
    state->has_held = slots != NULL;
    if (slots != NULL) {
        state->held = *slots;
    }
}

uint32_t keyspace_remove_due_except(struct keyspace *keyspace, uint32_t count_max,
                                    keyspace_keeper *keeper, const void *context)
{
    keyspace->slots.keeper = keeper;
    keyspace->slots.keeper_context = context;
    const uint32_t removed = keyspace_remove_due(keyspace, count_max);
    keyspace->slots.keeper = NULL;
    return removed;
}

void keyspace_serve_slots(struct keyspace *keyspace, const struct slot_set *slots)
{
    keyspace->slots.has_unserved = slots != NULL && slot_set_count(slots) < HASH_SLOTS;
    if (slots != NULL) {
        keyspace->slots.served = *slots;
    }
}

bool keyspace_hides(const struct keyspace *keyspace, struct slice key)
{
    return keyspace_is_hidden(keyspace, 0, key);
}

bool keyspace_serves_all(const struct keyspace *keyspace)
{
    return !keyspace->slots.has_unserved;
}

bool keyspace_serves(const struct keyspace *keyspace, struct slice key)
{
    const struct slot_state *slots = &keyspace->slots;
    bool is_served = !slots->has_unserved || slot_set_has(&slots->served, hash_slot(key));
    return slots->guard == NULL ? is_served : slots->guard(slots->guard_context, key, is_served);
}

bool keyspace_serves_slot(const struct keyspace *keyspace, uint32_t slot)
{
    return !keyspace->slots.has_unserved || slot_set_has(&keyspace->slots.served, slot);
}

void keyspace_set_guard(struct keyspace *keyspace, keyspace_guard *guard, const void *context)
{
    keyspace->slots.guard = guard;
    keyspace->slots.guard_context = context;
}

bool keyspace_has_guard(const struct keyspace *keyspace)
{
    return keyspace->slots.guard != NULL;
}
