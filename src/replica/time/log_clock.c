/* log_clock.c -- the log's clock. */
#include "replica/time/log_clock.h"

#include "raft/raft.h"
#include "wire/entry_payload.h"

enum {
    SLEW_DIVISOR = 2000, /* 500 parts in a million, what adjtime(3) does at most */
    SLEW_STEP_MS = 20,   /* slewed in steps of at least this, or each would round to nothing */
    /* A follower takes off its own clock what the leader's may be slower: slewed back, on a machine
     * whose monotonic clock runs slower by as much again. */
    SLOWER_DIVISOR = SLEW_DIVISOR / 2,
    DELAY_MS_MAX = 50, /* more is no delay: it is another clock */
    /* How far clients are told a time ahead of the estimate: not so far that TTL, which rounds,
     * tells another second. */
    TOLD_AHEAD_MS_MAX = 250,
};

void log_clock_saw_stamp(struct log_clock *clock, int64_t stamp_ms)
{
    if (stamp_ms > clock->stamp_ms) {
        clock->stamp_ms = stamp_ms;
    }
}

void log_clock_saw_entries(struct log_clock *clock, const struct raft_entry *entries,
                           uint64_t count)
{
    for (uint64_t i = count; i > 0; i--) {
        const struct raft_entry *entry = &entries[i - 1];
        struct bytes_reader reader = bytes_reader_of(blob_slice(entry->payload));
        struct entry_header header;
        if (entry->type == RAFT_ENTRY_COMMAND &&
            entry_payload_get_header(&reader, &header) == RESULT_OK) {
            log_clock_saw_stamp(clock, header.stamp_ms);
            return;
        }
    }
}

static void set(struct log_clock *clock, uint64_t now_ms, int64_t value_us)
{
    clock->value_us = value_us;
    clock->as_of_ms = now_ms;
    clock->is_known = true;
}

void log_clock_heard(struct log_clock *clock, uint64_t now_ms, int64_t leader_clock_ms)
{
    int64_t heard_us = leader_clock_ms * 1000;
    clock->heard_ms = now_ms;
    if (clock->is_known && now_ms >= clock->as_of_ms) {
        int64_t elapsed_us = (int64_t)(now_ms - clock->as_of_ms) * 1000;
        int64_t least_us = clock->value_us + elapsed_us - elapsed_us / SLOWER_DIVISOR;
        bool is_late = least_us > heard_us && least_us - heard_us <= DELAY_MS_MAX * 1000;
        heard_us = is_late ? least_us : heard_us;
    }
    set(clock, now_ms, heard_us);
}

void log_clock_lead(struct log_clock *clock, uint64_t now_ms, int64_t wall_ms)
{
    int64_t start_ms = clock->is_known ? log_clock_estimate(clock, now_ms) : wall_ms;
    if (start_ms < clock->stamp_ms) {
        start_ms = clock->stamp_ms;
    }
    set(clock, now_ms, start_ms * 1000);
}

int64_t log_clock_stamp(struct log_clock *clock, uint64_t now_ms, int64_t wall_ms)
{
    int64_t elapsed_us = (int64_t)(now_ms - clock->as_of_ms) * 1000;
    int64_t value_us = clock->value_us + elapsed_us;
    if (elapsed_us < SLEW_STEP_MS * 1000) {
        log_clock_saw_stamp(clock, value_us / 1000);
        return clock->stamp_ms;
    }
    int64_t error_us = wall_ms * 1000 - value_us;
    int64_t slew_us_max = elapsed_us / SLEW_DIVISOR;
    if (error_us > slew_us_max) {
        error_us = slew_us_max;
    } else if (error_us < -slew_us_max) {
        error_us = -slew_us_max;
    }
    clock->value_us = value_us + error_us;
    clock->as_of_ms = now_ms;
    log_clock_saw_stamp(clock, clock->value_us / 1000);
    return clock->stamp_ms;
}

int64_t log_clock_estimate(const struct log_clock *clock, uint64_t now_ms)
{
    int64_t value_ms = clock->stamp_ms;
    if (clock->is_known) {
        int64_t elapsed_ms = now_ms > clock->as_of_ms ? (int64_t)(now_ms - clock->as_of_ms) : 0;
        int64_t running_ms = clock->value_us / 1000 + elapsed_ms;
        value_ms = running_ms > value_ms ? running_ms : value_ms;
    }
    return value_ms;
}

int64_t log_clock_tell(const struct log_clock *clock, uint64_t now_ms, int64_t wall_ms)
{
    int64_t estimate_ms = log_clock_estimate(clock, now_ms);
    bool is_near = wall_ms > estimate_ms && wall_ms - estimate_ms <= TOLD_AHEAD_MS_MAX;
    return is_near ? wall_ms : estimate_ms;
}
