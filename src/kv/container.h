/* container.h -- what lists, hashes, sets, sorted sets and streams have in common: the value of a
 * key that consists of elements.
 *
 * Private to kv and the handlers in command. Each type puts a struct container first in its own
 * struct (list.h, hash_table.h, set.h, sorted_set.h, stream.h) and says in its operations how it
 * does what all do; container_types.h does that for whichever type. Handlers reach one for reading
 * by keyspace_item_container, and change it between keyspace_change_begin and keyspace_change_end
 * (keyspace_change.h), never otherwise.
 *
 * Every function that changes elements calls container_note once for each, so that no change can
 * miss the state hash. If you add a type, add its row in container_types.c, in value.h and in
 * base/state_row.h.
 */
#ifndef QUORUM_KV_CONTAINER_H
#define QUORUM_KV_CONTAINER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/bytes.h"
#include "base/result.h"
#include "base/slice.h"
#include "kv/value.h"

struct container_parts;

struct container {
    enum value_type type;
    enum value_encoding encoding;  /* replicated: what OBJECT ENCODING answers */
    uint64_t count;                /* elements; a key with none does not exist */
    uint64_t bytes;                /* of memory, this struct included, about right */
    uint64_t text_bytes;           /* of its elements; replicated: container_data_bytes */
    uint64_t changes;              /* noted since it was made or a change began */
    uint64_t digest;               /* of these changes, in their order */
    struct container_parts *parts; /* of a large one (container_parts.h), else NULL */
};

/* How a type does what all do. */
struct container_operations {
    /* Returns an empty one. hash_seed keys its tables, and shows in no result. */
    struct container *(*create)(uint64_t hash_seed);
    /* Appends the elements from first to before end, in an order that gives the same container
     * again; of a list or a stream, all of them. */
    void (*encode)(const struct container *container, uint64_t first, uint64_t end,
                   struct buf *out);
    /* Adds count elements to an empty one, through the functions that note changes. */
    enum result (*decode)(struct container *container, struct bytes_reader *reader, uint64_t count);
    /* Adds all elements of another one to an empty one, with the same notes as decode. NULL: a copy
     * is made by encode and decode. */
    void (*copy)(struct container *container, const struct container *from);
    /* Frees up to elements_max elements; true when it is all gone, the struct included. */
    bool (*free_some)(struct container *container, uint32_t elements_max);
};

/* What was done to an element. The numbers are part of the state hash: append only. */
enum container_change {
    CONTAINER_ADD = 1,    /* a member or field with its value; at the end, of a list */
    CONTAINER_REMOVE = 2, /* a member or field */
    CONTAINER_SET = 3,    /* another value or score; of a list: at index */
    CONTAINER_PUSH_HEAD = 4,
    CONTAINER_INSERT = 5,    /* before index */
    CONTAINER_REMOVE_AT = 6, /* number elements from index on */
    /* Of streams. */
    CONTAINER_ADD_GROUP = 7,
    CONTAINER_SET_GROUP = 8,
    CONTAINER_REMOVE_GROUP = 9,
    CONTAINER_ADD_CONSUMER = 10,
    CONTAINER_SET_CONSUMER = 11,
    CONTAINER_REMOVE_CONSUMER = 12,
    CONTAINER_ADD_PENDING = 13, /* or what it is now */
    CONTAINER_REMOVE_PENDING = 14,
    CONTAINER_END_NODE = 15,
    CONTAINER_SET_TIME = 16, /* of a field: it expires at index, or not */
};

/* Notes a change in digest and changes. index and value as the change needs them, else 0 and
 * empty. */
void container_note(struct container *container, enum container_change change, uint64_t index,
                    struct slice element, struct slice value);

/* Its two halves, for a change that can only be told when it is made: into the digest, and to who
 * hears of it. */
void container_mix(struct container *container, enum container_change change, uint64_t index,
                   struct slice element, struct slice value);
void container_tell(const struct container *container, enum container_change change, uint64_t index,
                    struct slice element, struct slice value);

/* What is done to an element of a key's container, in the words of container_note. */
struct element_change {
    uint32_t database;
    struct slice key;
    /* Before the change; but a stream's entry is in it already, and those trimmed off are not. */
    const struct container *container;
    enum container_change kind;
    uint64_t index;
    struct slice element;
    struct slice value; /* not of an entry */
};
typedef void container_listener(void *context, const struct element_change *change);

/* What is noted of this container from now on is done to a key, and told, until the next call.
 * Others are nobody's business: those that no key holds yet, and those inside of another. container
 * NULL: it is over. */
void container_listen(const struct container *container, uint32_t database, struct slice key,
                      container_listener *listener, void *context);

#endif
