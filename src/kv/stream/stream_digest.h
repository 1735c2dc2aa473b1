/* stream_digest.h -- the digest of a stream, for container_type.h. */
#ifndef QUORUM_KV_STREAM_STREAM_DIGEST_H
#define QUORUM_KV_STREAM_STREAM_DIGEST_H

#include "kv/container.h"

/* Covers entries, groups, consumers and pending entries, but not how entries form nodes. */
uint64_t stream_digest(const struct container *container);

#endif
