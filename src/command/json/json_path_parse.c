/* json_path_parse.c -- compiles the text of a path.
 *
 * It accepts what RedisJSON does, and also names with non-ASCII characters after a dot, JSON's
 * escapes in quoted strings, mixed unions, exponents, and "!" before a condition.
 */
#include "base/level.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/utf8.h"
#include "command/json/json_path.h"
#include "command/json/regex.h"

enum {
    NODES_MAX = 64 * 1024,
    NESTING_MAX = 64,
    NODE_STEPS = 8,
    NUMBER_STEPS = 50,
    /* Bounds both the time and the memory that the regular expressions of one path take. */
    STEPS_MAX = 2 * 1000 * 1000,
    END = -1,
};

struct parser {
    struct json_path *path;
    const uint8_t *at;
    const uint8_t *end;
    uint32_t nesting;
    bool has_descent;
    bool skips_lines; /* tabs and line breaks count as spaces */
};

/* Functions that return a node return 0 after this. */
static uint32_t fail(struct parser *parser, const char *problem)
{
    parser->path->problem = problem;
    parser->path->position = (size_t)(parser->at - parser->path->text.bytes);
    return 0;
}

/* Skips spaces, and returns the next byte or END. */
static int peek(struct parser *parser)
{
    while (parser->at < parser->end && *parser->at <= ' ' &&
           memchr(" \t\n\r", *parser->at, parser->skips_lines ? 4 : 1) != NULL) {
        parser->at++;
    }
    return parser->at < parser->end ? *parser->at : END;
}

static inline bool take(struct parser *parser, const char *token)
{
    const size_t size = strlen(token);
    if (peek(parser) != token[0] || (size_t)(parser->end - parser->at) < size ||
        memcmp(parser->at, token, size) != 0) {
        return false;
    }
    parser->at += size;
    return true;
}

static struct path_node *node_at(const struct parser *parser, uint32_t node)
{
    return &parser->path->nodes[node];
}

static uint32_t add(struct parser *parser, struct path_node node)
{
    struct json_path *path = parser->path;
    path->steps += NODE_STEPS;
    if (path->count == NODES_MAX || path->steps > STEPS_MAX) {
        return fail(parser, "the path has too many parts: split it");
    }
    if (path->count == JSON_PATH_INLINE_NODES) {
        path->nodes =
            memcpy(mem_alloc(sizeof(path->inline_nodes)), path->nodes, sizeof(path->inline_nodes));
    }
    path->nodes = mem_grow(path->nodes, path->count, &path->capacity, sizeof(node));
    path->nodes[path->count] = node;
    path->is_static = path->is_static && (node.kind == PATH_NAME || node.kind == PATH_INDEX);
    return path->count++;
}

/* ---- Strings and numbers ---- */

static bool is_digit(int byte)
{
    return byte >= '0' && byte <= '9';
}

static bool is_name_byte(uint8_t byte)
{
    return ((byte | 0x20) >= 'a' && (byte | 0x20) <= 'z') || is_digit(byte) || byte >= 0x80 ||
           (byte != 0 && strchr("_-`~+#%$^/:", byte) != NULL);
}

/* Reads \uXXXX; a number above 0xffff if it is not there. */
static uint32_t take_code_unit(struct parser *parser)
{
    static const char DIGITS[] = "0123456789abcdefABCDEF";
    if (parser->end - parser->at < 6 || memcmp(parser->at, "\\u", 2) != 0) {
        return UINT32_MAX;
    }
    uint32_t unit = 0;
    for (size_t i = 2; i < 6; i++) {
        const char *digit = memchr(DIGITS, parser->at[i], sizeof(DIGITS) - 1);
        if (digit == NULL) {
            return UINT32_MAX;
        }
        unit = unit << 4 | (uint32_t)(digit - DIGITS < 16 ? digit - DIGITS : digit - DIGITS - 6);
    }
    parser->at += 6;
    return unit;
}

/* Writes the character of an escape and returns its size, or 0 if the escape is invalid. In a
 * pattern, only quotes and backslashes are escaped, and other escapes are the pattern's own. */
static size_t take_escape(struct parser *parser, bool is_pattern, uint8_t *out)
{
    static const char LETTERS[] = "\\\"'/bfnrt";
    const char *letter = memchr(LETTERS, parser->at[1], is_pattern ? 3 : sizeof(LETTERS) - 1);
    if (letter != NULL || is_pattern) {
        *out = (uint8_t)(letter == NULL ? '\\' : "\\\"'/\b\f\n\r\t"[letter - LETTERS]);
        parser->at += letter == NULL ? 1 : 2;
        return 1;
    }
    const uint32_t high = take_code_unit(parser);
    if (high >> 10 == 0xd800 >> 10) {
        const uint32_t low = take_code_unit(parser);
        return low >> 10 != 0xdc00 >> 10
                   ? 0
                   : utf8_encode(0x10000 + ((high & 0x3ff) << 10 | (low & 0x3ff)), out);
    }
    return high > 0xffff || high >> 10 == 0xdc00 >> 10 ? 0 : utf8_encode(high, out);
}

static bool parse_string(struct parser *parser, enum path_kind kind, struct slice *out)
{
    const bool is_pattern = kind == PATH_PATTERN;
    const bool is_raw = kind == PATH_LITERAL && (parser->path->quirks & QUIRK_RAW_LITERALS) != 0;
    const uint8_t quote = *parser->at++;
    const uint8_t *close = parser->at;
    bool has_escapes = false;
    for (; close < parser->end && *close != quote; close++) {
        if (*close == '\\' && close + 1 < parser->end) {
            has_escapes = true;
            close++;
        }
    }
    if (close == parser->end) {
        parser->at = close;
        return fail(parser, "expected the closing quote");
    }
    *out = slice_of(parser->at, (size_t)(close - parser->at));
    if (has_escapes) {
        /* The copy has the same offset as the original, and is no longer. */
        struct json_path *path = parser->path;
        path->unescaped = path->unescaped != NULL ? path->unescaped : mem_alloc(path->text.size);
        uint8_t *copy = path->unescaped + (parser->at - path->text.bytes);
        for (*out = slice_of(copy, 0); parser->at < close;) {
            if (*parser->at != '\\' || (is_raw && parser->at[1] != '\\')) {
                copy[out->size++] = *parser->at++;
                continue;
            }
            const uint8_t escaped = parser->at[1];
            uint8_t *escapes = kind == PATH_LITERAL ? &path->literal_escapes : &path->other_escapes;
            *escapes |= escaped == quote || (escaped == '\\' && parser->nesting == 0)
                            ? PATH_ESCAPE_QUOTE
                        : escaped != '\\' && !is_pattern ? PATH_ESCAPE_JSON
                                                         : 0;
            const size_t size = take_escape(parser, is_pattern, copy + out->size);
            if (size == 0) {
                return fail(parser, "expected an escape of JSON: write \\\\ for a backslash");
            }
            out->size += size;
        }
    }
    parser->at = close + 1;
    return true;
}

/* Leaves out untouched if no integer comes next. One beyond the length of any array is cut. */
static bool take_index(struct parser *parser, int64_t *out)
{
    const bool is_negative = peek(parser) == '-';
    const uint8_t *digit = parser->at + is_negative;
    if (digit == parser->end || !is_digit(*digit)) {
        return false;
    }
    int64_t value = 0;
    for (; digit < parser->end && is_digit(*digit); digit++) {
        value = value > UINT32_MAX ? value : value * 10 + (*digit - '0');
    }
    parser->at = digit;
    *out = is_negative ? -value : value;
    return true;
}

static bool parse_number(struct parser *parser, struct path_scalar *out)
{
    struct slice text = slice_of(parser->at, 0);
    while (parser->at + text.size < parser->end &&
           memchr("0123456789+-.eE", text.bytes[text.size], 15) != NULL) {
        text.size++;
    }
    out->kind = number_parse_int64(text, &out->integer)  ? JSON_KIND_INTEGER
                : number_parse_uint64(text, &out->large) ? JSON_KIND_UNSIGNED
                                                         : JSON_KIND_DOUBLE;
    parser->path->steps += NUMBER_STEPS + text.size * NODE_STEPS;
    if (out->kind == JSON_KIND_DOUBLE && !number_parse_double(text, &out->real)) {
        return fail(parser, "expected '@', '$', a number, a quoted string, true, false or null");
    }
    parser->at += text.size;
    return true;
}

/* ---- Filters ---- */

static bool parse_segments(struct parser *parser, uint32_t last);
static uint32_t parse_junction(struct parser *parser, enum path_kind kind);

static uint32_t parse_pattern(struct parser *parser)
{
    const uint8_t *begin = parser->at;
    struct slice text;
    const uint32_t node = add(parser, (struct path_node){PATH_PATTERN, .pattern = NULL});
    if (node == 0 || !parse_string(parser, PATH_PATTERN, &text)) {
        return 0;
    }
    struct regex_outcome outcome;
    node_at(parser, node)->pattern = regex_compile(text, &outcome);
    parser->path->steps += outcome.steps + outcome.bytes / 8;
    if (outcome.error != NULL) {
        parser->at = begin;
        parser->path->detail = outcome.error;
        return fail(parser, "the regular expression cannot be used");
    }
    return node;
}

static uint32_t parse_operand(struct parser *parser, bool is_pattern)
{
    const int first = peek(parser);
    if (take(parser, "@") || take(parser, "$")) {
        const uint32_t node =
            add(parser, (struct path_node){.kind = first == '@' ? PATH_CURRENT : PATH_ROOT});
        return node != 0 && parse_segments(parser, node) ? node : 0;
    }
    struct path_scalar value = {.kind = JSON_KIND_NULL};
    if (first == '"' || first == '\'') {
        if (is_pattern) {
            return parse_pattern(parser);
        }
        value.kind = JSON_KIND_STRING;
        if (!parse_string(parser, PATH_LITERAL, &value.text)) {
            return 0;
        }
    } else if (take(parser, "true") || take(parser, "false")) {
        value = (struct path_scalar){JSON_KIND_BOOLEAN, .integer = first == 't'};
    } else if (!take(parser, "null") && !parse_number(parser, &value)) {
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
                     {">", PATH_GREATER},
                     {"=~", 0}};
    const uint32_t left = parse_operand(parser, false);
    if (left == 0) {
        return 0;
    }
    for (size_t i = 0; i < sizeof(OPERATORS) / sizeof(OPERATORS[0]); i++) {
        if (take(parser, OPERATORS[i].token)) {
            const uint32_t outcomes = OPERATORS[i].outcomes;
            const uint32_t right = parse_operand(parser, outcomes == 0);
            const struct path_node node = {outcomes == 0 ? PATH_MATCHES : PATH_COMPARE,
                                           .child = left, .outcomes = outcomes};
            node_at(parser, left)->sibling = right;
            return right == 0 ? 0 : add(parser, node);
        }
    }
    return add(parser, (struct path_node){PATH_EXISTS, .child = left});
}

static uint32_t parse_condition(struct parser *parser)
{
    if (++parser->nesting > NESTING_MAX) {
        return fail(parser, "filters and parentheses may nest 64 levels at most");
    }
    uint32_t node;
    if (take(parser, "!")) {
        node = parse_condition(parser);
        node = node == 0 ? 0 : add(parser, (struct path_node){PATH_NOT, .child = node});
    } else if (take(parser, "(")) {
        node = parse_junction(parser, PATH_OR);
        node = node == 0 || take(parser, ")") ? node : fail(parser, "expected an operator or ')'");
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
    const int first = peek(parser);
    struct path_node node = {.kind = PATH_NAME};
    if (first == '"' || first == '\'') {
        return parse_string(parser, PATH_NAME, &node.name) ? add(parser, node) : 0;
    }
    if (take(parser, "*")) {
        return add(parser, (struct path_node){.kind = PATH_ALL});
    }
    if (take(parser, "?")) {
        const uint32_t child = parse_junction(parser, PATH_OR);
        return child == 0 ? 0 : add(parser, (struct path_node){PATH_FILTER, .child = child});
    }
    int64_t start = 0;
    const bool has_start = take_index(parser, &start);
    if (!take(parser, ":")) {
        return has_start
                   ? add(parser, (struct path_node){PATH_INDEX, .index = start})
                   : fail(parser, "expected a quoted name, an index, a slice, '*' or a filter");
    }
    node = (struct path_node){PATH_SLICE, .slice = {start, UINT32_MAX, 1}};
    (void)take_index(parser, &node.slice.end);
    if (take(parser, ":")) {
        const uint8_t *step = parser->at;
        if (take_index(parser, &node.slice.step) && node.slice.step <= 0) {
            parser->at = step;
            return fail(parser, "expected a positive step");
        }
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

bool json_path_compile(struct json_path *path, struct slice text, uint32_t level)
{
    memset(path, 0, offsetof(struct json_path, inline_nodes));
    text = read_quirks(path, text, level);
    path->text = text = text.size == 0 ? SLICE_LITERAL("") : text;
    path->is_legacy = json_path_is_legacy(text);
    path->is_static = true;
    path->nodes = path->inline_nodes;
    path->nodes[0] = (struct path_node){.kind = PATH_ROOT};
    path->count = 1;
    path->capacity = JSON_PATH_INLINE_NODES;
    if (json_path_is_root(text)) {
        return true;
    }
    struct parser parser = {path, text.bytes + !path->is_legacy, .end = text.bytes + text.size,
                            .skips_lines = level >= LEVEL_EXACT_JSON};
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
