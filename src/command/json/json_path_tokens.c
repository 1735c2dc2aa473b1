/* json_path_tokens.c -- the strings and numbers of a path: see json_path_parser.h. */
#include "base/mem.h"
#include "base/number.h"
#include "base/utf8.h"
#include "command/json/json_path_parser.h"

enum { NUMBER_STEPS = 50 };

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

bool json_path_parse_string(struct parser *parser, enum path_kind kind, struct slice *out)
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

bool json_path_take_index(struct parser *parser, int64_t *out)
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

bool json_path_parse_number(struct parser *parser, struct path_scalar *out)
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
        return fail(parser,
                    parser->is_full
                        ? "expected '@', '$', a number, a quoted string, true, false, null, "
                          "length(), count() or value()"
                        : "expected '@', '$', a number, a quoted string, true, false or null");
    }
    parser->at += text.size;
    return true;
}
