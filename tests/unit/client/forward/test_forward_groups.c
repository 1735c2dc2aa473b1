/* test_forward_groups.c -- scripts of several clients that share a run, and polls without locks. */
#include <stdio.h>

#include "client/executor_internal.h"
#include "client/forward/forward_internal.h"
#include "lib/unit_text.h"
#include "replica/replica_internal.h"
#include "unit/client/forward/forward_lab.h"

enum { CLIENTS = 8 };

/* Takes a number from a, and pushes it to b and to the list in its argument. */
#define TAKE                                                                                       \
    "EVAL local\tn=redis.call('INCR','a')redis.call('RPUSH','b',n)redis.call('RPUSH',ARGV[1],n)"   \
    "return(n) 2 a b "
/* Moves an element from a to b if there is one. */
#define POLL "EVAL local\te=redis.call('LPOP','a')return(e\tand\tredis.call('RPUSH','b',e)) 2 a b"

static struct lab_client clients[CLIENTS];

static const struct forward_figures *figures(void)
{
    return &executor_of(shard_lab_leader(0)->replica)->forwarder->figures;
}

static void open_clients(void)
{
    forward_lab_open(1);
    for (uint32_t i = 0; i < CLIENTS; i++) {
        lab_client_open(&clients[i], shard_lab_leader(0), NULL);
    }
}

static void close_clients(void)
{
    for (uint32_t i = 0; i < CLIENTS; i++) {
        lab_client_deinit(&clients[i]);
    }
}

/* The clients send TAKE at once, except that one sends another command. */
static void say_all(uint32_t odd_one, const char *command)
{
    for (uint32_t i = 0; i < CLIENTS; i++) {
        (void)forward_lab_say(&clients[i], i == odd_one ? command : TAKE "{b}list");
    }
}

/* Each of the others must have a number of its own, and together they must have the first ones. */
static void expect_numbers(uint32_t odd_one, uint64_t ms)
{
    const uint32_t count = CLIENTS - (odd_one < CLIENTS);
    uint32_t seen = 0;
    shard_lab_run(ms);
    for (uint32_t i = 0; i < CLIENTS; i++) {
        const char *reply = i == odd_one ? "" : lab_client_hear(&clients[i], 0);
        seen |= reply[0] == ':' ? 1u << (reply[1] - '1') : 0;
    }
    CU_ASSERT_EQUAL(seen, (1u << count) - 1);
}

UNIT_TEST(forward_groups, scripts_that_use_one_key_commit_together)
{
    open_clients();
    say_all(CLIENTS, NULL);
    expect_numbers(CLIENTS, 200);
    CU_ASSERT_EQUAL(figures()->transactions, 1);
    CU_ASSERT_EQUAL(figures()->grouped_commits, CLIENTS - 1);
    forward_lab_expect(&clients[1], "LLEN b;LLEN {b}list;WAIT 0 0", ":8 :8 :0");
    close_clients();
    forward_lab_close();
}

UNIT_TEST(forward_groups, each_member_keeps_its_user_protocol_and_database)
{
    open_clients();
    forward_lab_expect(&clients[1], "ACL SETUSER u on >p ~a ~b +@all;AUTH u p", "+OK +OK");
    (void)forward_lab_ask(&clients[2], "HELLO 3");
    forward_lab_expect(&clients[3], "SELECT 1", "+OK");
    const uint64_t transactions = figures()->transactions;
    (void)forward_lab_say(&clients[0], TAKE "c");
    (void)forward_lab_say(&clients[1], TAKE "c");
    (void)forward_lab_say(&clients[2], "EVAL return({double=redis.call('INCR','a')}) 2 a b");
    (void)forward_lab_say(&clients[3], TAKE "c");
    (void)forward_lab_say(&clients[4], TAKE "c;SET c2 1;" TAKE "c;GET c2");
    EXPECT_TEXT(lab_client_hear(&clients[0], 200), ":1\r\n");
    EXPECT_TEXT(lab_client_hear(&clients[1], 0), "-...access...");
    EXPECT_TEXT(lab_client_hear(&clients[2], 0), ",3\r\n");
    EXPECT_TEXT(lab_client_hear(&clients[3], 0), ":1\r\n");
    EXPECT_TEXT(lab_client_hear(&clients[4], 0), ":4\r\n+OK\r\n:5\r\n$1\r\n1\r\n");
    CU_ASSERT_EQUAL(figures()->transactions, transactions + 1);
    close_clients();
    forward_lab_close();
}

UNIT_TEST(forward_groups, each_member_has_its_own_budget_for_growth)
{
    open_clients();
    forward_lab_expect(&clients[0], "CONFIG SET command-max-growth 1mb", "+OK");
    shard_lab_run(200);
    for (uint32_t i = 0; i < CLIENTS; i++) {
        (void)forward_lab_say(&clients[i],
                              "EVAL local\tn=redis.call('INCR','a')"
                              "redis.call('SETRANGE','{b}'..n,300000,'x')return(n) 2 a b");
    }
    expect_numbers(CLIENTS, 1000);
    CU_ASSERT_EQUAL(figures()->grouped_commits, CLIENTS - 1);
    close_clients();
    forward_lab_close();
}

UNIT_TEST(forward_groups, a_script_that_needs_a_dead_shard_fails_alone)
{
    static const char *const scripts[] = {
        "EVAL redis.call('INCR','a')redis.call('DEL',redis.call('GET',KEYS[3])) 3 a b {a}next",
        "EVAL redis.call('INCR','a')redis.call('DEL','c') 2 a b"};
    for (uint32_t i = 0; i < 4; i++) {
        const uint32_t odd_one = i % 2 * 5;
        open_clients();
        forward_lab_expect(&clients[0], "SET {a}next c", "+OK");
        lab_crash(shard_lab_leader(1));
        shard_lab_expect(0, "GET c", "-CLUSTERDOWN");
        say_all(odd_one, scripts[i / 2]);
        expect_numbers(odd_one, 300);
        EXPECT_TEXT(lab_client_hear(&clients[odd_one], 10000), "-CLUSTERDOWN shard 1...");
        forward_lab_expect(&clients[0], "GET a", "$1 7");
        close_clients();
        shard_lab_close();
    }
}

UNIT_TEST(forward_groups, a_script_that_locks_all_shards_or_is_undone_spoils_no_other)
{
    static const char *const scripts[][2] = {
        {"EVAL return(#redis.call('KEYS','none*')) 2 a b", ":0\r\n"},
        {"EVAL redis.call('INCRBY','a',100)while(true)do\tend 2 a b", "-...steps..."}};
    for (uint32_t i = 0; i < 2; i++) {
        open_clients();
        forward_lab_expect(&clients[0], "CONFIG SET command-max-steps 1000000", "+OK");
        shard_lab_run(200);
        say_all(3, scripts[i][0]);
        expect_numbers(3, 1000);
        EXPECT_TEXT(lab_client_hear(&clients[3], 0), scripts[i][1]);
        close_clients();
        forward_lab_close();
    }
}

UNIT_TEST(forward_groups, no_member_runs_again_after_a_decision_without_an_answer)
{
    open_clients();
    (void)forward_lab_say(&clients[0], TAKE "b");
    (void)forward_lab_say(&clients[1], TAKE "b");
    for (uint32_t ms = 0; forward_lab_count(CALL_RUN) == 0; ms++) {
        CU_ASSERT_FATAL(ms < 1000);
        shard_lab_run(1);
    }
    forward_lab_lose_answers(0);
    EXPECT_TEXT(lab_client_hear(&clients[0], 12000), "-UNKNOWN ...");
    EXPECT_TEXT(lab_client_hear(&clients[1], 0), "-UNKNOWN ...");
    forward_lab_heal();
    shard_lab_run(3000);
    forward_lab_expect(&clients[0], "GET a", "$1 2");
    close_clients();
    forward_lab_close();
}

UNIT_TEST(forward_groups, a_guest_leaves_a_host_that_waits_for_another_key)
{
    open_clients();
    struct lab_node *home = shard_lab_leader(1);
    struct lab_client *holder = forward_lab_exclusive_client(2);
    forward_lab_lose_calls(2, 1 << CALL_RUN);
    (void)forward_lab_say(holder, "MSET c 1 {b}held 1");
    forward_lab_run_to_lock(0);
    shard_lab_run(20);
    lab_crash(home);
    (void)forward_lab_say(&clients[0], "EVAL return(redis.call('INCR','a')) 2 a {b}held");
    shard_lab_run(100);
    (void)forward_lab_say(&clients[1], TAKE "b");
    EXPECT_TEXT(lab_client_hear(&clients[1], 1200), ":1\r\n");
    EXPECT_TEXT(lab_client_hear(&clients[0], 0), "");
    lab_start(home);
    forward_lab_heal();
    EXPECT_TEXT(lab_client_hear(&clients[0], 3000), ":2\r\n");
    close_clients();
    forward_lab_close();
}

/* A script that has had to begin again 16 times locks whole shards. It probes them before it
 * opens a decision. */
UNIT_TEST(forward_groups, a_guest_leaves_a_host_that_probes_a_stalled_shard)
{
    open_clients();
    lab_disk_stall(&shard_lab_leader(2)->disk, shard_lab_leader(2)->lab->now_ms, 2000);
    clients[0].session->forwarding->tries.restarts = 16;
    clients[0].session->forwarding->tries.needs_whole_shards = true;
    say_all(CLIENTS, NULL);
    shard_lab_run(500);
    CU_ASSERT_EQUAL(clients[0].session->forwarding->run->phase, PHASE_PROBE);
    CU_ASSERT_EQUAL(clients[1].session->forwarding->run->phase, PHASE_GUEST);
    expect_numbers(CLIENTS, 3000);
    close_clients();
    forward_lab_close();
}

/* Another node keeps b locked until forward_lab_heal. */
static void hold_b(void)
{
    struct lab_client *holder = forward_lab_exclusive_client(2);
    forward_lab_lose_calls(2, 1 << CALL_RUN);
    (void)forward_lab_say(holder, "DEL c b");
    forward_lab_run_to_lock(0);
    shard_lab_run(20);
    lab_crash(shard_lab_leader(1));
}

UNIT_TEST(forward_groups, scripts_that_have_waited_long_still_commit_together)
{
    open_clients();
    struct lab_node *home = shard_lab_leader(1);
    hold_b();
    say_all(CLIENTS, NULL);
    shard_lab_run(2700);
    CU_ASSERT_EQUAL(figures()->transactions, 0);
    lab_start(home);
    forward_lab_heal();
    expect_numbers(CLIENTS, 2000);
    CU_ASSERT(figures()->grouped_commits >= CLIENTS / 2);
    close_clients();
    forward_lab_close();
}

UNIT_TEST(forward_groups, guests_time_out_while_their_keys_stay_locked)
{
    open_clients();
    hold_b();
    say_all(CLIENTS, NULL);
    shard_lab_run(6500);
    for (uint32_t i = 1; i < CLIENTS; i++) {
        EXPECT_TEXT(lab_client_hear(&clients[i], 0), "-TRYAGAIN ... on shard 0 ...");
    }
    close_clients();
    shard_lab_close();
}

UNIT_TEST(forward_groups, clients_may_leave_and_the_node_may_stop_at_any_step)
{
    for (uint32_t ms = 0; ms < 12; ms++) {
        open_clients();
        say_all(CLIENTS, NULL);
        shard_lab_run(ms);
        lab_client_close(&clients[0]);
        lab_client_close(&clients[2]);
        if (ms % 2 == 0) {
            shard_lab_run(100);
            forward_lab_expect(&clients[1], "LLEN b", ":2 :8");
        }
        close_clients();
        shard_lab_close();
    }
}

/* ---- Polls ---- */

UNIT_TEST(forward_groups, a_script_that_has_changed_nothing_takes_no_locks_until_it_writes)
{
    forward_lab_open(1);
    struct lab_client *client = shard_lab_client(0);
    forward_lab_expect(client, POLL, "$-1");
    forward_lab_expect_idle();
    forward_lab_heal();
    forward_lab_expect(client, POLL, "$-1");
    forward_lab_expect(client, POLL, "$-1");
    CU_ASSERT_EQUAL(forward_lab_count(CALL_LOCK), 0);
    CU_ASSERT_EQUAL(figures()->idle_polls, 2);
    forward_lab_expect(shard_lab_client(1), "RPUSH a x", ":1");
    forward_lab_expect(client, POLL, ":1");
    forward_lab_expect(client, "LLEN a;LLEN b", ":0 :1");
    forward_lab_close();
}

UNIT_TEST(forward_groups, a_poll_follows_keys_without_locks)
{
    static const char poll[] = "EVAL return(redis.call('GET',redis.call('GET','a'))) 2 a b";
    forward_lab_open(1);
    forward_lab_expect(shard_lab_client(0), "MSET a c c idle", "+OK");
    forward_lab_expect(shard_lab_client(0), poll, "$4 idle");
    forward_lab_expect_idle();
    forward_lab_heal();
    forward_lab_expect(shard_lab_client(0), poll, "$4 idle");
    CU_ASSERT_EQUAL(forward_lab_count(CALL_LOCK), 0);
    forward_lab_close();
}

#define POLL_LARGE "EVAL return({redis.call('GETRANGE','a',0,0),redis.call('GET','b')}) 2 a b"

UNIT_TEST(forward_groups, a_poll_reads_a_large_value_without_locks_and_at_one_instant)
{
    for (uint32_t delay_ms = 0; delay_ms < 8; delay_ms++) {
        forward_lab_open(1);
        struct lab_client *client = shard_lab_client(0);
        forward_lab_expect(client, "MSET a 1 b 1;SETRANGE a 99999 x", "+OK :100000");
        forward_lab_expect(client, POLL_LARGE, "*2 $1 1 $1 1");
        forward_lab_expect_idle();
        forward_lab_heal();
        forward_lab_expect(client, POLL_LARGE, "*2 $1 1 $1 1");
        CU_ASSERT_EQUAL(forward_lab_count(CALL_LOCK), 0);
        (void)forward_lab_say(client, POLL_LARGE);
        shard_lab_run(delay_ms);
        forward_lab_lose_calls(0, 1 << CALL_READ);
        forward_lab_expect(shard_lab_client(1), "MULTI;SETRANGE a 0 2;SET b 2;EXEC",
                           "+OK +QUEUED +QUEUED *2 :100000 +OK");
        forward_lab_heal();
        const char *reply = lab_client_hear(client, 2000);
        CU_ASSERT(strlen(reply) == 18 && reply[8] == reply[15]);
        forward_lab_close();
    }
}

/* ---- Without shard 0 ---- */

UNIT_TEST(forward_groups, scripts_of_other_shards_work_while_shard_0_is_down)
{
    forward_lab_open(1);
    lab_crash(shard_lab_leader(0));
    shard_lab_run(4000);
    struct lab_client *client = shard_lab_client(1);
    forward_lab_expect(client,
                       "MULTI;EVAL redis.call('INCR','a')return(redis.call('INCR','c')) 0;EXEC",
                       "+OK +QUEUED *1 :1");
    forward_lab_expect(client, "EVAL return(7) 2 a c", ":7");
    forward_lab_expect(client, "EVALSHA bc70ae583496ef68242126e5f723b4224435af02 1 c", ":7");
    forward_lab_expect(client, "SCRIPT LOAD return(7)",
                       "$40 bc70ae583496ef68242126e5f723b4224435af02");
    forward_lab_expect(client, "EVALSHA bc70ae583496ef68242126e5f723b4224435af02 1 a", ":7");
    forward_lab_expect(client, "EVALSHA bc70ae583496ef68242126e5f723b4224435af02 0", ":7");
    forward_lab_expect(client,
                       "MULTI;EVALSHA bc70ae583496ef68242126e5f723b4224435af02 1 a;INCR a;EXEC",
                       "+OK +QUEUED +QUEUED *2 :7 :2");
    shard_lab_close();
}
