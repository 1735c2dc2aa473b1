/* test_rdb_convert.c -- which rows of a snapshot reach an RDB file, and with which times. */
#include "command/rdb/rdb_convert.h"

#include "base/hash.h"
#include "base/level.h"
#include "lib/unit.h"

enum { EPOCH_MS = 1000, CLOCK_MS = 1005 };

/* In the order of a snapshot. The large values are unreadable, so they must be skipped. */
static const struct {
    uint32_t slot;
    enum state_row_type type;
    int64_t expiry_ms;
    const char *key;
    struct slice value;
} rows[] = {
#define BYTES(text)                                                                                \
    {                                                                                              \
        (const uint8_t *)(text), sizeof(text) - 1                                                  \
    }
    {0, STATE_ROW_STRING, STATE_ROW_NEVER, "{gone}", BYTES("v")},
    {0, STATE_ROW_LARGE_HASH, STATE_ROW_NEVER, "{gone}h", BYTES("\0\1\x80\x80\x80\x80\x08")},
    {0, STATE_ROW_LARGE_STREAM, STATE_ROW_NEVER, "{gone}x", BYTES("\0\1\x81\x80\x80\x80\x08")},
    {0, STATE_ROW_STRING, EPOCH_MS + 7, "{own}", BYTES("v")},
    {0, STATE_ROW_STRING, CLOCK_MS, "{own}expired", BYTES("v")},
    {STATE_ROW_LIBRARY_SLOT, STATE_ROW_STRING, STATE_ROW_NEVER, "system", BYTES("v")},
    {STATE_ROW_PARTS_SLOT_MIN, STATE_ROW_PART, STATE_ROW_NEVER, "", BYTES("?")},
    {STATE_ROW_PARTS_SLOT_MIN + 1, STATE_ROW_PART, STATE_ROW_NEVER, "", BYTES("?")},
};

static enum result read_rows(void *context, rdb_on_row *on_row, void *row_context)
{
    (void)context;
    enum result result = RESULT_OK;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]) && result == RESULT_OK; i++) {
        const struct state_row row = {
            rows[i].slot, rows[i].type, rows[i].expiry_ms, 1, slice_of_string(rows[i].key),
            rows[i].value};
        result = on_row(&row, row_context);
    }
    return result;
}

static enum result append(void *context, struct slice bytes)
{
    buf_append_slice(context, bytes);
    return RESULT_OK;
}

UNIT_TEST(rdb_convert, writes_only_living_keys_of_owned_slots_with_unix_times)
{
    static const char wanted[] = "\xfe\x00"
                                 "\xfc\x07\0\0\0\0\0\0\0"
                                 "\x00\x05{own}\x01v";
    uint32_t own = hash_slot(SLICE_LITERAL("own"));
    struct slot_set slots = {{0}};
    slot_set_add_range(&slots, (struct slot_range){own, own});
    struct rdb_source source = {.read = read_rows,
                                .meta = {.clock_ms = CLOCK_MS, .next_slot = LIMIT_DATABASES},
                                .level = LEVEL_LATEST,
                                .epoch_ms = EPOCH_MS,
                                .slots = &slots,
                                .has_keys = true,
                                .free_bytes = UINT64_MAX};
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        source.meta.slots[i] = i;
    }
    struct buf file = {0};
    struct rdb_output output = {.write = append, .context = &file};
    rdb_file_begin(&output.file, RDB_FILE_PLAIN, 0);
    buf_clear(&output.file.out);
    CU_ASSERT_EQUAL(rdb_convert_rows(&source, &output), RESULT_OK);
    CU_ASSERT(slice_equals(buf_slice(&file), slice_of(wanted, sizeof(wanted) - 1)));
    uint64_t timed = 0;
    CU_ASSERT_EQUAL(rdb_convert_count_timed(&source, &timed), RESULT_OK);
    source.slots = NULL;
    CU_ASSERT_EQUAL(rdb_convert_count_timed(&source, &timed), RESULT_CORRUPT);
    buf_deinit(&output.file.out);
    buf_deinit(&file);
}
