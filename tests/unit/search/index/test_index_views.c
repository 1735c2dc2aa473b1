/* test_index_views.c -- views keep their answers while the index changes and gains fields. */
#include <stdio.h>

#include "base/prng.h"
#include "lib/unit_text.h"
#include "search/index/search_index.h"

enum { KEYS = 2500, VIEWS = 3, FIELDS = 7, TEXT_BYTES = 400 };

#define FIRST_FIELDS                                                                               \
    "index SCHEMA a TEXT NOSTEM SORTABLE n NUMERIC INDEXMISSING g TAG v VECTOR HNSW 10 TYPE "      \
    "FLOAT32 DIM 2 DISTANCE_METRIC L2 M 4 EF_CONSTRUCTION 8"
#define ALL_FIELDS FIRST_FIELDS " b TEXT c TEXT WEIGHT 3 m NUMERIC"

static struct search_index *contents;
static struct search_work work;
static uint32_t values[KEYS]; /* 0: the key has no document */

static struct schema *parse(const char *definition)
{
    struct slice words[48];
    const uint32_t count = unit_text_split(definition, words, sizeof(words) / sizeof(words[0]));
    const struct text_list list = {words, count};
    struct schema *schema = schema_parse(list, &(struct search_error){{0}});
    CU_ASSERT_PTR_NOT_NULL_FATAL(schema);
    return schema;
}

/* All fields follow from the value. Some keys, words and lists of occurrences are long. */
static void set(struct search_index *index, uint32_t number, uint32_t value)
{
    char key[48];
    char text[TEXT_BYTES];
    char tag[16];
    (void)snprintf(key, sizeof(key), "%0*u", number % 2 == 0 ? 4 : 30, number);
    int size = snprintf(text, sizeof(text), "w%u walks w%u w%0*u", value % 7, value % 90,
                        value % 50 == 0 ? 80 : 1, value);
    for (uint32_t i = 0; i < 60 && value % 40 == 0; i++) {
        size += snprintf(text + size, sizeof(text) - (size_t)size, " w1");
    }
    (void)snprintf(tag, sizeof(tag), "t%u", value % 300);
    const float vector[] = {(float)(value % 97), (float)(value % 89)};
    const union field_value items[] = {{.text = slice_of_string(text)},
                                       {.number = value % 1000},
                                       {.text = slice_of_string(tag)},
                                       {.vector = slice_of(vector, sizeof(vector))}};
    const bool has_more = value % 3 == 0;
    const struct field_values fields[FIELDS] = {{&items[0], 1, false},
                                                {&items[1], value % 5 > 0, value % 5 == 0},
                                                {&items[2], 1, false},
                                                {&items[3], 1, false},
                                                {&items[2], has_more, !has_more},
                                                {&items[0], has_more, !has_more},
                                                {&items[1], has_more, !has_more}};
    values[number] = value;
    if (value == 0) {
        search_index_remove(index, slice_of_string(key), &work);
        return;
    }
    const struct document document = {.key = slice_of_string(key),
                                      .expiry_ms = value % 2 == 0 ? INT64_MAX : value,
                                      .score = 1 + value % 4,
                                      .fields = fields};
    search_index_put(index, &document, &work);
}

/* Prints everything that a few queries of all kinds return. */
static void answer(const struct search_index *index, const struct schema *schema, bool is_exact,
                   struct buf *out)
{
    const char *const texts[] = {"w1 | walked",
                                 "\"w3 walks\"",
                                 "@a:w2 -@g:{t1*}",
                                 "*00*",
                                 "@n:[200 400] | ismissing(@n)",
                                 "@g:{t7|t8}",
                                 is_exact ? "*=>[KNN 30 @v $q HYBRID_POLICY ADHOC_BF]"
                                          : "*=>[KNN 30 @v $q]"};
    const float vector[] = {40, 40};
    const struct slice parameters[] = {SLICE_LITERAL("q"), slice_of(vector, sizeof(vector))};
    buf_clear(out);
    for (uint32_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        const struct query_options options = {
            .text = slice_of_string(texts[i]), .dialect = 2, .parameters = {parameters, 2}};
        struct search_error error = {{0}};
        struct query query;
        struct hits hits = {0};
        const struct index_search search = {.query = &query,
                                            .scorer = i % 2 == 0 ? SLICE_LITERAL("BM25STD")
                                                                 : SLICE_LITERAL("TFIDF"),
                                            .has_scores = true,
                                            .order = HIT_ORDER_VALUE,
                                            .field = i % 2,
                                            .limit = UINT64_MAX};
        CU_ASSERT_FATAL(query_parse(schema, &options, NULL, &query, &error) &&
                        search_index_find(index, &search, &hits, &work, &error));
        for (uint32_t k = 0; k < hits.count; k++) {
            buf_append_slice(out, hits.items[k].key);
            buf_append(out, &hits.items[k].score, sizeof(double));
        }
        hits_deinit(&hits);
        query_deinit(&query);
    }
    CU_ASSERT(search_index_list_tags(index, 2, NULL, out, &work));
}

static void settle(void)
{
    while (search_index_maintain(contents, &work) || search_index_free_garbage(contents, &work)) {
    }
}

static void fill(const struct schema *schema)
{
    contents = search_index_create(schema, 1);
    for (uint32_t i = 0; i < KEYS; i++) {
        set(contents, i, i + 1);
    }
    settle();
}

struct reader {
    const struct search_index *view;
    const struct schema *schema;
    struct buf answers;
};

static void end_reading(struct reader *reader)
{
    struct buf answers = {0};
    if (reader->view != NULL) {
        answer(reader->view, reader->schema, false, &answers);
        CU_ASSERT(slice_equals(buf_slice(&answers), buf_slice(&reader->answers)));
        search_index_close_view(contents, reader->view);
    }
    buf_deinit(&answers);
    buf_deinit(&reader->answers);
}

UNIT_TEST(index_views, keep_their_answers_through_changes_sweeps_and_new_fields)
{
    enum { ROUNDS = 16 };
    struct schema *schemas[] = {parse(FIRST_FIELDS), parse(ALL_FIELDS)};
    struct reader readers[VIEWS] = {0};
    struct prng prng;
    prng_init(&prng, 1);
    fill(schemas[0]);
    for (uint32_t round = 0; round < ROUNDS; round++) {
        /* The first view lasts to the end. */
        struct reader *reader = &readers[round == 0 ? 0 : 1 + prng_below(&prng, VIEWS - 1)];
        end_reading(reader);
        *reader = (struct reader){search_index_open_view(contents), schemas[round > 5], {0}};
        answer(contents, reader->schema, false, &reader->answers);
        if (round == 5) {
            search_index_extend(contents, schemas[1]);
        }
        const uint32_t count = round % 4 == 0 ? 3 : round == 11 ? 3 * KEYS : KEYS / 3;
        for (uint32_t i = 0; i < count; i++) {
            const bool removes = round == 11 || prng_below(&prng, 6) == 0;
            set(contents, (uint32_t)prng_below(&prng, KEYS),
                removes ? 0 : (uint32_t)prng_below(&prng, 100000));
            (void)search_index_maintain(contents, &work);
            (void)search_index_free_garbage(contents, &work);
        }
    }
    for (uint32_t i = 0; i < VIEWS; i++) {
        end_reading(&readers[i]);
    }
    settle();
    CU_ASSERT_EQUAL(search_index_figures(contents, NULL).view_bytes, 0);
    search_index_destroy(contents, &work);
    schema_destroy(schemas[0]);
    schema_destroy(schemas[1]);
}

UNIT_TEST(index_views, one_keeps_its_answers_after_a_newer_one_has_closed)
{
    struct schema *schema = parse(FIRST_FIELDS);
    fill(schema);
    struct reader reader = {search_index_open_view(contents), schema, {0}};
    answer(contents, schema, false, &reader.answers);
    set(contents, 0, KEYS + 1);
    const struct search_index *newer = search_index_open_view(contents);
    set(contents, 0, 1); /* a view gets its version at the next change */
    search_index_close_view(contents, newer);
    for (uint32_t i = 0; i < KEYS; i++) {
        set(contents, i, KEYS + 2 + i);
    }
    settle();
    end_reading(&reader);
    search_index_destroy(contents, &work);
    schema_destroy(schema);
}

UNIT_TEST(index_views, a_long_one_does_not_keep_what_only_short_ones_have_needed)
{
    struct schema *schema = parse(FIRST_FIELDS);
    fill(schema);
    const uint64_t bytes = search_index_figures(contents, NULL).bytes;
    const struct search_index *view = search_index_open_view(contents);
    for (uint32_t i = 0; i < 300; i++) {
        const struct search_index *brief = search_index_open_view(contents);
        set(contents, i, KEYS + i);
        search_index_close_view(contents, brief);
        settle();
    }
    CU_ASSERT(search_index_figures(contents, NULL).view_bytes < bytes + bytes / 4);
    search_index_close_view(contents, view);
    search_index_destroy(contents, &work);
    schema_destroy(schema);
}

UNIT_TEST(index_views, an_extended_index_answers_like_a_new_one_and_keeps_its_graph)
{
    struct schema *schemas[] = {parse(FIRST_FIELDS), parse(ALL_FIELDS)};
    struct buf answers[2] = {{0}};
    fill(schemas[0]);
    search_index_extend(contents, schemas[1]);
    struct search_index *fresh = search_index_create(schemas[1], 2);
    set(contents, 0, values[0]); /* it has none of the new fields */
    CU_ASSERT_EQUAL(search_index_figures(contents, NULL).max_doc, KEYS);
    for (uint32_t i = 0; i < KEYS; i++) {
        set(contents, i, values[i]);
        set(fresh, i, values[i]);
    }
    CU_ASSERT_EQUAL(search_index_figures(contents, NULL).unlinked_vectors, 0);
    answer(contents, schemas[1], true, &answers[0]);
    answer(fresh, schemas[1], true, &answers[1]);
    CU_ASSERT(slice_equals(buf_slice(&answers[0]), buf_slice(&answers[1])));
    search_index_destroy(contents, &work);
    search_index_destroy(fresh, &work);
    for (uint32_t i = 0; i < 2; i++) {
        buf_deinit(&answers[i]);
        schema_destroy(schemas[i]);
    }
}
