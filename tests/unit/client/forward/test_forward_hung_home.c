/* test_forward_hung_home.c -- hung disks in shard 0 lock only a few keys of the other shards. */
#include <stdio.h>

#include "client/executor_internal.h"
#include "client/forward/forward.h"
#include "client/scripting/remote_scripts.h"
#include "lib/unit.h"
#include "replica/call/calls_internal.h"
#include "replica/replica_internal.h"
#include "unit/client/forward/forward_lab.h"

enum { TIMEOUT_MS = 5000, HANG_MS = 24000, PACE_MS = 250, WRITERS = HANG_MS / PACE_MS };
enum { LEADER = 1, FOLLOWER = 2, FOLLOWERS = 6, ALL = 7 };

static void hang(uint32_t disks, uint64_t ms)
{
    const struct lab_node *leader = shard_lab_leader(0);
    for (uint32_t i = 0; i < leader->lab->nodes_count; i++) {
        if ((disks >> i & 1) != 0) {
            struct lab *lab = leader->lab;
            lab->nodes[(leader->number + i) % lab->nodes_count].disk.stalls_until_ms =
                lab->now_ms + ms;
        }
    }
}

/* Writes other keys of the shards 1 and 2 each time. Only the writes of the first second, and one
 * more, may wait for shard 0. */
static void expect_few_locks(uint64_t ms)
{
    static struct lab_client writers[WRITERS];
    const uint32_t count = (uint32_t)(ms / PACE_MS);
    uint32_t failed = 0;
    for (uint32_t i = 0; i < count; i++) {
        char command[64];
        (void)snprintf(command, sizeof(command), "MSET {a}%u 1 {c}%u 1", i, i);
        lab_client_open(&writers[i], shard_lab_leader(1), NULL);
        lab_client_say(&writers[i], command);
        shard_lab_run(PACE_MS);
    }
    for (uint32_t i = 0; i < count; i++) {
        failed += !unit_begins(lab_client_hear(&writers[i], 0), "+OK");
        lab_client_close(&writers[i]);
        lab_client_deinit(&writers[i]);
    }
    CU_ASSERT(failed <= 1000 / PACE_MS + 1);
    CU_ASSERT(forward_lab_figures().locks <= 2 * (1000 / PACE_MS + 1));
}

UNIT_TEST(forward_hung_home, any_hung_majority_is_avoided_for_as_long_as_it_hangs)
{
    static const uint32_t majorities[] = {FOLLOWERS, LEADER | FOLLOWER, ALL};
    for (size_t i = 0; i < sizeof(majorities) / sizeof(majorities[0]); i++) {
        forward_lab_open(3);
        hang(majorities[i], HANG_MS + PACE_MS);
        expect_few_locks(HANG_MS);
        shard_lab_run(1000);
        forward_lab_close();
    }
}

UNIT_TEST(forward_hung_home, a_hang_that_is_too_short_to_be_reported_is_avoided_too)
{
    forward_lab_open(1);
    hang(LEADER, TIMEOUT_MS - 1000 + PACE_MS);
    expect_few_locks(TIMEOUT_MS - 1000);
    forward_lab_close();
}

UNIT_TEST(forward_hung_home, a_participant_that_hangs_after_its_lock_keeps_only_its_own_keys)
{
    forward_lab_open(3);
    struct lab_client *client = shard_lab_client(1);
    lab_client_say(client, "MSET a 1 c 1");
    forward_lab_run_to_lock(2);
    for (uint32_t i = 0; i < 3; i++) {
        shard_lab.labs[2]->nodes[i].disk.stalls_until_ms = client->node->lab->now_ms + HANG_MS;
    }
    shard_lab_run(100);
    forward_lab_expect(shard_lab_client(0), "GET c;MSET b 2 c 2", "$1 1 +OK");
    shard_lab_run(HANG_MS);
    forward_lab_expect(shard_lab_client(0), "GET a", "$1 1");
    forward_lab_close();
}

/* The home has granted its lock, and the other one is delayed until the stall is known. */
UNIT_TEST(forward_hung_home, a_home_that_hangs_after_its_lock_gets_no_late_decision)
{
    forward_lab_open(1);
    struct lab_client *client = shard_lab_client(1);
    shard_lab_leader(0)->replica->options.request_timeout_ms = 500;
    lab_network_clog(&shard_lab.labs[2]->inbound, 1, 0, client->node->lab->now_ms + 900);
    shard_lab.loses_detours = true;
    lab_client_say(client, "MSET a 1 b 1");
    shard_lab_run(20);
    hang(LEADER, HANG_MS);
    lab_client_say(shard_lab_client(0), "INCR {b}other");
    CU_ASSERT(unit_begins(lab_client_hear(client, 2 * TIMEOUT_MS), "-CLUSTERDOWN shard 0"));
    forward_lab_expect(shard_lab_client(2), "GET a", "$-1");
    shard_lab_run(HANG_MS);
    forward_lab_close();
}

static bool is_no_status(struct lab_node *from, struct lab_node *to, struct slice bytes)
{
    struct shard_message message;
    return from->lab != shard_lab.labs[0] || to->lab != shard_lab.labs[1] ||
           !shard_message_decode(bytes, &message) || message.type != SHARD_MESSAGE_STATUS;
}

/* Shard 0 hangs under a write from shard 2, and its report of that does not reach shard 1. */
static void hang_unreported(const char *write)
{
    hang(LEADER, HANG_MS);
    lab_client_say(shard_lab_client(2), write);
    shard_lab_run(TIMEOUT_MS - 1000);
    shard_lab.filter = is_no_status;
    shard_lab_run(1500);
}

UNIT_TEST(forward_hung_home, a_node_that_misses_the_report_of_the_stall_leaves_no_lock)
{
    forward_lab_open(1);
    hang_unreported("INCR b");
    forward_lab_expect(shard_lab_client(1), "MSET a 1 c 1", "+OK");
    shard_lab_run(HANG_MS);
    forward_lab_close();
}

/* A write that chose shard 0 as its home would wait for it with its keys locked. */
UNIT_TEST(forward_hung_home, a_shard_whose_last_answer_reported_a_stall_is_not_chosen)
{
    forward_lab_open(1);
    hang_unreported("INCR b");
    (void)shard_lab_ask(1, "GET {b}other");
    lab_shards_cut(shard_lab.labs[0], shard_lab.labs[1], true);
    shard_lab_run(PACE_MS);
    CU_ASSERT_FALSE(calls_is_shard_down(shard_lab_leader(1)->replica, 0));
    lab_client_say(shard_lab_client(1), "MSET a 1 c 1");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(shard_lab_client(1), 100), "+OK\r\n");
    shard_lab_close();
}

/* A write normally adopts the home of a shared lock that it meets. */
UNIT_TEST(forward_hung_home, a_shard_whose_last_answer_reported_a_stall_is_not_adopted)
{
    forward_lab_open(1);
    const struct locks *locks = &shard_lab_leader(2)->replica->calls->locks;
    hang_unreported("MSET a 1 c 1");
    (void)shard_lab_ask(1, "GET {b}other");
    lab_client_say(shard_lab_client(1), "MSET a 2 c 2");
    for (uint32_t ms = 0; ms < 500 && locks->shared_counts[0] == 1; ms++) {
        shard_lab_run(1);
    }
    CU_ASSERT_EQUAL(locks->shared_counts[0], 1);
    const struct forward_tries *tries = &shard_lab_client(1)->session->forwarding->tries;
    CU_ASSERT(tries->must_queue && !tries->has_home); /* it has stopped trying to join the lock */
    shard_lab_close();
}

UNIT_TEST(forward_hung_home, a_former_leader_ignores_its_own_last_report_of_a_stall)
{
    forward_lab_open(3);
    struct lab_node *former = shard_lab_leader(0);
    struct lab_client *client = shard_lab_client(0);
    const uint64_t end_ms = former->lab->now_ms + 2 * TIMEOUT_MS;
    hang(FOLLOWERS, 2 * TIMEOUT_MS);
    shard_lab_expect(1, "INCR b", "-UNKNOWN");
    shard_lab_run(end_ms - 10 - former->lab->now_ms);
    CU_ASSERT(calls_is_shard_stalled(former->replica, 0));
    lab_isolate(former);
    shard_lab_run(2000);
    lab_network_heal(&former->lab->network);
    shard_lab_run(300);
    CU_ASSERT(shard_lab_leader(0) != former);
    forward_lab_expect(client, "MSET a 1 b 1", "+OK");
    forward_lab_close();
}

UNIT_TEST(forward_hung_home, a_command_does_not_wait_for_a_script_that_waits_for_a_hung_disk)
{
    forward_lab_open(1);
    shard_lab_leader(1)->replica->options.busy_reply_ms = 0;
    shard_lab_leader(0)->replica->options.script_part_steps = 5000;
    lab_client_say(shard_lab_client(0), "EVAL while(1)do(redis.call)('INCR','b')end 1 b");
    for (uint32_t ms = 0; !replica_is_paused(shard_lab_leader(0)->replica); ms++) {
        CU_ASSERT_FATAL(ms < 1000);
        shard_lab_run(1);
    }
    hang(LEADER, HANG_MS);
    shard_lab_run(1000);
    const struct executor *origin = executor_of(shard_lab_leader(1)->replica);
    CU_ASSERT_PTR_NOT_NULL(remote_scripts_of_shard(origin, 0));
    lab_client_say(shard_lab_client(1), "GET b");
    CU_ASSERT(unit_begins(lab_client_hear(shard_lab_client(1), 3 * TIMEOUT_MS), "-CLUSTERDOWN"));
    CU_ASSERT_PTR_NULL(remote_scripts_of_shard(origin, 0));
    shard_lab_close();
}

UNIT_TEST(forward_hung_home, hung_followers_keep_scripts_from_locking_the_other_shards)
{
    forward_lab_open(3);
    hang(FOLLOWERS, HANG_MS);
    shard_lab_expect(1, "INCR b", "-UNKNOWN");
    lab_client_say(shard_lab_client(1), "EVAL return(redis.call('KEYS','*')) 0");
    shard_lab_run(1000);
    CU_ASSERT_EQUAL(forward_lab_figures().locks, 0);
    CU_ASSERT(unit_begins(lab_client_hear(shard_lab_client(1), 0), "-CLUSTERDOWN shard 0"));
    shard_lab_run(HANG_MS);
    forward_lab_close();
}

UNIT_TEST(forward_hung_home, writes_resume_although_the_report_of_the_recovery_is_lost)
{
    forward_lab_open(1);
    struct lab *sick = shard_lab.labs[0];
    const uint64_t end_ms = sick->now_ms + 2 * TIMEOUT_MS;
    hang(LEADER, 2 * TIMEOUT_MS);
    shard_lab_expect(1, "INCR b", "-UNKNOWN");
    shard_lab_run(end_ms - 10 - sick->now_ms);
    CU_ASSERT(calls_is_shard_stalled(shard_lab_leader(1)->replica, 0));
    lab_shards_cut(sick, shard_lab.labs[1], true);
    shard_lab_run(100);
    lab_shards_cut(sick, shard_lab.labs[1], false);
    shard_lab_run(300);
    forward_lab_expect(shard_lab_client(1), "INCR b", ":2");
    forward_lab_close();
}
