/* write_window.c -- see write_window.h. */
#include "replica/write/write_window.h"

#include "base/min_max.h"
#include "replica/replica_internal.h"

enum {
    MINIMUM_DIVISOR = 8, /* of the fixed part */
    OVERLAPPING_COMMITS = 4,
};

/* Queues lengthen round trips, and would keep growing if the window followed them fully. Under
 * load, only three quarters of the round trips count, or of the write's time if that is shorter. */
static uint64_t estimate_distance_ms(struct write_window *window,
                                     const struct window_sample *sample, uint64_t now_ms)
{
    const bool was_idle = sample->total_bytes <= sample->bytes &&
                          (sample->bytes < window->bytes_max / 2 ||
                           now_ms > window->progress_ms + 2 * sample->took_ms);
    if (was_idle || sample->distance_ms < window->distance_ms) {
        window->distance_ms = sample->distance_ms;
    }
    return max_u64(window->distance_ms, min_u64(sample->distance_ms, sample->took_ms) * 3 / 4);
}

/* A write that is sent just before a group commits takes far less time than the bytes before it
 * did, and would suggest many times the true rate. So at least half of their average time counts.
 */
static uint64_t estimate_flight_us(struct write_window *window, const struct window_sample *sample)
{
    const uint64_t took_us = max_u64(sample->took_ms, 1) * 1000;
    const uint64_t own_bytes = max_u64(sample->bytes, 1);
    const uint64_t other_bytes = minus_u64(sample->total_bytes, own_bytes);
    window->flight_us =
        (window->flight_us * other_bytes + took_us * own_bytes) / (other_bytes + own_bytes);
    return max_u64(window->flight_us / 2, took_us);
}

void write_window_adapt(struct write_window *window, const struct replica *replica,
                        struct window_sample sample)
{
    const uint64_t fixed_bytes = replica->options.write_window_bytes;
    const uint64_t target_ms = WRITE_WINDOW_QUEUE_MS + OVERLAPPING_COMMITS * sample.commit_ms +
                               estimate_distance_ms(window, &sample, replica->now_ms);
    const uint64_t share = fixed_bytes * WRITE_WINDOW_QUEUE_MS /
                           (WRITE_WINDOW_QUEUE_MS + minus_u64(sample.took_ms, target_ms));
    /* A large write overlaps with the next one, however long it takes. */
    const uint64_t useful =
        max_u64(sample.total_bytes * target_ms * 1000 / estimate_flight_us(window, &sample) + share,
                fixed_bytes / MINIMUM_DIVISOR + (sample.bytes > fixed_bytes ? sample.bytes : 0));
    const uint64_t quarter_ms = replica->options.request_timeout_ms / 4;
    const uint64_t safe_ms = quarter_ms + min_u64(window->distance_ms, quarter_ms);
    uint64_t safe =
        fixed_bytes / MINIMUM_DIVISOR + sample.total_bytes * safe_ms / max_u64(sample.took_ms, 1);
    if (sample.took_ms <= safe_ms) { /* A light load does not show how much the disks can take. */
        safe = max_u64(safe, min_u64(window->bytes_max + sample.bytes, fixed_bytes));
    }
    window->bytes_max = min_u64(safe, useful);
    window->progress_ms = replica->now_ms;
}
