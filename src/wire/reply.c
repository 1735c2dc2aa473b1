/* reply.c -- replies as bytes.
 *
 * Every command passes through here, so the common replies are one reserve, digits by hand and one
 * commit; formatted printing is left to errors.
 */
#include "wire/reply.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/decimal.h"
#include "base/extended.h"
#include "base/number.h"
#include "base/pause.h"

/* A type byte, a number and CR LF. */
enum { HEADER_BYTES_MAX = 1 + NUMBER_INT64_BYTES + 2, VERBATIM_FORMAT_BYTES = 3 };

enum { SHORT_BULK_BYTES_MAX = 32 };

static uint8_t *put_crlf(uint8_t *at)
{
    at[0] = '\r';
    at[1] = '\n';
    return at + 2;
}

/* Writes "<type><number>\r\n" into HEADER_BYTES_MAX reserved bytes; returns the place behind it. */
static uint8_t *put_header(uint8_t *at, char type, uint64_t number)
{
    at[0] = (uint8_t)type;
    if (number < 10) {
        at[1] = (uint8_t)('0' + number);
        return put_crlf(at + 2);
    }
    return put_crlf(at + 1 + number_format_uint64(number, (char *)at + 1));
}

static void append_header(struct reply *reply, char type, uint64_t number)
{
    uint8_t *at = buf_reserve(reply->out, HEADER_BYTES_MAX);
    buf_commit(reply->out, (size_t)(put_header(at, type, number) - at));
}

void reply_status(struct reply *reply, const char *text)
{
    size_t size = strlen(text);
    DEBUG_ASSERT(strpbrk(text, "\r\n") == NULL);
    uint8_t *at = buf_reserve(reply->out, size + 3);
    at[0] = '+';
    memcpy(at + 1, text, size);
    (void)put_crlf(at + 1 + size);
    buf_commit(reply->out, size + 3);
}

void reply_ok(struct reply *reply)
{
    buf_append_slice(reply->out, SLICE_LITERAL("+OK\r\n"));
}

/* A line break inside an error would end the reply early and desynchronise the client. */
static void blank_line_breaks(uint8_t *bytes, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        if (bytes[i] == '\r' || bytes[i] == '\n') {
            bytes[i] = ' ';
        }
    }
}

void reply_error(struct reply *reply, const char *text)
{
    size_t size = strlen(text);
    uint8_t *at = buf_reserve(reply->out, size + 3);
    at[0] = '-';
    memcpy(at + 1, text, size);
    blank_line_breaks(at + 1, size);
    (void)put_crlf(at + 1 + size);
    buf_commit(reply->out, size + 3);
}

void reply_extend_error(struct reply *reply, const char *text)
{
    const struct slice written = buf_slice(reply->out);
    ASSERT(slice_ends_with(written, "\r\n"));
    const bool has_space = slice_ends_with(written, " \r\n");
    buf_truncate(reply->out, written.size - 2);
    buf_append_format(reply->out, "%s%s\r\n", has_space ? "" : " ", text);
}

void reply_error_format(struct reply *reply, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    va_list again;
    va_copy(again, arguments);
    int printed = vsnprintf(NULL, 0, format, arguments);
    va_end(arguments);
    ASSERT(printed >= 0);
    size_t size = (size_t)printed;
    /* The text's NUL is overwritten by CR. */
    uint8_t *at = buf_reserve(reply->out, size + 3);
    at[0] = '-';
    (void)vsnprintf((char *)at + 1, size + 1, format, again);
    va_end(again);
    blank_line_breaks(at + 1, size);
    (void)put_crlf(at + 1 + size);
    buf_commit(reply->out, size + 3);
}

void reply_integer(struct reply *reply, int64_t value)
{
    uint8_t *at = buf_reserve(reply->out, HEADER_BYTES_MAX);
    uint8_t *end;
    if (value >= 0) {
        end = put_header(at, ':', (uint64_t)value);
    } else {
        at[0] = ':';
        end = put_crlf(at + 1 + number_format_int64(value, (char *)at + 1));
    }
    buf_commit(reply->out, (size_t)(end - at));
}

/* Counts a string at an offset of the output, and returns whether it is left out. */
static bool is_left_out(struct reply *reply, size_t offset, size_t size)
{
    reply->strings_count++;
    reply->longest = offset + size > reply->longest ? offset + size : reply->longest;
    reply->is_cut = reply->is_cut || (reply->bytes_max != 0 && offset + size > reply->bytes_max);
    if (reply->is_cut) {
        char digits[NUMBER_INT64_BYTES];
        reply->omitted_bytes += size + number_format_uint64(size, digits) - 1;
    }
    return reply->is_cut;
}

void reply_encoded(struct reply *reply, struct slice encoded)
{
    const uint64_t omitted_bytes = reply->omitted_bytes;
    if (is_left_out(reply, buf_size(reply->out), encoded.size)) {
        reply->omitted_bytes = omitted_bytes + encoded.size;
    } else {
        buf_append_slice(reply->out, encoded);
    }
}

/* Not inlined, so that reply_bulk needs no stack frame. */
__attribute__((noinline)) static void append_any_bulk(struct reply *reply, struct slice bytes)
{
    if (is_left_out(reply, buf_size(reply->out), bytes.size)) {
        bytes.size = 0;
    }
    uint8_t *start = buf_reserve(reply->out, HEADER_BYTES_MAX + bytes.size + 2);
    uint8_t *at = put_header(start, '$', bytes.size);
    if (bytes.size > 0) {
        memcpy(at, bytes.bytes, bytes.size);
        at += bytes.size;
    }
    buf_commit(reply->out, (size_t)(put_crlf(at) - start));
}

/* Copies 1 to SHORT_BULK_BYTES_MAX bytes as pieces of a fixed size, which may overlap. */
static void copy_short(uint8_t *to, const uint8_t *from, size_t size)
{
    if (size >= 16) {
        memcpy(to, from, 16);
        memcpy(to + size - 16, from + size - 16, 16);
    } else if (size >= 8) {
        memcpy(to, from, 8);
        memcpy(to + size - 8, from + size - 8, 8);
    } else if (size >= 4) {
        memcpy(to, from, 4);
        memcpy(to + size - 4, from + size - 4, 4);
    } else {
        to[0] = from[0];
        to[size / 2] = from[size / 2];
        to[size - 1] = from[size - 1];
    }
}

/* Whether a string of 1 to SHORT_BULK_BYTES_MAX bytes is within the limit and the buffer. */
static inline bool has_room_for_short(const struct reply *reply, size_t size)
{
    return !reply->is_cut &&
           (reply->bytes_max == 0 || buf_size(reply->out) + size <= reply->bytes_max) &&
           buf_has_room(reply->out, HEADER_BYTES_MAX + size + 2);
}

/* Appends such a string except for its text, and returns where the text belongs. */
static inline uint8_t *append_short_frame(struct reply *reply, size_t size)
{
    struct buf *out = reply->out;
    size_t end = buf_size(out) + size;
    reply->strings_count++;
    reply->longest = end > reply->longest ? end : reply->longest;
    uint8_t *at = buf_reserve(out, HEADER_BYTES_MAX + size + 2);
    buf_commit(out, size + (size < 10 ? sizeof("$9\r\n\r\n") : sizeof("$10\r\n\r\n")) - 1);
    *at++ = '$';
    if (size < 10) {
        *at++ = (uint8_t)('0' + size);
    } else {
        *at++ = (uint8_t)('0' + (uint32_t)size / 10);
        *at++ = (uint8_t)('0' + (uint32_t)size % 10);
    }
    at = put_crlf(at);
    (void)put_crlf(at + size);
    return at;
}

/* Replies with whole containers consist of short strings, which are written without a call. */
void reply_bulk(struct reply *reply, struct slice bytes)
{
    if (bytes.size == 0 || bytes.size > SHORT_BULK_BYTES_MAX ||
        !has_room_for_short(reply, bytes.size)) {
        append_any_bulk(reply, bytes);
        return;
    }
    copy_short(append_short_frame(reply, bytes.size), bytes.bytes, bytes.size);
}

/* The string has room for the longest header before it. */
size_t reply_bulk_begin(struct reply *reply)
{
    size_t begin = buf_size(reply->out);
    (void)buf_reserve(reply->out, HEADER_BYTES_MAX);
    buf_commit(reply->out, HEADER_BYTES_MAX);
    return begin;
}

void reply_bulk_end(struct reply *reply, size_t begin)
{
    struct buf *out = reply->out;
    size_t size = buf_size(out) - begin - HEADER_BYTES_MAX;
    if (is_left_out(reply, begin, size)) {
        buf_truncate(out, begin + HEADER_BYTES_MAX);
        size = 0;
    }
    uint8_t header[HEADER_BYTES_MAX];
    size_t used = (size_t)(put_header(header, '$', size) - header);
    size_t unused = HEADER_BYTES_MAX - used;
    uint8_t *at = out->bytes + out->head + begin;
    if (begin == 0) { /* nothing is before it: it need not move */
        memcpy(at + unused, header, used);
        buf_consume(out, unused);
    } else {
        memcpy(at, header, used);
        pause_move(at + used, slice_of(at + HEADER_BYTES_MAX, size));
        buf_truncate(out, buf_size(out) - unused);
    }
    buf_append_slice(out, SLICE_LITERAL("\r\n"));
}

void reply_bulk_string(struct reply *reply, const char *text)
{
    reply_bulk(reply, slice_of_string(text));
}

/* The digits are written in their place, because reading them back at once stalls the processor. */
void reply_bulk_integer(struct reply *reply, int64_t value)
{
    if (value < 0 || !has_room_for_short(reply, NUMBER_INT64_BYTES)) {
        char text[NUMBER_INT64_BYTES];
        reply_bulk(reply, slice_of(text, number_format_int64(value, text)));
        return;
    }
    size_t header_size = (value < 1000000000 ? sizeof("$9\r\n") : sizeof("$10\r\n")) - 1;
    uint8_t *digits = buf_reserve(reply->out, header_size + NUMBER_INT64_BYTES) + header_size;
    (void)append_short_frame(reply, number_format_uint64((uint64_t)value, (char *)digits));
}

void reply_decimal(struct reply *reply, struct slice digits)
{
    if (reply->protocol == REPLY_RESP2) {
        reply_bulk(reply, digits);
        return;
    }
    buf_append_byte(reply->out, ',');
    buf_append_slice(reply->out, digits);
    buf_append_slice(reply->out, SLICE_LITERAL("\r\n"));
}

void reply_double(struct reply *reply, double value)
{
    reply->doubles_count++;
    if (reply->protocol == REPLY_RESP2 && value > 0 && value < 0x1p53 &&
        value == (double)(int64_t)value) {
        reply_bulk_integer(reply, (int64_t)value);
        return;
    }
    char text[NUMBER_DOUBLE_BYTES];
    reply_decimal(reply, slice_of(text, number_format_double(value, text)));
}

void reply_short_double(struct reply *reply, double value)
{
    char text[NUMBER_DOUBLE_BYTES];
    reply->doubles_count++;
    reply_decimal(reply, slice_of(text, decimal_format_with_redis_digits(value, text)));
}

void reply_plain_double(struct reply *reply, double value)
{
    char text[EXTENDED_TEXT_BYTES];
    reply_decimal(reply, slice_of(text, extended_format(extended_of_double(value), text)));
}

void reply_shortest_double(struct reply *reply, double value)
{
    char text[NUMBER_DOUBLE_BYTES];
    reply->doubles_count++;
    reply_decimal(reply, slice_of(text, decimal_format_as_redis(value, text)));
}

void reply_boolean(struct reply *reply, bool value)
{
    if (reply->protocol == REPLY_RESP2) {
        append_header(reply, ':', value ? 1 : 0);
    } else {
        buf_append(reply->out, value ? "#t\r\n" : "#f\r\n", 4);
    }
}

void reply_verbatim(struct reply *reply, const char *format, struct slice bytes)
{
    if (reply->protocol == REPLY_RESP2) {
        reply_bulk(reply, bytes);
        return;
    }
    ASSERT(strlen(format) == VERBATIM_FORMAT_BYTES);
    append_header(reply, '=', bytes.size + VERBATIM_FORMAT_BYTES + 1);
    buf_append(reply->out, format, VERBATIM_FORMAT_BYTES);
    buf_append_byte(reply->out, ':');
    buf_append_slice(reply->out, bytes);
    buf_append_slice(reply->out, SLICE_LITERAL("\r\n"));
}

void reply_null(struct reply *reply)
{
    struct slice null =
        reply->protocol == REPLY_RESP2 ? SLICE_LITERAL("$-1\r\n") : SLICE_LITERAL("_\r\n");
    buf_append_slice(reply->out, null);
}

void reply_null_array(struct reply *reply)
{
    struct slice null =
        reply->protocol == REPLY_RESP2 ? SLICE_LITERAL("*-1\r\n") : SLICE_LITERAL("_\r\n");
    buf_append_slice(reply->out, null);
}

void reply_array(struct reply *reply, uint64_t count)
{
    append_header(reply, '*', count);
}

/* RESP2 knows only arrays; a map is one of keys and values in turn. */
static char map_type(const struct reply *reply, uint64_t *count)
{
    if (reply->protocol == REPLY_RESP2) {
        ASSERT(*count <= UINT64_MAX / 2);
        *count *= 2;
        return '*';
    }
    return '%';
}

void reply_map(struct reply *reply, uint64_t count)
{
    char type = map_type(reply, &count);
    append_header(reply, type, count);
}

void reply_set(struct reply *reply, uint64_t count)
{
    append_header(reply, reply->protocol == REPLY_RESP2 ? '*' : '~', count);
}

void reply_push(struct reply *reply, uint64_t count)
{
    append_header(reply, reply->protocol == REPLY_RESP2 ? '*' : '>', count);
}

size_t reply_deferred_begin(const struct reply *reply)
{
    return buf_size(reply->out);
}

static void insert_header(struct reply *reply, size_t begin, char type, uint64_t count)
{
    uint8_t header[HEADER_BYTES_MAX];
    const uint8_t *end = put_header(header, type, count);
    buf_insert(reply->out, begin, header, (size_t)(end - header));
}

void reply_deferred_array(struct reply *reply, size_t begin, uint64_t count)
{
    insert_header(reply, begin, '*', count);
}

void reply_deferred_map(struct reply *reply, size_t begin, uint64_t count)
{
    char type = map_type(reply, &count);
    insert_header(reply, begin, type, count);
}

void reply_deferred_set(struct reply *reply, size_t begin, uint64_t count)
{
    insert_header(reply, begin, reply->protocol == REPLY_RESP2 ? '*' : '~', count);
}
