/* series_cursor.h -- reads the samples of a time series in any order, and pays for the chunks.
 *
 * A cursor can show a series as it would be after an edit. A write therefore computes its
 * compactions before it changes anything, while a budget may still stop it.
 */
#ifndef QUORUM_COMMAND_SERIES_SERIES_CURSOR_H
#define QUORUM_COMMAND_SERIES_SERIES_CURSOR_H

#include "command/meter.h"
#include "command/series/series.h"
#include "kv/part_cache.h"

enum { SAMPLE_FILTER_TIMES_MAX = 128 };

/* FILTER_BY_VALUE and FILTER_BY_TS. */
struct sample_filter {
    bool has_values;
    double value_min;
    double value_max;
    uint32_t times_count;                   /* 0: any time */
    int64_t times[SAMPLE_FILTER_TIMES_MAX]; /* ascending */
};

/* Set the first four fields before the first use, and zero the others. */
struct series_cursor {
    const struct command_context *context;
    const struct series *series;
    const struct sample_filter *filter; /* or NULL */
    const struct series_edit *edit;     /* or NULL */

    /* The decoded chunk, after the edit and the filter, and the times that it owns. */
    struct sample *samples;
    uint32_t count;
    uint32_t capacity;
    uint32_t hint; /* the result of the last search */
    int64_t owned_from;
    int64_t owned_to;
    struct part_reader reader;
};

void series_cursor_deinit(struct series_cursor *cursor);

/* Consecutive samples in order of time, borrowed until the next use of the cursor. */
struct sample_run {
    const struct sample *samples;
    uint32_t count;
};

/* Return the first or the last samples between two times, inclusive, as far as one chunk has them.
 * The run is empty if there are none, or if a budget has stopped the command. */
struct sample_run series_cursor_first(struct series_cursor *cursor, int64_t from, int64_t to);
struct sample_run series_cursor_last(struct series_cursor *cursor, int64_t from, int64_t to);

/* Counts the samples between two times, and decodes at most two chunks. The cursor has neither a
 * filter nor an edit. */
uint64_t series_cursor_count(struct series_cursor *cursor, int64_t from, int64_t to);

#endif
