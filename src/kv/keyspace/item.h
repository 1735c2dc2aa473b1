/* item.h -- one key with its value in one allocation: the memory of the keyspace.
 *
 * Private to kv. A header of 16 bytes, then, each only if needed:
 *
 *     SIZE  FIELD
 *     12    struct item_volatile: expiry time and place in the expiry heap
 *      8    word: the pointer to a box or a container
 *      k    key
 *      v    value: a string of at most ITEM_INLINE_BYTES_MAX, or an integer in 2, 4 or 8 bytes
 *
 * Values with elements live in a container (container.h), and larger strings in a box. The size is
 * rounded up to what its cell (base/cell.h) takes anyway, so that a value can grow a little in
 * place. 16 bytes of key and 32 of value take 64 bytes.
 *
 * A boxed item whose value was dropped is a stub (keyspace_cold.h). Its word has the lowest bit
 * set, and holds the facts of the value, or points to a struct dropped_parts that has them. It has
 * neither a box nor a container.
 *
 * Items never move by themselves: whoever needs another layout makes another item and puts it in
 * the place of the old one (table and heap).
 */
#ifndef QUORUM_KV_KEYSPACE_ITEM_H
#define QUORUM_KV_KEYSPACE_ITEM_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "base/mem.h"
#include "base/slice.h"
#include "kv/keyspace/item_facts.h"
#include "kv/value.h"

#define ITEM_INLINE_BYTES_MAX 192
#define ITEM_INDEX_MASK 0xffffffffffffu

struct item {
    uint64_t modified_index : 48; /* Raft index of the last change */
    uint64_t type : 4;
    uint64_t is_stored : 1; /* a snapshot may hold a row under this key: note it when it goes */
    uint64_t encoding : 3;  /* of a string; of a hash, whether it is timed */
    uint32_t key_size : 30;
    uint32_t is_volatile : 1;
    uint32_t is_boxed : 1;
    uint32_t inline_size : 8; /* a boxed item has its enum item_flag here instead */
    uint32_t access : 24;     /* of this node alone: access.h */
    _Alignas(8) uint8_t body[];
};

_Static_assert(VALUE_ENCODING_HASHTABLE < 8, "an item has three bits for the encodings up to it");

enum item_flag {
    ITEM_IS_LOOSE = 1, /* its value is counted as one that can be dropped */
    ITEM_IS_NEW = 2,   /* its value was loaded since the sweep last saw it */
    ITEM_HAS_DROPPED_PARTS = 4,
};

struct container;
struct container_parts;
struct dropped_parts;

struct __attribute__((packed, aligned(4))) item_volatile {
    int64_t expiry_ms;
    uint32_t heap_position;
};

/* A cell with a string that is too large to be inline. Its capacity follows from the header. */
struct item_box {
    uint32_t size : 31;
    uint32_t has_room : 1; /* the string has been extended, so the box has room for more */
    uint8_t bytes[];
};

/* Returns an item with copies of key and value, unlinked, its expiry and places unset. */
struct item *item_create(struct slice key, const struct value *value, bool is_volatile);

/* As item_create for a raw string in a box, which it takes over. */
struct item *item_create_boxed(struct slice key, struct item_box *box, bool is_volatile);

/* As item_create for a container, which it takes over. */
struct item *item_create_container(struct slice key, struct container *container, bool is_volatile);

/* As item_create for the stub of a value with parts. It takes ownership of dropped. */
struct item *item_create_stub(struct slice key, enum value_type type, struct dropped_parts *dropped,
                              bool is_volatile);

/* Returns an item with the same contents under another key or with another volatility, taking over
 * the box or container. The old one is an empty shell: free it with item_free_shell. */
struct item *item_remake(struct item *item, struct slice key, bool is_volatile);

/* Copies an item that has no box or container to memory of the caller. False: it does not fit. The
 * copy serves only for reading and for item_remake. */
bool item_copy_to(const struct item *item, void *memory, size_t size);

/* Frees the item's own memory, not its box or container. */
void item_free_shell(struct item *item);

/* Frees the item and its box or container. */
void item_free(struct item *item);

/* Overwrites the value where it lies and returns true, if it fits there exactly. */
bool item_overwrite(struct item *item, const struct value *value);

/* The value as a view into the item, which is no stub. */
struct value item_value(const struct item *item);

/* The bytes of a string that is not an integer, to be written to. */
uint8_t *item_bytes(struct item *item);

/* Bytes that the item and its box or container occupy, as the allocator counts. */
size_t item_memory(const struct item *item);

/* The part of that which is in the box or container. */
size_t item_value_memory(const struct item *item);

struct item_facts item_facts(const struct item *item);

/* Frees the box or container, and keeps its facts. */
void item_make_stub(struct item *item);

/* The memory that a stub's value, or the cold parts of a value, took when they were dropped. */
uint64_t item_dropped_memory(const struct item *item);

/* NULL: it is no stub, or its value has no parts. */
struct dropped_parts *item_dropped_parts(const struct item *item);

/* Gives such a stub a container from dropped_parts_begin_load, which takes over the rows. */
void item_load_parts(struct item *item, struct container *container);

/* Gives the stub of a string its box. */
void item_set_box(struct item *item, struct item_box *box);

/* The item's share of keyspace_data_bytes. */
uint64_t item_data_bytes(const struct item *item);

/* The container, or NULL if it is a string or a stub. */
struct container *item_container(const struct item *item);

/* The parts of its container, or NULL. */
struct container_parts *item_parts(const struct item *item);

/* Makes an item that has a container point at it in its new place. */
void item_set_container(struct item *item, struct container *container);

/* The box of a large string, or NULL. */
struct item_box *item_box(const struct item *item);

/* Returns a box that holds size uninitialised bytes. */
struct item_box *item_box_create(uint64_t size);

/* The size of the box's cell. */
size_t item_box_bytes(const struct item_box *box);

/* Extends the string of a boxed item with zeros to a larger size. Returns its bytes. */
uint8_t *item_extend_box(struct item *item, uint64_t size);

/* Cuts the string of a boxed item to a size that it had before. */
void item_truncate_box(struct item *item, uint64_t size);

/* Passes the item and its box to cell_compact, and returns the item's address. The caller repairs
 * the pointers to the item. */
struct item *item_compact(struct item *item);
/* Passes only the box, if there is one, to cell_compact. */
void item_compact_box(struct item *item);

static inline struct item_volatile *item_volatile(struct item *item)
{
    return (struct item_volatile *)(void *)item->body;
}

static inline const struct item_volatile *item_volatile_const(const struct item *item)
{
    return (const struct item_volatile *)(const void *)item->body;
}

/* Whether it is a hash with fields that expire (keyspace_fields.h). */
static inline bool item_is_timed(const struct item *item)
{
    return item->type == VALUE_TYPE_HASH && item->encoding == VALUE_ENCODING_HASHTABLE;
}

static inline void item_set_timed(struct item *item, bool is_timed)
{
    item->encoding = is_timed ? VALUE_ENCODING_HASHTABLE : VALUE_ENCODING_RAW;
}

/* Offset in body of what follows the volatile part: the word, or the key when there is none. */
static inline size_t item_word_offset(const struct item *item)
{
    return item->is_volatile ? sizeof(struct item_volatile) : 0;
}

static inline bool item_is_stub(const struct item *item)
{
    uint64_t word = 0;
    if (item->is_boxed) {
        memcpy(&word, item->body + item_word_offset(item), sizeof(word));
    }
    return (word & 1) != 0;
}

static inline bool item_has_flag(const struct item *item, enum item_flag flag)
{
    return item->is_boxed && (item->inline_size & flag) != 0;
}

/* For a boxed item. */
static inline void item_set_flag(struct item *item, enum item_flag flag, bool is_set)
{
    item->inline_size = (is_set ? item->inline_size | flag : item->inline_size & ~flag) & 0xff;
}

static inline struct slice item_key(const struct item *item)
{
    size_t offset = item_word_offset(item) + (item->is_boxed ? sizeof(uint64_t) : 0);
    return slice_of(item->body + offset, item->key_size);
}

/* A small item often lies on two cache lines. */
static inline void item_prefetch(const struct item *item)
{
    mem_prefetch(item);
    mem_prefetch((const uint8_t *)item + 56);
}

/* Prefetches the beginning of the box or container, if there is one. It reads the item. */
static inline void item_prefetch_value(const struct item *item)
{
    if (item->is_boxed && !item_is_stub(item)) {
        const uint8_t *value;
        memcpy(&value, item->body + item_word_offset(item), sizeof(value));
        for (size_t at = 0; at <= (item->type == VALUE_TYPE_STRING ? ITEM_INLINE_BYTES_MAX : 0);
             at += 64) {
            mem_prefetch(value + at);
        }
    }
}

#endif
