/* test_forward_cold.c -- clients ask for more cold values than the disk of shard 1 delivers. */
#include <stdio.h>
#include <string.h>

#include "base/min_max.h"
#include "client/executor_internal.h"
#include "lib/unit_text.h"
#include "replica/call/calls_internal.h"
#include "replica/resources/loads.h"
#include "unit/client/forward/forward_lab.h"

/* The backlog lasts for several times request-timeout, and has twice the size of the cache. */
enum { READ_MS = 20, KEYS = 800, CACHE_BYTES = 4 << 20, READERS_MAX = 400 };

static uint64_t disk_free_ms;
static struct lab_client readers[READERS_MAX];
static uint32_t readers_count;

/* This disk reads one row at a time. */
static void order_in_turn(void *context, uint64_t number, const struct row_name *name,
                          bool is_urgent)
{
    struct lab_node *node = context;
    disk_free_ms = max_u64(disk_free_ms, node->lab->now_ms) + READ_MS;
    node->rows.delay_ms = disk_free_ms - node->lab->now_ms;
    lab_rows_order(node, number, name, is_urgent);
}

/* The clients of a shard's node send the commands once for each cold key, which comes last. */
static void begin_overload(uint32_t shard, uint32_t count, const char *commands)
{
    forward_lab_open(1);
    struct replica *replica = shard_lab_leader(1)->replica;
    replica->options.memory.value_bytes_max = 1000;
    shard_lab_expect(1, "EVAL for\ti=0,801\tdo\tredis.call('SETRANGE','{c}'..i,9999,'x')end 1 c",
                     "$-1");
    shard_lab_run(1000);
    replica->options.memory.value_bytes_max = CACHE_BYTES;
    replica->host.order_row = order_in_turn;
    disk_free_ms = 0;
    readers_count = count;
    for (uint32_t i = 0; i < KEYS && count > 0; i++) {
        char line[128];
        if (i < count) {
            lab_client_open(&readers[i], shard_lab_leader(shard), NULL);
        }
        (void)snprintf(line, sizeof(line), "%s {c}%u", commands, i);
        (void)forward_lab_say(&readers[i % count], line);
    }
    shard_lab_run(2000);
    CU_ASSERT(replica_row_waited_ms(replica) <= 2 * (uint64_t)READ_MS);
}

static void expect_prompt(uint32_t shard, const char *commands, const char *replies)
{
    (void)forward_lab_say(shard_lab_client(shard), commands);
    EXPECT_TEXT(lab_client_hear(shard_lab_client(shard), 30 * READ_MS), replies);
}

static void end_overload(const char *replies)
{
    const struct loads *loads = shard_lab_leader(1)->replica->loads;
    shard_lab_run(2 * KEYS * READ_MS);
    for (uint32_t i = 0; i < readers_count; i++) {
        const char *text = lab_client_hear(&readers[i], 0);
        uint32_t count = 0;
        for (; unit_begins(text, replies); text += strlen(replies)) {
            count++;
        }
        EXPECT_TEXT(text, "");
        CU_ASSERT_EQUAL(count, KEYS / readers_count);
        lab_client_deinit(&readers[i]);
    }
    CU_ASSERT(loads->orders >= KEYS && loads->orders < 2 * (uint64_t)KEYS);
    CU_ASSERT_EQUAL(loads->pauses, 0);
    forward_lab_close();
}

UNIT_TEST(forward_cold, a_queue_for_the_disk_fails_no_read_and_lets_small_ones_pass)
{
    for (uint32_t shard = 0; shard < 2; shard++) {
        begin_overload(shard, 100, "BITCOUNT");
        expect_prompt(shard, "BITCOUNT {c}800;BITCOUNT {c}801", ":4\r\n:4\r\n");
        end_overload(":4\r\n");
    }
}

UNIT_TEST(forward_cold, waiting_reads_are_not_polled)
{
    begin_overload(1, READERS_MAX, "CLIENT ROUTING SHARD;BITCOUNT");
    const struct executor *executor = executor_of(shard_lab_leader(1)->replica);
    const uint64_t wakes = executor->waits->wakes;
    expect_prompt(1, "INCR c", ":1\r\n");
    CU_ASSERT(executor->waits->queues[QUEUE_VALUES].count > READERS_MAX / 2);
    CU_ASSERT(list_is_empty(&executor->resumed) && executor->waits->wakes == wakes);
    end_overload("+OK\r\n:4\r\n");
}

UNIT_TEST(forward_cold, pipelines_that_exceed_the_cache_take_turns)
{
    begin_overload(0, 2, "BITCOUNT");
    shard_lab_run(2000);
    CU_ASSERT(readers[0].replies_count > 0 && readers[1].replies_count > 0);
    end_overload(":4\r\n");
}

UNIT_TEST(forward_cold, pipelines_over_two_shards_do_not_wait_for_each_other)
{
    begin_overload(0, 100, "BITCOUNT b;BITCOUNT");
    CU_ASSERT(readers[0].replies_count > 0);
    expect_prompt(0, "BITCOUNT b;BITCOUNT {c}800", ":0\r\n:4\r\n");
    end_overload(":0\r\n:4\r\n");
}

UNIT_TEST(forward_cold, a_script_without_locks_does_not_pause_the_lending_node)
{
    begin_overload(0, READERS_MAX, "EVAL_RO return(#redis.call('GET',KEYS[2])) 2 b");
    expect_prompt(1, "INCR c", ":1\r\n");
    end_overload(":10000\r\n");
}

UNIT_TEST(forward_cold, scripts_that_lock_one_key_wait_for_the_disk_and_for_each_other)
{
    begin_overload(0, READERS_MAX, "EVAL return(#redis.call('GET',KEYS[2])) 2 b");
    expect_prompt(1, "INCR c", ":1\r\n");
    end_overload(":10000\r\n");
}

/* Time at the disk does not count against request-timeout, so each retry would extend the wait. */
static void expect_no_wait_for_disk(uint32_t readers_wanted, uint32_t prefetches)
{
    struct replica *replica = shard_lab_leader(1)->replica;
    const uint64_t orders = replica->loads->orders;
    shard_lab_leader(1)->rows.delay_ms = 1000;
    for (uint32_t i = 0; i < readers_wanted; i++) { /* Two reads are joined. */
        lab_client_open(&readers[i], shard_lab_leader(0), NULL);
        (void)forward_lab_say(&readers[i], i == 0 ? "BITCOUNT {c}1" : "BITCOUNT {c}2");
    }
    shard_lab_run(500);
    CU_ASSERT(list_is_empty(&replica->calls->cold_reads));
    CU_ASSERT_EQUAL(replica->loads->orders, orders + prefetches);
    shard_lab_lose_steps(0);
    forward_lab_heal();
    for (uint32_t i = 0; i < readers_wanted; i++) {
        EXPECT_TEXT(lab_client_hear(&readers[i], 5000), ":4\r\n");
        lab_client_deinit(&readers[i]);
    }
    forward_lab_close();
}

static void begin_without_cache(void)
{
    begin_overload(0, 0, "");
    struct replica *replica = shard_lab_leader(1)->replica;
    replica->options.memory.value_bytes_max = 1000;
    replica->host.order_row = lab_rows_order;
}

UNIT_TEST(forward_cold, a_read_of_a_frozen_slot_loads_no_value)
{
    for (uint32_t count = 1; count <= 2; count++) {
        begin_without_cache();
        shard_lab_lose_steps(1U << STEP_ACCEPT);
        (void)shard_lab_begin_move("7365", 0);
        shard_lab_run_to_phase(1, MOVE_FROZEN);
        shard_lab_run(100);
        expect_no_wait_for_disk(count, 0);
    }
}

UNIT_TEST(forward_cold, a_read_of_a_locked_key_does_not_wait_for_its_value)
{
    for (uint32_t count = 1; count <= 2; count++) {
        begin_without_cache();
        struct lab_client *holder = forward_lab_exclusive_client(2);
        forward_lab_lose_calls(2, 1U << CALL_FINISH);
        (void)forward_lab_say(holder, "MULTI;SET a 1;EXPIRE {c}1 999;EXPIRE {c}2 999;EXEC");
        forward_lab_run_to_lock(1);
        shard_lab_run(100);
        CU_ASSERT_EQUAL(shard_lab_leader(1)->replica->calls->locks.granted_count, 1);
        expect_no_wait_for_disk(count, count); /* Each read queues for a lock, which prefetches. */
    }
}

/* Each value is dropped before the other arrives, so waiting for both would never end. */
UNIT_TEST(forward_cold, the_loads_of_a_command_do_not_grow_with_repeated_keys)
{
    enum { WORDS = 3 + 100 };
    static const char *const commands[][3] = {{"BITOP", "OR", "{c}0"},
                                              {"EVAL_RO", "return 1", "100"}};
    for (uint32_t i = 0; i < 4; i++) {
        struct slice words[WORDS];
        for (uint32_t at = 0; at < WORDS; at++) {
            words[at] = slice_of_string(at < 3 ? commands[i % 2][at] : at % 2 ? "{c}1" : "{c}2");
        }
        begin_without_cache();
        struct replica *replica = shard_lab_leader(1)->replica;
        replica->host.order_row = order_in_turn;
        const uint64_t orders = replica->loads->orders;
        struct lab_client *client = shard_lab_client(i / 2);
        lab_client_send(client, words, WORDS);
        EXPECT_TEXT(lab_client_hear(client, 10000), i % 2 == 0 ? ":10000\r\n" : ":1\r\n");
        CU_ASSERT(replica->loads->orders - orders < 30);
        forward_lab_close();
    }
}

/* Each mention of a key counts toward the bytes of one look, so each look reaches one more key. */
UNIT_TEST(forward_cold, a_long_transaction_waits_for_all_its_values_outside_the_log)
{
    enum { COLD_KEYS = 20, MENTIONS = 120 };
    begin_overload(0, 0, "");
    struct lab_client *client = shard_lab_client(1);
    const struct loads *loads = shard_lab_leader(1)->replica->loads;
    forward_lab_expect(client, "CLIENT ROUTING SHARD;MULTI", "+OK +OK");
    for (uint32_t i = 0; i < COLD_KEYS * MENTIONS; i++) {
        char line[64];
        (void)snprintf(line, sizeof(line), "SETRANGE {c}%u 0 y", i / MENTIONS);
        forward_lab_expect(client, line, "+QUEUED");
    }
    const uint64_t last_index = shard_lab_leader(1)->replica->status.last_index;
    lab_client_say(client, "EXEC");
    shard_lab_run((COLD_KEYS - 2) * (uint64_t)READ_MS);
    CU_ASSERT_EQUAL(shard_lab_leader(1)->replica->status.last_index, last_index);
    CU_ASSERT(unit_begins(lab_client_hear(client, 1000), "*2400\r\n:10000\r\n"));
    CU_ASSERT(loads->orders == COLD_KEYS && loads->pauses == 0);
    forward_lab_close();
}
