/* test_server_data.c -- what a starting node keeps in memory of its Raft log. */
#include <sqlite3.h>

#include "replica/replica_internal.h"
#include "unit/server/node_lab.h"

/* Leaves a snapshot of one write, and the log of that write and of a later one. */
static struct node *write_around_snapshot(uint64_t *covered_index)
{
    struct node *node = node_start_alone("");
    EXPECT_TEXT(node_call(node, "SET before 1"), "+OK\r\n");
    *covered_index = node->server.loop.replica->applied_index;
    EXPECT_TEXT(node_call(node, "SAVE"), "+OK\r\n");
    EXPECT_TEXT(node_call(node, "SET after 2"), "+OK\r\n");
    node_stop(node);
    return node;
}

static const struct raft_entry *entry_at(const struct node *node, uint64_t index)
{
    return raft_entry_at(node->server.loop.replica->raft, index);
}

UNIT_TEST(server_data, entries_that_the_snapshot_covers_stay_on_the_disk)
{
    uint64_t index = 0;
    scene_begin();
    struct node *node = write_around_snapshot(&index);
    node_start(node, "");
    CU_ASSERT_PTR_NULL(entry_at(node, index)->payload);
    CU_ASSERT(entry_at(node, index)->dropped_bytes > 0);
    EXPECT_TEXT(node_call(node, "MGET before after"), "*2\r\n$1\r\n1\r\n$1\r\n2\r\n");
    nodes_end();
}

UNIT_TEST(server_data, they_are_replayed_if_the_rows_of_the_snapshot_are_damaged)
{
    uint64_t index = 0;
    scene_begin();
    struct node *node = write_around_snapshot(&index);
    sqlite3 *db = NULL;
    CU_ASSERT_EQUAL_FATAL(sqlite3_open(format("%s/state.db.1-1", node->data), &db), SQLITE_OK);
    CU_ASSERT_EQUAL(sqlite3_exec(db, "UPDATE rows SET value = x'ff'", NULL, NULL, NULL), SQLITE_OK);
    (void)sqlite3_close(db);
    node_start(node, "");
    CU_ASSERT(scene_has_logged("replaying it from its first entry"));
    EXPECT_TEXT(node_call(node, "MGET before after"), "*2\r\n$1\r\n1\r\n$1\r\n2\r\n");
    nodes_end();
}
