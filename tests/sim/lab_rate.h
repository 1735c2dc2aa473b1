/* lab_rate.h -- the time that a simulated disk or link needs for its bytes. */
#ifndef QUORUM_TESTS_SIM_LAB_RATE_H
#define QUORUM_TESTS_SIM_LAB_RATE_H

#include "base/min_max.h"

/* Queues bytes at a device that is busy until *free_us, and returns the millisecond in which it has
 * handled them. A rate of 0 is unlimited. */
static inline uint64_t lab_rate_take(uint64_t *free_us, uint64_t bytes_per_ms, uint64_t bytes,
                                     uint64_t now_ms)
{
    if (bytes_per_ms == 0) {
        return now_ms;
    }
    *free_us = max_u64(*free_us, now_ms * 1000) + bytes * 1000 / bytes_per_ms;
    return *free_us / 1000;
}

#endif
