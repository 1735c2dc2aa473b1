/* test_regex.c -- regular expressions against examples, and against POSIX where the syntaxes agree.
 */
#include <regex.h>
#include <stdio.h>

#include "base/hash.h"
#include "command/json/regex.h"
#include "command/meter.h"
#include "lib/unit.h"
#include "search/words/unicode.h"

static const struct command_context unmetered;

enum verdict { DIFFERS, MATCHES, INVALID, UNSUPPORTED };

static enum verdict try_pattern(const char *pattern, const char *text)
{
    struct regex_outcome outcome;
    struct regex *regex = regex_compile(slice_of_string(pattern), &outcome);
    CU_ASSERT_EQUAL(regex == NULL, outcome.error != NULL);
    if (regex == NULL) {
        return outcome.is_unsupported ? UNSUPPORTED : INVALID;
    }
    const bool is_match = regex_matches(regex, slice_of_string(text), &unmetered);
    regex_free(regex);
    return is_match ? MATCHES : DIFFERS;
}

static void expect(const char *pattern, const char *text, enum verdict expected)
{
    const enum verdict verdict = try_pattern(pattern, text);
    if (verdict != expected) {
        (void)fprintf(stderr, "/%s/ on \"%s\": %d instead of %d\n", pattern, text, verdict,
                      expected);
    }
    CU_ASSERT_EQUAL(verdict, expected);
}

UNIT_TEST(regex, follows_the_syntax_of_rust)
{
    /* A pattern, a text that matches, and one that does not. */
    static const char *const rows[][3] = {
        {"^\\d+\\s\\w+$", "12 a_1", "12 a-1"},
        {"^\\D\\S\\W$", "aa-", "1a-"},
        {"^[\\d\\W]+$", "1-2", "1a"},
        {"[^\\D]", "a1", "ab"},
        {"^[]a-]+$", "]-a", "b"},
        {"[[:^alpha:]]", "a1", "ab"},
        {"\\bcat\\b", "a cat.", "cats"},
        {"\\Bcat", "scat", "cat"},
        {"\\<a.*b\\>", "-a b-", "ca b"},
        {"\\Aa\\z", "a", "a\n"},
        {"a$", "ba", "a\n"},
        {"(?m)^b$", "a\nb\nc", "a\nbc"},
        {"a.b", "a-b", "a\nb"},
        {"(?s)a.b", "a\nb", "ab"},
        {"(?x) a b # comment\n c\\ ", "abc ", "a b c "},
        {"(?i)a[b-c](?-i)d", "ACd", "ACD"},
        {"(?i:a)b", "Ab", "AB"},
        {"((?i)a)b", "Ab", "AB"},
        {"(?i)[^a]", "b", "A"},
        {"(?i)^éŁжΩ$", "ÉłЖω", "ElЖω"},
        {"^.[а-я]\\w$", "€ж語", "€ж€"},
        {"(?-u)\\w", "a", "é"},
        {"\\x41\\u00e9\\x{1F600}\\t\\.", "Aé😀\t.", "Aé😀\tx"},
        {"^(?P<x>a+?)(?<y>b*?)(?:c){2,}?$", "acc", "ac"},
        {"^(a|)*(b*)*$", "aabb", "ba"},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        expect(rows[i][0], rows[i][1], MATCHES);
        expect(rows[i][0], rows[i][2], DIFFERS);
    }
    expect("", "", MATCHES);
}

UNIT_TEST(regex, separates_invalid_patterns_from_unsupported_ones)
{
    static const char *const invalid[] = {
        "(",   ")",   "[a",  "[]",    "[b-a]", "*a",     "a|+",   "a{",   "a{,2}",     "a{3,2}",
        "a\\", "\\1", "\\q", "\\xg0", "(?=a)", "(?<!a)", "(?P<a", "(?z)", "\\x{d800}", "(?"};
    for (size_t i = 0; i < sizeof(invalid) / sizeof(invalid[0]); i++) {
        expect(invalid[i], "", INVALID);
    }
    static const char *const unsupported[] = {"\\pL",  "[a[b]]",   "[a&&b]",
                                              "(?R)a", "a{20000}", "((a{99}){99}){99}"};
    for (size_t i = 0; i < sizeof(unsupported) / sizeof(unsupported[0]); i++) {
        expect(unsupported[i], "", UNSUPPORTED);
    }
    char nested[1000] = "";
    memset(nested, '(', sizeof(nested) - 1);
    expect(nested, "", UNSUPPORTED);
}

static void append_random(struct prng *prng, uint32_t depth, struct buf *out)
{
    static const char *const atoms[] = {"a", "b", "c", ".", "[ab]", "[^a]", "[b-c]", "[[:alpha:]]"};
    static const char *const counts[] = {"",    "",     "",      "*",     "+",  "?",
                                         "{2}", "{2,}", "{0,2}", "{1,3}", "{0}"};
    for (uint64_t left = 1 + prng_below(prng, 3); left > 0; left--) {
        if (depth > 0 && prng_below(prng, 3) == 0) {
            buf_append_byte(out, '(');
            append_random(prng, depth - 1, out);
            buf_append_byte(out, ')');
        } else {
            buf_append_format(out, "%s", atoms[prng_below(prng, sizeof(atoms) / sizeof(atoms[0]))]);
        }
        buf_append_format(out, "%s%s", counts[prng_below(prng, sizeof(counts) / sizeof(counts[0]))],
                          left > 1 && prng_below(prng, 3) == 0 ? "|" : "");
    }
}

UNIT_TEST(regex, agrees_with_posix)
{
    struct prng prng;
    struct buf pattern = {0};
    uint32_t seen[2] = {0};
    prng_init(&prng, 1);
    for (uint32_t i = 0; i < 600; i++) {
        buf_clear(&pattern);
        buf_append_format(&pattern, "%s", i % 4 != 0 ? "^(" : "(");
        append_random(&prng, 1 + (i % 8 == 1), &pattern);
        buf_append_format(&pattern, "%s%c", i % 3 != 0 ? ")$" : ")", '\0');
        const char *source = (const char *)buf_slice(&pattern).bytes;
        regex_t oracle;
        CU_ASSERT_EQUAL_FATAL(regcomp(&oracle, source, REG_EXTENDED | REG_NOSUB), 0);
        for (uint32_t size = 0; size < 8; size++) {
            char text[8] = "";
            for (uint32_t j = 0; j < size; j++) {
                text[j] = "aabc-"[prng_below(&prng, 5)];
            }
            const bool is_match = regexec(&oracle, text, 0, NULL, 0) == 0;
            expect(source, text, is_match ? MATCHES : DIFFERS);
            seen[is_match]++;
        }
        regfree(&oracle);
    }
    CU_ASSERT(seen[0] > 1000 && seen[1] > 1000);
    buf_deinit(&pattern);
}

UNIT_TEST(regex, takes_linear_time_and_stops_with_the_meter)
{
    char text[4000];
    memset(text, 'a', sizeof(text));
    struct regex_outcome outcome;
    struct regex *regex = regex_compile(SLICE_LITERAL("^(a*)*(a|aa)+b"), &outcome);
    struct meter meter = {.look_at = UINT64_MAX};
    const struct command_context context = {.meter = &meter};
    CU_ASSERT_FALSE(regex_matches(regex, slice_of(text, sizeof(text)), &context));
    CU_ASSERT(meter.steps > sizeof(text) && meter.steps < 40 * sizeof(text));

    text[sizeof(text) - 1] = 'b';
    CU_ASSERT_TRUE(regex_matches(regex, slice_of(text, sizeof(text)), &context));
    meter = (struct meter){.steps_max = 100, .look_at = 101};
    CU_ASSERT_FALSE(regex_matches(regex, slice_of(text, sizeof(text)), &context));
    CU_ASSERT(meter.refusal == METER_NO_STEPS && meter.steps < 200);
    regex_free(regex);
}

UNIT_TEST(regex, matches_whole_texts_as_rfc_9485_says)
{
    /* A pattern, a text that matches, and one that does not. */
    static const char *const rows[][3] = {
        {"a|bc", "bc", "abc"},           {"", "", "a"},
        {".", "\u2028", "\r"},           {"\\p{L}+", "a\u0416\u4e2d", "a1"},
        {"\\P{Lu}", "\u0436", "\u0416"}, {"[\\p{Nd}\\p{Sc}x]*", "\u0663\u20acx", "y"},
        {"[^\\P{Z}]", "\u00a0", "_"},    {"[a&&~~]+", "&~a", "b"},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct regex_outcome outcome;
        struct regex *regex =
            regex_compile_interoperable(slice_of_string(rows[i][0]), true, &outcome);
        CU_ASSERT_PTR_NOT_NULL_FATAL(regex);
        CU_ASSERT(regex_matches(regex, slice_of_string(rows[i][1]), &unmetered));
        CU_ASSERT_FALSE(regex_matches(regex, slice_of_string(rows[i][2]), &unmetered));
        regex_free(regex);
    }
}

UNIT_TEST(regex, the_categories_are_those_of_unicode_15_0)
{
    const uint32_t others = category_find(SLICE_LITERAL("C")) & ~category_find(SLICE_LITERAL("Cf"));
    uint32_t characters = 0;
    uint64_t hash = 0;
    for (uint32_t code = 0; code <= 0x10ffff; code++) {
        characters += (category_of(code) & others) == 0;
        hash = hash_mix(hash, category_of(code));
    }
    CU_ASSERT_EQUAL(characters, 149186);
    CU_ASSERT_EQUAL(hash, UINT64_C(0x249127d89eda0edc));
}
