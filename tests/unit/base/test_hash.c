/* test_hash.c -- hashes under seed 0 are those that XXH3_64bits gives: DIGEST tells them. */
#include "base/hash.h"
#include "lib/unit.h"

enum { BYTES = 5000 };

/* Of the bytes below; the sizes are where the algorithm changes its way. */
static const struct {
    size_t size;
    uint64_t digest;
} rows[] = {
    {0, 0x2d06800538d394c2u},    {1, 0xc44bdff4074eecdbu},    {3, 0x37892f624f40b19cu},
    {4, 0x5206b2e6b553fe7eu},    {8, 0xbcfe131fa6cb6952u},    {9, 0x95a8b7572f430fefu},
    {16, 0xf36d1380fc3d25fdu},   {17, 0x06660d2e9bd360e6u},   {128, 0xbd894df5d76d65e1u},
    {129, 0x7d623bc70b997b42u},  {240, 0x21771fe5d37d93a6u},  {241, 0x5f2350ac407e387bu},
    {1024, 0x4d7058d29ad3b4dau}, {1025, 0xb9bb8fe3c724bb04u}, {5000, 0xf7cf8287d88e0e40u},
};

UNIT_TEST(hash, is_xxh3)
{
    uint8_t bytes[BYTES];
    for (size_t i = 0; i < BYTES; i++) {
        bytes[i] = (uint8_t)(i * i + i / 256);
    }
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        CU_ASSERT_EQUAL(hash_bytes(0, slice_of(bytes, rows[i].size)), rows[i].digest);
    }
}

/* Short pieces and long ones are hashed by different code. */
UNIT_TEST(hash, is_the_same_in_pieces_of_any_size)
{
    uint8_t bytes[BYTES];
    for (size_t i = 0; i < BYTES; i++) {
        bytes[i] = (uint8_t)(i * 7 + i / 256);
    }
    for (size_t piece = 1; piece < BYTES; piece = piece * 3 + 1) {
        struct hash_stream *stream = hash_stream_create(77);
        for (size_t at = 0, size = piece; at < BYTES;
             at += size, size = size == piece ? 5 : piece) {
            hash_stream_add(stream, slice_of(bytes + at, at + size < BYTES ? size : BYTES - at));
        }
        CU_ASSERT_EQUAL(hash_stream_finish(stream), hash_bytes(77, slice_of(bytes, BYTES)));
    }
}
