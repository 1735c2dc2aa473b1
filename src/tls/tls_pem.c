/* tls_pem.c -- see tls_pem.h. Source: RFC 7468. */
#include "tls/tls_pem.h"

#include <stdbool.h>
#include <string.h>

#define BEGIN "-----BEGIN "
#define END "-----END "
#define DASHES "-----"
#define BYTE_ORDER_MARK "\xef\xbb\xbf"

static bool begins_with(struct slice text, const char *prefix)
{
    return text.size >= strlen(prefix) && memcmp(text.bytes, prefix, strlen(prefix)) == 0;
}

static struct slice skip(struct slice text, size_t size)
{
    return slice_of(text.bytes + size, text.size - size);
}

/* Takes the next line that is not blank, without the space around it. Empty: the text has ended. */
static struct slice take_line(struct slice *text)
{
    while (text->size > 0 && (text->bytes[0] <= ' ' || begins_with(*text, BYTE_ORDER_MARK))) {
        *text = skip(*text, text->bytes[0] <= ' ' ? 1 : strlen(BYTE_ORDER_MARK));
    }
    size_t size = 0;
    while (size < text->size && text->bytes[size] != '\n' && text->bytes[size] != '\r') {
        size++;
    }
    struct slice line = slice_of(text->bytes, size);
    /* Concatenating a file without a final newline puts the next file on the END line. */
    const uint8_t *dashes =
        begins_with(line, END)
            ? memmem(line.bytes + strlen(END), size - strlen(END), DASHES, strlen(DASHES))
            : NULL;
    if (dashes != NULL) {
        line.size = (size_t)(dashes - line.bytes) + strlen(DASHES);
    }
    if (line.size > 0) {
        *text = skip(*text, line.size);
    }
    while (line.size > 0 && line.bytes[line.size - 1] <= ' ') {
        line.size--;
    }
    return line;
}

static void put_line(struct slice line, struct buf *out)
{
    buf_append_slice(out, line);
    buf_append_byte(out, '\n');
}

/* Copies the block that begins with the line first. False: it has no matching END line. */
static bool copy_block(struct slice first, struct slice *text, struct buf *out)
{
    bool was_header = false;
    put_line(first, out);
    for (struct slice line; (line = take_line(text)).size > 0;) {
        bool is_header = memchr(line.bytes, ':', line.size) != NULL; /* of an encrypted key */
        if (was_header && !is_header) {
            buf_append_byte(out, '\n');
        }
        was_header = is_header;
        put_line(line, out);
        if (line.bytes[0] == '-') {
            return begins_with(line, END) && slice_ends_with(line, DASHES) &&
                   slice_equals(skip(line, strlen(END)), skip(first, strlen(BEGIN)));
        }
    }
    return false;
}

uint32_t tls_pem_normalize(struct slice text, struct buf *out)
{
    uint32_t number = 1;
    for (struct slice line; (line = take_line(&text)).size > 0;) {
        bool is_cut_begin = text.size == 0 && line.size < strlen(BEGIN) &&
                            memcmp(line.bytes, BEGIN, line.size) == 0;
        if (is_cut_begin || begins_with(line, END)) {
            return number;
        }
        if (begins_with(line, BEGIN)) {
            if (!copy_block(line, &text, out)) {
                return number;
            }
            number++;
        }
    }
    return 0;
}
