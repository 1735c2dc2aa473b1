/* store_text.c -- see store_text.h. */
#include "cli/store/store_text.h"

#include <ctype.h>
#include <errno.h>
#include <openssl/crypto.h>
#include <stdio.h>

enum { FILE_BYTES_MAX = 1024 * 1024, PIECE_BYTES = 4096 };

int store_text_read(const char *path, struct buf *out)
{
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        return errno;
    }
    while (!feof(file) && !ferror(file) && buf_size(out) <= FILE_BYTES_MAX) {
        buf_commit(out, fread(buf_reserve(out, PIECE_BYTES), 1, PIECE_BYTES, file));
    }
    int error = ferror(file) ? errno : 0;
    (void)fclose(file);
    return buf_size(out) > FILE_BYTES_MAX ? EFBIG : error;
}

void store_text_normalize(struct buf *text)
{
    struct slice all = buf_slice(text);
    if (all.size >= 3 && memcmp(all.bytes, "\xef\xbb\xbf", 3) == 0) {
        buf_consume(text, 3);
    } else if (all.size >= 2 && memcmp(all.bytes, "\xff\xfe", 2) == 0) {
        size_t size = 0;
        for (size_t i = 2; i + 1 < all.size; i += 2) {
            bool is_ascii = all.bytes[i] < 0x80 && all.bytes[i + 1] == 0;
            text->bytes[text->head + size++] = is_ascii ? all.bytes[i] : '?';
        }
        buf_truncate(text, size);
    }
}

struct slice store_text_trim(struct slice text)
{
    while (text.size > 0 && isspace(text.bytes[0])) {
        text = slice_of(text.bytes + 1, text.size - 1);
    }
    while (text.size > 0 && isspace(text.bytes[text.size - 1])) {
        text.size--;
    }
    return text;
}

bool store_text_has_control(const char *text)
{
    while (*text != '\0' && !iscntrl((unsigned char)*text)) {
        text++;
    }
    return *text != '\0';
}

const char *store_text_string(struct buf *text)
{
    *buf_reserve(text, 1) = '\0';
    return (const char *)text->bytes + text->head;
}

void store_text_wipe(struct buf *text)
{
    if (text->bytes != NULL) {
        OPENSSL_cleanse(text->bytes, text->capacity);
    }
    buf_deinit(text);
}
