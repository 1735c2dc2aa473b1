/* archive_leg.c -- see archive_leg.h. */
#include "archive/archive_leg.h"

#include "archive/archive_log.h"

#define NEVER_MS (INT64_MAX / 2)

struct archive_leg archive_leg_of(const struct timed_point *point, const struct timed_point *later)
{
    struct archive_leg leg = {.number = UINT64_MAX,
                              .from_ms = point->point.clock_ms,
                              .to_ms = later == NULL ? NEVER_MS : later->point.clock_ms,
                              .from_earliest_ms = point->earliest_ms,
                              .to_earliest_ms = (later == NULL ? point : later)->earliest_ms};
    if (later != NULL) {
        leg.number = later->point.number;
        leg.step_ms = timed_point_step(point, later);
        leg.has_election = timed_point_has_election(point, later);
        /* A second archiver's manifest may hide the point that has recorded the step. */
        leg.has_recorded_step = later->point.stepped_ms > point->point.stepped_ms;
        leg.is_one_log = point->point.count == 1;
        leg.is_skewed = timed_point_is_skewed(point, later);
    }
    leg.span_ms = later != NULL && leg.step_ms != 0
                      ? later->marks[0].stamp_ms - point->marks[0].stamp_ms
                      : leg.to_ms - leg.from_ms;
    /* The first point keeps its own time, even if the step came in the same millisecond, or the leg
     * runs backwards. */
    leg.span_ms = leg.span_ms < (leg.step_ms != 0) ? 1 : leg.span_ms;
    return leg;
}

/* The recorded gaps hold only where keys are times. Elsewhere, the marks show how long a change has
 * waited for the later point. */
bool archive_leg_find_cover(struct archive *archive, const struct timed_point *point,
                            const struct timed_point *later, int64_t *covered_ms)
{
    const struct archive_point *before = &point->point;
    const struct archive_point *after = &later->point;
    *covered_ms = after->is_lost ? 0 : NEVER_MS;
    if (after->is_lost || (before->count == 1 && after->count == 1)) {
        return true;
    }
    if (before->clock_ms == before->time_ms && after->clock_ms == after->time_ms) {
        *covered_ms = after->gap_ms == 0 ? NEVER_MS : after->gap_ms - before->time_ms;
        return true;
    }
    const int64_t span_ms = archive_leg_of(point, later).span_ms;
    int64_t wait_ms = span_ms;
    /* The marks of shard 0 have other stamps in its log if it was down without slots. */
    for (uint32_t i = before->parts[0].mark.basis != 0; i < before->count; i++) {
        const struct archive_part *part = &before->parts[i];
        struct log_time next;
        if (!archive_log_find_mark(archive, &part->group, part->cut + 1, &next)) {
            return false;
        }
        const int64_t ms = next.stamp_ms - point->marks[i].stamp_ms;
        wait_ms = next.mark != 0 && ms < wait_ms ? ms : wait_ms;
    }
    *covered_ms = span_ms - wait_ms <= ARCHIVE_GAP_MS ? NEVER_MS : wait_ms;
    return true;
}

static bool is_below(struct leg_search *search, int64_t time_ms)
{
    const int64_t left_ms = time_ms - search->until_ms;
    if (left_ms > 0 && (search->same_ms == 0 || left_ms < search->same_ms)) {
        search->same_ms = left_ms;
    }
    return left_ms > 0;
}

bool leg_search_is_within(struct leg_search *search, int64_t from_ms, int64_t to_ms)
{
    return !is_below(search, from_ms) && is_below(search, to_ms);
}

/* Drops the last hit if this step shows that a start with a wrong clock has skipped the time. */
static bool revise_hit(struct leg_search *search, int64_t step_ms)
{
    const struct leg_hit *hit = &search->hits[search->count - 1];
    const int64_t from_ms = search->until_ms - hit->elapsed_ms;
    /* log_time_is_skipped_at_start changes its answer only at these two times. */
    (void)is_below(search, from_ms + hit->outage_ms + step_ms + 1);
    (void)is_below(search, from_ms - step_ms);
    /* The clock has shown the point's own time. */
    if (is_below(search, from_ms + 1) ||
        !log_time_is_skipped_at_start(hit->elapsed_ms, hit->outage_ms, step_ms)) {
        return false;
    }
    search->skip_ms = -step_ms;
    search->count--;
    return true;
}

/* Whether the shard whose clock is furthest behind showed the time during the leg. */
static bool lags_at_time(struct leg_search *search, const struct archive_leg *leg)
{
    const int64_t from_ms = leg->from_earliest_ms;
    const int64_t to_ms = leg->to_earliest_ms;
    const bool lags = search->may_repeat && archive_leg_lags(leg);
    if (leg->step_ms == 0) {
        return (lags || leg->is_skewed) && leg_search_is_within(search, from_ms, to_ms);
    }
    const bool will_lag = search->may_repeat && leg->to_ms - to_ms > LOG_TIME_STEP_MS;
    return (leg->is_skewed && leg_search_is_within(search, from_ms, to_ms)) ||
           (lags && leg_search_is_within(search, from_ms, from_ms + leg->span_ms)) ||
           (will_lag && leg_search_is_within(search, to_ms - leg->span_ms, to_ms));
}

struct leg_outcome leg_search_take(struct leg_search *search, const struct archive_leg *leg)
{
    struct leg_outcome outcome = {.is_hit = true};
    struct leg_hit hit = {.number = leg->number};
    const bool has_step = leg->step_ms != 0;
    const bool is_in_span = leg_search_is_within(search, leg->from_ms, leg->from_ms + leg->span_ms);
    const bool is_before = !search->has_hit && is_in_span;
    const bool is_after =
        has_step && leg_search_is_within(search, leg->to_ms - leg->span_ms, leg->to_ms);
    search->may_repeat |= leg->step_ms < 0 && is_below(search, leg->to_ms);
    outcome.drops_hit = leg->step_ms < 0 && search->count > 0 && revise_hit(search, leg->step_ms);
    if (is_before || is_after) {
        hit.elapsed_ms = search->until_ms - (is_before ? leg->from_ms : leg->to_ms - leg->span_ms);
        hit.outage_ms = leg->has_election ? leg->span_ms : 0;
        search->is_skewed |= leg->is_skewed;
        /* A restore reads this leg's log from its start, whatever earlier legs have shown. */
        search->repeats_in_leg |= is_in_span && is_after && leg->is_one_log && leg->step_ms < 0;
    } else if (lags_at_time(search, leg)) {
        search->is_skewed = true;
    } else {
        outcome.is_hit = false;
        outcome.is_skip = has_step && leg_search_is_within(search, leg->from_ms, leg->to_ms);
        search->skip_ms = outcome.is_skip ? leg->step_ms : search->skip_ms;
    }
    if (outcome.is_hit) {
        search->count += search->count < LOG_SEARCH_HITS;
        search->hits[search->count - 1] = hit;
    }
    search->has_hit = has_step ? is_after : search->has_hit || is_before;
    return outcome;
}
