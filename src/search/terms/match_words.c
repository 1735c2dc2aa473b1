/* match_words.c -- makes the nodes of words, their variants, and patterns. See match.h. */
#include "search/terms/match.h"

#include "base/min_max.h"
#include "search/terms/stems.h"
#include "search/terms/term_pattern.h"
#include "search/terms/term_statistics.h"
#include "search/words/phonetic.h"

/* Where and how the terms of one word of the query are looked for. */
struct lookup {
    struct matcher *matcher;
    const struct term_tree *tree;
    text_mask fields;
    bool needs_idf;
};

/* ---- Terms ---- */

static text_mask simplify_fields(const struct term_index *index, text_mask fields)
{
    const uint32_t count = index->schema->text_fields_count;
    const text_mask absent = count < SCHEMA_TEXT_FIELDS_MAX ? TEXT_MASK_ALL << count : 0;
    return fields | absent;
}

/* Whether the IDF is the same whichever of these records belong to live documents. If so, the
 * documents need not be counted. The fewest and the most count distinct documents. */
static bool settles_idf(const struct matcher *matcher, uint32_t fewest, uint64_t most, double *idf)
{
    const uint32_t others = matcher->setup.terms->held_count - matcher->setup.live_count;
    *idf = match_idf(matcher, (uint32_t)min_u64(most, UINT32_MAX));
    return *idf == match_idf(matcher, (uint32_t)minus_u64(fewest, others));
}

static void open_term(const struct lookup *lookup, const struct term_cursor *first,
                      uint32_t languages, struct match *out)
{
    const struct matcher *matcher = lookup->matcher;
    out->term.fields = lookup->fields;
    out->term.languages = languages;
    posting_reader_open(&out->term.postings, first);
    match_begin(matcher, out);
    if (out->profile != NULL) {
        out->profile->term = first->key.text;
        out->profile->size = postings_count(first, matcher->setup.live);
    }
    if (!lookup->needs_idf) {
        return;
    }
    const uint64_t name = match_name_term(matcher, lookup->tree, 0, first->key.text);
    if (matcher->setup.counted != NULL) {
        const bool are_all_live = matcher->setup.terms->held_count == matcher->setup.live_count;
        term_statistics_put(matcher->setup.counted, name,
                            postings_count(first, are_all_live ? NULL : matcher->setup.live),
                            matcher->setup.work);
    } else if (out->doc != DOC_NONE && !match_recall_idf(matcher, name, &out->idf)) {
        const uint32_t records = postings_count(first, NULL);
        if (!settles_idf(matcher, records, records, &out->idf)) {
            out->idf = match_idf(matcher, postings_count(first, matcher->setup.live));
        }
    }
}

/* False: the query was stopped. */
static bool add_term(const struct lookup *lookup, const struct term_cursor *first,
                     uint32_t languages, struct match *group)
{
    struct match *term = match_create(lookup->matcher, MATCH_TERM);
    if (term == NULL) {
        return false;
    }
    open_term(lookup, first, languages, term);
    return term->doc == DOC_NONE || match_add_child(lookup->matcher, group, term);
}

static bool find_term(const struct lookup *lookup, struct slice text, struct term_cursor *out)
{
    *out = term_cursor_of(lookup->tree, lookup->matcher->setup.work);
    term_cursor_seek(out, text);
    return term_cursor_has_text(out, text);
}

static bool add_text(const struct lookup *lookup, struct slice text, struct match *group)
{
    struct term_cursor first;
    return !find_term(lookup, text, &first) || add_term(lookup, &first, UINT32_MAX, group);
}

/* A union of one is left out where that cannot change a score. A profile needs it, because
 * other shards may have further terms. */
static struct match *finish_union(struct matcher *matcher, struct match *group)
{
    const bool is_plain = group->group.count == 1 && group->group.score != UNION_STEM;
    return is_plain && group->weight == 1 && group->profile == NULL
               ? group->group.children[0]
               : match_finish_group(matcher, group);
}

/* ---- Stems, sounds and synonyms ---- */

enum { STEMMING_STEPS = 100 };

/* Words that score as one term, as they do in RediSearch. */
struct word_class {
    enum match_union score;
    text_mask fields;       /* in which they belong together */
    struct slice stem;      /* or their sound */
    struct text_list words; /* if they have neither */
};

struct variants {
    struct lookup lookup;
    const struct word_class *class;
    struct match *group;
    bool counts_records;
    bool has_other_languages;
    uint32_t most_records; /* of one word */
    uint64_t all_records;
};

static void add_variant(void *context, struct slice word, uint32_t languages)
{
    struct variants *variants = context;
    const struct term_index *index = variants->lookup.matcher->setup.terms;
    struct term_cursor first;
    if (!find_term(&variants->lookup, word, &first)) {
        return;
    }
    const bool has_all_languages =
        variants->class->score != UNION_STEM || languages == index->languages;
    variants->has_other_languages |= !has_all_languages;
    if (add_term(&variants->lookup, &first, has_all_languages ? UINT32_MAX : languages,
                 variants->group) &&
        variants->counts_records) {
        const uint32_t records = postings_count(&first, NULL);
        variants->most_records = max_u32(variants->most_records, records);
        variants->all_records += records;
    }
}

static struct match *open_variants(struct variants *variants)
{
    const struct word_class *class = variants->class;
    struct matcher *matcher = variants->lookup.matcher;
    variants->lookup.needs_idf = false;
    variants->group = match_create(matcher, MATCH_OR);
    if (variants->group == NULL) {
        return NULL;
    }
    variants->group->group.score = class->score;
    stems_visit(term_cursor_of(&matcher->setup.terms->stems.tree, matcher->setup.work), class->stem,
                add_variant, variants);
    for (uint32_t i = 0; i < class->words.count && search_spend(matcher->setup.work, 4); i++) {
        add_variant(variants, class->words.items[i], 0);
    }
    return match_finish_group(matcher, variants->group);
}

static uint64_t name_class(const struct lookup *lookup, const struct word_class *class)
{
    uint64_t name = match_name_term(lookup->matcher, lookup->tree, class->score, class->stem);
    for (uint32_t i = 0; i < class->words.count; i++) {
        name = match_name_term(lookup->matcher, lookup->tree, name, class->words.items[i]);
    }
    return name;
}

static bool add_variants(const struct lookup *lookup, const struct word_class *class,
                         struct match *word)
{
    struct matcher *matcher = lookup->matcher;
    const struct term_index *index = matcher->setup.terms;
    struct variants variants = {
        .lookup = *lookup, .class = class, .counts_records = lookup->needs_idf};
    variants.lookup.fields = simplify_fields(index, lookup->fields & class->fields);
    struct match *group = open_variants(&variants);
    struct buf *statistics = lookup->needs_idf ? matcher->setup.counted : NULL;
    if (group == NULL || (group->doc == DOC_NONE && statistics == NULL)) {
        return group != NULL;
    }
    const uint64_t name = name_class(lookup, class);
    const text_mask fields = simplify_fields(index, class->fields);
    const bool all_count = fields == TEXT_MASK_ALL && !variants.has_other_languages;
    if (statistics != NULL || (lookup->needs_idf && !match_recall_idf(matcher, name, &group->idf) &&
                               !settles_idf(matcher, all_count ? variants.most_records : 0,
                                            variants.all_records, &group->idf))) {
        variants =
            (struct variants){.lookup = {matcher, lookup->tree, fields, false}, .class = class};
        struct match *counted = open_variants(&variants);
        if (counted == NULL) {
            return false;
        }
        uint32_t count = 0;
        for (; counted->doc != DOC_NONE; count++) {
            (void)match_advance(matcher, counted, counted->doc + 1);
        }
        group->idf = match_idf(matcher, count);
        if (statistics != NULL) {
            term_statistics_put(statistics, name, count, matcher->setup.work);
        }
    }
    return match_add_child(matcher, word, group);
}

static bool add_stems(struct lookup lookup, struct slice text, struct match *word)
{
    const struct matcher_setup *setup = &lookup.matcher->setup;
    if ((lookup.fields & setup->terms->stemmed_fields) == 0 || text.size > STEMMED_BYTES_MAX) {
        return true;
    }
    lookup.fields = simplify_fields(setup->terms, lookup.fields & setup->terms->stemmed_fields);
    struct buf stem = {0};
    stemmer_stem(setup->query->language, text, &stem);
    const struct word_class class = {
        .score = UNION_STEM, .fields = setup->terms->stemmed_fields, .stem = buf_slice(&stem)};
    const bool is_done =
        search_spend(setup->work, STEMMING_STEPS) && add_variants(&lookup, &class, word) &&
        (slice_equals(buf_slice(&stem), text) || add_text(&lookup, buf_slice(&stem), word));
    buf_deinit(&stem);
    return is_done;
}

static bool add_alike(const struct lookup *lookup, const struct query_node *node,
                      struct match *word)
{
    const struct matcher_setup *setup = &lookup->matcher->setup;
    for (const struct query_synonyms *group = node->synonyms; group != NULL; group = group->next) {
        const struct word_class class = {
            .score = UNION_ALIKE, .fields = TEXT_MASK_ALL, .words = group->words};
        if (!add_variants(lookup, &class, word)) {
            return false;
        }
    }
    if (!node->is_phonetic) {
        return true;
    }
    struct sound sound;
    const struct word_class class = {.score = UNION_ALIKE,
                                     .fields = setup->terms->schema->phonetic_fields,
                                     .stem = phonetic_code(node->text, &sound)};
    return search_spend(setup->work, STEMMING_STEPS) && add_variants(lookup, &class, word);
}

/* ---- Patterns ---- */

static void pour(const struct matcher *matcher, struct match *term, struct match_set *set)
{
    for (uint32_t doc = term->doc; doc != DOC_NONE; doc = match_advance(matcher, term, doc + 1)) {
        doc_set_add(&set->docs, doc);
        const double score = set->scores == NULL ? 0 : match_score(matcher, term);
        if (set->scores != NULL && score > set->scores[doc]) {
            set->scores[doc] = score;
        }
    }
}

/* Replaces a union with a set, whose size does not depend on the number of terms. */
static struct match *condense(struct matcher *matcher, const struct match *group, bool has_scores)
{
    struct match *match = match_create_set(matcher);
    if (match != NULL && has_scores) {
        match->set.scores = match_alloc(matcher, sizeof(double) * 64 * match->set.docs.words_count);
    }
    if (match == NULL || matcher->setup.work->is_stopped) {
        return NULL;
    }
    match->weight = group->weight;
    for (uint32_t i = 0; i < group->group.count; i++) {
        pour(matcher, group->group.children[i], &match->set);
    }
    return match;
}

static bool begins_with(const struct term_cursor *cursor, struct slice start)
{
    return term_cursor_has_entry(cursor) && cursor->key.text.size >= start.size &&
           term_compare(slice_of(cursor->key.text.bytes, start.size), start, cursor->work) == 0;
}

/* A document scores by its best term. */
static struct match *match_pattern(const struct lookup *lookup, const struct query_node *pattern,
                                   struct match_needs needs, struct match *match)
{
    struct matcher *matcher = lookup->matcher;
    const uint32_t set_words = matcher->setup.live->words_count;
    /* From this number of terms on, a set takes less time and memory. */
    const uint32_t wide = needs.has_positions ? UINT32_MAX
                                              : 4 * MATCH_NARROW_MAX +
                                                    (needs.has_scores ? set_words : set_words / 64);
    const struct slice start = term_pattern_start(pattern);
    struct term_cursor cursor = term_cursor_of(lookup->tree, matcher->setup.work);
    match->group.score = UNION_BEST;
    for (term_cursor_seek(&cursor, start); begins_with(&cursor, start);) {
        const struct slice text = cursor.key.text;
        const bool is_match = term_pattern_matches(pattern, text, cursor.work);
        if (is_match && match->kind == MATCH_SET) {
            struct match term = {.kind = MATCH_TERM, .weight = 1};
            open_term(lookup, &cursor, UINT32_MAX, &term);
            pour(matcher, &term, &match->set);
        } else if (is_match && add_term(lookup, &cursor, UINT32_MAX, match) &&
                   match->group.count == wide) {
            match = condense(matcher, match, needs.has_scores);
        }
        if (match == NULL || !search_spend(cursor.work, 4)) {
            return NULL;
        }
        do {
            term_cursor_next(&cursor);
        } while (term_cursor_has_text(&cursor, text));
    }
    if (match->kind == MATCH_OR) {
        return finish_union(matcher, match);
    }
    match_begin(matcher, match);
    return match;
}

struct match *match_word(struct matcher *matcher, const struct term_tree *tree,
                         const struct query_node *word, struct match_needs needs)
{
    const struct term_index *index = matcher->setup.terms;
    const bool is_text = tree == &term_index_words(index)->tree;
    const struct lookup lookup = {
        .matcher = matcher,
        .tree = tree,
        .fields = is_text ? simplify_fields(index, word->fields) : TEXT_MASK_ALL,
        .needs_idf = needs.has_scores && scorer_uses_idf(matcher->setup.scorer),
    };
    struct match *match = match_create(matcher, MATCH_OR);
    if (match == NULL) {
        return NULL;
    }
    match->weight = word->weight;
    if (word->kind != QUERY_WORD) {
        needs.has_positions &= is_text;
        return match_pattern(&lookup, word, needs, match);
    }
    const bool is_done = add_text(&lookup, word->text, match) &&
                         (!is_text || word->is_verbatim || add_stems(lookup, word->text, match)) &&
                         add_alike(&lookup, word, match);
    return is_done ? finish_union(matcher, match) : NULL;
}
