/* set.h -- sets: members in a dense order. See container.h for how one is reached and changed. */
#ifndef QUORUM_KV_TYPES_SET_H
#define QUORUM_KV_TYPES_SET_H

#include "kv/container.h"
#include "kv/container_limits.h"
#include "kv/types/elements.h"

/* A const one may be a pack (container.h). */
struct set;

static inline struct set *set_of(struct container *container)
{
    return (struct set *)(void *)container;
}

static inline const struct set *set_of_const(const struct container *container)
{
    return (const struct set *)(const void *)container;
}

static inline const struct container *set_container(const struct set *set)
{
    return (const struct container *)(const void *)set;
}

/* Members; a set that is NULL has none. */
static inline uint32_t set_count(const struct set *set)
{
    return set == NULL ? 0 : (uint32_t)container_count(set_container(set));
}

/* Adds a member; returns whether it was new. An intset that is to hold more than the limits allow,
 * or what is no integer, is none any more, for good. */
bool set_add(struct set *set, struct slice member, const struct container_limits *limits);

/* Removes a member; returns whether it was there. */
bool set_remove(struct set *set, struct slice member);

/* Removes the member at a position below the count; the last one takes its place. */
void set_remove_at(struct set *set, uint32_t position);

bool set_has(const struct set *set, struct slice member);

extern const struct container_operations set_operations;

#endif
