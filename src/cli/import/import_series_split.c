/* import_series_split.c -- see import_series_split.h. */
#include "cli/import/import_series_split.h"

#include "base/decimal.h"
#include "base/min_max.h"
#include "cli/import/import_elements.h"
#include "command/rdb/dump.h"
#include "kv/types/container_types.h"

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
    bool can = import_series_open(value, &walk.series) && !walk.series.has_source &&
               walk.series.rules.size == 0;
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
    bool is_sent = import_series_open(value, &walk.series) && send_head(splitter, walk.series);
    for (uint32_t count; is_sent && (count = next_samples(&walk, count_max)) > 0; total += count) {
        is_sent = send_samples(splitter, walk.samples, count);
    }
    return is_sent && send_end(splitter, &walk.series, total);
}

bool import_series_open(const struct container *value, struct series *out)
{
    return value != NULL && value->type == VALUE_TYPE_SERIES && series_open(value, out);
}
