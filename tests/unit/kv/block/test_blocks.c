/* test_blocks.c -- the work on a large value in blocks is bounded, and damaged rows are refused. */
#include "kv/block/block_array.h"
#include "kv/keyspace/keyspace_change.h"
#include "kv/keyspace/keyspace_journal.h"
#include "kv/keyspace/value_digest.h"
#include "lib/unit.h"
#include "unit/kv/keyspace/snapshot_store.h"

enum { BLOCKS = 1100, STEP_BYTES = 64 * 1024 };

#define KEY SLICE_LITERAL("filter")

static struct container *create_array(void)
{
    struct container *container = container_create(VALUE_TYPE_BLOOM, 1);
    block_array_resize(container, (uint64_t)BLOCKS * BLOCK_ARRAY_BLOCK_BYTES);
    return container;
}

static struct keyspace *create_keyspace(void)
{
    struct keyspace *keyspace = keyspace_create(1);
    keyspace_set_applied_index(keyspace, 1);
    keyspace_set_container(keyspace, 0, KEY, create_array(), KEYSPACE_NEVER);
    return keyspace;
}

/* Returns the key's container. */
static const struct container *put(struct keyspace *keyspace, uint32_t number, struct slice bytes)
{
    struct keyspace_change change;
    struct container *container =
        keyspace_change_begin(&change, keyspace, 0, KEY, VALUE_TYPE_BLOOM);
    blocks_put(container, number, bytes);
    (void)keyspace_change_end(&change);
    return container;
}

/* Stores a snapshot, checks it, and returns the number of its rows. */
static uint64_t save(struct keyspace *keyspace, struct snapshot_store *store)
{
    struct keyspace_meta meta;
    keyspace_snapshot_begin(keyspace, &meta);
    for (bool is_done = false; !is_done;) {
        const size_t before = buf_size(&store->pending);
        is_done = keyspace_snapshot_step(keyspace, &store->pending, STEP_BYTES, 10000);
        CU_ASSERT(buf_size(&store->pending) - before < STEP_BYTES + 2 * BLOCK_ARRAY_BLOCK_BYTES);
    }
    snapshot_store_commit(store, &meta);
    keyspace_snapshot_end(keyspace, true);
    uint64_t refused = 0;
    struct keyspace *loaded = snapshot_store_load(store, 2, &refused);
    CU_ASSERT_EQUAL(refused, 0);
    CU_ASSERT_EQUAL(keyspace_content_hash(loaded), keyspace_content_hash(keyspace));
    keyspace_destroy(loaded);
    return store->pending_rows;
}

UNIT_TEST(blocks, a_snapshot_writes_only_the_key_and_changed_blocks)
{
    struct keyspace *keyspace = create_keyspace();
    struct snapshot_store store = {0};
    CU_ASSERT_EQUAL(save(keyspace, &store), 1 + BLOCKS);
    keyspace_set_applied_index(keyspace, 2);
    (void)put(keyspace, 500, SLICE_LITERAL("changed"));
    CU_ASSERT_EQUAL(save(keyspace, &store), 2);
    keyspace_set_applied_index(keyspace, 3);
    (void)put(keyspace, 7, slice_of(NULL, 0)); /* the last block takes its position */
    CU_ASSERT_EQUAL(save(keyspace, &store), 3);
    CU_ASSERT_EQUAL(store.pending_removed, 1);
    CU_ASSERT_EQUAL(snapshot_store_count(&store), BLOCKS);
    keyspace_destroy(keyspace);
    snapshot_store_deinit(&store);
}

UNIT_TEST(blocks, undoing_a_small_change_copies_and_rewrites_no_other_block)
{
    struct keyspace *keyspace = create_keyspace();
    struct snapshot_store store = {0};
    struct journal_mark mark;
    const uint64_t content_hash = keyspace_content_hash(keyspace);
    (void)save(keyspace, &store);
    keyspace_set_applied_index(keyspace, 2);
    keyspace_journal_begin(keyspace, &mark);
    const struct container *changed = put(keyspace, 500, SLICE_LITERAL("changed"));
    keyspace_journal_undo(keyspace, &mark);
    CU_ASSERT_PTR_EQUAL(keyspace_item_container(keyspace, keyspace_lookup_write(keyspace, 0, KEY)),
                        changed);
    CU_ASSERT_EQUAL(keyspace_content_hash(keyspace), content_hash);
    CU_ASSERT_EQUAL(save(keyspace, &store), 2);
    keyspace_destroy(keyspace);
    snapshot_store_deinit(&store);
}

UNIT_TEST(blocks, a_step_of_compaction_or_freeing_handles_a_kilobyte_for_each_unit)
{
    enum { BUDGET = 100, STEPS_MIN = BLOCKS * (BLOCK_ARRAY_BLOCK_BYTES / 1024) / BUDGET };
    struct container *container = create_array();
    const uint8_t *last = blocks_get(container, BLOCKS - 1).bytes;
    uint32_t steps = 0;
    uint64_t cursor = 0;
    cell_force_moves(true);
    do {
        cursor = container_compact(container, cursor, &(uint32_t){BUDGET});
        steps++;
    } while (cursor != 0);
    cell_force_moves(false);
    CU_ASSERT(steps >= STEPS_MIN);
    CU_ASSERT_PTR_NOT_EQUAL(blocks_get(container, BLOCKS - 1).bytes, last);
    for (steps = 1; !container_free_some(container, BUDGET); steps++) {
    }
    CU_ASSERT(steps >= STEPS_MIN);
}

static uint64_t digest_of(const struct container *container)
{
    return value_digest(&(struct value){.type = container->type, .container = container});
}

UNIT_TEST(blocks, copies_and_digests_do_not_depend_on_the_order_of_creation)
{
    struct container *containers[2];
    struct container *copies[2];
    for (uint32_t i = 0; i < 2; i++) {
        containers[i] = container_create(VALUE_TYPE_CMS, 1);
        blocks_put(containers[i], i == 0 ? 3 : 90, SLICE_LITERAL("same"));
        blocks_put(containers[i], i == 0 ? 90 : 3, SLICE_LITERAL("same"));
        copies[i] = container_copy(containers[i], 1);
    }
    CU_ASSERT_EQUAL(container_as_full(copies[0])->digest, container_as_full(copies[1])->digest);
    CU_ASSERT_EQUAL(digest_of(containers[0]), digest_of(containers[1]));
    blocks_put(containers[1], 90, SLICE_LITERAL("sane"));
    CU_ASSERT_NOT_EQUAL(digest_of(containers[0]), digest_of(containers[1]));
    for (uint32_t i = 0; i < 2; i++) {
        container_free(containers[i]);
        container_free(copies[i]);
    }
}

/* A row is the encoding, the count, and the number, size and bytes of each block. */
UNIT_TEST(blocks, the_highest_number_takes_little_memory_and_bad_rows_are_refused)
{
    const struct slice bad[] = {
        SLICE_LITERAL("\x02\x01\x80\x80\x80\x08\x01x"), /* a number that is too high */
        SLICE_LITERAL("\x02\x02\x05\x01x\x05\x01y"),    /* a number twice */
        SLICE_LITERAL("\x02\x02\x05\x01x\x06\x00"),     /* an empty block */
        SLICE_LITERAL("\x02\x01\x05\x02x"),             /* a missing byte */
    };
    struct container *container = NULL;
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        CU_ASSERT_EQUAL(container_decode(VALUE_TYPE_JSON, 1, bad[i], &container), RESULT_CORRUPT);
    }
    const struct slice highest = SLICE_LITERAL("\x02\x01\xff\xff\xff\x07\x01x");
    CU_ASSERT_EQUAL_FATAL(container_decode(VALUE_TYPE_JSON, 1, highest, &container), RESULT_OK);
    CU_ASSERT_EQUAL(blocks_end(container), BLOCK_NUMBERS);
    CU_ASSERT(container_memory(container) < 4096);
    container_free(container);
}
