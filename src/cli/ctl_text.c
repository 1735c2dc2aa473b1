/* ctl_text.c -- bytes and numbers as a person reads them. */
#include "cli/ctl_text.h"

#include <stdio.h>

#include "archive/log_time.h"
#include "base/quote.h"
#include "health/info_text.h"

void ctl_text_quote(struct buf *out, struct slice bytes, size_t shown_max)
{
    bool is_cut = shown_max != 0 && bytes.size > shown_max;
    quote_append(out, slice_of(bytes.bytes, is_cut ? shown_max : bytes.size));
    if (is_cut) {
        buf_append_format(out, "... (%zu bytes)", bytes.size);
    }
}

void ctl_text_hex(struct buf *out, struct slice bytes)
{
    for (size_t i = 0; i < bytes.size; i++) {
        buf_append_format(out, "%02x", (unsigned)bytes.bytes[i]);
    }
}

void ctl_text_time(struct buf *out, int64_t unix_ms)
{
    log_time_put_date(out, unix_ms);
}

void ctl_text_bytes(struct buf *out, uint64_t bytes)
{
    info_text_put_size(out, bytes);
}

void ctl_text_size(char out[CTL_SIZE_BYTES], uint64_t bytes)
{
    struct buf text = {0};
    ctl_text_bytes(&text, bytes);
    (void)snprintf(out, CTL_SIZE_BYTES, "%.*s", (int)buf_size(&text),
                   (const char *)buf_slice(&text).bytes);
    buf_deinit(&text);
}

void ctl_text_shell(struct buf *out, const char *text)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
                                "_-./:=,+@%";
    if (text[0] != '\0' && text[strspn(text, plain)] == '\0') {
        buf_append_slice(out, slice_of_string(text));
        return;
    }
    buf_append_byte(out, '\'');
    for (const char *at = text; *at != '\0'; at++) {
        if (*at == '\'') {
            buf_append_slice(out, slice_of_string("'\\''"));
        } else {
            buf_append_byte(out, (uint8_t)*at);
        }
    }
    buf_append_byte(out, '\'');
}

const char *ctl_text_slots(char out[CTL_SLOTS_BYTES], const struct slot_set *slots)
{
    static const char more[] = ",...";
    struct buf text = {0};
    slot_set_format(slots, ',', &text);
    buf_append_format(&text, "%s", buf_size(&text) == 0 ? "-" : "");
    const char *bytes = (const char *)buf_slice(&text).bytes;
    bool is_cut = buf_size(&text) >= CTL_SLOTS_BYTES;
    size_t size = is_cut ? CTL_SLOTS_BYTES - sizeof(more) : buf_size(&text);
    while (is_cut && bytes[size] != ',') {
        size--;
    }
    (void)snprintf(out, CTL_SLOTS_BYTES, "%.*s%s", (int)size, bytes, is_cut ? more : "");
    buf_deinit(&text);
    return out;
}

void ctl_text_flush(struct buf *out)
{
    struct slice bytes = buf_slice(out);
    if (bytes.size > 0) {
        (void)fwrite(bytes.bytes, 1, bytes.size, stdout);
    }
    buf_clear(out);
}

const char *ctl_text_http(const char *http, const char *https, char out[CTL_HTTP_TEXT_BYTES])
{
    if (http[0] != '\0') {
        return http;
    }
    (void)snprintf(out, CTL_HTTP_TEXT_BYTES, "https://%s", https);
    return https[0] == '\0' ? "-" : out;
}

void ctl_text_wrap(struct buf *out, size_t column, struct slice words)
{
    for (size_t at = column; words.size > 0;) {
        const struct slice word = slice_take_word(&words);
        if (at > column && at + 1 + word.size > CTL_TERMINAL_COLUMNS) {
            buf_append_format(out, "\n%*s", (int)column, "");
            at = column;
        } else if (at > column) {
            buf_append_byte(out, ' ');
            at++;
        }
        buf_append_slice(out, word);
        at += word.size;
    }
    buf_append_byte(out, '\n');
}
