/* metrics_commands.c -- metrics of the commands of this node's clients. */
#include "base/mem.h"
#include "client/stats/metrics_internal.h"
#include "client/stats/slow_log.h"

/* Of the buckets that LATENCY HISTOGRAM has, every second one from 16 microseconds to a second. */
enum { FIRST_BUCKET = 4, LAST_BUCKET = 20, BUCKET_STEP = 2 };

struct row {
    const char *name;
    struct command_stats stats;
    struct latency_histogram histogram;
};

/* Those that were called. */
static uint32_t collect(const struct metrics *metrics, struct row *rows)
{
    uint32_t count = 0;
    for (int id = 0; id < COMMAND_ID_COUNT; id++) {
        struct row *row = &rows[count];
        lifetime_get_command(metrics->executor, (enum command_id)id, &row->stats, &row->histogram);
        if (row->stats.calls + row->stats.rejected_calls + row->stats.failed_calls > 0) {
            row->name = command_by_id((enum command_id)id)->name;
            count++;
        }
    }
    return count;
}

static void write_histogram(struct metric_text *text, const struct row *row)
{
    uint64_t count = 0;
    metric_text_label(text, "cmd", row->name);
    for (uint32_t bucket = 0; bucket < LATENCY_BUCKETS; bucket++) {
        count += row->histogram.buckets[bucket];
        if (bucket >= FIRST_BUCKET && bucket <= LAST_BUCKET && bucket % BUCKET_STEP == 0) {
            metric_text_bucket(text, latency_bucket_end_us(bucket), count, METRIC_MICRO);
        }
    }
    metric_text_end_buckets(text, row->stats.microseconds, count, METRIC_MICRO);
}

static void write_errors(struct metrics *metrics)
{
    struct metric_text *text = &metrics->text;
    struct error_stat errors[ERROR_CODES_MAX];
    uint32_t count = lifetime_get_errors(metrics->executor, errors);
    metric_text_begin(text, METRIC_COUNTER, "quorum_errors_total", "Error replies, by error code.");
    for (uint32_t i = 0; i < count; i++) {
        metric_text_label(text, "code", errors[i].code);
        metric_text_value(text, (int64_t)errors[i].count, METRIC_WHOLE);
    }
}

void metrics_write_commands(struct metrics *metrics)
{
    struct metric_text *text = &metrics->text;
    struct row *rows = mem_alloc(COMMAND_ID_COUNT * sizeof(*rows));
    uint32_t count = collect(metrics, rows);
    metric_text_begin(text, METRIC_COUNTER, "quorum_commands_total",
                      "Commands executed for this node's clients.");
    for (uint32_t i = 0; i < count; i++) {
        metric_text_label(text, "cmd", rows[i].name);
        metric_text_value(text, (int64_t)rows[i].stats.calls, METRIC_WHOLE);
    }
    metric_text_begin(text, METRIC_COUNTER, "quorum_commands_failed_total",
                      "Commands that returned an error, whether or not they were executed.");
    for (uint32_t i = 0; i < count; i++) {
        uint64_t failed = rows[i].stats.rejected_calls + rows[i].stats.failed_calls;
        metric_text_label(text, "cmd", rows[i].name);
        metric_text_value(text, (int64_t)failed, METRIC_WHOLE);
    }
    metric_text_begin(text, METRIC_HISTOGRAM, "quorum_command_duration_seconds",
                      "Execution time of a command, without waiting for the disk or other nodes.");
    for (uint32_t i = 0; i < count; i++) {
        write_histogram(text, &rows[i]);
    }
    mem_free(rows);
    metric_text_counter(text, "quorum_slow_commands_total",
                        "Commands that took slowlog-log-slower-than or longer.",
                        metrics->executor->slow_log->next_id, METRIC_WHOLE);
    write_errors(metrics);
}
