/* query_vectors.c -- parses KNN and VECTOR_RANGE, and names their distances. */
#include "search/query/query_internal.h"

#include <math.h>

#include "base/number.h"
#include "search/vector_element.h"

#define BAD_QUERY "Error parsing vector similarity query: "
#define BAD_PARAMETERS "Error parsing vector similarity parameters: "

/* Takes the parameter that holds the vector. */
static struct clause *parse_vector(struct parser *parser, enum query_kind kind,
                                   const struct lexeme *name)
{
    const struct schema_field *field = parser_find_field(parser, name, FIELD_VECTOR);
    const struct slice parameter = parser->lexer.current.text;
    struct slice vector;
    if (!parser_take_vector(parser, &vector) || field == NULL) {
        return NULL;
    }
    if (vector.size != vector_bytes(&field->vector)) {
        search_fail(parser->error,
                    BAD_QUERY "query vector blob size (%zu) does not match index's expected size "
                              "(%zu).",
                    vector.size, vector_bytes(&field->vector));
        return NULL;
    }
    if (vector_has_nan(field->vector.element, vector)) {
        search_fail(parser->error, BAD_QUERY "an element of the query vector is NaN");
        return NULL;
    }
    struct clause *clause = parser_create_for_field(parser, kind, field);
    clause->node.vector = (struct vector_query){
        .vector = vector,
        .parameter = parameter,
        .ef_runtime = field->vector.ef_runtime,
        .epsilon = field->vector.epsilon,
        .distance = UINT32_MAX,
    };
    return clause;
}

struct clause *parse_vector_range(struct parser *parser, const struct lexeme *name)
{
    double radius;
    if (!parse_number(parser, &radius, NULL)) {
        return NULL;
    }
    if (radius < 0) {
        search_fail(parser->error, BAD_QUERY "negative radius (%g) given in a range query", radius);
        return NULL;
    }
    struct clause *clause = parse_vector(parser, QUERY_VECTOR_RANGE, name);
    if (clause == NULL || !parser_expect(parser, ']')) {
        return NULL;
    }
    clause->node.vector.radius = radius;
    return clause;
}

/* The name has to last as long as the query. */
static void add_distance(struct parser *parser, struct clause *clause, struct slice name)
{
    if (clause->node.vector.distance != UINT32_MAX) {
        search_fail(
            parser->error, "Distance field was specified twice for vector query: %.*s and %.*s",
            SEARCH_SHOWN(parser->distances[clause->node.vector.distance].name), SEARCH_SHOWN(name));
        return;
    }
    if (parser->distances_count == QUERY_DISTANCES_MAX) {
        search_fail(parser->error, "ERR a query can return at most %d distances",
                    QUERY_DISTANCES_MAX);
        return;
    }
    if (schema_find_field(parser->schema, name) != NULL) {
        search_fail(parser->error, "Property `%.*s` already exists in schema", SEARCH_SHOWN(name));
    }
    for (uint32_t i = 0; i < parser->distances_count; i++) {
        if (slice_equals(parser->distances[i].name, name)) {
            search_fail(parser->error, "Property `%.*s` specified more than once",
                        SEARCH_SHOWN(name));
        }
    }
    clause->node.vector.distance = parser->distances_count;
    parser->distances[parser->distances_count++] = (struct distance){clause, name};
}

/* False: the value is not valid. */
static bool apply_tuning(struct vector_query *query, struct slice name, struct slice value)
{
    if (slice_is_word(name, "hybrid_policy")) {
        query->is_exact = slice_is_word(value, "adhoc_bf");
        return query->is_exact || slice_is_word(value, "batches");
    }
    if (slice_is_word(name, "epsilon")) {
        return number_parse_double(value, &query->epsilon) && query->epsilon > 0 &&
               isfinite(query->epsilon);
    }
    if (slice_is_word(name, "use_search_history")) {
        return slice_is_word(value, "on") || slice_is_word(value, "off") ||
               slice_is_word(value, "auto");
    }
    uint64_t count;
    if (!number_parse_uint64(value, &count) || count == 0) {
        return false;
    }
    /* These only tune batches and buffers of RediSearch that do not exist here. */
    if (slice_is_word(name, "batch_size") || slice_is_word(name, "search_buffer_capacity")) {
        return true;
    }
    query->ef_runtime = (uint32_t)count;
    return count <= SCHEMA_EF_MAX;
}

bool apply_vector_attribute(struct parser *parser, struct clause *clause, struct slice name,
                            struct slice value)
{
    if (slice_is_word(name, "yield_distance_as")) {
        add_distance(parser, clause, parser_copy(parser, parser_unescape(parser, value)));
        return true;
    }
    const bool is_epsilon = slice_is_word(name, "epsilon");
    /* The last three belong to SVS-VAMANA, which is stored as HNSW. */
    const bool needs_graph = is_epsilon || slice_is_word(name, "ef_runtime") ||
                             slice_is_word(name, "search_window_size") ||
                             slice_is_word(name, "use_search_history") ||
                             slice_is_word(name, "search_buffer_capacity");
    if (slice_is_word(name, "rerank")) {
        return search_refuse_with(parser->error, "RERANK", RERANK_REMEDY);
    }
    if (!needs_graph && !slice_is_word(name, "hybrid_policy") &&
        !slice_is_word(name, "batch_size")) {
        return false;
    }
    if (is_epsilon != (clause->node.kind == QUERY_VECTOR_RANGE)) {
        search_fail(parser->error, BAD_PARAMETERS "Invalid option %.*s: it applies only to %s",
                    SEARCH_SHOWN(name), is_epsilon ? "VECTOR_RANGE" : "KNN");
    } else if (needs_graph &&
               parser->schema->fields[clause->node.field].vector.algorithm != VECTOR_HNSW) {
        search_fail(parser->error, BAD_PARAMETERS "Invalid option %.*s: it applies only to HNSW",
                    SEARCH_SHOWN(name));
    } else if (!apply_tuning(&clause->node.vector, name, value)) {
        search_fail(parser->error, BAD_PARAMETERS "Invalid value was given: `%.*s` for %.*s",
                    SEARCH_SHOWN(value), SEARCH_SHOWN(name));
    }
    return true;
}

static bool parse_count(struct parser *parser, uint64_t *out)
{
    const struct lexeme lexeme = parser->lexer.current;
    struct slice text;
    if (!parser_take_value(parser, &text)) {
        return false;
    }
    if (number_parse_uint64(text, out)) {
        return true;
    }
    return lexeme.is_parameter
               ? search_fail(parser->error, "Invalid numeric value (%.*s) for parameter `%.*s`",
                             SEARCH_SHOWN(text), SEARCH_SHOWN(lexeme.text))
               : parser_fail_at(parser, "Syntax error", &lexeme);
}

struct clause *parse_nearest(struct parser *parser)
{
    uint64_t count = 0;
    if (!parser_expect(parser, '[') || !slice_is_word(parser->lexer.current.text, "knn") ||
        !parser_expect(parser, LEXEME_WORD) || !parse_count(parser, &count) ||
        !parser_is_at(parser, LEXEME_FIELD)) {
        (void)parser_fail(parser);
        return NULL;
    }
    const struct lexeme field = parser_take(parser);
    struct clause *clause = parse_vector(parser, QUERY_NOTHING, &field);
    if (clause == NULL) {
        return NULL;
    }
    clause->node.vector.count = count;
    while (parser_is_at(parser, LEXEME_WORD)) {
        const struct slice word = parser_take(parser).text;
        const struct slice name =
            slice_is_word(word, "as") ? SLICE_LITERAL("yield_distance_as") : word;
        struct slice value;
        if (parser_take_value(parser, &value) &&
            !apply_vector_attribute(parser, clause, name, value)) {
            search_fail(parser->error, BAD_PARAMETERS "Invalid option %.*s", SEARCH_SHOWN(name));
        }
    }
    return parser_expect(parser, ']') ? clause : NULL;
}

void name_distances(struct parser *parser, struct clause *nearest)
{
    if (nearest != NULL && nearest->node.vector.distance == UINT32_MAX) {
        struct buf *name = &parser->unescaped;
        buf_clear(name);
        buf_append_slice(name, SLICE_LITERAL("__"));
        buf_append_slice(name, parser->schema->fields[nearest->node.field].name);
        buf_append_slice(name, SLICE_LITERAL("_score"));
        add_distance(parser, nearest, parser_copy(parser, buf_slice(name)));
    }
    /* KNN ends the query, so its distance was added last. The rotation makes it the first. */
    const uint32_t count = parser->distances_count;
    struct slice *names = parser_alloc(parser, count * sizeof(*names));
    for (uint32_t i = 0; i < count; i++) {
        const uint32_t position = (i + (nearest != NULL)) % count;
        names[position] = parser->distances[i].name;
        parser->distances[i].clause->node.vector.distance = position;
    }
    parser->query->distance_names = (struct text_list){names, count};
}
