/* archive_lags.h -- the times at which a shard's wrong clock may keep a write out of their point.
 *
 * Only the log shows whether there was such a write (archive_moment.c). This code has only the
 * marks, so it assumes that every shard was writing all the time.
 */
#ifndef QUORUM_ARCHIVE_ARCHIVE_LAGS_H
#define QUORUM_ARCHIVE_ARCHIVE_LAGS_H

#include "archive/archive_leg.h"

struct time_range {
    int64_t from_ms;
    int64_t to_ms; /* exclusive */
};

/* The caller zeroes it, and frees ranges. */
struct archive_lags {
    struct lag_range {
        struct time_range times;
        uint64_t number; /* a time counts only if it selects a point before this one */
    } * ranges;          /* in any order */
    uint32_t count;
    uint32_t capacity;
    struct shard_lag {
        struct time_range late; /* the consecutive legs in which all its marks were late */
        uint64_t legs;          /* the number of those legs */
        int64_t repeats_to_ms;  /* the time that the points had reached when it was set back */
        uint64_t step_number;   /* of the point after that step */
    } shards[LIMIT_SHARDS];
};

/* Takes each pair of points in turn. later is NULL after the newest point. */
void archive_lags_take(struct archive_lags *lags, const struct timed_point *point,
                       const struct timed_point *later);

#endif
