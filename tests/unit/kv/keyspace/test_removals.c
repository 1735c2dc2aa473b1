/* test_removals.c -- the record of removed keys that WATCH relies on. */
#include "base/hash.h"
#include "base/level.h"
#include "kv/keyspace/keyspace.h"
#include "kv/keyspace/keyspace_history.h"
#include "kv/keyspace/removals.h"
#include "kv/value.h"
#include "lib/unit.h"

static uint64_t hash_of(uint64_t key)
{
    return hash_bytes(1, slice_of(&key, sizeof(key)));
}

UNIT_TEST(kv_removals, none_is_missed_and_the_order_does_not_matter)
{
    enum { KEYS = 30000, ROUNDS = 2 };
    struct removals forward = {0}, backward = {0}, decoded = {0};
    for (uint64_t i = 0; i < KEYS * ROUNDS; i++) {
        uint64_t j = KEYS * ROUNDS - 1 - i;
        removals_add(&forward, hash_of(i % KEYS), 1 + i % 7);
        removals_add(&backward, hash_of(j % KEYS), 1 + j % 7);
    }
    struct buf one = {0}, other = {0};
    removals_encode(&forward, &one);
    removals_encode(&backward, &other);
    CU_ASSERT_TRUE(slice_equals(buf_slice(&one), buf_slice(&other)));
    CU_ASSERT_EQUAL(removals_decode(buf_slice(&one), &decoded), RESULT_OK);
    uint32_t missed = 0, invented = 0;
    for (uint64_t i = 0; i < KEYS * ROUNDS; i++) {
        missed += !removals_has(&decoded, hash_of(i % KEYS), i % 7);
        invented += removals_has(&decoded, hash_of(i % KEYS), 7);
    }
    CU_ASSERT_EQUAL(missed, 0);
    CU_ASSERT_EQUAL(invented, 0);
    buf_truncate(&one, buf_size(&one) - 1);
    CU_ASSERT_EQUAL(removals_decode(buf_slice(&one), &decoded), RESULT_CORRUPT);
    buf_deinit(&one);
    buf_deinit(&other);
    removals_deinit(&forward);
    removals_deinit(&backward);
    removals_deinit(&decoded);
}

UNIT_TEST(kv_removals, other_keys_are_rarely_suspected)
{
    enum { RECENT = 1000, OLD = 100000, ASKED = 100000 };
    struct removals removals = {0};
    for (uint64_t i = 0; i < RECENT + OLD; i++) {
        removals_add(&removals, hash_of(i), i < RECENT ? 11 : 10);
    }
    uint32_t suspected = 0;
    for (uint64_t i = 0; i < ASKED; i++) {
        suspected += removals_has(&removals, hash_of(RECENT + OLD + i), 10);
    }
    CU_ASSERT(suspected < ASKED / 1000);
    removals_deinit(&removals);
}

/* Nodes of release 0.2.0 would not understand it in a snapshot. */
UNIT_TEST(kv_removals, nothing_is_recorded_before_its_level)
{
    struct keyspace *keyspace = keyspace_create(1);
    const struct slice key = SLICE_LITERAL("key");
    const struct value value = value_of_integer(1);
    for (uint32_t level = LEVEL_WATCH_ABSENT - 1; level <= LEVEL_WATCH_ABSENT; level++) {
        keyspace_set_settings(keyspace, level, 0);
        keyspace_set_applied_index(keyspace, level);
        keyspace_set(keyspace, 0, key, &value, KEYSPACE_NEVER);
        CU_ASSERT_TRUE(keyspace_delete(keyspace, 0, key));
        CU_ASSERT_EQUAL(keyspace_may_have_existed(keyspace, 0, key, 0),
                        level == LEVEL_WATCH_ABSENT);
    }
    keyspace_destroy(keyspace);
}

UNIT_TEST(kv_removals, a_removed_key_differs_from_every_state_before_its_removal)
{
    struct keyspace *keyspace = keyspace_create(1);
    const struct slice key = SLICE_LITERAL("key");
    const struct value value = value_of_integer(1);
    keyspace_set_settings(keyspace, LEVEL_WATCH_ABSENT, 0);
    keyspace_record_removals(keyspace);
    keyspace_set_applied_index(keyspace, 10);
    keyspace_set(keyspace, 0, key, &value, KEYSPACE_NEVER);
    CU_ASSERT_TRUE(keyspace_may_differ_from(keyspace, 0, key, 9));
    CU_ASSERT_FALSE(keyspace_may_differ_from(keyspace, 0, key, 10));
    keyspace_set_applied_index(keyspace, 20);
    CU_ASSERT_TRUE(keyspace_delete(keyspace, 0, key));
    CU_ASSERT_TRUE(keyspace_may_differ_from(keyspace, 0, key, 19));
    CU_ASSERT_FALSE(keyspace_may_differ_from(keyspace, 0, key, 20));
    keyspace_destroy(keyspace);
}
