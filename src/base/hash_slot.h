/* hash_slot.h -- to which of Redis Cluster's 16384 slots a key belongs.
 * Source: Redis documentation, "Redis cluster specification". */
#ifndef QUORUM_BASE_HASH_SLOT_H
#define QUORUM_BASE_HASH_SLOT_H

#include <stdint.h>

#include "base/slice.h"

enum { HASH_SLOTS = 16384 };

/* Of a key with {...} in it, what stands between the first such braces decides, unless that is
 * nothing: so keys can be kept together. */
uint32_t hash_slot(struct slice key);

/* The part of a key that decides: its tag, or all of it. */
struct slice hash_slot_tag(struct slice key);

/* The slot of all keys that match a glob pattern; HASH_SLOTS: they can be in several. */
uint32_t hash_slot_of_pattern(struct slice pattern);

#endif
