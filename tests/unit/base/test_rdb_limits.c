/* test_rdb_limits.c -- lengths and strings of RDB files where their encoding changes. */
#include "base/rdb.h"
#include "lib/unit.h"

UNIT_TEST(rdb_limits, a_length_takes_the_shortest_form)
{
    static const struct {
        uint64_t length;
        size_t bytes;
    } cases[] = {{63, 1}, {64, 2}, {16383, 2}, {16384, 5}, {UINT32_MAX, 5}, {UINT64_C(1) << 32, 9}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct buf out = {0};
        rdb_put_length(&out, cases[i].length);
        struct bytes_reader reader = bytes_reader_of(buf_slice(&out));
        CU_ASSERT_EQUAL(buf_size(&out), cases[i].bytes);
        CU_ASSERT_EQUAL(rdb_get_length(&reader), cases[i].length);
        buf_deinit(&out);
    }
}

/* Whether encoded bytes give a text within a budget for unpacking; NULL: they are refused. */
static bool reads_as(struct slice bytes, uint64_t budget, const char *wanted)
{
    struct buf scratch = {0};
    struct bytes_reader reader = bytes_reader_of(bytes);
    struct slice text = rdb_get_text(&reader, &scratch, &budget);
    bool is_right =
        wanted == NULL ? reader.bad : !reader.bad && slice_equals(text, slice_of_string(wanted));
    buf_deinit(&scratch);
    return is_right;
}

UNIT_TEST(rdb_limits, small_integers_and_compressed_strings)
{
    CU_ASSERT(reads_as(SLICE_LITERAL("\xc0\x7f"), 0, "127"));
    CU_ASSERT(reads_as(SLICE_LITERAL("\xc0\x80"), 0, "-128"));
    CU_ASSERT(reads_as(SLICE_LITERAL("\xc3\x03\x02\x01xy"), 2, "xy"));
    CU_ASSERT(reads_as(SLICE_LITERAL("\xc3\x03\x02\x01xy"), 1, NULL));
    CU_ASSERT(reads_as(SLICE_LITERAL("\xc3\x03\x03\x01xy"), 9, NULL));
    CU_ASSERT(reads_as(SLICE_LITERAL("\xc3\x00\x00"), 9, NULL));
    /* A petabyte is announced, and must not be allocated. */
    CU_ASSERT(reads_as(SLICE_LITERAL("\xc3\x01\x81\x00\x04\0\0\0\0\0\0\0"), UINT64_MAX, NULL));
}
