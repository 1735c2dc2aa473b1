/* archive_fetch.c -- see archive_fetch.h. */
#include "cli/archive/archive_fetch.h"

#include <errno.h>
#include <inttypes.h>
#include <libgen.h>
#include <string.h>
#include <unistd.h>

#include "base/hash.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "cli/archive/archive_log.h"
#include "cli/archive/archive_progress.h"
#include "cli/archive/archive_snapshot.h"
#include "cli/ctl_scratch.h"
#include "cli/replay/shard_replay.h"
#include "storage/log/log_checksum.h"
#include "storage/state/state_db.h"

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
    int error; /* an errno */
};

static bool write_bytes(void *context, struct slice bytes)
{
    struct output *output = context;
    archive_progress_add(bytes.size);
    output->error = fwrite(bytes.bytes, 1, bytes.size, output->file) == bytes.size ? 0 : errno;
    return output->error == 0;
}

/* Writes the objects one after the other. */
static bool download(const struct archive_tree *tree, const struct archive_object *objects,
                     uint32_t count, const char *path)
{
    struct output output = {.file = fopen(path, "we")};
    bool is_read = output.file != NULL;
    for (uint32_t i = 0; i < count && is_read; i++) {
        is_read = archive_tree_get(tree, &objects[i], write_bytes, &output);
    }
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
    is_fetched = is_fetched && download(&files, snapshot.files, snapshot.count, path);
    mem_free(snapshot.files);
    return is_fetched ? CTL_OK : complain(archive);
}

/* ---- One shard ---- */

struct feeding {
    struct archive *archive;
    const struct archive_part *part;
    uint64_t snapshot_index;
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
    return RESULT_OK;
}

static void note_progress(void *context, uint64_t bytes)
{
    (void)context;
    archive_progress_add(bytes);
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
                                       .on_progress = note_progress};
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

static enum ctl_exit fetch_part(struct archive *archive, const struct archive_part *part,
                                const char *path)
{
    struct feeding feeding = {.archive = archive, .part = part};
    struct archive_object oldest;
    struct archive_object snapshot;
    if (!archive_set_find_oldest(archive, &oldest) ||
        !archive_snapshot_find(archive, &part->group, part->cut, oldest.key, &snapshot) ||
        (snapshot.key == 0 && !archive_snapshot_lacks(archive, &part->group, part->snapshot))) {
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

static enum ctl_exit fetch_point(struct archive_choice *choice, const char *path)
{
    const struct archive_point *point = &choice->point;
    char(*files)[PATH_MAX] = mem_alloc(point->count * sizeof(*files));
    const char *paths[LIMIT_SHARDS];
    enum ctl_exit answer = CTL_OK;
    uint32_t count = 0;
    for (; count < point->count && answer == CTL_OK; count++) {
        char name[32];
        (void)snprintf(name, sizeof(name), "shard-%u", count);
        paths[count] = ctl_scratch_path(name, files[count]);
        answer = fetch_part(&choice->archive, &point->parts[count], paths[count]);
    }
    if (answer == CTL_OK) {
        const struct replayed_point replayed = {paths, count, identity_of(point)};
        archive_progress_announce("finishing transactions, and joining the shards");
        answer = exit_of(shard_replay_write_backup(&replayed, path));
    }
    for (uint32_t i = 0; i < count; i++) {
        (void)unlink(paths[i]);
    }
    mem_free(files);
    return answer;
}

enum ctl_exit archive_fetch_backup(struct archive_choice *choice, char path[PATH_MAX])
{
    (void)unlink(ctl_scratch_path("backup", path));
    if (choice->backup.key == 0) {
        return fetch_point(choice, path);
    }
    const struct archive_tree tree = archive_tree_of(&choice->archive, ARCHIVE_BACKUPS, NULL);
    archive_progress_begin(choice->backup.detail, "downloading the backup");
    return download(&tree, &choice->backup, 1, path) ? exit_of(RESULT_OK)
                                                     : complain(&choice->archive);
}

/* ---- The end of one shard ---- */

/* Finds the shard in the archive's present cluster, if it is newer than found. */
static bool find_group(struct archive *archive, const struct archived_shard *shard,
                       struct archive_group *found, int64_t *found_ms)
{
    struct archive_groups groups;
    bool is_listed = archive_list_groups(archive, &groups);
    for (uint32_t i = 0; i < groups.count && is_listed; i++) {
        const struct archive_group *group = &groups.items[i];
        struct archive_log_end end;
        struct archive_object snapshot;
        if (group->number != shard->number ||
            (!shard_id_is_zero(&shard->group) && !shard_id_equals(&shard->group, &group->id))) {
            continue;
        }
        is_listed = archive_snapshot_find(archive, group, UINT64_MAX, 0, &snapshot) &&
                    archive_log_find_end(archive, group, UINT64_MAX, &end);
        if (is_listed && snapshot.key != 0 && end.stamp_ms > *found_ms) {
            *found = *group;
            *found_ms = end.stamp_ms;
        }
    }
    mem_free(groups.items);
    return is_listed;
}

/* Leaves out as it is if the archive lacks the shard. */
static bool find_shard(struct archive *archive, const struct archive_source *source,
                       const struct archived_shard *shard, struct archive_group *out)
{
    struct archive_groups clusters = {0};
    struct shard_id cluster = {{0}};
    int64_t found_ms = -1;
    bool is_read = (shard_id_is_zero(&shard->group) ? archive_open_cluster(archive, source)
                                                    : archive_open(archive, source, NULL)) &&
                   archive_find_clusters(archive, source->cluster, &clusters);
    for (uint32_t i = 0; i < clusters.count && is_read; i++) {
        const int64_t before_ms = found_ms;
        archive->cluster = clusters.items[i].id;
        is_read = find_group(archive, shard, out, &found_ms);
        cluster = found_ms > before_ms ? archive->cluster : cluster;
    }
    mem_free(clusters.items);
    archive->cluster = cluster;
    return is_read;
}

/* The log after a gap is of no use until a snapshot follows the gap. */
static bool find_end(struct archive *archive, struct archive_part *part, int64_t *time_ms)
{
    struct archive_object snapshot;
    struct archive_log_end end = {.span.start = UINT64_MAX};
    struct archive_point newest;
    bool is_found = archive_snapshot_find(archive, &part->group, UINT64_MAX, 0, &snapshot);
    for (bool is_first = true; is_found && end.span.start > snapshot.key; is_first = false) {
        if (!is_first) {
            (void)fprintf(stderr,
                          "quorumctl: the archived log of shard %u has a gap before entry %" PRIu64
                          ", and no snapshot after the gap, so the later entries are not used\n",
                          part->group.number, end.span.start + 1);
        }
        is_found = archive_log_find_end(archive, &part->group, end.span.start, &end);
    }
    if (!is_found || !archive_points_find(archive, INT64_MAX, &newest, NULL)) {
        return false;
    }
    part->snapshot = snapshot.key;
    part->cut = part->end = max_u64(snapshot.key, end.span.last);
    *time_ms = end.stamp_ms != 0 ? end.stamp_ms : (int64_t)snapshot.detail;
    const struct archive_part *known = archive_point_part(&newest, part->group.number);
    return known == NULL || !shard_id_equals(&known->group.id, &part->group.id) ||
           known->end <= part->end ||
           archive_log_lacks(archive, &part->group, part->end + 1, known->end);
}

enum ctl_exit archive_fetch_shard(const struct archive_source *source, struct archived_shard *shard,
                                  const char *path)
{
    struct archive archive;
    struct archive_part part = {.mark_checksum = 0};
    enum ctl_exit answer =
        find_shard(&archive, source, shard, &part.group) &&
                (shard_id_is_zero(&part.group.id) || find_end(&archive, &part, &shard->time_ms))
            ? CTL_OK
            : complain(&archive);
    shard->index = part.cut;
    if (answer == CTL_OK && shard->index != 0) {
        char *copy = mem_copy_string(path);
        answer = CTL_FAILED;
        if (ctl_scratch_create(dirname(copy), NULL)) {
            char state[PATH_MAX];
            answer = fetch_part(&archive, &part, ctl_scratch_path("state", state));
            answer = answer == CTL_OK ? exit_of(state_file_put_in_place(state, path)) : answer;
            ctl_scratch_remove();
        }
        mem_free(copy);
    }
    archive_close(&archive);
    return answer;
}
