/* test_json_text.c -- parsing, printing and reading JSON values, partly against jansson. */
#include <jansson.h>
#include <stdio.h>

#include "base/min_max.h"
#include "base/prng.h"
#include "kv/json/json_cbor.h"
#include "kv/json/json_pack.h"
#include "kv/json/json_parse.h"
#include "kv/json/json_print.h"
#include "kv/types/container_types.h"
#include "lib/unit.h"
#include "unit/kv/json/json_samples.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

static void check_text(struct buf *found, struct slice expected)
{
    if (!slice_equals(buf_slice(found), expected)) {
        printf("found %.*s, expected %.*s\n", (int)min_u64(buf_size(found), 200), found->bytes,
               (int)min_u64(expected.size, 200), expected.bytes);
        CU_FAIL("a text differs");
    }
    buf_deinit(found);
}

/* A text must print as expected, or fail with the expected error. */
static void check_parsing(struct slice text, struct slice expected)
{
    struct buf packed = {0};
    struct buf found = {0};
    struct json_parsed parsed;
    if (json_parse(text, &packed, &parsed)) {
        const struct json_printer printer = {.out = &found, .size_max = SIZE_MAX};
        CU_ASSERT(json_print(&printer, json_node_of(buf_slice(&packed))));
        CU_ASSERT_EQUAL(parsed.depth, json_depth(buf_slice(&packed)));
    } else {
        buf_append_format(&found, "%s at %zu:%zu", parsed.problem, parsed.line, parsed.column);
        CU_ASSERT_EQUAL(buf_size(&packed), 0);
    }
    check_text(&found, expected);
    buf_deinit(&packed);
}

UNIT_TEST(json_text, prints_the_canonical_text_or_an_error)
{
    static const char *const cases[][2] = {
        {" [ 1 ,\t{ \"a\" :\r\nnull } , true,false,[],{}]\n", "[1,{\"a\":null},true,false,[],{}]"},
        {"[0,-0,-0.0,3.00,19.90,1E2,1e+16,0.000010,0.000001,0.000000,1e-999]",
         "[0,-0.0,-0.0,3.0,19.9,100.0,1e16,0.00001,1e-6,0.0,0.0]"},
        {"[-9223372036854775808,18446744073709551615,18446744073709551616,-9223372036854775809]",
         "[-9223372036854775808,18446744073709551615,1.8446744073709552e19,-9.223372036854776e18]"},
        {"[0.10000000000000001,9007199254740993.0]", "[0.1,9007199254740992.0]"},
        {"\"\\u0041\\/\\u0000\\u001F\\b\\\"\\ud83d\\ude00\x7f\"",
         "\"A/\\u0000\\u001f\\b\\\"\xf0\x9f\x98\x80\x7f\""},
        {"{\"a\":[[1]],\"b\":{\"c\":1,\"c\":2},\"\\u0061\":3}", "{\"a\":3,\"b\":{\"c\":2}}"},
        {"", "EOF while parsing a value at 1:0"},
        {"[", "EOF while parsing a list at 1:1"},
        {"[1,", "EOF while parsing a value at 1:3"},
        {"{\"a\"", "EOF while parsing an object at 1:4"},
        {"\"ab\\u12", "EOF while parsing a string at 1:7"},
        {"hello", "expected value at 1:1"},
        {"nope", "expected ident at 1:2"},
        {"{\n \"a\" 1}", "expected `:` at 2:6"},
        {"[1 2]", "expected `,` or `]` at 1:4"},
        {"{\"a\":1]", "expected `,` or `}` at 1:7"},
        {"{a:1}", "key must be a string at 1:2"},
        {"[1, ]", "trailing comma at 1:5"},
        {"{\"a\":1,}", "trailing comma at 1:8"},
        {"1 2", "trailing characters at 1:3"},
        {"01", "invalid number at 1:2"},
        {"-x", "invalid number at 1:2"},
        {"[1.]", "invalid number at 1:4"},
        {"1e", "EOF while parsing a value at 1:2"},
        {"1e999", "number out of range at 1:5"},
        {"\"\\x\"", "invalid escape at 1:3"},
        {"\"\\udc00\"", "lone leading surrogate in hex escape at 1:7"},
        {"\"\\ud800x\"", "unexpected end of hex escape at 1:8"},
        {"\"\xc3(\"", "invalid unicode code point at 1:4"},
        {"\"\t\"", "control character (\\u0000-\\u001F) found while parsing a string at 1:2"},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        check_parsing(slice_of_string(cases[i][0]), slice_of_string(cases[i][1]));
    }
}

UNIT_TEST(json_text, nests_128_deep)
{
    char text[2 * (JSON_DEPTH_MAX + 1)];
    memset(text, '[', sizeof(text) / 2);
    memset(text + sizeof(text) / 2, ']', sizeof(text) / 2);
    check_parsing(slice_of(text + 1, sizeof(text) - 2), slice_of(text + 1, sizeof(text) - 2));
    check_parsing(slice_of(text, sizeof(text)), SLICE_LITERAL("recursion limit exceeded at 1:129"));
}

UNIT_TEST(json_text, merges_repeated_names_in_objects_of_any_size)
{
    for (unsigned names = 1; names < 3000; names = names * 3 + 1) {
        struct buf text = {0};
        struct buf expected = {0};
        for (unsigned i = 0; i < 3 * names; i++) {
            buf_append_format(&text, "%c\"prefix--%u--suffix\":%u", i == 0 ? '{' : ',', i % names,
                              i);
        }
        for (unsigned i = 0; i < names; i++) {
            buf_append_format(&expected, "%c\"prefix--%u--suffix\":%u", i == 0 ? '{' : ',', i,
                              i + 2 * names);
        }
        buf_append_byte(&text, '}');
        buf_append_byte(&expected, '}');
        check_parsing(buf_slice(&text), buf_slice(&expected));
        buf_deinit(&text);
        buf_deinit(&expected);
    }
}

static bool is_same(struct json_node node, json_t *other)
{
    struct buf scratch = {0}; /* which a packed value does not use */
    struct json_iterator iterator = json_iterate(node, 0);
    struct json_child child;
    bool same = true;
    switch (json_kind_of(node)) {
    case JSON_KIND_NULL:
        return json_is_null(other);
    case JSON_KIND_BOOLEAN:
        return json_get_boolean(node) ? json_is_true(other) : json_is_false(other);
    case JSON_KIND_INTEGER:
        return json_is_integer(other) && json_get_integer(node) == json_integer_value(other);
    case JSON_KIND_UNSIGNED:
    case JSON_KIND_DOUBLE: /* jansson reads -0 as an integer */
        return json_get_double(node) == json_number_value(other) &&
               (json_is_real(other) || json_get_double(node) == 0);
    case JSON_KIND_STRING:
        return slice_equals(json_get_string(node, &scratch),
                            slice_of(json_string_value(other), json_string_length(other)));
    case JSON_KIND_ARRAY:
    case JSON_KIND_OBJECT:
        break;
    }
    for (void *member = json_object_iter(other); same && json_next(&iterator, &child);
         member = json_object_iter_next(other, member)) {
        same = member == NULL ? is_same(child.value, json_array_get(other, child.position))
                              : is_same(child.value, json_object_iter_value(member)) &&
                                    slice_equals(json_get_string(child.name, &scratch),
                                                 slice_of_string(json_object_iter_key(member)));
    }
    return same && json_count(node) == json_array_size(other) + json_object_size(other);
}

UNIT_TEST(json_text, agrees_with_jansson_on_damaged_texts)
{
    static const char marks[] = "{}[]\",:\\.-+eEu0019 \n\x1f\x80\xc3\xed";
    struct prng prng;
    prng_init(&prng, 1);
    unsigned valid = 0;
    for (unsigned round = 0; round < 3000; round++) {
        struct buf text = {0};
        struct buf packed = {0};
        sample_write(round % SAMPLE_SHAPES, 50 + prng_below(&prng, 200), round, &text);
        for (uint64_t left = prng_below(&prng, 3); left > 0; left--) {
            const size_t at = prng_below(&prng, buf_size(&text));
            text.bytes[at] = (uint8_t)marks[prng_below(&prng, sizeof(marks) - 1)];
        }
        json_error_t error;
        json_t *other = json_loadb((char *)text.bytes, buf_size(&text), JSON_DECODE_ANY, &error);
        struct json_parsed parsed;
        const bool is_valid = json_parse(buf_slice(&text), &packed, &parsed);
        if (other != NULL) {
            CU_ASSERT(is_valid && is_same(json_node_of(buf_slice(&packed)), other));
            valid++;
        } else {
            CU_ASSERT(!is_valid || unit_begins(error.text, "too big"));
        }
        json_decref(other);
        buf_deinit(&text);
        buf_deinit(&packed);
    }
    CU_ASSERT(valid > 1000 && valid < 2500);
}

UNIT_TEST(json_text, prints_with_indentation_and_within_a_bound)
{
    struct container *document = sample_store(SLICE_LITERAL("{\"a\":[1,\"\\n\",{}],\"b\":[]}"));
    const struct slice expected =
        SLICE_LITERAL("{,>>\"a\":_[,>>>1,,>>>\"\\n\",,>>>{},>>],,>>\"b\":_[],>}");
    struct buf out = {0};
    struct json_printer printer = {
        &out, 0, SLICE_LITERAL(">"), SLICE_LITERAL(","), SLICE_LITERAL("_"), 1};
    for (; printer.size_max <= expected.size; printer.size_max++) {
        buf_clear(&out);
        CU_ASSERT_EQUAL(json_print(&printer, json_root(document)),
                        printer.size_max == expected.size);
    }
    check_text(&out, expected);
    CU_ASSERT(json_print_break(&printer));
    check_text(&out, SLICE_LITERAL(",>"));
    container_free(document);

    sample_write(SAMPLE_RECORDS, 100000, 1, &out);
    document = sample_store(buf_slice(&out));
    buf_clear(&out);
    printer = (struct json_printer){.out = &out, .size_max = 1000};
    CU_ASSERT(!json_print(&printer, json_root(document)) && buf_size(&out) < 2000);
    buf_deinit(&out);
    container_free(document);
}

static bool are_equal(const char *a, const char *b, uint64_t steps)
{
    struct container *left = sample_store(slice_of_string(a));
    struct container *right = sample_store(slice_of_string(b));
    const bool is_equal = json_equals(json_root(left), json_root(right), &steps);
    container_free(left);
    container_free(right);
    return is_equal;
}

UNIT_TEST(json_text, compares_values)
{
    CU_ASSERT(
        are_equal("{\"a\":[1.5,null],\"b\":\"x\"}", "{\"b\":\"x\",\"a\":[15e-1,null]}", 1000));
    CU_ASSERT_FALSE(are_equal("[1,2,3,4,5]", "[1,2,3,4,5]", 20));
    static const char *const different[] = {"1",
                                            "1.0",
                                            "2",
                                            "\"1\"",
                                            "\"2\"",
                                            "true",
                                            "false",
                                            "null",
                                            "[]",
                                            "{}",
                                            "[1]",
                                            "[1,2]",
                                            "[2,1]",
                                            "{\"a\":1}",
                                            "{\"b\":1}",
                                            "{\"a\":2}",
                                            "18446744073709551615"};
    for (size_t i = 0; i < COUNT(different); i++) {
        for (size_t j = 0; j < COUNT(different); j++) {
            CU_ASSERT_EQUAL(are_equal(different[i], different[j], 1000), i == j);
        }
    }
}

UNIT_TEST(json_text, packs_scalars)
{
    struct buf packed = {0};
    const size_t mark = json_pack_begin(&packed, JSON_KIND_ARRAY);
    json_pack_unsigned(&packed, (uint64_t)INT64_MAX + 1);
    json_pack_integer(&packed, INT64_MIN);
    json_pack_double(&packed, 3);
    json_pack_boolean(&packed, true);
    json_pack_null(&packed);
    json_pack_string(&packed, SLICE_LITERAL("a\"b"));
    json_pack_end(&packed, mark);
    const struct json_node array = json_node_of(buf_slice(&packed));
    struct json_child first;
    CU_ASSERT(json_child_at(array, 0, &first) && json_kind_of(first.value) == JSON_KIND_UNSIGNED &&
              json_get_unsigned(first.value) == (uint64_t)INT64_MAX + 1);
    struct buf out = {0};
    CU_ASSERT(json_print(&(struct json_printer){.out = &out, .size_max = SIZE_MAX}, array));
    check_text(
        &out, SLICE_LITERAL("[9223372036854775808,-9223372036854775808,3.0,true,null,\"a\\\"b\"]"));
    buf_deinit(&packed);
}

UNIT_TEST(json_text, translates_cbor)
{
    static const char *const cases[][2] = {
        {"a261610161628320f5f6", "{\"a\":1,\"b\":[-1,true,null]}"},
        {"821bffffffffffffffff3903e7", "[18446744073709551615,-1000]"},
        {"85f93e00f90001f97c00fa47c35000fb3ff199999999999a",
         "[1.5,5.960464477539063e-8,null,100000.0,1.1]"},
        {"83d84042ff01d84842ff01d84d44feff0001", "[[255,1],[-1,1],[-2,256]]"},
        {"83d8544200c0d855440000c03fd85648000000000000f03f", "[[-2.0],[1.5],[1.0]]"},
        {"82da0001000042c03fd841420102", "[[1.5],[258]]"},
        {"9bffffffffffffffff01", NULL},
        {"d84543010203", NULL},
        {"82d845430102030405", NULL}, /* An array of 16-bit elements has 3 bytes. */
        {"c101", NULL},
        {"61ff", NULL},
        {"0101", NULL},
        {"3bffffffffffffffff", NULL},
        {"4100", NULL},
        {"", NULL},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct buf cbor = {0};
        struct buf text = {0};
        for (const char *at = cases[i][0]; *at != '\0'; at += 2) {
            buf_append_byte(&cbor, (uint8_t)strtoul((char[]){at[0], at[1], '\0'}, NULL, 16));
        }
        CU_ASSERT_EQUAL(json_translate_cbor(buf_slice(&cbor), &text) != NULL, cases[i][1] == NULL);
        check_text(&text, cases[i][1] == NULL ? buf_slice(&text) : slice_of_string(cases[i][1]));
        buf_deinit(&cbor);
    }
}
