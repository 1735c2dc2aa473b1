/* slow_disk.c -- see slow_disk.h. */
#include "server/slow_disk.h"

#include "base/min_max.h"

bool slow_disk_hands_over(uint64_t waited_ms, uint64_t limit_ms, uint64_t handed_over_ms,
                          uint64_t now_ms)
{
    bool is_resting = handed_over_ms != 0 && now_ms < handed_over_ms + SLOW_DISK_REST_MS;
    return limit_ms != 0 && waited_ms > limit_ms && !is_resting;
}

uint64_t slow_disk_lag_ms(struct slow_disk_lag *lag, uint64_t persisted_index,
                          uint64_t commit_index, uint64_t now_ms)
{
    if (persisted_index >= lag->index) {
        *lag = (struct slow_disk_lag){commit_index, now_ms};
    }
    return now_ms - lag->since_ms;
}

bool slow_disk_prefers_log(struct slow_disk_log log)
{
    enum { LAG_MS_MIN = 200 };
    return !log.is_full && min_u64(log.waited_ms, log.lag_ms) > LAG_MS_MIN &&
           log.waited_ms < log.timeout_ms;
}

/* Under overload, equal disks take turns to lag by a few seconds. Each new leader of a source rolls
 * its move back, so a long move would never finish. */
uint64_t slow_disk_counted_ms(struct slow_disk_log log)
{
    const uint64_t lag_ms = minus_u64(log.lag_ms, log.protects_move ? log.timeout_ms : 0);
    return log.is_full ? log.waited_ms : min_u64(log.waited_ms, lag_ms);
}
