/* test_keyspace_seed.c -- a new hash seed in the middle of a snapshot. */
#include <stdio.h>

#include "kv/keyspace/keyspace_seed.h"
#include "kv/value.h"
#include "lib/unit.h"
#include "unit/kv/keyspace/snapshot_store.h"

static struct keyspace *keyspace;
static struct snapshot_store store;
static struct keyspace_meta meta;

/* Sets the keys with these numbers, or deletes them if text is NULL. */
static void change(uint32_t first, uint32_t count, const char *text)
{
    for (uint32_t i = first; i < first + count; i++) {
        char key[16];
        (void)snprintf(key, sizeof(key), "key:%u", i);
        keyspace_set_applied_index(keyspace, keyspace_applied_index(keyspace) + 1);
        if (text == NULL) {
            CU_ASSERT(keyspace_delete(keyspace, 0, slice_of_string(key)));
        } else {
            struct value value = value_of_text(slice_of_string(text));
            keyspace_set(keyspace, 0, slice_of_string(key), &value, KEYSPACE_NEVER);
        }
    }
}

static void end_snapshot(bool is_saved, uint64_t content_hash)
{
    while (!keyspace_snapshot_step(keyspace, &store.pending, 100, 10)) {
    }
    keyspace_snapshot_end(keyspace, is_saved);
    if (!is_saved) {
        snapshot_store_give_up(&store);
        return;
    }
    uint64_t refused = 0;
    snapshot_store_commit(&store, &meta);
    struct keyspace *loaded = snapshot_store_load(&store, 99, &refused);
    CU_ASSERT(refused == 0 && store.repeated == 0 && store.corrupt == 0);
    CU_ASSERT_EQUAL(keyspace_content_hash(loaded), content_hash);
    keyspace_destroy(loaded);
}

static void save(void)
{
    keyspace_snapshot_begin(keyspace, &meta);
    end_snapshot(true, keyspace_content_hash(keyspace));
}

UNIT_TEST(keyspace_seed, does_not_affect_snapshots)
{
    for (int is_saved = 0; is_saved < 2; is_saved++) {
        keyspace = keyspace_create(1);
        store = (struct snapshot_store){.commits = 0};
        change(0, 5000, "first");
        save();
        change(0, 500, "second");
        change(1, 1, NULL);
        uint64_t at_begin = keyspace_content_hash(keyspace);
        keyspace_snapshot_begin(keyspace, &meta);
        CU_ASSERT_FALSE(keyspace_snapshot_step(keyspace, &store.pending, 9000, 99));
        change(2, 2, NULL);
        change(4000, 1, "before");
        keyspace_set_hash_seed(keyspace, 2);
        change(1, 2, "back");
        change(400, 1, "after");
        CU_ASSERT_EQUAL(keyspace_keys_count(keyspace, 0), 4999);
        end_snapshot(is_saved, at_begin);
        keyspace_set_hash_seed(keyspace, 3);
        save();
        keyspace_destroy(keyspace);
        snapshot_store_deinit(&store);
    }
}
