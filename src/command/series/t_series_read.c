/* t_series_read.c -- the commands that read one time series. */
#include "command/command_handlers.h"
#include "command/series/series_links.h"
#include "command/series/series_range.h"

void handle_ts_range(struct command_context *context)
{
    struct series series;
    struct series_range range;
    struct series_edit latest = {0};
    if (series_of_item(context, command_find(context, 1), &series) &&
        series_range_read(context, 2, context->arguments_count, &range) &&
        (!range.has_latest ||
         series_find_latest(context, context->arguments[1], &series, &latest))) {
        range.is_reverse = context->command->id == COMMAND_TS_REVRANGE;
        series_range_reply(context, &series, &range, &latest);
    }
}

void handle_ts_get(struct command_context *context)
{
    struct series series;
    struct series_edit latest = {0};
    if (series_require_count(context, context->arguments_count <= 3) &&
        series_of_item(context, command_find(context, 1), &series) &&
        (context->arguments_count == 2 ||
         (series_require(context, slice_is_word(context->arguments[2], "latest"),
                         "wrong 3rd argument") &&
          series_find_latest(context, context->arguments[1], &series, &latest)))) {
        series_reply_newest(context->reply, &series, &latest);
    }
}

/* ---- TS.INFO ---- */

static void reply_number_field(struct reply *reply, const char *name, int64_t value)
{
    reply_status(reply, name);
    reply_integer(reply, value);
}

static void reply_rules(struct reply *reply, struct slice rules)
{
    const bool is_map = reply->protocol == REPLY_RESP3;
    const size_t begin = reply_deferred_begin(reply);
    struct bytes_reader reader = bytes_reader_of(rules);
    uint64_t count = 0;
    for (struct rule rule; rule_next(&reader, &rule); count++) {
        if (!is_map) {
            reply_array(reply, 4);
        }
        reply_bulk(reply, rule.destination);
        if (is_map) {
            reply_array(reply, 3);
        }
        reply_integer(reply, rule.grid.duration_ms);
        reply_status(reply, aggregator_name(rule.bucket.aggregator));
        reply_integer(reply, rule.grid.alignment);
    }
    (is_map ? reply_deferred_map : reply_deferred_array)(reply, begin, count);
}

static void reply_chunks(const struct command_context *context, const struct series *series)
{
    enum { CHUNK_STEPS = 150 };
    struct reply *reply = context->reply;
    const size_t begin = reply_deferred_begin(reply);
    uint64_t count = 0;
    for (int64_t time = 0; command_spend(context, CHUNK_STEPS); time++) {
        const struct chunk_entry entry = series_find_chunk(series, time).entry;
        const bool is_newest = entry.number == 0;
        const size_t size =
            blocks_get(series->container, entry.number).size - (is_newest ? series->head.size : 0);
        time = is_newest ? series->newest.last.time : entry.last_time;
        reply_map(reply, 5);
        reply_number_field(reply, "startTimestamp", entry.count == 0 ? -1 : entry.first_time);
        reply_number_field(reply, "endTimestamp", entry.count == 0 ? -1 : time);
        reply_number_field(reply, "samples", entry.count);
        reply_number_field(reply, "size", (int64_t)size);
        reply_status(reply, "bytesPerSample");
        reply_shortest_double(reply, entry.count == 0 ? 0 : (double)size / entry.count);
        count++;
        if (entry.last_time == INT64_MAX) {
            break;
        }
    }
    reply_deferred_array(reply, begin, count);
}

/* totalSamples and firstTimestamp leave out expired samples. */
static void reply_samples_info(const struct command_context *context, const struct series *series)
{
    struct reply *reply = context->reply;
    struct series all = *series;
    all.retention_ms = 0;
    struct series_cursor cursor = {.context = context, .series = &all};
    const struct chunk_totals totals = chunk_index_totals(series->container);
    const int64_t horizon = series_horizon(series);
    const uint64_t hidden = series_cursor_count(&cursor, 0, horizon - 1);
    int64_t first_time = series_find_chunk(series, horizon).entry.first_time;
    if (first_time < horizon) {
        const struct sample_run run = series_cursor_first(&cursor, horizon, INT64_MAX);
        first_time = run.count > 0 ? run.samples[0].time : 0;
    }
    series_cursor_deinit(&cursor);
    reply_number_field(reply, "totalSamples",
                       (int64_t)(totals.samples + series->newest.count - hidden));
    reply_number_field(reply, "memoryUsage", (int64_t)container_data_bytes(series->container));
    reply_number_field(reply, "firstTimestamp", first_time);
    reply_number_field(reply, "lastTimestamp", series->newest.last.time);
    reply_number_field(reply, "retentionTime", series->retention_ms);
    reply_number_field(reply, "chunkCount", (int64_t)totals.chunks + 1);
}

static void reply_info(const struct command_context *context, const struct series *series)
{
    struct reply *reply = context->reply;
    const bool is_debug =
        context->arguments_count == 3 && slice_is_word(context->arguments[2], "debug");
    reply_map(reply, is_debug ? 16 : 14);
    reply_samples_info(context, series);
    reply_number_field(reply, "chunkSize", series->chunk_size);
    reply_status(reply, "chunkType");
    reply_status(reply, series->is_uncompressed ? "uncompressed" : "compressed");
    reply_status(reply, "duplicatePolicy");
    if (series->policy == DUPLICATE_UNSET) {
        reply_null(reply);
    } else {
        reply_status(reply, duplicate_policy_names[series->policy]);
    }
    reply_status(reply, "labels");
    series_reply_labels(reply, series->labels);
    reply_status(reply, "sourceKey");
    if (series->has_source) {
        reply_bulk(reply, series->source);
    } else {
        reply_null(reply);
    }
    reply_status(reply, "rules");
    reply_rules(reply, series->rules);
    reply_number_field(reply, "ignoreMaxTimeDiff", series->ignore_ms);
    reply_status(reply, "ignoreMaxValDiff");
    reply_shortest_double(reply, series->ignore_value);
    if (is_debug) {
        reply_status(reply, "keySelfName");
        reply_bulk(reply, context->arguments[1]);
        reply_status(reply, "Chunks");
        reply_chunks(context, series);
    }
}

void handle_ts_info(struct command_context *context)
{
    struct series series;
    struct buf rules = {0};
    if (series_require_count(context, context->arguments_count <= 3) &&
        series_of_item(context, command_find(context, 1), &series) &&
        series_drop_stale_links(context, context->arguments[1], &series, &rules)) {
        reply_info(context, &series);
    }
    buf_deinit(&rules);
}
