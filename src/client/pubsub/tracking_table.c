/* tracking_table.c -- see tracking_table.h. */
#include "client/pubsub/tracking_table.h"

#include "base/cell.h"
#include "base/mem.h"

enum { CLIENTS_CAPACITY_MIN = 4 };

/* ---- Keys ---- */

struct tracked_key *tracking_table_find(const struct tracking_table *table, struct slice name)
{
    const struct name_table *names = &table->names;
    return names->count == 0
               ? NULL
               : tracked_key_of(name_table_find(names, name_table_key(names, 0, name)));
}

struct tracked_key *tracking_table_add(struct tracking_table *table, struct slice name)
{
    const struct name_key hashed = name_table_key(&table->names, 0, name);
    struct tracked_key *key = tracked_key_of(name_table_find(&table->names, hashed));
    if (key == NULL) {
        key = cell_alloc(sizeof(*key) + name.size);
        *key = (struct tracked_key){.clients_count = 0};
        name_table_add(&table->names, &key->entry, hashed);
    }
    return key;
}

void tracking_table_take(struct tracking_table *table, struct tracked_key *key)
{
    name_table_remove(&table->names, &key->entry);
    table->clients_count -= key->clients_count;
}

struct tracked_key *tracking_table_take_any(struct tracking_table *table)
{
    struct tracked_key *key = tracked_key_of(name_table_any(&table->names));
    if (key != NULL) {
        tracking_table_take(table, key);
    }
    return key;
}

static bool is_in_slots(struct slice name, const void *slots)
{
    return slot_set_has(slots, hash_slot(name));
}

struct tracked_key *tracking_table_take_slots(struct tracking_table *table,
                                              const struct slot_set *slots)
{
    struct name_entry *taken = name_table_remove_where(&table->names, is_in_slots, slots);
    for (struct name_entry *entry = taken; entry != NULL; entry = entry->next) {
        table->clients_count -= tracked_key_of(entry)->clients_count;
    }
    return tracked_key_of(taken);
}

void tracked_key_free(struct tracked_key *key)
{
    if (key->clients_capacity > 0) {
        cell_free(key->clients, key->clients_capacity * sizeof(*key->clients));
    }
    cell_free(key, sizeof(*key) + key->entry.name_bytes);
}

void tracking_table_deinit(struct tracking_table *table)
{
    struct tracked_key *key;
    while ((key = tracking_table_take_any(table)) != NULL) {
        tracked_key_free(key);
    }
    name_table_deinit(&table->names);
}

/* ---- Clients of a key ---- */

/* The client with the same place as this one, or where it belongs. */
static uint64_t *find_place(const struct tracked_key *key, uint64_t client)
{
    uint32_t mask = key->clients_capacity - 1;
    uint32_t position = (uint32_t)client & mask;
    while (key->clients[position] != 0 && (uint32_t)key->clients[position] != (uint32_t)client) {
        position = (position + 1) & mask;
    }
    return &key->clients[position];
}

static void grow(struct tracked_key *key)
{
    const struct tracked_key old = *key;
    uint32_t capacity = old.clients_capacity;
    key->clients_capacity = capacity == 0 ? CLIENTS_CAPACITY_MIN : capacity * 2;
    key->clients = cell_alloc_zeroed(key->clients_capacity * sizeof(*key->clients));
    for (uint32_t i = 0; i < tracked_key_positions(&old); i++) {
        uint64_t client = tracked_key_client(&old, i);
        if (client != 0) {
            *find_place(key, client) = client;
        }
    }
    if (capacity > 0) {
        cell_free(old.clients, capacity * sizeof(*old.clients));
    }
}

static bool is_alone(const struct tracked_key *key, uint64_t client)
{
    return key->clients_capacity == 0 &&
           (key->client == 0 || (uint32_t)key->client == (uint32_t)client);
}

void tracking_table_add_client(struct tracking_table *table, struct tracked_key *key,
                               uint64_t client)
{
    uint64_t *place = &key->client;
    if (!is_alone(key, client)) {
        /* A quarter stays free. */
        if (key->clients_count >= key->clients_capacity / 4 * 3) {
            grow(key);
        }
        place = find_place(key, client);
    }
    if (*place == 0) {
        key->clients_count++;
        table->clients_count++;
    }
    *place = client;
}

bool tracked_key_drop_client(struct tracked_key *key, uint64_t client)
{
    uint64_t *place = key->clients_capacity == 0 ? &key->client : find_place(key, client);
    bool is_there = *place == client;
    *place = is_there ? 0 : *place;
    return is_there;
}

/* ---- Garbage ---- */

void tracking_table_discard(struct tracking_table *table, struct tracking_table **garbage)
{
    if (table->names.count > 0) {
        struct tracking_table *discarded = mem_alloc(sizeof(*discarded));
        *discarded = *table;
        discarded->next = *garbage;
        *garbage = discarded;
        *table = (struct tracking_table){.names.seed = table->names.seed};
    }
}

bool tracking_table_free_some(struct tracking_table **garbage, uint32_t keys_max)
{
    struct tracking_table *table = *garbage;
    for (uint32_t i = 0; i < keys_max && table != NULL; i++) {
        struct tracked_key *key = tracking_table_take_any(table);
        if (key != NULL) {
            tracked_key_free(key);
        } else {
            *garbage = table->next;
            tracking_table_deinit(table);
            mem_free(table);
            table = *garbage;
        }
    }
    return table != NULL;
}
