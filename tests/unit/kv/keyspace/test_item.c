/* test_item.c -- the layout of strings: integers of each width, and boxes that grow and move. */
#include "kv/keyspace/item.h"

#include "base/cell.h"
#include "lib/unit.h"

static const int64_t integers[] = {0,         -1,
                                   INT16_MAX, INT16_MAX + 1,
                                   INT16_MIN, INT16_MIN - 1,
                                   INT32_MAX, INT32_MAX + 1LL,
                                   INT32_MIN, INT32_MIN - 1LL,
                                   INT64_MAX, INT64_MIN};

static struct value integer_value(int64_t integer)
{
    return (struct value){
        .type = VALUE_TYPE_STRING, .encoding = VALUE_ENCODING_INT, .integer = integer};
}

UNIT_TEST(item, an_integer_overwrites_another_only_within_its_cell)
{
    enum { COUNT = sizeof(integers) / sizeof(integers[0]) };
    uint32_t overwritten = 0;
    for (size_t i = 0; i < 8 * COUNT * COUNT; i++) {
        struct slice key = slice_of("12345678", i / (COUNT * COUNT));
        struct value first = integer_value(integers[i % COUNT]);
        struct value second = integer_value(integers[i / COUNT % COUNT]);
        struct item *item = item_create(key, &first, i % 5 == 0);
        size_t memory = item_memory(item);
        bool fits = item_overwrite(item, &second);
        overwritten += fits;
        CU_ASSERT_EQUAL(item_value(item).integer, fits ? second.integer : first.integer);
        CU_ASSERT(slice_equals(item_key(item), key));
        CU_ASSERT_EQUAL(item_memory(item), memory);
        item_free(item);
    }
    CU_ASSERT(overwritten > 0 && overwritten < 8 * COUNT * COUNT);
}

/* Redis shares the objects of such integers, and takes 40 bytes for this key. */
UNIT_TEST(item, a_small_integer_shares_a_word_with_a_short_key)
{
    struct value value = integer_value(9999);
    struct item *item = item_create(SLICE_LITERAL("k12345"), &value, false);
    CU_ASSERT_EQUAL(item_memory(item), 24);
    item_free(item);
}

UNIT_TEST(item, a_box_keeps_its_bytes_while_it_grows_and_moves)
{
    static uint8_t expected[100000];
    size_t size = ITEM_INLINE_BYTES_MAX + 1;
    struct value value = value_of_bytes(slice_of(expected, size));
    struct item *item = item_create(SLICE_LITERAL("key"), &value, false);
    cell_force_moves(true);
    for (; size < sizeof(expected); size += 1 + size / 50) {
        if (size > item_box(item)->size) {
            expected[size - 1] = item_extend_box(item, size)[size - 1] = (uint8_t)size;
        }
        uintptr_t before = (uintptr_t)item_box(item);
        item = item_compact(item);
        CU_ASSERT((uintptr_t)item_box(item) != before);
        CU_ASSERT_FATAL(slice_equals(item_value(item).string, slice_of(expected, size)));
        CU_ASSERT_FATAL(item_memory(item) <= size + size / 4 + 48);
    }
    cell_force_moves(false);
    item_free(item);
}
