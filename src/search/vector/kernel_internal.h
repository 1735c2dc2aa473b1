/* kernel_internal.h -- the loop that the kernels of all instruction sets share.
 *
 * The file of an instruction set defines KERNEL_TARGET, and these functions for KIND floats and
 * doubles, before it uses DEFINE_KERNEL_SET:
 *
 *   load_KIND(element, bytes)         fills a register of the type KIND_lanes
 *   multiply_add_KIND(a, b, sums)
 *   total_KIND(sums)                  adds the lanes
 *   tail_KIND                         as scalar_sum_KIND, for less than one register
 */
#ifndef QUORUM_SEARCH_VECTOR_KERNEL_INTERNAL_H
#define QUORUM_SEARCH_VECTOR_KERNEL_INTERNAL_H

#include "search/vector/kernel.h"

#define KERNEL_INLINE static inline __attribute__((always_inline))

extern const struct kernel_set kernels_avx2;
extern const struct kernel_set kernels_avx512;
extern const struct kernel_set kernels_neon;

KERNEL_INLINE float scalar_sum_floats(enum vector_element element, bool is_squares,
                                      const uint8_t *a, const uint8_t *b, size_t size)
{
    float sum = 0;
    for (size_t at = 0; at < size; at += element == VECTOR_FLOAT32 ? 4 : 2) {
        const float x = vector_element_get_float(element, a + at);
        const float y = vector_element_get_float(element, b + at);
        sum += is_squares ? (x - y) * (x - y) : x * y;
    }
    return sum;
}

KERNEL_INLINE double scalar_sum_doubles(enum vector_element element, bool is_squares,
                                        const uint8_t *a, const uint8_t *b, size_t size)
{
    double sum = 0;
    for (size_t at = 0; at < size; at += sizeof(double)) {
        const double x = vector_element_get(element, a + at);
        const double y = vector_element_get(element, b + at);
        sum += is_squares ? (x - y) * (x - y) : x * y;
    }
    return sum;
}

/* A search mostly waits for memory, so a kernel does not read the rest of a vector that is already
 * too far away. It compares with the bound after this many bytes. */
enum { KERNEL_CHECK_BYTES = 512 };

#define KERNEL_ADD(kind, element, is_squares, sums, offset)                                        \
    do {                                                                                           \
        const kind##_lanes x = load_##kind(element, a + (offset));                                 \
        const kind##_lanes y = load_##kind(element, b + (offset));                                 \
        (sums) = (is_squares) ? multiply_add_##kind(x - y, x - y, sums)                            \
                              : multiply_add_##kind(x, y, sums);                                   \
    } while (0)

/* Four independent sums hide the latency of the additions. */
#define DEFINE_KERNEL(name, kind, element, is_squares)                                             \
    KERNEL_TARGET static double name(const uint8_t *a, const uint8_t *b, size_t size,              \
                                     double bound)                                                 \
    {                                                                                              \
        const bool is_widened = (element) == VECTOR_FLOAT16 || (element) == VECTOR_BFLOAT16;       \
        const size_t step = sizeof(kind##_lanes) / (is_widened ? 2 : 1);                           \
        kind##_lanes s0 = {0}, s1 = {0}, s2 = {0}, s3 = {0};                                       \
        size_t at = 0;                                                                             \
        while (at + 4 * step <= size) {                                                            \
            KERNEL_ADD(kind, element, is_squares, s0, at);                                         \
            KERNEL_ADD(kind, element, is_squares, s1, at + step);                                  \
            KERNEL_ADD(kind, element, is_squares, s2, at + 2 * step);                              \
            KERNEL_ADD(kind, element, is_squares, s3, at + 3 * step);                              \
            at += 4 * step;                                                                        \
            if ((is_squares) && at % KERNEL_CHECK_BYTES == 0) {                                    \
                const double sum = total_##kind((s0 + s1) + (s2 + s3));                            \
                if (sum > bound) {                                                                 \
                    return sum;                                                                    \
                }                                                                                  \
            }                                                                                      \
        }                                                                                          \
        for (; at + step <= size; at += step) {                                                    \
            KERNEL_ADD(kind, element, is_squares, s0, at);                                         \
        }                                                                                          \
        return total_##kind((s0 + s1) + (s2 + s3)) +                                               \
               (at < size ? tail_##kind(element, is_squares, a + at, b + at, size - at) : 0);      \
    }

_Static_assert((int64_t)UINT8_MAX *UINT8_MAX *SCHEMA_DIMENSION_MAX <= INT32_MAX, "sums fit");

KERNEL_INLINE int32_t sum_integers(enum vector_element element, bool is_squares, const uint8_t *a,
                                   const uint8_t *b, size_t size)
{
    int32_t sum = 0;
    for (size_t at = 0; at < size; at++) {
        const int16_t x = (int16_t)vector_element_get_integer(element, a + at);
        const int16_t y = (int16_t)vector_element_get_integer(element, b + at);
        const int16_t difference = (int16_t)(x - y);
        sum += is_squares ? difference * difference : x * y;
    }
    return sum;
}

/* The compiler vectorizes a loop over integers if it knows that no partial register remains. */
#define DEFINE_INTEGER_KERNEL(name, element, is_squares)                                           \
    KERNEL_TARGET static double name(const uint8_t *a, const uint8_t *b, size_t size,              \
                                     double bound)                                                 \
    {                                                                                              \
        const size_t wide = size / 64 * 64;                                                        \
        const size_t narrow = size % 64 / 16 * 16;                                                 \
        const size_t end = wide + narrow;                                                          \
        (void)bound;                                                                               \
        return sum_integers(element, is_squares, a, b, wide) +                                     \
               sum_integers(element, is_squares, a + wide, b + wide, narrow) +                     \
               sum_integers(element, is_squares, a + end, b + end, size - end);                    \
    }

/* DEFINE is DEFINE_KERNEL, or a macro with the same parameters. */
#define DEFINE_KERNEL_SET(set, DEFINE)                                                             \
    DEFINE(set##_squares_float32, floats, VECTOR_FLOAT32, true)                                    \
    DEFINE(set##_squares_float64, doubles, VECTOR_FLOAT64, true)                                   \
    DEFINE(set##_squares_bfloat16, floats, VECTOR_BFLOAT16, true)                                  \
    DEFINE(set##_squares_float16, floats, VECTOR_FLOAT16, true)                                    \
    DEFINE(set##_products_float32, floats, VECTOR_FLOAT32, false)                                  \
    DEFINE(set##_products_float64, doubles, VECTOR_FLOAT64, false)                                 \
    DEFINE(set##_products_bfloat16, floats, VECTOR_BFLOAT16, false)                                \
    DEFINE(set##_products_float16, floats, VECTOR_FLOAT16, false)                                  \
    DEFINE_INTEGER_KERNEL(set##_squares_int8, VECTOR_INT8, true)                                   \
    DEFINE_INTEGER_KERNEL(set##_squares_uint8, VECTOR_UINT8, true)                                 \
    DEFINE_INTEGER_KERNEL(set##_products_int8, VECTOR_INT8, false)                                 \
    DEFINE_INTEGER_KERNEL(set##_products_uint8, VECTOR_UINT8, false)                               \
    const struct kernel_set kernels_##set = {                                                      \
        #set,                                                                                      \
        {set##_squares_float32, set##_squares_float64, set##_squares_bfloat16,                     \
         set##_squares_float16, set##_squares_int8, set##_squares_uint8},                          \
        {set##_products_float32, set##_products_float64, set##_products_bfloat16,                  \
         set##_products_float16, set##_products_int8, set##_products_uint8}}

#endif
