/* test_archive_contents.c -- compressed objects, sound and hostile, and downloading ahead. */
#include "archive/archive_tree.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "archive/archive_snapshot.h"
#include "archive/archive_sweep.h"
#include "base/hash.h"
#include "base/mem.h"
#include "cli/archive/archive.h"
#include "cli/archive/archive_contents.h"
#include "cli/archive/archive_downloads.h"
#include "cli/store/store_zstd.h"
#include "lib/unit.h"
#include "unit/storage/fixture.h"

static struct fixture fixture;
static struct archive archive;
static struct archive_tree tree;
static struct buf got;

static void begin(void)
{
    fixture_init(&fixture);
    CU_ASSERT_FATAL(
        archive_open(&archive, &(struct archive_source){.location = fixture.directory}, NULL));
    tree = archive_tree_of(&archive, ARCHIVE_LOG, &(struct archive_group){0, {{7}}});
}

static void end(void)
{
    buf_deinit(&got);
    archive_close(&archive);
    fixture_deinit(&fixture);
}

static bool keep(void *context, struct slice bytes)
{
    buf_append_slice(context, bytes);
    return true;
}

static bool give(void *context, uint8_t *out, size_t size)
{
    memcpy(out, bytes_get_bytes(context, size).bytes, size);
    return true;
}

/* Stores the bytes as they are, under their right hash, and reads them back. */
static bool is_readable(struct slice stored, const char *error)
{
    const struct archive_object object = {2, 1, hash_bytes(0, stored), stored.size};
    char name[ARCHIVE_NAME_BYTES];
    buf_clear(&got);
    CU_ASSERT_EQUAL(
        object_store_put_bytes(archive.store, archive_tree_name(&tree, &object, name), stored),
        STORE_OK);
    const bool is_read = archive_tree_get(&tree, &object, keep, &got);
    CU_ASSERT(is_read || (archive_is_damaged(&archive) && strstr(archive.error, error) != NULL &&
                          strstr(archive.error, archive_tree_name(&tree, &object, name)) != NULL));
    return is_read;
}

static void compress_zeros(size_t size, struct buf *out)
{
    uint8_t *zeros = mem_alloc_zeroed(size, 1);
    buf_clear(out);
    buf_append_slice(out, ARCHIVE_COMPRESSED);
    store_zstd_compress(slice_of(zeros, size), out);
    mem_free(zeros);
}

UNIT_TEST(archive_contents, a_bad_frame_is_named_and_expands_no_further_than_its_limit)
{
    /* A frame's magic and header, and a last block that repeats "x" 16 times. */
#define FRAME(header) SLICE_LITERAL("QARC\2z\x28\xb5\x2f\xfd" header "\x83\0\0x")
    struct buf stored = {0};
    begin();
    CU_ASSERT(is_readable(FRAME("\x20\x10"), "") && buf_size(&got) == 16);
    CU_ASSERT(!is_readable(FRAME("\x20\x08"), "decompressed") && buf_size(&got) <= 8);
    CU_ASSERT_FALSE(is_readable(FRAME("\x20\x11"), "decompressed"));
    CU_ASSERT_FALSE(is_readable(FRAME("\0\0"), "decompressed"));               /* no size */
    CU_ASSERT_FALSE(is_readable(FRAME("\x80\x88\0\0\x40\0"), "decompressed")); /* window: 128 MiB */
    CU_ASSERT_FALSE(is_readable(FRAME("\xe0\0\0\0\0\0\1\0\0"), "would expand"));

    compress_zeros(ARCHIVE_CONTENTS_BYTES + 1, &stored);
    CU_ASSERT(!is_readable(buf_slice(&stored), "would expand") && buf_size(&got) == 0);
    compress_zeros(ARCHIVE_CONTENTS_BYTES, &stored);
    CU_ASSERT(is_readable(buf_slice(&stored), "") && buf_size(&got) == ARCHIVE_CONTENTS_BYTES);
    compress_zeros(1000, &stored);
    for (size_t size = ARCHIVE_COMPRESSED.size; size < buf_size(&stored); size++) {
        CU_ASSERT_FALSE(is_readable(slice_of(stored.bytes, size), "decompressed"));
    }
    store_zstd_compress(SLICE_LITERAL("a second frame"), &stored);
    CU_ASSERT_FALSE(is_readable(buf_slice(&stored), "decompressed"));

    CU_ASSERT(is_readable(SLICE_LITERAL("QARC\1l of version 0.4.0"), ""));
    CU_ASSERT(slice_equals(buf_slice(&got), SLICE_LITERAL("QARC\1l of version 0.4.0")));
    buf_deinit(&stored);
    end();
}

UNIT_TEST(archive_contents, a_large_entry_is_compressed_as_a_stream)
{
    struct buf contents = {0};
    begin();
    for (uint64_t i = 0; buf_size(&contents) <= ARCHIVE_CONTENTS_BYTES; i++) {
        bytes_put_u64(&contents, i % 16 == 0 ? hash_mix(1, i) : 0);
    }
    struct bytes_reader first = bytes_reader_of(buf_slice(&contents));
    struct bytes_reader second = first;
    struct archive_object object = {.key = 5, .detail = 5, .size = buf_size(&contents)};
    CU_ASSERT(archive_tree_put_large(&tree, &object, give, (void *const[]){&first, &second}));
    CU_ASSERT(object.size < buf_size(&contents) / 4);
    CU_ASSERT(archive_tree_get(&tree, &object, keep, &got));
    CU_ASSERT(slice_equals(buf_slice(&got), buf_slice(&contents)));
    buf_deinit(&contents);
    end();
}

UNIT_TEST(archive_contents, a_backup_that_would_expand_beyond_the_limit_is_not_compressed)
{
    const size_t size = 2 * (size_t)ARCHIVE_CONTENTS_BYTES;
    uint8_t *zeros = mem_alloc_zeroed(size, 1);
    const struct slice contents = slice_of(zeros, size);
    struct bytes_reader readers[] = {bytes_reader_of(contents), bytes_reader_of(contents)};
    struct archive_object object = {2, 1, hash_bytes(0, contents), size};
    begin();
    tree = archive_tree_of(&archive, ARCHIVE_BACKUPS, NULL);
    CU_ASSERT(archive_tree_put_large(&tree, &object, give, (void *[]){&readers[0], &readers[1]}));
    CU_ASSERT(object.size == size && archive_tree_get(&tree, &object, keep, &got));
    CU_ASSERT(slice_equals(buf_slice(&got), contents));
    mem_free(zeros);
    end();
}

UNIT_TEST(archive_contents, objects_that_are_fetched_ahead_keep_their_order_and_their_errors)
{
    enum { COUNT = 100, MISSING = 70 };
    struct archive_object objects[COUNT];
    struct archive_cursor cursor;
    struct archive_object object;
    char name[ARCHIVE_NAME_BYTES];
    begin();
    for (uint8_t i = 0; i < (uint8_t)COUNT; i++) {
        objects[i] = (struct archive_object){.key = 9000 * (i + UINT64_C(1)), .detail = 1};
        CU_ASSERT(archive_tree_put(&tree, &objects[i], slice_of(&i, 1)));
    }
    archive_cursor_begin(&cursor, &tree, 0);
    while (archive_cursor_next(&cursor, &object)) {
        archive_cursor_prefetch(&cursor, UINT64_MAX);
        CU_ASSERT(archive_tree_get(&tree, &object, keep, &got));
        CU_ASSERT_EQUAL(buf_slice(&got).bytes[buf_size(&got) - 1], buf_size(&got) - 1);
    }
    CU_ASSERT_EQUAL(buf_size(&got), COUNT);
    buf_clear(&got);
    objects[MISSING].hash++;
    CU_ASSERT_FALSE(archive_tree_get_all(&tree, objects, COUNT, keep, &got));
    CU_ASSERT(archive.outcome == STORE_MISSING && buf_size(&got) == MISSING);
    CU_ASSERT_PTR_NOT_NULL(
        strstr(archive.error, archive_tree_name(&tree, &objects[MISSING], name)));
    end();
}

UNIT_TEST(archive_downloads, a_sound_copy_replaces_a_download_until_the_restore_has_ended)
{
    struct archive_object objects[] = {{.key = 1, .detail = 1}, {.key = 2, .detail = 2}};
    char path[PATH_MAX];
    begin();
    CU_ASSERT(archive_tree_put(&tree, &objects[0], SLICE_LITERAL("a")));
    CU_ASSERT(archive_tree_put(&tree, &objects[1], SLICE_LITERAL("b")));
    archive.keeps_downloads = true;
    archive_downloads_begin(fixture.directory);
    CU_ASSERT(archive_tree_get_all(&tree, objects, 2, NULL, NULL));
    archive_downloads_end(true);

    CU_ASSERT(archive_tree_delete_all(&tree, objects, 1));
    (void)snprintf(path, sizeof(path), "%.1000s/" ARCHIVE_DOWNLOADS_NAME "/%016" PRIx64 "-%" PRIu64,
                   fixture.directory, objects[1].hash, objects[1].size);
    /* After a power failure, a file may have its size but not its contents. */
    CU_ASSERT(truncate(path, 1) == 0 && truncate(path, (off_t)objects[1].size) == 0);
    archive_downloads_begin(fixture.directory);
    CU_ASSERT(archive_tree_get_all(&tree, objects, 2, keep, &got));
    CU_ASSERT(slice_equals(buf_slice(&got), SLICE_LITERAL("ab")));
    archive_downloads_end(false);
    CU_ASSERT(access(path, F_OK) != 0 && !archive_tree_get(&tree, &objects[0], NULL, NULL));
    end();
}

UNIT_TEST(archive_snapshot, shares_only_files_whose_pieces_are_all_there)
{
    struct archive_snapshot earlier = {.count = 0};
    struct archive_snapshot snapshot = {.count = 0};
    archive_snapshot_add(&earlier, (struct archive_object){1, 500, 6, 500}); /* of version 0.4.0 */
    archive_snapshot_add(&earlier, (struct archive_object){1, archive_piece_detail(7, 0), 1, 1});
    CU_ASSERT_FALSE(archive_snapshot_share(&snapshot, &earlier, ARCHIVE_PIECE_BYTES + 1, 7));
    archive_snapshot_add(
        &earlier, (struct archive_object){1, archive_piece_detail(7, ARCHIVE_PIECE_BYTES), 2, 1});
    CU_ASSERT(archive_snapshot_share(&snapshot, &earlier, ARCHIVE_PIECE_BYTES + 1, 7));
    CU_ASSERT_FALSE(archive_snapshot_share(&snapshot, &earlier, 500, 8));
    CU_ASSERT(archive_snapshot_share(&snapshot, &earlier, 500, 6) && snapshot.count == 3);
    mem_free(earlier.files);
    mem_free(snapshot.files);
}

static const struct archive_group first_group = {0, {{7}}};

static struct archive_object put_piece(uint64_t detail)
{
    struct archive_object piece = {.key = 1, .detail = detail};
    tree = archive_tree_of(&archive, ARCHIVE_FILES, &first_group);
    CU_ASSERT(archive_tree_put(&tree, &piece, slice_of("piece", 5)));
    return piece;
}

static bool commit_piece(struct archive_object *piece, uint64_t index)
{
    const struct archive_snapshot snapshot = {index, 1, 5, piece, 1, 1};
    return archive_snapshot_may_commit(&archive, &first_group, &snapshot,
                                       (uint16_t)piece->detail) &&
           archive_snapshot_put(&archive, &first_group, &snapshot);
}

static bool can_share_file(void)
{
    struct archive_snapshot earlier;
    struct archive_snapshot snapshot = {.count = 0};
    CU_ASSERT(archive_snapshot_load_present(&archive, &first_group, 1, &earlier));
    const bool is_shared = archive_snapshot_share(&snapshot, &earlier, 5, 7);
    mem_free(earlier.files);
    mem_free(snapshot.files);
    return is_shared;
}

UNIT_TEST(archive_snapshot, a_truncated_piece_is_uploaded_again)
{
    char name[ARCHIVE_NAME_BYTES];
    char path[2 * PATH_MAX];
    begin();
    struct archive_object piece = put_piece(archive_piece_tag(archive_piece_detail(7, 0), 1));
    CU_ASSERT(commit_piece(&piece, 1) && can_share_file());
    (void)snprintf(path, sizeof(path), "%s/%s", fixture.directory,
                   archive_tree_name(&tree, &piece, name));
    CU_ASSERT(truncate(path, 1) == 0 && !can_share_file());
    piece = put_piece(archive_piece_tag(archive_piece_detail(7, 0), 2));
    CU_ASSERT(commit_piece(&piece, 2) && can_share_file());
    end();
}

static bool exists(const struct archive_object *piece)
{
    return archive_tree_get(&tree, piece, NULL, NULL);
}

UNIT_TEST(archive_sweep, an_upload_either_keeps_its_pieces_or_cannot_commit)
{
    begin();
    struct archive_object own = put_piece(archive_piece_tag(0, ARCHIVE_TAG_LAST));
    struct archive_object incomplete = put_piece(archive_piece_tag(0, 2));
    struct archive_object kept[] = {put_piece(archive_piece_tag(0, 4)),
                                    put_piece(archive_piece_tag(0, 4 | ARCHIVE_TAG_LAST)),
                                    put_piece(archive_piece_tag(0, 6)), put_piece(8)};
    CU_ASSERT(commit_piece(&kept[2], 1));
    struct archive_sweep sweep = {.first_tag = UINT16_MAX - 1, .end_tag = 2};
    CU_ASSERT(archive_sweep(&archive, &sweep) && !exists(&own) && exists(&incomplete));
    sweep.includes_others = true;
    CU_ASSERT(archive_sweep(&archive, &sweep) && !exists(&incomplete));
    for (int i = 0; i < 4; i++) {
        CU_ASSERT(exists(&kept[i]));
    }
    incomplete = put_piece(incomplete.detail); /* as if its deletion were delayed */
    CU_ASSERT_FALSE(commit_piece(&incomplete, 2));
    CU_ASSERT(commit_piece(&kept[0], 2));
    end();
}
