/* test_shard_cut.c -- a leader holds its log for a backup of all shards, and says if it did not. */
#include <stdio.h>

#include "lib/unit.h"
#include "replica/call/calls.h"
#include "replica/members/health.h"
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

UNIT_TEST(shard_cut, a_blocked_log_is_confirmed_only_if_it_has_committed_nothing_since_the_hold)
{
    shard_lab_open(2, 1);
    struct lab_node *leader = shard_lab_leader(0);
    lab_client_open(&backup, leader, NULL);
    leader->disk.stalls_until_ms = leader->lab->now_ms + 800;
    const uint32_t before = write_in_vain();
    for (uint32_t commits = 0; commits < 2; commits++) {
        replica_note_disk(leader->replica, 0, true);
        shard_lab_expect_by(&backup, "QUORUM BACKUP PREPARE", "+FULL");
        shard_lab_expect_by(&backup, "QUORUM BACKUP HOLD UNSETTLED", "*4");
        shard_lab_run(commits * 600);
        CU_ASSERT_EQUAL(shard_lab_client(0)->replies_count, before + commits);
        shard_lab_expect_by(&backup, "QUORUM BACKUP RESUME", commits == 0 ? "+FULL" : "-TRYAGAIN");
        shard_lab_expect_by(&backup, "QUORUM BACKUP END", "+OK");
    }
    finish();
}

/* ---- Transactions across shards ---- */

/* Two shards for plain clients. Shard 0 has the key b, and is the home of "MSET b 1 a 1". */
static void open_plain(uint32_t nodes_count)
{
    const struct lab_options options = {.nodes_count = nodes_count, .seed = 1};
    shard_lab_open(0, nodes_count);
    (void)shard_lab_add(&options, NULL);
    (void)shard_lab_add(&options, shard_lab_leader(0));
    for (uint32_t i = 0; i < 2000 && shard_lab_state(1)->standing != SHARD_MEMBER; i++) {
        shard_lab_run(10);
    }
    CU_ASSERT_EQUAL(shard_lab_move(SHARD_LAB_SLOT_A, 1), MOVE_DONE);
    shard_lab_expect(1, "MSET b 0 a 0", "+OK");
    lab_client_open(&backup, shard_lab_leader(0), NULL);
}

/* Sends a transaction after shard 0 has settled, and checks that only it waits. */
static uint32_t commit_in_vain(void)
{
    shard_lab_expect_by(&backup, "QUORUM BACKUP SETTLE", "+OK");
    struct lab_client *client = shard_lab_client(1);
    uint32_t before = client->replies_count;
    lab_client_say(client, "MSET b 1 a 1");
    shard_lab_run(300);
    shard_lab_expect(0, "APPEND b x", ":2");
    CU_ASSERT_EQUAL(client->replies_count, before);
    return before;
}

static void expect_commit(uint32_t before, uint64_t within_ms)
{
    shard_lab_run(within_ms);
    CU_ASSERT_EQUAL(shard_lab_client(1)->replies_count, before + 1);
    shard_lab_expect(0, "MGET a b", "*2\r\n$1\r\n1\r\n$1\r\n1\r\n");
    finish();
}

UNIT_TEST(shard_cut, commits_wait_from_settling_until_the_hold_ends)
{
    open_plain(1);
    uint32_t before = commit_in_vain();
    shard_lab_expect_by(&backup, "QUORUM BACKUP HOLD", "*4");
    shard_lab_expect_by(&backup, "QUORUM BACKUP RESUME", "+OK");
    expect_commit(before, 500);
}

UNIT_TEST(shard_cut, settling_ends_by_itself)
{
    open_plain(1);
    expect_commit(commit_in_vain(), 2500);
}

UNIT_TEST(shard_cut, settling_ends_with_its_connection)
{
    open_plain(1);
    uint32_t before = commit_in_vain();
    lab_client_close(&backup);
    expect_commit(before, 500);
}

UNIT_TEST(shard_cut, settling_ends_with_its_leader)
{
    open_plain(3);
    shard_lab_expect_by(&backup, "QUORUM BACKUP SETTLE", "+OK");
    lab_crash(shard_lab_leader(0));
    shard_lab_run(100);
    (void)shard_lab_leader(0);
    shard_lab_expect(1, "MSET b 1 a 1", "+OK");
    finish();
}

static uint64_t count_decisions(void)
{
    struct call_figures figures;
    calls_get_figures(shard_lab_leader(0)->replica, &figures);
    return figures.decisions;
}

UNIT_TEST(shard_cut, a_shard_with_an_unfinished_transaction_is_not_held)
{
    open_plain(1);
    shard_lab_run(1000);
    CU_ASSERT_EQUAL(count_decisions(), 0);
    shard_lab.labs[1]->inbound.distance_ms[0][0] = 5; /* so that FINISH comes after the crash */
    lab_client_say(shard_lab_client(0), "MSET b 1 a 1");
    for (uint32_t i = 0; i < 1000 && count_decisions() == 0; i++) {
        shard_lab_run(1);
    }
    lab_crash(shard_lab_leader(1));
    shard_lab_expect_by(&backup, "QUORUM BACKUP SETTLE", "-TRYAGAIN");
    shard_lab_expect_by(&backup, "QUORUM BACKUP HOLD", "-TRYAGAIN");
    CU_ASSERT_EQUAL(count_decisions(), 1);
    finish();
}
