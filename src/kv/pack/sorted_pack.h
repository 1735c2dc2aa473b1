/* sorted_pack.h -- the pack of a sorted set: records by (score, member), each with its position in
 * the dense order. See pack.h. The index of a record is its rank.
 */
#ifndef QUORUM_KV_PACK_SORTED_PACK_H
#define QUORUM_KV_PACK_SORTED_PACK_H

#include "kv/pack/pack.h"

static inline double sorted_pack_score(const struct container_pack *pack, struct pack_place place)
{
    return element_score(pack_token(pack, place));
}

/* The place of a position in the dense order, which is below the count. */
struct pack_place sorted_pack_at(const struct container_pack *pack, uint32_t position);

/* The position in the dense order of the member at a place. */
uint32_t sorted_pack_position(const struct container_pack *pack, struct pack_place place);

/* How many scores are less than a score, or (is_past) not greater. */
uint32_t sorted_pack_below(const struct container_pack *pack, double score, bool is_past);

/* Adds a member that is not there, at the end of the dense order. The conditions are those of
 * pack_insert, and the count is below PACK_SORTED_COUNT_MAX. */
struct container_pack *sorted_pack_add(struct container_pack *pack, struct slice member,
                                       double score);

/* Gives the member at a place another score, under the conditions of pack_insert. */
struct container_pack *sorted_pack_set_score(struct container_pack *pack, struct pack_place place,
                                             struct slice member, double score);

/* Removes the member at a place; the last one of the dense order takes its position. */
struct container_pack *sorted_pack_remove(struct container_pack *pack, struct pack_place place);

#endif
