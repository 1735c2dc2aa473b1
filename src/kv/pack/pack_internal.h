/* pack_internal.h -- how a pack stores a member, and other things for this directory only. */
#ifndef QUORUM_KV_PACK_PACK_INTERNAL_H
#define QUORUM_KV_PACK_PACK_INTERNAL_H

#include "base/hash.h"
#include "kv/pack/pack.h"

struct pack_key {
    uint8_t print;
    struct slice bytes; /* the member's own, or high_bits */
    uint8_t high_bits[sizeof(int64_t)];
};

/* How many of an integer's lowest bits are in its print. */
static inline uint32_t pack_key_low_bits(const struct container_pack *pack)
{
    return pack_is_of_integers(pack) ? 8 : PACK_LOW_BITS;
}

/* Mixed into the lowest bits, so that multiples of 256 or 1,000 have different prints. */
static inline uint32_t pack_key_mask(int64_t high)
{
    return (uint32_t)((uint64_t)high * 0x9e3779b97f4a7c15u >> 56);
}

/* The bytes that the higher bits of an integer need. */
static inline uint32_t pack_key_high_bytes(int64_t high)
{
    return high == 0 ? 0 : element_integer_bytes(high);
}

/* Collisions need no secret seed: they cost one pass over a small pack at most. Most members are
 * covered by two loads, which may overlap. */
static inline uint8_t pack_key_text_print(struct slice text)
{
    uint64_t bits = 0;
    if (text.size < 4 || text.size > 16) {
        bits = hash_bytes(0, text);
    } else if (text.size <= 8) {
        bits = bytes_read_u32(text.bytes + text.size - 4) | (uint64_t)bytes_read_u32(text.bytes)
                                                                << 32;
    } else {
        bits = bytes_read_u64(text.bytes) * 0xd6e8feb86659fd93u +
               bytes_read_u64(text.bytes + text.size - 8);
    }
    return (uint8_t)((bits ^ bits >> 29) * 0x9e3779b97f4a7c15u >> (64 - PACK_LOW_BITS));
}

/* Makes the key of a member; false if the member does not fit a pack of integers. */
static inline bool pack_key_of(const struct container_pack *pack, struct slice member,
                               struct pack_key *key)
{
    bool is_of_integers = pack_is_of_integers(pack);
    int64_t integer = 0;
    if (!element_is_integer(member, &integer)) {
        key->print = pack_key_text_print(member);
        key->bytes = member;
        return !is_of_integers;
    }
    int64_t high = integer >> pack_key_low_bits(pack);
    uint32_t needed = pack_key_high_bytes(high);
    uint32_t size = is_of_integers ? pack->head.pack_layout - 1u : needed;
    key->print = (uint8_t)(((uint32_t)integer ^ pack_key_mask(high)) |
                           (is_of_integers ? 0u : PACK_INTEGER_PRINT));
    element_put_integer(key->high_bits, high, size);
    key->bytes = slice_of(key->high_bits, size);
    return needed <= size;
}

/* Makes the first old_size bytes of the record at a place new_size bytes, which the caller writes.
 */
struct container_pack *pack_resize_token(struct container_pack *pack, struct pack_place place,
                                         uint32_t old_size, uint32_t new_size);

#endif
