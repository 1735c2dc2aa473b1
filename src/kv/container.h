/* container.h -- what all types of values other than strings have in common: the value of a key
 * that consists of elements.
 *
 * Private to kv and the handlers in command. A container has one of two forms, and both begin with
 * a struct container:
 *
 *   a pack   A small container at rest: one allocation of a struct container_pack and the elements.
 *            It moves when it grows, so it is only read.
 *   full     A struct full_container, first in the struct of its type (list.h, hash_table.h, set.h,
 *            sorted_set.h, stream.h, blocks.h). It stays where it is while it is changed. Most
 *            types keep few elements in a pack, and many in their large structures.
 *
 * container_open turns a pack into a full container before a change, and container_close turns it
 * back afterwards (container_types.h). The form is local to the node: no reply, row or note shows
 * it. Handlers reach a container for reading by keyspace_item_container, and change it between
 * keyspace_change_begin and keyspace_change_end (keyspace_change.h), never otherwise.
 *
 * Every function that changes elements calls container_note once for each, so that no change can
 * miss the state hash. If you add a type, add its row in types/type_table.c, in value.h and in
 * base/state_row.h.
 */
#ifndef QUORUM_KV_CONTAINER_H
#define QUORUM_KV_CONTAINER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/assert.h"
#include "base/buf.h"
#include "base/bytes.h"
#include "base/cell.h"
#include "base/result.h"
#include "base/slice.h"
#include "kv/value.h"

struct container_parts;

struct container {
    enum value_type type : 4;
    enum value_encoding encoding : 4; /* replicated: what OBJECT ENCODING answers */
    unsigned pack_padding : 8;        /* of the pack of a hash: its unused bytes (hash_pack.h) */
    unsigned is_pack : 1;
    unsigned pack_layout : 4; /* of a pack: for its type to use */
    unsigned pack_count : 11; /* of a pack: its elements */
};

_Static_assert(VALUE_TYPE_COUNT <= 16 && VALUE_ENCODING_COUNT <= 16, "each has four bits");

#define CONTAINER_PACK_COUNT_MAX 2047u
#define CONTAINER_PACK_BYTES_MAX UINT16_MAX

/* A cell (base/cell.h) of container_pack_size bytes, without pointers. */
struct container_pack {
    struct container head;
    uint16_t size;       /* of bytes */
    uint16_t text_bytes; /* as in struct full_container */
    uint8_t bytes[];
};

struct full_container {
    struct container head;
    uint16_t repack_count; /* once it has left its pack: the count at which to go back */
    bool is_frugal; /* memory is short: it keeps its pack for as long as a pack can hold it */
    bool outgrew_pack : 1; /* replicated: see dense_container_note_growth */
    bool erases : 1;       /* replicated: the current change runs at LEVEL_ERASURE or later */
    uint64_t count;        /* elements; a key with none does not exist */
    uint64_t bytes;        /* of memory, this struct included, about right */
    uint64_t text_bytes;   /* of its elements; replicated: container_data_bytes */
    uint64_t changes;      /* noted since it was made or a change began */
    uint64_t digest;       /* of these changes, in their order */
    struct container_parts *parts; /* of a large one (container_parts.h), else NULL */
};

static inline const struct container_pack *container_as_pack(const struct container *container)
{
    ASSERT(container->is_pack);
    return (const struct container_pack *)(const void *)container;
}

static inline struct full_container *container_as_full(struct container *container)
{
    ASSERT(!container->is_pack);
    return (struct full_container *)(void *)container;
}

static inline const struct full_container *
container_as_full_const(const struct container *container)
{
    ASSERT(!container->is_pack);
    return (const struct full_container *)(const void *)container;
}

/* The bytes of a pack's cell, within which it grows without moving. */
static inline size_t container_pack_size(const struct container_pack *pack)
{
    return cell_size(sizeof(*pack) + pack->size);
}

/* The fields of struct full_container, for both forms. */
static inline uint64_t container_count(const struct container *container)
{
    return container->is_pack ? container->pack_count : container_as_full_const(container)->count;
}

static inline uint64_t container_memory(const struct container *container)
{
    return container->is_pack ? container_pack_size(container_as_pack(container))
                              : container_as_full_const(container)->bytes;
}

static inline uint64_t container_text_bytes(const struct container *container)
{
    return container->is_pack ? container_as_pack(container)->text_bytes
                              : container_as_full_const(container)->text_bytes;
}

static inline struct container_parts *container_parts_of(const struct container *container)
{
    return container->is_pack ? NULL : container_as_full_const(container)->parts;
}

/* How a type does what all do. A const container has either form, any other one is full. */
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
    /* Returns a full container that has taken the pack over. NULL: the type has no packs. */
    struct container *(*open)(struct container_pack *pack, uint64_t hash_seed);
    /* Returns a pack with the same encoding and elements and frees the rest, or the container
     * itself if it has to stay full. It has elements and no parts. NULL as for open. */
    struct container *(*close)(struct container *container);
    /* Passes the struct of the type to cell_compact, repairs the pointers to it in what it owns,
     * and returns where it is now. The caller repairs that of its parts. NULL: it stays. */
    struct container *(*relocate)(struct container *container);
    /* Passes the cells that it owns to cell_compact, from a cursor on (0 at first), and takes one
     * off the budget for each until that is 0. Returns the next cursor, or 0 at the end. A cursor
     * may be stale or come from another container: cells are then skipped or seen twice. NULL:
     * they stay. */
    uint64_t (*compact)(struct container *container, uint64_t cursor, uint32_t *budget);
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
    /* Of blocks (kv/block/blocks.h). */
    CONTAINER_SPLICE = 17,
    /* Only told: element is a name, and value has index slices. No name: nothing has changed. */
    CONTAINER_COMMAND = 18,
    /* Of streams (stream/stream_receipts.h). A receipt's element is its producer. */
    CONTAINER_SET_IDMP = 19,
    CONTAINER_ADD_RECEIPT = 20,
    CONTAINER_REMOVE_RECEIPT = 21,
};

/* The index that the listener gets for the removal of a field if all later ones move up. */
#define CONTAINER_KEEPS_ORDER 1u

/* Notes a change in digest and changes. index and value as the change needs them, else 0 and
 * empty. It may pause first (base/pause.h). */
void container_note(struct full_container *container, enum container_change change, uint64_t index,
                    struct slice element, struct slice value);

/* Its two halves, for a change that can only be told when it is made: into the digest, and to who
 * hears of it. */
void container_mix(struct full_container *container, enum container_change change, uint64_t index,
                   struct slice element, struct slice value);
void container_tell(const struct full_container *container, enum container_change change,
                    uint64_t index, struct slice element, struct slice value);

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

/* Whether container_listen has given this container a listener. */
bool container_is_heard(const struct container *container);

/* Calls a function during which other keyspaces may be changed, even in the middle of a change. */
void container_suspend_change(void (*pause)(void *context), void *context);

#endif
