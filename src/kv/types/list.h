/* list.h -- lists: elements in the order they were put in, cheap at both ends. See container.h for
 * how one is reached and changed. A const list has either form, any other one is full.
 *
 * An element that is passed to a change must not lie in the same list.
 */
#ifndef QUORUM_KV_TYPES_LIST_H
#define QUORUM_KV_TYPES_LIST_H

#include "kv/container.h"
#include "kv/element.h"

struct chunk;
struct list_value;

static inline struct list_value *list_value_of(struct container *container)
{
    return (struct list_value *)(void *)container;
}

static inline const struct list_value *list_value_of_const(const struct container *container)
{
    return (const struct list_value *)(const void *)container;
}

/* From now on an element of so many bytes, with those that tell its size, shares its chunk with no
 * other, in all lists of this process; UINT32_MAX: only where it has to. Shows in no result but the
 * memory used: for tests that want lists of many chunks. */
void list_set_lone_bytes(uint32_t bytes);

/* Whether any list gets a pack in this process; true at first. Shows in no result but the memory
 * used: for tests that compare the two forms. */
void list_allow_packs(bool allows);

/* Adds an element at the head or the tail. */
void list_value_push(struct list_value *list, bool at_head, struct slice element);

/* Removes number elements from index on; all of them are there. */
void list_value_remove(struct list_value *list, uint64_t index, uint64_t number);

/* Puts an element before the one at index; index may be the count. */
void list_value_insert(struct list_value *list, uint64_t index, struct slice element);

/* Replaces the element at an index below the count. */
void list_value_set(struct list_value *list, uint64_t index, struct slice element);

/* What it costs to reach an index, in steps of a work budget: the same on every node. */
uint64_t list_value_seek_steps(const struct list_value *list, uint64_t index);

enum { LIST_WALK_OFFSETS = 128 };

/* A walk over elements, forwards or backwards; void after any change of the list. */
struct list_walk {
    struct chunk *chunk; /* NULL in a pack */
    const uint8_t *at;   /* forwards: the next token; backwards: the first of the chunk or pack */
    uint64_t left;       /* elements to come */
    uint32_t left_here;  /* of them, those in this chunk or pack */
    bool is_backward;
    struct element_scratch scratch;
    uint16_t offsets[LIST_WALK_OFFSETS]; /* backwards: of the tokens to come, from at */
};

/* Begins at index (below the count); the next call gives that element. */
void list_walk_begin(struct list_walk *walk, const struct list_value *list, uint64_t index,
                     bool is_backward);

/* The next element; false at the end. It is borrowed until the list changes. The text of an integer
 * lies in walk->scratch, so it lasts only until the next call. */
bool list_walk_next(struct list_walk *walk, struct slice *out);

/* Removes the element that list_walk_next returned last; the walk stays valid. */
void list_walk_remove(struct list_walk *walk, struct list_value *list);

/* For container_type.h. It depends on the order of the elements, and on the encoding. */
uint64_t list_digest(const struct container *container);

extern const struct container_operations list_operations;

#endif
