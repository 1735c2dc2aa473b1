/* json_digest.h -- a hash of the content of a JSON document. */
#ifndef QUORUM_KV_JSON_JSON_DIGEST_H
#define QUORUM_KV_JSON_JSON_DIGEST_H

#include <stdint.h>

struct container;

/* Documents with the same text have the same digest, whatever their blocks are. */
uint64_t json_digest(const struct container *document);

#endif
