/* archive_fetch.c -- see archive_fetch.h. */
#include "cli/archive/archive_fetch.h"

#include <errno.h>
#include <inttypes.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "archive/archive_log.h"
#include "archive/archive_moment.h"
#include "archive/archive_snapshot.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "cli/archive/archive_progress.h"
#include "cli/archive/archive_selection.h"
#include "cli/ctl_scratch.h"
#include "cli/replay/backup_time.h"
#include "cli/replay/shard_replay.h"
#include "storage/file/page_cache.h"
#include "storage/log/log_checksum.h"
#include "storage/state/state_db.h"

/* A download stays out of the page cache, so that a restore takes only the memory of the data. */
enum { CACHED_BYTES = 32 * 1024 * 1024 };
enum { LEADER_CLOCK_ERROR_MS = 2000 };

/* Adds bytes to a counter, and returns true each time that it has reached CACHED_BYTES. */
static bool fills_cache(uint64_t *cached_bytes, uint64_t bytes)
{
    *cached_bytes = *cached_bytes + bytes < CACHED_BYTES ? *cached_bytes + bytes : 0;
    return *cached_bytes == 0 && bytes > 0;
}

static enum ctl_exit complain(const struct archive *archive)
{
    archive_progress_hide();
    return archive_complain(archive);
}

/* The storage layer has reported the failure. */
static enum ctl_exit exit_of(enum result result)
{
    archive_progress_hide();
    return result == RESULT_OK                                     ? CTL_OK
           : result == RESULT_CORRUPT || result == RESULT_CONFLICT ? CTL_NO
                                                                   : CTL_FAILED;
}

/* ---- Files ---- */

struct output {
    FILE *file;
    uint64_t cached_bytes;
    int error; /* an errno */
};

static bool write_bytes(void *context, struct slice bytes)
{
    struct output *output = context;
    archive_progress_add(bytes.size);
    output->error = fwrite(bytes.bytes, 1, bytes.size, output->file) == bytes.size ? 0 : errno;
    if (fills_cache(&output->cached_bytes, bytes.size)) {
        page_cache_write_behind(fileno(output->file));
    }
    return output->error == 0;
}

bool archive_download(const struct archive_tree *tree, const struct archive_object *objects,
                      uint32_t count, const char *path)
{
    struct output output = {.file = fopen(path, "we")};
    const bool is_read =
        output.file != NULL && archive_tree_get_all(tree, objects, count, write_bytes, &output);
    if (output.file == NULL || fclose(output.file) != 0) {
        output.error = errno;
    }
    return output.error == 0
               ? is_read
               : archive_fail(tree->archive, STORE_REFUSED,
                              "cannot write %s: %s; free disk space, or use another disk", path,
                              strerror(output.error));
}

/* Leaves a bundle (storage/state/state_bundle.h) at path. */
static enum ctl_exit fetch_snapshot(struct archive *archive, const struct archive_group *group,
                                    const struct archive_object *object, const char *path)
{
    const struct archive_tree files = archive_tree_of(archive, ARCHIVE_FILES, group);
    struct archive_snapshot snapshot;
    bool is_fetched = archive_snapshot_load(archive, group, object, &snapshot);
    archive_progress_begin(snapshot.bytes, "shard %u: downloading the snapshot", group->number);
    is_fetched = is_fetched && archive_download(&files, snapshot.files, snapshot.count, path);
    mem_free(snapshot.files);
    return is_fetched ? CTL_OK : complain(archive);
}

/* ---- One shard ---- */

struct feeding {
    struct archive *archive;
    const struct archive_part *part;
    uint64_t snapshot_index;
    const char *snapshot_path;
    uint64_t cached_bytes;
    struct archive_log log;
    enum ctl_exit answer;
};

static enum result next_entry(void *context, struct raft_entry *out)
{
    struct feeding *feeding = context;
    struct archive_log *log = &feeding->log;
    const struct archive_part *part = feeding->part;
    const struct raft_entry *entry = &log->current.entry;
    if (log->index >= part->end) {
        return RESULT_CLOSED;
    }
    if (archive_log_next(log) != ARCHIVE_LOG_ENTRY ||
        (entry->index == part->cut + 1 && part->mark_checksum != 0 &&
         log_checksum_of(entry) != part->mark_checksum && !archive_log_lacks_mark(log))) {
        feeding->answer = complain(feeding->archive);
        return RESULT_IO;
    }
    *out = *entry;
    out->payload = entry->payload == NULL ? NULL : blob_copy(blob_slice(entry->payload));
    return RESULT_OK;
}

static enum result rewind_log(void *context)
{
    struct feeding *feeding = context;
    archive_log_close(&feeding->log);
    archive_log_begin(&feeding->log, feeding->archive, &feeding->part->group,
                      feeding->snapshot_index);
    feeding->log.segment.keeps_large = true;
    feeding->log.last_index = feeding->part->end;
    return RESULT_OK;
}

static void note_progress(void *context, uint64_t bytes)
{
    struct feeding *feeding = context;
    archive_progress_add(bytes);
    if (fills_cache(&feeding->cached_bytes, bytes)) {
        page_cache_drop(feeding->snapshot_path);
    }
}

/* RESULT_CONFLICT: an older snapshot is needed, because this one is damaged or does not fit. */
static enum result replay(struct feeding *feeding, const struct archive_object *snapshot,
                          const char *path)
{
    char base[PATH_MAX];
    const struct archive_part *part = feeding->part;
    feeding->answer =
        fetch_snapshot(feeding->archive, &part->group, snapshot, ctl_scratch_path("base", base));
    if (feeding->answer != CTL_OK) {
        (void)unlink(base);
        return feeding->answer == CTL_NO ? RESULT_CONFLICT : RESULT_IO;
    }
    const struct shard_replay input = {.snapshot_path = base,
                                       .last_index = part->cut,
                                       .log = {feeding, next_entry, rewind_log},
                                       .on_progress = note_progress,
                                       .context = feeding};
    feeding->snapshot_path = base;
    feeding->snapshot_index = snapshot->key;
    (void)rewind_log(feeding);
    archive_progress_begin(0, "shard %u: replaying %" PRIu64 " entries on the snapshot",
                           part->group.number, part->cut - snapshot->key);
    enum result result = shard_replay_write(&input, path);
    /* A replay may stop before the mark, which proves that the log belongs to the point. */
    struct raft_entry entry;
    while (result == RESULT_OK && next_entry(feeding, &entry) == RESULT_OK) {
        blob_release(entry.payload);
    }
    archive_log_close(&feeding->log);
    (void)unlink(base);
    feeding->answer = feeding->answer == CTL_OK ? exit_of(result) : feeding->answer;
    return result;
}

static void warn_of_older(const struct archive_part *part, const struct archive_object *snapshot)
{
    (void)fprintf(stderr,
                  "quorumctl: warning: trying the older snapshot of index %" PRIu64
                  " for shard %u. With the log after it, that gives the same data\n",
                  snapshot->key, part->group.number);
}

static void warn_of_fork(const struct archive_tree *tree, const struct archive_group *group,
                         const struct archive_object *fork)
{
    struct buf bytes = {0};
    struct bytes_reader node;
    const bool is_read = archive_tree_load(tree, fork, 'n', &bytes, &node);
    archive_progress_hide();
    (void)fflush(stdout);
    (void)fprintf(stderr,
                  "quorumctl: warning: two copies of the cluster have used this archive. From "
                  "entry %" PRIu64 " of shard %u on, it has the data of the copy that wrote first, "
                  "which may be a clone, and not that of the copy with the node %.*s. If you "
                  "want the archived copy, delete the folder %s to end this warning. For the data "
                  "that both had, %s%s\n",
                  fork->key, group->number, is_read ? (int)bytes_left(&node) : 1,
                  is_read ? (const char *)node.at : "?", tree->folder,
                  fork->detail == 0 ? "use --until "
                                    : "no shared entry is known; see quorumctl log",
                  fork->detail == 0 ? archive_entry_name(group, fork->key - 1, NULL).text : "");
    buf_deinit(&bytes);
}

void archive_fork_warn(struct archive *archive, const struct archive_point *point)
{
    struct archive_groups groups;
    bool is_listed = archive_list_groups(archive, &groups);
    for (uint32_t i = 0; is_listed && i < groups.count; i++) {
        const struct archive_group *group = &groups.items[i];
        const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_FORKS, group);
        const struct archive_part *part = archive_point_group_part(point, group);
        struct archive_cursor cursor;
        struct archive_object fork;
        archive_cursor_begin(&cursor, &tree, 0);
        if (archive_cursor_next(&cursor, &fork) &&
            (part == NULL || fork.key <= part->cut || fork.detail != 0)) {
            warn_of_fork(&tree, group, &fork);
        }
        is_listed = !cursor.has_failed;
    }
    if (!is_listed) {
        (void)fprintf(stderr, "quorumctl: warning: cannot check for a copy of the cluster: %s\n",
                      archive->error);
    }
    mem_free(groups.items);
}

static enum ctl_exit fetch_part(struct archive *archive, const struct archive_part *part,
                                const char *path)
{
    struct feeding feeding = {.archive = archive, .part = part};
    struct archive_object oldest;
    struct archive_object snapshot;
    if (!archive_set_find_oldest(archive, &oldest) ||
        !archive_snapshot_find_for(archive, part, oldest.key, &snapshot)) {
        return complain(archive);
    }
    if (snapshot.key < part->snapshot) {
        (void)archive_snapshot_lacks(archive, &part->group, part->snapshot);
        (void)complain(archive);
        warn_of_older(part, &snapshot);
    }
    while (replay(&feeding, &snapshot, path) == RESULT_CONFLICT) {
        (void)unlink(path);
        if (!archive_snapshot_find_older(archive, &part->group, oldest.key, &snapshot)) {
            return complain(archive);
        }
        if (snapshot.key == 0) {
            break;
        }
        warn_of_older(part, &snapshot);
    }
    return feeding.answer;
}

/* ---- A point ---- */

static uint64_t identity_of(const struct archive_point *point)
{
    uint64_t hash = 0;
    for (uint32_t i = 0; i < point->count; i++) {
        const struct shard_id *id = &point->parts[i].group.id;
        hash =
            hash_mix(hash_bytes(hash, slice_of(id->bytes, sizeof(id->bytes))), point->parts[i].cut);
    }
    return max_u64(hash, 1);
}

/* A mark without a lead has the time of its leader alone, and the state has the majority's epoch. A
 * shard without commands may have an outdated epoch, so one shard that agrees is enough. */
static bool check_clocks(struct archive_choice *choice, const char *const *paths)
{
    const struct timed_point *chosen = &choice->chosen;
    int64_t error_ms = 0;
    for (uint32_t i = 0; i < chosen->point.count; i++) {
        struct backup_time time;
        if (choice->until_ms == 0 || !chosen->has_marks || chosen->has_leads ||
            backup_time_read(paths[i], &time) != RESULT_OK ||
            llabs(error_ms = time.epoch_ms - chosen->marks[i].offset_ms) <= LEADER_CLOCK_ERROR_MS) {
            return true;
        }
    }
    struct buf choices = {0};
    archive_moment_offer(&choice->archive, choice->until_ms + error_ms, &choices);
    log_time_put_choice(&choices, choice->until.text, chosen->point.clock_ms);
    (void)archive_fail(&choice->archive, STORE_REFUSED,
                       "that time is ambiguous, because the leader's clock, by which the points "
                       "are dated, was %.3f s %s the cluster's" LOG_TIME_CHOOSE "%.*s",
                       (double)llabs(error_ms) / 1000, error_ms > 0 ? "ahead of" : "behind",
                       (int)buf_size(&choices), (const char *)buf_slice(&choices).bytes);
    buf_deinit(&choices);
    return false;
}

static enum ctl_exit fetch_point(struct archive_choice *choice, struct reshard_place place,
                                 const char *path, struct reshard_point *out)
{
    const struct archive_point *point = &choice->chosen.point;
    const bool selects = place.count > 1 && point->count > 1;
    struct archive_selection selection = {.skipped = 0};
    if (selects) {
        archive_select(&choice->archive, point, place, &selection);
        archive_selection_print(&selection, point);
    }
    out->skipped = selection.skipped;
    char(*files)[PATH_MAX] = mem_alloc(point->count * sizeof(*files));
    const char *paths[LIMIT_SHARDS];
    enum ctl_exit answer = CTL_OK;
    uint32_t count = 0;
    for (; count < point->count && answer == CTL_OK; count++) {
        char name[32];
        (void)snprintf(name, sizeof(name), "shard-%u", count);
        paths[count] = ctl_scratch_path(name, files[count]);
        const struct archive_part part = archive_part_stored(&point->parts[count]);
        answer =
            (selection.skipped >> count & 1) != 0
                ? exit_of(shard_replay_write_summary(&selection.summaries[count], paths[count]))
                : fetch_part(&choice->archive, &part, paths[count]);
    }
    archive_selection_deinit(&selection);
    if (answer == CTL_OK && !check_clocks(choice, paths)) {
        answer = complain(&choice->archive);
    }
    if (answer == CTL_OK) {
        const struct replayed_point replayed = {paths, count, identity_of(point),
                                                selects ? out : NULL};
        archive_progress_announce("finishing transactions, and joining the shards");
        answer = exit_of(shard_replay_write_backup(&replayed, path));
    }
    for (uint32_t i = 0; i < count; i++) {
        (void)unlink(paths[i]);
    }
    mem_free(files);
    return answer;
}

/* The log's clock never falls, so a backup after the point cannot have an earlier stamp. */
static bool check_history(struct archive_choice *choice, const struct archive_tree *tree,
                          const char *path)
{
    const struct timed_point *point = &choice->chosen;
    struct backup_time time;
    char name[ARCHIVE_NAME_BYTES];
    return point->point.number == 0 || !point->has_marks ||
           backup_time_read(path, &time) != RESULT_OK ||
           time.stamp_ms >= point->marks[0].stamp_ms ||
           archive_fail(tree->archive, STORE_DIFFERENT,
                        "%s in %s does not continue the archived log, so it comes from a copy of "
                        "the cluster; delete it, or restore the log with --until %s",
                        archive_tree_name(tree, &choice->backup.object, name),
                        tree->archive->location, archive_point_name(point, &point->point).text);
}

enum ctl_exit archive_fetch_backup(struct archive_choice *choice, struct reshard_place place,
                                   char path[PATH_MAX], struct reshard_point *out)
{
    *out = (struct reshard_point){.identity = 0};
    const struct archive_object *backup = &choice->backup.object;
    (void)unlink(ctl_scratch_path("backup", path));
    choice->archive.keeps_downloads = true;
    archive_fork_warn(&choice->archive, backup->key == 0 ? &choice->chosen.point
                                                         : &(struct archive_point){.count = 0});
    if (backup->key == 0) {
        return fetch_point(choice, place, path, out);
    }
    const struct archive_tree tree = archive_tree_of(&choice->archive, ARCHIVE_BACKUPS, NULL);
    archive_progress_begin(0, "downloading the backup");
    return archive_download(&tree, backup, 1, path) && check_history(choice, &tree, path)
               ? exit_of(RESULT_OK)
               : complain(&choice->archive);
}

enum ctl_exit archive_fetch_part(struct archive *archive, const struct archive_part *part,
                                 const char *path)
{
    char *copy = mem_copy_string(path);
    enum ctl_exit answer = CTL_FAILED;
    if (ctl_scratch_create(dirname(copy), NULL)) {
        char state[PATH_MAX];
        archive_fork_warn(archive, &(struct archive_point){.count = 1, .parts = {*part}});
        answer = fetch_part(archive, part, ctl_scratch_path("state", state));
        answer = answer == CTL_OK ? exit_of(state_file_put_in_place(state, path)) : answer;
        ctl_scratch_remove();
    }
    mem_free(copy);
    return answer;
}
