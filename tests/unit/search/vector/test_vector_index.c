/* test_vector_index.c -- FLAT and HNSW indexes against a plain scan of their documents. */
#include "lib/unit.h"
#include "search/document.h"
#include "unit/search/vector/vector_model.h"

static const struct model_query ten = {.count = 10, .ef = 30};

static struct vector_model *create_filled(enum vector_metric metric, uint32_t docs, uint32_t values)
{
    struct vector_model *model = model_create(VECTOR_HNSW, VECTOR_FLOAT32, metric);
    for (uint32_t doc = 0; doc < docs; doc++) {
        model_put(model, doc, NULL, values);
    }
    model_settle(model);
    return model;
}

static uint64_t count_steps(const struct vector_model *model, const struct model_query *query)
{
    struct search_work work = {0};
    struct neighbors found;
    CU_ASSERT(model_find(model, query, &work, &found));
    mem_free(found.items);
    return work.steps;
}

/* Whether the graph answers, and not the scan that it falls back to. */
static bool avoids_scan(const struct vector_model *model, struct model_query query)
{
    const uint64_t steps = count_steps(model, &query);
    query.is_exact = true;
    return steps < count_steps(model, &query);
}

/* Includes duplicates, zero vectors, infinities and NaN. */
static void change_randomly(struct vector_model *model, uint32_t docs, uint32_t removed_percent)
{
    static const double specials[] = {INFINITY, -INFINITY, NAN};
    struct prng *prng = &model->prng;
    struct model_vector vectors[MODEL_VALUES_MAX];
    for (uint32_t i = 0; i < MODEL_VALUES_MAX; i++) {
        const uint64_t kind = prng_below(prng, 40);
        vectors[i] =
            kind < 6 ? model->vectors[prng_below(prng, docs)][0] : model_random_vector(model);
        if (kind == 6) {
            vectors[i].elements[0] = specials[prng_below(prng, 3)];
        }
    }
    const uint32_t count = prng_below(prng, 4) > 0 ? 1 : 2 + (uint32_t)prng_below(prng, 3);
    model_put(model, (uint32_t)prng_below(prng, docs), vectors,
              prng_below(prng, 100) < removed_percent ? 0 : count);
    for (uint64_t i = prng_below(prng, 8); i > 0; i--) {
        (void)vector_index_maintain(model->index, &model->work);
    }
}

UNIT_TEST(vector_index, small_indexes_are_exact_for_every_type_and_metric)
{
    for (uint32_t kind = 0; kind < 2 * 4 * 3; kind++) {
        struct vector_model *model = model_create(kind / 12, kind % 4, kind % 3);
        uint64_t words[2];
        for (uint32_t round = 0; round < 12; round++) {
            for (int i = 0; i < 40; i++) {
                change_randomly(model, 150, round / 3 == 2 ? 95 : 10);
            }
            words[0] = prng_next(&model->prng);
            words[1] = prng_next(&model->prng);
            struct model_query query = {
                .vector = model_random_vector(model),
                .count = round % 3 == 0 ? UINT64_MAX : 1 + prng_below(&model->prng, 20),
                .ef = 1,
                .allowed = round % 2 == 0 ? NULL : &(struct doc_set){words, 2},
            };
            CU_ASSERT(model_check(model, &query) == 1);
            query.count = 0;
            query.radius = (const double[]){150, -20, 0.5}[model->options.metric];
            CU_ASSERT(model_check(model, &query) == 1 || model->options.metric == VECTOR_COSINE);
        }
        model_destroy(model);
    }
}

UNIT_TEST(vector_index, graphs_stay_intact_while_they_grow_and_shrink)
{
    for (enum vector_metric metric = VECTOR_L2; metric <= VECTOR_COSINE; metric++) {
        struct vector_model *model = model_create(VECTOR_HNSW, VECTOR_FLOAT32, metric);
        double recalls = 0;
        for (uint32_t round = 0; round < 60; round++) {
            for (int i = 0; i < 100; i++) {
                change_randomly(model, 1200, round / 20 == 1 ? 100 : 5);
            }
            model_check_graph(model);
            recalls += model_check(
                model, &(struct model_query){model_random_vector(model), .count = 10, .ef = 30});
        }
        CU_ASSERT(recalls / 60 > 0.97);
        model_destroy(model);
    }
}

UNIT_TEST(vector_index, churn_keeps_the_recall_and_reuses_memory)
{
    struct vector_model *model = create_filled(VECTOR_L2, 1500, 1);
    const uint32_t nodes = model->index->store.nodes.count;
    /* Single replacements are repaired locally, and large batches by searches. */
    static const uint32_t batches[] = {1, 1, 1, 900, 1500};
    for (size_t round = 0; round < sizeof(batches) / sizeof(batches[0]); round++) {
        for (uint32_t doc = 0; doc < 1500 / batches[round] * batches[round]; doc++) {
            model_put(model, doc, NULL, 1);
            if ((doc + 1) % batches[round] == 0) {
                model_settle(model);
            }
        }
        model_check_graph(model);
        CU_ASSERT(model_recall(model, ten) > 0.97);
        CU_ASSERT(avoids_scan(model, ten));
        CU_ASSERT(model->index->store.nodes.count <= nodes + nodes / 2);
    }
    model_destroy(model);
}

UNIT_TEST(vector_index, removals_return_memory)
{
    enum { DOCS = 400, DIMENSION = 4096 };
    static float vector[DIMENSION];
    const union field_value value = {.vector = slice_of(vector, sizeof(vector))};
    for (enum vector_algorithm algorithm = VECTOR_FLAT; algorithm <= VECTOR_HNSW; algorithm++) {
        const struct vector_options options = {algorithm, .dimension = DIMENSION, .m = 2};
        struct search_memory memory = {0};
        struct search_work work = {0};
        struct vector_index *index = vector_index_create(&options, &memory, 1);
        const uint64_t empty = memory.bytes;
        uint64_t bytes[3];
        /* Adds all documents, removes all but each twentieth, and removes the rest. */
        for (int phase = 0; phase < 3; phase++) {
            for (uint32_t doc = 0; doc < DOCS; doc++) {
                vector[0] = (float)(doc * 7 % DOCS);
                const bool is_kept = phase == 0 || (phase == 1 && doc % 20 == 19);
                vector_index_replace(index, doc, is_kept ? doc : DOC_NONE,
                                     &(struct field_values){.items = &value, .count = 1}, &work);
            }
            while (vector_index_maintain(index, &work)) {
            }
            bytes[phase] = memory.bytes;
        }
        CU_ASSERT(bytes[0] > DOCS * sizeof(vector) && bytes[0] < DOCS * sizeof(vector) * 11 / 10);
        CU_ASSERT(bytes[1] < bytes[0] / 6);
        CU_ASSERT_EQUAL(bytes[2], empty);
        vector_index_destroy(index, &work);
    }
}

UNIT_TEST(vector_index, duplicates_share_a_node_and_follow_the_order_of_ties)
{
    struct vector_model *model = create_filled(VECTOR_L2, 1200, 1);
    const struct model_query query = {model->vectors[5][0], .count = 3, .ef = 10};
    for (uint32_t doc = 1200; doc < 3000; doc++) {
        model_put(model, doc, &query.vector, 1);
    }
    model_put(model, 9, model->vectors[9], 1);
    CU_ASSERT_EQUAL(vector_index_figures(model->index).vectors, 3000);
    CU_ASSERT_EQUAL(vector_index_figures(model->index).unlinked, 0);
    struct neighbors found;
    CU_ASSERT_FATAL(model_find(model, &query, &model->work, &found) && found.count == 3);
    CU_ASSERT_EQUAL(found.items[0].doc + found.items[1].doc + found.items[2].doc, 3 * 2998);
    mem_free(found.items);
    CU_ASSERT(model_recall(model, ten) > 0.97);
    model_destroy(model);
}

UNIT_TEST(vector_index, overflows_give_infinities_and_nan_comes_last)
{
    static const struct model_vector vectors[] = {{{1e38, 1e38}}, {{-1e38, -1e38}}, {{NAN}}};
    struct vector_model *model = model_create(VECTOR_HNSW, VECTOR_FLOAT32, VECTOR_IP);
    for (uint32_t doc = 0; doc < 3; doc++) {
        model_put(model, doc, &vectors[doc], 1);
    }
    model_settle(model);
    for (uint32_t count = 1; count <= 3; count++) {
        struct neighbors found;
        CU_ASSERT(model_find(model, &(struct model_query){vectors[0], .count = count}, &model->work,
                             &found));
        CU_ASSERT_EQUAL(found.count, count);
        for (uint32_t i = 0; i < found.count; i++) {
            const struct neighbor item = found.items[i];
            CU_ASSERT(item.doc < count);
            CU_ASSERT(item.doc == 2 ? isnan(item.distance)
                                    : item.distance == (item.doc == 0 ? -INFINITY : INFINITY));
        }
        mem_free(found.items);
    }
    model_destroy(model);
}

UNIT_TEST(vector_index, a_search_of_the_graph_finds_unlinked_vectors_and_filters_duplicates)
{
    struct vector_model *model = create_filled(VECTOR_L2, 3000, 1);
    uint64_t words[MODEL_DOCS / 64];
    struct doc_set allowed = {words, MODEL_DOCS / 64};
    struct model_query query = {model_random_vector(model), .count = 1, .ef = 10};
    model_put(model, 3000, &query.vector, 1);
    model_put(model, 3001, &query.vector, 1);
    CU_ASSERT_EQUAL(vector_index_figures(model->index).unlinked, 1);
    CU_ASSERT(avoids_scan(model, query) && model_check(model, &query) == 1);

    memset(words, 0xff, sizeof(words));
    doc_set_remove(&allowed, 3001);
    query.allowed = &allowed;
    CU_ASSERT(avoids_scan(model, query) && model_check(model, &query) == 1);
    model_destroy(model);
}

UNIT_TEST(vector_index, filters_and_ranges)
{
    struct vector_model *model = create_filled(VECTOR_L2, 3000, 1);
    uint64_t words[MODEL_DOCS / 64];
    struct doc_set allowed = {words, MODEL_DOCS / 64};
    struct model_query query = {.count = 10, .ef = 20, .allowed = &allowed};
    memset(words, 0x5b, sizeof(words));
    CU_ASSERT(model_recall(model, query) > 0.97 && avoids_scan(model, query));
    const struct model_query range = {.radius = 40, .allowed = &allowed};
    CU_ASSERT(model_recall(model, range) > 0.97);
    CU_ASSERT(avoids_scan(model, (struct model_query){.radius = 25}));
    CU_ASSERT(model_check(model, &(struct model_query){.radius = INFINITY}) == 1);
    memset(words, 0x01, sizeof(words));
    CU_ASSERT(model_recall(model, query) == 1);

    /* The filter excludes the half of the space in which the query is. */
    memset(words, 0, sizeof(words));
    for (uint32_t doc = 0; doc < 3000; doc++) {
        if (model->vectors[doc][0].elements[0] > 0) {
            doc_set_add(&allowed, doc);
        }
    }
    query.vector.elements[0] = -100;
    CU_ASSERT(model_check(model, &query) == 1);
    model_destroy(model);
}

UNIT_TEST(vector_index, a_range_without_a_margin_finds_all_vectors_on_its_edge)
{
    enum { OTHERS = 1200, CORNERS = 1 << MODEL_DIMENSION };
    struct vector_model *model = create_filled(VECTOR_L2, OTHERS, 1);
    for (uint32_t corner = 0; corner < CORNERS; corner++) {
        struct model_vector vector;
        for (uint32_t i = 0; i < MODEL_DIMENSION; i++) {
            vector.elements[i] = (corner >> i) % 2 == 0 ? -1 : 1;
        }
        model_put(model, OTHERS + corner, &vector, 1);
    }
    model_settle(model);
    const struct model_query query = {.radius = MODEL_DIMENSION, .has_no_margin = true};
    CU_ASSERT(avoids_scan(model, query));
    CU_ASSERT(model_check(model, &query) == 1);
    model_destroy(model);
}

UNIT_TEST(vector_index, documents_with_close_vectors_count_once)
{
    struct vector_model *model = model_create(VECTOR_HNSW, VECTOR_FLOAT32, VECTOR_L2);
    for (uint32_t doc = 0; doc < 600; doc++) {
        struct model_vector vectors[MODEL_VALUES_MAX] = {model_random_vector(model)};
        for (uint32_t i = 1; i < MODEL_VALUES_MAX; i++) {
            vectors[i] = vectors[0];
            vectors[i].elements[i] += 0.0625;
        }
        model_put(model, doc, vectors, MODEL_VALUES_MAX);
        /* These lower the mean number of vectors, so that the first search finds too few. */
        vectors[0].elements[0] += 100;
        model_put(model, 600 + doc, vectors, 1);
    }
    model_settle(model);
    CU_ASSERT(model_recall(model, (struct model_query){.count = 10, .ef = 10}) > 0.9);
    CU_ASSERT(avoids_scan(model, (struct model_query){.count = 10, .ef = 10}));
    model_destroy(model);
}

static void run_another_query(struct search_work *work)
{
    (void)count_steps(work->context, &ten);
    work->look_at = work->steps + 200;
}

static void stop(struct search_work *work)
{
    work->is_stopped = true;
}

UNIT_TEST(vector_index, queries_overlap_stop_and_respect_their_memory)
{
    struct vector_model *model = create_filled(VECTOR_COSINE, 2000, 1);
    struct model_query query = {model_random_vector(model), .count = 10, .ef = 30};
    struct search_work paused = {.look = run_another_query, .context = model};
    struct neighbors found;
    CU_ASSERT(model_find(model, &query, &paused, &found));
    CU_ASSERT_EQUAL(paused.steps, count_steps(model, &query));
    mem_free(found.items);

    for (int is_huge = 0; is_huge <= 1; is_huge++) {
        const uint64_t steps = count_steps(model, &query);
        struct search_work stopped = {.look = stop, .look_at = steps / 4};
        CU_ASSERT(!model_find(model, &query, &stopped, &found));
        CU_ASSERT(stopped.steps < steps / 4 + 500);
        mem_free(found.items);
        for (uint64_t bytes = 100; bytes < 100000; bytes += bytes / 4) {
            struct search_work limited = {.bytes_max = bytes};
            const bool is_done = model_find(model, &query, &limited, &found);
            CU_ASSERT(is_done ? found.count == min_u64(query.count, 2000) : limited.lacks_memory);
            CU_ASSERT(is_done ? bytes > found.count * sizeof(found.items[0]) : bytes < 60000);
            mem_free(found.items);
        }
        query.count = UINT64_MAX;
        query.ef = UINT32_MAX;
    }

    /* A change completes even if its work is stopped. */
    model->work = (struct search_work){.is_stopped = true, .bytes_max = 1};
    model_put(model, 0, NULL, 1);
    model_settle(model);
    model_check_graph(model);
    model_destroy(model);
}
