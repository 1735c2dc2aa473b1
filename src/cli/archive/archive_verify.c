/* archive_verify.c -- see archive_verify.h.
 *
 * An archiver may be writing meanwhile. So the newest point is looked up first, and later ones are
 * ignored.
 */
#include "cli/archive/archive_verify.h"

#include <inttypes.h>

#include "archive/archive_log.h"
#include "archive/archive_ranges.h"
#include "archive/archive_retention.h"
#include "archive/archive_snapshot.h"
#include "archive/archive_timeline.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "cli/archive/archive_fetch.h"
#include "cli/archive/archive_progress.h"
#include "cli/archive/archive_until.h"
#include "cli/ctl_scratch.h"

#define TIME(unix_ms) archive_time_text(unix_ms).text

enum { ATTEMPTS = 4 }; /* while retention is at work */

enum fault_kind { FAULT_DAMAGE, FAULT_HOLE, FAULT_GAP };

/* Entries that a restore cannot read. A hole is reported once it is known that a point needs it,
 * because retention leaves holes at the beginning of a log. */
struct fault {
    uint64_t first;
    uint64_t last;
    enum fault_kind kind;
};

struct checked {
    struct archive_object object;
    bool is_sound;
};

struct checked_list {
    struct checked *items;
    uint32_t count;
    uint32_t capacity;
};

struct checked_group {
    struct archive_group group;
    struct checked_list snapshots;
    uint64_t lacked_snapshot; /* the last one that was reported */
    struct fault *faults;
    uint32_t faults_count;
    uint32_t faults_capacity;
};

struct verifying {
    struct archive_choice choice; /* has the archive */
    struct archive *archive;
    archive_check_backup *check;
    uint64_t damaged; /* findings */
    bool has_failed;  /* the store cannot be read; the archive has the error */
    bool has_any;     /* something can be restored */
    /* Of one cluster. */
    struct archive_object oldest_set;
    bool is_expiring;      /* any of the objects before that set may remain */
    bool is_kept;          /* a note in kept/ names that set, so earlier objects have expired */
    int64_t newest_set_ms; /* the time of its point */
    struct checked_group *groups;
    uint32_t groups_count;
};

/* Takes the result of a check. */
static bool note(struct verifying *verifying, bool is_sound)
{
    if (!is_sound && !verifying->has_failed && archive_is_damaged(verifying->archive)) {
        archive_progress_hide();
        (void)archive_complain(verifying->archive);
        verifying->damaged++;
    } else if (!is_sound) {
        verifying->has_failed = true;
    }
    return is_sound;
}

static void add_checked(struct checked_list *list, const struct archive_object *object,
                        bool is_sound)
{
    list->items = mem_grow(list->items, list->count, &list->capacity, sizeof(*list->items));
    list->items[list->count++] = (struct checked){*object, is_sound};
}

static bool count_bytes(void *context, struct slice bytes)
{
    (void)context;
    archive_progress_add(bytes.size);
    return true;
}

/* ---- Snapshots ---- */

/* The snapshots of a set share files, each of which is read once. */
static bool check_files(struct verifying *verifying, const struct archive_tree *tree,
                        struct archive_snapshot *snapshot, struct checked_list *files)
{
    bool is_sound = true;
    uint32_t count = 0;
    for (uint32_t i = 0; i < snapshot->count; i++) {
        const struct archive_object *file = &snapshot->files[i];
        uint32_t at = files->count;
        while (at > 0 && files->items[at - 1].object.key == file->key &&
               memcmp(&files->items[at - 1].object, file, sizeof(*file)) != 0) {
            at--;
        }
        if (at > 0 && files->items[at - 1].object.key == file->key) {
            is_sound &= files->items[at - 1].is_sound;
        } else {
            snapshot->files[count++] = *file;
        }
    }
    for (uint32_t i = 0, announced = 0; i < count && !verifying->has_failed; i++) {
        const struct archive_object *file = &snapshot->files[i];
        archive_tree_prefetch(tree, snapshot->files, i, count, &announced);
        add_checked(files, file, note(verifying, archive_tree_get(tree, file, count_bytes, NULL)));
        is_sound &= files->items[files->count - 1].is_sound;
    }
    return is_sound;
}

static void check_snapshots(struct verifying *verifying, struct checked_group *checked)
{
    struct archive *archive = verifying->archive;
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_SNAPSHOTS, &checked->group);
    const struct archive_tree file_tree = archive_tree_of(archive, ARCHIVE_FILES, &checked->group);
    struct checked_list files = {.items = NULL};
    struct archive_cursor cursor;
    struct archive_object object;
    archive_progress_begin(0, "shard %u: checking the snapshots", checked->group.number);
    archive_cursor_begin(&cursor, &tree, 0);
    while (!verifying->has_failed && archive_cursor_next(&cursor, &object)) {
        struct archive_snapshot snapshot;
        if (object.detail < verifying->oldest_set.key) {
            continue;
        }
        archive_cursor_prefetch(&cursor, UINT64_MAX);
        const bool is_sound =
            note(verifying, archive_snapshot_load(archive, &checked->group, &object, &snapshot)) &&
            check_files(verifying, &file_tree, &snapshot, &files);
        add_checked(&checked->snapshots, &object, is_sound);
        mem_free(snapshot.files);
    }
    verifying->has_failed |= cursor.has_failed;
    mem_free(files.items);
}

/* ---- The log ---- */

static void add_fault(struct checked_group *checked, struct fault fault)
{
    checked->faults =
        mem_grow(checked->faults, checked->faults_count, &checked->faults_capacity, sizeof(fault));
    checked->faults[checked->faults_count++] = fault;
}

/* Another archiver's segment may cover what earlier ones lack. */
static void fill_holes(struct checked_group *checked, uint64_t first)
{
    for (uint32_t i = checked->faults_count; i > 0 && checked->faults[i - 1].last >= first; i--) {
        struct fault *fault = &checked->faults[i - 1];
        fault->last = fault->kind == FAULT_DAMAGE ? fault->last : first - 1;
    }
}

/* Retention deletes the log before a group's first snapshot, and all of a former shard's. */
static uint64_t find_log_start(const struct verifying *verifying,
                               const struct checked_group *checked)
{
    if (checked->snapshots.count == 0) {
        return verifying->is_expiring ? UINT64_MAX : 0;
    }
    return verifying->is_expiring || verifying->is_kept ? checked->snapshots.items[0].object.key
                                                        : 0;
}

static void check_log(struct verifying *verifying, struct checked_group *checked)
{
    struct archive *archive = verifying->archive;
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_LOG, &checked->group);
    struct archive_segment segment = {.keeps_large = false};
    struct archive_cursor cursor;
    struct archive_object object;
    struct archive_span before = {.last = 0};
    archive_progress_begin(0, "shard %u: checking the log", checked->group.number);
    archive_cursor_begin(&cursor, &tree, find_log_start(verifying, checked));
    while (!verifying->has_failed && archive_cursor_next(&cursor, &object)) {
        archive_cursor_prefetch(&cursor, UINT64_MAX);
        const bool is_loaded =
            archive_segment_load_listed(&cursor, &checked->group, &object, &segment);
        const bool has_hole = object.detail > before.last + 1;
        const bool is_sound = note(
            verifying,
            is_loaded &&
                (has_hole || archive_segment_follows(&segment, before.last, before.last_checksum) ||
                 archive_log_differs(&tree, &object)));
        const uint64_t start = is_sound && before.last != 0 ? segment.span.start : 0;
        if (has_hole && start > before.last) {
            add_fault(checked, (struct fault){before.last + 1, start, FAULT_GAP});
        }
        if (has_hole) {
            add_fault(checked, (struct fault){max_u64(start, before.last) + 1, object.detail - 1,
                                              FAULT_HOLE});
        }
        fill_holes(checked, object.detail);
        if (!is_sound) {
            add_fault(checked, (struct fault){object.detail, object.key, FAULT_DAMAGE});
        }
        before = is_sound ? segment.span : (struct archive_span){.last = object.key};
        archive_progress_add(segment.size);
    }
    add_fault(checked, (struct fault){before.last + 1, UINT64_MAX, FAULT_HOLE});
    verifying->has_failed |= cursor.has_failed;
    buf_deinit(&segment.bytes);
}

/* ---- Points ---- */

static const struct checked *find_snapshot(const struct checked_group *checked, uint64_t cut)
{
    uint32_t low = 0;
    for (uint32_t high = checked->snapshots.count; low < high;) {
        const uint32_t middle = low + (high - low) / 2;
        if (checked->snapshots.items[middle].object.key <= cut) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low == 0 ? NULL : &checked->snapshots.items[low - 1];
}

/* A group whose folder is missing has neither snapshots nor faults. */
static struct checked_group *find_group(struct verifying *verifying,
                                        const struct archive_group *group)
{
    for (uint32_t i = 0; i < verifying->groups_count; i++) {
        if (memcmp(&verifying->groups[i].group, group, sizeof(*group)) == 0) {
            return &verifying->groups[i];
        }
    }
    verifying->groups =
        mem_realloc(verifying->groups, (verifying->groups_count + 1) * sizeof(*verifying->groups));
    verifying->groups[verifying->groups_count] = (struct checked_group){.group = *group};
    return &verifying->groups[verifying->groups_count++];
}

static bool is_part_sound(struct verifying *verifying, const struct archive_part *part)
{
    struct checked_group *checked = find_group(verifying, &part->group);
    const struct checked *snapshot = find_snapshot(checked, part->cut);
    const uint64_t newest = snapshot == NULL ? 0 : snapshot->object.key;
    if (newest < part->snapshot && checked->lacked_snapshot != part->snapshot) {
        checked->lacked_snapshot = part->snapshot;
        (void)note(verifying,
                   archive_snapshot_lacks(verifying->archive, &part->group, part->snapshot));
    }
    /* A restore falls back to an older snapshot. */
    while (snapshot != NULL && !snapshot->is_sound) {
        snapshot = snapshot == checked->snapshots.items ? NULL : snapshot - 1;
    }
    const uint64_t base = snapshot == NULL ? 0 : snapshot->object.key;
    bool is_sound = snapshot != NULL;
    for (uint32_t i = 0; i < checked->faults_count && snapshot != NULL; i++) {
        struct fault *fault = &checked->faults[i];
        if (fault->first > fault->last || fault->last <= base || fault->first > part->end) {
            continue;
        }
        is_sound = false;
        if (fault->kind == FAULT_GAP && fault->last <= newest) {
            continue;
        }
        if (fault->kind != FAULT_DAMAGE) {
            (void)note(verifying, archive_log_lacks(verifying->archive, &part->group,
                                                    max_u64(fault->first, base + 1), fault->last));
        }
        fault->kind = FAULT_DAMAGE;
    }
    return is_sound;
}

static void restore_choice(struct verifying *verifying)
{
    char path[PATH_MAX];
    (void)fflush(stdout);
    enum ctl_exit answer = archive_fetch_backup(&verifying->choice, (struct reshard_place){0, 1},
                                                path, &(struct reshard_point){0});
    answer = answer == CTL_OK ? verifying->check(path) : answer;
    verifying->damaged += answer == CTL_NO;
    if (answer != CTL_OK && answer != CTL_NO) {
        (void)note(verifying, archive_fail(verifying->archive, STORE_REFUSED,
                                           "the replay could not be finished; it needs disk space "
                                           "in $TMPDIR or /tmp"));
    }
}

static void replay_point(void *context, const struct archive_point *point)
{
    struct verifying *verifying = context;
    const uint64_t damaged = verifying->damaged;
    verifying->choice.backup.object.key = 0;
    verifying->choice.chosen.point = *point;
    restore_choice(verifying);
    (void)printf("  %s %s\n",
                 damaged == verifying->damaged && !verifying->has_failed ? "replayed  "
                                                                         : "FAILED at ",
                 TIME(point->clock_ms));
}

static bool is_point_sound(void *context, const struct archive_point *point)
{
    bool is_sound = true;
    for (uint32_t i = 0; i < point->count; i++) {
        const struct archive_part part = archive_part_stored(&point->parts[i]);
        is_sound = is_part_sound(context, &part) && is_sound;
    }
    return is_sound;
}

static bool note_failure(void *context, bool has_failed)
{
    struct verifying *verifying = context;
    (void)note(verifying, !has_failed);
    return !verifying->has_failed;
}

static void check_points(struct verifying *verifying, int64_t newest_ms)
{
    const struct archive_ranges ranges = {.archive = verifying->archive,
                                          .kept_from_ms = (int64_t)verifying->oldest_set.detail,
                                          .newest_set_ms = verifying->newest_set_ms,
                                          .newest_ms = newest_ms,
                                          .goes_on = note_failure,
                                          .is_sound = is_point_sound,
                                          .visit_end =
                                              verifying->check == NULL ? NULL : replay_point,
                                          .context = verifying};
    verifying->has_any |= archive_ranges_print(&ranges);
}

static void check_sets(struct verifying *verifying)
{
    struct archive *archive = verifying->archive;
    const struct archive_tree sets = archive_tree_of(archive, ARCHIVE_SETS, NULL);
    const struct archive_tree points = archive_tree_of(archive, ARCHIVE_POINTS, NULL);
    const uint64_t kept_from_ms = verifying->oldest_set.detail;
    struct archive_cursor cursor;
    struct archive_object object;
    struct archive_point point;
    archive_cursor_begin(&cursor, &sets, 0);
    while (!verifying->has_failed && archive_cursor_next(&cursor, &object)) {
        (void)note(verifying, archive_set_load(archive, &object, &point));
        verifying->newest_set_ms = (int64_t)object.detail;
    }
    verifying->has_failed |= cursor.has_failed;
    if (!verifying->has_failed && !verifying->is_expiring && !verifying->is_kept &&
        note(verifying, archive_tree_find_last(&points, kept_from_ms - 1, &object)) &&
        object.key != 0) {
        (void)note(verifying, archive_damaged(archive, sets.folder, "is missing its oldest set"));
    }
}

/* ---- Clusters ---- */

static void check_backups(struct verifying *verifying)
{
    const struct archive_tree tree = archive_tree_of(verifying->archive, ARCHIVE_BACKUPS, NULL);
    struct archive_backup *backup = &verifying->choice.backup;
    struct archive_backups backups = {.count = 0};
    verifying->choice.chosen.point.number = 0;
    verifying->has_failed = verifying->has_failed || !archive_backups_list(tree.archive, &backups);
    for (uint32_t i = 0; i < backups.count && !verifying->has_failed; i++) {
        const uint64_t damaged = verifying->damaged;
        *backup = backups.items[i];
        /* If that fails, the next lines report damage, or need no disk space. */
        const bool is_read = backup->index == 0 &&
                             archive_backup_examine(tree.archive, backup, verifying->check != NULL);
        if (verifying->check != NULL) {
            restore_choice(verifying);
        } else if (!is_read) {
            archive_progress_begin(0, "checking a backup");
            (void)note(verifying, archive_tree_get(&tree, &backup->object, count_bytes, NULL));
        }
        archive_progress_hide();
        if (!verifying->has_failed) {
            (void)printf("  %s %s (a backup)\n",
                         damaged == verifying->damaged ? "restorable" : "damaged   ",
                         TIME(backup->time_ms));
        }
        verifying->has_any = true;
    }
    mem_free(backups.items);
}

static void end_groups(struct verifying *verifying)
{
    for (uint32_t i = 0; i < verifying->groups_count; i++) {
        struct checked_group *checked = &verifying->groups[i];
        for (uint32_t at = 0; at < checked->faults_count; at++) {
            const struct fault *fault = &checked->faults[at];
            if (fault->kind == FAULT_GAP && fault->first <= fault->last) {
                (void)printf("  shard %u: the entries %" PRIu64 " to %" PRIu64
                             " were lost before they were archived\n",
                             checked->group.number, fault->first, fault->last);
            } else if (fault->kind == FAULT_HOLE && fault->first > 1 &&
                       fault->first <= fault->last && fault->last != UINT64_MAX) {
                (void)note(verifying, archive_log_lacks(verifying->archive, &checked->group,
                                                        fault->first, fault->last));
            }
        }
        mem_free(checked->faults);
        mem_free(checked->snapshots.items);
    }
    verifying->groups_count = 0;
}

static void check_cluster(struct verifying *verifying)
{
    struct archive *archive = verifying->archive;
    const struct archive_tree points = archive_tree_of(archive, ARCHIVE_POINTS, NULL);
    struct archive_groups groups = {.items = NULL};
    struct archive_object newest;
    verifying->newest_set_ms = 0;
    (void)printf("cluster %s\n", archive_id_text(&archive->cluster).text);
    (void)note(verifying, archive_tree_find_last(&points, UINT64_MAX, &newest) &&
                              archive_set_find_oldest(archive, &verifying->oldest_set) &&
                              archive_find_note(archive, ARCHIVE_KEPT, &verifying->oldest_set,
                                                &verifying->is_kept) &&
                              archive_find_note(archive, ARCHIVE_EXPIRING, &verifying->oldest_set,
                                                &verifying->is_expiring) &&
                              archive_list_groups(archive, &groups));
    for (uint32_t i = 0; i < groups.count && !verifying->has_failed; i++) {
        struct checked_group *checked = find_group(verifying, &groups.items[i]);
        check_snapshots(verifying, checked);
        check_log(verifying, checked);
    }
    if (!verifying->has_failed && newest.key != 0) {
        check_sets(verifying);
        check_points(verifying, (int64_t)newest.key);
    }
    check_backups(verifying);
    end_groups(verifying);
    archive_fork_warn(archive, &(struct archive_point){.count = 0});
    mem_free(groups.items);
}

/* Up to version 0.5.0, retention deletes the points of a set first, and its manifest last. */
static bool has_lost_points(struct archive *archive, const struct archive_object *set)
{
    struct archive_point point;
    struct archive_object newest;
    const struct archive_tree sets = archive_tree_of(archive, ARCHIVE_SETS, NULL);
    return archive_tree_find_last(&sets, UINT64_MAX, &newest) && newest.key != set->key &&
           archive_points_find(archive, (int64_t)set->detail, &point, NULL) && point.number == 0;
}

static void check_live_cluster(struct verifying *verifying)
{
    struct archive *archive = verifying->archive;
    const uint64_t damaged = verifying->damaged;
    struct archive_object oldest;
    struct archive_point newest;
    for (int attempt = 1;; attempt++) {
        check_cluster(verifying);
        if (verifying->has_failed || (verifying->damaged == damaged && verifying->has_any) ||
            verifying->oldest_set.key == 0) {
            break;
        }
        const bool is_under_way =
            verifying->is_expiring || has_lost_points(archive, &verifying->oldest_set);
        const bool has_expired =
            archive_set_find_oldest(archive, &oldest) && oldest.key != verifying->oldest_set.key;
        if (has_expired && attempt == ATTEMPTS) {
            (void)note(verifying, archive_fail(archive, STORE_UNAVAILABLE,
                                               "an archiver keeps deleting old objects, which may "
                                               "explain these findings; raise its --keep or "
                                               "--every, and run verify again"));
        }
        if (attempt == ATTEMPTS || (!has_expired && !is_under_way)) {
            break;
        }
        (void)fflush(stdout);
        (void)fprintf(stderr, "quorumctl: an archiver has deleted old objects, which may explain "
                              "these findings, so verify starts again\n");
        verifying->damaged = damaged;
    }
    /* The archive may have grown meanwhile. */
    if (!verifying->has_failed && archive_points_find(archive, INT64_MAX, &newest, NULL)) {
        const struct archive_overhang overhang = archive_overhang_find(archive, &newest);
        archive_progress_hide();
        archive_overhang_warn(&overhang);
    }
}

static enum ctl_exit conclude(const struct verifying *verifying)
{
    archive_progress_hide();
    if (verifying->has_failed) {
        return archive_complain(verifying->archive);
    }
    if (verifying->damaged == 0 && verifying->has_any) {
        (void)printf("%s is sound\n", verifying->archive->location);
        return CTL_OK;
    }
    (void)fflush(stdout);
    (void)fprintf(stderr, "quorumctl: %s %s\n", verifying->archive->location,
                  verifying->damaged > 0 ? "is damaged" : "has no restorable point yet");
    return CTL_NO;
}

enum ctl_exit archive_verify(const struct archive_source *source, archive_check_backup *check)
{
    if (check != NULL && !ctl_scratch_create(NULL, NULL)) {
        return CTL_FAILED;
    }
    struct verifying *verifying = mem_alloc_zeroed(1, sizeof(*verifying));
    struct archive *archive = verifying->archive = &verifying->choice.archive;
    struct archive_groups clusters = {.items = NULL};
    uint64_t id;
    verifying->check = check;
    verifying->has_failed = !archive_open(archive, source, NULL) ||
                            !archive_find_clusters(archive, source->cluster, &clusters);
    (void)note(verifying, verifying->has_failed || archive_read_id(archive, &id));
    for (uint32_t i = 0; i < clusters.count && !verifying->has_failed; i++) {
        archive->cluster = clusters.items[i].id;
        check_live_cluster(verifying);
    }
    const enum ctl_exit answer = conclude(verifying);
    if (check != NULL) {
        ctl_scratch_remove();
    }
    archive_close(archive);
    mem_free(clusters.items);
    mem_free(verifying->groups);
    mem_free(verifying);
    return answer;
}
