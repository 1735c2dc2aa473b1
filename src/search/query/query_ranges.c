/* query_ranges.c -- parses numeric ranges, comparisons and circles. */
#include "search/query/query_internal.h"

#include <math.h>

#include "base/number.h"

enum { FRACTION_NODES = 4 }; /* strtod takes about as long as this many nodes */

/* With is_excluded, the text may begin with `(`. Numbers that are too large become infinite. */
static bool read_number(struct parser *parser, struct slice text, double *out, bool *is_excluded)
{
    if (is_excluded != NULL && text.size > 0 && text.bytes[0] == '(') {
        *is_excluded = true;
        text = slice_of(text.bytes + 1, text.size - 1);
    }
    int64_t integer;
    if (number_parse_int64(text, &integer)) {
        *out = (double)integer;
        return true;
    }
    parser->nodes_count += FRACTION_NODES;
    bool is_in_range;
    return text.size > 0 && memchr(text.bytes, 0, text.size) == NULL &&
           number_parse_double_loosely(text, out, &is_in_range);
}

bool parse_number(struct parser *parser, double *out, bool *is_excluded)
{
    *out = 0;
    if (is_excluded != NULL) {
        *is_excluded = parser_accept(parser, '(');
    }
    bool is_negated = false;
    while (parser_accept(parser, '-')) {
        is_negated = !is_negated;
    }
    if (!parser_is_at(parser, LEXEME_NUMBER) && !parser_is_at(parser, LEXEME_PARAMETER)) {
        return parser_fail(parser);
    }
    const struct lexeme lexeme = parser_take(parser);
    const struct slice text = parser_resolve(parser, &lexeme);
    if (!read_number(parser, text, out, is_excluded)) {
        return lexeme.is_parameter
                   ? search_fail(parser->error, "Invalid numeric value (%.*s) for parameter `%.*s`",
                                 SEARCH_SHOWN(text), SEARCH_SHOWN(lexeme.text))
                   : parser_fail_at(parser, "Syntax error", &lexeme);
    }
    *out = is_negated ? -*out : *out;
    return true;
}

static struct clause *create_range(struct parser *parser, const struct schema_field *field,
                                   struct numeric_range range)
{
    struct clause *clause = parser_create_for_field(parser, QUERY_NUMERIC, field);
    clause->node.range = range;
    return clause;
}

/* The numbers are the longitude, the latitude and the radius. */
static struct clause *create_circle(struct parser *parser, const struct schema_field *field,
                                    const double numbers[3], struct slice unit)
{
    const double meters = slice_is_word(unit, "m")    ? 1
                          : slice_is_word(unit, "km") ? 1000
                          : slice_is_word(unit, "mi") ? 1609.34
                          : slice_is_word(unit, "ft") ? 0.3048
                                                      : 0;
    if (meters == 0) {
        search_fail(parser->error, "Invalid GeoFilter unit `%.*s`; use m, km, mi or ft",
                    SEARCH_SHOWN(unit));
    } else if (fabs(numbers[0]) > 180 || fabs(numbers[1]) > 90) {
        search_fail(parser->error, "Invalid GeoFilter lat/lon: the longitude comes first, and is "
                                   "at most 180; the latitude is at most 90");
    } else if (numbers[2] <= 0) {
        search_fail(parser->error, "Invalid GeoFilter radius: it has to be positive");
    }
    struct clause *clause = parser_create_for_field(parser, QUERY_GEO, field);
    clause->node.circle = (struct geo_circle){{numbers[0], numbers[1]}, numbers[2] * meters};
    return clause;
}

struct clause *parse_range(struct parser *parser, const struct lexeme *name)
{
    struct numeric_range range = {0};
    if (!parse_number(parser, &range.min, &range.excludes_min)) {
        return NULL;
    }
    range.max = range.min;
    if ((range.excludes_min || !parser_is_at(parser, ']')) &&
        !parse_number(parser, &range.max, &range.excludes_max)) {
        return NULL;
    }
    if (parser_accept(parser, ']')) {
        return create_range(parser, parser_find_field(parser, name, FIELD_NUMERIC), range);
    }
    double numbers[3] = {range.min, range.max, 0};
    struct slice unit;
    if (range.excludes_min || range.excludes_max || !parse_number(parser, &numbers[2], NULL) ||
        !parser_take_value(parser, &unit) || !parser_expect(parser, ']')) {
        (void)parser_fail(parser);
        return NULL;
    }
    return create_circle(parser, parser_find_field(parser, name, FIELD_GEO), numbers, unit);
}

struct clause *parse_comparison(struct parser *parser, const struct lexeme *name)
{
    const int kind = parser_take(parser).kind;
    double number;
    if (!parse_number(parser, &number, NULL)) {
        return NULL;
    }
    const struct numeric_range range = {
        .min = kind == LEXEME_LESS || kind == LEXEME_AT_MOST ? -(double)INFINITY : number,
        .max = kind == LEXEME_GREATER || kind == LEXEME_AT_LEAST ? (double)INFINITY : number,
        .excludes_min = kind == LEXEME_GREATER,
        .excludes_max = kind == LEXEME_LESS,
    };
    struct clause *clause =
        create_range(parser, parser_find_field(parser, name, FIELD_NUMERIC), range);
    return kind == LEXEME_UNEQUAL ? parser_wrap(parser, QUERY_NOT, clause) : clause;
}

struct clause *parse_filter(struct parser *parser, struct text_list words)
{
    const bool is_circle = words.count == 5;
    const enum field_type type = is_circle ? FIELD_GEO : FIELD_NUMERIC;
    const char *keyword = is_circle ? "GEOFILTER" : "FILTER";
    const struct schema_field *field = schema_find_field(parser->schema, words.items[0]);
    if (field == NULL || field->type != type) {
        field = NULL;
        if (!parser->lexer.is_first_dialect) {
            search_fail(parser->error, "Unknown field `%.*s`: %s needs a %s field",
                        SEARCH_SHOWN(words.items[0]), keyword, field_type_name(type));
        }
    }
    double numbers[3] = {0};
    bool is_excluded[2] = {false};
    for (int i = 0; i < (is_circle ? 3 : 2); i++) {
        if (!read_number(parser, words.items[i + 1], &numbers[i],
                         is_circle ? NULL : &is_excluded[i])) {
            search_fail(parser->error, "Bad arguments for %s: `%.*s` is not a number", keyword,
                        SEARCH_SHOWN(words.items[i + 1]));
        }
    }
    if (is_circle) {
        return create_circle(parser, field, numbers, words.items[4]);
    }
    return create_range(
        parser, field,
        (struct numeric_range){numbers[0], numbers[1], is_excluded[0], is_excluded[1]});
}
