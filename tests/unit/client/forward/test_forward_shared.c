/* test_forward_shared.c -- shared locks, their home's order, and reads in one round. */
#include <stdio.h>
#include <string.h>

#include "client/executor_internal.h"
#include "client/forward/forward.h"
#include "lib/unit.h"
#include "replica/call/recent_slots.h"
#include "replica/replica_internal.h"
#include "unit/client/forward/forward_lab.h"

enum { CLIENTS = 20 };

static struct lab_client clients[CLIENTS];

static const struct forward_figures *figures_of(uint32_t site)
{
    return &executor_of(shard_lab_leader(site)->replica)->forwarder->figures;
}

/* Site 2 drives a transaction that stays undecided, with a shared lock on c. */
static struct lab_client *hold_shared_lock(const char *commands)
{
    forward_lab_lose_calls(2, 1 << CALL_RUN);
    (void)forward_lab_say(shard_lab_client(2), commands);
    forward_lab_run_to_lock(1);
    shard_lab_run(10);
    return shard_lab_client(2);
}

static void expect_heard(struct lab_client *client, uint64_t ms, const char *part)
{
    shard_lab_run(ms);
    const char *replies = lab_client_hear(client, 0);
    if (strstr(replies, part) == NULL) {
        printf("got %s, expected %s\n", replies, part);
        CU_FAIL("the reply is wrong");
    }
}

/* ---- Rounds ---- */

UNIT_TEST(forward_shared, any_mix_of_commands_takes_one_lock_in_each_shard)
{
    static const char *const cases[] = {
        "INCR a;INCR c;PING;PUBLISH x y",
        "MSET a 1 b 2 c 3;MGET c a;DEL a b",
        "MULTI;HSET {a}job f 1;LPUSH {c}queue job;EXEC",
        "XADD {a}s * f v;XRANGE {a}s - + COUNT 1;HSCAN {c}h 0",
        "EVAL return(redis.call('INCR','a')) 1 a;EVAL return(redis.call('INCR','c')) 1 c",
        "SET a 1;RENAME a c;MULTI;GET c;EVAL_RO return(1) 1 a;EXEC"};
    forward_lab_open(1);
    struct lab_client *client = shard_lab_client(0);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        uint32_t count = client->replies_count;
        forward_lab_heal();
        for (uint32_t j = 0; j < 50; j++) {
            count += forward_lab_say(client, cases[i]);
        }
        shard_lab_run(500);
        CU_ASSERT_EQUAL(client->replies_count, count);
        CU_ASSERT_PTR_NULL(strstr(lab_client_hear(client, 0), "\n-"));
        CU_ASSERT_EQUAL(forward_lab_count(CALL_LOCK), 2);
        CU_ASSERT(forward_lab_count(CALL_RUN) <= 1);
        CU_ASSERT_EQUAL(forward_lab_count(CALL_READ) + forward_lab_count(CALL_STEP), 0);
    }
    forward_lab_close();
}

UNIT_TEST(forward_shared, the_runs_of_many_clients_are_one_transaction_with_separate_replies)
{
    char words[64];
    forward_lab_open(1);
    for (uint32_t i = 0; i < CLIENTS; i++) {
        lab_client_open(&clients[i], shard_lab_leader(2), NULL);
        (void)forward_lab_ask(&clients[i], i % 2 == 0 ? "HELLO 3" : "PING");
    }
    for (uint32_t i = 0; i < CLIENTS; i++) {
        (void)forward_lab_say(&clients[i], "INCR a;INCR c;GET b");
    }
    shard_lab_run(100);
    for (uint32_t i = 0; i < CLIENTS; i++) {
        (void)snprintf(words, sizeof(words), ":%u\r\n:%u\r\n%s\r\n", i + 1, i + 1,
                       i % 2 == 0 ? "_" : "$-1");
        CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[i], 0), words);
        lab_client_deinit(&clients[i]);
    }
    CU_ASSERT_EQUAL(forward_lab_count(CALL_RUN), 1);
    CU_ASSERT_EQUAL(figures_of(2)->conflicts, 0);
    forward_lab_close();
}

UNIT_TEST(forward_shared, a_refused_run_does_not_fail_those_that_were_merged_with_it)
{
    forward_lab_open(1);
    lab_begin_turn(shard_lab_leader(1));
    replica_set_disk_state(shard_lab_leader(1)->replica, REPLICA_DISK_LOW);
    lab_client_open(&clients[0], shard_lab_leader(0), NULL);
    lab_client_say(&clients[0], "MSET a 1 c 1");
    forward_lab_expect(shard_lab_client(0), "MSET {a}x 2 b 2", "+OK");
    expect_heard(&clients[0], 100, "-DISKFULL");
    forward_lab_expect(&clients[0], "MGET a {a}x", "*2 $-1 $1 2");
    lab_client_deinit(&clients[0]);
    forward_lab_close();
}

UNIT_TEST(forward_shared, the_quickest_lock_of_a_transaction_sets_the_pace_of_later_ones)
{
    forward_lab_open(1);
    const struct forwarder *forwarder = executor_of(shard_lab_leader(0)->replica)->forwarder;
    forward_lab_lose_calls(0, 1 << CALL_LOCK);
    (void)forward_lab_say(shard_lab_client(0), "MSET a 1 c 1");
    shard_lab_run(200);
    forward_lab_heal();
    expect_heard(shard_lab_client(0), 2000, "+OK");
    CU_ASSERT(forwarder->quickest_lock_ms >= 200 / 4);
    forward_lab_close();
}

/* ---- Hot keys ---- */

UNIT_TEST(forward_shared, commands_pass_an_undecided_transaction_through_its_home)
{
    forward_lab_open(1);
    struct lab_client *first = hold_shared_lock("MULTI;RPUSH c first;INCR a;INCR b;EXEC");
    forward_lab_expect(shard_lab_client(0), "MULTI;RPUSH c second;INCR a;EXEC",
                       "+OK +QUEUED +QUEUED *2 :1 :1");
    forward_lab_expect(shard_lab_client(1), "RPUSH c third", ":2");
    forward_lab_expect(shard_lab_client(1), "LLEN c;GET a", ":2 $1 1");
    forward_lab_expect(shard_lab_client(1), "CLIENT ROUTING SHARD;RPUSH c fourth", "+OK :3");
    forward_lab_expect(shard_lab_client(0), "INCR b", ":1");
    CU_ASSERT_EQUAL(figures_of(0)->queued + figures_of(1)->queued, 0);
    forward_lab_heal();
    expect_heard(first, 1000, "*3\r\n:4\r\n:2\r\n:2\r\n");
    forward_lab_close();
}

/* The lock at the home does not hold up the rule. A piece names no user, so it would write the
 * destination without permission. */
UNIT_TEST(forward_shared, a_decision_notices_a_rule_that_was_created_after_the_lock)
{
    forward_lab_open(1);
    struct lab_client *other = shard_lab_client(0);
    forward_lab_expect(other, "TS.CREATE b;TS.CREATE {b}sums;TS.CREATE c", "+OK +OK +OK");
    forward_lab_expect(other, "ACL SETUSER sensor on nopass ~b ~c +@all", "+OK");
    shard_lab_run(500);
    forward_lab_expect(shard_lab_client(2), "AUTH sensor any", "+OK");
    struct lab_client *first = hold_shared_lock("TS.MADD b 1 5 c 1 1 b 11 1");
    forward_lab_expect(other, "TS.CREATERULE b {b}sums AGGREGATION sum 10", "+OK");
    forward_lab_heal();
    expect_heard(first, 2000, "*3\r\n-NOPERM");
    forward_lab_expect(other, "TS.GET {b}sums;TS.GET c", "*0 *2 :1 +1");
    forward_lab_close();
}

UNIT_TEST(forward_shared, the_transaction_of_a_cluster_client_joins_a_shared_lock)
{
    forward_lab_open(1);
    struct lab_client *first = hold_shared_lock("MULTI;RPUSH c first;INCR a;INCR b;EXEC");
    forward_lab_expect(shard_lab_client(1), "CLIENT ROUTING SHARD", "+OK");
    forward_lab_expect(shard_lab_client(1), "MULTI;INCR {c}jobs;RPUSH c second;EXEC;GET {c}jobs",
                       "+OK +QUEUED +QUEUED *2 :1 :1 $1 1");
    forward_lab_expect(shard_lab_client(1), "CLIENT SESSION me;MULTI;RPUSH c third;EXEC",
                       ":1 +OK +QUEUED *1 :2");
    forward_lab_heal();
    expect_heard(first, 1000, "*3\r\n:3\r\n");
    forward_lab_close();
}

UNIT_TEST(forward_shared, a_transaction_of_a_cluster_client_that_cannot_join_waits)
{
    static const char *const cases[][3] = {
        {"PING", "MULTI;DBSIZE;RPUSH c second;EXEC", "*2\r\n:1\r\n:2\r\n"},
        {"PING", "MULTI;FLUSHDB;EXEC", "*1\r\n+OK\r\n"},
        {"WATCH {c}other", "MULTI;RPUSH c second;EXEC", "*1\r\n:2\r\n"},
        {"WATCH c", "MULTI;INCR {c}other;EXEC", "*-1\r\n"}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        forward_lab_open(1);
        struct lab_client *local = shard_lab_client(1);
        forward_lab_expect(local, "CLIENT ROUTING SHARD", "+OK");
        (void)forward_lab_ask(local, cases[i][0]);
        (void)hold_shared_lock("MULTI;RPUSH c first;INCR a;INCR b;EXEC");
        (void)forward_lab_say(local, cases[i][1]);
        shard_lab_run(20);
        forward_lab_heal();
        expect_heard(local, 1000, cases[i][2]);
        forward_lab_close();
    }
}

UNIT_TEST(forward_shared, a_cluster_client_is_not_refused_on_a_key_that_is_locked_again_and_again)
{
    static const char *const loads[] = {"MSET a 1 c 1",
                                        "EVAL return(redis.call('INCR','c')) 2 a c"};
    for (size_t i = 0; i < sizeof(loads) / sizeof(loads[0]); i++) {
        forward_lab_open(3);
        struct lab_client *local = shard_lab_client(1);
        forward_lab_expect(local, "CLIENT ROUTING SHARD", "+OK");
        (void)forward_lab_ask(shard_lab_client(2), loads[i]);
        for (uint32_t delay_ms = 0; delay_ms < 30; delay_ms++) {
            (void)forward_lab_say(shard_lab_client(2), loads[i]);
            shard_lab_run(delay_ms / 2);
            const char *commands = delay_ms % 2 == 0 ? "INCR c;GET c" : "MULTI;INCR c;EXEC";
            CU_ASSERT_PTR_NULL(strchr(forward_lab_ask(local, commands), '-'));
            shard_lab_run(100);
        }
        shard_lab_run(2 * (uint64_t)RECENT_SLOTS_MS);
        const uint64_t forwarded = figures_of(1)->commands;
        forward_lab_expect(local, "SET c 1", "+OK");
        CU_ASSERT_EQUAL(figures_of(1)->commands, forwarded);
        forward_lab_close();
    }
}

UNIT_TEST(forward_shared, an_exclusive_lock_queues_at_once_and_is_not_passed)
{
    forward_lab_open(1);
    (void)hold_shared_lock("MSET a 1 c 1");
    lab_client_say(shard_lab_client(1), "RENAME c b");
    shard_lab_run(20);
    CU_ASSERT_EQUAL(forward_lab_figures().queued_locks, 1);
    lab_client_say(shard_lab_client(0), "MSET c 2 {a}x 2");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(shard_lab_client(0), 200), "");
    forward_lab_heal();
    expect_heard(shard_lab_client(0), 1000, "+OK");
    forward_lab_expect(shard_lab_client(0), "MGET b c", "*2 $1 1 $1 2");
    forward_lab_close();
}

/* ---- Order ---- */

static struct buf held_back;

static bool hold_back_finishes(struct lab_node *from, struct lab_node *to, struct slice bytes)
{
    struct shard_message message;
    struct call_header header;
    struct call call;
    if (from->lab->options.site != 0 || to->lab->options.site != 1 ||
        !shard_message_decode(bytes, &message) || message.type != SHARD_MESSAGE_CALLS) {
        return true;
    }
    struct bytes_reader reader = bytes_reader_of(message.body);
    call_header_get(&reader, &header);
    if (bytes_left(&reader) == 0 || !call_decode(bytes_get_slice(&reader), &call) ||
        call.kind != CALL_FINISH) {
        return true;
    }
    if (buf_size(&held_back) == 0) {
        bytes_put_u64(&held_back, call.lock);
    }
    return call.lock != bytes_read_u64(held_back.bytes);
}

UNIT_TEST(forward_shared, a_share_does_not_overtake_one_that_was_decided_earlier)
{
    forward_lab_open(1);
    shard_lab.filter = hold_back_finishes;
    lab_client_open(&clients[0], shard_lab_leader(2), NULL);
    (void)forward_lab_say(&clients[0], "RPUSH b 1;RPUSH c 1");
    shard_lab_run(20);
    (void)forward_lab_say(shard_lab_client(2), "RPUSH b 2;RPUSH c 2");
    shard_lab_run(200);
    CU_ASSERT_EQUAL(forward_lab_figures().decisions, 2);
    shard_lab_expect(0, "SAVE", "+OK");
    lab_crash(shard_lab_leader(0));
    shard_lab.filter = NULL;
    lab_start(&shard_lab.labs[0]->nodes[0]);
    expect_heard(shard_lab_client(2), 2000, ":2\r\n:2\r\n");
    expect_heard(&clients[0], 0, ":1\r\n:1\r\n");
    lab_client_deinit(&clients[0]);
    buf_deinit(&held_back);
    forward_lab_close();
}

/* The first client's transaction has run in shard 0, and its share in shard 1 has not. */
static void open_with_unfinished_share(void)
{
    forward_lab_open(1);
    shard_lab.filter = hold_back_finishes;
    for (uint32_t i = 0; i < 3; i++) {
        lab_client_open(&clients[i], shard_lab_leader(2), NULL);
    }
    (void)forward_lab_say(&clients[0], "RPUSH b 1;RPUSH c 1");
    shard_lab_run(20);
}

static void finish_and_expect(struct lab_client *client, const char *part)
{
    shard_lab.filter = NULL;
    expect_heard(client, 2000, part);
    for (uint32_t i = 0; i < 3; i++) {
        lab_client_deinit(&clients[i]);
    }
    buf_deinit(&held_back);
    forward_lab_close();
}

UNIT_TEST(forward_shared, a_write_to_one_shard_does_not_overtake_a_decided_share)
{
    open_with_unfinished_share();
    forward_lab_expect(shard_lab_client(1), "LLEN b", ":1");
    (void)forward_lab_say(shard_lab_client(1), "RPUSH c 2");
    shard_lab_run(20);
    finish_and_expect(shard_lab_client(1), ":2\r\n");
}

/* The key g belongs to shard 1. A script that sees it must also see the push before it. */
UNIT_TEST(forward_shared, a_participant_that_asks_the_home_keeps_a_decided_share)
{
    open_with_unfinished_share();
    lab_pause(&shard_lab.labs[2]->nodes[0]);
    shard_lab_run(5000);
    lab_resume(&shard_lab.labs[2]->nodes[0]);
    (void)forward_lab_say(shard_lab_client(1), "LLEN c");
    finish_and_expect(shard_lab_client(1), ":1\r\n");
}

UNIT_TEST(forward_shared, a_script_waits_for_a_shared_lock_and_is_not_passed)
{
    open_with_unfinished_share();
    (void)forward_lab_say(&clients[1],
                          "EVAL return{redis.call('LLEN','c'),redis.call('INCR','g')} 1 c");
    shard_lab_run(20);
    (void)forward_lab_say(&clients[2], "RPUSH b 2;RPUSH c 2");
    shard_lab_run(20);
    forward_lab_expect(shard_lab_client(1), "LLEN b", ":1");
    forward_lab_expect(shard_lab_client(1), "INCR g", ":1");
    finish_and_expect(&clients[1], "*2\r\n:1\r\n:2\r\n");
}

UNIT_TEST(forward_shared, a_key_that_one_share_has_seen_expire_is_gone_for_the_next)
{
    forward_lab_open(1);
    forward_lab_expect(shard_lab_client(0), "SET c 5 PX 100", "+OK");
    struct lab_client *first = hold_shared_lock("MULTI;GET c;INCR a;EXEC");
    shard_lab_run(200);
    forward_lab_expect(shard_lab_client(0), "GET c;INCR a", "$-1 :1");
    forward_lab_heal();
    expect_heard(first, 1000, "*2\r\n$-1\r\n:2\r\n");
    forward_lab_close();
}

UNIT_TEST(forward_shared, an_old_lock_keeps_only_its_own_keys_from_expiring)
{
    forward_lab_open(1);
    struct keyspace *keyspace = shard_lab_leader(1)->replica->keyspace;
    forward_lab_expect(shard_lab_client(0), "SET c 5 PX 100;HSET {c}h f 1", "+OK :1");
    forward_lab_expect(shard_lab_client(0), "HPEXPIRE {c}h 100 FIELDS 1 f", "*1 :1");
    struct lab_client *first = shard_lab_client(2);
    forward_lab_lose_calls(0, 1 << CALL_FINISH); /* it is decided while its keys are alive */
    (void)forward_lab_say(first, "MULTI;GET c;HLEN {c}h;INCR a;EXEC");
    forward_lab_run_to_lock(1);
    forward_lab_expect(shard_lab_client(1), "SET {c}other 1 PX 300", "+OK");
    shard_lab_run(1500);
    CU_ASSERT_EQUAL(keyspace_keys_count(keyspace, 0), 2);
    forward_lab_heal();
    expect_heard(first, 3000, "*3\r\n$1\r\n5\r\n:1\r\n:1\r\n");
    CU_ASSERT_EQUAL(keyspace_keys_count(keyspace, 0), 0);
    forward_lab_close();
}

/* A numbered script that declares no key first locks nothing in shard 0. */
UNIT_TEST(forward_shared, a_lock_without_keys_gets_none_while_all_keys_are_locked)
{
    forward_lab_open(1);
    forward_lab_expect(shard_lab_client(0), "MSET c b b 5", "+OK");
    struct lab_client *client = forward_lab_exclusive_client(1);
    forward_lab_expect_idle();
    forward_lab_lose_calls(0, 1 << CALL_LOCK);
    (void)forward_lab_say(shard_lab_client(0), "FLUSHALL");
    forward_lab_run_to_lock(0);
    (void)forward_lab_say(client, "EVAL return(redis.call('INCR',redis.call('GET','c')or'a')) 0");
    shard_lab_run(100);
    forward_lab_heal();
    expect_heard(client, 2000, ":1\r\n");
    forward_lab_close();
}

/* ---- Sick shards ---- */

UNIT_TEST(forward_shared, no_decision_goes_to_a_home_that_has_died_unnoticed)
{
    forward_lab_open(1);
    shard_lab_run(2000);
    lab_crash(shard_lab_leader(0));
    forward_lab_expect(shard_lab_client(2), "MSET a 1 c 1;MGET a c", "+OK *2 $1 1 $1 1");
    forward_lab_expect(shard_lab_client(1), "INCR a;INCR c", ":2 :2");
    forward_lab_expect_idle();
    shard_lab_close();
}

/* The node drops the proposal of the FINISH, which has waited behind other writes for too long. */
UNIT_TEST(forward_shared, a_share_runs_after_its_disk_has_stalled_beyond_request_timeout)
{
    forward_lab_open(1);
    (void)hold_shared_lock("MSET b 1 c 1");
    struct lab_node *slow = shard_lab_leader(1);
    slow->disk.stalls_until_ms = slow->lab->now_ms + 8000;
    for (uint32_t i = 0; i < 2 * slow->replica->batches.window; i++) {
        (void)forward_lab_say(shard_lab_client(1), i == 0 ? "CLIENT ROUTING SHARD" : "INCR g");
        shard_lab_run(2);
    }
    forward_lab_heal();
    shard_lab_run(9000);
    forward_lab_expect(shard_lab_client(0), "MGET b c", "*2 $1 1 $1 1");
    forward_lab_close();
}

UNIT_TEST(forward_shared, a_pipeline_is_answered_up_to_the_key_of_a_dead_shard)
{
    static const char *const cases[][2] = {{"GET b;GET c;GET a", "$-1\r\n$-1\r\n"},
                                           {"INCR b;INCR c;INCR a", ":1\r\n:1\r\n"}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        forward_lab_open(1);
        lab_crash(shard_lab_leader(2));
        (void)forward_lab_say(shard_lab_client(0), cases[i][0]);
        expect_heard(shard_lab_client(0), 2000, cases[i][1]);
        expect_heard(shard_lab_client(0), 6000, "-CLUSTERDOWN shard 2");
        forward_lab_expect_idle();
        shard_lab_close();
    }
}

UNIT_TEST(forward_shared, a_pipeline_is_answered_up_to_a_key_that_stays_locked)
{
    forward_lab_open(1);
    (void)hold_shared_lock("MSET a 1 c 1");
    lab_crash(shard_lab_leader(0));
    shard_lab_run(1500);
    /* The keys d and g belong to the shards 2 and 1. */
    (void)forward_lab_say(shard_lab_client(1), "INCR d;INCR g;INCR c;INCR d");
    expect_heard(shard_lab_client(1), 3000, ":1\r\n:1\r\n");
    expect_heard(shard_lab_client(1), 6000, "-TRYAGAIN other transactions kept the keys locked");
    forward_lab_expect(shard_lab_client(1), "GET d", "$1 2");
    shard_lab_close();
}

UNIT_TEST(forward_shared, the_locks_of_a_read_end_although_its_origin_and_home_are_dead)
{
    forward_lab_open(1);
    (void)forward_lab_say(shard_lab_client(0), "MULTI;DBSIZE;EXEC");
    forward_lab_run_to_lock(0); /* the probes are RUN calls too */
    forward_lab_lose_calls(0, 1 << CALL_RUN);
    forward_lab_run_to_lock(2);
    lab_crash(shard_lab_leader(0));
    forward_lab_expect(shard_lab_client(1), "INCR c", ":1");
    forward_lab_expect(shard_lab_client(1), "INCR a", ":1");
    shard_lab_close();
}

/* The script follows a to {a}p under a lock, and needs another round for the key named there. */
UNIT_TEST(forward_shared, a_read_begins_again_if_recovery_has_released_one_of_its_locks)
{
    forward_lab_open(1);
    forward_lab_expect(shard_lab_client(1), "MSET a {a}1 {a}1 {a}2 {a}2 {a}p {a}p c c old", "+OK");
    forward_lab_expect_idle();
    (void)forward_lab_say(
        shard_lab_client(0),
        "EVAL_RO local\tk='a'for\ti=1,5\tdo\tk=redis.call('GET',k)end\treturn(k) 1 a");
    forward_lab_run_to_lock(2);
    lab_pause(&shard_lab.labs[0]->nodes[0]);
    shard_lab_run(1500);
    forward_lab_expect(shard_lab_client(2), "MSET {a}p g g new c unused", "+OK");
    lab_resume(&shard_lab.labs[0]->nodes[0]);
    expect_heard(shard_lab_client(0), 1000, "new");
    forward_lab_close();
}

UNIT_TEST(forward_shared, a_home_that_gives_up_its_last_slots_stops_ordering)
{
    forward_lab_open(1);
    executor_of(shard_lab_leader(2)->replica)->forwarder->shunned_ms[0] = UINT64_MAX;
    (void)shard_lab_begin_move("5461-10922", 2);
    for (uint32_t i = 0; i < 200; i++) {
        forward_lab_expect(shard_lab_client(2), "MSET a 1 b 1", "+OK");
    }
    CU_ASSERT_EQUAL(shard_lab_settle(), MOVE_DONE);
    shard_lab_expect(0, "QUORUM REMOVE-SHARD 1", "+OK");
    forward_lab_expect(shard_lab_client(2), "MSET a 2 b 2;MGET a b", "+OK *2 $1 2 $1 2");
    forward_lab_expect_idle();
    shard_lab_close();
}

/* ---- Reads ---- */

UNIT_TEST(forward_shared, a_read_of_several_shards_takes_one_round)
{
    forward_lab_open(1);
    forward_lab_expect(shard_lab_client(0), "MSET a 1 c 2", "+OK");
    forward_lab_expect(shard_lab_client(0), "MGET a c", "*2 $1 1 $1 2");
    forward_lab_heal();
    forward_lab_expect(shard_lab_client(0), "MGET a b c;GET a;MULTI;GET c;GET a;EXEC",
                       "*3 $1 1 $-1 $1 2 $1 1 +OK +QUEUED +QUEUED *2 $1 2 $1 1");
    CU_ASSERT_EQUAL(forward_lab_count(CALL_READ), 2);
    forward_lab_close();
}

UNIT_TEST(forward_shared, merged_reads_are_answered_and_refused_one_by_one)
{
    static const char *const cases[][2] = {{"MGET a {c}free", "*2\r\n$1\r\n1\r\n$-1\r\n"},
                                           {"GET {a}large;GET b", "$1500000\r\n"},
                                           {"GET b;GET a", "$-1\r\n$1\r\n1\r\n"},
                                           {"MGET a c", "*2\r\n$1\r\n1\r\n$-1\r\n"}};
    enum { COUNT = sizeof(cases) / sizeof(cases[0]) };
    forward_lab_open(1);
    forward_lab_expect(shard_lab_client(0), "SETRANGE {a}large 1499999 x;SET a 1", ":1500000 +OK");
    for (uint32_t i = 0; i < COUNT; i++) {
        lab_client_open(&clients[i], shard_lab_leader(0), NULL);
    }
    (void)hold_shared_lock("MSET {b}x 1 c 1");
    for (uint32_t i = 0; i < COUNT; i++) {
        (void)forward_lab_say(&clients[i], cases[i][0]);
    }
    for (uint32_t i = 0; i < COUNT; i++) {
        expect_heard(&clients[i], 50, cases[i][1]);
        lab_client_deinit(&clients[i]);
    }
    CU_ASSERT_EQUAL(figures_of(0)->validated_reads, COUNT - 1);
    CU_ASSERT_EQUAL(figures_of(0)->transactions, 1);
    forward_lab_close();
}

UNIT_TEST(forward_shared, reads_pass_the_shared_lock_of_other_reads)
{
    forward_lab_open(1);
    lab_client_open(&clients[0], shard_lab_leader(2), NULL);
    (void)hold_shared_lock("MSET b 1 c 1");
    lab_client_say(&clients[0], "MGET a c"); /* it joins, and stays undecided too */
    shard_lab_run(20);
    CU_ASSERT(calls_is_locked(shard_lab_leader(2)->replica, SLICE_LITERAL("a")));
    const uint64_t conflicts = figures_of(0)->conflicts;
    forward_lab_expect(shard_lab_client(0), "GET a", "$-1");
    CU_ASSERT_EQUAL(figures_of(0)->conflicts, conflicts);
    forward_lab_heal();
    expect_heard(&clients[0], 1000, "*2\r\n$-1\r\n");
    lab_client_deinit(&clients[0]);
    forward_lab_close();
}

static bool lose_reads_of_shard_2(struct lab_node *from, struct lab_node *to, struct slice bytes)
{
    struct shard_message message;
    return from->lab->options.site != 0 || to->lab->options.site != 2 ||
           !shard_message_decode(bytes, &message) || message.type != SHARD_MESSAGE_CALLS;
}

/* Shard 1 answers at once, and shard 2 only after two further writes. */
UNIT_TEST(forward_shared, a_read_sees_no_later_change_without_an_earlier_one)
{
    static const char *const cases[][3] = {
        {"SET a 1", "GET a", "SET a 2"}, /* at the level that checks reads in a second round */
        {"SET a 1", "GET a", "SET a 2"},
        {"SET a 1", "GET a", "DEL a"},
        {"SET a 1", "GET a", "RENAME a {a}x"},
        {"SET a 1", "GET a", "CLIENT ROUTING SHARD;FLUSHDB"},
        {"SET a 1", "GET a", "PEXPIRE a 1"},
        {"XADD a 1-1 f v;XGROUP CREATE a g 0", "XPENDING a g", "XREADGROUP GROUP g r STREAMS a >"}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        forward_lab_open_at(i == 0 ? LEVEL_SHARDS : LEVEL_LATEST);
        struct lab_client *reader = shard_lab_client(0);
        (void)forward_lab_ask(shard_lab_client(2), "SET {a}y 1");
        (void)forward_lab_ask(reader, "MGET a c"); /* shard 2 begins to record removals */
        (void)forward_lab_ask(reader, cases[i][0]);
        shard_lab.filter = lose_reads_of_shard_2;
        lab_client_say(reader, "MULTI");
        lab_client_say(reader, cases[i][1]);
        (void)forward_lab_say(reader, "GET c;EXEC");
        shard_lab_run(20);
        (void)forward_lab_ask(shard_lab_client(1), "SET c later");
        (void)forward_lab_ask(shard_lab_client(2), cases[i][2]);
        shard_lab_run(5);
        shard_lab.filter = NULL;
        expect_heard(reader, 1000, "later");
        forward_lab_close();
    }
}

/* Without its WATCH, the transaction would be sent as a call, because b was locked a moment ago.
 * From LEVEL_CONFINED_CALLS on, it waits for the WATCH, and is then sent as a call. */
UNIT_TEST(forward_shared, a_cluster_clients_exec_keeps_its_place_after_a_pipelined_watch)
{
    for (uint32_t level = LEVEL_CONFINED_CALLS - 1; level <= LEVEL_LATEST; level++) {
        struct lab_client local = {0};
        forward_lab_open_at(level);
        lab_client_open(&local, shard_lab_leader(0), NULL);
        forward_lab_expect(&local, "CLIENT ROUTING SHARD", "+OK");
        shard_lab_expect(1, "MSET a 1 b 1", "+OK");
        forward_lab_expect(&local, "SET f 1;BRPOP f{f} 0.2;WATCH b;MULTI;INCR b;EXEC",
                           "+OK *-1 +OK +OK +QUEUED *1 :2");
        lab_client_deinit(&local);
        forward_lab_close();
    }
}
