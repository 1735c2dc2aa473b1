/* functions.c -- see functions.h. */
#include "search/aggregate/functions.h"

#include <math.h>

#include "base/elementary.h"
#include "base/trigonometry.h"
#include "search/aggregate/calendar.h"

enum { MINUTE = 60, HOUR = 60 * MINUTE, DAY = 24 * HOUR };

static void *take(struct function_call *call, size_t size)
{
    *call->bytes += size;
    if (*call->bytes > FUNCTION_RESULT_BYTES_MAX) {
        search_fail(call->error,
                    "ERR the results of an expression exceed %d bytes in %s(); use shorter values",
                    FUNCTION_RESULT_BYTES_MAX, call->function->name);
        return NULL;
    }
    return datum_store_take(call->store, size, call->work);
}

static bool give_number(struct function_call *call, double number)
{
    call->result = datum_of_number(number);
    return true;
}

static bool give_copy(struct function_call *call, struct slice text)
{
    void *bytes = take(call, text.size);
    if (bytes != NULL) {
        call->result = datum_of_text(slice_of(memcpy(bytes, text.bytes, text.size), text.size));
    }
    return bytes != NULL;
}

static bool get_number(const struct function_call *call, uint32_t position, double *out)
{
    return call->to_number(&call->arguments[position], out, call->work);
}

/* ---- Numbers ---- */

static bool run_math(struct function_call *call)
{
    double x;
    return give_number(call, get_number(call, 0, &x) ? call->function->compute(x) : NAN);
}

static double binary_logarithm(double x)
{
    int exponent;
    return frexp(x, &exponent) == 0.5 ? exponent - 1 : elementary_log(x) / 0x1.62e42fefa39efp-1;
}

static bool run_exists(struct function_call *call)
{
    return give_number(call, call->arguments[0].kind != DATUM_MISSING);
}

static bool run_to_number(struct function_call *call)
{
    const struct datum *value = &call->arguments[0];
    const struct slice text = value->kind == DATUM_TEXT ? value->text : SLICE_LITERAL("(null)");
    double x;
    return get_number(call, 0, &x)
               ? give_number(call, x)
               : search_fail(call->error, "to_number: cannot convert string '%.*s'",
                             SEARCH_SHOWN(text));
}

/* Takes a point from two numbers, or from one text with a comma or a space between them. */
static bool take_point(const struct function_call *call, uint32_t *position, double out[2])
{
    if (*position + 1 < call->count && get_number(call, *position, &out[0])) {
        *position += 2;
        return get_number(call, *position - 1, &out[1]);
    }
    if (*position == call->count || call->arguments[*position].kind != DATUM_TEXT) {
        return false;
    }
    enum { POINT_BYTES_MAX = 128 };
    const struct slice text = call->arguments[(*position)++].text;
    for (size_t end = 0; end < text.size && text.size <= POINT_BYTES_MAX; end++) {
        if (text.bytes[end] == ',' || text.bytes[end] == ' ') {
            size_t next = end + 1;
            while (next < text.size && text.bytes[next] == ' ') {
                next++;
            }
            return number_parse_double(slice_of(text.bytes, end), &out[0]) &&
                   number_parse_double(slice_of(text.bytes + next, text.size - next), &out[1]);
        }
    }
    return false;
}

/* The haversine formula on Redis's sphere, in meters with two decimals. */
static bool run_geodistance(struct function_call *call)
{
    static const double radians = 0x1.921fb54442d18p+1 / 180;
    static const double earth_meters = 6372797.560856;
    double a[2];
    double b[2];
    uint32_t position = 0;
    if (!take_point(call, &position, a) || !take_point(call, &position, b) ||
        position != call->count) {
        return give_number(call, NAN);
    }
    const double u = trigonometry_sine((b[1] - a[1]) * radians / 2);
    const double v = trigonometry_sine((b[0] - a[0]) * radians / 2);
    const double chord = sqrt(u * u + trigonometry_cosine(a[1] * radians) *
                                          trigonometry_cosine(b[1] * radians) * v * v);
    const double meters = 2 * earth_meters * trigonometry_arcsine(chord > 1 ? 1 : chord);
    return give_number(call, round(meters * 100) / 100);
}

/* ---- Texts ---- */

static bool change_case(struct function_call *call, uint8_t first_letter)
{
    if (call->arguments[0].kind != DATUM_TEXT) {
        return true;
    }
    const struct slice text = call->arguments[0].text;
    uint8_t *bytes = take(call, text.size);
    if (bytes == NULL) {
        return false;
    }
    for (size_t i = 0; i < text.size; i++) {
        const uint8_t byte = text.bytes[i];
        bytes[i] = byte >= first_letter && byte < first_letter + 26 ? byte ^ ('a' ^ 'A') : byte;
        search_charge(call->work, 1);
    }
    call->result = datum_of_text(slice_of(bytes, text.size));
    return true;
}

static bool run_lower(struct function_call *call)
{
    return change_case(call, 'A');
}

static bool run_upper(struct function_call *call)
{
    return change_case(call, 'a');
}

static bool run_strlen(struct function_call *call)
{
    return give_number(call, (double)call->arguments[0].text.size);
}

static bool run_startswith(struct function_call *call)
{
    const struct slice text = call->arguments[0].text;
    const struct slice prefix = call->arguments[1].text;
    search_charge(call->work, prefix.size / 32);
    return give_number(call, prefix.size <= text.size &&
                                 slice_equals(slice_of(text.bytes, prefix.size), prefix));
}

/* Counts the occurrences, which may overlap. */
static bool run_contains(struct function_call *call)
{
    const struct slice text = call->arguments[0].text;
    const struct slice part = call->arguments[1].text;
    if (part.size == 0) {
        return give_number(call, (double)text.size + 1);
    }
    double count = 0;
    for (size_t i = 0; i + part.size <= text.size; i++) {
        const bool may_match = text.bytes[i] == part.bytes[0];
        count += may_match && memcmp(text.bytes + i, part.bytes, part.size) == 0;
        if (!search_spend(call->work, may_match ? 2 + part.size / 32 : 1)) {
            return false;
        }
    }
    return give_number(call, count);
}

/* A negative position counts from the end. */
static size_t clamp_position(double position, size_t size)
{
    position = trunc(position);
    position += position < 0 ? (double)size : 0;
    return position >= (double)size ? size : position > 0 ? (size_t)position : 0;
}

static bool run_substr(struct function_call *call)
{
    const struct slice text = call->arguments[0].text;
    double offset;
    double length;
    if (!get_number(call, 1, &offset) || !get_number(call, 2, &length)) {
        return search_fail(call->error, "Invalid type for the offset or length in function "
                                        "'substr': expected a number");
    }
    const size_t start = clamp_position(offset, text.size);
    const size_t size = clamp_position(length, text.size - start);
    call->result = datum_of_text(slice_of(size == 0 ? NULL : text.bytes + start, size));
    return true;
}

static struct slice text_of(const struct function_call *call, const struct datum *value,
                            char digits[NUMBER_DOUBLE_BYTES])
{
    if (value->kind == DATUM_NUMBER) {
        search_charge(call->work, 50);
        return datum_format_number(value->number, digits);
    }
    return value->kind == DATUM_TEXT ? value->text : SLICE_LITERAL("");
}

static bool run_to_str(struct function_call *call)
{
    char digits[NUMBER_DOUBLE_BYTES];
    call->result = call->arguments[0];
    return call->result.kind == DATUM_TEXT ||
           give_copy(call, text_of(call, &call->arguments[0], digits));
}

/* Without bytes, it only finds the size. */
static bool write_format(struct function_call *call, uint8_t *bytes, size_t *size)
{
    const struct slice format = call->arguments[0].text;
    uint32_t next = 1;
    *size = 0;
    for (size_t i = 0; i < format.size; i++) {
        char digits[NUMBER_DOUBLE_BYTES];
        struct slice piece = slice_of(format.bytes + i, 1);
        if (format.bytes[i] == '%' && ++i == format.size) {
            return search_fail(call->error, "Bad format string! It ends with %%");
        }
        if (piece.bytes[0] == '%' && format.bytes[i] != '%') {
            if (next == call->count) {
                return search_fail(call->error, "Not enough arguments for format");
            }
            if (format.bytes[i] != 's') {
                return search_fail(call->error, "Unknown format specifier passed; use %%s");
            }
            const struct datum *value = &call->arguments[next++];
            piece =
                value->kind == DATUM_NULL ? SLICE_LITERAL("(null)") : text_of(call, value, digits);
        }
        if (bytes != NULL && piece.size > 0) {
            memcpy(bytes + *size, piece.bytes, piece.size);
        }
        *size += piece.size;
        search_charge(call->work, 2 + piece.size / 32);
    }
    return true;
}

static bool run_format(struct function_call *call)
{
    size_t size;
    uint8_t *bytes = write_format(call, NULL, &size) ? take(call, size) : NULL;
    call->result = datum_of_text(slice_of(bytes, size));
    return bytes != NULL && write_format(call, bytes, &size);
}

enum { IS_SEPARATOR = 1, IS_STRIPPED = 2 };

/* Returns the number of pieces that are not empty. Without items, it only counts them. */
static uint32_t find_pieces(struct function_call *call, const uint8_t *classes, struct datum *items)
{
    const struct slice text = call->arguments[0].text;
    uint32_t count = 0;
    struct slice piece = {0};
    for (size_t i = 0; i <= text.size; i++) {
        const uint8_t class = i == text.size ? IS_SEPARATOR : classes[text.bytes[i]];
        if (class == 0) {
            piece.bytes = piece.size == 0 ? text.bytes + i : piece.bytes;
            piece.size = (size_t)(text.bytes + i + 1 - piece.bytes);
        } else if (class == IS_SEPARATOR && piece.size > 0) {
            if (items != NULL) {
                items[count] = datum_of_text(piece);
            }
            count++;
            piece.size = 0;
        }
        search_charge(call->work, 1);
    }
    return count;
}

static void classify(struct function_call *call, uint8_t *classes, struct slice set, uint8_t class)
{
    for (size_t i = 0; i < set.size; i++) {
        classes[set.bytes[i]] = class;
        search_charge(call->work, 1);
    }
}

static bool run_split(struct function_call *call)
{
    uint8_t classes[256] = {0};
    classify(call, classes, call->count > 2 ? call->arguments[2].text : SLICE_LITERAL(" "),
             IS_STRIPPED);
    classify(call, classes, call->count > 1 ? call->arguments[1].text : SLICE_LITERAL(","),
             IS_SEPARATOR);
    /* The limit of results must not depend on the machine's sizeof. */
    enum { ITEM_BYTES = 24 };
    _Static_assert(sizeof(struct datum) <= ITEM_BYTES, "an item fits");
    struct datum *items = take(call, (size_t)find_pieces(call, classes, NULL) * ITEM_BYTES);
    if (items != NULL) {
        call->result = datum_of_array(items, find_pieces(call, classes, items));
    }
    return items != NULL;
}

/* ---- Times ---- */

static bool run_timefmt(struct function_call *call)
{
    double x;
    char text[CALENDAR_TEXT_BYTES];
    if (!get_number(call, 0, &x) || !(fabs(x) < CALENDAR_SECONDS_MAX)) {
        return true;
    }
    const struct slice format = call->count > 1 ? call->arguments[1].text : SLICE_LITERAL("%FT%TZ");
    const size_t size = calendar_format((int64_t)x, format, text);
    search_charge(call->work, size == 0 ? 4 * sizeof(text) : 4 * size);
    return size == 0 || give_copy(call, slice_of(text, size));
}

static bool run_parsetime(struct function_call *call)
{
    const struct slice text = call->arguments[0].text;
    const struct slice format = call->arguments[1].text;
    int64_t seconds;
    if (text.size > CALENDAR_TEXT_BYTES || format.size > CALENDAR_TEXT_BYTES) {
        return true;
    }
    search_charge(call->work, 4 * (text.size + format.size));
    return !calendar_parse(text, format, &seconds) || give_number(call, (double)seconds);
}

static bool run_time(struct function_call *call)
{
    double x;
    return !get_number(call, 0, &x) || !(x >= 0 && x < CALENDAR_SECONDS_MAX) ||
           give_number(call, call->function->compute(floor(x)));
}

static double start_of(double time, int64_t unit)
{
    return (double)((int64_t)time - (int64_t)time % unit);
}

static double start_of_minute(double time)
{
    return start_of(time, MINUTE);
}

static double start_of_hour(double time)
{
    return start_of(time, HOUR);
}

static double start_of_day(double time)
{
    return start_of(time, DAY);
}

static double day_of_month(double time)
{
    return (double)calendar_date_of((int64_t)time).day;
}

static double start_of_month(double time)
{
    return start_of_day(time) - (day_of_month(time) - 1) * DAY;
}

static double day_of_week(double time)
{
    return (double)calendar_date_of((int64_t)time).day_of_week;
}

static double day_of_year(double time)
{
    return (double)calendar_date_of((int64_t)time).day_of_year;
}

static double month_of_year(double time)
{
    return (double)calendar_date_of((int64_t)time).month - 1;
}

static double year_of(double time)
{
    return (double)calendar_date_of((int64_t)time).year;
}

static const struct function functions[] = {
    {"exists", 1, 1, 0, 1, run_exists, NULL},
    {"log", 1, 1, 0, 200, run_math, elementary_log},
    {"log2", 1, 1, 0, 200, run_math, binary_logarithm},
    {"exp", 1, 1, 0, 200, run_math, elementary_exp},
    {"sqrt", 1, 1, 0, 4, run_math, sqrt},
    {"abs", 1, 1, 0, 2, run_math, fabs},
    {"ceil", 1, 1, 0, 2, run_math, ceil},
    {"floor", 1, 1, 0, 2, run_math, floor},
    {"to_number", 1, 1, 0, 2, run_to_number, NULL},
    {"geodistance", 2, 4, 0, 1000, run_geodistance, NULL},
    {"upper", 1, 1, 0, 4, run_upper, NULL},
    {"lower", 1, 1, 0, 4, run_lower, NULL},
    {"strlen", 1, 1, 1, 2, run_strlen, NULL},
    {"startswith", 2, 2, 3, 4, run_startswith, NULL},
    {"contains", 2, 2, 3, 4, run_contains, NULL},
    {"substr", 3, 3, 1, 8, run_substr, NULL},
    {"to_str", 1, 1, 0, 4, run_to_str, NULL},
    {"format", 1, UINT32_MAX, 1, 8, run_format, NULL},
    {"split", 1, 3, 7, 16, run_split, NULL},
    {"timefmt", 1, 2, 2, 50, run_timefmt, NULL},
    {"parsetime", 2, 2, 3, 50, run_parsetime, NULL},
    {"minute", 1, 1, 0, 8, run_time, start_of_minute},
    {"hour", 1, 1, 0, 8, run_time, start_of_hour},
    {"day", 1, 1, 0, 8, run_time, start_of_day},
    {"month", 1, 1, 0, 20, run_time, start_of_month},
    {"dayofweek", 1, 1, 0, 20, run_time, day_of_week},
    {"dayofmonth", 1, 1, 0, 20, run_time, day_of_month},
    {"dayofyear", 1, 1, 0, 20, run_time, day_of_year},
    {"monthofyear", 1, 1, 0, 20, run_time, month_of_year},
    {"year", 1, 1, 0, 20, run_time, year_of},
};

const struct function *function_find(struct slice name)
{
    for (size_t i = 0; i < sizeof(functions) / sizeof(functions[0]); i++) {
        if (slice_is_word(name, functions[i].name)) {
            return &functions[i];
        }
    }
    return NULL;
}

bool function_run(struct function_call *call)
{
    const struct function *function = call->function;
    for (uint32_t i = 0; i < call->count && function->texts >> i != 0; i++) {
        if ((function->texts >> i & 1) != 0 && call->arguments[i].kind != DATUM_TEXT) {
            return search_fail(call->error,
                               "Invalid type for argument %u in function '%s': expected a string",
                               i, function->name);
        }
    }
    call->result = (struct datum){.kind = DATUM_NULL};
    return function->run(call) && search_spend(call->work, function->steps);
}
