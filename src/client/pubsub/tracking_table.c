/* tracking_table.c -- see tracking_table.h. */
#include "client/pubsub/tracking_table.h"

#include <string.h>

#include "base/cell.h"
#include "base/hash.h"
#include "base/mem.h"

enum {
    CLIENTS_CAPACITY_MIN = 4,
    BUCKETS_MIN = 4,
};

static struct tracked_key **bucket_at(const struct tracking_table *table, uint32_t number)
{
    return paged_array_at(&table->buckets, number, sizeof(struct tracked_key *));
}

/* The largest power of two that is not above a number, which is not 0. */
static uint32_t power_in(uint32_t number)
{
    return UINT32_C(1) << (31 - __builtin_clz(number));
}

/* Buckets beyond the last power of two have split off from those below it; the others' hashes still
 * go there. */
static struct tracked_key **bucket_of(const struct tracking_table *table, uint32_t hash)
{
    uint32_t power = power_in(table->buckets_count);
    uint32_t number = hash & (2 * power - 1);
    return bucket_at(table, number < table->buckets_count ? number : number - power);
}

static uint32_t hash_of(const struct tracking_table *table, struct slice name)
{
    return (uint32_t)hash_bytes(table->hash_seed, name);
}

/* ---- Buckets ---- */

static void add_bucket(struct tracking_table *table)
{
    uint32_t added = table->buckets_count;
    paged_array_fit(&table->buckets, added + 1, sizeof(struct tracked_key *));
    *bucket_at(table, added) = NULL;
    table->buckets_count++;
    if (added == 0) {
        return;
    }
    struct tracked_key **from = bucket_at(table, added - power_in(added));
    struct tracked_key *key = *from;
    *from = NULL;
    while (key != NULL) {
        struct tracked_key *next = key->next;
        struct tracked_key **bucket = bucket_of(table, key->hash);
        key->next = *bucket;
        *bucket = key;
        key = next;
    }
}

static void remove_bucket(struct tracking_table *table)
{
    uint32_t removed = table->buckets_count - 1;
    struct tracked_key *keys = *bucket_at(table, removed);
    struct tracked_key **end = bucket_at(table, removed - power_in(removed));
    while (*end != NULL) {
        end = &(*end)->next;
    }
    *end = keys;
    table->buckets_count--;
    paged_array_fit(&table->buckets, removed, sizeof(struct tracked_key *));
}

/* ---- Keys ---- */

static struct tracked_key *find(const struct tracking_table *table, uint32_t hash,
                                struct slice name)
{
    struct tracked_key *key = table->count == 0 ? NULL : *bucket_of(table, hash);
    while (key != NULL && (key->hash != hash || !slice_equals(tracked_key_name(key), name))) {
        key = key->next;
    }
    return key;
}

struct tracked_key *tracking_table_find(const struct tracking_table *table, struct slice name)
{
    return table->count == 0 ? NULL : find(table, hash_of(table, name), name);
}

struct tracked_key *tracking_table_add(struct tracking_table *table, struct slice name)
{
    uint32_t hash = hash_of(table, name);
    struct tracked_key *key = find(table, hash, name);
    if (key != NULL) {
        return key;
    }
    if (table->count >= table->buckets_count) {
        add_bucket(table);
    }
    key = cell_alloc(sizeof(*key) + name.size);
    *key = (struct tracked_key){.hash = hash, .name_bytes = (uint32_t)name.size};
    if (name.size > 0) {
        memcpy(key->name, name.bytes, name.size);
    }
    struct tracked_key **bucket = bucket_of(table, hash);
    key->next = *bucket;
    *bucket = key;
    table->count++;
    return key;
}

void tracking_table_take(struct tracking_table *table, struct tracked_key *key)
{
    struct tracked_key **at = bucket_of(table, key->hash);
    while (*at != key) {
        at = &(*at)->next;
    }
    *at = key->next;
    key->next = NULL;
    table->count--;
    table->clients_count -= key->clients_count;
    /* Two at a time: so there are never many more buckets than keys. */
    for (int i = 0; i < 2 && table->buckets_count > BUCKETS_MIN; i++) {
        if (table->count < table->buckets_count / 2) {
            remove_bucket(table);
        }
    }
}

struct tracked_key *tracking_table_take_any(struct tracking_table *table)
{
    if (table->count == 0) {
        return NULL;
    }
    struct tracked_key *key = NULL;
    while (key == NULL) {
        if (table->next_bucket >= table->buckets_count) {
            table->next_bucket = 0;
        }
        key = *bucket_at(table, table->next_bucket);
        table->next_bucket += key == NULL ? 1 : 0;
    }
    tracking_table_take(table, key);
    return key;
}

struct tracked_key *tracking_table_take_slots(struct tracking_table *table,
                                              const struct slot_set *slots)
{
    struct tracked_key *taken = NULL;
    for (uint32_t i = 0; i < table->buckets_count; i++) {
        for (struct tracked_key **at = bucket_at(table, i); *at != NULL;) {
            struct tracked_key *key = *at;
            if (!slot_set_has(slots, hash_slot(tracked_key_name(key)))) {
                at = &key->next;
                continue;
            }
            *at = key->next;
            key->next = taken;
            taken = key;
            table->count--;
            table->clients_count -= key->clients_count;
        }
    }
    while (table->buckets_count > BUCKETS_MIN && table->count < table->buckets_count / 2) {
        remove_bucket(table);
    }
    return taken;
}

void tracked_key_free(struct tracked_key *key)
{
    if (key->clients_capacity > 0) {
        cell_free(key->clients, key->clients_capacity * sizeof(*key->clients));
    }
    cell_free(key, sizeof(*key) + key->name_bytes);
}

void tracking_table_deinit(struct tracking_table *table)
{
    struct tracked_key *key;
    while ((key = tracking_table_take_any(table)) != NULL) {
        tracked_key_free(key);
    }
    paged_array_free(&table->buckets, sizeof(struct tracked_key *));
    *table = (struct tracking_table){.hash_seed = table->hash_seed};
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
    if (table->count > 0) {
        struct tracking_table *discarded = mem_alloc(sizeof(*discarded));
        *discarded = *table;
        discarded->next = *garbage;
        *garbage = discarded;
        *table = (struct tracking_table){.hash_seed = table->hash_seed};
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
