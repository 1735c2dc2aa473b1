/* murmur.h -- the hashes that the formats of HyperLogLogs and sketches prescribe.
 *
 * They are Austin Appleby's MurmurHash2 and MurmurHash64A (public domain), of little-endian words.
 * Anybody can compute collisions, so no table of ours is keyed by them.
 */
#ifndef QUORUM_BASE_MURMUR_H
#define QUORUM_BASE_MURMUR_H

#include <stdint.h>

#include "base/slice.h"

uint32_t murmur_32(struct slice bytes, uint32_t seed);
uint64_t murmur_64(struct slice bytes, uint64_t seed);

#endif
