/* json_cbor.h -- translates the CBOR (RFC 8949) that later versions of RedisJSON save to JSON text.
 *
 * It accepts the typed arrays of RFC 8746, and tag 0x10000 for an array of bfloat16. A float keeps
 * its exact value, and becomes null if it is not finite, as in RedisJSON.
 */
#ifndef QUORUM_KV_JSON_JSON_CBOR_H
#define QUORUM_KV_JSON_JSON_CBOR_H

#include "base/buf.h"

/* Appends the text. Returns NULL, or a static text for a user, which may be json_too_deep. */
const char *json_translate_cbor(struct slice cbor, struct buf *text);

#endif
