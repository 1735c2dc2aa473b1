/* rule.c -- see rule.h. */
#include "command/series/rule.h"

/* ---- Storage ---- */

static struct bucket get_bucket(struct bytes_reader *rules, enum aggregator aggregator)
{
    struct bucket bucket = {.aggregator = aggregator, .count = bytes_get_u64(rules)};
    bucket.sum = bytes_get_double(rules);
    bucket.squares = bytes_get_double(rules);
    bucket.is_mean = bytes_get_u8(rules) != 0;
    if (aggregator == AGGREGATOR_TWA) {
        bucket.has_previous = bytes_get_u8(rules) != 0;
        bucket.previous.time = (int64_t)bytes_get_u64(rules);
        bucket.previous.value = bytes_get_double(rules);
        bucket.area_from = (int64_t)bytes_get_u64(rules);
    }
    return bucket;
}

static void put_bucket_state(struct buf *rules, const struct bucket *bucket,
                             enum aggregator aggregator)
{
    bytes_put_u64(rules, bucket->count);
    bytes_put_u64(rules, sample_bits(bucket->sum));
    bytes_put_u64(rules, sample_bits(bucket->squares));
    bytes_put_u8(rules, bucket->is_mean);
    if (aggregator == AGGREGATOR_TWA) {
        bytes_put_u8(rules, bucket->has_previous);
        bytes_put_u64(rules, (uint64_t)bucket->previous.time);
        bytes_put_u64(rules, sample_bits(bucket->previous.value));
        bytes_put_u64(rules, (uint64_t)bucket->area_from);
    }
}

bool rule_next(struct bytes_reader *rules, struct rule *out)
{
    if (bytes_left(rules) == 0) {
        return false;
    }
    out->destination = bytes_get_slice(rules);
    const uint64_t aggregator = bytes_get_varint(rules);
    out->grid.duration_ms = (int64_t)bytes_get_varint(rules);
    out->grid.alignment = (int64_t)bytes_get_varint(rules);
    out->open_time = (int64_t)bytes_get_u64(rules);
    out->bucket = get_bucket(rules, (enum aggregator)aggregator);
    out->has_earlier = bytes_get_u8(rules) != 0;
    out->earlier = get_bucket(rules, (enum aggregator)aggregator);
    return !rules->bad && aggregator > AGGREGATOR_NONE && aggregator < AGGREGATORS &&
           out->grid.duration_ms > 0 && out->grid.alignment >= 0 && out->open_time >= -1;
}

void rule_put(struct buf *rules, const struct rule *rule)
{
    const enum aggregator aggregator = rule->bucket.aggregator;
    bytes_put_slice(rules, rule->destination);
    bytes_put_varint(rules, aggregator);
    bytes_put_varint(rules, (uint64_t)rule->grid.duration_ms);
    bytes_put_varint(rules, (uint64_t)rule->grid.alignment);
    bytes_put_u64(rules, (uint64_t)rule->open_time);
    put_bucket_state(rules, &rule->bucket, aggregator);
    bytes_put_u8(rules, rule->has_earlier);
    put_bucket_state(rules, &rule->earlier, aggregator);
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

struct rule_update {
    struct rule *rule;
    struct series_cursor *edited;
    int64_t horizon;
    struct compactions *out;
};

static void add_compaction(const struct rule_update *update, struct series_edit edit)
{
    update->out->edits[update->out->count++] = edit;
}

/* Computes a closed bucket again. If an overwrite has left it without usable samples, this removes
 * its sample from the destination. After a deletion, the caller has already removed that. */
static void compact_again(const struct rule_update *update, struct bucket_span span)
{
    struct bucket bucket = {.aggregator = update->rule->bucket.aggregator};
    struct sample_gap gap = {0};
    bucket_fill(&bucket, 1, span, update->edited, &gap);
    if (bucket.count > 0) {
        const double result = bucket_finish(&bucket, span, span.last + 1, update->edited, &gap);
        add_compaction(update, series_edit_of((struct sample){span.first, result}));
    } else if (update->edited->edit->has_value) {
        add_compaction(update, (struct series_edit){.from = span.first, .to = span.first});
    }
}

/* The area of a closed bucket reaches towards the next number, which a write may have changed. */
static void refresh_previous_area(const struct rule_update *update, const struct bucket *open)
{
    const int64_t time = open->previous.time;
    if (open->has_previous && open->count == 0 && time >= 0 && time < update->rule->open_time) {
        const struct bucket_span span = bucket_span_at(&update->rule->grid, time);
        if (span.first >= update->horizon && span.last < INT64_MAX) {
            compact_again(update, span);
        }
    }
}

static void add_newest_sample(struct rule *rule, struct sample sample)
{
    rule->has_earlier = true;
    rule->earlier = rule->bucket;
    bucket_add_run(&rule->bucket, (struct sample_run){&sample, 1});
}

static void follow_append(const struct rule_update *update, struct sample sample)
{
    struct rule *rule = update->rule;
    const int64_t first = bucket_span_at(&rule->grid, sample.time).first;
    if (!isnan(sample.value)) {
        refresh_previous_area(update, &rule->bucket);
    }
    if (first > rule->open_time) {
        const struct bucket closed = rule->bucket;
        if (rule->open_time >= 0 && closed.count > 0) {
            const int64_t end_time = bucket_span_at(&rule->grid, rule->open_time).last + 1;
            const double result =
                bucket_result(&closed, isnan(sample.value) ? NULL : &sample, end_time);
            add_compaction(update, series_edit_of((struct sample){rule->open_time, result}));
        }
        rule->open_time = first;
        rule->bucket = (struct bucket){.aggregator = closed.aggregator};
        if (closed.has_previous) {
            bucket_set_previous(&rule->bucket, closed.previous, first);
        }
    }
    add_newest_sample(rule, sample);
}

/* Computes the open bucket again, which ends with the newest sample after the edit. */
static void open_again(const struct rule_update *update, struct sample newest)
{
    struct rule *rule = update->rule;
    struct sample_gap gap = {0};
    rule->open_time = bucket_span_at(&rule->grid, newest.time).first;
    bucket_fill(&rule->bucket, 1, (struct bucket_span){rule->open_time, newest.time - 1},
                update->edited, &gap);
    add_newest_sample(rule, newest);
}

/* The time of the result is -1 if the edit leaves no sample. */
static struct sample find_newest(struct series_cursor *edited)
{
    const struct sample last = edited->series->newest.last;
    if (edited->edit->to < last.time) {
        return last;
    }
    const struct sample_run run = series_cursor_last(edited, 0, last.time);
    return run.count == 0 ? (struct sample){.time = -1} : run.samples[run.count - 1];
}

static void follow_late_edit(const struct rule_update *update)
{
    struct rule *rule = update->rule;
    const struct series_edit *edit = update->edited->edit;
    const int64_t last = update->edited->series->newest.last.time;
    const int64_t to = edit->to < last ? edit->to : last;
    const int64_t was_open = bucket_span_at(&rule->grid, last).first;
    const struct sample newest = find_newest(update->edited);
    const int64_t open_time = newest.time < 0 ? -1 : bucket_span_at(&rule->grid, newest.time).first;
    int64_t times[] = {edit->from, edit->from, to, to};
    struct sample_gap gap = {0};
    if (rule->bucket.aggregator == AGGREGATOR_TWA) { /* the neighbours' areas reach this far */
        sample_gap_find(&gap, update->edited, edit->from);
        if (gap.has_before &&
            bucket_span_at(&rule->grid, gap.before.time).first >= update->horizon) {
            times[0] = gap.before.time;
        }
        sample_gap_find(&gap, update->edited, to < INT64_MAX ? to + 1 : to);
        times[3] = gap.has_after ? gap.after.time : last;
    }
    if (!edit->has_value) {
        /* A bucket that is open again leaves the destination too. */
        struct series_edit removal = {.from = bucket_span_at(&rule->grid, edit->from).first,
                                      .to = to < was_open ? to : was_open - 1};
        removal.from = open_time >= 0 && open_time < removal.from ? open_time : removal.from;
        if (removal.from <= removal.to) {
            add_compaction(update, removal);
        }
    }
    int64_t done = -1;
    for (size_t i = 0; i < sizeof(times) / sizeof(times[0]); i++) {
        const struct bucket_span span = bucket_span_at(&rule->grid, times[i]);
        if (span.first > done && span.first < open_time) {
            compact_again(update, span);
            done = span.first;
        }
    }
    if (times[3] >= open_time) {
        *rule = (struct rule){rule->destination, rule->grid, -1,
                              .bucket.aggregator = rule->bucket.aggregator};
        if (newest.time >= 0) {
            open_again(update, newest);
        }
    }
}

/* Handles a late sample whose bucket begins before the horizon. False: that needs its samples. */
static bool follow_without_samples(const struct rule_update *update, struct sample sample)
{
    struct rule *rule = update->rule;
    const int64_t first = bucket_span_at(&rule->grid, sample.time).first;
    struct series_cursor before = {.context = update->edited->context,
                                   .series = update->edited->series};
    const struct sample_run old = series_cursor_first(&before, sample.time, sample.time);
    const bool is_new = old.count == 0;
    const bool is_same = !is_new && sample_bits(old.samples->value) == sample_bits(sample.value);
    struct sample_gap gap = {0};
    sample_gap_find(&gap, &before, sample.time);
    series_cursor_deinit(&before);
    const enum aggregator aggregator = rule->bucket.aggregator;
    if (is_same || aggregator == AGGREGATOR_FIRST) {
        return is_same || (gap.has_before && gap.before.time >= first);
    }
    if (aggregator == AGGREGATOR_LAST && !isnan(sample.value)) { /* only later samples matter */
        follow_late_edit(update);
        return true;
    }
    if (!is_new || first != rule->open_time || aggregator == AGGREGATOR_TWA) {
        return false;
    }
    bucket_add_run(&rule->bucket, (struct sample_run){&sample, 1});
    bucket_add_run(&rule->earlier, (struct sample_run){&sample, 1});
    return true;
}

bool rule_follow(struct rule *rule, struct series_cursor *edited, int64_t horizon,
                 struct compactions *out)
{
    const struct rule_update update = {rule, edited, horizon, out};
    const struct series_edit *edit = edited->edit;
    const struct sample sample = {edit->from, edit->value};
    const struct chunk *newest = &edited->series->newest;
    out->count = 0;
    if (edit->has_value && (newest->count == 0 || sample.time > newest->last.time)) {
        follow_append(&update, sample);
    } else if (edit->has_value && sample.time == newest->last.time && rule->has_earlier) {
        refresh_previous_area(&update, &rule->earlier);
        rule->bucket = rule->earlier;
        add_newest_sample(rule, sample);
    } else if (edit->has_value && rule->open_time >= 0 &&
               bucket_span_at(&rule->grid, sample.time).first < horizon) {
        return follow_without_samples(&update, sample);
    } else {
        follow_late_edit(&update);
    }
    return true;
}
