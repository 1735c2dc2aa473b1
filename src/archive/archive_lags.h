/* archive_lags.h -- finds the times whose restore may miss a write due to a shard's wrong clock.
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
        int64_t repeats_to_ms;  /* the time reached before its clock was set back */
        uint64_t step_number;   /* of the point after that step */
    } shards[LIMIT_SHARDS];
};

/* Call this for each pair of successive points, oldest first. For the newest, later is NULL. */
void archive_lags_take(struct archive_lags *lags, const struct timed_point *point,
                       const struct timed_point *later);

#endif
