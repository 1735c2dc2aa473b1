/* rule.c -- see rule.h. */
#include "command/series/rule.h"

/* ---- Storage ---- */

bool rule_next(struct bytes_reader *rules, struct rule *out)
{
    if (bytes_left(rules) == 0) {
        return false;
    }
    *out = (struct rule){.destination = bytes_get_slice(rules)};
    struct bucket *bucket = &out->bucket;
    const uint64_t aggregator = bytes_get_varint(rules);
    bucket->aggregator = (enum aggregator)aggregator;
    out->grid.duration_ms = (int64_t)bytes_get_varint(rules);
    out->grid.alignment = (int64_t)bytes_get_varint(rules);
    out->open_time = (int64_t)bytes_get_u64(rules);
    bucket->count = bytes_get_u64(rules);
    bucket->sum = bytes_get_double(rules);
    bucket->squares = bytes_get_double(rules);
    bucket->is_mean = bytes_get_u8(rules) != 0;
    if (aggregator == AGGREGATOR_TWA) {
        bucket->has_previous = bytes_get_u8(rules) != 0;
        bucket->previous.time = (int64_t)bytes_get_u64(rules);
        bucket->previous.value = bytes_get_double(rules);
        bucket->area_from = (int64_t)bytes_get_u64(rules);
    }
    return !rules->bad && aggregator > AGGREGATOR_NONE && aggregator < AGGREGATORS &&
           out->grid.duration_ms > 0 && out->grid.alignment >= 0 && out->open_time >= -1;
}

void rule_put(struct buf *rules, const struct rule *rule)
{
    const struct bucket *bucket = &rule->bucket;
    bytes_put_slice(rules, rule->destination);
    bytes_put_varint(rules, bucket->aggregator);
    bytes_put_varint(rules, (uint64_t)rule->grid.duration_ms);
    bytes_put_varint(rules, (uint64_t)rule->grid.alignment);
    bytes_put_u64(rules, (uint64_t)rule->open_time);
    bytes_put_u64(rules, bucket->count);
    bytes_put_u64(rules, sample_bits(bucket->sum));
    bytes_put_u64(rules, sample_bits(bucket->squares));
    bytes_put_u8(rules, bucket->is_mean);
    if (bucket->aggregator == AGGREGATOR_TWA) {
        bytes_put_u8(rules, bucket->has_previous);
        bytes_put_u64(rules, (uint64_t)bucket->previous.time);
        bytes_put_u64(rules, sample_bits(bucket->previous.value));
        bytes_put_u64(rules, (uint64_t)bucket->area_from);
    }
}

bool rule_find(const struct series *source, struct slice destination, struct rule *out)
{
    for (struct bytes_reader rules = bytes_reader_of(source->rules); rule_next(&rules, out);) {
        if (slice_equals(out->destination, destination)) {
            return true;
        }
    }
    return false;
}

bool rule_open_sample(const struct rule *rule, struct sample *out)
{
    *out = (struct sample){rule->open_time, bucket_result(&rule->bucket, NULL, 0)};
    return rule->open_time >= 0 && rule->bucket.count > 0;
}

/* ---- Writes ---- */

static void follow_append(struct rule *rule, struct sample sample, struct compactions *out)
{
    const int64_t first = bucket_span_at(&rule->grid, sample.time).first;
    if (first > rule->open_time) {
        const struct bucket closed = rule->bucket;
        if (rule->open_time >= 0 && closed.count > 0) {
            const int64_t end_time = bucket_span_at(&rule->grid, rule->open_time).last + 1;
            const double result =
                bucket_result(&closed, isnan(sample.value) ? NULL : &sample, end_time);
            out->edits[out->count++] = series_edit_of((struct sample){rule->open_time, result});
        }
        rule->open_time = first;
        rule->bucket = (struct bucket){.aggregator = closed.aggregator};
        if (closed.has_previous) {
            bucket_set_previous(&rule->bucket, closed.previous, first);
        }
    }
    bucket_add_run(&rule->bucket, (struct sample_run){&sample, 1});
}

/* Computes a closed bucket again. If it is empty now, only a new NaN has to remove its sample,
 * because a deletion removes the whole range first. */
static void compact_again(const struct rule *rule, struct series_cursor *edited,
                          struct bucket_span span, struct compactions *out)
{
    struct bucket bucket = {.aggregator = rule->bucket.aggregator};
    struct sample_gap gap = {0};
    bucket_fill(&bucket, 1, span, edited, &gap);
    if (bucket.count > 0) {
        const double result = bucket_finish(&bucket, span, span.last + 1, edited, &gap);
        out->edits[out->count++] = series_edit_of((struct sample){span.first, result});
    } else if (edited->edit->has_value) {
        out->edits[out->count++] = (struct series_edit){.from = span.first, .to = span.first};
    }
}

/* Returns the first time of the newest sample's bucket after the edit, or -1. */
static int64_t find_open_time(const struct rule *rule, struct series_cursor *edited)
{
    int64_t last = edited->series->newest.last.time;
    if (!edited->edit->has_value && edited->edit->to >= last) {
        const struct sample_run run = series_cursor_last(edited, 0, last);
        last = run.count == 0 ? -1 : run.samples[run.count - 1].time;
    }
    return last < 0 ? -1 : bucket_span_at(&rule->grid, last).first;
}

static void follow_late_edit(struct rule *rule, struct series_cursor *edited,
                             struct compactions *out)
{
    const struct series_edit *edit = edited->edit;
    const int64_t last = edited->series->newest.last.time;
    const int64_t to = edit->to < last ? edit->to : last;
    const int64_t was_open = bucket_span_at(&rule->grid, last).first;
    const int64_t open_time = find_open_time(rule, edited);
    int64_t times[] = {edit->from, edit->from, to, to};
    struct sample_gap gap = {0};
    if (rule->bucket.aggregator == AGGREGATOR_TWA) { /* the neighbours' areas reach this far */
        sample_gap_find(&gap, edited, edit->from);
        times[0] = gap.has_before ? gap.before.time : times[0];
        sample_gap_find(&gap, edited, to < INT64_MAX ? to + 1 : to);
        times[3] = gap.has_after ? gap.after.time : times[3];
    }
    if (!edit->has_value) {
        /* A bucket that is open again leaves the destination too. */
        struct series_edit removal = {.from = bucket_span_at(&rule->grid, edit->from).first,
                                      .to = to < was_open ? to : was_open - 1};
        removal.from = open_time >= 0 && open_time < removal.from ? open_time : removal.from;
        out->edits[out->count] = removal;
        out->count += removal.from <= removal.to;
    }
    int64_t done = -1;
    for (size_t i = 0; i < sizeof(times) / sizeof(times[0]); i++) {
        const struct bucket_span span = bucket_span_at(&rule->grid, times[i]);
        if (span.first > done && span.first < open_time) {
            compact_again(rule, edited, span, out);
            done = span.first;
        }
    }
    if (times[3] >= open_time || (rule->bucket.aggregator == AGGREGATOR_TWA && !gap.has_after)) {
        rule->open_time = open_time;
        rule->bucket = (struct bucket){.aggregator = rule->bucket.aggregator};
        if (open_time >= 0) {
            bucket_fill(&rule->bucket, 1, bucket_span_at(&rule->grid, open_time), edited, &gap);
        }
    }
}

void rule_follow(struct rule *rule, struct series_cursor *edited, struct compactions *out)
{
    const struct series_edit *edit = edited->edit;
    const struct chunk *newest = &edited->series->newest;
    out->count = 0;
    if (edit->has_value && (newest->count == 0 || edit->from > newest->last.time)) {
        follow_append(rule, (struct sample){edit->from, edit->value}, out);
    } else {
        follow_late_edit(rule, edited, out);
    }
}
