/* test_shard_cut.c -- a leader holds its log for a backup of all shards, and says if it did not. */
#include <stdio.h>

#include "lib/unit.h"
#include "unit/replica/shard_lab.h"

static struct lab_client backup;

/* Shard 0's leader holds its log. Returns the index of the cut. */
static unsigned long long hold(uint32_t nodes_count)
{
    unsigned long long index = 0;
    shard_lab_open(2, nodes_count);
    CU_ASSERT_EQUAL(shard_lab_move(SHARD_LAB_SLOT_A, 1), MOVE_DONE);
    shard_lab_expect(0, "SET b 1", "+OK");
    lab_client_open(&backup, shard_lab_leader(0), NULL);
    shard_lab_expect_by(&backup, "QUORUM BACKUP PREPARE", "+OK");
    const char *reply = shard_lab_ask_by(&backup, "QUORUM BACKUP HOLD");
    CU_ASSERT_EQUAL(sscanf(reply, "*4 $5 index :%llu", &index), 1);
    return index;
}

static void finish(void)
{
    shard_lab_close();
    lab_client_deinit(&backup);
}

/* Sends a write to shard 0, and checks that it waits. */
static uint32_t write_in_vain(void)
{
    struct lab_client *client = shard_lab_client(0);
    uint32_t before = client->replies_count;
    lab_client_say(client, "SET b 2");
    shard_lab_run(300);
    CU_ASSERT_EQUAL(client->replies_count, before);
    return before;
}

UNIT_TEST(shard_cut, the_copy_is_of_the_held_index_whatever_follows)
{
    char begun[64];
    (void)snprintf(begun, sizeof(begun), "*8\r\n$5\r\nindex\r\n:%llu\r\n", hold(3));
    uint32_t before = write_in_vain();
    shard_lab_expect_by(&backup, "QUORUM BACKUP RESUME", "+OK");
    shard_lab_run(100);
    CU_ASSERT_EQUAL(shard_lab_client(0)->replies_count, before + 1);
    lab_client_say(shard_lab_client(0), "SAVE");
    shard_lab_run(2000);
    CU_ASSERT_EQUAL(shard_lab_client(0)->replies_count, before + 2);
    shard_lab_expect_by(&backup, "QUORUM BACKUP BEGIN", begun);
    finish();
}

UNIT_TEST(shard_cut, a_hold_ends_by_itself_and_is_then_not_confirmed)
{
    (void)hold(1);
    uint32_t before = write_in_vain();
    shard_lab_run(900);
    CU_ASSERT_EQUAL(shard_lab_client(0)->replies_count, before + 1);
    shard_lab_expect_by(&backup, "QUORUM BACKUP RESUME", "-TRYAGAIN");
    shard_lab_expect_by(&backup, "QUORUM BACKUP BEGIN", "-ERR this node has only one shard's data");
    finish();
}

UNIT_TEST(shard_cut, a_hold_ends_with_its_connection)
{
    (void)hold(1);
    uint32_t before = write_in_vain();
    lab_client_close(&backup);
    shard_lab_run(100);
    CU_ASSERT_EQUAL(shard_lab_client(0)->replies_count, before + 1);
    finish();
}

UNIT_TEST(shard_cut, a_leader_without_a_majority_does_not_confirm)
{
    (void)hold(3);
    struct lab_node *leader = shard_lab_leader(0);
    for (uint32_t i = 0; i < 3; i++) {
        if (&leader->lab->nodes[i] != leader) {
            lab_crash(&leader->lab->nodes[i]);
        }
    }
    shard_lab_expect_by(&backup, "QUORUM BACKUP RESUME", "-TRYAGAIN");
    finish();
}

UNIT_TEST(shard_cut, only_one_client_holds_and_only_a_hold_is_resumed)
{
    (void)hold(1);
    shard_lab_expect(0, "QUORUM BACKUP HOLD", "-ERR another client is taking a backup");
    shard_lab_expect(1, "QUORUM BACKUP RESUME", "-TRYAGAIN");
    finish();
}
