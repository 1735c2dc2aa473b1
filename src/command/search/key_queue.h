/* key_queue.h -- names of keys in the order of their arrival, which can also be found by name. */
#ifndef QUORUM_COMMAND_SEARCH_KEY_QUEUE_H
#define QUORUM_COMMAND_SEARCH_KEY_QUEUE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"

struct item;

struct queued_key {
    struct queued_key *later;
    struct queued_key *next;  /* in its bucket, which has the newest first */
    struct queued_key **link; /* that points at it there */
    uint64_t hash;
    /* For the owner of the queue. They are zero at first. */
    uint64_t number;
    struct item *item;
    bool is_flagged;
    uint32_t size;
    uint8_t bytes[];
};

/* Zeroed memory is empty. Set the seed before the first key is added. */
struct key_queue {
    uint64_t seed;
    struct queued_key *first;
    struct queued_key *last;
    struct queued_key **buckets;
    uint32_t buckets_count;
    uint64_t count;
    uint64_t bytes; /* of memory */
};

static inline struct slice queued_key_name(const struct queued_key *key)
{
    return slice_of(key->bytes, key->size);
}

/* The queue has to be empty. */
void key_queue_deinit(struct key_queue *queue);

/* The newest entry with a name, and the next older one with the same name; NULL: there is none. */
struct queued_key *key_queue_find(const struct key_queue *queue, struct slice name);
struct queued_key *key_queue_find_older(const struct queued_key *key);

/* Adds an entry at the end, even if there is one with that name. */
struct queued_key *key_queue_push(struct key_queue *queue, struct slice name);

/* Removes the first entry, which has to exist. The caller frees it with mem_free. */
struct queued_key *key_queue_pop(struct key_queue *queue);

#endif
