/* test_glob_search.c -- glob_matches gives the results of plain backtracking, at a lower cost. */
#include "base/buf.h"
#include "base/glob.h"
#include "base/prng.h"
#include "lib/unit.h"

/* ---- The reference: backtracking to the last '*', as in the released versions ---- */

enum { STARS_MAX = 1000 };

static int8_t folded(uint8_t byte, bool ignore_case)
{
    return (int8_t)(ignore_case && byte >= 'A' && byte <= 'Z' ? byte + 32 : byte);
}

/* Consumes one element of the pattern, which is not a '*'. */
static bool take(const uint8_t **at, const uint8_t *end, uint8_t byte, bool ignore_case)
{
    const uint8_t *p = *at;
    int8_t value = folded(byte, ignore_case);
    if (*p != '[') {
        bool is_escaped = *p == '\\' && p + 1 < end;
        *at = p + 1 + is_escaped;
        return *p == '?' || folded(p[is_escaped], ignore_case) == value;
    }
    bool is_negated = ++p < end && *p == '^';
    bool is_member = false;
    for (p += is_negated; p < end && *p != ']'; p++) {
        if (end - p >= 2 && *p == '\\') {
            is_member |= *++p == byte;
        } else if (end - p >= 3 && p[1] == '-') {
            bool is_reversed = (int8_t)p[0] > (int8_t)p[2];
            is_member |= value >= folded(p[is_reversed ? 2 : 0], ignore_case) &&
                         value <= folded(p[is_reversed ? 0 : 2], ignore_case);
            p += 2;
        } else {
            is_member |= folded(*p, ignore_case) == value;
        }
    }
    *at = p + (p < end);
    return is_member != is_negated;
}

static bool backtracking_matches(struct slice pattern, struct slice text, bool ignore_case)
{
    if (text.size == 0 || pattern.size == 0) {
        return text.size == pattern.size;
    }
    const uint8_t *at = pattern.bytes;
    const uint8_t *end = at + pattern.size;
    const uint8_t *retry = NULL;
    size_t retry_from = 0;
    uint32_t stars = 0;
    for (size_t i = 0;;) {
        const uint8_t *before = at;
        while (at < end && *at == '*') {
            at++;
        }
        if (i == text.size || (at > before && at == end)) {
            return at == end;
        }
        if (at > before) {
            if (++stars > STARS_MAX) {
                return false;
            }
            retry = at;
            retry_from = i;
        }
        if (at < end && take(&at, end, text.bytes[i], ignore_case)) {
            i++;
        } else if (retry == NULL) {
            return false;
        } else {
            at = retry;
            i = ++retry_from;
        }
    }
}

/* ---- Comparisons ---- */

static void repeat(struct buf *out, const char *text, uint64_t times)
{
    for (uint64_t i = 0; i < times; i++) {
        buf_append(out, text, strlen(text));
    }
}

/* Compares the two algorithms, empties both buffers, and returns the result. */
static bool compare(struct buf *pattern, struct buf *text, bool ignore_case)
{
    bool expected = backtracking_matches(buf_slice(pattern), buf_slice(text), ignore_case);
    CU_ASSERT_EQUAL_FATAL(glob_matches(buf_slice(pattern), buf_slice(text), ignore_case), expected);
    buf_deinit(pattern);
    buf_deinit(text);
    return expected;
}

static void draw_bytes(struct prng *prng, struct buf *out, const char *alphabet, uint64_t count)
{
    for (uint64_t i = 0; i < count; i++) {
        buf_append(out, &alphabet[prng_below(prng, strlen(alphabet))], 1);
    }
}

UNIT_TEST(glob_search, short_and_malformed_patterns_match_as_with_backtracking)
{
    struct prng prng;
    prng_init(&prng, 1);
    uint32_t matches = 0;
    for (uint32_t i = 0; i < 200000; i++) {
        struct buf pattern = {0};
        struct buf text = {0};
        draw_bytes(&prng, &pattern, "****??[[]]^-\\aabBZ\xf0", prng_below(&prng, 9));
        draw_bytes(&prng, &text, "aaabbAB*]-\\_\xf0", prng_below(&prng, 7));
        matches += compare(&pattern, &text, i % 2 == 0);
    }
    CU_ASSERT(matches > 5000);
}

/* The text is too long for the direct search, and only one of its bytes can match the class. */
UNIT_TEST(glob_search, a_class_has_the_same_members_in_a_long_text)
{
    struct prng prng;
    prng_init(&prng, 2);
    uint32_t matches = 0;
    for (uint32_t i = 0; i < 4000; i++) {
        struct buf pattern = {0};
        struct buf text = {0};
        repeat(&pattern, "*<<<<<<<<[", 1);
        draw_bytes(&prng, &pattern, "^---\\amzAMZ_\x01\x7f\x80\xff", prng_below(&prng, 7));
        repeat(&pattern, "]>*", 1);
        repeat(&text, ".", 600);
        repeat(&text, "<", 8);
        draw_bytes(&prng, &text, "^-\\abmzABMZ_?@\x01\x7f\x80\xc0\xff", 1);
        repeat(&text, ">", 1);
        matches += compare(&pattern, &text, i % 2 == 0);
    }
    CU_ASSERT(matches > 500 && matches < 3500);
}

/* Appends a segment, and an occurrence of it that sometimes has one wrong byte. */
static void draw_segment(struct prng *prng, struct buf *pattern, struct buf *text)
{
    static const char *const elements[][2] = {
        {"a", "a"}, {"b", "b"}, {"\\*", "*"}, {"?", "B"}, {"[ab]", "b"}, {"[^b]", "a"}, {"A", "A"},
    };
    static const uint64_t lengths[] = {1, 5, 20, 63, 64, 65, 127, 128, 129, 300};
    uint64_t kinds = 1 + prng_below(prng, 7);
    uint64_t length = lengths[prng_below(prng, 10)];
    uint64_t wrong = prng_below(prng, length * 4);
    for (uint64_t i = 0; i < length; i++) {
        uint64_t kind = prng_below(prng, kinds);
        repeat(pattern, elements[kind][0], 1);
        repeat(text, i == wrong ? "c" : elements[kind][1], 1);
    }
}

UNIT_TEST(glob_search, long_segments_match_as_with_backtracking)
{
    struct prng prng;
    prng_init(&prng, 3);
    uint32_t matches = 0;
    for (uint32_t i = 0; i < 1500; i++) {
        struct buf pattern = {0};
        struct buf text = {0};
        for (uint64_t left = 1 + prng_below(&prng, 4); left > 0; left--) {
            if (prng_below(&prng, 8) > 0) {
                /* Some occurrences start near the end of the search's first window. */
                uint64_t gap = prng_below(&prng, 20) == 0 ? 16300 : 0;
                repeat(&pattern, "*", 1);
                draw_bytes(&prng, &text, "aab",
                           gap + prng_below(&prng, 3) * prng_below(&prng, 300));
            }
            draw_segment(&prng, &pattern, &text);
        }
        repeat(&pattern, "*", prng_below(&prng, 3));
        matches += compare(&pattern, &text, i % 3 == 0);
    }
    CU_ASSERT(matches > 500 && matches < 1300);
}

UNIT_TEST(glob_search, an_occurrence_is_found_on_both_sides_of_a_window_boundary)
{
    for (uint32_t gap = 16380; gap < 16410; gap++) {
        struct buf pattern = {0};
        struct buf text = {0};
        repeat(&pattern, "*b?bbbbbbbb*c", 1);
        repeat(&text, "a", gap);
        repeat(&text, "b", 10);
        repeat(&text, "c", 1);
        CU_ASSERT(compare(&pattern, &text, false));
    }
}

/* With backtracking, each of these needs 10^10 comparisons or more. */
UNIT_TEST(glob_search, long_patterns_that_almost_match_everywhere_finish)
{
    static const char *const shapes[][3] = {
        {"*", "a", "b"}, {"*", "a", "b*"}, {"*", "?", "b"}, {"*[", "b", "]*"}, {"*a[", "a", "]b*"},
    };
    struct buf text = {0};
    repeat(&text, "a", 1000000);
    for (size_t i = 0; i < sizeof(shapes) / sizeof(shapes[0]); i++) {
        struct buf pattern = {0};
        repeat(&pattern, shapes[i][0], 1);
        repeat(&pattern, shapes[i][1], 500000);
        repeat(&pattern, shapes[i][2], 1);
        CU_ASSERT_FALSE(glob_matches(buf_slice(&pattern), buf_slice(&text), false));
        CU_ASSERT(glob_steps(buf_slice(&pattern), buf_size(&text)) < 20000000);
        buf_deinit(&pattern);
    }
    buf_deinit(&text);
}

UNIT_TEST(glob_search, steps_depend_on_the_text_only_where_it_is_searched)
{
    CU_ASSERT(glob_steps(slice_of_string("user:*"), 1 << 30) < 10);
    CU_ASSERT(glob_steps(slice_of_string("user:*:name"), 1 << 30) < 20);
    CU_ASSERT(glob_steps(slice_of_string("*name*"), 30) < 50);
    CU_ASSERT(glob_steps(slice_of_string("*name*"), 1000000) >= 250000);
    struct buf pattern = {0};
    repeat(&pattern, "*", 1);
    repeat(&pattern, "a?", 32000);
    repeat(&pattern, "*", 1);
    CU_ASSERT(glob_steps(buf_slice(&pattern), 1000000) >= 1000 * 1000000 / 4);
    CU_ASSERT(glob_steps(buf_slice(&pattern), 10) < 100000);
    buf_deinit(&pattern);
}
