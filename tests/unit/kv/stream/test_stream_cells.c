/* test_stream_cells.c -- the memory of streams: what it takes, that compaction reaches all of it,
 * and that its layout shows neither in snapshots nor in the state hash. */
#include <stdio.h>

#include "base/hash.h"
#include "base/prng.h"
#include "kv/stream/stream_ids.h"
#include "lib/unit.h"
#include "unit/kv/stream/stream_moves.h"

static void append(struct container *container, struct stream_id id, const char *value)
{
    const struct slice texts[] = {SLICE_LITERAL("field"), slice_of_string(value)};
    stream_append(stream_of(container), id, texts, 1, &container_limits_default);
}

/* A stream of timestamps, all of which are pending for one consumer if it has a group. */
static struct container *make_stream(uint64_t length, bool has_group)
{
    struct container *container = container_create(VALUE_TYPE_STREAM, 0);
    for (uint64_t ms = 1; ms <= length; ms++) {
        append(container, (struct stream_id){ms, 0}, "1700000000000");
    }
    if (has_group) {
        struct stream_group *group =
            stream_group_create(stream_of(container), SLICE_LITERAL("g"), STREAM_ID_MIN, 0);
        struct stream_pending pending = {.consumer =
                                             stream_consumer_create(group, SLICE_LITERAL("c"), 1)};
        for (pending.id.ms = 1; pending.id.ms <= length; pending.id.ms++) {
            stream_pending_put(group, &pending);
        }
    }
    return container;
}

/* ---- Replicated bytes ---- */

/* Integers of every width, texts that only look like one, and texts around each size limit. */
static struct slice draw_text(struct prng *prng, char text[32])
{
    static const char *const odd[] = {
        "-0", "007", "+1", "9223372036854775808", "-9223372036854775808", "1 "};
    static const uint16_t sizes[] = {0, 59, 60, 64, 65, 123, 127, 128, 255, 256, 3000};
    static const char zeros[3000];
    switch (prng_below(prng, 8)) {
    case 0:
        return slice_of_string(odd[prng_below(prng, sizeof(odd) / sizeof(odd[0]))]);
    case 1:
        return slice_of(zeros, sizes[prng_below(prng, sizeof(sizes) / sizeof(sizes[0]))]);
    default: {
        long long magnitude = (long long)(prng_below(prng, INT64_MAX) / 2);
        magnitude >>= prng_below(prng, 63);
        return slice_of(text, (size_t)snprintf(text, 32, "%lld",
                                               magnitude * (prng_below(prng, 2) == 0 ? 2 : -1)));
    }
    }
}

static void append_drawn(struct stream *stream, struct prng *prng)
{
    char bytes[4][32];
    struct slice texts[4] = {SLICE_LITERAL("name"), {0}, SLICE_LITERAL("1234567"), {0}};
    bool has_own_fields = prng_below(prng, 5) == 0;
    for (size_t i = 0; i < 4; i++) {
        texts[i] = i % 2 == 1 || has_own_fields ? draw_text(prng, bytes[i]) : texts[i];
    }
    struct stream_id id = stream_head(stream)->last_id;
    (void)stream_id_step_up(&id);
    if (prng_below(prng, 2) == 0) {
        id.ms += 1 + prng_below(prng, 20000);
        id.seq = prng_below(prng, UINT64_MAX);
        id.seq >>= prng_below(prng, 64);
    }
    stream_append(stream, id, texts, prng_below(prng, 9) == 0 ? 1 : 2, &container_limits_default);
    if (prng_below(prng, 10) == 0) {
        CU_ASSERT_TRUE(stream_delete(stream, id));
    }
}

static uint64_t hash_of_row(const struct container *container)
{
    struct buf bytes = {0};
    container_encode(container, &bytes);
    uint64_t hash = hash_bytes(0, buf_slice(&bytes));
    buf_deinit(&bytes);
    return hash;
}

/* The expected numbers come from release 85071259, which held the stored bytes in memory. */
UNIT_TEST(stream_cells, rows_and_digests_are_those_of_released_nodes)
{
    struct prng prng;
    prng_init(&prng, 1);
    struct container *container = container_create(VALUE_TYPE_STREAM, 0);
    for (uint32_t i = 0; i < 3000; i++) {
        append_drawn(stream_of(container), &prng);
    }
    struct container *copy = container_copy(container, 0);
    CU_ASSERT_EQUAL(container_as_full(container)->digest, UINT64_C(8696162924613817590));
    CU_ASSERT_EQUAL(container_text_bytes(container), 420240);
    CU_ASSERT_EQUAL(hash_of_row(container), UINT64_C(2714873456847524577));
    CU_ASSERT_EQUAL(hash_of_row(copy), hash_of_row(container));
    container_free(copy);
    container_free(container);
}

/* ---- Sizes ---- */

/* The limits are what redis-server 7.0 takes for the value after a restart. */
UNIT_TEST(stream_cells, a_small_stream_takes_less_than_in_redis)
{
    static const struct {
        uint64_t length;
        uint64_t bytes_max;
    } rows[] = {{1, 224}, {100, 1968}};
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct container *container = make_stream(rows[i].length, false);
        CU_ASSERT(container_memory(container) <= rows[i].bytes_max);
        container_free(container);
    }
}

UNIT_TEST(stream_cells, memory_follows_acknowledgements_and_trims)
{
    enum { LENGTH = 6400, LEFT_SHARE = 3, PENDING_BYTES_MAX = 100, SLACK_BYTES = 256 };
    struct container *container = make_stream(LENGTH, true);
    struct container *plain = make_stream(LENGTH, false);
    struct container *single = make_stream(1, false);
    struct stream *stream = stream_of(container);
    for (uint64_t ms = 1; ms <= LENGTH; ms++) {
        if (ms % LEFT_SHARE != 0) {
            CU_ASSERT(stream_pending_remove(stream_group_at(stream, 0), (struct stream_id){ms, 0}));
        }
    }
    CU_ASSERT(container_memory(container) - container_memory(plain) <
              LENGTH / LEFT_SHARE * PENDING_BYTES_MAX);
    stream_group_remove(stream_group_at(stream, 0));
    CU_ASSERT_EQUAL(container_memory(container), container_memory(plain));
    CU_ASSERT_EQUAL(stream_trim(stream, &(struct stream_trim){.length_max = 1}), LENGTH - 1);
    CU_ASSERT(container_memory(container) < container_memory(single) + SLACK_BYTES);
    container_free(single);
    container_free(plain);
    container_free(container);
}

/* ---- Compaction ---- */

enum { CELLS_MAX = 100 };

struct cells {
    const void *addresses[CELLS_MAX];
    uint32_t count;
};

static void list_table(const struct id_table *table, struct cells *out)
{
    out->addresses[out->count++] = table->chunks.word;
    for (uint32_t i = 0; i < id_table_chunks_count(table); i++) {
        out->addresses[out->count++] = id_table_chunk_at(table, i);
        out->addresses[out->count++] = id_table_chunk_at(table, i)->records;
    }
}

/* The cells of a stream from make_stream, with a group. */
static struct cells list_cells(const struct stream *stream)
{
    const struct stream_group *group = stream_group_at(stream, 0);
    const struct stream_consumer *consumer = stream_consumer_at(group, 0);
    struct cells cells = {
        {stream, stream->nodes.word, stream->groups, stream->groups->named.word, group, consumer},
        6};
    list_table(&group->pending, &cells);
    list_table(&consumer->pending, &cells);
    for (uint32_t i = 0; i < stream_nodes_count(stream); i++) {
        cells.addresses[cells.count++] = stream_node_at(stream, i);
    }
    return cells;
}

UNIT_TEST(stream_cells, a_pass_moves_every_cell_in_small_steps)
{
    struct container *container = make_stream(500, true);
    struct cells before = list_cells(stream_of(container));
    uint64_t hash = hash_of_row(container);
    uint64_t memory = container_memory(container);
    uint64_t cursor = 0;
    uint32_t steps = 0;
    container = move_stream(container, &cursor);
    for (; cursor != 0; steps++) {
        cursor = move_some_cells(container, cursor, 1);
    }
    CU_ASSERT(steps >= 20);
    struct cells after = list_cells(stream_of(container));
    for (uint32_t i = 0; i < before.count; i++) {
        CU_ASSERT(after.addresses[i] != before.addresses[i]);
    }
    CU_ASSERT_EQUAL(hash_of_row(container), hash);
    CU_ASSERT_EQUAL(container_memory(container), memory);
    container_free(container);
}

UNIT_TEST(stream_cells, trimming_during_a_pass_skips_no_node)
{
    struct container *container = make_stream(1000, false);
    struct stream *stream = stream_of(container);
    uint64_t cursor = move_some_cells(container, 0, 6);
    const void *next = stream_node_at(stream, 5);
    CU_ASSERT_EQUAL(stream_trim(stream, &(struct stream_trim){.length_max = 500}), 500);
    CU_ASSERT_PTR_EQUAL(stream_node_at(stream, 0), next);
    CU_ASSERT_EQUAL(move_some_cells(container, cursor, 6), 0);
    CU_ASSERT(stream_node_at(stream, 0) != next);
    container_free(container);
}

UNIT_TEST(stream_cells, a_pass_ends_from_any_cursor)
{
    struct prng prng;
    prng_init(&prng, 1);
    struct container *container = make_stream(200, true);
    uint64_t hash = hash_of_row(container);
    for (uint32_t bits = 0; bits < 64; bits++) {
        CU_ASSERT_EQUAL(move_some_cells(container, prng_below(&prng, UINT64_MAX) >> bits, 1000), 0);
    }
    CU_ASSERT_EQUAL(hash_of_row(container), hash);
    container_free(container);
}
