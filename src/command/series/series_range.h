/* series_range.h -- the options of TS.RANGE and its relatives, and the rows that they select.
 *
 * A function that returns false has replied with the error.
 */
#ifndef QUORUM_COMMAND_SERIES_SERIES_RANGE_H
#define QUORUM_COMMAND_SERIES_SERIES_RANGE_H

#include "command/series/bucket.h"
#include "command/series/series_support.h"

struct aggregation {
    enum aggregator list[SAMPLE_VALUES_MAX];
    uint32_t count; /* 0: samples are returned as they are */
    struct bucket_grid grid;
};

/* Reads the two arguments after the word AGGREGATION. */
MUST_CHECK bool series_read_aggregation(struct command_context *context, uint32_t at,
                                        struct aggregation *out);

struct series_range {
    int64_t from;
    int64_t to;
    bool is_reverse;
    bool has_latest;
    bool has_empty;
    uint64_t count_max;
    int64_t time_offset; /* of BUCKETTIMESTAMP */
    struct aggregation aggregation;
    struct sample_filter filter;
};

/* Reads the two times at an argument, and the options from there to before end. As in Redis, it
 * ignores unknown words. */
MUST_CHECK bool series_range_read(struct command_context *context, uint32_t at, uint32_t end,
                                  struct series_range *out);

/* Takes a row, which has a value for each aggregator, or else one. */
struct row_sink {
    void (*take)(void *context, int64_t time, const double *values, uint32_t count);
    void *context;
};

/* Passes the rows to a sink in their order, pays for them as for a reply, and returns their number.
 * latest is NULL, or the result of series_find_latest. A budget may stop the command. */
uint64_t series_range_run(const struct command_context *context, const struct series *series,
                          const struct series_range *range, const struct series_edit *latest,
                          struct row_sink sink);

/* Replies with the array of those rows. */
void series_range_reply(const struct command_context *context, const struct series *series,
                        const struct series_range *range, const struct series_edit *latest);

#endif
