/* archive_sweep.c -- see archive_sweep.h. */
#include "archive/archive_sweep.h"

#include <stdlib.h>
#include <string.h>

#include "archive/archive_snapshot.h"
#include "base/mem.h"
#include "base/sort.h"

static int compare_pieces(const void *one, const void *other)
{
    return memcmp(one, other, sizeof(struct archive_object));
}

/* Removes the pieces that the manifest names from the candidates. */
static bool spare_named(struct archive *archive, const struct archive_group *group,
                        const struct archive_object *manifest, struct archive_snapshot *candidates)
{
    struct archive_snapshot named;
    const bool is_loaded = archive_snapshot_load(archive, group, manifest, &named);
    if (is_loaded) {
        sort_stable(named.files, named.count, sizeof(*named.files), compare_pieces);
        for (uint32_t i = candidates->count; i-- > 0;) {
            struct archive_object *piece = &candidates->files[i];
            if (bsearch(piece, named.files, named.count, sizeof(*piece), compare_pieces) != NULL) {
                *piece = candidates->files[--candidates->count];
            }
        }
    }
    mem_free(named.files);
    return is_loaded;
}

static bool spare_all_named(struct archive *archive, const struct archive_group *group,
                            uint64_t set, struct archive_snapshot *candidates)
{
    const struct archive_tree manifests = archive_tree_of(archive, ARCHIVE_SNAPSHOTS, group);
    struct archive_cursor cursor;
    struct archive_object object;
    bool is_done = true;
    archive_cursor_begin(&cursor, &manifests, 0);
    while (is_done && candidates->count > 0 && archive_cursor_next(&cursor, &object)) {
        is_done = object.detail < set || spare_named(archive, group, &object, candidates);
    }
    return is_done && !cursor.has_failed;
}

/* Lists the tagged pieces that no manifest names: either the caller's own, or all others. */
static bool list_unnamed(struct archive *archive, const struct archive_sweep *sweep,
                         const struct archive_group *group, bool wants_own,
                         struct archive_snapshot *out)
{
    const struct archive_tree files = archive_tree_of(archive, ARCHIVE_FILES, group);
    struct archive_cursor cursor;
    struct archive_object piece;
    out->count = 0;
    archive_cursor_begin(&cursor, &files, sweep->from_set);
    while (archive_cursor_next(&cursor, &piece)) {
        const bool is_own = (uint16_t)(piece.detail - sweep->first_tag) <
                            (uint16_t)(sweep->end_tag - sweep->first_tag);
        if (archive_piece_is_tagged(&piece) && is_own == wants_own) {
            archive_snapshot_add(out, piece);
        }
    }
    return !cursor.has_failed && spare_all_named(archive, group, sweep->from_set, out);
}

/* Deletes the caller's abandoned pieces. It writes no note, so it also works on a full store. */
static bool sweep_own(struct archive *archive, const struct archive_sweep *sweep,
                      const struct archive_group *group)
{
    const struct archive_tree files = archive_tree_of(archive, ARCHIVE_FILES, group);
    struct archive_snapshot pieces = {.count = 0};
    const bool is_done = list_unnamed(archive, sweep, group, true, &pieces) &&
                         archive_tree_delete_all(&files, pieces.files, pieces.count);
    mem_free(pieces.files);
    return is_done || archive_is_damaged(archive);
}

static uint16_t tag_of(const struct archive_object *piece)
{
    return (uint16_t)(piece->detail & ~(uint64_t)ARCHIVE_TAG_LAST);
}

/* Moves the pieces of one upload to out. Returns whether its last piece is among them. */
static bool take_upload(struct archive_snapshot *pieces, struct archive_object member,
                        struct archive_snapshot *out)
{
    bool is_complete = false;
    out->count = 0;
    for (uint32_t i = pieces->count; i-- > 0;) {
        struct archive_object *piece = &pieces->files[i];
        if (piece->key == member.key && tag_of(piece) == tag_of(&member)) {
            is_complete |= (piece->detail & ARCHIVE_TAG_LAST) != 0;
            archive_snapshot_add(out, *piece);
            *piece = pieces->files[--pieces->count];
        }
    }
    return is_complete;
}

static bool sweep_others(struct archive *archive, struct archive_sweep *sweep,
                         const struct archive_group *group)
{
    const struct archive_tree files = archive_tree_of(archive, ARCHIVE_FILES, group);
    const struct archive_tree notes = archive_tree_of(archive, ARCHIVE_ABANDONED, group);
    struct archive_snapshot before = {.count = 0};
    struct archive_snapshot after = {.count = 0};
    struct archive_snapshot upload = {.count = 0};
    bool is_done = list_unnamed(archive, sweep, group, false, &before);
    while (is_done && before.count > 0) {
        const struct archive_object piece = before.files[0];
        if (!take_upload(&before, piece, &upload)) {
            sweep->has_abandoned = true;
            is_done = archive_tree_put_note(&notes, piece.key, tag_of(&piece), "") &&
                      list_unnamed(archive, sweep, group, false, &after) &&
                      (take_upload(&after, piece, &upload) ||
                       archive_tree_delete_all(&files, upload.files, upload.count));
        }
    }
    mem_free(before.files);
    mem_free(after.files);
    mem_free(upload.files);
    return is_done || archive_is_damaged(archive);
}

static bool abort_uploads_in(struct archive *archive, enum archive_kind kind,
                             const struct archive_group *group, uint64_t age_seconds)
{
    const struct archive_tree tree = archive_tree_of(archive, kind, group);
    return archive_check(archive, archive->host->abort_uploads(archive, tree.folder, age_seconds));
}

bool archive_sweep(struct archive *archive, struct archive_sweep *sweep)
{
    struct archive_groups groups;
    bool is_done = archive_list_groups(archive, &groups);
    for (uint32_t i = 0; i < groups.count && is_done && sweep->first_tag != sweep->end_tag; i++) {
        is_done = sweep_own(archive, sweep, &groups.items[i]);
    }
    for (uint32_t i = 0; i < groups.count && is_done && sweep->includes_others; i++) {
        is_done = sweep_others(archive, sweep, &groups.items[i]);
    }
    for (uint32_t i = 0; i < groups.count && is_done && sweep->includes_others; i++) {
        is_done = abort_uploads_in(archive, ARCHIVE_FILES, &groups.items[i], sweep->age_seconds) &&
                  abort_uploads_in(archive, ARCHIVE_LOG, &groups.items[i], sweep->age_seconds);
    }
    mem_free(groups.items);
    return is_done || archive_is_damaged(archive);
}
