/* test_series_storage.c -- chunks and their index against a plain array of samples. */
#include "base/level.h"
#include "base/mem.h"
#include "command/series/series_cursor.h"
#include "kv/keyspace/keyspace_change.h"
#include "lib/unit.h"
#include "unit/command/command_lab.h"

static struct prng prng;

/* ---- Chunks ---- */

static double draw_value(double previous)
{
    const uint64_t bits = prng_next(&prng);
    const uint64_t changes[] = {0, bits, bits >> prng_below(&prng, 64),
                                bits << prng_below(&prng, 64)};
    return double_of_bits(
        sample_bits(double_of_bits(double_to_bits(previous) ^ changes[prng_below(&prng, 4)])));
}

/* Writes as TS.ADD does, by replacing the end of the stored bytes. */
static bool write_stored(struct buf *stored, struct sample sample)
{
    struct chunk chunk;
    struct chunk_writer writer;
    CU_ASSERT_FATAL(chunk_open(buf_slice(stored), &chunk));
    chunk_writer_begin(&writer, &chunk);
    if (!chunk_write(&writer, sample)) {
        return false;
    }
    buf_truncate(stored, writer.kept_bytes);
    buf_append_slice(stored, chunk_writer_end(&writer));
    return true;
}

/* The changes of the interval lie on both sides of each limit of a width. */
UNIT_TEST(series_storage, a_chunk_returns_the_bits_of_its_samples)
{
    static struct sample samples[CHUNK_SAMPLES_MAX];
    static struct sample decoded[CHUNK_SAMPLES_MAX];
    prng_init(&prng, 1);
    for (int round = 0; round < 100; round++) {
        struct buf stored = {0};
        struct sample sample = {0};
        uint32_t count = 0;
        for (int64_t interval = 1; write_stored(&stored, sample);) {
            if (prng_below(&prng, 3) == 0) {
                sample.value = draw_value(sample.value);
                CU_ASSERT_FATAL(write_stored(&stored, sample));
            }
            samples[count++] = sample;
            const int64_t change =
                (INT64_C(1) << prng_below(&prng, 40)) - 2 + (int64_t)prng_below(&prng, 4);
            interval += round == 0 ? 0 : change < interval && count % 2 == 0 ? -change : change + 1;
            sample =
                (struct sample){sample.time + interval, round == 0 ? 0 : draw_value(sample.value)};
        }
        struct chunk chunk;
        CU_ASSERT_FATAL(chunk_open(buf_slice(&stored), &chunk));
        struct chunk_reader reader = chunk_reader_of(&chunk);
        CU_ASSERT_EQUAL(chunk_read(&reader, decoded, CHUNK_SAMPLES_MAX), count);
        CU_ASSERT(!reader.is_damaged && memcmp(samples, decoded, count * sizeof(sample)) == 0);
        buf_deinit(&stored);
    }
}

/* ---- The index ---- */

enum { TIMES = 1400000 };

/* The model has a value for each time; 0: no sample. */
static void edit_both(struct container *container, double *model, struct series_edit edit)
{
    series_apply(container, &edit);
    for (int64_t time = edit.from; time <= edit.to; time++) {
        model[time] = edit.has_value ? edit.value : 0;
    }
}

static void add_to_both(struct container *container, double *model, int64_t time)
{
    edit_both(container, model, series_edit_of((struct sample){time, (double)prng_next(&prng)}));
}

static void compare_with_model(const struct container *container, const double *model)
{
    struct series series;
    CU_ASSERT_FATAL(series_open(container, &series));
    struct series_cursor cursor = {.context = &(struct command_context){0}, .series = &series};
    struct sample_run run = {0};
    uint64_t count = 0;
    for (int64_t time = 0; time < TIMES; time++) {
        if (model[time] != 0) {
            run = run.count > 0 ? run : series_cursor_first(&cursor, time, INT64_MAX);
            if (run.count == 0 || run.samples->time != time || run.samples->value != model[time]) {
                CU_FAIL_FATAL("a sample is missing or wrong");
                return;
            }
            run = (struct sample_run){run.samples + 1, run.count - 1};
            count++;
        }
    }
    CU_ASSERT_EQUAL(series_cursor_count(&cursor, 0, INT64_MAX), count);
    CU_ASSERT_EQUAL(chunk_index_totals(container).samples + series.newest.count, count);
    series_cursor_deinit(&cursor);
}

UNIT_TEST(series_storage, the_index_survives_splits_and_deletions_across_its_pages)
{
    struct container *container =
        keyspace_create_container(command_lab_open(LEVEL_TIME_SERIES), VALUE_TYPE_SERIES);
    double *model = mem_alloc_zeroed(TIMES, sizeof(*model));
    struct buf head = {0};
    prng_init(&prng, 2);
    series_encode_head(&(struct series){0}, &head);
    series_store_head(container, buf_slice(&head));
    for (int64_t time = 1000; time < TIMES; time += 2) {
        add_to_both(container, model, time);
    }
    const uint32_t chunks = chunk_index_totals(container).chunks;
    CU_ASSERT(chunks > 2 * 512);
    for (int i = 0; i < 3000; i++) {
        add_to_both(container, model, i < 1000 ? 999 - i : (int64_t)prng_below(&prng, TIMES));
    }
    CU_ASSERT(chunk_index_totals(container).chunks > chunks + 100);
    compare_with_model(container, model);
    const struct series_edit deletions[] = {{.from = 5, .to = 7},
                                            {.from = 100001, .to = 1000000},
                                            {.from = 1390000, .to = TIMES - 1},
                                            {.from = 50000, .to = TIMES - 1},
                                            {.from = 0, .to = TIMES - 1}};
    for (size_t i = 0; i < sizeof(deletions) / sizeof(deletions[0]); i++) {
        edit_both(container, model, deletions[i]);
        compare_with_model(container, model);
    }
    CU_ASSERT_EQUAL(container_count(container), 1);
    while (!container_free_some(container, UINT32_MAX)) {
    }
    mem_free(model);
    buf_deinit(&head);
    command_lab_close();
}

UNIT_TEST(series_storage, retention_frees_whole_chunks)
{
    struct keyspace *keyspace = command_lab_open(LEVEL_TIME_SERIES);
    (void)command_lab_run("TS.CREATE s RETENTION 1000");
    for (int time = 0; time < 30000; time++) {
        (void)command_lab_run("TS.ADD s %d %d.1%d", time, time * 7919 % 1000, time);
    }
    const struct container *container =
        keyspace_item_container(keyspace, keyspace_lookup_write(keyspace, 0, SLICE_LITERAL("s")));
    CU_ASSERT(container_count(container) <= 6);
    CU_ASSERT_STRING_EQUAL(command_lab_run("TS.RANGE s - + AGGREGATION count 100000"),
                           "*1\r\n*2\r\n:0\r\n+1001\r\n");
    command_lab_close();
}
