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
           log.waited_ms < log.timeout_ms + log.others_ms;
}

static uint64_t note_delay(struct slow_disk_follower *follower, uint64_t delay_ms, uint64_t now_ms)
{
    const uint64_t period = now_ms / SLOW_DISK_PERIOD_MS;
    if (period != follower->period) {
        follower->longest_ms[1] = period == follower->period + 1 ? follower->longest_ms[0] : 0;
        follower->longest_ms[0] = 0;
        follower->period = period;
    }
    follower->longest_ms[0] = max_u64(follower->longest_ms[0], delay_ms);
    return max_u64(follower->longest_ms[0], follower->longest_ms[1]);
}

uint64_t slow_disk_others_ms(struct slow_disk_follower followers[LIMIT_MEMBERS],
                             const struct raft_progress *voters, uint32_t count,
                             uint64_t last_index, uint64_t now_ms)
{
    uint64_t least_ms = UINT64_MAX;
    for (uint32_t i = 0; i < LIMIT_MEMBERS; i++) {
        struct slow_disk_follower *follower = &followers[i];
        if (i >= count || !voters[i].recently_active || voters[i].state != RAFT_REPLICATE) {
            follower->id = RAFT_ID_NONE;
            continue;
        }
        if (follower->id != voters[i].id) {
            *follower = (struct slow_disk_follower){.id = voters[i].id};
        }
        const uint64_t delay_ms =
            slow_disk_lag_ms(&follower->lag, voters[i].match_index, last_index, now_ms);
        least_ms = min_u64(least_ms, note_delay(follower, delay_ms, now_ms));
    }
    return least_ms == UINT64_MAX ? 0 : least_ms;
}

uint64_t slow_disk_counted_ms(struct slow_disk_log log)
{
    const uint64_t excess_ms = minus_u64(log.waited_ms, min_u64(log.others_ms, log.timeout_ms));
    return log.is_full ? log.waited_ms : min_u64(excess_ms, log.lag_ms);
}
