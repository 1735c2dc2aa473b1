/* test_keyspace_long_row.c -- a snapshot copies a long string over many steps. */
#include "kv/value.h"
#include "lib/unit.h"
#include "unit/kv/keyspace/snapshot_store.h"

enum { LONG_BYTES = 9 * 1024 * 1024 };

enum change {
    CHANGE_NOTHING,
    CHANGE_END,
    CHANGE_APPEND,
    CHANGE_DELETE,
    CHANGE_RENAME,
    CHANGE_SWAP,
    CHANGE_FLUSH,
    CHANGES_COUNT,
};

static void change(struct keyspace *keyspace, enum change kind)
{
    const struct slice key = SLICE_LITERAL("long");
    if (kind == CHANGE_END) {
        (void)keyspace_set_range(keyspace, 0, key, LONG_BYTES - 3, SLICE_LITERAL("new"));
    } else if (kind == CHANGE_APPEND) {
        (void)keyspace_append(keyspace, 0, key, SLICE_LITERAL("more"));
    } else if (kind == CHANGE_DELETE) {
        CU_ASSERT(keyspace_delete(keyspace, 0, key));
    } else if (kind == CHANGE_RENAME) {
        keyspace_move(keyspace, 0, key, 1, SLICE_LITERAL("other"));
    } else if (kind == CHANGE_SWAP) {
        keyspace_swap_databases(keyspace, 0, 1);
    } else if (kind == CHANGE_FLUSH) {
        keyspace_flush(keyspace, 0);
    }
}

static void check_and_destroy(struct keyspace *keyspace, struct snapshot_store *store,
                              const struct keyspace_meta *meta, uint64_t content_hash)
{
    snapshot_store_commit(store, meta);
    keyspace_snapshot_end(keyspace, true);
    uint64_t refused = 0;
    struct keyspace *loaded = snapshot_store_load(store, 99, &refused);
    CU_ASSERT_EQUAL(refused + store->repeated + store->corrupt, 0);
    CU_ASSERT_EQUAL(keyspace_content_hash(loaded), content_hash);
    keyspace_destroy(loaded);
    keyspace_destroy(keyspace);
    snapshot_store_deinit(store);
}

/* Returns the number of steps after the change. */
static uint32_t save_around(enum change kind)
{
    struct keyspace *keyspace = keyspace_create(1);
    struct snapshot_store store = {0};
    struct keyspace_meta meta;
    keyspace_set_applied_index(keyspace, 1);
    (void)keyspace_set_range(keyspace, 0, SLICE_LITERAL("long"), LONG_BYTES - 3,
                             SLICE_LITERAL("old"));
    const uint64_t content_hash = keyspace_content_hash(keyspace);
    keyspace_snapshot_begin(keyspace, &meta);
    for (uint32_t i = 0; i < 3; i++) {
        CU_ASSERT_FALSE(keyspace_snapshot_step(keyspace, &store.pending, 100, 1000));
    }
    CU_ASSERT_EQUAL(buf_size(&store.pending), 0);
    keyspace_set_applied_index(keyspace, 2);
    change(keyspace, kind);
    uint32_t steps = 1;
    while (!keyspace_snapshot_step(keyspace, &store.pending, 100, 1000)) {
        steps++;
    }
    check_and_destroy(keyspace, &store, &meta, content_hash);
    return steps;
}

UNIT_TEST(long_row, takes_a_step_for_each_megabyte)
{
    CU_ASSERT(save_around(CHANGE_NOTHING) >= 7);
}

UNIT_TEST(long_row, holds_the_old_string_if_the_key_changes_meanwhile)
{
    for (enum change kind = CHANGE_END; kind < CHANGES_COUNT; kind++) {
        (void)save_around(kind);
    }
}

UNIT_TEST(long_row, a_step_copies_one_of_the_large_values_in_a_bucket)
{
    enum { KEYS = 60, LARGE_BYTES = 300 * 1024, FLUSH_STEP = 25 };
    for (uint64_t seed = 1; seed <= 4; seed++) {
        struct keyspace *keyspace = keyspace_create(seed);
        struct snapshot_store store = {0};
        struct keyspace_meta meta;
        keyspace_set_applied_index(keyspace, 1);
        for (uint32_t i = 0; i < KEYS; i++) {
            (void)keyspace_set_range(keyspace, 0, slice_of(&i, sizeof(i)),
                                     i % 3 == 0 ? 0 : LARGE_BYTES, SLICE_LITERAL("old"));
        }
        const uint64_t content_hash = keyspace_content_hash(keyspace);
        keyspace_snapshot_begin(keyspace, &meta);
        keyspace_set_applied_index(keyspace, 2);
        bool is_done = false;
        for (uint32_t i = 0; !is_done; i++) {
            const size_t before = buf_size(&store.pending);
            is_done = keyspace_snapshot_step(keyspace, &store.pending, 1000, 1000);
            CU_ASSERT(buf_size(&store.pending) - before < 2 * LARGE_BYTES);
            (void)keyspace_set_range(keyspace, 0, slice_of(&i, sizeof(i)), 0, SLICE_LITERAL("new"));
            change(keyspace, i == FLUSH_STEP ? CHANGE_FLUSH : CHANGE_NOTHING);
        }
        check_and_destroy(keyspace, &store, &meta, content_hash);
    }
}
