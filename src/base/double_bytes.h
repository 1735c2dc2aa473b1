/* double_bytes.h -- a double as the 64 bits of IEEE 754, and those as little-endian bytes. */
#ifndef QUORUM_BASE_DOUBLE_BYTES_H
#define QUORUM_BASE_DOUBLE_BYTES_H

#include "base/bytes.h"

static inline uint64_t double_to_bits(double value)
{
    uint64_t bits;
    memcpy(&bits, &value, sizeof(bits));
    return bits;
}

static inline double double_of_bits(uint64_t bits)
{
    double value;
    memcpy(&value, &bits, sizeof(value));
    return value;
}

static inline double bytes_read_double(const uint8_t *at)
{
    return double_of_bits(bytes_read_u64(at));
}

static inline void bytes_set_double(uint8_t *at, double value)
{
    bytes_set_u64(at, double_to_bits(value));
}

static inline void bytes_put_double(struct buf *buf, double value)
{
    bytes_put_u64(buf, double_to_bits(value));
}

static inline double bytes_get_double(struct bytes_reader *reader)
{
    return double_of_bits(bytes_get_u64(reader));
}

#endif
