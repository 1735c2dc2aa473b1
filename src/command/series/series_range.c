/* series_range.c -- finds the rows of series_range.h. */
#include "command/series/series_range.h"

#include "base/min_max.h"

struct range_walk {
    const struct series_range *range;
    struct series_cursor cursor;
    struct row_sink sink;
    uint64_t count;
    /* The times that are still to be read. */
    int64_t from;
    int64_t to;
};

static bool put_row(struct range_walk *walk, int64_t time, const double *values, uint32_t count)
{
    if (!command_spend(walk->cursor.context, series_sample_steps(count))) {
        return false;
    }
    walk->sink.take(walk->sink.context, time, values, count);
    return ++walk->count < walk->range->count_max;
}

static struct sample_run next_run(struct range_walk *walk)
{
    return (walk->range->is_reverse ? series_cursor_last
                                    : series_cursor_first)(&walk->cursor, walk->from, walk->to);
}

/* Moves past a span. False: nothing is left. */
static bool pass_span(struct range_walk *walk, struct bucket_span span)
{
    if (walk->range->is_reverse ? span.first <= walk->from : span.last >= walk->to) {
        return false;
    }
    *(walk->range->is_reverse ? &walk->to : &walk->from) =
        walk->range->is_reverse ? span.first - 1 : span.last + 1;
    return true;
}

static void walk_samples(struct range_walk *walk)
{
    for (struct sample_run run; (run = next_run(walk)).count > 0;) {
        for (uint32_t i = 0; i < run.count; i++) {
            const struct sample *sample =
                &run.samples[walk->range->is_reverse ? run.count - 1 - i : i];
            if (!put_row(walk, sample->time, &sample->value, 1)) {
                return;
            }
        }
        if (!pass_span(
                walk, (struct bucket_span){run.samples[0].time, run.samples[run.count - 1].time})) {
            return;
        }
    }
}

/* False: the walk is over. */
static bool put_bucket(struct range_walk *walk, struct bucket_span whole, struct sample_gap *gap)
{
    enum { BUCKET_STEPS = 10 };
    const struct series_range *range = walk->range;
    const uint32_t count = range->aggregation.count;
    const struct bucket_span span = {whole.first < range->from ? range->from : whole.first,
                                     whole.last < range->to ? whole.last : range->to};
    struct bucket buckets[SAMPLE_VALUES_MAX];
    double values[SAMPLE_VALUES_MAX];
    bool is_shown = range->has_empty;
    for (uint32_t i = 0; i < count; i++) {
        buckets[i] = (struct bucket){.aggregator = range->aggregation.list[i]};
    }
    bucket_fill(buckets, count, span, &walk->cursor, gap);
    for (uint32_t i = 0; i < count; i++) {
        is_shown |= buckets[i].count > 0;
        values[i] = bucket_finish(&buckets[i], span, span.last + (span.last < range->to),
                                  &walk->cursor, gap);
    }
    const int64_t time =
        whole.first > INT64_MAX - range->time_offset ? INT64_MAX : whole.first + range->time_offset;
    return !command_is_stopped(walk->cursor.context) &&
           command_spend(walk->cursor.context, (uint64_t)count * BUCKET_STEPS) &&
           (!is_shown || put_row(walk, time, values, count));
}

/* EMPTY reports no bucket before the first sample of the series, or after its last one. */
static bool clip_to_samples(struct range_walk *walk)
{
    const struct bucket_grid *grid = &walk->range->aggregation.grid;
    struct series_cursor *cursor = &walk->cursor;
    if (series_cursor_last(cursor, 0, walk->from).count == 0) {
        const struct sample_run run = series_cursor_first(cursor, walk->from, walk->to);
        if (run.count == 0) {
            return false;
        }
        walk->from = bucket_span_at(grid, run.samples[0].time).first;
    }
    if (series_cursor_first(cursor, walk->to, INT64_MAX).count == 0) {
        const struct sample_run run = series_cursor_last(cursor, walk->range->from, walk->to);
        if (run.count == 0) {
            return false;
        }
        walk->to = run.samples[run.count - 1].time;
    }
    return true;
}

/* With EMPTY, the number of rows is known, so a query that asks for too many fails at once. */
static bool pay_for_gaps(const struct range_walk *walk)
{
    enum { ROW_STEPS = 200 };
    const struct series_range *range = walk->range;
    const uint64_t rows =
        (uint64_t)((walk->to - walk->from) / range->aggregation.grid.duration_ms) + 1;
    return command_spend(walk->cursor.context,
                         min_u64(min_u64(rows, range->count_max), UINT64_C(1) << 48) * ROW_STEPS);
}

static void walk_buckets(struct range_walk *walk)
{
    const struct series_range *range = walk->range;
    struct sample_gap gap = {0};
    for (bool goes_on = !range->has_empty || (clip_to_samples(walk) && pay_for_gaps(walk));
         goes_on;) {
        int64_t time = range->is_reverse ? walk->to : walk->from;
        if (!range->has_empty) {
            const struct sample_run run = next_run(walk);
            if (run.count == 0) {
                return;
            }
            time = run.samples[range->is_reverse ? run.count - 1 : 0].time;
        }
        const struct bucket_span span = bucket_span_at(&range->aggregation.grid, time);
        goes_on = put_bucket(walk, span, &gap) && pass_span(walk, span);
    }
}

uint64_t series_range_run(const struct command_context *context, const struct series *series,
                          const struct series_range *range, const struct series_edit *latest,
                          struct row_sink sink)
{
    struct range_walk walk = {
        .range = range,
        .cursor = {.context = context,
                   .series = series,
                   .filter = &range->filter,
                   .edit = latest != NULL && latest->has_value ? latest : NULL},
        .sink = sink,
        .from = range->from,
        .to = range->to};
    if (range->from <= range->to) {
        (range->aggregation.count > 0 ? walk_buckets : walk_samples)(&walk);
    }
    series_cursor_deinit(&walk.cursor);
    return walk.count;
}

static void reply_row(void *reply, int64_t time, const double *values, uint32_t count)
{
    series_reply_sample(reply, time, values, count);
}

void series_range_reply(const struct command_context *context, const struct series *series,
                        const struct series_range *range, const struct series_edit *latest)
{
    const size_t begin = reply_deferred_begin(context->reply);
    reply_deferred_array(context->reply, begin,
                         series_range_run(context, series, range, latest,
                                          (struct row_sink){reply_row, context->reply}));
}
