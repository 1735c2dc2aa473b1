/* fuzz_query.c -- definitions of search indexes, queries and expressions.
 *
 * The first byte chooses what the rest is: "s" the arguments of FT.CREATE with blanks between them,
 * "e" an expression, "h" the arguments of FT.HYBRID, and anything else a query in dialect 1 or 2.
 * An accepted definition must survive its encoding. An accepted query is explained, and runs on a
 * small index with and without scores. For "y", the input is also taken as the stored synonyms.
 */
#include "fuzz/fuzz.h"
#include "search/aggregate/expression.h"
#include "search/aggregate/hybrid_request.h"
#include "search/aggregate/plan.h"
#include "search/index/search_index.h"
#include "search/query/query_explain.h"
#include "search/words/synonyms.h"

enum { WORDS_MAX = 256, DOCUMENTS = 12, FIELDS = 7, PROPERTIES_MAX = 8 };

static struct text_list split(struct slice line, struct slice words[WORDS_MAX])
{
    uint32_t count = 0;
    while (count < WORDS_MAX && (words[count] = slice_take_word(&line)).size > 0) {
        count++;
    }
    return (struct text_list){words, count};
}

/* Destroys the schema, which may be NULL. */
static void check_encoding(struct schema *schema, const struct search_error *error)
{
    FUZZ_CHECK((schema == NULL) == (error->text[0] != '\0'));
    if (schema == NULL) {
        return;
    }
    struct search_error none = {""};
    struct buf first = {0};
    struct buf second = {0};
    schema_encode(schema, &first);
    struct schema *decoded = schema_decode(buf_slice(&first), &none);
    FUZZ_CHECK(decoded != NULL && decoded->fields_count == schema->fields_count);
    schema_encode(decoded, &second);
    FUZZ_CHECK(slice_equals(buf_slice(&first), buf_slice(&second)));
    buf_deinit(&first);
    buf_deinit(&second);
    schema_destroy(decoded);
    schema_destroy(schema);
}

/* The words after a line end are those of FT.ALTER. */
static void try_schema(struct slice input)
{
    struct slice words[WORDS_MAX];
    struct search_error errors[3] = {{""}, {""}, {""}};
    check_encoding(schema_decode(input, &errors[0]), &errors[0]);
    const uint8_t *end = input.size == 0 ? NULL : memchr(input.bytes, '\n', input.size);
    const struct slice line =
        fuzz_take(&input, end == NULL ? input.size : (size_t)(end - input.bytes));
    (void)fuzz_take_byte(&input);
    struct schema *schema = schema_parse(split(line, words), &errors[1]);
    if (schema != NULL) {
        check_encoding(schema_extend(schema, split(input, words), &errors[2]), &errors[2]);
    }
    check_encoding(schema, &errors[1]);
}

static void try_expression(struct slice input)
{
    struct search_error error = {""};
    struct expression *expression = expression_parse(input, &error);
    FUZZ_CHECK((expression == NULL) == (error.text[0] != '\0'));
    const struct datum properties[PROPERTIES_MAX] = {
        {.kind = DATUM_NUMBER, .number = 1e9},
        {.kind = DATUM_TEXT, .text = SLICE_LITERAL("Some, text %s")},
        {.kind = DATUM_NULL},
        {.kind = DATUM_TEXT, .text = SLICE_LITERAL("1.5,2")},
    };
    if (expression != NULL && expression_properties(expression).count <= PROPERTIES_MAX) {
        struct search_work work = {.bytes_max = 1 << 24};
        struct datum result;
        FUZZ_CHECK(expression_evaluate(expression, properties, &result, &work, &error) ||
                   error.text[0] != '\0' || work.is_stopped);
    }
    expression_destroy(expression);
}

static struct schema *schema;
static struct search_index *small_index;

static void put_document(uint32_t number)
{
    static const char *const texts[] = {"hello world", "", "The quick brown foxes say hello",
                                        "world, Hello\\-World 12", "naïve running 数据库测试"};
    const float vector[2] = {(float)number, 1};
    const char key[] = {'k', (char)('a' + number)};
    const union field_value values[FIELDS] = {
        {.text = slice_of_string(texts[number % 5])},
        {.text = slice_of_string(texts[number % 3])},
        {.text = slice_of_string(texts[number % 4])},
        {.number = number},
        {.point = {number, number}},
        {.vector = slice_of(vector, sizeof(vector))},
        {.vector = slice_of(vector, sizeof(vector))},
    };
    struct field_values fields[FIELDS];
    for (uint32_t i = 0; i < FIELDS; i++) {
        fields[i] = (struct field_values){&values[i], i != number, i == number};
    }
    const struct document document = {.key = slice_of(key, sizeof(key)),
                                      .expiry_ms = INT64_MAX,
                                      .score = 1,
                                      .language = number % 2 == 0 ? schema->language : 0,
                                      .fields = fields};
    search_index_put(small_index, &document, &(struct search_work){0});
}

static void create_index(void)
{
    struct slice words[WORDS_MAX];
    schema = schema_parse(
        split(SLICE_LITERAL("i LANGUAGE chinese SCHEMA a TEXT PHONETIC dm:en b TEXT INDEXEMPTY t "
                            "TAG INDEXEMPTY INDEXMISSING n "
                            "NUMERIC INDEXMISSING g GEO v VECTOR HNSW 6 TYPE FLOAT32 DIM 2 "
                            "DISTANCE_METRIC L2 f VECTOR FLAT 6 TYPE FLOAT32 DIM 2 "
                            "DISTANCE_METRIC COSINE"),
              words),
        &(struct search_error){""});
    FUZZ_CHECK(schema != NULL);
    small_index = search_index_create(schema, 1);
    for (uint32_t i = 0; i < DOCUMENTS; i++) {
        put_document(i);
    }
}

/* UINT64_MAX: the search has failed. */
static uint64_t count_matches(const struct query *query, enum hit_order order)
{
    const struct index_search search = {
        .query = query, .has_scores = order == HIT_ORDER_SCORE, .order = order, .limit = 5};
    struct search_error error = {""};
    struct hits hits = {0};
    const bool is_done =
        search_index_find(small_index, &search, &hits, &(struct search_work){0}, &error);
    FUZZ_CHECK(is_done ? hits.total <= DOCUMENTS : error.text[0] != '\0');
    const uint64_t total = is_done ? hits.total : UINT64_MAX;
    hits_deinit(&hits);
    return total;
}

static struct slice find_synonyms(void *context, struct slice index)
{
    (void)index;
    return *(const struct slice *)context;
}

static void try_query(struct slice input, uint32_t dialect, struct slice former_synonyms)
{
    struct slice words[WORDS_MAX];
    const struct query_options options = {
        .text = input,
        .dialect = dialect,
        .parameters = split(SLICE_LITERAL("v aaa?bbb? k 3 w Hello p h?l* u km"), words),
    };
    if (schema == NULL) {
        create_index();
    }
    struct search_error error = {""};
    struct query query;
    struct buf added = {0};
    const struct synonyms former = synonyms_of(former_synonyms);
    synonyms_add(&former, SLICE_LITERAL("g"), (struct text_list){words + 4, 3}, &added);
    struct slice synonyms = former_synonyms.size > 0 ? former_synonyms : buf_slice(&added);
    const struct query_host host = {.find_synonyms = find_synonyms, .context = &synonyms};
    const bool is_parsed = query_parse(schema, &options, &host, &query, &error);
    FUZZ_CHECK(is_parsed == (error.text[0] == '\0'));
    if (is_parsed) {
        FUZZ_CHECK(count_matches(&query, HIT_ORDER_KEY) == count_matches(&query, HIT_ORDER_SCORE));
        struct buf text = {0};
        FUZZ_CHECK(!query_explain(schema, &query, &text, &(struct search_work){0}) ||
                   buf_size(&text) > 0);
        buf_deinit(&text);
    }
    query_deinit(&query);
    buf_deinit(&added);
}

static void try_hybrid(struct slice input)
{
    struct slice words[WORDS_MAX];
    if (schema == NULL) {
        create_index();
    }
    struct search_error error = {""};
    struct search_work work = {0};
    struct hybrid_request request;
    struct aggregate_request steps;
    const bool is_parsed =
        hybrid_request_parse((struct search_arguments){split(input, words), &error, "FT.HYBRID"},
                             schema, &request, &steps, &(struct query_host){.work = &work});
    FUZZ_CHECK(is_parsed == (error.text[0] == '\0'));
    if (is_parsed) {
        const struct query scores = {.distance_names = {request.names, request.names_count}};
        struct plan plan = {0};
        FUZZ_CHECK(
            plan_build(&plan,
                       (struct plan_input){.request = &steps, .schema = schema, .query = &scores},
                       &work, &error) == (error.text[0] == '\0'));
        plan_deinit(&plan);
        (void)count_matches(&request.text, HIT_ORDER_SCORE);
        (void)count_matches(&request.vector, HIT_ORDER_DISTANCE);
    }
    hybrid_request_deinit(&request);
    aggregate_request_deinit(&steps);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    fuzz_quiet();
    struct slice input = slice_of(data, size);
    const uint8_t kind = fuzz_take_byte(&input);
    if (kind == 's') {
        try_schema(input);
    } else if (kind == 'e') {
        try_expression(input);
    } else if (kind == 'h') {
        try_hybrid(input);
    } else {
        try_query(input, kind % 2 == 1 ? 1 : 2,
                  slice_of(input.bytes, kind == 'y' ? input.size : 0));
    }
    return 0;
}
