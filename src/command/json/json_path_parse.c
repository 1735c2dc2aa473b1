/* json_path_parse.c -- compiles the text of a path.
 *
 * It accepts what RedisJSON does, and also names with non-ASCII characters after a dot, JSON's
 * escapes in quoted strings, mixed unions, exponents, and "!" before a condition.
 */
#include "base/level.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/utf8.h"
#include "command/json/json_path_parser.h"
#include "command/json/regex.h"

enum {
    NODES_MAX = 64 * 1024,
    NESTING_MAX = 64,
    /* Bounds both the time and the memory that the regular expressions of one path take. */
    STEPS_MAX = 2 * 1000 * 1000,
};

#define ERROR_NESTING "filters and parentheses may nest 64 levels at most"

static struct path_node *node_at(const struct parser *parser, uint32_t node)
{
    return &parser->path->nodes[node];
}

static uint32_t add(struct parser *parser, struct path_node node)
{
    struct json_path *path = parser->path;
    path->steps += NODE_STEPS;
    if (path->count == NODES_MAX || path->steps > STEPS_MAX) {
        return fail(parser, "the path has too many parts: split it" JSON_LIMIT_IS "65536)");
    }
    if (path->count == JSON_PATH_INLINE_NODES) {
        path->nodes =
            memcpy(mem_alloc(sizeof(path->inline_nodes)), path->nodes, sizeof(path->inline_nodes));
    }
    path->nodes = mem_grow(path->nodes, path->count, &path->capacity, sizeof(node));
    node.is_relative = node.kind == PATH_CURRENT;
    for (uint32_t i = node.child; i != 0; i = path->nodes[i].sibling) {
        node.is_relative |= path->nodes[i].is_relative;
    }
    path->nodes[path->count] = node;
    path->is_static = path->is_static && (node.kind == PATH_NAME || node.kind == PATH_INDEX);
    return path->count++;
}

/* ---- Filters ---- */

static bool parse_segments(struct parser *parser, uint32_t last);
static uint32_t parse_junction(struct parser *parser, enum path_kind kind);

struct regex *json_path_compile_pattern(struct slice pattern, enum path_matcher matcher,
                                        struct regex_outcome *out)
{
    return matcher == PATH_BY_OPERATOR
               ? regex_compile(pattern, out)
               : regex_compile_interoperable(pattern, matcher == PATH_BY_MATCH, out);
}

/* RFC 9535 wants a function with an invalid pattern to be false. */
static uint32_t parse_pattern(struct parser *parser, enum path_matcher matcher)
{
    const bool is_operator = matcher == PATH_BY_OPERATOR;
    const uint8_t *begin = parser->at;
    struct slice text;
    const uint32_t node = add(parser, (struct path_node){PATH_PATTERN, .pattern = NULL});
    if (node == 0 ||
        !json_path_parse_string(parser, is_operator ? PATH_PATTERN : PATH_LITERAL, &text)) {
        return 0;
    }
    struct regex_outcome outcome;
    node_at(parser, node)->pattern = json_path_compile_pattern(text, matcher, &outcome);
    parser->path->steps += outcome.steps + outcome.bytes / 8;
    if (outcome.error != NULL && (is_operator || outcome.is_unsupported)) {
        parser->at = begin;
        parser->path->detail = outcome.error;
        return fail(parser, "the regular expression cannot be used");
    }
    return node;
}

static bool sees_quote(struct parser *parser)
{
    return peek(parser) == '"' || peek(parser) == '\'';
}

/* Takes the name of a function and its '('. */
static bool take_call(struct parser *parser, const char *call)
{
    return parser->is_full && take(parser, call);
}

static bool is_singular(const struct parser *parser, uint32_t query)
{
    for (uint32_t i = node_at(parser, query)->next; i != 0; i = node_at(parser, i)->next) {
        if (node_at(parser, i)->kind > PATH_INDEX || node_at(parser, i)->sibling != 0) {
            return false;
        }
    }
    return true;
}

static uint32_t parse_operand(struct parser *parser);

/* Parses an argument that is a path, or else one that is a single value. */
static uint32_t parse_argument(struct parser *parser, bool is_path)
{
    const int first = peek(parser);
    const uint8_t *begin = parser->at;
    if (is_path && first != '@' && first != '$') {
        return fail(parser, "expected a path that begins with '@' or '$'");
    }
    if (++parser->nesting > NESTING_MAX) {
        return fail(parser, ERROR_NESTING);
    }
    const uint32_t node = parse_operand(parser);
    parser->nesting--;
    if (node != 0 && !is_path && !is_singular(parser, node)) {
        parser->at = begin;
        return fail(parser, "expected one value: use only names and indexes, or put value() "
                            "around the path");
    }
    return node;
}

static uint32_t end_call(struct parser *parser, struct path_node node)
{
    return take(parser, ")") ? add(parser, node) : fail(parser, "expected ')'");
}

static uint32_t parse_function(struct parser *parser, enum path_kind kind)
{
    const uint32_t argument = parse_argument(parser, kind != PATH_LENGTH);
    return argument == 0 ? 0 : end_call(parser, (struct path_node){kind, .child = argument});
}

/* Parses the pattern, and completes a condition with it. */
static bool parse_match(struct parser *parser, struct path_node *node)
{
    const bool is_operator = node->matcher == PATH_BY_OPERATOR;
    const bool is_literal = sees_quote(parser);
    const uint32_t pattern = is_literal    ? parse_pattern(parser, node->matcher)
                             : is_operator ? parse_operand(parser)
                                           : parse_argument(parser, false);
    node_at(parser, node->child)->sibling = pattern;
    if (parser->is_full && !is_literal) {
        node->pattern_slot = parser->patterns++ % PATH_PATTERN_SLOTS;
    }
    return pattern != 0;
}

static uint32_t parse_match_function(struct parser *parser, enum path_matcher matcher)
{
    struct path_node node = {PATH_MATCHES, .child = parse_argument(parser, false),
                             .matcher = matcher};
    if (node.child != 0 && !take(parser, ",")) {
        return fail(parser, "expected ',' and a pattern");
    }
    return node.child != 0 && parse_match(parser, &node) ? end_call(parser, node) : 0;
}

static uint32_t parse_operand(struct parser *parser)
{
    const int first = peek(parser);
    if (take(parser, "@") || take(parser, "$")) {
        const uint32_t node =
            add(parser, (struct path_node){.kind = first == '@' ? PATH_CURRENT : PATH_ROOT});
        return node != 0 && parse_segments(parser, node) ? node : 0;
    }
    if (take_call(parser, "length(") || take_call(parser, "count(") ||
        take_call(parser, "value(")) {
        return parse_function(parser, first == 'l'   ? PATH_LENGTH
                                      : first == 'c' ? PATH_COUNT
                                                     : PATH_VALUE);
    }
    struct path_scalar value = {.kind = JSON_KIND_NULL};
    if (sees_quote(parser)) {
        value.kind = JSON_KIND_STRING;
        if (!json_path_parse_string(parser, PATH_LITERAL, &value.text)) {
            return 0;
        }
    } else if (take(parser, "true") || take(parser, "false")) {
        value = (struct path_scalar){JSON_KIND_BOOLEAN, .integer = first == 't'};
    } else if (!take(parser, "null") && !json_path_parse_number(parser, &value)) {
        return 0;
    }
    return add(parser, (struct path_node){PATH_LITERAL, .literal = value});
}

static uint32_t parse_comparison(struct parser *parser)
{
    static const struct {
        const char *token;
        uint32_t outcomes;
    } OPERATORS[] = {{"==", PATH_EQUAL},
                     {"!=", PATH_LESS | PATH_GREATER | PATH_UNORDERED},
                     {"<=", PATH_LESS | PATH_EQUAL},
                     {">=", PATH_GREATER | PATH_EQUAL},
                     {"<", PATH_LESS},
                     {">", PATH_GREATER}};
    const uint32_t left = parse_operand(parser);
    if (left == 0) {
        return 0;
    }
    if (take(parser, "=~")) {
        struct path_node node = {PATH_MATCHES, .child = left, .matcher = PATH_BY_OPERATOR};
        return parse_match(parser, &node) ? add(parser, node) : 0;
    }
    for (size_t i = 0; i < sizeof(OPERATORS) / sizeof(OPERATORS[0]); i++) {
        if (take(parser, OPERATORS[i].token)) {
            const uint32_t right = parse_operand(parser);
            const struct path_node node = {PATH_COMPARE, .child = left,
                                           .outcomes = OPERATORS[i].outcomes};
            node_at(parser, left)->sibling = right;
            return right == 0 ? 0 : add(parser, node);
        }
    }
    return node_at(parser, left)->kind >= PATH_LENGTH
               ? fail(parser, "expected a comparison, because the function returns a value")
               : add(parser, (struct path_node){PATH_EXISTS, .child = left});
}

static uint32_t parse_condition(struct parser *parser)
{
    if (++parser->nesting > NESTING_MAX) {
        return fail(parser, ERROR_NESTING);
    }
    uint32_t node;
    if (take(parser, "!")) {
        node = parse_condition(parser);
        node = node == 0 ? 0 : add(parser, (struct path_node){PATH_NOT, .child = node});
    } else if (take(parser, "(")) {
        node = parse_junction(parser, PATH_OR);
        node = node == 0 || take(parser, ")") ? node : fail(parser, "expected an operator or ')'");
    } else if (take_call(parser, "match(")) {
        node = parse_match_function(parser, PATH_BY_MATCH);
    } else if (take_call(parser, "search(")) {
        node = parse_match_function(parser, PATH_BY_SEARCH);
    } else {
        node = parse_comparison(parser);
    }
    parser->nesting--;
    return node;
}

/* Parses conditions with || between them, or with &&, which binds more tightly. */
static uint32_t parse_junction(struct parser *parser, enum path_kind kind)
{
    uint32_t first = 0;
    uint32_t last = 0;
    do {
        const uint32_t node =
            kind == PATH_OR ? parse_junction(parser, PATH_AND) : parse_condition(parser);
        if (node == 0) {
            return 0;
        }
        *(last == 0 ? &first : &node_at(parser, last)->sibling) = node;
        last = node;
    } while (take(parser, kind == PATH_OR ? "||" : "&&"));
    return first == last ? first : add(parser, (struct path_node){kind, .child = first});
}

/* ---- Segments ---- */

static uint32_t parse_selector(struct parser *parser)
{
    struct path_node node = {.kind = PATH_NAME};
    if (sees_quote(parser)) {
        return json_path_parse_string(parser, PATH_NAME, &node.name) ? add(parser, node) : 0;
    }
    if (take(parser, "*")) {
        return add(parser, (struct path_node){.kind = PATH_ALL});
    }
    if (take(parser, "?")) {
        const uint32_t child = parse_junction(parser, PATH_OR);
        return child == 0 ? 0 : add(parser, (struct path_node){PATH_FILTER, .child = child});
    }
    int64_t start = 0;
    const bool has_start = json_path_take_index(parser, &start);
    if (!take(parser, ":")) {
        return has_start
                   ? add(parser, (struct path_node){PATH_INDEX, .index = start})
                   : fail(parser, "expected a quoted name, an index, a slice, '*' or a filter");
    }
    node = (struct path_node){PATH_SLICE, .slice = {start, UINT32_MAX, 1}};
    const bool has_end = json_path_take_index(parser, &node.slice.end);
    if (take(parser, ":")) {
        const uint8_t *step = parser->at;
        if (json_path_take_index(parser, &node.slice.step) && node.slice.step <= 0 &&
            !parser->is_full) {
            parser->at = step;
            return fail(parser, "expected a positive step");
        }
    }
    if (node.slice.step < 0) {
        node.slice.start = has_start ? start : -1;
        node.slice.end = has_end ? node.slice.end : -(int64_t)UINT32_MAX;
    }
    return add(parser, node);
}

/* Parses what follows '['. */
static uint32_t parse_brackets(struct parser *parser)
{
    const uint32_t first = parse_selector(parser);
    uint32_t last = first;
    while (last != 0 && take(parser, ",")) {
        const uint32_t node = parse_selector(parser);
        parser->path->is_static = false;
        parser->path->may_repeat |= parser->nesting == 0;
        node_at(parser, last)->sibling = node;
        last = node;
    }
    return last == 0 ? 0 : take(parser, "]") ? first : fail(parser, "expected ',' or ']'");
}

static bool is_name_byte(uint8_t byte)
{
    return ((byte | 0x20) >= 'a' && (byte | 0x20) <= 'z') || is_digit(byte) || byte >= 0x80 ||
           (byte != 0 && strchr("_-`~+#%$^/:", byte) != NULL);
}

static uint32_t parse_after_dot(struct parser *parser)
{
    if (take(parser, "[")) {
        return parse_brackets(parser);
    }
    if (take(parser, "*")) {
        return add(parser, (struct path_node){.kind = PATH_ALL});
    }
    const uint8_t *begin = parser->at;
    while (parser->at < parser->end && is_name_byte(*parser->at)) {
        parser->at++;
    }
    const struct slice name = slice_of(begin, (size_t)(parser->at - begin));
    return name.size == 0 ? fail(parser, "expected a name, '*' or '['")
                          : add(parser, (struct path_node){PATH_NAME, .name = name});
}

/* Makes a node the segment after *last. */
static bool chain(struct parser *parser, uint32_t *last, uint32_t node)
{
    node_at(parser, *last)->next = node;
    *last = node;
    return node != 0;
}

static bool parse_segments(struct parser *parser, uint32_t last)
{
    for (bool is_valid = true; is_valid;) {
        if (take(parser, "[")) {
            is_valid = chain(parser, &last, parse_brackets(parser));
        } else if (take(parser, "..")) {
            parser->path->may_repeat |= parser->nesting == 0 && parser->has_descent;
            parser->has_descent |= parser->nesting == 0;
            is_valid =
                chain(parser, &last, add(parser, (struct path_node){.kind = PATH_DESCEND})) &&
                chain(parser, &last, parse_after_dot(parser));
        } else if (take(parser, ".")) {
            is_valid = chain(parser, &last, parse_after_dot(parser));
        } else {
            return true;
        }
    }
    return false;
}

/* Removes a number of quirks from the end of a text, and the separator before it. */
static bool cut_quirks(struct slice *text, struct slice separator, uint16_t *out)
{
    size_t size = text->size;
    while (size > 0 && is_digit(text->bytes[size - 1])) {
        size--;
    }
    uint64_t number = 0;
    if (size < separator.size ||
        !slice_equals(slice_of(text->bytes + size - separator.size, separator.size), separator) ||
        !number_parse_uint64(slice_of(text->bytes + size, text->size - size), &number) ||
        number > QUIRKS_ALL) {
        return false;
    }
    text->size = size - separator.size;
    *out = (uint16_t)number;
    return true;
}

/* Returns the text without JSON_PATH_REPLAY and its numbers. */
static struct slice read_quirks(struct json_path *path, struct slice text, uint32_t level)
{
    struct slice rest = text;
    uint16_t doubts = 0;
    path->quirks = level < LEVEL_EXACT_JSON ? QUIRKS_OF_LEVEL_5 : 0;
    path->is_replayed = level >= LEVEL_EXACT_JSON &&
                        cut_quirks(&rest, SLICE_LITERAL(","), &doubts) &&
                        cut_quirks(&rest, SLICE_LITERAL(JSON_PATH_REPLAY), &path->quirks);
    path->doubts = path->is_replayed ? doubts : 0;
    return path->is_replayed ? rest : text;
}

bool json_path_is_legacy(struct slice text, uint32_t level)
{
    if (text.size == 0 || text.bytes[0] != '$') {
        return true;
    }
    size_t at = 1;
    bool has_only_spaces = true;
    for (; at < text.size && text.bytes[at] <= ' ' && memchr(" \t\n\r", text.bytes[at], 4) != NULL;
         at++) {
        has_only_spaces = has_only_spaces && text.bytes[at] == ' ';
    }
    return (at > 1 && (has_only_spaces || level < LEVEL_FULL_JSON_PATHS)) ||
           (at < text.size && text.bytes[at] != '.' && text.bytes[at] != '[');
}

bool json_path_compile(struct json_path *path, struct slice text, uint32_t level)
{
    memset(path, 0, offsetof(struct json_path, inline_nodes));
    text = read_quirks(path, text, level);
    path->text = text = text.size == 0 ? SLICE_LITERAL("") : text;
    path->is_legacy = json_path_is_legacy(text, level);
    path->is_static = true;
    path->nodes = path->inline_nodes;
    path->nodes[0] = (struct path_node){.kind = PATH_ROOT};
    path->count = 1;
    path->capacity = JSON_PATH_INLINE_NODES;
    if (json_path_is_root(text)) {
        return true;
    }
    struct parser parser = {path, text.bytes + !path->is_legacy, .end = text.bytes + text.size,
                            .skips_lines = level >= LEVEL_EXACT_JSON,
                            .is_full = level >= LEVEL_FULL_JSON_PATHS && !path->is_replayed};
    if (!utf8_is_valid(text)) {
        for (struct slice rest = text; utf8_take(&rest) != 0xfffd;) {
            parser.at = rest.bytes;
        }
        return fail(&parser, "expected UTF-8");
    }
    uint32_t last = 0;
    if (path->is_legacy && peek(&parser) != '.' &&
        !chain(&parser, &last, parse_after_dot(&parser))) {
        return false;
    }
    return parse_segments(&parser, last) &&
           (peek(&parser) == END ||
            fail(&parser, "expected '.' or '[': write a name with other characters as [\"name\"]"));
}

void json_path_deinit(struct json_path *path)
{
    for (uint32_t i = 1; i < path->count; i++) {
        if (path->nodes[i].kind == PATH_PATTERN) {
            regex_free(path->nodes[i].pattern);
        }
    }
    if (path->nodes != path->inline_nodes) {
        mem_free(path->nodes);
    }
    mem_free(path->unescaped);
}
