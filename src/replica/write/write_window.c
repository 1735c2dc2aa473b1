/* write_window.c -- see write_window.h. */
#include "replica/write/write_window.h"

#include "base/min_max.h"
#include "replica/replica_internal.h"

enum {
    WINDOW_BYTES_MIN = 32 * 1024,
    /* The leader fills one flush while the previous one is being written. All nodes share this. */
    FLUSHES_BYTES_MAX = 2 * LIMIT_TURN_ENTRY_BYTES,
    OVERLAPPING_COMMITS = 3,
    RISE_DIVISOR = 8,
};

/* Queues lengthen commits and round trips. If that widened the window, they would keep growing. The
 * estimates therefore rise only while little is in flight. */
static void estimate_delays(struct write_window *window, const struct window_sample *sample,
                            uint64_t now_ms)
{
    if (sample->total_bytes <= sample->bytes || sample->distance_ms < window->distance_ms) {
        window->distance_ms = sample->distance_ms;
    }
    if (sample->took_ms < window->commit_ms) {
        window->commit_ms = sample->took_ms;
    } else if (window->bytes_max < 2 * WRITE_WINDOW_FIRST_BYTES &&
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
    estimate_delays(window, &sample, replica->now_ms);
    const uint64_t share = FLUSHES_BYTES_MAX * sample.total_bytes /
                           max_u64(sample.total_bytes + sample.foreign_bytes, 1);
    const uint64_t overlap = min_u64(bytes_within(&sample, OVERLAPPING_COMMITS * window->commit_ms),
                                     max_u64(share, sample.bytes));
    const uint64_t useful = WRITE_WINDOW_FIRST_BYTES + overlap +
                            bytes_within(&sample, WRITE_WINDOW_QUEUE_MS + window->distance_ms);
    const uint64_t quarter_ms = replica->options.request_timeout_ms / 4;
    const uint64_t safe_ms = quarter_ms + min_u64(window->distance_ms, quarter_ms);
    uint64_t safe = WINDOW_BYTES_MIN + bytes_within(&sample, safe_ms);
    if (sample.took_ms <= safe_ms) { /* A light load does not show how much the disks can take. */
        safe = max_u64(safe, min_u64(window->bytes_max + sample.bytes, WRITE_WINDOW_FIRST_BYTES));
    }
    window->bytes_max = min_u64(safe, useful);
    window->progress_ms = replica->now_ms;
}
