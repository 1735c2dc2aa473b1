/* expression_parse.c -- compiles the text of an expression by precedence climbing. */
#include "search/aggregate/expression.h"

#include <math.h>

#include "base/ascii.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "search/aggregate/expression_code.h"

enum precedence {
    PRECEDENCE_OR,
    PRECEDENCE_AND,
    PRECEDENCE_COMPARE,
    PRECEDENCE_SUM,
    PRECEDENCE_PRODUCT,
    PRECEDENCE_POWER,
};

/* An operator comes before those that are its prefixes. */
static const struct binary_operator {
    const char *text;
    enum precedence precedence;
    enum operation operation;
    uint32_t operand;
} operators[] = {
    {"||", PRECEDENCE_OR, OPERATION_OR, 1},
    {"&&", PRECEDENCE_AND, OPERATION_AND, 0},
    {"==", PRECEDENCE_COMPARE, OPERATION_COMPARE, OUTCOME_EQUAL},
    {"!=", PRECEDENCE_COMPARE, OPERATION_COMPARE,
     OUTCOME_LESS | OUTCOME_GREATER | OUTCOME_UNORDERED},
    {"<=", PRECEDENCE_COMPARE, OPERATION_COMPARE, OUTCOME_LESS | OUTCOME_EQUAL},
    {">=", PRECEDENCE_COMPARE, OPERATION_COMPARE, OUTCOME_GREATER | OUTCOME_EQUAL},
    {"<", PRECEDENCE_COMPARE, OPERATION_COMPARE, OUTCOME_LESS},
    {">", PRECEDENCE_COMPARE, OPERATION_COMPARE, OUTCOME_GREATER},
    {"+", PRECEDENCE_SUM, OPERATION_ARITHMETIC, '+'},
    {"-", PRECEDENCE_SUM, OPERATION_ARITHMETIC, '-'},
    {"*", PRECEDENCE_PRODUCT, OPERATION_ARITHMETIC, '*'},
    {"/", PRECEDENCE_PRODUCT, OPERATION_ARITHMETIC, '/'},
    {"%", PRECEDENCE_PRODUCT, OPERATION_ARITHMETIC, '%'},
    {"^", PRECEDENCE_POWER, OPERATION_ARITHMETIC, '^'},
};

struct parser {
    struct expression *expression;
    struct slice source;
    char *at; /* in expression->text, which ends with a NUL */
    char *end;
    uint32_t depth;
    uint32_t pushes; /* no evaluation has more values on its stack */
    struct search_error *error;
};

static bool parse_binary(struct parser *parser, enum precedence lowest);

static bool is_word(char c)
{
    return ascii_is_digit(c) || c == '_' || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
           (uint8_t)c >= 0x80;
}

static bool is_escape(const char *at)
{
    return at[0] == '\\' &&
           (ascii_is_space(at[1]) || at[1] == '_' || (at[1] > ' ' && !is_word(at[1])));
}

static bool fail_at(const struct parser *parser, const char *at, const char *expected)
{
    const size_t offset = (size_t)(at - parser->expression->text);
    const size_t size = min_u64(parser->source.size - offset, 32);
    const struct slice near = slice_of(size == 0 ? NULL : parser->source.bytes + offset, size);
    return search_fail(parser->error, "Syntax error at offset %zu near '%.*s': expected %s", offset,
                       SEARCH_SHOWN(near), expected);
}

static void skip_spaces(struct parser *parser)
{
    while (ascii_is_space(*parser->at)) {
        parser->at++;
    }
}

static bool take(struct parser *parser, char c)
{
    skip_spaces(parser);
    const bool is_next = *parser->at == c;
    parser->at += is_next;
    return is_next;
}

static struct instruction *emit(struct parser *parser, enum operation operation, uint32_t operand)
{
    struct expression *expression = parser->expression;
    expression->code = mem_grow(expression->code, expression->code_count,
                                &expression->code_capacity, sizeof(*expression->code));
    struct instruction *instruction = &expression->code[expression->code_count++];
    *instruction = (struct instruction){.operation = operation, .operand = operand};
    parser->pushes += operation <= OPERATION_CALL;
    return instruction;
}

static bool emit_constant(struct parser *parser, struct datum constant)
{
    emit(parser, OPERATION_CONSTANT, 0)->constant = constant;
    return true;
}

static bool parse_number(struct parser *parser)
{
    const char *start = parser->at++;
    while (ascii_is_digit(*parser->at) || *parser->at == '.') {
        parser->at++;
    }
    if (*parser->at == 'e' || *parser->at == 'E') {
        parser->at += parser->at[1] == '-' || parser->at[1] == '+' ? 2 : 1;
        while (ascii_is_digit(*parser->at)) {
            parser->at++;
        }
    }
    double number;
    return number_parse_double(slice_of(start, (size_t)(parser->at - start)), &number)
               ? emit_constant(parser, datum_of_number(number))
               : fail_at(parser, start, "a number");
}

/* Takes the text before a quote, or a name if the quote is NUL. */
static struct slice take_unescaped(struct parser *parser, char quote)
{
    char *start = parser->at;
    size_t size = 0;
    while (parser->at < parser->end &&
           (quote != '\0' ? *parser->at != quote : is_word(*parser->at) || is_escape(parser->at))) {
        parser->at += is_escape(parser->at);
        start[size++] = *parser->at++;
    }
    return slice_of(start, size);
}

static bool parse_property(struct parser *parser)
{
    struct expression *expression = parser->expression;
    const struct slice name = take_unescaped(parser, '\0');
    if (name.size == 0) {
        return fail_at(parser, parser->at, "the name of a property");
    }
    uint32_t i = 0;
    while (i < expression->properties_count && !slice_equals(expression->properties[i], name)) {
        i++;
    }
    if (i == EXPRESSION_PROPERTIES_MAX) {
        return search_fail(parser->error, "ERR an expression may name at most %d properties",
                           EXPRESSION_PROPERTIES_MAX);
    }
    if (i == expression->properties_count) {
        expression->properties =
            mem_grow(expression->properties, i, &expression->properties_capacity, sizeof(name));
        expression->properties[expression->properties_count++] = name;
    }
    emit(parser, OPERATION_PROPERTY, i);
    return true;
}

static bool parse_call(struct parser *parser, struct slice name)
{
    const struct function *function = function_find(name);
    if (function == NULL) {
        return slice_is_word(name, "matched_terms")
                   ? search_refuse(parser->error, "matched_terms()")
                   : search_fail(parser->error, "Unknown function name '%.*s'", SEARCH_SHOWN(name));
    }
    uint32_t count = 0;
    for (; !take(parser, ')'); count++) {
        if (count > 0 && !take(parser, ',')) {
            return fail_at(parser, parser->at, "a comma or a closing parenthesis");
        }
        if (!parse_binary(parser, PRECEDENCE_OR)) {
            return false;
        }
    }
    if (count < function->arguments_min || count > function->arguments_max) {
        return search_fail(parser->error, "Invalid arguments for function '%s': it has too %s",
                           function->name, count < function->arguments_min ? "few" : "many");
    }
    struct instruction *last = &parser->expression->code[parser->expression->code_count - 1];
    if (slice_is_word(name, "exists") && last->operation == OPERATION_PROPERTY) {
        last->operation = OPERATION_OPTIONAL_PROPERTY;
    }
    emit(parser, OPERATION_CALL, count)->function = function;
    return true;
}

static bool parse_word(struct parser *parser)
{
    const char *start = parser->at;
    while (is_word(*parser->at)) {
        parser->at++;
    }
    const struct slice word = slice_of(start, (size_t)(parser->at - start));
    if (slice_is_word(word, "inf")) {
        return emit_constant(parser, datum_of_number(INFINITY));
    }
    if (slice_is_word(word, "null")) {
        return emit_constant(parser, (struct datum){.kind = DATUM_NULL});
    }
    return word.size > 0 && take(parser, '(')
               ? parse_call(parser, word)
               : fail_at(parser, start, "a number, a string, a property with @, or a function");
}

static bool parse_operand(struct parser *parser)
{
    skip_spaces(parser);
    const char first = *parser->at;
    const bool has_sign = first == '-' || first == '+';
    if (ascii_is_digit(parser->at[has_sign]) || parser->at[has_sign] == '.') {
        return parse_number(parser);
    }
    if (has_sign) {
        parser->at++;
        emit_constant(parser, datum_of_number(0));
        const bool is_good = parse_binary(parser, PRECEDENCE_POWER);
        emit(parser, OPERATION_ARITHMETIC, (uint32_t)first);
        return is_good;
    }
    if (take(parser, '!')) {
        const bool is_good = parse_binary(parser, PRECEDENCE_COMPARE);
        emit(parser, OPERATION_NOT, 0);
        return is_good;
    }
    if (take(parser, '(')) {
        return parse_binary(parser, PRECEDENCE_OR) &&
               (take(parser, ')') || fail_at(parser, parser->at, "a closing parenthesis"));
    }
    if (take(parser, '"') || take(parser, '\'')) {
        emit_constant(parser, datum_of_text(take_unescaped(parser, first)));
        return take(parser, first) || fail_at(parser, parser->at, "a closing quote");
    }
    return take(parser, '@') ? parse_property(parser) : parse_word(parser);
}

static const struct binary_operator *take_operator(struct parser *parser, enum precedence lowest)
{
    skip_spaces(parser);
    for (size_t i = 0; i < sizeof(operators) / sizeof(operators[0]); i++) {
        const char *text = operators[i].text;
        if (operators[i].precedence >= lowest && parser->at[0] == text[0] &&
            (text[1] == '\0' || parser->at[1] == text[1])) {
            parser->at += strlen(text);
            return &operators[i];
        }
    }
    return NULL;
}

static bool parse_binary(struct parser *parser, enum precedence lowest)
{
    if (parser->depth++ == EXPRESSION_DEPTH_MAX) {
        return search_fail(parser->error, "ERR an expression may nest at most %d deep",
                           EXPRESSION_DEPTH_MAX);
    }
    if (!parse_operand(parser)) {
        return false;
    }
    struct expression *expression = parser->expression;
    for (const struct binary_operator *next; (next = take_operator(parser, lowest)) != NULL;) {
        const bool is_logical = next->precedence <= PRECEDENCE_AND;
        const uint32_t jump = expression->code_count;
        if (is_logical) {
            emit(parser, next->operation, 0);
        }
        /* Only powers associate to the right. */
        if (!parse_binary(parser, min_u32(next->precedence + 1, PRECEDENCE_POWER))) {
            return false;
        }
        emit(parser, is_logical ? OPERATION_TRUTH : next->operation, next->operand);
        if (is_logical) {
            expression->code[jump].operand = expression->code_count;
        }
    }
    parser->depth--;
    return true;
}

struct expression *expression_parse(struct slice text, struct search_error *error)
{
    if (text.size > EXPRESSION_TEXT_BYTES_MAX) {
        search_fail(error, "ERR an expression may have at most %d bytes",
                    EXPRESSION_TEXT_BYTES_MAX);
        return NULL;
    }
    struct expression *expression = mem_alloc_zeroed(1, sizeof(*expression));
    expression->text = mem_copy_bytes(text.bytes, text.size);
    struct parser parser = {.expression = expression,
                            .source = text,
                            .at = expression->text,
                            .end = expression->text + text.size,
                            .error = error};
    if (!parse_binary(&parser, PRECEDENCE_OR) ||
        (parser.at != parser.end && !fail_at(&parser, parser.at, "an operator"))) {
        expression_destroy(expression);
        return NULL;
    }
    expression->stack = mem_alloc(parser.pushes * sizeof(*expression->stack));
    return expression;
}
