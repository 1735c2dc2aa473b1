/* test_role.c -- what a node logs and counts when its leader changes, and whom it takes for alive.
 */
#include "replica/members/announce.h"
#include "replica/settings/settings.h"
#include "unit/replica/lone.h"

static void campaign(void)
{
    lone_wake(3 * LONE_ELECTION_MS);
}

static void follow_2(void)
{
    lone_follow(2);
}

static void follow_3(void)
{
    lone_follow(3);
}

UNIT_TEST(replica_role, each_change_is_logged_once_and_only_a_new_leader_is_counted)
{
    static const char *const texts[] = {"became leader, ", "is no longer leader", "follows ",
                                        "lost its leader"};
    static const struct {
        void (*change)(void);
        uint32_t logged[4];
        uint64_t leader_changes;
    } steps[] = {
        {lone_lose_leader, {0, 0, 0, 0}, 0}, {follow_2, {0, 0, 1, 0}, 1},
        {follow_2, {0, 0, 0, 0}, 1},         {lone_lose_leader, {0, 0, 0, 1}, 1},
        {follow_2, {0, 0, 1, 0}, 1},         {follow_3, {0, 0, 1, 0}, 2},
        {lone_lead, {1, 0, 1, 1}, 4},        {follow_3, {0, 1, 1, 0}, 5},
        {lone_lead, {1, 0, 1, 1}, 7},        {campaign, {0, 1, 0, 0}, 7},
    };
    for (size_t text = 0; text < COUNT(texts); text++) {
        lone_open(3);
        for (size_t i = 0; i < COUNT(steps); i++) {
            ASSERT_LOGS(steps[i].change(), texts[text], steps[i].logged[text]);
            CU_ASSERT_EQUAL(lone->leader_changes, steps[i].leader_changes);
        }
        lone_close();
    }
}

static uint32_t count_announcements(void)
{
    announce_turn(lone);
    return lone_take_sent(PEER_MESSAGE_NODE_INFO);
}

UNIT_TEST(replica_role, a_node_announces_itself_every_five_seconds_and_when_it_stops_leading)
{
    lone_open(3);
    CU_ASSERT_EQUAL(count_announcements(), 2);
    lone_lead();
    lone_pass(4999);
    CU_ASSERT_EQUAL(count_announcements(), 0);
    CU_ASSERT_EQUAL(announce_deadline_ms(lone), lone->now_ms + 1);
    lone_pass(1);
    CU_ASSERT_EQUAL(count_announcements(), 2);
    lone_follow(2);
    CU_ASSERT_EQUAL(count_announcements(), 2);
    lone_close();
    lone_open(1);
    CU_ASSERT_EQUAL(announce_deadline_ms(lone), UINT64_MAX);
    lone_close();
}

UNIT_TEST(replica_role, a_peer_is_heard_while_it_is_connected_and_has_spoken_lately)
{
    lone_open(3);
    CU_ASSERT_FALSE(replica_is_heard(lone, 2));
    CU_ASSERT_EQUAL(replica_silent_ms(lone, SELF), 0);
    lone_receive_info(2, (struct peer_node_info){0});
    lone_follow(2);
    lone_pass(REPLICA_SILENT_MS_MAX);
    lone_follow(2);
    CU_ASSERT_TRUE(replica_is_heard(lone, 2));
    lone_host.link.is_connected = false;
    CU_ASSERT_FALSE(replica_is_heard(lone, 2));
    lone_host.link.is_connected = true;
    lone_pass(1);
    CU_ASSERT_FALSE(replica_is_heard(lone, 2));
    lone_close();
}

UNIT_TEST(replica_role, a_former_leader_is_heard_only_if_it_spoke_around_the_change_or_later)
{
    for (uint64_t early_ms = 100; early_ms <= 101; early_ms++) {
        lone_open(3);
        lone_follow(2);
        lone_receive_info(2, (struct peer_node_info){0});
        lone_receive_info(3, (struct peer_node_info){0});
        lone_pass(early_ms);
        lone_lose_leader();
        lone_follow(STRANGER);
        CU_ASSERT_EQUAL(replica_is_heard(lone, 2), early_ms == 100);
        CU_ASSERT_TRUE(replica_is_heard(lone, 3));
        lone_close();
    }
}

UNIT_TEST(replica_role, strangers_displace_each_other_and_never_a_member)
{
    lone_open(3);
    for (uint64_t id = 2; id < 2 * LIMIT_MEMBERS; id++) {
        settings_note_peer(lone, id, LEVEL_LATEST);
        lone_receive_info(id, (struct peer_node_info){.tls_port = (uint16_t)id});
        CU_ASSERT_EQUAL(settings_level_of(lone, id), LEVEL_LATEST);
        const struct peer_node_info *info = replica_peer_info(lone, id);
        CU_ASSERT(info != NULL && info->tls_port == id);
    }
    uint32_t levels = 0;
    uint32_t infos = 0;
    for (uint64_t id = 2; id < 2 * LIMIT_MEMBERS; id++) {
        levels += settings_level_of(lone, id) != 0;
        infos += replica_peer_info(lone, id) != NULL;
        CU_ASSERT(id > 3 || (levels == id - 1 && infos == id - 1));
    }
    CU_ASSERT_EQUAL(settings_level_of(lone, LIMIT_MEMBERS + 1), LEVEL_LATEST);
    CU_ASSERT(levels == LIMIT_MEMBERS && infos == LIMIT_MEMBERS);
    lone_close();
}

UNIT_TEST(replica_role, a_peer_has_the_http_address_that_it_reports_unless_its_port_is_closed)
{
    lone_open(3);
    lone_receive_info(2, (struct peer_node_info){.http_address = "a:1"});
    CU_ASSERT_STRING_EQUAL(replica_node_http_address(lone, 2), "a:1");
    lone_receive_info(2, (struct peer_node_info){.http_address = "a:1", .is_http_closed = true});
    CU_ASSERT_STRING_EQUAL(replica_node_http_address(lone, 2), "");
    CU_ASSERT_EQUAL(replica_silent_ms(lone, RAFT_ID_NONE), UINT64_MAX);
    lone_close();
}

UNIT_TEST(replica_role, a_leader_is_overdue_after_one_election_timeout_of_silence)
{
    lone_open(3);
    CU_ASSERT_FALSE(raft_is_leader_overdue(lone->raft, 10 * LONE_ELECTION_MS));
    lone_follow(2);
    CU_ASSERT_FALSE(raft_is_leader_overdue(lone->raft, lone->now_ms - 1));
    CU_ASSERT_FALSE(raft_is_leader_overdue(lone->raft, lone->now_ms + LONE_ELECTION_MS));
    CU_ASSERT_TRUE(raft_is_leader_overdue(lone->raft, lone->now_ms + LONE_ELECTION_MS + 1));
    lone_close();
}

UNIT_TEST(replica_role, a_leader_is_given_up_when_it_campaigns_for_a_later_term)
{
    lone_open(3);
    lone_follow(2);
    lone_receive_raft(2, (struct raft_message){.type = RAFT_MESSAGE_PRE_VOTE});
    CU_ASSERT_EQUAL(lone->status.leader, 2);
    lone_receive_raft(
        2, (struct raft_message){.type = RAFT_MESSAGE_PRE_VOTE, .term = lone->status.term + 1});
    CU_ASSERT_EQUAL(lone->status.leader, RAFT_ID_NONE);
    lone_close();
}

UNIT_TEST(replica_role, a_leader_is_settled_once_it_has_committed_in_its_term)
{
    lone_open(3);
    CU_ASSERT_FALSE(lone->status.is_leader_settled);
    lone_follow(2);
    uint64_t index = lone_append(slice_of(NULL, 0));
    CU_ASSERT_FALSE(lone->status.is_leader_settled);
    lone_commit(index);
    CU_ASSERT_TRUE(lone->status.is_leader_settled);
    lone_close();
}
