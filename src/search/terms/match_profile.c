/* match_profile.c -- measures the nodes of a matcher, and describes them. See match.h. */
#include "search/terms/match.h"

uint32_t match_advance_measured(const struct matcher *matcher, struct match *match, uint32_t doc)
{
    struct match_profile *own = match->profile;
    const uint64_t begin_us = profile_now_us(matcher->setup.profile);
    match->profile = NULL;
    doc = match_advance(matcher, match, doc);
    match->profile = own;
    profile_measure(matcher->setup.profile, &own->measure, begin_us, doc != DOC_NONE);
    return doc;
}

struct match *match_label(struct match *match, const struct query_node *node)
{
    if (match != NULL && match->profile != NULL) {
        match->profile->has_node = true;
        match->profile->node = *node;
    }
    return match;
}

/* Returns RediSearch's name for the iterator. */
static const char *describe_node(const struct query_node *node, struct buf *detail)
{
    static const char *const patterns[] = {"PREFIX", "SUFFIX", "INFIX", "WILDCARD", "FUZZY"};
    switch (node->kind) {
    case QUERY_NOTHING:
        return "EMPTY";
    case QUERY_ALL:
        return "WILDCARD";
    case QUERY_AND:
    case QUERY_PHRASE:
        return "INTERSECT";
    case QUERY_NOT:
        return "NOT";
    case QUERY_OPTIONAL:
        return "OPTIONAL";
    case QUERY_WORD:
        return PROFILE_WORD;
    case QUERY_OR:
    case QUERY_TAG:
        buf_append_format(detail, node->kind == QUERY_OR ? "UNION" : "TAG");
        return "UNION";
    case QUERY_PREFIX:
    case QUERY_SUFFIX:
    case QUERY_INFIX:
    case QUERY_WILDCARD:
    case QUERY_FUZZY:
        buf_append_format(detail, "%s - ", patterns[node->kind - QUERY_PREFIX]);
        buf_append_slice(detail, node->text);
        return "UNION";
    case QUERY_NUMERIC:
        buf_append_format(detail, "%g - %g", node->range.min, node->range.max);
        return "NUMERIC";
    case QUERY_GEO:
        buf_append_format(detail, "%g,%g - %g m", node->circle.center.longitude,
                          node->circle.center.latitude, node->circle.meters);
        return "GEO";
    case QUERY_MISSING:
        return "MISSING";
    case QUERY_VECTOR_RANGE:
        break;
    }
    return "METRIC - VECTOR DISTANCE";
}

/* The record has the depth and the position. A group that no node of the query has made, such as
 * that of a stem, shows only its terms. */
static void describe(const struct matcher *matcher, const struct match *match,
                     struct profile_record record, bool is_tag)
{
    const struct match_profile *own = match->profile;
    struct buf detail = {0};
    record.measure = own->measure;
    record.size = own->size;
    record.type = slice_of_string(own->has_node ? describe_node(&own->node, &detail)
                                  : is_tag      ? "TAG"
                                                : "TEXT");
    record.detail = own->has_node ? buf_slice(&detail) : own->term;
    if (own->has_node || match->kind == MATCH_TERM) {
        profile_put(matcher->setup.profile, &record);
    }
    buf_deinit(&detail);
    is_tag |= own->has_node && own->node.kind == QUERY_TAG;
    for (uint32_t i = 0; match->kind >= MATCH_AND && i < match->group.count &&
                         search_spend(matcher->setup.work, 40);
         i++) {
        const struct match *child = match->group.children[i];
        describe(matcher, child,
                 (struct profile_record){.depth = record.depth + own->has_node,
                                         .position = child->profile->has_node ? i : 0},
                 is_tag);
    }
}

void match_describe(const struct matcher *matcher)
{
    struct search_profile *profile = matcher->setup.profile;
    if (matcher->root != NULL && matcher->root->profile != NULL) {
        profile->wants_iterators = false;
        describe(matcher, matcher->root, (struct profile_record){.depth = profile->root_depth},
                 false);
    }
}
