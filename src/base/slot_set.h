/* slot_set.h -- a set of hash slots (hash_slot.h). Zeroed memory is the empty set. */
#ifndef QUORUM_BASE_SLOT_SET_H
#define QUORUM_BASE_SLOT_SET_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/bytes.h"
#include "base/hash_slot.h"

struct slot_set {
    uint64_t words[HASH_SLOTS / 64];
};

/* Both ends belong to the range. */
struct slot_range {
    uint32_t first;
    uint32_t last;
};

static inline bool slot_set_has(const struct slot_set *set, uint32_t slot)
{
    return (set->words[slot / 64] >> (slot % 64) & 1) != 0;
}

void slot_set_add_range(struct slot_set *set, struct slot_range range);
void slot_set_add(struct slot_set *set, const struct slot_set *other);
void slot_set_remove(struct slot_set *set, const struct slot_set *other);

uint32_t slot_set_count(const struct slot_set *set);
bool slot_set_overlaps(const struct slot_set *set, const struct slot_set *other);
bool slot_set_contains(const struct slot_set *set, const struct slot_set *other);

/* Finds the first range that begins at from or later. False: there is none. */
bool slot_set_next_range(const struct slot_set *set, uint32_t from, struct slot_range *out);

/* Bytes: a varint count of ranges, then u16 first and u16 last of each, ascending. */
void slot_set_encode(const struct slot_set *set, struct buf *out);
/* Leaves the reader bad if the bytes are malformed. */
void slot_set_decode(struct bytes_reader *reader, struct slot_set *out);

/* Text: "0-99,105,200-299", with this separator between ranges. The empty set has no text. */
void slot_set_format(const struct slot_set *set, char separator, struct buf *out);
/* Adds the slots of such a text, whose ranges are separated by commas or spaces. False: the text is
 * malformed or empty. */
MUST_CHECK bool slot_set_parse(struct slice text, struct slot_set *set);

#endif
