/* test_forward_clock.c -- a transaction has one time, although one of its shards is late.
 *
 * The origin is in shard 1, which has the key c. Shard 2 has the key a, and is the late one.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/unit.h"
#include "unit/client/forward/forward_lab.h"

enum { LATE_MS = 700 };

#define GET_BOTH "return{redis.call('GET',KEYS[1]),redis.call('GET',KEYS[2])}"

static void delay(uint32_t from, uint32_t to)
{
    struct lab *lab = shard_lab.labs[to];
    lab_network_clog(&lab->inbound, from, 0, lab->now_ms + LATE_MS);
}

static struct lab_client *open_with(const char *commands)
{
    forward_lab_open(1);
    forward_lab_expect(shard_lab_client(1), "MSET a 0 b 0 c 0;DEL a b c", "+OK :3");
    (void)forward_lab_ask(shard_lab_client(1), commands);
    return shard_lab_client(1);
}

static void expect_same_expiry(struct lab_client *client)
{
    const long long near_ms = strtoll(forward_lab_ask(client, "PEXPIRETIME c") + 1, NULL, 10);
    CU_ASSERT(near_ms > 0);
    CU_ASSERT_EQUAL(strtoll(forward_lab_ask(client, "PEXPIRETIME a") + 1, NULL, 10), near_ms);
}

/* The home is shard 0 for shared locks, and else that of the first key. */
UNIT_TEST(forward_clock, keys_that_get_the_same_ttl_expire_together)
{
    static const char *const writes[] = {
        "SET c 1 PX 9000;SET a 1 PX 9000",
        "MULTI;SET c 1 PX 9000;SET a 1 PX 9000;EXEC",
        "WATCH c;MULTI;SET a 1 PX 9000;SET c 1 PX 9000;EXEC",
        "WATCH c;MULTI;SET c 1 PX 9000;SET a 1 PX 9000;EXEC",
        "CLIENT SESSION s;MULTI;SET a 1 PX 9000;SET c 1 PX 9000;EXEC",
        "CLIENT SESSION s;MULTI;SET b 1;SET c 1 PX 9000;SET a 1 PX 9000;EXEC",
        "EVAL redis.call('PSETEX','c',9000,1)redis.call('PSETEX','a',9000,1) 2 c a"};
    for (size_t i = 0; i < 2 * sizeof(writes) / sizeof(writes[0]); i++) {
        struct lab_client *client = open_with("PING");
        delay(i % 2, 2); /* its FINISH, or its LOCK */
        (void)forward_lab_ask(client, writes[i / 2]);
        expect_same_expiry(client);
        forward_lab_close();
    }
}

UNIT_TEST(forward_clock, recovery_finishes_a_share_at_the_time_of_the_decision)
{
    struct lab_client *client = open_with("CLIENT SESSION s");
    forward_lab_lose_calls(1, 1 << CALL_FINISH);
    delay(1, 0);
    forward_lab_say(client, "MULTI;SET b 1;SET c 1 PX 9000;SET a 1 PX 9000;EXEC");
    shard_lab_run(3000);
    forward_lab_expect_idle();
    expect_same_expiry(shard_lab_client(0));
    forward_lab_close();
}

UNIT_TEST(forward_clock, a_key_that_expires_before_the_last_lock_is_not_seen)
{
    static const char *const cases[][2] = {
        {"MULTI;GET a;GET c;INCR {c}n;EXEC", "+OK +QUEUED +QUEUED +QUEUED *3 $-1 $-1 :1"},
        {"INCR {c}n;GET a;GET c;INCR {a}n", ":1 $-1 $-1 :1"},
        {"MULTI;GET c;KEYS *;EXEC", "+OK +QUEUED +QUEUED *2 $-1 *0"},
        {"MSETNX c 1 {a}n 1", ":1"},
        {"RENAME c {a}n", "-ERR no such key"},
        {"EVAL redis.call('INCR',KEYS[3])" GET_BOTH " 3 a c {c}n", "*2 $-1 $-1"}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct lab_client *client = open_with("SET c short PX 150;SET a long PX 500");
        delay(1, 2);
        forward_lab_expect(client, cases[i][0], cases[i][1]);
        forward_lab_close();
    }
}

UNIT_TEST(forward_clock, nor_is_a_field_of_a_value_that_stays_on_its_shard)
{
    struct lab_client *client =
        open_with("EVAL redis.call('HSET','c','f',1,'g',string.rep('x',99999)) 1 c;HPEXPIRE c 150 "
                  "FIELDS 1 f");
    delay(1, 2);
    forward_lab_expect(client, "EVAL redis.call('SET','a',1)return(redis.call('HLEN','c')) 2 c a",
                       ":1");
    forward_lab_close();
}

UNIT_TEST(forward_clock, watch_notices_a_key_that_expires_before_the_decision)
{
    struct lab_client *client = open_with("SET c 5 PX 150;WATCH c");
    delay(1, 2);
    forward_lab_expect(client, "MULTI;SET a 1;INCR c;EXEC", "+OK +QUEUED +QUEUED *-1");
    forward_lab_close();
}

/* Only a lock shows the name of its last key. */
UNIT_TEST(forward_clock, a_script_begins_again_if_a_key_expires_before_it_locks_another)
{
    for (uint32_t has_lock = 0; has_lock < 2; has_lock++) {
        struct lab_client *client = open_with("SET c short PX 150;SET {c}name a");
        char words[256];
        (void)snprintf(words, sizeof(words),
                       "EVAL redis.call('INCR',redis.call('GET',KEYS[2])or'b')"
                       "return(redis.call('GET','c')) 3 c {c}name %s",
                       has_lock ? "{a}other" : "b");
        lab_client_say(client, words);
        forward_lab_lose_calls(1, 1 << CALL_STEP);
        if (!has_lock) {
            delay(1, 2);
        }
        shard_lab_run(LATE_MS / 2);
        forward_lab_heal();
        shard_lab_run(3000);
        CU_ASSERT_STRING_EQUAL(lab_client_hear(client, 0), "$-1\r\n");
        forward_lab_close();
    }
}

UNIT_TEST(forward_clock, a_trial_on_a_shard_that_is_locked_later_has_the_time_of_the_script)
{
    struct lab_client *client = open_with("SETRANGE a 99999 x;SET c a");
    struct lab *late = shard_lab.labs[2];
    lab_network_clog(&late->inbound, 1, 0, late->now_ms + 60);
    forward_lab_expect(client,
                       "EVAL redis.call('PEXPIRE',redis.call('GET','c')or'c',9000)"
                       "redis.call('PEXPIRE','c',9000) 2 c b",
                       "$-1");
    expect_same_expiry(client);
    forward_lab_close();
}

UNIT_TEST(forward_clock, a_share_never_runs_ahead_of_its_own_clock_or_before_its_lock)
{
    for (int64_t skew_ms = -60000; skew_ms <= 60000; skew_ms += 120000) {
        forward_lab_open(1);
        shard_lab_leader(0)->wall_offset_ms += skew_ms;
        shard_lab_run(5000);
        forward_lab_expect(
            shard_lab_client(1),
            "SET a 1 PX 9000;SET c 1 PX 9000;EXISTS a c;PEXPIRE a 100;PEXPIRE c 9000",
            "+OK +OK :2 :1 :1");
        shard_lab_run(500);
        forward_lab_expect(shard_lab_client(1), "EXISTS a;EXISTS c", ":0 :1");
        forward_lab_close();
    }
}

UNIT_TEST(forward_clock, below_its_level_a_share_runs_at_the_grant_of_its_lock)
{
    forward_lab_open_at(LEVEL_ONE_CLOCK - 1);
    struct lab_client *client = shard_lab_client(1);
    forward_lab_expect(client, "SET c short PX 150", "+OK");
    delay(1, 2);
    forward_lab_expect(client, "MULTI;GET c;INCR a;EXEC", "+OK +QUEUED +QUEUED *2 $5 short :1");
    forward_lab_close();
}
