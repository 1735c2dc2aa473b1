/* keyspace_restore.c -- a keyspace from the rows of a snapshot: see keyspace_snapshot.h. */
#include "base/assert.h"
#include "base/mem.h"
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

/* The container that a row describes, or NULL when the row is damaged. */
static struct container *container_of_row(struct keyspace *keyspace, enum value_type type,
                                          const struct state_row *row)
{
    struct container *container = NULL;
    uint64_t hash_seed = keyspace->databases[0].dict.hash_seed;
    if (row->type == container_types[type].large_row) {
        return large_containers_restore_head(&keyspace->large, hash_seed, row);
    }
    enum result result = container_decode(type, hash_seed, row->value, &container);
    return result == RESULT_OK ? container_close(container) : NULL;
}

/* The item that a row describes, or NULL when the row is damaged. */
static struct item *item_of_row(struct keyspace *keyspace, const struct state_row *row)
{
    bool is_volatile = row->expiry_ms != KEYSPACE_NEVER;
    enum value_type type = container_type_of_row(row->type);
    if (type != VALUE_TYPE_STRING) {
        struct container *container = container_of_row(keyspace, type, row);
        return container == NULL ? NULL : item_create_container(row->key, container, is_volatile);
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

static enum result restore_part(struct keyspace *keyspace, const struct state_row *row)
{
    struct restored_part part = {0};
    enum result result = large_containers_restore_part(&keyspace->large, row, &part);
    keyspace->item_bytes += part.memory_bytes;
    if (result == RESULT_OK) {
        keyspace->databases[keyspace_database_of_slot(keyspace, part.database_slot)]
            .memory.item_bytes += part.memory_bytes;
        note_index(keyspace, row->modified_index);
    }
    return result;
}

/* Whether its fields expire is not known before they are there. */
static void note_awaited(struct keyspace *keyspace, struct database *database, struct item *item)
{
    keyspace->awaited_hashes = mem_grow(keyspace->awaited_hashes, keyspace->awaited_count,
                                        &keyspace->awaited_capacity, sizeof(struct awaited_hash));
    keyspace->awaited_hashes[keyspace->awaited_count++] = (struct awaited_hash){database, item};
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
    if (row->type == STATE_ROW_LARGE_HASH) {
        note_awaited(keyspace, spot.database, item);
    }
    cold_note_restored(keyspace, spot.database, item);
    note_index(keyspace, row->modified_index);
    return RESULT_OK;
}

/* Large containers were empty when their keys were attached. */
static void count_restored_parts(struct keyspace *keyspace)
{
    for (uint32_t i = 0; i < keyspace->large.restored_count; i++) {
        const struct container_parts *parts = keyspace->large.restored[i];
        uint32_t number = keyspace_database_of_slot(keyspace, parts->database_slot);
        keyspace_resize_data(keyspace, &keyspace->databases[number], CONTAINER_EMPTY_DATA_BYTES,
                             container_data_bytes(&parts->container->head));
    }
}

enum result keyspace_restore_end(struct keyspace *keyspace)
{
    count_restored_parts(keyspace);
    enum result result = large_containers_restore_end(&keyspace->large);
    for (uint32_t i = 0; result == RESULT_OK && i < keyspace->awaited_count; i++) {
        const struct awaited_hash *awaited = &keyspace->awaited_hashes[i];
        keyspace_watch_fields(keyspace, awaited->database, awaited->item);
    }
    for (uint32_t i = 0; i < KEYSPACE_DATABASES; i++) {
        keyspace->databases[i].changed = changed_map_of(&keyspace->databases[i].dict);
    }
    mem_free(keyspace->awaited_hashes);
    keyspace->awaited_hashes = NULL;
    keyspace->awaited_count = 0;
    keyspace->awaited_capacity = 0;
    return result;
}
