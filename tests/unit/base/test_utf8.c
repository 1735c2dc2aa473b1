/* test_utf8.c -- UTF-8 and JSON strings. */
#include "base/utf8.h"
#include "lib/unit.h"

UNIT_TEST(utf8, takes_every_length_and_its_bounds)
{
    CU_ASSERT_TRUE(utf8_is_valid(slice_of(NULL, 0)));
    CU_ASSERT_TRUE(utf8_is_valid(SLICE_LITERAL("plain ascii of more than eight bytes")));
    CU_ASSERT_TRUE(utf8_is_valid(SLICE_LITERAL("a\0b")));
    CU_ASSERT_TRUE(utf8_is_valid(SLICE_LITERAL("\xc2\x80\xdf\xbf")));
    CU_ASSERT_TRUE(utf8_is_valid(SLICE_LITERAL("\xe0\xa0\x80\xed\x9f\xbf\xee\x80\x80")));
    CU_ASSERT_TRUE(utf8_is_valid(SLICE_LITERAL("\xf0\x90\x80\x80\xf4\x8f\xbf\xbf")));
}

UNIT_TEST(utf8, refuses_what_the_table_leaves_out)
{
    static const char *const WRONG[] = {
        "\x80",             /* a continuation alone */
        "\xc0\xaf",         /* overlong, two bytes */
        "\xc1\xbf",         /* overlong, two bytes */
        "\xe0\x9f\xbf",     /* overlong, three bytes */
        "\xf0\x8f\xbf\xbf", /* overlong, four bytes */
        "\xed\xa0\x80",     /* a surrogate */
        "\xf4\x90\x80\x80", /* past U+10FFFF */
        "\xf5\x80\x80\x80", /* never a lead byte */
        "\xff",
        "\xc3",         /* cut short */
        "\xe2\x82",     /* cut short */
        "\xf0\x9f\x98", /* cut short */
        "\xe2\x82 ",    /* broken off */
        "eight by\xff", /* behind a run that is looked at in one go */
        "abc\377defghijklm",
    };
    for (size_t i = 0; i < sizeof(WRONG) / sizeof(WRONG[0]); i++) {
        CU_ASSERT_FALSE(utf8_is_valid(slice_of_string(WRONG[i])));
    }
}

static void check_json(struct slice text, const char *wanted)
{
    struct buf out;
    buf_init(&out);
    utf8_append_json(&out, text);
    CU_ASSERT_TRUE(slice_equals(buf_slice(&out), slice_of_string(wanted)));
    buf_deinit(&out);
}

UNIT_TEST(utf8, json_escapes_what_rfc_8259_says_must_be)
{
    check_json(slice_of(NULL, 0), "\"\"");
    check_json(SLICE_LITERAL("plain /"), "\"plain /\"");
    check_json(SLICE_LITERAL("\"\\\b\f\n\r\t"), "\"\\\"\\\\\\b\\f\\n\\r\\t\"");
    check_json(SLICE_LITERAL("a\0b\x1f\x7f"), "\"a\\u0000b\\u001f\x7f\"");
    check_json(SLICE_LITERAL("\xc3\xa9\xe2\x82\xac\xf0\x9f\x98\x80"),
               "\"\xc3\xa9\xe2\x82\xac\xf0\x9f\x98\x80\"");
}

UNIT_TEST(utf8, json_never_carries_malformed_utf8)
{
    check_json(SLICE_LITERAL("a\xff"
                             "b"),
               "\"a\xef\xbf\xbd"
               "b\"");
    check_json(SLICE_LITERAL("\xe2\x82"), "\"\xef\xbf\xbd\xef\xbf\xbd\"");
}

UNIT_TEST(utf8, a_character_gets_longer_exactly_at_its_limits)
{
    static const struct {
        uint32_t code;
        const char *bytes;
    } cases[] = {{0x7f, "\x7f"},          {0x80, "\xc2\x80"},       {0x7ff, "\xdf\xbf"},
                 {0x800, "\xe0\xa0\x80"}, {0xffff, "\xef\xbf\xbf"}, {0x10000, "\xf0\x90\x80\x80"}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        uint8_t bytes[4];
        size_t size = utf8_encode(cases[i].code, bytes);
        CU_ASSERT(slice_equals(slice_of(bytes, size), slice_of_string(cases[i].bytes)));
    }
}
