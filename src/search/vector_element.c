/* vector_element.c -- see vector_element.h. */
#include "search/vector_element.h"

#include <math.h>

#include "base/double_bytes.h"
#include "base/min_max.h"

_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "elements are used as they are sent");

/* Rounds to a 16-bit format, with ties to even. Rounding to a float first would round twice. */
static uint16_t round_to_16_bits(double number, int fraction_bits)
{
    const uint64_t bits = double_to_bits(number);
    const uint64_t sign = bits >> 63 << 15;
    const uint64_t infinity = (uint64_t)0x7fff >> fraction_bits << fraction_bits;
    if (isnan(number)) {
        return (uint16_t)(infinity | (uint64_t)1 << (fraction_bits - 1));
    }
    const int bias = (1 << (14 - fraction_bits)) - 1;
    const int exponent = (int)(bits >> 52 & 0x7ff) - 1023 + bias;
    const int dropped = 52 - fraction_bits + (exponent < 1 ? 1 - exponent : 0);
    if (dropped > 53) {
        return (uint16_t)sign;
    }
    const uint64_t digits = (bits & (((uint64_t)1 << 52) - 1)) | (uint64_t)1 << 52;
    const uint64_t half = (uint64_t)1 << (dropped - 1);
    const uint64_t rounded = (digits + half - 1 + (digits >> dropped & 1)) >> dropped;
    /* The leading digit of a normal number adds 1 to the exponent. */
    const uint64_t base = exponent < 1 ? 0 : (uint64_t)(exponent - 1) << fraction_bits;
    return (uint16_t)(sign | min_u64(base + rounded, infinity));
}

static inline void set_element(enum vector_element element, double number, uint8_t *out)
{
    if (element == VECTOR_FLOAT32) {
        const float rounded = (float)number;
        memcpy(out, &rounded, sizeof(rounded));
    } else if (element == VECTOR_FLOAT64) {
        memcpy(out, &number, sizeof(number));
    } else if (vector_element_is_integer(element)) {
        *out = (uint8_t)(int)number;
    } else {
        const uint16_t rounded = round_to_16_bits(number, element == VECTOR_FLOAT16 ? 10 : 7);
        memcpy(out, &rounded, sizeof(rounded));
    }
}

bool vector_element_fits(enum vector_element element, double number)
{
    const int least = element == VECTOR_INT8 ? INT8_MIN : 0;
    return !vector_element_is_integer(element) ||
           (number >= least && number <= least + UINT8_MAX && number == (int)number);
}

void vector_element_put(enum vector_element element, double number, struct buf *out)
{
    const size_t size = vector_element_bytes(element);
    set_element(element, number, buf_reserve(out, size));
    buf_commit(out, size);
}

/* The largest absolute value of an element, or NaN if there is a NaN. */
static double find_largest(enum vector_element element, struct slice vector)
{
    const size_t size = vector_element_bytes(element);
    double largest = 0;
    for (size_t at = 0; at < vector.size; at += size) {
        const double number = fabs(vector_element_get(element, vector.bytes + at));
        if (isnan(number)) {
            return number;
        }
        largest = number > largest ? number : largest;
    }
    return largest;
}

bool vector_has_nan(enum vector_element element, struct slice vector)
{
    return isnan(find_largest(element, vector));
}

bool vector_is_finite(enum vector_element element, struct slice vector)
{
    return isfinite(find_largest(element, vector));
}

void vector_normalize(enum vector_element element, struct slice vector, uint8_t *out)
{
    const size_t size = vector_element_bytes(element);
    /* Only the squares of doubles can leave the range of a double. */
    const double largest = element == VECTOR_FLOAT64 ? find_largest(element, vector) : 1;
    const double scale = largest > 0x1p500 ? 0x1p-600 : largest < 0x1p-500 ? 0x1p600 : 1;
    double squares = 0;
    for (size_t at = 0; at < vector.size; at += size) {
        const double number = vector_element_get(element, vector.bytes + at) * scale;
        squares += number * number;
    }
    const bool has_direction = squares > 0 && isfinite(squares);
    const double length = sqrt(squares);
    for (size_t at = 0; at < vector.size; at += size) {
        const double number = vector_element_get(element, vector.bytes + at) * scale;
        set_element(element, has_direction ? number / length : NAN, out + at);
    }
}
