/* test_crc64.c -- the checksum of dumps: the check value, and the fast way beside the plain one. */
#include "base/crc64.h"

#include "base/mem.h"
#include "base/prng.h"
#include "lib/unit.h"

/* Bit by bit, as the polynomial is written. */
static uint64_t reference(struct slice bytes)
{
    uint64_t crc = 0;
    for (size_t i = 0; i < bytes.size; i++) {
        crc ^= bytes.bytes[i];
        for (int bit = 0; bit < 8; bit++) {
            crc = crc >> 1 ^ ((crc & 1) != 0 ? UINT64_C(0x95ac9329ac4bc9b5) : 0);
        }
    }
    return crc;
}

UNIT_TEST(crc64, has_the_check_value)
{
    CU_ASSERT_EQUAL(crc64(SLICE_LITERAL("123456789")), UINT64_C(0xe9c6d914c4b8d9ca));
    CU_ASSERT_EQUAL(crc64(slice_of(NULL, 0)), 0);
}

UNIT_TEST(crc64, is_the_same_whatever_the_size)
{
    enum { BYTES_MAX = 40000 };
    uint8_t *bytes = mem_alloc(BYTES_MAX);
    struct prng prng;
    prng_init(&prng, 64);
    for (uint32_t i = 0; i < BYTES_MAX; i++) {
        bytes[i] = (uint8_t)prng_next(&prng);
    }
    for (uint32_t size = 0; size < 600; size++) {
        struct slice some = slice_of(bytes + size % 7, size);
        CU_ASSERT_EQUAL(crc64(some), reference(some));
    }
    struct slice all = slice_of(bytes, BYTES_MAX);
    CU_ASSERT_EQUAL(crc64(all), reference(all));
    mem_free(bytes);
}
