/* test_fair_share.c -- an expensive pipeline neither holds up other connections nor loses its
 * order. */
#include <stdio.h>

#include "client/session_internal.h"
#include "lib/unit.h"
#include "replica/apply/work.h"
#include "replica/replica_internal.h"
#include "unit/client/budget_lab.h"
#include "unit/replica/snapshot_lab.h"

enum { PART_STEPS = 20 * 1000, SCRIPTS = 40 };

/* Each uses up a share. */
#define EXPENSIVE "for i = 1, 15000 do end return redis.call('INCR', 'n')"

static struct lab_client other;

static void open_other(struct lab_node *node)
{
    other = (struct lab_client){0};
    lab_client_open(&other, node, NULL);
}

static void close_all(void)
{
    lab_client_deinit(&other);
    close_three();
}

/* Scripts with a read after each, whose replies show their order. */
static void send_pipeline(struct lab_client *client, struct buf *expected)
{
    for (int i = 1; i <= SCRIPTS; i++) {
        budget_lab_send(client, "EVAL", EXPENSIVE);
        lab_client_say(client, "GET n");
        buf_append_format(expected, ":%d\r\n$%d\r\n%d\r\n", i, i < 10 ? 1 : 2, i);
    }
    buf_append_byte(expected, '\0');
}

static void check_pipeline(struct lab_client *client, struct buf *expected)
{
    const char *replies = budget_lab_await(client, 2 * SCRIPTS - client->replies_count);
    CU_ASSERT_STRING_EQUAL(replies, (const char *)buf_slice(expected).bytes);
    buf_deinit(expected);
}

UNIT_TEST(fair_share, others_pass_an_expensive_pipeline_on_every_node)
{
    for (uint32_t i = 0; i < 9; i++) {
        struct lab_client *heavy = &clients[i / 3];
        struct buf expected = {0};
        (void)budget_lab_open(PART_STEPS);
        open_other(&lab.nodes[i % 3]);
        heavy->replies_count = 0;
        send_pipeline(heavy, &expected);
        lab_run_for(&lab, 5);
        lab_client_say(&other, "SET a 1");
        lab_client_say(&other, "GET a");
        CU_ASSERT_STRING_EQUAL(budget_lab_await(&other, 2), "+OK\r\n$1\r\n1\r\n");
        CU_ASSERT(heavy->replies_count < SCRIPTS / 2);
        check_pipeline(heavy, &expected);
        close_all();
    }
}

UNIT_TEST(fair_share, scripts_in_batches_of_their_own_do_not_pile_up_either)
{
    struct lab_node *leader = budget_lab_open(PART_STEPS);
    struct lab_client *heavy = &clients[lab_follower(&lab)->number];
    open_other(leader);
    lab_pause(leader);
    for (int i = 0; i < SCRIPTS; i++) {
        budget_lab_send(heavy, "EVAL", EXPENSIVE);
        lab_run_for(&lab, 1);
    }
    CU_ASSERT(heavy->node->replica->batches.sent_count > SCRIPTS / 2);
    lab_resume(leader);
    lab_run_for(&lab, 5);
    lab_client_say(&other, "INCRBY n 0");
    CU_ASSERT(strtol(budget_lab_await(&other, 1) + 1, NULL, 10) < 5);
    lab_run_for(&lab, 5000);
    expect(&other, "GET n", "$2\r\n40\r\n");
    close_all();
}

/* A leader that applies a jump later than the origin refuses the next batch. The wait after that
 * must not grow from script to script. */
UNIT_TEST(fair_share, a_batch_that_uses_up_the_share_ends_the_backoff)
{
    (void)budget_lab_open(PART_STEPS);
    struct lab_client *heavy = &clients[lab_follower(&lab)->number];
    struct replica *origin = heavy->node->replica;
    expect(heavy, "SET a 1", "+OK\r\n");
    const uint64_t first_wait_ms = origin->refused_wait_ms;
    origin->refused_wait_ms *= 32;
    budget_lab_send(heavy, "EVAL", EXPENSIVE);
    CU_ASSERT_STRING_EQUAL(budget_lab_await(heavy, 1), ":1\r\n");
    CU_ASSERT_EQUAL(origin->refused_wait_ms, first_wait_ms);
    close_three();
}

UNIT_TEST(fair_share, a_pipeline_is_done_once_and_in_order_over_a_change_of_leader)
{
    for (uint32_t ms = 1; ms < 300; ms += 37) {
        struct lab_node *leader = budget_lab_open(PART_STEPS);
        struct lab_client *heavy = &clients[lab_follower(&lab)->number];
        struct buf expected = {0};
        heavy->replies_count = 0;
        send_pipeline(heavy, &expected);
        lab_run_for(&lab, ms);
        lab_crash(leader);
        check_pipeline(heavy, &expected);
        close_three();
    }
}

UNIT_TEST(fair_share, an_origin_that_learns_of_the_jump_from_a_snapshot_sends_the_rest_again)
{
    struct lab_client writer = {0};
    lab_open(&lab, &(struct lab_options){.nodes_count = 3,
                                         .seed = 5,
                                         .script_part_steps = PART_STEPS,
                                         .request_timeout_ms = 600 * 1000,
                                         .snapshot = {.log_entries = 50, .trailing_bytes = 1000}});
    struct lab_node *leader = lab_run_to_leader(&lab, 3000);
    CU_ASSERT_PTR_NOT_NULL_FATAL(leader);
    lab_run_for(&lab, 500);
    lab_client_open(&writer, leader, NULL);
    open_other(lab_follower(&lab));
    lab_pause(leader);
    budget_lab_send(&other, "EVAL", EXPENSIVE);
    lab_run_for(&lab, 5);
    lab_client_say(&other, "INCR n");
    lab_run_for(&lab, 5);
    lab_pause(other.node);
    lab_resume(leader);
    lab_run_for(&lab, 20);
    lab_isolate(other.node);
    snapshot_lab_write(&writer, 1, 400);
    (void)lab_client_hear(&writer, 100);
    CU_ASSERT_STRING_EQUAL(lab_client_ask(&writer, "GET n", 100), "$1\r\n1\r\n");
    lab_resume(other.node);
    lab_run_for(&lab, 100);
    lab_network_heal(&lab.network);
    const char *replies = budget_lab_await(&other, 2);
    CU_ASSERT(unit_begins(replies, "-UNKNOWN"));
    CU_ASSERT_PTR_NOT_NULL(strstr(replies, "\r\n:2\r\n"));
    lab_client_deinit(&other);
    snapshot_lab_close_with(&lab, &writer);
}

UNIT_TEST(fair_share, others_pass_a_pipeline_of_expensive_reads)
{
    for (int is_local = 0; is_local < 2; is_local++) {
        struct lab_node *leader = budget_lab_open(0);
        struct lab_client *heavy = &clients[leader->number];
        open_other(leader);
        expect(heavy, is_local ? "READONLY" : "READWRITE", "+OK\r\n");
        heavy->replies_count = 0;
        for (int i = 0; i < SCRIPTS / 2; i++) {
            budget_lab_send(heavy, "EVAL_RO", "for i = 1, 600000 do end return 1");
        }
        lab_run_for(&lab, 5);
        lab_client_say(&other, "SET a 1");
        CU_ASSERT_STRING_EQUAL(budget_lab_await(&other, 1), "+OK\r\n");
        CU_ASSERT(heavy->replies_count < SCRIPTS / 4);
        CU_ASSERT_EQUAL(strlen(budget_lab_await(heavy, SCRIPTS / 2 - heavy->replies_count)),
                        SCRIPTS / 2 * strlen(":1\r\n"));
        close_all();
    }
}

UNIT_TEST(fair_share, a_write_after_a_long_script_times_out_but_the_script_is_answered)
{
    struct lab_node *leader = budget_lab_open(0);
    struct lab_client *heavy = &clients[leader->number];
    open_other(leader);
    SET_OPTION(leader->replica, request_timeout_ms, 100);
    leader->replica->work->looks_max = 1;
    budget_lab_send(heavy, "EVAL", "for i = 1, 500 do redis.call('INCR', 'n') end return 7");
    lab_client_say(heavy, "INCR n");
    lab_client_say(&other, "SET a 1");
    CU_ASSERT(unit_begins(lab_client_hear(&other, 150), "-UNKNOWN"));
    CU_ASSERT_TRUE(replica_is_paused(leader->replica));
    CU_ASSERT_STRING_EQUAL(budget_lab_await(heavy, 2), ":7\r\n:501\r\n");
    close_all();
}

UNIT_TEST(fair_share, only_its_own_work_extends_the_timeout_of_a_pipeline)
{
    for (int is_cut_off = 0; is_cut_off < 2; is_cut_off++) {
        struct lab_node *leader = budget_lab_open(PART_STEPS * 50);
        struct lab_client *heavy = &clients[leader->number];
        SET_OPTION(leader->replica, request_timeout_ms, 200);
        for (uint32_t i = 0; i < 3; i++) {
            lab.nodes[i].replica->work->looks_max = 200; /* a script takes a few milliseconds */
        }
        heavy->replies_count = 0;
        uint64_t begin_ms = lab.now_ms;
        for (int i = 0; i < 4 * SCRIPTS; i++) {
            budget_lab_send(heavy, "EVAL", "for i = 1, 600000 do end return 1");
        }
        if (is_cut_off) {
            lab_run_for(&lab, 20);
            lab_isolate(leader);
            CU_ASSERT_PTR_NOT_NULL(strchr(lab_client_hear(heavy, 400), '-'));
            CU_ASSERT_EQUAL(heavy->replies_count, 4 * SCRIPTS);
        } else {
            CU_ASSERT_PTR_NULL(strchr(budget_lab_await(heavy, 4 * SCRIPTS), '-'));
            CU_ASSERT(lab.now_ms - begin_ms > 2 * 200); /* simulated time */
        }
        close_three();
    }
}

/* While an earlier round is unanswered, a client joins the round in which it has timed out. */
UNIT_TEST(fair_share, a_read_after_a_long_script_times_out_like_one_during_it)
{
    (void)budget_lab_open(0);
    struct lab_node *node = lab_follower(&lab);
    struct lab_client *heavy = &clients[node->number];
    open_other(node);
    expect(heavy, "READONLY", "+OK\r\n");
    lab_isolate(node);
    lab_run_for(&lab, 1000);
    SET_OPTION(node->replica, request_timeout_ms, 50);
    node->replica->work->looks_max = 1;
    struct lab_client first = {0};
    lab_client_open(&first, node, NULL);
    (void)lab_client_ask(&first, "GET a", 2);
    budget_lab_send(heavy, "EVAL_RO", "while true do end");
    CU_ASSERT(unit_begins(lab_client_ask(&other, "GET a", 80), "-CLUSTERDOWN"));
    CU_ASSERT_TRUE(replica_is_paused(node->replica));
    lab_client_say(&other, "GET a");
    (void)budget_lab_await(heavy, 1);
    CU_ASSERT(unit_begins(lab_client_hear(&other, 100), "-CLUSTERDOWN"));
    lab_client_deinit(&first);
    close_all();
}

UNIT_TEST(fair_share, only_a_read_that_may_take_long_waits_until_it_can_pause)
{
    static struct lab single;
    lab_open(&single, &(struct lab_options){.nodes_count = 1, .seed = 1});
    open_other(lab_run_to_leader(&single, 3000));
    CU_ASSERT_STRING_EQUAL(lab_client_ask(&other, "READONLY", 100), "+OK\r\n");
    lab_client_say(&other, "LRANGE list 0 -1");
    CU_ASSERT_FALSE(other.session->is_deferred);
    lab_client_say(&other, "KEYS *");
    CU_ASSERT_TRUE(other.session->is_deferred);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&other, 100), "*0\r\n*0\r\n");
    lab_client_deinit(&other);
    lab_close(&single);
}
