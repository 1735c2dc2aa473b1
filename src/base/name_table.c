/* name_table.c -- see name_table.h. */
#include "base/name_table.h"

#include <string.h>

#include "base/assert.h"
#include "base/hash.h"

enum { BUCKETS_MIN = 4 };

static struct name_entry **bucket_at(const struct name_table *table, uint32_t number)
{
    return paged_array_at(&table->buckets, number, sizeof(struct name_entry *));
}

/* The largest power of two that is not above a number, which is not 0. */
static uint32_t power_in(uint32_t number)
{
    return UINT32_C(1) << (31 - __builtin_clz(number));
}

/* A hash whose bucket does not exist yet uses the bucket from which that one will split off. */
static struct name_entry **bucket_of(const struct name_table *table, uint32_t hash)
{
    uint32_t power = power_in(table->buckets_count);
    uint32_t number = hash & (2 * power - 1);
    return bucket_at(table, number < table->buckets_count ? number : number - power);
}

static void link_entry(struct name_table *table, struct name_entry *entry)
{
    struct name_entry **bucket = bucket_of(table, entry->hash);
    entry->next = *bucket;
    *bucket = entry;
}

/* Empties a bucket, and puts its entries where the present number of buckets has them. */
static void rehash(struct name_table *table, uint32_t number)
{
    struct name_entry *entry = *bucket_at(table, number);
    *bucket_at(table, number) = NULL;
    for (struct name_entry *next; entry != NULL; entry = next) {
        next = entry->next;
        link_entry(table, entry);
    }
}

static void add_bucket(struct name_table *table)
{
    uint32_t added = table->buckets_count++;
    paged_array_fit(&table->buckets, added + 1, sizeof(struct name_entry *));
    *bucket_at(table, added) = NULL;
    if (added > 0) {
        rehash(table, added - power_in(added));
    }
}

/* One entry less removes at most two buckets. */
static void shrink(struct name_table *table)
{
    while (table->buckets_count > BUCKETS_MIN && table->count < table->buckets_count / 2) {
        rehash(table, --table->buckets_count);
        paged_array_fit(&table->buckets, table->buckets_count, sizeof(struct name_entry *));
    }
}

void name_table_deinit(struct name_table *table)
{
    ASSERT(table->count == 0);
    paged_array_free(&table->buckets, sizeof(struct name_entry *));
    *table = (struct name_table){.seed = table->seed};
}

/* The hashes of one name differ in all spaces, so entries need not store their space. */
struct name_key name_table_key(const struct name_table *table, uint32_t space, struct slice name)
{
    return (struct name_key){name, (uint32_t)hash_bytes(table->seed, name) + space};
}

struct name_entry *name_table_find(const struct name_table *table, struct name_key key)
{
    struct name_entry *entry = table->count == 0 ? NULL : *bucket_of(table, key.hash);
    while (entry != NULL &&
           (entry->hash != key.hash || !slice_equals(name_entry_name(entry), key.name))) {
        entry = entry->next;
    }
    return entry;
}

void name_table_add(struct name_table *table, struct name_entry *entry, struct name_key key)
{
    if (table->count++ >= table->buckets_count) {
        add_bucket(table);
    }
    *entry = (struct name_entry){.hash = key.hash, .name_bytes = (uint32_t)key.name.size};
    if (key.name.size > 0) {
        memcpy(entry + 1, key.name.bytes, key.name.size);
    }
    link_entry(table, entry);
}

void name_table_remove(struct name_table *table, struct name_entry *entry)
{
    struct name_entry **at = bucket_of(table, entry->hash);
    while (*at != entry) {
        at = &(*at)->next;
    }
    *at = entry->next;
    entry->next = NULL;
    table->count--;
    shrink(table);
}

struct name_entry *name_table_any(struct name_table *table)
{
    struct name_entry *entry = NULL;
    while (entry == NULL && table->count > 0) {
        if (table->next_bucket >= table->buckets_count) {
            table->next_bucket = 0;
        }
        entry = *bucket_at(table, table->next_bucket);
        table->next_bucket += entry == NULL ? 1 : 0;
    }
    return entry;
}

struct name_entry *name_table_remove_where(struct name_table *table,
                                           bool (*matches)(struct slice name, const void *context),
                                           const void *context)
{
    struct name_entry *removed = NULL;
    for (uint32_t i = 0; i < table->buckets_count; i++) {
        for (struct name_entry **at = bucket_at(table, i); *at != NULL;) {
            struct name_entry *entry = *at;
            if (!matches(name_entry_name(entry), context)) {
                at = &entry->next;
                continue;
            }
            *at = entry->next;
            entry->next = removed;
            removed = entry;
            table->count--;
        }
    }
    shrink(table);
    return removed;
}
