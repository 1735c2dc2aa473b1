/* hybrid_request.c -- see hybrid_request.h. The syntax and the defaults are those of Redis 8.4. */
#include "search/aggregate/hybrid_request.h"

#include <float.h>

#include "base/min_max.h"
#include "search/aggregate/expression.h"
#include "search/vector_element.h"

enum { DEFAULT_NEAREST = 10, DEFAULT_WINDOW = 20, DEFAULT_CONSTANT = 60, DEFAULT_ROWS = 10 };

#define DEFAULT_ALPHA 0.3
#define DEFAULT_BETA 0.7

struct reader {
    struct search_arguments arguments;
    const struct schema *schema;
    const struct query_host *host;
    struct hybrid_request *request;
    struct slice text;
    struct slice filter;
    struct slice vector; /* its bytes, or $ and the name of a parameter */
    bool has_name[HYBRID_SCORES];
};

/* Each take function returns whether the next argument was its keyword. It may set the error. */

static bool is_good(const struct search_arguments *arguments)
{
    return arguments->error->text[0] == '\0';
}

static bool take_count(struct search_arguments *arguments, const char *keyword, int64_t max,
                       uint64_t *out)
{
    int64_t count;
    if (!arguments_take_keyword(arguments, keyword)) {
        return false;
    }
    *out = arguments_take_integer(arguments, 1, max, &count) ? (uint64_t)count : *out;
    return true;
}

static bool take_number(struct search_arguments *arguments, const char *keyword, double min,
                        double *out)
{
    if (!arguments_take_keyword(arguments, keyword)) {
        return false;
    }
    if (arguments_take_double(arguments, out) && !(*out >= min && *out <= DBL_MAX)) {
        search_fail(arguments->error, "Invalid %s value: it must be a finite number%s", keyword,
                    min > 0    ? " above 0"
                    : min == 0 ? " that is not negative"
                               : "");
    }
    return true;
}

static bool take_name(struct reader *reader, struct search_arguments *arguments,
                      enum hybrid_score score)
{
    struct hybrid_request *request = reader->request;
    struct slice name;
    if (!arguments_take_keyword(arguments, "YIELD_SCORE_AS")) {
        return false;
    }
    if (!arguments_take_text(arguments, &name)) {
        return true;
    }
    bool is_repeated = reader->has_name[score];
    for (uint32_t i = 0; i < request->names_count; i++) {
        is_repeated |= slice_equals(request->names[i], name);
    }
    if (is_repeated) {
        search_fail(arguments->error,
                    "YIELD_SCORE_AS `%.*s` specified more than once: give each score one name of "
                    "its own",
                    SEARCH_SHOWN(name));
        return true;
    }
    reader->has_name[score] = true;
    request->names[request->names_count] = name;
    request->named[request->names_count++] = score;
    return true;
}

/* Takes a count and that many arguments, and gives them to a take function. */
static void take_block(struct reader *reader,
                       bool (*take)(struct reader *reader, struct search_arguments *block))
{
    struct search_arguments block = reader->arguments;
    if (!arguments_take_list(&reader->arguments, &block.rest)) {
        return;
    }
    while (arguments_remain(&block) && is_good(&block)) {
        if (!take(reader, &block)) {
            arguments_refuse_next(&block);
        }
    }
}

/* ---- SEARCH ---- */

static bool take_scorer(struct search_arguments *arguments, struct hybrid_request *request)
{
    struct slice name;
    if (!arguments_take_keyword(arguments, "SCORER")) {
        return false;
    }
    if (arguments_take_text(arguments, &name)) {
        request->scale = slice_is_word(name, "bm25std.norm")   ? SCALE_HIGHEST
                         : slice_is_word(name, "bm25std.tanh") ? SCALE_TANH
                                                               : SCALE_NONE;
        request->scorer = request->scale == SCALE_NONE ? name : SLICE_LITERAL("BM25STD");
    }
    return true;
}

static bool parse_search(struct reader *reader)
{
    struct search_arguments *arguments = &reader->arguments;
    (void)arguments_take_keyword(arguments, "2"); /* the number of searches */
    if (!arguments_take_keyword(arguments, "SEARCH")) {
        return search_fail(arguments->error, "SEARCH keyword is required after the index's name");
    }
    for (bool has_more = arguments_take_text(arguments, &reader->text); has_more;) {
        has_more =
            take_scorer(arguments, reader->request) || take_name(reader, arguments, HYBRID_TEXT);
    }
    return is_good(arguments);
}

/* ---- VSIM ---- */

static bool take_rerank(struct search_arguments *block)
{
    return arguments_take_keyword(block, "RERANK") &&
           !search_refuse_with(block->error, "RERANK", RERANK_REMEDY);
}

static bool take_nearest_option(struct reader *reader, struct search_arguments *block)
{
    struct vector_query *query = &reader->request->clause.vector;
    uint64_t ef_runtime = query->ef_runtime;
    double ratio; /* it saves work at the cost of exactness, which is never given up here */
    const bool is_known = take_count(block, "K", INT64_MAX, &query->count) ||
                          take_count(block, "EF_RUNTIME", SCHEMA_EF_MAX, &ef_runtime) ||
                          take_count(block, "SEARCH_WINDOW_SIZE", SCHEMA_EF_MAX, &ef_runtime) ||
                          take_rerank(block) ||
                          take_number(block, "SHARD_K_RATIO", DBL_MIN, &ratio) ||
                          take_name(reader, block, HYBRID_VECTOR);
    query->ef_runtime = (uint32_t)ef_runtime;
    return is_known;
}

static bool take_range_option(struct reader *reader, struct search_arguments *block)
{
    struct vector_query *query = &reader->request->clause.vector;
    return take_number(block, "RADIUS", 0, &query->radius) ||
           take_number(block, "EPSILON", DBL_MIN, &query->epsilon) || take_rerank(block) ||
           take_name(reader, block, HYBRID_VECTOR);
}

static void take_method(struct reader *reader)
{
    struct search_arguments *arguments = &reader->arguments;
    struct query_node *clause = &reader->request->clause;
    if (arguments_take_keyword(arguments, "KNN")) {
        clause->vector.count = 0;
        take_block(reader, take_nearest_option);
    } else if (arguments_take_keyword(arguments, "RANGE")) {
        clause->kind = QUERY_VECTOR_RANGE;
        clause->vector.count = UINT64_MAX;
        clause->vector.radius = -1;
        take_block(reader, take_range_option);
    }
    if (clause->vector.count == 0 || clause->vector.radius < 0) {
        search_fail(arguments->error, "Missing required argument %s",
                    clause->vector.count == 0 ? "K" : "RADIUS");
    }
}

static bool take_policy(struct reader *reader, struct search_arguments *arguments)
{
    uint64_t batch_size = 0; /* a filter needs no batches here */
    if (!arguments_take_keyword(arguments, "POLICY")) {
        return take_count(arguments, "BATCH_SIZE", INT64_MAX, &batch_size);
    }
    const bool is_exact =
        arguments_take_keyword(arguments, "ADHOC") || arguments_take_keyword(arguments, "ADHOC_BF");
    if (!is_exact && !arguments_take_keyword(arguments, "BATCHES")) {
        search_fail(arguments->error, "Bad arguments for POLICY: use ADHOC or BATCHES");
    }
    reader->request->clause.vector.is_exact = is_exact;
    return true;
}

static bool take_filter_word(struct reader *reader, struct search_arguments *block)
{
    return reader->filter.bytes == NULL ? arguments_take_text(block, &reader->filter)
                                        : take_policy(reader, block);
}

/* Later versions of Redis put a count before the filter. After YIELD_SCORE_AS, a FILTER belongs to
 * VSIM in Redis's documentation, and is a step in its code. So there it has to be no expression. */
static bool take_filter(struct reader *reader)
{
    struct search_arguments *arguments = &reader->arguments;
    const struct text_list rest = arguments->rest;
    uint64_t count;
    if (reader->filter.bytes != NULL || rest.count < 2 || !slice_is_word(rest.items[0], "filter")) {
        return false;
    }
    const bool has_count = number_parse_uint64(rest.items[1], &count);
    if (!has_count && reader->has_name[HYBRID_VECTOR]) {
        struct expression *step = expression_parse(rest.items[1], &(struct search_error){""});
        const bool is_step = step != NULL;
        expression_destroy(step);
        if (is_step) {
            return false;
        }
    }
    (void)arguments_take_keyword(arguments, "FILTER");
    if (has_count) {
        take_block(reader, take_filter_word);
        return true;
    }
    for (bool has_more = true; has_more && is_good(arguments);) {
        has_more = take_filter_word(reader, arguments);
    }
    return true;
}

static bool parse_similarity(struct reader *reader)
{
    struct search_arguments *arguments = &reader->arguments;
    struct slice name;
    if (!arguments_take_keyword(arguments, "VSIM")) {
        return arguments_remain(arguments)
                   ? arguments_refuse_next(arguments)
                   : search_fail(arguments->error, "VSIM argument is required after SEARCH");
    }
    if (!arguments_take_text(arguments, &name) ||
        !arguments_take_text(arguments, &reader->vector)) {
        return false;
    }
    if (name.size == 0 || name.bytes[0] != '@') {
        return search_fail(arguments->error, "Missing @ prefix for vector field name");
    }
    const struct schema_field *field =
        schema_find_field(reader->schema, slice_of(name.bytes + 1, name.size - 1));
    if (field == NULL || field->type != FIELD_VECTOR) {
        return search_fail(arguments->error, "Expected a VECTOR field after VSIM, but `%.*s` is %s",
                           SEARCH_SHOWN(name), field == NULL ? "not in the schema" : "none");
    }
    reader->request->metric = field->vector.metric;
    reader->request->clause =
        (struct query_node){.weight = 1,
                            .field = (uint32_t)(field - reader->schema->fields),
                            .vector = {.count = DEFAULT_NEAREST,
                                       .ef_runtime = field->vector.ef_runtime,
                                       .epsilon = field->vector.epsilon}};
    take_method(reader);
    for (bool has_more = true; has_more && is_good(arguments);) {
        has_more = take_filter(reader) || take_name(reader, arguments, HYBRID_VECTOR);
    }
    return is_good(arguments);
}

/* ---- COMBINE and the steps ---- */

static bool take_combine_option(struct reader *reader, struct search_arguments *block)
{
    struct hybrid_request *request = reader->request;
    return take_count(block, "WINDOW", INT64_MAX, &request->window) ||
           take_name(reader, block, HYBRID_COMBINED) ||
           (request->is_linear
                ? take_number(block, "ALPHA", -DBL_MAX, &request->weights[HYBRID_TEXT]) ||
                      take_number(block, "BETA", -DBL_MAX, &request->weights[HYBRID_VECTOR])
                : take_number(block, "CONSTANT", 0, &request->constant));
}

static bool take_combine(struct reader *reader)
{
    struct search_arguments *arguments = &reader->arguments;
    uint64_t count;
    if (!arguments_take_keyword(arguments, "COMBINE")) {
        return false;
    }
    reader->request->is_linear = arguments_take_keyword(arguments, "LINEAR");
    if (!reader->request->is_linear && !arguments_take_keyword(arguments, "RRF")) {
        search_fail(arguments->error, "Unknown COMBINE method: use RRF or LINEAR");
    } else if (arguments_remain(arguments) &&
               number_parse_uint64(arguments->rest.items[0], &count)) {
        take_block(reader, take_combine_option);
    }
    return true;
}

static bool parse_steps(struct reader *reader, struct aggregate_request *steps,
                        struct search_work *work)
{
    struct search_arguments *arguments = &reader->arguments;
    while (arguments_remain(arguments) && is_good(arguments) && search_spend(work, 50)) {
        if (arguments_take_keyword(arguments, "WITHCURSOR") ||
            arguments_take_keyword(arguments, "EXPLAINSCORE")) {
            search_fail(arguments->error, "ERR FT.HYBRID does not support %s: leave it out",
                        arguments->keyword);
        } else if (!take_combine(reader) && !take_name(reader, arguments, HYBRID_COMBINED) &&
                   !arguments_take_keyword(arguments, "NOSORT") &&
                   !aggregate_request_take(arguments, steps)) {
            return false;
        }
    }
    return is_good(arguments) && !work->is_stopped;
}

static bool names_score(const struct clause *clause)
{
    const struct slice name = SLICE_LITERAL("__score");
    bool is_named = clause->text.size > 0 &&
                    memmem(clause->text.bytes, clause->text.size, name.bytes, name.size) != NULL;
    for (uint32_t i = 0; i < clause->words.count; i++) {
        is_named |= slice_ends_with(clause->words.items[i], "__score");
    }
    return is_named;
}

/* Without LOAD, a row has its key and its score. */
static void add_default_steps(const struct reader *reader, struct aggregate_request *steps)
{
    static const struct slice key = {(const uint8_t *)"__key", 5};
    bool has_load = false;
    bool has_limit = false;
    for (uint32_t i = 0; i < steps->clauses_count; i++) {
        const enum clause_kind kind = steps->clauses[i].kind;
        has_load |= kind == CLAUSE_LOAD || kind == CLAUSE_LOAD_ALL;
        has_limit = kind != CLAUSE_GROUPBY &&
                    (has_limit || kind == CLAUSE_LIMIT || steps->clauses[i].limit != 0);
        steps->has_scores |= names_score(&steps->clauses[i]);
    }
    if (!has_load) {
        steps->has_scores |= !reader->has_name[HYBRID_COMBINED];
        aggregate_request_insert(steps, 0,
                                 (struct clause){.kind = CLAUSE_LOAD, .words = {&key, 1}});
    }
    if (!has_limit) {
        aggregate_request_insert(steps, steps->clauses_count,
                                 (struct clause){.kind = CLAUSE_LIMIT, .limit = DEFAULT_ROWS});
    }
}

/* ---- The two queries ---- */

static bool parse_query(const struct reader *reader, struct query_options options,
                        struct slice text, struct query *out)
{
    options.text = text;
    options.dialect = max_u32(options.dialect, 2);
    return query_parse(reader->schema, &options, reader->host, out, reader->arguments.error) &&
           (out->distance_names.count == 0 ||
            search_fail(reader->arguments.error,
                        "Vector expressions are not allowed in FT.HYBRID's SEARCH or FILTER: use "
                        "VSIM"));
}

static bool find_vector(const struct reader *reader, struct text_list parameters, struct slice *out)
{
    const struct vector_options *field =
        &reader->schema->fields[reader->request->clause.field].vector;
    const struct slice given = reader->vector;
    bool is_unknown = given.size > 0 && given.bytes[0] == '$';
    *out = given;
    for (uint32_t i = 0; is_unknown && i + 1 < parameters.count; i += 2) {
        is_unknown = !slice_equals(parameters.items[i], slice_of(given.bytes + 1, given.size - 1));
        *out = is_unknown ? given : parameters.items[i + 1];
    }
    struct search_error *error = reader->arguments.error;
    if (out->size != vector_bytes(field)) {
        return is_unknown
                   ? search_fail(error, "No such parameter `%.*s`", SEARCH_SHOWN(given))
                   : search_fail(error,
                                 "Error parsing vector similarity query: query vector blob size "
                                 "(%zu) does not match index's expected size (%zu).",
                                 out->size, vector_bytes(field));
    }
    return !vector_has_nan(field->element, *out) ||
           search_fail(error, "ERR an element of the query vector is NaN");
}

static bool make_queries(const struct reader *reader, const struct query_options *options)
{
    static const struct slice no_name = {NULL, 0};
    struct hybrid_request *request = reader->request;
    struct query_node *clause = &request->clause;
    struct query *vector = &request->vector;
    if (!parse_query(reader, *options, reader->text, &request->text) ||
        !parse_query(reader, *options,
                     reader->filter.bytes == NULL ? SLICE_LITERAL("*") : reader->filter, vector) ||
        !find_vector(reader, options->parameters, &clause->vector.vector)) {
        return false;
    }
    request->text.has_weightless_tags = true;
    request->vector_limit = clause->vector.count = min_u64(clause->vector.count, request->window);
    vector->distance_names = (struct text_list){&no_name, 1};
    if (clause->kind != QUERY_VECTOR_RANGE) {
        vector->nearest = clause;
        return true;
    }
    clause->next = vector->root;
    request->conjunction =
        (struct query_node){.kind = QUERY_AND, .child = clause, .weight = 1, .slop = -1};
    vector->root = &request->conjunction;
    return true;
}

bool hybrid_request_parse(struct search_arguments arguments, const struct schema *schema,
                          struct hybrid_request *out, struct aggregate_request *steps,
                          const struct query_host *host)
{
    struct reader reader = {.arguments = arguments, .schema = schema, .host = host, .request = out};
    *out = (struct hybrid_request){.scorer = host->scorer.size > 0 ? host->scorer
                                                                   : SLICE_LITERAL("BM25STD"),
                                   .window = DEFAULT_WINDOW,
                                   .constant = DEFAULT_CONSTANT,
                                   .weights = {DEFAULT_ALPHA, DEFAULT_BETA}};
    *steps = (struct aggregate_request){.takes_bare_names = true};
    if (!parse_search(&reader) || !parse_similarity(&reader) ||
        !parse_steps(&reader, steps, host->work)) {
        return false;
    }
    add_default_steps(&reader, steps);
    return make_queries(&reader, &steps->options);
}

void hybrid_request_deinit(struct hybrid_request *request)
{
    query_deinit(&request->text);
    query_deinit(&request->vector);
}
