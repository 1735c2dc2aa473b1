/* test_forward_flow.c -- narrow and long links between shards cause waiting, not resends. */
#include <stdio.h>

#include "base/mem.h"
#include "client/forward/forward_internal.h"
#include "lib/unit.h"
#include "replica/replica_internal.h"
#include "replica/resources/memory_guard.h"
#include "unit/client/forward/forward_lab.h"

enum { CLIENTS = 24, VALUE_BYTES = 300000, LARGE_BYTES = 5000000, BYTES_PER_MS = 500 };

static struct lab_client clients[CLIENTS];

/* The key a has a value of VALUE_BYTES, and the window holds 14 of those. */
static void open_narrow(uint32_t nodes_count, uint64_t distance_ms)
{
    forward_lab_open(nodes_count);
    shard_lab_expect(2, "SETRANGE a 299999 x", ":300000");
    for (uint32_t site = 0; site < shard_lab.count; site++) {
        struct lab_network *inbound = &shard_lab.labs[site]->inbound;
        inbound->bytes_per_ms = BYTES_PER_MS;
        for (uint32_t i = 0; i < shard_lab.count * nodes_count; i++) {
            inbound->distance_ms[i / nodes_count][i % nodes_count] = distance_ms;
        }
    }
}

static void set(struct lab_client *client, const char *key, size_t size)
{
    void *value = mem_alloc_zeroed(1, size);
    lab_client_send(
        client, (struct slice[]){SLICE_LITERAL("SET"), slice_of_string(key), slice_of(value, size)},
        3);
    mem_free(value);
}

static void start_clients(bool is_read)
{
    for (uint32_t i = 0; i < CLIENTS; i++) {
        lab_client_open(&clients[i], shard_lab_leader(0), NULL);
        is_read ? lab_client_say(&clients[i], "GET a") : set(&clients[i], "a", VALUE_BYTES);
    }
}

static void expect_reply(struct lab_client *client, const char *begin)
{
    for (uint32_t i = 0; i < 300 && buf_size(&client->replies) == 0; i++) {
        shard_lab_run(100);
    }
    const char *reply = lab_client_hear(client, 0);
    if (!unit_begins(reply, begin)) {
        printf("got %.200s, expected %s\n", reply, begin);
        CU_FAIL("the reply is wrong");
    }
}

static void end_clients(const char *begin)
{
    for (uint32_t i = 0; i < CLIENTS; i++) {
        expect_reply(&clients[i], begin);
        lab_client_deinit(&clients[i]);
    }
}

static uint64_t count_reads_run(void)
{
    struct keyspace_stats stats;
    keyspace_get_stats(shard_lab_leader(2)->replica->keyspace, &stats);
    return stats.hits;
}

UNIT_TEST(forward_flow, reads_wait_for_acknowledgements_and_run_once)
{
    for (uint64_t distance_ms = 0; distance_ms <= 400; distance_ms += 400) {
        open_narrow(1, distance_ms);
        start_clients(true);
        shard_lab_run(1000);
        CU_ASSERT_EQUAL(count_reads_run(), 14);
        end_clients("$300000");
        CU_ASSERT_EQUAL(count_reads_run(), CLIENTS);
        CU_ASSERT_EQUAL(forward_lab_count(CALL_READ), CLIENTS);
        forward_lab_close();
    }
}

UNIT_TEST(forward_flow, writes_wait_for_answers_and_are_sent_once)
{
    for (uint64_t distance_ms = 0; distance_ms <= 150; distance_ms += 150) {
        open_narrow(3, distance_ms);
        /* The link was fast until now, so that only its own window limits the calls. */
        executor_of(shard_lab_leader(0)->replica)->forwarder->windows[2].window.bytes_max =
            LIMIT_UNANSWERED_BYTES;
        start_clients(false);
        shard_lab_run(1000);
        CU_ASSERT_EQUAL(forward_lab_count(CALL_RUN), 14);
        end_clients("+OK");
        CU_ASSERT_EQUAL(forward_lab_count(CALL_RUN), CLIENTS);
        forward_lab_close();
    }
}

UNIT_TEST(forward_flow, one_long_message_delays_calls_in_both_directions_but_fails_none)
{
    open_narrow(1, 0);
    set(shard_lab_client(0), "a", LARGE_BYTES);
    shard_lab_run(100);
    shard_lab_expect(2, "INCR b", ":1");
    expect_reply(shard_lab_client(0), "+OK");
    lab_client_say(shard_lab_client(0), "GET a");
    shard_lab_run(100);
    shard_lab_expect(2, "INCR b", ":2");
    expect_reply(shard_lab_client(0), "$5000000");
    CU_ASSERT_EQUAL(forward_lab_count(CALL_RUN), 3);
    CU_ASSERT_EQUAL(forward_lab_count(CALL_READ), LARGE_BYTES / CALL_PIECE_BYTES + 1);
    forward_lab_close();
}

UNIT_TEST(forward_flow, a_transaction_finishes_although_the_window_is_full)
{
    open_narrow(1, 20);
    lab_client_say(shard_lab_client(0), "MSET {a}x 1 c 1");
    forward_lab_run_to_lock(1);
    lab_client_open(&clients[0], shard_lab_leader(0), NULL);
    set(&clients[0], "{c}x", LARGE_BYTES);
    shard_lab_run(200);
    CU_ASSERT_EQUAL(forward_lab_count(CALL_FINISH), 2 * 2); /* the home's and the origin's */
    expect_reply(shard_lab_client(0), "+OK");
    lab_client_deinit(&clients[0]);
    CU_ASSERT_EQUAL(forward_lab_count(CALL_FINISH), 2 * 2);
    forward_lab_close();
}

UNIT_TEST(forward_flow, large_replies_are_kept_while_a_piece_takes_longer_than_the_timeout)
{
    open_narrow(1, 0);
    shard_lab_expect(2, "SETRANGE a 2199999 x", ":2200000");
    shard_lab_expect(0, "SETRANGE b 2199999 x", ":2200000");
    shard_lab.labs[0]->inbound.bytes_per_ms = 300;
    struct lab_client *client = shard_lab_client(0);
    lab_client_say(client, "GET a");
    expect_reply(client, "$2200000");
    CU_ASSERT_EQUAL(forward_lab_count(CALL_READ), 2);
    lab_client_say(client, "MGET a b"); /* the fast shard must not wait for the slow one */
    expect_reply(client, "*2\r\n$2200000");
    CU_ASSERT_EQUAL(forward_lab_count(CALL_READ), 2 + 2);
    forward_lab_expect(client, "MULTI;APPEND b x;GET b;GETDEL a", "+OK +QUEUED +QUEUED +QUEUED");
    lab_client_say(client, "EXEC");
    expect_reply(client, "*3\r\n:2200001\r\n$2200001");
    forward_lab_close();
}

UNIT_TEST(forward_flow, commands_wait_for_a_transaction_that_a_busy_link_delays)
{
    open_narrow(1, 0);
    for (uint32_t i = 0; i < 5; i++) {
        lab_client_open(&clients[i], shard_lab_leader(i < 3 ? 0 : i - 2), NULL);
    }
    set(&clients[0], "{a}x", LARGE_BYTES);
    shard_lab_run(100);
    lab_client_say(&clients[1], "RENAME c {a}y"); /* it locks c, and then waits for the link */
    forward_lab_run_to_lock(1);
    lab_client_say(&clients[2], "MSET c 1 a 1");
    lab_client_say(&clients[3], "SET c 2");
    lab_client_say(&clients[4], "MSET c 3 b 3");
    shard_lab_run(2000);
    lab_shards_cut(shard_lab.labs[2], shard_lab.labs[0],
                   true); /* a short silence changes nothing */
    shard_lab_run(700);
    lab_shards_cut(shard_lab.labs[2], shard_lab.labs[0], false);
    for (uint32_t i = 0; i < 5; i++) {
        expect_reply(&clients[i], i == 1 ? "-ERR no such key" : "+OK");
        lab_client_deinit(&clients[i]);
    }
    forward_lab_close();
}

UNIT_TEST(forward_flow, a_busy_link_does_not_prolong_the_wait_for_the_locks_of_a_dead_shard)
{
    open_narrow(1, 20);
    lab_client_say(forward_lab_exclusive_client(0), "MSET c 1 a 1");
    forward_lab_run_to_lock(2);
    lab_shards_cut(shard_lab.labs[1], shard_lab.labs[0], true);
    lab_shards_cut(shard_lab.labs[1], shard_lab.labs[2], true);
    lab_client_open(&clients[0], shard_lab_leader(0), NULL);
    set(&clients[0], "{a}x", 2 * LARGE_BYTES);
    lab_client_say(shard_lab_client(2), "SET a 2");
    shard_lab_run(6500);
    CU_ASSERT(unit_begins(lab_client_hear(shard_lab_client(2), 0), "-TRYAGAIN"));
    lab_client_deinit(&clients[0]);
    shard_lab_close();
}

UNIT_TEST(forward_flow, a_node_that_stops_in_the_middle_of_a_message_is_noticed)
{
    open_narrow(1, 0);
    start_clients(true);
    shard_lab_run(1000);
    CU_ASSERT(calls_can_reach(shard_lab_leader(0)->replica, 2));
    lab_shards_cut(shard_lab.labs[2], shard_lab.labs[0], true);
    shard_lab_run(500);
    CU_ASSERT_FALSE(calls_can_reach(shard_lab_leader(0)->replica, 2));
    end_clients("-CLUSTERDOWN");
    forward_lab_close();
}

UNIT_TEST(forward_flow, calls_to_an_old_node_wait_while_its_answers_arrive)
{
    open_narrow(1, 0);
    shard_lab.has_old_links = true;
    start_clients(true);
    end_clients("$300000");
    CU_ASSERT_EQUAL(count_reads_run(), CLIENTS);
    shard_lab.labs[2]->inbound.bytes_per_ms = 4 * BYTES_PER_MS;
    start_clients(false);
    end_clients("+OK");
    CU_ASSERT_EQUAL(forward_lab_count(CALL_RUN), CLIENTS);
    forward_lab_close();
}

UNIT_TEST(forward_flow, a_move_sends_its_chunks_once)
{
    open_narrow(1, 0);
    struct lab_network *inbound = &shard_lab.labs[1]->inbound;
    uint64_t before = inbound->bytes_sent;
    inbound->bytes_per_ms = 100;
    CU_ASSERT_EQUAL(shard_lab_move(SHARD_LAB_SLOT_A, 1), MOVE_DONE);
    CU_ASSERT(inbound->bytes_sent - before < VALUE_BYTES * 3 / 2);
    forward_lab_close();
}

enum { WRITERS = 3, TURN_BYTES = 2 << 20, ONE_TURN_MB = 32 };

static void open_with_free_memory(uint64_t megabytes)
{
    const struct memory_measurement memory = {PEER_MEMORY_CGROUP, 64 << 20, 64 << 20,
                                              megabytes << 20};
    forward_lab_open(1);
    struct lab_node *node = shard_lab_leader(0);
    lab_begin_turn(node);
    memory_guard_measured(node->replica, &memory);
    shard_lab_expect(0, "MSET a 1 c 1", "+OK");
}

static void start_writers(void)
{
    for (uint32_t i = 0; i < WRITERS; i++) {
        char key[8];
        (void)snprintf(key, sizeof(key), "{a}%u", i);
        lab_client_open(&clients[i], shard_lab_leader(0), NULL);
        set(&clients[i], key, TURN_BYTES);
        shard_lab_run(2);
    }
}

static void end_writers(void)
{
    forward_lab_heal();
    for (uint32_t i = 0; i < WRITERS; i++) {
        expect_reply(&clients[i], "+OK");
        lab_client_deinit(&clients[i]);
    }
    shard_lab_expect(2, "EXISTS {a}0 {a}1 {a}2", ":3");
    forward_lab_close();
}

/* Runs for a while, and returns the most writers that had a run at the same time. */
static uint32_t count_concurrent_writers(void)
{
    uint32_t most = 0;
    for (uint32_t ms = 0; ms < 2000; ms++) {
        uint32_t count = 0;
        for (uint32_t i = 0; i < WRITERS; i++) {
            count += clients[i].session->forwarding->run != NULL;
        }
        most = count > most ? count : most;
        shard_lab_run(1);
    }
    return most;
}

UNIT_TEST(forward_flow, large_writes_take_turns_only_if_memory_is_short)
{
    for (uint32_t is_short = 0; is_short < 2; is_short++) {
        open_with_free_memory(is_short ? ONE_TURN_MB : 2 * ONE_TURN_MB);
        forward_lab_lose_answers(0);
        start_writers();
        shard_lab_expect(0, "SET b small", "+OK");
        CU_ASSERT_EQUAL(count_concurrent_writers(), is_short ? 1 : WRITERS);
        end_writers();
    }
}

UNIT_TEST(forward_flow, large_writes_give_up_their_turn_while_their_shard_is_down)
{
    open_with_free_memory(ONE_TURN_MB);
    struct lab_node *down = shard_lab_leader(2);
    lab_crash(down);
    shard_lab_expect(0, "GET a", "-CLUSTERDOWN");
    start_writers();
    set(shard_lab_client(0), "c", TURN_BYTES);
    expect_reply(shard_lab_client(0), "+OK");
    lab_start(down);
    CU_ASSERT_EQUAL(count_concurrent_writers(), 1);
    end_writers();
}

UNIT_TEST(forward_flow, calls_to_a_shard_that_has_just_failed_leave_room_for_other_large_writes)
{
    open_with_free_memory(ONE_TURN_MB);
    struct lab_node *down = shard_lab_leader(2);
    lab_crash(down);
    start_writers();
    set(shard_lab_client(0), "c", TURN_BYTES);
    expect_reply(shard_lab_client(0), "+OK");
    lab_start(down);
    end_writers();
}

UNIT_TEST(forward_flow, large_writes_leave_the_last_turn_free)
{
    open_with_free_memory(ONE_TURN_MB + 8); /* two turns would fit */
    forward_lab_lose_answers(0);
    start_writers();
    CU_ASSERT_EQUAL(count_concurrent_writers(), 1);
    end_writers();
}

UNIT_TEST(forward_flow, an_unanswered_write_for_one_shard_keeps_no_copy_in_its_plan)
{
    open_with_free_memory(ONE_TURN_MB);
    forward_lab_lose_answers(0);
    start_writers();
    CU_ASSERT(clients[0].session->forwarding->run->shares[0]->commands.capacity < TURN_BYTES);
    end_writers();
}

/* Whether a write completes while a call to a failed shard and older writers take most memory. */
static bool passes_stuck_call(const char *key, size_t size)
{
    open_with_free_memory(ONE_TURN_MB);
    struct lab_node *down = shard_lab_leader(2);
    lab_crash(down);
    start_writers();
    set(shard_lab_client(0), key, size);
    struct lab_node *node = shard_lab_leader(0);
    lab_begin_turn(node);
    memory_guard_measured(node->replica, &(struct memory_measurement){PEER_MEMORY_CGROUP, 64 << 20,
                                                                      64 << 20, 20 << 20});
    shard_lab_run(2000);
    const bool has_passed = buf_size(&shard_lab_client(0)->replies) > 0;
    lab_start(down);
    expect_reply(shard_lab_client(0), "+OK");
    end_writers();
    return has_passed;
}

UNIT_TEST(forward_flow, a_large_write_passes_a_stuck_call_only_if_it_fits)
{
    CU_ASSERT(passes_stuck_call("b", TURN_BYTES / 2));
    CU_ASSERT(passes_stuck_call("c", TURN_BYTES)); /* another shard makes some of its copies */
    CU_ASSERT(!passes_stuck_call("b", TURN_BYTES));
}
