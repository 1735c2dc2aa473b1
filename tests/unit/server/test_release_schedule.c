/* test_release_schedule.c -- when a node works to return memory. */
#include "lib/unit.h"
#include "server/release_schedule.h"

enum { MB = 1024 * 1024 };

static struct release_schedule schedule;
static struct release_view view;

static void look_after(uint64_t ms)
{
    view.now_ms += ms;
    release_schedule_look(&schedule, &view);
}

static void begin(void)
{
    schedule = (struct release_schedule){0};
    view = (struct release_view){
        .data_bytes = 160 * MB, .used_bytes = 160 * MB, .slabs = {.allocated_bytes = 160 * MB}};
    look_after(1000);
}

UNIT_TEST(release_schedule, many_removed_keys_get_a_snapshot_when_the_deletions_end)
{
    begin();
    view.removed_bytes = 14 * MB;
    look_after(200);
    look_after(60000);
    CU_ASSERT_FALSE(release_schedule_wants_snapshot(&schedule));
    view.removed_bytes++;
    look_after(200);
    CU_ASSERT_FALSE(release_schedule_wants_snapshot(&schedule));
    look_after(2000);
    CU_ASSERT_TRUE(release_schedule_wants_snapshot(&schedule));
    view.removed_bytes = 0;
    look_after(200);
    for (int second = 0; second <= 20; second++) {
        CU_ASSERT_FALSE(release_schedule_wants_snapshot(&schedule));
        view.removed_bytes += 20 * MB;
        look_after(1000);
    }
    CU_ASSERT_TRUE(release_schedule_wants_snapshot(&schedule));
}

static void run_pass(uint64_t reclaimed_bytes)
{
    CU_ASSERT_TRUE(release_schedule_wants_pass(&schedule));
    release_schedule_begin_pass(&schedule);
    view.slabs.reclaimed_bytes += reclaimed_bytes;
    look_after(1000);
    release_schedule_end_pass(&schedule);
    look_after(200);
}

UNIT_TEST(release_schedule, a_pass_in_vain_is_not_repeated_until_more_can_be_reclaimed)
{
    begin();
    view.slabs.reclaimable_bytes = 20 * MB;
    look_after(200);
    CU_ASSERT_FALSE(release_schedule_wants_pass(&schedule));
    view.slabs.reclaimable_bytes = 40 * MB;
    look_after(200);
    run_pass(30 * MB); /* deletions have gone on meanwhile */
    run_pass(0);
    CU_ASSERT_FALSE(release_schedule_wants_pass(&schedule));
    view.slabs.reclaimable_bytes = 61 * MB;
    look_after(200);
    run_pass(0);
    look_after(60000);
    CU_ASSERT_FALSE(release_schedule_wants_pass(&schedule));
    look_after(10000);
    CU_ASSERT_TRUE(release_schedule_wants_pass(&schedule));
}

/* The share of a simulated second, in percent, that steps of 20 microseconds take. */
static uint64_t percent_of_time(void)
{
    uint64_t worked_us = 0;
    schedule.step_at_us = 0;
    for (uint64_t now_us = 1000000; now_us < 2000000; now_us += 20) {
        if (now_us >= schedule.step_at_us) {
            release_schedule_note_step(&schedule, now_us, now_us + 20);
            worked_us += 20;
        }
    }
    return worked_us / 10000;
}

UNIT_TEST(release_schedule, a_pass_keeps_up_with_new_slabs_when_the_gaps_take_the_free_memory)
{
    begin();
    view.slabs.pieces_count = 1000000 - 160 * 1024;
    view.slabs.reclaimable_bytes = 11 * MB;
    look_after(200);
    CU_ASSERT_EQUAL(release_schedule_urgent_cells(&schedule, MB), 0); /* no limit is known */
    view.node_bytes = (160 + 12 * 11) * MB;
    look_after(200);
    CU_ASSERT_EQUAL(release_schedule_urgent_cells(&schedule, MB), 0);
    view.node_bytes = (160 + 12 * 10) * MB;
    look_after(200);
    CU_ASSERT_EQUAL(release_schedule_urgent_cells(&schedule, MB), 100000);
    CU_ASSERT_EQUAL(release_schedule_urgent_cells(&schedule, 10 * MB), 1000000);
}

UNIT_TEST(release_schedule, a_busy_node_compacts_in_smaller_steps_and_for_less_time)
{
    begin();
    uint32_t idle_cells = release_schedule_step_cells(&schedule);
    CU_ASSERT_EQUAL(percent_of_time(), 31);
    view.reads++;
    look_after(200);
    CU_ASSERT(release_schedule_step_cells(&schedule) < idle_cells);
    CU_ASSERT_EQUAL(percent_of_time(), 4);
}

UNIT_TEST(release_schedule, a_busy_node_trims_only_after_its_data_has_shrunk)
{
    begin();
    CU_ASSERT_FALSE(release_schedule_wants_trim(&schedule, 194 * MB));
    CU_ASSERT_TRUE(release_schedule_wants_trim(&schedule, 195 * MB));
    view.writes++;
    look_after(200);
    CU_ASSERT_FALSE(release_schedule_may_trim(&schedule));
    view.writes++;
    view.data_bytes = 100 * MB;
    look_after(200);
    CU_ASSERT_TRUE(release_schedule_may_trim(&schedule));
    release_schedule_note_trim(&schedule, 50000);
    look_after(12000);
    CU_ASSERT_FALSE(release_schedule_may_trim(&schedule));
    view.writes++;
    look_after(1000);
    CU_ASSERT_TRUE(release_schedule_may_trim(&schedule));
    view.writes++;
    look_after(47000);
    CU_ASSERT_FALSE(release_schedule_may_trim(&schedule));
}

UNIT_TEST(release_schedule, a_node_trims_for_a_minute_after_its_last_write)
{
    begin();
    view.writes++;
    look_after(200);
    look_after(1999);
    CU_ASSERT_FALSE(release_schedule_may_trim(&schedule));
    view.reads++;
    look_after(1);
    CU_ASSERT_TRUE(release_schedule_may_trim(&schedule));
    look_after(58000);
    CU_ASSERT_FALSE(release_schedule_may_trim(&schedule));
}
