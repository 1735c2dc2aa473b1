/* test_archiver_track.c -- which points an archiver publishes for the marks of two shards. */
#include "archive/archiver_track.h"

#include "archive/archiver_absence.h"
#include "archive/archiver_publish.h"
#include "lib/unit.h"
#include "wire/entry_payload.h"

static struct tracks tracks;
static struct track *first;
static struct track *second;

static struct track *add_track(uint32_t number, uint64_t start)
{
    struct track *track = tracks_add(&tracks, &(struct archive_group){number, {{1}}}, start);
    track_add_snapshot(track, &(struct archive_object){.key = start, .detail = 1});
    return track;
}

static void begin(void)
{
    tracks_sweep(&tracks, true);
    tracks = (struct tracks){.next_number = 1};
    first = add_track(0, 10);
    second = add_track(1, 20);
}

/* Uploads a mark. Unless the mark says otherwise, its leader had applied all earlier entries. */
static bool upload(struct track *track, struct shard_mark mark)
{
    struct buf bytes = {0};
    struct buf payload = {0};
    mark.shard = track->group.number;
    mark.members = mark.members == 0 && mark.shard == 0 ? 3 : mark.members;
    mark.applied_index = mark.applied_index == 0 ? track->durable : mark.applied_index;
    const struct shard_step step = shard_mark_encode(&mark, &bytes);
    entry_payload_set_header(buf_reserve(&payload, ENTRY_PAYLOAD_HEADER_BYTES),
                             &(struct entry_header){.kind = ENTRY_SHARD, .stamp_ms = mark.time_ms});
    buf_commit(&payload, ENTRY_PAYLOAD_HEADER_BYTES);
    shard_step_encode(&step, &payload);
    const struct raft_entry entry = {++track->durable, 1, RAFT_ENTRY_COMMAND, 0,
                                     blob_copy(buf_slice(&payload))};
    bool is_queued = track_scan(&tracks, track, &entry);
    blob_release(entry.payload);
    buf_deinit(&bytes);
    buf_deinit(&payload);
    return is_queued;
}

static bool mark(struct track *track, uint64_t previous, uint64_t number, int64_t time_ms)
{
    return upload(track,
                  (struct shard_mark){.number = number, .previous = previous, .time_ms = time_ms});
}

/* Returns the number of the next point, or 0. */
static uint64_t advance(void)
{
    return tracks_advance(&tracks, false) ? tracks.newest.number : 0;
}

UNIT_TEST(archiver_track, a_set_begins_at_its_mark_only_if_all_snapshots_are_of_that_point)
{
    for (uint64_t lateness = 0; lateness < 2; lateness++) {
        const uint64_t number = SHARD_MARK_SET_STEP;
        begin();
        mark(first, 1, number, 1000);
        mark(second, 1, number, 1000);
        CU_ASSERT_EQUAL(advance(), number);
        track_add_snapshot(first, &(struct archive_object){.key = 10, .detail = 2});
        track_add_snapshot(second, &(struct archive_object){.key = 20 + lateness, .detail = 2});
        mark(first, number, number + 1, 1500);
        mark(second, number, number + 1, 1500);
        CU_ASSERT_EQUAL(advance(), number + 1);
        const struct archive_point point = tracks_first_of_set(&tracks, &tracks.newest);
        CU_ASSERT(point.number == number + lateness && point.set == 2);
    }
    tracks_sweep(&tracks, true);
}

UNIT_TEST(archiver_track, a_point_waits_for_every_shard_and_for_decisions)
{
    begin();
    mark(first, 1, 2, 1000);
    CU_ASSERT_EQUAL(advance(), 0);
    upload(second,
           (struct shard_mark){.number = 2, .previous = 1, .time_ms = 1005, .applied_index = 15});
    CU_ASSERT_EQUAL(advance(), 0);
    mark(second, 2, 3, 1500);
    CU_ASSERT_EQUAL(advance(), 2);
    const struct archive_part *part = &tracks.newest.parts[1];
    CU_ASSERT(tracks.newest.time_ms == 1005 && part->cut == 20 && part->end == 22);
    CU_ASSERT_EQUAL(advance(), 0);
}

UNIT_TEST(archiver_track, changes_before_a_skipped_mark_need_another)
{
    begin();
    first->change_index = first->durable;
    second->snapshots[0].key = 21; /* after the cut */
    mark(first, 1, 2, 1000);
    mark(second, 1, 2, 1000);
    CU_ASSERT(advance() == 0 && track_needs_mark(first));
    mark(first, 2, 3, 1500);
    mark(second, 2, 3, 1500);
    CU_ASSERT(advance() == 3 && advance() == 0 && !track_needs_mark(first));
}

UNIT_TEST(archiver_track, a_clock_may_have_been_set_in_log_that_was_not_scanned)
{
    begin();
    for (uint64_t number = 2; number <= 4; number++) {
        const int64_t time_ms = 500 * (int64_t)number;
        if (number == 4) {
            tracks_sweep(&tracks, true);
            first = add_track(0, 100);
            second = add_track(1, 200);
        }
        mark(first, number - 1, number, time_ms);
        mark(second, number - 1, number, time_ms);
        CU_ASSERT_EQUAL(advance(), number);
        CU_ASSERT_EQUAL(tracks.newest.stepped_ms == time_ms, number != 3);
    }
}

UNIT_TEST(archiver_track, skips_what_a_shard_cannot_cut)
{
    begin();
    for (uint64_t number = 2; number <= 5; number++) {
        mark(first, number - 1, number, 1000 + (int64_t)number);
    }
    mark(second, 0, 2, 1000);
    upload(second, (struct shard_mark){.number = 3, .previous = 2, .time_ms = 1000, .tag = 9});
    mark(second, 3, 4, 1000);
    mark(second, 4, 5, 1000);
    second->snapshots[0].key = 23; /* after the mark 4 */
    CU_ASSERT_EQUAL(advance(), 5);
}

UNIT_TEST(archiver_track, a_late_shard_makes_one_point_after_a_gap)
{
    begin();
    mark(first, 1, 2, 1000);
    mark(second, 1, 2, 1000);
    CU_ASSERT_EQUAL(advance(), 2);
    for (uint64_t number = 3; number <= 9; number++) {
        mark(first, number - 1, number, 1000 * (int64_t)number);
    }
    mark(second, 2, 9, 20000);
    CU_ASSERT_EQUAL(advance(), 3);
    while (tracks_advance(&tracks, true)) {
    }
    const struct archive_point *point = &tracks.newest;
    CU_ASSERT(point->number == 9 && point->previous == 2 && point->time_ms == 20000);
    CU_ASSERT(point->gap_ms == 3000 && !point->is_lost);
    mark(first, 9, 10, 500); /* The clocks were set back. */
    mark(second, 9, 10, 500);
    CU_ASSERT(advance() == 10 && point->time_ms == 20001 && point->gap_ms == 0);
    mark(first, 10, 11, 1500);
    mark(second, 10, 11, 1500);
    CU_ASSERT(tracks_advance(&tracks, true) && point->previous == 10);
    CU_ASSERT(point->time_ms == 20501 && point->clock_ms == 1500);
}

UNIT_TEST(archiver_track, lost_log_and_a_removed_shard_hold_up_nothing)
{
    begin();
    for (uint64_t number = 2; number <= 5; number++) {
        mark(first, number - 1, number, 1000 + (int64_t)number);
    }
    mark(second, 1, 2, 1000);
    second->is_ended = true;
    second = add_track(1, 90);
    mark(second, 3, 4, 1000);
    CU_ASSERT_EQUAL(advance(), 2);
    CU_ASSERT(advance() == 4 && tracks.newest.is_lost && tracks.newest.gap_ms == 1002);
    second->is_ended = true;
    CU_ASSERT_EQUAL(advance(), 0);
    upload(first, (struct shard_mark){.number = 6, .previous = 5, .time_ms = 1100, .members = 1});
    CU_ASSERT(advance() == 6 && tracks.newest.count == 1);
}

UNIT_TEST(archiver_track, the_queue_is_bounded)
{
    uint64_t number = 2;
    begin();
    for (; mark(second, number - 1, number, 1000); number++) {
        CU_ASSERT_FATAL(number < 10000);
    }
    CU_ASSERT_PTR_NULL(tracks_find_unscanned(&tracks));
    mark(first, 1, number, 1000);
    while (advance() != 0) {
    }
    CU_ASSERT(tracks.newest.number == number - 1 && tracks_find_unscanned(&tracks) == second);
    tracks_sweep(&tracks, true);
}

UNIT_TEST(archiver_track, an_idle_shard_is_restored_from_the_end_of_its_archived_log)
{
    begin();
    mark(first, 1, 2, 1000);
    mark(second, 1, 2, 1000);
    CU_ASSERT(advance() == 2 && tracks.newest.parts[1].idle_from == 0);
    mark(first, 2, 3, 1500);
    mark(second, 2, 3, 1505);
    second->durable--; /* The mark was scanned without an upload. */
    track_add_snapshot(second, &(struct archive_object){.key = 22, .detail = 1});
    CU_ASSERT_EQUAL(advance(), 3);
    const struct archive_part *part = &tracks.newest.parts[1];
    const struct archive_part stored = archive_part_stored(part);
    CU_ASSERT(part->cut == 21 && part->end == 22 && part->mark.time_ms == 1505);
    CU_ASSERT(stored.snapshot == 20 && stored.cut == 21 && stored.end == 21);
}

UNIT_TEST(archiver_track, a_removed_shard_is_awaited_only_while_it_answers)
{
    begin();
    second->is_reachable = true;
    mark(first, 1, 2, 1000);
    upload(first, (struct shard_mark){.number = 3, .previous = 2, .time_ms = 4000, .members = 1});
    CU_ASSERT_EQUAL(advance(), 0);
    second->is_reachable = false;
    CU_ASSERT(advance() == 3 && tracks.newest.count == 1);
    tracks_end_outdated(&tracks, &tracks.newest);
    CU_ASSERT_FALSE(second->is_ended);
    tracks.newest.set++;
    tracks_end_outdated(&tracks, &tracks.newest);
    CU_ASSERT(second->is_ended && !first->is_ended);
}

/* ---- Shards without slots ---- */

static void mark_first(uint64_t number, uint64_t optional)
{
    upload(first, (struct shard_mark){.number = number,
                                      .previous = number - 1,
                                      .time_ms = 1000 * (int64_t)number,
                                      .optional = optional});
}

/* Returns the shards that are late after that time. */
static uint64_t wait_for(double ms)
{
    static double now_ms = 1;
    absence_note_time(&tracks, now_ms, 1000, false);
    absence_note_time(&tracks, now_ms += ms, 1000, false);
    return tracks.late & 7;
}

UNIT_TEST(archiver_track, an_optional_shard_is_left_out_while_it_gives_no_marks)
{
    begin();
    first->is_reachable = second->is_reachable = true;
    CU_ASSERT_EQUAL(wait_for(9000) & 3, 0);
    mark_first(2, 0);
    mark_first(3, 2);
    CU_ASSERT((wait_for(2000) & 3) == 0 && advance() == 0);
    CU_ASSERT((wait_for(2000) & 3) == 2 && advance() == 3 && tracks.newest.count == 1);
    tracks.newest.set++;
    tracks_end_outdated(&tracks, &tracks.newest);
    CU_ASSERT(second->is_ended && tracks_leave_out(&tracks, 1));

    second = add_track(1, 20);
    second->is_reachable = true;
    mark(second, 1, 3, 3900);
    mark_first(4, 2);
    CU_ASSERT((wait_for(2000) & 3) == 0 && advance() == 0);
    mark(second, 3, 4, 4000);
    CU_ASSERT(advance() == 4 && tracks.newest.count == 2);
    mark_first(5, 0); /* It has got slots. */
    CU_ASSERT((wait_for(9000) & 3) == 2 && advance() == 0 && !tracks_leave_out(&tracks, 1));
}

UNIT_TEST(archiver_track, the_late_mark_of_an_optional_shard_causes_no_gap)
{
    begin();
    for (uint64_t number = 2; number <= 9; number++) {
        mark_first(number, 2);
    }
    mark(second, 1, 2, 2000);
    mark(second, 2, 9, 20000);
    for (uint64_t number = 2; number <= 9; number++) {
        CU_ASSERT(advance() == number && tracks.newest.count == (number == 2 ? 2 : 1));
        CU_ASSERT(tracks.newest.time_ms == 1000 * (int64_t)number && tracks.newest.gap_ms == 0);
    }
}

UNIT_TEST(archiver_track, a_shard_that_is_in_no_point_yet_gets_one_further_mark)
{
    begin();
    track_note_upload(second, second->durable, 1);
    for (uint64_t number = 2; number <= 3; number++) {
        mark_first(number, 2);
        mark(second, number - 1, number, 20000 * (int64_t)number);
        CU_ASSERT(advance() == number && tracks.newest.count == 1 && advance() == 0);
        CU_ASSERT_EQUAL(track_needs_mark(second), number == 2);
    }
}

static void upload_command(struct track *track, int64_t stamp_ms)
{
    uint8_t payload[ENTRY_PAYLOAD_HEADER_BYTES + BATCH_HEADER_BYTES] = {0};
    entry_payload_set_header(
        payload,
        &(struct entry_header){.kind = ENTRY_BATCHES, .stamp_ms = stamp_ms, .batches_count = 1});
    const struct raft_entry entry = {++track->durable, 1, RAFT_ENTRY_COMMAND, 0,
                                     blob_copy(slice_of(payload, sizeof(payload)))};
    CU_ASSERT(track_scan(&tracks, track, &entry));
    blob_release(entry.payload);
}

enum { BASIS = 7 };

static void mark_drained(struct track *track, uint64_t number, uint64_t basis, uint64_t optional)
{
    upload(track, (struct shard_mark){.number = number,
                                      .previous = number - 1,
                                      .time_ms = 1000 * (int64_t)number,
                                      .members = track == first ? 7 : 0,
                                      .basis = basis,
                                      .optional = optional});
}

/* Publishes the point 2 of three shards, and returns the third. */
static struct track *begin_drained(void)
{
    begin();
    struct track *third = add_track(2, 30);
    for (struct track *track = tracks.first; track != NULL; track = track->next) {
        mark_drained(track, 2, BASIS, 0);
    }
    CU_ASSERT_EQUAL(advance(), 2);
    return third;
}

UNIT_TEST(archiver_track,
          reuses_the_part_of_shard_0_once_it_is_late_and_all_others_call_it_optional)
{
    struct track *third = begin_drained();
    const struct archive_point *point = &tracks.newest;
    mark_drained(second, 3, BASIS, 1);
    CU_ASSERT_EQUAL(advance(), 0);
    mark_drained(third, 3, BASIS, 0);
    mark_drained(second, 4, BASIS, 1);
    mark_drained(third, 4, BASIS + 1, 1);
    CU_ASSERT_EQUAL(advance(), 0);
    mark_drained(second, 5, BASIS, 1);
    mark_drained(third, 5, BASIS, 1);
    second->is_reachable = third->is_reachable = true;
    CU_ASSERT(advance() == 0 && wait_for(4000) == 1);
    CU_ASSERT(advance() == 5 && point->count == 3 && archive_point_reuses_first(point));
    CU_ASSERT(point->parts[0].cut == 10 && point->parts[0].mark.time_ms == 5000);
    CU_ASSERT(point->gap_ms == 0 && tracks_leave_out(&tracks, 0) && !tracks_leave_out(&tracks, 2));

    mark_drained(second, 6, BASIS, 1); /* The third shard, which has no slots, is down too. */
    CU_ASSERT_EQUAL(advance(), 0);
    mark_drained(second, 7, BASIS, 1 | 4);
    CU_ASSERT(advance() == 0 && wait_for(4000) == (1 | 4));
    CU_ASSERT(advance() == 7 && point->count == 2 && tracks_leave_out(&tracks, 2));

    upload_command(first, 2100); /* Shard 0 returns with a change that needs another mark. */
    upload(first, (struct shard_mark){.number = 7, .previous = 2, .time_ms = 9000, .members = 7});
    CU_ASSERT(advance() == 0 && first->unmarked_index == first->mark_index);
}

UNIT_TEST(archiver_track, reuses_the_part_of_shard_0_if_its_mark_cuts_no_point)
{
    struct track *third = begin_drained();
    mark_drained(second, 3, BASIS, 1);
    mark_drained(third, 3, BASIS, 1);
    mark(first, 0, 3, 20000);
    CU_ASSERT(advance() == 3 && archive_point_reuses_first(&tracks.newest));
}

UNIT_TEST(archiver_track, a_late_mark_of_shard_0_dates_only_definitions_from_after_its_return)
{
    for (int is_late = 0; is_late < 2; is_late++) {
        struct track *third = begin_drained();
        upload_command(first, is_late ? 19000 : 2100);
        for (uint64_t number = 3; number <= 9; number++) {
            mark_drained(second, number, BASIS, 0);
            mark_drained(third, number, BASIS, 0);
        }
        upload(first,
               (struct shard_mark){
                   .number = 9, .previous = 2, .time_ms = 20000, .members = 7, .basis = BASIS + 1});
        CU_ASSERT(advance() == 3 && !archive_point_reuses_first(&tracks.newest));
        CU_ASSERT_EQUAL(tracks.newest.time_ms, is_late ? 20000 : 3000);
        CU_ASSERT_EQUAL(tracks.newest.gap_ms, is_late ? 3000 : 0);
    }
    tracks_sweep(&tracks, true);
}

UNIT_TEST(archiver_track, a_shard_that_missed_a_set_returns_only_with_a_new_snapshot)
{
    begin();
    first->is_reachable = true;
    track_add_snapshot(first, &(struct archive_object){.key = 10, .detail = 2});
    mark_first(2, 2);
    CU_ASSERT((wait_for(9000) & 3) == 2 && advance() == 2 && tracks.newest.set == 2);
    mark_first(3, 0);
    mark(second, 1, 3, 3000);
    CU_ASSERT_EQUAL(advance(), 0);
    track_add_snapshot(second, &(struct archive_object){.key = 21, .detail = 2});
    mark_first(4, 0);
    mark(second, 3, 4, 4000);
    CU_ASSERT(advance() == 4 && tracks.newest.set == 2 && tracks.newest.count == 2);
}
