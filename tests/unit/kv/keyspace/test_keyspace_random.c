/* test_keyspace_random.c -- RANDOMKEY picks the same on every node, and no key is left out. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/hash.h"
#include "base/level.h"
#include "base/mem.h"
#include "kv/keyspace/keyspace_internal.h"
#include "lib/unit.h"
#include "unit/kv/keyspace/snapshot_store.h"

enum { KEYS = 1000, PICKS_PER_KEY = 100, HASH_SEED = 1 };

static void set(struct keyspace *keyspace, uint32_t number, int64_t expiry_ms)
{
    char key[16];
    (void)snprintf(key, sizeof(key), "key:%05u", number);
    struct value value = value_of_integer(number);
    keyspace_set_applied_index(keyspace, keyspace->window.applied_index + 1);
    keyspace_set(keyspace, 0, slice_of_string(key), &value, expiry_ms);
}

static void delete_key(struct keyspace *keyspace, uint32_t number)
{
    char key[16];
    (void)snprintf(key, sizeof(key), "key:%05u", number);
    CU_ASSERT(keyspace_delete(keyspace, 0, slice_of_string(key)));
}

static struct keyspace *create(uint32_t keys)
{
    struct keyspace *keyspace = keyspace_create(HASH_SEED);
    for (uint32_t i = 0; i < keys; i++) {
        set(keyspace, i, KEYSPACE_NEVER);
    }
    return keyspace;
}

static void finish_housekeeping(struct keyspace *keyspace)
{
    while (keyspace_do_housekeeping(keyspace)) {
    }
}

/* How many of 1,000 seeds have two keyspaces pick different keys, or leave different numbers to
 * what draws behind it. */
static uint32_t count_differences(struct keyspace *a, struct keyspace *b)
{
    uint32_t differences = 0;
    for (uint64_t seed = 0; seed < 1000; seed++) {
        struct prng left;
        struct prng right;
        prng_init(&left, seed);
        prng_init(&right, seed);
        const struct item *item = keyspace_random_item(a, 0, &left);
        const struct item *other = keyspace_random_item(b, 0, &right);
        CU_ASSERT_PTR_NOT_NULL_FATAL(item);
        CU_ASSERT_PTR_NOT_NULL_FATAL(other);
        differences += !slice_equals(keyspace_item_key(item), keyspace_item_key(other)) ||
                       prng_next(&left) != prng_next(&right);
    }
    return differences;
}

static void note_key(const struct item *item, void *context)
{
    buf_append_slice(context, keyspace_item_key(item));
    buf_append_byte(context, ' ');
}

/* What a script sees that scans, and the cursors that it gets. */
static void scan_alike(struct keyspace *keyspace, struct buf *out)
{
    uint64_t cursor = 0;
    do {
        cursor = keyspace_scan_alike(keyspace, 0, cursor, note_key, out);
        buf_append(out, &cursor, sizeof(cursor));
    } while (cursor != 0);
}

/* As on a node that had many keys once, or was restarted. */
UNIT_TEST(keyspace_random, scripts_see_keys_in_one_order_whatever_the_table)
{
    struct buf seen[2] = {{0}, {0}};
    struct keyspace *small = create(KEYS);
    struct keyspace *large = create(20 * KEYS);
    for (uint32_t i = 20 * KEYS; i-- > KEYS;) {
        delete_key(large, i);
    }
    scan_alike(small, &seen[0]);
    scan_alike(large, &seen[1]);
    CU_ASSERT(buf_size(&seen[0]) > KEYS * strlen("key:00000 "));
    CU_ASSERT(slice_equals(buf_slice(&seen[0]), buf_slice(&seen[1])));
    buf_deinit(&seen[0]);
    buf_deinit(&seen[1]);
    keyspace_destroy(small);
    keyspace_destroy(large);
}

UNIT_TEST(keyspace_random, the_order_in_which_keys_came_does_not_matter)
{
    struct keyspace *forward = create(KEYS);
    struct keyspace *backward = keyspace_create(HASH_SEED);
    for (uint32_t i = KEYS; i-- > 0;) {
        set(backward, i, KEYSPACE_NEVER);
    }
    CU_ASSERT_EQUAL(count_differences(forward, backward), 0);
    delete_key(backward, 17);
    CU_ASSERT_NOT_EQUAL(count_differences(forward, backward), 0);
    keyspace_destroy(forward);
    keyspace_destroy(backward);
}

UNIT_TEST(keyspace_random, a_table_that_was_larger_picks_the_same)
{
    struct keyspace *small = create(KEYS);
    struct keyspace *shrunk = create(7 * KEYS);
    finish_housekeeping(shrunk);
    for (uint32_t i = KEYS; i < 7 * KEYS; i++) {
        delete_key(shrunk, i);
    }
    finish_housekeeping(small);
    finish_housekeeping(shrunk);
    CU_ASSERT(dict_memory(&shrunk->databases[0].dict) > dict_memory(&small->databases[0].dict));
    CU_ASSERT_EQUAL(count_differences(small, shrunk), 0);
    keyspace_destroy(small);
    keyspace_destroy(shrunk);
}

UNIT_TEST(keyspace_random, a_table_that_is_resized_picks_the_same)
{
    struct keyspace *resting = create(1300); /* it doubles beyond 1,280 */
    struct keyspace *growing = create(1300);
    struct keyspace *shrinking = create(12000);
    finish_housekeeping(resting);
    finish_housekeeping(shrinking);
    for (uint32_t i = 12000; i-- > 1300;) {
        delete_key(shrinking, i);
    }
    CU_ASSERT_FALSE(dict_is_resizing(&resting->databases[0].dict));
    CU_ASSERT(dict_is_resizing(&growing->databases[0].dict));
    CU_ASSERT(dict_is_resizing(&shrinking->databases[0].dict));
    CU_ASSERT_EQUAL(count_differences(resting, growing), 0);
    CU_ASSERT_EQUAL(count_differences(resting, shrinking), 0);
    keyspace_destroy(resting);
    keyspace_destroy(growing);
    keyspace_destroy(shrinking);
}

UNIT_TEST(keyspace_random, what_comes_from_a_snapshot_picks_the_same)
{
    struct keyspace *keyspace = create(5 * KEYS);
    for (uint32_t i = KEYS; i < 5 * KEYS; i++) {
        delete_key(keyspace, i);
    }
    struct snapshot_store store = {.commits = 0};
    struct keyspace_meta meta;
    keyspace_snapshot_begin(keyspace, &meta);
    while (!keyspace_snapshot_step(keyspace, &store.pending, 100000, 1000)) {
    }
    snapshot_store_commit(&store, &meta);
    keyspace_snapshot_end(keyspace, true);
    uint64_t refused = 0;
    struct keyspace *restored = snapshot_store_load(&store, HASH_SEED, &refused);
    CU_ASSERT_EQUAL(refused, 0);
    CU_ASSERT_EQUAL(count_differences(keyspace, restored), 0);
    keyspace_destroy(keyspace);
    keyspace_destroy(restored);
    snapshot_store_deinit(&store);
}

UNIT_TEST(keyspace_random, an_expired_key_is_never_picked)
{
    struct keyspace *keyspace = keyspace_create(HASH_SEED);
    struct prng prng;
    prng_init(&prng, 1);
    keyspace_set_settings(keyspace, LEVEL_LIVING_PICKS, 0);
    for (uint32_t i = 0; i < 100 * KEYS; i++) {
        set(keyspace, i, i == 7 ? 20 : 10);
    }
    keyspace_set_clock(keyspace, 10);
    for (uint32_t i = 0; i < 10; i++) {
        const struct item *item = keyspace_random_item(keyspace, 0, &prng);
        CU_ASSERT(item != NULL && keyspace_row_value(item).integer == 7);
    }
    keyspace_set_clock(keyspace, 20);
    CU_ASSERT_PTR_NULL(keyspace_random_item(keyspace, 0, &prng));
    keyspace_destroy(keyspace);
}

/* Entries of earlier levels may pick a due key, but all nodes must pick the same one. */
UNIT_TEST_LARGE(keyspace_random, among_thousands_of_due_keys_the_same_is_found)
{
    struct keyspace *keyspaces[2];
    for (uint32_t i = 0; i < 2; i++) {
        keyspaces[i] = keyspace_create(HASH_SEED);
        keyspace_set_settings(keyspaces[i], LEVEL_LIVING_PICKS - 1, 0);
        for (uint32_t j = 0; j < 20 * KEYS; j++) {
            uint32_t number = i == 0 ? j : 20 * KEYS - 1 - j;
            set(keyspaces[i], number, number % KEYS == 0 ? 20 : 10);
        }
        keyspace_set_clock(keyspaces[i], 10);
    }
    CU_ASSERT_EQUAL(count_differences(keyspaces[0], keyspaces[1]), 0);
    keyspace_set_clock(keyspaces[0], 20);
    keyspace_set_clock(keyspaces[1], 20);
    CU_ASSERT_EQUAL(count_differences(keyspaces[0], keyspaces[1]), 0);
    keyspace_destroy(keyspaces[0]);
    keyspace_destroy(keyspaces[1]);
}

/* Two keys with one hash: XXH3 multiplies the second eight bytes of such a key by what its first
 * eight differ from a constant, here by 0. */
UNIT_TEST(keyspace_random, keys_with_the_same_hash_go_by_their_bytes)
{
    static const char a[] = "\xb8\xfe\x6c\x39\x23\xa4\x4b\xbe........0123456789abcdef";
    static const char b[] = "\xb8\xfe\x6c\x39\x23\xa4\x4b\xbe--------0123456789abcdef";
    CU_ASSERT_EQUAL_FATAL(hash_bytes(0, slice_of_string(a)), hash_bytes(0, slice_of_string(b)));
    struct keyspace *keyspaces[2];
    for (int i = 0; i < 2; i++) {
        struct value value = value_of_integer(1);
        keyspaces[i] = keyspace_create(0);
        keyspace_set(keyspaces[i], 0, slice_of_string(i == 0 ? a : b), &value, KEYSPACE_NEVER);
        keyspace_set(keyspaces[i], 0, slice_of_string(i == 0 ? b : a), &value, KEYSPACE_NEVER);
    }
    CU_ASSERT_EQUAL(count_differences(keyspaces[0], keyspaces[1]), 0);
    keyspace_destroy(keyspaces[0]);
    keyspace_destroy(keyspaces[1]);
}

/* Picks so often that each key comes up PICKS_PER_KEY times on average. Returns the least and the
 * most that a key below numbers_end, if it is there, came up. */
static void count_picks(struct keyspace *keyspace, uint32_t numbers_end, uint32_t *least,
                        uint32_t *most)
{
    uint32_t *counts = mem_alloc_zeroed(numbers_end, sizeof(*counts));
    struct prng prng;
    prng_init(&prng, 1);
    uint64_t picks = keyspace_keys_count(keyspace, 0) * PICKS_PER_KEY;
    for (uint64_t i = 0; i < picks; i++) {
        const struct item *item = keyspace_random_item(keyspace, 0, &prng);
        CU_ASSERT_PTR_NOT_NULL_FATAL(item);
        counts[keyspace_row_value(item).integer]++;
    }
    *least = UINT32_MAX;
    *most = 0;
    for (uint32_t i = 0; i < numbers_end; i++) {
        char key[16];
        (void)snprintf(key, sizeof(key), "key:%05u", i);
        if (keyspace_lookup_read(keyspace, 0, slice_of_string(key), KEYSPACE_UNTOUCHED) != NULL) {
            *least = counts[i] < *least ? counts[i] : *least;
            *most = counts[i] > *most ? counts[i] : *most;
        }
    }
    mem_free(counts);
}

UNIT_TEST(keyspace_random, all_keys_come_up_about_as_often)
{
    static const uint32_t keys[] = {1, 2, 3, 10, KEYS, 5000};
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        struct keyspace *keyspace = create(keys[i]);
        uint32_t least;
        uint32_t most;
        count_picks(keyspace, keys[i], &least, &most);
        CU_ASSERT(least > PICKS_PER_KEY / 5);
        CU_ASSERT(most < PICKS_PER_KEY * 2);
        keyspace_destroy(keyspace);
    }
}

struct found {
    uint32_t numbers[64];
    uint32_t count;
};

static void note_found(const struct item *item, void *context)
{
    struct found *found = context;
    if (found->count < 64) {
        found->numbers[found->count++] = (uint32_t)keyspace_row_value(item).integer;
    }
}

/* A client deletes what SCAN gives it and stops on its way: what is left lies behind a gap in the
 * order of the scan, and no key may have the chances of all those that are gone. */
UNIT_TEST_LARGE(keyspace_random, keys_behind_a_gap_come_up_as_often_as_others)
{
    static const uint32_t left[] = {KEYS * 10, KEYS, 300, 3};
    struct keyspace *keyspace = create(20 * KEYS);
    uint64_t cursor = 0;
    for (size_t i = 0; i < sizeof(left) / sizeof(left[0]); i++) {
        while (keyspace_keys_count(keyspace, 0) > left[i]) {
            struct found found = {.count = 0};
            cursor = keyspace_scan(keyspace, 0, cursor, note_found, &found);
            for (uint32_t j = 0; j < found.count; j++) {
                delete_key(keyspace, found.numbers[j]);
            }
        }
        uint32_t least;
        uint32_t most;
        count_picks(keyspace, 20 * KEYS, &least, &most);
        CU_ASSERT(least > PICKS_PER_KEY / 10);
        CU_ASSERT(most < PICKS_PER_KEY * 5);
    }
    keyspace_destroy(keyspace);
}
