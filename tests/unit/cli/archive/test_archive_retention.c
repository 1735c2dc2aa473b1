/* test_archive_retention.c -- which sets retention keeps, and how long repairs wait. */
#include "archive/archive_retention.h"

#include "cli/archive/archiver_internal.h"
#include "lib/unit.h"
#include "unit/cli/archive/log_archive.h"

enum { MINUTE = 60 * 1000, HOUR = 60 * MINUTE, DAY = 24 * HOUR, SETS_MAX = 400 };

static struct archive_object sets[SETS_MAX];
static uint32_t count;

/* Adds a set, applies retention, and returns how far back the archive then reaches. */
static uint64_t add_set(uint64_t due_ms, uint64_t late_ms, uint64_t keep)
{
    CU_ASSERT_FATAL(count < SETS_MAX);
    sets[count++] = (struct archive_object){.key = due_ms, .detail = due_ms + late_ms};
    const uint32_t from = archive_keep_from(sets, count, (struct archive_keep){keep, DAY});
    count -= from;
    memmove(sets, sets + from, count * sizeof(*sets));
    return due_ms + late_ms - sets[0].detail;
}

UNIT_TEST(archive_retention, extra_sets_do_not_shorten_the_history_and_expire_too)
{
    uint64_t now_ms = 0;
    count = 0;
    for (uint64_t day = 1; day <= 10; day++) {
        (void)add_set(now_ms += DAY, day % 3 * MINUTE, 7);
        CU_ASSERT_EQUAL(count, day < 7 ? day : 7);
    }
    for (int i = 0; i < 500; i++) {
        const uint64_t reach_ms = add_set(now_ms += i < 20 ? 4000 : HOUR, 0, 7);
        CU_ASSERT(reach_ms >= UINT64_C(6) * DAY - HOUR && reach_ms <= UINT64_C(8) * DAY);
    }
    for (int day = 0; day < 7; day++) {
        (void)add_set(now_ms += DAY, 0, 7);
    }
    CU_ASSERT_EQUAL(count, 7);
}

UNIT_TEST(archive_retention, a_late_set_does_not_shorten_the_history)
{
    count = 0;
    (void)add_set(DAY, 0, 2);
    (void)add_set(UINT64_C(2) * DAY, UINT64_C(23) * HOUR, 2);
    CU_ASSERT_EQUAL(add_set(UINT64_C(3) * DAY, 0, 2), UINT64_C(2) * DAY);
    CU_ASSERT_EQUAL(add_set(UINT64_C(4) * DAY, 0, 2), DAY);
}

UNIT_TEST(archive_retention, the_pause_between_repairs_grows_to_a_bound_and_ends)
{
    struct archiver_repairs repairs = {0, 0};
    double now_ms = 5;
    CU_ASSERT_EQUAL(archiver_plan_repair(&repairs, now_ms), 0);
    for (uint32_t i = 0; i < 20; i++) {
        now_ms = repairs.due_ms + MINUTE;
        const uint32_t seconds = archiver_plan_repair(&repairs, now_ms);
        CU_ASSERT_EQUAL(seconds, i < 12 ? 1U << i : 3600);
        CU_ASSERT(repairs.due_ms == now_ms + 1000.0 * seconds);
    }
    CU_ASSERT_EQUAL(archiver_plan_repair(&repairs, repairs.due_ms + HOUR), 0);
}

UNIT_TEST(archive_retention, waits_two_sets_for_an_exact_one_and_then_reports_that_it_is_not)
{
    struct archive_object oldest;
    struct archive_kept kept;
    begin();
    put_segment(0, 1, 30, 1);
    put_set(1, 2);
    put_set(2, 6);
    for (uint64_t set = 3; set <= 5; set++) {
        put_set_from(set, 4 * set - 1, 4 * set);
        CU_ASSERT(archive_keep_sets(&archive, (struct archive_keep){1, 1}, &kept));
        CU_ASSERT(archive_set_find_oldest(&archive, &oldest) && oldest.key == (set < 5 ? 2 : 5));
        CU_ASSERT_EQUAL(kept.from_ms != 0, set != 4);
        CU_ASSERT_EQUAL(kept.is_exact, set == 3);
    }
    end();
}

/* A full store has refused the notes, and the archiver has stopped after deleting the manifest. */
UNIT_TEST(archive_retention, a_late_upload_cannot_revive_a_set_that_was_deleted_without_a_note)
{
    struct archive_object oldest;
    struct archive_kept kept;
    begin();
    put_segment(0, 1, 20, 1);
    put_set(1, 2);
    put_set(2, 12);
    const struct archive_tree manifests = archive_tree_of(&archive, ARCHIVE_SETS, NULL);
    CU_ASSERT(archive_tree_delete(&manifests, 2, UINT64_MAX));
    CU_ASSERT(archive_keep_sets(&archive, (struct archive_keep){2, 1}, &kept) && kept.from_ms == 0);
    CU_ASSERT(archive_keep_sets(&archive, (struct archive_keep){1, 1}, &kept) && kept.from_ms != 0);
    put_set(1, 2);
    CU_ASSERT(archive_set_find_oldest(&archive, &oldest) && oldest.key == 2);
    end();
}

UNIT_TEST(archive_retention, a_late_upload_adds_no_set_whose_log_was_trimmed_from_a_new_archive)
{
    struct archive_object oldest;
    struct archive_kept kept;
    begin();
    put_segment(0, 1, 20, 1);
    put_set(2, 12);
    struct archive_point first;
    const struct archive_tree manifests = archive_tree_of(&archive, ARCHIVE_SETS, NULL);
    CU_ASSERT(archive_set_find_oldest(&archive, &oldest) &&
              archive_set_load(&archive, &oldest, &first));
    first.previous = 0;
    CU_ASSERT(archive_tree_delete(&manifests, 3, UINT64_MAX) && archive_set_put(&archive, &first));
    CU_ASSERT(archive_keep_sets(&archive, (struct archive_keep){1, 1}, &kept) && kept.from_ms == 0);
    expect_stop(2, 2, ARCHIVE_LOG_FAILED);
    put_set(1, 2);
    CU_ASSERT(archive_set_find_oldest(&archive, &oldest) && oldest.key == 2);
    end();
}

UNIT_TEST(archive_retention, an_older_set_stays_while_the_kept_one_lacks_its_log)
{
    const struct archive_keep one = {1, 1};
    struct archive_object oldest;
    struct archive_kept kept;
    begin();
    put_segment(0, 1, 10, 1);
    put_set(1, 2);
    put_set(2, 12);
    CU_ASSERT_FALSE(archive_keep_sets(&archive, one, &kept));
    CU_ASSERT_PTR_NOT_NULL(strstr(archive.error, "missing the segment with entry 13"));
    CU_ASSERT(archive_set_find_oldest(&archive, &oldest) && oldest.key == 1);
    put_segment(0, 11, 20, 1);
    CU_ASSERT(archive_keep_sets(&archive, one, &kept));
    CU_ASSERT(archive_set_find_oldest(&archive, &oldest) && oldest.key == 2);
    expect_stop(12, 20, ARCHIVE_LOG_END);
    end();
}

UNIT_TEST(archive_retention, a_damaged_log_expires_only_with_its_shard_and_does_not_end_retention)
{
    const struct archive_group groups[] = {{3, {{8}}}, {4, {{9}}}}; /* a removed and a new shard */
    struct archive_object object;
    struct archive_kept kept;
    begin();
    put_segment(0, 1, 20, 1);
    put_set(1, 2);
    put_set(2, 12);
    CU_ASSERT(archive_snapshot_put(&archive, &groups[0],
                                   &(struct archive_snapshot){.index = 4, .set = 1}));
    for (uint32_t i = 0; i < 2; i++) {
        tree = archive_tree_of(&archive, ARCHIVE_LOG, &groups[i]);
        CU_ASSERT(
            archive_tree_put(&tree, &(struct archive_object){5, 1, 0, 0}, SLICE_LITERAL("x")));
    }
    CU_ASSERT(archive_keep_sets(&archive, (struct archive_keep){1, 1}, &kept));
    CU_ASSERT(archive_set_find_oldest(&archive, &object) && object.key == 2);
    for (uint32_t i = 0; i < 2; i++) {
        tree = archive_tree_of(&archive, ARCHIVE_LOG, &groups[i]);
        CU_ASSERT_EQUAL(count_from(0), i);
    }
    end();
}

static void put_point(uint64_t number, uint64_t previous, int64_t time_ms, uint64_t set)
{
    const struct archive_point point = {.number = number,
                                        .previous = previous,
                                        .time_ms = time_ms,
                                        .set = set,
                                        .count = 1,
                                        .parts = {{.group = group, .cut = 1, .end = 2}}};
    CU_ASSERT(archive_points_put(&archive, &point, 1));
}

static uint64_t keep_one_set(void)
{
    struct archive_object oldest;
    struct archive_kept kept;
    CU_ASSERT(archive_keep_sets(&archive, (struct archive_keep){1, 1}, &kept));
    CU_ASSERT(archive_set_find_oldest(&archive, &oldest));
    return oldest.key;
}

/* Set 10 is a late upload. The standby continues from an earlier point of its own, whose number is
 * lower, equal or higher. A higher one hides the point of the set. */
UNIT_TEST(archive_retention, a_late_set_does_not_expire_the_point_that_the_next_one_follows)
{
    for (uint64_t number = 9; number <= 11; number++) {
        begin();
        put_segment(0, 1, 30, 1);
        put_set(1, 2);
        put_set(10, 6);
        if (number <= 10) { /* Only the set has arrived, and not its point. */
            const struct archive_tree points = archive_tree_of(&archive, ARCHIVE_POINTS, NULL);
            CU_ASSERT(archive_tree_delete(&points, UINT64_MAX, UINT64_MAX));
            put_set(1, 2);
        }
        put_point(number, 1, 5, 1);
        put_point(12, number, 15, 10);
        CU_ASSERT_EQUAL(keep_one_set(), 1);
        put_set(20, 12);
        CU_ASSERT_EQUAL(keep_one_set(), 20);
        end();
    }
}

/* A full store cannot take the next set, so a lower --keep has to free space without one. */
UNIT_TEST(archive_retention, a_late_set_does_not_keep_the_sets_before_its_predecessor)
{
    begin();
    const struct archive_tree points = archive_tree_of(&archive, ARCHIVE_POINTS, NULL);
    put_segment(0, 1, 30, 1);
    put_set(10, 9);
    CU_ASSERT(archive_tree_delete(&points, UINT64_MAX, UINT64_MAX));
    put_set(1, 2);
    put_set(2, 6);
    put_point(12, 2, 15, 10);
    CU_ASSERT_EQUAL(keep_one_set(), 2);
    end();
}

UNIT_TEST(archive_retention, a_point_of_an_earlier_set_keeps_that_set_and_no_older_one)
{
    for (uint64_t needed = 1; needed <= 2; needed++) {
        begin();
        put_segment(0, 1, 30, 1);
        put_set(1, 2);
        put_set(2, 6);
        put_set(3, 9);
        put_point(4, 3, 4, needed);
        CU_ASSERT_EQUAL(keep_one_set(), needed);
        end();
    }
}

/* The first point of set 10 is lost, and a second archiver has published its own with that key. */
UNIT_TEST(archive_retention, a_point_that_replaces_the_first_of_a_set_keeps_the_set_that_it_needs)
{
    begin();
    const struct archive_tree points = archive_tree_of(&archive, ARCHIVE_POINTS, NULL);
    put_segment(0, 1, 30, 1);
    put_set(10, 9);
    CU_ASSERT(archive_tree_delete(&points, UINT64_MAX, UINT64_MAX));
    put_set(1, 2);
    put_point(10, 1, 10, 1);
    CU_ASSERT_EQUAL(keep_one_set(), 1);
    end();
}

/* A second archiver has published point 12, whose set has expired. 11 and 13 are really missing. */
UNIT_TEST(archive_retention, late_points_of_an_expired_set_are_a_gap_and_no_damage)
{
    for (uint64_t previous = 11; previous <= 13; previous++) {
        struct archive_object oldest;
        struct archive_point before;
        struct archive_point after;
        begin();
        put_set(10, 6);
        put_point(12, 10, 11, 1);
        put_point(14, previous, 15, 10);
        CU_ASSERT(archive_set_find_oldest(&archive, &oldest));
        CU_ASSERT(archive_points_find(&archive, 12, &before, &after));
        CU_ASSERT_EQUAL(before.number, 10);
        CU_ASSERT_EQUAL(after.previous, previous == 12 ? 10 : previous);
        CU_ASSERT_EQUAL(after.is_lost, previous == 12);
        CU_ASSERT_EQUAL(strstr(archive_point_gap_cause(&after), "expired") != NULL, previous == 12);
        end();
    }
}

UNIT_TEST(archive_retention, lost_manifests_do_not_delay_it)
{
    for (int has_earlier_point = 0; has_earlier_point < 2; has_earlier_point++) {
        begin();
        const struct archive_tree points = archive_tree_of(&archive, ARCHIVE_POINTS, NULL);
        put_segment(0, 1, 30, 1);
        put_set(1, 2);
        put_set(10, 6);
        CU_ASSERT(archive_tree_delete(&points, UINT64_MAX, UINT64_MAX));
        if (has_earlier_point) {
            put_set(1, 2);
        }
        put_point(12, 11, 15, 10);
        CU_ASSERT_EQUAL(keep_one_set(), 10);
        end();
    }
}

UNIT_TEST(archive_retention, a_late_set_does_not_replace_the_first_set_of_a_running_session)
{
    struct archiver *archiver = new_archiver();
    struct archiver_session *session = &archiver->session;
    begin();
    put_set(10, 6);
    CU_ASSERT(archiver_read_sets(archiver, &archive) && session->complete_set == 10);
    session->set = session->complete_set = 0;
    session->is_loaded = true;
    CU_ASSERT(archiver_read_sets(archiver, &archive));
    CU_ASSERT(session->set == 10 && session->complete_set == 0);
    session->complete_set = 5;
    CU_ASSERT(archiver_read_sets(archiver, &archive) && session->complete_set == 10);
    end();
    mem_free(archiver);
}
