/* archive_snapshot.c -- see archive_snapshot.h. */
#include "archive/archive_snapshot.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/hash.h"
#include "base/mem.h"

enum { KIND = 's' };

void archive_snapshot_add(struct archive_snapshot *snapshot, struct archive_object piece)
{
    snapshot->files =
        mem_grow(snapshot->files, snapshot->count, &snapshot->capacity, sizeof(*snapshot->files));
    snapshot->files[snapshot->count++] = piece;
}

uint64_t archive_piece_detail(uint64_t file_hash, uint64_t offset)
{
    return hash_mix(file_hash, offset) >> 1;
}

uint64_t archive_piece_tag(uint64_t detail, uint16_t tag)
{
    return UINT64_C(1) << 63 | (detail & ~(uint64_t)UINT16_MAX) | tag;
}

bool archive_piece_is_tagged(const struct archive_object *piece)
{
    return piece->detail >> 63 != 0;
}

bool archive_snapshot_share(struct archive_snapshot *snapshot,
                            const struct archive_snapshot *earlier, uint64_t file_bytes,
                            uint64_t file_hash)
{
    const uint32_t count = snapshot->count;
    uint64_t offset = 0;
    for (uint32_t i = 0; i < earlier->count && offset < file_bytes; i++) {
        const struct archive_object *piece = &earlier->files[i];
        const bool is_whole = offset == 0 && piece->size == file_bytes && piece->hash == file_hash;
        const uint64_t detail = archive_piece_detail(file_hash, offset);
        if (is_whole || piece->detail == detail ||
            piece->detail == archive_piece_tag(detail, (uint16_t)piece->detail)) {
            archive_snapshot_add(snapshot, *piece);
            offset += is_whole ? file_bytes : ARCHIVE_PIECE_BYTES;
        }
    }
    snapshot->count = offset < file_bytes ? count : snapshot->count;
    return offset >= file_bytes;
}

uint32_t archive_snapshot_find_last_new(const struct archive_snapshot *files,
                                        const struct archive_snapshot *earlier)
{
    struct archive_snapshot shared = {.count = 0};
    uint32_t at = files->count - 1;
    while (at > 0 &&
           archive_snapshot_share(&shared, earlier, files->files[at].size, files->files[at].hash)) {
        at--;
    }
    mem_free(shared.files);
    return at;
}

bool archive_snapshot_put(struct archive *archive, const struct archive_group *group,
                          const struct archive_snapshot *snapshot)
{
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_SNAPSHOTS, group);
    struct archive_object manifest = {.key = snapshot->index, .detail = snapshot->set};
    struct buf bytes = {0};
    archive_put_header(archive, KIND, &bytes);
    shard_id_encode(&group->id, &bytes);
    bytes_put_u64(&bytes, snapshot->index);
    bytes_put_u64(&bytes, snapshot->set);
    bytes_put_u64(&bytes, 0);
    bytes_put_u64(&bytes, snapshot->bytes);
    for (uint32_t i = 0; i < snapshot->count; i++) {
        bytes_put_u64(&bytes, snapshot->files[i].detail);
        bytes_put_u64(&bytes, snapshot->files[i].hash);
        bytes_put_u64(&bytes, snapshot->files[i].size);
    }
    bool is_put = archive_tree_put(&tree, &manifest, buf_slice(&bytes));
    buf_deinit(&bytes);
    return is_put;
}

bool archive_snapshot_may_commit(struct archive *archive, const struct archive_group *group,
                                 const struct archive_snapshot *snapshot, uint16_t tag)
{
    const struct archive_tree notes = archive_tree_of(archive, ARCHIVE_ABANDONED, group);
    struct archive_cursor cursor;
    struct archive_object note;
    archive_cursor_begin(&cursor, &notes, snapshot->set);
    while (archive_cursor_next(&cursor, &note) && note.key == snapshot->set) {
        if (note.detail == tag) {
            return archive_fail(archive, STORE_UNAVAILABLE,
                                "another archiver has cancelled the upload of a snapshot");
        }
    }
    return !cursor.has_failed && archive_snapshot_check_listing(archive, group, snapshot);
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
    struct bytes_reader ahead = reader;
    const bool has_pieces = bytes_get_u64(&ahead) == 0;
    if (has_pieces) {
        out->bytes = bytes_get_u64(&ahead);
        reader = ahead;
    }
    while (is_loaded && !reader.bad && bytes_left(&reader) > 0) {
        struct archive_object piece = {.key = out->set, .detail = bytes_get_u64(&reader)};
        piece.hash = bytes_get_u64(&reader);
        piece.size = has_pieces ? bytes_get_u64(&reader) : piece.detail;
        out->bytes += has_pieces ? 0 : piece.size;
        archive_snapshot_add(out, piece);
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
                       bool fails_on_size, bool *is_present)
{
    struct archive_cursor cursor;
    struct archive_object object;
    archive_cursor_begin(&cursor, tree, snapshot->set);
    while (archive_cursor_next(&cursor, &object) && object.key == snapshot->set) {
        for (uint32_t i = 0; i < snapshot->count; i++) {
            const bool is_it = memcmp(&snapshot->files[i], &object, sizeof(object)) == 0;
            const bool is_intact = is_it && archive_cursor_check_size(&cursor);
            if (is_it && !is_intact && fails_on_size) {
                return false;
            }
            is_present[i] |= is_intact;
        }
    }
    return !cursor.has_failed;
}

bool archive_snapshot_load_present(struct archive *archive, const struct archive_group *group,
                                   uint64_t set, struct archive_snapshot *out)
{
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_FILES, group);
    struct archive_object object;
    *out = (struct archive_snapshot){.count = 0};
    if (!archive_snapshot_find(archive, group, UINT64_MAX, set, &object)) {
        return false;
    }
    if (object.detail != set || !archive_snapshot_load(archive, group, &object, out)) {
        out->count = 0;
        return object.detail != set || archive_is_damaged(archive);
    }
    bool *is_present = mem_alloc_zeroed(out->count, sizeof(*is_present));
    const bool is_listed = find_files(&tree, out, false, is_present);
    uint32_t count = 0;
    for (uint32_t i = 0; i < out->count; i++) {
        out->files[count] = out->files[i];
        count += is_present[i];
    }
    out->count = count;
    mem_free(is_present);
    return is_listed;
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

bool archive_snapshot_find_for(struct archive *archive, const struct archive_part *part,
                               uint64_t set_min, struct archive_object *out)
{
    return archive_snapshot_find(archive, &part->group, part->cut, set_min, out) &&
           (out->key != 0 || archive_snapshot_lacks(archive, &part->group, part->snapshot));
}
