/* stream_varint.h -- the varints of base/bytes.h without bounds checks, for the bytes of a stream's
 * nodes. For the stream*.c files alone.
 */
#ifndef QUORUM_KV_STREAM_STREAM_VARINT_H
#define QUORUM_KV_STREAM_STREAM_VARINT_H

#include <stdint.h>
#include <string.h>

enum { STREAM_VARINT_BYTES_MAX = 10 };

/* Writes a number and returns the address behind it. */
static inline uint8_t *stream_varint_put(uint8_t *at, uint64_t value)
{
    for (; value >= 0x80; value >>= 7) {
        *at++ = (uint8_t)(value | 0x80);
    }
    *at = (uint8_t)value;
    return at + 1;
}

/* Reads a well-formed number and moves *at behind it. */
static inline uint64_t stream_varint_take(const uint8_t **at)
{
    uint64_t byte = *(*at)++;
    uint64_t value = byte & 0x7f;
    for (unsigned shift = 7; byte >= 0x80; shift += 7) {
        byte = *(*at)++;
        value |= (byte & 0x7f) << shift;
    }
    return value;
}

/* Writes a number at start, where one byte was left free before the bytes up to end. These move up
 * if the number needs more. Returns their new end. */
static inline uint8_t *stream_varint_put_before(uint8_t *start, uint8_t *end, uint64_t value)
{
    size_t more = 0;
    for (uint64_t rest = value >> 7; rest != 0; rest >>= 7) {
        more++;
    }
    if (more > 0) {
        memmove(start + 1 + more, start + 1, (size_t)(end - start) - 1);
    }
    (void)stream_varint_put(start, value);
    return end + more;
}

#endif
