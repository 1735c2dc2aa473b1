/* test_majority.c -- whom a leader sends new entries at once, and when the others get them. */
#include "lib/unit.h"
#include "unit/raft/cluster.h"

enum { DELAY_MS = 10 };

/* Node 1 leads voters that have all it has. */
static void start_leader(struct cluster *cluster, uint32_t voters_count, uint64_t seed)
{
    cluster_init(cluster, voters_count, 0, seed);
    cluster->timers.replication_delay_ms = DELAY_MS;
    cluster_start_all(cluster);
    cluster_elect(cluster, 1);
    cluster_run(cluster, 100);
}

static bool is_sent_to(const struct cluster *cluster, uint64_t id)
{
    return cluster_find_mail(cluster, RAFT_MESSAGE_APPEND, 1, id) != NULL;
}

static uint64_t last_index(const struct cluster *cluster, uint64_t id)
{
    return cluster_status(cluster, id).last_index;
}

UNIT_TEST(raft_majority, new_entries_go_to_a_majority_at_once)
{
    struct cluster cluster;
    start_leader(&cluster, 5, 1);
    CU_ASSERT_EQUAL(cluster_propose(&cluster, 1, "x"), RESULT_OK);
    uint32_t count = 0;
    for (uint64_t id = 2; id <= 5; id++) {
        count += is_sent_to(&cluster, id) ? 1 : 0;
    }
    CU_ASSERT_EQUAL(count, 2);
    cluster_deliver_all(&cluster);
    CU_ASSERT_EQUAL(cluster_status(&cluster, 1).commit_index, last_index(&cluster, 1));
    cluster_deinit(&cluster);
}

/* ... in one message, with the word that they are committed. */
UNIT_TEST(raft_majority, the_others_get_what_gathered)
{
    struct cluster cluster;
    start_leader(&cluster, 3, 2);
    uint64_t before = last_index(&cluster, 1);
    for (uint32_t i = 0; i < 5; i++) {
        CU_ASSERT_EQUAL(cluster_propose(&cluster, 1, "x"), RESULT_OK);
        cluster_deliver_all(&cluster);
    }
    CU_ASSERT_EQUAL(cluster_status(&cluster, 1).commit_index, before + 5);
    CU_ASSERT_EQUAL(last_index(&cluster, 2), before + 5);
    CU_ASSERT_EQUAL(last_index(&cluster, 3), before);
    cluster_run(&cluster, DELAY_MS);
    CU_ASSERT_EQUAL(last_index(&cluster, 3), before + 5);
    CU_ASSERT_EQUAL(cluster_status(&cluster, 3).commit_index, before + 5);
    cluster_deinit(&cluster);
}

UNIT_TEST(raft_majority, no_more_than_so_many_are_held_back)
{
    struct cluster cluster;
    start_leader(&cluster, 3, 3);
    uint64_t before = last_index(&cluster, 1);
    for (uint32_t i = 0; i < 40; i++) {
        CU_ASSERT_EQUAL(cluster_propose(&cluster, 1, "x"), RESULT_OK);
        cluster_deliver_all(&cluster);
    }
    CU_ASSERT(last_index(&cluster, 3) >= before + 32);
    cluster_deinit(&cluster);
}

/* A node whose clients write, or read, gets everything at once, and is of the majority. */
UNIT_TEST(raft_majority, nodes_with_clients_get_entries_at_once)
{
    struct cluster cluster;
    start_leader(&cluster, 3, 4);
    raft_announce_commit(cluster.nodes[1].raft, 3, last_index(&cluster, 1) + 1);
    CU_ASSERT_EQUAL(cluster_propose(&cluster, 1, "x"), RESULT_OK);
    CU_ASSERT(is_sent_to(&cluster, 3));
    CU_ASSERT_FALSE(is_sent_to(&cluster, 2));
    cluster_deliver_all(&cluster);
    cluster_deinit(&cluster);

    start_leader(&cluster, 3, 5);
    CU_ASSERT_EQUAL(cluster_propose(&cluster, 1, "x"), RESULT_OK);
    CU_ASSERT_FALSE(is_sent_to(&cluster, 3));
    cluster_deliver_all(&cluster);
    cluster_read(&cluster, 3, 7);
    cluster_deliver_all(&cluster);
    CU_ASSERT_EQUAL(cluster_status(&cluster, 3).commit_index, last_index(&cluster, 1));
    CU_ASSERT_EQUAL(cluster_propose(&cluster, 1, "y"), RESULT_OK);
    CU_ASSERT(is_sent_to(&cluster, 3));
    cluster_deinit(&cluster);
}

UNIT_TEST(raft_majority, a_lag_probe_does_not_count_as_a_client)
{
    struct cluster cluster;
    start_leader(&cluster, 3, 5);
    CU_ASSERT_EQUAL(cluster_propose(&cluster, 1, "x"), RESULT_OK);
    cluster_deliver_all(&cluster);
    cluster_read(&cluster, 3, RAFT_READ_PROBE | 7);
    cluster_deliver_all(&cluster);
    CU_ASSERT_EQUAL(cluster_status(&cluster, 3).commit_index, last_index(&cluster, 1));
    CU_ASSERT_EQUAL(cluster_propose(&cluster, 1, "y"), RESULT_OK);
    CU_ASSERT_FALSE(is_sent_to(&cluster, 3));
    cluster_deinit(&cluster);
}

/* The one that was relied on says nothing: the other makes the majority. */
UNIT_TEST(raft_majority, the_others_are_asked_when_a_commit_is_late)
{
    struct cluster cluster;
    start_leader(&cluster, 3, 6);
    cluster_cut(&cluster, 1, 2, true);
    CU_ASSERT_EQUAL(cluster_propose(&cluster, 1, "x"), RESULT_OK);
    CU_ASSERT_FALSE(is_sent_to(&cluster, 3));
    cluster_run(&cluster, DELAY_MS - 1);
    CU_ASSERT_EQUAL(cluster_status(&cluster, 1).commit_index, last_index(&cluster, 1));
    /* It is not relied on again. */
    CU_ASSERT_EQUAL(cluster_propose(&cluster, 1, "y"), RESULT_OK);
    CU_ASSERT(is_sent_to(&cluster, 3));
    cluster_deinit(&cluster);
}

UNIT_TEST(raft_majority, the_others_are_asked_when_a_link_breaks)
{
    struct cluster cluster;
    start_leader(&cluster, 3, 7);
    CU_ASSERT_EQUAL(cluster_propose(&cluster, 1, "x"), RESULT_OK);
    cluster_drop_all(&cluster);
    struct raft_event event = {.type = RAFT_EVENT_UNREACHABLE, .peer = 2};
    CU_ASSERT_EQUAL(cluster_step(&cluster, 1, &event), RESULT_OK);
    CU_ASSERT(is_sent_to(&cluster, 3));
    cluster_deinit(&cluster);
}

/* Without its own disk a leader needs two others, and waits for neither again. */
UNIT_TEST(raft_majority, a_leader_with_a_slow_disk_asks_one_more)
{
    struct cluster cluster;
    start_leader(&cluster, 3, 8);
    cluster.nodes[1].persists_by_hand = true;
    CU_ASSERT_EQUAL(cluster_propose(&cluster, 1, "x"), RESULT_OK);
    cluster_run(&cluster, DELAY_MS - 1);
    CU_ASSERT_EQUAL(cluster_status(&cluster, 1).commit_index, last_index(&cluster, 1));
    CU_ASSERT_EQUAL(cluster_propose(&cluster, 1, "y"), RESULT_OK);
    CU_ASSERT(is_sent_to(&cluster, 2));
    CU_ASSERT(is_sent_to(&cluster, 3));
    cluster_deinit(&cluster);
}

/* It cannot win, and what it lacks others have: they need not wait for their own deadlines. */
UNIT_TEST(raft_majority, who_has_more_stands_when_a_node_that_was_held_back_asks)
{
    struct cluster cluster;
    start_leader(&cluster, 3, 9);
    CU_ASSERT_EQUAL(cluster_propose(&cluster, 1, "x"), RESULT_OK);
    cluster_deliver_all(&cluster);
    CU_ASSERT(last_index(&cluster, 3) < last_index(&cluster, 2));
    cluster_crash(&cluster, 1);
    cluster.now_ms += 1000;
    CU_ASSERT_EQUAL(cluster_step(&cluster, 3, &(struct raft_event){.type = RAFT_EVENT_DEADLINE}),
                    RESULT_OK);
    cluster_deliver_all(&cluster);
    CU_ASSERT_EQUAL(cluster.nodes[2].deadline_ms, cluster.now_ms);
    cluster_run(&cluster, 1);
    CU_ASSERT_EQUAL(cluster_leader(&cluster), 2);
    cluster_deinit(&cluster);
}
