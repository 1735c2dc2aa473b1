/* element_digest.c -- see element_digest.h. */
#include "kv/types/element_digest.h"

#include "base/hash.h"
#include "kv/container_type.h"
#include "kv/types/container_types.h"

uint64_t digest_in_any_order(const struct container *container)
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

uint64_t digest_in_order(const struct container *container)
{
    struct buf bytes = {0};
    container_encode(container, &bytes);
    uint64_t digest = hash_bytes(CONTAINER_DIGEST_SEED, buf_slice(&bytes));
    buf_deinit(&bytes);
    return digest;
}
