/* test_undo_cost.c -- what the undo journal holds, and how it meets snapshots in rare moments. */
#include "kv/keyspace/keyspace_cost.h"
#include "kv/keyspace/keyspace_journal_internal.h"
#include "lib/unit.h"
#include "unit/command/command_lab.h"
#include "unit/kv/keyspace/snapshot_store.h"

enum { ELEMENTS = 5000 };

static struct keyspace *keyspace;

static void next_entry(void)
{
    keyspace_set_applied_index(keyspace, keyspace_applied_index(keyspace) + 1);
}

static void open_filled(void)
{
    keyspace = command_lab_open(LEVEL_LATEST);
    next_entry();
    for (int i = 1; i <= ELEMENTS; i++) {
        command_lab_run("RPUSH list element-%d", i);
        command_lab_run("HSET hash f%d %d", i, i);
        command_lab_run("SADD set m%d", i);
        command_lab_run("ZADD zset %d m%d", i, i);
        command_lab_run("XADD stream %d f %d", i, i);
    }
    command_lab_run("SETRANGE string 100000 x");
    command_lab_run("XGROUP CREATE stream g 0");
    command_lab_run("XREADGROUP GROUP g c COUNT %d STREAMS stream >", ELEMENTS / 2);
    next_entry();
}

/* Of the innermost section. */
static uint64_t journal_bytes(void)
{
    uint64_t bytes = keyspace->journal->sets_count * sizeof(struct saved_set);
    const struct list *keys = &keyspace->section->keys;
    for (struct list *link = keys->next; link != keys; link = link->next) {
        const struct saved_key *saved = LIST_MEMBER(link, struct saved_key, link);
        bytes += sizeof(*saved) + buf_size(&saved->log);
        bytes += saved->held == NULL ? 0 : item_memory(saved->held);
    }
    return bytes;
}

static const char *const small_changes[] = {
    "LPUSH list x",
    "RPOP list",
    "HSET hash f1 x",
    "HDEL hash f2",
    "SADD set x",
    "SREM set m1",
    "ZADD zset 7 x",
    "ZPOPMIN zset",
    "XADD stream MAXLEN 5000 * f v",
    "XREADGROUP GROUP g c COUNT 1 STREAMS stream >",
    "XACK stream g 100",
    "APPEND string x",
    "SETRANGE string 7 x",
    "RENAME list other",
    "RENAME other list",
    "EXPIRE hash 100",
};
enum { SMALL_CHANGES = sizeof(small_changes) / sizeof(*small_changes) };

UNIT_TEST(undo_cost, small_changes_and_a_flush_copy_no_large_value)
{
    open_filled();
    uint64_t hash = keyspace_content_hash(keyspace);
    struct journal_mark mark;
    keyspace_journal_begin(keyspace, &mark);
    for (size_t i = 0; i < SMALL_CHANGES; i++) {
        command_lab_run("%s", small_changes[i]);
    }
    command_lab_run("FLUSHALL");
    CU_ASSERT(journal_bytes() < 4096);
    keyspace_journal_undo(keyspace, &mark);
    CU_ASSERT_EQUAL(keyspace_content_hash(keyspace), hash);
    command_lab_close();
}

static void change_without_end(bool has_inner_sections)
{
    open_filled();
    uint64_t hash = keyspace_content_hash(keyspace);
    struct journal_mark outer;
    struct journal_mark inner;
    keyspace_journal_begin(keyspace, &outer);
    for (int i = 0; i < 25000; i++) {
        if (has_inner_sections) {
            keyspace_journal_begin(keyspace, &inner);
        }
        command_lab_run("LMOVE list list LEFT RIGHT");
        command_lab_run("HSET hash f1 %0100d", i);
        command_lab_run("XADD stream MAXLEN 5000 * f v");
        command_lab_run("SETRANGE string 0 %0100d", i);
        command_lab_run("SET passing-%d x", i + 1);
        command_lab_run("DEL passing-%d", i);
        if (has_inner_sections) {
            keyspace_journal_keep(keyspace, &inner);
        }
    }
    CU_ASSERT(journal_bytes() < 2 * keyspace_data_bytes(keyspace));
    keyspace_journal_undo(keyspace, &outer);
    CU_ASSERT_EQUAL(keyspace_content_hash(keyspace), hash);
    command_lab_close();
}

UNIT_TEST_LARGE(undo_cost, memory_is_bounded_by_the_data)
{
    change_without_end(false);
    change_without_end(true);
}

UNIT_TEST(undo_cost, flushes_use_slots_again)
{
    keyspace = command_lab_open(LEVEL_LATEST);
    next_entry();
    for (int i = 0; i < 100; i++) {
        struct journal_mark mark;
        command_lab_run("SET a 1");
        keyspace_journal_begin(keyspace, &mark);
        command_lab_run("FLUSHDB");
        (i % 2 == 0 ? keyspace_journal_keep : keyspace_journal_undo)(keyspace, &mark);
    }
    CU_ASSERT_EQUAL(keyspace->snapshot.next_slot, LIMIT_DATABASES + 1);
    command_lab_close();
}

/* Ends the running snapshot, and returns the content hash of what it restores. */
static uint64_t finish_snapshot(struct snapshot_store *store, const struct keyspace_meta *meta)
{
    uint64_t refused = 0;
    while (!keyspace_snapshot_step(keyspace, &store->pending, SIZE_MAX / 2, UINT32_MAX)) {
    }
    snapshot_store_commit(store, meta);
    keyspace_snapshot_end(keyspace, true);
    struct keyspace *restored = snapshot_store_load(store, 1, &refused);
    uint64_t hash = refused + store->repeated == 0 ? keyspace_content_hash(restored) : 0;
    keyspace_destroy(restored);
    return hash;
}

/* A paused script does not keep the node from giving up a snapshot. */
UNIT_TEST(undo_snapshot, one_may_be_given_up_while_a_flush_can_be_undone)
{
    struct snapshot_store store = {0};
    struct keyspace_meta meta;
    struct journal_mark mark;
    open_filled();
    keyspace_snapshot_begin(keyspace, &meta);
    (void)finish_snapshot(&store, &meta);
    next_entry();
    command_lab_run("DEL string");
    keyspace_snapshot_begin(keyspace, &meta);
    next_entry();
    keyspace_journal_begin(keyspace, &mark);
    command_lab_run("FLUSHALL");
    keyspace_snapshot_end(keyspace, false);
    keyspace_journal_undo(keyspace, &mark);
    CU_ASSERT(keyspace->databases[0].walk.is_done);
    keyspace_snapshot_begin(keyspace, &meta);
    CU_ASSERT_EQUAL(finish_snapshot(&store, &meta), keyspace_content_hash(keyspace));
    snapshot_store_deinit(&store);
    command_lab_close();
}

/* The pending entries are encoded ahead, and name their consumers. */
UNIT_TEST(undo_snapshot, a_running_one_keeps_a_destroyed_group)
{
    struct snapshot_store store = {0};
    struct keyspace_meta meta;
    open_filled();
    uint64_t hash = keyspace_content_hash(keyspace);
    keyspace_snapshot_begin(keyspace, &meta);
    next_entry();
    command_lab_run("XGROUP DESTROY stream g");
    CU_ASSERT_EQUAL(finish_snapshot(&store, &meta), hash);
    snapshot_store_deinit(&store);
    command_lab_close();
}
