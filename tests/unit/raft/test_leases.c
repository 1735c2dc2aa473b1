/* test_leases.c -- reads that a leader answers by itself (thesis 6.4.1), and what voters promise
 * for it. The election timeout is 150 ms at least. */
#include "lib/unit.h"
#include "unit/raft/letter.h"

enum { PROMISE_MS = 150, LEASE_MS = 124 };

/* Everybody uses leases, and node 1 leads. */
static void start_leader(struct cluster *cluster, uint32_t voters_count, uint64_t seed)
{
    cluster_init(cluster, voters_count, 0, seed);
    cluster_start_all(cluster);
    for (uint64_t id = 1; id <= voters_count; id++) {
        raft_use_leases(cluster->nodes[id].raft, true);
    }
    cluster_elect(cluster, 1);
    cluster_run(cluster, 60);
}

static bool has_lease(const struct cluster *cluster)
{
    return raft_lease_until_ms(cluster->nodes[1].raft) > cluster->now_ms;
}

/* Whether node `to` votes for node `from` in a later term, with a log that suffices. */
static bool votes(struct cluster *cluster, uint64_t from, uint64_t to, bool leadership_transfer)
{
    uint64_t term = cluster_status(cluster, to).term + 1;
    struct raft_vote vote = {100, term - 1, leadership_transfer};
    (void)letter_vote(cluster, from, to, term, vote);
    return letter_vote_reply(cluster) == 1;
}

/* Thesis 6.4.1: "the leader would reply to read-only queries without communicating with the rest
 * of the cluster" while its lease lasts. */
UNIT_TEST(raft_leases, leader_asks_nobody)
{
    struct cluster cluster;
    start_leader(&cluster, 3, 1);
    CU_ASSERT_EQUAL(cluster_propose(&cluster, 1, "x"), RESULT_OK);
    cluster_deliver_all(&cluster);
    cluster_read(&cluster, 1, 7);
    CU_ASSERT_EQUAL(cluster.mails_count, 0);
    CU_ASSERT_EQUAL_FATAL(cluster.nodes[1].reads_count, 1);
    CU_ASSERT(cluster.nodes[1].reads[0].confirmed);
    CU_ASSERT_EQUAL(cluster.nodes[1].reads[0].index, 2);
    /* Later it asks, as it did before. */
    cluster.now_ms += LEASE_MS;
    cluster_read(&cluster, 1, 8);
    CU_ASSERT_EQUAL(cluster.nodes[1].reads_count, 1);
    cluster_deliver_all(&cluster);
    CU_ASSERT_EQUAL(cluster.nodes[1].reads_count, 2);
    cluster_deinit(&cluster);
}

UNIT_TEST(raft_leases, followers_read_is_answered_at_once)
{
    struct cluster cluster;
    start_leader(&cluster, 5, 2);
    cluster_read(&cluster, 4, 7);
    (void)cluster_deliver_at(&cluster, 0);
    CU_ASSERT_EQUAL(cluster.mails_count, 1);
    (void)cluster_deliver_at(&cluster, 0);
    CU_ASSERT_EQUAL_FATAL(cluster.nodes[4].reads_count, 1);
    CU_ASSERT(cluster.nodes[4].reads[0].confirmed);
    cluster_deinit(&cluster);
}

/* What is off asks for no promises, and has none. */
UNIT_TEST(raft_leases, are_off_at_first)
{
    struct cluster cluster;
    cluster_init(&cluster, 3, 0, 3);
    cluster_start_all(&cluster);
    cluster_elect(&cluster, 1);
    cluster_run(&cluster, 60);
    CU_ASSERT_FALSE(has_lease(&cluster));
    cluster_read(&cluster, 1, 7);
    CU_ASSERT_EQUAL(cluster.nodes[1].reads_count, 0);
    cluster_deinit(&cluster);
}

/* Thesis 6.4.1: the lease lasts until "start + election timeout / clock drift bound", and start is
 * when the heartbeats left, however late they are answered. */
UNIT_TEST(raft_leases, begin_when_the_heartbeat_left)
{
    struct cluster cluster;
    start_leader(&cluster, 3, 4);
    cluster_expire(&cluster, 1);
    uint64_t sent_ms = cluster.now_ms;
    CU_ASSERT_PTR_NOT_NULL(cluster_find_mail(&cluster, RAFT_MESSAGE_HEARTBEAT, 1, 2));
    cluster.now_ms += 40;
    cluster_deliver_all(&cluster);
    CU_ASSERT_EQUAL(raft_lease_until_ms(cluster.nodes[1].raft), sent_ms + LEASE_MS);
    /* An answer that is repeated says nothing new. */
    struct raft_message reply = {.type = RAFT_MESSAGE_HEARTBEAT_REPLY, .from = 2, .to = 1};
    reply.term = cluster_status(&cluster, 1).term;
    reply.heartbeat_reply =
        (struct raft_heartbeat_reply){1, cluster.nodes[2].disk_id, PROMISE_MS, 0};
    (void)cluster_receive(&cluster, &reply);
    CU_ASSERT_EQUAL(raft_lease_until_ms(cluster.nodes[1].raft), sent_ms + LEASE_MS);
    cluster_deinit(&cluster);
}

/* Two of five are no majority with the leader, if one of them is silent. */
UNIT_TEST(raft_leases, need_a_majority)
{
    struct cluster cluster;
    start_leader(&cluster, 5, 5);
    for (uint64_t id = 3; id <= 5; id++) {
        cluster_isolate(&cluster, id, true);
    }
    CU_ASSERT(has_lease(&cluster));
    cluster_run(&cluster, PROMISE_MS);
    CU_ASSERT_EQUAL(cluster_status(&cluster, 1).role, RAFT_LEADER);
    CU_ASSERT_FALSE(has_lease(&cluster));
    cluster_isolate(&cluster, 3, false);
    cluster_run(&cluster, 60);
    CU_ASSERT(has_lease(&cluster));
    cluster_deinit(&cluster);
}

/* Delivers the mail, which takes no time, with the clock of who gets it. */
static void deliver_by_clocks(struct cluster *cluster, uint64_t leader_ms, uint64_t voters_ms)
{
    while (cluster->mails_count > 0) {
        cluster->now_ms = cluster->mails[0].message.to == 1 ? leader_ms : voters_ms;
        (void)cluster_deliver_at(cluster, 0);
    }
}

/* The margin: by a clock that is faster by a fifth than the leader's a voter is free only when the
 * lease is over, whatever parts of a millisecond were cut off. */
UNIT_TEST(raft_leases, allow_for_clocks_of_different_rates)
{
    for (uint64_t sent_ms = 60; sent_ms < 82; sent_ms++) {
        struct cluster cluster;
        start_leader(&cluster, 3, 6);
        uint64_t begin_ms = cluster.now_ms;
        cluster.now_ms = begin_ms + sent_ms * 10 / 11;
        (void)cluster_step(&cluster, 1, &(struct raft_event){.type = RAFT_EVENT_DEADLINE});
        deliver_by_clocks(&cluster, cluster.now_ms, begin_ms + sent_ms * 12 / 11);
        CU_ASSERT(has_lease(&cluster));
        uint64_t free_ms = sent_ms;
        do {
            cluster.now_ms = begin_ms + ++free_ms * 12 / 11;
        } while (!votes(&cluster, 3, 2, false));
        cluster.now_ms = begin_ms + free_ms * 10 / 11;
        CU_ASSERT_FALSE(has_lease(&cluster));
        cluster_deinit(&cluster);
    }
}

/* ---- What voters promise ---- */

/* A higher term, by whatever message, ends the term of the leader and not the promise: the leader
 * may not know of it. */
UNIT_TEST(raft_leases, promise_outlives_the_term)
{
    struct cluster cluster;
    start_leader(&cluster, 3, 7);
    struct raft_message message = {.type = RAFT_MESSAGE_APPEND_REPLY, .from = 3, .to = 2};
    message.term = cluster_status(&cluster, 2).term + 1;
    message.append_reply.rejected = true;
    (void)cluster_receive(&cluster, &message);
    CU_ASSERT_EQUAL(cluster_status(&cluster, 2).term, message.term);
    CU_ASSERT_EQUAL(cluster_status(&cluster, 2).leader, RAFT_ID_NONE);
    CU_ASSERT(has_lease(&cluster));
    CU_ASSERT_FALSE(votes(&cluster, 3, 2, false));
    struct raft_vote vote = {100, message.term, false};
    (void)letter_pre_vote(&cluster, 3, 2, message.term + 1, vote);
    CU_ASSERT_EQUAL(letter_vote_reply(&cluster), -1);
    cluster.now_ms += PROMISE_MS;
    CU_ASSERT_FALSE(has_lease(&cluster));
    CU_ASSERT(votes(&cluster, 3, 2, false));
    cluster_deinit(&cluster);
}

/* It does not know any more whom it promised what, but for how long. */
UNIT_TEST(raft_leases, promise_outlives_a_restart)
{
    struct cluster cluster;
    start_leader(&cluster, 3, 8);
    cluster.promised_ms = 400; /* by other options than those of now */
    cluster_start(&cluster, 2);
    CU_ASSERT(has_lease(&cluster));
    CU_ASSERT_FALSE(votes(&cluster, 3, 2, false));
    uint64_t term = cluster_status(&cluster, 2).term;
    uint64_t end_ms = cluster.now_ms + 400;
    cluster_isolate(&cluster, 2, true);
    while (cluster.nodes[2].deadline_ms < end_ms) {
        cluster_expire(&cluster, 2);
        CU_ASSERT_EQUAL(cluster_status(&cluster, 2).role, RAFT_FOLLOWER);
    }
    cluster.now_ms = end_ms - 1;
    CU_ASSERT_FALSE(votes(&cluster, 3, 2, false));
    CU_ASSERT_EQUAL(cluster_status(&cluster, 2).term, term);
    cluster.now_ms = end_ms;
    CU_ASSERT(votes(&cluster, 3, 2, false));
    cluster_deinit(&cluster);
}

/* A new cluster, and one of a single node, have nobody who could hold a promise. */
UNIT_TEST(raft_leases, who_promised_nothing_does_not_wait)
{
    struct cluster cluster;
    cluster_init(&cluster, 3, 0, 9);
    cluster.promised_ms = 400;
    cluster_start_all(&cluster);
    cluster_run(&cluster, 350);
    CU_ASSERT_NOT_EQUAL(cluster_leader(&cluster), RAFT_ID_NONE);
    cluster_deinit(&cluster);
    cluster_init(&cluster, 1, 0, 10);
    cluster.promised_ms = 400;
    cluster_start(&cluster, 1);
    cluster_start(&cluster, 1);
    CU_ASSERT_EQUAL(cluster_leader(&cluster), 1);
    cluster_deinit(&cluster);
}

/* ---- When there is none ---- */

/* Thesis 6.4.1: "a leadership transfer would make another server become leader before its election
 * timeout"; the message that does it may arrive at any time. */
UNIT_TEST(raft_leases, end_before_leadership_is_handed_over)
{
    struct cluster cluster;
    start_leader(&cluster, 3, 11);
    CU_ASSERT(has_lease(&cluster));
    CU_ASSERT_EQUAL(cluster_transfer(&cluster, 1, 2), RESULT_OK);
    CU_ASSERT_PTR_NOT_NULL(cluster_find_mail(&cluster, RAFT_MESSAGE_TIMEOUT_NOW, 1, 2));
    CU_ASSERT_FALSE(has_lease(&cluster));
    /* It is lost, or only late: the leader stays, and asks. */
    cluster_isolate(&cluster, 2, true);
    cluster_run(&cluster, 1000);
    CU_ASSERT_EQUAL(cluster_status(&cluster, 1).role, RAFT_LEADER);
    CU_ASSERT_EQUAL(cluster_status(&cluster, 1).transfer_to, RAFT_ID_NONE);
    CU_ASSERT_FALSE(has_lease(&cluster));
    /* For whoever it was sent to voters break their word. */
    cluster_isolate(&cluster, 2, false);
    CU_ASSERT_FALSE(votes(&cluster, 2, 3, false));
    CU_ASSERT(votes(&cluster, 2, 3, true));
    cluster_deinit(&cluster);
}

/* Another majority may count as soon as a change of the members is in a log. */
UNIT_TEST(raft_leases, wait_while_members_change)
{
    struct cluster cluster;
    start_leader(&cluster, 3, 12);
    CU_ASSERT_EQUAL(cluster_change(&cluster, 1, RAFT_CHANGE_REMOVE, 3, false), RESULT_OK);
    CU_ASSERT_FALSE(has_lease(&cluster));
    cluster_deliver_all(&cluster);
    CU_ASSERT(has_lease(&cluster));
    cluster_deinit(&cluster);
}

/* A disk that the configuration does not name yet can be lost, and a new one votes at once. */
UNIT_TEST(raft_leases, count_on_recorded_disks_only)
{
    struct cluster cluster;
    cluster_init(&cluster, 3, 0, 13);
    cluster_forget_disks(&cluster);
    cluster_start_all(&cluster);
    raft_use_leases(cluster.nodes[1].raft, true);
    cluster_isolate(&cluster, 3, true);
    cluster_elect(&cluster, 1);
    cluster_run(&cluster, 60);
    CU_ASSERT(has_lease(&cluster)); /* 2 is recorded by now */
    cluster_isolate(&cluster, 3, false);
    cluster_isolate(&cluster, 2, true);
    cluster.now_ms += LEASE_MS;
    struct raft_message reply = {.type = RAFT_MESSAGE_HEARTBEAT_REPLY, .from = 3, .to = 1};
    reply.term = cluster_status(&cluster, 1).term;
    reply.heartbeat_reply = (struct raft_heartbeat_reply){1, 77, 10 * PROMISE_MS, 0};
    (void)cluster_receive(&cluster, &reply);
    CU_ASSERT_FALSE(has_lease(&cluster));
    cluster_deinit(&cluster);
}
