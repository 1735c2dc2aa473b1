/* write_window.c -- see write_window.h. */
#include "replica/write/write_window.h"

#include "base/min_max.h"
#include "replica/replica_internal.h"

enum {
    MINIMUM_DIVISOR = 8, /* of the fixed part */
    /* The leader fills one flush while the previous one is being written. All nodes share this. */
    FLUSHES_FACTOR = 2 * LIMIT_TURN_ENTRY_BYTES / WRITE_WINDOW_FIRST_BYTES,
    OVERLAPPING_COMMITS = 3,
    RISE_DIVISOR = 8,
};

/* Queues lengthen commits and round trips. If that widened the window, they would keep growing. The
 * estimates therefore rise only while little is in flight. */
static void estimate_delays(struct write_window *window, const struct window_sample *sample,
                            uint64_t now_ms, uint64_t fixed_bytes)
{
    if (sample->total_bytes <= sample->bytes || sample->distance_ms < window->distance_ms) {
        window->distance_ms = sample->distance_ms;
    }
    if (sample->took_ms < window->commit_ms) {
        window->commit_ms = sample->took_ms;
    } else if (window->bytes_max < 2 * fixed_bytes &&
               now_ms >= window->raised_ms + sample->took_ms) {
        window->raised_ms = now_ms;
        window->commit_ms += (sample->took_ms - window->commit_ms) / RISE_DIVISOR;
    }
}

static uint64_t bytes_within(const struct window_sample *sample, uint64_t ms)
{
    return sample->total_bytes * ms / max_u64(sample->took_ms, 1);
}

void write_window_adapt(struct write_window *window, const struct replica *replica,
                        struct window_sample sample)
{
    const uint64_t fixed_bytes = replica->options.write_window_bytes;
    estimate_delays(window, &sample, replica->now_ms, fixed_bytes);
    const uint64_t share = FLUSHES_FACTOR * fixed_bytes * sample.total_bytes /
                           max_u64(sample.total_bytes + sample.foreign_bytes, 1);
    const uint64_t overlap = min_u64(bytes_within(&sample, OVERLAPPING_COMMITS * window->commit_ms),
                                     max_u64(share, sample.bytes));
    const uint64_t useful =
        fixed_bytes + overlap + bytes_within(&sample, WRITE_WINDOW_QUEUE_MS + window->distance_ms);
    const uint64_t quarter_ms = replica->options.request_timeout_ms / 4;
    const uint64_t safe_ms = quarter_ms + min_u64(window->distance_ms, quarter_ms);
    uint64_t safe = fixed_bytes / MINIMUM_DIVISOR + bytes_within(&sample, safe_ms);
    if (sample.took_ms <= safe_ms) { /* A light load does not show how much the disks can take. */
        safe = max_u64(safe, min_u64(window->bytes_max + sample.bytes, fixed_bytes));
    }
    window->bytes_max = min_u64(safe, useful);
    window->progress_ms = replica->now_ms;
}
