/* removals.c -- see removals.h. */
#include "kv/keyspace/removals.h"

#include "base/bytes.h"
#include "base/mem.h"

enum { TAG_BITS = 16 };

static uint16_t tag_of(uint64_t word)
{
    return (uint16_t)word;
}

uint32_t removals_set_of(uint64_t hash)
{
    return (uint32_t)(hash >> TAG_BITS) % REMOVALS_SETS;
}

void removals_deinit(struct removals *removals)
{
    mem_free(removals->sets);
    removals->sets = NULL;
}

/* The word replaces the one with the same tag, or else the lowest, if it is higher. */
static void insert(struct removals *removals, uint32_t set, uint64_t word)
{
    if (removals->sets == NULL) {
        removals->sets = mem_alloc_zeroed(REMOVALS_SETS, sizeof(*removals->sets));
    }
    uint64_t *ways = removals->sets[set];
    const uint16_t tag = tag_of(word);
    for (uint32_t i = 0; i < REMOVALS_WAYS; i++) {
        uint64_t held = ways[i];
        if (word > held) {
            ways[i] = word;
            word = held;
        }
        if (tag_of(held) == tag) {
            return;
        }
    }
}

void removals_add(struct removals *removals, uint64_t hash, uint64_t index)
{
    insert(removals, removals_set_of(hash), index << TAG_BITS | tag_of(hash));
}

bool removals_has(const struct removals *removals, uint64_t hash, uint64_t after_index)
{
    if (removals->sets == NULL) {
        return false;
    }
    const uint64_t *ways = removals->sets[removals_set_of(hash)];
    for (uint32_t i = 0; i < REMOVALS_WAYS; i++) {
        if (ways[i] >> TAG_BITS <= after_index) {
            return false;
        }
        if (tag_of(ways[i]) == tag_of(hash)) {
            return true;
        }
    }
    return true; /* the key may have been displaced */
}

void removals_encode(const struct removals *removals, struct buf *out)
{
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        bytes_put_varint(out, removals->cleared_index[i]);
        bytes_put_varint(out, removals->swapped_index[i]);
    }
    for (uint32_t set = 0; removals->sets != NULL && set < REMOVALS_SETS; set++) {
        for (uint32_t i = 0; i < REMOVALS_WAYS && removals->sets[set][i] != 0; i++) {
            bytes_put_varint(out, set);
            bytes_put_u64(out, removals->sets[set][i]);
        }
    }
}

enum result removals_decode(struct slice bytes, struct removals *removals)
{
    struct bytes_reader reader = bytes_reader_of(bytes);
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        removals->cleared_index[i] = bytes_get_varint(&reader);
        removals->swapped_index[i] = bytes_get_varint(&reader);
    }
    while (!reader.bad && bytes_left(&reader) > 0) {
        uint64_t set = bytes_get_varint(&reader);
        if (set >= REMOVALS_SETS) {
            return RESULT_CORRUPT;
        }
        insert(removals, (uint32_t)set, bytes_get_u64(&reader));
    }
    return reader.bad ? RESULT_CORRUPT : RESULT_OK;
}
