/* crc64.c -- eight bytes at a time where there are many, else by half bytes: see crc64.h. */
#include "base/crc64.h"

#include "base/bytes.h"

enum {
    NIBBLE_BITS = 4,
    NIBBLES = 16,
    NIBBLE_MASK = 15,
    BYTE_VALUES = 256,
    LANES = 8, /* bytes that are looked up at once */
    /* From this size on, the tables of add_lanes save more time than they take to build. */
    LARGE_BYTES = 512,
};

/* The polynomial 0xad93d23594c935a9 with its bits in reverse. */
#define POLYNOMIAL_REFLECTED 0x95ac9329ac4bc9b5u

static uint64_t shift_bit(uint64_t crc)
{
    return (crc >> 1) ^ ((crc & 1) != 0 ? POLYNOMIAL_REFLECTED : 0);
}

static uint64_t shift_nibble(uint64_t crc)
{
    for (uint32_t bit = 0; bit < NIBBLE_BITS; bit++) {
        crc = shift_bit(crc);
    }
    return crc;
}

static uint64_t add_bytes(uint64_t crc, struct slice bytes)
{
    uint64_t table[NIBBLES];
    for (uint32_t i = 0; i < NIBBLES; i++) {
        table[i] = shift_nibble(i);
    }
    for (size_t i = 0; i < bytes.size; i++) {
        crc ^= bytes.bytes[i];
        crc = (crc >> NIBBLE_BITS) ^ table[crc & NIBBLE_MASK];
        crc = (crc >> NIBBLE_BITS) ^ table[crc & NIBBLE_MASK];
    }
    return crc;
}

/* tables[n][byte] is what a byte comes to when n further bytes, all zero, follow it. */
static uint64_t add_lanes(uint64_t crc, const uint8_t *at, size_t lanes_count)
{
    uint64_t tables[LANES][BYTE_VALUES];
    uint64_t of_bit = 1;
    for (uint32_t n = 0; n < LANES; n++) {
        /* The entry of a byte is the XOR of the entries of its bits. */
        tables[n][0] = 0;
        for (uint32_t bit = BYTE_VALUES / 2; bit > 0; bit /= 2) {
            of_bit = shift_bit(of_bit);
            for (uint32_t higher = 0; higher < BYTE_VALUES; higher += 2 * bit) {
                tables[n][higher + bit] = tables[n][higher] ^ of_bit;
            }
        }
    }
    for (; lanes_count > 0; lanes_count--, at += LANES) {
        crc ^= bytes_read_u64(at);
        crc = tables[7][crc & 0xff] ^ tables[6][crc >> 8 & 0xff] ^ tables[5][crc >> 16 & 0xff] ^
              tables[4][crc >> 24 & 0xff] ^ tables[3][crc >> 32 & 0xff] ^
              tables[2][crc >> 40 & 0xff] ^ tables[1][crc >> 48 & 0xff] ^ tables[0][crc >> 56];
    }
    return crc;
}

uint64_t crc64_more(uint64_t crc, struct slice bytes)
{
    if (bytes.size < LARGE_BYTES) {
        return add_bytes(crc, bytes);
    }
    size_t begun = bytes.size / LANES * LANES;
    crc = add_lanes(crc, bytes.bytes, bytes.size / LANES);
    return add_bytes(crc, slice_of(bytes.bytes + begun, bytes.size - begun));
}

uint64_t crc64(struct slice bytes)
{
    return crc64_more(0, bytes);
}
