/* quote.c -- see quote.h. */
#include "base/quote.h"

#include "base/utf8.h"

enum { ESCAPE_BYTES_MAX = 4 };

static bool is_plain(uint8_t byte)
{
    return byte >= ' ' && byte <= '~' && byte != '"' && byte != '\\';
}

/* Returns the size of the escape. */
static size_t escape(uint8_t byte, char out[ESCAPE_BYTES_MAX])
{
    static const char special[] = "\\\"\n\r\t\a\b";
    static const char letters[] = "\\\"nrtab";
    static const char digits[] = "0123456789abcdef";
    const char *found = byte == 0 ? NULL : strchr(special, byte);
    out[0] = '\\';
    if (found != NULL) {
        out[1] = letters[found - special];
        return 2;
    }
    out[1] = 'x';
    out[2] = digits[byte >> 4];
    out[3] = digits[byte & 15];
    return 4;
}

void quote_append(struct buf *out, struct slice bytes)
{
    buf_append_byte(out, '"');
    size_t i = 0;
    while (i < bytes.size) {
        size_t begin = i;
        while (i < bytes.size && is_plain(bytes.bytes[i])) {
            i++;
        }
        buf_append(out, bytes.bytes + begin, i - begin);
        if (i < bytes.size) {
            char escaped[ESCAPE_BYTES_MAX];
            buf_append(out, escaped, escape(bytes.bytes[i], escaped));
            i++;
        }
    }
    buf_append_byte(out, '"');
}

size_t quote_line(struct slice text, char *out, size_t out_size)
{
    size_t taken = 0;
    size_t written = 0;
    while (taken < text.size) {
        char escaped[ESCAPE_BYTES_MAX];
        size_t printable = utf8_printable_size(slice_of(text.bytes + taken, text.size - taken));
        struct slice piece = printable > 0 ? slice_of(text.bytes + taken, printable)
                                           : slice_of(escaped, escape(text.bytes[taken], escaped));
        if (written + piece.size >= out_size) {
            break;
        }
        memcpy(out + written, piece.bytes, piece.size);
        written += piece.size;
        taken += printable > 0 ? printable : 1;
    }
    out[written] = '\0';
    return taken;
}

void quote_append_line(struct buf *out, struct slice text)
{
    while (text.size > 0) {
        char part[256];
        size_t taken = quote_line(text, part, sizeof(part));
        buf_append_slice(out, slice_of_string(part));
        text = slice_of(text.bytes + taken, text.size - taken);
    }
}
