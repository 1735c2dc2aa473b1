/* match_score.c -- the scorers, with the formulas of RediSearch 2.10. See match.h.
 *
 * Sums follow the order of the query, so they do not depend on the history of the index.
 */
#include "search/terms/match.h"

#include <math.h>

#include "base/elementary.h"
#include "base/hash.h"
#include "base/min_max.h"
#include "search/terms/matcher.h"
#include "search/terms/term_statistics.h"

/* RediSearch's constants have single precision, which shows in the last digits of a score. */
static const double BM25_K1 = 1.2f;
static const double BM25_K1_PLUS_1 = 1.2f + 1;
static const double BM25_B = 0.5;
static const double BM25STD_B_OF_REDIS_8 = 0.75;

enum { STEM_DIVISOR = 5 }; /* a stem counts a fifth of its field's weight, but at least 1 */

bool scorer_find(struct slice name, enum scorer *out, struct search_error *error)
{
    static const char *const NAMES[] = {
        [SCORER_TFIDF] = "tfidf",     [SCORER_TFIDF_DOCNORM] = "tfidf.docnorm",
        [SCORER_BM25] = "bm25",       [SCORER_BM25STD] = "bm25std",
        [SCORER_DISMAX] = "dismax",   [SCORER_DOCSCORE] = "docscore",
        [SCORER_HAMMING] = "hamming",
    };
    for (enum scorer scorer = SCORER_TFIDF; scorer <= SCORER_HAMMING; scorer++) {
        if (name.size == 0 || slice_is_word(name, NAMES[scorer])) {
            *out = scorer;
            return true;
        }
    }
    if (slice_is_word(name, "bm25std.norm") || slice_is_word(name, "bm25std.tanh")) {
        return search_fail(
            error, "No such scorer %.*s outside FT.HYBRID; use BM25STD, which gives the same order",
            SEARCH_SHOWN(name));
    }
    return search_fail(
        error, "No such scorer %.*s; use TFIDF, TFIDF.DOCNORM, BM25, BM25STD, DISMAX or DOCSCORE",
        SEARCH_SHOWN(name));
}

bool scorer_uses_distance(enum scorer scorer)
{
    return scorer == SCORER_TFIDF || scorer == SCORER_TFIDF_DOCNORM || scorer == SCORER_BM25;
}

bool scorer_uses_idf(enum scorer scorer)
{
    return scorer_uses_distance(scorer) || scorer == SCORER_BM25STD;
}

static bool has_scored_words(const struct query_node *node)
{
    for (; node != NULL; node = node->next) {
        if ((node->kind >= QUERY_WORD && node->kind <= QUERY_FUZZY) ||
            (node->kind != QUERY_NOT && has_scored_words(node->child))) {
            return true;
        }
    }
    return false;
}

bool matcher_uses_statistics(const struct query *query, struct slice scorer_name)
{
    enum scorer scorer = SCORER_TFIDF;
    return scorer_find(scorer_name, &scorer, &(struct search_error){""}) &&
           scorer_uses_idf(scorer) &&
           (scorer == SCORER_BM25 || scorer == SCORER_BM25STD || has_scored_words(query->root));
}

static double find_idf(const struct matcher *matcher, uint64_t documents, uint64_t all)
{
    const uint64_t count = max_u64(min_u64(documents, all), 1);
    if (matcher->setup.scorer == SCORER_BM25STD) {
        return elementary_log(1 + ((double)minus_u64(all, count) + 0.5) / ((double)count + 0.5));
    }
    /* The logarithm is rounded down, and RediSearch counts one document too many. */
    return 63 - __builtin_clzll(1 + (all + 1) / count);
}

double match_idf(const struct matcher *matcher, uint32_t documents)
{
    return find_idf(matcher, documents, matcher->setup.live_count);
}

uint64_t match_name_term(const struct matcher *matcher, const struct term_tree *tree,
                         uint64_t class, struct slice text)
{
    const size_t offset =
        (size_t)((const char *)tree - (const char *)matcher->setup.terms->postings);
    const bool is_text = tree == &term_index_words(matcher->setup.terms)->tree;
    return hash_bytes(hash_mix(is_text ? UINT64_MAX : offset / sizeof(struct postings), class),
                      text);
}

bool match_recall_idf(const struct matcher *matcher, uint64_t term, double *idf)
{
    const struct slice statistics = matcher->setup.statistics;
    const uint64_t documents = term_statistics_find(statistics, term);
    if (documents > 0) {
        *idf = find_idf(matcher, documents, term_statistics_totals(statistics).documents);
    }
    return documents > 0;
}

/* As in RediSearch, occurrences also count in fields that the query leaves out. */
static uint64_t frequency_of(const struct matcher *matcher, const struct match *match, bool is_stem)
{
    const struct term_index *index = matcher->setup.terms;
    struct occurrence_reader reader = term_index_occurrences(index, &match->term.postings);
    uint64_t sum = reader.at == reader.end; /* a tag */
    while (occurrence_next(&reader) && search_spend(matcher->setup.work, 1)) {
        const uint32_t frequency = index->frequencies[reader.field];
        sum += !is_stem ? frequency
               : (index->stemmed_fields >> reader.field & 1) != 0
                   ? max_u32(frequency / STEM_DIVISOR, 1)
                   : 0;
    }
    return sum;
}

static double score_term(const struct matcher *matcher, uint32_t doc, double idf,
                         uint64_t frequency)
{
    const struct term_index *index = matcher->setup.terms;
    const enum scorer scorer = matcher->setup.scorer;
    const double f = index->schema->has_no_frequencies ? 1 : (double)frequency;
    const double average = matcher->average_length;
    if (scorer == SCORER_BM25) {
        return idf * f / (f + BM25_K1 * (1 - BM25_B + BM25_B * average));
    }
    if (scorer == SCORER_BM25STD) {
        const double b = matcher->setup.query->follows_redis_8 ? BM25STD_B_OF_REDIS_8 : BM25_B;
        const double length = average > 0 ? b * term_index_doc(index, doc)->length / average : b;
        return idf * f * BM25_K1_PLUS_1 / (f + BM25_K1 * (1 - b + length));
    }
    return scorer == SCORER_DISMAX ? f : f * idf;
}

static double score_set(const struct matcher *matcher, const struct match *match)
{
    if (match->set.scores != NULL) {
        return match->set.scores[match->doc];
    }
    const bool counts =
        match->set.meaning == SET_EVERYTHING ||
        (match->set.meaning == SET_FILTER && matcher->setup.scorer != SCORER_BM25STD);
    return counts ? score_term(matcher, match->doc, 1, 1) : 0;
}

static double score_group(const struct matcher *matcher, const struct match *match)
{
    const struct match_group *group = &match->group;
    if (group->score == UNION_STEM || group->score == UNION_ALIKE) {
        uint64_t frequency = 0;
        for (uint32_t i = 0; i < group->present_count; i++) {
            frequency += frequency_of(matcher, group->present[i], group->score == UNION_STEM);
        }
        return score_term(matcher, match->doc, match->idf, frequency);
    }
    const bool takes_best = group->score == UNION_BEST ||
                            (match->kind == MATCH_OR && matcher->setup.scorer == SCORER_DISMAX);
    double score = 0;
    for (uint32_t i = 0; i < group->present_count; i++) {
        const double part = match_score(matcher, group->present[i]);
        score = !takes_best ? score + part : part > score ? part : score;
        search_charge(matcher->setup.work, 2);
    }
    return score;
}

double match_score(const struct matcher *matcher, struct match *match)
{
    return match->weight *
           (match->kind == MATCH_TERM
                ? score_term(matcher, match->doc, match->idf, frequency_of(matcher, match, false))
            : match->kind == MATCH_SET ? score_set(matcher, match)
                                       : score_group(matcher, match));
}

/* The least distance between the words of two nodes. The search ends at the first neighbours. */
static uint64_t distance_between(const struct matcher *matcher, struct match *a, struct match *b)
{
    uint64_t in_a = match_first_position(matcher, a);
    uint64_t in_b = match_first_position(matcher, b);
    uint64_t least = POSITION_NONE;
    while (in_a != POSITION_NONE && in_b != POSITION_NONE && least > 1) {
        least = min_u64(least, in_a < in_b ? in_b - in_a : in_a - in_b);
        if (in_a < in_b) {
            in_a = match_position_from(matcher, a, in_a + 1);
        } else {
            in_b = match_position_from(matcher, b, in_b + 1);
        }
    }
    return least;
}

/* What a score is divided by, so that it is higher if the parts of the query are close together. */
static double spread_of(const struct matcher *matcher)
{
    const struct match_group *group = &matcher->root->group;
    if (!matcher->scores_distance || group->present_count < 2) {
        return 1;
    }
    struct match *previous = NULL;
    double squares = 0;
    for (uint32_t i = 0; i < group->present_count && !matcher->setup.terms->schema->has_no_offsets;
         i++) {
        if (match_first_position(matcher, group->present[i]) != POSITION_NONE) {
            const double distance =
                previous == NULL ? 0
                                 : (double)distance_between(matcher, previous, group->present[i]);
            squares += distance * distance;
            previous = group->present[i];
        }
    }
    return squares > 0 ? floor(sqrt(squares)) : group->present_count - 1;
}

static double score_document(struct matcher *matcher, double document_score)
{
    const enum scorer scorer = matcher->setup.scorer;
    if (scorer == SCORER_DOCSCORE || scorer == SCORER_HAMMING) {
        return scorer == SCORER_DOCSCORE ? document_score : 0;
    }
    double score = match_score(matcher, matcher->root);
    if (scorer != SCORER_DISMAX) {
        score *= document_score;
    }
    if (scorer == SCORER_TFIDF || scorer == SCORER_TFIDF_DOCNORM) {
        const struct doc_terms *doc = term_index_doc(matcher->setup.terms, matcher->root->doc);
        const uint32_t norm = scorer == SCORER_TFIDF ? doc->highest_frequency : doc->length;
        score = norm == 0 ? 0 : score / norm;
    }
    /* Huge weights can overflow, and infinity times 0 has no place in an order. */
    return isnan(score) ? 0 : score / spread_of(matcher);
}

double matcher_score(struct matcher *matcher, double document_score)
{
    const uint64_t begin_us = profile_now_us(matcher->setup.profile);
    const double score = score_document(matcher, document_score);
    profile_add(matcher->setup.profile, STAGE_SCORER, begin_us, 1);
    return score;
}
