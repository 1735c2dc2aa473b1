/* keyspace_restore.c -- a keyspace from the rows of a snapshot: see keyspace_snapshot.h. */
#include "base/assert.h"
#include "kv/keyspace/keyspace_change.h"
#include "kv/keyspace/keyspace_fields.h"
#include "kv/keyspace/keyspace_internal.h"
#include "kv/keyspace/keyspace_snapshot.h"
#include "kv/types/container_types.h"
#include "kv/types/type_table.h"

struct keyspace *keyspace_restore(uint64_t hash_seed, const struct keyspace_meta *meta)
{
    struct keyspace *keyspace = keyspace_create(hash_seed);
    keyspace_set_clock(keyspace, meta->clock_ms);
    keyspace->access.begun_ms = meta->clock_ms;
    keyspace->state_hash = meta->state_hash;
    keyspace->snapshot.next_slot = meta->next_slot;
    keyspace->snapshot.unseen_slot = meta->next_slot;
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        keyspace->databases[i].slot = meta->slots[i];
    }
    return keyspace;
}

static enum result value_of_row(const struct state_row *row, struct value *out)
{
    if (row->value.size > LIMIT_BULK_BYTES) {
        return RESULT_CORRUPT;
    }
    if (row->type == STATE_ROW_INTEGER && row->value.size == sizeof(uint64_t)) {
        *out = value_of_integer((int64_t)bytes_read_u64(row->value.bytes));
        return RESULT_OK;
    }
    *out = value_of_bytes(row->value);
    /* A string that is raw by its size is stored as STATE_ROW_STRING. */
    if (row->type == STATE_ROW_RAW && out->encoding != VALUE_ENCODING_RAW) {
        out->encoding = VALUE_ENCODING_RAW;
        return RESULT_OK;
    }
    return row->type == STATE_ROW_STRING ? RESULT_OK : RESULT_CORRUPT;
}

/* The item that a row describes, or NULL when the row is damaged. */
static struct item *item_of_row(struct keyspace *keyspace, const struct state_row *row)
{
    bool is_volatile = row->expiry_ms != KEYSPACE_NEVER;
    enum value_type type = container_type_of_row(row->type);
    if (type != VALUE_TYPE_STRING && row->type == container_types[type].large_row) {
        return large_containers_restore_head(&keyspace->large, row);
    }
    if (type != VALUE_TYPE_STRING) {
        struct container *container = NULL;
        return keyspace_decode_container(keyspace, type, row->value, &container) == RESULT_OK
                   ? item_create_container(row->key, container_close(container), is_volatile)
                   : NULL;
    }
    struct value value;
    return value_of_row(row, &value) == RESULT_OK ? item_create(row->key, &value, is_volatile)
                                                  : NULL;
}

/* Whatever changes from now on has an index above those of all rows. */
static void note_index(struct keyspace *keyspace, uint64_t modified_index)
{
    if (modified_index >= keyspace->window.from_index) {
        keyspace->window.from_index = modified_index + 1;
        keyspace->snapshot.fresh_index = modified_index + 1;
        keyspace->window.applied_index = modified_index;
    }
}

/* Gives the stub of a large value an empty container, which is not counted as droppable yet. */
static void begin_parts(struct keyspace *keyspace, struct database *database,
                        const struct restored_value *value)
{
    struct item *item = value->item;
    struct container *container = container_create(item->type, database->dict.hash_seed);
    cold_uncount(database, item);
    (void)dropped_parts_begin_load(item_dropped_parts(item), container,
                                   &container_types[item->type], value->count);
    item_load_parts(item, container);
    keyspace->item_bytes += container_memory(container);
    database->memory.item_bytes += container_memory(container);
}

static enum result restore_part(struct keyspace *keyspace, const struct state_row *row)
{
    struct restored_value *value = large_containers_find_restored(&keyspace->large, row->slot);
    if (value == NULL) {
        return RESULT_CORRUPT;
    }
    struct item *item = value->item;
    struct database *database =
        &keyspace->databases[keyspace_database_of_slot(keyspace, value->database_slot)];
    if (item_is_stub(item)) {
        begin_parts(keyspace, database, value);
    }
    const struct container *container = item_container(item);
    const uint64_t bytes_before = container_memory(container);
    struct container_parts *parts = container_parts_of(container);
    const uint64_t hot_bytes = parts->cold.hot_bytes;
    const enum result result = container_parts_load(parts, row);
    if (result == RESULT_OK) {
        note_index(keyspace, row->modified_index);
    }
    if (result == RESULT_OK && parts->cold.hot_bytes > hot_bytes) {
        cold_note_restored_parts(keyspace, parts, parts->cold.hot_bytes - hot_bytes);
    }
    keyspace->item_bytes += container_memory(container) - bytes_before;
    database->memory.item_bytes += container_memory(container) - bytes_before;
    if (result != RESULT_OK) {
        return result;
    }
    if (parts->awaited == 0) {
        value->count = 0;
        keyspace_resize_data(keyspace, database, CONTAINER_EMPTY_DATA_BYTES,
                             container_data_bytes(container));
        keyspace_watch_fields(keyspace, database, item);
        large_containers_watch(&keyspace->large, database->slot, item_container(item));
        cold_count(keyspace, database, item);
        cold_note_restored(keyspace, database, item);
    }
    return RESULT_OK;
}

static enum result restore_removals(struct keyspace *keyspace, const struct state_row *row)
{
    if (keyspace->removals.changed_index != 0 || row->type != STATE_ROW_STRING) {
        return RESULT_CORRUPT;
    }
    keyspace->removals.changed_index = row->modified_index;
    note_index(keyspace, row->modified_index);
    return removals_decode(row->value, &keyspace->removals);
}

enum result keyspace_restore_row(struct keyspace *keyspace, const struct state_row *row)
{
    ASSERT(!keyspace->window.is_running);
    if (row->slot >= STATE_ROW_PARTS_SLOT_MIN) {
        return row->modified_index > ITEM_INDEX_MASK ? RESULT_CORRUPT : restore_part(keyspace, row);
    }
    uint32_t number = keyspace_database_of_slot(keyspace, row->slot);
    if (number == KEYSPACE_DATABASES || row->key.size > LIMIT_BULK_BYTES ||
        row->expiry_ms == KEYSPACE_KEEP_EXPIRY || row->modified_index > ITEM_INDEX_MASK) {
        return RESULT_CORRUPT;
    }
    if (number == KEYSPACE_LIBRARY && slice_equals(row->key, KEYSPACE_REMOVALS_ROW)) {
        return restore_removals(keyspace, row);
    }
    struct spot spot = keyspace_spot(keyspace, number, row->key);
    if (spot.link != NULL) {
        return RESULT_CORRUPT;
    }
    struct item *item = item_of_row(keyspace, row);
    if (item == NULL) {
        return RESULT_CORRUPT;
    }
    keyspace_attach(keyspace, &spot, item, row->expiry_ms);
    item->modified_index = row->modified_index & ITEM_INDEX_MASK;
    item->access = 0;
    item->is_stored = true;
    if (number == KEYSPACE_RETRIES) {
        keyspace_count_retry(keyspace, item);
    } else if (number == KEYSPACE_LIBRARY && slice_equals(row->key, STATE_ROW_DROPS_KEY)) {
        keyspace->retries.item_memory += item_memory(item);
    }
    cold_note_restored(keyspace, spot.database, item);
    note_index(keyspace, row->modified_index);
    return RESULT_OK;
}

enum result keyspace_restore_end(struct keyspace *keyspace)
{
    for (uint32_t i = 0; i < KEYSPACE_DATABASES; i++) {
        keyspace->databases[i].changed = changed_map_of(&keyspace->databases[i].dict);
    }
    const struct cold_figures figures = keyspace_cold_figures(keyspace);
    keyspace->cold.has_stubs = figures.cold_keys + figures.cold_parts > 0;
    return large_containers_restore_end(&keyspace->large);
}
