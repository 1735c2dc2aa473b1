/* archive_lags.h -- finds the times whose restore may miss a write due to a shard's wrong clock.
 *
 * Only the log shows whether there was such a write (archive_moment.c). This code assumes
 * that every shard was writing all the time, and reads the log only around recorded clock steps.
 */
#ifndef QUORUM_ARCHIVE_ARCHIVE_LAGS_H
#define QUORUM_ARCHIVE_ARCHIVE_LAGS_H

#include "archive/archive_leg.h"

#define SKIPPED_TIMES "the clock skipped these times"

struct time_range {
    int64_t from_ms;
    int64_t to_ms; /* exclusive */
};

/* The caller zeroes it, and frees ranges. */
struct archive_lags {
    struct lag_range {
        struct time_range times;
        uint64_t number;   /* a time counts only if it selects a point before this one */
        const char *cause; /* as printed; NULL: a clock lags, which matters only with shards */
    } * ranges;            /* in any order */
    uint32_t count;
    uint32_t capacity;
    bool has_shards;      /* some point has several */
    int64_t marked_to_ms; /* the end of the times that select a point which shard 0 has marked */
    /* A time is open until every shard's mark has passed it, because the next point may be the
     * first with all writes up to that time. */
    struct time_range open;
    struct time_range stepped; /* the open times whose points precede a clock step */
    struct shard_lag {
        struct time_range open; /* the open times at whose points its mark was late */
        struct time_range late; /* such times, for as long as its further marks are late */
        /* Times of points that this shard's clock has not reached yet. The range is kept while
         * later points omit the shard. */
        struct time_range unpassed;
        uint64_t legs;            /* the number of those marks */
        int64_t repeats_to_ms;    /* the time reached before its clock was set back */
        uint64_t step_number;     /* of the point after that step */
        struct archive_part last; /* in the last point that had the shard */
        uint64_t first_cut;       /* of that Raft group */
    } shards[LIMIT_SHARDS];
};

/* Call this for each pair of successive points, oldest first. For the newest, later is NULL. */
void archive_lags_take(struct archive_lags *lags, const struct timed_point *point,
                       const struct timed_point *later);
/* Call this after each pair. It adds the gaps that a wrong clock or a lost log has caused, the
 * times that a step may have skipped, and the steps that the marks hide, because they cancel out or
 * because shard 0 had no slots. Damage is no failure. */
MUST_CHECK bool archive_lags_read_log(struct archive_lags *lags, struct archive *archive,
                                      const struct timed_point *point,
                                      const struct timed_point *later);
/* Call this last. It adds the steps in the remaining logs of the shards that the newest point
 * omits. */
MUST_CHECK bool archive_lags_read_omitted(struct archive_lags *lags, struct archive *archive,
                                          const struct archive_point *newest);

#endif
