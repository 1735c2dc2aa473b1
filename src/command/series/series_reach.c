/* series_reach.c -- see series_reach.h. */
#include "command/series/series_reach.h"

#include "base/min_max.h"
#include "command/series/rule.h"
#include "kv/keyspace/keyspace_change.h"
#include "kv/keyspace/keyspace_peek.h"

struct reach {
    struct slice key;
    const struct series *series;
    const struct block_visitor *visitor;
    bool is_over;
};

static bool take_look(struct reach *reach)
{
    reach->is_over |= *reach->visitor->looks_left == 0;
    *reach->visitor->looks_left -= !reach->is_over;
    return !reach->is_over;
}

static void visit_chunk(struct reach *reach, const struct chunk_entry *entry, bool is_changed)
{
    if (take_look(reach) && entry->number != 0) {
        const struct block_use use = {reach->key, reach->series->container, entry->number,
                                      is_changed};
        reach->is_over = !reach->visitor->visit(reach->visitor->context, &use);
    }
}

/* ---- Reads ---- */

/* Visits the chunks of a span until they surely have this many samples in it. */
static void visit_span(struct reach *reach, struct bucket_span span, bool is_reverse, uint64_t left)
{
    const int64_t horizon = series_horizon(reach->series);
    span.first = span.first < horizon ? horizon : span.first;
    while (span.first <= span.last && left > 0 && !reach->is_over &&
           !reach->visitor->skips_unchanged) {
        const struct chunk_place place =
            series_find_chunk(reach->series, is_reverse ? span.last : span.first);
        const struct chunk_entry *entry = &place.entry;
        const int64_t last =
            entry->number == 0 ? reach->series->newest.last.time : entry->last_time;
        if (entry->first_time <= span.last) {
            visit_chunk(reach, entry, false);
            const bool is_inside = entry->first_time >= span.first && last <= span.last;
            left = minus_u64(left, is_inside ? entry->count : 1);
        }
        if (is_reverse ? place.owned_from <= span.first : entry->last_time >= span.last) {
            return;
        }
        span = is_reverse ? (struct bucket_span){span.first, place.owned_from - 1}
                          : (struct bucket_span){entry->last_time + 1, span.last};
    }
}

/* Visits the chunks of the samples on either side of a span, which interpolation needs. */
static void visit_neighbours(struct reach *reach, struct bucket_span span)
{
    visit_span(reach, (struct bucket_span){0, span.first - 1}, true, 1);
    if (span.last < INT64_MAX) {
        visit_span(reach, (struct bucket_span){span.last + 1, INT64_MAX}, false, 1);
    }
}

/* Cuts a span to the time that COUNT buckets take if none of them is empty. */
static struct bucket_span cut_to_buckets(const struct series *series,
                                         const struct series_range *range, struct bucket_span span)
{
    const int64_t horizon = series_horizon(series);
    const int64_t first = series_find_chunk(series, horizon).entry.first_time;
    const int64_t last = series->newest.last.time;
    const uint64_t duration = (uint64_t)range->aggregation.grid.duration_ms;
    span.first = span.first < horizon ? horizon : span.first;
    span.first = span.first < first ? first : span.first;
    span.last = span.last < last ? span.last : last;
    if (span.first < span.last &&
        range->count_max <= (uint64_t)(span.last - span.first) / duration) {
        const int64_t length = (int64_t)(range->count_max * duration);
        return range->is_reverse ? (struct bucket_span){span.last - length, span.last}
                                 : (struct bucket_span){span.first, span.first + length};
    }
    return span;
}

bool series_reach_range(struct slice key, const struct series *series,
                        const struct series_range *range, const struct block_visitor *visitor)
{
    struct reach reach = {key, series, visitor, false};
    const struct bucket_span whole = {range->from, range->to};
    const bool has_buckets = range->aggregation.count > 0;
    for (uint32_t i = 0; i < range->filter.times_count; i++) {
        const int64_t time = range->filter.times[i];
        if (time >= whole.first && time <= whole.last) {
            visit_span(&reach, (struct bucket_span){time, time}, false, 1);
        }
    }
    if (range->filter.times_count > 0) {
        return !reach.is_over;
    }
    const struct bucket_span span = has_buckets ? cut_to_buckets(series, range, whole) : whole;
    visit_span(&reach, span, range->is_reverse, has_buckets ? UINT64_MAX : range->count_max);
    bool interpolates = has_buckets && range->has_empty;
    for (uint32_t i = 0; i < range->aggregation.count; i++) {
        interpolates |= range->aggregation.list[i] == AGGREGATOR_TWA;
    }
    if (interpolates) {
        visit_neighbours(&reach, span);
    }
    return !reach.is_over;
}

/* ---- Writes ---- */

/* Visits the chunk that an edit encodes again because one of its ends lies there. */
static void visit_edge(struct reach *reach, const struct series_edit *edit, int64_t time)
{
    const struct chunk_entry entry = series_find_chunk(reach->series, time).entry;
    if (edit->has_value || (entry.first_time <= edit->to &&
                            (entry.first_time < edit->from || entry.last_time > edit->to))) {
        visit_chunk(reach, &entry, true);
    }
}

static void visit_edit(struct reach *reach, const struct series_edit *edit)
{
    const struct chunk *newest = &reach->series->newest;
    visit_edge(reach, edit, edit->from);
    if (!edit->has_value) {
        visit_edge(reach, edit, edit->to);
        if (edit->from <= newest->first.time && edit->to >= newest->last.time) {
            /* The chunk before the range becomes the newest one. */
            visit_span(reach, (struct bucket_span){0, edit->from - 1}, true, 1);
        }
    }
}

void series_reach_edit(struct slice key, const struct series *series,
                       const struct series_edit *edit, const struct block_visitor *visitor)
{
    visit_edit(&(struct reach){key, series, visitor, false}, edit);
}

/* A rule computes the buckets at the ends of an edit again, and writes them to its destination. */
static void visit_rule(const struct command_context *context, struct reach *reach,
                       const struct rule *rule, const struct series_edit *edit)
{
    const struct bucket_span first = bucket_span_at(&rule->grid, edit->from);
    const struct bucket_span last = bucket_span_at(&rule->grid, edit->to);
    if (edit->has_value) {
        visit_span(reach, first, false, UINT64_MAX);
    } else {
        visit_span(reach, (struct bucket_span){first.first, edit->from - 1}, false, UINT64_MAX);
        visit_span(reach, (struct bucket_span){edit->to, last.last}, false, UINT64_MAX);
    }
    if (rule->bucket.aggregator == AGGREGATOR_TWA) {
        visit_neighbours(reach, (struct bucket_span){first.first, last.last});
    }
    const struct item *item =
        keyspace_peek(context->keyspace, context->database, rule->destination);
    struct series series;
    if (item != NULL && keyspace_item_type(item) == reach->series->container->type &&
        series_open(keyspace_item_container(context->keyspace, item), &series)) {
        struct reach other = {rule->destination, &series, reach->visitor, reach->is_over};
        visit_edit(&other, &(struct series_edit){.from = first.first,
                                                 .to = last.first,
                                                 .has_value = edit->has_value});
        reach->is_over = other.is_over;
    }
}

static void visit_write(const struct command_context *context, struct reach *reach,
                        const struct series_edit *edit)
{
    if (edit->from > reach->series->newest.last.time || edit->from > edit->to ||
        edit->to < series_horizon(reach->series)) {
        return;
    }
    visit_edit(reach, edit);
    struct bytes_reader rules = bytes_reader_of(reach->series->rules);
    for (struct rule rule; rule_next(&rules, &rule) && take_look(reach);) {
        visit_rule(context, reach, &rule, edit);
    }
}

/* ---- Commands ---- */

static void visit_command(struct command_context *context, uint32_t key, struct reach *reach)
{
    const enum command_id id = context->command->id;
    const int64_t horizon = series_horizon(reach->series);
    struct series_edit edit = {0};
    struct series_range range;
    if (id == COMMAND_TS_ADD || id == COMMAND_TS_MADD) {
        if (key + 1 < context->arguments_count &&
            series_parse_time(context->arguments[key + 1], &edit.from)) {
            edit = series_edit_of((struct sample){.time = edit.from});
            visit_write(context, reach, &edit);
        }
    } else if (id == COMMAND_TS_DEL && series_read_times(context, 2, &edit.from, &edit.to)) {
        visit_write(context, reach, &edit);
    } else if ((id == COMMAND_TS_RANGE || id == COMMAND_TS_REVRANGE) &&
               series_range_read(context, 2, context->arguments_count, &range)) {
        range.is_reverse = id == COMMAND_TS_REVRANGE;
        (void)series_reach_range(reach->key, reach->series, &range, reach->visitor);
    } else if (id == COMMAND_TS_INFO) {
        visit_span(reach, (struct bucket_span){horizon, horizon - (horizon == 0)}, false, 1);
    } else if (id == COMMAND_DUMP || id == COMMAND_COPY) {
        visit_span(reach, (struct bucket_span){0, INT64_MAX}, false, UINT64_MAX);
    }
}

void series_reach(const struct command_context *context, uint32_t key,
                  const struct container *container, const struct block_visitor *visitor)
{
    struct series series;
    if (series_open(container, &series)) {
        struct buf errors = {0};
        struct command_context quiet = *context;
        quiet.reply = &(struct reply){.out = &errors, .protocol = REPLY_RESP2};
        quiet.meter = NULL;
        visit_command(&quiet, key,
                      &(struct reach){context->arguments[key], &series, visitor, false});
        buf_deinit(&errors);
    }
}
