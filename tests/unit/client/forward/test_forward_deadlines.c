/* test_forward_deadlines.c -- a forwarded command ends within twice request-timeout.
 *
 * The clients use shard 1, and write to the shards 0 and 2. Times are in per cent of the timeout.
 */
#include <stdio.h>

#include "client/executor_internal.h"
#include "client/forward/forward.h"
#include "lib/unit.h"
#include "replica/call/call_link.h"
#include "replica/replica_internal.h"
#include "unit/client/forward/forward_lab.h"

enum { CLIENTS = 12, LIMIT = 202 }; /* calls are given up at the next tick */

static struct lab_client clients[CLIENTS];
static uint64_t begin_ms;

static void open_lab(void)
{
    forward_lab_open(1);
    for (uint32_t i = 0; i < CLIENTS; i++) {
        lab_client_open(&clients[i], shard_lab_leader(1), NULL);
    }
    shard_lab_expect(1, "MSET a 0 b 0", "+OK");
    begin_ms = shard_lab.labs[0]->now_ms;
}

static void close_lab(void)
{
    for (uint32_t i = 0; i < CLIENTS; i++) {
        lab_client_deinit(&clients[i]);
    }
    forward_lab_close();
}

static void run_until(uint64_t per_cent)
{
    const uint64_t timeout_ms = shard_lab_leader(1)->replica->options.request_timeout_ms;
    shard_lab_run(begin_ms + timeout_ms * per_cent / 100 - shard_lab.labs[0]->now_ms);
}

static void lose_until(enum call_kind kind, uint64_t per_cent)
{
    forward_lab_lose_calls(1, 1u << kind);
    run_until(per_cent);
}

static void send_writes(uint32_t from, uint32_t to)
{
    for (uint32_t i = from; i < to; i++) {
        char words[64];
        (void)snprintf(words, sizeof(words), "MSET {a}%u 1 {b}%u 1", i, i);
        lab_client_say(&clients[i], words);
        shard_lab_run(5); /* so that their tries need more joints than may be undecided */
    }
}

/* The first try gets no locks, and each phase of the last one is slow. */
UNIT_TEST(forward_deadlines, a_last_try_gets_only_the_time_that_is_left)
{
    open_lab();
    forward_lab_lose_calls(1, 1u << CALL_LOCK);
    send_writes(0, 1);
    run_until(116);
    lose_until(CALL_RUN, 154);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[0], 0), "");
    lose_until(CALL_FINISH, LIMIT);
    CU_ASSERT_PTR_NOT_NULL(strstr(lab_client_hear(&clients[0], 0), "has been committed"));
    close_lab();
}

UNIT_TEST(forward_deadlines, a_write_does_not_take_over_the_deadline_of_later_ones)
{
    open_lab();
    lab_shards_cut(shard_lab.labs[1], shard_lab.labs[2], true);
    send_writes(0, CLIENTS / 2);
    /* The lab loses whole messages. At some other times, the LOCK of the first writes travels with
     * a decision of the later ones. They then send no decision, and their next try succeeds. */
    run_until(62);
    send_writes(CLIENTS / 2, CLIENTS);
    lab_shards_cut(shard_lab.labs[1], shard_lab.labs[2], false);
    lose_until(CALL_RUN, 158);
    for (uint32_t i = CLIENTS / 2; i < CLIENTS; i++) { /* these keep their full time */
        CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[i], 0), "");
    }
    lose_until(CALL_FINISH, LIMIT);
    for (uint32_t i = 0; i < CLIENTS / 2; i++) {
        CU_ASSERT_NSTRING_EQUAL(lab_client_hear(&clients[i], 0), "-UNKNOWN", 8);
    }
    close_lab();
}

UNIT_TEST(forward_deadlines, the_later_tries_of_a_refused_write_are_delayed)
{
    open_lab();
    struct lab_client *holder = forward_lab_exclusive_client(0);
    forward_lab_lose_calls(0, 1u << CALL_FINISH);
    lab_client_say(holder, "MSET b 1 a 1");
    shard_lab_run(50);
    shard_lab_leader(2)->disk.delay_ms_max = 0;
    shard_lab.labs[1]->inbound.delay_ms_max = 0;
    const uint32_t before = forward_lab_count(CALL_RUN);
    lab_client_say(&clients[0], "INCR a");
    shard_lab_run(500);
    /* After 8 prompt tries there is at most one per millisecond, and it queues after 100 ms. */
    CU_ASSERT(forward_lab_count(CALL_RUN) - before <= 110);
    forward_lab_heal();
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[0], 2000), ":2\r\n");
    close_lab();
}

/* The restart already gives the script a new timeout, so earlier delays must not extend that. */
UNIT_TEST(forward_deadlines, a_script_that_needs_wider_locks_is_not_excused_twice)
{
    open_lab();
    const struct session *session = clients[0].session;
    forward_lab_lose_calls(1, 1u << CALL_LOCK);
    /* It needs all keys only once it has seen the value of a. */
    lab_client_say(&clients[0],
                   "EVAL return(redis.call('GET','a')=='0'and(redis.call('KEYS','*'))) 2 a b");
    run_until(60);
    /* Busy links have the same effect. */
    session->forwarding->tries.excused_ms = shard_lab.labs[0]->now_ms - begin_ms;
    forward_lab_heal();
    while (session->executor->forwarder->figures.script_restarts == 0) {
        CU_ASSERT_STRING_EQUAL_FATAL(lab_client_hear(&clients[0], 0), "");
        shard_lab_run(1);
    }
    begin_ms = shard_lab.labs[0]->now_ms;
    lose_until(CALL_LOCK, 90);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[0], 0), "");
    run_until(130); /* a last try may take a quarter of the timeout */
    CU_ASSERT_NSTRING_EQUAL(lab_client_hear(&clients[0], 0), "-TRYAGAIN", 9);
    close_lab();
}

static void send_query_to_stuck_lock(void)
{
    open_lab();
    shard_lab_expect(1, "FT.CREATE index SCHEMA title TEXT", "+OK");
    struct lab_client *holder = forward_lab_exclusive_client(0);
    forward_lab_lose_calls(0, 1u << CALL_FINISH);
    lab_client_say(holder, "MSET b 1 a 1");
    forward_lab_run_to_lock(2);
    begin_ms = shard_lab.labs[0]->now_ms;
    lab_client_say(&clients[0], "FT.SEARCH index word");
}

/* That shard's own timeout comes too late, so it must stop reporting progress. */
UNIT_TEST(forward_deadlines, a_query_times_out_at_a_stuck_lock_of_a_shard_with_a_slow_clock)
{
    send_query_to_stuck_lock();
    struct lab_node *slow = shard_lab_leader(2);
    slow->clock_per_mille = 450;
    slow->monotonic_base_ms += slow->lab->now_ms - lab_by_clock_of(slow, slow->lab->now_ms);
    run_until(200);
    CU_ASSERT_EQUAL(lab_client_hear(&clients[0], 0)[0], '-');
    close_lab();
}

UNIT_TEST(forward_deadlines, a_query_that_waits_for_a_stuck_lock_times_out)
{
    send_query_to_stuck_lock();
    run_until(110);
    CU_ASSERT_NSTRING_EQUAL(lab_client_hear(&clients[0], 0), "-TRYAGAIN", 9);
    close_lab();
}

UNIT_TEST(forward_deadlines, a_decision_gets_further_time_after_slow_locks)
{
    open_lab();
    lab_client_say(&clients[0], "EVAL return(redis.call('INCR','a')+redis.call('INCR','b')) 2 a b");
    lose_until(CALL_LOCK, 50);
    lose_until(CALL_RUN, 102);
    forward_lab_heal();
    run_until(125);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[0], 0), ":2\r\n");
    close_lab();
}

UNIT_TEST(forward_deadlines, answers_from_before_an_idle_time_are_no_progress)
{
    open_lab();
    shard_lab_expect(1, "SETRANGE b 99999 x", ":100000");
    lab_client_say(&clients[0], "GET b");
    shard_lab_run(200);
    CU_ASSERT(unit_begins(lab_client_hear(&clients[0], 0), "$100000"));
    shard_lab_expect(1, "STRLEN b", ":100000");
    CU_ASSERT(shard_lab_leader(1)->replica->calls->links[0]->answered_bytes < 1000);
    close_lab();
}
