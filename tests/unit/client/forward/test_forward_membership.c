/* test_forward_membership.c -- the clients of a shard that has not joined yet, or is removed. */
#include <stdio.h>
#include <string.h>

#include "lib/unit.h"
#include "replica/service.h"
#include "unit/client/forward/forward_lab.h"

/* They would seem to succeed for all shards. */
static const char *const of_whole_cluster[] = {"DBSIZE",
                                               "KEYS *",
                                               "SCAN 0",
                                               "RANDOMKEY",
                                               "FLUSHALL",
                                               "SUBSCRIBE x",
                                               "PSUBSCRIBE x",
                                               "PUBLISH x y",
                                               "CLIENT SESSION s 2",
                                               "QUORUM CHANGES",
                                               "EVAL return(7) 0",
                                               "CLIENT TRACKING ON BCAST",
                                               "QUORUM FORGET-SESSIONS"};

static void expect_refusals(uint32_t site, const char *error)
{
    for (size_t i = 0; i < sizeof(of_whole_cluster) / sizeof(of_whole_cluster[0]); i++) {
        shard_lab_expect(site, of_whole_cluster[i], error);
    }
    shard_lab_expect(site, "MGET b c", error);
    forward_lab_expect(shard_lab_client(site), "CLIENT ROUTING SHARD;DBSIZE", "+OK :0");
    shard_lab_expect(site, "SUBSCRIBE x", error);
    shard_lab_expect(site, "PUBLISH x y", error);
}

static void open_with_drained_shard(void)
{
    forward_lab_open(1);
    CU_ASSERT_EQUAL(shard_lab_move("10923-16383", 1), MOVE_DONE);
}

UNIT_TEST(forward_membership, a_session_resumes_on_a_shard_that_has_all_slots_but_not_its_record)
{
    open_with_drained_shard();
    CU_ASSERT_EQUAL(shard_lab_move("0-5460", 1), MOVE_DONE);
    forward_lab_expect(shard_lab_client(2), "CLIENT SESSION s;EVAL return(7) 0", ":1 :7");
    forward_lab_expect(shard_lab_client(0), "CLIENT SESSION s 2;INCR a", ":2 :1");
    forward_lab_close();
}

static void remove_shard(void)
{
    shard_lab_expect(0, "QUORUM REMOVE-SHARD 2", "+OK");
    for (uint32_t ms = 0; shard_lab_state(2)->standing != SHARD_REMOVED; ms += 10) {
        CU_ASSERT_FATAL(ms < 4000);
        shard_lab_run(10);
    }
}

UNIT_TEST(forward_membership, a_shard_that_has_yet_to_join_does_not_answer_for_the_cluster)
{
    forward_lab_open(1);
    struct lab_node *first = shard_lab_leader(0);
    lab_crash(first);
    (void)shard_lab_add(&(struct lab_options){.nodes_count = 1, .seed = 1}, first);
    expect_refusals(3, "-CLUSTERDOWN this cluster has not become a shard");
    forward_lab_close();
}

UNIT_TEST(forward_membership, a_pipeline_waits_only_once_for_its_shard_to_join)
{
    forward_lab_open(1);
    struct lab_node *first = shard_lab_leader(0);
    const uint64_t timeout_ms = replica_options(first->replica)->request_timeout_ms;
    lab_crash(first);
    (void)shard_lab_add(&(struct lab_options){.nodes_count = 1, .seed = 1}, first);
    struct lab_client *client = shard_lab_client(3);
    const uint32_t count = client->replies_count + forward_lab_say(client, "GET a;INCR b;GET c");
    shard_lab_run(timeout_ms - 50);
    CU_ASSERT_EQUAL(client->replies_count, count - 3);
    shard_lab_run(100);
    CU_ASSERT_EQUAL(client->replies_count, count);
    (void)forward_lab_say(client, "GET a");
    shard_lab_run(timeout_ms - 50);
    CU_ASSERT_EQUAL(client->replies_count, count);
    forward_lab_close();
}

UNIT_TEST(forward_membership, a_removed_shard_does_not_answer_for_the_cluster)
{
    open_with_drained_shard();
    struct lab_client *cache = shard_lab_client(2);
    forward_lab_expect(cache, "CLIENT TRACKING ON BCAST", "+OK");
    remove_shard();
    CU_ASSERT_PTR_NULL(cache->session);
    expect_refusals(2, "-WRONGSHARD");
    shard_lab_expect(2, "SCRIPT LOAD return(7)", "-WRONGSHARD");
    forward_lab_close();
}

UNIT_TEST(forward_membership, a_removed_shard_completes_the_commands_that_it_has_taken)
{
    open_with_drained_shard();
    struct lab_client *client = shard_lab_client(2);
    forward_lab_lose_calls(2, 1 << CALL_RUN);
    (void)forward_lab_say(client, "MSET b 1 c 1;INCR c;EVAL return(7) 0;PUBLISH x y");
    shard_lab_expect(1, "SUBSCRIBE x", "*3");
    forward_lab_run_to_lock(1);
    remove_shard();
    forward_lab_heal();
    shard_lab_run(1000);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(client, 0), "+OK\r\n:2\r\n:7\r\n:0\r\n");
    CU_ASSERT_PTR_NOT_NULL(strstr(lab_client_hear(shard_lab_client(1), 0), "message"));
    forward_lab_expect(shard_lab_client(0), "MGET b c", "*2 $1 1 $1 2");
    shard_lab_close();
}

UNIT_TEST(forward_membership, a_write_without_keys_is_answered_while_its_shard_is_removed)
{
    forward_lab_open(3);
    CU_ASSERT_EQUAL(shard_lab_move("10923-16383", 1), MOVE_DONE);
    struct lab_client *client = shard_lab_client(2);
    lab_client_say(shard_lab_client(0), "QUORUM REMOVE-SHARD 2");
    for (uint32_t ms = 0; shard_lab_state(2)->standing != SHARD_REMOVED; ms++) {
        CU_ASSERT_FATAL(ms < 4000);
        lab_client_say(client, "PUBLISH x y");
        shard_lab_run(1);
    }
    shard_lab_run(1000);
    CU_ASSERT_PTR_NULL(strchr(lab_client_hear(client, 0), '-'));
    shard_lab_close();
}

UNIT_TEST(forward_membership, a_client_that_blocks_on_a_removed_shard_is_sent_elsewhere)
{
    open_with_drained_shard();
    struct lab_client *client = shard_lab_client(2);
    lab_client_say(client, "BLPOP b 0");
    shard_lab_run(100);
    remove_shard();
    CU_ASSERT_NSTRING_EQUAL(lab_client_hear(client, 1000), "-WRONGSHARD", 11);
    shard_lab_close();
}

UNIT_TEST(forward_membership, a_transaction_for_all_shards_needs_no_reply_from_a_removed_one)
{
    open_with_drained_shard();
    struct lab_client *client = shard_lab_client(1);
    forward_lab_lose_calls(1, 1 << CALL_FINISH);
    (void)forward_lab_say(client, "SET b 1;MULTI;DBSIZE;FLUSHALL;EXEC");
    shard_lab_run(100);
    (void)lab_client_hear(client, 0);
    remove_shard();
    forward_lab_heal();
    CU_ASSERT_STRING_EQUAL(lab_client_hear(client, 2000), "*2\r\n:1\r\n+OK\r\n");
    shard_lab_close();
}

/* A follower that is behind takes the commands as a node without shards does. */
static const char *ask_unaware_follower(struct lab_client *client, const char *commands, bool moves)
{
    const struct lab_options options = {.nodes_count = 3, .seed = 1};
    shard_lab_open(0, 0);
    struct lab *first = shard_lab_add(&options, NULL);
    struct lab_node *follower = &first->nodes[(shard_lab_leader(0)->number + 1) % 3];
    forward_lab_expect(shard_lab_client(0), "MSET a 1 b 1", "+OK");
    lab_client_open(client, follower, NULL);
    forward_lab_expect(client, "DBSIZE", ":2");
    lab_isolate(follower);
    (void)shard_lab_add(&options, shard_lab_leader(0));
    shard_lab_run(300);
    if (moves) {
        (void)shard_lab_begin_move(SHARD_LAB_SLOT_A, 1);
        shard_lab_run_to_phase(0, MOVE_RELEASED);
    }
    (void)forward_lab_say(client, commands);
    lab_network_heal(&first->network);
    shard_lab_run(2000);
    return lab_client_hear(client, 0);
}

UNIT_TEST(forward_membership, a_command_for_all_keys_from_before_a_move_is_not_run_on_one_shard)
{
    static const char *const cases[][2] = {
        {"DBSIZE;CLIENT SESSION s", ":2\r\n:1\r\n"}, /* no slot has moved */
        {"FLUSHALL", "-TRYAGAIN"},
        {"SWAPDB 0 1", "-TRYAGAIN"},
        {"DBSIZE", "-TRYAGAIN"},
        {"MULTI;KEYS *;EXEC", "-TRYAGAIN"},
        {"MULTI;SET b 1;FLUSHDB;EXEC", "-TRYAGAIN"},
        {"EVAL redis.call('flushall') 0", "-TRYAGAIN"},
        {"EVAL_RO return(redis.call('dbsize')) 0", "-TRYAGAIN"}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct lab_client client;
        const char *replies = ask_unaware_follower(&client, cases[i][0], i > 0);
        if (strstr(replies, cases[i][1]) == NULL) {
            printf("%s: %s\n", cases[i][0], replies);
            CU_FAIL("the reply is wrong");
        }
        forward_lab_expect(&client, "EXISTS a b", ":2");
        lab_client_deinit(&client);
        shard_lab_close();
    }
}

UNIT_TEST(forward_membership, a_flush_needs_no_reply_from_the_successor_of_a_removed_shard)
{
    open_with_drained_shard();
    struct lab_client *client = shard_lab_client(1);
    forward_lab_lose_calls(1, 1 << CALL_RUN);
    lab_client_say(client, "FLUSHALL");
    shard_lab_run(100);
    forward_lab_heal();
    forward_lab_lose_answers(1);
    shard_lab_run(300); /* it commits, but the origin does not hear that yet */
    remove_shard();
    (void)shard_lab_add(&(struct lab_options){.nodes_count = 1, .seed = 2}, shard_lab_leader(0));
    shard_lab_run(500);
    CU_ASSERT_EQUAL(shard_lab_state(3)->number, 2);
    forward_lab_heal();
    CU_ASSERT_STRING_EQUAL(lab_client_hear(client, 2000), "+OK\r\n");
    shard_lab_close();
}

UNIT_TEST(forward_membership, a_read_only_script_from_before_a_removal_is_sent_elsewhere)
{
    shard_lab_open(3, 3);
    struct lab_node *follower = &shard_lab.labs[2]->nodes[(shard_lab_leader(2)->number + 1) % 3];
    struct lab_client client;
    lab_client_open(&client, follower, NULL);
    lab_isolate(follower);
    remove_shard();
    lab_client_say(&client, "EVAL_RO return(redis.call('GET','a')) 0");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&client, 10), "");
    lab_network_heal(&follower->lab->network);
    CU_ASSERT(unit_begins(lab_client_hear(&client, 2000), "-MOVED "));
    lab_client_deinit(&client);
    shard_lab_close();
}

/* Only a call waits properly for a lock that the removed shard has sent late. */
UNIT_TEST(forward_membership, the_last_shard_uses_calls_for_a_while_after_its_last_lock)
{
    open_with_drained_shard();
    remove_shard();
    CU_ASSERT_EQUAL(shard_lab_move("5461-16383", 0), MOVE_DONE);
    forward_lab_expect(shard_lab_client(1), "FLUSHALL", "+OK");
    shard_lab_expect(0, "QUORUM REMOVE-SHARD 1", "+OK");
    CU_ASSERT_EQUAL(forward_lab_figures().locks, 0);
    CU_ASSERT(calls_are_needed(shard_lab_leader(0)->replica));
    shard_lab_run(60000);
    CU_ASSERT_FALSE(calls_are_needed(shard_lab_leader(0)->replica));
    shard_lab_close();
}

static bool is_not_for_newcomer(struct lab_node *from, struct lab_node *to, struct slice bytes)
{
    (void)from;
    (void)bytes;
    return to->lab->options.site != 2;
}

UNIT_TEST(forward_membership, a_shard_joins_although_its_contact_is_removed_and_shard_0_restarts)
{
    shard_lab_open(2, 1);
    struct lab_node *first = shard_lab_leader(0);
    shard_lab.filter = is_not_for_newcomer;
    (void)shard_lab_add(&(struct lab_options){.nodes_count = 1, .seed = 1}, shard_lab_leader(1));
    shard_lab_run(1000);
    CU_ASSERT(shards_catalog(first->replica)->shards[2].exists);
    shard_lab_expect(0, "QUORUM REMOVE-SHARD 1", "+OK");
    lab_crash(shard_lab_leader(1));
    lab_crash(first);
    shard_lab_run(1000);
    shard_lab.filter = NULL;
    lab_start(first);
    shard_lab_run(5000);
    CU_ASSERT_EQUAL(shard_lab_state(2)->standing, SHARD_MEMBER);
    shard_lab_close();
}

UNIT_TEST(forward_membership, the_first_call_to_the_successor_of_a_removed_shard_is_sent)
{
    open_with_drained_shard();
    shard_lab_expect(1, "DBSIZE", ":0");
    shard_lab_run(60000); /* until the link is idle */
    remove_shard();
    (void)shard_lab_add(&(struct lab_options){.nodes_count = 1, .seed = 2}, shard_lab_leader(0));
    shard_lab_run(500);
    CU_ASSERT_EQUAL(shard_lab_state(3)->number, 2);
    struct lab_node *node = shard_lab_leader(1);
    lab_begin_turn(node);
    struct open_call *open = calls_open(node->replica, 2, true, NULL);
    calls_send(node->replica, open, &(struct call){.kind = CALL_READ},
               replica_now_ms(node->replica) + 1000);
    shard_lab_run(500);
    CU_ASSERT(calls_answer(open) != NULL && calls_answer(open)->outcome == CALL_DONE);
    calls_close(open);
    shard_lab_close();
}
