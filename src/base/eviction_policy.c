/* eviction_policy.c -- see eviction_policy.h. */
#include "base/eviction_policy.h"

#include <stddef.h>

const char *const eviction_policy_names[] = {
    [EVICT_VOLATILE_LRU] = "volatile-lru",
    [EVICT_VOLATILE_LFU] = "volatile-lfu",
    [EVICT_VOLATILE_RANDOM] = "volatile-random",
    [EVICT_VOLATILE_TTL] = "volatile-ttl",
    [EVICT_VOLATILE_LRM] = "volatile-lrm",
    [EVICT_ALLKEYS_LRU] = "allkeys-lru",
    [EVICT_ALLKEYS_LFU] = "allkeys-lfu",
    [EVICT_ALLKEYS_RANDOM] = "allkeys-random",
    [EVICT_ALLKEYS_LRM] = "allkeys-lrm",
    [EVICT_NOTHING] = "noeviction",
    [EVICT_POLICIES] = NULL,
};
