/* test_forwarded_events.c -- notifications, sharded messages and invalidations of any shard. */
#include <stdio.h>

#include "command/command_events.h"
#include "lib/unit.h"
#include "replica/shard/shard_events.h"
#include "unit/client/forward/listeners.h"

#define SUBSCRIBED "*3|$9|subscribe|$18|__keyevent@0__:set|:1|"
#define WAS_SET(key) "*3|$7|message|$18|__keyevent@0__:set|$1|" key "|"
#define CHANGED(key) ">2|$10|invalidate|*1|$1|" key "|"
#define ALL_CHANGED ">2|$10|invalidate|_|"

static void subscribe(uint32_t listener)
{
    SET_OPTION(listeners[listener].node->replica, notify_classes, NOTIFY_KEYEVENT | NOTIFY_ALL);
    listeners_ask(listener, "SUBSCRIBE __keyevent@0__:set", SUBSCRIBED);
}

static void track(uint32_t listener, const char *words)
{
    (void)shard_lab_ask_by(&listeners[listener], "HELLO 3");
    listeners_ask(listener, words, "+OK|");
}

UNIT_TEST(forwarded_events, nothing_is_followed_while_nobody_listens)
{
    listeners_open(1);
    SET_OPTION(listeners[0].node->replica, notify_classes, NOTIFY_KEYEVENT | NOTIFY_ALL);
    listeners_ask(1, "PSUBSCRIBE news.*", "*3|$10|psubscribe|$6|news.*|:1|");
    listeners_ask(2, "SET a 1", "+OK|");
    shard_lab_run(2000);
    CU_ASSERT_EQUAL(listeners_count_sent(SHARD_MESSAGE_FOLLOW), 0);
    subscribe(0);
    shard_lab_run(2 * SHARD_EVENTS_LINGER_MS);
    CU_ASSERT_NOT_EQUAL(shard_events_asked(shard_lab_leader(1)->replica), 0);
    lab_client_close(&listeners[0]);
    shard_lab_run(SHARD_EVENTS_LINGER_MS + 1000);
    uint64_t sent = listeners_count_sent(SHARD_MESSAGE_FOLLOW);
    shard_lab_run(2000);
    CU_ASSERT_EQUAL(listeners_count_sent(SHARD_MESSAGE_FOLLOW), sent);
    CU_ASSERT_EQUAL(shard_events_asked(shard_lab_leader(1)->replica), 0);
    shard_lab_close();
}

UNIT_TEST(forwarded_events, only_forwarded_sessions_hear_other_shards)
{
    listeners_open(1);
    listeners_ask(1, "CLIENT ROUTING SHARD", "+OK|");
    listeners_ask(2, "CLIENT ROUTING SHARD", "+OK|");
    subscribe(0);
    subscribe(1);
    track(2, "CLIENT TRACKING ON BCAST");
    track(3, "CLIENT TRACKING ON BCAST");
    shard_lab_expect(1, "SET a 1", "+OK\r\n");
    shard_lab_run(10);
    shard_lab_expect(1, "SET b 1", "+OK\r\n");
    listeners_expect(0, WAS_SET("a") WAS_SET("b"));
    listeners_expect(1, WAS_SET("b"));
    listeners_expect(2, CHANGED("b"));
    listeners_expect(3, CHANGED("a") CHANGED("b"));
    shard_lab_close();
}

UNIT_TEST(forwarded_events, subscribe_is_answered_once_the_events_come)
{
    listeners_open(1);
    listeners_lose(1 << SHARD_MESSAGE_FOLLOW);
    listeners_ask(0, "SSUBSCRIBE a b", "");
    listeners_lose(0);
    listeners_expect_within(0, "*3|$10|ssubscribe|$1|a|:1|*3|$10|ssubscribe|$1|b|:2|", 300);
    shard_lab_expect(1, "SPUBLISH a 1", ":");
    listeners_expect(0, "*3|$8|smessage|$1|a|$1|1|");
    CU_ASSERT_EQUAL(shard_lab_move(SHARD_LAB_SLOT_B, 1), MOVE_DONE);
    shard_lab_expect(0, "SPUBLISH b 2", ":1\r\n");
    listeners_expect(0, "*3|$8|smessage|$1|b|$1|2|");
    shard_lab_close();
}

UNIT_TEST(forwarded_events, a_subscriber_that_could_not_wait_learns_that_it_has_missed_events)
{
    listeners_open(1);
    listeners_lose(1 << SHARD_MESSAGE_FOLLOW);
    listeners_ask(0, "SSUBSCRIBE a", "");
    listeners_expect_within(0, "*3|$10|ssubscribe|$1|a|:1|", 1000);
    listeners_lose(0);
    shard_lab_run(500);
    CU_ASSERT_PTR_NULL(listeners[0].session);
    shard_lab_close();
}

UNIT_TEST(forwarded_events, a_new_leader_neither_loses_nor_repeats_events)
{
    listeners_open(3);
    subscribe(0);
    shard_lab_expect(1, "SET a 1", "+OK\r\n");
    listeners_expect_within(0, WAS_SET("a"), 20);
    listeners_lose(1 << SHARD_MESSAGE_EVENTS);
    shard_lab_expect(1, "SET a 2", "+OK\r\n");
    lab_crash(shard_lab_leader(1));
    listeners_lose(0);
    listeners_expect_within(0, WAS_SET("a"), 5000);
    shard_lab_expect(1, "SET a 3", "+OK\r\n");
    listeners_expect(0, WAS_SET("a"));
    shard_lab_close();
}

UNIT_TEST(forwarded_events, lost_messages_are_sent_again_in_order)
{
    listeners_open(3);
    listeners_ask(0, "SSUBSCRIBE a", "*3|$10|ssubscribe|$1|a|:1|");
    struct buf expected = {0};
    for (uint32_t i = 10; i < 100; i++) {
        char words[32];
        (void)snprintf(words, sizeof(words), "SPUBLISH a %u", i);
        listeners_lose(i % 7 < 2 ? 1 << SHARD_MESSAGE_EVENTS | 1 << SHARD_MESSAGE_FOLLOW : 0);
        shard_lab_expect(1, words, ":");
        shard_lab_run(i % 5 * 10);
        buf_append_format(&expected, "*3|$8|smessage|$1|a|$2|%u|", i);
    }
    buf_append_byte(&expected, 0);
    listeners_lose(0);
    listeners_expect_within(0, (const char *)buf_slice(&expected).bytes, 1000);
    buf_deinit(&expected);
    shard_lab_close();
}

/* A shard sends at most 16 MB that the listener's node has not confirmed. */
UNIT_TEST(forwarded_events, a_stream_continues_beyond_the_unconfirmed_bytes)
{
    enum { MESSAGES = 48, MESSAGE_BYTES = 512 * 1024 };
    listeners_open(1);
    listeners_ask(0, "SSUBSCRIBE a", "*3|$10|ssubscribe|$1|a|:1|");
    const uint32_t before = listeners[0].replies_count;
    struct buf words = {0};
    buf_append_format(&words, "SPUBLISH a %0*u", MESSAGE_BYTES, 1);
    buf_append_byte(&words, 0);
    for (uint32_t i = 0; i < MESSAGES; i++) {
        shard_lab_expect(1, (const char *)buf_slice(&words).bytes, ":");
        (void)lab_client_hear(&listeners[0], 100);
    }
    (void)lab_client_hear(&listeners[0], 5000);
    CU_ASSERT_EQUAL(listeners[0].replies_count - before, MESSAGES);
    buf_deinit(&words);
    shard_lab_close();
}

UNIT_TEST(forwarded_events, a_gap_closes_subscribers_empties_caches_and_wakes_clients)
{
    listeners_open(1);
    subscribe(0);
    listeners_ask(1, "SUBSCRIBE news", "*3|$9|subscribe|$4|news|:1|");
    track(2, "CLIENT TRACKING ON");
    listeners_ask(3, "BLPOP a 0", "");
    listeners_lose(1 << SHARD_MESSAGE_EVENTS | 1 << SHARD_MESSAGE_FOLLOW);
    listeners_expect_within(2, ALL_CHANGED, 15000); /* the lease ends meanwhile */
    listeners_ask(2, "GET {a}2", "_|>2|$10|invalidate|*1|$4|{a}2|");
    shard_lab_expect(1, "RPUSH a 1", ":1\r\n");
    listeners_lose(0);
    listeners_expect_within(3, "*2|$1|a|$1|1|", 500);
    CU_ASSERT_PTR_NULL(listeners[0].session);
    CU_ASSERT_PTR_NOT_NULL(listeners[1].session);
    CU_ASSERT(unit_begins(lab_client_hear(&listeners[2], 0), ">2\r\n$10\r\ninvalidate\r\n_\r\n"));
    shard_lab_close();
}

UNIT_TEST(forwarded_events, keys_that_were_read_are_invalidated_once)
{
    listeners_open(3);
    track(0, "CLIENT TRACKING ON");
    shard_lab_expect(1, "SET a 1 PX 1000", "+OK\r\n");
    listeners_ask(0, "MGET a b", "*2|$1|1|_|");
    shard_lab_expect(1, "SET b 1", "+OK\r\n");
    shard_lab_expect(1, "SET b 2", "+OK\r\n");
    listeners_expect_within(0, CHANGED("b"), 300);
    listeners_expect_within(0, CHANGED("a"), 1000);
    listeners_ask(0, "GET a", "_|");
    shard_lab_expect(1, "FLUSHALL", "+OK\r\n");
    listeners_expect_within(0, ALL_CHANGED, 300);
    shard_lab_close();
}

UNIT_TEST(forwarded_events, an_invalidation_follows_the_reply_that_it_has_overtaken)
{
    listeners_open(1);
    listeners_ask(0, "GET a", "$-1|"); /* the first call to a shard needs an answer to be sent */
    track(0, "CLIENT TRACKING ON");
    track(1, "CLIENT TRACKING ON BCAST PREFIX a");
    /* The answers of reads are not kept, so only one that is delayed can be stale. */
    lab_client_say(&listeners[0], "MULTI");
    lab_client_say(&listeners[0], "SET {a}2 1");
    listeners_ask(0, "GET a", "+OK|+QUEUED|+QUEUED|");
    listeners_lose(1 << SHARD_MESSAGE_ANSWERS);
    listeners_ask(0, "EXEC", "");
    shard_lab_expect(1, "SET a 1", "+OK\r\n");
    listeners_expect(1, CHANGED("a"));
    listeners_lose(0);
    listeners_expect_within(0, "*2|+OK|_|" CHANGED("a"), 1500);
    shard_lab_close();
}

UNIT_TEST(forwarded_events, a_move_loses_no_invalidation)
{
    listeners_open(1);
    track(0, "CLIENT TRACKING ON");
    track(1, "CLIENT TRACKING ON BCAST PREFIX z");
    listeners_ask(0, "MGET a b c", "*3|_|_|_|");
    CU_ASSERT_EQUAL(shard_lab_move(SHARD_LAB_SLOT_A, 0), MOVE_DONE);
    listeners_expect(0, CHANGED("a"));
    listeners_expect(1, ALL_CHANGED ALL_CHANGED); /* the slot was frozen, and then released */
    CU_ASSERT_EQUAL(shard_lab_move(SHARD_LAB_SLOT_B, 1), MOVE_DONE);
    listeners_expect(0, CHANGED("b"));
    listeners_ask(0, "GET a", "_|");
    shard_lab_expect(1, "MSET a 1 c 1", "+OK\r\n");
    listeners_expect(0, CHANGED("a") CHANGED("c"));
    shard_lab_close();
}

UNIT_TEST(forwarded_events, listeners_from_before_the_cluster_was_sharded_hear_the_new_shard)
{
    listeners_open_alone(1);
    subscribe(0);
    track(1, "CLIENT TRACKING ON BCAST");
    listeners_add_shard(1);
    listeners_expect(1, ALL_CHANGED ALL_CHANGED);
    shard_lab_expect(1, "SET a 1", "+OK\r\n");
    listeners_expect(0, WAS_SET("a"));
    listeners_expect(1, CHANGED("a"));
    shard_lab_close();
}

UNIT_TEST(forwarded_events, noloop_leaves_out_the_changes_of_the_client_itself)
{
    listeners_open(3);
    track(0, "CLIENT TRACKING ON BCAST NOLOOP");
    track(1, "CLIENT TRACKING ON NOLOOP");
    listeners_ask(1, "MGET a b", "*2|_|_|");
    listeners_ask(1, "SET a 1", "+OK|");
    listeners_expect(0, CHANGED("a"));
    listeners_ask(0, "MSET a 2 b 2", "+OK|");
    listeners_expect(1, CHANGED("b"));
    shard_lab_close();
}
