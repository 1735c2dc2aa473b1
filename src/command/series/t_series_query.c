/* t_series_query.c -- the commands that select time series by their labels.
 *
 * A handler scans the series of its database and writes a part (label_merge.h).
 */
#include "base/min_max.h"
#include "base/sort.h"
#include "command/acl/acl_user.h"
#include "command/command_blocks.h"
#include "command/command_handlers.h"
#include "command/command_values.h"
#include "command/series/label_merge.h"
#include "command/series/series_links.h"
#include "command/series/series_reach.h"
#include "kv/block/blocks.h"
#include "kv/cold_parts.h"
#include "kv/keyspace/keyspace_labeled.h"
#include "kv/keyspace/keyspace_slots.h"
#include "kv/types/container_types.h"
#include "kv/types/set.h"

enum {
    SCANNED_STEPS = 30,
    MATCH_STEPS = 40,
    SELECTED_LABELS_MAX = 50,
    ORDERED_SERIES_MAX = 20 * 1000
};

struct label_query {
    struct command_context *context;
    struct label_filter filter;
    struct label_shape shape;
    struct buf selected; /* the bytes of shape.view */
    /* Adds the records of a match. False: the command has failed. */
    bool (*add)(struct label_query *query, struct slice key, const struct series *series);
    struct series_range range;
    bool excludes_empty;
    const struct slice *wanted_label; /* of TS.QUERYLABELS VALUES */
    struct container *seen;           /* the results of TS.QUERYLABELS so far */
    struct buf part;
    struct buf body;
    struct buf lacking;   /* see series_note_lacking */
    size_t view_bytes;    /* that the merge may add for the labels of groups */
    size_t allowed_bytes; /* of these four together */
    bool has_failed;
};

/* ---- The scan ---- */

static bool has_memory(struct label_query *query)
{
    enum { CHECK_EVERY_BYTES = 1024 * 1024 };
    const size_t bytes = buf_size(&query->part) + buf_size(&query->body) +
                         buf_size(&query->lacking) + query->view_bytes;
    if (bytes <= query->allowed_bytes) {
        return true;
    }
    query->allowed_bytes = bytes + CHECK_EVERY_BYTES;
    return command_may_allocate(query->context, query->allowed_bytes);
}

static bool put_record(struct label_query *query, struct slice name, struct slice key)
{
    label_record_put(&query->part, &(struct label_record){name, key, buf_slice(&query->body)});
    buf_clear(&query->body);
    return has_memory(query);
}

/* Labels are data, so the commands that only list them omit the series that the user may not read.
 */
static bool visit_series(const struct item *item, void *argument)
{
    struct label_query *query = argument;
    struct command_context *context = query->context;
    const struct slice key = keyspace_item_key(item);
    const bool reads_samples = query->shape.form != LABEL_FORM_NAMES;
    struct series series;
    if (!command_spend(context, SCANNED_STEPS + key.size / METER_BYTES_A_STEP)) {
        return false;
    }
    const struct container *container = keyspace_item_container(context->keyspace, item);
    if (!series_open_head(blocks_get(container, 0), &series) ||
        !label_filter_matches(context, &query->filter, series.labels) ||
        !command_spend(context, MATCH_STEPS)) {
        return !command_is_stopped(context);
    }
    if (context->user != NULL && !acl_allows_key(context->user, context->command, key)) {
        if (reads_samples) {
            reply_error(context->reply, "NOPERM TSDB: current user doesn't have read permission to "
                                        "one or more keys that match the specified filter");
        }
        query->has_failed = reads_samples;
        return !query->has_failed;
    }
    if (query->range.has_latest) {
        series_note_lacking(context, key, &series, &query->lacking);
    }
    if (buf_size(&query->lacking) > 0) { /* The query will run again. */
        return has_memory(query);
    }
    if (reads_samples) {
        (void)keyspace_lookup_read(context->keyspace, context->database, key, context->estimate_ms);
    }
    query->has_failed = (reads_samples && !series_of_item(context, item, &series)) ||
                        !query->add(query, key, &series);
    return !query->has_failed;
}

static int compare_records(const void *a, const void *b)
{
    pause_after(PAUSE_NUMBER_BYTES);
    return label_record_compare(a, b);
}

/* The scan has sorted the records only by their keys. */
static bool sort_records(struct label_query *query, size_t begin)
{
    const struct slice part = buf_slice(&query->part);
    struct bytes_reader reader = bytes_reader_of(slice_of(part.bytes + begin, part.size - begin));
    struct buf list = {0};
    for (struct label_record record; label_record_next(&reader, &record);) {
        buf_append(&list, &record, sizeof(record));
        pause_after(PAUSE_ELEMENT_BYTES);
    }
    struct label_record *records = (struct label_record *)(void *)list.bytes;
    const size_t count = buf_size(&list) / sizeof(*records);
    const bool may_sort = command_may_allocate(query->context, part.size + 2 * buf_size(&list)) &&
                          command_spend(query->context, count * MATCH_STEPS);
    if (may_sort && count > 1) {
        struct buf sorted = {0};
        sort_stable(records, count, sizeof(*records), compare_records);
        buf_append(&sorted, part.bytes, begin);
        for (size_t i = 0; i < count; i++) {
            label_record_put(&sorted, &records[i]);
            pause_after(PAUSE_ELEMENT_BYTES);
        }
        buf_deinit(&query->part);
        query->part = sorted;
    }
    buf_deinit(&list);
    return may_sort;
}

static void scan_and_reply(struct label_query *query)
{
    struct command_context *context = query->context;
    label_shape_put(&query->part, &query->shape);
    const size_t begin = buf_size(&query->part);
    keyspace_for_each_labeled(context->keyspace, context->database, visit_series, query);
    if (query->has_failed || command_is_stopped(context) ||
        ((query->seen != NULL || query->shape.form == LABEL_FORM_GROUPS) &&
         !sort_records(query, begin))) {
        return;
    }
    if (buf_size(&query->lacking) > 0) {
        series_reply_lacking(context->reply, buf_slice(&query->lacking));
    } else if (context->wants_part) {
        const size_t bulk = reply_bulk_begin(context->reply); /* reply_bulk cannot yield */
        (void)buf_reserve(context->reply->out, buf_size(&query->part) + 2);
        pause_append(context->reply->out, buf_slice(&query->part));
        reply_bulk_end(context->reply, bulk);
    } else {
        label_merge_finish(label_merge_of_part(buf_slice(&query->part)), context);
    }
}

/* Reads the arguments with a function, and runs the query. */
static void run_query(struct command_context *context, bool (*read)(struct label_query *query))
{
    struct label_query query = {.context = context};
    struct pause_scope scope = meter_pause_scope(context->meter);
    struct pause_scope *outer = pause_enter(&scope);
    /* Any other script has been handed over to its origin, which asks all shards. */
    const bool is_partial =
        context->is_in_script && !context->wants_part && !keyspace_serves_all(context->keyspace);
    if (context->link_piece != NULL && context->link_piece->buckets == NULL) {
        series_reply_buckets(context);
    } else if (read(&query) &&
               series_require(
                   context, !is_partial,
                   "this script sees only one shard, but a label query needs all of them: send "
                   "the script to the plain port, or the query outside of the script")) {
        scan_and_reply(&query);
    }
    (void)pause_enter(outer);
    if (query.seen != NULL) {
        container_free(query.seen);
    }
    label_filter_deinit(&query.filter);
    buf_deinit(&query.selected);
    buf_deinit(&query.part);
    buf_deinit(&query.body);
    buf_deinit(&query.lacking);
}

/* ---- TS.QUERYINDEX and TS.QUERYLABELS ---- */

static bool add_key(struct label_query *query, struct slice key, const struct series *series)
{
    (void)series;
    return put_record(query, key, SLICE_LITERAL(""));
}

static bool read_queryindex(struct label_query *query)
{
    query->add = add_key;
    return label_filter_read(query->context, 1, query->context->arguments_count, &query->filter);
}

void handle_ts_queryindex(struct command_context *context)
{
    run_query(context, read_queryindex);
}

static bool add_labels(struct label_query *query, struct slice key, const struct series *series)
{
    const struct slice *wanted = query->wanted_label;
    struct bytes_reader reader = bytes_reader_of(series->labels);
    (void)key;
    for (struct label label; series_next_label(&reader, &label);) {
        const struct slice text = wanted == NULL ? label.name : label.value;
        if (!command_spend(query->context, meter_lookup_steps(text))) {
            return false;
        }
        if ((wanted == NULL || slice_equals(label.name, *wanted)) &&
            set_add(set_of(query->seen), text, &container_limits_default) &&
            !(command_may_add(query->context, query->seen, text) &&
              put_record(query, text, SLICE_LITERAL("")))) {
            return false;
        }
    }
    return true;
}

static bool read_querylabels(struct label_query *query)
{
    struct command_context *context = query->context;
    const uint32_t count = context->arguments_count;
    const bool wants_values = slice_is_word(context->arguments[1], "values");
    const uint32_t at = wants_values ? 3 : 2;
    query->add = add_labels;
    query->wanted_label = wants_values ? context->arguments + 2 : NULL;
    query->seen = keyspace_create_container(context->keyspace, VALUE_TYPE_SET);
    return series_require(context, wants_values || slice_is_word(context->arguments[1], "labels"),
                          "unknown subtype, must be one of LABELS|VALUES") &&
           series_require_count(context, at <= count) &&
           (at == count ||
            (series_require(context, slice_is_word(context->arguments[at], "filter"),
                            "unknown argument, expected FILTER") &&
             series_require(context, at + 1 < count, "FILTER given with no filter expressions") &&
             label_filter_read(context, at + 1, count, &query->filter)));
}

void handle_ts_querylabels(struct command_context *context)
{
    run_query(context, read_querylabels);
}

/* ---- What TS.MGET and TS.MRANGE share ---- */

/* Returns the position of a word before an end, or else that end. */
static uint32_t find_word(const struct command_context *context, const char *word, uint32_t end)
{
    uint32_t at = 1;
    while (at < end && !slice_is_word(context->arguments[at], word)) {
        at++;
    }
    return at;
}

static bool ends_selection(struct slice word)
{
    static const char *const words[] = {"aggregation",  "align",        "count",
                                        "excludeempty", "filter_by_ts", "groupby",
                                        "limit",        "reduce",       "filter_by_value"};
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        if (slice_is_word(word, words[i])) {
            return true;
        }
    }
    return false;
}

/* end is the position of FILTER. */
static bool read_view(struct label_query *query, uint32_t end)
{
    struct command_context *context = query->context;
    const uint32_t first = find_word(context, "selected_labels", end) + 1;
    uint32_t at = first;
    for (; at < end && !ends_selection(context->arguments[at]); at++) {
        bytes_put_slice(&query->selected, context->arguments[at]);
    }
    query->shape.view = (struct label_view){find_word(context, "withlabels", end) < end,
                                            buf_slice(&query->selected)};
    return first > end ||
           (series_require(context, !query->shape.view.shows_all,
                           "cannot accept WITHLABELS and SELECT_LABELS together") &&
            series_require(context, at - first <= SELECTED_LABELS_MAX,
                           "reached max size for SELECT_LABELS") &&
            series_require(context, at > first, "SELECT_LABELS should have at least 1 parameter"));
}

static bool find_latest(const struct label_query *query, struct slice key,
                        const struct series *series, struct series_edit *out)
{
    *out = (struct series_edit){0};
    return !query->range.has_latest || series_find_latest(query->context, key, series, out);
}

static struct reply reply_in_body(struct label_query *query)
{
    return (struct reply){.out = &query->body, .protocol = query->context->reply->protocol};
}

/* Begins the reply for one series, which has this many elements in RESP3. */
static bool put_labels(struct label_query *query, const struct series *series, uint32_t count)
{
    struct reply reply = reply_in_body(query);
    if (!command_spend(query->context, label_view_steps(&query->shape.view, series->labels))) {
        return false;
    }
    if (reply.protocol == REPLY_RESP3) {
        reply_array(&reply, count);
    }
    label_view_reply(&reply, &query->shape.view, series->labels);
    return true;
}

/* ---- TS.MGET ---- */

static bool add_newest(struct label_query *query, struct slice key, const struct series *series)
{
    struct reply reply = reply_in_body(query);
    struct series_edit latest;
    if (!find_latest(query, key, series, &latest) || !put_labels(query, series, 2)) {
        return false;
    }
    command_charge(query->context, series_sample_steps(1));
    series_reply_newest(&reply, series, &latest);
    return put_record(query, key, SLICE_LITERAL(""));
}

static bool read_mget(struct label_query *query)
{
    struct command_context *context = query->context;
    const uint32_t filter_at = find_word(context, "filter", context->arguments_count);
    query->add = add_newest;
    query->shape.form = LABEL_FORM_SERIES;
    query->range.has_latest = find_word(context, "latest", filter_at) < filter_at;
    return series_require_count(context, filter_at < context->arguments_count) &&
           read_view(query, filter_at) &&
           label_filter_read(context, filter_at + 1, context->arguments_count, &query->filter);
}

void handle_ts_mget(struct command_context *context)
{
    run_query(context, read_mget);
}

/* ---- TS.MRANGE and TS.MREVRANGE ---- */

static void put_range_row(void *argument, int64_t time, const double *values, uint32_t count)
{
    struct label_query *query = argument;
    if (query->shape.form == LABEL_FORM_GROUPS) {
        bytes_put_u64(&query->body, (uint64_t)time);
        bytes_put_u64(&query->body, sample_bits(values[0]));
    } else {
        struct reply reply = reply_in_body(query);
        series_reply_sample(&reply, time, values, count);
    }
    (void)has_memory(query); /* after a refusal, the range ends at its next row */
}

static bool add_range(struct label_query *query, struct slice key, const struct series *series)
{
    const struct aggregation *aggregation = &query->range.aggregation;
    struct reply reply = reply_in_body(query);
    struct series_edit latest;
    if (!find_latest(query, key, series, &latest) || !put_labels(query, series, 3)) {
        return false;
    }
    if (reply.protocol == REPLY_RESP3) {
        label_reply_aggregators(&reply, "aggregators", aggregation->list, aggregation->count);
    }
    const size_t begin = reply_deferred_begin(&reply);
    const uint64_t count = series_range_run(query->context, series, &query->range, &latest,
                                            (struct row_sink){put_range_row, query});
    reply_deferred_array(&reply, begin, count);
    if (count == 0 && query->excludes_empty) {
        buf_clear(&query->body);
        return true;
    }
    return put_record(query, key, SLICE_LITERAL(""));
}

/* COUNT may limit each series, because a group's first rows need only the first rows of each. */
static bool add_to_group(struct label_query *query, struct slice key, const struct series *series)
{
    struct bytes_reader reader = bytes_reader_of(series->labels);
    for (struct label label; series_next_label(&reader, &label);) {
        if (slice_equals(label.name, query->shape.group_label)) {
            struct series_edit latest;
            query->view_bytes += query->shape.view.selected.size;
            if (!command_spend(query->context, label_view_steps(&query->shape.view, label.value)) ||
                !find_latest(query, key, series, &latest)) {
                return false;
            }
            (void)series_range_run(query->context, series, &query->range, &latest,
                                   (struct row_sink){put_range_row, query});
            return put_record(query, label.value, key);
        }
    }
    return true;
}

static bool read_grouping(struct label_query *query, uint32_t at)
{
    struct command_context *context = query->context;
    if (!series_require(context, !query->excludes_empty,
                        "EXCLUDEEMPTY is not allowed with GROUPBY") ||
        !series_require_count(context, at + 4 == context->arguments_count &&
                                           slice_is_word(context->arguments[at + 2], "reduce"))) {
        return false;
    }
    const enum aggregator reducer = aggregator_of_name(context->arguments[at + 3]);
    query->add = add_to_group;
    query->shape = (struct label_shape){.form = LABEL_FORM_GROUPS,
                                        .view = query->shape.view,
                                        .group_label = context->arguments[at + 1],
                                        .reducer = reducer,
                                        .is_reverse = query->range.is_reverse,
                                        .count_max = query->range.count_max};
    return series_require(context,
                          reducer != AGGREGATOR_NONE && reducer != AGGREGATOR_FIRST &&
                              reducer != AGGREGATOR_LAST && reducer != AGGREGATOR_TWA,
                          "Invalid reducer type") &&
           series_require(context, query->range.aggregation.count <= 1,
                          "GROUPBY is not allowed when multiple aggregators are specified");
}

static bool read_mrange(struct label_query *query)
{
    struct command_context *context = query->context;
    const uint32_t count = context->arguments_count;
    const uint32_t filter_at = find_word(context, "filter", count);
    const uint32_t group_at = find_word(context, "groupby", count);
    if (!series_range_read(context, 1, filter_at, &query->range)) {
        return false;
    }
    query->range.is_reverse = context->command->id == COMMAND_TS_MREVRANGE;
    query->add = add_range;
    query->shape.form = LABEL_FORM_SERIES;
    query->excludes_empty = find_word(context, "excludeempty", filter_at) < filter_at;
    return series_require(context, filter_at < count, "missing FILTER argument") &&
           read_view(query, filter_at) &&
           series_require(context, filter_at < group_at,
                          "GROUPBY should always come after filter") &&
           series_require(context, filter_at + 1 < group_at,
                          "missing labels for filter argument") &&
           label_filter_read(context, filter_at + 1, group_at, &query->filter) &&
           (group_at == count || read_grouping(query, group_at));
}

void handle_ts_mrange(struct command_context *context)
{
    run_query(context, read_mrange);
}

/* ---- Cold chunks ---- */

struct cold_scan {
    struct label_query query;
    struct block_order order;
    /* This runs in the event loop, so both are limited. */
    uint64_t series_left;
    uint32_t looks_left;
};

static bool want_chunks(const struct item *item, void *argument)
{
    struct cold_scan *scan = argument;
    const struct label_query *query = &scan->query;
    const struct container *container = keyspace_item_container(query->context->keyspace, item);
    struct series series;
    if (scan->series_left == 0) {
        return false;
    }
    scan->series_left--;
    if (!cold_parts_exist(container_parts_of(container)) || !series_open(container, &series)) {
        return true;
    }
    const uint64_t weight = query->filter.count * (series.labels.size + 32) / 1024;
    scan->series_left =
        minus_u64(scan->series_left, weight); /* long filters count as more series */
    return scan->series_left == 0 ||
           !label_filter_matches(query->context, &query->filter, series.labels) ||
           series_reach_range(
               keyspace_item_key(item), &series, &query->range,
               &(struct block_visitor){block_order_add, &scan->order, &scan->looks_left, false});
}

void command_want_labeled(const struct command_context *context, struct value_request *request)
{
    if (context->command->handler != handle_ts_mrange || !keyspace_has_stubs(context->keyspace)) {
        return;
    }
    struct buf errors = {0};
    struct command_context quiet = *context;
    quiet.reply = &(struct reply){.out = &errors, .protocol = REPLY_RESP2};
    quiet.meter = NULL;
    struct cold_scan scan = {
        {.context = &quiet}, {.request = request}, ORDERED_SERIES_MAX, BLOCK_ORDER_LOOKS};
    if (read_mrange(&scan.query)) {
        keyspace_for_each_labeled(context->keyspace, context->database, want_chunks, &scan);
        block_order_flush(&scan.order);
        request->is_partial |= scan.looks_left == 0 || scan.series_left == 0;
    }
    label_filter_deinit(&scan.query.filter);
    buf_deinit(&scan.query.selected);
    buf_deinit(&errors);
}
