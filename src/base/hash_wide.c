/* hash_wide.c -- see hash_wide.h. libxxhash takes the widest registers that it is compiled for. */
#include "base/hash_wide.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

uint64_t hash_wide_bytes(uint64_t seed, struct slice bytes)
{
    return XXH3_64bits_withSeed(bytes.bytes, bytes.size, seed);
}

void hash_wide_add(void *state, struct slice bytes)
{
    (void)XXH3_64bits_update(state, bytes.bytes, bytes.size);
}
