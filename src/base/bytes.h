/* bytes.h -- explicit little-endian numbers and varints: structs are never written to disk or wire.
 *
 * A varint is LEB128: seven bits a byte, least significant first, high bit set on all but the last;
 * only the shortest form of a number is taken.
 */
#ifndef QUORUM_BASE_BYTES_H
#define QUORUM_BASE_BYTES_H

#include <stdint.h>

#include "base/buf.h"
#include "base/result.h"
#include "base/slice.h"

/* Appends a number in little-endian order. */
void bytes_put_u8(struct buf *buf, uint8_t value);
void bytes_put_u16(struct buf *buf, uint16_t value);
void bytes_put_u32(struct buf *buf, uint32_t value);
void bytes_put_u64(struct buf *buf, uint64_t value);
void bytes_put_varint(struct buf *buf, uint64_t value);

/* Appends a varint length and the bytes. */
void bytes_put_slice(struct buf *buf, struct slice slice);

/* The same for several slices, with one reservation. */
void bytes_put_slices(struct buf *buf, const struct slice *slices, size_t count);

/* Writes a number at a place of at least 4 or 8 bytes. */
void bytes_set_u32(uint8_t *at, uint32_t value);
void bytes_set_u64(uint8_t *at, uint64_t value);

/* Written out, each becomes one load. */
static inline uint32_t bytes_read_u32(const uint8_t *at)
{
    return (uint32_t)at[0] | (uint32_t)at[1] << 8 | (uint32_t)at[2] << 16 | (uint32_t)at[3] << 24;
}

static inline uint64_t bytes_read_u64(const uint8_t *at)
{
    return (uint64_t)at[0] | (uint64_t)at[1] << 8 | (uint64_t)at[2] << 16 | (uint64_t)at[3] << 24 |
           (uint64_t)at[4] << 32 | (uint64_t)at[5] << 40 | (uint64_t)at[6] << 48 |
           (uint64_t)at[7] << 56;
}

/* The same with the highest byte first, so that comparing bytes compares numbers. */
void bytes_set_u64_big_endian(uint8_t *at, uint64_t value);
uint64_t bytes_read_u64_big_endian(const uint8_t *at);

/* A reader over borrowed bytes. The first read past the end, or a malformed varint, sets bad and
 * yields zeros from then on, so a decoder checks once, at its end. */
struct bytes_reader {
    const uint8_t *at;
    const uint8_t *end;
    bool bad;
};

static inline struct bytes_reader bytes_reader_of(struct slice slice)
{
    return (struct bytes_reader){slice.bytes,
                                 slice.size == 0 ? slice.bytes : slice.bytes + slice.size, false};
}

static inline size_t bytes_left(const struct bytes_reader *reader)
{
    return (size_t)(reader->end - reader->at);
}

uint8_t bytes_get_u8(struct bytes_reader *reader);
uint16_t bytes_get_u16(struct bytes_reader *reader);
uint32_t bytes_get_u32(struct bytes_reader *reader);
uint64_t bytes_get_u64(struct bytes_reader *reader);
uint64_t bytes_get_long_varint(struct bytes_reader *reader);

/* Nearly all are small: lengths, and numbers beside others. */
static inline uint64_t bytes_get_varint(struct bytes_reader *reader)
{
    bool is_short = !reader->bad && reader->at != reader->end && *reader->at < 0x80;
    if (is_short) {
        return *reader->at++;
    }
    struct bytes_reader copy = *reader; /* so that the caller's own can stay in registers */
    uint64_t value = bytes_get_long_varint(&copy);
    reader->at = copy.at;
    reader->bad = copy.bad;
    return value;
}

/* Borrows size bytes; an empty slice and bad when there are fewer. */
static inline struct slice bytes_get_bytes(struct bytes_reader *reader, uint64_t size)
{
    if (reader->bad || bytes_left(reader) < size) {
        reader->bad = true;
        return slice_of(NULL, 0);
    }
    const uint8_t *at = reader->at;
    reader->at += size;
    return slice_of(at, (size_t)size);
}

/* Reads a varint length and borrows that many bytes. */
static inline struct slice bytes_get_slice(struct bytes_reader *reader)
{
    uint64_t size = bytes_get_varint(reader);
    return bytes_get_bytes(reader, size);
}

#endif
