/* key_queue.h -- names of keys in the order of their arrival, which can also be found by name. */
#ifndef QUORUM_COMMAND_SEARCH_KEY_QUEUE_H
#define QUORUM_COMMAND_SEARCH_KEY_QUEUE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/name_table.h"
#include "base/slice.h"

struct item;

struct queued_key {
    struct queued_key *later;
    struct queued_key *older; /* the previous entry with the same name, or NULL */
    struct queued_key *newer; /* the next entry with the same name, or NULL */
    /* For the owner of the queue. They are zero at first. */
    uint64_t number;
    struct item *item;
    bool is_flagged;
    struct name_entry entry;
};

/* Zeroed memory is empty. Set names.seed before the first key is added. */
struct key_queue {
    struct name_table names; /* the newest entry of each name */
    struct queued_key *first;
    struct queued_key *last;
    uint64_t count;
    uint64_t bytes; /* of memory */
};

static inline struct slice queued_key_name(const struct queued_key *key)
{
    return name_entry_name(&key->entry);
}

/* The queue has to be empty. */
void key_queue_deinit(struct key_queue *queue);

/* The newest entry with a name, or NULL. */
struct queued_key *key_queue_find(const struct key_queue *queue, struct slice name);

/* Adds an entry at the end, even if there is one with that name. */
struct queued_key *key_queue_push(struct key_queue *queue, struct slice name);

/* Removes the first entry, which has to exist. The caller frees it with mem_free. */
struct queued_key *key_queue_pop(struct key_queue *queue);

#endif
