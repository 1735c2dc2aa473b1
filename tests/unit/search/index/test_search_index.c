/* test_search_index.c -- what the property test (sim/lab_search.h) cannot see: memory, steps,
 * hidden slots, and indexes of many documents. */
#include <stdio.h>

#include "base/min_max.h"
#include "base/number.h"
#include "base/prng.h"
#include "base/slot_set.h"
#include "lib/unit_text.h"
#include "search/index/search_index.h"

enum { TEXT_BYTES = 48 };

static struct schema *schema;
static struct search_index *contents;
static struct search_work work;

static void open_index(void)
{
    struct slice words[24];
    const char *definition = "index SCHEMA text TEXT SORTABLE number NUMERIC vector VECTOR "
                             "FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2";
    const uint32_t count = unit_text_split(definition, words, sizeof(words) / sizeof(words[0]));
    const struct text_list list = {words, count};
    schema = schema_parse(list, &(struct search_error){{0}});
    CU_ASSERT_PTR_NOT_NULL_FATAL(schema);
    work = (struct search_work){0};
    contents = search_index_create(schema, 1);
}

static void close_index(void)
{
    search_index_destroy(contents, &work);
    schema_destroy(schema);
}

static struct slice key_of(uint32_t number)
{
    static char text[TEXT_BYTES];
    (void)snprintf(text, sizeof(text), "k%u", number);
    return slice_of_string(text);
}

/* The document's text, number and vector all follow from the value. */
static void put_with(struct document document, uint32_t value)
{
    char text[TEXT_BYTES];
    (void)snprintf(text, sizeof(text), "%s word%u", value % 2 == 0 ? "Even" : "odd", value);
    const float element = (float)value;
    const union field_value values[] = {{.text = slice_of_string(text)},
                                        {.number = value},
                                        {.vector = slice_of(&element, sizeof(element))}};
    const struct field_values fields[] = {
        {&values[0], 1, false}, {&values[1], 1, false}, {&values[2], 1, false}};
    document.fields = fields;
    search_index_put(contents, &document, &work);
}

static void put(uint32_t key, uint32_t value)
{
    put_with((struct document){.key = key_of(key), .expiry_ms = INT64_MAX, .score = 1}, value);
}

/* The vector $zero is 0. Returns the total, and the keys with their distances. */
static const char *find(const char *text, struct index_search search)
{
    static struct buf out;
    const float zero = 0;
    const struct slice parameters[] = {SLICE_LITERAL("zero"), slice_of(&zero, sizeof(zero))};
    const struct query_options options = {
        .text = slice_of_string(text), .dialect = 2, .parameters = {parameters, 2}};
    struct search_error error = {{0}};
    struct query query;
    struct hits hits = {0};
    search.query = &query;
    if (query_parse(schema, &options, NULL, &query, &error) &&
        search_index_find(contents, &search, &hits, &work, &error)) {
        buf_append_format(&out, "%u:", (unsigned)hits.total);
    } else {
        buf_append_format(&out, "failed%s", error.text);
    }
    for (uint32_t i = 0; i < hits.count; i++) {
        buf_append_format(&out, " %.*s", SEARCH_SHOWN(hits.items[i].key));
        for (uint32_t k = 0; k < query.distance_names.count; k++) {
            buf_append_format(&out, "=%g", hits.items[i].distances[k]);
        }
    }
    hits_deinit(&hits);
    query_deinit(&query);
    return unit_text_take(&out);
}

static struct index_figures figures(void)
{
    return search_index_figures(contents, NULL);
}

UNIT_TEST(search_index, selects_the_first_of_many_hits_in_each_order)
{
    open_index();
    for (uint32_t i = 0; i < 1000; i++) {
        put_with((struct document){.key = key_of(i), .expiry_ms = INT64_MAX, .score = i % 400},
                 i * 7 % 500);
    }
    struct index_search search = {.order = HIT_ORDER_VALUE, .field = 1, .limit = 3};
    EXPECT_TEXT(find("*", search), "1000: k0 k500 k143");
    search.is_descending = true;
    EXPECT_TEXT(find("even", search), "500: k214 k714 k428");
    search.field = 0;
    EXPECT_TEXT(find("*", search), "1000: k157 k657 k371"); /* "odd word99", "odd word97" */
    search = (struct index_search){
        .order = HIT_ORDER_SCORE, .scorer = SLICE_LITERAL("DOCSCORE"), .limit = 3};
    EXPECT_TEXT(find("*", search), "1000: k399 k799 k398");
    search = (struct index_search){.order = HIT_ORDER_KEY, .limit = UINT64_MAX};
    EXPECT_TEXT(find("*", search), "1000: k0 k1 k10 k100 k101 ... k997 k998 k999");
    work.steps = 0;
    EXPECT_TEXT(find("*", (struct index_search){.order = HIT_ORDER_SCORE}), "1000:");
    CU_ASSERT(work.steps < 100);
    close_index();
}

UNIT_TEST(search_index, hidden_keys_neither_match_nor_count_nor_take_a_place_of_knn)
{
    open_index();
    struct slot_set hidden = {0};
    for (uint32_t i = 0; i < 10; i++) {
        const uint32_t slot = hash_slot(key_of(i));
        put(i, i);
        if (i == 0 || i == 2 || i == 9) {
            slot_set_add_range(&hidden, (struct slot_range){slot, slot});
        }
    }
    put_with((struct document){.key = key_of(9), .expiry_ms = INT64_MAX, .failure = "why"}, 0);
    CU_ASSERT_EQUAL(figures().failures, 1);
    CU_ASSERT_EQUAL(search_index_figures(contents, &hidden).failures, 0);
    CU_ASSERT_EQUAL(search_index_figures(contents, &hidden).documents, 7);
    struct index_search search = {.hidden = &hidden, .order = HIT_ORDER_DISTANCE, .limit = 10};
    EXPECT_TEXT(find("*=>[KNN 2 @vector $zero]", search), "2: k1=1 k3=9");
    search.has_scores = true;
    EXPECT_TEXT(find("even=>[KNN 2 @vector $zero]", search), "2: k4=16 k6=36");
    EXPECT_TEXT(find("word8 | @vector:[VECTOR_RANGE 9 $zero]=>{$yield_distance_as: d}", search),
                "3: k1=1 k3=9 k8=nan");
    search = (struct index_search){.hidden = &hidden, .order = HIT_ORDER_KEY, .limit = 2};
    EXPECT_TEXT(find("*", search), "7: k1 k3");
    EXPECT_TEXT(find("-odd", search), "3: k4 k6");
    /* A larger index has counts for each slot. */
    search_index_remove(contents, key_of(2), &work);
    uint32_t visible = 7;
    for (uint32_t i = 10; i < 2000; i++) {
        put(i, i);
        visible += !slot_set_has(&hidden, hash_slot(key_of(i)));
        CU_ASSERT_FATAL(search_index_figures(contents, &hidden).documents == visible);
    }
    CU_ASSERT_EQUAL(search_index_figures(contents, &hidden).failures, 0);
    close_index();
}

UNIT_TEST(search_index, an_unchanged_document_keeps_its_number)
{
    open_index();
    put(1, 1);
    const uint64_t records = figures().records;
    put_with((struct document){.key = key_of(1), .expiry_ms = 5, .score = 1}, 1);
    CU_ASSERT_EQUAL(figures().records, records);
    CU_ASSERT_EQUAL(figures().max_doc, 1);
    CU_ASSERT_EQUAL(search_index_next_expiry(contents, NULL), 5);
    put_with((struct document){.key = key_of(1), .expiry_ms = 5, .language = 1}, 1);
    CU_ASSERT_EQUAL(figures().max_doc, 2);
    close_index();
}

UNIT_TEST(search_index, reports_the_earliest_expiry_of_live_failed_and_excluded_keys)
{
    enum { KEYS = 200 };
    int64_t times[KEYS];
    struct prng prng;
    prng_init(&prng, 1);
    open_index();
    for (uint32_t i = 0; i < 10 * KEYS; i++) {
        const uint32_t key = i < KEYS ? i : (uint32_t)prng_below(&prng, KEYS);
        times[key] = prng_below(&prng, 5) == 0 ? INT64_MAX : (int64_t)prng_below(&prng, 100);
        put_with((struct document){.key = key_of(key),
                                   .expiry_ms = times[key],
                                   .is_excluded = i % 5 == 0,
                                   .failure = i % 7 == 0 ? "why" : NULL},
                 i % 2);
    }
    struct slice key;
    int64_t last_ms = 0;
    for (int64_t ms; (ms = search_index_next_expiry(contents, &key)) != INT64_MAX; last_ms = ms) {
        uint64_t number = 0;
        CU_ASSERT_FATAL(number_parse_uint64(slice_of(key.bytes + 1, key.size - 1), &number));
        CU_ASSERT(ms >= last_ms && ms == times[number]);
        times[number] = INT64_MAX;
        search_index_remove(contents, key, &work);
    }
    for (uint32_t i = 0; i < KEYS; i++) {
        CU_ASSERT_EQUAL(times[i], INT64_MAX);
        search_index_remove(contents, key_of(i), &work);
    }
    CU_ASSERT_EQUAL(figures().documents + figures().failures, 0);
    close_index();
}

UNIT_TEST(search_index, stays_bounded_under_churn_without_maintenance)
{
    enum { KEYS = 500, WRITES = 40 * KEYS };
    open_index();
    for (uint32_t i = 0; i < KEYS; i++) {
        put(i, i);
    }
    const uint64_t fresh_bytes = figures().bytes;
    uint64_t most_bytes = 0;
    for (uint32_t i = KEYS; i < WRITES; i++) {
        put(i % KEYS, i);
        most_bytes = max_u64(most_bytes, figures().bytes);
    }
    CU_ASSERT(most_bytes < 2 * fresh_bytes);
    CU_ASSERT(figures().max_doc < 2 * KEYS);
    const struct index_search search = {.order = HIT_ORDER_KEY, .limit = 3};
    EXPECT_TEXT(find("@number:[-inf 19501]", search), "2: k0 k1");
    EXPECT_TEXT(find("word19999 | word19499 | word3", search), "1: k499");
    close_index();
}

static void note_gap(struct search_work *own)
{
    uint64_t *longest = own->context;
    *longest = max_u64(*longest, own->steps - own->look_at);
    own->look_at = own->steps;
}

UNIT_TEST(search_index, grows_in_small_steps_and_gives_its_memory_back)
{
    enum { KEYS = 40000 };
    uint64_t longest = 0;
    open_index();
    work = (struct search_work){.look = note_gap, .context = &longest};
    for (uint32_t i = 0; i < KEYS; i++) {
        put(i, i);
    }
    const struct index_figures full = figures();
    for (uint32_t i = 1; i < KEYS; i++) {
        search_index_remove(contents, key_of(i), &work);
    }
    while (search_index_maintain(contents, &work)) {
    }
    CU_ASSERT(longest < KEYS / 2);
    CU_ASSERT_EQUAL(figures().max_doc, 1);
    /* Each table keeps one spare block. */
    CU_ASSERT(figures().column_bytes < full.column_bytes / 2);
    CU_ASSERT(figures().document_bytes < full.document_bytes / 2);
    put(1, 1);
    EXPECT_TEXT(find("@number:[0 inf]", (struct index_search){.order = HIT_ORDER_KEY, .limit = 9}),
                "2: k0 k1");
    close_index();
}

static void stop(struct search_work *own)
{
    own->is_stopped = true;
}

UNIT_TEST(search_index, a_query_that_runs_out_of_steps_or_memory_has_no_hits)
{
    static const char text[] = "(even @number:[9 inf])=>[KNN 40 @vector $zero]";
    const struct index_search search = {
        .order = HIT_ORDER_DISTANCE, .has_scores = true, .limit = 2};
    open_index();
    for (uint32_t i = 0; i < 100; i++) {
        put(i, i);
    }
    for (uint32_t by_memory = 0; by_memory < 2; by_memory++) {
        uint64_t limit = 1;
        do {
            work = by_memory ? (struct search_work){.bytes_max = limit}
                             : (struct search_work){.look = stop, .look_at = limit};
            const char *found = find(text, search);
            EXPECT_TEXT(found, work.is_stopped ? "failed" : "40: k10=100 k12=144");
            limit += 23;
        } while (work.is_stopped);
        CU_ASSERT(limit > 1000);
    }
    close_index();
}

UNIT_TEST(search_index, a_sort_that_lacks_memory_does_not_begin)
{
    struct hit items[] = {{.key = SLICE_LITERAL("b")}, {.key = SLICE_LITERAL("a")}};
    struct hits hits = {.items = items, .count = 2};
    work = (struct search_work){.bytes_max = 1};
    CU_ASSERT_FALSE(hits_sort(&hits, HIT_ORDER_KEY, false, 2, &work));
    CU_ASSERT(work.lacks_memory && work.steps == 0);
}
