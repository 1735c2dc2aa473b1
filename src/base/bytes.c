/* bytes.c -- little-endian numbers and varints. */
#include "base/bytes.h"

enum { VARINT_BYTES_MAX = 10 };

void bytes_put_u8(struct buf *buf, uint8_t value)
{
    buf_append_byte(buf, value);
}

void bytes_put_u16(struct buf *buf, uint16_t value)
{
    uint8_t *at = buf_reserve(buf, 2);
    at[0] = (uint8_t)value;
    at[1] = (uint8_t)(value >> 8);
    buf_commit(buf, 2);
}

void bytes_put_u32(struct buf *buf, uint32_t value)
{
    bytes_set_u32(buf_reserve(buf, 4), value);
    buf_commit(buf, 4);
}

void bytes_put_u64(struct buf *buf, uint64_t value)
{
    bytes_set_u64(buf_reserve(buf, 8), value);
    buf_commit(buf, 8);
}

/* Returns its size. */
static size_t set_varint(uint8_t *at, uint64_t value)
{
    size_t size = 0;
    while (value >= 0x80) {
        at[size++] = (uint8_t)(value | 0x80);
        value >>= 7;
    }
    at[size++] = (uint8_t)value;
    return size;
}

void bytes_put_varint(struct buf *buf, uint64_t value)
{
    buf_commit(buf, set_varint(buf_reserve(buf, VARINT_BYTES_MAX), value));
}

void bytes_put_slices(struct buf *buf, const struct slice *slices, size_t count)
{
    size_t size_max = count * VARINT_BYTES_MAX;
    for (size_t i = 0; i < count; i++) {
        size_max += slices[i].size;
    }
    uint8_t *const begin = buf_reserve(buf, size_max);
    uint8_t *at = begin;
    for (size_t i = 0; i < count; i++) {
        at += set_varint(at, slices[i].size);
        if (slices[i].size > 0) {
            memcpy(at, slices[i].bytes, slices[i].size);
        }
        at += slices[i].size;
    }
    buf_commit(buf, (size_t)(at - begin));
}

void bytes_put_slice(struct buf *buf, struct slice slice)
{
    bytes_put_varint(buf, slice.size);
    buf_append_slice(buf, slice);
}

void bytes_set_u32(uint8_t *at, uint32_t value)
{
    /* Written out, it becomes one store. */
    at[0] = (uint8_t)value;
    at[1] = (uint8_t)(value >> 8);
    at[2] = (uint8_t)(value >> 16);
    at[3] = (uint8_t)(value >> 24);
}

void bytes_set_u64(uint8_t *at, uint64_t value)
{
    bytes_set_u32(at, (uint32_t)value);
    bytes_set_u32(at + 4, (uint32_t)(value >> 32));
}

void bytes_set_u64_big_endian(uint8_t *at, uint64_t value)
{
    for (int i = 7; i >= 0; i--) {
        at[i] = (uint8_t)value;
        value >>= 8;
    }
}

uint64_t bytes_read_u64_big_endian(const uint8_t *at)
{
    uint64_t value = 0;
    for (int i = 0; i < 8; i++) {
        value = (value << 8) | at[i];
    }
    return value;
}

uint8_t bytes_get_u8(struct bytes_reader *reader)
{
    struct slice slice = bytes_get_bytes(reader, 1);
    return slice.size == 0 ? 0 : slice.bytes[0];
}

uint16_t bytes_get_u16(struct bytes_reader *reader)
{
    struct slice slice = bytes_get_bytes(reader, 2);
    return slice.size == 0 ? 0 : (uint16_t)(slice.bytes[0] | (unsigned)slice.bytes[1] << 8);
}

uint32_t bytes_get_u32(struct bytes_reader *reader)
{
    struct slice slice = bytes_get_bytes(reader, 4);
    return slice.size == 0 ? 0 : bytes_read_u32(slice.bytes);
}

uint64_t bytes_get_u64(struct bytes_reader *reader)
{
    struct slice slice = bytes_get_bytes(reader, 8);
    return slice.size == 0 ? 0 : bytes_read_u64(slice.bytes);
}

uint64_t bytes_get_long_varint(struct bytes_reader *reader)
{
    uint64_t value = 0;
    for (unsigned shift = 0; shift < 64; shift += 7) {
        uint8_t byte = bytes_get_u8(reader);
        if (reader->bad || (shift == 63 && byte > 1)) {
            break;
        }
        value |= (uint64_t)(byte & 0x7f) << shift;
        if (byte == 0 && shift > 0) {
            break; /* longer than need be: a number has one form */
        }
        if ((byte & 0x80) == 0) {
            return value;
        }
    }
    reader->bad = true;
    return 0;
}
