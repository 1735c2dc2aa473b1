/* test_restore_rows.c -- hand-written rows of a snapshot: which ones a keyspace accepts, and which
 * it refuses as damaged. The layouts are in base/state_row.h and kv/stream/stream_parts.h. */
#include <stdio.h>
#include <sys/mman.h>

#include "kv/dense_parts.h"
#include "kv/keyspace/keyspace_change.h"
#include "kv/keyspace/keyspace_snapshot.h"
#include "kv/keyspace/removals.h"
#include "kv/stream/stream_parts.h"
#include "kv/types/container_types.h"
#include "kv/types/list.h"
#include "lib/unit.h"

#define BYTES(text)                                                                                \
    {                                                                                              \
        (const uint8_t *)(text), sizeof(text) - 1                                                  \
    }
#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define PARTS STATE_ROW_PARTS_SLOT_MIN
#define PART(kind, n) ((uint64_t)STREAM_PART_##kind * STREAM_PART_NUMBERS_MAX + (n))

static struct keyspace *keyspace;
static struct buf value;

static void begin(void)
{
    struct keyspace_meta meta = {.next_slot = LIMIT_DATABASES};
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        meta.slots[i] = i;
    }
    keyspace = keyspace_restore(1, &meta);
}

static void end(void)
{
    keyspace_destroy(keyspace);
    buf_deinit(&value);
}

static bool accepts(uint32_t slot, enum state_row_type type, struct slice key, struct slice bytes)
{
    const struct state_row row = {slot, type, STATE_ROW_NEVER, 5, key, bytes};
    return keyspace_restore_row(keyspace, &row) == RESULT_OK;
}

static bool accepts_part(uint64_t number, struct slice bytes)
{
    uint8_t key[sizeof(number)];
    bytes_set_u64_big_endian(key, number);
    return accepts(PARTS, STATE_ROW_PART, slice_of(key, sizeof(key)), bytes);
}

/* The same for what was written to value, which is cleared. */
static bool accepts_written(uint64_t number)
{
    bool is_accepted = accepts_part(number, buf_slice(&value));
    buf_clear(&value);
    return is_accepted;
}

static bool accepts_head(const char *key, enum state_row_type type, uint64_t count, uint64_t slot)
{
    bytes_put_u8(&value, VALUE_ENCODING_HASHTABLE);
    bytes_put_varint(&value, count);
    bytes_put_varint(&value, slot);
    bool is_accepted = accepts(0, type, slice_of_string(key), buf_slice(&value));
    buf_clear(&value);
    return is_accepted;
}

static void begin_large(enum state_row_type type, uint64_t count)
{
    begin();
    CU_ASSERT(accepts_head("k", type, count, PARTS));
}

static void check(size_t row, bool is_accepted, bool is_sound)
{
    if (is_accepted != is_sound) {
        printf("row %zu should be %s\n", row, is_sound ? "accepted" : "refused");
        CU_FAIL("a row was judged wrongly");
    }
}

UNIT_TEST(restore_rows, a_small_container_has_distinct_whole_elements)
{
    static const struct {
        struct slice bytes; /* the encoding, the count, the elements */
        enum state_row_type type;
        bool is_sound;
    } cases[] = {
        {BYTES("\5\1\0"), STATE_ROW_SET, true},
        {BYTES("\10\1\0"), STATE_ROW_SET, true},
        {BYTES("\11\1\0"), STATE_ROW_SET, false},
        {BYTES("\5\0"), STATE_ROW_SET, false},
        {BYTES("\5\1\0\0"), STATE_ROW_SET, false},
        {BYTES("\5\1\2x"), STATE_ROW_SET, false},
        {BYTES("\5\2\1x\1x"), STATE_ROW_SET, false},
        {BYTES("\3\1\200\0\1\1x\1y"), STATE_ROW_HASH, true},
        {BYTES("\3\1\200\0\0\1x\1y"), STATE_ROW_HASH, false},
        {BYTES("\3\1\200\0"), STATE_ROW_HASH, false},
        {BYTES("\3\1\200"), STATE_ROW_HASH, false},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        begin();
        check(i, accepts(0, cases[i].type, SLICE_LITERAL("k"), cases[i].bytes), cases[i].is_sound);
        CU_ASSERT_EQUAL(keyspace_keys_count(keyspace, 0), cases[i].is_sound);
        end();
    }
}

UNIT_TEST(restore_rows, a_large_container_has_elements_and_a_slot_of_its_own)
{
    begin();
    CU_ASSERT_FALSE(accepts_head("a", STATE_ROW_LARGE_SET, 0, PARTS));
    CU_ASSERT_FALSE(accepts_head("a", STATE_ROW_LARGE_SET, 1, PARTS - 1));
    CU_ASSERT_FALSE(accepts_head("a", STATE_ROW_LARGE_SET, 1, UINT32_MAX));
    CU_ASSERT(accepts_head("a", STATE_ROW_LARGE_SET, 1, UINT32_MAX - 1));
    CU_ASSERT_FALSE(accepts_part(0, SLICE_LITERAL("\1x")));
    CU_ASSERT_FALSE(accepts_head("b", STATE_ROW_LARGE_SET, 1, PARTS));
    end();
}

#define SCORE "\0\0\0\0\0\0\0\0"

UNIT_TEST(restore_rows, a_part_of_a_table_has_distinct_whole_elements_and_follows_a_full_one)
{
    static const struct {
        struct slice bytes;
        uint64_t number;
        enum state_row_type type;
        bool is_sound;
    } cases[] = {
        {BYTES("\1x\1y"), 0, STATE_ROW_LARGE_SET, true},
        {BYTES("\1x\1y"), 1, STATE_ROW_LARGE_SET, false},
        {BYTES("\1x\1y"), UINT64_C(1) << 58, STATE_ROW_LARGE_SET, false},
        {BYTES(""), 0, STATE_ROW_LARGE_SET, false},
        {BYTES("\1x\1x"), 0, STATE_ROW_LARGE_SET, false},
        {BYTES("\1x\2y"), 0, STATE_ROW_LARGE_SET, false},
        {BYTES("\1x\0\1y\0"), 0, STATE_ROW_LARGE_HASH, true},
        {BYTES("\1x\0\1x\0"), 0, STATE_ROW_LARGE_HASH, false},
        {BYTES("\1x" SCORE "\1y" SCORE), 0, STATE_ROW_LARGE_ZSET, true},
        {BYTES("\1x" SCORE "\1x" SCORE), 0, STATE_ROW_LARGE_ZSET, false},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        begin_large(cases[i].type, 100);
        check(i, accepts_part(cases[i].number, cases[i].bytes), cases[i].is_sound);
        end();
    }
}

UNIT_TEST(restore_rows, the_fields_of_a_large_hash_expire_after_a_restore)
{
    begin_large(STATE_ROW_LARGE_HASH, 2);
    CU_ASSERT(accepts_part(0, SLICE_LITERAL("\200\0\77\1x\0\1y\0")));
    CU_ASSERT_EQUAL(keyspace_restore_end(keyspace), RESULT_OK);
    CU_ASSERT_EQUAL(keyspace_next_expiry(keyspace), 077);
    CU_ASSERT_EQUAL(keyspace_applied_index(keyspace), 5);
    keyspace_destroy(keyspace);
    buf_deinit(&value);
}

UNIT_TEST(restore_rows, the_chunks_of_a_list_ascend_and_have_1_to_128_whole_elements)
{
    static const uint8_t empty_elements[129];
    begin_large(STATE_ROW_LARGE_LIST, 1000);
    CU_ASSERT_FALSE(accepts_part(7, SLICE_LITERAL("")));
    CU_ASSERT_FALSE(accepts_part(7, SLICE_LITERAL("\1x\2y")));
    CU_ASSERT_FALSE(accepts_part(7, slice_of(empty_elements, 129)));
    CU_ASSERT(accepts_part(7, slice_of(empty_elements, 128)));
    CU_ASSERT_FALSE(accepts_part(7, SLICE_LITERAL("\1x")));
    CU_ASSERT(accepts_part(8, SLICE_LITERAL("\1x")));
    end();
}

static void push(const char *key, uint32_t count)
{
    struct keyspace_change change;
    struct container *list =
        keyspace_change_begin(&change, keyspace, 0, slice_of_string(key), VALUE_TYPE_LIST);
    for (uint32_t i = 0; i < count; i++) {
        list_value_push(list_value_of(list), true, SLICE_LITERAL("x"));
    }
    CU_ASSERT(keyspace_change_end(&change));
}

UNIT_TEST(restore_rows, new_parts_use_neither_the_slot_nor_the_numbers_of_restored_ones)
{
    const uint64_t first = UINT64_C(1) << 62;
    struct keyspace_meta meta;
    struct state_row row;
    uint32_t rows[2] = {0}; /* of parts: in the restored slot, and in the next one */
    begin_large(STATE_ROW_LARGE_LIST, 2);
    CU_ASSERT(accepts_part(first, SLICE_LITERAL("\1x")));
    CU_ASSERT(accepts_part(2 * first, SLICE_LITERAL("\1y")));
    CU_ASSERT_EQUAL(keyspace_restore_end(keyspace), RESULT_OK);
    keyspace_set_applied_index(keyspace, 6);
    push("k", 600); /* with fewer, the list would lose its parts */
    push("new", 2000);
    keyspace_snapshot_begin(keyspace, &meta);
    CU_ASSERT(keyspace_snapshot_step(keyspace, &value, 1 << 20, 1 << 20));
    keyspace_snapshot_end(keyspace, true);
    for (struct bytes_reader reader = bytes_reader_of(buf_slice(&value));
         bytes_left(&reader) > 0;) {
        CU_ASSERT_EQUAL_FATAL(state_row_decode(&reader, &row), RESULT_OK);
        CU_ASSERT_NOT_EQUAL(row.type, STATE_ROW_SLOT_REMOVED);
        if (row.type == STATE_ROW_PART) {
            CU_ASSERT(row.slot != PARTS || bytes_read_u64_big_endian(row.key.bytes) <= first);
            rows[row.slot != PARTS]++;
        }
    }
    CU_ASSERT(rows[0] > 0 && rows[1] > rows[0]);
    end();
}

UNIT_TEST(restore_rows, the_history_of_removals_is_one_string_in_the_library)
{
    static const struct {
        uint64_t set;
        enum state_row_type type;
        bool is_sound;
    } cases[] = {{REMOVALS_SETS - 1, STATE_ROW_STRING, true},
                 {REMOVALS_SETS, STATE_ROW_STRING, false},
                 {0, STATE_ROW_RAW, false}};
    const struct slice key = SLICE_LITERAL("w");
    for (size_t i = 0; i < COUNT(cases); i++) {
        begin();
        for (uint32_t k = 0; k < 2 * LIMIT_DATABASES; k++) {
            bytes_put_varint(&value, 0);
        }
        bytes_put_varint(&value, cases[i].set);
        bytes_put_u64(&value, UINT64_C(1) << 40);
        CU_ASSERT(accepts(0, STATE_ROW_STRING, key, buf_slice(&value)));
        CU_ASSERT_EQUAL(keyspace_keys_count(keyspace, 0), 1);
        check(i, accepts(STATE_ROW_LIBRARY_SLOT, cases[i].type, key, buf_slice(&value)),
              cases[i].is_sound);
        CU_ASSERT_FALSE(accepts(STATE_ROW_LIBRARY_SLOT, cases[i].type, key, buf_slice(&value)));
        end();
    }
}

/* ---- Streams ---- */

/* The last ID is 100-0. There is a group 1 with a consumer 2, who was seen at time 0. */
static void begin_stream(void)
{
    begin_large(STATE_ROW_LARGE_STREAM, 1000);
    CU_ASSERT(accepts_part(0, SLICE_LITERAL("\144\0\0\0\7\77")));
    CU_ASSERT(accepts_part(PART(GROUP, 1), SLICE_LITERAL("\1g\0\0\0")));
    bytes_put_varint(&value, PART(GROUP, 1));
    buf_append(&value, "\1c" SCORE, 10);
    CU_ASSERT(accepts_written(PART(CONSUMER, 2)));
}

UNIT_TEST(restore_rows, a_part_of_a_stream_is_neither_cut_nor_followed_by_more)
{
    begin_large(STATE_ROW_LARGE_STREAM, 1000);
    CU_ASSERT_FALSE(accepts_part(0, SLICE_LITERAL("\144\0\0\0\7\77\0")));
    end();
    begin_stream();
    CU_ASSERT_FALSE(accepts_part(PART(GROUP, 3), SLICE_LITERAL("\1h\0\0")));
    CU_ASSERT_FALSE(accepts_part(PART(GROUP, 3), SLICE_LITERAL("\1g\0\0\0")));
    CU_ASSERT(accepts_part(PART(GROUP, 3), SLICE_LITERAL("\1h\0\0\0")));
    for (size_t size = 9; size <= 10; size++) {
        bytes_put_varint(&value, PART(GROUP, 1));
        buf_append(&value, "\1d" SCORE, size);
        CU_ASSERT_EQUAL(accepts_written(PART(CONSUMER, 4)), size == 10);
    }
    end();
}

static void put_pending(uint64_t ms_later)
{
    bytes_put_varint(&value, ms_later);
    bytes_put_varint(&value, 0);
    bytes_put_varint(&value, PART(CONSUMER, 2));
    bytes_put_u64(&value, 0);
    bytes_put_varint(&value, 1);
}

UNIT_TEST(restore_rows, a_cut_list_of_pending_entries_adds_none)
{
    begin_stream();
    for (int is_whole = 0; is_whole <= 1; is_whole++) {
        bytes_put_varint(&value, PART(GROUP, 1));
        bytes_put_varint(&value, 1);
        put_pending(5);
        buf_truncate(&value, buf_size(&value) - 1 + (size_t)is_whole);
        CU_ASSERT_EQUAL(accepts_written(PART(PENDING, 3)), is_whole);
    }
    end();
}

/* A node with the field f, and one entry if ms is not 0; rest follows the ID of that entry. */
static void put_node(uint64_t base_ms, uint64_t ms, struct slice rest)
{
    struct buf entry = {0};
    struct buf bytes = {0};
    buf_append(&bytes, "\1\1f", 3);
    if (ms != 0) {
        bytes_put_varint(&entry, ms - base_ms);
        bytes_put_varint(&entry, 0);
        buf_append_slice(&entry, rest);
        bytes_put_slice(&bytes, buf_slice(&entry));
    }
    const uint64_t numbers[] = {base_ms, 0, ms, 0, 1, 40};
    for (size_t i = 0; i < COUNT(numbers); i++) {
        bytes_put_varint(&value, numbers[i]);
    }
    bytes_put_slice(&value, buf_slice(&bytes));
    buf_deinit(&entry);
    buf_deinit(&bytes);
}

UNIT_TEST(restore_rows, only_the_first_node_may_be_out_of_order)
{
    static const struct {
        uint64_t nodes[3][2]; /* base and entry; all but the last node are sound */
        size_t count;
        bool is_sound;
    } cases[] = {
        {{{0, 5}}, 1, false},
        {{{101, 101}}, 1, false},
        {{{101, 0}}, 1, true},
        {{{50, 5}}, 1, true},
        {{{5, 5}, {101, 0}}, 2, false},
        {{{5, 5}, {50, 20}}, 2, false},
        {{{50, 0}, {5, 5}}, 2, true},
        {{{5, 5}, {50, 0}, {20, 20}}, 3, false},
        {{{5, 5}, {50, 0}, {51, 51}}, 3, true},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        begin_stream();
        for (size_t k = 0; k < cases[i].count; k++) {
            put_node(cases[i].nodes[k][0], cases[i].nodes[k][1], SLICE_LITERAL("\0\1v"));
            check(i, accepts_written(PART(NODE, 3 + k)),
                  k + 1 < cases[i].count || cases[i].is_sound);
        }
        end();
    }
}

UNIT_TEST(restore_rows, an_entry_has_exactly_the_pairs_that_it_announces)
{
    static const struct slice wrong[] = {
        BYTES("\0"), BYTES("\0\1vv"), BYTES("\1\1f"),
        BYTES("\201\200\200\200\200\200\200\200\200\1\1f\1v"), /* twice this count wraps to 2 */
    };
    begin_stream();
    for (size_t i = 0; i < COUNT(wrong); i++) {
        put_node(5, 5, wrong[i]);
        check(i, accepts_written(PART(NODE, 3)), false);
    }
    put_node(5, 5, SLICE_LITERAL("\1\1f\1v"));
    CU_ASSERT(accepts_written(PART(NODE, 3)));
    end();
}

/* Whether a part is accepted that consists of value, a text one byte over the limit, and so many
 * zero bytes. The text takes no memory, because nothing writes to it. */
static bool accepts_oversized(uint64_t number, size_t zeros_after)
{
    bytes_put_varint(&value, LIMIT_BULK_BYTES + UINT64_C(1));
    size_t size = buf_size(&value) + LIMIT_BULK_BYTES + 1 + zeros_after;
    void *bytes = mmap(NULL, size, PROT_READ | PROT_WRITE,
                       MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    CU_ASSERT_FATAL(bytes != MAP_FAILED);
    memcpy(bytes, buf_slice(&value).bytes, buf_size(&value));
    bool is_accepted = accepts_part(number, slice_of(bytes, size));
    (void)munmap(bytes, size);
    buf_clear(&value);
    return is_accepted;
}

UNIT_TEST(restore_rows, no_element_or_name_is_longer_than_a_client_can_send)
{
    begin_large(STATE_ROW_LARGE_LIST, 1000);
    CU_ASSERT_FALSE(accepts_oversized(7, 0));
    end();
    begin_stream();
    CU_ASSERT_FALSE(accepts_oversized(PART(GROUP, 3), 3));
    bytes_put_varint(&value, PART(GROUP, 1));
    CU_ASSERT_FALSE(accepts_oversized(PART(CONSUMER, 4), 8));
    end();
}
