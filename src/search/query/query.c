/* query.c -- the operators of the query language, parsed by precedence climbing. */
#include "search/query/query.h"

#include <math.h>

#include "base/number.h"
#include "search/language.h"
#include "search/query/query_internal.h"

/* Parentheses add no level to the tree, so the recursion has a limit of its own. */
enum { RECURSION_MAX = 2 * QUERY_DEPTH_MAX };

/* An operand extends over the operators that bind more tightly than the one before it. */
struct precedences {
    /* Of the operator before an operand. */
    int optional;
    int negation;
    int modifier;
    int intersection;
    int alternative;
    /* Of the intersection with a following operand, by the beginning of that operand. */
    int before_optional;
    int before_phrase;
    int before_negation;
    int before_other;
};

enum { PRECEDENCE_NONE = 0, PRECEDENCE_ATTRIBUTES = 9 };

/* `-a (b)` negates both operands, `@f:a|b` searches both in f, and `(a) b|c` is `a (b|c)`. */
static const struct precedences first_dialect = {
    .optional = 1,
    .negation = 3,
    .modifier = 5,
    .intersection = 6,
    .alternative = 7,
    .before_optional = 1,
    .before_phrase = 2,
    .before_negation = 3,
    .before_other = 4,
};

/* Prefixes take one operand, and `a b|c` is `(a b)|c`. */
static const struct precedences later_dialects = {
    .optional = 3,
    .negation = 3,
    .modifier = 3,
    .intersection = 2,
    .alternative = 1,
    .before_optional = 2,
    .before_phrase = 2,
    .before_negation = 2,
    .before_other = 2,
};

static const struct precedences *precedences_of(const struct parser *parser)
{
    return parser->lexer.is_first_dialect ? &first_dialect : &later_dialects;
}

static int precedence_of_current(const struct parser *parser)
{
    const struct precedences *precedences = precedences_of(parser);
    switch (parser_has_failed(parser) ? LEXEME_END : parser->lexer.current.kind) {
    case LEXEME_END:
    case LEXEME_KNN_ARROW:
    case ')':
        return PRECEDENCE_NONE;
    case LEXEME_ARROW:
        return PRECEDENCE_ATTRIBUTES;
    case '|':
        return precedences->alternative;
    case '~':
        return precedences->before_optional;
    case LEXEME_QUOTED:
        return precedences->before_phrase;
    case '-':
        return precedences->before_negation;
    default:
        return precedences->before_other;
    }
}

static bool read_flag(struct slice text, bool *out)
{
    *out = slice_is_word(text, "true") || slice_is_word(text, "1");
    return *out || slice_is_word(text, "false") || slice_is_word(text, "0");
}

static void apply_attribute(struct parser *parser, struct clause *clause, struct slice name,
                            struct slice value)
{
    struct query_node *node = &clause->node;
    bool is_valid = true;
    if (slice_is_word(name, "weight")) {
        is_valid = number_parse_double(value, &node->weight) && node->weight >= 0 &&
                   isfinite(node->weight);
    } else if (slice_is_word(name, "slop")) {
        int64_t slop = 0;
        is_valid = number_parse_int64(value, &slop) && slop >= -1 && slop <= INT32_MAX;
        node->slop = (int32_t)slop;
    } else if (slice_is_word(name, "inorder")) {
        is_valid = read_flag(value, &node->is_in_order);
    } else if (slice_is_word(name, "phonetic")) {
        bool is_phonetic;
        is_valid = read_flag(value, &is_phonetic);
        clause->phonetic = is_phonetic ? PHONETIC_ON : PHONETIC_OFF;
    } else if ((node->kind != QUERY_VECTOR_RANGE && node != parser->query->nearest) ||
               !apply_vector_attribute(parser, clause, name, value)) {
        search_fail(parser->error, "Invalid attribute %.*s", SEARCH_SHOWN(name));
    }
    if (!is_valid) {
        search_fail(parser->error, "Invalid value (%.*s) for `%.*s`", SEARCH_SHOWN(value),
                    SEARCH_SHOWN(name));
    }
}

/* Parses `{$name: value; ...}`. The clause is NULL if it had only stop words. */
static void parse_attributes(struct parser *parser, struct clause *clause)
{
    struct clause unused = {0};
    clause = clause != NULL ? clause : &unused;
    clause->is_closed = true;
    (void)parser_expect(parser, '{');
    while (parser_is_at(parser, LEXEME_PARAMETER) && parser_count_node(parser)) {
        const struct slice name = parser_take(parser).text;
        struct slice value;
        if (parser_expect(parser, ':') && parser_take_value(parser, &value)) {
            apply_attribute(parser, clause, name, value);
        }
        if (!parser_accept(parser, ';')) {
            break;
        }
    }
    (void)parser_expect(parser, '}');
}

static text_mask mask_of(const struct schema_field *field)
{
    const bool has_words = field != NULL && field->type == FIELD_TEXT && !field->is_unindexed;
    return has_words ? (text_mask)1 << field->text_id : 0;
}

static struct clause *parse_expression(struct parser *parser, int precedence);

static struct clause *parse_in_fields(struct parser *parser, text_mask fields)
{
    const text_mask outer_fields = parser->fields;
    const bool was_in_modifier = parser->is_in_modifier;
    parser->fields &= fields;
    parser->is_in_modifier = true;
    struct clause *clause = parse_expression(parser, precedences_of(parser)->modifier);
    parser->fields = outer_fields;
    parser->is_in_modifier = was_in_modifier;
    if (clause != NULL) {
        clause->is_closed = true;
    }
    return clause;
}

/* Parses what follows `@name:[`. */
static struct clause *parse_brackets(struct parser *parser, const struct lexeme *name)
{
    if (!parser_is_at(parser, LEXEME_WORD)) {
        return parse_range(parser, name);
    }
    const struct lexeme word = parser_take(parser);
    if (slice_is_word(word.text, "vector_range")) {
        return parse_vector_range(parser, name);
    }
    if (slice_is_word(word.text, "within") || slice_is_word(word.text, "contains") ||
        slice_is_word(word.text, "intersects") || slice_is_word(word.text, "disjoint")) {
        (void)search_refuse_with(parser->error, "GEOSHAPE", GEOSHAPE_REMEDY);
    }
    (void)parser_fail_at(parser, "Syntax error", &word);
    return NULL;
}

static struct clause *parse_field(struct parser *parser)
{
    if (parser->is_in_modifier && !parser->lexer.is_first_dialect) {
        (void)parser_fail(parser);
        return NULL;
    }
    const struct lexeme name = parser_take(parser);
    if (parser->lexer.current.kind >= LEXEME_EQUAL) {
        return parse_comparison(parser, &name);
    }
    if (parser_accept(parser, ':')) {
        if (parser_accept(parser, '{')) {
            return parse_tags(parser, &name);
        }
        if (parser_accept(parser, '[')) {
            return parse_brackets(parser, &name);
        }
        return parse_in_fields(parser, mask_of(parser_find_field(parser, &name, FIELD_TEXT)));
    }
    text_mask fields =
        parser_is_at(parser, '|') ? mask_of(parser_find_field(parser, &name, FIELD_TEXT)) : 0;
    while (parser_accept(parser, '|') && parser_count_node(parser)) {
        const struct lexeme other = parser->lexer.current;
        if (parser_accept(parser, LEXEME_NUMBER) || parser_expect(parser, LEXEME_WORD)) {
            fields |= mask_of(parser_find_field(parser, &other, FIELD_TEXT));
        }
    }
    return parser_expect(parser, ':') ? parse_in_fields(parser, fields) : NULL;
}

/* Takes `ismissing(` if a field follows. Otherwise, the word is an ordinary one. */
static bool accept_missing(struct parser *parser)
{
    if (parser->lexer.is_first_dialect || !parser_is_at(parser, LEXEME_WORD) ||
        !slice_is_word(parser->lexer.current.text, "ismissing")) {
        return false;
    }
    struct lexer ahead = parser->lexer;
    lexer_advance(&ahead);
    const bool has_parenthesis = ahead.current.kind == '(';
    lexer_advance(&ahead);
    if (!has_parenthesis || ahead.current.kind != LEXEME_FIELD) {
        return false;
    }
    parser->lexer = ahead;
    return true;
}

static struct clause *parse_missing(struct parser *parser)
{
    const struct lexeme name = parser_take(parser);
    const struct schema_field *field =
        schema_find_field(parser->schema, parser_unescape(parser, name.text));
    if (field == NULL) {
        (void)parser_fail_at(parser, "Unknown field", &name);
    } else if (!field->indexes_missing) {
        (void)parser_fail_at(parser, "'ismissing' requires defining the field with 'INDEXMISSING'",
                             &name);
    }
    return parser_expect(parser, ')') ? parser_create_for_field(parser, QUERY_MISSING, field)
                                      : NULL;
}

static struct clause *parse_operand(struct parser *parser)
{
    const struct precedences *precedences = precedences_of(parser);
    if (parser_accept(parser, '(')) {
        struct clause *clause = parse_expression(parser, PRECEDENCE_NONE);
        return parser_expect(parser, ')') ? clause : NULL;
    }
    if (parser_accept(parser, '-')) {
        return parser_wrap(parser, QUERY_NOT, parse_expression(parser, precedences->negation));
    }
    if (parser_accept(parser, '~')) {
        return parser_wrap(parser, QUERY_OPTIONAL, parse_expression(parser, precedences->optional));
    }
    if (parser_is_at(parser, LEXEME_FIELD)) {
        return parse_field(parser);
    }
    return accept_missing(parser) ? parse_missing(parser) : parse_words(parser);
}

/* Parses an operand, and the operators after it that bind more tightly than the precedence. */
static struct clause *parse_expression(struct parser *parser, int precedence)
{
    if (parser->depth == RECURSION_MAX) {
        (void)parser_fail_at(parser, "Syntax error: the query is nested too deeply",
                             &parser->lexer.current);
    }
    if (parser_has_failed(parser)) {
        return NULL;
    }
    const struct precedences *precedences = precedences_of(parser);
    parser->depth++;
    struct clause *left = parse_operand(parser);
    while (precedence_of_current(parser) > precedence) {
        if (parser_accept(parser, LEXEME_ARROW)) {
            parse_attributes(parser, left);
        } else if (parser_accept(parser, '|')) {
            left = parser_join(parser, QUERY_OR, left,
                               parse_expression(parser, precedences->alternative));
        } else {
            left = parser_join(parser, QUERY_AND, left,
                               parse_expression(parser, precedences->intersection));
        }
    }
    parser->depth--;
    return left;
}

/* Takes a star in any number of parentheses. It cannot be an operand. */
static bool accept_star(struct parser *parser)
{
    const struct lexer start = parser->lexer;
    uint32_t depth = 0;
    while (depth < RECURSION_MAX && parser_accept(parser, '(')) {
        depth++;
    }
    if (!parser_accept(parser, '*')) {
        parser->lexer = start;
        return false;
    }
    while (depth > 0 && parser_expect(parser, ')')) {
        depth--;
    }
    return true;
}

/* Adds the conditions of FILTER and GEOFILTER, to which SLOP and INORDER do not apply. */
static struct clause *add_filters(struct parser *parser, struct clause *root)
{
    const struct query_options *options = parser->options;
    if (options->filters_count == 0) {
        return root;
    }
    struct clause *all = parser_wrap(parser, QUERY_AND, root);
    all->node.slop = -1;
    all->node.is_in_order = false;
    for (uint32_t i = 0; i < options->filters_count && !parser_has_failed(parser); i++) {
        parser_add_child(parser, all, parse_filter(parser, options->filters[i]));
    }
    return all;
}

static void parse_query(struct parser *parser)
{
    struct clause *root = NULL;
    if (accept_star(parser)) {
        root = parser_create(parser, QUERY_ALL);
    } else if (!parser_is_at(parser, LEXEME_END)) {
        root = parse_expression(parser, PRECEDENCE_NONE);
    }
    struct clause *nearest = NULL;
    if (!parser->lexer.is_first_dialect && parser_accept(parser, LEXEME_KNN_ARROW)) {
        nearest = parse_nearest(parser);
    }
    if (nearest != NULL) {
        parser->query->nearest = &nearest->node;
        if (parser_accept(parser, LEXEME_ARROW)) {
            parse_attributes(parser, nearest);
        }
    }
    if (!parser_expect(parser, LEXEME_END)) {
        return;
    }
    /* Mere stop words match nothing, but they do not restrict KNN. */
    if (root == NULL) {
        root = parser_create(parser, nearest != NULL ? QUERY_ALL : QUERY_NOTHING);
    }
    expand_words(parser, root);
    parser->query->root = &add_filters(parser, root)->node;
    name_distances(parser, nearest);
}

bool query_parse(const struct schema *schema, const struct query_options *options,
                 const struct query_host *host, struct query *out, struct search_error *error)
{
    *out = (struct query){.language = schema->language};
    if (options->language.size > 0 && !language_find(options->language, &out->language, error)) {
        return false;
    }
    out->is_chinese = out->language == LANGUAGE_CHINESE || schema_may_be_chinese(schema);
    struct search_work unlimited = {0};
    struct parser parser = {.schema = schema, .options = options, .error = error, .query = out};
    parser.host = host != NULL ? *host : parser.host;
    parser.host.work = parser.host.work != NULL ? parser.host.work : &unlimited;
    out->follows_redis_8 = parser.host.follows_redis_8;
    out->scorer = options->scorer.size > 0 ? options->scorer : query_default_scorer(&parser.host);
    parser_init(&parser);
    if (options->in_fields.count > 0) {
        parser.fields = 0;
        for (uint32_t i = 0; i < options->in_fields.count && parser_count_node(&parser); i++) {
            parser.fields |= mask_of(schema_find_field(schema, options->in_fields.items[i]));
        }
    }
    parse_query(&parser);
    parser_deinit(&parser);
    return !parser_has_failed(&parser);
}
