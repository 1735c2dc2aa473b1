/* value_digest.c -- a hash of one value: see value_digest.h. */
#include "kv/keyspace/value_digest.h"

#include "base/hash.h"
#include "kv/types/container_types.h"
#include "kv/types/type_table.h"

/* Fixed, so that nodes can compare. */
#define SEED_STRING 0x737472696e672d64u

static uint64_t digest_elements(const struct container *container)
{
    struct buf bytes = {0};
    uint64_t sum = 0;
    for (uint64_t i = 0; i < container_count(container); i++) {
        buf_clear(&bytes);
        container_encode_elements(container, i, i + 1, &bytes);
        sum += hash_bytes(CONTAINER_DIGEST_SEED, buf_slice(&bytes));
    }
    buf_deinit(&bytes);
    return sum;
}

uint64_t value_digest(const struct value *value)
{
    if (value->type == VALUE_TYPE_STRING) {
        char scratch[NUMBER_INT64_BYTES];
        return hash_bytes(SEED_STRING, value_text(value, scratch));
    }
    const struct container_type *type = &container_types[value->type];
    return hash_mix(value->type, type->digest == NULL ? digest_elements(value->container)
                                                      : type->digest(value->container));
}
