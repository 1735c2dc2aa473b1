/* test_expression.c -- the operators and functions of APPLY and FILTER, and their calendar. */
#include "search/aggregate/expression.h"

#include <stdio.h>
#include <time.h>

#include "base/prng.h"
#include "lib/unit.h"
#include "search/aggregate/calendar.h"
#include "show_datum.h"

/* @n is 7, @s is a text, @digits is '12', @big has a megabyte, and other properties are missing. */
static struct datum property(struct slice name)
{
    static const uint8_t big[1 << 20];
    return slice_is_word(name, "n")        ? datum_of_number(7)
           : slice_is_word(name, "s")      ? datum_of_text(SLICE_LITERAL("Hello, Wörld"))
           : slice_is_word(name, "digits") ? datum_of_text(SLICE_LITERAL("12"))
           : slice_is_word(name, "a-b")    ? datum_of_number(1)
           : slice_is_word(name, "big")    ? datum_of_text(slice_of(big, sizeof(big)))
                                           : (struct datum){0};
}

/* Appends the value or the error, and a NUL. */
static void evaluate(struct slice text, struct buf *out)
{
    struct search_error error = {0};
    struct search_work work = {0};
    struct expression *expression = expression_parse(text, &error);
    if (expression != NULL) {
        const struct text_list names = expression_properties(expression);
        struct datum values[EXPRESSION_PROPERTIES_MAX];
        for (uint32_t i = 0; i < names.count; i++) {
            values[i] = property(names.items[i]);
        }
        struct datum result;
        if (expression_evaluate(expression, values, &result, &work, &error)) {
            show_datum(out, &result);
        }
    }
    buf_append(out, error.text, strlen(error.text) + 1);
    expression_destroy(expression);
}

/* Of an error, the beginning is enough. */
static void expect(const char *text, const char *expected)
{
    struct buf out = {0};
    evaluate(slice_of_string(text), &out);
    const char *result = (const char *)out.bytes;
    const bool is_error = strchr(expected, ' ') != NULL && strchr("'[", expected[0]) == NULL;
    if (is_error ? !unit_begins(result, expected) : strcmp(result, expected) != 0) {
        printf("\n%.100s gives %.200s, not %s\n", text, result, expected);
        CU_FAIL("unexpected result");
    }
    buf_deinit(&out);
}

#define EXPECT_ALL(cases)                                                                          \
    for (size_t i = 0; i < sizeof(cases) / sizeof((cases)[0]); i++) {                              \
        expect((cases)[i][0], (cases)[i][1]);                                                      \
    }

UNIT_TEST(expression, operators)
{
    static const char *const cases[][2] = {
        {"1+2*3", "7"},
        {"(1+2)*3", "9"},
        {"2*3^2", "18"},
        {"2^3^2", "512"},
        {"10-2-3", "5"},
        {"@n-1", "6"},
        {"-@n * -2", "14"},
        {"@n % 4", "3"},
        {"1/3", "0.333333333333"},
        {"1/0", "inf"},
        {"-inf", "-inf"},
        {"0/0", "nan"},
        {"1 % 0", "nan"},
        {" 1.5e3 ", "1500"},
        {"2^62", "4611686018427387904"},
        {"2^63", "9.22337203685e+18"},
        {"@digits + 1", "13"},
        {"@a\\-b", "1"},
        {"'it\\'s \\d'", "'it's \\d'"},
        {"NULL", "null"},
        {"@n == 7 && @s != ''", "1"},
        {"@digits == 12", "1"},
        {"@digits > 9", "1"},
        {"@digits > '9'", "0"},
        {"@s == 1", "0"},
        {"@s != 1", "1"},
        {"0/0 == 0/0", "0"},
        {"7 <= @n && 7 >= @n", "1"},
        {"NULL < -1", "1"},
        {"NULL == NULL", "1"},
        {"!''", "1"},
        {"!@n == 8", "1"},
        {"!0 && 0", "0"},
        {"1 || 0 && 0", "1"},
        {"0 || 'a'", "1"},
        {"1 || @none", "1"},
        {"exists(@none) && @none > 1", "0"},
        {"exists(@s)", "1"},
    };
    EXPECT_ALL(cases)
}

UNIT_TEST(expression, functions)
{
    static const char *const cases[][2] = {
        {"log(exp(2))", "2"},
        {"log2(2^29)", "29"},
        {"log2(10)", "3.32192809489"},
        {"sqrt(16)", "4"},
        {"ABS(-2)", "2"},
        {"ceil(1.1) + floor(-1.1)", "0"},
        {"abs(@s)", "nan"},
        {"upper(@s)", "'HELLO, WöRLD'"},
        {"lower('@AZ[')", "'@az['"},
        {"lower(1)", "null"},
        {"strlen(@s)", "13"},
        {"startswith(@s, 'Hell')", "1"},
        {"startswith('a', 'ab')", "0"},
        {"contains('aaaa', 'aa')", "3"},
        {"contains('ab', '')", "3"},
        {"substr(@s, 1, 3)", "'ell'"},
        {"substr('abcde', -3, -1)", "'cd'"},
        {"substr('abc', 9, 1e99)", "''"},
        {"substr('abc', -1e99, 0/0)", "''"},
        {"format('%s%% of %s, %s', 1.5, 'a', NULL)", "'1.5% of a, (null)'"},
        {"split(' a b ,,c, ')", "['a b','c']"},
        {"split('-a-;b:c', ';:', '-')", "['a','b','c']"},
        {"split('')", "[]"},
        {"to_number('1e2')", "100"},
        {"to_str(@n)", "'7'"},
        /* GEODIST's example, which gives 166274.1516 after it has rounded both points. */
        {"geodistance('13.361389,38.115556', '15.087269 37.502669')", "166274.26"},
        {"geodistance(13.361389, 38.115556, '15.087269, 37.502669')", "166274.26"},
        {"geodistance('13.361389,38.115556', 15.087269, 37.502669)", "166274.26"},
        {"geodistance(0, 0, 180, 0)", "20020734"},
        {"geodistance(1, 2)", "nan"},
        {"timefmt(1517417144)", "'2018-01-31T16:45:44Z'"},
        {"timefmt(1e300)", "null"},
        {"timefmt(0, '%-d %q %')", "'1 %q %'"},
        {"minute(1517417144)", "1517417100"},
        {"hour(1517417144)", "1517414400"},
        {"day(1517417144)", "1517356800"},
        {"month(1517417144)", "1514764800"},
        {"dayofweek(1517417144)", "3"},
        {"dayofmonth(1517417144)", "31"},
        {"dayofyear(1517417144)", "30"},
        {"monthofyear(1517417144)", "0"},
        {"year(1517417144)", "2018"},
        {"year(-1)", "null"},
        {"parsetime('2018-01-31T17:45:44+01:00', '%FT%T%z')", "1517417144"},
        {"parsetime('2018-13-01', '%F')", "null"},
    };
    EXPECT_ALL(cases)
}

UNIT_TEST(expression, errors)
{
    static const char *const cases[][2] = {
        {"", "Syntax error at offset 0"},
        {"@n++", "Syntax error at offset 4"},
        {"1 2", "Syntax error at offset 2 near '2'"},
        {"(1", "Syntax error at offset 2"},
        {"'a", "Syntax error at offset 2"},
        {"@n = 1", "Syntax error at offset 3"},
        {"bad filter", "Syntax error at offset 0"},
        {"abs(1,)", "Syntax error at offset 6"},
        {"nope(1)", "Unknown function name 'nope'"},
        {"abs()", "Invalid arguments for"},
        {"matched_terms()", "ERR matched_terms() is not supported"},
        {"@none + 1", "Could not find the value"},
        {"@s * 2", "Could not convert value"},
        {"@s < 2", "Error converting string"},
        {"strlen(1)", "Invalid type for argument 0"},
        {"to_number(@s)", "to_number: cannot convert"},
        {"format('%')", "Bad format string"},
        {"format('%s')", "Not enough arguments"},
        {"format('%d', 1)", "Unknown format specifier"},
    };
    EXPECT_ALL(cases)
}

static void expect_repeated(const char *piece, uint32_t count, const char *end,
                            const char *expected)
{
    struct buf text = {0};
    for (uint32_t i = 0; i < count; i++) {
        buf_append_slice(&text, slice_of_string(piece));
    }
    buf_append(&text, end, strlen(end) + 1);
    expect((const char *)text.bytes, expected);
    buf_deinit(&text);
}

UNIT_TEST(expression, limits)
{
    expect_repeated("1+", 30000, "1", "30001");
    expect_repeated("1+", 40000, "1", "ERR an expression may have at most");
    expect_repeated("!", 127, "1", "0");
    static const char *const nesting[] = {"(", "!", "-", "2^", "abs("};
    for (size_t i = 0; i < sizeof(nesting) / sizeof(nesting[0]); i++) {
        expect_repeated(nesting[i], 10000, "1", "ERR an expression may nest");
    }
    expect_repeated("strlen(format('%s', @big))+", 16, "0", "16777216");
    expect_repeated("strlen(format('%s', @big))+", 17, "0", "ERR the results of an expression");
}

UNIT_TEST(expression, random_texts_give_a_value_or_an_error)
{
    static const char *const pieces[] = {
        "@n", "@s",     "@none",   "1",       "-2.5e",    "'%s'",    "'%c %'", "\\", "\"",
        "(",  ")",      ")",       ",",       "+",        "^",       "!",      "<",  "&&",
        "||", "split(", "format(", "substr(", "timefmt(", "exists(", "\xff"};
    struct prng prng;
    prng_init(&prng, 1);
    struct buf text = {0};
    struct buf out = {0};
    for (uint32_t i = 0; i < 20000; i++) {
        buf_clear(&text);
        buf_clear(&out);
        for (uint64_t left = 1 + prng_below(&prng, 7); left > 0; left--) {
            const uint64_t piece = prng_below(&prng, sizeof(pieces) / sizeof(pieces[0]));
            buf_append_slice(&text, slice_of_string(pieces[piece]));
        }
        evaluate(buf_slice(&text), &out);
        CU_ASSERT_FATAL(buf_size(&out) > 1);
    }
    buf_deinit(&text);
    buf_deinit(&out);
}

#define ALL_CONVERSIONS "%a %A %b %B %C %d %e %F %G %H %I %j %m %M %p %r %R %S %T %u %U %V %w %W %Y"

UNIT_TEST(expression, calendar_agrees_with_the_c_library)
{
    static const char *const formats[] = {"%c", "%Y %j %r", "%Y %U %a %T", "%C%y %W %u %k:%M%S",
                                          "%d %B %Y %X %z"};
    struct prng prng;
    prng_init(&prng, 2);
    for (uint32_t i = 0; i < 5000; i++) {
        /* The years 1019 to 2920. */
        const time_t time = (time_t)prng_below(&prng, 60000000000) - 30000000000;
        struct tm parts;
        char expected[CALENDAR_TEXT_BYTES];
        char text[CALENDAR_TEXT_BYTES];
        (void)gmtime_r(&time, &parts);
        const size_t expected_size = strftime(expected, sizeof(expected), ALL_CONVERSIONS, &parts);
        size_t size = calendar_format(time, SLICE_LITERAL(ALL_CONVERSIONS), text);
        CU_ASSERT_FATAL(slice_equals(slice_of(text, size), slice_of(expected, expected_size)));
        const struct slice format = slice_of_string(formats[i % 5]);
        int64_t parsed;
        size = calendar_format(time, format, text);
        CU_ASSERT_FATAL(calendar_parse(slice_of(text, size), format, &parsed) && parsed == time);
    }
}
