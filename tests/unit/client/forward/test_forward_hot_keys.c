/* test_forward_hot_keys.c -- with maxdata, transactions on the same keys commit together. */
#include <stdio.h>

#include "client/forward/forward_internal.h"
#include "lib/unit.h"
#include "replica/replica_internal.h"
#include "unit/client/forward/forward_lab.h"

enum { WRITERS = 40 };

static struct lab_client writers[WRITERS];

static void open_writers(uint32_t site, const char *setup)
{
    forward_lab_open(1);
    shard_lab_expect(0, "QUORUM SET maxdata 1000000000", "+OK");
    for (uint32_t i = 0; i < WRITERS; i++) {
        lab_client_open(&writers[i], shard_lab_leader(site), NULL);
        (void)forward_lab_say(&writers[i], setup);
    }
    shard_lab_run(500);
    for (uint32_t i = 0; i < WRITERS; i++) {
        (void)lab_client_hear(&writers[i], 0);
    }
}

static void close_writers(void)
{
    for (uint32_t i = WRITERS; i > 0; i--) {
        lab_client_deinit(&writers[i - 1]);
    }
    forward_lab_close();
}

static void expect_few_entries(void)
{
    const struct replica *shard = shard_lab_leader(1)->replica;
    const uint64_t index = shard->applied_index;
    shard_lab_run(1000);
    CU_ASSERT(shard->applied_index - index < WRITERS / 2);
}

UNIT_TEST(forward_hot_keys, connection_commands_and_modes_do_not_prevent_a_group)
{
    static const struct {
        const char *setup;
        const char *ending;
        const char *replies;
        const char *check;
    } cases[] = {
        {"PING", "PING;ECHO x;UNWATCH;INCR a;EXEC", "+PONG\r\n$1\r\nx\r\n+OK\r\n:", "GET a"},
        {"PING", "SELECT 1;INCR b;EXEC", "\r\n+OK\r\n:", "GET b"},
        {"PING", "CLIENT SETNAME 40;EXEC", "\r\n+OK\r\n", "CLIENT GETNAME"},
        {"CLIENT ROUTING UNORDERED", "EXEC", "*2\r\n:", "GET b"},
        {"HELLO 3;CLIENT TRACKING ON", "EXEC", "*2\r\n:", "GET b"},
    };
    for (uint32_t kind = 0; kind < sizeof(cases) / sizeof(*cases); kind++) {
        open_writers(2, cases[kind].setup);
        for (uint32_t i = 0; i < WRITERS; i++) {
            (void)forward_lab_say(&writers[i], "MULTI;INCR b;SETBIT c 1 1");
            (void)forward_lab_say(&writers[i], cases[kind].ending);
        }
        expect_few_entries();
        for (uint32_t i = 0; i < WRITERS; i++) {
            CU_ASSERT_PTR_NOT_NULL(strstr(lab_client_hear(&writers[i], 0), cases[kind].replies));
        }
        forward_lab_expect(&writers[WRITERS / 2], cases[kind].check, "$2 40");
        close_writers();
    }
}

UNIT_TEST(forward_hot_keys, writes_that_have_waited_for_a_lock_commit_together)
{
    open_writers(0, "PING");
    struct lab_client *holder = forward_lab_exclusive_client(2);
    forward_lab_lose_calls(2, 1 << CALL_RUN);
    (void)forward_lab_say(holder, "DEL b c");
    forward_lab_run_to_lock(1);
    for (uint32_t i = 0; i < WRITERS; i++) {
        (void)forward_lab_say(&writers[i], "INCR c");
    }
    shard_lab_run(200);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&writers[0], 0), "");
    forward_lab_heal();
    expect_few_entries();
    forward_lab_expect(shard_lab_client(0), "GET c", "$2 40");
    close_writers();
}

enum { SCRIPTS = 8 };

/* These transactions take longer than request-timeout together. The first writers stay idle. */
static void open_lock_queue(void)
{
    open_writers(2, "PING");
    shard_lab_leader(0)->disk.delay_ms_min = shard_lab_leader(1)->disk.delay_ms_min = 150;
    for (uint32_t i = SCRIPTS; i < WRITERS; i++) {
        (void)forward_lab_say(&writers[i], "MSETNX b 1 c 1");
    }
    shard_lab_run(1000);
}

static void await_first_writer(void)
{
    for (uint32_t ms = 0; writers[0].replies_count == 1 && ms < 30000; ms++) {
        shard_lab_run(1);
    }
}

/* Queues a script that has used up its time before the try that queues. */
static struct forwarding *queue_late_try(void)
{
    open_lock_queue();
    (void)forward_lab_say(&writers[0], "EVAL return(redis.call('INCR','c')) 2 b c");
    shard_lab_run(10);
    struct forwarding *forwarding = writers[0].session->forwarding;
    forwarding->progress_ms = 0;
    forward_item_at(forwarding, 0)->taken_ms -=
        shard_lab_leader(2)->replica->options.request_timeout_ms;
    return forwarding;
}

UNIT_TEST(forward_hot_keys, a_late_try_has_time_for_its_second_lock_after_a_moving_queue)
{
    (void)queue_late_try();
    await_first_writer();
    CU_ASSERT_EQUAL(lab_client_hear(&writers[0], 0)[0], ':');
    close_writers();
}

UNIT_TEST(forward_hot_keys, excused_time_extends_the_deadline_of_a_late_try)
{
    const struct forwarding *forwarding = queue_late_try();
    shard_lab_run(500);
    const uint64_t deadline_ms = forwarding->run->deadline_ms;
    CU_ASSERT(deadline_ms > run_deadline_ms(forwarding->run) + 10);
    run_excuse(forwarding->run, 10);
    CU_ASSERT_EQUAL(forwarding->run->deadline_ms, deadline_ms + 10);
    await_first_writer();
    close_writers();
}

UNIT_TEST(forward_hot_keys, a_host_that_has_queued_for_long_locks_no_further_keys_for_a_pipeline)
{
    open_lock_queue();
    (void)forward_lab_say(&writers[0], "EVAL return(redis.call('INCR','c')) 2 b c");
    shard_lab_run(1000);
    for (uint32_t i = 0; i < 3; i++) {
        (void)forward_lab_say(&writers[1], "MSETNX b 1 {c}other 1");
    }
    await_first_writer();
    CU_ASSERT_EQUAL(lab_client_hear(&writers[0], 0)[0], ':');
    CU_ASSERT_EQUAL(writers[0].session->executor->forwarder->figures.grouped_commits, 0);
    shard_lab_run(5000);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&writers[1], 0), ":0\r\n:0\r\n:0\r\n");
    close_writers();
}

UNIT_TEST(forward_hot_keys, scripts_wait_as_one_group_while_the_queue_for_their_locks_moves)
{
    open_lock_queue();
    for (uint32_t i = 0; i < SCRIPTS; i++) {
        (void)forward_lab_say(&writers[i], "EVAL return(redis.call('INCR','c')) 2 b c");
    }
    shard_lab_run(6000);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&writers[0], 0), "");
    await_first_writer();
    for (uint32_t i = 0; i < SCRIPTS; i++) {
        CU_ASSERT_EQUAL(lab_client_hear(&writers[i], 0)[0], ':');
    }
    close_writers();
}

/* Each client changes a key that only it tracks. Half of those values are too large to be lent. */
UNIT_TEST(forward_hot_keys, a_group_tracks_the_reads_and_changes_of_each_client)
{
    for (uint32_t site = 0; site < 3; site++) {
        char text[120];
        open_writers(site, "HELLO 3;CLIENT TRACKING ON NOLOOP");
        shard_lab_expect(2, "SET {a}read 1", "+OK");
        for (uint32_t i = 0; i < WRITERS; i++) {
            (void)snprintf(text, sizeof(text), "SETRANGE {c}own%u %u x", i, i % 2 * 20000);
            (void)shard_lab_ask(1, text);
            shard_lab_run(20);
            (void)snprintf(text, sizeof(text), "EXISTS {c}own%u", i);
            forward_lab_expect(&writers[i], text, ":1");
        }
        for (uint32_t i = 0; i < WRITERS; i++) {
            (void)snprintf(text, sizeof(text),
                           "MULTI;INCR {b}hot;GET {b}hot;SETBIT {c}own%u 0 1;GET {a}read;EXEC", i);
            (void)forward_lab_say(&writers[i], text);
        }
        expect_few_entries();
        for (uint32_t i = 0; i < WRITERS; i++) {
            const char *output = lab_client_hear(&writers[i], 0);
            CU_ASSERT_PTR_NULL(strstr(output, "own"));
            CU_ASSERT_PTR_NULL(strstr(output, "read"));
            CU_ASSERT(strstr(output, "hot") != NULL || strstr(output, ":40\r\n") != NULL);
        }
        shard_lab_expect(2, "DEL {a}read", ":1");
        shard_lab_run(100);
        for (uint32_t i = 0; i < WRITERS; i++) {
            CU_ASSERT_PTR_NOT_NULL(strstr(lab_client_hear(&writers[i], 0), "read"));
        }
        close_writers();
    }
}

UNIT_TEST(forward_hot_keys, a_group_checks_the_permission_for_a_connection_command)
{
    open_writers(2, "MULTI;INCR b;SETBIT c 1 1;PING");
    shard_lab_expect(0, "ACL SETUSER default -ping", "+OK");
    for (uint32_t i = 0; i < WRITERS; i++) {
        (void)forward_lab_say(&writers[i], "EXEC");
    }
    shard_lab_run(1000);
    for (uint32_t i = 0; i < WRITERS; i++) {
        CU_ASSERT_PTR_NOT_NULL(strstr(lab_client_hear(&writers[i], 0), "NOPERM"));
    }
    close_writers();
}

/* Sending the large value to its shard, or halving the group, would take many more entries. */
UNIT_TEST(forward_hot_keys, a_heavy_command_leaves_its_group_at_once)
{
    static const struct {
        const char *ending;
        const char *reply;
        const char *state;
    } cases[] = {
        {"SETRANGE {c}new 20000000 x;EXEC", ":20000001", "$2 40 :20000001"},
        {"EXEC;SETRANGE {c}new 20000000 x", ":20000001", "$2 40 :20000001"},
        {"SETRANGE {c}old 20000000 x;EXEC", ":20000001", "$2 40 :0"},
        {"SETRANGE {c}new 500000000 x;EXEC", "OOM", "$2 39 :0"},
        {"SETRANGE {c}old 500000000 x;EXEC", "OOM", "$2 39 :0"},
    };
    for (uint32_t kind = 0; kind < sizeof(cases) / sizeof(*cases); kind++) {
        open_writers(2, "SETRANGE {c}old 20000 x");
        shard_lab_expect(0, "QUORUM SET command-max-growth 30000000", "+OK");
        shard_lab_run(500);
        for (uint32_t i = 0; i < WRITERS; i++) {
            (void)forward_lab_say(&writers[i], "MULTI;INCR b;SETBIT c 1 1");
            (void)forward_lab_say(&writers[i], i == WRITERS / 2 ? cases[kind].ending : "EXEC");
        }
        expect_few_entries();
        for (uint32_t i = 0; i < WRITERS; i++) {
            CU_ASSERT_PTR_NOT_NULL(strstr(lab_client_hear(&writers[i], 0),
                                          i == WRITERS / 2 ? cases[kind].reply : "*2\r\n:"));
        }
        forward_lab_expect(&writers[0], "GET b;STRLEN {c}new", cases[kind].state);
        close_writers();
    }
}

/* The origin guesses each reply as if the key were absent, and that exceeds the small budget. */
UNIT_TEST(forward_hot_keys, small_changes_of_a_large_value_stay_in_their_group)
{
    open_writers(2, "SETBIT c 8000000 1");
    for (uint32_t i = 0; i < WRITERS; i++) {
        (void)forward_lab_say(&writers[i], "MULTI;INCR b;SETBIT c 7000000 1;EXEC");
    }
    expect_few_entries();
    (void)lab_client_hear(&writers[0], 0);
    forward_lab_expect(&writers[0], "GET b;BITCOUNT c", "$2 40 :2");
    close_writers();
}
