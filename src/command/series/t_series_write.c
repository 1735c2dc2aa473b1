/* t_series_write.c -- the commands that add and delete the samples of time series. */
#include "base/mem.h"
#include "command/command_events.h"
#include "command/command_handlers.h"
#include "command/command_links.h"
#include "command/command_undo.h"
#include "command/command_values.h"
#include "command/series/series_links.h"
#include "command/series/series_options.h"
#include "kv/keyspace/keyspace_slots.h"

/* One change of one series. It is planned completely before anything changes. */
struct series_write {
    struct command_context *context;
    uint32_t at; /* the argument that is the key */
    struct slice key;
    struct series series;
    struct series_edit edit;
    struct buf head;        /* the new one; empty: it stays */
    struct buf compactions; /* for series_make_changes */
};

static struct series_write series_write_at(struct command_context *context, uint32_t at)
{
    return (struct series_write){.context = context, .at = at, .key = context->arguments[at]};
}

static void series_write_deinit(struct series_write *write)
{
    buf_deinit(&write->head);
    buf_deinit(&write->compactions);
}

/* ---- Rules ---- */

#define BUCKET_IS_CUT                                                                              \
    "this late sample would change a compaction bucket that begins before the retention, so its "  \
    "samples are gone. Make RETENTION longer than the bucket"

/* Checks every write, so that a missing permission does not show only when a bucket closes. */
static enum link check_destination(struct series_write *write, struct slice name, bool is_written)
{
    struct command_context *context = write->context;
    const bool is_allowed = series_may_write(context, name);
    const enum link link =
        is_written || !is_allowed ? series_link_to(context, write->key, name) : LINK_LIVE;
    if (link == LINK_LIVE && !is_allowed) {
        reply_error(context->reply,
                    "NOPERM this user has no permissions to read and write the destination of a "
                    "compaction rule of this series. TS.INFO lists the rules");
        if (context->link_piece == NULL) {
            series_note_denial(context);
        }
        return LINK_FAILED;
    }
    return link;
}

static bool plan_rules(struct series_write *write)
{
    enum { RULE_STEPS = 30 };
    struct series stored = write->series;
    stored.retention_ms = 0;
    struct series_cursor edited = {write->context, &stored, .edit = &write->edit};
    struct bytes_reader old_rules = bytes_reader_of(write->series.rules);
    struct buf rules = {0};
    enum link link = LINK_LIVE;
    for (struct rule rule; link != LINK_FAILED && rule_next(&old_rules, &rule);) {
        struct compactions compactions = {0};
        const bool can_follow =
            rule_follow(&rule, &edited, series_horizon(&write->series), &compactions);
        link =
            command_is_stopped(write->context) || !command_spend(write->context, RULE_STEPS)
                ? LINK_FAILED
                : check_destination(write, rule.destination, compactions.count > 0 || !can_follow);
        if (link == LINK_LIVE && !series_require(write->context, can_follow, BUCKET_IS_CUT)) {
            link = LINK_FAILED;
        }
        if (link == LINK_LIVE) {
            rule_put(&rules, &rule);
        }
        if (link == LINK_LIVE && compactions.count > 0) {
            series_put_compactions(&write->compactions, rule.destination, &compactions);
        }
    }
    struct series changed = write->series;
    changed.rules = buf_slice(&rules);
    series_encode_head(&changed, &write->head);
    buf_deinit(&rules);
    series_cursor_deinit(&edited);
    return link != LINK_FAILED &&
           (write->context->link_piece != NULL ||
            series_admit_changes(write->context, buf_slice(&write->compactions)));
}

/* A Redis replica runs the rules itself, so it gets the command, with the time that * stood for. Of
 * two TIMESTAMP options, it reads the first. */
static void propagate_write(const struct series_write *write, const struct container *container)
{
    const struct command_context *context = write->context;
    const enum command_id id = context->command->id;
    const bool is_counter = id == COMMAND_TS_INCRBY || id == COMMAND_TS_DECRBY;
    const uint32_t count = id == COMMAND_TS_MADD ? 2 : context->arguments_count - 2;
    char digits[NUMBER_INT64_BYTES];
    struct slice *words = mem_alloc((count + 2) * sizeof(*words));
    memcpy(words + 2, context->arguments + write->at + 1, count * sizeof(*words));
    words[0] = words[2];
    words[1] = SLICE_LITERAL("TIMESTAMP");
    words[2] = slice_of(digits, number_format_int64(write->edit.from, digits));
    blocks_tell_command(container, id == COMMAND_TS_MADD ? "ts.add" : context->command->name,
                        is_counter ? words : words + 2, is_counter ? count + 2 : count);
    mem_free(words);
}

/* Applies the edit and its compactions. False: it has replied with an error, or is stopped. */
static bool run_write(struct series_write *write, const char *event)
{
    struct command_context *context = write->context;
    if (command_is_stopped(context) ||
        !command_spend(context, series_edit_steps(&write->series, &write->edit)) ||
        (write->series.rules.size > 0 && !plan_rules(write))) {
        return false;
    }
    struct keyspace_change change;
    struct container *container = keyspace_change_begin(
        &change, context->keyspace, context->database, write->key, VALUE_TYPE_SERIES);
    if (buf_size(&write->head) > 0) {
        series_store_head(container, buf_slice(&write->head));
    }
    series_apply(container, &write->edit);
    if (container_is_heard(container)) {
        propagate_write(write, container);
    }
    (void)keyspace_change_end(&change);
    command_notify(context, NOTIFY_MODULE, event, write->key);
    series_make_changes(context, buf_slice(&write->compactions));
    return true;
}

/* ---- Adding ---- */

static bool find_sample(const struct series_write *write, int64_t time, double *out)
{
    const struct chunk *newest = &write->series.newest;
    if (newest->count == 0 || time >= newest->last.time) {
        *out = newest->last.value;
        return newest->count > 0 && time == newest->last.time;
    }
    struct series_cursor cursor = {.context = write->context, .series = &write->series};
    const struct sample_run run = series_cursor_first(&cursor, time, time);
    *out = run.count > 0 ? run.samples[0].value : 0;
    series_cursor_deinit(&cursor);
    return run.count > 0;
}

/* False: the policy refuses the duplicate. */
static bool merge_duplicate(enum duplicate_policy policy, double old, double *value)
{
    const bool is_comparable = !isnan(old) == !isnan(*value);
    switch (policy) {
    case DUPLICATE_LAST:
        return true;
    case DUPLICATE_FIRST:
        *value = old;
        return true;
    case DUPLICATE_MIN:
        *value = old < *value ? old : *value;
        return is_comparable;
    case DUPLICATE_MAX:
        *value = old > *value ? old : *value;
        return is_comparable;
    case DUPLICATE_SUM:
        *value += old;
        return is_comparable;
    case DUPLICATE_UNSET:
    case DUPLICATE_BLOCK:
    case DUPLICATE_POLICIES:
        break;
    }
    return false;
}

/* The option IGNORE. */
static bool is_too_close(const struct series *series, struct sample sample)
{
    const struct sample last = series->newest.last;
    return series->newest.count > 0 && sample.time >= last.time &&
           sample.time - last.time <= series->ignore_ms &&
           fabs(sample.value - last.value) <= series->ignore_value;
}

static void add_sample(struct series_write *write, struct sample sample,
                       enum duplicate_policy policy, const char *event)
{
    struct command_context *context = write->context;
    const struct series *series = &write->series;
    double old;
    if (!series_require(context, sample.time >= series_horizon(series),
                        "Timestamp is older than retention")) {
        return;
    }
    if (policy == DUPLICATE_LAST && is_too_close(series, sample)) {
        reply_integer(context->reply, series->newest.last.time);
        return;
    }
    if (find_sample(write, sample.time, &old) &&
        !series_require(context, merge_duplicate(policy, old, &sample.value),
                        "Error at upsert, update is not supported when DUPLICATE_POLICY is set to "
                        "BLOCK mode, or either current or new value is NaN and DUPLICATE_POLICY "
                        "is MAX/MIN/SUM")) {
        return;
    }
    write->edit = series_edit_of(sample);
    if (series_require(context,
                       series->container == NULL || chunk_index_has_room(series->container),
                       "the series is full: delete samples, or set a shorter RETENTION") &&
        run_write(write, event)) {
        reply_integer(context->reply, sample.time);
    }
}

/* Prepares a new series with the options from an argument on. */
static bool prepare_series(struct series_write *write, uint32_t first_option)
{
    struct buf labels = {0};
    write->series = series_default;
    const bool is_valid =
        series_read_options(write->context, first_option, &write->series, &labels) &&
        series_prepare_head(write->context, &write->series, &write->head);
    write->series.labels = slice_of(NULL, 0);
    buf_deinit(&labels);
    return is_valid;
}

static bool read_time(struct command_context *context, struct slice text, int64_t *out)
{
    if (text.size == 1 && text.bytes[0] == '*') {
        *out = context->now_ms - keyspace_epoch(context->keyspace);
    } else if (!series_require(context, number_parse_int64(text, out), "invalid timestamp")) {
        return false;
    }
    return series_require(context, *out >= 0, "invalid timestamp, must be a nonnegative integer");
}

static bool parse_value(struct slice text, double *out)
{
    if (number_parse_double(text, out)) {
        return !isinf(*out);
    }
    *out = NAN;
    return slice_is_word(text, "nan") || slice_is_word(text, "-nan") || slice_is_word(text, "+nan");
}

/* Adds the sample whose key is at an argument. Only TS.ADD has options, and creates a series. */
static void add_at(struct command_context *context, uint32_t at, bool has_options)
{
    struct series_write write = series_write_at(context, at);
    const struct item *item = command_find(context, at);
    enum duplicate_policy policy = DUPLICATE_UNSET;
    struct sample sample;
    if (series_require(context, parse_value(context->arguments[at + 2], &sample.value),
                       "invalid value") &&
        read_time(context, context->arguments[at + 1], &sample.time) &&
        series_require(context,
                       item == NULL ? has_options : keyspace_item_type(item) == VALUE_TYPE_SERIES,
                       "the key is not a TSDB key") &&
        (item == NULL ? prepare_series(&write, 4) : series_of_item(context, item, &write.series)) &&
        (!has_options || series_read_policy(context, 4, "on_duplicate", &policy))) {
        add_sample(&write, sample, policy == DUPLICATE_UNSET ? write.series.policy : policy,
                   "ts.add");
    }
    series_write_deinit(&write);
}

void handle_ts_add(struct command_context *context)
{
    add_at(context, 1, true);
}

/* The earlier samples are stored, so the command as a whole must not fail. A script is undone. */
static void refuse_samples_from(struct command_context *context, uint32_t at, size_t reply_start)
{
    const enum meter_refusal refusal = context->meter->refusal;
    if ((at == 1 && !context->meter->is_piece) || context->is_in_script ||
        refusal == METER_ABANDONED) {
        return;
    }
    context->meter->refusal = METER_ALLOWS;
    buf_truncate(context->reply->out, reply_start);
    for (; at < context->arguments_count; at += 3) {
        reply_error(context->reply,
                    refusal == METER_NO_STEPS
                        ? "ERR the work exceeds command-max-steps: send this sample again"
                        : command_values_error(refusal));
    }
}

static void add_samples(struct command_context *context)
{
    reply_array(context->reply, context->arguments_count / 3);
    for (uint32_t at = 1; at < context->arguments_count && !context->has_escaped; at += 3) {
        const size_t start = buf_size(context->reply->out);
        add_at(context, at, false);
        if (command_is_stopped(context)) {
            refuse_samples_from(context, at, start);
            break;
        }
    }
}

/* A command that escapes must have changed nothing, so the earlier samples are undone then. */
void handle_ts_madd(struct command_context *context)
{
    if (!series_require_count(context, context->arguments_count % 3 == 1)) {
        return;
    }
    if ((keyspace_serves_all(context->keyspace) && !keyspace_has_guard(context->keyspace)) ||
        !command_meets_links(context)) {
        add_samples(context);
        return;
    }
    const size_t start = buf_size(context->reply->out);
    struct undo_section undo;
    command_undo_begin(&undo, context->keyspace, context->events);
    add_samples(context);
    if (context->has_escaped) {
        command_undo_revert_with_pauses(&undo, context->meter);
        buf_truncate(context->reply->out, start);
        reply_error(context->reply, SERIES_PARTNER_IS_HELD);
    } else {
        command_undo_keep(&undo);
    }
}

/* ---- Counters ---- */

static bool read_counter_time(struct command_context *context, int64_t *out)
{
    const uint32_t at = series_find_word(context, 3, "timestamp");
    const uint32_t labels_at = series_find_word(context, 3, "labels");
    if (at == 0 || (labels_at != 0 && labels_at < at)) {
        return read_time(context, SLICE_LITERAL("*"), out);
    }
    return series_require_count(context, at + 1 < context->arguments_count) &&
           read_time(context, context->arguments[at + 1], out);
}

void handle_ts_incrby(struct command_context *context)
{
    struct series_write write = series_write_at(context, 1);
    const struct item *item = command_find(context, 1);
    const struct sample *last = &write.series.newest.last;
    struct sample sample;
    if ((item == NULL || series_of_item(context, item, &write.series)) &&
        series_require(context,
                       parse_value(context->arguments[2], &sample.value) && !isnan(sample.value),
                       "invalid increase/decrease value") &&
        read_counter_time(context, &sample.time) && (item != NULL || prepare_series(&write, 3))) {
        if (sample.time < last->time) { /* Redis has no "ERR" here */
            reply_error(context->reply, "TSDB: timestamp must be equal to or higher than the "
                                        "maximum existing timestamp");
        } else if (series_require(context, !isnan(last->value),
                                  "cannot increment/decrement NaN value")) {
            sample.value = context->command->id == COMMAND_TS_INCRBY ? last->value + sample.value
                                                                     : last->value - sample.value;
            add_sample(&write, sample, DUPLICATE_LAST, context->command->name);
        }
    }
    series_write_deinit(&write);
}

/* ---- Deleting ---- */

/* A bucket cannot be computed again once retention has removed some of its samples. */
static bool check_retention_of_rules(struct series_write *write)
{
    struct bytes_reader rules = bytes_reader_of(write->series.rules);
    for (struct rule rule; rule_next(&rules, &rule);) {
        if (bucket_span_at(&rule.grid, write->edit.from).first >= series_horizon(&write->series)) {
            continue;
        }
        const enum link link = series_link_to(write->context, write->key, rule.destination);
        if (link == LINK_FAILED ||
            !series_require(write->context, link == LINK_STALE,
                            "When a series has compactions, deleting samples or compaction "
                            "buckets beyond the series retention period is not possible")) {
            return false;
        }
    }
    return true;
}

void handle_ts_del(struct command_context *context)
{
    struct series_write write = series_write_at(context, 1);
    struct series_cursor cursor = {.context = context, .series = &write.series};
    if (series_read_times(context, 2, &write.edit.from, &write.edit.to) &&
        series_of_item(context, command_find(context, 1), &write.series) &&
        check_retention_of_rules(&write)) {
        const uint64_t count = series_cursor_count(&cursor, write.edit.from, write.edit.to);
        if (count == 0) {
            reply_integer(context->reply, 0);
        } else if (run_write(&write, "ts.del")) {
            reply_integer(context->reply, (int64_t)count);
        }
    }
    series_cursor_deinit(&cursor);
    series_write_deinit(&write);
}
