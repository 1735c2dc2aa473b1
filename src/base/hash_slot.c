/* hash_slot.c -- see hash_slot.h. */
#include "base/hash_slot.h"

struct slice hash_slot_tag(struct slice key)
{
    const uint8_t *open = key.size == 0 ? NULL : memchr(key.bytes, '{', key.size);
    if (open == NULL) {
        return key;
    }
    const uint8_t *begin = open + 1;
    size_t left = key.size - (size_t)(begin - key.bytes);
    const uint8_t *close = left == 0 ? NULL : memchr(begin, '}', left);
    return close == NULL || close == begin ? key : slice_of(begin, (size_t)(close - begin));
}

/* CRC-16/XMODEM: polynomial x^16 + x^12 + x^5 + 1, initial value 0. The polynomial has so few terms
 * that the remainder of a whole byte takes four shifts and no table. */
uint32_t hash_slot(struct slice key)
{
    struct slice tag = hash_slot_tag(key);
    uint32_t crc = 0;
    for (size_t i = 0; i < tag.size; i++) {
        uint32_t high = (crc >> 8 ^ tag.bytes[i]) & UINT8_MAX;
        high ^= high >> 4;
        crc = crc << 8 ^ high << 12 ^ high << 5 ^ high;
    }
    return crc % HASH_SLOTS;
}

uint32_t hash_slot_of_pattern(struct slice pattern)
{
    size_t size = 0;
    while (size < pattern.size && memchr("*?[\\", pattern.bytes[size], 4) == NULL) {
        size++;
    }
    struct slice literal = slice_of(pattern.bytes, size);
    bool is_fixed = size == pattern.size || hash_slot_tag(literal).size < size;
    return is_fixed ? hash_slot(literal) : HASH_SLOTS;
}
