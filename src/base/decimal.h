/* decimal.h -- fast and exact conversions between doubles and decimal digits, in integers only. */
#ifndef QUORUM_BASE_DECIMAL_H
#define QUORUM_BASE_DECIMAL_H

#include "base/number.h"

/* The number WHOLE.FRACTION times 10^exponent, as a parser has found it. */
struct decimal {
    struct slice whole;
    struct slice fraction;
    int64_t exponent; /* within +-2^40 */
    uint64_t digits;  /* of both parts as one integer, modulo 2^64 */
};

/* The nearest double, or an infinity. A tie goes to the even one. */
double decimal_to_double(const struct decimal *decimal);

/* Writes a finite double with the fewest digits that read back as it, and returns the length. The
 * forms are 3.0, -0.0, 0.00001, 1e-6 and 1.5e16: an exponent below 0.00001 and from 10^16 on. */
size_t decimal_format_double(double value, char out[NUMBER_DOUBLE_BYTES]);

/* Writes any double as Redis does from 7.2 on, and returns the length. It also has the fewest
 * digits, in the forms 3, -0, 0.00001, 1e-7, 1.5e+30, inf and nan. */
size_t decimal_format_as_redis(double value, char out[NUMBER_DOUBLE_BYTES]);

/* Formats a double as decimal_format_as_redis does, but with exactly the digits of Redis and
 * Valkey. These read back as the same double, but for a few doubles they are not the fewest or the
 * nearest: 1e23 is 99999999999999990000000. Scripts build keys and fields from such texts, and must
 * find those that Redis has written. */
size_t decimal_format_with_redis_digits(double value, char out[NUMBER_DOUBLE_BYTES]);

#endif
