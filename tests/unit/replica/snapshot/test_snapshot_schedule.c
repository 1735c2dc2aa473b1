/* test_snapshot_schedule.c -- the interval between snapshots grows, and members stagger them. */
#include <stdio.h>

#include "lib/unit.h"
#include "replica/replica_internal.h"
#include "replica/snapshot/snapshot.h"
#include "replica/write/throttle.h"
#include "unit/replica/snapshot_lab.h"

#define MB ((uint64_t)1024 * 1024)

static const struct replica_snapshot_options defaults = {
    .log_bytes = 64 * MB, .log_entries = 100000, .log_percentage = 800};

UNIT_TEST(replica_snapshot_schedule, the_interval_follows_the_state_within_its_limits)
{
    static const struct {
        uint64_t state, percentage, memory, disk, interval;
    } cases[] = {
        {0, 800, 2000, 90000, 64},     {50, 800, 2000, 90000, 400}, {50, 0, 2000, 90000, 64},
        {500, 800, 2000, 90000, 1024}, {50, 800, 100, 90000, 100},  {50, 800, 0, 90000, 64},
        {50, 800, 2000, 1050, 200},    {50, 800, 2000, 400, 64},    {50, 800, 2000, 0, 64},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct replica_snapshot_options options = defaults;
        options.log_percentage = (uint32_t)cases[i].percentage;
        struct snapshot_schedule schedule = {
            .resources = {cases[i].memory * MB, cases[i].disk * MB}};
        schedule_resize(&schedule, &options, cases[i].state * MB);
        CU_ASSERT_EQUAL(schedule.interval_bytes, cases[i].interval * MB);
    }
}

UNIT_TEST(replica_snapshot_schedule, the_trailing_log_follows_the_data_and_the_free_disk)
{
    struct replica_snapshot_options options = defaults;
    struct snapshot_schedule schedule = {.resources = {2000 * MB, 4000 * MB}};
    CU_ASSERT_EQUAL(schedule_trailing_bytes(&schedule, &options, 100 * MB), 32 * MB);
    CU_ASSERT_EQUAL(schedule_trailing_bytes(&schedule, &options, 5000 * MB), 500 * MB);
    CU_ASSERT_EQUAL(schedule_trailing_bytes(&schedule, &options, 50000 * MB), 1000 * MB);
    options.trailing_bytes = MB;
    CU_ASSERT_EQUAL(schedule_trailing_bytes(&schedule, &options, 5000 * MB), MB);
}

static struct snapshot_schedule grown_to_400_mb(void)
{
    struct snapshot_schedule schedule = {.resources = {2000 * MB, 90000 * MB}};
    schedule_resize(&schedule, &defaults, 50 * MB);
    return schedule;
}

static bool is_due_after(uint64_t entries, uint64_t bytes, uint64_t ms)
{
    struct snapshot_schedule schedule = grown_to_400_mb();
    struct schedule_view view = {.options = &defaults,
                                 .saved = {7, 7, 7},
                                 .now = {7 + entries, 7 + bytes, 7 + ms},
                                 .members_count = 3};
    return schedule_take_due(&schedule, &view);
}

UNIT_TEST(replica_snapshot_schedule, growth_ends_with_size_time_or_entries)
{
    CU_ASSERT_FALSE(is_due_after(99999, 400 * MB - 1, SCHEDULE_GROWTH_MS - 1));
    CU_ASSERT_TRUE(is_due_after(1, 400 * MB, 0));
    CU_ASSERT_TRUE(is_due_after(100000, 1, 0));
    CU_ASSERT_TRUE(is_due_after(1, 64 * MB, SCHEDULE_GROWTH_MS));
    CU_ASSERT_FALSE(is_due_after(1, 64 * MB - 1, 100 * SCHEDULE_GROWTH_MS));
}

UNIT_TEST(replica_snapshot_schedule, a_state_that_shrinks_does_not_throttle_writes)
{
    struct snapshot_schedule schedule = grown_to_400_mb();
    schedule_resize(&schedule, &defaults, 0);
    schedule_note_begun(&schedule);
    CU_ASSERT_EQUAL(schedule_running_bytes(&schedule, &defaults), 400 * MB);
    schedule_resize(&schedule, &defaults, 0);
    schedule_note_begun(&schedule);
    CU_ASSERT_EQUAL(schedule_running_bytes(&schedule, &defaults), 64 * MB);
}

/* ---- In a cluster ---- */

enum { INTERVAL_ENTRIES = 60 };

static struct lab lab;
static struct lab_client client;

/* Writes for some intervals; checks their length, and the distance between members' snapshots. */
static void expect_staggered(void)
{
    snapshot_lab_write(&client, 1, 2 * INTERVAL_ENTRIES);
    for (uint32_t key = 0; key < 8 * INTERVAL_ENTRIES; key += 5) {
        snapshot_lab_write(&client, key, key + 4);
        for (uint32_t i = 0; i < 3; i++) {
            const struct replica *replica = lab.nodes[i].replica;
            uint64_t own = replica->save->meta.index;
            uint64_t other = lab.nodes[(i + 1) % 3].replica->save->meta.index;
            CU_ASSERT_FATAL(replica->applied_index - own <= INTERVAL_ENTRIES);
            CU_ASSERT_FATAL((own > other ? own - other : other - own) >= INTERVAL_ENTRIES / 8);
        }
    }
}

UNIT_TEST(replica_snapshot_schedule, members_stay_apart_also_after_all_were_asked_to_save)
{
    client = (struct lab_client){0};
    lab_client_open(&client, snapshot_lab_open(&lab, 3, 1, INTERVAL_ENTRIES), NULL);
    for (uint32_t i = 0; i < 3; i++) {
        lab.nodes[i].state.delay_ms_max = 0;
    }
    expect_staggered();
    lab_run_for(&lab, 100);
    for (uint32_t i = 0; i < 3; i++) {
        CU_ASSERT_STRING_EQUAL(snapshot_lab_ask(&lab.nodes[i], "SAVE", 500), "+OK\r\n");
    }
    expect_staggered();
    snapshot_lab_close_with(&lab, &client);
}

/* Returns the number of snapshots for 1 MB of writes to 100 KB of data. */
static uint64_t snapshots_with(uint32_t percentage)
{
    static char words[10100];
    struct lab_node *node = snapshot_lab_open_with(&lab, &client, 1, 2);
    struct replica_snapshot_options options = {
        .log_bytes = 50000, .log_percentage = percentage, .throttle_bytes = 1};
    SET_OPTION(node->replica, snapshot, options);
    snapshot_save_set_resources(node->replica, (struct schedule_resources){100 * MB, 100 * MB});
    for (int i = 0; i < 100; i++) {
        (void)snprintf(words, sizeof(words), "SET key:%d %010000d", i % 10, i);
        lab_client_say(&client, words);
        lab_run_for(&lab, 20);
    }
    uint64_t commits = node->state.commits;
    CU_ASSERT(percentage == 0 || node->replica->throttle->delayed_us == 0);
    uint64_t digest = snapshot_lab_digest(node);
    snapshot_lab_restart(node);
    CU_ASSERT_PTR_NOT_NULL(lab_run_to_leader(&lab, 1000));
    CU_ASSERT_EQUAL(snapshot_lab_digest(node), digest);
    snapshot_lab_close_with(&lab, &client);
    return commits;
}

UNIT_TEST(replica_snapshot_schedule, a_larger_state_is_saved_less_often)
{
    CU_ASSERT(snapshots_with(0) >= 15);
    uint64_t count = snapshots_with(400);
    CU_ASSERT(count >= 2 && count <= 3);
}
