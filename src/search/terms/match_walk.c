/* match_walk.c -- moves the nodes of a matcher through documents and positions. See match.h. */
#include "search/terms/match.h"

#include "base/min_max.h"

/* ---- Positions ---- */

static inline bool has_field(text_mask fields, uint32_t field)
{
    return (fields >> field & 1) != 0;
}

static uint64_t term_position_from(const struct matcher *matcher, struct match_term *term,
                                   uint64_t from)
{
    struct occurrence_reader *reader = &term->occurrences;
    while (reader->position != POSITION_NONE &&
           (reader->position < from || !has_field(term->fields, reader->field))) {
        if (!search_spend(matcher->setup.work, 1) || !occurrence_next(reader)) {
            reader->position = POSITION_NONE;
        }
    }
    return reader->position;
}

uint64_t match_position_from(const struct matcher *matcher, struct match *match, uint64_t from)
{
    if (match->kind == MATCH_TERM) {
        return term_position_from(matcher, &match->term, from);
    }
    uint64_t position = POSITION_NONE;
    for (uint32_t i = 0; match->kind != MATCH_SET && i < match->group.present_count; i++) {
        position = min_u64(position, match_position_from(matcher, match->group.present[i], from));
        search_charge(matcher->setup.work, 1);
    }
    return position;
}

uint64_t match_first_position(const struct matcher *matcher, struct match *match)
{
    if (match->kind == MATCH_TERM) {
        match->term.occurrences =
            term_index_occurrences(matcher->setup.terms, &match->term.postings);
        return term_position_from(matcher, &match->term, 1);
    }
    uint64_t position = POSITION_NONE;
    for (uint32_t i = 0; match->kind != MATCH_SET && i < match->group.present_count; i++) {
        position = min_u64(position, match_first_position(matcher, match->group.present[i]));
        search_charge(matcher->setup.work, 1);
    }
    return position;
}

/* In the next two functions, a child without words has no position, and the width is the greatest
 * distance that is allowed between the first and the last word. */
static bool is_near_in_order(const struct matcher *matcher, const struct match_group *group,
                             uint64_t width)
{
    for (uint64_t from = 1; search_spend(matcher->setup.work, group->count);) {
        uint64_t first = 0;
        uint64_t last = from - 1;
        for (uint32_t i = 0; i < group->count; i++) {
            if (group->children[i]->position != POSITION_NONE) {
                last = match_position_from(matcher, group->children[i], last + 1);
                if (last == POSITION_NONE) {
                    return false;
                }
                first = first == 0 ? last : first;
            }
        }
        if (last - first <= width) {
            return true;
        }
        from = last - width;
    }
    return false;
}

/* One word cannot stand for all children. */
static bool is_near(const struct matcher *matcher, const struct match_group *group, uint64_t width)
{
    uint64_t shared = 0; /* the previous position, if all children had it */
    for (uint64_t from = 1; search_spend(matcher->setup.work, group->count);) {
        uint64_t first = POSITION_NONE;
        uint64_t last = 0;
        for (uint32_t i = 0; i < group->count; i++) {
            if (group->children[i]->position != POSITION_NONE) {
                const uint64_t position = match_position_from(matcher, group->children[i], from);
                first = min_u64(first, position);
                last = max_u64(last, position);
            }
        }
        if (shared != 0 && first != POSITION_NONE && first - shared <= width) {
            return true;
        }
        if (last == POSITION_NONE || (first != last && last - first <= width)) {
            return last != POSITION_NONE;
        }
        shared = first == last ? first : 0;
        from = first + 1;
    }
    return false;
}

static bool has_fitting_positions(const struct matcher *matcher, const struct match_group *group)
{
    if (group->slop == POSITION_NONE && !group->is_in_order) {
        return true;
    }
    uint32_t count = 0;
    for (uint32_t i = 0; i < group->count; i++) {
        group->children[i]->position = match_first_position(matcher, group->children[i]);
        count += group->children[i]->position != POSITION_NONE;
    }
    if (count < 2) {
        return true;
    }
    const uint64_t width = group->slop == POSITION_NONE ? POSITION_NONE : group->slop + count - 1;
    return group->is_in_order ? is_near_in_order(matcher, group, width)
                              : is_near(matcher, group, width);
}

/* ---- Documents ---- */

static bool occurs_in_fields(const struct matcher *matcher, const struct match_term *term)
{
    struct occurrence_reader reader = term_index_occurrences(matcher->setup.terms, &term->postings);
    while (occurrence_next(&reader) && search_spend(matcher->setup.work, 1)) {
        if (has_field(term->fields, reader.field)) {
            return true;
        }
    }
    return false;
}

static inline uint32_t seek_term(const struct matcher *matcher, struct match_term *term,
                                 uint32_t doc)
{
    const struct matcher_setup *setup = &matcher->setup;
    for (; search_spend(setup->work, 4); doc++) {
        doc = posting_reader_seek(&term->postings, doc);
        if (doc == DOC_NONE ||
            (doc_set_has(setup->live, doc) &&
             (term->languages == UINT32_MAX ||
              (term->languages >> term_index_doc(setup->terms, doc)->language & 1) != 0) &&
             (term->fields == TEXT_MASK_ALL || occurs_in_fields(matcher, term)))) {
            return doc;
        }
    }
    return DOC_NONE;
}

static uint32_t seek_set(const struct matcher *matcher, const struct doc_set *set, uint32_t doc)
{
    const uint32_t found = doc_set_next(set, doc);
    const uint64_t words = minus_u64(min_u32(found / 64, set->words_count), doc / 64);
    return search_spend(matcher->setup.work, 1 + words) ? found : DOC_NONE;
}

static uint32_t seek_and(const struct matcher *matcher, const struct match_group *group,
                         uint32_t doc)
{
    uint32_t agreeing = 0;
    for (uint32_t i = 0; search_spend(matcher->setup.work, 1);
         i = i + 1 < group->count ? i + 1 : 0) {
        const uint32_t found = match_seek(matcher, group->children[i], doc);
        if (found == DOC_NONE) {
            break;
        }
        agreeing = found == doc ? agreeing + 1 : 1;
        doc = found;
        if (agreeing == group->count) {
            if (has_fitting_positions(matcher, group)) {
                return doc;
            }
            agreeing = 0;
            doc++;
        }
    }
    return DOC_NONE;
}

static uint32_t seek_narrow_or(const struct matcher *matcher, struct match_group *group,
                               uint32_t doc)
{
    uint32_t lowest = DOC_NONE;
    uint32_t count = 0;
    for (uint32_t i = 0; i < group->count; i++) {
        const uint32_t found = match_seek(matcher, group->children[i], doc);
        count = found < lowest ? 0 : count;
        lowest = min_u32(lowest, found);
        group->present[count] = group->children[i];
        count += found == lowest;
    }
    group->present_count = count;
    return lowest;
}

static void push(struct match_group *group, uint64_t item)
{
    size_t at = group->heap_count++;
    for (; at > 0 && group->heap[(at - 1) / 2] > item; at = (at - 1) / 2) {
        group->heap[at] = group->heap[(at - 1) / 2];
    }
    group->heap[at] = item;
}

static void replace_top(struct match_group *group, uint64_t item)
{
    uint64_t *heap = group->heap;
    size_t at = 0;
    for (size_t child = 1; child < group->heap_count; child = 2 * at + 1) {
        child += child + 1 < group->heap_count && heap[child + 1] < heap[child];
        if (heap[child] >= item) {
            break;
        }
        heap[at] = heap[child];
        at = child;
    }
    heap[at] = item;
}

/* The items of the present children are kept after the heap, in the space that they have left. */
static uint32_t seek_wide_or(const struct matcher *matcher, struct match_group *group, uint32_t doc)
{
    enum { HEAP_STEPS = 10 };
    struct search_work *work = matcher->setup.work;
    for (uint32_t at = group->heap_count, end = at + group->present_count; at < end; at++) {
        const uint32_t child = (uint32_t)group->heap[at];
        const uint64_t found = match_seek(matcher, group->children[child], doc);
        if (found != DOC_NONE) {
            push(group, found << 32 | child);
        }
        search_charge(work, HEAP_STEPS);
    }
    group->present_count = 0;
    while (group->heap_count > 0 && group->heap[0] >> 32 < doc) {
        const uint32_t child = (uint32_t)group->heap[0];
        const uint64_t found = match_seek(matcher, group->children[child], doc);
        replace_top(group,
                    found != DOC_NONE ? found << 32 | child : group->heap[--group->heap_count]);
        search_charge(work, HEAP_STEPS);
    }
    const uint32_t lowest = group->heap_count > 0 ? (uint32_t)(group->heap[0] >> 32) : DOC_NONE;
    while (group->heap_count > 0 && group->heap[0] >> 32 == lowest) {
        const uint64_t top = group->heap[0];
        group->present[group->present_count++] = group->children[(uint32_t)top];
        replace_top(group, group->heap[--group->heap_count]);
        group->heap[group->heap_count] = top;
        search_charge(work, HEAP_STEPS);
    }
    return lowest;
}

static uint32_t seek_not(const struct matcher *matcher, struct match_group *group, uint32_t doc)
{
    group->present_count = 0;
    doc = seek_set(matcher, matcher->setup.live, doc);
    while (doc != DOC_NONE && match_seek(matcher, group->children[0], doc) == doc) {
        doc = seek_set(matcher, matcher->setup.live, doc + 1);
    }
    return doc;
}

static uint32_t seek_optional(const struct matcher *matcher, struct match_group *group,
                              uint32_t doc)
{
    doc = seek_set(matcher, matcher->setup.live, doc);
    group->present_count = doc != DOC_NONE && match_seek(matcher, group->children[0], doc) == doc;
    return doc;
}

uint32_t match_advance(const struct matcher *matcher, struct match *match, uint32_t doc)
{
    struct match_group *group = &match->group;
    if (match->profile != NULL) {
        return match_advance_measured(matcher, match, doc);
    }
    switch (match->kind) {
    case MATCH_TERM:
        match->doc = seek_term(matcher, &match->term, doc);
        break;
    case MATCH_SET:
        match->doc = seek_set(matcher, &match->set.docs, doc);
        break;
    case MATCH_AND:
        match->doc = seek_and(matcher, group, doc);
        break;
    case MATCH_OR:
        match->doc = group->count <= MATCH_NARROW_MAX ? seek_narrow_or(matcher, group, doc)
                                                      : seek_wide_or(matcher, group, doc);
        break;
    case MATCH_NOT:
        match->doc = seek_not(matcher, group, doc);
        break;
    case MATCH_OPTIONAL:
        match->doc = seek_optional(matcher, group, doc);
        break;
    }
    return match->doc;
}

void match_begin(const struct matcher *matcher, struct match *match)
{
    struct match_group *group = &match->group;
    if (match->kind == MATCH_OR && group->count > MATCH_NARROW_MAX) {
        for (uint32_t i = 0; i < group->count; i++) {
            if (group->children[i]->doc != DOC_NONE) {
                push(group, (uint64_t)group->children[i]->doc << 32 | i);
            }
            search_charge(matcher->setup.work, 4);
        }
    }
    (void)match_advance(matcher, match, 0);
}
