/* test_copies.c -- what WAIT counts, and the subscriptions by which a follower learns it. */
#include "replica/members/copies.h"
#include "replica/settings/settings.h"
#include "unit/replica/lone.h"

static void receive_progress(uint64_t term)
{
    lone_receive(2, (struct peer_message){.type = PEER_MESSAGE_PROGRESS,
                                          .progress = {term, 4, {10, 10, 10, 9}}});
}

static uint32_t count_subscriptions(void)
{
    copies_watch(lone);
    copies_turn(lone);
    return lone_take_sent(PEER_MESSAGE_PROGRESS_WANTED);
}

static void subscribe(uint64_t peer)
{
    lone_receive(peer, (struct peer_message){.type = PEER_MESSAGE_PROGRESS_WANTED,
                                             .progress_wanted = lone->status.term});
}

static uint32_t count_reports(void)
{
    copies_turn(lone);
    return lone_take_sent(PEER_MESSAGE_PROGRESS);
}

UNIT_TEST(replica_copies, a_report_counts_for_a_second_and_only_in_its_term)
{
    lone_open(5);
    lone_follow(2);
    receive_progress(lone->status.term - 1);
    CU_ASSERT_EQUAL(copies_count(lone, 9), 2);
    receive_progress(lone->status.term);
    lone_pass(999);
    CU_ASSERT_EQUAL(copies_count(lone, 9), 4);
    CU_ASSERT_EQUAL(copies_count(lone, 10), 3);
    CU_ASSERT_EQUAL(copies_count(lone, 11), 2);
    lone_pass(1);
    CU_ASSERT_EQUAL(copies_count(lone, 9), 2);
    receive_progress(lone->status.term);
    lone_follow(3);
    CU_ASSERT_EQUAL(copies_count(lone, 9), 2);
    lone_close();
}

UNIT_TEST(replica_copies, a_learner_counts_a_whole_majority_and_a_node_without_a_cluster_none)
{
    lone_open_with(&(struct lone_setup){.members = 4, .learners = 1 << SELF});
    CU_ASSERT_EQUAL(copies_count(lone, 1), 2);
    lone_close();
    lone_open(0);
    CU_ASSERT_EQUAL(copies_count(lone, 1), 0);
    lone_close();
}

UNIT_TEST(replica_copies, a_subscription_is_renewed_after_200_ms_and_in_a_new_term)
{
    lone_open(3);
    lone_follow(2);
    CU_ASSERT_EQUAL(count_subscriptions(), 1);
    lone_pass(199);
    CU_ASSERT_EQUAL(count_subscriptions(), 0);
    lone_pass(1);
    CU_ASSERT_EQUAL(count_subscriptions(), 1);
    lone_follow(3);
    CU_ASSERT_EQUAL(count_subscriptions(), 1);
    lone_close();
}

UNIT_TEST(replica_copies, only_another_leader_that_knows_the_message_gets_a_subscription)
{
    lone_open(3);
    lone_follow(2);
    copies_watch(lone);
    lone_lose_leader();
    CU_ASSERT_EQUAL(count_subscriptions(), 0);
    lone_follow(2);
    settings_note_peer(lone, 2, LEVEL_FOLLOWER_WAIT - 1);
    CU_ASSERT_EQUAL(count_subscriptions(), 0);
    lone_lead();
    CU_ASSERT_EQUAL(count_subscriptions(), 0);
    lone_close();
}

UNIT_TEST(replica_copies, each_subscriber_gets_the_changes_of_the_others_for_a_second)
{
    lone_open(3);
    lone_lead();
    subscribe(2);
    subscribe(3);
    subscribe(3);
    CU_ASSERT_EQUAL(count_reports(), 2);
    CU_ASSERT_EQUAL(count_reports(), 0);
    lone_pass(999);
    uint64_t index = lone_append_skip(1, 1);
    lone_forget();
    CU_ASSERT_EQUAL(count_reports(), 2);
    lone_acknowledge(2, index);
    CU_ASSERT_EQUAL(count_reports(), 1);
    lone_pass(1);
    lone_acknowledge(3, index);
    CU_ASSERT_EQUAL(count_reports(), 0);
    subscribe(3);
    lone_follow(2);
    CU_ASSERT_EQUAL(count_reports(), 0);
    lone_close();
}

UNIT_TEST(replica_copies, a_leader_keeps_no_more_subscribers_than_there_can_be_members)
{
    lone_open(LIMIT_MEMBERS);
    lone_lead();
    for (uint64_t peer = 2; peer <= LIMIT_MEMBERS + 2; peer++) {
        subscribe(peer);
    }
    CU_ASSERT_EQUAL(count_reports(), LIMIT_MEMBERS);
    lone_close();
}
