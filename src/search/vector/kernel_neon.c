/* kernel_neon.c -- the distance kernels for NEON, which every arm64 CPU has. */
#include "search/vector/kernel_internal.h"

#ifdef __aarch64__
#include <arm_neon.h>

#define KERNEL_TARGET

typedef float32x4_t floats_lanes;
typedef float64x2_t doubles_lanes;

KERNEL_INLINE float32x4_t load_floats(enum vector_element element, const uint8_t *bytes)
{
    if (element == VECTOR_FLOAT32) {
        return vreinterpretq_f32_u8(vld1q_u8(bytes));
    }
    const uint8x8_t halves = vld1_u8(bytes);
    return element == VECTOR_FLOAT16
               ? vcvt_f32_f16(vreinterpret_f16_u8(halves))
               : vreinterpretq_f32_u32(vshll_n_u16(vreinterpret_u16_u8(halves), 16));
}

#define load_doubles(element, bytes) vreinterpretq_f64_u8(vld1q_u8(bytes))
#define multiply_add_floats(a, b, sums) vfmaq_f32(sums, a, b)
#define multiply_add_doubles(a, b, sums) vfmaq_f64(sums, a, b)
#define total_floats vaddvq_f32
#define total_doubles vaddvq_f64
#define tail_floats scalar_sum_floats
#define tail_doubles scalar_sum_doubles

DEFINE_KERNEL_SET(neon, DEFINE_KERNEL);
#endif
