/* key_queue.c -- see key_queue.h. */
#include "command/search/key_queue.h"

#include "base/assert.h"
#include "base/hash.h"
#include "base/mem.h"

/* The table grows in one step, so it stops growing before that takes long. Owners bound the queue
 * at a few times the largest size. */
enum { BUCKETS_MIN = 64, BUCKETS_MAX = 256 * 1024, GROWTH_FACTOR = 8 };

static void link_key(struct key_queue *queue, struct queued_key *key)
{
    key->link = &queue->buckets[key->hash & (queue->buckets_count - 1)];
    key->next = *key->link;
    if (key->next != NULL) {
        key->next->link = &key->next;
    }
    *key->link = key;
}

static void resize(struct key_queue *queue, uint32_t count)
{
    const size_t bucket_bytes = sizeof(struct queued_key *);
    mem_free(queue->buckets);
    queue->bytes += count * bucket_bytes - queue->buckets_count * bucket_bytes;
    queue->buckets = count == 0 ? NULL : mem_alloc_zeroed(count, bucket_bytes);
    queue->buckets_count = count;
    for (struct queued_key *key = queue->first; count > 0 && key != NULL; key = key->later) {
        link_key(queue, key);
    }
}

void key_queue_deinit(struct key_queue *queue)
{
    ASSERT(queue->count == 0);
    resize(queue, 0);
}

static struct queued_key *find_from(struct queued_key *key, uint64_t hash, struct slice name)
{
    while (key != NULL && (key->hash != hash || !slice_equals(queued_key_name(key), name))) {
        key = key->next;
    }
    return key;
}

struct queued_key *key_queue_find(const struct key_queue *queue, struct slice name)
{
    if (queue->count == 0) {
        return NULL;
    }
    const uint64_t hash = hash_bytes(queue->seed, name);
    return find_from(queue->buckets[hash & (queue->buckets_count - 1)], hash, name);
}

struct queued_key *key_queue_find_older(const struct queued_key *key)
{
    return find_from(key->next, key->hash, queued_key_name(key));
}

struct queued_key *key_queue_push(struct key_queue *queue, struct slice name)
{
    if (queue->count >= queue->buckets_count && queue->buckets_count < BUCKETS_MAX) {
        resize(queue, queue->buckets == NULL ? BUCKETS_MIN : queue->buckets_count * GROWTH_FACTOR);
    }
    struct queued_key *key = mem_alloc(sizeof(*key) + name.size);
    *key = (struct queued_key){.hash = hash_bytes(queue->seed, name), .size = (uint32_t)name.size};
    if (name.size > 0) {
        memcpy(key->bytes, name.bytes, name.size);
    }
    link_key(queue, key);
    *(queue->last == NULL ? &queue->first : &queue->last->later) = key;
    queue->last = key;
    queue->count++;
    queue->bytes += mem_heap_bytes(sizeof(*key) + name.size);
    return key;
}

struct queued_key *key_queue_pop(struct key_queue *queue)
{
    struct queued_key *key = queue->first;
    *key->link = key->next;
    if (key->next != NULL) {
        key->next->link = key->link;
    }
    queue->first = key->later;
    queue->bytes -= mem_heap_bytes(sizeof(*key) + key->size);
    if (--queue->count == 0) {
        queue->last = NULL;
        if (queue->buckets_count > BUCKETS_MIN * GROWTH_FACTOR) {
            resize(queue, 0);
        }
    }
    return key;
}
