/* recent_min.h -- private: the shortest of the durations that were measured recently.
 *
 * Queues and a busy processor only add to a duration, so the minimum shows what the network or the
 * disk itself takes. It covers the current period and the last earlier one that had a sample.
 */
#ifndef QUORUM_REPLICA_TIME_RECENT_MIN_H
#define QUORUM_REPLICA_TIME_RECENT_MIN_H

#include <stdint.h>

enum {
    RECENT_MIN_PERIOD_US = 250 * 1000,
    /* Below this round trip, waiting for an answer costs less than the messages that it saves. */
    NEAR_ROUND_TRIP_US = 500,
};

/* All zero at first, and the minimum is 0 until the first sample. */
struct recent_min {
    uint64_t min_us;
    uint64_t period_min_us;
    uint64_t period_end_us;
};

static inline void recent_min_add(struct recent_min *recent, uint64_t now_us, uint64_t sample_us)
{
    if (now_us >= recent->period_end_us) {
        recent->min_us = recent->period_end_us == 0 ? sample_us : recent->period_min_us;
        recent->period_min_us = sample_us;
        recent->period_end_us = now_us + RECENT_MIN_PERIOD_US;
    }
    recent->period_min_us = sample_us < recent->period_min_us ? sample_us : recent->period_min_us;
    recent->min_us = sample_us < recent->min_us ? sample_us : recent->min_us;
}

#endif
