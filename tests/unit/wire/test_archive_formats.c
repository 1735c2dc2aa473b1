/* test_archive_formats.c -- runs of entries, and marks. */
#include "lib/unit.h"
#include "wire/entry_payload.h"
#include "wire/entry_run.h"
#include "wire/shard/shard_mark.h"

UNIT_TEST(entry_run, the_encoding_is_frozen)
{
    struct buf run = {0};
    struct raft_entry entry = {300, 2, RAFT_ENTRY_COMMAND, 0, blob_copy(SLICE_LITERAL("ab"))};
    entry_run_put(&run, &entry);
    entry_run_put(&run, &(struct raft_entry){.index = 301, .term = 3, .type = RAFT_ENTRY_NOOP});
    CU_ASSERT(slice_equals(buf_slice(&run), SLICE_LITERAL("\xac\2\2\2\2ab\xad\2\3\1\0")));
    for (size_t size = 0; size <= buf_size(&run); size++) {
        struct bytes_reader reader = bytes_reader_of(slice_of(run.bytes, size));
        struct entry_run_head head;
        struct slice payload;
        uint64_t count = 0;
        for (; entry_run_next(&reader, &head, &payload); count++) {
            struct raft_entry copy = entry_run_copy(&head, payload);
            CU_ASSERT(copy.index == 300 + count && copy.term == 2 + count);
            CU_ASSERT(count == 0 ? slice_equals(blob_slice(copy.payload), SLICE_LITERAL("ab"))
                                 : copy.payload == NULL);
            blob_release(copy.payload);
        }
        CU_ASSERT_EQUAL(count, (uint64_t)(size >= 7) + (size == 12));
        CU_ASSERT_EQUAL(reader.bad, size != 0 && size != 7 && size != 12);
    }
    buf_clear(&run);
    entry_run_put_head(&run, &(struct entry_run_head){UINT64_MAX, UINT64_MAX, 1, UINT32_MAX});
    CU_ASSERT_EQUAL(buf_size(&run), ENTRY_RUN_HEAD_BYTES_MAX);
    blob_release(entry.payload);
    buf_deinit(&run);
}

UNIT_TEST(entry_run, invalid_heads_are_refused)
{
    const struct slice heads[] = {SLICE_LITERAL("\0\1\1\0"), SLICE_LITERAL("\1\1\0\0"),
                                  SLICE_LITERAL("\1\1\x63\0"),
                                  SLICE_LITERAL("\1\1\2\x80\x80\x80\x80\x10")};
    for (size_t i = 0; i < sizeof(heads) / sizeof(heads[0]); i++) {
        struct bytes_reader reader = bytes_reader_of(heads[i]);
        struct entry_run_head head;
        CU_ASSERT(!entry_run_get_head(&reader, &head) && reader.bad);
    }
}

static struct raft_entry entry_of(const struct shard_step *step)
{
    struct buf bytes = {0};
    entry_payload_set_header(buf_reserve(&bytes, ENTRY_PAYLOAD_HEADER_BYTES),
                             &(struct entry_header){.kind = ENTRY_SHARD});
    buf_commit(&bytes, ENTRY_PAYLOAD_HEADER_BYTES);
    shard_step_encode(step, &bytes);
    struct raft_entry entry = {1, 1, RAFT_ENTRY_COMMAND, 0, blob_copy(buf_slice(&bytes))};
    buf_deinit(&bytes);
    return entry;
}

UNIT_TEST(shard_mark, a_mark_reads_back)
{
    struct shard_mark mark = {.number = 9, .previous = 6, .time_ms = 1700, .applied_index = 40};
    struct shard_mark read;
    struct buf bytes = {0};
    mark.shard = 3;
    mark.tag = 77;
    mark.members = 1 | UINT64_C(1) << (LIMIT_SHARDS - 1);
    mark.tags[LIMIT_SHARDS - 1] = 9999999;
    struct shard_step step = shard_mark_encode(&mark, &bytes);
    struct raft_entry entry = entry_of(&step);
    CU_ASSERT_FATAL(shard_mark_read(&entry, &read) && shard_mark_is_for_archive(&entry));
    CU_ASSERT(read.number == 9 && read.previous == 6 && read.time_ms == 1700);
    CU_ASSERT(read.applied_index == 40 && read.shard == 3 && read.tag == 77);
    CU_ASSERT(read.members == mark.members && memcmp(read.tags, mark.tags, sizeof(mark.tags)) == 0);
    for (uint64_t point = 0; point < 12; point++) {
        CU_ASSERT_EQUAL(shard_mark_cuts(&read, point), point >= 7 && point <= 9);
    }
    read.previous = 0;
    CU_ASSERT_FALSE(shard_mark_cuts(&read, 9));
    entry.type = RAFT_ENTRY_CONFIGURATION;
    CU_ASSERT(!shard_mark_read(&entry, &read) && !shard_mark_is_for_archive(&entry));
    blob_release(entry.payload);
    buf_deinit(&bytes);
}

UNIT_TEST(shard_mark, other_steps_and_damaged_marks_are_no_marks)
{
    const struct shard_step steps[] = {
        {.type = STEP_DEFER_COMMITS, .bytes = SLICE_LITERAL("\0")},
        {.type = STEP_ARCHIVED, .bytes = SLICE_LITERAL("\0")},
        {.type = STEP_MARK},
        {.type = STEP_MARK, .bytes = SLICE_LITERAL("\0\1")},     /* a member without a tag */
        {.type = STEP_MARK, .bytes = SLICE_LITERAL("\0\x7f\1")}, /* no such shard */
    };
    for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
        struct shard_mark read;
        struct raft_entry entry = entry_of(&steps[i]);
        CU_ASSERT_FALSE(shard_mark_read(&entry, &read));
        CU_ASSERT_EQUAL(shard_mark_is_for_archive(&entry), i > 0);
        blob_release(entry.payload);
    }
}
