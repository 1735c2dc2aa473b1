/* bucket.h -- the aggregators of time series, which queries and compaction rules share.
 *
 * Samples are always added in order of time, with plain double arithmetic, so that all processors
 * and both directions of a query get the same bits.
 */
#ifndef QUORUM_COMMAND_SERIES_BUCKET_H
#define QUORUM_COMMAND_SERIES_BUCKET_H

#include "command/series/series_cursor.h"

/* The numbers are stored, and are those of RDB files. */
enum aggregator {
    AGGREGATOR_NONE,
    AGGREGATOR_MIN,
    AGGREGATOR_MAX,
    AGGREGATOR_SUM,
    AGGREGATOR_AVG,
    AGGREGATOR_COUNT,
    AGGREGATOR_FIRST,
    AGGREGATOR_LAST,
    AGGREGATOR_RANGE,
    AGGREGATOR_STD_P,
    AGGREGATOR_STD_S,
    AGGREGATOR_VAR_P,
    AGGREGATOR_VAR_S,
    AGGREGATOR_TWA, /* the time-weighted average */
    AGGREGATOR_COUNT_NAN,
    AGGREGATOR_COUNT_ALL,
    AGGREGATORS,
};

/* Finds a name in any case; AGGREGATOR_NONE if there is none. */
enum aggregator aggregator_of_name(struct slice name);
/* The name in upper case. */
const char *aggregator_name(enum aggregator aggregator);

/* Buckets have one duration, and one of them begins at the alignment. Neither is negative. */
struct bucket_grid {
    int64_t duration_ms;
    int64_t alignment;
};

/* The first and the last time of a bucket, as far as they are valid times. */
struct bucket_span {
    int64_t first;
    int64_t last;
};

struct bucket_span bucket_span_at(const struct bucket_grid *grid, int64_t time);

/* The state of an aggregator. A new bucket has only the aggregator. */
struct bucket {
    enum aggregator aggregator;
    uint64_t count; /* of the samples that it has used; only two aggregators use NaN */
    union {
        double sum;   /* also of variances, and the area of AGGREGATOR_TWA */
        double max;   /* also of AGGREGATOR_MIN and AGGREGATOR_RANGE */
        double value; /* the first or the last one */
    };
    union {
        double squares; /* their sum */
        double min;
    };
    bool is_mean; /* of AGGREGATOR_AVG: the sum has overflowed, and is now the mean */
    /* Of AGGREGATOR_TWA. Without samples, previous may be the one before the bucket. */
    bool has_previous;
    struct sample previous;
    int64_t area_from;
};

/* Tells AGGREGATOR_TWA the last sample before a new bucket, and the time at which the bucket
 * begins. */
void bucket_set_previous(struct bucket *bucket, struct sample previous, int64_t first_time);

void bucket_add_run(struct bucket *bucket, struct sample_run run);

/* The result is NaN without samples, except for sums and counts. If next is not NULL,
 * AGGREGATOR_TWA interpolates towards that sample, up to the end time. */
double bucket_result(const struct bucket *bucket, const struct sample *next, int64_t end_time);

/* ---- Buckets of a stored series ---- */

/* The closest samples on both sides of a time that are not NaN. Zeroed memory knows none. */
struct sample_gap {
    bool is_known;
    bool has_before;
    bool has_after;
    struct sample before; /* earlier than that time */
    struct sample after;  /* at that time, or later */
};

/* Moves a gap to a time. It costs nothing if the gap already spans that time. */
void sample_gap_find(struct sample_gap *gap, struct series_cursor *cursor, int64_t time);

/* Adds the samples of a span to some new buckets. The gap belongs to the cursor. */
void bucket_fill(struct bucket *buckets, uint32_t count, struct bucket_span span,
                 struct series_cursor *cursor, struct sample_gap *gap);

/* The result of a bucket that bucket_fill has filled. Without samples, AGGREGATOR_LAST repeats the
 * previous value, and AGGREGATOR_TWA interpolates. end_time is where the area of the latter ends.
 */
double bucket_finish(const struct bucket *bucket, struct bucket_span span, int64_t end_time,
                     struct series_cursor *cursor, struct sample_gap *gap);

#endif
