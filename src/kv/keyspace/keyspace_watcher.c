/* keyspace_watcher.c -- see keyspace_watcher.h. */
#include "kv/keyspace/keyspace_watcher.h"

#include "base/pause.h"
#include "kv/keyspace/keyspace_internal.h"
#include "kv/types/container_types.h"
#include "kv/types/hash_table.h"

void keyspace_set_watcher(struct keyspace *keyspace, const struct watcher *watcher, bool wants_keys)
{
    keyspace->watcher = watcher;
    keyspace->watched_databases =
        watcher == NULL ? 0 : UINT32_C(1) << KEYSPACE_LIBRARY | (uint32_t)wants_keys;
}

void keyspace_call_watcher(const struct keyspace *keyspace, const struct spot *spot,
                           const struct item *item)
{
    const struct watcher *watcher = keyspace->watcher;
    /* A pause could end the query for which the watcher is copying the key. */
    struct pause_scope *scope = pause_enter(NULL);
    if (spot->number == KEYSPACE_LIBRARY) {
        watcher->on_row(watcher->context, spot->key);
    } else {
        watcher->on_key(watcher->context, spot->key, item);
    }
    (void)pause_enter(scope);
}

const struct watcher *keyspace_find_pausing_watcher(const struct keyspace *keyspace)
{
    const struct watcher *watcher = keyspace->watcher;
    return (keyspace->watched_databases & 1) != 0 && watcher->wants_pause(watcher->context)
               ? watcher
               : NULL;
}

void keyspace_pause_for_watcher(const struct keyspace *keyspace)
{
    const struct watcher *watcher = keyspace_find_pausing_watcher(keyspace);
    if (watcher != NULL) {
        watcher->pause(watcher->context);
    }
}

const struct slot_set *keyspace_hidden_slots(const struct keyspace *keyspace)
{
    return keyspace->slots.has_hidden ? &keyspace->slots.hidden : NULL;
}

const struct slot_set *keyspace_undecided_slots(const struct keyspace *keyspace)
{
    return keyspace->slots.has_held ? &keyspace->slots.held : NULL;
}

const struct slot_set *keyspace_served_slots(const struct keyspace *keyspace)
{
    return keyspace->slots.has_unserved ? &keyspace->slots.served : NULL;
}

struct container *keyspace_copy_stored(struct keyspace *keyspace, const struct container *from)
{
    if (from->is_pack) {
        size_t size = container_pack_size(container_as_pack(from));
        return memcpy(cell_alloc(size), from, size);
    }
    /* container_copy leaves out the fields that are due. */
    const struct expiry_clock clock =
        keyspace_exchange_expiry(keyspace, (struct expiry_clock){.due_ms = 0});
    struct container *copy = container_copy(from, keyspace->databases[0].dict.hash_seed);
    (void)keyspace_exchange_expiry(keyspace, clock);
    return copy;
}

struct item *keyspace_copy_item(struct keyspace *keyspace, const struct item *item)
{
    struct container *container = keyspace_copy_stored(keyspace, item_container(item));
    struct item *copy = item_create_container(item_key(item), container, item->is_volatile);
    copy->modified_index = item->modified_index;
    if (item->is_volatile) {
        item_volatile(copy)->expiry_ms = item_volatile_const(item)->expiry_ms;
    }
    if (item_is_timed(item)) {
        item_set_timed(copy, true);
        field_expiry_set_clock(hash_table_expiry(hash_table_of(container)), &keyspace->expiry);
    }
    return copy;
}

void keyspace_free_copy(struct item *copy)
{
    item_free(copy);
}

struct expiry_clock keyspace_exchange_expiry(struct keyspace *keyspace, struct expiry_clock clock)
{
    const struct expiry_clock former = keyspace->expiry;
    keyspace->expiry = clock;
    return former;
}
