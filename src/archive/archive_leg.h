/* archive_leg.h -- where a time of day falls among the points of an archive, by their marks alone.
 *
 * restore and times both decide with this code which times are ambiguous. A point is the state from
 * its own time until that of the next. If a clock was set between the two, that span has two
 * readings: by the clock before the step, and by the clock after it.
 */
#ifndef QUORUM_ARCHIVE_ARCHIVE_LEG_H
#define QUORUM_ARCHIVE_ARCHIVE_LEG_H

#include "archive/archive_timeline.h"

/* A busy shard's mark is late too, so a lag has to show at this many further points. */
enum { LAG_POINTS = 3 };

/* The span between two points. The earliest times are those of the shard that is furthest behind.
 */
struct archive_leg {
    int64_t from_ms;
    int64_t to_ms;
    int64_t from_earliest_ms;
    int64_t to_earliest_ms;
    int64_t span_ms; /* how long it really took */
    int64_t step_ms;
    uint64_t number; /* of its last point; UINT64_MAX: it has none */
    bool has_election;
    bool has_recorded_step; /* by the archiver, even if the marks do not show it */
    bool is_one_log;        /* a restore can end at any entry within it */
    bool is_skewed;
};

/* Whether a shard's mark is late at the leg's first point. */
static inline bool archive_leg_lags(const struct archive_leg *leg)
{
    return leg->from_ms - leg->from_earliest_ms > LOG_TIME_STEP_MS;
}

/* If later is NULL, the leg follows the newest point, and has no end. */
struct archive_leg archive_leg_of(const struct timed_point *point, const struct timed_point *later);

/* Finds how long after a point the gap before the next one begins. Without a gap, that is far
 * beyond the leg. This alone may read the log, after a clock was set back. */
MUST_CHECK bool archive_leg_find_cover(struct archive *archive, const struct timed_point *point,
                                       const struct timed_point *later, int64_t *covered_ms);

/* The caller zeroes it, and sets until_ms. */
struct leg_search {
    int64_t until_ms;
    /* The legs that have the time. */
    struct leg_hit {
        uint64_t number;    /* of the leg */
        int64_t elapsed_ms; /* from the leg's first point to the time */
        int64_t outage_ms;  /* the leg's span, if it has an election; otherwise 0 */
    } hits[LOG_SEARCH_HITS];
    uint32_t count;
    bool is_skewed;      /* at a hit */
    bool repeats_in_leg; /* the log of one hit may have the time twice */
    int64_t skip_ms;     /* how far a clock was set forward over the time; 0: none was */
    int64_t same_ms;     /* the results hold for this long from until_ms on; 0: for ever */
    bool has_hit;        /* since the last step */
    bool may_repeat;     /* a clock was set back after it had shown the time */
};

/* What a leg has changed in a search, in this order. */
struct leg_outcome {
    bool drops_hit; /* the leg of the last hit has skipped the time instead */
    bool is_hit;    /* it is hits[count - 1] now */
    bool is_skip;
};

/* Takes each leg in turn. */
struct leg_outcome leg_search_take(struct leg_search *search, const struct archive_leg *leg);

/* Whether the time is at least from_ms and below to_ms. It lowers same_ms accordingly. */
bool leg_search_is_within(struct leg_search *search, int64_t from_ms, int64_t to_ms);

#endif
