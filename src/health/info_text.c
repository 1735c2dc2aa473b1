/* info_text.c -- see info_text.h. */
#include "health/info_text.h"

#include <stdio.h>
#include <string.h>

#include "base/number.h"

bool info_text_value(const char *info, const char *key, char *out, size_t out_bytes)
{
    size_t key_size = strlen(key);
    out[0] = '\0';
    for (const char *line = info; *line != '\0'; line += strspn(line, "\r\n")) {
        size_t size = strcspn(line, "\r\n");
        if (size > key_size && strncmp(line, key, key_size) == 0 && line[key_size] == ':') {
            (void)snprintf(out, out_bytes, "%.*s", (int)(size - key_size - 1), line + key_size + 1);
            return true;
        }
        line += size;
    }
    return false;
}

uint64_t info_text_number(const char *info, const char *key, uint64_t fallback)
{
    char text[NUMBER_INT64_BYTES + 1];
    uint64_t number = fallback;
    if (info_text_value(info, key, text, sizeof(text)) &&
        !number_parse_uint64(slice_of_string(text), &number)) {
        return fallback;
    }
    return number;
}

bool info_text_is(const char *info, const char *key, const char *word)
{
    char value[32];
    return info_text_value(info, key, value, sizeof(value)) && strcmp(value, word) == 0;
}

void info_text_put_size(struct buf *out, uint64_t bytes)
{
    static const char *const units[] = {"KiB", "MiB", "GiB", "TiB"};
    if (bytes < 1024) {
        buf_append_format(out, "%llu byte%s", (unsigned long long)bytes, bytes == 1 ? "" : "s");
        return;
    }
    double value = (double)bytes / 1024;
    size_t unit = 0;
    while (value >= 1024 && unit + 1 < sizeof(units) / sizeof(units[0])) {
        value /= 1024;
        unit++;
    }
    buf_append_format(out, "%.1f %s", value, units[unit]);
}
