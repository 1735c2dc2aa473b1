/* import_series.c -- see import_series.h. */
#include "cli/import/import_series.h"

#include <stdio.h>

#include "base/decimal.h"
#include "base/min_max.h"
#include "cli/import/import_elements.h"
#include "cli/import/import_filters.h"
#include "command/rdb/dump.h"
#include "command/series/rule.h"
#include "kv/types/container_types.h"

const char import_distant_rule[] = "a compaction rule links time series of different shards";

static bool open_series(const struct container *value, struct series *out)
{
    return value != NULL && value->type == VALUE_TYPE_SERIES && series_open(value, out);
}

/* ---- Large series ---- */

enum { MADD_SAMPLES_MAX = 256, SAMPLE_TEXT_BYTES = NUMBER_INT64_BYTES + NUMBER_DOUBLE_BYTES };

struct sample_walk {
    struct series series;
    uint64_t time; /* at which the next chunk begins */
    struct chunk chunk;
    struct chunk_reader reader;
    struct sample samples[MADD_SAMPLES_MAX];
};

/* Decodes up to count_max further samples, and returns their number. */
static uint32_t next_samples(struct sample_walk *walk, uint32_t count_max)
{
    while (walk->reader.left == 0 && walk->time <= INT64_MAX) {
        const struct chunk_entry entry =
            series_find_chunk(&walk->series, (int64_t)walk->time).entry;
        walk->time = (uint64_t)entry.last_time + 1;
        walk->chunk = series_read_chunk(&walk->series, &entry);
        walk->reader = chunk_reader_of(&walk->chunk);
    }
    return chunk_read(&walk->reader, walk->samples, count_max);
}

bool import_series_can_split(const struct container *value)
{
    struct sample_walk walk = {0};
    bool can =
        open_series(value, &walk.series) && !walk.series.has_source && walk.series.rules.size == 0;
    for (uint32_t count; can && (count = next_samples(&walk, MADD_SAMPLES_MAX)) > 0;) {
        for (uint32_t i = 0; i < count; i++) {
            can &=
                !isinf(walk.samples[i].value) && fpclassify(walk.samples[i].value) != FP_SUBNORMAL;
        }
    }
    return can;
}

/* Creates the series without samples, and without the options that would hide or ignore some. */
static bool send_head(const struct import_splitter *splitter, struct series series)
{
    struct container *empty = container_create(series.container->type, 0);
    struct buf bytes = {0};
    series.retention_ms = series.ignore_ms = 0;
    series.ignore_value = 0;
    series_encode_head(&series, &bytes);
    series_store_head(empty, buf_slice(&bytes));
    buf_clear(&bytes);
    dump_write_plain(&(struct value){.type = empty->type, .container = empty}, &bytes);
    const struct slice words[] = {SLICE_LITERAL("RESTORE"), splitter->key, SLICE_LITERAL("0"),
                                  buf_slice(&bytes)};
    const bool is_sent = splitter->send(splitter->context, words, 4);
    container_free(empty);
    buf_deinit(&bytes);
    return is_sent;
}

static bool send_samples(const struct import_splitter *splitter, const struct sample *samples,
                         uint32_t count)
{
    char texts[MADD_SAMPLES_MAX][SAMPLE_TEXT_BYTES];
    struct slice words[1 + 3 * MADD_SAMPLES_MAX] = {SLICE_LITERAL("TS.MADD")};
    for (uint32_t i = 0; i < count; i++) {
        char *value = texts[i] + NUMBER_INT64_BYTES;
        words[1 + 3 * i] = splitter->key;
        words[2 + 3 * i] = slice_of(texts[i], number_format_int64(samples[i].time, texts[i]));
        words[3 + 3 * i] = slice_of(value, decimal_format_as_redis(samples[i].value, value));
    }
    return splitter->send(splitter->context, words, 1 + 3 * count);
}

/* TS.MADD does not fail as a whole, so a script counts the samples before it sets the options. */
static bool send_end(const struct import_splitter *splitter, const struct series *series,
                     uint64_t total)
{
    char value[NUMBER_DOUBLE_BYTES];
    struct buf script = {0};
    buf_append_format(
        &script,
        "if redis.call('TS.INFO', KEYS[1])[2] ~= %llu then "
        "return redis.error_reply('ERR not all samples of the series arrived') end "
        "return redis.call('TS.ALTER', KEYS[1], 'RETENTION', '%lld', 'IGNORE', '%lld', "
        "'%.*s')",
        (unsigned long long)total, (long long)series->retention_ms, (long long)series->ignore_ms,
        (int)decimal_format_as_redis(series->ignore_value, value), value);
    const struct slice words[] = {SLICE_LITERAL("EVAL"), buf_slice(&script), SLICE_LITERAL("1"),
                                  splitter->key};
    const bool is_sent = splitter->send(splitter->context, words, 4);
    buf_deinit(&script);
    return is_sent;
}

bool import_series_split(const struct import_splitter *splitter, const struct container *value)
{
    const uint64_t fitting = splitter->part_bytes / (3 * import_text_weight(splitter->key.size));
    const uint32_t count_max = (uint32_t)min_u64(fitting + 1, MADD_SAMPLES_MAX);
    struct sample_walk walk = {0};
    uint64_t total = 0;
    bool is_sent = open_series(value, &walk.series) && send_head(splitter, walk.series);
    for (uint32_t count; is_sent && (count = next_samples(&walk, count_max)) > 0; total += count) {
        is_sent = send_samples(splitter, walk.samples, count);
    }
    return is_sent && send_end(splitter, &walk.series, total);
}

/* ---- Keys and commands ---- */

void import_series_note_key(struct import_target *target, const struct import_rdb_item *item)
{
    struct import_report *report = target->report;
    struct series series;
    if (!open_series(item->module, &series)) {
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
        report->has_distant_rule |=
            import_target_index(target, item->key) != import_target_index(target, rule.destination);
    }
}

static bool is_counter(struct slice verb)
{
    return slice_is_word(verb, "ts.incrby") || slice_is_word(verb, "ts.decrby");
}

bool import_series_follows_rules(struct slice verb)
{
    return is_counter(verb) || slice_is_word(verb, "ts.add") || slice_is_word(verb, "ts.madd") ||
           slice_is_word(verb, "ts.del");
}

/* RedisTimeSeries replicates a counter's command as it is, and old versions do so with all. */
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
    if (import_series_follows_rules(verb) && uses_clock(command)) {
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

/* ---- RENAME and MOVE ---- */

/* The script deletes the rules of a series, and creates them again for its new name. A new rule has
 * no open bucket, so the script writes the newest sample again, which computes that bucket. The
 * rules that had none are created after that. A rule in its first bucket thereby gains the earlier
 * samples of that bucket. MOVE ends the rules, as it does in Redis. */
static const char rename_script[] =
    "local old, new, call = KEYS[1], KEYS[2], redis.call "
    "local function info(key, name) "
    "  local all = call('TS.INFO', key) "
    "  for i = 1, #all, 2 do if all[i].ok == name then return all[i + 1] end end "
    "end "
    "if old == new and ARGV[1] ~= 'MOVE' then return 0 end "
    "if ARGV[1] ~= 'MOVE' then call('UNLINK', new) end "
    "local source, rules = old, {} "
    "if call('TYPE', old).ok == 'TSDB-TYPE' then "
    "  source = info(old, 'sourceKey') or old "
    "  for _, rule in ipairs(info(source, 'rules')) do "
    "    if source == old or rule[1] == old then "
    "      rule.is_open = call('TS.GET', rule[1], 'LATEST')[1] ~= call('TS.GET', rule[1])[1] "
    "      call('TS.DELETERULE', source, rule[1]) "
    "      rules[#rules + 1] = rule "
    "    end "
    "  end "
    "end "
    "local reply = call(ARGV[1], old, ARGV[2]) "
    "if ARGV[1] == 'MOVE' then return reply end "
    "source = source == old and new or source "
    "local function link(is_open) "
    "  local has_any = false "
    "  for _, rule in ipairs(rules) do "
    "    if rule.is_open == is_open then "
    "      call('TS.CREATERULE', source, rule[1] == old and new or rule[1], 'AGGREGATION', "
    "           rule[3].ok, string.format('%.0f', rule[2]), string.format('%.0f', rule[4])) "
    "      has_any = true "
    "    end "
    "  end "
    "  return has_any "
    "end "
    "local time = link(true) and call('TS.GET', source)[1] "
    "if time and time >= 2^53 then " /* Lua has rounded it */
    "  reply = redis.error_reply('the rules of a renamed time series lost their open buckets') "
    "elseif time then "
    "  call('TS.ADD', source, string.format('%.0f', time), 0, 'ON_DUPLICATE', 'FIRST') "
    "end "
    "link(false) "
    "return reply";

struct resp_command import_series_rename(const struct import_report *report,
                                         const struct resp_command *command,
                                         struct slice words[IMPORT_SERIES_RENAME_WORDS])
{
    const struct slice *original = command->arguments;
    const bool is_move = slice_is_word(original[0], "move");
    /* A server records RENAMENX only if it has renamed the key. */
    if (!report->has_seen_rule || command->arguments_count != 3 ||
        !(is_move || slice_is_word(original[0], "rename") ||
          slice_is_word(original[0], "renamenx"))) {
        return *command;
    }
    words[0] = SLICE_LITERAL("EVAL");
    words[1] = slice_of_string(rename_script);
    words[2] = SLICE_LITERAL("2");
    words[3] = original[1];
    words[4] = original[is_move ? 1 : 2];
    words[5] = slice_of_string(is_move ? "MOVE" : "RENAME");
    words[6] = original[2];
    return (struct resp_command){.arguments = words, .arguments_count = IMPORT_SERIES_RENAME_WORDS};
}
