/* test_backpressure.c -- overload slows clients down, and fails none of them. */
#include <stdio.h>

#include "base/min_max.h"
#include "client/executor_internal.h"
#include "client/forward/forward.h"
#include "lib/unit_text.h"
#include "replica/apply/work.h"
#include "replica/call/calls_internal.h"
#include "replica/members/health.h"
#include "replica/replica_internal.h"
#include "unit/client/forward/forward_lab.h"

/* The clients keep ten seconds of work outstanding, which is twice request-timeout. */
enum { LOADERS = 100, DEPTH = 5, LOAD_BYTES = 20000, RATE = 1000 };

enum load_shape { LOAD_SET, LOAD_PIPELINE, LOAD_MSET };

static struct {
    struct lab_client clients[LOADERS];
    uint32_t sent[LOADERS];
    uint32_t answered[LOADERS];
    uint32_t acknowledged;
    uint32_t failed;
    enum load_shape shape;
    uint32_t shards;
} load;

static void count_load_reply(struct lab_client *client, struct slice reply)
{
    load.answered[client - load.clients]++;
    load.acknowledged += reply.bytes[0] == '+';
    load.failed += reply.bytes[0] != '+';
}

static void send_load(uint32_t i)
{
    static const char value[LOAD_BYTES];
    const struct slice words[] = {
        slice_of_string(load.shape == LOAD_MSET ? "MSET" : "SET"),
        slice_of(&"abc"[load.shape == LOAD_PIPELINE ? load.sent[i] % 3 : 0], 1),
        slice_of(value, sizeof(value)), SLICE_LITERAL("c"), SLICE_LITERAL("1")};
    load.sent[i]++;
    lab_client_send(&load.clients[i], words, load.shape == LOAD_MSET ? 5 : 3);
}

static void run_load(uint32_t ms)
{
    for (uint32_t at = 0; at < ms; at += 20) {
        for (uint32_t i = 0; i < LOADERS; i++) {
            while (load.sent[i] < load.answered[i] + DEPTH) {
                send_load(i);
            }
        }
        shard_lab_run(20);
    }
}

/* One shard has three nodes, and three shards have one each. */
static struct lab_node *load_node(uint32_t i)
{
    return load.shards == 1 ? &shard_lab.labs[0]->nodes[i % 3] : shard_lab_leader(i % 3);
}

static void open_load(uint32_t shards, enum load_shape shape, uint32_t origins)
{
    memset(&load, 0, sizeof(load));
    load.shards = shards;
    load.shape = shape;
    shards == 1 ? shard_lab_open(1, 3) : forward_lab_open(1);
    for (uint32_t i = 0; i < LOADERS; i++) {
        load_node(i)->disk.bytes_per_ms = RATE;
        lab_client_open(&load.clients[i], load_node(i % origins),
                        &(struct lab_client_hooks){.on_reply = count_load_reply});
    }
}

static void close_load(void)
{
    for (uint32_t i = 0; i < LOADERS; i++) {
        lab_client_deinit(&load.clients[i]);
    }
    shard_lab_close();
}

/* Returns the simulated time that another client's write takes beside the load. */
static uint32_t time_other_write(const char *key, size_t bytes)
{
    static const char value[4000];
    struct lab_client client;
    uint32_t ms = 0;
    lab_client_open(&client, load_node(0), NULL);
    lab_client_send(
        &client,
        (struct slice[]){SLICE_LITERAL("SET"), slice_of_string(key), slice_of(value, bytes)}, 3);
    for (; buf_size(&client.replies) == 0 && ms < 20000; ms += 20) {
        run_load(20);
    }
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&client, 0), "+OK\r\n");
    lab_client_deinit(&client);
    return ms;
}

static enum bottleneck bottleneck_of(uint32_t site)
{
    return backpressure_find_bottleneck(executor_of(shard_lab_leader(site)->replica));
}

static void expect_steady_load(uint32_t percent)
{
    run_load(6000);
    load.acknowledged = 0;
    run_load(10000);
    const uint32_t reached = load.acknowledged * LOAD_BYTES / (RATE * 100);
    const uint32_t slowest_ms = max_u32(time_other_write("a", 10), time_other_write("a", 4000));
    if (load.failed > 0 || reached < percent || slowest_ms > 3000) {
        printf("%u failed, %u %% of the rate, %u ms\n", load.failed, reached, slowest_ms);
        CU_FAIL("the load is not served well");
    }
}

UNIT_TEST(backpressure, a_bulk_load_gets_the_rate_of_the_disk_on_leader_and_followers)
{
    open_load(1, LOAD_SET, 3);
    CU_ASSERT_EQUAL(bottleneck_of(0), BOTTLENECK_NONE);
    expect_steady_load(90);
    CU_ASSERT_EQUAL(bottleneck_of(0), BOTTLENECK_DISK);
    shard_lab_run(15000);
    CU_ASSERT_EQUAL(memcmp(load.sent, load.answered, sizeof(load.sent)), 0);
    CU_ASSERT_EQUAL(bottleneck_of(0), BOTTLENECK_NONE);
    close_load();
}

/* A write to a key that transactions keep locked needs up to three commits. */
UNIT_TEST(backpressure, the_queue_before_a_small_write_stays_short_after_a_stall)
{
    for (uint32_t shards = 1; shards <= 3; shards += 2) {
        open_load(shards, shards == 1 ? LOAD_SET : LOAD_MSET, 3);
        for (uint32_t i = 0; i < 3; i++) {
            load_node(i)->disk.bytes_per_ms = 4 * RATE;
            load_node(i)->disk.stalls_until_ms = shard_lab.labs[0]->now_ms + 2000;
        }
        run_load(4000);
        for (uint32_t i = 0; i < 15; i++) {
            CU_ASSERT(time_other_write("{a}own", 10) <= 300);
            CU_ASSERT(time_other_write("a", 10) <= 500);
        }
        close_load();
    }
}

/* Each commit takes 3 to 7 seconds. */
UNIT_TEST(backpressure, a_transaction_outlasts_several_commits_in_a_long_backlog)
{
    open_load(3, LOAD_SET, 3);
    struct lab_client *client = shard_lab_client(1);
    for (uint32_t rate = RATE / 5; rate >= RATE / 12; rate -= rate / 5) {
        load_node(2)->disk.bytes_per_ms = rate;
        lab_client_say(client, "MSET b 1 {a}own 1");
        run_load(20000);
        EXPECT_TEXT(lab_client_hear(client, 0), "+OK\r\n");
    }
    close_load();
}

UNIT_TEST(backpressure, other_queues_do_not_let_smaller_writes_starve_a_larger_one)
{
    open_load(1, LOAD_SET, 1);
    run_load(500);
    struct write_queue queue = {0};
    struct write_ticket large = {.session = load.clients[0].session}, small = large;
    list_init(&queue.tickets);
    list_init(&large.link);
    list_init(&small.link);
    backpressure_join(&queue, &large, 100000, 0);
    for (uint32_t i = 0; i < 4 && large.is_waiting; i++) {
        backpressure_join(&queue, &small, 50000, 0);
        backpressure_leave(backpressure_grant(&queue));
    }
    CU_ASSERT_FALSE(large.is_waiting);
    backpressure_leave(&large);
    backpressure_leave(&small);
    close_load();
}

UNIT_TEST(backpressure, slow_followers_are_reported_as_replication)
{
    open_load(1, LOAD_SET, 1);
    shard_lab_leader(0)->disk.bytes_per_ms = 0;
    expect_steady_load(90);
    CU_ASSERT_EQUAL(bottleneck_of(0), BOTTLENECK_REPLICATION);
    close_load();
}

UNIT_TEST(backpressure, a_narrow_link_is_used_fully)
{
    open_load(1, LOAD_SET, 3);
    for (uint32_t i = 0; i < 3; i++) {
        load_node(i)->disk.bytes_per_ms = 0;
    }
    shard_lab.labs[0]->network.bytes_per_ms = RATE;
    expect_steady_load(90);
    close_load();
}

UNIT_TEST(backpressure, an_overloaded_shard_does_not_slow_the_others)
{
    open_load(3, LOAD_SET, 3);
    expect_steady_load(90);
    CU_ASSERT(time_other_write("c", 4000) <= 100);
    CU_ASSERT_EQUAL(bottleneck_of(0), BOTTLENECK_SHARD);
    CU_ASSERT_EQUAL(bottleneck_of(2), BOTTLENECK_DISK);
    close_load();
}

UNIT_TEST(backpressure, reads_and_writes_across_other_shards_pass_a_load_across_shards)
{
    static const char value[LOAD_BYTES];
    const struct slice large = slice_of(value, sizeof(value));
    open_load(3, LOAD_MSET, 1);
    struct lab_client *client = shard_lab_client(0);
    run_load(3000);
    lab_client_send(client,
                    (struct slice[]){SLICE_LITERAL("MSET"), SLICE_LITERAL("{b}1"), large,
                                     SLICE_LITERAL("{c}1"), large},
                    5);
    run_load(200);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(client, 0), "+OK\r\n");
    (void)forward_lab_say(client, "MULTI;EXISTS {a}2");
    lab_client_send(client,
                    (struct slice[]){SLICE_LITERAL("HEXISTS"), SLICE_LITERAL("{c}2"), large}, 3);
    lab_client_say(client, "EXEC");
    run_load(200);
    CU_ASSERT_PTR_NOT_NULL(strstr(lab_client_hear(client, 0), "*2\r\n:0\r\n:0\r\n"));
    close_load();
}

/* Returns the simulated time of ten large writes, one after the other. Each letter is a hash tag.
 */
static uint32_t time_other_msets(const char *tags)
{
    static const char value[5 * LOAD_BYTES];
    struct lab_client *client = shard_lab_client(0);
    char keys[4][4];
    struct slice words[9] = {SLICE_LITERAL("MSET")};
    uint32_t count = 1;
    uint32_t ms = 0;
    for (uint32_t i = 0; tags[i] != '\0'; i++) {
        (void)snprintf(keys[i], sizeof(keys[i]), "{%c}", tags[i]);
        words[count++] = slice_of_string(keys[i]);
        words[count++] = slice_of(value, i == 0 ? sizeof(value) : 1);
    }
    for (uint32_t i = 0; i < 10; i++) {
        lab_client_send(client, words, count);
        for (; buf_size(&client->replies) == 0 && ms < 20000; ms += 20) {
            run_load(20);
        }
        CU_ASSERT_STRING_EQUAL(lab_client_hear(client, 0), "+OK\r\n");
    }
    return ms;
}

UNIT_TEST(backpressure, a_slow_or_hung_shard_of_five_holds_up_only_its_own_writes)
{
    for (uint32_t round = 0; round < 4; round++) {
        open_load(3, round % 2 == 0 ? LOAD_MSET : LOAD_PIPELINE, 1);
        (void)shard_lab_grow(1);
        (void)shard_lab_grow(1);
        CU_ASSERT_EQUAL(shard_lab_move("11298", 3), MOVE_DONE); /* the key d */
        CU_ASSERT_EQUAL(shard_lab_move("15363", 4), MOVE_DONE); /* the key e */
        load_node(0)->disk.bytes_per_ms = load_node(1)->disk.bytes_per_ms = 0;
        load_node(2)->disk.stalls_until_ms = round < 2 ? 0 : shard_lab.labs[0]->now_ms + 4000;
        for (uint32_t i = 0; i < LOADERS; i++) { /* The pipelines begin with different shards. */
            load.sent[i] = load.answered[i] = i;
        }
        run_load(round < 2 ? 3000 : 200);
        CU_ASSERT(time_other_msets("c") <= 400);
        CU_ASSERT(time_other_msets("cd") <= 400);
        CU_ASSERT(time_other_msets("bcde") <= 400);
        CU_ASSERT_EQUAL(bottleneck_of(0), BOTTLENECK_SHARD);
        run_load(6000);
        CU_ASSERT_EQUAL(load.failed, 0);
        close_load();
    }
}

UNIT_TEST(backpressure, a_few_small_writes_of_one_connection_do_not_wait)
{
    for (uint32_t shards = 1; shards <= 3; shards += 2) {
        open_load(shards, LOAD_SET, 3);
        run_load(1000);
        struct lab_client *client = shard_lab_client(0);
        for (uint32_t i = 0; i < 10; i++) {
            lab_client_say(client, "INCR {a}visits");
        }
        run_load(1500);
        CU_ASSERT_EQUAL(client->session->requests_count, 0);
        CU_ASSERT_EQUAL(client->session->write_ticket.since_ms, 0);
        CU_ASSERT_EQUAL(client->session->forwarding->ticket.since_ms, 0);
        close_load();
    }
}

static void expect_slowed_renames(uint32_t bytes, uint32_t depth)
{
    enum { NAME_BYTES = 100 };
    char line[3 * NAME_BYTES];
    open_load(3, LOAD_SET, 3);
    for (uint32_t i = 0; i < LOADERS * depth; i++) {
        (void)snprintf(line, sizeof(line), "SETRANGE {c}%0*u %u x", NAME_BYTES, i, bytes);
        CU_ASSERT_EQUAL(lab_client_ask(shard_lab_client(1), line, 1000)[0], ':');
    }
    for (uint32_t i = 0; i < LOADERS * depth; i++) {
        (void)snprintf(line, sizeof(line), "RENAME {c}%0*u {a}%0*u", NAME_BYTES, i, NAME_BYTES, i);
        lab_client_say(&load.clients[i / depth], line);
    }
    shard_lab_run(2000);
    CU_ASSERT_EQUAL(bottleneck_of(0), BOTTLENECK_SHARD);
    CU_ASSERT(executor_of(load_node(0)->replica)->backpressure.waiting_bytes <
              LOADERS * depth * sizeof(line));
    CU_ASSERT_STRING_EQUAL(lab_client_ask(shard_lab_client(0), "INCR a", 3000), ":1\r\n");
    shard_lab_run(2 * LOADERS * depth * bytes / RATE);
    CU_ASSERT_EQUAL(load.acknowledged, LOADERS * depth);
    close_load();
}

UNIT_TEST(backpressure, values_that_move_between_shards_wait_for_their_turn)
{
    expect_slowed_renames(100000, 1);
    expect_slowed_renames(300000, 1); /* These values are sent before the commit. */
    expect_slowed_renames(20000, 6);
}

UNIT_TEST(backpressure, writes_across_shards_do_not_fail)
{
    for (enum load_shape shape = LOAD_PIPELINE; shape <= LOAD_MSET; shape++) {
        open_load(3, shape, 3);
        expect_steady_load(shape == LOAD_PIPELINE ? 200 : 85);
        close_load();
    }
}

UNIT_TEST(backpressure, waiting_writes_fail_in_time_without_a_majority)
{
    for (uint32_t shards = 1; shards <= 3; shards += 2) {
        open_load(shards, LOAD_SET, 1);
        run_load(3000);
        CU_ASSERT(executor_of(load_node(0)->replica)->backpressure.waiting_count > 0);
        lab_crash(load_node(1));
        lab_crash(load_node(2));
        shard_lab_run(shards == 1 ? 6000 : 10000);
        CU_ASSERT_EQUAL(memcmp(load.sent, load.answered, sizeof(load.sent)), 0);
        close_load();
    }
}

UNIT_TEST(backpressure, a_disk_that_slows_down_or_stalls_fails_no_write)
{
    for (uint32_t shards = 1; shards <= 3; shards += 2) {
        open_load(shards, LOAD_SET, 3);
        for (uint32_t i = 0; i < 3; i++) {
            load_node(i)->disk.bytes_per_ms = 0;
        }
        run_load(40);
        for (uint32_t i = 0; i < 3; i++) {
            load_node(i)->disk.bytes_per_ms = RATE;
        }
        run_load(14000);
        for (uint32_t i = 0; i < 3; i++) {
            load_node(i)->disk.stalls_until_ms = shard_lab.labs[0]->now_ms + 3000;
        }
        expect_steady_load(90);
        close_load();
    }
}

UNIT_TEST(backpressure, writes_that_wait_for_a_failed_shard_do_not_keep_the_window)
{
    static const char value[4000];
    open_load(3, LOAD_MSET, 1);
    run_load(2000);
    lab_pause(load_node(2));
    lab_client_send(shard_lab_client(0),
                    (struct slice[]){SLICE_LITERAL("MSET"), SLICE_LITERAL("{b}1"),
                                     slice_of(value, sizeof(value)), SLICE_LITERAL("{c}1"),
                                     SLICE_LITERAL("1")},
                    5);
    run_load(3000);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(shard_lab_client(0), 0), "+OK\r\n");
    close_load();
}

/* A leader writes at most LIMIT_TURN_ENTRY_BYTES in one flush. */
UNIT_TEST(backpressure, slow_flushes_are_filled)
{
    open_load(1, LOAD_SET, 1);
    for (uint32_t i = 0; i < 3; i++) {
        load_node(i)->disk.bytes_per_ms = 0;
        load_node(i)->disk.delay_ms_min = 250;
    }
    expect_steady_load(360);
    close_load();
}

UNIT_TEST(backpressure, slow_flushes_of_another_shard_are_filled)
{
    open_load(3, LOAD_SET, 1);
    load_node(2)->disk.bytes_per_ms = 0;
    load_node(2)->disk.delay_ms_min = 250;
    expect_steady_load(360);
    close_load();
}

/* Without a window, 1,200 of these writes commit in ten round trips. */
UNIT_TEST(backpressure, distant_shards_get_a_wide_window)
{
    open_load(3, LOAD_MSET, 1);
    for (uint32_t i = 0; i < 3; i++) {
        load_node(i)->disk.bytes_per_ms = 0;
        shard_lab.labs[i]->inbound.delay_ms_min = shard_lab.labs[i]->inbound.delay_ms_max = 150;
    }
    shard_lab_run(12000);
    run_load(3000);
    load.acknowledged = 0;
    run_load(3000);
    CU_ASSERT(load.acknowledged >= 1100);
    close_load();
}

UNIT_TEST(backpressure, a_transfer_of_leadership_fails_no_write)
{
    open_load(1, LOAD_SET, 3);
    for (uint32_t i = 0; i < 3; i++) {
        load_node(i)->disk.bytes_per_ms = 4 * RATE;
    }
    for (uint32_t i = 0; i < 4; i++) {
        run_load(3000);
        struct lab_node *leader = shard_lab_leader(0);
        leader->disk.stalls_until_ms = leader->lab->now_ms + 1200 * (i % 2);
        run_load(1000);
        lab_begin_turn(leader);
        replica_transfer_leadership(leader->replica);
        run_load(2000);
        CU_ASSERT(shard_lab_leader(0) != leader);
    }
    expect_steady_load(360);
    close_load();
}

UNIT_TEST(backpressure, a_follower_with_an_equal_disk_catches_up_during_a_bulk_load)
{
    open_load(1, LOAD_SET, 3);
    run_load(3000);
    struct lab_node *follower = lab_follower(shard_lab.labs[0]);
    follower->disk.stalls_until_ms = follower->lab->now_ms + 3000;
    run_load(20000);
    const uint64_t index = lab_disk_last_index(&shard_lab_leader(0)->disk);
    run_load(1500);
    CU_ASSERT(lab_disk_last_index(&follower->disk) >= index);
    expect_steady_load(85);
    close_load();
}

/* ---- Writes of which each takes long ---- */

static bool is_leader_reached(const struct lab_node *node)
{
    struct health_facts facts;
    replica_get_health_facts(node->replica, &facts);
    return facts.reaches_leader;
}

/* Runs until the load has all its replies. */
static void expect_acknowledged(uint32_t count)
{
    bool is_reached = true;
    for (uint32_t i = 0; i < 3000 && load.acknowledged + load.failed < count; i++) {
        shard_lab_run(20);
        is_reached = is_reached && is_leader_reached(load_node(i));
    }
    CU_ASSERT_EQUAL(load.acknowledged, count);
    CU_ASSERT_TRUE(is_reached);
}

static void send_script(struct lab_client *client, const char *script)
{
    lab_client_send(client,
                    (struct slice[]){SLICE_LITERAL("EVAL"), slice_of_string(script),
                                     SLICE_LITERAL("1"), SLICE_LITERAL("a")},
                    4);
}

/* Each script uses up a share, and together they take several times request-timeout. */
static void open_costly_load(uint32_t shards)
{
    open_load(shards, LOAD_SET, 3);
    for (uint32_t i = 0; i < 3; i++) {
        load_node(i)->replica->options.script_part_steps = 1000 * 1000;
        load_node(i)->replica->work->looks_max = 4;
    }
    for (uint32_t i = 0; i < LOADERS; i++) {
        send_script(&load.clients[i], "for i = 1, 520000 do end return {ok = 'OK'}");
    }
    shard_lab_run(1000);
}

UNIT_TEST(backpressure, costly_writes_do_not_fail_and_cheap_ones_pass_them)
{
    for (uint32_t shards = 1; shards <= 3; shards += 2) {
        open_costly_load(shards);
        for (uint32_t i = 0; i < 3; i++) {
            struct lab_client other;
            lab_client_open(&other, load_node(i), NULL);
            i == 0 ? send_script(&other, "return {ok = 'OK'}") : lab_client_say(&other, "SET a 1");
            CU_ASSERT_STRING_EQUAL(lab_client_hear(&other, 2000), "+OK\r\n");
            lab_client_deinit(&other);
        }
        CU_ASSERT(load.acknowledged < LOADERS * 3 / 4);
        CU_ASSERT_EQUAL(bottleneck_of(shards - 1), BOTTLENECK_EXECUTION);
        CU_ASSERT(shards == 1 || bottleneck_of(0) == BOTTLENECK_SHARD);
        expect_acknowledged(LOADERS);
        close_load();
    }
}

/* The node of their clients runs these scripts. */
UNIT_TEST(backpressure, costly_scripts_across_shards_do_not_make_their_node_busy)
{
    open_load(3, LOAD_SET, 1);
    load_node(0)->replica->options.script_part_steps = 1000 * 1000;
    load_node(0)->replica->work->looks_max = 4;
    for (uint32_t i = 0; i < LOADERS; i++) {
        char line[96];
        (void)snprintf(line, sizeof(line),
                       "EVAL for\ti=1,520000\tdo\tend\treturn{ok='OK'} 2 {a}%u {c}%u", i, i);
        lab_client_say(&load.clients[i], line);
    }
    shard_lab_run(6000); /* Planning them takes four of these seconds, and running them 13. */
    CU_ASSERT(load.acknowledged > 0);
    CU_ASSERT_STRING_EQUAL(lab_client_ask(shard_lab_client(0), "SET b 1", 1500), "+OK\r\n");
    CU_ASSERT(load.acknowledged < LOADERS / 2);
    expect_acknowledged(LOADERS);
    close_load();
}

static void send_large_values(uint32_t count, uint32_t bytes)
{
    static char value[CALL_WINDOW_BYTES];
    for (uint32_t i = 0; i < count; i++) {
        load_node(i)->disk.bytes_per_ms = bytes / 2000;
        lab_client_send(
            &load.clients[i],
            (struct slice[]){SLICE_LITERAL("SET"), SLICE_LITERAL("a"), slice_of(value, bytes)}, 3);
    }
}

UNIT_TEST(backpressure, values_that_take_seconds_each_fail_no_write)
{
    for (uint32_t shards = 1; shards <= 3; shards += 2) {
        open_load(shards, LOAD_SET, 3);
        send_large_values(9, shards == 1 ? LIMIT_TURN_ENTRY_BYTES : CALL_WINDOW_BYTES);
        for (uint32_t i = 9; i < 15; i++) {
            shard_lab_run(1000);
            lab_client_say(&load.clients[i], "SET a 1");
            CU_ASSERT(i < 12 || bottleneck_of(shards - 1) != BOTTLENECK_NONE);
            CU_ASSERT(i < 12 || bottleneck_of(0) != BOTTLENECK_NONE);
        }
        CU_ASSERT_STRING_EQUAL(lab_client_ask(shard_lab_client(0), "EXISTS {a}none", 200),
                               ":0\r\n");
        expect_acknowledged(15);
        close_load();
    }
}

UNIT_TEST(backpressure, the_load_of_others_does_not_keep_a_lost_write_waiting)
{
    open_load(1, LOAD_SET, 3);
    struct lab_node *follower = lab_follower(shard_lab.labs[0]);
    struct lab_client other;
    lab_client_open(&other, follower, NULL);
    lab_network_cut(&follower->lab->network, follower->number, shard_lab_leader(0)->number, true);
    send_large_values(15, LIMIT_TURN_ENTRY_BYTES);
    CU_ASSERT(unit_begins(lab_client_ask(&other, "SET a 1", 8000), "-UNKNOWN"));
    CU_ASSERT_FALSE(is_leader_reached(follower));
    lab_client_deinit(&other);
    close_load();
}
