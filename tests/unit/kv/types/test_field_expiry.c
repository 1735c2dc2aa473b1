/* test_field_expiry.c -- fields that expire: in which order, how many at once, and that a hash
 * without any is what it was.
 */
#include <stdio.h>

#include "kv/keyspace/keyspace_change.h"
#include "kv/keyspace/keyspace_cost.h"
#include "kv/types/container_types.h"
#include "kv/types/hash_table.h"
#include "lib/unit.h"

static struct slice name_of(uint32_t number, char text[16])
{
    return slice_of(text, (size_t)snprintf(text, 16, "f%05u", number));
}

/* Gives a hash so many fields, each to expire at a time between first_ms and first_ms + 9. */
static void fill(struct keyspace *keyspace, struct slice key, uint32_t fields, int64_t first_ms)
{
    char name[16];
    struct keyspace_change change;
    struct hash_table *hash =
        hash_table_of(keyspace_change_begin(&change, keyspace, 0, key, VALUE_TYPE_HASH));
    for (uint32_t i = 0; i < fields; i++) {
        struct slice field = name_of(i, name);
        (void)hash_table_set(hash, field, field, &container_limits_default);
        hash_table_set_time(hash, field, first_ms + i % 10);
    }
    (void)keyspace_change_end(&change);
}

UNIT_TEST(field_expiry, few_go_at_once_and_none_is_there_meanwhile)
{
    enum { FIELDS = 1000, KEYS_MAX = 100 };
    struct keyspace *keyspace = keyspace_create(1);
    struct slice key = SLICE_LITERAL("k");
    fill(keyspace, key, FIELDS, 11);
    CU_ASSERT_EQUAL(keyspace_next_expiry(keyspace), 11);
    CU_ASSERT_EQUAL(keyspace_remove_due(keyspace, KEYS_MAX), 0);
    keyspace_set_clock(keyspace, 15);
    CU_ASSERT_EQUAL(keyspace_next_expiry_ahead(keyspace), 16);
    for (uint32_t left = FIELDS; left > FIELDS / 2; left -= KEYS_MAX / KEYSPACE_FIELD_COST) {
        const struct item *item = keyspace_lookup_read(keyspace, 0, key, KEYSPACE_UNTOUCHED);
        const struct hash_table *hash =
            hash_table_of_const(keyspace_item_container(keyspace, item));
        CU_ASSERT_EQUAL(hash_table_count(hash), left);
        CU_ASSERT_EQUAL(hash_table_living_count(hash), FIELDS / 2);
        CU_ASSERT_EQUAL(keyspace_remove_due(keyspace, KEYS_MAX), KEYS_MAX / KEYSPACE_FIELD_COST);
    }
    CU_ASSERT_EQUAL(keyspace_remove_due(keyspace, KEYS_MAX), 0);
    keyspace_set_clock(keyspace, 20);
    CU_ASSERT_PTR_NULL(keyspace_lookup_read(keyspace, 0, key, KEYSPACE_UNTOUCHED));
    CU_ASSERT_EQUAL(keyspace_next_expiry_ahead(keyspace), KEYSPACE_NEVER);
    CU_ASSERT_EQUAL(keyspace_remove_due(keyspace, KEYS_MAX * 100), FIELDS / 2);
    CU_ASSERT_EQUAL(keyspace_keys_count(keyspace, 0), 0);
    CU_ASSERT_EQUAL(keyspace_next_expiry(keyspace), KEYSPACE_NEVER);
    keyspace_destroy(keyspace);
}

/* Its memory and its row, byte for byte. */
UNIT_TEST(field_expiry, leaves_no_trace_when_the_last_time_is_taken_back)
{
    char name[16];
    struct buf before = {0};
    struct buf after = {0};
    struct container *container = container_create(VALUE_TYPE_HASH, 1);
    struct hash_table *hash = hash_table_of(container);
    for (uint32_t i = 0; i < 100; i++) {
        struct slice field = name_of(i, name);
        (void)hash_table_set(hash, field, field, &container_limits_default);
    }
    uint64_t bytes = container_memory(container);
    container_encode(container, &before);
    for (uint32_t i = 0; i < 100; i++) {
        hash_table_set_time(hash, name_of(i, name), 1000 + i);
    }
    CU_ASSERT(container_memory(container) > bytes);
    container_encode(container, &after);
    CU_ASSERT_FALSE(slice_equals(buf_slice(&before), buf_slice(&after)));
    struct container *decoded = NULL;
    CU_ASSERT_EQUAL_FATAL(container_decode(VALUE_TYPE_HASH, 2, buf_slice(&after), &decoded),
                          RESULT_OK);
    for (uint32_t i = 0; i < 100; i++) {
        int64_t time_ms = 0;
        struct slice field = name_of(i, name);
        CU_ASSERT_TRUE(hash_table_get_time(hash_table_of(decoded), field, &time_ms));
        CU_ASSERT_EQUAL(time_ms, 1000 + i);
        hash_table_set_time(hash, field, FIELD_NEVER);
    }
    buf_clear(&after);
    container_encode(container, &after);
    CU_ASSERT_TRUE(slice_equals(buf_slice(&before), buf_slice(&after)));
    CU_ASSERT_EQUAL(container_memory(container), bytes);
    container_free(container);
    container_free(decoded);
    buf_deinit(&before);
    buf_deinit(&after);
}

/* Every row that is cut off, or has a time that none can be, is refused. */
UNIT_TEST(field_expiry, damaged_times_are_refused)
{
    const struct slice rows[] = {
        SLICE_LITERAL("\x03\x01\x80"),
        SLICE_LITERAL("\x03\x01\x80\x00"),
        SLICE_LITERAL("\x03\x01\x80\x00\x05"),
        SLICE_LITERAL("\x03\x01\x80\x00\x00\x01\x61\x01\x62"),
        SLICE_LITERAL("\x03\x01\x80\x00\xff\xff\xff\xff\xff\xff\xff\x7f\x01\x61\x01\x62"),
    };
    struct container *container = NULL;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        CU_ASSERT_EQUAL(container_decode(VALUE_TYPE_HASH, 1, rows[i], &container), RESULT_CORRUPT);
    }
    struct slice good = SLICE_LITERAL("\x03\x01\x80\x00\x05\x01\x61\x01\x62");
    CU_ASSERT_EQUAL_FATAL(container_decode(VALUE_TYPE_HASH, 1, good, &container), RESULT_OK);
    CU_ASSERT_EQUAL(hash_table_next_time(hash_table_of(container)), 5);
    container_free(container);
}
