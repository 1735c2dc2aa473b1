/* test_slot_set.c -- sets of hash slots. */
#include "base/prng.h"
#include "base/slot_set.h"
#include "lib/unit.h"

static bool parses(const char *text, struct slot_set *out)
{
    *out = (struct slot_set){0};
    return slot_set_parse(slice_of(text, strlen(text)), out);
}

UNIT_TEST(slot_set, text_names_ascending_ranges)
{
    struct slot_set set;
    struct buf text = {0};
    CU_ASSERT(parses("16383 200-299,0-63,64,105", &set));
    CU_ASSERT_EQUAL(slot_set_count(&set), 167);
    slot_set_format(&set, ',', &text);
    CU_ASSERT(slice_equals(buf_slice(&text), SLICE_LITERAL("0-64,105,200-299,16383")));
    buf_deinit(&text);
    static const char *const bad[] = {"",   ",",  "16384", "5-4",       "1-",
                                      "-1", "1x", "1-2-3", "4294967297"};
    for (size_t i = 0; i < sizeof(bad) / sizeof(*bad); i++) {
        CU_ASSERT_FALSE(parses(bad[i], &set));
    }
}

UNIT_TEST(slot_set, combines_sets)
{
    struct slot_set a;
    struct slot_set b;
    CU_ASSERT(parses("0-100", &a));
    CU_ASSERT(parses("100-200", &b));
    CU_ASSERT(slot_set_overlaps(&a, &b) && !slot_set_contains(&a, &b));
    slot_set_add(&a, &b);
    CU_ASSERT(slot_set_count(&a) == 201 && slot_set_contains(&a, &b));
    slot_set_remove(&a, &b);
    CU_ASSERT(slot_set_count(&a) == 100 && !slot_set_overlaps(&a, &b));
}

UNIT_TEST(slot_set, random_ranges_survive_encoding)
{
    struct prng prng;
    prng_init(&prng, 1);
    for (int round = 0; round < 50; round++) {
        bool model[HASH_SLOTS] = {false};
        struct slot_set set = {0};
        for (int i = 0; i < round; i++) {
            uint32_t first = (uint32_t)prng_below(&prng, HASH_SLOTS);
            uint32_t last = first + (uint32_t)prng_below(&prng, 200);
            last = last < HASH_SLOTS ? last : HASH_SLOTS - 1;
            slot_set_add_range(&set, (struct slot_range){first, last});
            memset(model + first, true, last - first + 1);
        }
        struct buf bytes = {0};
        slot_set_encode(&set, &bytes);
        struct bytes_reader reader = bytes_reader_of(buf_slice(&bytes));
        slot_set_decode(&reader, &set);
        uint32_t wrong = 0;
        for (uint32_t slot = 0; slot < HASH_SLOTS; slot++) {
            wrong += slot_set_has(&set, slot) != model[slot];
        }
        CU_ASSERT(!reader.bad && bytes_left(&reader) == 0 && wrong == 0);
        buf_deinit(&bytes);
    }
}

UNIT_TEST(slot_set, malformed_bytes_are_refused)
{
    const struct slice bad[] = {
        SLICE_LITERAL("\1\5\0\4\0"),         /* backwards */
        SLICE_LITERAL("\1\0\0\0\100"),       /* slot 16384 */
        SLICE_LITERAL("\2\0\0\5\0\5\0\6\0"), /* overlapping */
        SLICE_LITERAL("\2\0\0\5\0"),         /* cut short */
    };
    for (size_t i = 0; i < sizeof(bad) / sizeof(*bad); i++) {
        struct slot_set set;
        struct bytes_reader reader = bytes_reader_of(bad[i]);
        slot_set_decode(&reader, &set);
        CU_ASSERT(reader.bad);
    }
}
