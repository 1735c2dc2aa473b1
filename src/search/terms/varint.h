/* varint.h -- LEB128 numbers in memory that the index itself has written, so without checks. */
#ifndef QUORUM_SEARCH_TERMS_VARINT_H
#define QUORUM_SEARCH_TERMS_VARINT_H

#include <stddef.h>
#include <stdint.h>

enum { VARINT_BYTES_MAX = 10 };

/* Returns the number of bytes written. */
static inline size_t varint_write(uint8_t *at, uint64_t value)
{
    size_t size = 0;
    for (; value >= 0x80; value >>= 7) {
        at[size++] = (uint8_t)(value | 0x80);
    }
    at[size] = (uint8_t)value;
    return size + 1;
}

static inline uint64_t varint_take(const uint8_t **at)
{
    const uint8_t *bytes = *at;
    uint64_t value = *bytes & 0x7fu;
    for (unsigned shift = 7; *bytes++ >= 0x80; shift += 7) {
        value |= (uint64_t)(*bytes & 0x7fu) << shift;
    }
    *at = bytes;
    return value;
}

#endif
