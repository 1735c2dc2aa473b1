/* eviction_policy.h -- maxmemory-policy: which keys go when they take more than maxmemory. */
#ifndef QUORUM_BASE_EVICTION_POLICY_H
#define QUORUM_BASE_EVICTION_POLICY_H

/* In the order that Redis lists them. */
enum eviction_policy {
    EVICT_VOLATILE_LRU,
    EVICT_VOLATILE_LFU,
    EVICT_VOLATILE_RANDOM,
    EVICT_VOLATILE_TTL,
    EVICT_VOLATILE_LRM,
    EVICT_ALLKEYS_LRU,
    EVICT_ALLKEYS_LFU,
    EVICT_ALLKEYS_RANDOM,
    EVICT_ALLKEYS_LRM,
    EVICT_NOTHING,
    EVICT_POLICIES,
};

/* Their names, with a NULL at the end. */
extern const char *const eviction_policy_names[EVICT_POLICIES + 1];

#endif
