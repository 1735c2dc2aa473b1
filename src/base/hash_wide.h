/* hash_wide.h -- XXH3 of long inputs with the wide registers of AVX2 (private to hash.c).
 *
 * The results are those of hash.c's own code, in half the time. The Makefile has this file alone
 * compiled for such processors, so nothing here may be called on another.
 */
#ifndef QUORUM_BASE_HASH_WIDE_H
#define QUORUM_BASE_HASH_WIDE_H

#include <stdint.h>

#include "base/slice.h"

uint64_t hash_wide_bytes(uint64_t seed, struct slice bytes);

/* state is an XXH3_state_t. */
void hash_wide_add(void *state, struct slice bytes);

#endif
