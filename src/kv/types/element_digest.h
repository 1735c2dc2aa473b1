/* element_digest.h -- digests of a container's encoded elements, for container_type.h. */
#ifndef QUORUM_KV_TYPES_ELEMENT_DIGEST_H
#define QUORUM_KV_TYPES_ELEMENT_DIGEST_H

#include "kv/container.h"

/* Depends on the order of the elements, and on the container's encoding. */
uint64_t digest_in_order(const struct container *container);

/* Depends only on the elements. The type must be able to encode a single position. */
uint64_t digest_in_any_order(const struct container *container);

#endif
