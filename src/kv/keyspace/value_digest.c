/* value_digest.c -- a hash of one value: see value_digest.h. */
#include "kv/keyspace/value_digest.h"

#include "base/hash.h"
#include "kv/types/type_table.h"

/* Fixed, so that nodes can compare. */
#define SEED_STRING 0x737472696e672d64u

uint64_t value_digest(const struct value *value)
{
    if (value->type == VALUE_TYPE_STRING) {
        char scratch[NUMBER_INT64_BYTES];
        return hash_bytes(SEED_STRING, value_text(value, scratch));
    }
    return hash_mix(value->type, container_types[value->type].digest(value->container));
}
