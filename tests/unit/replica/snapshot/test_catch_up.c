/* test_catch_up.c -- a bulk load yields to a member that can catch up, and to no other. */
#include "base/min_max.h"
#include "lib/unit.h"
#include "replica/members/lag.h"
#include "replica/replica_internal.h"
#include "replica/snapshot/snapshot.h"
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
