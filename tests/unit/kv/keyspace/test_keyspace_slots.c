/* test_keyspace_slots.c -- counting and hiding keys by hash slot. */
#include <stdio.h>

#include "base/prng.h"
#include "kv/keyspace/keyspace_slots.h"
#include "kv/value.h"
#include "lib/unit.h"

static struct slice name_of(uint64_t number)
{
    static char text[32];
    return slice_of(text, (size_t)snprintf(text, sizeof(text), "k%u", (unsigned)number));
}

static void put(struct keyspace *keyspace, struct slice key, int64_t expiry_ms)
{
    struct value value = value_of_integer(1);
    keyspace_set(keyspace, 0, key, &value, expiry_ms);
}

static struct slot_set slots_of(uint32_t first, uint32_t last)
{
    struct slot_set set = {0};
    slot_set_add_range(&set, (struct slot_range){first, last});
    return set;
}

static void count_key(const struct item *item, void *context)
{
    struct slot_keys *keys = context;
    keys->all++;
    keys->lasting += keyspace_item_expiry(item) == KEYSPACE_NEVER;
}

UNIT_TEST(keyspace_slots, counts_follow_changes_during_the_first_walk)
{
    struct keyspace *keyspace = keyspace_create(1);
    struct slot_set slots = slots_of(100, 9000);
    struct prng prng;
    prng_init(&prng, 1);
    for (uint32_t i = 0; i < 30000; i++) {
        put(keyspace, name_of(i), i % 3 == 0 ? 1000 : KEYSPACE_NEVER);
    }
    keyspace_count_slots(keyspace);
    CU_ASSERT_FALSE(keyspace_has_slot_counts(keyspace));
    for (uint32_t i = 0; !keyspace_has_slot_counts(keyspace); i++) {
        (void)keyspace_do_housekeeping(keyspace);
        for (uint32_t j = 0; j < 12000 && i < 8; j++) { /* the table shrinks */
            struct slice key = name_of(prng_below(&prng, 30000));
            if (j % 20 == 0) {
                put(keyspace, key, j % 40 == 0 ? 1000 : KEYSPACE_NEVER);
            } else {
                (void)keyspace_delete(keyspace, 0, key);
            }
        }
    }
    keyspace_swap_databases(keyspace, 0, 3);
    struct slot_keys expected = {0};
    struct slots_scan scan = {&slots, UINT32_MAX, count_key, &expected};
    CU_ASSERT_EQUAL(keyspace_scan_slots(keyspace, 3, 0, &scan), 0);
    struct slot_keys keys = keyspace_slot_keys(keyspace, &slots);
    CU_ASSERT(keys.all == expected.all && keys.lasting == expected.lasting);
    CU_ASSERT(keys.lasting > 0 && keys.lasting < keys.all);
    keyspace_flush(keyspace, 3);
    CU_ASSERT_EQUAL(keyspace_slot_keys(keyspace, &slots).all, 0);
    keyspace_destroy(keyspace);
}

static void count_event(void *context, enum keyspace_event event, uint32_t database,
                        struct slice key)
{
    (void)event;
    (void)database;
    (void)key;
    *(uint32_t *)context += 1;
}

UNIT_TEST(keyspace_slots, hidden_keys_show_nowhere)
{
    struct keyspace *keyspace = keyspace_create(1);
    struct slice shown = SLICE_LITERAL("foo"); /* slot 12182 */
    struct slot_set hidden = slots_of(0, 12000);
    put(keyspace, shown, 5000);
    uint64_t content = keyspace_content_hash(keyspace);
    uint32_t events = 0;
    keyspace_hide_slots(keyspace, &hidden);
    keyspace_set_listener(keyspace, count_event, &events);
    for (uint32_t i = 0; i < 3000; i++) {
        if (slot_set_has(&hidden, hash_slot(name_of(i)))) {
            put(keyspace, name_of(i), i % 2 == 0 ? 1000 : KEYSPACE_NEVER);
        }
    }
    CU_ASSERT(keyspace_keys_count(keyspace, 0) == 1 && keyspace_expiring_count(keyspace, 0) == 1);
    CU_ASSERT_EQUAL(keyspace_keys_in_slot(keyspace, 0, 12182), 1);
    CU_ASSERT_EQUAL(keyspace_content_hash(keyspace), content);
    struct slot_keys seen = {0};
    keyspace_for_each(keyspace, 0, count_key, &seen);
    (void)keyspace_sample_more(keyspace, &(struct keyspace_sample){0}, 9999, count_key, &seen);
    uint64_t cursor = 0;
    do {
        cursor = keyspace_scan_alike(keyspace, 0, cursor, count_key, &seen);
    } while (cursor != 0);
    CU_ASSERT_EQUAL(seen.all, 3);
    struct prng prng;
    prng_init(&prng, 1);
    CU_ASSERT(slice_equals(keyspace_item_key(keyspace_random_item(keyspace, 0, &prng)), shown));
    keyspace_set_clock(keyspace, 1000);
    CU_ASSERT(keyspace_remove_due(keyspace, 9999) > 1000);
    struct keyspace_stats stats;
    keyspace_get_stats(keyspace, &stats);
    CU_ASSERT(stats.expired_keys == 0 && events == 0);
    uint64_t left = keyspace_slot_keys(keyspace, &hidden).all;
    CU_ASSERT(keyspace_delete(keyspace, 0, shown) && events == 1);
    CU_ASSERT_PTR_NULL(keyspace_random_item(keyspace, 0, &prng));
    keyspace_hide_slots(keyspace, &(struct slot_set){0});
    CU_ASSERT(left > 1000 && keyspace_keys_count(keyspace, 0) == left);
    keyspace_hide_slots(keyspace, &hidden);
    keyspace_flush(keyspace, 0);
    CU_ASSERT(keyspace_keys_count(keyspace, 0) == 0 &&
              keyspace_slot_keys(keyspace, &hidden).all == 0);
    keyspace_destroy(keyspace);
}

UNIT_TEST(keyspace_slots, serves_the_given_slots)
{
    struct keyspace *keyspace = keyspace_create(1);
    struct slot_set slots = slots_of(12182, 12182);
    keyspace_serve_slots(keyspace, &slots);
    CU_ASSERT(keyspace_serves(keyspace, SLICE_LITERAL("foo")) && !keyspace_serves_all(keyspace));
    CU_ASSERT_FALSE(keyspace_serves(keyspace, SLICE_LITERAL("bar")));
    keyspace_serve_slots(keyspace, NULL);
    CU_ASSERT(keyspace_serves(keyspace, SLICE_LITERAL("bar")) && keyspace_serves_all(keyspace));
    keyspace_destroy(keyspace);
}
