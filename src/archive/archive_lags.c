/* archive_lags.c -- see archive_lags.h. */
#include "archive/archive_lags.h"

#include "base/mem.h"
#include "base/min_max.h"

static int64_t earlier_of(int64_t a_ms, int64_t b_ms)
{
    return a_ms < b_ms ? a_ms : b_ms;
}

static int64_t later_of(int64_t a_ms, int64_t b_ms)
{
    return a_ms > b_ms ? a_ms : b_ms;
}

static void widen(struct time_range *range, int64_t from_ms, int64_t to_ms)
{
    *range =
        (struct time_range){earlier_of(range->from_ms, from_ms), later_of(range->to_ms, to_ms)};
}

static void add_range(struct archive_lags *lags, uint64_t number, int64_t from_ms, int64_t to_ms)
{
    if (from_ms >= to_ms) {
        return;
    }
    for (uint32_t i = lags->count; i-- > 0;) {
        struct time_range *times = &lags->ranges[i].times;
        if (lags->ranges[i].number == number && from_ms <= times->to_ms &&
            times->from_ms <= to_ms) {
            widen(times, from_ms, to_ms);
            return;
        }
    }
    lags->ranges = mem_grow(lags->ranges, lags->count, &lags->capacity, sizeof(*lags->ranges));
    lags->ranges[lags->count++] = (struct lag_range){{from_ms, to_ms}, number};
}

/* Returns the end of the time range that selects the leg's first point. */
static int64_t end_of(const struct archive_leg *leg)
{
    return later_of(leg->to_ms, leg->from_ms + leg->span_ms);
}

/* Adds the times that a shard's clock shows again between two marks, after it was set back. */
static void add_repeats(struct archive_lags *lags, struct shard_lag *lag,
                        const struct archive_leg *leg, const struct log_time *mark,
                        const struct log_time *next)
{
    const int64_t step_ms = log_time_step(mark->offset_ms, next->offset_ms);
    add_range(lags, lag->step_number, log_time_now(mark),
              earlier_of(log_time_now(next) - step_ms, lag->repeats_to_ms));
    if (step_ms < 0) {
        lag->repeats_to_ms = later_of(lag->repeats_to_ms, end_of(leg));
        lag->step_number = leg->number;
    }
    add_range(lags, lag->step_number, log_time_now(mark) + step_ms,
              earlier_of(log_time_now(next), lag->repeats_to_ms));
}

static void take_shard(struct archive_lags *lags, const struct archive_leg *leg,
                       const struct timed_point *point, uint32_t at,
                       const struct timed_point *later)
{
    const struct archive_group *group = &point->point.parts[at].group;
    const struct archive_part *part =
        later == NULL || !later->has_marks ? NULL : archive_point_group_part(&later->point, group);
    const uint32_t next = part == NULL ? 0 : (uint32_t)(part - later->point.parts);
    const bool was_late = timed_point_is_late(point, at);
    const bool is_late = part != NULL && timed_point_is_late(later, next);
    struct shard_lag *lag = &lags->shards[group->number];
    if (part != NULL) {
        add_repeats(lags, lag, leg, &point->marks[at], &later->marks[next]);
    } else {
        add_range(lags, lag->step_number, log_time_now(&point->marks[at]), lag->repeats_to_ms);
    }
    /* A mark that is on time after a clock step does not prove that the clock was right before. */
    if (leg->step_ms != 0 && (was_late || is_late)) {
        add_range(lags, UINT64_MAX, leg->from_ms, end_of(leg));
    }
    if (was_late && is_late && leg->step_ms == 0) {
        lag->late = lag->legs == 0 ? (struct time_range){leg->from_ms, leg->to_ms} : lag->late;
        widen(&lag->late, leg->from_ms, leg->to_ms);
        /* A walk of the timeline may skip points, whose legs count too. */
        lag->legs += 1 + minus_u64(later->point.previous, point->point.number);
        return;
    }
    /* A short lag counts too, unless the shard's next mark shows that it has caught up. */
    const bool has_caught_up = part != NULL && leg->step_ms == 0 && leg->to_ms >= leg->from_ms &&
                               !(at == 0 && archive_point_reuses_first(&later->point));
    if (lag->legs > (has_caught_up ? LAG_POINTS : 0)) {
        widen(&lag->late, leg->from_ms, has_caught_up || later == NULL ? 0 : leg->to_ms);
        add_range(lags, UINT64_MAX, lag->late.from_ms, lag->late.to_ms);
    }
    lag->legs = 0;
}

void archive_lags_take(struct archive_lags *lags, const struct timed_point *point,
                       const struct timed_point *later)
{
    const struct archive_leg leg = archive_leg_of(point, later);
    for (uint32_t at = 0; point->has_marks && at < point->point.count; at++) {
        take_shard(lags, &leg, point, at, later);
    }
}
