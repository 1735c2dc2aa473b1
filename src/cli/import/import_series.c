/* import_series.c -- see import_series.h. */
#include "cli/import/import_series.h"

#include <stdio.h>

#include "cli/import/import_filters.h"
#include "cli/import/import_series_split.h"
#include "command/series/rule.h"

const char import_rule_across_shards[] = "a compaction rule links time series of different shards";

/* ---- Keys and commands ---- */

void import_series_note_key(struct import_target *target, const struct import_rdb_item *item)
{
    struct import_report *report = target->report;
    struct series series;
    if (!import_series_open(item->module, &series)) {
        return;
    }
    report->has_seen_series = true;
    if (series.policy == DUPLICATE_UNSET) {
        import_report_note(report, "time series without a DUPLICATE_POLICY refuse duplicates; if "
                                   "the source has another default, set it with TS.ALTER");
    }
    struct bytes_reader rules = bytes_reader_of(series.rules);
    for (struct rule rule; rule_next(&rules, &rule);) {
        report->has_seen_rule = true;
        report->has_rule_across_shards |=
            import_target_index(target, item->key) != import_target_index(target, rule.destination);
    }
}

static bool is_counter(struct slice verb)
{
    return slice_is_word(verb, "ts.incrby") || slice_is_word(verb, "ts.decrby");
}

static bool adds_samples(struct slice verb)
{
    return is_counter(verb) || slice_is_word(verb, "ts.add") || slice_is_word(verb, "ts.madd");
}

bool import_series_follows_rules(struct slice verb)
{
    return adds_samples(verb) || slice_is_word(verb, "ts.del") || slice_is_word(verb, "rename") ||
           slice_is_word(verb, "renamenx") || slice_is_word(verb, "ts.createrule");
}

/* RedisTimeSeries may replicate TS.INCRBY and TS.DECRBY without the time that it chose. Old
 * versions also replicate the * of TS.ADD and TS.MADD. */
static bool uses_clock(const struct resp_command *command)
{
    const struct slice *words = command->arguments;
    const uint32_t count = command->arguments_count;
    if (is_counter(words[0])) {
        uint32_t at = 3;
        while (at < count && !slice_is_word(words[at], "timestamp")) {
            at++;
        }
        return at + 1 >= count || slice_is_word(words[at + 1], "*");
    }
    const bool has_several = slice_is_word(words[0], "ts.madd");
    for (uint32_t at = 2; at < count; at += has_several ? 3 : count) {
        if (slice_is_word(words[at], "*")) {
            return true;
        }
    }
    return false;
}

void import_series_note_command(struct import_report *report, const struct resp_command *command)
{
    const struct slice verb = command->arguments[0];
    if (verb.size < 3 || !slice_is_word(slice_of(verb.bytes, 3), "ts.")) {
        return;
    }
    report->has_seen_series = true;
    report->has_seen_rule |= slice_is_word(verb, "ts.createrule");
    if (adds_samples(verb) && uses_clock(command)) {
        import_report_note(report, "the source recorded samples without their timestamps, so they "
                                   "get the cluster's time and differ; let the clients send "
                                   "timestamps, or import an RDB file");
    }
}

/* ---- The source's options ---- */

static const struct {
    const char *name;     /* for CONFIG GET, from Redis 8 on */
    const char *argument; /* of the module, in earlier versions */
    const char *standard;
    const char *remedy;
} source_options[] = {
    {"ts-compaction-policy", "compaction_policy", "", "their rules with TS.CREATERULE"},
    {"ts-duplicate-policy", "duplicate_policy", "block", "a DUPLICATE_POLICY"},
    {"ts-retention-policy", "retention_policy", "0", "a RETENTION"},
    {"ts-ignore-max-time-diff", "ignore_max_time_diff", "0", "the option IGNORE"},
    {"ts-ignore-max-val-diff", "ignore_max_val_diff", "0", "the option IGNORE"},
};

static bool is_standard(struct slice value, const char *standard)
{
    double number;
    return number_parse_double(value, &number) ? number == 0 : slice_is_word(value, standard);
}

bool import_series_check_options(struct import_control *control)
{
    struct import_report *report = control->source->report;
    if (!report->has_seen_series || control->has_told_series_options) {
        return true;
    }
    struct import_pipeline query = {.count = 0};
    const bool is_read = import_ask_module_options(control, "ts-*", &query);
    control->has_told_series_options = is_read;
    if (is_read && (query.replies[0]->type == REDIS_REPLY_ERROR ||
                    query.replies[1]->type == REDIS_REPLY_ERROR)) {
        import_report_note(report, "the source refused CONFIG GET or MODULE LIST; check that it "
                                   "does not rely on ts-* options, which Quorum lacks");
    }
    for (size_t i = 0; is_read && i < sizeof(source_options) / sizeof(source_options[0]); i++) {
        const redisReply *value = import_find_module_option(
            &query, source_options[i].name, "timeseries", source_options[i].argument);
        if (value != NULL && !is_standard(import_reply_text(value), source_options[i].standard)) {
            char note[CTL_ERROR_BYTES];
            (void)snprintf(note, sizeof(note),
                           "the source has %s %.40s, which Quorum lacks, so series that are "
                           "created from now on differ; clients must give them %s",
                           source_options[i].name, value->str, source_options[i].remedy);
            import_report_note(report, note);
        }
    }
    import_pipeline_clear(&query);
    return is_read;
}
