/* test_readiness.c -- when a node says that it cannot serve: health, disk and missing replicas. */
#include "command/acl/acl_users.h"
#include "replica/members/health.h"
#include "replica/members/replicas_up.h"
#include "replica/resources/disk_full.h"
#include "replica/snapshot/snapshot.h"
#include "replica/write/forward.h"
#include "replica/write/propose.h"
#include "replica/write/throttle.h"
#include "unit/replica/lone.h"

static struct health_facts facts(void)
{
    struct health_facts out;
    replica_get_health_facts(lone, &out);
    return out;
}

static bool is_out_after_review(void)
{
    replica_review_service(lone);
    return lone->self_info.is_out_of_service;
}

UNIT_TEST(replica_readiness, a_leader_is_reached_until_the_oldest_request_has_waited_too_long)
{
    for (uint32_t is_read_first = 0; is_read_first < 2; is_read_first++) {
        lone_open(3);
        lone_follow(2);
        for (uint32_t i = 0; i < 2; i++) {
            (void)(i == is_read_first ? lone_write(NULL, SLICE_LITERAL("v"))
                                      : replica_join_round(lone));
            forward_batches(lone);
            lone_pass(HEALTH_LEADER_SILENT_MS / 2);
        }
        CU_ASSERT_TRUE(facts().reaches_leader);
        lone_pass(1);
        CU_ASSERT_FALSE(facts().reaches_leader);
        lone_close();
    }
}

UNIT_TEST(replica_readiness, the_facts_tell_a_new_node_from_a_member_and_name_awaited_users)
{
    char text[HEALTH_TEXT_BYTES];
    lone_open(0);
    CU_ASSERT(!facts().is_member && !facts().was_member && !facts().reaches_leader);
    lone_close();
    lone_open(3);
    lone_follow(2);
    CU_ASSERT(facts().is_member && !facts().was_member && !facts().lag.is_fetching_state);
    replica_propose_users(lone, slice_of(NULL, 0));
    replica_describe_health(lone, text);
    CU_ASSERT_STRING_EQUAL(text, "");
    replica_propose_users(lone, SLICE_LITERAL("user ann on\n"));
    replica_describe_health(lone, text);
    CU_ASSERT(unit_begins(text, "clients: the users in this node's configuration"));
    lone->is_state_missing = true;
    CU_ASSERT(facts().lag.is_fetching_state && !replica_knows_users(lone));
    lone->is_state_missing = false;
    snapshot_receive_offer(lone, 2, &(struct peer_snapshot){9, 1, 100, 1});
    CU_ASSERT_TRUE(facts().lag.is_fetching_state);
    lone_close();
}

UNIT_TEST(replica_readiness, each_limit_of_the_judgement_is_itself_still_healthy)
{
    struct health health;
    for (uint64_t over = 0; over < 2; over++) {
        const struct health_facts good = {
            .has_leader = true, .reaches_leader = true, .is_member = true};
        struct health_facts behind = good;
        behind.lag.is_behind = over;
        health_judge_ready(&behind, &health);
        CU_ASSERT_EQUAL(health_is_good(&health), !over);
        struct health_facts slow = good;
        slow.disk_waited_ms = HEALTH_DISK_SLOW_MS + over;
        health_judge_ready(&slow, &health);
        CU_ASSERT_EQUAL(health_is_good(&health), !over);
        slow.disk_waited_ms = HEALTH_DISK_DEAD_MS + over;
        health_judge_alive(&slow, &health);
        CU_ASSERT_EQUAL(health_is_good(&health), !over);
    }
}

UNIT_TEST(replica_readiness, a_node_is_out_of_service_after_two_bad_reviews_or_when_it_stops)
{
    lone_open(3);
    CU_ASSERT_FALSE(is_out_after_review()); /* without a leader no node is better */
    lone_follow(2);
    lone_pass(LONE_ELECTION_MS + 1);
    CU_ASSERT_FALSE(is_out_after_review());
    CU_ASSERT_FALSE(is_out_after_review());
    lone_follow(2);
    lone_host.link.is_connected = false;
    CU_ASSERT_FALSE(is_out_after_review());
    CU_ASSERT_EQUAL(lone_take_sent(PEER_MESSAGE_NODE_INFO), 0);
    CU_ASSERT_TRUE(is_out_after_review());
    CU_ASSERT_EQUAL(lone_take_sent(PEER_MESSAGE_NODE_INFO), 2);
    lone_host.link.is_connected = true;
    CU_ASSERT_FALSE(is_out_after_review());
    replica_note_stop(lone);
    CU_ASSERT_TRUE(is_out_after_review());
    lone_close();
}

UNIT_TEST(replica_readiness, a_full_disk_holds_reads_only_of_a_follower_with_unwritten_entries)
{
    char text[DISK_REFUSAL_BYTES];
    lone_open(3);
    lone_follow(2);
    replica_set_disk_state(lone, REPLICA_DISK_LOW);
    CU_ASSERT_FALSE(disk_full_holds_reads(lone, text));
    (void)lone_append(slice_of(NULL, 0));
    CU_ASSERT_TRUE(disk_full_holds_reads(lone, text));
    lone_wake(3 * LONE_ELECTION_MS);
    CU_ASSERT_FALSE(disk_full_holds_reads(lone, text));
    lone_lead();
    (void)lone_append_skip(1, 1);
    CU_ASSERT_FALSE(disk_full_holds_reads(lone, text));
    lone_follow(2);
    (void)lone_append(slice_of(NULL, 0));
    replica_set_disk_state(lone, REPLICA_DISK_OK);
    CU_ASSERT_FALSE(disk_full_holds_reads(lone, text));
    lone_close();
}

UNIT_TEST(replica_readiness, a_description_names_each_reason_and_is_cut_to_its_buffer)
{
    struct health health;
    char text[HEALTH_TEXT_BYTES] = "";
    health_judge_ready(&(struct health_facts){.is_loading = true, .is_disk_full = true}, &health);
    health_describe(&health, text, 8);
    CU_ASSERT_STRING_EQUAL(text, "leader:");
    CU_ASSERT_PTR_NULL(memchr(text + 8, ':', sizeof(text) - 8));
    health_describe(&health, text, sizeof(text));
    CU_ASSERT(unit_begins(text, "leader: the node is still loading its data"));
    CU_ASSERT_PTR_NOT_NULL(strstr(text, "; disk: disk space is low"));
}

static uint32_t count_announcements(void)
{
    replicas_up_turn(lone);
    return lone_take_sent(PEER_MESSAGE_NODE_INFO);
}

UNIT_TEST(replica_readiness, a_leader_counts_the_replicas_within_the_lag_every_100_ms)
{
    lone_open(3);
    lone->options.min_replicas_lag_seconds = 1;
    lone_follow(2);
    CU_ASSERT_EQUAL(replicas_up_count(lone), 2); /* the leader has not said it yet */
    CU_ASSERT_EQUAL(count_announcements(), 0);
    lone_lead();
    CU_ASSERT_EQUAL(replicas_up_count(lone), 2);
    lone_pass(99);
    CU_ASSERT_EQUAL(count_announcements(), 0);
    lone_pass(1);
    CU_ASSERT_EQUAL(count_announcements(), 2);
    lone_acknowledge(2, lone->status.last_index);
    lone_pass(900);
    CU_ASSERT_EQUAL(replicas_up_count(lone), 2);
    lone_pass(1);
    CU_ASSERT_EQUAL(replicas_up_count(lone), 1);
    lone->options.min_replicas_lag_seconds = UINT32_MAX / 1000;
    CU_ASSERT_EQUAL(replicas_up_count(lone), 2);
    lone_close();
}

static bool is_throttled(void)
{
    throttle_turn(lone);
    return lone->throttle->is_on;
}

UNIT_TEST(replica_readiness, a_leader_slows_down_only_while_its_own_save_is_under_way_and_behind)
{
    lone_open(3);
    lone_lead();
    uint64_t overlong_bytes = lone->options.snapshot.log_bytes / 4 * 7;
    lone->save->log_bytes = lone->save->saved_log_bytes + overlong_bytes + 1;
    CU_ASSERT_FALSE(is_throttled());
    lone->save->phase = SAVE_COMMITTING;
    CU_ASSERT_TRUE(is_throttled());
    CU_ASSERT_EQUAL(lone_take_sent(PEER_MESSAGE_NODE_INFO), 2);
    throttle_note_cut(lone, overlong_bytes);
    CU_ASSERT_EQUAL(throttle_deadline_ms(lone), lone->now_ms + 100);
    uint64_t batch = lone_write(NULL, SLICE_LITERAL("v"));
    lone_pass(99);
    propose_entries(lone);
    CU_ASSERT_FALSE(replica_has_sent(lone, batch));
    lone_pass(1);
    propose_entries(lone);
    CU_ASSERT_TRUE(replica_has_sent(lone, batch));
    lone->save->log_bytes--;
    CU_ASSERT_FALSE(is_throttled());
    lone->save->log_bytes++;
    lone->save->has_failed = true;
    CU_ASSERT_FALSE(is_throttled());
    lone->save->has_failed = false;
    throttle_turn(lone);
    throttle_note_cut(lone, overlong_bytes);
    lone_follow(2);
    CU_ASSERT(!is_throttled() && !throttle_holds(lone));
    lone_close();
}

UNIT_TEST(replica_readiness, a_follower_slows_the_leader_down_only_while_it_is_in_step)
{
    lone_open(3);
    lone_lead();
    lone_receive_info(2, (struct peer_node_info){0});
    CU_ASSERT_FALSE(is_throttled());
    lone_receive_info(3, (struct peer_node_info){.is_save_behind = true});
    for (uint32_t behind = 1; behind <= 257; behind++) {
        uint64_t index = lone_append_skip(1, 1);
        lone_forget();
        lone_acknowledge(2, index);
        CU_ASSERT_EQUAL(is_throttled(), behind <= 256);
    }
    lone_acknowledge(3, lone->status.last_index);
    lone_pass(LONE_ELECTION_MS - 1);
    lone_acknowledge(2, lone->status.last_index);
    CU_ASSERT_TRUE(is_throttled());
    lone_wake(1);
    CU_ASSERT_FALSE(is_throttled());
    lone_close();
}
