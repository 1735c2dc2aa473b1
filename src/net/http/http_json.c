/* http_json.c -- see http_json.h.
 *
 * DESIGN. One state, and a stack of containers that needs a bit each. read_byte takes a byte and
 * goes on to the next state, or fails; bytes of a string that stand for themselves go past it, many
 * at a time.
 */
#include "net/http/http_json.h"

#include <errno.h>
#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/assert.h"
#include "base/utf8.h"
#include "net/http/http_text.h"

enum {
    /* A longer text grows in smaller steps, because the intake does not count spare capacity. */
    SMALL_TEXT_BYTES = 64 * 1024,
    NAME_SHOWN_BYTES = 40,
};

/* ---- Errors ---- */

/* At the byte that is being read. False, for read_* functions to return. */
static bool fail(struct http_json *json, const char *format, ...) PRINTF_LIKE(2, 3);

static bool fail(struct http_json *json, const char *format, ...)
{
    int at =
        snprintf(json->error, sizeof(json->error), "line %u, column %llu: ", (unsigned)json->line,
                 (unsigned long long)(json->bytes_count - json->line_begin + 1));
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(json->error + at, sizeof(json->error) - (size_t)at, format, arguments);
    va_end(arguments);
    return false;
}

static bool fail_at(struct http_json *json, const char *wanted, uint8_t byte)
{
    if (byte == 0) {
        return fail(json, "a zero byte: the body must be UTF-8, not UTF-16");
    }
    if (byte == '\'') {
        return fail(json, "%s expected; strings need \"double quotes\"", wanted);
    }
    if (byte > 0x20 && byte < 0x7f) {
        return fail(json, "%s expected, not '%c'", wanted, byte);
    }
    return fail(json, "%s expected, not byte 0x%02x", wanted, byte);
}

/* ---- Text that is kept ---- */

static bool is_kept(const struct http_json *json)
{
    return json->depth == 1;
}

static void keep(struct http_json *json, const void *bytes, size_t size)
{
    if (!is_kept(json)) {
        return;
    }
    struct buf *text = &json->text;
    if (text->capacity - text->tail < size && text->capacity >= SMALL_TEXT_BYTES) {
        (void)buf_reserve_sparingly(text, size);
    }
    buf_append(text, bytes, size);
}

static void keep_code(struct http_json *json, uint32_t code)
{
    uint8_t bytes[4];
    size_t size = utf8_encode(code, bytes);
    keep(json, bytes, size);
}

/* ---- Members ---- */

static struct slice name_of(const struct http_json *json, const struct http_json_member *member)
{
    return slice_of(buf_slice(&json->text).bytes + member->name_at, member->name_bytes);
}

static bool begin_member(struct http_json *json)
{
    if (json->members_count == HTTP_JSON_MEMBERS_MAX) {
        return fail(json, "more than %d members", HTTP_JSON_MEMBERS_MAX);
    }
    json->members[json->members_count++] =
        (struct http_json_member){.name_at = buf_size(&json->text)};
    return true;
}

static bool end_name(struct http_json *json)
{
    struct http_json_member *member = &json->members[json->members_count - 1];
    member->name_bytes = buf_size(&json->text) - member->name_at;
    member->value_at = buf_size(&json->text);
    struct slice name = name_of(json, member);
    for (uint32_t i = 0; i + 1 < json->members_count; i++) {
        if (slice_equals(name_of(json, &json->members[i]), name)) {
            int shown = name.size < NAME_SHOWN_BYTES ? (int)name.size : NAME_SHOWN_BYTES;
            return fail(json, "\"%.*s\" appears twice", shown, (const char *)name.bytes);
        }
    }
    return true;
}

static void end_word(struct http_json *json)
{
    size_t end = buf_size(&json->text);
    buf_append(&json->word_ends, &end, sizeof(end));
}

/* A value is complete, of whatever depth. */
static void end_value(struct http_json *json, enum http_json_kind kind)
{
    if (json->depth == 1 && json->wants_words) {
        end_word(json);
    } else if (json->depth == 1) {
        struct http_json_member *member = &json->members[json->members_count - 1];
        member->kind = kind;
        member->value_bytes = buf_size(&json->text) - member->value_at;
    }
    json->state = json->depth == 0 ? HTTP_JSON_BEHIND_ALL : HTTP_JSON_BEHIND_VALUE;
}

/* ---- Containers ---- */

static bool is_in_object(const struct http_json *json)
{
    return (json->objects & 1) != 0;
}

static bool open_container(struct http_json *json, uint8_t byte)
{
    if (json->depth == HTTP_JSON_DEPTH_MAX) {
        return fail(json, "nested more than %d levels deep", HTTP_JSON_DEPTH_MAX);
    }
    json->depth++;
    json->objects = json->objects << 1 | (byte == '{');
    json->may_end = true;
    json->state = byte == '{' ? HTTP_JSON_BEFORE_NAME : HTTP_JSON_BEFORE_VALUE;
    return true;
}

static bool close_container(struct http_json *json)
{
    json->depth--;
    json->objects >>= 1;
    end_value(json, HTTP_JSON_OTHER);
    return true;
}

/* ---- Strings ---- */

static bool read_escape(struct http_json *json, uint8_t byte)
{
    static const char LETTERS[] = "\"\\/bfnrt";
    static const char MEANT[] = "\"\\/\b\f\n\r\t";
    const char *at = byte == 0 ? NULL : strchr(LETTERS, byte);
    if (byte == 'u') {
        json->read = 0;
        json->code = 0;
        json->state = HTTP_JSON_IN_HEX;
        return true;
    }
    if (json->surrogate != 0) {
        return fail(json, "unpaired surrogate \\u%04x", json->surrogate);
    }
    if (at == NULL) {
        return fail_at(json, "one of \"\\/bfnrtu after a backslash", byte);
    }
    keep(json, &MEANT[at - LETTERS], 1);
    json->state = HTTP_JSON_IN_STRING;
    return true;
}

/* A code of four digits is complete. */
static bool take_code(struct http_json *json)
{
    bool is_low = json->code >= 0xdc00 && json->code < 0xe000;
    json->state = HTTP_JSON_IN_STRING;
    if (is_low != (json->surrogate != 0)) {
        return fail(json, "unpaired surrogate \\u%04x",
                    json->surrogate != 0 ? json->surrogate : json->code);
    }
    if (is_low) {
        keep_code(json, 0x10000 + ((json->surrogate - 0xd800) << 10) + (json->code - 0xdc00));
        json->surrogate = 0;
    } else if (json->code >= 0xd800 && json->code < 0xdc00) {
        json->surrogate = json->code;
    } else {
        keep_code(json, json->code);
    }
    return true;
}

static bool read_hex(struct http_json *json, uint8_t byte)
{
    int value = http_hex_value(byte);
    if (value < 0) {
        return fail_at(json, "four hexadecimal digits after \\u", byte);
    }
    json->code = json->code << 4 | (uint32_t)value;
    return ++json->read < 4 || take_code(json);
}

static bool fail_character(struct http_json *json)
{
    return fail(json, "byte 0x%02x is not UTF-8: encode the body as UTF-8", json->character[0]);
}

/* Bytes of a character of more than one. */
static bool read_character(struct http_json *json, uint8_t byte)
{
    if (json->character_bytes > 0 && (byte & 0xc0) != 0x80) {
        return fail_character(json);
    }
    json->character[json->character_bytes++] = byte;
    json->state = HTTP_JSON_IN_CHARACTER;
    uint8_t lead = json->character[0];
    uint32_t wanted = lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : 4;
    if (json->character_bytes < wanted) {
        return lead >= 0xc2 && lead <= 0xf4 ? true : fail_character(json);
    }
    struct slice character = slice_of(json->character, wanted);
    if (!utf8_is_valid(character)) {
        return fail_character(json);
    }
    keep(json, character.bytes, character.size);
    json->character_bytes = 0;
    json->state = HTTP_JSON_IN_STRING;
    return true;
}

static bool read_string(struct http_json *json, uint8_t byte)
{
    if (byte == '\\') {
        json->state = HTTP_JSON_IN_ESCAPE;
        return true;
    }
    if (json->surrogate != 0) {
        return fail(json, "unpaired surrogate \\u%04x", json->surrogate);
    }
    if (byte >= 0x80) {
        return read_character(json, byte);
    }
    if (byte != '"') {
        return fail(json, "control character 0x%02x in a string: write \\u%04x", byte, byte);
    }
    if (json->is_name) {
        json->state = HTTP_JSON_BEHIND_NAME;
        return json->depth > 1 || end_name(json);
    }
    end_value(json, HTTP_JSON_STRING);
    return true;
}

/* ---- Numbers and words ---- */

static size_t digits_of(const char *text)
{
    return strspn(text, "0123456789");
}

/* RFC 8259, section 6. */
static bool is_number(const char *text, bool *is_integer)
{
    text += text[0] == '-';
    size_t digits = digits_of(text);
    if (digits == 0 || (digits > 1 && text[0] == '0')) {
        return false;
    }
    text += digits;
    *is_integer = *text == '\0';
    if (*text == '.') {
        digits = digits_of(++text);
        text += digits;
    }
    if (digits > 0 && (*text == 'e' || *text == 'E')) {
        text += text[1] == '+' || text[1] == '-' ? 2 : 1;
        digits = digits_of(text);
        text += digits;
    }
    return digits > 0 && *text == '\0';
}

static bool end_number(struct http_json *json)
{
    char text[sizeof(json->number) + 1];
    bool is_integer = false;
    memcpy(text, json->number, json->number_bytes);
    text[json->number_bytes] = '\0';
    if (!is_number(text, &is_integer)) {
        return fail(json, "malformed number");
    }
    errno = 0;
    if (is_integer) {
        (void)strtoll(text, NULL, 10);
    }
    if (errno == ERANGE || isinf(strtod(text, NULL)) != 0) {
        return fail(json, "the number is too large");
    }
    keep(json, json->number, json->number_bytes);
    end_value(json, HTTP_JSON_NUMBER);
    return true;
}

static bool take_number_byte(struct http_json *json, uint8_t byte)
{
    if (json->number_bytes == sizeof(json->number)) {
        return fail(json, "the number is too long");
    }
    json->number[json->number_bytes++] = byte;
    json->state = HTTP_JSON_IN_NUMBER;
    return true;
}

static bool read_word(struct http_json *json, uint8_t byte)
{
    if (byte != (uint8_t)json->word[json->read]) {
        return fail_at(json, json->word, byte);
    }
    if (json->word[++json->read] == '\0') {
        end_value(json, json->word[0] == 't'   ? HTTP_JSON_TRUE
                        : json->word[0] == 'f' ? HTTP_JSON_FALSE
                                               : HTTP_JSON_NULL);
    }
    return true;
}

/* ---- Between values ---- */

static bool begin_string(struct http_json *json, bool is_name)
{
    json->is_name = is_name;
    json->state = HTTP_JSON_IN_STRING;
    return true;
}

static bool begin_word(struct http_json *json, const char *word)
{
    json->word = word;
    json->read = 1;
    json->state = HTTP_JSON_IN_WORD;
    return true;
}

/* What the whole is, for errors. */
static const char *wanted_whole(const struct http_json *json)
{
    return json->wants_words ? "an array of strings, [\"GET\",\"key\"]," : "an object, {...},";
}

/* Whether a word begins with this byte, or the end of all. */
static bool may_be_word(struct http_json *json, uint8_t byte)
{
    if (byte == '{' || byte == '[' || byte == 't' || byte == 'f' || byte == 'n') {
        return fail_at(json, "a string", byte);
    }
    return http_json_words_count(json) < HTTP_JSON_WORDS_MAX || byte == ']' ||
           fail(json, "more than %d strings in the array", HTTP_JSON_WORDS_MAX);
}

static bool begin_value(struct http_json *json, uint8_t byte)
{
    bool may_end = json->may_end && byte == ']';
    json->may_end = false;
    if (json->depth == 0 && byte != (json->wants_words ? '[' : '{')) {
        return fail_at(json, wanted_whole(json), byte);
    }
    if (json->depth == 1 && json->wants_words && !may_be_word(json, byte)) {
        return false;
    }
    switch (byte) {
    case '{':
    case '[':
        return open_container(json, byte);
    case '"':
        return begin_string(json, false);
    case 't':
        return begin_word(json, "true");
    case 'f':
        return begin_word(json, "false");
    case 'n':
        return begin_word(json, "null");
    case ']':
        return may_end ? close_container(json)
                       : fail(json, "a value expected: is there an extra comma?");
    case '}':
    case ',':
        return fail_at(json, "a value", byte);
    default:
        json->number_bytes = 0;
        return byte == '-' || (byte >= '0' && byte <= '9') ? take_number_byte(json, byte)
                                                           : fail_at(json, "a value", byte);
    }
}

static bool begin_name(struct http_json *json, uint8_t byte)
{
    bool may_end = json->may_end && byte == '}';
    json->may_end = false;
    if (may_end) {
        return close_container(json);
    }
    if (byte == '}' || byte == ',') {
        return fail(json, "a name expected, not '%c': is there an extra comma?", byte);
    }
    if (byte != '"') {
        return fail_at(json, "a name in double quotes", byte);
    }
    return (json->depth > 1 || begin_member(json)) && begin_string(json, true);
}

static bool read_behind_value(struct http_json *json, uint8_t byte)
{
    if (byte == ',') {
        json->state = is_in_object(json) ? HTTP_JSON_BEFORE_NAME : HTTP_JSON_BEFORE_VALUE;
        return true;
    }
    if (byte == (is_in_object(json) ? '}' : ']')) {
        return close_container(json);
    }
    return fail_at(json, is_in_object(json) ? "',' or '}'" : "',' or ']'", byte);
}

static bool read_colon(struct http_json *json, uint8_t byte)
{
    json->state = HTTP_JSON_BEFORE_VALUE;
    return byte == ':' || fail_at(json, "':' after a name", byte);
}

/* ---- The begin ---- */

/* Of the byte-order mark in UTF-8, which is passed over; the others say what the body is not. */
static bool read_mark(struct http_json *json, uint8_t byte)
{
    static const uint8_t MARK[] = {0xef, 0xbb, 0xbf};
    if (json->read == 0 && (byte == 0xff || byte == 0xfe)) {
        return fail(json, "the body must be UTF-8, not UTF-16");
    }
    if (byte != MARK[json->read]) {
        return fail_at(json, wanted_whole(json), byte);
    }
    json->state = ++json->read == sizeof(MARK) ? HTTP_JSON_BEFORE_VALUE : HTTP_JSON_IN_MARK;
    return true;
}

/* ---- All together ---- */

/* Blanks between values mean nothing. */
static bool read_blank(struct http_json *json, uint8_t byte)
{
    if (byte == '\n') {
        json->line++;
        json->line_begin = json->bytes_count + 1;
    }
    return byte == ' ' || byte == '\n' || byte == '\r' || byte == '\t';
}

/* The byte behind a number ends it, and means something itself. */
static bool read_number(struct http_json *json, uint8_t byte)
{
    if ((byte >= '0' && byte <= '9') || (byte != 0 && strchr("+-.eE", byte) != NULL)) {
        return take_number_byte(json, byte);
    }
    return end_number(json) && (read_blank(json, byte) || read_behind_value(json, byte));
}

static bool read_byte(struct http_json *json, uint8_t byte)
{
    switch (json->state) {
    case HTTP_JSON_IN_MARK:
        if (json->read > 0 || byte >= 0x80) {
            return read_mark(json, byte);
        }
        json->state = HTTP_JSON_BEFORE_VALUE;
        return read_blank(json, byte) || begin_value(json, byte);
    case HTTP_JSON_BEFORE_VALUE:
        return read_blank(json, byte) || begin_value(json, byte);
    case HTTP_JSON_BEFORE_NAME:
        return read_blank(json, byte) || begin_name(json, byte);
    case HTTP_JSON_BEHIND_NAME:
        return read_blank(json, byte) || read_colon(json, byte);
    case HTTP_JSON_BEHIND_VALUE:
        return read_blank(json, byte) || read_behind_value(json, byte);
    case HTTP_JSON_IN_STRING:
        return read_string(json, byte);
    case HTTP_JSON_IN_ESCAPE:
        return read_escape(json, byte);
    case HTTP_JSON_IN_HEX:
        return read_hex(json, byte);
    case HTTP_JSON_IN_CHARACTER:
        return read_character(json, byte);
    case HTTP_JSON_IN_NUMBER:
        return read_number(json, byte);
    case HTTP_JSON_IN_WORD:
        return read_word(json, byte);
    case HTTP_JSON_BEHIND_ALL:
        return read_blank(json, byte) ||
               fail_at(json,
                       json->wants_words ? "nothing after the array" : "nothing after the object",
                       byte);
    }
    return false;
}

void http_json_init(struct http_json *json)
{
    memset(json, 0, sizeof(*json));
    json->line = 1;
}

void http_json_deinit(struct http_json *json)
{
    buf_deinit(&json->word_ends);
    buf_deinit(&json->text);
}

void http_json_read(struct http_json *json, struct slice bytes)
{
    size_t at = 0;
    while (at < bytes.size && json->error[0] == '\0') {
        if (json->state == HTTP_JSON_IN_STRING && json->surrogate == 0) {
            struct slice rest = slice_of(bytes.bytes + at, bytes.size - at);
            size_t plain = utf8_plain_json_bytes(rest);
            keep(json, rest.bytes, plain);
            json->bytes_count += plain;
            at += plain;
        }
        if (at < bytes.size && read_byte(json, bytes.bytes[at])) {
            json->bytes_count++;
            at++;
        }
    }
}

const char *http_json_end(struct http_json *json)
{
    if (json->error[0] == '\0' && json->state != HTTP_JSON_BEHIND_ALL) {
        (void)fail(json, json->bytes_count == 0 ? "the body is empty" : "the body ends too early");
    }
    return json->error[0] == '\0' ? NULL : json->error;
}

static const struct http_json_member *find(const struct http_json *json, const char *name)
{
    for (uint32_t i = 0; i < json->members_count; i++) {
        if (slice_equals(name_of(json, &json->members[i]), slice_of_string(name))) {
            return &json->members[i];
        }
    }
    return NULL;
}

bool http_json_has(const struct http_json *json, const char *name)
{
    return find(json, name) != NULL;
}

enum http_json_kind http_json_find(const struct http_json *json, const char *name,
                                   struct slice *text)
{
    const struct http_json_member *member = find(json, name);
    *text = slice_of(NULL, 0);
    if (member == NULL) {
        return HTTP_JSON_NULL;
    }
    *text = slice_of(buf_slice(&json->text).bytes + member->value_at, member->value_bytes);
    return member->kind;
}

bool http_json_member_name(const struct http_json *json, uint32_t number, struct slice *name)
{
    if (number >= json->members_count) {
        return false;
    }
    *name = name_of(json, &json->members[number]);
    return true;
}
