/* matcher.c -- see matcher.h. It turns a query into the nodes of match.h. */
#include "search/terms/matcher.h"

#include "base/mem.h"
#include "search/terms/match.h"
#include "search/terms/term_statistics.h"

/* NULL: an error, or the query was stopped. */
static struct match *build(struct matcher *matcher, const struct query_node *node,
                           struct match_needs needs);

static struct match *build_child(struct matcher *matcher, const struct query_node *parent,
                                 const struct query_node *child, struct match_needs needs)
{
    const struct term_index *index = matcher->setup.terms;
    if (parent->kind == QUERY_TAG && child->kind >= QUERY_WORD && child->kind <= QUERY_FUZZY) {
        return match_word(matcher, &index->postings[parent->field].tree, child, needs);
    }
    if (parent->kind == QUERY_PHRASE) {
        struct query_node word = *child;
        word.is_verbatim = true;
        word.fields &= parent->fields;
        return build(matcher, &word, needs);
    }
    return build(matcher, child, needs);
}

static struct match *build_group(struct matcher *matcher, const struct query_node *node,
                                 enum match_kind kind, struct match_needs needs)
{
    struct match *match = match_create(matcher, node->child == NULL ? MATCH_OR : kind);
    if (match == NULL) {
        return NULL;
    }
    struct match_group *group = &match->group;
    match->weight =
        node->kind == QUERY_TAG && matcher->setup.query->has_weightless_tags ? 0 : node->weight;
    group->slop = POSITION_NONE;
    if (kind == MATCH_AND && node->child != NULL && node->child->next != NULL) {
        const bool is_phrase = node->kind == QUERY_PHRASE;
        group->slop = is_phrase ? 0 : node->slop < 0 ? POSITION_NONE : (uint64_t)node->slop;
        group->is_in_order = is_phrase || node->is_in_order;
    }
    if (group->slop != POSITION_NONE || group->is_in_order) {
        needs.has_positions = true;
        if (matcher->setup.terms->schema->has_no_offsets) {
            (void)search_fail(matcher->setup.error,
                              "ERR phrases, SLOP and INORDER need the positions of words; create "
                              "the index without NOOFFSETS");
            return NULL;
        }
    }
    for (const struct query_node *child = node->child; child != NULL; child = child->next) {
        if (!match_add_child(matcher, match,
                             match_label(build_child(matcher, node, child, needs), child))) {
            return NULL;
        }
    }
    return match_finish_group(matcher, match);
}

static struct match *build_set(struct matcher *matcher, const struct query_node *node)
{
    const struct matcher_setup *setup = &matcher->setup;
    const bool is_all = node->kind == QUERY_ALL;
    struct match *match = is_all ? match_create(matcher, MATCH_SET) : match_create_set(matcher);
    if (match == NULL || (!is_all && !setup->resolve(setup->context, node, &match->set.docs))) {
        return NULL;
    }
    if (is_all) {
        match->set = (struct match_set){.docs = *setup->live, .meaning = SET_EVERYTHING};
    } else if (node->kind != QUERY_VECTOR_RANGE) {
        match->set.meaning = SET_FILTER;
    }
    match->weight = node->weight;
    match_begin(matcher, match);
    return match;
}

static struct match *build(struct matcher *matcher, const struct query_node *node,
                           struct match_needs needs)
{
    switch (node->kind) {
    case QUERY_AND:
    case QUERY_PHRASE:
        return build_group(matcher, node, MATCH_AND, needs);
    case QUERY_NOTHING:
    case QUERY_OR:
    case QUERY_TAG:
        return build_group(matcher, node, MATCH_OR, needs);
    case QUERY_NOT:
        return build_group(matcher, node, MATCH_NOT, (struct match_needs){0});
    case QUERY_OPTIONAL:
        return build_group(matcher, node, MATCH_OPTIONAL, needs);
    case QUERY_WORD:
    case QUERY_PREFIX:
    case QUERY_SUFFIX:
    case QUERY_INFIX:
    case QUERY_WILDCARD:
    case QUERY_FUZZY:
        return match_word(matcher, &term_index_words(matcher->setup.terms)->tree, node, needs);
    case QUERY_ALL:
    case QUERY_NUMERIC:
    case QUERY_GEO:
    case QUERY_MISSING:
    case QUERY_VECTOR_RANGE:
        break;
    }
    return build_set(matcher, node);
}

static struct index_totals count_totals(const struct matcher_setup *setup)
{
    const struct term_index *index = setup->terms;
    uint64_t total = index->total_length;
    if (setup->live_count != index->docs_count) { /* the caller hides some documents */
        total = 0;
        for (uint32_t doc = doc_set_next(setup->live, 0);
             doc != DOC_NONE && search_spend(setup->work, 1);
             doc = doc_set_next(setup->live, doc + 1)) {
            total += term_index_doc(index, doc)->length;
        }
    }
    return (struct index_totals){setup->live_count, total};
}

static double average_length(const struct matcher_setup *setup)
{
    const struct index_totals totals = setup->statistics.size > 0
                                           ? term_statistics_totals(setup->statistics)
                                           : count_totals(setup);
    return totals.documents == 0 ? 0 : (double)totals.length / (double)totals.documents;
}

struct matcher *matcher_open(const struct matcher_setup *setup)
{
    const struct query_node *root = setup->query->root;
    const enum scorer scorer = setup->scorer;
    struct matcher *matcher = mem_alloc(sizeof(*matcher));
    *matcher = (struct matcher){.setup = *setup};
    if (setup->counted != NULL) {
        term_statistics_begin(setup->counted, count_totals(setup));
    } else if (setup->has_scores && (scorer == SCORER_BM25 || scorer == SCORER_BM25STD)) {
        matcher->average_length = average_length(setup);
    }
    matcher->scores_distance =
        setup->has_scores && scorer_uses_distance(scorer) &&
        (root->kind == QUERY_AND || root->kind == QUERY_OR || root->kind == QUERY_PHRASE);
    const struct match_needs needs = {
        .has_scores = setup->has_scores && (scorer_uses_idf(scorer) || scorer == SCORER_DISMAX),
        .has_positions = matcher->scores_distance && !setup->terms->schema->has_no_offsets,
    };
    matcher->root = match_label(build(matcher, root, needs), root);
    if (matcher->root == NULL || setup->work->is_stopped) {
        matcher_close(matcher);
        return NULL;
    }
    return matcher;
}

void matcher_close(struct matcher *matcher)
{
    if (matcher != NULL) {
        match_describe(matcher);
        match_free_all(matcher);
        mem_free(matcher);
    }
}

uint32_t matcher_next(struct matcher *matcher)
{
    uint32_t doc = matcher->root->doc;
    bool skips = matcher->has_begun;
    matcher->has_begun = true;
    while (doc != DOC_NONE && (skips || !doc_set_has(matcher->setup.live, doc))) {
        doc = match_advance(matcher, matcher->root, doc + 1);
        skips = false;
    }
    return matcher->setup.work->is_stopped ? DOC_NONE : doc;
}
