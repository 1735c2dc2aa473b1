/* decimal.c -- see decimal.h.
 *
 * Both directions multiply by the leading 128 bits of a power of ten. Reading follows Eisel and
 * Lemire, and compares big numbers where those bits cannot decide. Writing follows Giulietti's
 * paper "The Schubfach way to render doubles".
 */
#include "base/decimal.h"

#include <math.h>
#include <stdlib.h>

#include "base/big_number.h"
#include "base/min_max.h"
#include "base/wide.h"

enum {
    POWER_MIN = -343, /* 19 digits times a smaller power round to zero */
    POWER_MAX = 324,
    POWER_EXACT_MAX = 55, /* of 5 that fits 128 bits */
    FRACTION_BITS = 52,
    EXPONENT_MIN = -1074, /* of the last bit of a double */
    DIGITS_QUICK = 19,    /* fit 64 bits */
    DIGITS_MAX = 774,     /* more than a midpoint between two doubles has */
};

#define HIDDEN_BIT ((uint64_t)1 << FRACTION_BITS)
#define INFINITY_BITS ((uint64_t)0x7ff << FRACTION_BITS)

/* ---- Powers of ten ---- */

/* The leading 128 bits of each, rounded down. */
static wide powers[POWER_MAX - POWER_MIN + 1];

static wide leading_bits(const struct big_number *number)
{
    const uint32_t *top = &number->limbs[number->count - 1];
    const int zeros = __builtin_clz(top[0]);
    const wide bits = WIDE((uint64_t)top[0] << 32 | top[-1], (uint64_t)top[-2] << 32 | top[-3]);
    return bits << zeros | (uint64_t)top[-4] >> (32 - zeros);
}

/* It runs before main, so that no thread sees the table incomplete. */
__attribute__((constructor)) static void compute_powers(void)
{
    struct big_number number;
    big_number_set(&number, 1);
    big_number_shift_left(&number, 160);
    for (int32_t power = 0; power <= POWER_MAX; power++) {
        powers[power - POWER_MIN] = leading_bits(&number);
        big_number_multiply_add(&number, 5, 0);
    }
    big_number_set(&number, 1);
    big_number_shift_left(&number, 1400);
    for (int32_t power = -1; power >= POWER_MIN; power--) {
        big_number_multiply_add(&number, 100000000, 0);
        (void)big_number_take_digits(&number);
        powers[power - POWER_MIN] = leading_bits(&number);
    }
}

/* The exponent of the highest bit of 10^power. */
static int32_t log2_of_power(int32_t power)
{
    return (power * 1741647) >> 19;
}

/* The upper 128 of the 192 bits of a product. */
static wide multiply(wide a, uint64_t b)
{
    return (a >> 64) * b + ((wide)(uint64_t)a * b >> 64);
}

/* ---- Reading ---- */

/* The bits of the double nearest to digits * 10^power. If *is_unsure is set, the value is so close
 * to a midpoint that the next higher double may be the right one. */
static inline uint64_t round_quickly(uint64_t digits, int64_t power, bool *is_unsure)
{
    if (digits == 0 || power < POWER_MIN || power > POWER_MAX) {
        return digits == 0 || power < 0 ? 0 : INFINITY_BITS;
    }
    const int zeros = __builtin_clzll(digits);
    wide product = multiply(powers[power - POWER_MIN], digits << zeros);
    const int carry = (int)(product >> 127);
    product >>= carry; /* Bit 126 leads, and the exact product is less than 2 above. */
    const int32_t exponent = log2_of_power((int32_t)power) + 63 - zeros + carry - FRACTION_BITS;
    const int32_t lost = exponent < EXPONENT_MIN ? EXPONENT_MIN - exponent : 0;
    const int32_t dropped = 126 - FRACTION_BITS + lost;
    if (dropped > WIDE_BITS) {
        return 0;
    }
    const wide half = (wide)1 << (dropped - 1);
    const wide rest = product & (2 * half - 1);
    *is_unsure |= half - rest <= 2;
    const uint64_t mantissa = (uint64_t)(product >> (dropped - 1)) / 2 + (rest > half);
    const uint64_t field = (uint64_t)(exponent + lost - EXPONENT_MIN);
    return min_u64((field << FRACTION_BITS) + mantissa, INFINITY_BITS);
}

/* Splits the bits of a positive double into mantissa * 2^exponent. */
static uint64_t split(uint64_t bits, int32_t *exponent)
{
    const int32_t field = (int32_t)(bits >> FRACTION_BITS);
    *exponent = EXPONENT_MIN + (field > 0 ? field - 1 : 0);
    return bits % HIDDEN_BIT + (field > 0 ? HIDDEN_BIT : 0);
}

static uint32_t digit_at(const struct decimal *decimal, size_t index)
{
    const size_t whole = decimal->whole.size;
    return (index < whole ? decimal->whole.bytes[index] : decimal->fraction.bytes[index - whole]) %
           16u;
}

/* Whether the decimal, whose digits begin at first, rounds to the double above the given one. */
static bool rounds_up(const struct decimal *decimal, size_t first, uint64_t bits)
{
    const size_t count = decimal->whole.size + decimal->fraction.size;
    const size_t end = min_u64(count, first + DIGITS_MAX);
    struct big_number value;
    big_number_set(&value, 0);
    for (size_t i = first; i < end;) {
        uint32_t factor = 1;
        uint32_t group = 0;
        for (; i < end && factor < 1000000000; factor *= 10) {
            group = group * 10 + digit_at(decimal, i++);
        }
        big_number_multiply_add(&value, factor, group);
    }
    bool has_rest = false;
    for (size_t i = end; i < count; i++) {
        has_rest |= digit_at(decimal, i) != 0;
    }
    int32_t exponent;
    struct big_number midpoint;
    big_number_set(&midpoint, 2 * split(bits, &exponent) + 1);
    const int64_t fives = decimal->exponent + (int64_t)decimal->whole.size - (int64_t)end;
    const int64_t twos = fives - (exponent - 1);
    big_number_multiply_by_power_of_5(fives < 0 ? &midpoint : &value,
                                      (uint32_t)(fives < 0 ? -fives : fives));
    big_number_shift_left(twos < 0 ? &midpoint : &value, (uint32_t)(twos < 0 ? -twos : twos));
    return big_number_try_subtract(&value, &midpoint) &&
           (value.count > 0 || has_rest || bits % 2 == 1);
}

double decimal_to_double(const struct decimal *decimal)
{
    const size_t count = decimal->whole.size + decimal->fraction.size;
    size_t first = 0;
    while (count - first > DIGITS_QUICK && digit_at(decimal, first) == 0) {
        first++;
    }
    const size_t end = min_u64(count, first + DIGITS_QUICK);
    const int64_t power = decimal->exponent + (int64_t)decimal->whole.size - (int64_t)end;
    uint64_t digits = end == count ? decimal->digits : 0;
    for (size_t i = first; end < count && i < end; i++) {
        digits = digits * 10 + digit_at(decimal, i);
    }
    bool is_unsure = false;
    uint64_t bits = round_quickly(digits, power, &is_unsure);
    if (end < count && round_quickly(digits + 1, power, &is_unsure) != bits) {
        is_unsure = true;
    }
    bits += is_unsure && bits < INFINITY_BITS && rounds_up(decimal, first, bits);
    double value;
    memcpy(&value, &bits, sizeof(value));
    return value;
}

/* ---- Writing ---- */

/* The integer part of a product, made odd if it has a fraction. */
static uint64_t scale(wide factor, uint64_t value)
{
    const wide product = multiply(factor, value);
    return (uint64_t)(product >> 64) | ((uint64_t)product > 1);
}

/* The digits of a positive double, to be multiplied by 10^*power. They may end in zeros. */
static uint64_t find_shortest(uint64_t bits, int32_t *power)
{
    int32_t exponent;
    const uint64_t mantissa = split(bits, &exponent);
    const bool is_lower_closer = mantissa == HIDDEN_BIT && exponent > EXPONENT_MIN;
    /* The largest power of ten that is no wider than the interval which rounds to the double. */
    *power = (exponent * 1262611 - (is_lower_closer ? 524031 : 0)) >> 22;
    const int32_t shift = exponent + log2_of_power(-*power) + 1;
    const wide factor = powers[-*power - POWER_MIN] + (*power > 0 || -*power > POWER_EXACT_MAX);
    /* The interval and the value, in quarters of that power. */
    const uint64_t odd = mantissa % 2;
    const uint64_t low = scale(factor, (4 * mantissa - 2 + is_lower_closer) << shift) + odd;
    const uint64_t high = scale(factor, (4 * mantissa + 2) << shift) - odd;
    const uint64_t value = scale(factor, 4 * mantissa << shift);
    const uint64_t below = value / 4;
    const uint64_t tens = below / 10 * 10;
    if (tens > 0 && (low <= 4 * tens) != (4 * tens + 40 <= high)) {
        return low <= 4 * tens ? tens : tens + 10;
    }
    if ((low <= 4 * below) != (4 * below + 4 <= high)) {
        return low <= 4 * below ? below : below + 1;
    }
    return below + (value % 4 + below % 2 > 2);
}

size_t decimal_format_double(double value, char out[NUMBER_DOUBLE_BYTES])
{
    uint64_t bits;
    memcpy(&bits, &value, sizeof(bits));
    char *at = out;
    *at = '-';
    at += bits >> 63;
    bits &= INT64_MAX;
    int32_t power = 0;
    char digits[NUMBER_INT64_BYTES];
    size_t count = number_format_uint64(bits == 0 ? 0 : find_shortest(bits, &power), digits);
    const int32_t point = (int32_t)count + power; /* digits before the point */
    while (count > 1 && digits[count - 1] == '0') {
        count--;
    }
    if (point > 16 || point < -4) {
        at[0] = digits[0];
        at[1] = '.';
        memcpy(at + 2, digits + 1, count - 1);
        at += count + (count > 1);
        *at++ = 'e';
        const size_t size = number_format_int64(point - 1, digits);
        memcpy(at, digits, size);
        return (size_t)(at - out) + size;
    }
    memset(at, '0', 24);
    const size_t before = point > 0 ? (size_t)point : 1;
    at[before] = '.';
    if (point <= 0) {
        memcpy(at + 2 - point, digits, count);
        return (size_t)(at + 2 - point - out) + count;
    }
    const size_t after = minus_u64(count, before);
    memcpy(at, digits, count - after);
    memcpy(at + before + 1, digits + before, after);
    return (size_t)(at - out) + before + 1 + max_u64(after, 1);
}

/* ---- Writing as Redis does ---- */

static uint64_t find_shortest_without_zeros(uint64_t bits, int32_t *power)
{
    uint64_t digits = find_shortest(bits, power);
    for (; digits % 10 == 0; digits /= 10) {
        ++*power;
    }
    return digits;
}

static uint64_t multiply_rounded(uint64_t a, uint64_t b)
{
    return (uint64_t)(((wide)a * b + ((wide)1 << 63)) >> 64);
}

/* Returns digits and a power as find_shortest does, but uses Grisu2 from Loitsch's paper "Printing
 * floating-point numbers quickly and accurately with integers". The digits depend on the power of
 * ten that scales the double. Redis has a table of every eighth power from 10^-348 on, and uses the
 * first one that leaves at most 60 fraction bits. */
static uint64_t find_grisu_digits(uint64_t bits, int32_t *power)
{
    enum { GRID_FIRST = -348, GRID_STEP = 8, POINT_MAX = 60 };
    int32_t exponent;
    const uint64_t mantissa = split(bits, &exponent);
    const int32_t shift = __builtin_clzll(mantissa);
    exponent -= shift;
    const int32_t estimate = (-(exponent + 64 + POINT_MAX - 63) * 1262611) >> 22;
    int32_t tens = (estimate - GRID_FIRST) / GRID_STEP * GRID_STEP + GRID_FIRST;
    while (-(exponent + log2_of_power(tens) + 1) > POINT_MAX) {
        tens += GRID_STEP;
    }
    const int32_t point = -(exponent + log2_of_power(tens) + 1);
    const uint64_t factor = (uint64_t)((powers[tens - POWER_MIN] + ((wide)1 << 63)) >> 64);
    const uint64_t value = mantissa << shift;
    const uint64_t half = (uint64_t)1 << (shift - 1);
    const uint64_t high = multiply_rounded(value + half, factor) - 1;
    const uint64_t low = multiply_rounded(value - (half >> (mantissa == HIDDEN_BIT)), factor) + 1;

    /* Cuts the upper end of the interval after as few digits as keep it in the interval. */
    uint64_t width = high - low;
    uint64_t distance = high - multiply_rounded(value, factor);
    uint64_t unit = (uint64_t)1 << point;
    uint64_t digits = high >> point;
    uint64_t rest = high & (unit - 1);
    *power = -tens;
    if (rest <= width) {
        for (; digits >= 10 && rest + digits % 10 * unit <= width; digits /= 10, unit *= 10) {
            rest += digits % 10 * unit;
            ++*power;
        }
    } else {
        for (; rest >= width; --*power, width *= 10, distance *= 10) {
            digits = digits * 10 + (rest * 10 >> point);
            rest = rest * 10 & (unit - 1);
        }
    }
    /* Lowers the last digit while that brings it closer to the double. */
    for (; rest < distance && width - rest >= unit &&
           (rest + unit < distance || distance - rest > rest + unit - distance);
         rest += unit) {
        digits--;
    }
    return digits;
}

static size_t format_as_redis(double value, uint64_t (*find_digits)(uint64_t, int32_t *),
                              char out[NUMBER_DOUBLE_BYTES])
{
    if (!isfinite(value) || value == 0) {
        return number_format_double(value, out);
    }
    if (fabs(value) <= 0x1p62 && value == floor(value)) {
        return number_format_int64((int64_t)value, out);
    }
    uint64_t bits;
    memcpy(&bits, &value, sizeof(bits));
    int32_t power;
    char digits[NUMBER_INT64_BYTES];
    const size_t count = number_format_uint64(find_digits(bits & INT64_MAX, &power), digits);
    const int32_t point = (int32_t)count + power; /* digits before the point */
    memset(out, '0', NUMBER_DOUBLE_BYTES);
    char *at = out;
    if (value < 0) {
        *at++ = '-';
    }
    if (power > 7 || (power <= -7 && abs(point - 1) >= 4)) {
        at[0] = digits[0];
        at[1] = '.';
        memcpy(at + 2, digits + 1, count - 1);
        at += count + (count > 1);
        *at++ = 'e';
        *at++ = point > 0 ? '+' : '-';
        const size_t size = number_format_int64(abs(point - 1), digits);
        memcpy(at, digits, size);
        at += size;
    } else if (power >= 0) {
        memcpy(at, digits, count);
        at += point;
    } else if (point <= 0) {
        at[1] = '.';
        memcpy(at + 2 - point, digits, count);
        at += 2 - power;
    } else {
        memcpy(at, digits, (size_t)point);
        at[point] = '.';
        memcpy(at + point + 1, digits + point, (size_t)-power);
        at += count + 1;
    }
    *at = '\0';
    return (size_t)(at - out);
}

size_t decimal_format_as_redis(double value, char out[NUMBER_DOUBLE_BYTES])
{
    return format_as_redis(value, find_shortest_without_zeros, out);
}

size_t decimal_format_with_redis_digits(double value, char out[NUMBER_DOUBLE_BYTES])
{
    return format_as_redis(value, find_grisu_digits, out);
}
