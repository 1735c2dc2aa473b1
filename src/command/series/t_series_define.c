/* t_series_define.c -- the commands that create time series, and change their options and rules. */
#include "command/command_events.h"
#include "command/command_handlers.h"
#include "command/series/series_links.h"
#include "command/series/series_options.h"
#include "command/series/series_range.h"

static void store_head(struct command_context *context, const struct buf *head)
{
    struct keyspace_change change;
    struct container *container = command_change_begin(context, 1, VALUE_TYPE_SERIES, &change);
    series_store_head(container, buf_slice(head));
    blocks_tell_command(container, context->command->name, context->arguments + 2,
                        context->arguments_count - 2);
    (void)keyspace_change_end(&change);
    command_notify(context, NOTIFY_MODULE, context->command->name, context->arguments[1]);
}

static void define_series(struct command_context *context, struct series series, bool may_define)
{
    const bool was_uncompressed = series.is_uncompressed;
    struct buf labels = {0};
    struct buf head = {0};
    if (series_read_options(context, 2, &series, &labels) &&
        series_require(context, may_define, "key already exists")) {
        series.is_uncompressed =
            series.container != NULL ? was_uncompressed : series.is_uncompressed;
        if (series_prepare_head(context, &series, &head)) {
            store_head(context, &head);
            reply_ok(context->reply);
        }
    }
    buf_deinit(&labels);
    buf_deinit(&head);
}

void handle_ts_create(struct command_context *context)
{
    define_series(context, series_default, command_find(context, 1) == NULL);
}

void handle_ts_alter(struct command_context *context)
{
    struct series series;
    if (series_of_item(context, command_find(context, 1), &series)) {
        define_series(context, series, true);
    }
}

/* ---- Rules ---- */

/* One of the two series of a rule, without its stale links. */
struct rule_end {
    struct series series;
    struct buf rules;
    struct buf head;
};

static bool find_rule_end(struct command_context *context, uint32_t argument, struct rule_end *out)
{
    return series_open_rule_end(context, argument, &out->series) &&
           series_drop_stale_links(context, context->arguments[argument], &out->series,
                                   &out->rules);
}

static bool prepare_rule_end(struct command_context *context, struct rule_end *end)
{
    end->series.rules = buf_slice(&end->rules);
    return series_prepare_head(context, &end->series, &end->head);
}

static void store_rule_ends(struct command_context *context, struct rule_end ends[2],
                            const char *source_event, const char *destination_event)
{
    if (prepare_rule_end(context, &ends[0]) && prepare_rule_end(context, &ends[1])) {
        struct buf changes = {0};
        series_put_head(&changes, context->arguments[1], buf_slice(&ends[0].head), source_event);
        series_put_head(&changes, context->arguments[2], buf_slice(&ends[1].head),
                        destination_event);
        series_make_changes(context, buf_slice(&changes));
        buf_deinit(&changes);
        reply_ok(context->reply);
    }
}

static void free_rule_ends(struct rule_end ends[2])
{
    for (int i = 0; i < 2; i++) {
        buf_deinit(&ends[i].rules);
        buf_deinit(&ends[i].head);
    }
}

static bool read_rule(struct command_context *context, struct rule *out)
{
    const struct slice *arguments = context->arguments;
    struct aggregation aggregation = {0};
    if (!series_require_count(context, context->arguments_count <= 7 &&
                                           slice_is_word(arguments[3], "aggregation")) ||
        !series_read_aggregation(context, 3, &aggregation)) {
        return false;
    }
    *out =
        (struct rule){arguments[2], aggregation.grid, -1, .bucket.aggregator = aggregation.list[0]};
    return series_require(context,
                          context->arguments_count == 6 ||
                              series_parse_time(arguments[6], &out->grid.alignment),
                          "Couldn't parse alignTimestamp") &&
           series_require(context, aggregation.count == 1,
                          "CREATERULE requires exactly one aggregation type") &&
           series_require(context, !slice_equals(arguments[1], arguments[2]),
                          "the source key and destination key should be different");
}

void handle_ts_createrule(struct command_context *context)
{
    struct rule_end ends[2] = {0};
    struct rule rule;
    if (read_rule(context, &rule) && find_rule_end(context, 1, &ends[0]) &&
        series_require(context, !ends[0].series.has_source,
                       "the source key already has a source rule") &&
        find_rule_end(context, 2, &ends[1]) &&
        series_require(context, buf_size(&ends[1].rules) == 0,
                       "the destination key already has a dst rule") &&
        series_require(context, !ends[1].series.has_source,
                       "the destination key already has a src rule")) {
        rule_put(&ends[0].rules, &rule);
        ends[1].series.has_source = true;
        ends[1].series.source = context->arguments[1];
        store_rule_ends(context, ends, "ts.createrule:src", "ts.createrule:dest");
    }
    free_rule_ends(ends);
}

/* Returns whether there was a rule for that destination. */
static bool remove_rule(struct buf *rules, struct slice destination)
{
    struct bytes_reader reader = bytes_reader_of(buf_slice(rules));
    struct buf kept = {0};
    for (struct rule rule; rule_next(&reader, &rule);) {
        if (!slice_equals(rule.destination, destination)) {
            rule_put(&kept, &rule);
        }
    }
    const bool has_removed = buf_size(&kept) < buf_size(rules);
    buf_deinit(rules);
    *rules = kept;
    return has_removed;
}

void handle_ts_deleterule(struct command_context *context)
{
    struct rule_end ends[2] = {0};
    if (find_rule_end(context, 1, &ends[0]) &&
        series_require(context, remove_rule(&ends[0].rules, context->arguments[2]),
                       "compaction rule does not exist") &&
        find_rule_end(context, 2, &ends[1])) {
        ends[1].series.has_source = false;
        store_rule_ends(context, ends, "ts.deleterule:src", "ts.deleterule:dest");
    }
    free_rule_ends(ends);
}
