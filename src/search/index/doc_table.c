/* doc_table.c -- see doc_table.h. */
#include "search/index/doc_table.h"

#include "base/assert.h"
#include "base/hash.h"
#include "base/min_max.h"

enum { FREE_STEPS = 8, UNCOUNTED_RECORDS_MAX = 1024 };

void doc_set_insert(struct doc_set *set, uint32_t doc, struct search_memory *memory)
{
    set->words = search_fit(memory, set->words, &set->words_count, doc / 64 + 1, sizeof(uint64_t));
    doc_set_add(set, doc);
}

void doc_set_free(struct doc_set *set, struct search_memory *memory)
{
    search_free(memory, set->words, set->words_count * sizeof(uint64_t));
    *set = (struct doc_set){0};
}

void doc_table_init(struct doc_table *table, uint64_t seed, double usual_score)
{
    *table =
        (struct doc_table){.seed = seed,
                           .records = record_array_of(&table->memory, sizeof(struct doc_record)),
                           .buckets = record_array_of(&table->memory, sizeof(uint32_t)),
                           .heap = record_array_of(&table->memory, sizeof(struct doc_expiry)),
                           .heap_positions = record_array_of(&table->memory, sizeof(uint32_t)),
                           .scores = record_array_of(&table->memory, sizeof(double)),
                           .usual_score = usual_score};
}

static void free_key(struct doc_table *table, const struct doc_record *record)
{
    if (record->short_size == DOC_LONG_KEY) {
        search_free(&table->memory, record->long_key.bytes, record->long_key.size);
    }
}

/* Makes an array by number reach a document, by appending the usual value. */
static void reach(struct record_array *array, uint32_t doc, const void *usual,
                  struct search_work *work)
{
    while (array->count <= doc) {
        memcpy(record_array_push(array), usual, array->record_bytes);
        search_charge(work, 2);
    }
}

void doc_table_set_score(struct doc_table *table, uint32_t doc, double score,
                         struct search_work *work)
{
    if (score != doc_table_score(table, doc)) {
        reach(&table->scores, doc, &table->usual_score, work);
        *(double *)record_array_change(&table->scores, doc) = score;
    }
}

void doc_table_deinit(struct doc_table *table, struct search_work *work)
{
    struct search_memory *memory = &table->memory;
    for (uint32_t doc = 0; doc < table->records.count; doc++) {
        free_key(table, doc_table_at(table, doc));
        search_charge(work, FREE_STEPS);
    }
    for (uint32_t i = 0; i < HASH_SLOTS / DOC_TABLE_PAGE_SLOTS; i++) {
        if (table->slot_pages[i] != NULL) {
            search_free(memory, table->slot_pages[i],
                        DOC_TABLE_PAGE_SLOTS * sizeof(struct doc_counts));
        }
    }
    record_array_truncate(&table->records, 0, work);
    record_array_truncate(&table->buckets, 0, work);
    record_array_truncate(&table->heap, 0, work);
    record_array_truncate(&table->heap_positions, 0, work);
    record_array_truncate(&table->scores, 0, work);
    doc_set_free(&table->live, memory);
    doc_set_free(&table->unused, memory);
}

/* ---- Keys ---- */

static uint32_t highest_bit(uint32_t number)
{
    return (uint32_t)1 << (31 - __builtin_clz(number));
}

static uint32_t bucket_of(const struct doc_table *table, uint32_t hash)
{
    const uint32_t half = highest_bit(table->buckets.count);
    const uint32_t bucket = hash & (2 * half - 1);
    return bucket < table->buckets.count ? bucket : bucket - half;
}

static uint32_t first_in(const struct doc_table *table, uint32_t bucket)
{
    return *(const uint32_t *)record_array_at(&table->buckets, bucket);
}

static uint32_t hash_of(const struct doc_table *table, uint32_t doc)
{
    const struct doc_record *record = doc_table_at(table, doc);
    return record->short_size == DOC_LONG_KEY
               ? record->long_key.hash
               : (uint32_t)hash_bytes(table->seed, doc_table_key(table, doc));
}

static void link_doc(struct doc_table *table, uint32_t doc)
{
    uint32_t *bucket = record_array_change(&table->buckets, bucket_of(table, hash_of(table, doc)));
    doc_table_change(table, doc)->next = *bucket;
    *bucket = doc;
}

/* Links the keys of a detached chain where they belong among the current number of buckets. */
static void redistribute(struct doc_table *table, uint32_t doc)
{
    while (doc != DOC_NONE) {
        const uint32_t next = doc_table_at(table, doc)->next;
        link_doc(table, doc);
        doc = next;
    }
}

static void add_bucket(struct doc_table *table)
{
    const uint32_t added = table->buckets.count;
    *(uint32_t *)record_array_push(&table->buckets) = DOC_NONE;
    if (added > 0) {
        uint32_t *split = record_array_change(&table->buckets, added - highest_bit(added));
        const uint32_t chain = *split;
        *split = DOC_NONE;
        redistribute(table, chain);
    }
}

static void remove_bucket(struct doc_table *table, struct search_work *work)
{
    const uint32_t last = table->buckets.count - 1;
    const uint32_t chain = first_in(table, last);
    record_array_truncate(&table->buckets, last, work);
    redistribute(table, chain);
    search_charge(work, FREE_STEPS);
}

uint32_t doc_table_find(const struct doc_table *table, struct slice key)
{
    if (table->buckets.count == 0) {
        return DOC_NONE;
    }
    const uint32_t hash = (uint32_t)hash_bytes(table->seed, key);
    uint32_t doc = first_in(table, bucket_of(table, hash));
    while (doc != DOC_NONE && ((key.size > DOC_SHORT_KEY_BYTES && hash_of(table, doc) != hash) ||
                               !slice_equals(doc_table_key(table, doc), key))) {
        doc = doc_table_at(table, doc)->next;
    }
    return doc;
}

/* ---- Slots ---- */

static void add_to_counts(struct doc_counts *counts, const struct doc_record *record,
                          int32_t change)
{
    counts->live += record->state == DOC_LIVE ? (uint32_t)change : 0;
    counts->failed += record->state == DOC_FAILED ? (uint32_t)change : 0;
}

static void count_in_slot(struct doc_table *table, const struct doc_record *record, int32_t change)
{
    struct doc_counts **page = &table->slot_pages[record->slot / DOC_TABLE_PAGE_SLOTS];
    if (*page == NULL) {
        *page = search_alloc(&table->memory, DOC_TABLE_PAGE_SLOTS * sizeof(**page));
        memset(*page, 0, DOC_TABLE_PAGE_SLOTS * sizeof(**page));
    }
    *page = search_own(&table->memory, *page, DOC_TABLE_PAGE_SLOTS * sizeof(**page));
    add_to_counts(&(*page)[record->slot % DOC_TABLE_PAGE_SLOTS], record, change);
}

static void count_record(struct doc_table *table, const struct doc_record *record, int32_t change)
{
    add_to_counts(&table->counts, record, change);
    if (table->counts_slots) {
        count_in_slot(table, record, change);
    } else if (table->records.count > UNCOUNTED_RECORDS_MAX) {
        table->counts_slots = true;
        for (uint32_t doc = 0; doc < table->records.count; doc++) {
            count_in_slot(table, doc_table_at(table, doc), 1);
        }
    }
}

struct doc_counts doc_table_count(const struct doc_table *table, const struct slot_set *hidden)
{
    _Static_assert(DOC_TABLE_PAGE_SLOTS == 64, "a page belongs to one word of a slot set");
    struct doc_counts counts = table->counts;
    for (uint32_t doc = 0; hidden != NULL && !table->counts_slots && doc < table->records.count;
         doc++) {
        const struct doc_record *record = doc_table_at(table, doc);
        add_to_counts(&counts, record, slot_set_has(hidden, record->slot) ? -1 : 0);
    }
    for (uint32_t i = 0; hidden != NULL && i < HASH_SLOTS / DOC_TABLE_PAGE_SLOTS; i++) {
        const struct doc_counts *page = table->slot_pages[i];
        for (uint64_t bits = page == NULL ? 0 : hidden->words[i]; bits != 0; bits &= bits - 1) {
            counts.live -= page[__builtin_ctzll(bits)].live;
            counts.failed -= page[__builtin_ctzll(bits)].failed;
        }
    }
    return counts;
}

/* ---- Expiry, which no query reads ---- */

static struct doc_expiry *entry_at(const struct doc_table *table, uint32_t position)
{
    return record_array_in_place(&table->heap, position);
}

static uint32_t *heap_position_of(const struct doc_table *table, uint32_t doc)
{
    return record_array_in_place(&table->heap_positions, doc);
}

static void place(struct doc_table *table, uint32_t position, struct doc_expiry entry)
{
    *entry_at(table, position) = entry;
    *heap_position_of(table, entry.doc) = position;
}

/* Stores an entry in a vacant position of the heap, or above or below it as its time requires. */
static void sift(struct doc_table *table, uint32_t position, struct doc_expiry entry)
{
    while (position > 0 && entry_at(table, (position - 1) / 2)->time_ms > entry.time_ms) {
        place(table, position, *entry_at(table, (position - 1) / 2));
        position = (position - 1) / 2;
    }
    while (position < table->heap.count / 2) {
        uint32_t child = 2 * position + 1;
        child += child + 1 < table->heap.count &&
                 entry_at(table, child + 1)->time_ms < entry_at(table, child)->time_ms;
        if (entry_at(table, child)->time_ms >= entry.time_ms) {
            break;
        }
        place(table, position, *entry_at(table, child));
        position = child;
    }
    place(table, position, entry);
}

static void clear_expiry(struct doc_table *table, uint32_t doc)
{
    const uint32_t position =
        doc < table->heap_positions.count ? *heap_position_of(table, doc) : DOC_NONE;
    if (position == DOC_NONE) {
        return;
    }
    const struct doc_expiry last = *entry_at(table, table->heap.count - 1);
    *heap_position_of(table, doc) = DOC_NONE;
    record_array_truncate(&table->heap, table->heap.count - 1, &(struct search_work){0});
    if (position < table->heap.count) {
        sift(table, position, last);
    }
}

void doc_table_set_expiry(struct doc_table *table, uint32_t doc, int64_t time_ms,
                          struct search_work *work)
{
    if (time_ms == INT64_MAX) {
        clear_expiry(table, doc);
        return;
    }
    reach(&table->heap_positions, doc, &(uint32_t){DOC_NONE}, work);
    uint32_t position = *heap_position_of(table, doc);
    if (position == DOC_NONE) {
        position = table->heap.count;
        (void)record_array_push(&table->heap);
    }
    sift(table, position, (struct doc_expiry){time_ms, doc});
}

/* ---- Numbers ---- */

static uint32_t take_number(struct doc_table *table)
{
    const uint32_t doc = doc_set_next(&table->unused, table->first_unused);
    table->first_unused = doc;
    if (doc != DOC_NONE) {
        doc_set_remove(&table->unused, doc);
        return doc;
    }
    ASSERT(table->records.count < INT32_MAX);
    (void)record_array_push(&table->records);
    return table->records.count - 1;
}

uint32_t doc_table_add(struct doc_table *table, struct slice key, enum doc_state state)
{
    const uint32_t doc = take_number(table);
    struct doc_record *record = doc_table_change(table, doc);
    *record = (struct doc_record){.slot = hash_slot(key) & (HASH_SLOTS - 1), .state = state & 3};
    if (key.size > DOC_SHORT_KEY_BYTES) {
        record->short_size = DOC_LONG_KEY;
        record->long_key.bytes =
            memcpy(search_alloc(&table->memory, key.size), key.bytes, key.size);
        record->long_key.size = (uint32_t)key.size;
        record->long_key.hash = (uint32_t)hash_bytes(table->seed, key);
    } else if (key.size > 0) {
        record->short_size = (uint8_t)key.size;
        memcpy(record->short_key, key.bytes, key.size);
    }
    count_record(table, record, 1);
    if (state == DOC_LIVE) {
        doc_set_insert(&table->live, doc, &table->memory);
    }
    if (table->records.count > table->buckets.count) {
        add_bucket(table);
    }
    link_doc(table, doc);
    return doc;
}

void doc_table_remove(struct doc_table *table, uint32_t doc)
{
    struct doc_record *record = doc_table_change(table, doc);
    const uint32_t bucket = bucket_of(table, hash_of(table, doc));
    uint32_t previous = first_in(table, bucket);
    if (previous == doc) {
        *(uint32_t *)record_array_change(&table->buckets, bucket) = record->next;
    } else {
        while (doc_table_at(table, previous)->next != doc) {
            previous = doc_table_at(table, previous)->next;
        }
        doc_table_change(table, previous)->next = record->next;
    }
    clear_expiry(table, doc);
    count_record(table, record, -1);
    if (record->state == DOC_LIVE) {
        doc_set_remove(&table->live, doc);
    }
    free_key(table, record);
    *record = (struct doc_record){.state = DOC_REMOVED};
}

void doc_table_release(struct doc_table *table, uint32_t doc)
{
    doc_set_insert(&table->unused, doc, &table->memory);
    table->first_unused = min_u32(table->first_unused, doc);
}

/* Frees the end of a set that has no member from this number on, if that is more than half. */
static void trim_set(struct doc_set *set, uint32_t numbers, struct search_memory *memory)
{
    const uint32_t count = (numbers + 63) / 64;
    if (count < set->words_count / 2) {
        set->words = search_resize(memory, set->words, set->words_count * sizeof(uint64_t),
                                   count * sizeof(uint64_t));
        set->words_count = count;
    }
}

void doc_table_trim(struct doc_table *table, struct search_work *work)
{
    uint32_t numbers = table->records.count;
    while (numbers > 0 && doc_set_has(&table->unused, numbers - 1)) {
        doc_set_remove(&table->unused, --numbers);
        search_charge(work, 1);
    }
    record_array_truncate(&table->records, numbers, work);
    record_array_truncate(&table->heap_positions, min_u32(table->heap_positions.count, numbers),
                          work);
    record_array_truncate(&table->scores, min_u32(table->scores.count, numbers), work);
    while (table->buckets.count > numbers) {
        remove_bucket(table, work);
    }
    trim_set(&table->live, numbers, &table->memory);
    trim_set(&table->unused, numbers, &table->memory);
}
