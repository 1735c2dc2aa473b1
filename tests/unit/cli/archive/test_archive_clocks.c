/* test_archive_clocks.c -- what the archiver, times and restore make of the clocks of two shards.
 */
#include <limits.h>
#include <stdio.h>

#include "archive/archive_choice.h"
#include "archive/archive_leg.h"
#include "archive/archive_log.h"
#include "archive/archive_merge.h"
#include "archive/archive_moment.h"
#include "archive/archiver_track.h"
#include "cli/archive/archive.h"
#include "lib/unit.h"
#include "unit/cli/archive/clock_archive.h"
#include "unit/cli/command_line.h"
#include "unit/cli/data/stopped_node.h"
#include "unit/storage/fixture.h"

/* ---- The archiver ---- */

static uint32_t count_gaps(void)
{
    uint32_t gaps = 0;
    for (uint32_t i = 0; i < count; i++) {
        gaps += points[i].gap_ms != 0;
    }
    return gaps;
}

UNIT_TEST(archive_clocks, skews_and_steps_are_no_gaps)
{
    begin();
    run(0, -60, 5);
    CU_ASSERT_EQUAL(tracks.newest.skew_ms, 60000);
    run(0, 0, 5);
    CU_ASSERT_EQUAL(tracks.newest.skew_ms, 0);
    run(0, 60, 5);
    run(3600, 3600, 5);
    CU_ASSERT_EQUAL(count_gaps(), 0);
    end();
}

UNIT_TEST(archive_clocks, each_outage_is_one_gap_despite_a_skew)
{
    begin();
    run(-60, 0, 5);
    for (uint32_t outages = 1; outages <= 2; outages++) {
        const int64_t changed_ms = now_ms + 1000;
        run_shards(1, 10 * (int)outages);
        run_shards(SHARDS, 1);
        CU_ASSERT(count_gaps() == outages && points[count - 1].gap_ms == changed_ms);
    }
    run_shards(SHARDS, 5);
    CU_ASSERT_EQUAL(count_gaps(), 2);
    end();
}

UNIT_TEST(archive_clocks, a_step_back_does_not_postpone_merging)
{
    begin();
    run(0, 0, 302);
    CU_ASSERT_EQUAL(archive_merge_last_key(&tracks.newest), points[1].time_ms);
    run(-3600, -3600, 302);
    CU_ASSERT_EQUAL(archive_merge_last_key(&tracks.newest), points[303].time_ms);
    end();
}

/* ---- times and restore ---- */

static bool is_refused(int64_t time_ms)
{
    struct archive_moment moment = {
        .archive = &archive, .newest = &points[count - 1], .until_ms = time_ms};
    CU_ASSERT(archive_moment_find(&moment));
    buf_deinit(&moment.choices);
    return !moment.is_covered;
}

static bool is_listed(const char *listing, const char *kind, int64_t time_ms)
{
    const struct archive_text time = archive_time_text(time_ms);
    char from[32];
    char to[32];
    for (const char *at = listing; (at = strstr(at, kind)) != NULL; at++) {
        if (sscanf(at, "%*s %30s to %24s", from, to) == 2 && strcmp(from, time.text) <= 0 &&
            strcmp(time.text, to) <= 0) {
            return true;
        }
    }
    return false;
}

static const char *list_times(void)
{
    char words[PATH_MAX + 8];
    put_points();
    (void)snprintf(words, sizeof(words), "times %s", fixture.directory);
    return command_line_check(
               &(struct command_line){words, CTL_OK, "...", "...quorumctl verify..."})
        .out;
}

/* Tries the times around each mark, and ends the test. */
static void check_listing(void)
{
    put_logs();
    const char *listing = list_times();
    uint32_t refusals = 0;
    for (uint32_t i = 0; i < count * SHARDS * 2; i++) {
        const int64_t time_ms =
            points[i / 2 / SHARDS].parts[i / 2 % SHARDS].mark.time_ms - (int64_t)(i % 2);
        const bool is_ambiguous = is_listed(listing, "  ambiguous", time_ms);
        if (is_listed(listing, "  restorable", time_ms)) {
            CU_ASSERT_EQUAL(is_refused(time_ms), is_ambiguous);
            refusals += is_ambiguous;
        }
    }
    CU_ASSERT(refusals > 0);
    end();
}

UNIT_TEST(archive_clocks, times_lists_what_steps_make_ambiguous)
{
    begin();
    run(0, 0, 6);
    run(-4, -4, 6);
    run(3600, 3600, 3);
    run(0, 0, 3);
    check_listing();
}

UNIT_TEST(archive_clocks, times_lists_what_a_skew_makes_ambiguous)
{
    begin();
    has_writes = true;
    run(0, 0, 10);
    run(0, -7, 3);
    run(0, 0, 4);
    check_listing();
}

static struct archive_choice choice_made;

static bool restores(int64_t time_ms)
{
    choice_made = (struct archive_choice){.archive = archive};
    return archive_choice_make(&choice_made,
                               &(struct archive_request){.has_time = true, .unix_ms = time_ms});
}

UNIT_TEST(archive_clocks, times_lists_what_a_shard_has_yet_to_repeat)
{
    begin();
    has_writes = true;
    run(0, 0, 5);
    run(0, -60, 3);
    has_writes = false;
    run(0, -60, 1);
    put_logs();
    CU_ASSERT(is_listed(list_times(), "  ambiguous", points[1].clock_ms));
    CU_ASSERT_FALSE(restores(points[1].clock_ms));
    end();
}

/* The shards write with clocks that are 60 s behind, and then fall idle, so their archived logs
 * end. The clocks are corrected after 1 s, or only after they have shown the time of point 1 again.
 */
UNIT_TEST(archive_clocks, a_step_while_the_shards_are_idle_ends_the_repeated_times)
{
    for (int idle_seconds = 1; idle_seconds <= 61; idle_seconds += 60) {
        begin();
        has_writes = true;
        run(0, 0, 5);
        run(-60, -60, 3);
        has_writes = false;
        put_logs();
        run(-60, -60, idle_seconds);
        run(0, 0, 70);
        const int64_t time_ms = points[1].clock_ms;
        CU_ASSERT_EQUAL(is_listed(list_times(), "  ambiguous", time_ms), idle_seconds > 1);
        CU_ASSERT_EQUAL(is_refused(time_ms), idle_seconds > 1);
        end();
    }
}

UNIT_TEST(archive_clocks, times_lists_a_lag_up_to_the_step_that_ends_it)
{
    begin();
    has_writes = true;
    run(0, -2, 2);
    run(0, 0, 3);
    put_logs();
    CU_ASSERT(is_listed(list_times(), "  ambiguous", points[1].clock_ms));
    CU_ASSERT_FALSE(restores(points[1].clock_ms));
    end();
}

UNIT_TEST(archive_clocks, a_range_ends_where_a_shard_whose_clock_is_ahead_leaves)
{
    begin();
    run(0, 60, 1);
    run(0, 0, 2);
    points[1].count = points[2].count = 1;
    put_logs();
    const char *listing = list_times();
    for (uint32_t i = 0; i < count; i++) {
        CU_ASSERT(is_listed(listing, "  restorable", points[i].clock_ms));
    }
    CU_ASSERT(restores(points[2].clock_ms));
    end();
}

UNIT_TEST(archive_clocks, a_step_after_the_newest_point_refuses_no_listed_time)
{
    begin();
    run(0, 3, 2);
    run(60, 3, 1);
    count = 2;
    points[0].count = 1;
    put_logs();
    CU_ASSERT_FALSE(is_listed(list_times(), "  ambiguous", points[1].clock_ms - 1));
    CU_ASSERT(restores(points[1].clock_ms - 1));
    end();
}

static int64_t find_time_beyond_end(int64_t time_ms)
{
    struct archive_moment moment = {
        .archive = &archive, .newest = &points[count - 1], .until_ms = time_ms};
    CU_ASSERT(archive_moment_find(&moment) && moment.is_covered);
    buf_deinit(&moment.choices);
    return moment.beyond_ms;
}

UNIT_TEST(archive_clocks, a_time_shortly_after_the_end_is_recognized)
{
    for (uint32_t shards_count = 1; shards_count <= SHARDS; shards_count++) {
        begin();
        run(0, 0, 2);
        points[0].count = points[1].count = shards_count;
        put_logs();
        put_points();
        CU_ASSERT_EQUAL(find_time_beyond_end(now_ms - 1), 0);
        CU_ASSERT_EQUAL(find_time_beyond_end(now_ms), 0);
        CU_ASSERT_EQUAL(find_time_beyond_end(now_ms + 3000), 3000);
        end();
    }
}

static void expect_ambiguous(int64_t time_ms)
{
    put_logs();
    CU_ASSERT(is_listed(list_times(), "  ambiguous", time_ms));
    CU_ASSERT_FALSE(restores(time_ms));
    EXPECT_TEXT(choice_made.archive.error, "...is ambiguous...--until 0:...");
    end();
}

/* Leaves three points of one shard. None has the marks between the steps. */
static int64_t run_cancelling_steps(void)
{
    begin();
    run(0, 0, 2);
    for (int64_t error_ms = -60000; error_ms <= 60000; error_ms += 120000) {
        shards[0].clock_error_ms = error_ms;
        run_shards(1, 1);
    }
    shards[1].mark = number;
    run(0, 0, 1);
    CU_ASSERT_EQUAL(count, 3);
    points[0].count = points[1].count = points[2].count = 1;
    return points[1].clock_ms + 1500;
}

UNIT_TEST(archive_clocks, times_lists_steps_that_cancel_out_between_two_points)
{
    expect_ambiguous(run_cancelling_steps());
}

/* A manifest of a second archiver hides the point just before the last one. */
UNIT_TEST(archive_clocks, times_lists_steps_that_a_hidden_point_has_recorded)
{
    const int64_t time_ms = run_cancelling_steps();
    points[2].stepped_ms--;
    expect_ambiguous(time_ms);
}

/* The point that has recorded the step is from a second archiver, and omits the shard. */
UNIT_TEST(archive_clocks, times_lists_a_step_of_a_shard_that_returns_to_the_points)
{
    begin();
    has_writes = true;
    run(0, 0, 3);
    run(0, -2, 5);
    points[3].count = 1;
    expect_ambiguous(points[2].clock_ms + 10);
}

/* The archiver of version 0.5.0 did not record such steps. */
UNIT_TEST(archive_clocks, a_time_is_refused_if_only_the_log_shows_its_ambiguity)
{
    const int64_t time_ms = run_cancelling_steps();
    points[2].stepped_ms = points[1].stepped_ms;
    put_logs();
    CU_ASSERT_FALSE(is_listed(list_times(), "  ambiguous", time_ms) || restores(time_ms));
    EXPECT_TEXT(choice_made.archive.error, "...is ambiguous...--until 0:...");
    end();
}

UNIT_TEST(archive_clocks, times_lists_a_lag_whose_punctual_mark_precedes_the_last_write)
{
    static const int64_t errors_ms[] = {-600, -300, -600};
    begin();
    has_writes = true;
    for (int i = 0; i < 3; i++) {
        shards[1].stamp_error_ms = shards[1].clock_error_ms = errors_ms[i];
        run_shards(SHARDS, 1);
    }
    expect_ambiguous(points[0].clock_ms + 800);
}

/* Shard 1 gets two marks within 10 ms, and the second point omits it. */
UNIT_TEST(archive_clocks, a_write_of_an_omitted_shard_does_not_prolong_the_lag_of_another)
{
    begin();
    has_writes = true;
    shards[0].stamp_error_ms = shards[0].clock_error_ms = -600;
    for (int i = 0; i < LAG_POINTS + 6; i++) {
        shards[1].stamp_error_ms = shards[1].clock_error_ms = i == 2 ? -990 : 0;
        run_shards(SHARDS, 1);
    }
    points[2].count = 1;
    put_logs();
    const int64_t time_ms = points[1].clock_ms + 20;
    CU_ASSERT_FALSE(is_listed(list_times(), "  ambiguous", time_ms));
    CU_ASSERT_FALSE(is_refused(time_ms));
    end();
}

/* Shard 1 is punctual in its last point. Its later write does not count as complete until the
 * clock of shard 0 has been set. */
UNIT_TEST(archive_clocks, a_step_does_not_make_a_removed_shard_late)
{
    begin();
    has_writes = true;
    for (int i = 0; i < 6; i++) {
        shards[0].clock_error_ms = i < 4 ? 0 : 600;
        shards[1].stamp_error_ms = shards[1].clock_error_ms = i == 2 ? -990 : i == 3 ? -1980 : 0;
        run_shards(SHARDS, 1);
    }
    for (uint32_t i = 2; i < count; i++) {
        points[i].count = 1;
    }
    put_logs();
    const int64_t time_ms = points[1].clock_ms + 30;
    CU_ASSERT_FALSE(is_listed(list_times(), "  ambiguous", time_ms));
    CU_ASSERT_FALSE(is_refused(time_ms));
    end();
}

/* The second point is 300 ms earlier than the first, and a merge has put both into one manifest. */
UNIT_TEST(archive_clocks, a_point_that_is_slightly_earlier_than_the_oldest_one_is_found)
{
    begin();
    for (int i = 0; i < 5; i++) {
        for (struct shard *shard = shards; shard < shards + SHARDS; shard++) {
            shard->stamp_error_ms = shard->clock_error_ms = i == 0 ? 1300 : 0;
        }
        run_shards(SHARDS, 1);
    }
    put_logs();
    CU_ASSERT(archive_points_put(&archive, points, count));
    CU_ASSERT_FALSE(is_refused(points[0].clock_ms - 100));
    CU_ASSERT(is_refused(points[0].clock_ms - 400));
    end();
}

/* The clock steps back 300 ms just after a gap, so those times occur both in it and after it. */
UNIT_TEST(archive_clocks, a_time_that_is_both_in_a_gap_and_after_it_is_ambiguous)
{
    begin();
    run(0, 0, 5);
    run_shards(1, 10);
    const uint32_t first = count;
    for (int i = 0; i < 5; i++) {
        for (struct shard *shard = shards; shard < shards + SHARDS; shard++) {
            shard->stamp_error_ms = shard->clock_error_ms = i == 0 ? 1300 : 0;
        }
        run_shards(SHARDS, 1);
    }
    put_logs();
    const char *listing = list_times();
    CU_ASSERT(points[first].gap_ms != 0);
    CU_ASSERT_EQUAL(points[first].clock_ms - points[first + 1].clock_ms, 300);
    for (int64_t before_ms = 0; before_ms <= 300; before_ms += 100) {
        const int64_t time_ms = points[first].clock_ms - before_ms;
        CU_ASSERT_EQUAL(is_refused(time_ms), before_ms > 0);
        CU_ASSERT_EQUAL(is_listed(listing, "  ambiguous", time_ms), before_ms > 0);
    }
    end();
}

UNIT_TEST(archive_clocks, times_finds_the_last_write_before_a_step_back_despite_a_gap)
{
    begin();
    run(0, 0, 2);
    lose_logs();
    run(0, 0, 4);
    has_writes = true;
    run(0, 0, 1);
    has_writes = false;
    const int64_t written_ms = now_ms;
    run(0, 0, 3);
    run(-2, 0, 1);
    expect_ambiguous(written_ms - 1500);
}

/* restore refuses such a time only if the lagging shard has a write then. */
UNIT_TEST(archive_clocks, times_lists_a_small_lag_only_if_it_lasts)
{
    for (int seconds = LAG_POINTS + 1; seconds <= LAG_POINTS + 2; seconds++) {
        begin();
        run(0, 0, 3);
        shards[0].stamp_error_ms = 600;
        shards[0].clock_error_ms = 600;
        run_shards(SHARDS, seconds);
        shards[0].stamp_error_ms = 0;
        run(0, 0, 3);
        CU_ASSERT_EQUAL(is_listed(list_times(), "  ambiguous", STOPPED_BEGIN_MS + 5000),
                        seconds > LAG_POINTS + 1);
        end();
    }
}

/* The log's clock jumps too, so only the later step back shows the error. */
static void run_with_wrong_start(int seconds)
{
    run(0, 0, 3);
    for (uint32_t i = 0; i < SHARDS; i++) {
        shards[i].term++;
        shards[i].stamp_error_ms = 3600 * 1000;
    }
    run(3600, 3600, seconds);
    run(0, 0, 4);
}

UNIT_TEST(archive_clocks, times_lists_what_a_start_with_a_wrong_clock_makes_ambiguous)
{
    begin();
    has_writes = true;
    run_with_wrong_start(3);
    check_listing();
}

UNIT_TEST(archive_clocks, times_lists_a_gap_within_the_range_of_a_wrong_clock)
{
    begin();
    run_with_wrong_start(1);
    for (uint32_t i = 0; i < count; i++) {
        points[i].count = 1;
    }
    points[count - 1].is_lost = true;
    points[count - 1].gap_ms = points[count - 2].time_ms;
    put_logs();
    const char *listing = list_times();
    CU_ASSERT(is_listed(listing, "  restorable", now_ms - 500) && is_refused(now_ms - 500));
    CU_ASSERT(is_listed(listing, "  ambiguous", now_ms - 500));
    CU_ASSERT_FALSE(is_listed(listing, "  ambiguous", now_ms - 1000) || is_refused(now_ms - 1000));
    end();
}

UNIT_TEST(archive_clocks, the_manifests_alone_show_that_one_shard_repeated_a_time)
{
    begin();
    run(0, 0, 70);
    run(0, -60, 3);
    run(0, 0, 3);
    put_points();
    CU_ASSERT(is_refused(STOPPED_BEGIN_MS + 12500));
    CU_ASSERT_FALSE(is_refused(STOPPED_BEGIN_MS + 20500));
    end();
}

UNIT_TEST(archive_clocks, lost_manifests_hide_a_step_only_with_a_warning)
{
    begin();
    run(0, 0, 70);
    run(0, -60, 3);
    run(0, 0, 3);
    CU_ASSERT(archive_points_put(&archive, points, 69) &&
              archive_points_put(&archive, points + 74, 2));
    unit_capture_begin();
    CU_ASSERT_FALSE(is_refused(STOPPED_BEGIN_MS + 12500));
    EXPECT_TEXT(unit_capture_end().errors, "...a clock was set in a later, damaged part...");
    end();
}

UNIT_TEST(archive_clocks, a_point_keeps_its_time_if_a_step_follows_in_the_same_millisecond)
{
    begin();
    run(0, 0, 3);
    now_ms -= 1000;
    run(60, 60, 2);
    put_points();
    CU_ASSERT_FALSE(is_refused(points[2].clock_ms));
    CU_ASSERT(is_refused(points[2].clock_ms + 1));
    end();
}

UNIT_TEST(archive_clocks, times_lists_what_one_log_repeats_between_two_points)
{
    begin();
    run(0, 0, 3);
    now_ms += 5000;
    run(-2, -2, 2);
    for (uint32_t i = 0; i < count; i++) {
        points[i].count = 1;
    }
    CU_ASSERT(is_listed(list_times(), "  ambiguous", points[2].clock_ms));
    end();
}

UNIT_TEST(archive_clocks, the_gap_of_one_archiver_hides_no_point_of_another)
{
    begin();
    run(0, 0, 4);
    points[3].gap_ms = points[0].time_ms;
    CU_ASSERT(is_listed(list_times(), "  restorable", points[2].clock_ms));
    end();
}

/* The next point shows that the clock did not reach that time again in the lost log. */
UNIT_TEST(archive_clocks, a_log_that_is_lost_after_a_step_back_leaves_the_last_point_restorable)
{
    begin();
    has_writes = true;
    run(0, 0, 3);
    run(-60, -60, 1);
    put_logs();
    run(-60, -60, 2);
    run(0, 0, 1);
    points[3] = points[5];
    points[4] = points[6];
    points[3].previous = points[2].number;
    points[3].is_lost = true;
    points[3].gap_ms = points[2].time_ms;
    count = 5;
    for (uint32_t i = 0; i < count; i++) {
        points[i].count = 1;
    }
    CU_ASSERT(is_listed(list_times(), "  restorable", points[2].clock_ms));
    CU_ASSERT_FALSE(is_refused(points[2].clock_ms));
    end();
}

UNIT_TEST(archive_clocks, small_corrections_do_not_add_up_to_a_step_back)
{
    begin();
    has_writes = true;
    for (int64_t i = 0; i < 3; i++) {
        shards[1].clock_error_ms = -400 * i;
        run_shards(SHARDS, 1);
    }
    put_logs();
    const int64_t time_ms = points[0].clock_ms + 900;
    CU_ASSERT_FALSE(is_listed(list_times(), "  ambiguous", time_ms));
    CU_ASSERT_FALSE(is_refused(time_ms));
    end();
}

/* The step makes times before the first point select it. They are listed after shard 1 leaves. */
UNIT_TEST(archive_clocks, times_lists_a_lag_before_the_point_that_precedes_a_step_forward)
{
    static const int64_t stamp_errors_ms[] = {-2700, -2100, -3100, -3100};
    begin();
    has_writes = true;
    for (int i = 0; i < 4; i++) {
        shards[0].stamp_error_ms = stamp_errors_ms[i];
        shards[0].clock_error_ms = stamp_errors_ms[i] + (i > 0 ? 800 : 0);
        run_shards(SHARDS, 1);
    }
    points[2].count = points[3].count = 1;
    expect_ambiguous(points[0].clock_ms - 300);
}

/* A second archiver has made the last point with an old part of shard 0, and has dated it anew. */
UNIT_TEST(archive_clocks, a_reused_part_does_not_end_a_lag)
{
    for (int reused = 0; reused < 2; reused++) { /* Only the second has the late write. */
        begin();
        has_writes = true;
        shards[0].stamp_error_ms = shards[0].clock_error_ms = -600;
        run_shards(SHARDS, 3);
        struct archive_part *part = &points[2].parts[0];
        points[reused].parts[0].mark.basis = 1;
        *part = points[reused].parts[0];
        part->mark.time_ms = part->mark.time.stamp_ms = points[2].clock_ms;
        expect_ambiguous(points[0].clock_ms);
    }
}
