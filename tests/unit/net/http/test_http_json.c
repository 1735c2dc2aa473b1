/* test_http_json.c -- JSON objects as they come in, cut in every way (H18). */
#include <stdio.h>

#include "lib/unit_text.h"
#include "net/http/http_json.h"

/* Reads text in pieces of piece_bytes; returns what is wrong with it. */
static const char *read_json(struct http_json *json, struct slice text, size_t piece_bytes)
{
    http_json_init(json);
    for (size_t at = 0; at < text.size; at += piece_bytes) {
        size_t left = text.size - at;
        http_json_read(json, slice_of(text.bytes + at, left < piece_bytes ? left : piece_bytes));
    }
    return http_json_end(json);
}

/* Whether text gives this error (NULL: none) however it is cut. */
static bool gives(struct slice text, const char *wanted)
{
    for (size_t piece = 1; piece <= text.size + 1; piece++) {
        struct http_json json;
        const char *error = read_json(&json, text, piece);
        bool is_right =
            wanted == NULL || error == NULL ? wanted == error : strcmp(error, wanted) == 0;
        if (!is_right) {
            (void)fprintf(stderr, "pieces of %zu: wanted %s, got %s\n", piece,
                          wanted == NULL ? "nothing" : wanted, error == NULL ? "nothing" : error);
        }
        http_json_deinit(&json);
        if (!is_right) {
            return false;
        }
    }
    return true;
}

#define VALUE(text) "{\"a\":" text "}"

UNIT_TEST(http_json, characters_and_numbers_at_the_ends_of_their_ranges)
{
    static const struct {
        const char *text;
        const char *error; /* a pattern of unit_text.h; "": none */
    } cases[] = {
        {VALUE("\"\xc2\x80 \xdf\xbf \xe0\xa0\x80 \xef\xbf\xbf\""), ""},
        {VALUE("\"\xf0\x90\x80\x80 \xf4\x8f\xbf\xbf\""), ""},
        {VALUE("\"\x80\""), "...UTF-8..."},
        {VALUE("\"\xc1\xbf\""), "...UTF-8..."},
        {VALUE("\"\xe0\x9f\xbf\""), "...UTF-8..."},
        {VALUE("\"\xf4\x90\x80\x80\""), "...UTF-8..."},
        {VALUE("\"\\ud7ff \\ue000 \\ud800\\udc00 \\udbff\\udfff\""), ""},
        {VALUE("\"\\udc00\""), "...unpaired surrogate..."},
        {VALUE("\"\\ud800\\n\\udc00\""), "...unpaired surrogate..."},
        {VALUE("\"\\u00g0\""), "...four hexadecimal digits..."},
        {VALUE("[0,9,-0,1E2,1e-2,1.5e+2]"), ""},
        {VALUE("-"), "...number..."},
        {VALUE("-.5"), "...number..."},
        {VALUE("01"), "...number..."},
        {VALUE("1."), "...number..."},
        {VALUE("1.e2"), "...number..."},
        {VALUE("1e"), "...number..."},
        {VALUE("1-2"), "...number..."},
        {VALUE("/"), "...a value expected, not '/'..."},
        {VALUE("!"), "...not '!'..."},
        {VALUE("~"), "...not '~'..."},
        {VALUE("\x7f"), "...not byte 0x7f..."},
        {VALUE("\x1f"), "...not byte 0x1f..."},
        {VALUE("tr e"), "...not byte 0x20..."},
        {"{\"a\",1}", "...':' ..."},
        {VALUE("1") "x", "...nothing ..."},
        {"\xff{}", "...not UTF-16..."},
        {"\xfe{}", "...not UTF-16..."},
        {"\xef\xbb\xbe{}", "...not byte 0xbe..."},
        {"\xef\xff", "...not byte 0xff..."},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct http_json json;
        const char *error = read_json(&json, slice_of_string(cases[i].text), 1);
        EXPECT_TEXT(error == NULL ? "" : error, cases[i].error);
        http_json_deinit(&json);
    }
}

UNIT_TEST(http_json, members_are_kept_decoded)
{
    static const char TEXT[] =
        "\xef\xbb\xbf { \"key\" : \"a\\u0000\\n\\\"\\/\\u00e9\xe2\x82\xac\\ud83d\\ude00\" ,\r\n"
        "\t\"number\":-1.50e+2,\"yes\":true,\"no\":false,\"nothing\":null,"
        "\"more\":{\"key\":[1,{},[],\"x\"]},\"\":\"\",\"last\":0}\n";
    static const char KEY[] = "a\0\n\"/\xc3\xa9\xe2\x82\xac\xf0\x9f\x98\x80";
    for (size_t piece = 1; piece < sizeof(TEXT); piece++) {
        struct http_json json;
        struct slice text;
        CU_ASSERT_PTR_NULL(read_json(&json, slice_of(TEXT, sizeof(TEXT) - 1), piece));
        CU_ASSERT_EQUAL(http_json_find(&json, "key", &text), HTTP_JSON_STRING);
        CU_ASSERT_TRUE(slice_equals(text, slice_of(KEY, sizeof(KEY) - 1)));
        CU_ASSERT_EQUAL(http_json_find(&json, "number", &text), HTTP_JSON_NUMBER);
        CU_ASSERT_TRUE(slice_equals(text, SLICE_LITERAL("-1.50e+2")));
        CU_ASSERT_EQUAL(http_json_find(&json, "yes", &text), HTTP_JSON_TRUE);
        CU_ASSERT_EQUAL(http_json_find(&json, "no", &text), HTTP_JSON_FALSE);
        CU_ASSERT_EQUAL(http_json_find(&json, "nothing", &text), HTTP_JSON_NULL);
        CU_ASSERT_EQUAL(http_json_find(&json, "more", &text), HTTP_JSON_OTHER);
        CU_ASSERT_EQUAL(text.size, 0);
        CU_ASSERT_EQUAL(http_json_find(&json, "", &text), HTTP_JSON_STRING);
        CU_ASSERT_EQUAL(http_json_find(&json, "last", &text), HTTP_JSON_NUMBER);
        CU_ASSERT_TRUE(http_json_has(&json, "nothing"));
        CU_ASSERT_FALSE(http_json_has(&json, "x"));
        http_json_deinit(&json);
    }
}

UNIT_TEST(http_json, errors_say_what_and_where)
{
    static const struct {
        const char *text;
        const char *error;
    } CASES[] = {
        {"", "line 1, column 1: the body is empty"},
        {"{}", NULL},
        {"{\"a\":1", "line 1, column 7: the body ends too early"},
        {"{\"a\":1,}", "line 1, column 8: a name expected, not '}': is there an extra comma?"},
        {"{\"a\":[1,]}", "line 1, column 9: a value expected: is there an extra comma?"},
        {"{\"a\":1,,\"b\":2}",
         "line 1, column 8: a name expected, not ',': is there an extra comma?"},
        {"{\"a\":1\n \"b\":2}", "line 2, column 2: ',' or '}' expected, not '\"'"},
        {"{\n\n'a':1}", "line 3, column 1: a name in double quotes expected; strings need \"double "
                        "quotes\""},
        {"{a:1}", "line 1, column 2: a name in double quotes expected, not 'a'"},
        {"{\"a\" 1}", "line 1, column 6: ':' after a name expected, not '1'"},
        {"{\"a\":tru}", "line 1, column 9: true expected, not '}'"},
        {"{\"a\":NaN}", "line 1, column 6: a value expected, not 'N'"},
        {"{\"a\":01}", "line 1, column 8: malformed number"},
        {"{\"a\":1.}", "line 1, column 8: malformed number"},
        {"{\"a\":1e400}", "line 1, column 11: the number is too large"},
        {"{\"a\":99999999999999999999}", "line 1, column 26: the number is too large"},
        {"{\"a\":1,\"a\":2}", "line 1, column 10: \"a\" appears twice"},
        {"{\"a\":1,\"\\u0061\":2}", "line 1, column 15: \"a\" appears twice"},
        {"{\"a\":\"\t\"}", "line 1, column 7: control character 0x09 in a string: write \\u0009"},
        {"{\"a\":\"\\x\"}",
         "line 1, column 8: one of \"\\/bfnrtu after a backslash expected, not 'x'"},
        {"{\"a\":\"\\ud800\"}", "line 1, column 13: unpaired surrogate \\ud800"},
        {"{\"a\":\"\\ud800\\u0041\"}", "line 1, column 18: unpaired surrogate \\ud800"},
        {"{\"a\":\"\\udc00\"}", "line 1, column 12: unpaired surrogate \\udc00"},
        {"{\"a\":\"caf\xe9\"}",
         "line 1, column 11: byte 0xe9 is not UTF-8: encode the body as UTF-8"},
        {"{\"a\":\"\xc0\xaf\"}",
         "line 1, column 7: byte 0xc0 is not UTF-8: encode the body as UTF-8"},
        {"\xff\xfe{", "line 1, column 1: the body must be UTF-8, not UTF-16"},
        {"[]", "line 1, column 1: an object, {...}, expected, not '['"},
        {"{} {}", "line 1, column 4: nothing after the object expected, not '{'"},
    };
    for (size_t i = 0; i < sizeof(CASES) / sizeof(CASES[0]); i++) {
        CU_ASSERT_TRUE(gives(slice_of_string(CASES[i].text), CASES[i].error));
    }
    CU_ASSERT_TRUE(gives(SLICE_LITERAL("{\0\"\0"),
                         "line 1, column 2: a zero byte: the body must be UTF-8, not UTF-16"));
}

UNIT_TEST(http_json, members_and_depth_are_bounded)
{
    struct buf text = {0};
    for (int count = HTTP_JSON_MEMBERS_MAX; count <= HTTP_JSON_MEMBERS_MAX + 1; count++) {
        struct http_json json;
        buf_clear(&text);
        for (int i = 0; i < count; i++) {
            buf_append_format(&text, "%c\"%d\":%d", i == 0 ? '{' : ',', i, i);
        }
        buf_append_byte(&text, '}');
        CU_ASSERT_EQUAL(read_json(&json, buf_slice(&text), 7) == NULL,
                        count == HTTP_JSON_MEMBERS_MAX);
        http_json_deinit(&json);
    }
    buf_deinit(&text);
}

UNIT_TEST(http_json, members_are_listed_in_order)
{
    struct http_json json;
    struct slice name;
    CU_ASSERT_PTR_NULL(read_json(&json, SLICE_LITERAL("{\"key\":1,\"vlaue\":2,\"value\":3}"), 100));
    CU_ASSERT_TRUE(http_json_member_name(&json, 1, &name));
    CU_ASSERT_TRUE(slice_equals(name, SLICE_LITERAL("vlaue")));
    http_json_deinit(&json);
    CU_ASSERT_PTR_NULL(read_json(&json, SLICE_LITERAL("{\"value\":1,\"key\":2}"), 100));
    CU_ASSERT_FALSE(http_json_member_name(&json, 2, &name));
    http_json_deinit(&json);
}

/* ---- Arrays of words ---- */

UNIT_TEST(http_json, words_are_kept_in_order)
{
    static const char TEXT[] = " [ \"SET\", \"\", \"a\\u0000\\u00e9\" ,-1.5e2, 7]\n";
    const struct slice words[] = {SLICE_LITERAL("SET"),
                                  {NULL, 0},
                                  SLICE_LITERAL("a\0\xc3\xa9"),
                                  SLICE_LITERAL("-1.5e2"),
                                  SLICE_LITERAL("7")};
    for (size_t piece = 1; piece < sizeof(TEXT); piece++) {
        struct http_json json;
        http_json_init_words(&json);
        for (size_t at = 0; at < sizeof(TEXT) - 1; at += piece) {
            size_t left = sizeof(TEXT) - 1 - at;
            http_json_read(&json, slice_of(TEXT + at, left < piece ? left : piece));
        }
        CU_ASSERT_PTR_NULL(http_json_end(&json));
        CU_ASSERT_EQUAL_FATAL(http_json_words_count(&json), 5);
        for (uint32_t i = 0; i < 5; i++) {
            CU_ASSERT_TRUE(slice_equals(http_json_word(&json, i), words[i]));
        }
        http_json_deinit(&json);
    }
}

UNIT_TEST(http_json, what_is_no_word_is_an_error)
{
    static const struct {
        const char *text;
        const char *error;
    } CASES[] = {
        {"{}", "line 1, column 1: an array of strings, [\"GET\",\"key\"], expected, not '{'"},
        {"[\"a\",[]]", "line 1, column 6: a string expected, not '['"},
        {"[{}]", "line 1, column 2: a string expected, not '{'"},
        {"[null]", "line 1, column 2: a string expected, not 'n'"},
        {"[\"a\",true]", "line 1, column 6: a string expected, not 't'"},
        {"[\"a\",]", "line 1, column 6: a value expected: is there an extra comma?"},
        {"[\"a\"", "line 1, column 5: the body ends too early"},
        {"[\"a\"]]", "line 1, column 6: nothing after the array expected, not ']'"},
    };
    for (size_t i = 0; i < sizeof(CASES) / sizeof(CASES[0]); i++) {
        struct http_json json;
        http_json_init_words(&json);
        http_json_read(&json, slice_of_string(CASES[i].text));
        const char *error = http_json_end(&json);
        CU_ASSERT_STRING_EQUAL(error == NULL ? "" : error, CASES[i].error);
        http_json_deinit(&json);
    }
}

UNIT_TEST(http_json, words_are_bounded)
{
    struct http_json json;
    http_json_init_words(&json);
    http_json_read(&json, SLICE_LITERAL("[1"));
    for (int i = 1; i < HTTP_JSON_WORDS_MAX; i++) {
        http_json_read(&json, SLICE_LITERAL(",1"));
    }
    CU_ASSERT_STRING_EQUAL(json.error, "");
    http_json_read(&json, SLICE_LITERAL(",1"));
    CU_ASSERT_PTR_NOT_NULL(strstr(json.error, "more than 65536 strings"));
    http_json_deinit(&json);
}
