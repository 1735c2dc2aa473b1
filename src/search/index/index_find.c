/* index_find.c -- the queries of an index; see search_index.h.
 *
 * The matcher walks the matches, and the best of them are selected as they come. A KNN query walks
 * them twice: for the candidates, and then for the scores of the nearest ones.
 */
#include <math.h>

#include "base/mem.h"
#include "base/min_max.h"
#include "search/index/distance_map.h"
#include "search/index/geo_search.h"
#include "search/index/index_parts.h"
#include "search/index/search_index.h"
#include "search/terms/matcher.h"

enum { MATCH_STEPS = 4, LOOKUP_STEPS = 30, BYTES_A_STEP = 32, SPARE_HITS_MIN = 16 };

struct finder {
    const struct search_index *index;
    const struct index_search *search;
    struct search_work *work;
    struct search_error *error;
    enum scorer scorer;
    bool has_scores;
    const struct slot_set *hidden; /* NULL unless the index has hidden documents */
    /* With INKEYS, or once the nearest documents are known, only these live documents match. */
    bool is_restricted;
    struct doc_set restriction;
    uint32_t restriction_count;
    struct distance_map *distances; /* one for each name */
    /* Until the end, the hits borrow their texts from the index. */
    struct hits *hits;
    uint32_t capacity;
    bool has_cutoff;
    struct hit cutoff; /* a hit that comes after this one is beyond the limit */
};

/* Allocates an empty set for all live documents. */
static bool create_set(const struct finder *finder, struct doc_set *out)
{
    const uint32_t count = finder->index->table.live.words_count;
    if (!search_reserve(finder->work, count * sizeof(uint64_t))) {
        return false;
    }
    *out = (struct doc_set){mem_alloc_zeroed(count, sizeof(uint64_t)), count};
    return search_spend(finder->work, count / 4);
}

static bool is_hidden(const struct finder *finder, uint32_t doc)
{
    return finder->hidden != NULL &&
           slot_set_has(finder->hidden, doc_table_at(&finder->index->table, doc)->slot);
}

/* ---- Clauses that the matcher leaves to the index ---- */

static bool has_lower_key(const void *context, uint32_t a, uint32_t b)
{
    const struct doc_table *table = context;
    return slice_compare(doc_table_key(table, a), doc_table_key(table, b)) < 0;
}

static struct vector_search vector_search_of(const struct finder *finder,
                                             const struct query_node *node)
{
    return (struct vector_search){.query = &node->vector,
                                  .precedes = has_lower_key,
                                  .context = &finder->index->table,
                                  .work = finder->work};
}

static bool take_neighbors(const struct finder *finder, const struct query_node *node,
                           const struct neighbors *neighbors, struct doc_set *out)
{
    for (uint32_t i = 0; i < neighbors->count; i++) {
        doc_set_add(out, neighbors->items[i].doc);
        if (!search_spend(finder->work, 1)) {
            return false;
        }
    }
    return node->vector.distance == UINT32_MAX ||
           distance_map_fill(&finder->distances[node->vector.distance], neighbors, finder->work);
}

static bool find_within(const struct finder *finder, const struct query_node *node,
                        struct doc_set *out)
{
    const struct vector_index *vectors = finder->index->fields[node->field].vectors;
    const struct vector_search search = vector_search_of(finder, node);
    struct neighbors neighbors = {0};
    const bool is_done =
        vectors == NULL || (vector_index_find_within(vectors, &search, &neighbors) &&
                            take_neighbors(finder, node, &neighbors, out));
    mem_free(neighbors.items);
    return is_done;
}

static bool resolve(void *context, const struct query_node *node, struct doc_set *out)
{
    const struct finder *finder = context;
    const struct field_parts *parts = &finder->index->fields[node->field];
    if (finder->search->counted != NULL) {
        return true;
    }
    if (node->kind == QUERY_NUMERIC) {
        return range_index_find_numbers(&parts->ranges, &node->range, out, finder->work);
    }
    if (node->kind == QUERY_GEO) {
        return geo_search_find(&parts->ranges, &node->circle, out, finder->work);
    }
    if (node->kind == QUERY_VECTOR_RANGE) {
        return find_within(finder, node, out);
    }
    const uint32_t count = min_u32(out->words_count, parts->missing.words_count);
    if (count > 0) {
        memcpy(out->words, parts->missing.words, count * sizeof(uint64_t));
    }
    return search_spend(finder->work, count / 4);
}

/* ---- Walking the matches ---- */

static struct matcher *open_matcher(struct finder *finder, bool has_scores)
{
    const struct doc_table *table = &finder->index->table;
    /* Scores of words depend on all live documents, so only other queries may skip some. */
    const bool ignores_others = !has_scores || finder->search->counted != NULL;
    const bool skips =
        finder->is_restricted && (ignores_others || finder->search->query->root->kind == QUERY_ALL);
    const struct matcher_setup setup = {
        .terms = finder->index->terms,
        .live = skips ? &finder->restriction : &table->live,
        .live_count = skips && ignores_others ? finder->restriction_count : table->counts.live,
        .query = finder->search->query,
        .has_scores = has_scores,
        .scorer = finder->scorer,
        .statistics = finder->search->statistics,
        .counted = finder->search->counted,
        .profile = finder->search->profile,
        .resolve = resolve,
        .context = finder,
        .work = finder->work,
        .error = finder->error};
    return matcher_open(&setup);
}

static uint32_t next_match(const struct finder *finder, struct matcher *matcher)
{
    for (;;) {
        const uint32_t doc = matcher_next(matcher);
        if (doc == DOC_NONE || !search_spend(finder->work, MATCH_STEPS)) {
            return DOC_NONE;
        }
        if ((!finder->is_restricted || doc_set_has(&finder->restriction, doc)) &&
            !is_hidden(finder, doc)) {
            return doc;
        }
    }
}

/* Takes ownership of the set. */
static void restrict_to(struct finder *finder, struct doc_set set, uint32_t count)
{
    search_release(finder->work, finder->restriction.words_count * sizeof(uint64_t));
    mem_free(finder->restriction.words);
    finder->is_restricted = true;
    finder->restriction = set;
    finder->restriction_count = count;
}

static bool restrict_to_keys(struct finder *finder)
{
    const struct doc_table *table = &finder->index->table;
    const struct text_list keys = finder->search->in_keys;
    struct doc_set set = {0};
    uint32_t count = 0;
    bool is_done = create_set(finder, &set);
    for (uint32_t i = 0; is_done && i < keys.count; i++) {
        const uint32_t doc = doc_table_find(table, keys.items[i]);
        if (doc_set_has(&table->live, doc) && !doc_set_has(&set, doc)) {
            doc_set_add(&set, doc);
            count++;
        }
        is_done = search_spend(finder->work, LOOKUP_STEPS + keys.items[i].size / BYTES_A_STEP);
    }
    restrict_to(finder, set, count);
    return is_done;
}

static bool restrict_to_matches(struct finder *finder)
{
    struct doc_set set = {0};
    uint32_t count = 0;
    struct matcher *matcher = create_set(finder, &set) ? open_matcher(finder, false) : NULL;
    const bool is_open = matcher != NULL;
    if (is_open) {
        for (uint32_t doc; (doc = next_match(finder, matcher)) != DOC_NONE; count++) {
            doc_set_add(&set, doc);
        }
        matcher_close(matcher);
    }
    restrict_to(finder, set, count);
    return is_open && !finder->work->is_stopped;
}

static bool restrict_to_nearest(struct finder *finder)
{
    const struct query *query = finder->search->query;
    const struct vector_index *vectors = finder->index->fields[query->nearest->field].vectors;
    struct vector_search search = vector_search_of(finder, query->nearest);
    search.allowed_count = finder->index->table.counts.live;
    if (query->root->kind != QUERY_ALL || finder->is_restricted || finder->hidden != NULL) {
        if (!restrict_to_matches(finder)) {
            return false;
        }
        search.allowed = &finder->restriction;
        search.allowed_count = finder->restriction_count;
    }
    struct neighbors neighbors = {0};
    struct doc_set set = {0};
    const bool is_done =
        (vectors == NULL || vector_index_find_nearest(vectors, &search, &neighbors)) &&
        create_set(finder, &set) && take_neighbors(finder, query->nearest, &neighbors, &set);
    restrict_to(finder, set, neighbors.count);
    mem_free(neighbors.items);
    return is_done;
}

/* ---- Selecting the first hits ---- */

static struct hit hit_of(const struct finder *finder, uint32_t doc, double score)
{
    const struct index_search *search = finder->search;
    struct hit hit = {.key = doc_table_key(&finder->index->table, doc), .score = score};
    if (search->order == HIT_ORDER_VALUE) {
        hit.sort = sort_column_get(&finder->index->fields[search->field].column, doc);
    } else if (search->order == HIT_ORDER_DISTANCE) {
        const double distance = distance_map_get(&finder->distances[search->distance], doc);
        if (!isnan(distance)) {
            hit.sort = (struct sort_value){.kind = SORT_NUMBER, .number = distance};
        }
    }
    return hit;
}

/* Hits are collected up to twice the limit. Sorting then drops the worse half. */
static bool make_room(struct finder *finder)
{
    const struct index_search *search = finder->search;
    struct hits *hits = finder->hits;
    const uint64_t limit = min_u64(search->limit, INT32_MAX);
    const uint64_t capacity_max = limit + max_u64(limit, SPARE_HITS_MIN);
    if (finder->capacity == capacity_max) {
        finder->has_cutoff =
            hits_sort(hits, search->order, search->is_descending, limit, finder->work);
        finder->cutoff = hits->items[limit - 1];
        return finder->has_cutoff;
    }
    const uint64_t capacity =
        min_u64(finder->capacity + finder->capacity / 2 + 2 * SPARE_HITS_MIN, capacity_max);
    if (!search_reserve(finder->work, (capacity - finder->capacity) * sizeof(struct hit))) {
        return false;
    }
    hits->items = hits->items == NULL
                      ? mem_alloc(capacity * sizeof(struct hit))
                      : mem_extend(hits->items, finder->capacity * sizeof(struct hit),
                                   capacity * sizeof(struct hit));
    finder->capacity = (uint32_t)capacity;
    return true;
}

static bool is_full(const struct finder *finder)
{
    const struct index_search *search = finder->search;
    return search->limit == 0 ||
           (search->order == HIT_ORDER_NONE && finder->hits->count == search->limit);
}

static bool offer(struct finder *finder, uint32_t doc, double score)
{
    const struct index_search *search = finder->search;
    struct hits *hits = finder->hits;
    const struct hit *cutoff = &finder->cutoff;
    if (finder->has_cutoff && search->order == HIT_ORDER_SCORE && score < cutoff->score) {
        return true;
    }
    const struct hit hit = hit_of(finder, doc, score);
    if ((!finder->has_cutoff ||
         hit_compare(&hit, cutoff, search->order, search->is_descending) < 0) &&
        (search->first_key.size == 0 || slice_compare(hit.key, search->first_key) >= 0)) {
        if (hits->count == finder->capacity && !make_room(finder)) {
            return false;
        }
        hits->items[hits->count++] = hit;
    }
    return search_spend(finder->work,
                        MATCH_STEPS + (hit.key.size + hit.sort.text.size) / BYTES_A_STEP);
}

static bool collect_matches(struct finder *finder)
{
    struct matcher *matcher = open_matcher(finder, finder->has_scores);
    if (matcher == NULL) {
        return false;
    }
    const struct doc_table *table = &finder->index->table;
    for (uint32_t doc; (doc = next_match(finder, matcher)) != DOC_NONE;) {
        finder->hits->total++;
        if (!is_full(finder) &&
            !offer(finder, doc,
                   finder->has_scores ? matcher_score(matcher, doc_table_score(table, doc)) : 0)) {
            break;
        }
    }
    matcher_close(matcher);
    return !finder->work->is_stopped;
}

/* Needs no matcher, because the documents of the set are the matches. */
static bool collect_set(struct finder *finder, const struct doc_set *set, uint32_t visible)
{
    finder->hits->total = visible;
    for (uint32_t doc = 0; !is_full(finder) && (doc = doc_set_next(set, doc)) != DOC_NONE; doc++) {
        if (!(is_hidden(finder, doc) ? search_spend(finder->work, MATCH_STEPS)
                                     : offer(finder, doc, 0))) {
            return false;
        }
    }
    return true;
}

/* Copies what the hits have borrowed, and adds their distances. */
static bool detach_hits(const struct finder *finder)
{
    struct hits *hits = finder->hits;
    const uint32_t names = finder->search->query->distance_names.count;
    double *distances = names == 0 ? NULL : mem_alloc(names * sizeof(double));
    bool is_done = true;
    for (uint32_t i = 0; is_done && i < hits->count; i++) {
        struct hit *hit = &hits->items[i];
        const size_t bytes = hit->key.size + hit->sort.text.size + names * sizeof(double);
        is_done = search_reserve(finder->work, bytes + 2 * sizeof(double)) &&
                  search_spend(finder->work, LOOKUP_STEPS + bytes / 4);
        if (is_done && distances != NULL) {
            const uint32_t doc = doc_table_find(&finder->index->table, hit->key);
            for (uint32_t k = 0; k < names; k++) {
                distances[k] = distance_map_get(&finder->distances[k], doc);
            }
            hit->distances =
                (const void *)hits_keep(hits, slice_of(distances, names * sizeof(double))).bytes;
        }
        if (is_done) {
            hit->key = hits_keep(hits, hit->key);
            hit->sort.text = hits_keep(hits, hit->sort.text);
        }
    }
    mem_free(distances);
    return is_done;
}

/* Hidden documents are left out, because another shard counts them. */
static bool count_terms(struct finder *finder, uint32_t visible)
{
    const struct doc_set *live = &finder->index->table.live;
    if (finder->hidden != NULL) {
        struct doc_set set = {0};
        bool is_done = create_set(finder, &set);
        for (uint32_t doc = 0; is_done && (doc = doc_set_next(live, doc)) != DOC_NONE; doc++) {
            if (!is_hidden(finder, doc)) {
                doc_set_add(&set, doc);
            }
            is_done = search_spend(finder->work, MATCH_STEPS);
        }
        restrict_to(finder, set, visible);
    }
    struct matcher *matcher = finder->work->is_stopped ? NULL : open_matcher(finder, true);
    const bool is_open = matcher != NULL;
    matcher_close(matcher);
    return is_open;
}

static bool collect(struct finder *finder)
{
    const struct index_search *search = finder->search;
    const struct query *query = search->query;
    const struct doc_table *table = &finder->index->table;
    const uint32_t visible = doc_table_count(table, search->hidden).live;
    finder->hidden = visible < table->counts.live ? search->hidden : NULL;
    if (search->counted != NULL) {
        return count_terms(finder, visible);
    }
    if ((search->has_in_keys && !restrict_to_keys(finder)) ||
        (query->nearest != NULL && !restrict_to_nearest(finder))) {
        return false;
    }
    if (!finder->has_scores && query->nearest != NULL) {
        return collect_set(finder, &finder->restriction, finder->restriction_count);
    }
    if (!finder->has_scores && query->root->kind == QUERY_ALL && !finder->is_restricted) {
        return collect_set(finder, &table->live, visible);
    }
    return collect_matches(finder);
}

static uint32_t count_fields(const struct query_node *node, text_mask *texts)
{
    uint32_t count = 0;
    for (; node != NULL; node = node->next) {
        if (node->kind >= QUERY_TAG) {
            count = max_u32(count, node->field + 1);
        } else if (node->kind >= QUERY_WORD) {
            *texts |= node->fields;
        } else {
            count = max_u32(count, count_fields(node->child, texts));
        }
    }
    return count;
}

uint32_t index_search_count_fields(const struct index_search *search, const struct schema *schema)
{
    const struct query *query = search->query;
    text_mask texts = 0;
    uint32_t count = max_u32(count_fields(query->root, &texts), 1);
    count = max_u32(count, query->nearest == NULL ? 0 : query->nearest->field + 1);
    count = max_u32(count, search->order == HIT_ORDER_VALUE ? search->field + 1 : 0);
    for (uint32_t i = count; i < schema->fields_count; i++) {
        const struct schema_field *field = &schema->fields[i];
        if (field->type == FIELD_TEXT && !field->is_unindexed &&
            (texts >> field->text_id & 1) != 0) {
            count = i + 1;
        }
    }
    return count;
}

bool search_index_find(const struct search_index *index, const struct index_search *search,
                       struct hits *out, struct search_work *work, struct search_error *error)
{
    struct finder finder = {.index = index,
                            .search = search,
                            .work = work,
                            .error = error,
                            .has_scores = index_search_has_scores(search),
                            .hits = out};
    if (!scorer_find(search->scorer, &finder.scorer, error)) {
        return false;
    }
    const uint32_t names = search->query->distance_names.count;
    finder.distances = names == 0 ? NULL : mem_alloc_zeroed(names, sizeof(*finder.distances));
    const bool is_done =
        collect(&finder) &&
        hits_sort(out, search->order, search->is_descending, search->limit, work) &&
        detach_hits(&finder);
    for (uint32_t i = 0; i < names; i++) {
        distance_map_deinit(&finder.distances[i], work);
    }
    mem_free(finder.distances);
    restrict_to(&finder, (struct doc_set){0}, 0);
    if (!is_done) {
        out->count = 0;
    }
    return is_done;
}
