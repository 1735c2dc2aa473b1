/* archive_sweep.c -- see archive_sweep.h. */
#include "cli/archive/archive_sweep.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "cli/archive/archive_point.h"
#include "cli/archive/archive_snapshot.h"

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
        qsort(named.files, named.count, sizeof(*named.files), compare_pieces);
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

/* The order matters. A lease that is granted after the listing proves that no candidate belongs to
 * a successor, however late the deletion happens. The manifests are then read again, so that a
 * snapshot that is completed meanwhile keeps its pieces. */
static bool sweep_pieces(struct archive *archive, const struct archive_sweep *sweep,
                         const struct archive_group *group, uint64_t set)
{
    const struct archive_tree files = archive_tree_of(archive, ARCHIVE_FILES, group);
    struct archive_snapshot candidates = {.count = 0};
    struct archive_cursor cursor;
    struct archive_object object;
    archive_cursor_begin(&cursor, &files, set);
    while (archive_cursor_next(&cursor, &object)) {
        if (archive_piece_is_tagged(&object) &&
            (uint16_t)(object.detail - sweep->first_tag) < sweep->tags_count) {
            archive_snapshot_add(&candidates, object);
        }
    }
    bool is_done = !cursor.has_failed && spare_all_named(archive, group, set, &candidates);
    if (is_done && candidates.count > 0) {
        is_done = (sweep->confirm_lease(sweep->context) ||
                   archive_fail(archive, STORE_UNAVAILABLE, "shard 0 has not renewed the lease")) &&
                  spare_all_named(archive, group, set, &candidates) &&
                  archive_tree_delete_all(&files, candidates.files, candidates.count);
    }
    mem_free(candidates.files);
    return is_done || archive_is_damaged(archive);
}

static bool abort_uploads_in(struct archive *archive, enum archive_kind kind,
                             const struct archive_group *group, uint64_t age_seconds)
{
    const struct archive_tree tree = archive_tree_of(archive, kind, group);
    return archive_check(archive,
                         object_store_abort_uploads(archive->store, tree.folder, age_seconds));
}

/* The pieces of a snapshot whose manifest was lost look abandoned. */
static bool lacks_manifest(struct archive *archive, const struct archive_part *part, uint64_t set)
{
    struct archive_object manifest;
    return part != NULL &&
           (!archive_snapshot_find(archive, &part->group, part->cut, set, &manifest) ||
            manifest.key == 0);
}

bool archive_sweep(struct archive *archive, const struct archive_sweep *sweep)
{
    const struct archive_tree sets = archive_tree_of(archive, ARCHIVE_SETS, NULL);
    struct archive_object set;
    struct archive_point point = {.count = 0};
    struct archive_groups groups;
    bool is_done = archive_list_groups(archive, &groups) &&
                   archive_tree_find_last(&sets, sweep->from_set, &set) &&
                   (set.key == 0 || archive_set_load(archive, &set, &point));
    for (uint32_t i = 0; i < groups.count && is_done; i++) {
        const struct archive_group *group = &groups.items[i];
        const bool spares_set =
            lacks_manifest(archive, archive_point_group_part(&point, group), set.key);
        is_done = sweep_pieces(archive, sweep, group, set.key + spares_set);
    }
    for (uint32_t i = 0; i < groups.count && is_done; i++) {
        is_done = abort_uploads_in(archive, ARCHIVE_FILES, &groups.items[i], sweep->age_seconds) &&
                  abort_uploads_in(archive, ARCHIVE_LOG, &groups.items[i], sweep->age_seconds);
    }
    mem_free(groups.items);
    return is_done || archive_is_damaged(archive);
}
