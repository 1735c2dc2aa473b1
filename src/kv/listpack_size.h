/* listpack_size.h -- how many bytes an element takes in Redis's listpacks: what tells there when a
 * node of a stream is full, and so how much XTRIM ~ removes.
 *
 * Source: the sizes of listpacks in dumps of redis-server 7.0.15.
 */
#ifndef QUORUM_KV_LISTPACK_SIZE_H
#define QUORUM_KV_LISTPACK_SIZE_H

#include <stdint.h>

/* Of a listpack without elements. */
#define LISTPACK_SIZE_EMPTY 7u

/* Each is the size of the encoded element and of the length that follows it. */
static inline uint64_t listpack_size_of_integer(int64_t integer)
{
    if (integer >= 0 && integer <= INT8_MAX) {
        return 2;
    }
    uint64_t magnitude = integer < 0 ? ~(uint64_t)integer : (uint64_t)integer;
    if (magnitude < 1 << 15) {
        return magnitude < 1 << 12 ? 3 : 4;
    }
    return magnitude < 1 << 23 ? 5 : magnitude < UINT64_C(1) << 31 ? 6 : 10;
}

/* Of a text of that size that is no integer. */
static inline uint64_t listpack_size_of_string(uint64_t size)
{
    uint64_t encoded = size + (size < 1 << 6 ? 1 : size < 1 << 12 ? 2 : 1 + sizeof(uint32_t));
    uint64_t whole = encoded + 1;
    for (; encoded >= 0x80; encoded >>= 7) { /* The length has seven bits a byte. */
        whole++;
    }
    return whole;
}

#endif
