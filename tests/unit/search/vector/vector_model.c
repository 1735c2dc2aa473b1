/* vector_model.c -- see vector_model.h. */
#include "unit/search/vector/vector_model.h"

#include "lib/unit.h"
#include "search/document.h"

struct vector_model *model_create(enum vector_algorithm algorithm, enum vector_element element,
                                  enum vector_metric metric)
{
    struct vector_model *model = mem_alloc_zeroed(1, sizeof(*model));
    model->options = (struct vector_options){algorithm,       element, metric,
                                             MODEL_DIMENSION, .m = 6,  .ef_construction = 24};
    model->index = vector_index_create(&model->options, &model->memory, 7);
    prng_init(&model->prng, 1 + element + 4 * metric);
    return model;
}

void model_destroy(struct vector_model *model)
{
    vector_index_destroy(model->index, &model->work);
    CU_ASSERT_EQUAL(model->memory.bytes, 0);
    mem_free(model);
}

struct model_vector model_random_vector(struct vector_model *model)
{
    struct model_vector vector;
    for (uint32_t i = 0; i < MODEL_DIMENSION; i++) {
        vector.elements[i] = (double)prng_below(&model->prng, 257) / 16 - 8;
    }
    return vector;
}

static void encode(const struct vector_model *model, const struct model_vector *vector,
                   struct buf *out)
{
    for (uint32_t i = 0; i < MODEL_DIMENSION; i++) {
        vector_element_put(model->options.element, vector->elements[i], out);
    }
}

void model_put(struct vector_model *model, uint32_t doc, const struct model_vector *vectors,
               uint32_t count)
{
    const size_t size = vector_bytes(&model->options);
    union field_value values[MODEL_VALUES_MAX];
    struct buf bytes = {0};
    for (uint32_t i = 0; i < count; i++) {
        model->vectors[doc][i] = vectors == NULL ? model_random_vector(model) : vectors[i];
        encode(model, &model->vectors[doc][i], &bytes);
    }
    for (uint32_t i = 0; i < count; i++) {
        values[i].vector = slice_of(bytes.bytes + i * size, size);
    }
    model->counts[doc] = count;
    vector_index_replace(model->index, doc, doc,
                         &(struct field_values){.items = values, .count = count}, &model->work);
    buf_deinit(&bytes);
}

void model_settle(struct vector_model *model)
{
    while (vector_index_maintain(model->index, &model->work)) {
    }
    CU_ASSERT_EQUAL(vector_index_figures(model->index).unlinked, 0);
}

static bool is_higher(const void *context, uint32_t a, uint32_t b)
{
    (void)context;
    return a > b;
}

bool model_find(const struct vector_model *model, const struct model_query *query,
                struct search_work *work, struct neighbors *out)
{
    struct buf bytes = {0};
    encode(model, &query->vector, &bytes);
    const struct vector_query asked = {buf_slice(&bytes),
                                       query->count,
                                       query->radius,
                                       query->ef,
                                       .epsilon = query->has_no_margin ? 0 : 0.01,
                                       .is_exact = query->is_exact};
    struct vector_search search = {&asked, query->allowed, .precedes = is_higher, .work = work};
    for (uint32_t i = 0; query->allowed != NULL && i < query->allowed->words_count; i++) {
        search.allowed_count += (uint32_t)__builtin_popcountll(query->allowed->words[i]);
    }
    const bool is_done = query->count == 0 ? vector_index_find_within(model->index, &search, out)
                                           : vector_index_find_nearest(model->index, &search, out);
    buf_deinit(&bytes);
    return is_done;
}

static double measure(const struct vector_model *model, const double *query, uint32_t doc)
{
    double nearest = NAN;
    for (uint32_t value = 0; value < model->counts[doc]; value++) {
        const double *other = model->vectors[doc][value].elements;
        double squares = 0, products = 0, query_squares = 0, other_squares = 0;
        for (uint32_t i = 0; i < MODEL_DIMENSION; i++) {
            squares += (query[i] - other[i]) * (query[i] - other[i]);
            products += query[i] * other[i];
            query_squares += query[i] * query[i];
            other_squares += other[i] * other[i];
        }
        const double distance = model->options.metric == VECTOR_L2 ? squares
                                : model->options.metric == VECTOR_IP
                                    ? 1 - products
                                    : 1 - products / sqrt(query_squares * other_squares);
        nearest = distance < nearest || isnan(nearest) ? distance : nearest;
    }
    return nearest;
}

double model_check(const struct vector_model *model, const struct model_query *query)
{
    /* Only normalizing rounds. */
    static const double errors[] = {1e-6, 1e-14, 2e-2, 3e-3};
    const double error =
        model->options.metric == VECTOR_COSINE ? errors[model->options.element] : 0;
    double distances[MODEL_DOCS];
    uint32_t matches[MODEL_DOCS];
    bool is_expected[MODEL_DOCS] = {0};
    uint32_t count = 0;
    for (uint32_t doc = 0; doc < MODEL_DOCS; doc++) {
        distances[doc] = measure(model, query->vector.elements, doc);
        is_expected[doc] = model->counts[doc] > 0 &&
                           (query->allowed == NULL || doc_set_has(query->allowed, doc)) &&
                           (query->count > 0 || distances[doc] <= query->radius + error);
        matches[count] = doc;
        count += is_expected[doc];
    }
    struct neighbors found;
    CU_ASSERT(model_find(model, query, &(struct search_work){0}, &found));
    CU_ASSERT(query->count == 0 || found.count == min_u64(query->count, count));
    uint32_t hits = 0;
    for (uint32_t i = 0; i < found.count; i++) {
        const double got = found.items[i].distance;
        const double wanted = distances[found.items[i].doc];
        CU_ASSERT(is_expected[found.items[i].doc]);
        CU_ASSERT(isnan(wanted) ? isnan(got) : got == wanted || fabs(got - wanted) <= error);
        is_expected[found.items[i].doc] = false;
        uint32_t nearer = 0;
        for (uint32_t j = 0; query->count > 0 && query->count < count && j < count; j++) {
            const double other = distances[matches[j]];
            nearer += !isnan(other) && (isnan(wanted) || other < wanted - 2 * error);
        }
        hits += query->count == 0 || nearer < query->count;
    }
    mem_free(found.items);
    return count == 0 ? 1 : (double)hits / (query->count == 0 ? count : found.count);
}

double model_recall(struct vector_model *model, struct model_query query)
{
    enum { QUERIES = 30 };
    double sum = 0;
    for (int i = 0; i < QUERIES; i++) {
        query.vector = model_random_vector(model);
        sum += model_check(model, &query);
    }
    return sum / QUERIES;
}

static bool is_in_graph(const struct graph *graph, uint32_t node)
{
    return node_set_has(&graph->live, node) || node_set_has(&graph->dead, node) ||
           (graph->unswept > 0 && node_set_has(&graph->doomed, node));
}

void model_check_graph(const struct vector_model *model)
{
    const struct vector_index *index = model->index;
    const struct graph *graph = &index->graph;
    CU_ASSERT_EQUAL(graph->live.count + index->unlinked.count + index->not_finite.count,
                    index->store.owned_count);
    uint32_t wrong = 0;
    for (uint32_t i = 1, node = graph->entry; i <= graph->live.count; i++) {
        wrong += !node_set_has(&graph->live, node);
        node = graph_node(graph, node)->next;
        wrong += (node == graph->entry) != (i == graph->live.count);
    }
    for (uint32_t node = 0; node < graph->nodes.count; node++) {
        const struct graph_node *record = graph_node(graph, node);
        for (uint32_t level = 0; is_in_graph(graph, node) && level <= record->level; level++) {
            const struct graph_links *links = graph_links(graph, node, level);
            wrong += !is_in_graph(graph, record->next);
            for (uint32_t i = 0; i < links->count; i++) {
                wrong += links->nodes[i] == node || !is_in_graph(graph, links->nodes[i]) ||
                         graph_node(graph, links->nodes[i])->level < level;
            }
        }
    }
    CU_ASSERT_EQUAL(wrong, 0);
}
