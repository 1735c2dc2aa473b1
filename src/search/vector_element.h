/* vector_element.h -- converts between numbers and the elements of vectors. */
#ifndef QUORUM_SEARCH_VECTOR_ELEMENT_H
#define QUORUM_SEARCH_VECTOR_ELEMENT_H

#include <string.h>

#include "search/schema.h"

static inline size_t vector_element_bytes(enum vector_element element)
{
    return vector_bytes(&(struct vector_options){.element = element, .dimension = 1});
}

static inline float float_from_bits(uint32_t bits)
{
    float number;
    memcpy(&number, &bits, sizeof(number));
    return number;
}

static inline int vector_element_get_integer(enum vector_element element, const uint8_t *bytes)
{
    return element == VECTOR_INT8 ? (int8_t)bytes[0] : bytes[0];
}

/* Reads an element of any floating-point type but FLOAT64. */
static inline float vector_element_get_float(enum vector_element element, const uint8_t *bytes)
{
    if (element == VECTOR_FLOAT32) {
        float number;
        memcpy(&number, bytes, sizeof(number));
        return number;
    }
    const uint32_t bits = bytes[0] | (uint32_t)bytes[1] << 8;
    if (element == VECTOR_BFLOAT16) {
        return float_from_bits(bits << 16);
    }
    const uint32_t rest = bits & 0x7fff;
    const float magnitude = rest < 0x400    ? (float)rest * 0x1p-24F
                            : rest < 0x7c00 ? float_from_bits((rest << 13) + ((127 - 15) << 23))
                                            : float_from_bits(rest << 13 | 0x7f800000);
    return bits == rest ? magnitude : -magnitude;
}

static inline double vector_element_get(enum vector_element element, const uint8_t *bytes)
{
    if (vector_element_is_integer(element)) {
        return vector_element_get_integer(element, bytes);
    }
    if (element != VECTOR_FLOAT64) {
        return vector_element_get_float(element, bytes);
    }
    double number;
    memcpy(&number, bytes, sizeof(number));
    return number;
}

/* Returns false if the type is an integer type that cannot represent the number. */
bool vector_element_fits(enum vector_element element, double number);

/* Appends the nearest element, little-endian. The number has to fit. */
void vector_element_put(enum vector_element element, double number, struct buf *out);

/* Whether a vector of whole elements has a NaN. Infinities are allowed. */
bool vector_has_nan(enum vector_element element, struct slice vector);

/* Whether a vector of whole elements has neither a NaN nor an infinity. */
bool vector_is_finite(enum vector_element element, struct slice vector);

/* Writes the vector of length 1 that has the same direction. All its elements are NaN if there is
 * no direction, because the vector is zero or not finite. The type must not be an integer. */
void vector_normalize(enum vector_element element, struct slice vector, uint8_t *out);

#endif
