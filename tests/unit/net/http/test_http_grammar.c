/* test_http_grammar.c -- the pure parts of HTTP at the edges of their grammars: lines, JSON bodies,
 * replies as JSON, and the pace of a client. */
#include <stdio.h>

#include "lib/unit_text.h"
#include "net/http/http_json.h"
#include "net/http/http_line.h"
#include "net/http/http_pace.h"
#include "net/http/http_tree.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

/* ---- Lines ---- */

/* "authority path query" of a request line, or what is wrong with it. */
static const char *parse_line(const char *text)
{
    struct http_request_line line;
    struct http_target target;
    struct buf out = {0};
    if (!http_line_parse_request(slice_of_string(text), &line)) {
        return "malformed";
    }
    const char *error = http_line_parse_target(&line, &target);
    if (error != NULL) {
        return error;
    }
    buf_append_slice(&out, target.authority);
    buf_append_byte(&out, ' ');
    buf_append_slice(&out, target.path);
    buf_append_byte(&out, ' ');
    buf_append_slice(&out, target.query);
    return unit_text_take(&out);
}

UNIT_TEST(http_grammar, request_lines_are_split_or_refused)
{
    static const char *const cases[][2] = {
        {"GET / HTTP/0.9", " / "},
        {"GET /!~\x80 HTTP/9.0", " /!~\x80 "},
        {"GET /\x7f HTTP/1.1", "malformed"},
        {"GET /a b HTTP/1.1", "malformed"},
        {"G(T / HTTP/1.1", "malformed"},
        {"G\x80T / HTTP/1.1", "malformed"},
        {"G\xc1T / HTTP/1.1", "malformed"},
        {" / HTTP/1.1", "malformed"},
        {"GET  HTTP/1.1", "malformed"},
        {"GET /axHTTP/1.1", "malformed"},
        {"GET / HTTX/1.1", "malformed"},
        {"GET / HTTP//.1", "malformed"},
        {"GET / HTTP/:.1", "malformed"},
        {"GET / HTTP/1,1", "malformed"},
        {"GET / HTTP/1.x", "malformed"},
        {"", "malformed"},
        {"GET http://a?b=/ HTTP/1.1", "a / b=/"},
        {"GET HTTP://azAZ09:1 HTTP/1.1", "azAZ09:1 / "},
        {"OPTIONS http://a HTTP/1.1", "a * "},
        {"OPTIONS * HTTP/1.1", " * "},
        {"OPTIONS a HTTP/1.1", "malformed request target"},
        {"GET * HTTP/1.1", "malformed request target"},
        {"GET ?a HTTP/1.1", "malformed request target"},
        {"GET http:// HTTP/1.1", "malformed request target"},
        {"GET http:///a HTTP/1.1", "malformed request target"},
        {"GET http://u@a/ HTTP/1.1", "malformed request target"},
        {"GET http://a{/ HTTP/1.1", "malformed request target"},
        {"GET // HTTP/1.1", "the request target begins with '//'"},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        EXPECT_TEXT(parse_line(cases[i][0]), cases[i][1]);
    }
}

UNIT_TEST(http_grammar, a_header_has_a_token_for_a_name_and_no_control_bytes)
{
    static const char *const cases[][2] = {
        {"a:", ""},
        {"a: \t ", ""},
        {"a:\t b\t c\x80 \t", "b\t c\x80"},
        {"", "malformed header line"},
        {"\ta:b", "folded header line"},
        {":b", "malformed header name"},
        {"a:b\x7f", "malformed header value"},
        {"a:b\x1f", "malformed header value"},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct slice name, value;
        const char *error = http_line_parse_header(slice_of_string(cases[i][0]), &name, &value);
        CU_ASSERT(slice_equals(error == NULL ? value : slice_of_string(error),
                               slice_of_string(cases[i][1])));
    }
}

UNIT_TEST(http_grammar, lengths_and_chunk_sizes_have_a_most_digits)
{
    uint64_t number = 0;
    size_t digits = 0;
    CU_ASSERT(http_line_parse_length(SLICE_LITERAL("999999999999999999"), &number));
    CU_ASSERT_EQUAL(number, UINT64_C(999999999999999999));
    CU_ASSERT_FALSE(http_line_parse_length(SLICE_LITERAL("1000000000000000000"), &number));
    CU_ASSERT_FALSE(http_line_parse_length(SLICE_LITERAL(""), &number));
    CU_ASSERT(http_line_parse_chunk(SLICE_LITERAL("fffffffffffffff ;a"), &number, &digits));
    CU_ASSERT_EQUAL(number, UINT64_MAX >> 4);
    CU_ASSERT(http_line_parse_chunk(slice_of("12", 1), &number, &digits));
    CU_ASSERT_EQUAL(number, 1);
    static const char *const wrong[] = {"1000000000000000", ";a", "1 ", "1 a", "1;\x01"};
    for (size_t i = 0; i < COUNT(wrong); i++) {
        CU_ASSERT_FALSE(http_line_parse_chunk(slice_of_string(wrong[i]), &number, &digits));
    }
    CU_ASSERT_FALSE(http_line_parse_chunk(slice_of("1 ;", 2), &number, &digits));
}

/* ---- Bodies ---- */

/* The error of a body, or "". */
static const char *error_of(struct slice body, bool wants_words)
{
    static char text[HTTP_JSON_ERROR_BYTES];
    struct http_json json;
    (wants_words ? http_json_init_words : http_json_init)(&json);
    http_json_read(&json, body);
    const char *error = http_json_end(&json);
    (void)snprintf(text, sizeof(text), "%s", error == NULL ? "" : error);
    http_json_deinit(&json);
    return text;
}

UNIT_TEST(http_grammar, a_json_error_names_its_first_wrong_byte)
{
    static const char *const cases[][2] = {
        {"\x80{}", "line 1, column 1: an object, {...}, expected, not byte 0x80"},
        {"\xef\xbb{}", "line 1, column 3: an object, {...}, expected, not '{'"},
        {"\xef\xff", "line 1, column 2: an object, {...}, expected, not byte 0xff"},
        {"\xfe\xff", "line 1, column 1: the body must be UTF-8, not UTF-16"},
        {"\xff\xfe", "line 1, column 1: the body must be UTF-8, not UTF-16"},
        {" \t\r\n{\t\"a\"\r:\t1\t,\r\"b\" : [ ] }\t", ""},
        {"{\"a\":}", "line 1, column 6: a value expected, not '}'"},
        {"{\"a\":]", "line 1, column 6: a value expected: is there an extra comma?"},
        {"{\"a\"::}", "line 1, column 6: a value expected, not ':'"},
        {"{,}", "line 1, column 2: a name expected, not ',': is there an extra comma?"},
        {"{\"a\":1,}", "line 1, column 8: a name expected, not '}': is there an extra comma?"},
        {"{a:1}", "line 1, column 2: a name in double quotes expected, not 'a'"},
        {"{\"a\":[1}}", "line 1, column 8: ',' or ']' expected, not '}'"},
        {"{\"a\":1:}", "line 1, column 7: ',' or '}' expected, not ':'"},
        {"{\"a\":1/}", "line 1, column 7: ',' or '}' expected, not '/'"},
        {"{\"a\":\"\xc1", "line 1, column 7: byte 0xc1 is not UTF-8..."},
        {"{\"a\":\"\xf5", "line 1, column 7: byte 0xf5 is not UTF-8..."},
        {"{\"a\":\"\x80", "line 1, column 7: byte 0x80 is not UTF-8..."},
        {"{\"a\":\"\xe2x", "line 1, column 8: byte 0xe2 is not UTF-8..."},
        {"{\"a\":\"\\x", "line 1, column 8: one of ..."},
        {"{\"a\":\"\\ud800x\"}", "line 1, column 13: unpaired surrogate \\ud800"},
        {"{\"a\":\"\\ud800\\ud801\"}", "line 1, column 18: unpaired surrogate \\ud800"},
        {"{\"a\":\"\\udfff\"}", "line 1, column 12: unpaired surrogate \\udfff"},
        {"{\"a\":{\"b\":1,\"b\":2},\"b\":3}", ""},
        {"{\"a\":99999999999999999999.0,\"b\":1e-999,\"c\":-9223372036854775808}", ""},
        {"{\"a\":-9223372036854775809}", "...the number is too large"},
        {"{\"a\":-1e999}", "...the number is too large"},
        {"{\"a\":1.5.5}", "...malformed number"},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        EXPECT_TEXT(error_of(slice_of_string(cases[i][0]), false), cases[i][1]);
    }
    EXPECT_TEXT(error_of(SLICE_LITERAL("{\"a\":1\0}"), false), "line 1, column 7: a zero byte...");
    EXPECT_TEXT(error_of(SLICE_LITERAL("{\"a\":\"\\\0\"}"), false), "...column 8: a zero byte...");
}

UNIT_TEST(http_grammar, a_number_has_400_bytes_at_most)
{
    struct buf body = {0};
    buf_append_format(&body, "[0.%0398d]", 0);
    EXPECT_TEXT(error_of(buf_slice(&body), true), "");
    buf_clear(&body);
    buf_append_format(&body, "[0.%0399d]", 0);
    EXPECT_TEXT(error_of(buf_slice(&body), true), "line 1, column 402: the number is too long");
    buf_deinit(&body);
}

UNIT_TEST(http_grammar, a_command_consists_of_strings_and_numbers)
{
    static const char *const wrong[] = {"[{}]", "[[]]", "[true]", "[false]", "[null]"};
    struct buf body = {0};
    for (size_t i = 0; i < COUNT(wrong); i++) {
        EXPECT_TEXT(error_of(slice_of_string(wrong[i]), true), "...2: a string expected, not ...");
    }
    buf_append_byte(&body, '[');
    for (uint32_t i = 0; i < HTTP_JSON_WORDS_MAX; i++) {
        buf_append(&body, "1,", 2);
    }
    buf_append_byte(&body, ']');
    EXPECT_TEXT(error_of(buf_slice(&body), true), "...is there an extra comma?");
    buf_deinit(&body);
}

/* ---- Replies ---- */

static const char *json_of(const char *reply)
{
    struct buf bytes = {0};
    struct buf json = {0};
    struct http_tree tree;
    buf_append_slice(&bytes, slice_of_string(reply));
    http_tree_init(&tree, &bytes, false);
    CU_ASSERT(http_tree_look(&tree, SIZE_MAX));
    CU_ASSERT(http_tree_write(&tree, SIZE_MAX, &json));
    http_tree_deinit(&tree);
    return unit_text_take(&json);
}

UNIT_TEST(http_grammar, a_double_is_a_number_if_json_can_read_it_as_one)
{
    EXPECT_TEXT(json_of(">3\r\n,0.5\r\n,9\r\n,-0.5\r\n"), "[0.5,9,-0.5]");
    EXPECT_TEXT(json_of(",+1\r\n"), "\"+1\"");
    EXPECT_TEXT(json_of("%1\r\n,1.5\r\n,2.5\r\n"), "{\"1.5\":2.5}");
}

UNIT_TEST(http_grammar, a_long_reply_is_handled_in_pieces_of_about_the_given_size)
{
    static const char *const elements[] = {":1234567\r\n", "$10\r\n0123456789\r\n"};
    for (size_t kind = 0; kind < COUNT(elements); kind++) {
        struct buf bytes = {0};
        struct buf json = {0};
        struct http_tree tree;
        buf_append_format(&bytes, "*100\r\n");
        for (int i = 0; i < 100; i++) {
            buf_append_slice(&bytes, slice_of_string(elements[kind]));
        }
        http_tree_init(&tree, &bytes, false);
        CU_ASSERT_FALSE(http_tree_look(&tree, 100));
        CU_ASSERT(http_tree_look(&tree, SIZE_MAX));
        CU_ASSERT_FALSE(http_tree_write(&tree, 100, &json));
        CU_ASSERT(buf_size(&json) > 50 && buf_size(&json) < 120);
        http_tree_deinit(&tree);
        buf_deinit(&json);
    }
}

/* ---- Pace ---- */

UNIT_TEST(http_grammar, a_client_that_took_16_bytes_a_millisecond_on_average_is_not_stuck)
{
    struct http_pace pace;
    http_pace_begin(&pace, 0);
    http_pace_note(&pace, 16 * 2000);
    CU_ASSERT_FALSE(http_pace_is_stuck(&pace, 1000, 1000));
    CU_ASSERT_FALSE(http_pace_is_stuck(&pace, 2000, 1000));
    CU_ASSERT(http_pace_is_stuck(&pace, 2001, 1000));
}
