/* glob.c -- glob matching without recursion or backtracking.
 *
 * Every pattern element but '*' takes exactly one byte of text, so the stars cut a pattern into
 * segments of fixed length. The first segment must match at the start of the text and the last one
 * at its end. For each segment between them the leftmost occurrence is as good as any other, so it
 * is searched for once: with memmem if it is literal, otherwise 64 elements at a time (Shift-And).
 */
#include "base/glob.h"

#include <string.h>

#include "base/mem.h"

#define NOT_FOUND SIZE_MAX

enum {
    /* A pattern that needs more of them to match does not match, as in Redis. */
    STARS_MAX = 1000,
    /* Up to this many comparisons, trying each position is cheaper than building a table. */
    DIRECT_COMPARISONS_MAX = 1024,
    BLOCK_ELEMENTS = 64,
    /* Start positions that are searched together, so that building the tables pays off. */
    WINDOW_MIN = 16384,
};

/* The elements between two stars. */
struct segment {
    struct slice pattern;
    size_t length; /* in elements, which is the number of text bytes that it takes */
    size_t classes;
    bool is_literal; /* it has no '?', class or escape */
};

/* ---- Elements ---- */

static uint8_t fold(uint8_t byte, bool ignore_case)
{
    return ignore_case && byte >= 'A' && byte <= 'Z' ? (uint8_t)(byte | 0x20) : byte;
}

/* One member of a class: a range of signed bytes. */
struct member {
    int8_t low;
    int8_t high;
    bool keeps_case; /* an escaped member does, as in Redis */
};

/* Moves *at past a '^' at the start of a class, and returns whether there was one. */
static bool take_negation(struct slice pattern, size_t *at)
{
    bool is_negated = *at < pattern.size && pattern.bytes[*at] == '^';
    *at += is_negated;
    return is_negated;
}

/* Reads the member at *at. At the end of the class it returns false and moves *at past the ']'. */
static bool take_member(struct slice pattern, size_t *at, bool ignore_case, struct member *member)
{
    const uint8_t *bytes = pattern.bytes + *at;
    size_t left = pattern.size - *at;
    if (left == 0 || bytes[0] == ']') {
        *at += left > 0;
        return false;
    }
    if (left >= 2 && bytes[0] == '\\') {
        *member = (struct member){(int8_t)bytes[1], (int8_t)bytes[1], true};
        *at += 2;
        return true;
    }
    size_t last = left >= 3 && bytes[1] == '-' ? 2 : 0;
    /* The ends are put in order before folding, so [Z-a] without case is empty, as in Redis. */
    size_t low = (int8_t)bytes[0] > (int8_t)bytes[last] ? last : 0;
    *member = (struct member){(int8_t)fold(bytes[low], ignore_case),
                              (int8_t)fold(bytes[last - low], ignore_case), false};
    *at += last + 1;
    return true;
}

/* Matches byte against the class whose '[' precedes *at, and moves *at past the class. */
static bool class_matches(struct slice pattern, size_t *at, uint8_t byte, bool ignore_case)
{
    bool is_negated = take_negation(pattern, at);
    bool found = false;
    for (struct member member; take_member(pattern, at, ignore_case, &member);) {
        int8_t value = (int8_t)fold(byte, ignore_case && !member.keeps_case);
        found |= value >= member.low && value <= member.high;
    }
    return found != is_negated;
}

/* Reads the byte at *at, which may be escaped. */
static uint8_t take_literal(struct slice pattern, size_t *at)
{
    *at += pattern.bytes[*at] == '\\' && *at + 1 < pattern.size;
    return pattern.bytes[(*at)++];
}

/* Matches byte against the element at *at, not a '*', and moves *at past it. */
static bool element_matches(struct slice pattern, size_t *at, uint8_t byte, bool ignore_case)
{
    uint8_t first = pattern.bytes[*at];
    if (first == '?' || first == '[') {
        (*at)++;
        return first == '?' || class_matches(pattern, at, byte, ignore_case);
    }
    return fold(take_literal(pattern, at), ignore_case) == fold(byte, ignore_case);
}

/* ---- Segments ---- */

static size_t skip_stars(struct slice pattern, size_t at)
{
    while (at < pattern.size && pattern.bytes[at] == '*') {
        at++;
    }
    return at;
}

/* Reads the segment at *at. It stops early once the segment is longer than length_max. */
static struct segment take_segment(struct slice pattern, size_t *at, uint64_t length_max)
{
    struct segment segment = {.is_literal = true};
    size_t start = *at;
    while (*at < pattern.size && pattern.bytes[*at] != '*' && segment.length <= length_max) {
        uint8_t first = pattern.bytes[*at];
        segment.is_literal &= first != '?' && first != '[' && first != '\\';
        segment.classes += first == '[';
        segment.length++;
        (void)element_matches(pattern, at, 0, false);
    }
    segment.pattern = slice_of(pattern.bytes + start, *at - start);
    return segment;
}

static bool segment_matches(const struct segment *segment, const uint8_t *text, bool ignore_case)
{
    for (size_t at = 0; at < segment->pattern.size;) {
        if (!element_matches(segment->pattern, &at, *text++, ignore_case)) {
            return false;
        }
    }
    return true;
}

/* ---- Bit-parallel search ---- */

/* Up to 64 consecutive elements: bit i of accepts[byte] is set if element i matches that byte. */
struct block {
    uint64_t accepts[256];
    size_t length;
};

static void add_class(struct block *block, struct slice pattern, size_t *at, bool ignore_case)
{
    /* Indexed by signed value + 128. The second row is for members that keep their case. */
    uint8_t has[2][256] = {{0}};
    bool is_negated = take_negation(pattern, at);
    for (struct member member; take_member(pattern, at, ignore_case, &member);) {
        if (member.low <= member.high) {
            memset(&has[member.keeps_case][member.low + 128], 1,
                   (size_t)(member.high - member.low) + 1);
        }
    }
    for (uint32_t byte = 0; byte < 256; byte++) {
        int found = has[0][fold((uint8_t)byte, ignore_case) ^ 0x80] | has[1][byte ^ 0x80];
        block->accepts[byte] |= (uint64_t)(found ^ is_negated) << block->length;
    }
}

static void take_block(struct block *block, struct slice pattern, size_t *at, bool ignore_case)
{
    *block = (struct block){0};
    uint64_t any = 0;
    for (; block->length < BLOCK_ELEMENTS && *at < pattern.size; block->length++) {
        uint64_t bit = UINT64_C(1) << block->length;
        if (pattern.bytes[*at] == '?') {
            (*at)++;
            any |= bit;
        } else if (pattern.bytes[*at] == '[') {
            (*at)++;
            add_class(block, pattern, at, ignore_case);
        } else {
            uint8_t byte = fold(take_literal(pattern, at), ignore_case);
            block->accepts[byte] |= bit;
            if (ignore_case && byte >= 'a' && byte <= 'z') {
                block->accepts[byte ^ 0x20] |= bit;
            }
        }
    }
    for (uint32_t byte = 0; byte < 256; byte++) {
        block->accepts[byte] |= any;
    }
}

/* Clears candidates[i] for each i in [from, to) unless the block matches at text + i. */
static void filter(const struct block *block, const uint8_t *text, uint8_t *candidates, size_t from,
                   size_t to)
{
    size_t last = block->length - 1;
    uint64_t state = 0;
    for (size_t i = from; i < from + last; i++) {
        state = (state * 2 + 1) & block->accepts[text[i]];
    }
    for (size_t i = from; i < to; i++) {
        state = (state * 2 + 1) & block->accepts[text[i + last]];
        candidates[i] &= (uint8_t)(state >> last);
    }
}

/* Returns the first of `count` start positions at which the segment matches. */
static size_t search_window(const struct segment *segment, const uint8_t *text, size_t count,
                            bool ignore_case)
{
    uint8_t *candidates = mem_alloc(count);
    memset(candidates, 1, count);
    size_t from = 0;
    size_t to = count;
    for (size_t at = 0; at < segment->pattern.size && from < to;) {
        struct block block;
        take_block(&block, segment->pattern, &at, ignore_case);
        filter(&block, text, candidates, from, to);
        text += block.length;
        while (from < to && candidates[from] == 0) {
            from++;
        }
        while (from < to && candidates[to - 1] == 0) {
            to--;
        }
    }
    mem_free(candidates);
    return from < to ? from : NOT_FOUND;
}

static size_t window_of(const struct segment *segment)
{
    return WINDOW_MIN + segment->pattern.size;
}

static bool is_searched_directly(const struct segment *segment, uint64_t starts)
{
    return starts <= DIRECT_COMPARISONS_MAX / segment->pattern.size;
}

/* Returns the offset of the segment's first occurrence. The text is at least as long as it. */
static size_t search(const struct segment *segment, struct slice text, bool ignore_case)
{
    if (segment->is_literal && !ignore_case) {
        const uint8_t *found =
            memmem(text.bytes, text.size, segment->pattern.bytes, segment->pattern.size);
        return found == NULL ? NOT_FOUND : (size_t)(found - text.bytes);
    }
    size_t starts = text.size - segment->length + 1;
    if (is_searched_directly(segment, starts)) {
        for (size_t start = 0; start < starts; start++) {
            if (segment_matches(segment, text.bytes + start, ignore_case)) {
                return start;
            }
        }
        return NOT_FOUND;
    }
    size_t window = window_of(segment);
    for (size_t start = 0; start < starts; start += window) {
        size_t count = starts - start < window ? starts - start : window;
        size_t found = search_window(segment, text.bytes + start, count, ignore_case);
        if (found != NOT_FOUND) {
            return start + found;
        }
    }
    return NOT_FOUND;
}

/* ---- Patterns ---- */

bool glob_matches(struct slice pattern, struct slice text, bool ignore_case)
{
    if (text.size == 0) {
        return pattern.size == 0;
    }
    size_t at = 0;
    size_t taken = 0;
    while (at < pattern.size && pattern.bytes[at] != '*') {
        if (taken == text.size ||
            !element_matches(pattern, &at, text.bytes[taken++], ignore_case)) {
            return false;
        }
    }
    if (at == pattern.size) {
        return taken == text.size;
    }
    for (uint32_t stars = 1; (at = skip_stars(pattern, at)) < pattern.size; stars++) {
        struct slice rest = slice_of(text.bytes + taken, text.size - taken);
        struct segment segment = take_segment(pattern, &at, rest.size);
        if (stars > STARS_MAX || segment.length > rest.size) {
            return false;
        }
        if (at == pattern.size) {
            return segment_matches(&segment, rest.bytes + rest.size - segment.length, ignore_case);
        }
        size_t found = search(&segment, rest, ignore_case);
        if (found == NOT_FOUND) {
            return false;
        }
        taken += found + segment.length;
    }
    return true;
}

/* The steps of a search for a segment that is not literal, apart from those that glob_steps charges
 * for each byte of the text: its tables, and the rest of the window in which it is found. */
static uint64_t table_steps(const struct segment *segment, uint64_t starts)
{
    if (is_searched_directly(segment, starts)) {
        return starts * segment->pattern.size;
    }
    uint64_t window = window_of(segment);
    uint64_t blocks = segment->length / BLOCK_ELEMENTS + 1;
    uint64_t tables = 100 * (blocks + segment->classes) + segment->pattern.size;
    return DIRECT_COMPARISONS_MAX + (starts / window + 1) * tables +
           (blocks + 1) * (starts < window ? starts : window) / 3;
}

uint64_t glob_steps(struct slice pattern, uint64_t text_bytes)
{
    /* No text is this long, and the products below stay within 64 bits. */
    const uint64_t text_bytes_max = UINT64_C(1) << 36;
    text_bytes = text_bytes < text_bytes_max ? text_bytes : text_bytes_max;
    uint64_t steps = 2;
    /* The segments are searched in separate parts of the text, so the dearest search counts. */
    uint64_t search_steps = 0;
    size_t at = 0;
    (void)take_segment(pattern, &at, text_bytes);
    for (uint32_t stars = 1; stars <= STARS_MAX && at < pattern.size && pattern.bytes[at] == '*';
         stars++) {
        at = skip_stars(pattern, at);
        struct segment segment = take_segment(pattern, &at, text_bytes);
        if (at == pattern.size || segment.length > text_bytes) {
            break;
        }
        uint64_t starts = text_bytes - segment.length + 1;
        uint64_t scan = segment.is_literal ? text_bytes * (segment.length > 16 ? 2 : 1)
                                           : starts * (segment.length / BLOCK_ELEMENTS + 2) / 3;
        search_steps = scan > search_steps ? scan : search_steps;
        steps += segment.is_literal ? 8 : table_steps(&segment, starts);
    }
    return steps + at + search_steps;
}
