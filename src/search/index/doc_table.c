/* doc_table.c -- see doc_table.h. */
#include "search/index/doc_table.h"

#include "base/assert.h"
#include "base/hash.h"
#include "base/min_max.h"

enum { FREE_STEPS = 8 };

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

void *doc_array_trim(struct search_memory *memory, void *items, uint32_t *capacity, uint32_t count,
                     size_t item_bytes)
{
    if (count >= *capacity / 2) {
        return items;
    }
    const size_t size = *capacity * item_bytes;
    *capacity = count;
    return search_resize(memory, items, size, count * item_bytes);
}

void doc_table_deinit(struct doc_table *table, struct search_work *work)
{
    struct search_memory *memory = &table->memory;
    for (uint32_t doc = 0; doc < table->numbers; doc++) {
        search_free(memory, table->records[doc].key, table->records[doc].key_size);
        search_charge(work, FREE_STEPS);
    }
    for (uint32_t i = 0; i < HASH_SLOTS / DOC_TABLE_PAGE_SLOTS; i++) {
        if (table->slot_pages[i] != NULL) {
            search_free(memory, table->slot_pages[i],
                        DOC_TABLE_PAGE_SLOTS * sizeof(struct doc_counts));
        }
    }
    search_free(memory, table->records, table->records_capacity * sizeof(*table->records));
    search_free(memory, table->buckets, table->buckets_capacity * sizeof(*table->buckets));
    search_free(memory, table->heap, table->heap_capacity * sizeof(*table->heap));
    doc_set_free(&table->live, memory);
    doc_set_free(&table->unused, memory);
}

/* ---- Keys ---- */

static uint32_t highest_bit(uint32_t number)
{
    return (uint32_t)1 << (31 - __builtin_clz(number));
}

static uint32_t *bucket_of(const struct doc_table *table, uint32_t hash)
{
    const uint32_t half = highest_bit(table->buckets_count);
    const uint32_t bucket = hash & (2 * half - 1);
    return &table->buckets[bucket < table->buckets_count ? bucket : bucket - half];
}

static void link_doc(struct doc_table *table, uint32_t doc)
{
    uint32_t *bucket = bucket_of(table, table->records[doc].hash);
    table->records[doc].next = *bucket;
    *bucket = doc;
}

/* Empties a bucket, and links its keys where they belong among the current number of buckets. */
static void redistribute(struct doc_table *table, uint32_t bucket)
{
    uint32_t doc = table->buckets[bucket];
    table->buckets[bucket] = DOC_NONE;
    while (doc != DOC_NONE) {
        const uint32_t next = table->records[doc].next;
        link_doc(table, doc);
        doc = next;
    }
}

static void add_bucket(struct doc_table *table)
{
    const uint32_t added = table->buckets_count++;
    table->buckets = search_fit(&table->memory, table->buckets, &table->buckets_capacity,
                                table->buckets_count, sizeof(*table->buckets));
    table->buckets[added] = DOC_NONE;
    if (added > 0) {
        redistribute(table, added - highest_bit(added));
    }
}

uint32_t doc_table_find(const struct doc_table *table, struct slice key)
{
    if (table->buckets_count == 0) {
        return DOC_NONE;
    }
    const uint32_t hash = (uint32_t)hash_bytes(table->seed, key);
    uint32_t doc = *bucket_of(table, hash);
    while (doc != DOC_NONE &&
           (table->records[doc].hash != hash || !slice_equals(doc_table_key(table, doc), key))) {
        doc = table->records[doc].next;
    }
    return doc;
}

/* ---- Slots ---- */

static void count_record(struct doc_table *table, const struct doc_record *record, int32_t change)
{
    struct doc_counts **page = &table->slot_pages[record->slot / DOC_TABLE_PAGE_SLOTS];
    if (*page == NULL) {
        *page = search_alloc(&table->memory, DOC_TABLE_PAGE_SLOTS * sizeof(**page));
        memset(*page, 0, DOC_TABLE_PAGE_SLOTS * sizeof(**page));
    }
    struct doc_counts *of_slot = &(*page)[record->slot % DOC_TABLE_PAGE_SLOTS];
    if (record->state == DOC_LIVE) {
        table->counts.live += (uint32_t)change;
        of_slot->live += (uint32_t)change;
    } else if (record->state == DOC_FAILED) {
        table->counts.failed += (uint32_t)change;
        of_slot->failed += (uint32_t)change;
    }
}

struct doc_counts doc_table_count(const struct doc_table *table, const struct slot_set *hidden)
{
    _Static_assert(DOC_TABLE_PAGE_SLOTS == 64, "a page belongs to one word of a slot set");
    struct doc_counts counts = table->counts;
    for (uint32_t i = 0; hidden != NULL && i < HASH_SLOTS / DOC_TABLE_PAGE_SLOTS; i++) {
        const struct doc_counts *page = table->slot_pages[i];
        for (uint64_t bits = page == NULL ? 0 : hidden->words[i]; bits != 0; bits &= bits - 1) {
            counts.live -= page[__builtin_ctzll(bits)].live;
            counts.failed -= page[__builtin_ctzll(bits)].failed;
        }
    }
    return counts;
}

/* ---- Expiry ---- */

static void place(struct doc_table *table, uint32_t position, struct doc_expiry entry)
{
    table->heap[position] = entry;
    table->records[entry.doc].heap_position = position;
}

/* Stores an entry in a vacant position of the heap, or above or below it as its time requires. */
static void sift(struct doc_table *table, uint32_t position, struct doc_expiry entry)
{
    const struct doc_expiry *heap = table->heap;
    while (position > 0 && heap[(position - 1) / 2].time_ms > entry.time_ms) {
        place(table, position, heap[(position - 1) / 2]);
        position = (position - 1) / 2;
    }
    while (position < table->heap_count / 2) {
        uint32_t child = 2 * position + 1;
        child += child + 1 < table->heap_count && heap[child + 1].time_ms < heap[child].time_ms;
        if (heap[child].time_ms >= entry.time_ms) {
            break;
        }
        place(table, position, heap[child]);
        position = child;
    }
    place(table, position, entry);
}

void doc_table_set_expiry(struct doc_table *table, uint32_t doc, int64_t time_ms)
{
    uint32_t position = table->records[doc].heap_position;
    if (time_ms != INT64_MAX) {
        if (position == DOC_NONE) {
            position = table->heap_count++;
            table->heap = search_fit(&table->memory, table->heap, &table->heap_capacity,
                                     table->heap_count, sizeof(*table->heap));
        }
        sift(table, position, (struct doc_expiry){time_ms, doc});
    } else if (position != DOC_NONE) {
        table->records[doc].heap_position = DOC_NONE;
        if (position < --table->heap_count) {
            sift(table, position, table->heap[table->heap_count]);
        }
    }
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
    ASSERT(table->numbers < INT32_MAX);
    table->records = search_fit(&table->memory, table->records, &table->records_capacity,
                                table->numbers + 1, sizeof(*table->records));
    return table->numbers++;
}

uint32_t doc_table_add(struct doc_table *table, struct slice key, enum doc_state state)
{
    const uint32_t doc = take_number(table);
    struct doc_record *record = &table->records[doc];
    *record = (struct doc_record){.key = search_alloc(&table->memory, key.size),
                                  .key_size = (uint32_t)key.size,
                                  .hash = (uint32_t)hash_bytes(table->seed, key),
                                  .heap_position = DOC_NONE,
                                  .slot = (uint16_t)hash_slot(key),
                                  .state = (uint8_t)state};
    if (key.size > 0) {
        memcpy(record->key, key.bytes, key.size);
    }
    count_record(table, record, 1);
    if (state == DOC_LIVE) {
        doc_set_insert(&table->live, doc, &table->memory);
    }
    if (table->numbers > table->buckets_count) {
        add_bucket(table);
    }
    link_doc(table, doc);
    return doc;
}

void doc_table_remove(struct doc_table *table, uint32_t doc)
{
    struct doc_record *record = &table->records[doc];
    uint32_t *link = bucket_of(table, record->hash);
    while (*link != doc) {
        link = &table->records[*link].next;
    }
    *link = record->next;
    doc_table_set_expiry(table, doc, INT64_MAX);
    count_record(table, record, -1);
    if (record->state == DOC_LIVE) {
        doc_set_remove(&table->live, doc);
    }
    search_free(&table->memory, record->key, record->key_size);
    *record = (struct doc_record){0};
}

void doc_table_release(struct doc_table *table, uint32_t doc)
{
    doc_set_insert(&table->unused, doc, &table->memory);
    table->first_unused = min_u32(table->first_unused, doc);
}

void doc_table_trim(struct doc_table *table, struct search_work *work)
{
    struct search_memory *memory = &table->memory;
    while (table->numbers > 0 && doc_set_has(&table->unused, table->numbers - 1)) {
        doc_set_remove(&table->unused, --table->numbers);
        search_charge(work, 1);
    }
    while (table->buckets_count > max_u32(table->numbers, 1)) {
        redistribute(table, --table->buckets_count);
        search_charge(work, FREE_STEPS);
    }
    table->records = doc_array_trim(memory, table->records, &table->records_capacity,
                                    table->numbers, sizeof(*table->records));
    table->buckets = doc_array_trim(memory, table->buckets, &table->buckets_capacity,
                                    table->buckets_count, sizeof(*table->buckets));
    table->heap = doc_array_trim(memory, table->heap, &table->heap_capacity, table->heap_count,
                                 sizeof(*table->heap));
    const uint32_t words = (table->numbers + 63) / 64;
    table->live.words = doc_array_trim(memory, table->live.words, &table->live.words_count, words,
                                       sizeof(uint64_t));
    table->unused.words = doc_array_trim(memory, table->unused.words, &table->unused.words_count,
                                         words, sizeof(uint64_t));
}
