/* keyspace_change.c -- changing the container that a key holds: see keyspace_change.h; and copying
 * a key with what it holds.
 */
#include "kv/keyspace/keyspace_change.h"

#include "base/assert.h"
#include "base/level.h"
#include "base/min_max.h"
#include "kv/keyspace/keyspace_fields.h"
#include "kv/keyspace/keyspace_internal.h"

/* About the most by which a container grows when it leaves its pack. */
enum { UNPACKED_BYTES_MAX = 48 * 1024 };

/* Makes the item's container a full one without noted changes. */
static struct container *open_container(struct keyspace *keyspace, struct item *item)
{
    struct container *container =
        container_open(item_container(item), keyspace->databases[0].dict.hash_seed);
    item_set_container(item, container);
    container_as_full(container)->changes = 0;
    container_as_full(container)->digest = 0;
    container_as_full(container)->outgrew_pack = false;
    container_as_full(container)->erases = keyspace_level(keyspace) >= LEVEL_ERASURE;
    container_as_full(container)->is_frugal = keyspace->spare_bytes < UNPACKED_BYTES_MAX;
    return container;
}

struct container *keyspace_change_begin(struct keyspace_change *change, struct keyspace *keyspace,
                                        uint32_t database, struct slice key, enum value_type type)
{
    struct spot spot = keyspace_spot(keyspace, database, key);
    struct item *item = NULL;
    if (spot.link != NULL) {
        cold_begin_change(keyspace, &spot);
    }
    size_t images_before = buf_size(&keyspace->window.images);
    if (spot.link == NULL) {
        struct container *container = keyspace_create_container(keyspace, type);
        item = item_create_container(key, container, false);
        keyspace_attach(keyspace, &spot, item, KEYSPACE_NEVER);
        keyspace_stamp(keyspace, spot.number, item);
    } else {
        keyspace_preserve(keyspace, &spot);
        item = *spot.link;
    }
    ASSERT(item->type == type);
    bool is_logged = keyspace->section != NULL && journal_begin_change(keyspace, &spot, item);
    uint64_t bytes_before = item_memory(item);
    cold_uncount(spot.database, item);
    struct container *container = open_container(keyspace, item);
    *change = (struct keyspace_change){.keyspace = keyspace,
                                       .database = database,
                                       .key = key,
                                       .item = item,
                                       .bytes_before = bytes_before,
                                       .data_bytes_before = container_data_bytes(container),
                                       .images_before = images_before};
    if (is_logged) {
        journal_listen(change);
    } else if (keyspace->recorder != NULL) {
        container_listen(container, database, key, keyspace->recorder->on_element,
                         keyspace->recorder->context);
    }
    return container;
}

bool keyspace_change_end(struct keyspace_change *change)
{
    struct keyspace *keyspace = change->keyspace;
    struct container *container = item_container(change->item);
    const struct full_container *full = container_as_full(container);
    bool is_removed = full->count == 0 || change->is_emptied;
    const bool has_changed = full->changes > 0;
    const bool was_saved =
        has_changed && !keyspace_is_fresh(keyspace, change->database, change->item);
    keyspace_resize_data(keyspace, &keyspace->databases[change->database],
                         change->data_bytes_before, container_data_bytes(container));
    if (container_types[container->type].parts->encode_part != NULL) {
        /* Removed blocks may have been cold. A stream reports its trims itself. */
        keyspace_release_parts(
            keyspace, minus_u64(change->data_bytes_before, container_data_bytes(container)));
    }
    keyspace->steps += full->changes * container_change_steps(container->type);
    keyspace->unpacked_bytes +=
        full->outgrew_pack ? change->data_bytes_before - CONTAINER_EMPTY_DATA_BYTES : 0;
    container_listen(NULL, 0, slice_of(NULL, 0), NULL, NULL);
    if (keyspace->section != NULL) {
        journal_end_change(keyspace);
    }
    if (has_changed) {
        struct value value = {
            .type = container->type, .encoding = container->encoding, .container = container};
        struct mutation mutation = {.kind = MUTATION_ELEMENTS,
                                    .database = change->database,
                                    .key = change->key,
                                    .number = (int64_t)full->digest,
                                    .value = is_removed ? NULL : &value,
                                    .is_quiet = change->is_quiet};
        keyspace_note(keyspace, &mutation);
        keyspace->stats.mutations += full->changes - 1;
        if (change->is_unwatched) {
            container_types[container->type].set_unwatched_index(container,
                                                                 keyspace->window.applied_index);
        } else {
            keyspace_stamp(keyspace, change->database, change->item);
            large_containers_unwatch(container_as_full(container));
        }
    } else if (buf_size(&keyspace->window.images) > change->images_before) {
        /* The snapshot's walk will come by and encode it, unless it has ended in a pause. */
        buf_truncate(&keyspace->window.images, change->images_before);
    }
    keyspace_watch_fields(keyspace, &keyspace->databases[change->database], change->item);
    if (!is_removed) {
        container = container_close(container);
        item_set_container(change->item, container);
    }
    uint64_t bytes = item_memory(change->item);
    uint64_t grown = bytes > change->bytes_before ? bytes - change->bytes_before : 0;
    keyspace->item_bytes += bytes - change->bytes_before;
    keyspace->databases[change->database].memory.item_bytes += bytes - change->bytes_before;
    keyspace->spare_bytes -= grown < keyspace->spare_bytes ? grown : keyspace->spare_bytes;
    if (!is_removed) {
        /* Only a changed key gets a new row, and new parts need a row that refers to them. */
        if (has_changed) {
            large_containers_watch(&keyspace->large, keyspace->databases[change->database].slot,
                                   container);
        }
        cold_count(keyspace, &keyspace->databases[change->database], change->item);
        (was_saved ? cold_note_changed : cold_note_unsaved)(keyspace, change->item, grown);
        return true;
    }
    struct spot spot = keyspace_spot(keyspace, change->database, change->key);
    keyspace_discard(keyspace, &spot);
    return false;
}

void keyspace_set_container(struct keyspace *keyspace, uint32_t database, struct slice key,
                            struct container *container, int64_t expiry_ms)
{
    ASSERT(container_count(container) > 0);
    struct spot spot = keyspace_spot(keyspace, database, key);
    if (expiry_ms == KEYSPACE_KEEP_EXPIRY) {
        expiry_ms = spot.link == NULL ? KEYSPACE_NEVER : keyspace_item_expiry(*spot.link);
    }
    struct value value = {
        .type = container->type, .encoding = container->encoding, .container = container};
    struct mutation mutation = {.kind = MUTATION_SET_CONTAINER,
                                .database = database,
                                .key = key,
                                .number = (int64_t)container_as_full(container)->digest,
                                .expiry_ms = expiry_ms,
                                .value = &value};
    keyspace_note(keyspace, &mutation);
    keyspace_preserve(keyspace, &spot);
    container = container_close(container);
    struct item *item = item_create_container(key, container, expiry_ms != KEYSPACE_NEVER);
    keyspace_put(keyspace, &spot, item, expiry_ms);
    cold_uncount(spot.database, item);
    large_containers_watch(&keyspace->large, spot.database->slot, container);
    cold_count(keyspace, spot.database, item);
}

void keyspace_copy(struct keyspace *keyspace, uint32_t from_database, struct slice from,
                   uint32_t to_database, struct slice to)
{
    struct spot source = keyspace_spot(keyspace, from_database, from);
    ASSERT(source.link != NULL);
    struct value value = keyspace_item_value(keyspace, *source.link);
    int64_t expiry_ms = keyspace_item_expiry(*source.link);
    if (value.type == VALUE_TYPE_STRING) {
        keyspace_set(keyspace, to_database, to, &value, expiry_ms);
    } else {
        struct container *copy = container_copy(value.container, source.database->dict.hash_seed);
        keyspace_set_container(keyspace, to_database, to, copy, expiry_ms);
    }
}

void keyspace_set_spare_bytes(struct keyspace *keyspace, uint64_t bytes)
{
    keyspace->spare_bytes = bytes;
}

uint64_t keyspace_unpacked_bytes(const struct keyspace *keyspace)
{
    return keyspace->unpacked_bytes;
}

struct container *keyspace_create_container(const struct keyspace *keyspace, enum value_type type)
{
    struct container *container = container_create(type, keyspace->databases[0].dict.hash_seed);
    container_as_full(container)->is_frugal = keyspace->budgets.data_bytes_max != 0;
    return container;
}

enum result keyspace_decode_container(const struct keyspace *keyspace, enum value_type type,
                                      struct slice bytes, struct container **out)
{
    return container_decode(type, keyspace->databases[0].dict.hash_seed, bytes, out);
}

const struct container *keyspace_item_container(const struct keyspace *keyspace,
                                                const struct item *item)
{
    keyspace_load(keyspace, item);
    const struct container *container = item_container(item);
    ASSERT(container != NULL);
    return container;
}
