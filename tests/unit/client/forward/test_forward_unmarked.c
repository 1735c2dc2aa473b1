/* test_forward_unmarked.c -- restorable points, and the transactions of an empty shard of 0.3.0. */
#include "lib/unit_text.h"
#include "replica/shard/shards_internal.h"
#include "unit/client/forward/forward_lab.h"
#include "wire/shard/shard_mark.h"

/* Shard 2 is empty. */
static void open_archived(void)
{
    forward_lab_open(1);
    CU_ASSERT_EQUAL(shard_lab_move("10923-16383", 1), MOVE_DONE);
    for (uint32_t site = 0; site < 3; site++) {
        shard_lab_expect(site, "QUORUM BACKUP ARCHIVED 1 1 0 0 0", ":1");
    }
    shard_lab_run(3000);
}

/* Gives shard 1 a mark that the others do not learn until heal is called. */
static uint64_t hide_mark(void)
{
    shard_lab.has_old_links = true;
    lab_shards_cut(shard_lab.labs[1], shard_lab.labs[0], true);
    shard_lab_expect(1, "QUORUM BACKUP MARK-SET", "+OK");
    shard_lab_run(700);
    const uint64_t mark = shard_lab_leader(1)->replica->shards->marks.applied;
    CU_ASSERT(mark > shard_lab_leader(0)->replica->highest_mark + 100);
    return mark;
}

static void heal(void)
{
    shard_lab.has_old_links = false;
    lab_shards_cut(shard_lab.labs[1], shard_lab.labs[0], false);
    shard_lab_run(5000);
}

/* The transaction follows the hidden mark in shard 1. So no later mark of shard 0 may cut that
 * point or an earlier one. Returns whether points form again. */
static bool check_marks(uint64_t after_index, uint64_t hidden_mark)
{
    const struct replica *home = shard_lab_leader(0)->replica;
    bool has_point = false;
    for (uint64_t index = after_index + 1; index <= home->status.last_index; index++) {
        struct shard_mark mark;
        if (shard_mark_read(raft_entry_at(home->raft, index), &mark) && mark.previous != 0) {
            CU_ASSERT(mark.previous >= hidden_mark);
            has_point = true;
        }
    }
    return has_point;
}

UNIT_TEST(forward_unmarked, the_home_skips_the_points_that_would_split_a_transaction)
{
    for (int restarts = 0; restarts <= 1; restarts++) {
        open_archived();
        const uint64_t hidden_mark = hide_mark();
        forward_lab_expect(shard_lab_client(2), "MSET b 1 c 1", "+OK");
        shard_lab_run(20);
        const uint64_t index = shard_lab_leader(0)->replica->status.last_index;
        shard_lab_run(1000);
        if (restarts) {
            shard_lab_expect(0, "SAVE", "+OK");
            struct lab_node *home = shard_lab_leader(0);
            lab_crash(home);
            lab_start(home);
        }
        shard_lab_run(3000);
        CU_ASSERT(!check_marks(index, hidden_mark));
        heal();
        CU_ASSERT(check_marks(index, hidden_mark));
        forward_lab_expect(shard_lab_client(0), "EXISTS b c", ":2");
        shard_lab_close();
    }
}

UNIT_TEST(forward_unmarked, a_call_that_is_not_applied_yet_keeps_a_mark_from_cutting_a_point)
{
    open_archived();
    (void)hide_mark();
    struct lab_node *node = shard_lab_leader(0);
    const uint64_t index = node->replica->status.last_index;
    lab_disk_stall(&node->disk, node->lab->now_ms, 50);
    (void)forward_lab_say(shard_lab_client(2), "SET b 1");
    for (uint32_t ms = 0; node->replica->status.last_index == index; ms++) {
        CU_ASSERT_FATAL(ms < 100);
        shard_lab_run(1);
    }
    CU_ASSERT_FATAL(node->replica->applied_index == index);
    lab_begin_turn(node);
    node->replica->highest_mark++;
    CU_ASSERT(shard_marks_admit(node->replica));
    shard_lab_run(100);
    struct shard_mark mark;
    CU_ASSERT(shard_mark_read(raft_entry_at(node->replica->raft, index + 2), &mark) &&
              mark.previous == 0);
    shard_lab_close();
}

UNIT_TEST(forward_unmarked, a_removed_shard_completes_its_transaction_and_no_point_splits_it)
{
    open_archived();
    forward_lab_lose_calls(2, ~0u);
    struct lab_client *client = shard_lab_client(2);
    (void)forward_lab_say(client, "MSET b 1 c 1");
    shard_lab_run(200);
    shard_lab_expect(0, "QUORUM REMOVE-SHARD 2", "+OK");
    shard_lab_run(500);
    CU_ASSERT_EQUAL(shard_lab_state(2)->standing, SHARD_REMOVED);
    const uint64_t hidden_mark = hide_mark();
    forward_lab_heal();
    EXPECT_TEXT(lab_client_hear(client, 3000), "+OK\r\n");
    const uint64_t index = shard_lab_leader(0)->replica->status.last_index;
    shard_lab_expect(0, "SET b 2", "+OK");
    shard_lab_run(3000);
    CU_ASSERT(!check_marks(index, hidden_mark));
    heal();
    CU_ASSERT(check_marks(index, hidden_mark));
    forward_lab_expect(shard_lab_client(0), "EXISTS b c", ":2");
    shard_lab_close();
}

UNIT_TEST(forward_unmarked, a_shard_that_knows_its_catalog_is_outdated_cuts_no_point)
{
    open_archived();
    shard_lab_lose_steps(1u << STEP_CATALOG);
    shard_lab_expect(0, "QUORUM REMOVE-SHARD 2", "+OK");
    shard_lab_run(6000); /* Shard 0 reports its version of the catalog meanwhile. */
    shard_lab.has_old_links = true;
    forward_lab_expect(shard_lab_client(2), "SET c 1", "+OK");
    const struct replica *outdated = shard_lab_leader(1)->replica;
    CU_ASSERT_FATAL(outdated->shards->catalog->version <
                    shard_lab_leader(0)->replica->shards->catalog->version);
    shard_lab_run(3000);
    CU_ASSERT(!mark_survey_allows_points(outdated, UINT64_MAX));
    shard_lab_lose_steps(0);
    shard_lab_run(3000);
    CU_ASSERT(mark_survey_allows_points(outdated, UINT64_MAX));
    shard_lab_close();
}
