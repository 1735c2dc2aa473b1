/* elements.h -- reading the elements of a hash, a set or a sorted set, whatever form it has.
 *
 * Private to kv and the handlers in command. Positions are those of the dense order
 * (dense_table.h). The fields of a hash whose time has come are read like any other: see
 * hash_table_is_living.
 */
#ifndef QUORUM_KV_TYPES_ELEMENTS_H
#define QUORUM_KV_TYPES_ELEMENTS_H

#include "kv/pack/pack.h"
#include "kv/types/dense_table.h"

/* Its text is borrowed from the container until the next change, or lies in its own scratch. A
 * caller that needs the text for longer than the struct must copy it. */
struct element {
    struct slice member;
    struct slice value; /* of a hash; empty otherwise */
    double score;       /* of a sorted set; 0 otherwise */
    struct element_scratch member_scratch;
    struct element_scratch value_scratch;
};

/* For the types: read an element from where it is stored. */
void element_of_record(const struct container_pack *pack, struct pack_place place,
                       struct element *out);

static inline void element_of_entry(enum value_type type, const struct dense_entry *entry,
                                    struct element *out)
{
    out->member = dense_entry_member(entry);
    out->value = type == VALUE_TYPE_HASH ? dense_entry_value(entry) : slice_of(NULL, 0);
    out->score = 0;
    if (value_type_is_sorted(type)) {
        memcpy(&out->score, dense_entry_value(entry).bytes, sizeof(out->score));
    }
}

/* Reads the element at a position below the count into out, and returns out. */
const struct element *elements_at(const struct container *container, uint64_t position,
                                  struct element *out);

/* Reads the element with a member into out and returns out, or NULL if there is none. */
const struct element *elements_find(const struct container *container, struct slice member,
                                    struct element *out);

/* Prefetches the elements at these positions, so that their cache misses overlap. */
void elements_prefetch(const struct container *container, const uint32_t *positions,
                       uint32_t count);

/* The position of a member, or UINT64_MAX if there is none. */
uint64_t elements_position(const struct container *container, struct slice member);

/* Writes all members of a set that holds only integers to out, in the dense order. */
void elements_get_integers(const struct container *container, int64_t *out);

/* A walk in the dense order; invalid after a change of the container. */
struct element_walk {
    const struct container *container;
    const struct dense_table *table; /* NULL: the elements are in a pack */
    const uint8_t *sizes;            /* the column, of a pack whose records are read in a row */
    const uint8_t *record;           /* of such a pack: the next one */
    enum value_type type;
    uint32_t count;
    uint32_t position; /* of the next element */
    struct element element;
};

/* Begins at a position up to the count. A container that is NULL has no elements. */
void element_walk_begin(struct element_walk *walk, const struct container *container,
                        uint64_t position);

/* The next element, valid until the next call; NULL at the end. Records with a text member, the
 * most common ones, are read without a call. */
static inline const struct element *element_walk_next(struct element_walk *walk)
{
    uint32_t position = walk->position;
    struct element *element = &walk->element;
    if (position == walk->count) {
        return NULL;
    }
    walk->position++;
    if (walk->table != NULL) {
        element_of_entry(walk->type, dense_table_at(walk->table, position), element);
        return element;
    }
    if (walk->sizes == NULL) {
        return elements_at(walk->container, position, element);
    }
    const uint8_t *record = walk->record;
    const uint8_t *member = record;
    walk->record += walk->sizes[position];
    if (walk->type == VALUE_TYPE_HASH) {
        member += element_size(record);
        element->value = element_text(record, &element->value_scratch);
    }
    element->member =
        pack_record_member(slice_of(member, (size_t)(walk->record - member)),
                           walk->sizes[walk->count + position], &element->member_scratch);
    return element;
}

/* The next part of a walk that changes may interrupt. It runs from the end of the order to its
 * start, so that an element that moves into a gap is met at least once. The cursor is 0 at first.
 * The caller visits up to count positions, from the returned one to before *end. The returned one
 * is also the next cursor, and 0 when the walk is complete. */
uint64_t elements_scan(const struct container *container, uint64_t cursor, uint64_t count,
                       uint64_t *end);

#endif
