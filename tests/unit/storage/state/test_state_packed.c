/* test_state_packed.c -- state files whose values lie end to end in small pages. */
#include <stdio.h>
#include <string.h>

#include "base/prng.h"
#include "lib/unit.h"
#include "storage/state/state_reader.h"
#include "storage/state/state_store.h"
#include "storage/state/state_tidy.h"
#include "unit/storage/small_data.h"

enum { CHUNK = STATE_DB_CHUNK_BYTES, NOISE_BYTES = 4 << 20, KEY_BYTES = 12 };

/* Values that end just before, at and after the end of a chunk, and some that span many. */
static const size_t edge_sizes[] = {0,     192, CHUNK - 1, 1,         193,       CHUNK - 192,
                                    CHUNK, 200, 3 << 20,   CHUNK + 1, 2 * CHUNK, 70000};
enum { EDGES = sizeof(edge_sizes) / sizeof(edge_sizes[0]) };

static struct fixture fixture;
static uint8_t noise[NOISE_BYTES];

static void begin(void)
{
    struct prng prng;
    prng_init(&prng, 1);
    for (size_t i = 0; i < NOISE_BYTES; i++) {
        noise[i] = (uint8_t)prng_next(&prng);
    }
    fixture_init(&fixture);
}

/* The key is valid until the next call. */
static struct state_row row_of(uint32_t number, size_t size, uint64_t index)
{
    static char key[KEY_BYTES];
    (void)snprintf(key, sizeof(key), "%06u", (unsigned)number);
    return (struct state_row){.slot = 1,
                              .type = STATE_ROW_STRING,
                              .expiry_ms = STATE_ROW_NEVER,
                              .modified_index = index,
                              .key = slice_of_string(key),
                              .value = slice_of(noise + number + index, size)};
}

/* Row i has sizes[i % sizes_count] bytes. Index 1 is the base. */
static void write_file(uint64_t index, enum state_layout layout, uint32_t count,
                       const size_t *sizes, size_t sizes_count)
{
    char name[32] = "state.db";
    struct state_db db;
    struct state_store_options owner = small_owner(&fixture);
    struct state_meta meta = small_meta(&fixture, index - 1);
    const uint64_t stamp = state_meta_stamp(&meta);
    meta.index = index;
    if (index > 1) {
        (void)snprintf(name, sizeof(name), "state.db.%u-%u", (unsigned)index, (unsigned)index);
    }
    enum result result = state_db_create(&db, small_path(&fixture, name), &owner, layout, 1 << 30);
    for (uint32_t i = 0; i < count && result == RESULT_OK; i++) {
        const struct state_row row = row_of(i, sizes[i % sizes_count], index);
        result = state_db_add_row(&db, &row);
    }
    CU_ASSERT_EQUAL_FATAL(result, RESULT_OK);
    CU_ASSERT_EQUAL(state_db_finish(&db, &meta, index == 1 ? NULL : &stamp), RESULT_OK);
}

static enum result verify(void)
{
    struct state_meta meta;
    uint8_t replica_state[STATE_REPLICA_STATE_BYTES_MAX];
    fixture_clear_messages();
    return state_file_verify(small_path(&fixture, "state.db"), &meta, replica_state);
}

static bool reads(struct state_reader *reader, uint32_t number, size_t size, uint64_t index)
{
    const struct state_row row = row_of(number, size, index);
    const struct row_name name = {row.slot, row.type, index, row.key, 0, 0, 0, 0};
    struct buf value = {0};
    const bool is_same = state_reader_read(reader, &name, &value) == RESULT_OK &&
                         slice_equals(buf_slice(&value), row.value);
    buf_deinit(&value);
    return is_same;
}

/* Runs the merges that are due, and checks that the first rows are newer than the others. */
static void merge_and_read(struct state_files *files, uint64_t slack_bytes, uint32_t newer_count)
{
    struct state_store_options options = small_owner(&fixture);
    struct state_tidy tidy;
    options.slack_bytes_max = slack_bytes;
    CU_ASSERT_EQUAL_FATAL(state_files_open(files, fixture.directory, NULL), RESULT_OK);
    state_tidy_init(&tidy, files, &options);
    state_tidy_wake(&tidy, UINT32_MAX);
    for (int steps = 0; state_tidy_step(&tidy); steps++) {
        CU_ASSERT_FATAL(steps < 1000);
    }
    struct state_reader *reader = state_reader_create(files, 0);
    for (uint32_t i = EDGES; i > 0; i--) {
        CU_ASSERT(reads(reader, i - 1, edge_sizes[i - 1], i <= newer_count ? 2 : 1));
    }
    state_reader_destroy(reader);
    CU_ASSERT_EQUAL(state_merge_verify(files), RESULT_OK);
}

UNIT_TEST(state_packed, old_files_are_packed_once_if_they_are_large_and_the_newest_is_packed)
{
    static const struct {
        enum state_layout base, newest;
        uint64_t slack_bytes;
        uint32_t files_count;
    } cases[] = {{STATE_LAYOUT_ROWS, STATE_LAYOUT_PACKED, 1 << 20, 1},
                 {STATE_LAYOUT_ROWS, STATE_LAYOUT_PACKED, 1 << 30, 2},
                 {STATE_LAYOUT_PACKED, STATE_LAYOUT_PACKED, 1 << 20, 2},
                 {STATE_LAYOUT_PACKED, STATE_LAYOUT_ROWS, 1 << 20, 2},
                 {STATE_LAYOUT_ROWS, STATE_LAYOUT_ROWS, 1 << 20, 2}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct state_files files;
        begin();
        write_file(1, cases[i].base, EDGES, edge_sizes, EDGES);
        write_file(2, cases[i].newest, 5, edge_sizes, EDGES);
        merge_and_read(&files, cases[i].slack_bytes, 5);
        CU_ASSERT_EQUAL(files.count, cases[i].files_count);
        CU_ASSERT_EQUAL(files.parts[files.count - 1].layout, cases[i].newest);
        state_files_close(&files);
        fixture_deinit(&fixture);
    }
}

UNIT_TEST(state_packed, an_installed_file_keeps_its_format)
{
    begin();
    write_file(1, STATE_LAYOUT_PACKED, EDGES, edge_sizes, EDGES);
    const struct state_store_options owner = small_owner(&fixture);
    const char *received = small_path(&fixture, "received");
    CU_ASSERT_EQUAL(rename(small_path(&fixture, "state.db"), received), 0);
    CU_ASSERT_EQUAL(state_file_install(&owner, received), RESULT_OK);
    CU_ASSERT_EQUAL(verify(), RESULT_OK);
    fixture_deinit(&fixture);
}

UNIT_TEST(state_packed, each_kind_of_damage_is_named)
{
    static const char *const damages[][2] = {
        {"DELETE FROM chunks WHERE id = 0", "lacks a part"},
        {"DELETE FROM chunks WHERE id = 1", "lacks a part"},
        {"DELETE FROM chunks WHERE id = 3", "lacks a part"},
        {"UPDATE chunks SET bytes = x'00' WHERE id = 1", "lacks a part"},
        {"UPDATE chunks SET bytes = zeroblob(length(bytes)) WHERE id = 2", "match its checksum"},
        {"INSERT INTO chunks VALUES (4, x'00')",
         "it has 32609 bytes of values and must have 30000"},
        {"UPDATE rows SET start = start + 1", "match its checksum"},
        {"UPDATE rows SET start = -1", "lacks a part"},
        {"UPDATE rows SET start = 9223372036854775807", "lacks a part"},
        {"UPDATE rows SET size = size - 1", "match its checksum"},
        {"UPDATE rows SET size = -1", "lacks a part"},
        {"UPDATE rows SET size = 9223372036854775807", "lacks a part"},
        {"UPDATE rows SET start = NULL, size = NULL", "match its checksum"},
        {"UPDATE identity SET format_version = 2", "its tables are not those"},
    };
    begin();
    for (size_t i = 0; i < sizeof(damages) / sizeof(damages[0]); i++) {
        write_file(1, STATE_LAYOUT_PACKED, 10, &(size_t){3000}, 1);
        fixture_sql_on(&fixture, "state.db", damages[i][0]);
        const bool is_named = verify() == RESULT_CORRUPT && fixture_message_has(damages[i][1]);
        CU_assertImplementation(is_named, __LINE__, damages[i][0], __FILE__, "", CU_FALSE);
    }
    fixture_deinit(&fixture);
}

static uint64_t bytes_read_so_far(void)
{
    char line[64] = "";
    FILE *file = fopen("/proc/self/io", "r");
    CU_ASSERT_FATAL(file != NULL && fgets(line, sizeof(line), file) != NULL);
    (void)fclose(file);
    return strtoull(line + strlen("rchar:"), NULL, 10);
}

UNIT_TEST(state_packed, the_file_is_dense_and_a_value_costs_few_bytes_to_read)
{
    enum { ROWS = 20000, VALUE_BYTES = 2048, READS = 500, STRIDE = 7919 };
    struct state_files files;
    begin();
    write_file(1, STATE_LAYOUT_PACKED, ROWS, &(size_t){VALUE_BYTES}, 1);
    CU_ASSERT(fixture_file_size(&fixture, "state.db") < ROWS * (VALUE_BYTES + 64));
    CU_ASSERT_EQUAL_FATAL(state_files_open(&files, fixture.directory, NULL), RESULT_OK);
    struct state_reader *reader = state_reader_create(&files, 0);
    const uint64_t before = bytes_read_so_far();
    for (uint32_t i = 0; i < READS; i++) {
        CU_ASSERT(reads(reader, i * STRIDE % ROWS, VALUE_BYTES, 1));
    }
    const uint64_t bytes = (bytes_read_so_far() - before) / READS;
    CU_ASSERT(bytes > VALUE_BYTES && bytes < 3 * STATE_DB_PACKED_PAGE_BYTES);
    state_reader_destroy(reader);
    state_files_close(&files);
    fixture_deinit(&fixture);
}
