/* test_blocked.c -- clients that wait for elements: which are served, and in which order. */
#include <stdio.h>

#include "lib/set_option.h"
#include "unit/client/blocking/blocked_lab.h"

BLOCKED_TEST(client_blocked, the_next_client_tries_when_the_first_takes_nothing)
{
    asks(WRITER, "SET b text", "+OK|");
    asks(WAITER(0), "BLMOVE a b LEFT LEFT 0", "");
    asks(WAITER(1), "BLPOP a 0", "");
    asks(WRITER, "RPUSH a x", ":1|");
    hears(WAITER(0), WRONGTYPE);
    hears(WAITER(1), "*2|$1|a|$1|x|");
}

BLOCKED_TEST(client_blocked, clients_are_served_in_their_order_with_one_try_for_each_element)
{
    asks(WAITER(0), "BLPOP a b 0", "");
    asks(WAITER(1), "BRPOP a 0", "");
    asks(WAITER(2), "BLPOP c a b 0;PING", "");
    asks(WAITER(3), "INFO clients", "...blocked_clients:3|...");
    blocked_lab_slow_down();
    lab_client_say(WRITER, "RPUSH a 1 2");
    uint32_t most = 0;
    for (int ms = 0; ms < 100; ms++) {
        shard_lab_run(1);
        most = blocked_lab_tries() > most ? blocked_lab_tries() : most;
    }
    CU_ASSERT_EQUAL(most, 2);
    hears(WAITER(0), "*2|$1|a|$1|1|");
    hears(WAITER(1), "*2|$1|a|$1|2|");
    hears(WAITER(2), "");
    asks(WRITER, "RPUSH b 3 4", ":2|:2|");
    hears(WAITER(2), "*2|$1|b|$1|3|+PONG|");
    asks(WAITER(3), "LLEN b;INFO clients", ":1|...blocked_clients:0|...");
}

BLOCKED_TEST(client_blocked, one_element_serves_one_of_two_nodes_clients)
{
    blocked_lab_connect(0, LEADER);
    asks(WAITER(0), "BLPOP a 0", "");
    asks(WAITER(1), "BLPOP a 0", "");
    asks(WRITER, "RPUSH a 1", ":1|");
    shard_lab_run(100);
    CU_ASSERT_EQUAL(WAITER(0)->replies_count + WAITER(1)->replies_count, 1);
    uint32_t served = WAITER(1)->replies_count;
    hears(WAITER(served), "*2|$1|a|$1|1|");
    asks(WRITER, "RPUSH a 2", ":1|");
    hears(WAITER(1 - served), "*2|$1|a|$1|2|");
}

/* As in Redis, where they are served before the push is answered; a chain of moves included. */
BLOCKED_TEST(client_blocked, a_client_that_pushes_and_reads_sees_the_waiting_clients_served)
{
    for (uint32_t i = 0; i < 3; i++) {
        blocked_lab_connect(i, LEADER);
    }
    for (int round = 0; round < 20; round++) {
        asks(WAITER(0), "BLMOVE a {a}2 RIGHT LEFT 0", "");
        asks(WAITER(1), "BLMOVE {a}2 {a}3 LEFT RIGHT 0", "");
        asks(WAITER(2), "RPUSH a x", ":1|");
        asks(WAITER(2), "LLEN a;LLEN {a}3", ":0|:1|");
        asks(WAITER(2), "DEL {a}3", ":1|");
        hears(WAITER(0), "$1|x|");
        hears(WAITER(1), "$1|x|");
    }
}

BLOCKED_TEST(client_blocked, a_move_that_a_push_sets_off_comes_before_the_next_transaction)
{
    asks(WAITER(0), "BRPOPLPUSH a {a}2 0", "");
    asks(WAITER(1), "WATCH {a}2;MULTI;GET {a}3", "+OK|+OK|+QUEUED|");
    asks(WAITER(2), "LPUSH a x", ":1|");
    asks(WAITER(1), "EXEC", "*-1|");
}

BLOCKED_TEST(client_blocked, a_read_is_not_held_for_long_by_a_slow_try)
{
    asks(WAITER(0), "BLMOVE b a LEFT LEFT 0", "");
    asks(WAITER(1), "RPUSH b x", ":1|");
    CU_ASSERT_EQUAL(blocked_lab_tries(), 1);
    WRITER->node->lab->network.lost_type = PEER_FRAME_APPEND;
    lab_client_say(WAITER(1), "GET {b}other");
    hears_within(WAITER(1), "$-1|", 40);
    hears_within(WAITER(0), "", 0);
    WRITER->node->lab->network.lost_type = 0;
    hears_within(WAITER(0), "$1|x|", 300);
}

/* The push is in the log, but the node does not know that when the newcomer asks. */
BLOCKED_TEST(client_blocked, a_newcomer_takes_nothing_from_a_client_that_waits)
{
    blocked_lab_slow_down();
    for (uint64_t ms = 0; ms < 40; ms += 2) {
        asks(WAITER(0), "BLPOP a 0", "");
        lab_client_say(WRITER, "RPUSH a 1");
        shard_lab_run(ms);
        lab_client_say(WAITER(1), "BLPOP {a}other a 0");
        hears(WAITER(0), "*2|$1|a|$1|1|");
        hears(WAITER(1), "");
        asks(WRITER, "RPUSH a 2", ":1|:1|");
        hears(WAITER(1), "*2|$1|a|$1|2|");
    }
    asks(WAITER(0), "BLPOP a 0", "");
    asks(WAITER(1), "RPUSH a 1;BLPOP a 0", ":1|");
    hears(WAITER(0), "*2|$1|a|$1|1|");
}

BLOCKED_TEST(client_blocked, a_try_that_comes_too_late_is_followed_by_one_at_another_key)
{
    asks(WAITER(0), "BLPOP a {a}2 0", "");
    blocked_lab_delay_try("RPUSH a 1", "MULTI;LPOP a;RPUSH {a}2 2;EXEC", 100);
    hears_within(WAITER(0), "*2|$4|{a}2|$1|2|", 150);
    hears(WRITER, ":1|+OK|+QUEUED|+QUEUED|*2|$1|1|:1|");
}

BLOCKED_TEST(client_blocked, a_wait_whose_time_ends_during_a_vain_try_is_answered)
{
    asks(WAITER(0), "BLPOP a 0.15;PING", "");
    blocked_lab_delay_try("RPUSH a 1", "LPOP a", 200);
    hears(WAITER(0), "");
    hears_within(WAITER(0), "*-1|+PONG|", 200);
    hears(WRITER, ":1|$1|1|");
}

BLOCKED_TEST(client_blocked, a_transaction_serves_at_its_end)
{
    asks(WAITER(0), "BLPOP a {a}2 0", "");
    asks(WRITER, "MULTI;LPUSH a 1;DEL a;BLPOP a 0;EXEC", "...*3|:1|:1|*-1|");
    hears(WAITER(0), "");
    asks(WRITER, "MULTI;LPUSH {a}2 1;LPUSH a 2;EXEC", "...*2|:1|:1|");
    hears(WAITER(0), "*2|$4|{a}2|$1|1|"); /* the key that was written first */
}

BLOCKED_TEST(client_blocked, a_move_wakes_the_clients_at_its_destination)
{
    blocked_lab_connect(2, LEADER);
    asks(WAITER(0), "BLMOVE a b LEFT RIGHT 0", "");
    asks(WAITER(1), "BRPOPLPUSH b c 0", "");
    asks(WAITER(2), "BLMPOP 0 2 x c LEFT COUNT 5", "");
    asks(WRITER, "RPUSH a 1", ":1|");
    hears(WAITER(0), "$1|1|");
    hears(WAITER(1), "$1|1|");
    hears(WAITER(2), "*2|$1|c|*1|$1|1|");
}

BLOCKED_TEST(client_blocked, a_wrong_destination_is_reported_whenever_the_element_comes)
{
    asks(WRITER, "SET {a}target x", "+OK|");
    for (uint64_t gap_ms = 0; gap_ms < 8; gap_ms++) {
        lab_client_say(WAITER(0), "BRPOPLPUSH a {a}target 0");
        shard_lab_run(gap_ms);
        asks(WRITER, "RPUSH a 1", ":1|");
        hears_within(WAITER(0), WRONGTYPE, 500);
        asks(WRITER, "DEL a", ":1|");
    }
}

/* Only what makes a key a list is of interest, however it comes to be one. */
BLOCKED_TEST(client_blocked, a_key_of_another_type_ends_no_wait)
{
    asks(WAITER(0), "BLMOVE a x LEFT LEFT 0", "");
    asks(WAITER(1), "BZPOPMIN a 0", "");
    asks(WAITER(2), "BLPOP b 0", "");
    asks(WAITER(3), "SET a text;BLPOP a 0", "+OK|" WRONGTYPE);
    asks(WRITER, "DEL a;ZADD a 2 m", ":1|:1|");
    hears(WAITER(0), "");
    hears(WAITER(1), "*3|$1|a|$1|m|$1|2|");
    asks(WRITER, "RPUSH c 1;COPY c a", ":1|:1|");
    hears(WAITER(0), "$1|1|");
    asks(WRITER, "RENAME c b", "+OK|");
    hears(WAITER(2), "*2|$1|b|$1|1|");
    asks(WAITER(3), "BLPOP a 0", "");
    asks(WRITER, "SELECT 1;RPUSH a 1", "+OK|:1|");
    hears(WAITER(3), "");
    asks(WRITER, "SWAPDB 0 1", "+OK|");
    hears(WAITER(3), "*2|$1|a|$1|1|");
}

BLOCKED_TEST(client_blocked, a_wait_ends_with_its_time_and_the_pipeline_goes_on)
{
    (void)forward_lab_say(WAITER(0), "BLPOP a 0.5;PING;BLMOVE a b LEFT LEFT 0.5");
    hears_within(WAITER(0), "", 490);
    hears_within(WAITER(0), "*-1|+PONG|", 20);
    hears_within(WAITER(0), "", 490);
    hears_within(WAITER(0), "*-1|", 20);
    asks(WRITER, "RPUSH a 1", ":1|");
    hears(WAITER(0), "");
    asks(WRITER, "LLEN a", ":1|");
}

static void unblock(const char *option, const char *reply)
{
    char words[64];
    long id = strtol(shard_lab_ask_by(WAITER(1), "CLIENT ID") + 1, NULL, 10) - 1;
    (void)snprintf(words, sizeof(words), "CLIENT UNBLOCK %ld %s", id, option);
    asks(WAITER(1), words, reply);
}

BLOCKED_TEST(client_blocked, client_unblock_ends_a_wait)
{
    unblock("TIMEOUT", ":0|");
    asks(WAITER(0), "BLPOP a 0", "");
    asks(WAITER(1), "CLIENT LIST", "... flags=b ...");
    unblock("TIMEOUT", ":1|");
    hears(WAITER(0), "*-1|");
    asks(WAITER(0), "BZPOPMIN a 0", "");
    unblock("ERROR", ":1|");
    hears(WAITER(0), "-UNBLOCKED client unblocked via CLIENT UNBLOCK|");
    asks(WAITER(1), "INFO commandstats",
         "...cmdstat_bzpopmin:calls=1,usec=0,usec_per_call=0.00,rejected_calls=0,failed_calls=1|.."
         ".");
    asks(WAITER(0), "CLIENT REPLY SKIP;XREAD BLOCK 0 STREAMS a $", "");
    unblock("ERROR", ":1|");
    asks(WAITER(0), "CLIENT REPLY SKIP;XREAD BLOCK 0 STREAMS a $", "");
    asks(WRITER, "XADD a 1 f v", "$3|1-0|");
    asks(WAITER(0), "PING", "+PONG|");
}

BLOCKED_TEST(client_blocked, a_served_command_is_counted_once_and_is_then_in_the_slow_log)
{
    SET_OPTION(FOLLOWER->replica, slowlog_threshold_us, 0);
    asks(WAITER(0), "BLPOP a b 0", "");
    EXPECT_NO_TEXT(shard_lab_ask_by(WAITER(1), "SLOWLOG GET"), "...BLPOP...");
    asks(WRITER, "RPUSH a x", ":1|");
    hears(WAITER(0), "*2|$1|a|$1|x|");
    asks(WAITER(1), "SLOWLOG GET 1", "...*4|$5|BLPOP|$1|a|$1|b|$1|0|...");
    asks(WAITER(1), "INFO commandstats", "...cmdstat_blpop:calls=1,...");
}

BLOCKED_TEST(client_blocked, nothing_is_popped_until_a_pause_ends)
{
    asks(WAITER(0), "BLPOP a 0", "");
    asks(WAITER(1), "CLIENT PAUSE 1000 WRITE", "+OK|");
    asks(WRITER, "RPUSH a x", ":1|");
    hears_within(WAITER(0), "", 900);
    asks(WRITER, "LLEN a", ":1|");
    hears_within(WAITER(0), "*2|$1|a|$1|x|", 150);
}

BLOCKED_TEST(client_blocked, nothing_is_popped_for_a_client_that_left)
{
    asks(WAITER(0), "BLPOP a 0", "");
    asks(WAITER(1), "BLPOP a 0", "");
    lab_client_close(WAITER(0));
    asks(WRITER, "RPUSH a 1", ":1|");
    hears(WAITER(1), "*2|$1|a|$1|1|");
}

/* The key's leader dies before a push, or while the try is under way. */
BLOCKED_TEST(client_blocked, a_change_of_leader_only_makes_the_wait_longer)
{
    blocked_lab_slow_down();
    for (uint64_t ms = 0; ms < 60; ms += 4) {
        struct lab_node *leader = shard_lab_leader(blocked_lab.shards_count - 1);
        blocked_lab_connect(0, lab_follower(shard_lab.labs[0]));
        blocked_lab_connect(1, WAITER(0)->node);
        asks(WAITER(0), "BLPOP a 0", "");
        lab_client_say(WAITER(1), "RPUSH a 1");
        shard_lab_run(ms);
        lab_crash(leader);
        hears_within(WAITER(0), "*2|$1|a|$1|1|", 3000);
        lab_client_say(WAITER(1), "LLEN a");
        hears_within(WAITER(1), ":1|:0|", 3000);
        lab_start(leader);
        shard_lab_run(1000);
    }
}

BLOCKED_TEST(client_blocked, a_wait_outlasts_a_partition)
{
    asks(WAITER(0), "BLPOP b 0", "");
    lab_isolate(FOLLOWER);
    asks(WRITER, "RPUSH b 1", ":1|");
    hears_within(WAITER(0), "", 7000);
    lab_network_heal(&FOLLOWER->lab->network);
    hears_within(WAITER(0), "*2|$1|b|$1|1|", 2000);
}
