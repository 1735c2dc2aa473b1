/* test_catch_up.c -- a bulk load yields to a member that can catch up, and to no other. */
#include <stdio.h>

#include "base/min_max.h"
#include "lib/unit.h"
#include "replica/members/lag.h"
#include "replica/replica_internal.h"
#include "replica/snapshot/snapshot.h"
#include "replica/write/throttle.h"
#include "sim/lab_bounds.h"
#include "unit/replica/snapshot_lab.h"

/* RATE is the bytes that a disk stores in a millisecond. */
enum { VALUE_BYTES = 20000, DEPTH = 200, RATE = 1000, STEP_MS = 20, MB = 1000 * 1000 };

static struct lab lab;
static struct lab_client client;
static struct lab_node *leader;
static struct lab_node *member;
static uint64_t disk_bytes; /* for the leader's log */
static uint32_t pending_count;

static void count_reply(struct lab_client *from, struct slice reply)
{
    (void)from;
    CU_ASSERT_EQUAL(reply.bytes[0], '+');
    pending_count--;
}

/* Returns the percentage of RATE that the load has reached. */
static uint64_t run_load(uint64_t ms)
{
    static const char value[VALUE_BYTES];
    const struct slice words[] = {SLICE_LITERAL("SET"), SLICE_LITERAL("k"),
                                  slice_of(value, sizeof(value))};
    const struct snapshot_save *save = leader->replica->save;
    const uint64_t before_bytes = save->log_bytes;
    for (uint64_t at_ms = 0; at_ms < ms; at_ms += STEP_MS) {
        for (; pending_count < DEPTH; pending_count++) {
            lab_client_send(&client, words, 3);
        }
        const uint64_t log_bytes = save->log_bytes - save->retention.base.bytes;
        CU_ASSERT_FATAL(log_bytes < disk_bytes);
        snapshot_save_set_resources(
            leader->replica, (struct schedule_resources){UINT32_MAX, disk_bytes - log_bytes});
        lab_run_for(&lab, STEP_MS);
        lab_check_memory(leader);
    }
    return (save->log_bytes - before_bytes) * 100 / max_u64(ms * RATE, 1);
}

/* The member is a voter, or the last node if there is a command that adds it. */
static void open_load(uint32_t voters_count, const char *command)
{
    struct lab_options options = {.nodes_count = voters_count + (command != NULL),
                                  .members_count = voters_count,
                                  .seed = 1,
                                  .request_timeout_ms = 5000};
    options.snapshot = (struct replica_snapshot_options){
        .log_entries = 1000, .log_bytes = 4 * MB, .trailing_bytes = MB, .memory_bytes = 4 * MB};
    lab_open(&lab, &options);
    leader = lab_run_to_leader(&lab, 3000);
    member = command == NULL ? lab_follower(&lab) : &lab.nodes[voters_count];
    client = (struct lab_client){0};
    if (command != NULL) {
        lab_client_open(&client, leader, NULL);
        CU_ASSERT(unit_begins(lab_client_ask(&client, command, 500), ":"));
        lab_client_deinit(&client);
        client = (struct lab_client){0};
    }
    lab_client_open(&client, leader, &(struct lab_client_hooks){.on_reply = count_reply});
    for (uint32_t i = 0; i < lab.nodes_count; i++) {
        lab.nodes[i].disk.bytes_per_ms = RATE;
    }
    disk_bytes = UINT32_MAX;
    pending_count = 0;
}

static void expect_catch_up(uint64_t ms)
{
    const uint64_t end_ms = lab.now_ms + ms;
    do {
        (void)run_load(1000);
    } while (lag_report(member->replica).is_behind && lab.now_ms < end_ms);
    CU_ASSERT_FALSE(lag_report(member->replica).is_behind);
}

UNIT_TEST(replica_catch_up, a_slower_voter_does_not_slow_the_load_for_long)
{
    for (uint64_t percent = 65; percent <= 85; percent += 20) {
        open_load(3, NULL);
        member->disk.bytes_per_ms = RATE * percent / 100;
        (void)run_load(20000);
        CU_ASSERT(run_load(15000) >= 95);
        member->disk.bytes_per_ms = RATE;
        expect_catch_up(90000);
        snapshot_lab_close_with(&lab, &client);
    }
}

UNIT_TEST(replica_catch_up, a_learner_never_slows_the_load)
{
    open_load(1, "QUORUM ADD node-2 10.0.0.2:9000 LEARNER");
    snapshot_lab_start(member);
    member->disk.bytes_per_ms = RATE * 7 / 10;
    CU_ASSERT(run_load(20000) >= 95);
    member->disk.bytes_per_ms = RATE;
    CU_ASSERT(run_load(20000) >= 95);
    member->disk.bytes_per_ms = 2 * RATE;
    expect_catch_up(60000);
    snapshot_lab_close_with(&lab, &client);
}

UNIT_TEST(replica_catch_up, a_new_node_with_an_equal_disk_becomes_a_voter)
{
    open_load(1, "QUORUM ADD node-2 10.0.0.2:9000");
    (void)run_load(7000);
    leader->state.padding_bytes = MB;
    member->state.bytes_per_ms = RATE / 2;
    snapshot_lab_start(member);
    expect_catch_up(40000);
    for (int i = 0; i < 20 && !member->replica->status.is_voter; i++) {
        (void)run_load(1000);
    }
    CU_ASSERT_TRUE(member->replica->status.is_voter);
    snapshot_lab_close_with(&lab, &client);
}

/* The transfer takes 40 s, and the load would fill the budget in 5 s. */
static void expect_long_transfer(void)
{
    disk_bytes = 30 * MB;
    for (uint32_t i = 0; i < lab.nodes_count; i++) {
        lab.nodes[i].disk.bytes_per_ms = 4 * RATE;
    }
    leader->state.padding_bytes = MB;
    member->state.bytes_per_ms = 50;
    (void)run_load(3000);
    snapshot_lab_start(member);
    expect_catch_up(200000);
    CU_ASSERT(member->state.installs <= 2);
    snapshot_lab_close_with(&lab, &client);
}

UNIT_TEST(replica_catch_up, a_deep_pipeline_leaves_the_space_for_a_long_transfer)
{
    open_load(1, "QUORUM ADD node-2 10.0.0.2:9000");
    expect_long_transfer();
}

UNIT_TEST(replica_catch_up, a_pipeline_through_a_follower_leaves_the_space_for_a_long_transfer)
{
    open_load(3, NULL);
    lab_crash(member);
    lab_client_deinit(&client);
    client = (struct lab_client){0};
    lab_client_open(&client, &lab.nodes[3 - leader->number - member->number],
                    &(struct lab_client_hooks){.on_reply = count_reply});
    expect_long_transfer();
}

/* ---- Loads that are light for the log ---- */

enum resource { STATE_FILES, COLD_READS, RESOURCES };
enum { COLD_KEYS = 200, COLD_DEPTH = 4, WORK_MS = 15 };

static void set_speed(struct lab_node *node, enum resource resource, uint64_t percent)
{
    node->state.bytes_per_ms = resource == STATE_FILES ? percent : 0;
    node->rows.delay_ms = resource == COLD_READS ? WORK_MS * 100 / percent : 0;
}

static void count_length(struct lab_client *from, struct slice reply)
{
    (void)from;
    CU_ASSERT_EQUAL(reply.bytes[0], ':');
    pending_count--;
}

/* Changes one byte of each value in turn, and returns the number of writes. The keys are
 * undeclared, so that a member cannot gain by reading ahead. */
static uint64_t run_changes(uint64_t ms)
{
    static uint64_t count;
    const uint64_t before = count;
    for (const uint64_t end_ms = lab.now_ms + ms; lab.now_ms < end_ms; lab_run_for(&lab, 1)) {
        for (; pending_count < COLD_DEPTH; pending_count++) {
            char words[80];
            (void)snprintf(words, sizeof(words),
                           "EVAL return(redis.call(ARGV[1],ARGV[2],1999,0)) 0 SETRANGE k%d",
                           (int)(count++ % COLD_KEYS));
            lab_client_say(&client, words);
        }
    }
    return count - before;
}

/* Stops the member for 10 s, and returns the number of writes in that time. */
static uint64_t miss_changes(enum resource resource, uint64_t member_percent)
{
    open_load(3, NULL);
    lab_client_deinit(&client);
    client = (struct lab_client){0};
    lab_client_open(&client, leader, &(struct lab_client_hooks){.on_reply = count_length});
    for (uint32_t i = 0; i < lab.nodes_count; i++) {
        lab.nodes[i].replica->options.memory.value_bytes_max = 100000;
        set_speed(&lab.nodes[i], resource, 100);
    }
    (void)run_changes(5000);
    lab_crash(member);
    const uint64_t count = run_changes(10000);
    member->rows.value_bytes_max = leader->replica->options.memory.value_bytes_max;
    snapshot_lab_start(member);
    set_speed(member, resource, member_percent);
    return count;
}

static void expect_changes_applied(uint64_t ms)
{
    const uint64_t end_ms = lab.now_ms + ms;
    while (lag_report(member->replica).is_behind && lab.now_ms < end_ms) {
        (void)run_changes(100);
    }
    CU_ASSERT_FALSE(lag_report(member->replica).is_behind);
    snapshot_lab_close_with(&lab, &client);
}

UNIT_TEST(replica_catch_up, an_equal_voter_gains_whichever_resource_limits_the_load)
{
    for (enum resource resource = 0; resource < RESOURCES; resource++) {
        const uint64_t full_count = miss_changes(resource, 100);
        const uint64_t count = run_changes(10000);
        CU_ASSERT(count >= full_count * (resource == STATE_FILES ? 5 : 7) / 10);
        expect_changes_applied(40000);
    }
}

UNIT_TEST(replica_catch_up, a_voter_that_applies_too_slowly_does_not_set_the_pace)
{
    for (enum resource resource = 0; resource < RESOURCES; resource++) {
        const uint64_t full_count = miss_changes(resource, 60);
        (void)run_changes(resource == STATE_FILES ? 90000
                                                  : 40000); /* Longer rests hide it longer. */
        const uint64_t count = run_changes(10000);
        CU_ASSERT(count >= full_count * 9 / 10);
        for (int i = 0; i < 20; i++) {
            (void)run_changes(100);
            CU_ASSERT(!leader->replica->throttle->is_on ||
                      leader->replica->self_info.is_save_behind);
        }
        /* Once is enough to show that the rests resume for a member that has become as fast. */
        set_speed(member, resource, resource == STATE_FILES ? 100 : 1000);
        expect_changes_applied(200000);
    }
}
