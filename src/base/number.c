/* number.c -- numbers and their text. Integers and common doubles are printed here, for speed.
 * Other doubles are printed by libc, which rounds correctly and alike everywhere. */
#include "base/number.h"

#include <endian.h>
#include <math.h>
#include <stdio.h>

#include "base/assert.h"
#include "base/float_text.h"
#include "base/min_max.h"
#include "base/wide.h"

/* Up to this many digits no product of a digit-wise parse can overflow 64 bits. */
enum { DIGITS_SAFE = 19, DIGITS_MAX = 20 };

/* Below this, "%.17g" prints a whole number as its plain digits. */
#define WHOLE_NUMBER_LIMIT 1e17

/* The two digits of 0..99, one pair after the other. */
static const char digit_pairs[201] = "00010203040506070809101112131415161718192021222324"
                                     "25262728293031323334353637383940414243444546474849"
                                     "50515253545556575859606162636465666768697071727374"
                                     "75767778798081828384858687888990919293949596979899";

bool number_parse_uint64(struct slice text, uint64_t *out)
{
    if (text.size == 0 || text.size > DIGITS_MAX) {
        return false;
    }
    unsigned digit = (unsigned)text.bytes[0] - '0';
    if (digit > 9 || (digit == 0 && text.size > 1)) {
        return false;
    }
    uint64_t value = digit;
    for (size_t i = 1; i < text.size; i++) {
        digit = (unsigned)text.bytes[i] - '0';
        if (digit > 9) {
            return false;
        }
        if (i >= DIGITS_SAFE && value > (UINT64_MAX - digit) / 10) {
            return false;
        }
        value = value * 10 + digit;
    }
    *out = value;
    return true;
}

bool number_parse_int64(struct slice text, int64_t *out)
{
    bool negative = text.size > 1 && text.bytes[0] == '-';
    struct slice digits = negative ? slice_of(text.bytes + 1, text.size - 1) : text;
    uint64_t magnitude;
    if (!number_parse_uint64(digits, &magnitude)) {
        return false;
    }
    if (negative) {
        /* "-0" is refused: it would not come back as the text it was. */
        if (magnitude == 0 || magnitude > (uint64_t)INT64_MAX + 1) {
            return false;
        }
        *out = (int64_t)(0 - magnitude);
        return true;
    }
    if (magnitude > INT64_MAX) {
        return false;
    }
    *out = (int64_t)magnitude;
    return true;
}

bool number_parse_with_unit(struct slice text, const struct number_unit *units, uint64_t *out)
{
    size_t digits = 0;
    while (digits < text.size && text.bytes[digits] >= '0' && text.bytes[digits] <= '9') {
        digits++;
    }
    uint64_t value;
    uint64_t product;
    if (!number_parse_uint64(slice_of(text.bytes, digits), &value)) {
        return false;
    }
    struct slice suffix = slice_of(text.bytes + digits, text.size - digits);
    while (units->suffix != NULL && !slice_is_word(suffix, units->suffix)) {
        units++;
    }
    if (units->suffix == NULL || __builtin_mul_overflow(value, units->factor, &product)) {
        return false;
    }
    *out = product;
    return true;
}

bool number_parse_double(struct slice text, double *out)
{
    /* Most scores are integers, and a double holds 15 digits exactly. */
    int64_t integer = 0;
    if (text.size <= 15 && number_parse_int64(text, &integer)) {
        *out = (double)integer;
        return true;
    }
    struct float_number number;
    if (text.size >= NUMBER_FLOAT_TEXT_BYTES || !float_text_read(text, &float_double, &number)) {
        return false;
    }
    /* Out of range with digits left is a denormal number: kept, as in Redis. */
    if (number.is_out_of_range && (number.is_infinite || number.mantissa == 0)) {
        return false;
    }
    *out = float_to_double(&number);
    return true;
}

static bool is_space(uint8_t byte)
{
    return byte == ' ' || (byte >= '\t' && byte <= '\r');
}

bool number_parse_double_loosely(struct slice text, double *out, bool *in_range)
{
    const uint8_t *end = text.size > 0 ? memchr(text.bytes, '\0', text.size) : NULL;
    text.size = end != NULL ? (size_t)(end - text.bytes) : text.size;
    struct float_number number = {0};
    if (text.size > 0) {
        size_t spaces = 0;
        while (spaces < text.size && is_space(text.bytes[spaces])) {
            spaces++;
        }
        text = slice_of(text.bytes + spaces, text.size - spaces);
        if (!float_text_read(text, &float_double, &number)) {
            return false;
        }
    }
    *out = float_to_double(&number);
    *in_range = !number.is_out_of_range;
    return true;
}

/* The eight digits of a value below 10^8, with the first in the lowest byte. Each step divides all
 * parts at once, by multiplying: two of four digits by 100, then four of two digits by 10. */
static uint64_t eight_digits(uint32_t value)
{
    uint64_t fours = value / 10000 | (uint64_t)(value % 10000) << 32;
    uint64_t hundreds = (fours * 10486 >> 20) & 0x0000007f0000007fu;
    uint64_t twos = hundreds | (fours - hundreds * 100) << 16;
    uint64_t tens = (twos * 103 >> 10) & 0x000f000f000f000fu;
    return tens | (twos - tens * 10) << 8;
}

static void put_four_digits(char *out, uint64_t digits)
{
    uint32_t text = htole32((uint32_t)digits | 0x30303030u);
    memcpy(out, &text, sizeof(text));
}

/* Writes a value below 10^8, and nothing behind its last digit. */
static inline size_t format_short(uint32_t value, char *out)
{
    if (value < 10) {
        out[0] = (char)('0' + value);
        return 1;
    }
    if (value < 100) {
        memcpy(out, digit_pairs + 2 * (size_t)value, 2);
        return 2;
    }
    if (value < 1000) {
        out[0] = (char)('0' + value / 100);
        memcpy(out + 1, digit_pairs + 2 * (size_t)(value % 100), 2);
        return 3;
    }
    uint64_t digits = eight_digits(value);
    size_t zeros = (size_t)__builtin_ctzll(digits) / 8;
    put_four_digits(out, digits >> 8 * zeros);
    put_four_digits(out + 4 - zeros, digits >> 32);
    return 8 - zeros;
}

static size_t format_eight(uint64_t value, char *out)
{
    uint64_t digits = eight_digits((uint32_t)value);
    put_four_digits(out, digits);
    put_four_digits(out + 4, digits >> 32);
    return 8;
}

size_t number_format_uint64(uint64_t value, char out[NUMBER_INT64_BYTES])
{
    const uint64_t group = 100000000;
    if (value < group) {
        return format_short((uint32_t)value, out);
    }
    uint64_t high = value / group;
    size_t size = format_short((uint32_t)(high < group ? high : high / group), out);
    if (high >= group) {
        size += format_eight(high % group, out + size);
    }
    return size + format_eight(value % group, out + size);
}

size_t number_format_int64(int64_t value, char out[NUMBER_INT64_BYTES])
{
    if (value >= 0) {
        return number_format_uint64((uint64_t)value, out);
    }
    /* Negated as unsigned, where the smallest int64 has a negative. */
    char magnitude[NUMBER_INT64_BYTES];
    size_t size = number_format_uint64(0 - (uint64_t)value, magnitude);
    out[0] = '-';
    memcpy(out + 1, magnitude, size);
    return size + 1;
}

static size_t format_word(const char *word, char *out)
{
    size_t size = strlen(word);
    memcpy(out, word, size + 1);
    return size;
}

/* Formats a non-integer with a magnitude of at least 0.001 exactly as "%.17g" does. Its fraction
 * fits into 64 bits, so the arithmetic is exact. Rounding never gives an integer, because 17 digits
 * distinguish all doubles. */
static size_t format_with_fraction(double value, char *out)
{
    enum { SIGNIFICANT_DIGITS = 17 };
    const uint64_t half = UINT64_C(1) << 63;
    double magnitude = fabs(value);
    uint64_t whole = (uint64_t)magnitude;
    uint64_t fraction = (uint64_t)((magnitude - (double)whole) * 0x1p63) << 1;
    size_t size = value < 0;
    out[0] = '-';
    size_t whole_digits = number_format_uint64(whole, out + size);
    size += whole_digits;
    size_t decimals = whole > 0
                          ? SIGNIFICANT_DIGITS - whole_digits
                          : (size_t)SIGNIFICANT_DIGITS + (magnitude < 0.1) + (magnitude < 0.01);
    /* A fraction of N bits ends after N decimals. */
    decimals = min_u64(decimals, 64 - (uint64_t)__builtin_ctzll(fraction));
    uint64_t scale = 1;
    for (size_t i = 0; i < decimals; i++) {
        scale *= 10;
    }
    wide scaled = (wide)fraction * scale;
    uint64_t digits = (uint64_t)(scaled >> 64);
    digits += (uint64_t)scaled > half || ((uint64_t)scaled == half && digits % 2 == 1);
    /* Adding the scale keeps leading zeros. The point replaces its 1. */
    char text[NUMBER_INT64_BYTES];
    size_t length = number_format_uint64(scale + digits, text);
    out[size++] = '.';
    for (size_t i = 1; i < length; i++) {
        out[size++] = text[i];
    }
    while (out[size - 1] == '0') {
        size--;
    }
    out[size] = '\0';
    return size;
}

size_t number_format_double(double value, char out[NUMBER_DOUBLE_BYTES])
{
    if (isinf(value)) {
        return format_word(value > 0 ? "inf" : "-inf", out);
    }
    if (isnan(value)) {
        return format_word("nan", out);
    }
    /* Scores are mostly whole numbers; not the negative zero, whose sign is printed. */
    bool in_range = value > -WHOLE_NUMBER_LIMIT && value < WHOLE_NUMBER_LIMIT;
    if (in_range && value == (double)(int64_t)value && !(value == 0 && signbit(value))) {
        size_t size = number_format_int64((int64_t)value, out);
        out[size] = '\0';
        return size;
    }
    if (in_range && fabs(value) >= 0.001) {
        return format_with_fraction(value, out);
    }
    int size = snprintf(out, NUMBER_DOUBLE_BYTES, "%.17g", value);
    ASSERT(size > 0 && size < NUMBER_DOUBLE_BYTES);
    return (size_t)size;
}
