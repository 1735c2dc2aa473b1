/* dense_packing.h -- moves the elements of a hash, set or sorted set between a pack and a table.
 *
 * Private to kv. A listpack or intset leaves its pack at about three quarters of what a pack can
 * hold, and another encoding at DENSE_PACK_OTHER_COUNT_MAX. A table is faster there, but can take
 * twenty times the memory, so a frugal container (container.h) puts the step off until its pack is
 * full.
 *
 * A container returns to a pack at the end of a change that leaves it with half of the elements it
 * had then, so that converting back and forth costs a constant for each element added or removed.
 */
#ifndef QUORUM_KV_TYPES_DENSE_PACKING_H
#define QUORUM_KV_TYPES_DENSE_PACKING_H

#include "kv/types/dense_container.h"
#include "kv/types/elements.h"

enum {
    /* What a pack can hold: less than a container with parts has (container_parts.h). Part of the
     * replicated behaviour. Neither is a round number at which an application would cap a value,
     * and so cross it with every write. */
    DENSE_PACK_COUNT_MAX = 1021,
    DENSE_PACK_SORTED_COUNT_MAX = 253,
    /* The limit of the encodings other than listpack and intset. Redis 7.0 gives one of them to
     * every set of text. */
    DENSE_PACK_OTHER_COUNT_MAX = 128,
};

/* Whether the container has a pack that may hold count elements, after it has taken one with so
 * many bytes of member and value. The encoding is already what it will be then. */
bool dense_container_has_room(const struct dense_container *dense, uint64_t count,
                              uint64_t text_size);

static inline uint64_t dense_pack_count_max(enum value_type type)
{
    return value_type_is_sorted(type) ? DENSE_PACK_SORTED_COUNT_MAX : DENSE_PACK_COUNT_MAX;
}

/* Before an element is added or replaced, as for dense_container_has_room: sets outgrew_pack if a
 * node may hold the container in a pack, and no pack can take the change. Only replicated facts
 * decide that, whatever form the container has here. */
static inline void dense_container_note_growth(struct dense_container *dense, uint64_t count,
                                               uint64_t text_size)
{
    struct full_container *container = &dense->container;
    uint64_t count_max = dense_pack_count_max(container->head.type);
    if ((count > count_max || text_size > PACK_TEXT_BYTES_MAX) && container->count <= count_max &&
        container->text_bytes <= CONTAINER_PACK_BYTES_MAX &&
        container->text_bytes < container->count * PACK_TEXT_BYTES_MAX) {
        container->outgrew_pack = true;
    }
}

/* Moves the elements from the pack to the table, if there is a pack. */
void dense_container_unpack(struct dense_container *dense);

/* Moves the elements from the table to a new pack; false, with nothing moved, if they do not fit.
 */
bool dense_container_repack(struct dense_container *dense);

/* Whether there is a pack, or is one now because the table has shrunk enough. */
static inline bool dense_container_may_close(struct dense_container *dense)
{
    return dense->pack != NULL || (dense->container.count <= dense->container.repack_count &&
                                   dense_container_repack(dense));
}

/* For adding what a walk of another container returns: fetches what later elements will need. */
static inline void dense_container_prefetch_copy(const struct dense_container *dense,
                                                 const struct element_walk *walk)
{
    if (walk->table != NULL) {
        dense_table_prefetch_copy(&dense->table, walk->table, walk->position);
    }
}

/* Whether any container gets a pack in this process; true at first. Shows in no result but the
 * memory used: for tests that compare the two forms. */
void dense_container_allow_packs(bool allows);

#endif
