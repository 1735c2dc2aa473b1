/* test_wait.c -- WAIT and WAITAOF count the same copies on every node, and never too many. */
#include <stdio.h>
#include <stdlib.h>

#include "replica/service.h"
#include "unit/client/four_clients.h"
#include "wire/peer_body.h"

/* Opens three nodes. Client *own is on a follower, and *other is the second follower. */
static struct lab_node *open_followers(uint64_t seed, uint32_t *own, struct lab_node **other)
{
    struct lab_node *leader = four_open(seed);
    *own = (leader->number + 1) % 3;
    *other = &four.lab.nodes[(leader->number + 2) % 3];
    return leader;
}

UNIT_TEST(client_wait, every_node_counts_both_others)
{
    (void)four_open(1);
    for (uint32_t i = 0; i < 3; i++) {
        EXPECT(i, "WAIT 2 0", ":2\r\n");
        EXPECT(i, "SET a 1", "+OK\r\n");
        EXPECT(i, "WAIT 2 0", ":2\r\n");
        EXPECT(i, "SET a 2", "+OK\r\n");
        EXPECT(i, "WAITAOF 1 2 0", "*2\r\n:1\r\n:2\r\n");
        EXPECT(i, "WAIT 3 20", ":2\r\n");
    }
    four_close();
}

UNIT_TEST(client_wait, a_follower_waits_for_a_member_that_lacks_the_write)
{
    uint32_t own;
    struct lab_node *other;
    (void)open_followers(2, &own, &other);
    EXPECT(own, "WAIT 2 0", ":2\r\n"); /* its report is about earlier entries */
    lab_crash(other);
    EXPECT(own, "SET a 1", "+OK\r\n");
    EXPECT(own, "WAIT 2 20", ":1\r\n");
    lab_client_say(&four.clients[own], "WAIT 2 0");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&four.clients[own], 3000), "");
    lab_start(other);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&four.clients[own], 2000), ":2\r\n");
    four_close();
}

UNIT_TEST(client_wait, lost_frames_and_a_new_leader_only_delay_the_answer)
{
    uint32_t own;
    struct lab_node *other;
    struct lab_node *leader = open_followers(3, &own, &other);
    EXPECT(own, "SET a 1", "+OK\r\n");
    four.lab.network.lost_type = PEER_FRAME_PROGRESS;
    EXPECT(own, "WAIT 2 0", "");
    four.lab.network.lost_type = 0;
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&four.clients[own], 500), ":2\r\n");
    EXPECT(own, "SET a 2", "+OK\r\n");
    EXPECT(leader->number, "SET a 3", "+OK\r\n");
    lab_crash(other);
    EXPECT(own, "SET a 4", "+OK\r\n");
    EXPECT(leader->number, "SET a 5", "+OK\r\n");
    EXPECT(own, "WAIT 2 0", "");
    EXPECT(leader->number, "WAIT 2 0", "");
    /* The two waiting clients' nodes exchange their roles. */
    struct lab_client admin = {0};
    char words[64];
    (void)snprintf(words, sizeof(words), "QUORUM TRANSFER node-%u", own + 1);
    lab_client_open(&admin, leader, NULL);
    CU_ASSERT_STRING_EQUAL(lab_client_ask(&admin, words, 1000), "+OK\r\n");
    lab_client_deinit(&admin);
    CU_ASSERT_PTR_EQUAL(lab_leader(&four.lab), &four.lab.nodes[own]);
    EXPECT_HEARD(own, "");
    EXPECT_HEARD(leader->number, "");
    lab_start(other);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&four.clients[own], 2000), ":2\r\n");
    EXPECT_HEARD(leader->number, ":2\r\n");
    four_close();
}

UNIT_TEST(client_wait, a_report_of_an_earlier_term_is_not_counted)
{
    uint32_t own;
    struct lab_node *other;
    struct lab_node *leader = open_followers(4, &own, &other);
    struct lab_node *node = &four.lab.nodes[own];
    lab_crash(other);
    EXPECT(own, "SET a 1", "+OK\r\n");
    uint64_t term = replica_raft_status(node->replica)->term;
    for (uint64_t age = 0; age <= 1; age++) {
        struct peer_message report = {
            .type = PEER_MESSAGE_PROGRESS, .from = lab_id(leader->number), .to = lab_id(own)};
        report.progress = (struct peer_progress){term - 1 + age, 2, {1000, 1000}};
        lab_network_send(&four.lab.network, leader->number, own, &report, four.lab.now_ms,
                         &four.lab.prng);
        lab_run_for(&four.lab, 20);
        EXPECT(own, "WAIT 0 0", age == 0 ? ":1\r\n" : ":2\r\n");
    }
    four_close();
}

UNIT_TEST(client_wait, learners_are_counted_and_can_wait)
{
    static struct lab lab;
    struct lab_client clients[2] = {0};
    lab_open(&lab, &(struct lab_options){.nodes_count = 4, .members_count = 3, .seed = 5});
    CU_ASSERT_PTR_NOT_NULL_FATAL(lab_run_to_leader(&lab, 3000));
    lab_client_open(&clients[0], lab_follower(&lab), NULL);
    CU_ASSERT_EQUAL(lab_client_ask(&clients[0], "QUORUM ADD node-4 10.0.0.4:9000 LEARNER", 1000)[0],
                    ':');
    lab_start(&lab.nodes[3]);
    lab_run_for(&lab, 2000);
    lab_client_open(&clients[1], &lab.nodes[3], NULL);
    for (uint32_t i = 0; i < 2; i++) {
        CU_ASSERT_STRING_EQUAL(lab_client_ask(&clients[i], "SET a 1", 200), "+OK\r\n");
        /* Without a report: a majority has it, of which a learner is no part. */
        CU_ASSERT_STRING_EQUAL(lab_client_ask(&clients[i], "WAIT 0 0", 0),
                               i == 0 ? ":1\r\n" : ":2\r\n");
        CU_ASSERT_STRING_EQUAL(lab_client_ask(&clients[i], "WAIT 3 0", 200), ":3\r\n");
        lab_client_deinit(&clients[i]);
    }
    CU_ASSERT_EQUAL(lab.failures, 0);
    lab_close(&lab);
}

UNIT_TEST(client_wait, in_a_transaction_they_answer_at_once)
{
    uint32_t own = four_open(6)->number;
    EXPECT(own, "MULTI", "+OK\r\n");
    EXPECT(own, "INCR n", "+QUEUED\r\n");
    EXPECT(own, "WAIT 5 0", "+QUEUED\r\n");
    EXPECT(own, "WAITAOF 1 5 0", "+QUEUED\r\n");
    EXPECT(own, "EXEC", "*3\r\n:1\r\n:2\r\n*2\r\n:1\r\n:2\r\n");
    four_close();
}

UNIT_TEST(client_wait, client_unblock_ends_the_wait)
{
    char words[64];
    (void)four_open(7);
    int id = atoi(four_ask(0, "CLIENT ID") + 1);
    (void)snprintf(words, sizeof(words), "CLIENT UNBLOCK %d ERROR", id);
    EXPECT(3, words, ":0\r\n");
    EXPECT(0, "WAITAOF 0 5 0", "");
    EXPECT(3, words, ":1\r\n");
    EXPECT_HEARD(0, "-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n");
    (void)snprintf(words, sizeof(words), "CLIENT UNBLOCK %d", id);
    EXPECT(0, "WAIT 5 0", "");
    EXPECT(3, words, ":1\r\n");
    EXPECT_HEARD(0, ":2\r\n");
    four_close();
}

UNIT_TEST(client_wait, a_report_with_a_partial_index_or_too_many_is_rejected)
{
    static const uint8_t zeros[8 * (LIMIT_MEMBERS + 2)];
    for (size_t size = 0; size <= sizeof(zeros); size++) {
        struct bytes_reader reader = bytes_reader_of(slice_of(zeros, size));
        struct peer_progress progress;
        CU_ASSERT_EQUAL(peer_body_get_progress(&reader, &progress),
                        size > 0 && size % 8 == 0 && size < sizeof(zeros));
    }
}
