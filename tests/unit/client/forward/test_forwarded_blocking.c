/* test_forwarded_blocking.c -- commands that block on keys of any shard. */
#include <stdio.h>

#include "lib/unit.h"
#include "replica/call/calls.h"
#include "replica/service.h"
#include "unit/client/forward/listeners.h"

static uint64_t entries_of_shard_1(void)
{
    return replica_applied_index(shard_lab_leader(1)->replica);
}

static bool info_has(const char *line)
{
    return strstr(shard_lab_ask_by(&listeners[LISTENERS - 1], "INFO clients"), line) != NULL;
}

UNIT_TEST(forwarded_blocking, clients_are_served_in_their_order_from_any_shard)
{
    listeners_open(3);
    listeners_ask(0, "BLPOP a b 0", "");
    listeners_ask(1, "BLPOP b a 0", "");
    listeners_ask(2, "BRPOP a 0", "");
    lab_client_say(&listeners[2], "PING");
    CU_ASSERT(info_has("blocked_clients:3\r\n"));
    shard_lab_expect(1, "RPUSH a 1", ":1\r\n");
    listeners_expect(0, "*2|$1|a|$1|1|");
    shard_lab_expect(1, "RPUSH b 2", ":1\r\n");
    listeners_expect(1, "*2|$1|b|$1|2|");
    listeners_expect(2, "");
    shard_lab_expect(0, "RPUSH a 3 4", ":2\r\n");
    listeners_expect(2, "*2|$1|a|$1|4|+PONG|");
    CU_ASSERT(info_has("blocked_clients:0\r\n"));
    shard_lab_close();
}

UNIT_TEST(forwarded_blocking, one_element_costs_one_try)
{
    listeners_open(1);
    for (uint32_t i = 0; i < LISTENERS; i++) {
        listeners_ask(i, "BZPOPMIN a 0", "");
    }
    uint64_t before = entries_of_shard_1();
    shard_lab_expect(1, "ZADD a 1 m", ":1\r\n");
    listeners_expect(0, "*3|$1|a|$1|m|$1|1|");
    CU_ASSERT_EQUAL(entries_of_shard_1(), before + 2);
    shard_lab_expect(1, "ZADD a 1 m 2 n", ":2\r\n");
    listeners_expect(1, "*3|$1|a|$1|m|$1|1|");
    listeners_expect(2, "*3|$1|a|$1|n|$1|2|");
    listeners_expect(3, "");
    shard_lab_close();
}

UNIT_TEST(forwarded_blocking, a_wait_ends_by_its_time_or_by_client_unblock)
{
    listeners_open(1);
    listeners_ask(0, "BLPOP a 1", "");
    listeners_expect_within(0, "*-1|", 1000);
    char words[64];
    (void)snprintf(words, sizeof(words), "CLIENT UNBLOCK %ld ERROR",
                   strtol(shard_lab_ask_by(&listeners[0], "CLIENT ID") + 1, NULL, 10));
    listeners_ask(0, "BLPOP a 0", "");
    CU_ASSERT_PTR_NOT_NULL(strstr(shard_lab_ask_by(&listeners[1], "CLIENT LIST"), "flags=b"));
    listeners_ask(1, words, ":1|");
    listeners_ask(0, "LLEN a", "-UNBLOCKED client unblocked via CLIENT UNBLOCK|:0|");
    shard_lab_close();
}

UNIT_TEST(forwarded_blocking, an_event_may_overtake_the_answer_of_a_try)
{
    listeners_open(1);
    listeners_ask(1, "BLPOP {a}other 0", ""); /* the node follows shard 1 from now on */
    listeners_lose(1 << SHARD_MESSAGE_ANSWERS);
    listeners_ask(0, "BLPOP a 0", "");
    shard_lab_expect(1, "RPUSH a 1", ":1\r\n");
    listeners_expect(0, "");
    listeners_lose(0);
    listeners_expect_within(0, "*2|$1|a|$1|1|", 1500);
    shard_lab_close();
}

UNIT_TEST(forwarded_blocking, a_push_before_the_following_begins_is_found)
{
    listeners_open(1);
    listeners_lose(1 << SHARD_MESSAGE_FOLLOW);
    listeners_ask(0, "BLPOP a 0", "");
    listeners_ask(1, "BLPOP a 0", "");
    shard_lab_expect(1, "RPUSH a 1 2", ":2\r\n");
    listeners_expect(0, "");
    listeners_lose(0);
    listeners_expect_within(0, "*2|$1|a|$1|1|", 500);
    listeners_expect(1, "*2|$1|a|$1|2|");
    shard_lab_close();
}

UNIT_TEST(forwarded_blocking, a_client_waits_through_moves_and_the_loss_of_a_leader)
{
    listeners_open(3);
    listeners_ask(0, "BLPOP a 0", "");
    listeners_ask(1, "BLPOP b 0", "");
    CU_ASSERT_EQUAL(shard_lab_move(SHARD_LAB_SLOT_B, 1), MOVE_DONE);
    lab_crash(shard_lab_leader(1));
    shard_lab_run(5000);
    shard_lab_expect(1, "RPUSH b 1", ":1\r\n");
    listeners_expect_within(1, "*2|$1|b|$1|1|", 1000);
    CU_ASSERT_EQUAL(shard_lab_move(SHARD_LAB_SLOT_A, 0), MOVE_DONE);
    shard_lab_expect(0, "RPUSH a 2", ":1\r\n");
    listeners_expect(0, "*2|$1|a|$1|2|");
    shard_lab_close();
}

UNIT_TEST(forwarded_blocking, clients_that_waited_before_the_cluster_was_sharded_wait_on)
{
    listeners_open_alone(1);
    listeners_ask(0, "BLPOP a 0", "");
    listeners_ask(1, "XADD {a}s 1-1 f v", "$3|1-1|");
    listeners_ask(1, "XREAD BLOCK 0 STREAMS {a}s $", "");
    lab_client_say(&listeners[2], "SET b 1");
    lab_client_say(&listeners[2], "BLPOP a 0");
    lab_client_say(&listeners[2], "SET b 2");
    listeners_ask(2, "GET b", "+OK|");
    listeners_add_shard(1);
    listeners_expect(0, "");
    shard_lab_expect(1, "RPUSH a 1 2", ":2\r\n");
    shard_lab_expect(1, "XADD {a}s 2-1 f v", "$3");
    listeners_expect(0, "*2|$1|a|$1|1|");
    listeners_expect(1, "*1|*2|$4|{a}s|*1|*2|$3|2-1|*2|$1|f|$1|v|");
    listeners_expect(2, "*2|$1|a|$1|2|+OK|$1|2|");
    shard_lab_close();
}

UNIT_TEST(forwarded_blocking, blmove_wakes_the_next_client_in_another_shard)
{
    listeners_open(1);
    listeners_ask(0, "BLMOVE a b LEFT LEFT 0", "");
    listeners_ask(1, "BRPOPLPUSH b {a}2 0", "");
    listeners_ask(2, "BLMPOP 0 1 {a}2 LEFT", "");
    shard_lab_expect(1, "RPUSH a x", ":1\r\n");
    listeners_expect_within(2, "*2|$4|{a}2|*1|$1|x|", 300);
    listeners_expect(0, "$1|x|");
    listeners_expect(1, "$1|x|");
    shard_lab_close();
}

UNIT_TEST(forwarded_blocking, a_key_of_another_type_ends_no_wait)
{
    listeners_open(1);
    listeners_ask(0, "BLPOP a 0", "");
    listeners_ask(1, "BLMOVE a b LEFT LEFT 0", "");
    shard_lab_expect(1, "ZADD a 1 m", ":1\r\n");
    CU_ASSERT_EQUAL(shard_lab_move(SHARD_LAB_SLOT_A, 0), MOVE_DONE); /* has both try */
    listeners_expect(0, "");
    listeners_expect(1, "");
    shard_lab_expect(1, "DEL a", ":1\r\n");
    shard_lab_expect(1, "SET b text", "+OK\r\n");
    shard_lab_expect(1, "RPUSH a 1 2", ":2\r\n");
    listeners_expect(0, "*2|$1|a|$1|1|");
    listeners_expect(1, "-WRONGTYPE Operation against a key holding the wrong kind of value|");
    shard_lab_close();
}

UNIT_TEST(forwarded_blocking, xread_gets_every_entry_after_its_first_try)
{
    listeners_open(1);
    shard_lab_expect(1, "XADD a 1-1 f v", "$3");
    listeners_ask(0, "XREAD BLOCK 0 STREAMS b a $ $", "");
    listeners_ask(1, "XREAD BLOCK 0 STREAMS {a}2 +", "");
    (void)shard_lab_ask_by(&listeners[2], "HELLO 3");
    listeners_ask(2, "XREAD COUNT 1 BLOCK 0 STREAMS a $", "");
    listeners_lose(1 << SHARD_MESSAGE_EVENTS);
    shard_lab_expect(1, "XADD a 2-1 f v", "$3");
    shard_lab_expect(1, "XADD a 3-1 f v", "$3");
    shard_lab_expect(1, "XADD {a}2 4-1 f v", "$3");
    shard_lab_expect(1, "XADD {a}2 5-1 f v", "$3");
    listeners_lose(0);
    listeners_expect_within(0, "*1|*2|$1|a|*2|*2|$3|2-1|*2|$1|f|$1|v|*2|$3|3-1|*2|$1|f|$1|v|", 600);
    listeners_expect(1, "*1|*2|$4|{a}2|*2|*2|$3|4-1|*2|$1|f|$1|v|*2|$3|5-1|*2|$1|f|$1|v|");
    listeners_expect(2, "%1|$1|a|*1|*2|$3|2-1|*2|$1|f|$1|v|");
    listeners_ask(0, "XREAD BLOCK 1 STREAMS b a $ 2-1", "*1|*2|$1|a|*1|*2|$3|3-1|*2|$1|f|$1|v|");
    listeners_ask(0, "XREAD BLOCK 1 STREAMS a $", "*-1|");
    shard_lab_close();
}

UNIT_TEST(forwarded_blocking, xreadgroup_serves_one_consumer_and_notices_what_is_gone)
{
    listeners_open(1);
    shard_lab_expect(1, "XGROUP CREATE a g $ MKSTREAM", "+OK\r\n");
    shard_lab_expect(1, "XGROUP CREATE a h $", "+OK\r\n");
    listeners_ask(0, "XREADGROUP GROUP g one BLOCK 0 STREAMS a >", "");
    listeners_ask(1, "XREADGROUP GROUP g two BLOCK 0 STREAMS a >", "");
    listeners_ask(2, "XREADGROUP GROUP h one BLOCK 0 STREAMS a >", "");
    shard_lab_expect(1, "XADD a 1-1 f v", "$3");
    listeners_expect(0, "*1|*2|$1|a|*1|*2|$3|1-1|*2|$1|f|$1|v|");
    listeners_expect(2, "*1|*2|$1|a|*1|*2|$3|1-1|*2|$1|f|$1|v|");
    listeners_ask(2, "XREADGROUP GROUP h one BLOCK 0 STREAMS a >", "");
    shard_lab_expect(1, "XGROUP DESTROY a g", ":1\r\n");
    listeners_expect(
        1, "-NOGROUP No such key 'a' or consumer group 'g' in XREADGROUP with GROUP option|");
    shard_lab_expect(1, "DEL a", ":1\r\n");
    listeners_expect(
        2, "-NOGROUP No such key 'a' or consumer group 'h' in XREADGROUP with GROUP option|");
    shard_lab_expect(1, "XGROUP CREATE a g $ MKSTREAM", "+OK\r\n");
    listeners_ask(0, "XREADGROUP GROUP g one BLOCK 0 STREAMS a >", "");
    shard_lab_expect(1, "SET a text", "+OK\r\n");
    listeners_expect(0, "-WRONGTYPE Operation against a key holding the wrong kind of value|");
    shard_lab_close();
}

UNIT_TEST(forwarded_blocking, xreadgroup_claims_what_becomes_idle)
{
    listeners_open(1);
    shard_lab_expect(1, "XGROUP CREATE a g $ MKSTREAM", "+OK\r\n");
    shard_lab_expect(1, "XADD a 1-1 f v", "$3");
    shard_lab_expect(1, "XREADGROUP GROUP g one STREAMS a >", "*1");
    listeners_ask(0, "XREADGROUP GROUP g two BLOCK 0 CLAIM 500 STREAMS a >", "");
    CU_ASSERT_PTR_NOT_NULL(strstr(lab_client_hear(&listeners[0], 700), "1-1"));
    shard_lab_close();
}

UNIT_TEST(forwarded_blocking, a_pop_for_a_client_that_has_gone_is_put_back)
{
    listeners_open(1);
    listeners_ask(0, "BLMPOP 0 1 a LEFT COUNT 2", "");
    listeners_lose(1 << SHARD_MESSAGE_ANSWERS);
    shard_lab_expect(1, "RPUSH a 1 2 3", ":3\r\n");
    listeners_expect(0, "");
    shard_lab_expect(1, "LLEN a", ":1\r\n");
    lab_client_close(&listeners[0]);
    listeners_lose(0);
    shard_lab_run(1500);
    listeners_ask(1, "LRANGE a 0 -1", "*3|$1|1|$1|2|$1|3|");
    shard_lab_close();
}

UNIT_TEST(forwarded_blocking, a_client_of_one_shard_outlasts_a_lock)
{
    listeners_open(1);
    listeners_ask(0, "CLIENT ROUTING SHARD", "+OK|");
    listeners_ask(0, "BLPOP b 0", "");
    listeners_ask(1, "SET a text", "+OK|");
    listeners_lose(1 << SHARD_MESSAGE_CALLS); /* b stays locked while a cannot be reached */
    lab_client_say(&listeners[1], "RPUSH b 1");
    lab_client_say(&listeners[2], "MSETNX a 1 b 1");
    listeners_expect(1, ":1|");
    CU_ASSERT(calls_is_locked(listeners[0].node->replica, SLICE_LITERAL("b")));
    listeners_expect(0, "");
    listeners_lose(0);
    listeners_expect_within(0, "*2|$1|b|$1|1|", 2000);
    shard_lab_close();
}

UNIT_TEST(forwarded_blocking, a_wrong_destination_is_reported_whenever_the_element_comes)
{
    listeners_open(1);
    shard_lab_expect(1, "SET {a}target x", "+OK");
    for (uint64_t gap_ms = 0; gap_ms < 8; gap_ms++) {
        lab_client_say(&listeners[0], "BRPOPLPUSH a {a}target 0");
        shard_lab_run(gap_ms);
        shard_lab_expect(0, "RPUSH a 1", ":1");
        CU_ASSERT_NSTRING_EQUAL(lab_client_hear(&listeners[0], 500), "-WRONGTYPE", 10);
        shard_lab_expect(0, "DEL a", ":1");
    }
    shard_lab_close();
}
