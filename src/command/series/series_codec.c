/* series_codec.c -- the RDB encoding of a time series (TSDB-TYPE, versions 2 to 9), and the
 * descriptor of the type. The fields are the key, the options, the labels, the rules with their
 * open buckets, and the chunks.
 */
#include <float.h>

#include "base/pause.h"
#include "command/module_types.h"
#include "command/series/rule.h"
#include "command/series/series_reach.h"

/* The first versions that have certain fields. */
enum {
    VERSION_CHUNKS = 2,
    VERSION_POLICY = 3,
    VERSION_MEAN = 4,
    VERSION_ALIGNMENT = 6,
    VERSION_BARE_VALUES = 7, /* sums, counts and last values lose an unused field */
    VERSION_IGNORE = 8,
    VERSION_NAN = 9,
};

enum {
    FLAG_UNCOMPRESSED = 1,
    FLAG_COMPRESSED = 2,
    PAIR_BYTES = 16, /* a sample of an uncompressed chunk */
    BATCH_SAMPLES = 256,
    /* A sample may take only two bits, so the price of the bytes does not cover it. */
    SAMPLE_STEPS = 6,
};

/* The aggregators of one kind have the same fields. */
enum state_kind {
    STATE_EXTREMES,
    STATE_VALUE,
    STATE_COUNT,
    STATE_AVERAGE,
    STATE_FIRST,
    STATE_VARIANCE,
    STATE_AREA,
};

static const enum state_kind state_kinds[AGGREGATORS] = {
    [AGGREGATOR_MIN] = STATE_EXTREMES,    [AGGREGATOR_MAX] = STATE_EXTREMES,
    [AGGREGATOR_RANGE] = STATE_EXTREMES,  [AGGREGATOR_SUM] = STATE_VALUE,
    [AGGREGATOR_LAST] = STATE_VALUE,      [AGGREGATOR_COUNT] = STATE_COUNT,
    [AGGREGATOR_COUNT_NAN] = STATE_COUNT, [AGGREGATOR_COUNT_ALL] = STATE_COUNT,
    [AGGREGATOR_AVG] = STATE_AVERAGE,     [AGGREGATOR_FIRST] = STATE_FIRST,
    [AGGREGATOR_STD_P] = STATE_VARIANCE,  [AGGREGATOR_STD_S] = STATE_VARIANCE,
    [AGGREGATOR_VAR_P] = STATE_VARIANCE,  [AGGREGATOR_VAR_S] = STATE_VARIANCE,
    [AGGREGATOR_TWA] = STATE_AREA,
};

/* ---- Writing ---- */

static void put_integers(struct buf *out, const uint64_t *integers, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        module_put_integer(out, integers[i]);
    }
}

#define PUT_INTEGERS(out, ...)                                                                     \
    put_integers(out, (uint64_t[]){__VA_ARGS__},                                                   \
                 sizeof((uint64_t[]){__VA_ARGS__}) / sizeof(uint64_t))

static void put_area(struct buf *out, const struct rule *rule)
{
    const struct bucket *bucket = &rule->bucket;
    const bool is_open = rule->open_time >= 0;
    const uint64_t last = is_open ? (uint64_t)bucket_span_at(&rule->grid, rule->open_time).last : 0;
    const bool is_first = !bucket->has_previous || bucket->area_from > rule->open_time;
    module_put_double(out, bucket->sum);
    module_put_integer(out, (uint64_t)bucket->previous.time);
    module_put_double(out, bucket->previous.value);
    PUT_INTEGERS(out, is_open ? (uint64_t)rule->open_time : 0, last + is_open,
                 (uint64_t)bucket->area_from, (uint64_t)bucket->previous.time, is_first,
                 bucket->count, false);
}

static void put_state(struct buf *out, const struct rule *rule)
{
    const struct bucket *bucket = &rule->bucket;
    switch (state_kinds[bucket->aggregator]) {
    case STATE_EXTREMES:
        module_put_double(out, bucket->count > 0 ? bucket->max : -DBL_MAX);
        module_put_double(out, bucket->count > 0 ? bucket->min : DBL_MAX);
        break;
    case STATE_VALUE:
        module_put_double(out, bucket->value);
        break;
    case STATE_COUNT:
        module_put_double(out, (double)bucket->count);
        break;
    case STATE_AVERAGE:
        module_put_double(out, bucket->sum);
        module_put_double(out, (double)bucket->count);
        module_put_integer(out, bucket->is_mean);
        break;
    case STATE_FIRST:
        module_put_double(out, bucket->value);
        module_put_integer(out, bucket->count == 0);
        break;
    case STATE_VARIANCE:
        module_put_double(out, bucket->sum);
        module_put_double(out, bucket->squares);
        module_put_integer(out, bucket->count);
        break;
    case STATE_AREA:
        put_area(out, rule);
        break;
    }
}

static void put_zeros(struct buf *out, uint64_t count)
{
    for (; count > 0; count--) {
        buf_append_byte(out, 0);
    }
}

/* Redis uses the bits in words of 8 bytes, and adds to them with OR. So zeros fill the last word.
 */
static void put_compressed_chunk(struct buf *out, const struct chunk *chunk)
{
    const struct slice bits = slice_of(chunk->bytes, (chunk->bit_count + 7) / 8);
    const uint64_t size = (chunk->bit_count / 64 + 1) * 8;
    const struct xor_window window = chunk->count > 0 ? chunk->window : (struct xor_window){32, 32};
    PUT_INTEGERS(out, size, chunk->count, chunk->bit_count, double_to_bits(chunk->first.value),
                 (uint64_t)chunk->first.time, (uint64_t)chunk->last.time, chunk->interval,
                 double_to_bits(chunk->last.value), window.leading, window.trailing);
    module_put_string_head(out, size);
    buf_append_slice(out, bits);
    put_zeros(out, size - bits.size);
}

/* An empty chunk needs room for the next sample. */
static void put_uncompressed_chunk(struct buf *out, const struct chunk *chunk)
{
    const uint64_t size = (chunk->count + (chunk->count == 0)) * PAIR_BYTES;
    struct chunk_reader reader = chunk_reader_of(chunk);
    PUT_INTEGERS(out, (uint64_t)chunk->first.time, chunk->count, size);
    module_put_string_head(out, size);
    const size_t end = buf_size(out) + size;
    for (struct sample sample; chunk_read(&reader, &sample, 1) > 0;) {
        bytes_put_u64(out, (uint64_t)sample.time);
        bytes_put_double(out, sample.value);
    }
    put_zeros(out, end - buf_size(out));
}

/* What the fields before the chunks depend on. */
struct survey {
    uint64_t chunks;
    uint64_t samples;
    bool needs_version_9;
};

/* Appends the chunk of a writer, and begins the next one. */
static void put_chunk(struct buf *out, const struct series *series, struct chunk_writer *writer,
                      struct survey *survey)
{
    struct chunk chunk = writer->chunk;
    chunk.bytes = writer->bytes;
    (series->is_uncompressed ? put_uncompressed_chunk : put_compressed_chunk)(out, &chunk);
    survey->chunks++;
    survey->samples += chunk.count;
    chunk_writer_begin(writer, &(struct chunk){0});
}

/* The samples are encoded again, so equal series give equal bytes although late samples have split
 * their chunks. Redis needs one chunk even if there is no sample. */
static struct survey put_chunks(struct buf *out, const struct series *series)
{
    struct survey survey = {0};
    struct chunk_writer writer;
    struct sample samples[BATCH_SAMPLES];
    chunk_writer_begin(&writer, &(struct chunk){0});
    for (uint64_t time = 0; time <= INT64_MAX;) {
        const struct chunk_entry entry = series_find_chunk(series, (int64_t)time).entry;
        pause_after(((uint64_t)entry.count + 1) * PAUSE_ELEMENT_BYTES);
        const struct chunk chunk = series_read_chunk(series, &entry);
        struct chunk_reader reader = chunk_reader_of(&chunk);
        for (uint32_t count; (count = chunk_read(&reader, samples, BATCH_SAMPLES)) > 0;) {
            for (uint32_t i = 0; i < count; i++) {
                survey.needs_version_9 |= isnan(samples[i].value) != 0;
                while (!chunk_write(&writer, samples[i])) {
                    put_chunk(out, series, &writer, &survey);
                }
            }
        }
        time = (uint64_t)entry.last_time + 1;
    }
    put_chunk(out, series, &writer, &survey);
    return survey;
}

static void put_options(struct buf *out, const struct series *series, uint64_t samples)
{
    PUT_INTEGERS(out, (uint64_t)series->retention_ms, series->chunk_size,
                 series->is_uncompressed ? FLAG_UNCOMPRESSED : FLAG_COMPRESSED,
                 (uint64_t)series->newest.last.time);
    module_put_double(out, series->newest.last.value);
    PUT_INTEGERS(out, samples, series->policy, series->has_source);
    if (series->has_source) {
        module_put_string(out, series->source);
    }
    module_put_integer(out, (uint64_t)series->ignore_ms);
    module_put_double(out, series->ignore_value);
}

static void put_head(struct buf *out, const struct series *series, struct slice key,
                     struct survey survey)
{
    uint64_t labels = 0;
    uint64_t rules = 0;
    struct label label;
    struct rule rule;
    struct bytes_reader list;
    for (list = bytes_reader_of(series->labels); series_next_label(&list, &label);) {
        labels++;
    }
    for (list = bytes_reader_of(series->rules); rule_next(&list, &rule); rules++) {
        survey.needs_version_9 |= rule.bucket.aggregator >= AGGREGATOR_COUNT_NAN ||
                                  (rule.open_time >= 0 && rule.bucket.count == 0);
    }
    module_put_id(out, series->container->type,
                  survey.needs_version_9 ? VERSION_NAN : VERSION_IGNORE);
    module_put_string(out, key);
    put_options(out, series, survey.samples);
    module_put_integer(out, labels);
    for (list = bytes_reader_of(series->labels); series_next_label(&list, &label);) {
        module_put_string(out, label.name);
        module_put_string(out, label.value);
    }
    module_put_integer(out, rules);
    for (list = bytes_reader_of(series->rules); rule_next(&list, &rule);) {
        module_put_string(out, rule.destination);
        PUT_INTEGERS(out, (uint64_t)rule.grid.duration_ms, (uint64_t)rule.grid.alignment,
                     rule.bucket.aggregator, (uint64_t)rule.open_time);
        if (survey.needs_version_9) {
            module_put_integer(out, rule.bucket.count > 0);
        }
        put_state(out, &rule);
    }
    module_put_integer(out, survey.chunks);
}

/* The head is inserted last, so that each chunk is read only once. */
static void write_series(const struct container *container, struct module_key key, struct buf *out)
{
    struct series series;
    if (!series_open(container, &series)) {
        module_put_id(out, container->type, VERSION_IGNORE); /* no reader accepts it alone */
        return;
    }
    if (key.omits_links) {
        series.has_source = false;
        series.rules = slice_of(NULL, 0);
    }
    const size_t begin = buf_size(out);
    struct buf head = {0};
    put_head(&head, &series, key.name, put_chunks(out, &series));
    pause_insert(out, begin, buf_slice(&head));
    buf_deinit(&head);
}

static struct module_price price_writing(const struct container *container)
{
    struct series series;
    if (!series_open(container, &series)) {
        return (struct module_price){0};
    }
    const uint64_t samples = chunk_index_totals(container).samples + series.newest.count;
    return (struct module_price){samples * SAMPLE_STEPS,
                                 series.is_uncompressed ? samples * PAIR_BYTES : 0};
}

/* ---- Reading the head ---- */

static const char bad_option[] = "an option of the time series is out of range";
static const char bad_rule[] = "a compaction rule is damaged";
static const char bad_chunk[] = "a chunk is damaged, or its samples are not in order of time";

/* Pays for work that the size of the fields does not bound. Returns as module_require. */
static bool pay_for_reading(struct module_reader *reader, uint64_t steps)
{
    return reader->problem == NULL &&
           module_require(reader, reader->payer == NULL || command_spend(reader->payer, steps),
                          "the work exceeds command-max-steps");
}

static bool require_room(struct module_reader *reader, size_t bytes)
{
    return module_require(reader, bytes <= SERIES_HEAD_BYTES_MAX,
                          "its labels and rules exceed 28 KB: use fewer or shorter ones");
}

static struct slice get_short_string(struct module_reader *reader)
{
    const struct slice text = module_get_string(reader);
    return require_room(reader, text.size) ? text : slice_of(NULL, 0);
}

/* A field that only later versions have. */
static uint64_t get_integer_since(struct module_reader *reader, uint32_t version)
{
    return reader->version >= version ? module_get_integer(reader) : 0;
}

static void skip_integers(struct module_reader *reader, uint32_t count)
{
    for (; count > 0; count--) {
        (void)module_get_integer(reader);
    }
}

static uint64_t get_double_count(struct module_reader *reader)
{
    const double count = module_get_double(reader);
    return module_require(reader, count >= 0 && count <= 0x1p63, bad_rule) ? (uint64_t)count : 0;
}

static void get_area(struct module_reader *reader, struct rule *rule)
{
    struct bucket *bucket = &rule->bucket;
    bucket->sum = module_get_double(reader);
    bucket->previous.time = (int64_t)module_get_integer(reader);
    bucket->previous.value = module_get_double(reader);
    skip_integers(reader, 2); /* the bucket's start and end */
    const int64_t first_time = (int64_t)module_get_integer(reader);
    skip_integers(reader, 1); /* the last time, which is the previous one */
    const bool is_first = module_get_integer(reader) != 0;
    bucket->count = module_get_integer(reader);
    skip_integers(reader, 1); /* only queries run backwards */
    bucket->has_previous = bucket->count > 0 || !is_first;
    bucket->area_from = bucket->count > 0 ? first_time : rule->open_time;
}

/* The count stays as it is for the aggregators that need to know only whether it is zero. */
static void get_state(struct module_reader *reader, struct rule *rule)
{
    struct bucket *bucket = &rule->bucket;
    const bool has_spare =
        reader->version >= VERSION_POLICY && reader->version < VERSION_BARE_VALUES;
    switch (state_kinds[bucket->aggregator]) {
    case STATE_EXTREMES:
        bucket->max = module_get_double(reader);
        bucket->min = module_get_double(reader);
        if (reader->version < VERSION_ALIGNMENT) {
            (void)module_get_string(reader);
        }
        break;
    case STATE_VALUE:
        bucket->value = module_get_double(reader);
        skip_integers(reader, has_spare);
        break;
    case STATE_COUNT:
        bucket->count = get_double_count(reader);
        skip_integers(reader, has_spare);
        break;
    case STATE_AVERAGE:
        bucket->sum = module_get_double(reader);
        bucket->count = get_double_count(reader);
        bucket->is_mean = get_integer_since(reader, VERSION_MEAN) != 0;
        break;
    case STATE_FIRST:
        bucket->value = module_get_double(reader);
        bucket->count = get_integer_since(reader, VERSION_POLICY) != 0 ? 0 : bucket->count;
        break;
    case STATE_VARIANCE:
        bucket->sum = module_get_double(reader);
        bucket->squares = module_get_double(reader);
        bucket->count = module_get_integer(reader);
        break;
    case STATE_AREA:
        get_area(reader, rule);
        break;
    }
}

/* Redis leaves old values in a bucket without samples. Only the sample before it matters. */
static void clear_empty_bucket(struct rule *rule)
{
    const struct bucket old = rule->bucket;
    if (rule->open_time < 0 || old.count == 0) {
        rule->bucket = (struct bucket){.aggregator = old.aggregator};
        if (rule->open_time >= 0 && old.has_previous) {
            bucket_set_previous(&rule->bucket, old.previous, rule->open_time);
        }
    }
}

static void get_rule(struct module_reader *reader, struct buf *rules)
{
    struct buf destination = {0};
    buf_append_slice(&destination, get_short_string(reader));
    struct rule rule = {.destination = buf_slice(&destination)};
    struct rule other;
    rule.grid.duration_ms = (int64_t)module_get_integer(reader);
    rule.grid.alignment = (int64_t)get_integer_since(reader, VERSION_ALIGNMENT);
    const uint64_t aggregator = module_get_integer(reader);
    rule.open_time = (int64_t)module_get_integer(reader);
    rule.bucket.count = reader->version < VERSION_NAN || module_get_integer(reader) != 0;
    if (module_require(reader, aggregator > AGGREGATOR_NONE && aggregator < AGGREGATORS,
                       "a compaction rule has an aggregator that Quorum does not know") &&
        pay_for_reading(reader, buf_size(rules) / 4) &&
        module_require(
            reader,
            rule.grid.duration_ms > 0 && rule.grid.alignment >= 0 && rule.open_time >= -1 &&
                !rule_find(&(struct series){.rules = buf_slice(rules)}, rule.destination, &other),
            bad_rule)) {
        rule.bucket.aggregator = (enum aggregator)aggregator;
        get_state(reader, &rule);
        clear_empty_bucket(&rule);
        rule_put(rules, &rule);
    }
    buf_deinit(&destination);
}

static void get_options(struct module_reader *reader, struct series *series, struct buf *source)
{
    (void)module_get_string(reader); /* the key, which may have been renamed */
    series->retention_ms = (int64_t)module_get_integer(reader);
    const uint64_t chunk_size = module_get_integer(reader);
    series->is_uncompressed = (module_get_integer(reader) & FLAG_UNCOMPRESSED) != 0;
    skip_integers(reader, 1); /* the last time, value and count, which the chunks repeat */
    (void)module_get_double(reader);
    skip_integers(reader, 1);
    const uint64_t policy = get_integer_since(reader, VERSION_POLICY);
    series->has_source = module_get_integer(reader) != 0;
    if (series->has_source) {
        buf_append_slice(source, get_short_string(reader));
    }
    series->source = buf_slice(source);
    series->ignore_ms = (int64_t)get_integer_since(reader, VERSION_IGNORE);
    series->ignore_value = reader->version >= VERSION_IGNORE ? module_get_double(reader) : 0;
    if (module_require(reader,
                       series->retention_ms >= 0 && chunk_size <= UINT32_MAX &&
                           policy < DUPLICATE_POLICIES && series->ignore_ms >= 0 &&
                           series->ignore_value >= 0,
                       bad_option)) {
        series->chunk_size = (uint32_t)chunk_size;
        series->policy = (enum duplicate_policy)policy;
    }
}

/* Returns whether the chunks are uncompressed. */
static bool get_head(struct module_reader *reader, struct container *container)
{
    struct series series = {0};
    struct buf source = {0};
    struct buf labels = {0};
    struct buf rules = {0};
    struct buf head = {0};
    get_options(reader, &series, &source);
    for (uint64_t left = module_get_integer(reader);
         left > 0 && require_room(reader, buf_size(&labels)); left--) {
        bytes_put_slice(&labels, get_short_string(reader));
        bytes_put_slice(&labels, get_short_string(reader));
    }
    for (uint64_t left = module_get_integer(reader);
         left > 0 && require_room(reader, buf_size(&rules)); left--) {
        get_rule(reader, &rules);
    }
    series.labels = buf_slice(&labels);
    series.rules = buf_slice(&rules);
    series_encode_head(&series, &head);
    if (require_room(reader, buf_size(&head))) {
        series_store_head(container, buf_slice(&head));
    }
    buf_deinit(&source);
    buf_deinit(&labels);
    buf_deinit(&rules);
    buf_deinit(&head);
    return series.is_uncompressed;
}

/* ---- Reading the chunks ---- */

/* Samples are encoded again, because a foreign chunk may have any size and any bits for NaN. */
struct sample_loader {
    struct module_reader *reader;
    struct container *container;
    int64_t last_time; /* -1: there is no sample yet */
    uint32_t count;
    struct sample samples[BATCH_SAMPLES];
};

static bool store_samples(struct sample_loader *loader)
{
    const uint32_t count = loader->count;
    loader->count = 0;
    pause_after((uint64_t)count * PAUSE_ELEMENT_BYTES);
    return pay_for_reading(loader->reader, (uint64_t)count * SAMPLE_STEPS) &&
           module_require(loader->reader,
                          count == 0 || series_append(loader->container, loader->samples, count),
                          "the time series has more chunks than Quorum can store");
}

/* Accepts the samples that were placed after the earlier ones. */
static bool accept_samples(struct sample_loader *loader, uint32_t count)
{
    const struct sample *added = loader->samples + loader->count;
    if (!module_require(loader->reader, count > 0 && added->time > loader->last_time, bad_chunk)) {
        return false;
    }
    loader->last_time = added[count - 1].time;
    loader->count += count;
    return loader->count < BATCH_SAMPLES || store_samples(loader);
}

static void get_uncompressed_chunk(struct sample_loader *loader)
{
    struct module_reader *reader = loader->reader;
    skip_integers(reader, 1); /* the first time */
    const uint64_t count = module_get_integer(reader);
    skip_integers(reader, 1); /* the size */
    const struct slice pairs = module_get_string(reader);
    bool is_good = module_require(reader, count <= pairs.size / PAIR_BYTES, bad_chunk);
    for (uint64_t i = 0; is_good && i < count; i++) {
        const uint8_t *at = pairs.bytes + i * PAIR_BYTES;
        loader->samples[loader->count] =
            (struct sample){(int64_t)bytes_read_u64(at), bytes_read_double(at + 8)};
        is_good = accept_samples(loader, 1);
    }
}

static void get_compressed_chunk(struct sample_loader *loader)
{
    struct module_reader *reader = loader->reader;
    struct chunk chunk = {0};
    skip_integers(reader, 1); /* the size */
    chunk.count = module_get_integer(reader);
    chunk.bit_count = module_get_integer(reader);
    chunk.first.value = double_of_bits(module_get_integer(reader));
    chunk.first.time = (int64_t)module_get_integer(reader);
    chunk.last.time = (int64_t)module_get_integer(reader);
    skip_integers(reader, 4); /* the state of the encoder */
    const struct slice bits = module_get_string(reader);
    chunk.bytes = bits.bytes;
    struct chunk_reader samples = chunk_reader_of(&chunk);
    bool is_good = module_require(reader, chunk.bit_count <= (uint64_t)bits.size * 8, bad_chunk);
    while (is_good && samples.left > 0) {
        is_good = accept_samples(loader, chunk_read(&samples, loader->samples + loader->count,
                                                    BATCH_SAMPLES - loader->count));
    }
    (void)module_require(reader, chunk.count == 0 || chunk.last.time == loader->last_time,
                         bad_chunk);
}

static void read_series(struct module_reader *reader, struct container *container)
{
    if (!module_require(reader, reader->version >= VERSION_CHUNKS && reader->version <= VERSION_NAN,
                        "Quorum reads only versions 2 to 9 of this type")) {
        return;
    }
    const bool is_uncompressed = get_head(reader, container);
    struct sample_loader loader = {.reader = reader, .container = container, .last_time = -1};
    for (uint64_t left = module_get_integer(reader); left > 0 && reader->problem == NULL; left--) {
        (is_uncompressed ? get_uncompressed_chunk : get_compressed_chunk)(&loader);
        pause_after(PAUSE_ELEMENT_BYTES);
    }
    (void)store_samples(&loader);
}

static const struct module series_module = {"timeseries", 80600, .position = 3,
                                            .needs_redis_compat_8 = true};

const struct module_type series_module_type = {
    .module = &series_module,
    .codec = {.write_key = write_series, .price_writing = price_writing, .read = read_series},
    .visit_blocks = series_reach,
    .category = "timeseries",
    .group = "timeseries",
    .heading = "Time series",
    .name = "timeseries",
    .one = "time series",
    .many = "time series",
    .summary_command = "TS.INFO",
    .summary_fields = {"totalSamples", "lastTimestamp", "retentionTime", "labels", "sourceKey"},
    .samples_command = "TS.RANGE",
    .missing_error = "ERR TSDB: the key does not exist",
};
