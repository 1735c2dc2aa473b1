/* test_access.c -- what a node knows of the use of keys, and its samples of them. */
#include <stdio.h>

#include "base/prng.h"
#include "kv/keyspace/access.h"
#include "kv/keyspace/keyspace.h"
#include "kv/keyspace/keyspace_internal.h"
#include "kv/value.h"
#include "lib/unit.h"

#define MINUTE_MS INT64_C(60000)

static void set(struct keyspace *keyspace, const char *key, int64_t expiry_ms)
{
    struct value value = value_of_bytes(SLICE_LITERAL("value"));
    keyspace_set(keyspace, 0, slice_of_string(key), &value, expiry_ms);
}

/* The counter after uses of one key, on average over many keys. */
static double average_counter(uint32_t log_factor, uint32_t uses)
{
    enum { KEYS = 50 };
    struct access_rule rule = {.is_counting = true, .log_factor = log_factor};
    uint32_t sum = 0;
    prng_init(&rule.prng, 7);
    for (int i = 0; i < KEYS; i++) {
        uint32_t access = access_of_new(&rule, 0);
        for (uint32_t j = 0; j < uses; j++) {
            access = access_again(&rule, access, 0);
        }
        sum += access_frequency(&rule, access, 0);
    }
    return (double)sum / KEYS;
}

/* From 5 + i it takes i * log_factor + 1 uses on average to the next: about what the table at
 * lfu-log-factor in redis.conf says. */
UNIT_TEST(access, the_counter_grows_as_in_redis)
{
    CU_ASSERT_DOUBLE_EQUAL(average_counter(0, 100), 105, 0.1);
    CU_ASSERT_DOUBLE_EQUAL(average_counter(10, 100), 10, 2);
    CU_ASSERT_DOUBLE_EQUAL(average_counter(10, 1000), 19.5, 1.5);
    CU_ASSERT_DOUBLE_EQUAL(average_counter(1, 1000), 49, 3);
    CU_ASSERT_DOUBLE_EQUAL(average_counter(0, 1000), 255, 0.1);
}

/* Times are a node's estimate of the log's clock: a new leader's may be a second behind it. */
UNIT_TEST(access, a_time_that_lies_ahead_is_now)
{
    const struct access_rule rule = {.begun_ms = 5000};
    CU_ASSERT_EQUAL(access_idle_ms(&rule, access_of_new(&rule, 10000), 13500), 3000);
    CU_ASSERT_EQUAL(access_idle_ms(&rule, access_of_new(&rule, 10000), 9000), 0);
    CU_ASSERT_EQUAL(access_idle_ms(&rule, 0, 9000), 4000); /* not used since the start */
    CU_ASSERT_TRUE(access_idle_ms(&rule, access_of_idle(UINT64_MAX, 10000), 10000) >
                   INT64_C(190) * 24 * 3600 * 1000);
}

UNIT_TEST(access, the_counter_falls_with_time)
{
    struct access_rule rule = {.is_counting = true, .decay_minutes = 2};
    uint32_t access = access_of_frequency(10, MINUTE_MS);
    CU_ASSERT_EQUAL(access_frequency(&rule, access, 2 * MINUTE_MS), 10);
    CU_ASSERT_EQUAL(access_frequency(&rule, access, 3 * MINUTE_MS), 9);
    CU_ASSERT_EQUAL(access_frequency(&rule, access, 21 * MINUTE_MS), 0);
    CU_ASSERT_EQUAL(access_frequency(&rule, access, 99 * MINUTE_MS), 0);
    /* The minutes wrap after 45 days. */
    access = access_of_frequency(10, 65535 * MINUTE_MS);
    CU_ASSERT_EQUAL(access_frequency(&rule, access, 65539 * MINUTE_MS), 8);
    rule.decay_minutes = 0;
    CU_ASSERT_EQUAL(access_frequency(&rule, access, 65600 * MINUTE_MS), 10);
}

UNIT_TEST(access, a_key_keeps_its_counter_when_its_value_changes)
{
    struct keyspace *keyspace = keyspace_create(1);
    struct slice key = SLICE_LITERAL("key");
    struct value number = {
        .type = VALUE_TYPE_STRING, .encoding = VALUE_ENCODING_INT, .integer = 12};
    keyspace_set_access(keyspace, &(struct keyspace_access){.is_counting = true});
    CU_ASSERT_TRUE(keyspace_counts_access(keyspace));
    set(keyspace, "key", KEYSPACE_NEVER);
    const struct item *item = keyspace_lookup_read(keyspace, 0, key, KEYSPACE_UNTOUCHED);
    CU_ASSERT_EQUAL(keyspace_item_frequency(keyspace, item, 0), 5);
    (void)keyspace_lookup_read(keyspace, 0, key, 0);
    item = keyspace_lookup_read(keyspace, 0, key, 0);
    CU_ASSERT_EQUAL(keyspace_item_frequency(keyspace, item, 0), 7);
    (void)keyspace_lookup_write(keyspace, 0, key);
    keyspace_set(keyspace, 0, key, &number, 100000); /* another layout: another item */
    item = keyspace_lookup_read(keyspace, 0, key, KEYSPACE_UNTOUCHED);
    CU_ASSERT_EQUAL(keyspace_item_frequency(keyspace, item, 0), 8);
    keyspace_set_frequency(keyspace, 0, key, 200);
    CU_ASSERT_EQUAL(keyspace_item_frequency(keyspace, item, 0), 200);
    keyspace_destroy(keyspace);
}

/* ---- Samples ---- */

enum { KEYS = 1000 };

static void mark(const struct item *item, void *context)
{
    uint32_t *seen = context;
    uint64_t number = 0;
    struct slice key = keyspace_item_key(item);
    for (size_t i = 0; i < key.size; i++) {
        number = number * 10 + (uint64_t)(key.bytes[i] - '0');
    }
    seen[number]++;
}

/* Every key comes once, whatever the start and in whatever portions; a third are volatile. */
static void check_sample(struct keyspace *keyspace, bool is_volatile, uint64_t start,
                         uint32_t portion)
{
    uint32_t seen[KEYS] = {0};
    struct keyspace_sample sample = {.is_volatile = is_volatile, .start = start};
    while (keyspace_sample_more(keyspace, &sample, portion, mark, seen)) {
        continue;
    }
    for (uint32_t i = 0; i < KEYS; i++) {
        CU_ASSERT_EQUAL(seen[i], !is_volatile || i % 3 == 0 ? 1 : 0);
    }
}

UNIT_TEST(keyspace_sample, has_every_key_once)
{
    struct keyspace *keyspace = keyspace_create(1);
    struct prng prng;
    prng_init(&prng, 3);
    for (int i = 0; i < KEYS; i++) {
        char key[16];
        (void)snprintf(key, sizeof(key), "%d", i);
        set(keyspace, key, i % 3 == 0 ? 1000 + i : KEYSPACE_NEVER);
        if (i == 600) { /* while the table grows, it is two */
            struct keyspace_sample sample = {.start = 5};
            uint32_t seen[KEYS] = {0};
            while (keyspace_sample_more(keyspace, &sample, 7, mark, seen)) {
                continue;
            }
            for (int j = 0; j <= i; j++) {
                CU_ASSERT_EQUAL(seen[j], 1);
            }
        }
    }
    for (uint32_t portion = 1; portion < 2000; portion *= 3) {
        check_sample(keyspace, false, prng_next(&prng), portion);
        check_sample(keyspace, true, prng_next(&prng), portion);
    }
    struct keyspace_sample nothing = {.database = 1};
    CU_ASSERT_FALSE(keyspace_sample_more(keyspace, &nothing, 1, mark, NULL));
    nothing.is_volatile = true;
    CU_ASSERT_FALSE(keyspace_sample_more(keyspace, &nothing, 1, mark, NULL));
    keyspace_destroy(keyspace);
}

/* What a removed key leaves behind for the next snapshot does not count, nor does a flushed
 * database that is still being freed. */
UNIT_TEST(keyspace_sample, only_what_removing_keys_gives_back_is_lasting)
{
    struct keyspace *keyspace = keyspace_create(1);
    uint64_t empty = keyspace_lasting_bytes(keyspace);
    CU_ASSERT_EQUAL(empty, 0);
    for (int i = 0; i < KEYS; i++) {
        char key[16];
        (void)snprintf(key, sizeof(key), "%d", i);
        set(keyspace, key, KEYSPACE_NEVER);
    }
    uint64_t full = keyspace_lasting_bytes(keyspace);
    const struct item *item =
        keyspace_lookup_read(keyspace, 0, SLICE_LITERAL("0"), KEYSPACE_UNTOUCHED);
    uint64_t item_bytes = keyspace_item_memory(item);
    CU_ASSERT_TRUE(full >= KEYS * item_bytes);
    const struct dict *dict = &keyspace->databases[0].dict;
    const uint64_t table_bytes = dict_lasting_memory(dict);
    CU_ASSERT_TRUE(keyspace_delete(keyspace, 0, SLICE_LITERAL("0")));
    CU_ASSERT_EQUAL(keyspace_lasting_bytes(keyspace) - dict_lasting_memory(dict),
                    full - table_bytes - item_bytes);
    keyspace_flush(keyspace, 0);
    CU_ASSERT_EQUAL(keyspace_lasting_bytes(keyspace), 0);
    set(keyspace, "0", KEYSPACE_NEVER);
    CU_ASSERT_TRUE(keyspace_lasting_bytes(keyspace) >= item_bytes);
    CU_ASSERT_TRUE(keyspace_lasting_bytes(keyspace) < 2 * item_bytes + 1024);
    keyspace_destroy(keyspace);
}
