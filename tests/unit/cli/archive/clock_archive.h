/* clock_archive.h -- an archive of shards whose clocks a test sets. */
#ifndef QUORUM_TESTS_UNIT_CLI_ARCHIVE_CLOCK_ARCHIVE_H
#define QUORUM_TESTS_UNIT_CLI_ARCHIVE_CLOCK_ARCHIVE_H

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
#include "unit/cli/command_line.h"
#include "unit/cli/data/stopped_node.h"
#include "unit/storage/fixture.h"

enum { SHARDS = 2, POINTS_MAX = 700 };

static struct shard {
    struct track *track;
    uint64_t term;
    uint64_t mark;
    int64_t stamp_error_ms;
    int64_t clock_error_ms;
    struct buf log;
    uint64_t stored; /* the last entry that is in the archive, or was lost; 0: none */
} shards[SHARDS];
static int64_t now_ms;
static uint64_t number;
static struct tracks tracks;
static struct archive_point points[POINTS_MAX];
static uint32_t count;
static bool has_writes; /* one follows each mark */
static struct fixture fixture;
static struct archive archive;

static inline void begin(void)
{
    tracks = (struct tracks){.next_number = 1};
    now_ms = STOPPED_BEGIN_MS;
    number = 1;
    count = 0;
    has_writes = false;
    for (uint32_t i = 0; i < SHARDS; i++) {
        shards[i] =
            (struct shard){.track = tracks_add(&tracks, &(struct archive_group){i, {{1}}}, 1),
                           .term = 1,
                           .mark = 1};
        track_add_snapshot(shards[i].track, &(struct archive_object){.key = 1, .detail = 1});
    }
    fixture_init(&fixture);
    CU_ASSERT_FATAL(
        archive_open(&archive, &(struct archive_source){.location = fixture.directory}, NULL));
    archive.cluster = shards[0].track->group.id;
}

static inline void end(void)
{
    for (uint32_t i = 0; i < SHARDS; i++) {
        buf_deinit(&shards[i].log);
    }
    tracks_sweep(&tracks, true);
    archive_close(&archive);
    fixture_deinit(&fixture);
}

/* The payload has space for the header. */
static inline void put_entry(struct shard *shard, struct entry_header header, struct buf *payload)
{
    header.stamp_ms = now_ms + shard->stamp_error_ms;
    entry_payload_set_header(payload->bytes, &header);
    const struct raft_entry entry = {++shard->track->durable, shard->term, RAFT_ENTRY_COMMAND, 0,
                                     blob_copy(buf_slice(payload))};
    CU_ASSERT(track_scan(&tracks, shard->track, &entry));
    entry_run_put(&shard->log, &entry);
    blob_release(entry.payload);
    buf_deinit(payload);
}

static inline struct buf begin_payload(void)
{
    struct buf payload = {0};
    (void)buf_reserve(&payload, ENTRY_PAYLOAD_HEADER_BYTES);
    buf_commit(&payload, ENTRY_PAYLOAD_HEADER_BYTES);
    return payload;
}

static inline void put_mark(struct shard *shard)
{
    struct buf bytes = {0};
    struct buf payload = begin_payload();
    struct track *track = shard->track;
    const struct shard_mark mark = {.number = number,
                                    .previous = shard->mark,
                                    .time_ms = now_ms + shard->clock_error_ms,
                                    .has_lead = true,
                                    .applied_index = track->durable,
                                    .shard = track->group.number,
                                    .members = shard == shards ? 3 : 0};
    const struct shard_step step = shard_mark_encode(&mark, &bytes);
    shard_step_encode(&step, &payload);
    put_entry(shard, (struct entry_header){.kind = ENTRY_SHARD}, &payload);
    shard->mark = number;
    buf_deinit(&bytes);
    if (has_writes) {
        payload = begin_payload();
        static const uint8_t unread_batch[128];
        buf_append_slice(&payload, slice_of(unread_batch, sizeof(unread_batch)));
        put_entry(shard, (struct entry_header){.kind = ENTRY_BATCHES, .batches_count = 1},
                  &payload);
    }
}

/* The first shards mark a point every second, and the others are down. */
static inline void run_shards(uint32_t running, int seconds)
{
    for (int second = 0; second < seconds; second++) {
        now_ms += 1000;
        number++;
        for (uint32_t i = 0; i < running; i++) {
            put_mark(&shards[i]);
        }
        for (bool may_replace = false; tracks_advance(&tracks, may_replace); may_replace = true) {
            count += count == 0 || tracks.newest.time_ms != points[count - 1].time_ms;
            CU_ASSERT_FATAL(count <= POINTS_MAX);
            points[count - 1] = tracks.newest;
        }
    }
}

/* Sets the errors of the two clocks, and runs. All numbers are seconds. */
static inline void run(int first_error, int second_error, int seconds)
{
    shards[0].clock_error_ms = first_error * INT64_C(1000);
    shards[1].clock_error_ms = second_error * INT64_C(1000);
    run_shards(SHARDS, seconds);
}

/* As the archiver does, it begins a manifest after each step back. */
static inline void put_points(void)
{
    for (uint32_t first = 0, last = 1; last <= count; last++) {
        if (last == count || points[last].time_ms == points[last - 1].time_ms + 1) {
            CU_ASSERT(archive_points_put(&archive, points + first, last - first));
            first = last;
        }
    }
}

static inline void put_logs(void)
{
    for (struct shard *shard = shards; shard < shards + SHARDS; shard++) {
        const struct archive_group *group = &shard->track->group;
        const struct archive_tree log = archive_tree_of(&archive, ARCHIVE_LOG, group);
        const uint64_t start = shard->stored == 0 ? 1 : shard->stored;
        const struct archive_span span = {start + 1, shard->track->durable, start, 0, 1};
        struct archive_object object;
        CU_ASSERT(archive_segment_put(&log, group, &span, buf_slice(&shard->log), &object));
    }
}

static inline void lose_logs(void)
{
    for (struct shard *shard = shards; shard < shards + SHARDS; shard++) {
        shard->stored = shard->track->durable;
        buf_clear(&shard->log);
    }
}

#endif
