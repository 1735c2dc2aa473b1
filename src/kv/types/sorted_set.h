/* sorted_set.h -- sorted sets: members with scores, ordered by (score, member bytes), and in a
 * dense order besides. See container.h for how one is reached and changed, and elements.h for
 * the dense order.
 */
#ifndef QUORUM_KV_TYPES_SORTED_SET_H
#define QUORUM_KV_TYPES_SORTED_SET_H

#include "kv/container.h"
#include "kv/container_limits.h"
#include "kv/types/elements.h"
#include "kv/types/sorted_order.h"

/* A const one may be a pack (container.h). */
struct sorted_set;

struct sorted_set *sorted_set_of(struct container *container);
const struct sorted_set *sorted_set_of_const(const struct container *container);

static inline const struct container *sorted_set_container(const struct sorted_set *set)
{
    return (const struct container *)(const void *)set;
}

/* Adds a member or gives it another score, which is not NaN; returns whether it was new. An equal
 * score changes nothing. With a new one beyond the limits, the set is no listpack any more, for
 * good.
 */
bool sorted_set_put(struct sorted_set *set, struct slice member, double score,
                    const struct container_limits *limits);

/* Removes a member; returns whether it was there. member may lie in the set. */
bool sorted_set_remove(struct sorted_set *set, struct slice member);

/* Removes number elements, all there, from a rank on, in their order. */
void sorted_set_remove_ranks(struct sorted_set *set, uint64_t first, uint64_t number);

/* Notes the removal of all elements as the call above does, for a change that removes the key with
 * them (keyspace_change.h, is_emptied). */
void sorted_set_note_removal_of_all(struct sorted_set *set);

/* Finds a member's score. */
bool sorted_set_score(const struct sorted_set *set, struct slice member, double *out);

/* Finds a member's place in ascending order, from 0. */
bool sorted_set_rank(const struct sorted_set *set, struct slice member, uint64_t *out);

/* Reads the element of a rank below the count into out, and returns out. */
const struct element *sorted_set_at(const struct sorted_set *set, uint64_t rank,
                                    struct element *out);

/* A walk in the order of ranks; void after a change of the set. */
struct sorted_walk {
    const struct container_pack *pack; /* or else: */
    struct sorted_place place;
    struct pack_place record; /* of the pack: the next one, or going backwards the one after it */
    const uint8_t *sizes;     /* of the pack: its column */
    bool is_backward;
    struct element element;
};

/* Begins at a rank; the walk is empty if the rank is out of range. */
void sorted_walk_begin(struct sorted_walk *walk, const struct sorted_set *set, uint64_t rank,
                       bool is_backward);

/* The next element, valid until the next call; NULL at the end. */
const struct element *sorted_walk_next(struct sorted_walk *walk);

/* One end of a range, by score or by member. */
struct sorted_bound {
    double score;
    struct slice member;
    int32_t infinity; /* -1, 1: below, above all members (of a range by member); else 0 */
    bool is_exclusive;
};

/* The number of elements that lie below a bound: those less than it, or (is_past) also those that
 * the bound itself takes in. With it, ranges of ranks come from ranges of scores or members:
 * [below(min, min.is_exclusive), below(max, !max.is_exclusive)). */
uint64_t sorted_set_below_score(const struct sorted_set *set, double score, bool is_past);
/* As sorted_set_below_score, by member, in a set whose members ascend with their scores, as they do
 * when all scores are the same. In others it is some number, the same on every node. */
uint64_t sorted_set_below_member(const struct sorted_set *set, struct slice member, bool is_past);

extern const struct container_operations sorted_set_operations;

#endif
