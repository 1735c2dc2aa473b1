/* test_forward_limits.c -- commands that must not answer for one shard as if it were all. */
#include <stdio.h>
#include <string.h>

#include "lib/unit.h"
#include "replica/service.h"
#include "unit/client/forward/forward_lab.h"

#define SEVEN "bc70ae583496ef68242126e5f723b4224435af02" /* the digest of return(7) */

static void expect_part(struct lab_client *client, const char *commands, const char *part)
{
    const char *replies = forward_lab_ask(client, commands);
    if (strstr(replies, part) == NULL) {
        printf("%s: %s\n", commands, replies);
        CU_FAIL("the replies lack the expected text");
    }
}

UNIT_TEST(forward_limits, a_script_sees_the_keys_of_all_shards)
{
    forward_lab_open(1);
    struct lab_client *client = shard_lab_client(0);
    forward_lab_expect(client, "SET a 1;MULTI;EVAL return(redis.call('FLUSHALL')) 1 c;EXEC;DBSIZE",
                       "+OK +OK +QUEUED *1 +OK :0");
    forward_lab_expect(client, "MSET a 1 b 1 c 1", "+OK");
    forward_lab_expect(client, "EVAL return(redis.call('DBSIZE')) 0", ":3");
    forward_lab_expect(client, "EVAL_RO return(#redis.call('KEYS','*')) 1 a", ":3");
    forward_lab_expect(client, "EVAL return(redis.call('GET','a')) 0", "$1 1");
    forward_lab_expect(client, "CLIENT ROUTING SHARD", "+OK");
    forward_lab_expect(client, "EVAL return(redis.call('DBSIZE')) 0", ":1");
    shard_lab_close();
}

UNIT_TEST(forward_limits, a_script_that_a_pipeline_loads_runs_on_any_shard)
{
    forward_lab_open(1);
    expect_part(shard_lab_client(1), "SET b 1;SCRIPT LOAD return(7);EVALSHA " SEVEN " 1 a", ":7");
    shard_lab_close();
}

UNIT_TEST(forward_limits, a_script_that_came_with_eval_runs_on_any_shard)
{
    static const char *const evals[] = {"EVAL return(7) 1 a", "EVAL return(7) 1 b",
                                        "EVAL return(7) 2 a c", "EVAL_RO return(7) 0"};
    char commands[256];
    forward_lab_open(1);
    for (uint32_t i = 0; i < 8; i++) {
        struct lab_client *client = shard_lab_client(i / 4);
        (void)snprintf(commands, sizeof(commands),
                       "%s;MULTI;EVALSHA " SEVEN " 1 c;EVALSHA " SEVEN " 1 a;EXEC", evals[i % 4]);
        forward_lab_expect(client, commands, ":7 +OK +QUEUED +QUEUED *2 :7 :7");
        forward_lab_expect(shard_lab_client(2), "EVALSHA " SEVEN " 2 b c;SCRIPT FLUSH", ":7 +OK");
        expect_part(client, "EVALSHA " SEVEN " 1 c", "-NOSCRIPT");
    }
    forward_lab_expect(shard_lab_client(1), "EVAL return(7) 1 a;SCRIPT EXISTS x " SEVEN,
                       ":7 *2 :0 :1");
    shard_lab_close();
}

UNIT_TEST(forward_limits, a_script_that_does_not_compile_stays_unknown)
{
    forward_lab_open(1);
    expect_part(shard_lab_client(1),
                "EVAL ( 1 a;EVALSHA 28ed3a797da3c48c309a4ef792147f3c56cfec40 1 c", "-NOSCRIPT");
    shard_lab_close();
}

UNIT_TEST(forward_limits, debug_reaches_all_shards_from_a_follower)
{
    struct lab_client client = {0};
    forward_lab_open(3);
    lab_client_open(&client, lab_follower(shard_lab_leader(0)->lab), NULL);
    expect_part(&client, "MSET a 1 b 1;DEBUG OBJECT a", "encoding");
    expect_part(&client, "MULTI;DEBUG OBJECT a;EXEC", "Send it outside MULTI");
    forward_lab_expect(&client, "DEBUG SET-ACTIVE-EXPIRE 0;PEXPIRE a 1;PEXPIRE b 1", "+OK :1 :1");
    shard_lab_run(1000);
    forward_lab_expect(&client, "DBSIZE;DEBUG SET-ACTIVE-EXPIRE 1", ":2 +OK");
    shard_lab_run(1000);
    forward_lab_expect(&client, "DBSIZE;SET a 1", ":0 +OK");
    char digest[64];
    (void)snprintf(digest, sizeof(digest), "%s", forward_lab_ask(&client, "DEBUG DIGEST"));
    for (shard_lab_begin_move(SHARD_LAB_SLOT_A, 1);
         shard_lab_state(1)->move.phase != MOVE_ACCEPTED;) {
        CU_ASSERT_STRING_EQUAL_FATAL(forward_lab_ask(&client, "DEBUG DIGEST"), digest);
    }
    lab_client_deinit(&client);
    shard_lab_close();
}

UNIT_TEST(forward_limits, debug_gives_up_on_a_shard_after_the_request_timeout)
{
    forward_lab_open(1);
    struct replica *replica = shard_lab_leader(0)->replica;
    lab_crash(shard_lab_leader(2));
    uint64_t due_ms = replica_now_ms(replica) + replica_options(replica)->request_timeout_ms;
    expect_part(shard_lab_client(0), "DEBUG DIGEST", "-CLUSTERDOWN");
    CU_ASSERT(replica_now_ms(replica) < due_ms + 500);
    shard_lab_close();
}

UNIT_TEST(forward_limits, wait_counts_the_copies_in_the_shards_that_were_written)
{
    forward_lab_open(3);
    struct lab_client *client = shard_lab_client(0);
    struct lab_node *follower = lab_follower(shard_lab_leader(2)->lab);
    forward_lab_expect(client, "MSET a 1 b 1 c 1;WAIT 2 0", "+OK :2");
    lab_crash(follower);
    forward_lab_expect(client, "SET c 2;WAITAOF 1 2 0", "+OK *2 :1 :2");
    forward_lab_expect(client, "SET a 2;SET c 3;WAIT 2 1500", "+OK +OK :1");
    lab_client_say(client, "WAIT 2 0");
    shard_lab_run(1000);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(client, 0), "");
    lab_start(follower);
    shard_lab_run(3000);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(client, 0), ":2\r\n");
    shard_lab_close();
}

UNIT_TEST(forward_limits, a_transaction_changes_the_protocol_only_if_hello_cannot_fail)
{
    forward_lab_open(1);
    expect_part(shard_lab_client(0), "MULTI;HELLO 3 AUTH u p;HGETALL a;EXEC", "-EXECABORT");
    expect_part(shard_lab_client(0), "MULTI;HELLO 2;HGETALL a;EXEC", "standalone");
    shard_lab_close();
}

UNIT_TEST(forward_limits, info_does_not_count_its_own_client_as_blocked)
{
    forward_lab_open(1);
    expect_part(shard_lab_client(0), "INFO", "blocked_clients:0");
    shard_lab_close();
}

UNIT_TEST(forward_limits, a_script_that_a_session_or_a_transaction_loads_runs_on_any_shard)
{
    forward_lab_open(1);
    expect_part(shard_lab_client(1), "MULTI;SCRIPT LOAD return(7);EVALSHA " SEVEN " 1 a;EXEC",
                ":7");
    forward_lab_expect(shard_lab_client(1), "SCRIPT FLUSH", "+OK");
    shard_lab_lose_steps(1 << STEP_DEFINITIONS);
    forward_lab_expect(shard_lab_client(0), "CLIENT SESSION me", ":1");
    (void)forward_lab_say(shard_lab_client(0), "SCRIPT LOAD return(7);EVALSHA " SEVEN " 1 a");
    shard_lab_run(100);
    shard_lab_lose_steps(0);
    shard_lab_run(900);
    CU_ASSERT_PTR_NOT_NULL(strstr(lab_client_hear(shard_lab_client(0), 0), ":7"));
    shard_lab_close();
}

UNIT_TEST(forward_limits, every_node_finds_the_script_of_an_eval)
{
    forward_lab_open(1);
    forward_lab_expect(shard_lab_client(0), "SCRIPT EXISTS " SEVEN ";EVAL return(7) 1 a",
                       "*1 :0 :7");
    forward_lab_expect(shard_lab_client(1), "INCR b;EVALSHA " SEVEN " 1 b", ":1 :7");
    forward_lab_expect(shard_lab_client(2), "SCRIPT FLUSH", "+OK");
    shard_lab_expect(1, "EVALSHA " SEVEN " 1 a", "-NOSCRIPT");
    forward_lab_close();
}

UNIT_TEST(forward_limits, a_script_may_ask_about_its_node)
{
    forward_lab_open(1);
    struct lab_client *client = shard_lab_client(0);
    expect_part(client, "EVAL return(redis.call('INFO')) 1 a", "redis_mode:standalone");
    expect_part(client, "EVAL_RO return(redis.call('INFO')) 1 a", "redis_mode:standalone");
    expect_part(client, "EVAL return(redis.call('INFO')) 2 a c", "redis_mode:standalone");
    shard_lab_expect(0, "EVAL return(redis.call('LASTSAVE')) 1 a", ":");
    shard_lab_expect(0, "EVAL return(redis.call('SLOWLOG','GET')) 1 a", "*");
    shard_lab_expect(0, "EVAL return(redis.call('MEMORY','STATS')) 1 a", "*");
    shard_lab_expect(0, "EVAL return(redis.call('MEMORY','DOCTOR')) 1 a", "$");
    shard_lab_expect(0, "EVAL return(redis.call('PUBSUB','NUMSUB','x')) 0", "*2");
    shard_lab_expect(0, "EVAL return(redis.call('PUBSUB','CHANNELS')) 0", "*0");
    shard_lab_expect(0, "EVAL return(redis.call('PUBSUB','NUMPAT')) 0", ":0");
    shard_lab_expect(0, "EVAL return(redis.call('PUBSUB','NUMPAT')) 1 a", "-ERR PUBSUB counts");
    forward_lab_close();
}

UNIT_TEST(forward_limits, scripts_are_shared_again_as_soon_as_shard_0_is_back)
{
    forward_lab_open(1);
    struct lab_client *client = shard_lab_client(1);
    struct lab_node *first = shard_lab_leader(0);
    lab_crash(first);
    shard_lab_expect(1, "SCRIPT LOAD return(6)", "$40");
    lab_start(first);
    shard_lab_run(1000);
    expect_part(client, "SCRIPT LOAD return(7);EVALSHA " SEVEN " 1 a", ":7");
    shard_lab_close();
}

UNIT_TEST(forward_limits, any_node_takes_a_numbered_change_of_users_once)
{
    forward_lab_open(1);
    forward_lab_expect(shard_lab_client(1), "CLIENT SESSION me;ACL SETUSER eve;ACL DELUSER eve",
                       ":1 +OK :1");
    forward_lab_expect(shard_lab_client(2), "CLIENT SESSION me 1;ACL SETUSER eve", ":1 +OK");
    shard_lab_run(500);
    forward_lab_expect(shard_lab_client(2), "ACL USERS", "*1 $7 default");
    shard_lab_close();
}
