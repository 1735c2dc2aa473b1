/* test_number_set.c -- the set by which a shard applies each call once. */
#include "base/prng.h"
#include "lib/unit.h"
#include "replica/call/number_set.h"

enum { NUMBERS = 200 };

static void expect_same(const struct number_set *set, const bool model[NUMBERS])
{
    uint32_t ranges = 0;
    for (uint64_t i = 0; i < NUMBERS; i++) {
        CU_ASSERT_EQUAL(number_set_has(set, i), model[i]);
        ranges += model[i] && (i == 0 || !model[i - 1]);
    }
    CU_ASSERT_EQUAL(set->count, ranges);
}

UNIT_TEST(number_set, it_agrees_with_an_array_also_after_encoding)
{
    struct prng prng;
    struct number_set set = {.count = 0};
    bool model[NUMBERS] = {false};
    prng_init(&prng, 1);
    for (uint64_t round = 0; round < 2 * (uint64_t)NUMBERS; round++) {
        uint64_t number = prng_below(&prng, NUMBERS);
        CU_ASSERT_EQUAL(number_set_add(&set, number), !model[number]);
        model[number] = true;
        if (round % 40 == 39) {
            number_set_add_below(&set, round / 4);
            memset(model, true, round / 4);
        }
        struct buf bytes = {0};
        struct number_set decoded = {.count = 0};
        number_set_encode(&set, &bytes);
        struct bytes_reader reader = bytes_reader_of(buf_slice(&bytes));
        number_set_decode(&reader, &decoded);
        expect_same(&set, model);
        expect_same(&decoded, model);
        number_set_deinit(&decoded);
        buf_deinit(&bytes);
    }
    number_set_deinit(&set);
}
