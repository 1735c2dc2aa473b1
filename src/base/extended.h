/* extended.h -- the 80-bit floating-point numbers of the x87, in which Redis on x86-64 adds for
 * INCRBYFLOAT: the same to the last digit on every machine, whatever its long double is.
 */
#ifndef QUORUM_BASE_EXTENDED_H
#define QUORUM_BASE_EXTENDED_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/number.h"

/* Room for extended_format's text with its NUL: sign, 4,933 digits, point, 17 decimals. */
#define EXTENDED_TEXT_BYTES NUMBER_FLOAT_TEXT_BYTES

/* mantissa * 2^exponent, or an infinity. The mantissa's highest bit is set but in zeros and in
 * numbers of the smallest exponent. */
struct extended {
    uint64_t mantissa;
    int32_t exponent;
    bool is_negative;
    bool is_infinite;
};

/* As number_parse_double, to the nearest of these numbers. Source: INCRBYFLOAT in Redis 7.0.15. */
bool extended_parse(struct slice text, struct extended *out);

/* A finite double, exactly. */
struct extended extended_of_double(double value);

/* The sum to the nearest; false, and out is untouched: it is infinite or no number. */
bool extended_add(struct extended a, struct extended b, struct extended *out);

/* Whether one finite number is below another. */
bool extended_is_less(struct extended a, struct extended b);

/* The finite number of the largest magnitude. */
static inline struct extended extended_largest(bool is_negative)
{
    return (struct extended){.mantissa = UINT64_MAX, .exponent = 16320, .is_negative = is_negative};
}

/* The product to the nearest, perhaps an infinity. */
struct extended extended_multiply(struct extended value, uint32_t factor);

/* The next whole number that is not smaller; false: it is no int64. */
bool extended_round_up(struct extended value, int64_t *out);

/*
 * Writes a finite value as INCRBYFLOAT answers: 17 decimals, never an exponent, without trailing
 * zeros and without the sign of a zero.
 *
 * Adds a NUL; returns the length without it.
 */
size_t extended_format(struct extended value, char out[EXTENDED_TEXT_BYTES]);

#endif
