/* utf8.c -- see utf8.h. */
#include "base/utf8.h"

#include <string.h>

static const char HEX_DIGITS[] = "0123456789abcdef";

/* ---- UTF-8 ---- */

/* The length of the well-formed sequence at bytes that begins with a byte over 0x7f; 0: none. */
static size_t multibyte_size(const uint8_t *bytes, size_t size)
{
    uint8_t lead = bytes[0];
    size_t wanted = lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : 4;
    if (lead < 0xc2 || lead > 0xf4 || size < wanted) {
        return 0;
    }
    /* The second byte's range keeps out overlong forms, surrogates and what is past U+10FFFF. */
    uint8_t low = lead == 0xe0 ? 0xa0 : lead == 0xf0 ? 0x90 : 0x80;
    uint8_t high = lead == 0xed ? 0x9f : lead == 0xf4 ? 0x8f : 0xbf;
    if (bytes[1] < low || bytes[1] > high) {
        return 0;
    }
    for (size_t i = 2; i < wanted; i++) {
        if ((bytes[i] & 0xc0) != 0x80) {
            return 0;
        }
    }
    return wanted;
}

bool utf8_is_valid(struct slice text)
{
    size_t i = 0;
    while (i < text.size) {
        uint64_t eight;
        if (text.size - i >= sizeof(eight)) {
            memcpy(&eight, text.bytes + i, sizeof(eight));
            if ((eight & 0x8080808080808080u) == 0) {
                i += sizeof(eight);
                continue;
            }
        }
        size_t step = text.bytes[i] < 0x80 ? 1 : multibyte_size(text.bytes + i, text.size - i);
        if (step == 0) {
            return false;
        }
        i += step;
    }
    return true;
}

size_t utf8_encode(uint32_t code, uint8_t bytes[4])
{
    static const uint8_t LEADS[] = {0, 0, 0xc0, 0xe0, 0xf0};
    size_t size = code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;
    for (size_t i = size - 1; i > 0; i--) {
        bytes[i] = (uint8_t)(0x80 | (code & 0x3f));
        code >>= 6;
    }
    bytes[0] = (uint8_t)(LEADS[size] | code);
    return size;
}

/* The character of a well-formed sequence. */
static uint32_t decode(const uint8_t *bytes, size_t size)
{
    uint32_t code = size == 1 ? bytes[0] : bytes[0] & (0x7fu >> size);
    for (size_t i = 1; i < size; i++) {
        code = code << 6 | (bytes[i] & 0x3fu);
    }
    return code;
}

static bool is_printable(uint32_t code)
{
    bool is_control = code < 0x20 || (code >= 0x7f && code <= 0x9f);
    bool is_separator = code == 0x2028 || code == 0x2029;
    bool is_bidirectional = code == 0x61c || code == 0x200e || code == 0x200f ||
                            (code >= 0x202a && code <= 0x202e) ||
                            (code >= 0x2066 && code <= 0x2069);
    return !is_control && !is_separator && !is_bidirectional;
}

/* Of the character that text begins with; 0: it is malformed. */
static size_t character_size(struct slice text)
{
    return text.bytes[0] < 0x80 ? 1 : multibyte_size(text.bytes, text.size);
}

uint32_t utf8_take(struct slice *text)
{
    const size_t size = character_size(*text);
    const uint32_t code = size == 0 ? 0xfffd : decode(text->bytes, size);
    const size_t taken = size == 0 ? 1 : size;
    *text = slice_of(text->bytes + taken, text->size - taken);
    return code;
}

size_t utf8_printable_size(struct slice text)
{
    size_t size = text.size == 0 ? 0 : character_size(text);
    return size > 0 && is_printable(decode(text.bytes, size)) ? size : 0;
}

/* ---- JSON ---- */

static bool is_plain_in_json(uint8_t byte)
{
    return byte >= 0x20 && byte < 0x80 && byte != '"' && byte != '\\';
}

/* Eight at a time: a bit of each byte's highest says that it is under 0x20, over 0x7f or one of the
 * two. Borrows can set further ones, but never where there is none at all. */
static bool are_plain_in_json(uint64_t eight)
{
    const uint64_t ones = 0x0101010101010101u;
    uint64_t quotes = eight ^ ones * '"';
    uint64_t backslashes = eight ^ ones * '\\';
    uint64_t found = eight | (eight - ones * 0x20) | (quotes - ones) | (backslashes - ones);
    return (found & ones * 0x80) == 0;
}

size_t utf8_plain_json_bytes(struct slice text)
{
    size_t size = 0;
    uint64_t eight;
    while (text.size - size >= sizeof(eight)) {
        memcpy(&eight, text.bytes + size, sizeof(eight));
        if (!are_plain_in_json(eight)) {
            break;
        }
        size += sizeof(eight);
    }
    while (size < text.size && is_plain_in_json(text.bytes[size])) {
        size++;
    }
    return size;
}

/* The letter that stands for a byte behind a backslash; 0: it has none. */
static uint8_t escape_letter(uint8_t byte)
{
    switch (byte) {
    case '"':
    case '\\':
        return byte;
    case '\b':
        return 'b';
    case '\f':
        return 'f';
    case '\n':
        return 'n';
    case '\r':
        return 'r';
    case '\t':
        return 't';
    default:
        return 0;
    }
}

static void escape_byte(struct buf *out, uint8_t byte)
{
    uint8_t letter = escape_letter(byte);
    buf_append_byte(out, '\\');
    if (letter != 0) {
        buf_append_byte(out, letter);
        return;
    }
    buf_append(out, "u00", 3);
    buf_append_byte(out, (uint8_t)HEX_DIGITS[byte >> 4]);
    buf_append_byte(out, (uint8_t)HEX_DIGITS[byte & 15]);
}

void utf8_escape_json(struct buf *out, struct slice text)
{
    size_t i = 0;
    while (i < text.size) {
        size_t plain = utf8_plain_json_bytes(slice_of(text.bytes + i, text.size - i));
        buf_append(out, text.bytes + i, plain);
        i += plain;
        if (i == text.size) {
            break;
        }
        if (text.bytes[i] < 0x80) {
            escape_byte(out, text.bytes[i++]);
            continue;
        }
        size_t step = multibyte_size(text.bytes + i, text.size - i);
        if (step == 0) {
            buf_append(out, "\xef\xbf\xbd", 3);
            i++;
        } else {
            buf_append(out, text.bytes + i, step);
            i += step;
        }
    }
}

uint64_t utf8_json_bytes(struct slice text)
{
    uint64_t size = 0;
    size_t i = 0;
    while (i < text.size) {
        size_t plain = utf8_plain_json_bytes(slice_of(text.bytes + i, text.size - i));
        size += plain;
        i += plain;
        for (; i < text.size && !is_plain_in_json(text.bytes[i]); i++) {
            size += text.bytes[i] >= 0x80 ? 1 : escape_letter(text.bytes[i]) != 0 ? 2 : 6;
        }
    }
    return size;
}

void utf8_append_json(struct buf *out, struct slice text)
{
    buf_append_byte(out, '"');
    utf8_escape_json(out, text);
    buf_append_byte(out, '"');
}

void utf8_append_printable_json(struct buf *out, struct slice text)
{
    size_t begin = 0;
    buf_append_byte(out, '"');
    for (size_t at = 0; at < text.size; at++) {
        size_t size =
            text.bytes[at] < 0x7f ? 0 : character_size(slice_of(text.bytes + at, text.size - at));
        if (size > 0 && !is_printable(decode(text.bytes + at, size))) {
            utf8_escape_json(out, slice_of(text.bytes + begin, at - begin));
            buf_append_format(out, "\\u%04x", (unsigned)decode(text.bytes + at, size));
            begin = at + size;
        }
    }
    if (begin < text.size) {
        utf8_escape_json(out, slice_of(text.bytes + begin, text.size - begin));
    }
    buf_append_byte(out, '"');
}
