/* test_forward_dead_home.c -- transactions whose home shard has failed, or has lost its slots. */
#include <stdio.h>
#include <string.h>

#include "client/executor_internal.h"
#include "client/forward/forward.h"
#include "lib/unit.h"
#include "unit/client/forward/forward_lab.h"

static struct lab_client busy;

/* Leaves so many nodes of shard 0 running, with or without the leader. */
static void crash_home(uint32_t survivors, bool spares_leader)
{
    struct lab *home = shard_lab.labs[0];
    const struct lab_node *leader = shard_lab_leader(0);
    for (uint32_t i = 0; i < home->options.nodes_count; i++) {
        if (survivors > 0 && (&home->nodes[i] == leader) == spares_leader) {
            survivors--;
        } else {
            lab_crash(&home->nodes[i]);
        }
    }
}

/* The origin has just heard from shard 0, as it always has under load. */
static void open_with_origin(uint32_t nodes_count, uint32_t site)
{
    forward_lab_open(nodes_count);
    forward_lab_expect(shard_lab_client(site), "MSET a 0 c 0", "+OK");
    forward_lab_expect_idle();
    forward_lab_expect(shard_lab_client(site), "GET b", "$-1");
}

static void expect_free_keys(void)
{
    forward_lab_expect(shard_lab_client(1), "MSET a 2 c 2;MGET a c", "+OK *2 $1 2 $1 2");
    shard_lab_close();
}

UNIT_TEST(forward_dead_home, a_write_to_healthy_shards_commits_soon_after_all_its_nodes_died)
{
    static const uint64_t delays_ms[] = {0, 50, 150, 400, 900};
    for (size_t i = 0; i < sizeof(delays_ms) / sizeof(delays_ms[0]); i++) {
        open_with_origin(1, 2);
        crash_home(0, false);
        shard_lab_run(delays_ms[i]);
        forward_lab_expect(shard_lab_client(2), "MSET a 1 c 1", "+OK");
        expect_free_keys();
    }
}

/* The survivor answers heartbeats until it notices that it is alone. */
UNIT_TEST(forward_dead_home, the_same_holds_after_it_has_lost_its_majority)
{
    for (uint32_t i = 0; i < 4; i++) {
        open_with_origin(3, 2);
        crash_home(1, i % 2 == 0);
        shard_lab_run(i < 2 ? 0 : 150);
        forward_lab_expect(shard_lab_client(2), "MSET a 1 c 1", "+OK");
        expect_free_keys();
    }
}

UNIT_TEST(forward_dead_home, its_last_node_sends_no_decision_to_itself)
{
    open_with_origin(3, 0);
    crash_home(1, true);
    lab_client_say(shard_lab_client(0), "MSET a 1 c 1");
    shard_lab_run(3000);
    expect_free_keys();
}

/* The home is the shard of the first key, and gets no LOCK. */
UNIT_TEST(forward_dead_home, an_exclusive_transaction_that_needs_it_fails_and_unlocks)
{
    open_with_origin(1, 2);
    struct lab_client *client = forward_lab_exclusive_client(2);
    crash_home(0, false);
    CU_ASSERT_PTR_NOT_NULL(strstr(forward_lab_ask(client, "MSET b 1 c 1"), "-CLUSTERDOWN shard 0"));
    expect_free_keys();
}

UNIT_TEST(forward_dead_home, a_write_that_meets_an_older_lock_adds_none_that_stays)
{
    open_with_origin(1, 1);
    forward_lab_lose_calls(2, 1 << CALL_RUN);
    lab_client_open(&busy, shard_lab_leader(2), NULL);
    lab_client_say(&busy, "MSET {a}old 1 {c}old 1");
    shard_lab_run(20);
    crash_home(0, false);
    lab_client_say(shard_lab_client(1), "MSET {c}old 1 a 1 c 1");
    shard_lab_run(12000);
    CU_ASSERT_PTR_NOT_NULL(strstr(lab_client_hear(shard_lab_client(1), 0), "-TRYAGAIN"));
    expect_free_keys();
    lab_client_deinit(&busy);
}

/* INCR meets a lock whose home is shard 1, which then refuses all decisions. */
UNIT_TEST(forward_dead_home, a_command_leaves_an_adopted_home_that_has_lost_its_slots)
{
    forward_lab_open(1);
    executor_of(shard_lab_leader(2)->replica)->forwarder->shunned_ms[0] = UINT64_MAX;
    forward_lab_lose_calls(2, 1 << CALL_RUN);
    (void)forward_lab_say(shard_lab_client(2), "MSET a 1 b 1");
    forward_lab_run_to_lock(0);
    struct lab_client other = {0};
    lab_client_open(&other, shard_lab_leader(0), NULL);
    (void)shard_lab_begin_move("5461-10922", 2);
    shard_lab_run_to_phase(1, MOVE_RELEASED);
    (void)forward_lab_say(&other, "INCR b");
    shard_lab_run(20);
    forward_lab_heal();
    CU_ASSERT_EQUAL(lab_client_hear(&other, 10000)[0], ':');
    lab_client_deinit(&other);
    forward_lab_close();
}
