/* item_facts.h -- what is known of a key's value even while it is not in memory. */
#ifndef QUORUM_KV_KEYSPACE_ITEM_FACTS_H
#define QUORUM_KV_KEYSPACE_ITEM_FACTS_H

#include "kv/value.h"

struct item_facts {
    enum value_type type;
    enum value_encoding encoding;
    uint64_t bytes; /* the size of a string, 0 for an integer, or container_data_bytes */
    uint64_t count; /* container_count; 0 for a string */
};

#endif
