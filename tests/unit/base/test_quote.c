/* test_quote.c -- quoted bytes. The long one was recorded from MONITOR of redis-server 7.0.15. */
#include "base/quote.h"

#include "lib/unit.h"

static bool quotes_to(struct slice bytes, const char *expected)
{
    struct buf out = {0};
    quote_append(&out, bytes);
    bool is_equal = slice_equals(buf_slice(&out), slice_of_string(expected));
    buf_deinit(&out);
    return is_equal;
}

UNIT_TEST(quote, escapes_what_is_not_printable)
{
    CU_ASSERT_TRUE(quotes_to(slice_of(NULL, 0), "\"\""));
    CU_ASSERT_TRUE(quotes_to(SLICE_LITERAL("plain ~!'"), "\"plain ~!'\""));
    CU_ASSERT_TRUE(quotes_to(SLICE_LITERAL("v\r\n\"\0\xc3\xbf\\\a\b\t"),
                             "\"v\\r\\n\\\"\\x00\\xc3\\xbf\\\\\\a\\b\\t\""));
    CU_ASSERT_TRUE(quotes_to(SLICE_LITERAL("\x1f\x7f\n"), "\"\\x1f\\x7f\\n\""));
}

UNIT_TEST(quote, knows_every_byte)
{
    for (unsigned byte = 0; byte < 256; byte++) {
        uint8_t raw = (uint8_t)byte;
        struct buf out = {0};
        quote_append(&out, slice_of(&raw, 1));
        struct slice text = buf_slice(&out);
        size_t shown = byte >= ' ' && byte <= '~' && byte != '"' && byte != '\\' ? 1 : 4;
        if (byte != 0 && strchr("\n\r\t\a\b\"\\", (int)byte) != NULL) {
            shown = 2;
        }
        CU_ASSERT_EQUAL(text.size, shown + 2);
        for (size_t i = 0; i < text.size; i++) {
            CU_ASSERT_TRUE(text.bytes[i] >= ' ' && text.bytes[i] <= '~');
        }
        buf_deinit(&out);
    }
}

UNIT_TEST(quote, a_line_is_cut_between_characters_and_escapes)
{
    char line[6];
    CU_ASSERT_EQUAL(quote_line(SLICE_LITERAL("abc\xc3\xa4"), line, sizeof(line)), 5);
    CU_ASSERT_EQUAL(quote_line(SLICE_LITERAL("abcd\xc3\xa4"), line, sizeof(line)), 4);
    CU_ASSERT_STRING_EQUAL(line, "abcd");
    CU_ASSERT_EQUAL(quote_line(SLICE_LITERAL("\n\x01"), line, sizeof(line)), 1);
    CU_ASSERT_STRING_EQUAL(line, "\\n");
    CU_ASSERT_EQUAL(quote_line(SLICE_LITERAL("a\xc3"), line, sizeof(line)), 2);
    CU_ASSERT_STRING_EQUAL(line, "a\\xc3");
}

UNIT_TEST(quote, a_long_line_is_appended_whole)
{
    char breaks[300];
    memset(breaks, '\n', sizeof(breaks));
    struct buf out = {0};
    quote_append_line(&out, slice_of(breaks, sizeof(breaks)));
    CU_ASSERT_EQUAL(buf_size(&out), 2 * sizeof(breaks));
    buf_deinit(&out);
}
