/* json_parse.c -- see json_parse.h.
 *
 * The output is reserved for the worst case, so no write needs a check, and short texts are copied
 * in pieces of a fixed size. The functions pass their two positions by value, in registers.
 */
#include "kv/json/json_parse.h"

#include <math.h>
#ifdef __SSE2__
#include <emmintrin.h>
#endif

#include "base/decimal.h"
#include "base/min_max.h"
#include "base/pause.h"
#include "base/utf8.h"
#include "kv/json/json_layout.h"
#include "kv/json/json_pack.h"
#include "kv/json/json_repeats.h"

#define ALWAYS_INLINE __attribute__((always_inline)) static inline

enum {
    PIECE_BYTES = 16,
    NUMBER_COPY_BYTES = 24,
    NAMES_MAX = 64, /* of an object, that are compared as they arrive */
    /* For the heads of open arrays, and for pieces that end after the output. */
    SPARE_BYTES = JSON_HEAD_BYTES * (JSON_DEPTH_MAX + 1) + 64,
};

const char json_too_deep[] = "recursion limit exceeded";
static const char too_large[] = "value is larger than 512 MB";
static const char end_in_value[] = "EOF while parsing a value";
static const char end_in_string[] = "EOF while parsing a string";
static const char end_in_object[] = "EOF while parsing an object";
static const char bad_number[] = "invalid number";

struct parser {
    const uint8_t *end;
    uint32_t depth_max;
    bool may_have_repeats;
    const char *problem;
    const uint8_t *problem_end; /* of the text that was read */
};

struct cursor {
    const uint8_t *at; /* NULL after a failure */
    uint8_t *out;
};

__attribute__((cold)) static struct cursor fail(struct parser *parser, const uint8_t *read_end,
                                                const char *problem)
{
    parser->problem = problem;
    parser->problem_end = read_end;
    return (struct cursor){NULL, NULL};
}

/* Fails because of the byte at a position, or because the text ends there. */
__attribute__((cold)) static struct cursor reject(struct parser *parser, const uint8_t *at,
                                                  const char *problem, const char *at_end)
{
    return at == parser->end ? fail(parser, at, at_end) : fail(parser, at + 1, problem);
}

/* The byte at a position, or 0 at the end. */
ALWAYS_INLINE uint8_t peek(const struct parser *parser, const uint8_t *at)
{
    return at < parser->end ? *at : 0;
}

/* Skips white space, and returns the next byte as peek does. */
ALWAYS_INLINE uint8_t next_token(const struct parser *parser, struct cursor *cursor)
{
    uint8_t byte = peek(parser, cursor->at);
    while (__builtin_expect(byte <= ' ', 0) &&
           (byte == ' ' || byte == '\n' || byte == '\t' || byte == '\r')) {
        byte = peek(parser, ++cursor->at);
    }
    return byte;
}

/* ---- Strings ---- */

/* Copies bytes up to the first quote, backslash or control character, or with only_ascii, up to the
 * first byte above 0x7f too. It stops after PAUSE_EVERY_BYTES. */
ALWAYS_INLINE struct cursor copy_plain(const struct parser *parser, struct cursor cursor,
                                       bool only_ascii)
{
    const uint8_t *end = cursor.at + min_u64((size_t)(parser->end - cursor.at), PAUSE_EVERY_BYTES);
#ifdef __SSE2__
    for (; end - cursor.at >= PIECE_BYTES; cursor.at += PIECE_BYTES, cursor.out += PIECE_BYTES) {
        const __m128i piece = _mm_loadu_si128((const void *)cursor.at);
        _mm_storeu_si128((void *)cursor.out, piece);
        const __m128i low = only_ascii
                                ? _mm_cmplt_epi8(piece, _mm_set1_epi8(' '))
                                : _mm_cmpeq_epi8(_mm_min_epu8(piece, _mm_set1_epi8(0x1f)), piece);
        const __m128i marks = _mm_or_si128(_mm_cmpeq_epi8(piece, _mm_set1_epi8('"')),
                                           _mm_cmpeq_epi8(piece, _mm_set1_epi8('\\')));
        const unsigned stops = (unsigned)_mm_movemask_epi8(_mm_or_si128(low, marks));
        if (stops != 0) {
            const unsigned size = (unsigned)__builtin_ctz(stops);
            return (struct cursor){cursor.at + size, cursor.out + size};
        }
    }
#else
    const size_t size = utf8_plain_json_bytes(slice_of(cursor.at, (size_t)(end - cursor.at)));
    memcpy(cursor.out, cursor.at, size);
    cursor = (struct cursor){cursor.at + size, cursor.out + size};
#endif
    for (uint8_t byte; cursor.at < end && (byte = *cursor.at) >= ' ' && byte != '"' &&
                       byte != '\\' && (byte < 0x80 || !only_ascii);
         cursor.at++) {
        *cursor.out++ = byte;
    }
    return cursor;
}

/* Reads four hexadecimal digits. */
static const uint8_t *read_unit(struct parser *parser, const uint8_t *at, uint32_t *unit)
{
    if (parser->end - at < 4) {
        return fail(parser, parser->end, end_in_string).at;
    }
    *unit = 0;
    for (int i = 0; i < 4; i++) {
        const uint32_t digit = (uint32_t)at[i] - '0';
        const uint32_t letter = (at[i] | 0x20u) - 'a';
        if (digit > 9 && letter > 5) {
            return fail(parser, at + 4, "invalid escape").at;
        }
        *unit = *unit << 4 | (digit > 9 ? letter + 10 : digit);
    }
    return at + 4;
}

/* Reads the character of an escape, from after its backslash. */
static const uint8_t *read_escape(struct parser *parser, const uint8_t *at, uint32_t *code)
{
    static const char lone[] = "lone leading surrogate in hex escape";
    static const uint8_t meanings[128] = {['"'] = '"',  ['\\'] = '\\', ['/'] = '/',  ['b'] = '\b',
                                          ['f'] = '\f', ['n'] = '\n',  ['r'] = '\r', ['t'] = '\t'};
    const uint8_t letter = peek(parser, at);
    if (letter != 'u') {
        *code = letter < sizeof(meanings) ? meanings[letter] : 0;
        return *code != 0 ? at + 1 : reject(parser, at, "invalid escape", end_in_string).at;
    }
    at = read_unit(parser, at + 1, code);
    if (at == NULL || *code < 0xd800 || *code > 0xdfff) {
        return at;
    }
    if (*code >= 0xdc00) {
        return fail(parser, at, lone).at;
    }
    for (const char *expected = "\\u"; *expected != '\0'; expected++, at++) {
        if (peek(parser, at) != (uint8_t)*expected) {
            return reject(parser, at, "unexpected end of hex escape", end_in_string).at;
        }
    }
    uint32_t second = 0;
    at = read_unit(parser, at, &second);
    *code = 0x10000 + ((*code - 0xd800) << 10) + (second - 0xdc00);
    return at == NULL || (second >= 0xdc00 && second <= 0xdfff) ? at : fail(parser, at, lone).at;
}

/* As utf8_is_valid, with pauses. */
static bool is_utf8(struct slice text)
{
    for (size_t size; text.size > PAUSE_EVERY_BYTES; text = json_after(text, size)) {
        for (size = PAUSE_EVERY_BYTES;
             size > PAUSE_EVERY_BYTES - 3 && text.bytes[size] >> 6 == 2;) {
            size--;
        }
        if (!utf8_is_valid(slice_of(text.bytes, size))) {
            return false;
        }
        pause_after(size);
    }
    return utf8_is_valid(text);
}

/* Continues a string that is long, or has escapes or more than ASCII. */
static struct cursor finish_string(struct parser *parser, struct cursor cursor, uint8_t *tag)
{
    const uint8_t *unchecked = cursor.out;
    bool is_plain = true;
    for (uint8_t byte; (byte = peek(parser, cursor.at)) >= ' ' && byte != '"';) {
        if (byte != '\\') {
            const uint8_t *begin = cursor.at;
            cursor = copy_plain(parser, cursor, false);
            pause_after((size_t)(cursor.at - begin));
            continue;
        }
        pause_after(PAUSE_NUMBER_BYTES);
        uint32_t code = 0;
        if ((cursor.at = read_escape(parser, cursor.at + 1, &code)) == NULL) {
            return cursor;
        }
        is_plain = is_plain && code >= ' ' && code != '"' && code != '\\';
        cursor.out += utf8_encode(code, cursor.out);
    }
    if (peek(parser, cursor.at) != '"') {
        return reject(parser, cursor.at,
                      "control character (\\u0000-\\u001F) found while parsing a string",
                      end_in_string);
    }
    cursor.at++;
    if (!is_utf8(slice_of(unchecked, (size_t)(cursor.out - unchecked)))) {
        return fail(parser, cursor.at, "invalid unicode code point");
    }
    const size_t size = (size_t)(cursor.out - tag - 1);
    if (is_plain && size < JSON_TAG_INTEGER) {
        *tag = (uint8_t)size;
        return cursor;
    }
    pause_move(tag + JSON_LONG_HEAD_BYTES, slice_of(tag + 1, size));
    *tag = is_plain ? JSON_TAG_PLAIN : JSON_TAG_ESCAPED;
    bytes_set_u32(tag + 1, (uint32_t)size);
    return (struct cursor){cursor.at, tag + JSON_LONG_HEAD_BYTES + size};
}

ALWAYS_INLINE struct cursor parse_string(struct parser *parser, struct cursor cursor)
{
    uint8_t *tag = cursor.out;
    cursor = copy_plain(parser, (struct cursor){cursor.at + 1, tag + 1}, true);
    const size_t size = (size_t)(cursor.out - tag - 1);
    if (__builtin_expect(peek(parser, cursor.at) != '"' || size >= JSON_TAG_INTEGER, 0)) {
        return finish_string(parser, cursor, tag);
    }
    *tag = (uint8_t)size;
    cursor.at++;
    return cursor;
}

/* ---- Numbers ---- */

ALWAYS_INLINE bool is_digit(uint8_t byte)
{
    return byte >= '0' && byte <= '9';
}

/* The digits at a position. It looks at eight bytes at a time, which saves mispredicted branches.
 */
ALWAYS_INLINE struct slice find_digits(const struct parser *parser, const uint8_t *first)
{
    const uint64_t ones = 0x0101010101010101;
    const uint8_t *at = first;
    for (; parser->end - at >= 8; at += 8) {
        const uint64_t values = bytes_read_u64(at) ^ ones * '0';
        const uint64_t others = (values | (values + ones * (0x80 - 10))) & ones * 0x80;
        if (others != 0) {
            return slice_of(first, (size_t)(at - first) + (unsigned)__builtin_ctzll(others) / 8);
        }
    }
    while (is_digit(peek(parser, at))) {
        at++;
    }
    return slice_of(first, (size_t)(at - first));
}

/* Appends digits to a number, modulo 2^64. */
static uint64_t add_digits(uint64_t number, struct slice digits)
{
    size_t i = 0;
    for (; i + 8 <= digits.size; i += 8) {
        uint64_t parts = bytes_read_u64(digits.bytes + i) & 0x0f0f0f0f0f0f0f0f;
        parts = (parts * 10 + (parts >> 8)) & 0x00ff00ff00ff00ff;
        parts = (parts * 100 + (parts >> 16)) & 0x0000ffff0000ffff;
        number = number * 100000000 + (uint32_t)(parts * 10000 + (parts >> 32));
    }
    for (; i < digits.size; i++) {
        number = number * 10 + digits.bytes[i] % 16u;
    }
    return number;
}

/* Keeps the text of a number up to end, and continues at next. */
ALWAYS_INLINE struct cursor keep_text(const struct parser *parser, struct cursor cursor,
                                      uint8_t tag, const uint8_t *end, const uint8_t *next)
{
    const size_t size = (size_t)(end - cursor.at);
    if (parser->end - cursor.at >= NUMBER_COPY_BYTES) {
        memcpy(cursor.out + 1, cursor.at, NUMBER_COPY_BYTES);
    } else {
        memcpy(cursor.out + 1, cursor.at, size);
    }
    *cursor.out = (uint8_t)(tag + size);
    return (struct cursor){next, cursor.out + 1 + size};
}

/* Reads what follows an 'e'. */
static const uint8_t *read_exponent(struct parser *parser, const uint8_t *at, int64_t *exponent)
{
    const bool is_negative = peek(parser, at) == '-';
    at += is_negative || peek(parser, at) == '+';
    if (!is_digit(peek(parser, at))) {
        return reject(parser, at, bad_number, end_in_value).at;
    }
    uint64_t value = 0;
    for (; is_digit(peek(parser, at)); at++) {
        value = min_u64(value * 10 + *at % 16u, (uint64_t)1 << 40);
    }
    *exponent = is_negative ? -(int64_t)value : (int64_t)value;
    return at;
}

/* Continues a number whose text may differ from what is printed for it. */
static struct cursor convert_number(struct parser *parser, struct cursor cursor, struct slice whole,
                                    size_t fraction_size)
{
    struct decimal decimal = {.whole = whole};
    const uint8_t *at = whole.bytes + whole.size;
    if (fraction_size > 0) {
        decimal.fraction = slice_of(at + 1, fraction_size);
        at += 1 + fraction_size;
    }
    if ((peek(parser, at) | 0x20) == 'e') {
        if ((at = read_exponent(parser, at + 1, &decimal.exponent)) == NULL) {
            return (struct cursor){NULL, NULL};
        }
    } else if (fraction_size == 0) {
        const struct slice text = slice_of(cursor.at, (size_t)(at - cursor.at));
        if (number_parse_int64(text, &(int64_t){0}) || number_parse_uint64(text, &(uint64_t){0})) {
            return keep_text(parser, cursor, JSON_TAG_INTEGER, at, at);
        }
    }
    decimal.digits = add_digits(add_digits(0, whole), decimal.fraction);
    const double value = decimal_to_double(&decimal);
    if (isinf(value)) {
        return fail(parser, at, "number out of range");
    }
    json_set_double(cursor.out, *cursor.at == '-' ? -value : value);
    return (struct cursor){at, cursor.out + 1 + sizeof(value)};
}

ALWAYS_INLINE struct cursor parse_number(struct parser *parser, struct cursor cursor)
{
    const bool is_negative = *cursor.at == '-';
    const struct slice whole = find_digits(parser, cursor.at + is_negative);
    if (whole.size == 0 || ((whole.bytes[0] == '0') & (whole.size > 1))) {
        return reject(parser, whole.bytes + (whole.size > 0), bad_number, end_in_value);
    }
    const uint8_t *point = whole.bytes + whole.size;
    const bool is_below_one = whole.bytes[0] == '0';
    if (peek(parser, point) != '.') {
        const bool is_simple =
            whole.size < 19 && !(is_negative & is_below_one) && (peek(parser, point) | 0x20) != 'e';
        return is_simple ? keep_text(parser, cursor, JSON_TAG_INTEGER, point, point)
                         : convert_number(parser, cursor, whole, 0);
    }
    const size_t fraction_size = find_digits(parser, point + 1).size;
    const uint8_t *end = point + 1 + fraction_size;
    if (fraction_size == 0) {
        return reject(parser, end, bad_number, end_in_value);
    }
    /* Up to 15 digits are the shortest for their double, once trailing zeros are gone. */
    size_t kept = fraction_size;
    while (point[kept] == '0' && kept > 1) {
        kept--;
    }
    if (whole.size + kept > JSON_DECIMAL_DIGITS_MAX || (peek(parser, end) | 0x20) == 'e' ||
        (kept > 5 && memcmp(whole.bytes, "0.00000", 7) == 0)) {
        return convert_number(parser, cursor, whole, fraction_size);
    }
    return keep_text(parser, cursor, JSON_TAG_DECIMAL, point + 1 + kept, end);
}

/* ---- Values ---- */

ALWAYS_INLINE struct cursor parse_word(struct parser *parser, struct cursor cursor,
                                       struct slice word, uint8_t tag)
{
    if ((size_t)(parser->end - cursor.at) >= word.size &&
        memcmp(cursor.at, word.bytes, word.size) == 0) {
        *cursor.out = tag;
        return (struct cursor){cursor.at + word.size, cursor.out + 1};
    }
    size_t same = 1;
    while (same < word.size && peek(parser, cursor.at + same) == word.bytes[same]) {
        same++;
    }
    return reject(parser, cursor.at + same, "expected ident", end_in_value);
}

static struct cursor parse_array(struct parser *parser, struct cursor cursor, uint32_t depth);
static struct cursor parse_object(struct parser *parser, struct cursor cursor, uint32_t depth);

/* The depth is the number of arrays and objects around the value. */
ALWAYS_INLINE struct cursor parse_value(struct parser *parser, struct cursor cursor, uint32_t depth)
{
    const uint8_t byte = next_token(parser, &cursor);
    if (byte == '"') {
        return parse_string(parser, cursor);
    }
    if (is_digit(byte) | (byte == '-')) {
        return parse_number(parser, cursor);
    }
    if (byte == '[' || byte == '{') {
        if (depth == JSON_DEPTH_MAX) {
            return fail(parser, cursor.at + 1, json_too_deep);
        }
        parser->depth_max = max_u32(parser->depth_max, depth + 1);
        return byte == '[' ? parse_array(parser, cursor, depth + 1)
                           : parse_object(parser, cursor, depth + 1);
    }
    switch (byte) {
    case 't':
        return parse_word(parser, cursor, SLICE_LITERAL("true"), JSON_TAG_TRUE);
    case 'f':
        return parse_word(parser, cursor, SLICE_LITERAL("false"), JSON_TAG_FALSE);
    case 'n':
        return parse_word(parser, cursor, SLICE_LITERAL("null"), JSON_TAG_NULL);
    default:
        return reject(parser, cursor.at, "expected value", end_in_value);
    }
}

/* Writes the head, and steps over the closing bracket. */
ALWAYS_INLINE struct cursor close_children(struct parser *parser, struct cursor cursor,
                                           uint8_t *head, bool is_object)
{
    if (cursor.out - head >= JSON_PACKED_BYTES_MAX) {
        return fail(parser, cursor.at + 1, too_large);
    }
    json_set_head(head, is_object, (size_t)(cursor.out - head) - JSON_HEAD_BYTES);
    return (struct cursor){cursor.at + 1, cursor.out};
}

static struct cursor parse_array(struct parser *parser, struct cursor cursor, uint32_t depth)
{
    static const char end_in_array[] = "EOF while parsing a list";
    uint8_t *head = cursor.out;
    cursor = (struct cursor){cursor.at + 1, head + JSON_HEAD_BYTES};
    uint8_t byte = next_token(parser, &cursor);
    if (cursor.at == parser->end) {
        return fail(parser, cursor.at, end_in_array);
    }
    while (byte != ']') {
        if ((cursor = parse_value(parser, cursor, depth)).at == NULL) {
            return cursor;
        }
        byte = next_token(parser, &cursor);
        if (byte == ',') {
            pause_after(PAUSE_NUMBER_BYTES);
            cursor.at++;
            if (next_token(parser, &cursor) == ']') {
                return fail(parser, cursor.at + 1, "trailing comma");
            }
        } else if (byte != ']') {
            return reject(parser, cursor.at, "expected `,` or `]`", end_in_array);
        }
    }
    return close_children(parser, cursor, head, false);
}

/* A quick test for repeated names in a small object. */
struct names {
    uint32_t count;
    bool may_repeat;
    uint64_t seen[4]; /* a filter of the hashes */
    uint32_t hashes[NAMES_MAX];
};

/* The size includes the tag. Only the first and last eight bytes after the tag are hashed. */
ALWAYS_INLINE void add_name(struct names *names, const uint8_t *name, size_t size)
{
    const uint32_t count = names->count++;
    if (count >= NAMES_MAX) {
        names->may_repeat = true;
        return;
    }
    uint64_t bits = bytes_read_u64(name + 1);
    if (size > 8) {
        bits = bits * 31 + bytes_read_u64(name + size - 8);
    } else {
        bits &= ((uint64_t)1 << 8 * (size - 1)) - 1;
    }
    const uint32_t hash = (uint32_t)(bits * 0x9e3779b97f4a7c15 >> 32);
    const uint64_t marks = (uint64_t)1 << (hash >> 24) % 64 | (uint64_t)1 << (hash >> 18) % 64;
    if ((names->seen[hash >> 30] & marks) == marks) {
        for (uint32_t i = 0; i < count; i++) {
            names->may_repeat |= names->hashes[i] == hash;
        }
    }
    names->seen[hash >> 30] |= marks;
    names->hashes[count] = hash;
}

static struct cursor parse_object(struct parser *parser, struct cursor cursor, uint32_t depth)
{
    struct names names;
    memset(&names, 0, offsetof(struct names, hashes));
    uint8_t *head = cursor.out;
    cursor = (struct cursor){cursor.at + 1, head + JSON_HEAD_BYTES};
    for (uint8_t byte = next_token(parser, &cursor); byte != '}';) {
        if (byte != '"') {
            return reject(parser, cursor.at, "key must be a string",
                          names.count == 0 ? end_in_object : end_in_value);
        }
        const uint8_t *name = cursor.out;
        if ((cursor = parse_string(parser, cursor)).at == NULL) {
            return cursor;
        }
        add_name(&names, name, (size_t)(cursor.out - name));
        if (next_token(parser, &cursor) != ':') {
            return reject(parser, cursor.at, "expected `:`", end_in_object);
        }
        cursor.at++;
        if ((cursor = parse_value(parser, cursor, depth)).at == NULL) {
            return cursor;
        }
        byte = next_token(parser, &cursor);
        if (byte == ',') {
            pause_after(PAUSE_NUMBER_BYTES);
            cursor.at++;
            if ((byte = next_token(parser, &cursor)) == '}') {
                return fail(parser, cursor.at + 1, "trailing comma");
            }
        } else if (byte != '}') {
            return reject(parser, cursor.at, "expected `,` or `}`", end_in_object);
        }
    }
    cursor = close_children(parser, cursor, head, true);
    if (cursor.at != NULL && names.may_repeat && !parser->may_have_repeats) {
        const struct slice members = json_content(slice_of(head, (size_t)(cursor.out - head)));
        parser->may_have_repeats = json_names_may_repeat(members, names.count);
    }
    return cursor;
}

static void describe_failure(const struct parser *parser, struct slice text,
                             struct json_parsed *result)
{
    *result = (struct json_parsed){.problem = parser->problem,
                                   .offset = (size_t)(parser->problem_end - text.bytes),
                                   .line = 1};
    for (size_t i = 0; i < result->offset; i++) {
        result->line += text.bytes[i] == '\n';
        result->column = text.bytes[i] == '\n' ? 0 : result->column + 1;
    }
}

bool json_parse(struct slice text, struct buf *out, struct json_parsed *result)
{
    text = text.size > 0 ? text : SLICE_LITERAL("");
    struct parser parser = {.end = text.bytes + text.size};
    /* The text that grows most is "1e1," with 9 bytes for 4. */
    uint8_t *first = buf_reserve(out, text.size * 9 / 4 + SPARE_BYTES);
    struct cursor cursor = parse_value(&parser, (struct cursor){text.bytes, first}, 0);
    if (cursor.at != NULL && (next_token(&parser, &cursor), cursor.at < parser.end)) {
        cursor = fail(&parser, cursor.at + 1, "trailing characters");
    } else if (cursor.at != NULL && cursor.out - first >= JSON_PACKED_BYTES_MAX) {
        cursor = fail(&parser, cursor.at, too_large);
    }
    if (cursor.at == NULL) {
        describe_failure(&parser, text, result);
        return false;
    }
    const struct slice value = slice_of(first, (size_t)(cursor.out - first));
    *result = (struct json_parsed){.depth = parser.depth_max};
    if (!parser.may_have_repeats) {
        buf_commit(out, value.size);
        return true;
    }
    /* One pass over the whole value, because one for each object would copy nested ones often. */
    struct buf unique = {0};
    json_remove_repeats(value, &unique);
    result->depth = json_depth(buf_slice(&unique));
    buf_append_slice(out, buf_slice(&unique));
    buf_deinit(&unique);
    return true;
}

bool json_has_only_nulls(struct slice text)
{
    bool is_value = true; /* a value begins at the next token */
    bool is_name = false;
    for (size_t i = 0; i < text.size; i++) {
        const uint8_t byte = text.bytes[i];
        if (is_name) {
            i += byte == '\\';
            is_name = byte != '"';
        } else if (byte > ' ') {
            if (is_value && byte != '{' && byte != 'n') {
                return false;
            }
            is_value = byte == ':';
            is_name = byte == '"';
        }
    }
    return true;
}
