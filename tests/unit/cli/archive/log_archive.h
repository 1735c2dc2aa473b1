/* log_archive.h -- an archive of one shard, to which a test adds segments and sets. */
#ifndef QUORUM_TESTS_UNIT_CLI_ARCHIVE_LOG_ARCHIVE_H
#define QUORUM_TESTS_UNIT_CLI_ARCHIVE_LOG_ARCHIVE_H

#include "archive/archive_log.h"
#include "archive/archive_point.h"
#include "archive/archive_snapshot.h"
#include "base/mem.h"
#include "cli/archive/archive.h"
#include "cli/archive/archiver_internal.h"
#include "lib/unit.h"
#include "storage/log/log_checksum.h"
#include "unit/storage/fixture.h"

static struct fixture fixture;
static struct archive archive;
static struct archive_tree tree;
static const struct archive_group group = {0, {{7}}};

static inline void begin(void)
{
    fixture_init(&fixture);
    CU_ASSERT_FATAL(
        archive_open(&archive, &(struct archive_source){.location = fixture.directory}, NULL));
    tree = archive_tree_of(&archive, ARCHIVE_LOG, &group);
}

static inline void end(void)
{
    archive_close(&archive);
    fixture_deinit(&fixture);
}

/* Logs of different terms are different histories. */
static inline void put_segment(uint64_t start, uint64_t first, uint64_t last, uint64_t term)
{
    struct raft_entry entry = {.index = first - 1, .term = term, .type = RAFT_ENTRY_NOOP};
    const struct archive_span span = {first, last, start, log_checksum_of(&entry), 0};
    struct buf bytes = {0};
    archive_segment_put_head(&archive, &group, &span, &bytes);
    while (entry.index < last) {
        entry.index++;
        entry_run_put(&bytes, &entry);
    }
    bytes_put_u64(&bytes, log_checksum_of(&entry));
    CU_ASSERT(
        archive_tree_put(&tree, &(struct archive_object){last, first, 0, 0}, buf_slice(&bytes)));
    buf_deinit(&bytes);
}

/* Adds a set whose point is cut at that index, and needs the two entries after it. */
static inline void put_set_from(uint64_t set, uint64_t snapshot_index, uint64_t index)
{
    const struct archive_tree files = archive_tree_of(&archive, ARCHIVE_FILES, &group);
    const struct raft_entry mark = {.index = index + 1, .term = 1, .type = RAFT_ENTRY_NOOP};
    const struct archive_point point = {.number = set,
                                        .previous = set - 1,
                                        .time_ms = (int64_t)set,
                                        .set = set,
                                        .count = 1,
                                        .parts = {{group, snapshot_index, index, index + 2,
                                                   .mark_checksum = log_checksum_of(&mark)}}};
    struct archive_object file = {.key = set, .detail = 1};
    struct archive_snapshot snapshot = {.index = snapshot_index, .set = set};
    CU_ASSERT(archive_tree_put(&files, &file, SLICE_LITERAL("x")));
    archive_snapshot_add(&snapshot, file);
    CU_ASSERT(archive_snapshot_put(&archive, &group, &snapshot));
    CU_ASSERT(archive_points_put(&archive, &point, 1) && archive_set_put(&archive, &point));
    mem_free(snapshot.files);
}

static inline void put_set(uint64_t set, uint64_t index)
{
    put_set_from(set, index, index);
}

static inline uint64_t count_from(uint64_t key)
{
    struct archive_cursor cursor;
    struct archive_object object;
    uint64_t count = 0;
    archive_cursor_begin(&cursor, &tree, key);
    for (; archive_cursor_next(&cursor, &object); count++) {
        CU_ASSERT(object.key >= key);
        key = object.key + 1;
    }
    CU_ASSERT_FALSE(cursor.has_failed);
    return count;
}

static inline void expect_stop(uint64_t after, uint64_t last, enum archive_log_step expected)
{
    struct archive_log log;
    enum archive_log_step step;
    archive_log_begin(&log, &archive, &group, after);
    while ((step = archive_log_next(&log)) == ARCHIVE_LOG_ENTRY) {
        CU_ASSERT_EQUAL(log.current.entry.index, ++after);
    }
    CU_ASSERT_EQUAL(after, last);
    CU_ASSERT_EQUAL(step, expected);
    archive_log_close(&log);
}

/* The caller frees it with mem_free. */
static inline struct archiver *new_archiver(void)
{
    struct archiver *archiver = mem_alloc_zeroed(1, sizeof(*archiver));
    pthread_condattr_t monotonic;
    (void)pthread_condattr_init(&monotonic);
    (void)pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
    (void)pthread_cond_init(&archiver->changed, &monotonic);
    (void)pthread_mutex_init(&archiver->lock, NULL);
    return archiver;
}

#endif
