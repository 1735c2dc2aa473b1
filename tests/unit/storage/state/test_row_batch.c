/* test_row_batch.c -- rows that come in any order are written in the one their table lies in. */
#include "storage/state/row_batch.h"

#include <stdio.h>

#include "base/buf.h"
#include "base/prng.h"
#include "lib/unit.h"

enum { ROWS = 3000 };

/* A key tells its row's number, so that no two are alike; some begin alike, one is empty. */
static struct slice key_of(uint32_t number, char text[32])
{
    int size = number == 0 ? 0 : snprintf(text, 32, "%s%u", number % 3 == 0 ? "key:" : "", number);
    return slice_of(text, (size_t)size);
}

static struct state_row row_of(uint32_t number, char text[32])
{
    bool is_removed = number % 7 == 0;
    return (struct state_row){.slot = 1 + number % 2 * 300,
                              .type = is_removed ? STATE_ROW_REMOVED : STATE_ROW_STRING,
                              .expiry_ms = is_removed ? 0 : (int64_t)number,
                              .modified_index = is_removed ? 0 : number,
                              .key = key_of(number, text),
                              .value = is_removed ? slice_of(NULL, 0) : SLICE_LITERAL("value")};
}

UNIT_TEST(row_batch, gives_every_row_in_order)
{
    struct row_batch batch = {.count = 0};
    struct buf rows[2] = {{0}, {0}}; /* as they come, in several pieces */
    struct prng prng;
    prng_init(&prng, 4);
    uint32_t start = (uint32_t)prng_below(&prng, ROWS);
    char text[32];
    for (uint32_t i = 0; i < ROWS; i++) {
        struct state_row row = row_of((start + i * 1009) % ROWS, text);
        state_row_encode(&row, &rows[i % 2]);
    }
    for (int round = 0; round < 2; round++) {
        row_batch_add(&batch, buf_slice(&rows[0]));
        row_batch_add(&batch, buf_slice(&rows[1]));
        CU_ASSERT_EQUAL_FATAL(batch.count, ROWS);
        row_batch_sort(&batch);
        struct state_row before = {.slot = 0};
        uint64_t numbers = 0;
        for (size_t i = 0; i < ROWS; i++) {
            struct state_row row = row_batch_at(&batch, i);
            CU_ASSERT_FATAL(state_row_compare(&before, &row) < 0);
            numbers += row.modified_index;
            before = row;
        }
        uint64_t expected = 0;
        for (uint32_t i = 0; i < ROWS; i++) {
            expected += i % 7 == 0 ? 0 : i;
        }
        CU_ASSERT_EQUAL(numbers, expected);
        row_batch_clear(&batch);
    }
    row_batch_sort(&batch); /* of none */
    row_batch_deinit(&batch);
    buf_deinit(&rows[0]);
    buf_deinit(&rows[1]);
}

/* Keys of zeros differ only in their length. A final 1 makes each level of the sort split off few.
 */
UNIT_TEST(row_batch, sorts_keys_that_differ_only_at_their_end)
{
    enum { KEYS = 401 };
    for (uint8_t last = 0; last < 2; last++) {
        struct row_batch batch = {.count = 0};
        struct buf rows = {0};
        for (size_t i = 0; i < KEYS; i++) {
            uint8_t key[KEYS] = {0};
            const size_t zeros = i * 97 % KEYS;
            key[zeros] = last;
            const struct state_row row = {.type = STATE_ROW_REMOVED,
                                          .key = slice_of(key, zeros + 1)};
            state_row_encode(&row, &rows);
        }
        row_batch_add(&batch, buf_slice(&rows));
        row_batch_sort(&batch);
        for (size_t i = 0; i < KEYS; i++) {
            CU_ASSERT_EQUAL(row_batch_at(&batch, i).key.size, last == 0 ? i + 1 : KEYS - i);
        }
        row_batch_deinit(&batch);
        buf_deinit(&rows);
    }
}
