/* ctl_moment.c -- see ctl_moment.h. */
#include "cli/ctl_moment.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/number.h"

enum { SECONDS_OF_CENTURY = 978307200, DIGITS_OF_MS = 3 }; /* 2001-01-01 */

#define SECONDS_MAX UINT64_C(253402300799) /* the end of the year 9999 */

/* Behind the seconds: ".123", or nothing. */
static const char *read_milliseconds(const char *text, int *out)
{
    int factor = 100;
    *out = 0;
    if (text[0] != '.') {
        return text;
    }
    size_t digits = strspn(++text, "0123456789");
    for (size_t i = 0; i < digits && i < DIGITS_OF_MS; i++, factor /= 10) {
        *out += (text[i] - '0') * factor;
    }
    return digits == 0 ? NULL : text + digits;
}

/* What is behind the date; NULL: no time of day. */
static const char *read_time_of_day(const char *text, struct tm *parts, int *milliseconds)
{
    *milliseconds = 0;
    if (text[0] != 'T' && text[0] != ' ') {
        return text[0] == '\0' ? text : NULL;
    }
    text = strptime(text + 1, "%H:%M", parts);
    if (text != NULL && text[0] == ':') {
        text = strptime(text, ":%S", parts);
        text = text == NULL ? NULL : read_milliseconds(text, milliseconds);
    }
    return text;
}

static bool read_date(const char *text, int64_t *unix_ms)
{
    struct tm parts = {.tm_isdst = -1};
    int milliseconds;
    const char *rest = strptime(text, "%Y-%m-%d", &parts);
    rest = rest == NULL ? NULL : read_time_of_day(rest, &parts, &milliseconds);
    if (rest == NULL) {
        return false;
    }
    struct tm as_typed = parts;
    bool has_zone = rest[0] != '\0';
    if (has_zone) {
        rest = strptime(rest, "%z", &parts);
        if (rest == NULL || rest[0] != '\0') {
            return false;
        }
    }
    int64_t offset = has_zone ? parts.tm_gmtoff : 0;
    time_t seconds = has_zone ? timegm(&parts) : mktime(&parts);
    *unix_ms = ((int64_t)seconds - offset) * 1000 + milliseconds;
    return parts.tm_mday == as_typed.tm_mday; /* There is no 30th of February. */
}

static bool read_seconds(const char *text, int64_t *unix_ms)
{
    const size_t size = strcspn(text, ".");
    uint64_t seconds;
    int milliseconds;
    const char *rest = read_milliseconds(text + size, &milliseconds);
    if (rest == NULL || rest[0] != '\0' || !number_parse_uint64(slice_of(text, size), &seconds) ||
        seconds > SECONDS_MAX) {
        return false;
    }
    *unix_ms = (int64_t)seconds * 1000 + milliseconds;
    return true;
}

bool ctl_moment_parse(const char *text, uint64_t last_index, struct ctl_moment *out)
{
    uint64_t number;
    *out = (struct ctl_moment){.is_time = true};
    if (text[0] == '@') {
        return read_seconds(text + 1, &out->unix_ms);
    }
    if (!number_parse_uint64(slice_of_string(text), &number)) {
        return read_date(text, &out->unix_ms);
    }
    out->is_time = number > last_index && number >= SECONDS_OF_CENTURY;
    if (!out->is_time) {
        out->index = number;
        return number > 0;
    }
    return read_seconds(text, &out->unix_ms);
}
