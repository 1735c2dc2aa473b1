/* test_forward_unsaved.c -- short writes change large values faster than shard 1 can save them. */
#include <stdio.h>
#include <string.h>

#include "kv/keyspace/keyspace_cold.h"
#include "lib/unit_text.h"
#include "replica/replica_internal.h"
#include "replica/write/value_gate.h"
#include "unit/client/forward/forward_lab.h"
#include "wire/shard/shard_call.h"

/* Saving all values takes twice as long as request-timeout. */
enum { WRITERS = 100, MEMORY_BYTES = 4 << 20, BYTES_PER_MS = 1000, PROMPT_MS = 200 };

static struct lab_client writers[WRITERS];

static struct lab_node *find_follower(void)
{
    struct lab_node *leader = shard_lab_leader(1);
    return &leader->lab->nodes[leader == &leader->lab->nodes[0]];
}

/* create: the arguments of redis.call that make key k. */
static void store_values(const char *create)
{
    char line[200];
    forward_lab_open(3);
    shard_lab_expect(0, "QUORUM SET maxdata 1000000000", "+OK");
    shard_lab_run(1000);
    (void)snprintf(line, sizeof(line),
                   "EVAL for\ti=0,%d\tdo\tlocal\tk,v='{c}'..i,('x'):rep(1e5)redis.call(%s)end 1 c",
                   WRITERS, create);
    shard_lab_expect(1, line, "$-1");
    struct lab_node *nodes = shard_lab_leader(1)->lab->nodes;
    for (uint32_t i = 0; i < 3; i++) {
        nodes[i].replica->options.memory.value_bytes_max = MEMORY_BYTES;
    }
    shard_lab_run(2000);
    for (uint32_t i = 0; i < 3; i++) {
        nodes[i].state.bytes_per_ms = BYTES_PER_MS;
    }
}

/* Each writer's number goes between the two parts of its commands. */
static void start_writers(struct lab_node *node, const char *before, const char *after)
{
    for (uint32_t i = 0; i < WRITERS; i++) {
        char line[256];
        lab_client_open(&writers[i], node, NULL);
        (void)snprintf(line, sizeof(line), "%s%u %s", before, i, after);
        (void)forward_lab_say(&writers[i], line);
    }
}

static void end_writers(const char *reply)
{
    for (uint32_t i = 0; i < WRITERS; i++) {
        EXPECT_TEXT(lab_client_hear(&writers[i], 0), reply);
        lab_client_deinit(&writers[i]);
    }
}

static void expect_only_writers_wait(struct lab_node *node, const char *before, const char *after,
                                     const char *reply)
{
    struct lab_client light;
    lab_client_open(&light, node, NULL);
    start_writers(node, before, after);
    for (uint32_t ms = 0; ms < 15000; ms += PROMPT_MS) {
        (void)forward_lab_say(&light, "SETRANGE c 1999 x;STRLEN c;"
                                      "EVAL return\tredis.call('SETRANGE','c',0,'x') 1 c;"
                                      "EVAL return\tredis.call('SETRANGE','c',0,'y') 2 b c");
        shard_lab_run(PROMPT_MS);
        EXPECT_TEXT(lab_client_hear(&light, 0), ":2000\r\n:2000\r\n:2000\r\n:2000\r\n");
    }
    end_writers(reply);
    lab_client_deinit(&light);
    shard_lab_close();
}

UNIT_TEST(forward_unsaved, appends_on_the_leader_pause_no_other_client)
{
    store_values("'SET',k,v");
    expect_only_writers_wait(shard_lab_leader(1), "APPEND {c}", "x", ":100001\r\n");
}

UNIT_TEST(forward_unsaved, transactions_on_a_follower_pause_no_other_client)
{
    store_values("'HSET',k,'f',v");
    expect_only_writers_wait(find_follower(), "MULTI;HSET {c}", "g x;EXEC",
                             "+OK\r\n+QUEUED\r\n*1\r\n:1\r\n");
}

UNIT_TEST(forward_unsaved, scripts_from_another_shard_pause_no_other_client)
{
    store_values("'SET',k,v");
    expect_only_writers_wait(shard_lab_leader(0),
                             "EVAL return\tredis.call('APPEND',KEYS[1],ARGV[1]) 1 {c}", "x",
                             ":100001\r\n");
}

UNIT_TEST(forward_unsaved, new_bitmaps_from_another_shard_pause_no_other_client)
{
    store_values("'SET',k,v");
    expect_only_writers_wait(shard_lab_leader(0), "SETBIT {c}new", "800000 1", ":0\r\n");
}

#define APPEND_UNDECLARED "EVAL return\tredis.call('APPEND',ARGV[1],'x') 1 {c}none {c}"

UNIT_TEST(forward_unsaved, a_script_that_was_light_for_one_client_pauses_no_other_client)
{
    store_values("'SET',k,v");
    for (uint32_t i = 0; i < WRITERS; i++) {
        shard_lab_expect(1, APPEND_UNDECLARED "small", ":");
    }
    expect_only_writers_wait(shard_lab_leader(1), APPEND_UNDECLARED, "x", ":100001\r\n");
}

UNIT_TEST(forward_unsaved, runs_that_leave_the_shard_do_not_make_a_script_seem_light)
{
    store_values("'SET',k,v");
    shard_lab_expect(1, APPEND_UNDECLARED "100", ":100001");
    start_writers(shard_lab_leader(1),
                  "EVAL return\tredis.call('APPEND',ARGV[1],'x') 1 {c}none {b}", "x");
    shard_lab_run(3000);
    end_writers(":1\r\n");
    shard_lab_expect(1, APPEND_UNDECLARED "100", ":100002");
    expect_only_writers_wait(shard_lab_leader(1), APPEND_UNDECLARED, "x", ":100001\r\n");
}

UNIT_TEST(forward_unsaved, undeclared_keys_in_transactions_pause_no_other_client)
{
    store_values("'SET',k,v");
    expect_only_writers_wait(find_follower(), "MULTI;" APPEND_UNDECLARED, "x;EXEC",
                             "+OK\r\n+QUEUED\r\n*1\r\n:100001\r\n");
}

UNIT_TEST(forward_unsaved, scripts_that_fill_an_empty_shard_pause_no_other_client)
{
    store_values("'DEL',k");
    expect_only_writers_wait(shard_lab_leader(0),
                             "EVAL return\tredis.call('SET',KEYS[1],('x'):rep(1e5)) 1 {c}", "x",
                             "+OK\r\n");
}

UNIT_TEST(forward_unsaved, new_bit_fields_pause_no_other_client)
{
    store_values("'SET',k,v");
    expect_only_writers_wait(find_follower(), "BITFIELD {c}new", "SET u8 800000 1", "*1\r\n:0\r\n");
}

UNIT_TEST(forward_unsaved, scripts_that_all_differ_pause_no_other_client)
{
    store_values("'SET',k,v");
    expect_only_writers_wait(
        find_follower(),
        "EVAL return\tredis.call('SET',KEYS[1]..redis.call('INCR',KEYS[1]),('x'):rep(1e5))--",
        "1 {c}new", "+OK\r\n");
}

UNIT_TEST(forward_unsaved, functions_pause_no_other_client)
{
    store_values("'SET',k,v");
    const struct slice load[] = {
        SLICE_LITERAL("FUNCTION"), SLICE_LITERAL("LOAD"),
        SLICE_LITERAL("#!lua name=l\nredis.register_function('f', function(k, a) "
                      "return redis.call('APPEND', a[1], a[2]) end)")};
    struct lab_client loader;
    lab_client_open(&loader, find_follower(), NULL);
    lab_client_send(&loader, load, 3);
    shard_lab_run(1000);
    EXPECT_TEXT(lab_client_hear(&loader, 0), "$1\r\nl\r\n");
    lab_client_deinit(&loader);
    expect_only_writers_wait(find_follower(), "FCALL f 1 {c}none {c}", "x", ":100001\r\n");
}

UNIT_TEST(forward_unsaved, sorts_that_store_large_values_pause_no_other_client)
{
    store_values("'SET',k,v");
    shard_lab_expect(1, "RPUSH {c}list 0", ":1");
    expect_only_writers_wait(find_follower(), "SORT {c}list STORE {c}new", "GET {c}*", ":1\r\n");
}

static void turn_busy_script_heavy(void)
{
    store_values("'SET',k,v");
    for (uint32_t i = 0; i < 3; i++) {
        char reply[16];
        (void)snprintf(reply, sizeof(reply), ":%u\r\n", i + 1);
        start_writers(shard_lab_leader(1), APPEND_UNDECLARED "small", "x");
        shard_lab_run(500);
        end_writers(reply);
    }
    start_writers(shard_lab_leader(1), APPEND_UNDECLARED, "x");
    shard_lab_run(PROMPT_MS);
}

static void expect_timeout_after_hang(void)
{
    struct lab_node *node = shard_lab_leader(1);
    for (uint32_t i = 0; i < node->state.operations_count; i++) {
        node->state.operations[i].due_ms += 8000;
    }
    for (uint32_t i = 0; i < 3; i++) {
        lab_disk_stall(&node->lab->nodes[i].disk, node->lab->now_ms, 8000);
    }
    struct lab_client late;
    lab_client_open(&late, node, NULL);
    (void)forward_lab_say(&late, "INCR c");
    shard_lab_run(node->replica->options.request_timeout_ms + PROMPT_MS);
    CU_ASSERT(strncmp(lab_client_hear(&late, 0), "-UNKNOWN ", 9) == 0);
    lab_client_deinit(&late);
    for (uint32_t i = 0; i < WRITERS; i++) {
        lab_client_deinit(&writers[i]);
    }
    shard_lab_run(20000);
    shard_lab_close();
}

UNIT_TEST(forward_unsaved, a_snapshot_that_hangs_does_not_extend_the_timeout)
{
    turn_busy_script_heavy();
    expect_timeout_after_hang();
}

UNIT_TEST(forward_unsaved, a_closed_gate_does_not_extend_the_timeout_on_disks_that_hang)
{
    store_values("'SET',k,v");
    start_writers(shard_lab_leader(1), "APPEND {c}", "x");
    shard_lab_run(PROMPT_MS);
    expect_timeout_after_hang();
}

/* The follower's write hangs in the leader's log, so the leader's own writes stay unsent. */
UNIT_TEST(forward_unsaved, a_write_that_times_out_does_not_extend_the_timeout_of_later_ones)
{
    store_values("'SET',k,v");
    struct lab_node *node = shard_lab_leader(1);
    const uint64_t timeout_ms = node->replica->options.request_timeout_ms;
    struct lab_client clients[2];
    for (uint32_t i = 0; i < 3; i++) {
        lab_disk_stall(&node->lab->nodes[i].disk, node->lab->now_ms, 3 * timeout_ms);
    }
    lab_client_open(&clients[0], find_follower(), NULL);
    lab_client_open(&clients[1], node, NULL);
    (void)forward_lab_say(&clients[0], "INCR c");
    shard_lab_run(PROMPT_MS);
    (void)forward_lab_say(&clients[1], "APPEND {c}0 x");
    shard_lab_run(timeout_ms / 2);
    start_writers(node, "APPEND {c}", "x");
    shard_lab_run(timeout_ms + PROMPT_MS);
    CU_ASSERT(strncmp(lab_client_hear(&writers[WRITERS - 1], 0), "-UNKNOWN ", 9) == 0);
    lab_client_deinit(&clients[0]);
    lab_client_deinit(&clients[1]);
    for (uint32_t i = 0; i < WRITERS; i++) {
        lab_client_deinit(&writers[i]);
    }
    shard_lab_run(20000);
    shard_lab_close();
}

UNIT_TEST(forward_unsaved, a_busy_script_that_turns_heavy_does_not_time_out)
{
    turn_busy_script_heavy();
    struct lab_client late;
    lab_client_open(&late, shard_lab_leader(1), NULL);
    (void)forward_lab_say(&late, "INCR c");
    shard_lab_run(15000);
    EXPECT_TEXT(lab_client_hear(&late, 0), ":1\r\n");
    lab_client_deinit(&late);
    end_writers(":100001\r\n");
    shard_lab_close();
}

#define APPEND_LENT "EVAL return\tredis.call('APPEND',ARGV[1],'x') "
#define CREATE_LENT "EVAL return\tredis.call('SET',ARGV[1],('x'):rep(1e5)) "

UNIT_TEST(forward_unsaved, lent_appends_pause_no_other_client)
{
    store_values("'SET',k,v");
    expect_only_writers_wait(shard_lab_leader(0), APPEND_LENT "0 {c}", "x", ":100001\r\n");
}

UNIT_TEST(forward_unsaved, lent_new_values_pause_no_other_client)
{
    store_values("'DEL',k");
    expect_only_writers_wait(shard_lab_leader(0), CREATE_LENT "0 {c}", "x", "+OK\r\n");
}

UNIT_TEST(forward_unsaved, lent_appends_with_a_common_key_pause_no_other_client)
{
    store_values("'SET',k,v");
    expect_only_writers_wait(find_follower(),
                             "EVAL return\tredis.call('APPEND',KEYS[2],'x') 2 {b}all {c}", "x",
                             ":100001\r\n");
}

UNIT_TEST(forward_unsaved, lent_new_values_with_a_common_key_pause_no_other_client)
{
    store_values("'SET',k,v");
    expect_only_writers_wait(find_follower(), CREATE_LENT "1 {b}all {c}new", "x", "+OK\r\n");
}

static void expect_one_unsaved_value(const char *create, const char *script)
{
    store_values(create);
    shard_lab_expect(0, script, ":");
    shard_lab_run(PROMPT_MS);
    const uint64_t bytes =
        keyspace_cold_figures(shard_lab_leader(1)->replica->keyspace).unsaved_bytes;
    CU_ASSERT(bytes >= 100000 && bytes < 200000);
    shard_lab_close();
}

UNIT_TEST(forward_unsaved, a_value_counts_once_for_its_trial_and_its_commit)
{
    expect_one_unsaved_value("'SET',k,v", APPEND_LENT "2 b c {c}0");
    expect_one_unsaved_value("'HSET',k,'f',v",
                             "EVAL return\tredis.call('HSET',KEYS[2],'g',1) 2 b {c}0");
}

UNIT_TEST(forward_unsaved, values_in_memory_have_their_weight_while_a_command_is_paused)
{
    store_values("'SET',k,v");
    shard_lab_expect(1, "GETRANGE {c}100 0 0", "$1");
    struct lab_node *leader = shard_lab_leader(1);
    struct lab_client loader;
    leader->rows.delay_ms = 100;
    lab_client_open(&loader, leader, NULL);
    (void)forward_lab_say(&loader, "EVAL for\ti=0,60\tdo\tredis.call('GET','{c}'..i)end 1 c");
    shard_lab_run(50);
    CU_ASSERT_FATAL(replica_is_paused(leader->replica));
    const struct slice append[] = {SLICE_LITERAL("APPEND"), SLICE_LITERAL("{c}100"),
                                   SLICE_LITERAL("x")};
    struct buf keys = {0};
    call_key_put(&keys, &(struct call_key){.name = append[1]});
    CU_ASSERT(value_gate_weigh(leader->replica, 0, append, 3).bytes >= 100000);
    CU_ASSERT(value_gate_weigh_keys(leader->replica, buf_slice(&keys)) >= 100000);
    buf_deinit(&keys);
    leader->rows.delay_ms = 0;
    shard_lab_run(2000);
    lab_client_deinit(&loader);
    shard_lab_close();
}
