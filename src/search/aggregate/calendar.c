/* calendar.c -- see calendar.h. */
#include "search/aggregate/calendar.h"

#include "base/ascii.h"
#include "base/min_max.h"
#include "base/number.h"

enum { DAY_SECONDS = 86400, ERA_DAYS = 146097, EPOCH_DAYS = 719468, LETTERS = 128 };

/* A conversion stands for another format, for a name, or for a number. */
struct conversion {
    const char *format;
    const char *const *names; /* of the values from min to max */
    int64_t min;
    int64_t max;
    uint8_t source; /* the conversion whose number it shows */
    uint8_t width;  /* of a number; of a name, 0 means all of it */
    char padding;
};

static const char *const days[] = {"Sunday",   "Monday", "Tuesday", "Wednesday",
                                   "Thursday", "Friday", "Saturday"};
static const char *const months[] = {"January",   "February", "March",    "April",
                                     "May",       "June",     "July",     "August",
                                     "September", "October",  "November", "December"};
static const char *const halves[] = {"AM", "PM"};
static const char *const small_halves[] = {"am", "pm"};

static const struct conversion conversions[LETTERS] = {
    ['c'] = {.format = "%a %b %e %H:%M:%S %Y"},
    ['D'] = {.format = "%m/%d/%y"},
    ['x'] = {.format = "%m/%d/%y"},
    ['F'] = {.format = "%Y-%m-%d"},
    ['r'] = {.format = "%I:%M:%S %p"},
    ['R'] = {.format = "%H:%M"},
    ['T'] = {.format = "%H:%M:%S"},
    ['X'] = {.format = "%H:%M:%S"},
    ['n'] = {.format = "\n"},
    ['t'] = {.format = "\t"},
    ['z'] = {.format = "+0000"},
    ['Z'] = {.format = "GMT"},
    ['a'] = {NULL, days, 0, 6, 'w', 3, 0},
    ['A'] = {NULL, days, 0, 6, 'w', 0, 0},
    ['b'] = {NULL, months, 1, 12, 'm', 3, 0},
    ['h'] = {NULL, months, 1, 12, 'm', 3, 0},
    ['B'] = {NULL, months, 1, 12, 'm', 0, 0},
    ['p'] = {NULL, halves, 0, 1, 'p', 0, 0},
    ['P'] = {NULL, small_halves, 0, 1, 'p', 0, 0},
    ['C'] = {NULL, NULL, 0, 99, 'C', 2, '0'},
    ['d'] = {NULL, NULL, 1, 31, 'd', 2, '0'},
    ['e'] = {NULL, NULL, 1, 31, 'd', 2, ' '},
    ['g'] = {NULL, NULL, 0, 99, 'g', 2, '0'},
    ['G'] = {NULL, NULL, 0, 9999, 'G', 4, 0},
    ['H'] = {NULL, NULL, 0, 23, 'H', 2, '0'},
    ['k'] = {NULL, NULL, 0, 23, 'H', 2, ' '},
    ['I'] = {NULL, NULL, 1, 12, 'I', 2, '0'},
    ['l'] = {NULL, NULL, 1, 12, 'I', 2, ' '},
    ['j'] = {NULL, NULL, 1, 366, 'j', 3, '0'},
    ['m'] = {NULL, NULL, 1, 12, 'm', 2, '0'},
    ['M'] = {NULL, NULL, 0, 59, 'M', 2, '0'},
    ['s'] = {NULL, NULL, 0, INT64_MAX, 's', 16, 0},
    ['S'] = {NULL, NULL, 0, 61, 'S', 2, '0'},
    ['u'] = {NULL, NULL, 1, 7, 'u', 1, 0},
    ['U'] = {NULL, NULL, 0, 53, 'U', 2, '0'},
    ['V'] = {NULL, NULL, 0, 53, 'V', 2, '0'},
    ['w'] = {NULL, NULL, 0, 6, 'w', 1, 0},
    ['W'] = {NULL, NULL, 0, 53, 'W', 2, '0'},
    ['y'] = {NULL, NULL, 0, 99, 'y', 2, '0'},
    ['Y'] = {NULL, NULL, 0, 9999, 'Y', 4, 0},
};

static int64_t modulo(int64_t a, int64_t b)
{
    return (a % b + b) % b;
}

static int64_t divide_down(int64_t a, int64_t b)
{
    return (a - modulo(a, b)) / b;
}

/* Years begin in March here, so that the leap day is the last one. An era has 400 years. */
static int64_t days_of(int64_t year, int64_t month, int64_t day)
{
    year -= month <= 2;
    const int64_t of_era = modulo(year, 400);
    return divide_down(year, 400) * ERA_DAYS + of_era * 365 + of_era / 4 - of_era / 100 +
           (153 * ((month + 9) % 12) + 2) / 5 + day - 1 - EPOCH_DAYS;
}

struct calendar_date calendar_date_of(int64_t seconds)
{
    const int64_t day = divide_down(seconds, DAY_SECONDS);
    struct calendar_date date = {.year = 1970 + divide_down(day * 400, ERA_DAYS),
                                 .day_of_week = modulo(day + 4, 7)};
    /* The estimate is wrong by one year at most. */
    date.year += (day >= days_of(date.year + 1, 1, 1)) - (day < days_of(date.year, 1, 1));
    date.day_of_year = day - days_of(date.year, 1, 1);
    date.month = date.day_of_year / 31 + 1;
    date.month += date.month < 12 && day >= days_of(date.year, date.month + 1, 1);
    date.day = day - days_of(date.year, date.month, 1) + 1;
    return date;
}

/* Takes a byte or a conversion from a format that is not empty. NULL: *byte stands for itself. */
static const struct conversion *take_conversion(struct slice *format, uint8_t *byte, uint8_t *flag)
{
    const uint8_t *at = format->bytes;
    const struct conversion *conversion = NULL;
    size_t size = 1;
    *byte = at[0];
    *flag = 0;
    if (at[0] == '%') {
        size_t i = 1;
        *flag = i < format->size && (at[i] == '-' || at[i] == '_' || at[i] == '0') ? at[i++] : 0;
        i += i < format->size && (at[i] == 'E' || at[i] == 'O');
        const uint8_t letter = i < format->size && at[i] < LETTERS ? at[i] : 0;
        if (conversions[letter].format != NULL || conversions[letter].source != 0) {
            conversion = &conversions[letter];
            *byte = letter;
        }
        size = conversion != NULL || letter == '%' ? i + 1 : 1;
    }
    *format = slice_of(at + size, format->size - size);
    return conversion;
}

/* ---- Formatting ---- */

struct writer {
    int64_t values[LETTERS];
    char *text;
    size_t size; /* may exceed the text's capacity */
};

static void put(struct writer *writer, const void *bytes, size_t size)
{
    if (writer->size + size < CALENDAR_TEXT_BYTES) {
        memcpy(writer->text + writer->size, bytes, size);
    }
    writer->size += size;
}

static void put_number(struct writer *writer, const struct conversion *conversion, uint8_t flag)
{
    char digits[NUMBER_INT64_BYTES];
    const size_t size = number_format_int64(writer->values[conversion->source], digits);
    const char *padding = flag == '_' ? " " : flag == '0' ? "0" : &conversion->padding;
    for (size_t i = size; i < conversion->width && flag != '-' && conversion->padding != 0; i++) {
        put(writer, padding, 1);
    }
    put(writer, digits, size);
}

static void put_format(struct writer *writer, struct slice format)
{
    while (format.size > 0 && writer->size < CALENDAR_TEXT_BYTES) {
        uint8_t byte;
        uint8_t flag;
        const struct conversion *conversion = take_conversion(&format, &byte, &flag);
        if (conversion == NULL) {
            put(writer, &byte, 1);
        } else if (conversion->format != NULL) {
            put_format(writer, slice_of_string(conversion->format));
        } else if (conversion->names != NULL) {
            const char *name =
                conversion->names[writer->values[conversion->source] - conversion->min];
            put(writer, name, conversion->width != 0 ? conversion->width : strlen(name));
        } else {
            put_number(writer, conversion, flag);
        }
    }
}

size_t calendar_format(int64_t seconds, struct slice format, char out[CALENDAR_TEXT_BYTES])
{
    const struct calendar_date date = calendar_date_of(seconds);
    const int64_t of_day = modulo(seconds, DAY_SECONDS);
    const int64_t since_monday = (date.day_of_week + 6) % 7;
    /* A week of ISO 8601 belongs to the year of its Thursday. */
    const struct calendar_date thursday =
        calendar_date_of(seconds + (3 - since_monday) * DAY_SECONDS);
    struct writer writer = {.values = {
                                ['C'] = divide_down(date.year, 100),
                                ['d'] = date.day,
                                ['g'] = modulo(thursday.year, 100),
                                ['G'] = thursday.year,
                                ['H'] = of_day / 3600,
                                ['I'] = (of_day / 3600 + 11) % 12 + 1,
                                ['j'] = date.day_of_year + 1,
                                ['m'] = date.month,
                                ['M'] = of_day / 60 % 60,
                                ['p'] = of_day >= DAY_SECONDS / 2,
                                ['s'] = seconds,
                                ['S'] = of_day % 60,
                                ['u'] = since_monday + 1,
                                ['U'] = (date.day_of_year + 7 - date.day_of_week) / 7,
                                ['V'] = thursday.day_of_year / 7 + 1,
                                ['w'] = date.day_of_week,
                                ['W'] = (date.day_of_year + 7 - since_monday) / 7,
                                ['y'] = modulo(date.year, 100),
                                ['Y'] = date.year,
                            }};
    writer.text = out;
    put_format(&writer, format);
    return writer.size < CALENDAR_TEXT_BYTES ? writer.size : 0;
}

/* ---- Parsing ---- */

struct reader {
    int64_t values[LETTERS];
    bool has[LETTERS];
    struct slice text;
};

/* -1 at the end. */
static int peek(const struct reader *reader)
{
    return reader->text.size == 0 ? -1 : reader->text.bytes[0];
}

static void skip(struct reader *reader, size_t size)
{
    reader->text = slice_of(reader->text.bytes + size, reader->text.size - size);
}

static void skip_spaces(struct reader *reader)
{
    while (ascii_is_space(peek(reader))) {
        skip(reader, 1);
    }
}

static bool take_word(struct reader *reader, const void *word, size_t size)
{
    const bool is_next =
        reader->text.size >= size &&
        slice_is_same_word(slice_of(reader->text.bytes, size), slice_of(word, size));
    if (is_next) {
        skip(reader, size);
    }
    return is_next;
}

static bool take_number(struct reader *reader, const struct conversion *conversion, int64_t *out)
{
    uint32_t count = 0;
    skip_spaces(reader);
    *out = 0;
    for (; count < conversion->width && peek(reader) >= '0' && peek(reader) <= '9' &&
           *out * 10 <= conversion->max;
         count++) {
        *out = *out * 10 + peek(reader) - '0';
        skip(reader, 1);
    }
    return count > 0 && *out >= conversion->min && *out <= conversion->max;
}

static bool take_name(struct reader *reader, const struct conversion *conversion, int64_t *out)
{
    for (*out = conversion->min; *out <= conversion->max; (*out)++) {
        const char *name = conversion->names[*out - conversion->min];
        if (take_word(reader, name, strlen(name)) ||
            take_word(reader, name, min_u64(strlen(name), 3))) {
            return true;
        }
    }
    return false;
}

/* Z, or a sign with hh, hhmm or hh:mm. */
static bool take_offset(struct reader *reader)
{
    skip_spaces(reader);
    const int sign = peek(reader) == '-' ? -1 : 1;
    int64_t hours;
    int64_t minutes = 0;
    if (!take_word(reader, "+", 1) && !take_word(reader, "-", 1)) {
        return take_word(reader, "Z", 1);
    }
    if (!take_number(reader, &conversions['H'], &hours)) {
        return false;
    }
    const bool has_minutes =
        take_word(reader, ":", 1) || (peek(reader) >= '0' && peek(reader) <= '9');
    if (has_minutes && !take_number(reader, &conversions['M'], &minutes)) {
        return false;
    }
    reader->values['z'] = sign * (hours * 3600 + minutes * 60);
    return true;
}

static bool take_format(struct reader *reader, struct slice format)
{
    bool is_good = true;
    while (format.size > 0 && is_good) {
        uint8_t byte;
        uint8_t flag;
        const struct conversion *conversion = take_conversion(&format, &byte, &flag);
        if (conversion == NULL && ascii_is_space(byte)) {
            skip_spaces(reader);
        } else if (conversion == NULL) {
            is_good = peek(reader) == byte && take_word(reader, &byte, 1);
        } else if (byte == 'z') {
            is_good = take_offset(reader);
        } else if (byte == 'Z') {
            skip_spaces(reader);
            while (peek(reader) >= 0 && !ascii_is_space(peek(reader))) {
                skip(reader, 1);
            }
        } else if (conversion->format != NULL) {
            is_good = take_format(reader, slice_of_string(conversion->format));
        } else {
            int64_t *value = &reader->values[conversion->source];
            reader->has[conversion->source] = true;
            is_good = conversion->names != NULL ? take_name(reader, conversion, value)
                                                : take_number(reader, conversion, value);
        }
    }
    return is_good;
}

/* Returns the day of the year, from 1, that %U or %W gives with a weekday. */
static int64_t day_of_week_number(const struct reader *reader, int64_t year)
{
    const int64_t first = reader->has['U'] ? 0 : 1; /* the weekday on which weeks begin */
    const int64_t weekday = reader->values[reader->has['w'] ? 'w' : 'u'];
    return modulo(first - days_of(year, 1, 1) - 4, 7) +
           (reader->values[reader->has['U'] ? 'U' : 'W'] - 1) * 7 + modulo(weekday - first, 7) + 1;
}

bool calendar_parse(struct slice text, struct slice format, int64_t *seconds)
{
    struct reader reader = {.text = text, .values = {['Y'] = 1900, ['m'] = 1}};
    if (!take_format(&reader, format)) {
        return false;
    }
    const int64_t *values = reader.values;
    const bool *has = reader.has;
    const int64_t year = has['C']   ? values['C'] * 100 + values['y']
                         : has['y'] ? values['y'] + (values['y'] >= 69 ? 1900 : 2000)
                                    : values['Y'];
    int64_t day = days_of(year, values['m'], values['d']);
    if (!has['d'] && has['j']) {
        day = days_of(year, 1, values['j']);
    } else if (!has['d'] && (has['U'] || has['W']) && (has['w'] || has['u'])) {
        day = days_of(year, 1, day_of_week_number(&reader, year));
    }
    const int64_t hour = has['I'] ? values['I'] % 12 + 12 * values['p'] : values['H'];
    *seconds = has['s']
                   ? values['s']
                   : day * DAY_SECONDS + hour * 3600 + values['M'] * 60 + values['S'] - values['z'];
    return true;
}
