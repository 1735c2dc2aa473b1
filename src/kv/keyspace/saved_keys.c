/* saved_keys.c -- see saved_keys.h. */
#include "kv/keyspace/saved_keys.h"

#include "base/assert.h"
#include "base/cell.h"
#include "base/mem.h"

enum { BUCKETS_MIN = 64, SPARE_NAME_BYTES = 96, SPARES_MAX = 32 };

static size_t size_for(size_t name_bytes)
{
    return sizeof(struct saved_key) +
           (name_bytes < SPARE_NAME_BYTES ? SPARE_NAME_BYTES : name_bytes);
}

static struct saved_key **bucket_of(const struct saved_keys *keys, uint64_t hash)
{
    return &keys->buckets[hash & (keys->buckets_count - 1)];
}

struct saved_key *saved_keys_find(const struct saved_keys *keys, const struct saved_name *name)
{
    struct saved_key *saved = keys->count == 0 ? NULL : *bucket_of(keys, name->hash);
    while (saved != NULL &&
           (saved->name.hash != name->hash || saved->name.slot != name->slot ||
            saved->name.depth != name->depth || !slice_equals(saved->name.key, name->key))) {
        saved = saved->next;
    }
    return saved;
}

static void insert(struct saved_keys *keys, struct saved_key *saved)
{
    struct saved_key **bucket = bucket_of(keys, saved->name.hash);
    saved->next = *bucket;
    *bucket = saved;
}

static void grow(struct saved_keys *keys)
{
    const struct saved_keys old = *keys;
    keys->buckets_count = old.buckets_count == 0 ? BUCKETS_MIN : 2 * old.buckets_count;
    keys->buckets = mem_alloc_zeroed(keys->buckets_count, sizeof(struct saved_key *));
    for (uint64_t i = 0; i < old.buckets_count; i++) {
        for (struct saved_key *saved = old.buckets[i], *next; saved != NULL; saved = next) {
            next = saved->next;
            insert(keys, saved);
        }
    }
    mem_free(old.buckets);
}

struct saved_key *saved_keys_add(struct saved_keys *keys, const struct saved_name *name,
                                 struct list *section)
{
    if (keys->count++ == keys->buckets_count) {
        grow(keys);
    }
    struct saved_key *saved = keys->spares;
    if (saved != NULL && name->key.size <= SPARE_NAME_BYTES) {
        keys->spares = saved->next;
        keys->spares_count--;
    } else {
        saved = cell_alloc(size_for(name->key.size));
    }
    saved->name = *name;
    saved->origin = saved->heir = NULL;
    saved->held = NULL;
    saved->log = (struct buf){0};
    saved->work = 0;
    saved->was_absent = false;
    if (name->key.size > 0) {
        memcpy(saved->key, name->key.bytes, name->key.size);
    }
    saved->name.key.bytes = saved->key;
    insert(keys, saved);
    list_push_back(section, &saved->link);
    return saved;
}

void saved_keys_remove(struct saved_keys *keys, struct saved_key *saved)
{
    struct saved_key **link = bucket_of(keys, saved->name.hash);
    while (*link != saved) {
        link = &(*link)->next;
    }
    *link = saved->next;
    keys->count--;
    list_remove(&saved->link);
    if (saved->log.bytes != NULL) {
        buf_deinit(&saved->log);
    }
    if (saved->name.key.size <= SPARE_NAME_BYTES && keys->spares_count < SPARES_MAX) {
        saved->next = keys->spares;
        keys->spares = saved;
        keys->spares_count++;
    } else {
        cell_free(saved, size_for(saved->name.key.size));
    }
}

void saved_keys_shrink(struct saved_keys *keys, uint64_t buckets_max)
{
    ASSERT(keys->count == 0);
    if (keys->buckets_count > buckets_max) {
        for (struct saved_key *spare; (spare = keys->spares) != NULL;) {
            keys->spares = spare->next;
            cell_free(spare, size_for(0));
        }
        mem_free(keys->buckets);
        *keys = (struct saved_keys){.buckets = NULL};
    }
}
