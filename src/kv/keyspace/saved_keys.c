/* saved_keys.c -- see saved_keys.h. */
#include "kv/keyspace/saved_keys.h"

#include "base/assert.h"
#include "base/cell.h"
#include "base/mem.h"

enum { BUCKETS_MIN = 64 };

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
    struct saved_key *saved = cell_alloc(sizeof(*saved) + name->key.size);
    *saved = (struct saved_key){.name = *name};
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
    cell_free(saved, sizeof(*saved) + saved->name.key.size);
}

void saved_keys_shrink(struct saved_keys *keys, uint64_t buckets_max)
{
    ASSERT(keys->count == 0);
    if (keys->buckets_count > buckets_max) {
        mem_free(keys->buckets);
        *keys = (struct saved_keys){.buckets = NULL};
    }
}
