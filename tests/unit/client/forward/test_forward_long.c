/* test_forward_long.c -- forwarded commands that run for longer than request-timeout. */
#include <stdio.h>

#include "client/forward/forward.h"
#include "client/session_internal.h"
#include "lib/unit.h"
#include "replica/apply/work.h"
#include "replica/replica_internal.h"
#include "unit/client/forward/forward_lab.h"

enum { TIMEOUT_MS = 400 };

/* It pauses at each command, and so takes several times TIMEOUT_MS. */
#define SCRIPT(last) "for\ti=1,1500\tdo\tredis.call('GET',KEYS[1])end\treturn\t" last
#define WRITE SCRIPT("redis.call('INCR',KEYS[1])")
#define ENDLESS "while\ttrue\tdo\tend"
#define BUSY(what)                                                                                 \
    "-BUSY Redis is busy running a script. You can only call " what " KILL or SHUTDOWN NOSAVE."

static void open_slow(uint32_t nodes_count)
{
    forward_lab_open(nodes_count);
    for (uint32_t site = 0; site < shard_lab.count; site++) {
        for (uint32_t i = 0; i < nodes_count; i++) {
            struct replica *replica = shard_lab.labs[site]->nodes[i].replica;
            replica->work->looks_max = 1;
            replica->options.request_timeout_ms = TIMEOUT_MS;
        }
    }
}

static void expect_late(const char *commands, const char *replies)
{
    uint64_t begin_ms = shard_lab_leader(0)->replica->now_ms;
    forward_lab_expect(shard_lab_client(0), commands, replies);
    CU_ASSERT(shard_lab_leader(0)->replica->now_ms - begin_ms > 2 * (uint64_t)TIMEOUT_MS);
}

/* Returns once the client has waited for much longer than request-timeout. */
static struct lab_client *begin_endless(const char *command)
{
    struct lab_client *client = shard_lab_client(0);
    lab_client_say(client, command);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(client, 3 * (uint64_t)TIMEOUT_MS), "");
    return client;
}

static void expect_error(struct lab_client *client, const char *begin)
{
    CU_ASSERT(unit_begins(lab_client_hear(client, 3000), begin));
}

UNIT_TEST(forward_long, a_client_waits_for_its_script_on_any_shard)
{
    open_slow(1);
    expect_late("EVAL " WRITE " 1 a;GET a", ":1 $1 1");
    expect_late("EVAL " WRITE " 1 b;GET b", ":1 $1 1");
    forward_lab_close();
}

UNIT_TEST(forward_long, a_client_waits_for_each_share_of_its_transaction)
{
    open_slow(1);
    expect_late("MULTI;EVAL " WRITE " 1 a;EVAL " WRITE " 1 b;EVAL " WRITE " 1 c;EXEC",
                "+OK +QUEUED +QUEUED +QUEUED *3 :1 :1 :1");
    forward_lab_close();
}

UNIT_TEST(forward_long, a_client_waits_for_a_script_that_has_joined_a_shared_lock)
{
    open_slow(1);
    struct lab_client *client = shard_lab_client(0);
    shard_lab_leader(0)->replica->options.request_timeout_ms = 1500;
    forward_lab_lose_calls(2, 1 << CALL_RUN);
    lab_client_say(shard_lab_client(2), "MSET a 1 {c}other 1");
    forward_lab_run_to_lock(1);
    (void)forward_lab_say(client, "EVAL " WRITE " 1 c");
    (void)lab_client_hear(client, 1600);
    CU_ASSERT(replica_is_paused(shard_lab_leader(1)->replica));
    forward_lab_heal();
    CU_ASSERT_STRING_EQUAL(lab_client_hear(client, 10000), ":1\r\n");
    forward_lab_close();
}

UNIT_TEST(forward_long, a_long_read_runs_once_although_it_was_sent_again)
{
    open_slow(1);
    struct lab_client *client = shard_lab_client(0);
    forward_lab_lose_answers(0);
    lab_client_say(client, "EVAL_RO " SCRIPT("7") " 1 a");
    shard_lab_run(120);
    /* A node that notices that it has missed a report of progress sends its open calls again. */
    forward_lab_heal();
    for (uint32_t ms = 0; forward_lab_count(CALL_READ) < 1; ms++) {
        CU_ASSERT_FATAL(ms < TIMEOUT_MS);
        shard_lab_run(1);
    }
    CU_ASSERT(replica_is_paused(shard_lab_leader(2)->replica));
    CU_ASSERT_STRING_EQUAL(forward_lab_ask(client, "PING"), ":7\r\n+PONG\r\n");
    CU_ASSERT_FALSE(replica_is_paused(shard_lab_leader(2)->replica));
    forward_lab_close();
}

UNIT_TEST(forward_long, a_client_waits_for_its_script_through_a_failover)
{
    open_slow(3);
    struct lab_client *client = shard_lab_client(0);
    shard_lab_leader(0)->replica->options.request_timeout_ms = 1500;
    lab_client_say(client, "EVAL " WRITE " 1 a");
    shard_lab_run(200);
    lab_crash(shard_lab_leader(2));
    CU_ASSERT_STRING_EQUAL(lab_client_hear(client, 6000), ":1\r\n");
    forward_lab_close();
}

UNIT_TEST(forward_long, only_the_client_of_the_script_waits_and_only_while_its_shard_lives)
{
    open_slow(1);
    struct lab_client *client = begin_endless("EVAL " ENDLESS " 1 a");
    struct lab_client other = {0};
    lab_client_open(&other, shard_lab_leader(0), NULL);
    shard_lab_leader(0)->replica->options.busy_reply_ms = 3000;
    forward_lab_expect(&other, "INCR b;INCR a;INCR c", ":1 " BUSY("SCRIPT") " :1");
    lab_client_deinit(&other);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(client, 0), "");
    lab_crash(shard_lab_leader(2));
    expect_error(client, "-UNKNOWN");
    shard_lab_close();
}

UNIT_TEST(forward_long, the_long_script_of_its_own_node_does_not_use_up_the_wait_for_a_lock)
{
    open_slow(1);
    struct lab_client other = {0};
    lab_client_open(&other, shard_lab_leader(0), NULL);
    shard_lab_leader(2)->replica->options.request_timeout_ms = 10000;
    struct lab_client *holder = forward_lab_exclusive_client(2);
    forward_lab_lose_calls(2, 1 << CALL_FINISH);
    lab_client_say(holder, "MSET a 1 c 1");
    forward_lab_run_to_lock(1);
    lab_client_say(&other, "INCR c");
    shard_lab_run(20);
    expect_late("EVAL " WRITE " 1 b", ":1");
    forward_lab_heal();
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&other, 3000), ":2\r\n");
    lab_client_deinit(&other);
    forward_lab_close();
}

UNIT_TEST(forward_long, a_long_script_does_not_extend_the_wait_for_a_shard_that_is_down)
{
    open_slow(1);
    struct lab_client other = {0};
    lab_client_open(&other, shard_lab_leader(0), NULL);
    (void)begin_endless("EVAL " ENDLESS " 1 c");
    lab_crash(shard_lab_leader(2));
    shard_lab_leader(0)->replica->options.busy_reply_ms = 0;
    shard_lab_leader(0)->replica->options.request_timeout_ms = 2000;
    lab_client_say(&other, "GET a");
    expect_error(&other, "-CLUSTERDOWN");
    lab_client_say(&other, "MSET c 1 a 1");
    expect_error(&other, "-CLUSTERDOWN");
    lab_client_deinit(&other);
    shard_lab_close();
}

UNIT_TEST(forward_long, a_command_waits_for_a_long_script_on_a_shard_that_was_just_down)
{
    open_slow(1);
    struct lab_client other = {0};
    lab_client_open(&other, shard_lab_leader(0), NULL);
    (void)begin_endless("EVAL " ENDLESS " 1 c");
    lab_client_say(&other, "GET c");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&other, 2 * (uint64_t)TIMEOUT_MS), "");
    other.session->forwarding->down_shards = 1 << 1; /* as if an earlier command had timed out */
    other.session->forwarding->down_ms = shard_lab_leader(0)->replica->now_ms;
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&other, TIMEOUT_MS), "");
    lab_client_deinit(&other);
    shard_lab_close();
}

UNIT_TEST(forward_long, any_node_kills_a_script_of_any_shard)
{
    static const char *const scripts[] = {"EVAL " ENDLESS " 1 a", "EVAL_RO " ENDLESS " 1 a",
                                          "EVAL_RO " ENDLESS " 0"};
    open_slow(3);
    for (uint32_t i = 0; i < 3; i++) {
        shard_lab.labs[2]->nodes[i].replica->options.script_part_steps = 50000;
    }
    for (uint32_t i = 0; i < 9; i++) {
        struct lab_client killer = {0};
        lab_client_open(&killer, lab_follower(shard_lab.labs[i / 3]), NULL);
        struct lab_client *client = begin_endless(scripts[i % 3]);
        forward_lab_expect(&killer, "FUNCTION KILL;SCRIPT KILL", BUSY("SCRIPT") " +OK");
        expect_error(client, "-ERR Script killed by user");
        shard_lab_expect_by(&killer, "INCR a", ":");
        shard_lab_expect_by(&killer, "SCRIPT KILL", "-NOTBUSY");
        lab_client_deinit(&killer);
    }
    shard_lab_close();
}

UNIT_TEST(forward_long, any_node_sees_a_function_of_another_shard)
{
    const struct slice load[] = {
        SLICE_LITERAL("FUNCTION"), SLICE_LITERAL("LOAD"),
        SLICE_LITERAL("#!lua name=lib\nredis.register_function('spin', function(keys, words) "
                      "redis.call(words[1], keys[1]) " ENDLESS " end)")};
    open_slow(1);
    struct lab_client *other = shard_lab_client(1);
    other->node->replica->options.busy_reply_ms = 100;
    lab_client_send(other, load, 3);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(other, 300), "$3\r\nlib\r\n");
    struct lab_client *client = begin_endless("FCALL spin 1 a GET");
    shard_lab_expect_by(other, "FUNCTION STATS",
                        "*4\r\n$14\r\nrunning_script\r\n*6\r\n$4\r\nname\r\n$4\r\nspin\r\n");
    forward_lab_expect(other, "GET a;SCRIPT KILL;FUNCTION KILL;GET a",
                       BUSY("FUNCTION") " " BUSY("FUNCTION") " +OK $-1");
    expect_error(client, "-ERR Script killed by user");
    shard_lab_expect_by(other, "FUNCTION STATS", "*4\r\n$14\r\nrunning_script\r\n$-1");
    shard_lab_leader(2)->replica->options.script_part_steps = 50000;
    client = begin_endless("FCALL spin 1 a INCR");
    forward_lab_expect(other, "FUNCTION KILL;GET a", "+OK $-1");
    expect_error(client, "-ERR Script killed by user");
    shard_lab_close();
}

UNIT_TEST(forward_long, a_read_fails_when_its_shard_is_cut_off)
{
    open_slow(1);
    struct lab_client *client = begin_endless("EVAL_RO " ENDLESS " 1 a");
    lab_shards_cut(shard_lab.labs[2], shard_lab.labs[0], true);
    expect_error(client, "-CLUSTERDOWN");
    shard_lab_close();
}

UNIT_TEST(forward_long, a_script_is_unknown_when_its_node_loses_the_majority)
{
    for (uint32_t site = 0; site < 2; site++) {
        open_slow(3);
        struct lab *lab = shard_lab.labs[site];
        for (uint32_t i = 0; i < 3; i++) {
            lab->nodes[i].replica->options.script_part_steps = 5000;
        }
        struct lab_node *leader = shard_lab_leader(site);
        struct lab_client *client =
            begin_endless(site == 0 ? "EVAL " ENDLESS " 1 b" : "EVAL " ENDLESS " 1 c");
        for (uint32_t i = 0; i < 3; i++) {
            if (&lab->nodes[i] != leader) {
                lab_crash(&lab->nodes[i]);
            }
        }
        expect_error(client, "-UNKNOWN");
        shard_lab_close();
    }
}

/* A LOCK that is given up still gets its dry run, so each new try would wait longer. */
UNIT_TEST(forward_long, a_lock_is_not_given_up_behind_the_dry_runs_of_others)
{
    enum { CLIENTS = 4 };
    struct lab_client clients[CLIENTS];
    forward_lab_open(1);
    shard_lab_expect(0, "QUORUM SET maxdata 1000000000", "+OK");
    shard_lab_run(200);
    for (uint32_t i = 0; i < CLIENTS; i++) {
        char text[80];
        lab_client_open(&clients[i], shard_lab_leader(2), NULL);
        (void)snprintf(text, sizeof(text), "MULTI;INCR {b}%u", i);
        (void)forward_lab_ask(&clients[i], text);
        (void)snprintf(text, sizeof(text), "SETRANGE {c}%u 900000 x;DEL {c}%u", i, i);
        for (uint32_t j = 0; j < 500; j++) {
            (void)forward_lab_ask(&clients[i], text);
        }
    }
    shard_lab_leader(1)->replica->work->looks_max = 1;
    forward_lab_heal();
    for (uint32_t i = 0; i < CLIENTS; i++) {
        lab_client_say(&clients[i], "EXEC");
    }
    for (uint32_t i = 0; i < CLIENTS; i++) {
        CU_ASSERT(unit_begins(lab_client_hear(&clients[i], 10000), "*"));
        lab_client_deinit(&clients[i]);
    }
    CU_ASSERT_EQUAL(forward_lab_count(CALL_UNLOCK), 0);
    forward_lab_close();
}
