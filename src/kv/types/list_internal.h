/* list_internal.h -- what a list is made of, for the list*.c files alone.
 *
 * A list that one chunk could hold is a pack (list_pack.c). A longer one is a chain of chunks:
 * list_chunk.c manages their memory, and list_chain.c their elements. Functions here change
 * elements without a note, and keep the list's count, text_bytes and bytes up to date.
 */
#ifndef QUORUM_KV_TYPES_LIST_INTERNAL_H
#define QUORUM_KV_TYPES_LIST_INTERNAL_H

#include <stdbool.h>
#include <stdint.h>

#include "kv/types/list.h"
#include "kv/types/list_tokens.h"

/* The limits of a chunk with several elements. They are part of the snapshot format, because a
 * chunk is a row. */
enum { CHUNK_ROW_BYTES_MAX = 4096, CHUNK_ELEMENTS_MAX = 128 };

struct chunk {
    struct chunk *next;
    struct chunk *previous;
    uint16_t count;
    uint16_t start; /* bytes[start..end) are the tokens */
    uint32_t end;
    uint32_t capacity;
    uint32_t row_bytes;
    /* Of a list that has parts (container_parts.h). */
    uint64_t number;
    uint64_t modified_index : 63;
    uint64_t is_stored : 1; /* the store may hold its row */
    uint8_t bytes[];
};

/* Tokens that fill a cell of 4 KiB. Larger cells waste more to their size class. */
enum { CHUNK_TOKEN_BYTES_MAX = 4096 - sizeof(struct chunk) };

struct list_value {
    struct full_container container;
    struct chunk *head;
    struct chunk *tail;
    union {
        struct container_pack *pack; /* without chunks: the elements, or NULL */
        struct chunk *compact_next;  /* with chunks: where compaction continues, or NULL */
    };
};

/* How much a pack or a chunk holds, or is about to take. */
struct list_load {
    uint32_t count;
    uint32_t token_bytes;
    uint32_t row_bytes;
};

static inline struct list_load list_element_load(const struct list_element *element)
{
    return (struct list_load){1, element->size, element->row_bytes};
}

static inline struct list_load list_chunk_load(const struct chunk *chunk)
{
    return (struct list_load){chunk->count, chunk->end - chunk->start, chunk->row_bytes};
}

/* Whether the running command has changed several elements. More will probably follow, so room is
 * added generously, and list_pack_close gives it back. A list with parts is not closed. */
static inline bool list_is_in_bulk(const struct list_value *list)
{
    return list->container.changes > 1 && list->container.parts == NULL;
}

/* ---- list_chain.c ---- */

/* Whether one chunk, or a pack, may hold both loads. */
bool list_may_combine(struct list_load first, struct list_load second);

/* The chunk and the position in it of the element at index. */
struct chunk *list_chain_find(const struct list_value *list, uint64_t index, uint32_t *position);

/* Puts an element before the one at index; index may be the count. */
void list_chain_insert(struct list_value *list, uint64_t index, const struct list_element *element);

void list_chain_set(struct list_value *list, uint64_t index, const struct list_element *element);

void list_chain_remove(struct list_value *list, uint64_t index, uint64_t number);

/* Joins a chunk with the next one if both together are small. Returns it in its new place. */
struct chunk *list_chain_join(struct list_value *list, struct chunk *chunk);

/* Takes number elements from a position on out of one chunk. Returns the chunk that follows its
 * predecessor now: that chunk in its new place, or the next one, or NULL. */
struct chunk *list_chain_cut(struct list_value *list, struct chunk *chunk, uint32_t position,
                             uint32_t number);

/* Adds a chunk with a copy of tokens behind another one, or first. Does not count the elements. */
void list_chain_add_copy(struct list_value *list, const uint8_t *tokens, struct list_load load,
                         struct chunk *previous);

/* ---- list_chunk.c ---- */

/* Returns an empty chunk with room for at least capacity bytes, which is in no place yet. */
struct chunk *list_chunk_create(struct list_value *list, uint32_t capacity);

/* Puts a chunk behind another one, or first. */
void list_chunk_link(struct list_value *list, struct chunk *chunk, struct chunk *previous);

/* Takes a chunk, touched before, out of its place and frees it. */
void list_chunk_drop(struct list_value *list, struct chunk *chunk);

/* The capacity for a chunk that is about to hold a load, whose newest element has size bytes. The
 * chunk is at an end of the list, so this includes room for further elements. */
uint32_t list_chunk_capacity(const struct list_value *list, struct list_load load, uint32_t size);

/* These three return the chunk that has the place of the one passed. */

/* Moves the tokens to a chunk with at least that capacity; at_head: the room is before them. */
struct chunk *list_chunk_resize(struct list_value *list, struct chunk *chunk, uint32_t capacity,
                                bool at_head);

/* Gives all spare room back. */
struct chunk *list_chunk_fit(struct list_value *list, struct chunk *chunk);

/* Gives the spare room back if it is more than the list can afford. */
struct chunk *list_chunk_trim(struct list_value *list, struct chunk *chunk);

/* compact of container_operations. */
uint64_t list_chunk_compact(struct container *container, uint64_t cursor, uint32_t *budget);

/* ---- list_pack.c ---- */

/* The pack that holds the elements of a list of either form, or NULL. */
static inline const struct container_pack *list_pack_of(const struct container *container)
{
    if (container->is_pack) {
        return container_as_pack(container);
    }
    const struct list_value *list = list_value_of_const(container);
    return list->head == NULL ? list->pack : NULL;
}

/* Replaces number elements (0 or 1) at index with one element and returns true, if the list is in a
 * pack afterwards. Otherwise it returns false, and the unchanged elements are in chunks. The list
 * has no chunks before. */
bool list_pack_put(struct list_value *list, uint64_t index, uint32_t number,
                   const struct list_element *element);

void list_pack_remove(struct list_value *list, uint64_t index, uint64_t number);

/* Gives an empty list a copy of the pack of another one. */
void list_pack_copy(struct list_value *list, const struct container *from);

void list_pack_free(struct list_value *list);

/* open and close of container_operations. */
struct container *list_pack_open(struct container_pack *pack, uint64_t hash_seed);
struct container *list_pack_close(struct container *container);

#endif
