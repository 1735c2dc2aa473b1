/* kernel_avx512.c -- the distance kernels for AVX-512 F and BW. */
#include "search/vector/kernel_internal.h"

#ifdef __x86_64__
#include <immintrin.h>

#define KERNEL_TARGET __attribute__((target("avx512f,avx512bw")))

typedef __m512 floats_lanes;
typedef __m512d doubles_lanes;

KERNEL_TARGET KERNEL_INLINE __m512 widen(enum vector_element element, __m256i halves)
{
    return element == VECTOR_FLOAT16
               ? _mm512_cvtph_ps(halves)
               : _mm512_castsi512_ps(_mm512_slli_epi32(_mm512_cvtepu16_epi32(halves), 16));
}

KERNEL_TARGET KERNEL_INLINE __m512 load_floats(enum vector_element element, const void *bytes)
{
    return element == VECTOR_FLOAT32 ? _mm512_loadu_ps(bytes)
                                     : widen(element, _mm256_loadu_si256(bytes));
}

/* Reads fewer than 64 bytes, and fills the other lanes with zeros. */
KERNEL_TARGET KERNEL_INLINE __m512 load_tail(enum vector_element element, const void *bytes,
                                             size_t size)
{
    const __m512i loaded = _mm512_maskz_loadu_epi8(((uint64_t)1 << size) - 1, bytes);
    return element == VECTOR_FLOAT32 ? _mm512_castsi512_ps(loaded)
                                     : widen(element, _mm512_castsi512_si256(loaded));
}

KERNEL_TARGET KERNEL_INLINE float tail_floats(enum vector_element element, bool is_squares,
                                              const uint8_t *a, const uint8_t *b, size_t size)
{
    const __m512 x = load_tail(element, a, size);
    const __m512 y = load_tail(element, b, size);
    return _mm512_reduce_add_ps(is_squares ? (x - y) * (x - y) : x * y);
}

#define load_doubles(element, bytes) _mm512_loadu_pd(bytes)
#define multiply_add_floats _mm512_fmadd_ps
#define multiply_add_doubles _mm512_fmadd_pd
#define total_floats _mm512_reduce_add_ps
#define total_doubles _mm512_reduce_add_pd
#define tail_doubles scalar_sum_doubles

DEFINE_KERNEL_SET(avx512, DEFINE_KERNEL);
#endif
