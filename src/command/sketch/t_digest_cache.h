/* t_digest_cache.h -- the merged centroids of the digests that were read most recently.
 *
 * A read may not change a digest, so it compresses a copy. This cache keeps the result together
 * with the stored bytes, and returns it only for exactly those bytes. Nothing has to invalidate it,
 * and a hit shows only in the time. It has a fixed size, and belongs to the event loop's thread.
 */
#ifndef QUORUM_COMMAND_SKETCH_T_DIGEST_CACHE_H
#define QUORUM_COMMAND_SKETCH_T_DIGEST_CACHE_H

#include "command/sketch/t_digest.h"

/* Sets the centroids, count, unread and is_irregular of an unchanged digest, which has allocated
 * all of its centroids. False: the cache lacks it, and nothing has changed. */
bool t_digest_cache_get(struct t_digest *digest);

/* Keeps the centroids as the result for the bytes of the digest's container, if both fit. */
void t_digest_cache_put(const struct t_digest *digest);

#endif
