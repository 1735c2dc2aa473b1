/* dense_table.c -- entries in a dense order with a hash index: see dense_table.h. */
#include "kv/types/dense_table.h"

#include "base/assert.h"
#include "base/cell.h"
#include "base/hash.h"
#include "base/mem.h"
#include "kv/dense_parts.h"

/* Freeing a segment of the index takes as long as freeing so many entries. */
enum { ENTRIES_PER_SEGMENT = 16, COPY_AHEAD = 8 };

void dense_table_init(struct dense_table *table, uint64_t hash_seed,
                      const struct full_container *owner)
{
    ASSERT((const void *)(owner + 1) == (const void *)table);
    *table = (struct dense_table){.hash_seed = hash_seed};
}

/* A pointer to it would cost every hash and set eight bytes. */
static struct full_container *owner_of(const struct dense_table *table)
{
    return (struct full_container *)((uintptr_t)table - sizeof(struct full_container));
}

static uint32_t hash_of(const struct dense_table *table, struct slice member)
{
    return (uint32_t)(hash_bytes(table->hash_seed, member) >> 32);
}

static struct dense_entry **place_of(const struct dense_table *table, uint32_t position)
{
    return paged_array_at(&table->entries, position, sizeof(struct dense_entry *));
}

/* Makes room for so many entries, or gives back what is much more. */
static void fit_entries(struct dense_table *table, uint32_t count)
{
    table->bytes -= table->entries.capacity * sizeof(struct dense_entry *);
    paged_array_fit(&table->entries, count, sizeof(struct dense_entry *));
    table->bytes += table->entries.capacity * sizeof(struct dense_entry *);
}

static bool is_member(const struct dense_entry *entry, uint32_t hash, struct slice member)
{
    return entry->hash == hash && slice_equals(dense_entry_member(entry), member);
}

static uint32_t find(const struct dense_table *table, uint32_t hash, struct slice member)
{
    if (dense_index_holds_some(&table->index)) {
        struct dense_probe probe = dense_index_probe(&table->index, hash);
        uint32_t position = 0;
        while (dense_probe_next(&probe, &position)) {
            if (is_member(dense_table_at(table, position), hash, member)) {
                return position;
            }
        }
        return DENSE_TABLE_NOWHERE;
    }
    for (uint32_t i = 0; i < table->count; i++) {
        if (is_member(dense_table_at(table, i), hash, member)) {
            return i;
        }
    }
    return DENSE_TABLE_NOWHERE;
}

uint32_t dense_table_find(const struct dense_table *table, struct slice member)
{
    return table->count == 0 ? DENSE_TABLE_NOWHERE : find(table, hash_of(table, member), member);
}

uint32_t dense_table_position(const struct dense_table *table, const struct dense_entry *entry)
{
    uint32_t position = 0;
    if (dense_index_holds_some(&table->index)) {
        struct dense_probe probe = dense_index_probe(&table->index, entry->hash);
        while (dense_probe_next(&probe, &position) && dense_table_at(table, position) != entry) {
        }
    } else {
        while (position < table->count && dense_table_at(table, position) != entry) {
            position++;
        }
    }
    ASSERT(position < table->count && dense_table_at(table, position) == entry);
    return position;
}

static void prefetch_slot(const struct dense_table *table, uint32_t hash)
{
    struct dense_probe probe = dense_index_probe(&table->index, hash);
    mem_prefetch(&probe.slots[probe.at]);
}

uint32_t dense_table_prefetch_slot(const struct dense_table *table, struct slice member)
{
    uint32_t hash = hash_of(table, member);
    prefetch_slot(table, hash);
    return hash;
}

/* The place in the order of the first entry with this hash, or NULL. */
static struct dense_entry **find_place(const struct dense_table *table, uint32_t hash)
{
    struct dense_probe probe = dense_index_probe(&table->index, hash);
    uint32_t position = 0;
    return dense_probe_next(&probe, &position) ? place_of(table, position) : NULL;
}

void dense_table_prefetch_place(const struct dense_table *table, uint32_t hash)
{
    mem_prefetch(find_place(table, hash));
}

void dense_table_prefetch_entry(const struct dense_table *table, uint32_t hash)
{
    struct dense_entry **place = find_place(table, hash);
    if (place != NULL) {
        mem_prefetch(*place);
    }
}

void dense_table_prefetch_copy(const struct dense_table *table, const struct dense_table *from,
                               uint32_t position)
{
    if (position + 2 * COPY_AHEAD < from->count) {
        mem_prefetch(dense_table_at(from, position + 2 * COPY_AHEAD));
    }
    if (position + COPY_AHEAD < from->count && dense_index_holds_some(&table->index)) {
        struct dense_entry *entry = dense_table_at(from, position + COPY_AHEAD);
        (void)dense_table_prefetch_slot(table, dense_entry_member(entry));
    }
}

void dense_table_prefetch_removal(const struct dense_table *table,
                                  const struct dense_entry *const *entries, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        mem_prefetch(entries[i]);
        mem_prefetch(dense_table_at(table, table->count - 1 - i));
    }
    if (!dense_index_holds_some(&table->index)) {
        return;
    }
    for (uint32_t i = 0; i < count; i++) {
        prefetch_slot(table, entries[i]->hash);
        prefetch_slot(table, dense_table_at(table, table->count - 1 - i)->hash);
    }
    for (uint32_t i = 0; i < count; i++) {
        dense_table_prefetch_place(table, entries[i]->hash);
    }
}

/* The value is the end of an entry. */
static size_t entry_size(const struct dense_entry *entry)
{
    struct slice value = dense_entry_value(entry);
    return (size_t)(value.bytes - (const uint8_t *)entry) + value.size;
}

static uint8_t short_size(size_t size)
{
    return size < DENSE_ENTRY_LONG_BYTES ? (uint8_t)size : DENSE_ENTRY_LONG_BYTES;
}

static struct dense_entry *entry_create(struct dense_table *table, uint32_t hash,
                                        struct slice member, struct slice value)
{
    ASSERT(member.size <= UINT32_MAX);
    ASSERT(value.size <= UINT32_MAX);
    const struct dense_entry header = {hash, short_size(member.size), short_size(value.size)};
    const struct dense_sizes sizes = {(uint32_t)member.size, (uint32_t)value.size};
    size_t text_at = dense_entry_is_long(&header) ? sizeof(sizes) : 0;
    size_t size = offsetof(struct dense_entry, bytes) + text_at + member.size + value.size;
    struct dense_entry *entry = cell_alloc(cell_size(size));
    *entry = header;
    if (text_at > 0) {
        memcpy(entry->bytes, &sizes, sizeof(sizes));
    }
    if (member.size > 0) {
        memcpy(entry->bytes + text_at, member.bytes, member.size);
    }
    if (value.size > 0) {
        memcpy(entry->bytes + text_at + member.size, value.bytes, value.size);
    }
    table->bytes += cell_size(size);
    owner_of(table)->text_bytes += member.size + value.size;
    return entry;
}

static void entry_free(struct dense_table *table, struct dense_entry *entry)
{
    size_t size = entry_size(entry);
    table->bytes -= cell_size(size);
    owner_of(table)->text_bytes -= dense_entry_member(entry).size + dense_entry_value(entry).size;
    cell_free(entry, size);
}

struct dense_entry *dense_table_add(struct dense_table *table, struct slice member,
                                    struct slice value)
{
    ASSERT(table->count < DENSE_TABLE_NOWHERE - 1);
    uint32_t position = table->count;
    dense_parts_touch(owner_of(table), position);
    fit_entries(table, position + 1);
    struct dense_entry *entry = entry_create(table, hash_of(table, member), member, value);
    *place_of(table, position) = entry;
    table->count++;
    if (dense_index_holds_some(&table->index)) {
        dense_index_add(&table->index, entry->hash, position, &table->bytes);
    } else if (table->count > DENSE_TABLE_PLAIN_MAX) {
        for (uint32_t i = 0; i < table->count; i++) {
            dense_index_add(&table->index, dense_table_at(table, i)->hash, i, &table->bytes);
        }
    }
    return entry;
}

struct dense_entry *dense_table_set_value(struct dense_table *table, uint32_t position,
                                          struct slice value)
{
    ASSERT(position < table->count);
    dense_parts_touch(owner_of(table), position);
    struct dense_entry *entry = dense_table_at(table, position);
    struct slice old = dense_entry_value(entry);
    if (old.size == value.size) {
        if (value.size > 0) {
            memcpy(entry->bytes + (old.bytes - entry->bytes), value.bytes, value.size);
        }
        return entry;
    }
    struct dense_entry *other = entry_create(table, entry->hash, dense_entry_member(entry), value);
    *place_of(table, position) = other;
    entry_free(table, entry);
    return other;
}

/* Takes the entry at a position out of the index. Its place and the last one are about to change.
 */
static struct dense_entry *begin_removal(struct dense_table *table, uint32_t position)
{
    ASSERT(position < table->count);
    struct dense_entry *entry = dense_table_at(table, position);
    dense_parts_touch(owner_of(table), position);
    dense_parts_touch(owner_of(table), table->count - 1);
    if (dense_index_holds_some(&table->index)) {
        dense_index_remove(&table->index, entry->hash, position, &table->bytes);
    }
    return entry;
}

static void move(struct dense_table *table, uint32_t from, uint32_t to)
{
    struct dense_entry *entry = dense_table_at(table, from);
    if (dense_index_holds_some(&table->index)) {
        dense_index_move(&table->index, entry->hash, from, to);
    }
    *place_of(table, to) = entry;
}

/* Frees the entry; the last place is free, too. */
static void end_removal(struct dense_table *table, struct dense_entry *entry)
{
    table->count--;
    entry_free(table, entry);
    if (dense_index_holds_some(&table->index) && table->count * 2 < DENSE_TABLE_PLAIN_MAX) {
        (void)dense_index_free_some(&table->index, UINT32_MAX, &table->bytes);
    }
    fit_entries(table, table->count);
}

void dense_table_remove(struct dense_table *table, uint32_t position)
{
    struct dense_entry *entry = begin_removal(table, position);
    if (position != table->count - 1) {
        move(table, table->count - 1, position);
    }
    end_removal(table, entry);
}

void dense_table_remove_in_order(struct dense_table *table, uint32_t position)
{
    for (uint32_t i = position + 1; i < table->count; i++) {
        dense_parts_touch(owner_of(table), i);
    }
    struct dense_entry *entry = begin_removal(table, position);
    for (uint32_t i = position + 1; i < table->count; i++) {
        move(table, i, i - 1);
    }
    end_removal(table, entry);
}

static void compact_position(struct dense_table *table, uint32_t position, dense_entry_mover *mover,
                             void *context)
{
    if (position % PAGED_ARRAY_PAGE_ITEMS == 0) {
        paged_array_compact(&table->entries, position, sizeof(struct dense_entry *));
    }
    if (table->count - position > COPY_AHEAD) {
        mem_prefetch(dense_table_at(table, position + COPY_AHEAD));
    }
    struct dense_entry *old = dense_table_at(table, position);
    struct dense_entry *entry = cell_compact(old, cell_size(entry_size(old)));
    if (entry != old) {
        *place_of(table, position) = entry;
        if (mover != NULL) {
            mover(context, old, entry);
        }
    }
}

uint64_t dense_table_compact(struct dense_table *table, uint64_t cursor, uint32_t *budget,
                             dense_entry_mover *mover, void *context)
{
    /* The cursor is a position, or this plus a place of the index. */
    const uint64_t index_cursor = DENSE_TABLE_CURSOR_END / 2;
    do {
        if (cursor < table->count) {
            compact_position(table, (uint32_t)cursor++, mover, context);
        } else {
            uint32_t place = cursor < index_cursor ? 0 : (uint32_t)cursor;
            place = dense_index_compact(&table->index, place);
            cursor = place == 0 ? 0 : index_cursor + place;
        }
        *budget -= *budget > 0;
    } while (cursor != 0 && *budget > 0);
    return cursor;
}

bool dense_table_free_some(struct dense_table *table, uint32_t entries_max)
{
    if (!dense_index_free_some(&table->index, entries_max / ENTRIES_PER_SEGMENT + 1,
                               &table->bytes)) {
        return false;
    }
    for (; table->count > 0; table->count--) {
        if (entries_max-- == 0) {
            fit_entries(table, table->count);
            return false;
        }
        entry_free(table, dense_table_at(table, table->count - 1));
    }
    table->bytes -= table->entries.capacity * sizeof(struct dense_entry *);
    paged_array_free(&table->entries, sizeof(struct dense_entry *));
    return true;
}
