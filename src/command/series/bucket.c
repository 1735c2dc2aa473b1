/* bucket.c -- see bucket.h. */
#include "command/series/bucket.h"

static const char *const aggregator_names[AGGREGATORS] = {
    "",      "MIN",   "MAX",   "SUM",   "AVG",   "COUNT", "FIRST",    "LAST",
    "RANGE", "STD.P", "STD.S", "VAR.P", "VAR.S", "TWA",   "COUNTNAN", "COUNTALL"};

enum aggregator aggregator_of_name(struct slice name)
{
    for (enum aggregator aggregator = AGGREGATOR_MIN; aggregator < AGGREGATORS; aggregator++) {
        if (slice_is_same_word(name, slice_of_string(aggregator_names[aggregator]))) {
            return aggregator;
        }
    }
    return AGGREGATOR_NONE;
}

const char *aggregator_name(enum aggregator aggregator)
{
    return aggregator_names[aggregator];
}

struct bucket_span bucket_span_at(const struct bucket_grid *grid, int64_t time)
{
    int64_t before = (time - grid->alignment) % grid->duration_ms;
    before += before < 0 ? grid->duration_ms : 0;
    const int64_t after = grid->duration_ms - 1 - before;
    return (struct bucket_span){before > time ? 0 : time - before,
                                after > INT64_MAX - time ? INT64_MAX : time + after};
}

/* ---- Adding ---- */

static double elapsed(int64_t from, int64_t to)
{
    return (double)(int64_t)((uint64_t)to - (uint64_t)from);
}

static double interpolate(struct sample before, struct sample after, int64_t time)
{
    return before.value + elapsed(before.time, time) * (after.value - before.value) /
                              elapsed(before.time, after.time);
}

static double area_between(struct sample first, struct sample second)
{
    return (first.value + second.value) * elapsed(first.time, second.time) / 2;
}

void bucket_set_previous(struct bucket *bucket, struct sample previous, int64_t first_time)
{
    bucket->has_previous = true;
    bucket->previous = previous;
    bucket->area_from = first_time;
}

static inline void add_area(struct bucket *bucket, struct sample sample)
{
    if (bucket->count > 0) {
        bucket->sum += area_between(bucket->previous, sample);
    } else if (bucket->has_previous) {
        const double value = interpolate(bucket->previous, sample, bucket->area_from);
        bucket->sum = area_between((struct sample){bucket->area_from, value}, sample);
    } else {
        bucket->area_from = sample.time;
    }
    bucket->has_previous = true;
    bucket->previous = sample;
}

static inline void add_to_average(struct bucket *bucket, double value)
{
    const double sum = bucket->sum + value;
    if (!bucket->is_mean && !isinf(sum)) {
        bucket->sum = sum;
        return;
    }
    const double count = (double)(bucket->count + 1);
    bucket->sum = bucket->sum / count * (bucket->is_mean ? count - 1 : 1) + value / count;
    bucket->is_mean = true;
}

static inline void add_value(struct bucket *bucket, struct sample sample)
{
    switch (bucket->aggregator) {
    case AGGREGATOR_MIN:
    case AGGREGATOR_MAX:
    case AGGREGATOR_RANGE:
        bucket->max = bucket->count == 0 || sample.value > bucket->max ? sample.value : bucket->max;
        bucket->min = bucket->count == 0 || sample.value < bucket->min ? sample.value : bucket->min;
        break;
    case AGGREGATOR_SUM:
        bucket->sum += sample.value;
        break;
    case AGGREGATOR_AVG:
        add_to_average(bucket, sample.value);
        break;
    case AGGREGATOR_FIRST:
        bucket->value = bucket->count == 0 ? sample.value : bucket->value;
        break;
    case AGGREGATOR_LAST:
        bucket->value = sample.value;
        break;
    case AGGREGATOR_STD_P:
    case AGGREGATOR_STD_S:
    case AGGREGATOR_VAR_P:
    case AGGREGATOR_VAR_S:
        bucket->sum += sample.value;
        bucket->squares += sample.value * sample.value;
        break;
    case AGGREGATOR_TWA:
        add_area(bucket, sample);
        break;
    case AGGREGATOR_COUNT:
    case AGGREGATOR_COUNT_NAN:
    case AGGREGATOR_COUNT_ALL:
    case AGGREGATOR_NONE:
    case AGGREGATORS:
        break;
    }
}

void bucket_add_run(struct bucket *bucket, struct sample_run run)
{
    struct bucket state = *bucket; /* a copy can stay in registers */
    const bool takes_numbers = state.aggregator != AGGREGATOR_COUNT_NAN;
    const bool takes_nan = !takes_numbers || state.aggregator == AGGREGATOR_COUNT_ALL;
    for (uint32_t i = 0; i < run.count; i++) {
        if (isnan(run.samples[i].value) ? takes_nan : takes_numbers) {
            add_value(&state, run.samples[i]);
            state.count++;
        }
    }
    *bucket = state;
}

/* ---- Results ---- */

/* It uses the sums that Redis stores for an open bucket. Rounding can make their result negative.
 */
static double variance(const struct bucket *bucket, bool is_of_sample)
{
    const double count = (double)bucket->count;
    const double mean = bucket->sum / count;
    const double result =
        (bucket->squares - 2 * bucket->sum * bucket->sum / count + mean * mean * count) / count;
    if (bucket->count == 1 || result < 0) {
        return 0;
    }
    return is_of_sample ? result * count / (count - 1) : result;
}

static double weighted_average(const struct bucket *bucket, const struct sample *next,
                               int64_t end_time)
{
    struct sample end = bucket->previous;
    double area = bucket->sum;
    if (next != NULL) {
        end = (struct sample){end_time, interpolate(bucket->previous, *next, end_time)};
        area += area_between(bucket->previous, end);
    }
    return end.time == bucket->area_from ? bucket->previous.value
                                         : area / elapsed(bucket->area_from, end.time);
}

double bucket_result(const struct bucket *bucket, const struct sample *next, int64_t end_time)
{
    double result = NAN;
    switch (bucket->aggregator) {
    case AGGREGATOR_SUM:
        return bucket->sum;
    case AGGREGATOR_COUNT:
    case AGGREGATOR_COUNT_NAN:
    case AGGREGATOR_COUNT_ALL:
        return (double)bucket->count;
    case AGGREGATOR_MIN:
        result = bucket->min;
        break;
    case AGGREGATOR_MAX:
    case AGGREGATOR_FIRST:
    case AGGREGATOR_LAST:
        result = bucket->value;
        break;
    case AGGREGATOR_RANGE:
        result = bucket->max - bucket->min;
        break;
    case AGGREGATOR_AVG:
        result = bucket->is_mean ? bucket->sum : bucket->sum / (double)bucket->count;
        break;
    case AGGREGATOR_STD_P:
    case AGGREGATOR_STD_S:
        result = sqrt(variance(bucket, bucket->aggregator == AGGREGATOR_STD_S));
        break;
    case AGGREGATOR_VAR_P:
    case AGGREGATOR_VAR_S:
        result = variance(bucket, bucket->aggregator == AGGREGATOR_VAR_S);
        break;
    case AGGREGATOR_TWA:
        result = weighted_average(bucket, next, end_time);
        break;
    case AGGREGATOR_NONE:
    case AGGREGATORS:
        break;
    }
    return bucket->count > 0 ? result : NAN;
}

/* ---- Buckets of a stored series ---- */

static bool find_number(struct series_cursor *cursor, int64_t time, bool is_before,
                        struct sample *out)
{
    for (;;) {
        const struct sample_run run = is_before ? series_cursor_last(cursor, 0, time)
                                                : series_cursor_first(cursor, time, INT64_MAX);
        for (uint32_t i = 0; i < run.count; i++) {
            *out = run.samples[is_before ? run.count - 1 - i : i];
            if (!isnan(out->value)) {
                return true;
            }
        }
        if (run.count == 0 || (!is_before && out->time == INT64_MAX)) {
            return false;
        }
        time = is_before ? out->time - 1 : out->time + 1;
    }
}

void sample_gap_find(struct sample_gap *gap, struct series_cursor *cursor, int64_t time)
{
    if (!gap->is_known || (gap->has_before && time <= gap->before.time) ||
        (gap->has_after && time > gap->after.time)) {
        gap->has_before = find_number(cursor, time - 1, true, &gap->before);
        gap->has_after = find_number(cursor, time, false, &gap->after);
        gap->is_known = true;
    }
}

void bucket_fill(struct bucket *buckets, uint32_t count, struct bucket_span span,
                 struct series_cursor *cursor, struct sample_gap *gap)
{
    for (uint32_t i = 0; i < count; i++) {
        if (buckets[i].aggregator == AGGREGATOR_TWA) {
            sample_gap_find(gap, cursor, span.first);
            if (gap->has_before) {
                bucket_set_previous(&buckets[i], gap->before, span.first);
            }
        }
    }
    for (int64_t time = span.first;; time++) {
        const struct sample_run run = series_cursor_first(cursor, time, span.last);
        if (run.count == 0) {
            return;
        }
        for (uint32_t i = 0; i < count; i++) {
            bucket_add_run(&buckets[i], run);
        }
        command_charge(cursor->context, (uint64_t)run.count * count);
        time = run.samples[run.count - 1].time;
        if (time >= span.last) {
            return;
        }
    }
}

double bucket_finish(const struct bucket *bucket, struct bucket_span span, int64_t end_time,
                     struct series_cursor *cursor, struct sample_gap *gap)
{
    if (bucket->aggregator == AGGREGATOR_LAST && bucket->count == 0) {
        sample_gap_find(gap, cursor, span.first);
        return gap->has_before ? gap->before.value : NAN;
    }
    if (bucket->aggregator != AGGREGATOR_TWA || span.last == INT64_MAX) {
        return bucket_result(bucket, NULL, 0);
    }
    sample_gap_find(gap, cursor, span.last + 1);
    if (bucket->count == 0 && gap->has_before && gap->has_after) {
        return (interpolate(gap->before, gap->after, span.first) +
                interpolate(gap->before, gap->after, end_time)) /
               2;
    }
    return bucket_result(bucket, gap->has_after ? &gap->after : NULL, end_time);
}
