/* test_archive_log.c -- finding objects across folders, and reading segments that overlap. */
#include "archive/archive_log.h"

#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "archive/archive_merge.h"
#include "archive/archive_point.h"
#include "archive/archive_snapshot.h"
#include "base/mem.h"
#include "cli/archive/archiver_internal.h"
#include "lib/unit.h"
#include "unit/cli/archive/log_archive.h"

static uint64_t last_key(uint64_t key_max)
{
    struct archive_object object;
    CU_ASSERT(archive_tree_find_last(&tree, key_max, &object));
    return object.key;
}

UNIT_TEST(archive_tree, finds_keys_across_folders)
{
    static const uint64_t far[] = {40000, 9999999, 10000000, 50020000, INT64_MAX};
    begin();
    CU_ASSERT_EQUAL(last_key(UINT64_MAX), 0);
    for (uint64_t i = 0; i < 1205; i++) {
        struct archive_object object = {.key = i < 1200 ? 18900 + i : far[i - 1200]};
        CU_ASSERT(archive_tree_put(&tree, &object, SLICE_LITERAL("x")));
    }
    CU_ASSERT_EQUAL(count_from(0), 1205);
    CU_ASSERT_EQUAL(count_from(19999), 106);
    CU_ASSERT_EQUAL(count_from(10000000), 3);
    CU_ASSERT_EQUAL(last_key(UINT64_MAX), INT64_MAX);
    CU_ASSERT_EQUAL(last_key(50019999), 10000000);
    CU_ASSERT_EQUAL(last_key(9999998), 40000);
    CU_ASSERT_EQUAL(last_key(20000), 20000);
    CU_ASSERT_EQUAL(last_key(18899), 0);
    CU_ASSERT(archive_tree_delete(&tree, 9999999, UINT64_MAX));
    CU_ASSERT_EQUAL(count_from(0), 4);
    CU_ASSERT_EQUAL(last_key(9999998), 0);
    end();
}

UNIT_TEST(archive_tree, prefetches_up_to_the_last_wanted_object_and_no_further)
{
    enum { OBJECTS = 20, WANTED = 10, READ = 5 };
    struct archive_cursor cursor;
    struct archive_object object;
    begin();
    for (uint64_t i = 1; i <= OBJECTS; i++) {
        object = (struct archive_object){.key = i, .detail = i};
        CU_ASSERT(archive_tree_put(&tree, &object, SLICE_LITERAL("x")));
    }
    archive_cursor_begin(&cursor, &tree, 0);
    for (int i = 0; i < READ; i++) {
        CU_ASSERT(archive_cursor_next(&cursor, &object));
        archive_cursor_prefetch(&cursor, WANTED);
    }
    CU_ASSERT_EQUAL(cursor.announced, WANTED);
    end();
}

UNIT_TEST(archive_log, joins_overlaps_and_distinguishes_gaps_from_damage)
{
    begin();
    put_segment(0, 1, 10, 1);
    put_segment(0, 5, 10, 1);
    put_segment(0, 8, 14, 1);
    put_segment(17, 18, 20, 1); /* One archiver has a gap, */
    expect_stop(0, 14, ARCHIVE_LOG_END);
    put_segment(0, 11, 25, 1); /* and another has the entries. */
    expect_stop(3, 25, ARCHIVE_LOG_END);
    put_segment(0, 30, 40, 1);
    expect_stop(0, 25, ARCHIVE_LOG_FAILED);
    CU_ASSERT_PTR_NOT_NULL(strstr(archive.error, "entries 26 to 29"));
    put_segment(0, 35, 50, 2);
    expect_stop(29, 40, ARCHIVE_LOG_FAILED);
    put_segment(0, 51, 60, 3);
    expect_stop(45, 50, ARCHIVE_LOG_FAILED);
    CU_ASSERT_PTR_NOT_NULL(strstr(archive.error, "does not continue"));
    end();
}

UNIT_TEST(archive_merge, joins_only_what_continues_within_a_folder)
{
    begin();
    for (uint64_t first = 19901; first < 20100; first += 10) {
        put_segment(0, first, first + 9, 1);
    }
    put_segment(0, 20101, 20110, 2);     /* another history */
    put_segment(20110, 20111, 20120, 2); /* after a gap */
    CU_ASSERT(archive_merge(&archive, &group, 0, 20050));
    CU_ASSERT_EQUAL(count_from(0), 9);
    CU_ASSERT(archive_merge(&archive, &group, 20050, UINT64_MAX - 1));
    CU_ASSERT(count_from(0) == 5 && last_key(19999) == 19990 && last_key(20109) == 20100);
    expect_stop(19905, 20100, ARCHIVE_LOG_FAILED);
    CU_ASSERT_PTR_NOT_NULL(strstr(archive.error, "does not continue"));
    end();
}

UNIT_TEST(archive_merge, a_reader_with_an_old_listing_finds_the_result)
{
    struct archive_log log;
    begin();
    for (uint64_t first = 1; first < 100; first += 10) {
        put_segment(0, first, first + 9, 1);
    }
    archive_log_begin(&log, &archive, &group, 0);
    CU_ASSERT_EQUAL(archive_log_next(&log), ARCHIVE_LOG_ENTRY);
    CU_ASSERT(archive_merge(&archive, &group, 0, 80) && count_from(0) == 3);
    for (uint64_t index = 2; index <= 100; index++) {
        CU_ASSERT(archive_log_next(&log) == ARCHIVE_LOG_ENTRY && log.current.entry.index == index);
    }
    archive_log_close(&log);
    end();
}

UNIT_TEST(archive_merge, removes_what_a_crash_has_left_and_nothing_else)
{
    begin();
    put_segment(0, 1, 40, 1);
    put_segment(0, 1, 10, 1);
    put_segment(0, 31, 40, 1);
    put_segment(0, 21, 30, 2); /* of a copy of the cluster */
    CU_ASSERT(archive_merge(&archive, &group, 0, 40));
    CU_ASSERT(count_from(0) == 2 && last_key(39) == 30);
    end();
}

UNIT_TEST(archive_merge, keeps_the_parts_of_a_damaged_result)
{
    struct archive_object object;
    char name[ARCHIVE_NAME_BYTES];
    char path[PATH_MAX];
    begin();
    put_segment(0, 1, 20, 1);
    CU_ASSERT(archive_tree_find_last(&tree, 20, &object));
    (void)snprintf(path, sizeof(path), "%.1000s/%s", fixture.directory,
                   archive_tree_name(&tree, &object, name));
    CU_ASSERT_EQUAL(truncate(path, (off_t)object.size - 1), 0);
    put_segment(0, 1, 5, 1);
    CU_ASSERT(archive_merge(&archive, &group, 0, 20) && last_key(19) == 5);
    end();
}

UNIT_TEST(archive_merge, a_trimmed_segment_survives_a_merge_that_sees_its_original)
{
    begin();
    put_segment(0, 1, 20, 1);
    CU_ASSERT(archive_log_trim(&archive, &group, 20) && count_from(0) == 1);
    CU_ASSERT(archive_log_trim(&archive, &group, 12) && count_from(0) == 1);
    expect_stop(11, 11, ARCHIVE_LOG_FAILED);
    expect_stop(12, 20, ARCHIVE_LOG_END);
    put_segment(0, 1, 20, 1); /* Another archiver is about to delete it. */
    struct archive_cursor cursor;
    struct archive_object object;
    uint64_t details = 0;
    CU_ASSERT(archive_merge(&archive, &group, 0, 20));
    archive_cursor_begin(&cursor, &tree, 0);
    while (archive_cursor_next(&cursor, &object)) {
        details += object.detail;
    }
    CU_ASSERT_EQUAL(details, 1 + 13);
    end();
}

UNIT_TEST(archive_merge, keeps_all_points_and_the_name_that_shows_a_clock_step)
{
    static const int64_t keys[] = {1000, 1500, 2000, 2001, 2250, 2500};
    struct archive_points points;
    uint64_t count = 0;
    begin();
    for (uint64_t i = 0; i < 6; i++) {
        const struct archive_point point = {.number = i + 1,
                                            .previous = i,
                                            .time_ms = keys[i],
                                            .count = 1,
                                            .parts = {{.group = group, .cut = i, .end = i + 1}}};
        CU_ASSERT(archive_points_put(&archive, &point, 1));
    }
    archive_points_begin(&points, &archive, 0);
    CU_ASSERT(archive_points_next(&points) && archive_merge(&archive, NULL, 0, 2500));
    while (archive_points_next(&points)) {
        CU_ASSERT_EQUAL(points.current.time_ms, keys[++count]);
    }
    CU_ASSERT(count == 5 && !points.has_failed);
    archive_points_close(&points);
    tree = archive_tree_of(&archive, ARCHIVE_POINTS, NULL);
    CU_ASSERT(count_from(0) == 3 && last_key(2499) == 2001);
    end();
}

enum { PARTS = 5 };

/* The manifests 1 to PARTS have one point each, and were merged. A bit is set for each that is
 * left. */
static void put_merged_points(uint32_t left)
{
    struct archive_point *points = mem_alloc((PARTS + 2) * sizeof(*points));
    for (uint32_t i = 0; i < PARTS + 2; i++) {
        points[i] = (struct archive_point){.number = i + 1,
                                           .previous = i,
                                           .time_ms = 100 * ((int64_t)i + 1),
                                           .count = 1,
                                           .parts = {{.group = group, .cut = i, .end = i + 1}}};
        if (i == 0 || i > PARTS || (left >> (i - 1) & 1) != 0) {
            CU_ASSERT(archive_points_put(&archive, &points[i], 1));
        }
    }
    CU_ASSERT(archive_points_put(&archive, points + 1, PARTS));
    mem_free(points);
}

static void expect_points_until(uint64_t last)
{
    struct archive_points points;
    struct archive_point before;
    struct archive_point after;
    archive_points_begin(&points, &archive, 0);
    for (uint64_t number = 1; number <= last; number++) {
        CU_ASSERT(archive_points_next(&points) && points.current.number == number);
        CU_ASSERT(archive_points_find(&archive, 100 * (int64_t)number - 1, &before, &after) &&
                  before.number == number - 1 && after.number == number);
    }
    archive_points_close(&points);
}

UNIT_TEST(archive_merge, all_points_are_found_whichever_parts_are_left)
{
    for (uint32_t left = 0; left < 1 << PARTS; left++) {
        begin();
        put_merged_points(left);
        expect_points_until(PARTS + 2);
        CU_ASSERT(archive_merge(&archive, NULL, 100, 599)); /* It does not reach the result. */
        expect_points_until(PARTS + 2);
        CU_ASSERT(archive_merge(&archive, NULL, 0, 1000));
        expect_points_until(PARTS + 2);
        end();
    }
}

UNIT_TEST(archive_merge, the_parts_of_a_damaged_manifest_stay_readable)
{
    begin();
    put_merged_points((1 << PARTS) - 1);
    tree = archive_tree_of(&archive, ARCHIVE_POINTS, NULL);
    CU_ASSERT(
        archive_tree_put(&tree, &(struct archive_object){700, 100, 0, 0}, SLICE_LITERAL("x")));
    expect_points_until(PARTS);
    end();
}

static void expect_whole_log(uint64_t last)
{
    struct archive_cursor cursor;
    struct archive_object object;
    struct archive_log_end log_end;
    uint64_t index = 0;
    expect_stop(0, last, ARCHIVE_LOG_END);
    archive_cursor_begin(&cursor, &tree, 0);
    for (; archive_segment_list_next(&cursor, index, &object); index = object.key) {
        CU_ASSERT(object.detail <= index + 1);
    }
    CU_ASSERT_EQUAL(index, last);
    CU_ASSERT(archive_log_find_end(&archive, &group, last, &log_end) && log_end.span.first == 1);
}

UNIT_TEST(archive_merge, all_entries_are_found_whichever_parts_are_left)
{
    for (uint32_t left = 0; left < 1 << PARTS; left++) {
        begin();
        put_segment(0, 1, PARTS, 1);
        for (uint64_t i = 0; i < PARTS; i++) {
            if ((left >> i & 1) != 0) {
                put_segment(0, i + 1, i + 1, 1);
            }
        }
        expect_whole_log(PARTS);
        CU_ASSERT(archive_merge(&archive, &group, 0, PARTS) && count_from(0) == 1);
        end();
    }
}

UNIT_TEST(archive_merge, more_parts_may_be_left_than_one_listing_has)
{
    enum { LAST = ARCHIVE_CURSOR_OBJECTS + 10 };
    begin();
    put_segment(0, 1, LAST, 1);
    for (uint64_t index = 3; index < LAST; index++) {
        put_segment(0, index, index, 1);
    }
    expect_whole_log(LAST);
    CU_ASSERT(archive_log_trim(&archive, &group, 1));
    expect_stop(0, 0, ARCHIVE_LOG_FAILED);
    expect_stop(1, LAST, ARCHIVE_LOG_END);
    end();
}

static bool is_listed(uint64_t after_index, uint64_t last_index)
{
    struct archive_log_listing listing = {.after_index = after_index, .last_index = last_index};
    return archive_log_check_listing(&archive, &group, &listing);
}

UNIT_TEST(archive_log, a_listing_shows_missing_and_truncated_segments)
{
    struct archive_object object;
    char name[ARCHIVE_NAME_BYTES];
    char path[PATH_MAX];
    begin();
    put_segment(0, 19981, 19990, 1);
    put_segment(0, 19991, 20010, 1);
    put_segment(0, 20021, 20030, 1);
    CU_ASSERT(is_listed(19985, 20010));
    CU_ASSERT_FALSE(is_listed(19985, 20030));
    CU_ASSERT_PTR_NOT_NULL(strstr(archive.error, "entries 20011 to 20020"));
    put_segment(0, 20005, 20040, 1); /* of another archiver */
    archive.listings = 0;
    CU_ASSERT(is_listed(19985, 20040));
    CU_ASSERT(archive.listings > 0 && archive.listings <= 8);
    CU_ASSERT_FALSE(is_listed(19985, 20041));

    CU_ASSERT(archive_tree_find_last(&tree, 19990, &object));
    (void)snprintf(path, sizeof(path), "%.1000s/%s", fixture.directory,
                   archive_tree_name(&tree, &object, name));
    CU_ASSERT_EQUAL(truncate(path, (off_t)object.size - 1), 0);
    CU_ASSERT(is_listed(19990, 20040));
    CU_ASSERT_FALSE(is_listed(19989, 20040));
    CU_ASSERT(archive_is_damaged(&archive) && strstr(archive.error, name) != NULL);
    end();
}

UNIT_TEST(archive_snapshot, a_truncated_file_damages_only_the_snapshots_that_have_it)
{
    struct archive_snapshot snapshot = {.index = 2, .set = 1};
    struct archive_object whole = {.key = 1, .detail = 1};
    struct archive_object truncated = {.key = 1, .detail = 2};
    char name[ARCHIVE_NAME_BYTES];
    char path[PATH_MAX];
    begin();
    tree = archive_tree_of(&archive, ARCHIVE_FILES, &group);
    CU_ASSERT(archive_tree_put(&tree, &whole, SLICE_LITERAL("x")));
    CU_ASSERT(archive_tree_put(&tree, &truncated, SLICE_LITERAL("yz")));
    (void)snprintf(path, sizeof(path), "%.1000s/%s", fixture.directory,
                   archive_tree_name(&tree, &truncated, name));
    CU_ASSERT_EQUAL(truncate(path, 1), 0);
    archive_snapshot_add(&snapshot, whole);
    CU_ASSERT(archive_snapshot_check_listing(&archive, &group, &snapshot));
    archive_snapshot_add(&snapshot, truncated);
    CU_ASSERT_FALSE(archive_snapshot_check_listing(&archive, &group, &snapshot));
    CU_ASSERT_PTR_NOT_NULL(strstr(archive.error, name));
    mem_free(snapshot.files);
    end();
}

static void put_set_object(uint64_t set, bool is_readable)
{
    const struct archive_tree sets = archive_tree_of(&archive, ARCHIVE_SETS, NULL);
    struct archive_object object = {.key = set};
    char name[ARCHIVE_NAME_BYTES];
    char path[PATH_MAX];
    CU_ASSERT(archive_tree_put(&sets, &object, SLICE_LITERAL("xy")));
    (void)snprintf(path, sizeof(path), "%.1000s/%s", fixture.directory,
                   archive_tree_name(&sets, &object, name));
    CU_ASSERT(is_readable || truncate(path, 1) == 0);
}

UNIT_TEST(archive_id, a_lost_id_is_replaced_only_if_one_of_the_three_newest_sets_is_readable)
{
    uint64_t id;
    begin();
    archive.cluster = (struct shard_id){{1}};
    put_set_object(1, true);
    put_set_object(3, false);
    put_set_object(4, false);
    put_set_object(5, false);
    CU_ASSERT_FALSE(archive_settle_id(&archive, &id));
    end();

    begin();
    archive.cluster = (struct shard_id){{1}};
    put_set_object(3, true);
    put_set_object(4, false);
    put_set_object(5, false);
    CU_ASSERT(archive_settle_id(&archive, &id) && archive.has_replaced_id);
    end();
}

/* Returns the point after which a repair continues, if the session before it has published one. */
static uint64_t find_repair_start(uint64_t published)
{
    struct archiver *archiver = new_archiver();
    struct archiver_session *session = &archiver->session;
    archiver->options = &(struct ctl_options){.given = 0};
    archiver->source.location = fixture.directory;
    session->is_repairing = true;
    session->published.number = published;

    const pthread_t publisher = archiver_start_thread(archiver_publish, archiver);
    archiver_lock(archiver);
    while (!session->is_loaded) {
        (void)pthread_cond_wait(&archiver->changed, &archiver->lock);
    }
    archiver_unlock(archiver);
    archiver_set_stopping(archiver, true);
    (void)pthread_join(publisher, NULL);
    archiver_set_stopping(archiver, false);
    const uint64_t number = session->tracks.newest.number;
    mem_free(archiver);
    return number;
}

UNIT_TEST(archiver_points, a_repair_continues_after_a_lost_point_unless_the_archive_was_emptied)
{
    begin();
    CU_ASSERT_EQUAL(find_repair_start(5), 0);
    put_set(3, 2);
    CU_ASSERT_EQUAL(find_repair_start(5), 5);
    CU_ASSERT_EQUAL(find_repair_start(2), 3);
    end();
}

UNIT_TEST(archive_merge, joins_no_manifests_across_a_hole)
{
    begin();
    put_merged_points(1 << 1); /* The first and the third point have manifests of their own. */
    tree = archive_tree_of(&archive, ARCHIVE_POINTS, NULL);
    CU_ASSERT(archive_merge(&archive, NULL, 0, 300) && last_key(299) == 100);
    end();
}
