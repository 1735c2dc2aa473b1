/* kernel.c -- the scalar kernels, and the choice of an instruction set. */
#include "search/vector/kernel.h"

#include "search/vector/kernel_internal.h"

#define DEFINE_SCALAR_KERNEL(name, kind, element, is_squares)                                      \
    static double name(const uint8_t *a, const uint8_t *b, size_t size, double bound)              \
    {                                                                                              \
        (void)bound;                                                                               \
        return scalar_sum_##kind(element, is_squares, a, b, size);                                 \
    }

#define KERNEL_TARGET

DEFINE_KERNEL_SET(scalar, DEFINE_SCALAR_KERNEL);

uint32_t kernel_sets_list(const struct kernel_set *out[KERNEL_SETS_MAX])
{
    uint32_t count = 0;
#if defined(__x86_64__)
    if (__builtin_cpu_supports("avx512f") && __builtin_cpu_supports("avx512bw")) {
        out[count++] = &kernels_avx512;
    }
    /* Every CPU with these two has F16C, about which clang 14 cannot ask. */
    if (__builtin_cpu_supports("avx2") && __builtin_cpu_supports("fma")) {
        out[count++] = &kernels_avx2;
    }
#elif defined(__aarch64__)
    out[count++] = &kernels_neon;
#endif
    out[count++] = &kernels_scalar;
    return count;
}
