/* extended.c -- see extended.h. */
#include "base/extended.h"

#include "base/assert.h"
#include "base/big_number.h"
#include "base/float_text.h"

enum {
    MANTISSA_BITS = 64,
    DECIMALS = 17,
    CHUNK_DIGITS = 9, /* that a big number gives at a time */
    INTEGER_DIGITS_MAX = 4933,
    DOUBLE_BITS = 53,
    DOUBLE_EXPONENT_MIN = -1074,
};

/* 10^17 */
static const uint64_t decimals_end = 100000000000000000;

static struct extended of_number(const struct float_number *number)
{
    return (struct extended){number->mantissa, number->exponent, number->is_negative,
                             number->is_infinite};
}

bool extended_parse(struct slice text, struct extended *out)
{
    struct float_number number;
    if (text.size >= NUMBER_FLOAT_TEXT_BYTES || !float_text_read(text, &float_extended, &number)) {
        return false;
    }
    /* Out of range with digits left is a denormal number: kept, as in Redis. */
    if (number.is_out_of_range && (number.is_infinite || number.mantissa == 0)) {
        return false;
    }
    *out = of_number(&number);
    return true;
}

/* ---- Sums ---- */

/* With the mantissa's highest bit set, whatever the exponent: for comparing and aligning. */
static struct extended align(struct extended value)
{
    int zeros = __builtin_clzll(value.mantissa);
    value.mantissa <<= zeros;
    value.exponent -= zeros;
    return value;
}

static bool is_smaller(const struct extended *a, const struct extended *b)
{
    return a->exponent != b->exponent ? a->exponent < b->exponent : a->mantissa < b->mantissa;
}

/* Of numbers that are not zero. */
static struct float_number add_aligned(struct extended larger, struct extended smaller)
{
    /* One bit above for a carry, and 63 below, where the smaller one's bits arrive. */
    const int32_t shift = MANTISSA_BITS - 1;
    uint32_t distance = (uint32_t)(larger.exponent - smaller.exponent);
    wide high = (wide)larger.mantissa << shift;
    wide whole = (wide)smaller.mantissa << shift;
    wide low = distance < WIDE_BITS ? whole >> distance : 0;
    bool has_rest = distance >= WIDE_BITS || low << distance != whole;
    bool is_difference = larger.is_negative != smaller.is_negative;
    /* What is lost below makes a difference smaller: one less, and a rest above that. */
    wide sum = is_difference ? high - low - has_rest : high + low;
    struct float_number number = {0};
    if (sum != 0) {
        float_round(sum, has_rest, larger.exponent - shift, &float_extended, &number);
        number.is_negative = larger.is_negative;
    }
    return number;
}

bool extended_add(struct extended a, struct extended b, struct extended *out)
{
    if (a.is_infinite || b.is_infinite) {
        return false;
    }
    if (a.mantissa == 0 || b.mantissa == 0) {
        *out = a.mantissa == 0 ? b : a;
        return true;
    }
    a = align(a);
    b = align(b);
    struct float_number sum = is_smaller(&a, &b) ? add_aligned(b, a) : add_aligned(a, b);
    if (sum.is_infinite) {
        return false;
    }
    *out = of_number(&sum);
    return true;
}

bool extended_is_less(struct extended a, struct extended b)
{
    struct extended difference = a; /* which has the right sign if the subtraction overflows */
    b.is_negative = !b.is_negative;
    (void)extended_add(a, b, &difference);
    return difference.is_negative && difference.mantissa != 0;
}

struct extended extended_multiply(struct extended value, uint32_t factor)
{
    struct float_number product = {.is_infinite = value.is_infinite};
    wide exact = (wide)value.mantissa * factor;
    if (exact != 0 && !value.is_infinite) {
        float_round(exact, false, value.exponent, &float_extended, &product);
    }
    product.is_negative = value.is_negative;
    return of_number(&product);
}

bool extended_round_up(struct extended value, int64_t *out)
{
    if (value.is_infinite || (value.exponent >= 0 && value.mantissa != 0)) {
        return false;
    }
    uint32_t bits = (uint32_t)-value.exponent;
    uint64_t whole = bits < MANTISSA_BITS ? value.mantissa >> bits : 0;
    bool is_whole =
        value.mantissa == 0 || (bits < MANTISSA_BITS && whole << bits == value.mantissa);
    whole += !is_whole && !value.is_negative;
    if (whole > INT64_MAX) {
        return false;
    }
    *out = value.is_negative ? -(int64_t)whole : (int64_t)whole;
    return true;
}

struct extended extended_of_double(double value)
{
    uint64_t bits;
    memcpy(&bits, &value, sizeof(bits));
    const uint64_t highest = (uint64_t)1 << (DOUBLE_BITS - 1);
    uint64_t fraction = bits & (highest - 1);
    int32_t exponent = (int32_t)(bits >> (DOUBLE_BITS - 1) & 0x7ff);
    struct extended result = {.mantissa = exponent > 0 ? fraction | highest : fraction,
                              .exponent = DOUBLE_EXPONENT_MIN + (exponent > 0 ? exponent - 1 : 0),
                              .is_negative = bits >> 63 != 0};
    return result.mantissa != 0 ? align(result) : result;
}

/* ---- Text ---- */

/* Writes the digits of a number without decimals. */
static size_t format_whole(struct extended value, char *out)
{
    struct big_number number;
    big_number_set(&number, value.mantissa);
    big_number_shift_left(&number, (uint32_t)value.exponent);
    char digits[INTEGER_DIGITS_MAX + CHUNK_DIGITS];
    size_t at = sizeof(digits);
    while (number.count > 0) {
        uint32_t chunk = big_number_take_digits(&number);
        for (uint32_t i = 0; i < CHUNK_DIGITS; i++) {
            digits[--at] = (char)('0' + chunk % 10);
            chunk /= 10;
        }
    }
    ASSERT(at < sizeof(digits)); /* 0 has none */
    while (digits[at] == '0') {
        at++;
    }
    memcpy(out, digits + at, sizeof(digits) - at);
    return sizeof(digits) - at;
}

/* Writes the digits of a number whose last bits are behind the point. */
static size_t format_parts(struct extended value, char *out)
{
    uint32_t bits = (uint32_t)-value.exponent;
    uint64_t whole = bits < MANTISSA_BITS ? value.mantissa >> bits : 0;
    uint64_t fraction = bits < MANTISSA_BITS ? value.mantissa - (whole << bits) : value.mantissa;
    uint64_t decimals = 0;
    if (bits > 0 && bits < WIDE_BITS) {
        /* Of smaller numbers none of the decimals is left. */
        wide product = (wide)fraction * decimals_end;
        wide rest = product << (WIDE_BITS - bits);
        const wide half = (wide)1 << (WIDE_BITS - 1);
        decimals = (uint64_t)(product >> bits);
        decimals += rest > half || (rest == half && decimals % 2 == 1);
    }
    if (decimals == decimals_end) {
        decimals = 0;
        whole++;
    }
    size_t size = number_format_uint64(whole, out);
    if (decimals == 0) {
        return size;
    }
    out[size++] = '.';
    for (uint32_t i = DECIMALS; i-- > 0;) {
        out[size + i] = (char)('0' + decimals % 10);
        decimals /= 10;
    }
    size += DECIMALS;
    while (out[size - 1] == '0') {
        size--;
    }
    return size;
}

size_t extended_format(struct extended value, char out[EXTENDED_TEXT_BYTES])
{
    size_t sign = value.is_negative;
    out[0] = '-';
    size_t size = value.mantissa != 0 && value.exponent >= 0 ? format_whole(value, out + sign)
                                                             : format_parts(value, out + sign);
    if (sign == 1 && size == 1 && out[1] == '0') {
        out[0] = '0';
        sign = 0;
    }
    out[sign + size] = '\0';
    return sign + size;
}
