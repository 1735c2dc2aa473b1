/* listed.h -- the order in which Redis lists the members of small containers, which programs have
 * come to rely on: sets of integers by their value, small sorted sets by their scores. Their dense
 * order is replicated state and differs from that. Small hashes lie in the order that Redis has,
 * that of insertion. Private to this directory.
 */
#ifndef QUORUM_COMMAND_LISTED_H
#define QUORUM_COMMAND_LISTED_H

#include "kv/container.h"
#include "wire/reply.h"

/* The members of a set of integers. Zeroed memory is an empty one. */
struct listed {
    uint32_t count;
    uint32_t capacity;
    int64_t *integers;
};
void listed_deinit(struct listed *listed);

/* Whether a container has the encoding of small ones. */
bool listed_is_small(const struct container *container);

/* Lists a small set in an empty one, in its order. */
void listed_fill(struct listed *listed, const struct container *set);

/* Adds a member of a set that is made for a reply; false: it is no integer, and Redis would list
 * the set in no particular order. */
bool listed_add_integer(struct listed *listed, struct slice member);

/* Puts what was added in its order. */
void listed_sort(struct listed *listed);

/* Replies with each member, without a header. */
void listed_reply(const struct listed *listed, struct reply *reply);

#endif
