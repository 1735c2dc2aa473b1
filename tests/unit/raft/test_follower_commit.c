/* test_follower_commit.c -- when a follower concludes a commit, and what reads then wait for. */
#include "lib/unit.h"
#include "unit/raft/oracle.h"

static struct cluster cluster;
static struct oracle oracle;

static void start(uint32_t voters_count, uint32_t learners_count)
{
    cluster_init(&cluster, voters_count, learners_count, 1);
    cluster.uses_follower_commits = true;
    oracle_init(&oracle, &cluster);
    cluster_start_all(&cluster);
    cluster_elect(&cluster, 1);
    cluster_run(&cluster, 100);
}

static void finish(void)
{
    CU_ASSERT_STRING_EQUAL(oracle.failure, "");
    cluster_deinit(&cluster);
}

static uint64_t commit_of(uint64_t id)
{
    return cluster_status(&cluster, id).commit_index;
}

/* Delivers the mail of one link, in order; of one type only unless type is 0. */
static void deliver(uint64_t from, uint64_t to, int type)
{
    for (uint32_t at = 0; at < cluster.mails_count;) {
        const struct raft_message *message = &cluster.mails[at].message;
        if (message->from == from && message->to == to &&
            (type == 0 || (int)message->type == type)) {
            CU_ASSERT_EQUAL(cluster_deliver_at(&cluster, at), RESULT_OK);
        } else {
            at++;
        }
    }
}

/* Node 1 appends a write of a client of node id. Returns its index. */
static uint64_t write_for(uint64_t id)
{
    uint64_t index = cluster_status(&cluster, 1).last_index + 1;
    raft_announce_commit(cluster.nodes[1].raft, id, index);
    CU_ASSERT_EQUAL(cluster_propose(&cluster, 1, "x"), RESULT_OK);
    return index;
}

/* Node 2 concludes a commit, and all other mail is lost. */
static uint64_t conclude_in_secret(void)
{
    uint64_t index = write_for(2);
    deliver(1, 2, 0);
    cluster_drop_all(&cluster);
    CU_ASSERT_EQUAL(commit_of(2), index);
    CU_ASSERT_EQUAL(commit_of(1), index - 1);
    return index;
}

static void check_does_not_conclude(uint64_t id)
{
    uint64_t index = write_for(id);
    deliver(1, id, 0);
    CU_ASSERT_EQUAL(cluster_status(&cluster, id).persisted_index, index);
    CU_ASSERT(commit_of(id) < index);
    cluster_deliver_all(&cluster);
    CU_ASSERT_EQUAL(commit_of(id), index);
}

static void begin_read(uint64_t id)
{
    static uint64_t context;
    cluster.nodes[id].reads_count = 0;
    oracle_read_begins(&oracle, ++context);
    cluster_read(&cluster, id, context);
}

/* The index of the confirmed read; 0: there is none. */
static uint64_t read_index_of(uint64_t id)
{
    const struct cluster_node *node = &cluster.nodes[id];
    return node->reads_count == 1 && node->reads[0].confirmed ? node->reads[0].index : 0;
}

UNIT_TEST(raft_follower_commit, with_two_or_three_voters_no_message_returns_to_the_leader_first)
{
    for (uint32_t voters_count = 2; voters_count <= 3; voters_count++) {
        start(voters_count, 0);
        (void)conclude_in_secret();
        CU_ASSERT_EQUAL(cluster_status(&cluster, 2).concluded_count, 1);
        finish();
    }
}

UNIT_TEST(raft_follower_commit, waits_for_both_disks_in_either_order)
{
    for (uint64_t first = 1; first <= 2; first++) {
        start(3, 0);
        cluster.nodes[1].persists_by_hand = true;
        cluster.nodes[2].persists_by_hand = true;
        uint64_t index = write_for(2);
        deliver(1, 2, 0);
        (void)cluster_persist(&cluster, first, 1);
        deliver(1, 2, 0);
        CU_ASSERT_EQUAL(commit_of(2), index - 1);
        (void)cluster_persist(&cluster, 3 - first, 1);
        deliver(1, 2, 0);
        CU_ASSERT_EQUAL(commit_of(2), index);
        finish();
    }
}

UNIT_TEST(raft_follower_commit, a_report_that_overtakes_its_entries_waits_for_all_of_them)
{
    start(3, 0);
    (void)write_for(2);
    uint64_t index = write_for(2);
    deliver(1, 2, RAFT_MESSAGE_DURABLE);
    CU_ASSERT_EQUAL(cluster.mails[0].message.to, 2);
    CU_ASSERT_EQUAL(cluster_deliver_at(&cluster, 0), RESULT_OK);
    CU_ASSERT_EQUAL(cluster_status(&cluster, 2).persisted_index, index - 1);
    CU_ASSERT_EQUAL(commit_of(2), index - 2);
    deliver(1, 2, 0);
    CU_ASSERT_EQUAL(commit_of(2), index);
    finish();
}

UNIT_TEST(raft_follower_commit, not_with_four_voters)
{
    start(4, 0);
    check_does_not_conclude(2);
    finish();
}

UNIT_TEST(raft_follower_commit, not_on_a_learner)
{
    start(3, 1);
    check_does_not_conclude(4);
    finish();
}

UNIT_TEST(raft_follower_commit, not_below_the_feature_level_nor_with_leases)
{
    start(3, 0);
    raft_use_follower_commits(cluster.nodes[1].raft, false);
    check_does_not_conclude(2);
    raft_use_follower_commits(cluster.nodes[1].raft, true);
    raft_use_leases(cluster.nodes[1].raft, true);
    check_does_not_conclude(2);
    finish();
}

/* From four voters to three, from two to three, and a leader that removes itself. */
UNIT_TEST(raft_follower_commit, not_while_a_membership_change_is_uncommitted)
{
    static const struct {
        uint32_t voters_count;
        enum raft_change_kind kind;
        uint64_t member;
    } cases[] = {
        {4, RAFT_CHANGE_REMOVE, 4}, {2, RAFT_CHANGE_PROMOTE, 3}, {2, RAFT_CHANGE_REMOVE, 1}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        start(cases[i].voters_count, 1);
        CU_ASSERT_EQUAL(cluster_change(&cluster, 1, cases[i].kind, cases[i].member, false),
                        RESULT_OK);
        uint64_t index = write_for(2);
        deliver(1, 2, 0);
        CU_ASSERT_EQUAL(cluster_status(&cluster, 2).persisted_index, index);
        CU_ASSERT_EQUAL(commit_of(2), index - 2);
        finish();
    }
}

/* Figure 8 of the paper: two disks have an entry of an older term, which can still be replaced. */
UNIT_TEST(raft_follower_commit, not_for_an_entry_of_an_older_term)
{
    static const uint64_t older[] = {1, 2};
    static const uint64_t rival[] = {1, 3};
    cluster_init(&cluster, 3, 0, 1);
    cluster.uses_follower_commits = true;
    oracle_init(&oracle, &cluster);
    cluster_write_disk(&cluster, 1, (struct raft_hard_state){3, RAFT_ID_NONE}, older, 2);
    cluster_write_disk(&cluster, 2, (struct raft_hard_state){3, 3}, older, 2);
    cluster_write_disk(&cluster, 3, (struct raft_hard_state){3, 3}, rival, 2);
    cluster_start(&cluster, 1);
    cluster_start(&cluster, 2);
    while (cluster_leader(&cluster) != 1) {
        if (cluster.mails_count == 0) {
            cluster_expire(&cluster, 1);
        }
        CU_ASSERT_EQUAL(cluster_deliver_at(&cluster, 0), RESULT_OK);
    }
    cluster.nodes[2].persists_by_hand = true; /* It never stores the new leader's no-op. */
    raft_announce_commit(cluster.nodes[1].raft, 2, 2);
    cluster_deliver_all(&cluster);
    CU_ASSERT_EQUAL(commit_of(2), 0);
    cluster_crash(&cluster, 1);
    cluster.nodes[2].persists_by_hand = false;
    cluster_start(&cluster, 2);
    cluster_start(&cluster, 3);
    cluster_run(&cluster, 2000);
    CU_ASSERT_EQUAL(raft_entry_at(cluster.nodes[2].raft, 2)->term, 3);
    finish();
}

UNIT_TEST(raft_follower_commit, not_on_a_replaced_disk)
{
    start(3, 0);
    cluster_crash(&cluster, 2);
    cluster.nodes[2].disk_id++;
    oracle_node_crashed(&oracle, &cluster, 2);
    cluster_start(&cluster, 2);
    uint64_t index = write_for(2);
    CU_ASSERT_PTR_NOT_NULL(cluster_find_mail(&cluster, RAFT_MESSAGE_DURABLE, 1, 2));
    deliver(1, 2, 0);
    CU_ASSERT_EQUAL(cluster_status(&cluster, 2).persisted_index, index);
    CU_ASSERT_EQUAL(commit_of(2), index - 1);
    finish();
}

UNIT_TEST(raft_follower_commit, a_report_ends_with_its_term)
{
    start(3, 0);
    uint64_t index = write_for(2);
    deliver(1, 2, RAFT_MESSAGE_DURABLE);
    cluster_drop_all(&cluster);
    cluster_crash(&cluster, 1);
    cluster.now_ms += 1000;
    while (cluster_status(&cluster, 2).persisted_index < index) {
        if (cluster.mails_count == 0) {
            cluster_expire(&cluster, 3);
        }
        CU_ASSERT_EQUAL(cluster_deliver_at(&cluster, 0), RESULT_OK);
    }
    CU_ASSERT(commit_of(2) < index);
    finish();
}

UNIT_TEST(raft_follower_commit, the_entry_survives_the_loss_of_either_node)
{
    for (uint64_t lost = 1; lost <= 2; lost++) {
        start(3, 0);
        uint64_t index = conclude_in_secret();
        cluster_crash(&cluster, lost);
        cluster_run(&cluster, 2000);
        CU_ASSERT(commit_of(3) >= index);
        finish();
    }
}

/* ---- Reads ---- */

UNIT_TEST(raft_follower_commit, a_read_on_the_leader_waits_for_the_entry_with_or_without_a_lease)
{
    for (int has_lease = 0; has_lease <= 1; has_lease++) {
        start(3, 0);
        uint64_t index = conclude_in_secret();
        cluster_cut(&cluster, 1, 2, true);
        raft_use_leases(cluster.nodes[1].raft, has_lease);
        cluster_expire(&cluster, 1);
        deliver(1, 3, RAFT_MESSAGE_HEARTBEAT);
        deliver(3, 1, 0);
        CU_ASSERT_EQUAL(raft_lease_until_ms(cluster.nodes[1].raft) > cluster.now_ms, has_lease);
        CU_ASSERT_EQUAL(commit_of(1), index - 1);
        begin_read(1);
        CU_ASSERT_EQUAL(read_index_of(1), 0);
        cluster_run(&cluster, 200);
        CU_ASSERT_EQUAL(read_index_of(1), index);
        finish();
    }
}

UNIT_TEST(raft_follower_commit, a_read_on_the_other_follower_takes_one_round_trip)
{
    start(3, 0);
    uint64_t index = write_for(2);
    deliver(1, 2, 0);
    begin_read(3);
    deliver(3, 1, RAFT_MESSAGE_READ);
    deliver(1, 3, 0);
    CU_ASSERT_EQUAL(commit_of(1), index - 1);
    CU_ASSERT_EQUAL(read_index_of(3), index);
    CU_ASSERT_EQUAL(commit_of(3), index);
    finish();
}

UNIT_TEST(raft_follower_commit, reads_continue_when_no_follower_can_store_the_reported_entry)
{
    start(3, 0);
    cluster.nodes[2].persists_by_hand = true;
    cluster.nodes[3].persists_by_hand = true;
    uint64_t index = write_for(2);
    cluster_run(&cluster, 1000);
    for (uint64_t id = 1; id <= 3; id++) {
        begin_read(id);
        cluster_run(&cluster, 10);
        CU_ASSERT_EQUAL(read_index_of(id), index - 1);
    }
    finish();
}

/* Node 2 has used the report, restarts, and no longer knows that the entry is committed. */
UNIT_TEST(raft_follower_commit, a_restarted_follower_does_not_release_a_read_early)
{
    start(3, 0);
    uint64_t index = conclude_in_secret();
    oracle_node_crashed(&oracle, &cluster, 2);
    cluster_start(&cluster, 2);
    begin_read(1);
    deliver(1, 2, RAFT_MESSAGE_HEARTBEAT);
    deliver(2, 1, RAFT_MESSAGE_HEARTBEAT_REPLY);
    CU_ASSERT_EQUAL(cluster.nodes[1].reads_count, 0);
    cluster_run(&cluster, 200);
    CU_ASSERT_EQUAL(read_index_of(1), index);
    finish();
}
