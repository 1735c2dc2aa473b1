/* placement.h -- where a node runs, and how much it is preferred as the leader. */
#ifndef QUORUM_BASE_PLACEMENT_H
#define QUORUM_BASE_PLACEMENT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"

enum {
    PLACEMENT_ZONE_BYTES = 64, /* with the NUL; a Kubernetes label value fits */
    PLACEMENT_PRIORITY_DEFAULT = 100,
    PLACEMENT_PRIORITY_MAX = 1000,
};

/* Zeroed memory stands for a node that reports nothing, such as one of version 0.2.0. */
struct placement {
    bool is_known;
    uint32_t priority;               /* leader-priority */
    char zone[PLACEMENT_ZONE_BYTES]; /* availability-zone; "": none */
};

/* The priority by which a node is treated. */
static inline uint32_t placement_priority(const struct placement *placement)
{
    return placement->is_known ? placement->priority : PLACEMENT_PRIORITY_DEFAULT;
}

/* Whether text may name a zone. Such a name needs no escaping in INFO, JSON, metrics or HTML. */
bool placement_is_zone(struct slice text);

#endif
