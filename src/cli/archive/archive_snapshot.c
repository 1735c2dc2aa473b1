/* archive_snapshot.c -- see archive_snapshot.h. */
#include "cli/archive/archive_snapshot.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"

enum { KIND = 's' };

void archive_snapshot_add_file(struct archive_snapshot *snapshot, uint64_t bytes, uint64_t hash)
{
    snapshot->files =
        mem_grow(snapshot->files, snapshot->count, &snapshot->capacity, sizeof(*snapshot->files));
    snapshot->files[snapshot->count++] = (struct archive_object){snapshot->set, bytes, hash, bytes};
    snapshot->bytes += bytes;
}

bool archive_snapshot_put(struct archive *archive, const struct archive_group *group,
                          const struct archive_snapshot *snapshot)
{
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_SNAPSHOTS, group);
    struct archive_object object = {.key = snapshot->index, .detail = snapshot->set};
    struct buf bytes = {0};
    archive_put_header(archive, KIND, &bytes);
    shard_id_encode(&group->id, &bytes);
    bytes_put_u64(&bytes, snapshot->index);
    bytes_put_u64(&bytes, snapshot->set);
    for (uint32_t i = 0; i < snapshot->count; i++) {
        bytes_put_u64(&bytes, snapshot->files[i].detail);
        bytes_put_u64(&bytes, snapshot->files[i].hash);
    }
    bool is_put = archive_tree_put(&tree, &object, buf_slice(&bytes));
    buf_deinit(&bytes);
    return is_put;
}

bool archive_snapshot_load(struct archive *archive, const struct archive_group *group,
                           const struct archive_object *object, struct archive_snapshot *out)
{
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_SNAPSHOTS, group);
    struct buf bytes = {0};
    struct bytes_reader reader;
    struct shard_id id;
    bool is_loaded = archive_tree_load(&tree, object, KIND, &bytes, &reader);
    shard_id_decode(&reader, &id);
    *out = (struct archive_snapshot){.index = bytes_get_u64(&reader)};
    out->set = bytes_get_u64(&reader);
    while (is_loaded && !reader.bad && bytes_left(&reader) > 0) {
        uint64_t size = bytes_get_u64(&reader);
        archive_snapshot_add_file(out, size, bytes_get_u64(&reader));
    }
    buf_deinit(&bytes);
    return is_loaded &&
           ((!reader.bad && out->count > 0 && shard_id_equals(&id, &group->id) &&
             out->index == object->key && out->set == object->detail) ||
            archive_tree_damaged(&tree, object, "describes another snapshot than its name says"));
}

bool archive_snapshot_find(struct archive *archive, const struct archive_group *group,
                           uint64_t index_max, uint64_t set_min, struct archive_object *out)
{
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_SNAPSHOTS, group);
    struct archive_cursor cursor;
    struct archive_object object;
    *out = (struct archive_object){.key = 0};
    archive_cursor_begin(&cursor, &tree, 0);
    while (archive_cursor_next(&cursor, &object) && object.key <= index_max) {
        *out = object.detail >= set_min ? object : *out;
    }
    return !cursor.has_failed;
}

bool archive_snapshot_find_older(struct archive *archive, const struct archive_group *group,
                                 uint64_t set_min, struct archive_object *object)
{
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_SNAPSHOTS, group);
    const struct archive_object newer = *object;
    struct archive_cursor cursor;
    struct archive_object listed;
    *object = (struct archive_object){.key = 0};
    archive_cursor_begin(&cursor, &tree, 0);
    while (archive_cursor_next(&cursor, &listed) &&
           (listed.key != newer.key         ? listed.key < newer.key
            : listed.detail != newer.detail ? listed.detail < newer.detail
                                            : listed.hash < newer.hash)) {
        *object = listed.detail >= set_min ? listed : *object;
    }
    return !cursor.has_failed;
}

static bool find_files(const struct archive_tree *tree, const struct archive_snapshot *snapshot,
                       bool checks_sizes, bool *is_present)
{
    struct archive_cursor cursor;
    struct archive_object object;
    archive_cursor_begin(&cursor, tree, snapshot->set);
    while (archive_cursor_next(&cursor, &object) && object.key == snapshot->set) {
        for (uint32_t i = 0; i < snapshot->count; i++) {
            const bool is_it = memcmp(&snapshot->files[i], &object, sizeof(object)) == 0;
            if (is_it && checks_sizes && !archive_cursor_check_size(&cursor)) {
                return false;
            }
            is_present[i] |= is_it;
        }
    }
    return !cursor.has_failed;
}

bool archive_snapshot_find_files(struct archive *archive, const struct archive_group *group,
                                 const struct archive_snapshot *snapshot, bool *is_present)
{
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_FILES, group);
    return find_files(&tree, snapshot, false, is_present);
}

bool archive_snapshot_check_listing(struct archive *archive, const struct archive_group *group,
                                    const struct archive_snapshot *snapshot)
{
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_FILES, group);
    bool *is_present = mem_alloc_zeroed(snapshot->count, sizeof(*is_present));
    bool is_whole = find_files(&tree, snapshot, true, is_present);
    for (uint32_t i = 0; i < snapshot->count && is_whole; i++) {
        is_whole = is_present[i] || archive_tree_damaged(&tree, &snapshot->files[i], "is missing");
    }
    mem_free(is_present);
    return is_whole;
}

bool archive_snapshot_lacks(struct archive *archive, const struct archive_group *group,
                            uint64_t index)
{
    char what[96];
    (void)snprintf(what, sizeof(what), "is missing the snapshot of index %" PRIu64, index);
    return archive_damaged(archive, archive_tree_of(archive, ARCHIVE_SNAPSHOTS, group).folder,
                           what);
}
