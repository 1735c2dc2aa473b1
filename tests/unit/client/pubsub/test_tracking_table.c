/* test_tracking_table.c -- names with clients, beside a plain array of what should be there. */
#include <stdio.h>

#include "base/prng.h"
#include "client/pubsub/tracking_table.h"
#include "lib/unit.h"

enum { NAMES = 3000 };

static char name_bytes[16];

static struct slice name_of(uint32_t number)
{
    int size = snprintf(name_bytes, sizeof(name_bytes), "key%u", number);
    return slice_of(name_bytes, (size_t)size);
}

static bool has_client(const struct tracked_key *key, uint64_t client)
{
    for (uint32_t i = 0; i < tracked_key_positions(key); i++) {
        if (tracked_key_client(key, i) == client) {
            return true;
        }
    }
    return false;
}

UNIT_TEST(client_tracking_table, finds_what_it_holds_while_it_grows_and_shrinks)
{
    struct tracking_table table = {.names.seed = 1};
    bool is_there[NAMES] = {false};
    uint32_t count = 0;
    struct prng prng;
    prng_init(&prng, 2);
    for (uint32_t step = 0; step < 20 * NAMES; step++) {
        bool grows = step / (5 * NAMES) % 2 == 0;
        uint32_t number = (uint32_t)prng_below(&prng, NAMES);
        struct tracked_key *key = tracking_table_find(&table, name_of(number));
        CU_ASSERT_EQUAL(key != NULL, is_there[number]);
        if (key == NULL && (grows || prng_below(&prng, 8) == 0)) {
            key = tracking_table_add(&table, name_of(number));
            tracking_table_add_client(&table, key, number + 1);
            is_there[number] = true;
            count++;
        } else if (key != NULL && (!grows || prng_below(&prng, 8) == 0)) {
            CU_ASSERT_TRUE(has_client(key, number + 1));
            tracking_table_take(&table, key);
            tracked_key_free(key);
            is_there[number] = false;
            count--;
        }
        CU_ASSERT_EQUAL(table.names.count, count);
        CU_ASSERT_EQUAL(table.clients_count, count);
        CU_ASSERT_TRUE(table.names.buckets_count <= 2 * count + 4);
    }
    for (struct tracked_key *key; (key = tracking_table_take_any(&table)) != NULL; count--) {
        tracked_key_free(key);
    }
    CU_ASSERT_EQUAL(count, 0);
    tracking_table_deinit(&table);
}

UNIT_TEST(client_tracking_table, a_place_has_one_client)
{
    const uint64_t later = UINT64_C(1) << 32;
    struct tracking_table table = {.names.seed = 1};
    struct tracked_key *key = tracking_table_add(&table, name_of(0));
    for (uint64_t generation = 0; generation < 3; generation++) {
        for (uint64_t place = 1; place <= 100; place++) {
            tracking_table_add_client(&table, key, generation * later + place);
            tracking_table_add_client(&table, key, generation * later + place);
            CU_ASSERT_TRUE(has_client(key, generation * later + place));
        }
        CU_ASSERT_EQUAL(key->clients_count, 100);
        CU_ASSERT_EQUAL(table.clients_count, 100);
    }
    CU_ASSERT_FALSE(has_client(key, later + 7));
    tracking_table_take(&table, key);
    tracked_key_drop_client(key, 2 * later + 7);
    tracked_key_drop_client(key, later + 8); /* a former one's */
    CU_ASSERT_FALSE(has_client(key, 2 * later + 7));
    CU_ASSERT_TRUE(has_client(key, 2 * later + 8));
    tracked_key_free(key);
    CU_ASSERT_EQUAL(table.clients_count, 0);
    tracking_table_deinit(&table);
}

UNIT_TEST(client_tracking_table, what_is_discarded_is_freed_bit_by_bit)
{
    struct tracking_table table = {.names.seed = 1};
    struct tracking_table *garbage = NULL;
    tracking_table_discard(&table, &garbage);
    CU_ASSERT_PTR_NULL(garbage);
    for (int round = 0; round < 2; round++) {
        for (uint32_t i = 0; i < NAMES; i++) {
            (void)tracking_table_add(&table, name_of(i));
        }
        tracking_table_discard(&table, &garbage);
        CU_ASSERT_EQUAL(table.names.count, 0);
        CU_ASSERT_PTR_NULL(tracking_table_find(&table, name_of(0)));
    }
    uint32_t steps = 1;
    while (tracking_table_free_some(&garbage, NAMES / 10)) {
        steps++;
    }
    CU_ASSERT_TRUE(steps >= 20);
    CU_ASSERT_PTR_NULL(garbage);
    tracking_table_deinit(&table);
}
