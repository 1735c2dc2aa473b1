/* term_pattern.c -- see term_pattern.h. */
#include "search/terms/term_pattern.h"

#include "base/assert.h"
#include "base/min_max.h"
#include "base/utf8.h"
#include "search/terms/term_tree.h"

enum { EDITS_MAX = 3, STRETCH_BYTES = 16 * 1024 };

struct slice term_pattern_start(const struct query_node *pattern)
{
    const struct slice text = pattern->text;
    size_t size = pattern->kind == QUERY_PREFIX ? text.size : 0;
    while (pattern->kind == QUERY_WILDCARD && size < text.size && text.bytes[size] != '*' &&
           text.bytes[size] != '?' && text.bytes[size] != '\\') {
        size++;
    }
    return slice_of(text.bytes, size);
}

static inline size_t character_size(struct slice text, size_t offset)
{
    if (text.bytes[offset] < 0x80) {
        return 1;
    }
    struct slice rest = slice_of(text.bytes + offset, text.size - offset);
    (void)utf8_take(&rest);
    return text.size - offset - rest.size;
}

static bool contains(struct slice term, struct slice part, struct search_work *work)
{
    if (part.size == 0) {
        return true;
    }
    const size_t stretch = max_u64(STRETCH_BYTES, part.size);
    for (size_t offset = 0; offset + part.size <= term.size; offset += stretch) {
        const size_t size = min_u64(term.size - offset, stretch + part.size - 1);
        if (!search_spend(work, 4 + size)) {
            return false;
        }
        if (memmem(term.bytes + offset, size, part.bytes, part.size) != NULL) {
            return true;
        }
    }
    return false;
}

/* After a mismatch, only the last * takes one more character. Earlier ones never have to. */
static bool matches_wildcard(struct slice pattern, struct slice term, struct search_work *work)
{
    size_t in_pattern = 0;
    size_t in_term = 0;
    size_t after_star = 0;
    size_t star_end = 0; /* in the term */
    while (search_spend(work, 1)) {
        const bool has_more = in_pattern < pattern.size;
        if (has_more && pattern.bytes[in_pattern] == '*') {
            after_star = ++in_pattern;
            star_end = in_term;
            continue;
        }
        if (in_term == term.size || (!has_more && after_star > 0 && after_star == in_pattern)) {
            return !has_more;
        }
        const size_t literal =
            in_pattern + (in_pattern + 1 < pattern.size && pattern.bytes[in_pattern] == '\\');
        if (has_more && pattern.bytes[in_pattern] == '?') {
            in_pattern++;
            in_term += character_size(term, in_term);
        } else if (has_more && pattern.bytes[literal] == term.bytes[in_term]) {
            in_pattern = literal + 1;
            in_term++;
        } else if (after_star > 0) {
            in_pattern = after_star;
            star_end += character_size(term, star_end);
            in_term = star_end;
        } else {
            break;
        }
    }
    return false;
}

static inline struct slice skip(struct slice text, size_t size)
{
    return slice_of(text.bytes + size, text.size - size);
}

/* Equal first characters never need an edit, so this tries at most 3^EDITS_MAX ways. */
static bool is_within_edits(struct slice a, struct slice b, uint32_t edits,
                            struct search_work *work)
{
    while (a.size > 0 && b.size > 0 && search_spend(work, 1)) {
        const size_t a_size = character_size(a, 0);
        const size_t b_size = character_size(b, 0);
        if (a.bytes[0] != b.bytes[0] || a_size != b_size ||
            (a_size > 1 && memcmp(a.bytes, b.bytes, a_size) != 0)) {
            return edits > 0 &&
                   (is_within_edits(skip(a, a_size), skip(b, b_size), edits - 1, work) ||
                    is_within_edits(skip(a, a_size), b, edits - 1, work) ||
                    is_within_edits(a, skip(b, b_size), edits - 1, work));
        }
        a = skip(a, a_size);
        b = skip(b, b_size);
    }
    struct slice rest = a.size > 0 ? a : b;
    for (; rest.size > 0 && edits > 0; edits--) {
        rest = skip(rest, character_size(rest, 0));
    }
    return rest.size == 0;
}

bool term_pattern_matches(const struct query_node *pattern, struct slice term,
                          struct search_work *work)
{
    const struct slice text = pattern->text;
    if (pattern->kind == QUERY_SUFFIX) {
        return term.size >= text.size &&
               term_compare(skip(term, term.size - text.size), text, work) == 0;
    }
    if (pattern->kind == QUERY_INFIX) {
        return contains(term, text, work);
    }
    if (pattern->kind == QUERY_WILDCARD) {
        return matches_wildcard(text, term, work);
    }
    if (pattern->kind == QUERY_FUZZY) {
        ASSERT(pattern->edits <= EDITS_MAX);
        return term.size > 0 && is_within_edits(text, term, pattern->edits, work);
    }
    return true;
}
