/* test_archive_point.c -- the invariants of a point, and manifests that break them. */
#include "archive/archive_point.h"

#include "archive/archive_snapshot.h"
#include "archive/archive_timeline.h"
#include "archive/archiver_publish.h"
#include "archive/archiver_resume.h"
#include "lib/unit.h"
#include "sim/sim_store.h"

static const struct archive_point sound = {
    .number = 5,
    .previous = 4,
    .time_ms = 100,
    .set = 1,
    .count = 2,
    .parts = {{.snapshot = 3, .cut = 7, .end = 8},
              {.group.number = 2, .snapshot = 3, .idle_from = 4, .cut = 7, .end = 8}}};

#define CHECK_INVALID(field, value)                                                                \
    do {                                                                                           \
        struct archive_point point = sound;                                                        \
        point.field = (value);                                                                     \
        CU_ASSERT_FALSE(archive_point_is_valid(&point));                                           \
    } while (0)

UNIT_TEST(archive_point, has_its_numbers_in_order)
{
    CU_ASSERT(archive_point_is_valid(&sound));
    CHECK_INVALID(previous, 5);
    CHECK_INVALID(time_ms, INT64_MAX);
    CHECK_INVALID(gap_ms, 101);
    CHECK_INVALID(stepped_ms, -1);
    CHECK_INVALID(count, 0);
    CHECK_INVALID(parts[0].group.number, 1);
    CHECK_INVALID(parts[1].group.number, 0);
    CHECK_INVALID(parts[0].snapshot, 8);
    CHECK_INVALID(parts[0].end, 7);
    CHECK_INVALID(parts[1].idle_from, 2);
    CHECK_INVALID(parts[1].idle_from, 8);
    CHECK_INVALID(parts[1].mark.time.offset_ms, INT64_MIN);
}

/* This store compares no hash, so each altered byte reaches the decoder. */
UNIT_TEST(archive_point, an_altered_manifest_gives_an_error_or_a_valid_point)
{
    struct sim_store store;
    struct archive archive = sim_store_init(&store, NULL);
    struct archive_point point;
    CU_ASSERT_FATAL(archive_points_put(&archive, &sound, 1));
    struct buf *manifest = &store.objects[0].bytes;
    for (size_t bit = 0; bit < 8 * buf_size(manifest); bit++) {
        manifest->bytes[bit / 8] ^= (uint8_t)(1 << bit % 8);
        CU_ASSERT(archive_points_find(&archive, sound.time_ms, &point, NULL)
                      ? archive_point_is_valid(&point)
                      : archive.outcome == STORE_DAMAGED || archive.outcome == STORE_REFUSED);
        manifest->bytes[bit / 8] ^= (uint8_t)(1 << bit % 8);
    }
    CU_ASSERT(archive_points_find(&archive, sound.time_ms, &point, NULL) && point.number == 5);
    sim_store_deinit(&store);
}

UNIT_TEST(archive_point, a_restart_publishes_the_point_of_an_unfinished_set)
{
    struct sim_store store;
    struct archive archive = sim_store_init(&store, NULL);
    struct archive_point newest = {.number = 4, .time_ms = 50};
    CU_ASSERT(archive_set_put(&archive, &sound) && resume_publish_set(&archive, &newest) &&
              newest.number == 5);
    CU_ASSERT(resume_find_newest(&archive, false, &newest) && newest.number == 5);
    sim_store_deinit(&store);
}

UNIT_TEST(archive_point, only_a_sound_point_of_another_archiver_overtakes_a_session)
{
    struct sim_store store;
    struct archive archive = sim_store_init(&store, NULL);
    const struct archive_point earlier = {.number = 4, .time_ms = 50};
    bool is_overtaken;
    CU_ASSERT_FATAL(archive_points_put(&archive, &sound, 1));
    CU_ASSERT(publish_is_overtaken(&archive, &earlier, NULL, 0, &is_overtaken) && is_overtaken);
    CU_ASSERT(publish_is_overtaken(&archive, &earlier, &sound, 1, &is_overtaken) && !is_overtaken);
    CU_ASSERT(publish_is_overtaken(&archive, &sound, NULL, 0, &is_overtaken) && !is_overtaken);
    store.objects[0].bytes.bytes[0] ^= 1;
    CU_ASSERT(publish_is_overtaken(&archive, &earlier, NULL, 0, &is_overtaken) && !is_overtaken);
    sim_store_deinit(&store);
}

UNIT_TEST(archive_point, a_late_upload_does_not_bring_back_an_expired_set)
{
    struct sim_store store;
    struct archive archive = sim_store_init(&store, NULL);
    const struct archive_tree notes = archive_tree_of(&archive, ARCHIVE_KEPT, NULL);
    struct archive_point later = sound;
    struct archive_object oldest;
    later.set = 2;
    later.time_ms = 200;
    CU_ASSERT(publish_batch(&archive, &later, 1, &later) &&
              archive_tree_put_note(&notes, 2, 200, "") &&
              publish_batch(&archive, &sound, 1, &sound));
    CU_ASSERT(archive_set_find_oldest(&archive, &oldest) && oldest.key == 2);
    sim_store_deinit(&store);
}

static void put_point(struct archive *archive, uint64_t number, int64_t time_ms)
{
    struct archive_point point = sound;
    point.number = number;
    point.previous = number - 1;
    point.time_ms = time_ms;
    CU_ASSERT(archive_points_put(archive, &point, 1));
}

UNIT_TEST(archive_point, a_point_that_a_stale_one_hides_is_not_missing)
{
    struct sim_store store;
    struct archive archive = sim_store_init(&store, NULL);
    struct archive_point before;
    struct archive_point after;
    put_point(&archive, 5, 100);
    put_point(&archive, 7, 200);
    CU_ASSERT(archive_points_find(&archive, 150, &before, &after) &&
              after.previous > before.number);
    put_point(&archive, 6, 90);
    CU_ASSERT(archive_points_find(&archive, 150, &before, &after) &&
              after.previous == before.number);
    put_point(&archive, 6, 3600000);
    CU_ASSERT(archive_points_find(&archive, INT64_MAX, &before, NULL) && before.number == 7);
    sim_store_deinit(&store);
}

UNIT_TEST(archive_point, an_expired_point_does_not_hide_that_of_the_oldest_set)
{
    struct sim_store store;
    struct archive archive = sim_store_init(&store, NULL);
    struct archive_object oldest;
    struct archive_point found;
    put_point(&archive, sound.number, sound.time_ms - 10);
    CU_ASSERT(publish_batch(&archive, &sound, 1, &sound) &&
              archive_set_find_oldest(&archive, &oldest));
    CU_ASSERT(archive_points_find(&archive, INT64_MAX, &found, NULL) &&
              found.time_ms == sound.time_ms);
    sim_store_deinit(&store);
}

UNIT_TEST(archive_point, a_late_point_is_skipped_if_its_snapshot_has_expired)
{
    struct sim_store store;
    struct archive archive = sim_store_init(&store, NULL);
    struct archive_point kept = sound;
    struct archive_object oldest;
    struct archive_point found;
    kept.set = 2;
    kept.parts[1].snapshot = kept.parts[1].idle_from = 5;
    put_point(&archive, sound.number + 1, sound.time_ms + 10);
    CU_ASSERT(publish_batch(&archive, &kept, 1, &kept) &&
              archive_set_find_oldest(&archive, &oldest));
    CU_ASSERT(archive_points_find(&archive, INT64_MAX, &found, NULL) && found.set == 2);
    sim_store_deinit(&store);
}

UNIT_TEST(archive_point, a_late_point_after_a_gap_hides_no_earlier_point)
{
    struct sim_store store;
    struct archive archive = sim_store_init(&store, NULL);
    struct archive_point batch[] = {sound, sound, sound};
    struct archive_point found;
    for (uint32_t i = 0; i < 3; i++) {
        batch[i].number += i;
        batch[i].previous += i;
        batch[i].time_ms += 10000 * i;
    }
    CU_ASSERT(archive_points_put(&archive, batch, 3));
    batch[1].previous = sound.previous;
    batch[1].is_lost = true;
    CU_ASSERT(archive_points_put(&archive, &batch[1], 1));
    for (uint32_t i = 0; i < 3; i++) {
        CU_ASSERT(archive_points_find(&archive, batch[i].time_ms, &found, NULL) &&
                  found.number == batch[i].number && !found.is_lost);
    }
    sim_store_deinit(&store);
}

/* Points 13 and 14 share a manifest, but are five hours apart. The late points 10 to 12 lie between
 * them. The loop varies the number of earlier points, so the listing ends at different places. */
UNIT_TEST(archive_point, a_late_batch_in_other_folders_does_not_hide_a_long_manifest)
{
    enum { HOUR_MS = 3600 * 1000 };
    for (uint64_t first = 1; first <= 9; first++) {
        struct sim_store store;
        struct archive archive = sim_store_init(&store, NULL);
        struct archive_point batch[] = {sound, sound};
        struct archive_points points;
        for (uint64_t number = first; number < 10; number++) {
            put_point(&archive, number, (int64_t)number);
        }
        for (uint32_t i = 0; i < 2; i++) {
            batch[i].number = 13 + i;
            batch[i].previous = i == 0 ? 9 : 13;
            batch[i].time_ms = 100 + (int64_t)i * 5 * HOUR_MS;
        }
        CU_ASSERT(archive_points_put(&archive, batch, 2));
        put_point(&archive, 10, 101);
        put_point(&archive, 11, 102);
        put_point(&archive, 12, HOUR_MS);
        archive_points_begin(&points, &archive, 0);
        for (uint64_t number = first - 1; archive_points_next(&points);
             number = points.current.number) {
            CU_ASSERT_EQUAL(points.current.previous, number);
        }
        CU_ASSERT_EQUAL(points.current.number, 14);
        archive_points_close(&points);
        sim_store_deinit(&store);
    }
}

UNIT_TEST(archive_point, a_late_batch_of_many_manifests_hides_no_published_point)
{
    enum { HOUR_MS = 3600 * 1000, LATE = 20 };
    struct sim_store store;
    struct archive archive = sim_store_init(&store, NULL);
    struct archive_point batch[] = {sound, sound};
    struct archive_points points;
    put_point(&archive, 1, 1);
    for (uint32_t i = 0; i < 2; i++) {
        batch[i].number = LATE + 2 + i;
        batch[i].previous = i == 0 ? 1 : LATE + 2;
        batch[i].time_ms = 100 + (int64_t)i * (LATE + 1) * HOUR_MS;
    }
    CU_ASSERT(publish_batch(&archive, batch, 2, NULL));
    for (uint64_t i = 0; i < LATE; i++) {
        put_point(&archive, 2 + i, 101 + (int64_t)i * HOUR_MS);
    }
    const uint64_t numbers[] = {1, LATE + 2, LATE + 3};
    archive_points_begin(&points, &archive, 0);
    for (uint32_t i = 0; i < 3; i++) {
        CU_ASSERT(archive_points_next(&points));
        CU_ASSERT_EQUAL(points.current.number, numbers[i]);
    }
    archive_points_close(&points);
    sim_store_deinit(&store);
}

UNIT_TEST(archive_point, a_set_is_not_pinned_where_a_shard_was_idle_before_its_snapshot)
{
    struct track track = {.snapshots = {{.key = 7, .detail = 2}}, .snapshots_count = 1};
    struct tracks tracks = {.first = &track, .pinned = sound};
    const struct archive_point completing = {.number = 6, .set = 2};
    CU_ASSERT(tracks_first_of_set(&tracks, &completing).number == 6);
    tracks.pinned.parts[1].idle_from = 7;
    CU_ASSERT(tracks_first_of_set(&tracks, &completing).number == 5);
}

static uint64_t count_listings(struct archive *archive, uint32_t points_count)
{
    struct archive_points points;
    const uint64_t before = archive->listings;
    uint32_t count = 0;
    archive_points_begin(&points, archive, 0);
    while (archive_points_next(&points)) {
        count++;
    }
    archive_points_close(&points);
    CU_ASSERT_EQUAL(count, points_count);
    return archive->listings - before;
}

UNIT_TEST(archive_point, reading_all_manifests_lists_each_folder_about_once)
{
    enum { MANIFESTS = 2 * ARCHIVE_CURSOR_OBJECTS + 100, DAY_MS = 24 * 3600 * 1000 };
    struct sim_store store;
    struct archive archive = sim_store_init(&store, NULL);
    struct archive_point point = sound;
    for (uint32_t i = 0; i < MANIFESTS; i++) {
        CU_ASSERT_FATAL(archive_points_put(&archive, &point, 1));
        point.previous = point.number++;
        point.time_ms += DAY_MS / 100; /* Each manifest has its own folder. */
    }
    CU_ASSERT(count_listings(&archive, MANIFESTS) < MANIFESTS + MANIFESTS / 10);
    sim_store_deinit(&store);
}

static void put_segment(struct archive *archive, uint64_t first, uint64_t last)
{
    const struct archive_tree log = archive_tree_of(archive, ARCHIVE_LOG, &sound.parts[0].group);
    CU_ASSERT_FATAL(archive_tree_put(&log, &(struct archive_object){.key = last, .detail = first},
                                     SLICE_LITERAL("x")));
}

static void put_snapshot(struct archive *archive, uint64_t index, uint64_t set)
{
    CU_ASSERT_FATAL(archive_snapshot_put(archive, &sound.parts[0].group,
                                         &(struct archive_snapshot){.index = index, .set = set}));
}

/* A second archiver has begun set 9 at an earlier index than the first one's set 8. */
UNIT_TEST(archive_point, a_restart_continues_with_the_newest_set_of_two_archivers)
{
    struct sim_store store;
    struct archive archive = sim_store_init(&store, NULL);
    struct track track = {.durable = 30};
    put_segment(&archive, 11, 30);
    put_snapshot(&archive, 10, 9);
    put_snapshot(&archive, 20, 8);
    CU_ASSERT(resume_read_snapshots(&archive, &track, 0));
    CU_ASSERT_EQUAL(resume_finish_track(&track, 0), 9);
    sim_store_deinit(&store);
}

UNIT_TEST(archive_point, a_restart_uses_no_expiring_snapshot_of_a_replaced_group)
{
    struct track present = {.group = sound.parts[1].group};
    struct track replaced = {.group = {.number = 2, .id = {{1}}}};
    CU_ASSERT_EQUAL(resume_begin_track(&present, &sound, 3, 9), 3);
    CU_ASSERT_EQUAL(resume_begin_track(&replaced, &sound, 3, 9), 9);
    CU_ASSERT(present.cut == 7 && replaced.cut == 0);
}

/* Stores one manifest. Each row has a point's number, key and time. */
static void put_rows(struct archive *archive, const int64_t rows[][3], uint32_t count)
{
    struct archive_point batch[] = {sound, sound, sound};
    for (uint32_t i = 0; i < count; i++) {
        batch[i].number = (uint64_t)rows[i][0];
        batch[i].previous = batch[i].number - 1;
        batch[i].time_ms = rows[i][1];
        batch[i].parts[0].mark = (struct archive_mark){
            .time = {.is_known = true, .stamp_ms = rows[i][2], .mark = batch[i].number, .term = 1},
            .time_ms = rows[i][2]};
        batch[i].parts[1].mark = batch[i].parts[0].mark;
    }
    CU_ASSERT(archive_points_put(archive, batch, count));
}

UNIT_TEST(archive_point, a_late_point_whose_predecessor_has_expired_is_no_damage)
{
    struct sim_store store;
    struct archive archive = sim_store_init(&store, NULL);
    struct archive_points points;
    put_rows(&archive, (const int64_t[][3]){{34, 4001, 1}, {35, 4081, 2}}, 2);
    put_rows(&archive, (const int64_t[][3]){{36, 4077, 3}}, 1);
    archive_points_begin(&points, &archive, 0);
    CU_ASSERT(archive_points_next(&points) && archive_points_next(&points));
    CU_ASSERT(points.current.number == 36 && points.current.previous == 34);
    archive_points_close(&points);
    sim_store_deinit(&store);
}

static void note_point_31(void *context, const struct timed_point *point,
                          const struct timed_point *later)
{
    (void)later;
    *(bool *)context |= point->point.number == 31;
}

/* Point 30's manifest is listed last, so the file names hide that the time goes back after it. */
UNIT_TEST(archive_point, a_walk_finds_a_time_that_goes_back_within_a_late_manifest)
{
    struct sim_store store;
    struct archive archive = sim_store_init(&store, NULL);
    bool is_found = false;
    put_rows(&archive, (const int64_t[][3]){{30, 3324, 3324}, {31, 3352, 3352}}, 2);
    put_rows(&archive, (const int64_t[][3]){{31, 3325, 2162}, {32, 3341, 2194}}, 2);
    CU_ASSERT(archive_timeline_walk(
        &(struct archive_walk){&archive, 3324, 2188, note_point_31, &is_found}));
    CU_ASSERT(is_found);
    sim_store_deinit(&store);
}

/* A suspended archiver has uploaded snapshot 10 after its standby trimmed the log up to 20. */
UNIT_TEST(archive_point, a_late_snapshot_without_a_log_displaces_no_snapshot_of_an_earlier_set)
{
    struct sim_store store;
    struct archive archive = sim_store_init(&store, NULL);
    struct track track = {.durable = 30, .cut = 25};
    put_segment(&archive, 21, 30);
    put_snapshot(&archive, 10, 9);
    put_snapshot(&archive, 20, 8);
    CU_ASSERT(resume_read_snapshots(&archive, &track, 0));
    CU_ASSERT(track.snapshots_count == 1 && track.snapshots[0].key == 20);
    struct track repaired = {.durable = 30, .cut = 25}; /* A repair trusts no set before 9. */
    CU_ASSERT(resume_read_snapshots(&archive, &repaired, 9) && repaired.snapshots_count == 0);
    sim_store_deinit(&store);
}

/* The suspended archiver has also uploaded a segment after its snapshot, but 13 to 20 are gone. */
UNIT_TEST(archive_point, a_late_snapshot_with_the_start_of_its_log_displaces_no_snapshot)
{
    for (uint64_t cut = 0; cut <= 25; cut += 25) {
        struct sim_store store;
        struct archive archive = sim_store_init(&store, NULL);
        struct track track = {.durable = 30, .cut = cut};
        put_segment(&archive, 9, 12);
        put_segment(&archive, 21, 30);
        put_snapshot(&archive, 10, 9);
        put_snapshot(&archive, 20, 8);
        CU_ASSERT(resume_read_snapshots(&archive, &track, 0));
        CU_ASSERT(track.snapshots_count == 1 && track.snapshots[0].key == 20);
        sim_store_deinit(&store);
    }
}

/* The standby has trimmed the log up to 20, and its own snapshot has expired or is unfinished. */
UNIT_TEST(archive_point, a_restart_uses_no_late_snapshot_without_a_log_even_if_it_is_the_only_one)
{
    for (uint64_t index = 19; index <= 20; index++) {
        struct sim_store store;
        struct archive archive = sim_store_init(&store, NULL);
        struct track track = {.durable = 30, .cut = 25};
        put_segment(&archive, 21, 30);
        put_snapshot(&archive, index, 9);
        CU_ASSERT(resume_read_snapshots(&archive, &track, 0));
        CU_ASSERT_EQUAL(track.snapshots_count, index == 20);
        sim_store_deinit(&store);
    }
}

/* No point could use a snapshot of an earlier set, so none would form until the next set. */
UNIT_TEST(archive_point, a_restart_uploads_snapshots_for_the_set_of_the_newest_point)
{
    struct tracks tracks = {.next_number = 1};
    uint64_t set = sound.set - 1;
    resume_after(&tracks, &sound, set, &set);
    CU_ASSERT(set == sound.set && tracks.set_min == set);
}
