/* test_bit_kernel.c -- every set of kernels that this CPU can run agrees with naive loops. */
#include <string.h>

#include "base/hash.h"
#include "command/string/bit_kernel.h"
#include "lib/unit.h"

enum { ALIGNMENTS = 64, SMALL_BYTES = 260, ROOM_BYTES = 4300 };

/* Both inputs have one more byte than the size, to show that an output ends where it should. */
typedef bool comparison(const struct bit_kernels *set, const uint8_t *a, const uint8_t *b,
                        size_t size);

static bool agrees_at_size(comparison *agrees, const uint8_t *bytes, size_t size)
{
    const struct bit_kernels *sets[BIT_KERNEL_SETS_MAX];
    bool is_good = true;
    for (uint32_t i = bit_kernels_list(sets); i-- > 0;) {
        for (size_t shift = 0; shift < ALIGNMENTS; shift++) {
            is_good &=
                agrees(sets[i], bytes + shift, bytes + ALIGNMENTS + shift * 7 % ALIGNMENTS, size);
        }
    }
    return is_good;
}

static void compare_all(comparison *agrees)
{
    static const size_t large[] = {991, 992, 993, 2047, 2048, 2049, 4100};
    uint8_t mixed[ROOM_BYTES];
    uint8_t full[ROOM_BYTES];
    for (size_t i = 0; i < ROOM_BYTES; i++) {
        mixed[i] = (uint8_t)hash_mix(1, i);
        full[i] = 0xff;
    }
    for (size_t size = 0; size <= SMALL_BYTES; size++) {
        CU_ASSERT(agrees_at_size(agrees, mixed, size));
    }
    for (size_t i = 0; i < sizeof(large) / sizeof(large[0]); i++) {
        CU_ASSERT(agrees_at_size(agrees, mixed, large[i]));
        CU_ASSERT(agrees_at_size(agrees, full, large[i]));
    }
}

static bool count_agrees(const struct bit_kernels *set, const uint8_t *a, const uint8_t *b,
                         size_t size)
{
    (void)b;
    uint64_t count = 0;
    for (size_t bit = 0; bit < size * 8; bit++) {
        count += (a[bit / 8] >> bit % 8 & 1) != 0;
    }
    return set->count(a, size) == count;
}

static bool combine_agrees(const struct bit_kernels *set, const uint8_t *a, const uint8_t *b,
                           size_t size)
{
    bool is_good = true;
    uint8_t room[ROOM_BYTES];
    uint8_t *out = room + (uintptr_t)a % ALIGNMENTS;
    for (enum bit_operator how = BIT_AND; how <= BIT_NOT_RIGHT; how++) {
        bool is_in_place = size % 2 == 0;
        memcpy(out, is_in_place ? a : b, size);
        out[size] = a[size];
        set->combine(how, out, is_in_place ? out : a, b, size);
        for (size_t i = 0; i < size; i++) {
            const int expected[] = {a[i] & b[i],  a[i] | b[i],  a[i] ^ b[i],
                                    a[i] & ~b[i], ~a[i] & b[i], ~b[i]};
            is_good &= out[i] == (uint8_t)expected[how];
        }
        is_good &= out[size] == a[size];
    }
    return is_good;
}

static bool registers_agree(const struct bit_kernels *set, const uint8_t *a, const uint8_t *b,
                            size_t size)
{
    uint8_t room[ROOM_BYTES];
    uint8_t *registers = room + (uintptr_t)a % ALIGNMENTS;
    uint8_t merged[ROOM_BYTES];
    uint32_t expected[BIT_REGISTER_VALUES] = {0};
    uint32_t totals[BIT_REGISTER_VALUES] = {0};
    size_t count = size / 4 * 4;
    for (size_t i = 0; i <= size; i++) {
        uint8_t value = (b[i * 6 / 8] | b[i * 6 / 8 + 1] << 8) >> i * 6 % 8 & 63;
        registers[i] = a[i] & 63;
        merged[i] = i < count && value > registers[i] ? value : registers[i];
        expected[registers[i]] += i < size;
    }
    set->tally(registers, size, totals);
    set->merge(registers, b, count);
    return memcmp(totals, expected, sizeof(totals)) == 0 &&
           memcmp(registers, merged, size + 1) == 0;
}

UNIT_TEST(bit_kernel, counts_bits)
{
    compare_all(count_agrees);
}

UNIT_TEST(bit_kernel, combines_strings)
{
    compare_all(combine_agrees);
}

UNIT_TEST(bit_kernel, merges_and_tallies_registers)
{
    compare_all(registers_agree);
}
