/* test_forward_escapes.c -- scripts that leave their shard, while locks, moves and faults meet
 * them.
 */
#include <stdio.h>

#include "client/executor_internal.h"
#include "client/forward/forward.h"
#include "kv/keyspace/keyspace_cost.h"
#include "lib/unit_text.h"
#include "replica/replica_internal.h"
#include "replica/shard/shards_internal.h"
#include "unit/client/forward/forward_lab.h"

/* Pops from a, and pushes to the key that the popped element names. */
#define FOLLOW "EVAL return(redis.call('RPUSH',redis.call('LPOP','a'),'job')) 1 a"
#define LARGE "SETRANGE a 2999999 x"

static const struct forward_figures *figures_of(uint32_t site)
{
    return &executor_of(shard_lab_leader(site)->replica)->forwarder->figures;
}

static uint64_t library_rows(uint32_t site)
{
    return keyspace_keys_count(shard_lab_leader(site)->replica->keyspace, KEYSPACE_LIBRARY);
}

UNIT_TEST(forward_escapes, a_script_that_usually_escapes_is_lent_at_once)
{
    forward_lab_open(1);
    struct lab_client *client = shard_lab_client(0);
    forward_lab_expect(client, "RPUSH a c c c {a}x c", ":5");
    forward_lab_expect(client, FOLLOW, ":1");
    forward_lab_expect(client, FOLLOW, ":2");
    forward_lab_expect(client, FOLLOW, ":3");
    CU_ASSERT_EQUAL(figures_of(0)->escapes, 2);
    forward_lab_expect(client, FOLLOW, ":1");
    forward_lab_expect(client, FOLLOW ";LLEN a", ":4 :0");
    CU_ASSERT_EQUAL(figures_of(0)->escapes, 3);
    CU_ASSERT_EQUAL(figures_of(0)->script_restarts + figures_of(0)->shard_locks, 0);
    forward_lab_close();
}

UNIT_TEST(forward_escapes, a_transaction_is_undone_with_its_script_and_runs_once)
{
    forward_lab_open(1);
    struct lab_client *client = shard_lab_client(0);
    forward_lab_expect(client, "CLIENT SESSION s;RPUSH a c b;WATCH a", ":1 :2 +OK");
    forward_lab_expect(client, "MULTI;INCR {a}n;" FOLLOW ";INCR {a}n;EXEC",
                       "+OK +QUEUED +QUEUED +QUEUED *3 :1 :1 :2");
    forward_lab_expect(client, FOLLOW ";CLIENT SESSION s 3;" FOLLOW ";LLEN b", ":1 :3 :1 :1");
    forward_lab_close();
}

UNIT_TEST(forward_escapes, a_new_shard_runs_scripts_while_a_shard_that_they_do_not_use_is_down)
{
    forward_lab_open(1);
    forward_lab_expect(shard_lab_client(0), "RPUSH a b", ":1");
    lab_crash(shard_lab_leader(1));
    (void)shard_lab_add(&(struct lab_options){.nodes_count = 1, .seed = 1}, shard_lab_leader(0));
    shard_lab_run(4000);
    forward_lab_expect(shard_lab_client(3), FOLLOW ";LLEN b", ":1 :1");
    shard_lab_close();
}

UNIT_TEST(forward_escapes, a_script_that_waits_for_the_level_of_a_shard_times_out)
{
    forward_lab_open(1);
    struct lab_client *client = shard_lab_client(0);
    forward_lab_expect(client, "RPUSH a b", ":1");
    lab_crash(shard_lab_leader(1));
    shard_lab_leader(2)->replica->options.script_part_steps = 1000;
    lab_client_say(client, "EVAL for\ti=1,15000\tdo\tend\tredis.call('SET','b',1) 1 a");
    for (uint32_t ms = 0; ms < 3 * client->node->replica->options.request_timeout_ms; ms++) {
        /* As after a new shard's first report, which has no generation yet. */
        client->node->replica->shards->identity.known[1] = (struct shard_record){0};
        shard_lab_run(1);
    }
    EXPECT_TEXT(lab_client_hear(client, 0), "-TRYAGAIN the script needs keys ...");
    shard_lab_close();
}

UNIT_TEST(forward_escapes, a_transaction_that_loads_a_script_is_never_undone)
{
    forward_lab_open(1);
    forward_lab_expect(shard_lab_client(0), "RPUSH a c;MULTI;SCRIPT LOAD return(7);" FOLLOW ";EXEC",
                       ":1 +OK +QUEUED +QUEUED *2 $40 bc70ae583496ef68242126e5f723b4224435af02 :1");
    CU_ASSERT_EQUAL(figures_of(0)->escapes, 0);
    forward_lab_close();
}

UNIT_TEST(forward_escapes, a_pipeline_keeps_its_order_around_a_script)
{
    forward_lab_open(1);
    forward_lab_expect(shard_lab_client(0),
                       "RPUSH c 0;SET b 1;RPUSH a c {a}x;" FOLLOW ";RPUSH c 2;SET b 2;" FOLLOW
                       ";LLEN {a}x;LRANGE c 0 -1",
                       ":1 +OK :2 :2 :3 +OK :1 :1 *3 $1 0 $3 job $1 2");
    forward_lab_close();
}

UNIT_TEST(forward_escapes, a_script_that_meets_a_lock_begins_again_and_queues)
{
    forward_lab_open(1);
    forward_lab_expect(shard_lab_client(0), "RPUSH a c", ":1");
    forward_lab_lose_calls(1, 1 << CALL_RUN);
    (void)forward_lab_say(shard_lab_client(1), "MULTI;SET b 1;RPUSH c first;EXEC");
    forward_lab_run_to_lock(1);
    (void)forward_lab_say(shard_lab_client(0), FOLLOW);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(shard_lab_client(0), 200), "");
    CU_ASSERT_EQUAL(figures_of(0)->script_restarts, 1);
    forward_lab_heal();
    CU_ASSERT_STRING_EQUAL(lab_client_hear(shard_lab_client(0), 3000), ":2\r\n");
    forward_lab_close();
}

/* On a busy machine, the node of a large script can be silent for so long that it loses its locks.
 */
UNIT_TEST(forward_escapes, a_script_whose_rounds_outlast_the_timeout_can_begin_again)
{
    forward_lab_open(1);
    struct lab_client *client = shard_lab_client(0);
    struct lab_node *origin = shard_lab_leader(0);
    forward_lab_expect(client, "EVAL for\ti=1,40\tdo\tredis.call('SET','{a}'..i,i+1)end 1 a",
                       "$-1");
    shard_lab_leader(2)->disk.delay_ms_min = shard_lab_leader(2)->disk.delay_ms_max = 200;
    (void)forward_lab_say(client,
                          "EVAL local\tn=1\tfor\ti=1,40\tdo\tn=redis.call('GET','{a}'..n)end\t"
                          "return(redis.call('INCRBY','c',n)) 2 a c");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(client, origin->replica->options.request_timeout_ms),
                           "");
    lab_pause(origin);
    shard_lab_run(2000);
    lab_resume(origin);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(client, 20000), ":41\r\n");
    CU_ASSERT_EQUAL(figures_of(0)->script_restarts, 1);
    forward_lab_close();
}

UNIT_TEST(forward_escapes, a_script_that_needs_a_dead_shard_changes_nothing)
{
    forward_lab_open(1);
    forward_lab_expect(shard_lab_client(0), "RPUSH a c b", ":2");
    lab_crash(shard_lab_leader(1));
    shard_lab_expect(0, FOLLOW, "-CLUSTERDOWN shard 1");
    forward_lab_expect(shard_lab_client(0), "LPOP a;" FOLLOW, "$1 c :1");
    shard_lab_close();
}

UNIT_TEST(forward_escapes, a_cluster_client_gets_an_error_that_pcall_cannot_catch)
{
    forward_lab_open(1);
    struct lab_client *client = shard_lab_client(0);
    forward_lab_expect(client, "CLIENT ROUTING SHARD", "+OK");
    shard_lab_expect(0, "EVAL redis.call('SET','b',1)pcall(redis.pcall,'SET','a',1)return(1) 0",
                     "-ERR Script attempted to access a non local key");
    forward_lab_expect(client, "EXISTS b", ":0");
    forward_lab_close();
}

UNIT_TEST(forward_escapes, a_step_removes_what_has_expired_since_the_lock)
{
    forward_lab_open(1);
    forward_lab_expect(shard_lab_client(0), "SET a {a}old;SET {a}old 1 PX 100", "+OK +OK");
    forward_lab_lose_calls(0, 1 << CALL_STEP);
    (void)forward_lab_say(shard_lab_client(0),
                          "EVAL return(redis.call('EXISTS',redis.call('GET','a'))) 2 a b");
    shard_lab_run(200);
    forward_lab_expect(shard_lab_client(1), "EXISTS {a}old", ":0");
    forward_lab_heal();
    CU_ASSERT_STRING_EQUAL(lab_client_hear(shard_lab_client(0), 3000), ":0\r\n");
    forward_lab_close();
}

UNIT_TEST(forward_escapes, scripts_that_lock_all_shards_let_a_move_complete)
{
    forward_lab_open(1);
    forward_lab_expect(shard_lab_client(0), "MSET a 1 b 1 c 1", "+OK");
    (void)shard_lab_begin_move(SHARD_LAB_SLOT_A, 1);
    for (uint32_t i = 0; i < 500 && shard_lab_state(2)->move.phase != MOVE_RELEASED; i++) {
        (void)forward_lab_say(shard_lab_client(1), "EVAL redis.call('KEYS','*') 0");
        forward_lab_expect(shard_lab_client(0), "EVAL return(#redis.call('KEYS','*')) 0", ":3");
    }
    CU_ASSERT_EQUAL(shard_lab_state(2)->move.phase, MOVE_RELEASED);
    CU_ASSERT(figures_of(0)->cluster_locks > 0);
    forward_lab_close();
}

/* Returns once shard 1 has hidden the first piece of a large value, and hears no further calls. */
static void begin_large_rename(void)
{
    forward_lab_expect(shard_lab_client(0), LARGE ";MSET {a}x 1 {c}x 1", ":3000000 +OK");
    forward_lab_expect_idle();
    const uint64_t rows = library_rows(1);
    (void)forward_lab_say(shard_lab_client(0), "RENAME a c");
    for (uint32_t ms = 0; library_rows(1) < rows + 2; ms++) {
        CU_ASSERT_FATAL(ms < 3000);
        shard_lab_run(1);
    }
    forward_lab_lose_calls(0, 1 << CALL_STEP);
}

UNIT_TEST(forward_escapes, hidden_pieces_survive_a_snapshot_and_a_new_leader)
{
    forward_lab_open(3);
    begin_large_rename();
    shard_lab_expect(1, "SAVE", "+OK");
    struct lab_node *leader = shard_lab_leader(1);
    lab_crash(leader);
    lab_start(leader);
    forward_lab_heal();
    CU_ASSERT_STRING_EQUAL(lab_client_hear(shard_lab_client(0), 10000), "+OK\r\n");
    forward_lab_expect(shard_lab_client(0), "STRLEN c;GETRANGE c -1 -1;EXISTS a",
                       ":3000000 $1 x :0");
    forward_lab_close();
}

UNIT_TEST(forward_escapes, hidden_pieces_go_with_the_lock_of_a_dead_origin)
{
    forward_lab_open(1);
    begin_large_rename();
    const uint64_t rows = library_rows(1);
    struct lab_node *origin = shard_lab_leader(0);
    lab_crash(origin);
    lab_start(origin);
    forward_lab_heal();
    shard_lab_run(3000);
    forward_lab_expect_idle();
    CU_ASSERT(library_rows(1) <= rows - 1);
    CU_ASSERT(keyspace_data_bytes(shard_lab_leader(1)->replica->keyspace) < 100000);
    forward_lab_expect(shard_lab_client(1), "STRLEN a;EXISTS c", ":3000000 :0");
    forward_lab_close();
}

UNIT_TEST(forward_escapes, only_a_transaction_that_runs_leaves_its_script_in_the_cache)
{
    static const char by_digest[] = "EVALSHA 6a935716be7afd629d740d55c8ec5faf2298e9d5 1 a";
    forward_lab_open(1);
    struct lab_client *client = shard_lab_client(0);
    (void)forward_lab_ask(client, "MULTI;EVAL return(redis.call('INCR',KEYS[1])) 1 c;DISCARD");
    CU_ASSERT(unit_begins(forward_lab_ask(client, by_digest), "-NOSCRIPT"));
    (void)forward_lab_ask(client, "MULTI;EVAL return(redis.call('INCR',KEYS[1])) 1 c;EXEC");
    forward_lab_expect(client, by_digest, ":1");
    forward_lab_close();
}

/* Each script finds six hot keys one by one, and can meet another script's lock at each of them. */
UNIT_TEST(forward_escapes, short_conflicts_over_undeclared_keys_lock_no_whole_shard)
{
    enum { CLIENTS = 18, LAPS = 10, KEYS = 9 };
    static struct lab_client clients[CLIENTS];
    char command[256];
    forward_lab_open(1);
    for (uint32_t i = 0; i < KEYS; i++) {
        (void)snprintf(command, sizeof(command), "SET p%u k%u", i, i);
        shard_lab_expect(0, command, "+OK");
    }
    for (uint32_t i = 0; i < CLIENTS; i++) {
        lab_client_open(&clients[i], shard_lab_leader(i % 3), NULL);
    }
    for (uint32_t lap = 0; lap < LAPS; lap++) {
        for (uint32_t i = 0; i < CLIENTS; i++) {
            (void)snprintf(command, sizeof(command),
                           "EVAL for\ti=1,3\tdo\tredis.call('INCR',redis.call('GET','p'..ARGV[i]))"
                           "end\treturn(1) 0 %u %u %u",
                           i / 2, (i * 2 + lap) % KEYS, (i * 5 + lap * 2) % KEYS);
            lab_client_say(&clients[i], command);
            shard_lab_run(lap);
        }
        for (uint32_t i = 0; i < CLIENTS; i++) {
            CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[i], 5000), ":1\r\n");
        }
    }
    for (uint32_t site = 0; site < 3; site++) {
        CU_ASSERT(figures_of(site)->script_restarts > 0);
        CU_ASSERT_EQUAL(figures_of(site)->shard_locks, 0);
    }
    for (uint32_t i = 0; i < CLIENTS; i++) {
        lab_client_deinit(&clients[i]);
    }
    forward_lab_close();
}

UNIT_TEST(forward_escapes, a_script_locks_whole_shards_after_exactly_16_quick_restarts)
{
    bool has_locked_whole = false;
    for (uint32_t tags = 1; !has_locked_whole; tags++) {
        char words[128];
        (void)snprintf(words, sizeof(words),
                       "EVAL for\ti=1,%u\tdo\tredis.call('KEYS','{'..i..'}*')end"
                       "\treturn(redis.call('INCR','a')) 2 a b",
                       tags);
        forward_lab_open(1);
        forward_lab_expect(shard_lab_client(0), words, ":1");
        has_locked_whole = figures_of(0)->shard_locks > 0;
        CU_ASSERT_EQUAL_FATAL(has_locked_whole, figures_of(0)->script_restarts >= 16);
        forward_lab_close();
    }
}

/* Each slot that the script lists costs it a restart. */
UNIT_TEST(forward_escapes, a_script_locks_whole_shards_after_few_restarts_only_if_they_are_slow)
{
    for (uint32_t is_slow = 0; is_slow <= 1; is_slow++) {
        forward_lab_open(1);
        const uint64_t timeout_ms =
            replica_options(shard_lab_leader(0)->replica)->request_timeout_ms;
        for (uint32_t site = 0; site < 3; site++) {
            shard_lab_leader(site)->disk.delay_ms_min = is_slow * timeout_ms / 20;
        }
        struct lab_client *client = shard_lab_client(0);
        lab_client_say(client, "EVAL for\ti=1,8\tdo\tredis.call('KEYS','{'..i..'}*')end"
                               "\treturn(redis.call('INCR','a')) 2 a b");
        CU_ASSERT_STRING_EQUAL(lab_client_hear(client, 10 * timeout_ms), ":1\r\n");
        CU_ASSERT(figures_of(0)->script_restarts >= 3);
        CU_ASSERT_EQUAL(figures_of(0)->shard_locks > 0, is_slow);
        forward_lab_close();
    }
}
