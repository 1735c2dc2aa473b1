/* config_text.c -- see config_text.h. */
#include "base/config_text.h"

#include <ctype.h>
#include <string.h>

const char *config_text_begin(struct slice *text)
{
    static const struct {
        const char *bytes;
        size_t size;
        const char *encoding; /* NULL: one that we read */
    } marks[] = {
        {"\xEF\xBB\xBF", 3, NULL}, {"\xFF\xFE\0\0", 4, "UTF-32"}, {"\0\0\xFE\xFF", 4, "UTF-32"},
        {"\xFF\xFE", 2, "UTF-16"}, {"\xFE\xFF", 2, "UTF-16"},
    };
    for (size_t i = 0; i < sizeof(marks) / sizeof(marks[0]); i++) {
        size_t size = marks[i].size;
        if (text->size >= size && memcmp(text->bytes, marks[i].bytes, size) == 0) {
            *text = slice_of(text->bytes + size, text->size - size);
            return marks[i].encoding;
        }
    }
    /* Without a mark: every second byte of a plain letter is 0. */
    bool is_wide = text->size >= 2 && (text->bytes[0] == 0) != (text->bytes[1] == 0);
    return is_wide ? "UTF-16" : NULL;
}

struct slice config_text_line(struct slice *text, struct slice *end)
{
    size_t size = 0;
    while (size < text->size && text->bytes[size] != '\n' && text->bytes[size] != '\r') {
        size++;
    }
    size_t end_size = size < text->size ? 1 : 0;
    if (size + 1 < text->size && text->bytes[size] == '\r' && text->bytes[size + 1] == '\n') {
        end_size = 2;
    }
    struct slice line = slice_of(text->bytes, size);
    if (end != NULL) {
        *end = slice_of(text->bytes + size, end_size);
    }
    *text = slice_of(text->bytes + size + end_size, text->size - size - end_size);
    return line;
}

static bool is_blank(uint8_t c)
{
    return c == ' ' || c == '\t' || c == '\r';
}

static int hex_digit(uint8_t c)
{
    if (c >= '0' && c <= '9') {
        return c - '0';
    }
    uint8_t letter = c | 0x20;
    return letter >= 'a' && letter <= 'f' ? letter - 'a' + 10 : -1;
}

static uint8_t escaped(uint8_t c)
{
    switch (c) {
    case 'n':
        return '\n';
    case 'r':
        return '\r';
    case 't':
        return '\t';
    case 'a':
        return '\a';
    case 'b':
        return '\b';
    default: /* a byte, no enum: every other stands for itself */
        return c;
    }
}

/* Reads one escape behind the backslash at offset; returns the offset behind it. */
static size_t read_escape(struct slice line, size_t offset, struct buf *out)
{
    const uint8_t *at = line.bytes + offset;
    size_t left = line.size - offset;
    if (left >= 4 && at[1] == 'x' && hex_digit(at[2]) >= 0 && hex_digit(at[3]) >= 0) {
        buf_append_byte(out, (uint8_t)(hex_digit(at[2]) * 16 + hex_digit(at[3])));
        return offset + 4;
    }
    buf_append_byte(out, escaped(at[1]));
    return offset + 2;
}

/* Reads from the quote at offset to its partner; returns the offset behind it, 0 without one. */
static size_t read_quoted(struct slice line, size_t offset, struct buf *out)
{
    uint8_t quote = line.bytes[offset++];
    while (offset < line.size && line.bytes[offset] != quote) {
        uint8_t c = line.bytes[offset];
        bool is_escape =
            c == '\\' && offset + 1 < line.size && (quote == '"' || line.bytes[offset + 1] == '\'');
        if (is_escape) {
            offset = read_escape(line, offset, out);
        } else {
            buf_append_byte(out, c);
            offset++;
        }
    }
    bool is_closed = offset < line.size;
    bool is_last = is_closed && (offset + 1 == line.size || is_blank(line.bytes[offset + 1]));
    return is_last ? offset + 1 : 0;
}

static size_t read_word(struct slice line, size_t offset, struct buf *out)
{
    if (line.bytes[offset] == '"' || line.bytes[offset] == '\'') {
        return read_quoted(line, offset, out);
    }
    while (offset < line.size && !is_blank(line.bytes[offset])) {
        buf_append_byte(out, line.bytes[offset++]);
    }
    return offset;
}

bool config_words_split(struct slice line, struct config_words *words, struct buf *reason)
{
    size_t ends[CONFIG_WORDS_MAX] = {0};
    size_t offset = 0;
    *words = (struct config_words){.count = 0};
    for (;;) {
        while (offset < line.size && is_blank(line.bytes[offset])) {
            offset++;
        }
        if (offset == line.size) {
            break;
        }
        if (words->count == CONFIG_WORDS_MAX) {
            buf_append_format(reason, "Too many words in configuration line; the limit is %d",
                              CONFIG_WORDS_MAX);
            return false;
        }
        offset = read_word(line, offset, &words->bytes);
        if (offset == 0) {
            buf_append_format(reason, "Unbalanced quotes in configuration line");
            return false;
        }
        ends[words->count++] = buf_size(&words->bytes);
    }
    /* Slices only now: the buffer moves while it grows. */
    struct slice bytes = buf_slice(&words->bytes);
    for (uint32_t i = 0; i < words->count; i++) {
        size_t start = i == 0 ? 0 : ends[i - 1];
        const uint8_t *first = bytes.bytes == NULL ? NULL : bytes.bytes + start;
        words->items[i] = slice_of(first, ends[i] - start);
    }
    return true;
}

bool config_word_is_bare(struct slice word)
{
    for (size_t i = 0; i < word.size; i++) {
        uint8_t c = word.bytes[i];
        if (c <= ' ' || c >= 127 || c == '"' || c == '\'' || c == '\\') {
            return false;
        }
    }
    return true;
}

void config_words_quote(struct slice word, struct buf *out)
{
    if (word.size > 0 && word.bytes[0] != '#' && config_word_is_bare(word)) {
        buf_append_slice(out, word);
        return;
    }
    buf_append_byte(out, '"');
    for (size_t i = 0; i < word.size; i++) {
        uint8_t c = word.bytes[i];
        if (c == '"' || c == '\\') {
            buf_append_format(out, "\\%c", c);
        } else if (isprint(c)) {
            buf_append_byte(out, c);
        } else {
            buf_append_format(out, "\\x%02x", c);
        }
    }
    buf_append_byte(out, '"');
}
