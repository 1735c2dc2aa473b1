/* kernel_avx2.c -- the distance kernels for AVX2 with FMA and F16C. */
#include "search/vector/kernel_internal.h"

#ifdef __x86_64__
#include <immintrin.h>

#define KERNEL_TARGET __attribute__((target("avx2,fma,f16c")))

typedef __m256 floats_lanes;
typedef __m256d doubles_lanes;

KERNEL_TARGET KERNEL_INLINE __m256 load_floats(enum vector_element element, const void *bytes)
{
    if (element == VECTOR_FLOAT32) {
        return _mm256_loadu_ps(bytes);
    }
    const __m128i halves = _mm_loadu_si128(bytes);
    return element == VECTOR_FLOAT16
               ? _mm256_cvtph_ps(halves)
               : _mm256_castsi256_ps(_mm256_slli_epi32(_mm256_cvtepu16_epi32(halves), 16));
}

KERNEL_TARGET KERNEL_INLINE float total_floats(__m256 sums)
{
    const __m128 four = _mm256_castps256_ps128(sums) + _mm256_extractf128_ps(sums, 1);
    const __m128 two = four + _mm_movehl_ps(four, four);
    return two[0] + two[1];
}

KERNEL_TARGET KERNEL_INLINE double total_doubles(__m256d sums)
{
    const __m128d two = _mm256_castpd256_pd128(sums) + _mm256_extractf128_pd(sums, 1);
    return two[0] + two[1];
}

#define load_doubles(element, bytes) _mm256_loadu_pd((const void *)(bytes))
#define multiply_add_floats _mm256_fmadd_ps
#define multiply_add_doubles _mm256_fmadd_pd
#define tail_floats scalar_sum_floats
#define tail_doubles scalar_sum_doubles

DEFINE_KERNEL_SET(avx2, DEFINE_KERNEL);
#endif
