/* test_blocked_limits.c -- when blocked clients are served, and what that costs in one shard's log.
 */
#include <stdio.h>

#include "replica/service.h"
#include "unit/client/node_states.h"

#define GROUP_READ "XREADGROUP GROUP g c COUNT 1 BLOCK 0 STREAMS s >"

static uint64_t applied(void)
{
    return replica_applied_index(HOME->replica);
}

UNIT_TEST(blocked_limits, timeouts_end_in_order_and_on_time)
{
    static const uint32_t tens[] = {1, 9, 2, 10, 11, 3, 4, 12, 13, 14, 15, 8, 7, 6, 5};
    enum { COUNT = sizeof(tens) / sizeof(tens[0]) };
    struct lab_client waiters[COUNT] = {0};
    node_states_open_alone();
    for (uint32_t i = 0; i < COUNT; i++) {
        char words[64];
        (void)snprintf(words, sizeof(words), "XREAD BLOCK %u STREAMS s $", tens[i] * 10);
        lab_client_open(&waiters[i], HOME, NULL);
        lab_client_say(&waiters[i], words);
    }
    lab_run_for(&four.lab, 5);
    lab_client_close(&waiters[3]);
    for (uint32_t passed = 1; passed <= COUNT; passed++) {
        lab_run_for(&four.lab, 10);
        for (uint32_t i = 0; i < COUNT; i++) {
            CU_ASSERT_EQUAL(waiters[i].replies_count, i != 3 && tens[i] <= passed);
        }
    }
    for (uint32_t i = 0; i < COUNT; i++) {
        lab_client_deinit(&waiters[i]);
    }
    four_close();
}

UNIT_TEST(blocked_limits, a_paused_command_runs_in_the_millisecond_when_the_pause_ends)
{
    node_states_open_alone();
    EXPECT_TEXT(lab_client_ask(CLIENT(0), "CLIENT PAUSE 37", 0), OK);
    EXPECT_TEXT(lab_client_ask(CLIENT(3), "PING", 36), "");
    EXPECT_LATER(3, 1, "+PONG\r\n");
    four_close();
}

static void open_with_pending_entry(void)
{
    node_states_open_alone();
    EXPECT(0, "XGROUP CREATE s g $ MKSTREAM", OK);
    EXPECT(0, "XADD s 1-1 f v", "$3\r\n1-1\r\n");
    EXPECT_REPLY(0, GROUP_READ, "...1-1...");
}

UNIT_TEST(blocked_limits, an_entry_is_claimed_with_one_try_and_not_before_it_is_idle)
{
    open_with_pending_entry();
    EXPECT(2, "XREADGROUP GROUP g c2 BLOCK 0 CLAIM 1000 STREAMS s >", "");
    EXPECT(3, "XREADGROUP GROUP g c3 BLOCK 0 CLAIM 1000 STREAMS s >", "");
    uint64_t before = applied();
    lab_run_for(&four.lab, 690);
    CU_ASSERT(applied() <= before + 1); /* an idle leader appends an entry now and then */
    before = applied();
    HOME->disk.stalls_until_ms = four.lab.now_ms + 60;
    lab_run_for(&four.lab, 200);
    CU_ASSERT_EQUAL(CLIENT(2)->replies_count + CLIENT(3)->replies_count, 1);
    CU_ASSERT_EQUAL(applied(), before + 1);
    four_close();
}

UNIT_TEST(blocked_limits, nothing_is_claimed_during_a_pause)
{
    open_with_pending_entry();
    EXPECT(3, "XREADGROUP GROUP g c3 BLOCK 0 CLAIM 500 STREAMS s >", "");
    EXPECT(0, "CLIENT PAUSE 1000 WRITE", OK);
    EXPECT_LATER(3, 850, "");
    EXPECT_LATER(3, 100, "...1-1...");
    four_close();
}

UNIT_TEST(blocked_limits, claim_0_writes_nothing_to_the_log_until_an_entry_is_pending)
{
    node_states_open_alone();
    EXPECT(0, "XGROUP CREATE s g $ MKSTREAM", OK);
    EXPECT(2, GROUP_READ, "");
    EXPECT(3, "XREADGROUP GROUP g c3 BLOCK 0 CLAIM 0 STREAMS s >", "");
    uint64_t before = applied();
    lab_run_for(&four.lab, 500);
    CU_ASSERT(applied() <= before + 1);
    EXPECT(0, "XADD s 1-1 f v", "$3\r\n1-1\r\n");
    EXPECT_LATER(2, 0, "...1-1...");
    EXPECT_LATER(3, 100, "...1-1...");
    four_close();
}

UNIT_TEST(blocked_limits, one_entry_causes_one_try_in_its_group)
{
    uint64_t bytes[2];
    for (uint32_t has_others = 0; has_others < 2; has_others++) {
        node_states_open_alone();
        EXPECT(1, "BLPOP s 0", "");
        EXPECT(0, "XGROUP CREATE s g $ MKSTREAM", OK);
        EXPECT(2, GROUP_READ, "");
        if (has_others) {
            EXPECT(3, GROUP_READ, "");
        }
        EXPECT(0, "XADD s 1-1 f v", "$3\r\n1-1\r\n");
        EXPECT_LATER(2, 0, "...1-1...");
        EXPECT_LATER(3, 0, "");
        bytes[has_others] = HOME->disk.entries[HOME->disk.entries_count - 1].payload->size;
        four_close();
    }
    CU_ASSERT_EQUAL(bytes[0], bytes[1]);
}

UNIT_TEST(blocked_limits, only_a_follower_announces_its_readers_and_only_once)
{
    node_states_open_following();
    uint64_t before = applied();
    EXPECT(1, "XREAD BLOCK 0 STREAMS s $", "");
    CU_ASSERT_EQUAL(applied(), before);
    EXPECT(0, "XREAD BLOCK 0 STREAMS s $", "");
    EXPECT(3, "XREAD BLOCK 0 STREAMS s $", "");
    CU_ASSERT_EQUAL(applied(), before + 1);
    four_close();
}

UNIT_TEST(blocked_limits, client_unblock_ends_only_a_wait_that_is_under_way)
{
    node_states_open_alone();
    EXPECT(3, "WAIT 0 0", ":0\r\n");
    EXPECT(0, "CLIENT UNBLOCK 4 ERROR", ":0\r\n");
    EXPECT(3, "WAIT 1 0", "");
    EXPECT(0, "CLIENT UNBLOCK 4 ERROR", ":1\r\n");
    EXPECT_LATER(3, 0, "-UNBLOCKED ...");
    node_states_say(3, "WAIT 1 70");
    CU_ASSERT_EQUAL(node_states_time_reply(3, 1000), 70);
    node_states_use_http(2);
    node_states_say(2, "WAIT 1 70");
    CU_ASSERT_EQUAL(node_states_time_reply(2, 1000), 70);
    four_close();
}

UNIT_TEST(blocked_limits, only_group_readers_count_as_waiting_for_a_missing_key)
{
    node_states_open_alone();
    EXPECT(0, "XGROUP CREATE s g $ MKSTREAM", OK);
    EXPECT(2, "XREAD BLOCK 0 STREAMS s $", "");
    EXPECT_REPLY(0, "INFO clients",
                 "...total_blocking_keys:1\r\ntotal_blocking_keys_on_nokey:0\r\n...");
    EXPECT(3, GROUP_READ, "");
    lab_client_close(CLIENT(2));
    EXPECT_REPLY(0, "INFO clients",
                 "...total_blocking_keys:1\r\ntotal_blocking_keys_on_nokey:1\r\n...");
    four_close();
}

/* The arguments share one megabyte, so only the node's own copies would need much memory. */
static const char *send_long_keys(const char *name, const char *last, uint32_t count)
{
    enum { COUNT_MAX = 512, KEY_BYTES = 1 << 20 };
    static struct slice words[COUNT_MAX + 4];
    static const char key[KEY_BYTES];
    uint32_t size = 0;
    struct slice rest = slice_of_string(name);
    for (struct slice word; (word = slice_take_word(&rest)).size > 0;) {
        words[size++] = word;
    }
    for (uint32_t i = 0; i < count; i++) {
        words[size++] = slice_of(key, KEY_BYTES);
    }
    for (uint32_t i = 0; i < (words[0].bytes[0] == 'X' ? count : 1); i++) {
        words[size++] = slice_of_string(last);
    }
    lab_begin_turn(HOME);
    CU_ASSERT_EQUAL(executor_execute(executor_of(HOME->replica), CLIENT(0)->session, words, size),
                    EXECUTE_TAKEN);
    return lab_client_hear(CLIENT(0), 10);
}

UNIT_TEST(blocked_limits, a_client_cannot_wait_for_more_keys_than_the_node_holds)
{
    node_states_open_alone();
    EXPECT_TEXT(send_long_keys("BLPOP", "0", 130), "-ERR ...for too many keys...");
    EXPECT_TEXT(send_long_keys("XREAD BLOCK 0 STREAMS", "$", 130), "-ERR ...for too many keys...");
    EXPECT(0, "PING", "+PONG\r\n");
    four_close();
}

UNIT_TEST(blocked_limits, a_client_that_waits_is_served_before_one_that_comes_with_the_element)
{
    node_states_open_alone();
    EXPECT(2, "BLPOP l 0", "");
    node_states_say(0, "RPUSH l x");
    node_states_say(3, "BLPOP l 0");
    EXPECT_LATER(2, 100, "*2\r\n...x\r\n");
    EXPECT_HEARD(3, "");
    four_close();
}

UNIT_TEST(blocked_limits, two_entries_go_to_two_consumers_in_one_log_entry)
{
    node_states_open_alone();
    EXPECT(0, "XGROUP CREATE s g $ MKSTREAM", OK);
    EXPECT(2, GROUP_READ, "");
    EXPECT(3, GROUP_READ, "");
    uint64_t before = applied();
    node_states_say(0, "XADD s 1-1 f v");
    node_states_say(0, "XADD s 1-2 f v");
    EXPECT_LATER(2, 20, "...1-1...");
    EXPECT_LATER(3, 0, "...1-2...");
    CU_ASSERT_EQUAL(applied(), before + 2);
    four_close();
}
