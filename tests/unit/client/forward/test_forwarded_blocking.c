/* test_forwarded_blocking.c -- blocked clients meet what only shards have: lost events, moves and
 * locks. The tests in ../blocking cover the rest, on one shard and on three. */
#include "lib/unit.h"
#include "replica/call/calls.h"
#include "replica/service.h"
#include "unit/client/forward/listeners.h"

static uint64_t entries_of_shard_1(void)
{
    return replica_applied_index(shard_lab_leader(1)->replica);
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
    listeners_lose(1 << SHARD_MESSAGE_EVENTS);
    shard_lab_expect(1, "XADD a 2-1 f v", "$3");
    shard_lab_expect(1, "XADD a 3-1 f v", "$3");
    shard_lab_expect(1, "XADD {a}2 4-1 f v", "$3");
    shard_lab_expect(1, "XADD {a}2 5-1 f v", "$3");
    listeners_lose(0);
    listeners_expect_within(0, "*1|*2|$1|a|*2|*2|$3|2-1|*2|$1|f|$1|v|*2|$3|3-1|*2|$1|f|$1|v|", 600);
    listeners_expect(1, "*1|*2|$4|{a}2|*2|*2|$3|4-1|*2|$1|f|$1|v|*2|$3|5-1|*2|$1|f|$1|v|");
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
