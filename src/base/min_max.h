/* min_max.h -- the smaller and the larger of two numbers, and a difference that stops at 0. */
#ifndef QUORUM_BASE_MIN_MAX_H
#define QUORUM_BASE_MIN_MAX_H

#include <stdint.h>

static inline uint32_t min_u32(uint32_t a, uint32_t b)
{
    return a < b ? a : b;
}

static inline uint32_t max_u32(uint32_t a, uint32_t b)
{
    return a > b ? a : b;
}

static inline uint64_t min_u64(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static inline uint64_t max_u64(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static inline uint64_t minus_u64(uint64_t a, uint64_t b)
{
    return a - min_u64(a, b);
}

#endif
