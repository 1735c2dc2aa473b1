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
#include "storage/file/page_cache.h"
#include "storage/log/log_checksum.h"
#include "storage/state/state_db.h"
#include "wire/shard/shard_mark.h"

/* A download stays out of the page cache, so that a restore takes only the memory of the data. */
enum { CACHED_BYTES = 32 * 1024 * 1024 };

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

/* ---- One shard, at its end or at a time ---- */

/* The search for the newest state of a shard among the groups that have had its number. */
struct search {
    uint32_t number;
    struct shard_id only;   /* all zero: any group */
    struct shard_id except; /* all zero: none */
    bool has_until;
    int64_t until_ms;
    /* The best so far. Without has_until, only the group of the part is set. */
    struct archive_part part;
    struct shard_id cluster;
    int64_t time_ms; /* -1: there is none */
};

/* Cuts the log after the part's snapshot at the time. Only a mark relates the log's clock to the
 * time of day, so the cut stays 0 if the first mark is too late. */
static bool cut_at_time(struct archive *archive, int64_t until_ms, struct archive_part *part,
                        int64_t *time_ms)
{
    struct archive_log log;
    enum archive_log_step step;
    int64_t stamp_ms = 0;
    int64_t shift_ms = 0;
    bool has_mark = false;
    bool is_past = false;
    archive_log_begin(&log, archive, &part->group, part->snapshot);
    while ((step = archive_log_next(&log)) == ARCHIVE_LOG_ENTRY) {
        struct shard_mark mark;
        const bool is_mark = shard_mark_read(&log.current.entry, &mark);
        stamp_ms = archive_entry_stamp(&log.current.entry, stamp_ms);
        shift_ms = is_mark ? archive_clock_shift(stamp_ms, mark.time_ms) : shift_ms;
        has_mark = has_mark || is_mark;
        is_past = is_past || (has_mark && stamp_ms - shift_ms > until_ms);
        if (has_mark && !is_past) {
            part->cut = log.index;
            *time_ms = stamp_ms - shift_ms;
        } else if (is_mark && mark.applied_index >= part->cut) {
            break; /* no later entry decides the outcome of one that counts */
        }
    }
    part->end = log.index;
    archive_log_close(&log);
    return step != ARCHIVE_LOG_FAILED;
}

/* Leaves time_ms as it is if the group has no state that early. */
static bool find_cut(struct archive *archive, int64_t until_ms, struct archive_part *part,
                     int64_t *time_ms)
{
    struct archive_object oldest;
    struct archive_object snapshot;
    bool is_read = archive_set_find_oldest(archive, &oldest) &&
                   archive_snapshot_find(archive, &part->group, UINT64_MAX, oldest.key, &snapshot);
    while (is_read && snapshot.key != 0 && part->cut == 0) {
        part->snapshot = snapshot.key;
        const bool is_later_set = (int64_t)snapshot.detail > until_ms;
        is_read = (is_later_set || cut_at_time(archive, until_ms, part, time_ms)) &&
                  archive_snapshot_find_older(archive, &part->group, oldest.key, &snapshot);
    }
    return is_read;
}

/* Leaves time_ms as it is if the group has no snapshot. */
static bool find_last_stamp(struct archive *archive, const struct archive_group *group,
                            int64_t *time_ms)
{
    struct archive_log_end end;
    struct archive_object snapshot;
    const bool is_read = archive_snapshot_find(archive, group, UINT64_MAX, 0, &snapshot) &&
                         archive_log_find_end(archive, group, UINT64_MAX, &end);
    *time_ms = is_read && snapshot.key != 0 ? end.stamp_ms : *time_ms;
    return is_read;
}

static bool search_cluster(struct archive *archive, struct search *search)
{
    struct archive_groups groups;
    bool is_read = archive_list_groups(archive, &groups);
    for (uint32_t i = 0; i < groups.count && is_read; i++) {
        struct archive_part part = {.group = groups.items[i]};
        int64_t time_ms = -1;
        if (part.group.number != search->number ||
            shard_id_equals(&search->except, &part.group.id) ||
            (!shard_id_is_zero(&search->only) && !shard_id_equals(&search->only, &part.group.id))) {
            continue;
        }
        is_read = search->has_until ? find_cut(archive, search->until_ms, &part, &time_ms)
                                    : find_last_stamp(archive, &part.group, &time_ms);
        if (is_read && time_ms > search->time_ms) {
            search->part = part;
            search->cluster = archive->cluster;
            search->time_ms = time_ms;
        }
    }
    mem_free(groups.items);
    return is_read;
}

static bool search_clusters(struct archive *archive, const char *prefix, struct search *search)
{
    struct archive_groups clusters = {0};
    bool is_read = archive_find_clusters(archive, prefix, &clusters);
    search->time_ms = -1;
    for (uint32_t i = 0; i < clusters.count && is_read; i++) {
        archive->cluster = clusters.items[i].id;
        is_read = search_cluster(archive, search);
    }
    mem_free(clusters.items);
    archive->cluster = search->cluster;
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

/* Leaves the cut 0 if the archive lacks the state. */
static bool find_shard(struct archive *archive, const struct archive_source *source,
                       struct archived_shard *shard, struct archive_part *out)
{
    struct search search = {.number = shard->number,
                            .only = shard->has_until ? (struct shard_id){{0}} : shard->group,
                            .has_until = shard->has_until,
                            .until_ms = shard->until_ms};
    const bool is_open = shard->has_until || !shard_id_is_zero(&shard->group)
                             ? archive_open(archive, source, NULL)
                             : archive_open_cluster(archive, source);
    if (!is_open || !search_clusters(archive, source->cluster, &search)) {
        return false;
    }
    *out = search.part;
    shard->found = out->group.id;
    shard->cluster = search.cluster;
    shard->time_ms = search.time_ms;
    if (search.time_ms < 0) {
        return true;
    }
    if (!shard->has_until) {
        return find_end(archive, out, &shard->time_ms);
    }
    struct archive_point point;
    const bool is_read = archive_points_find(archive, shard->until_ms, &point, NULL);
    shard->point_ms = is_read && point.number != 0 ? point.time_ms : 0;
    return is_read;
}

/* The result is only a hint, so damage to an earlier group does not fail the fetch. */
static int64_t find_earlier_end(struct archive *archive, const struct archived_shard *shard)
{
    struct search search = {
        .number = shard->number, .except = shard->found, .has_until = true, .until_ms = INT64_MAX};
    return search_clusters(archive, NULL, &search) && search.time_ms > 0 ? search.time_ms : 0;
}

enum ctl_exit archive_fetch_shard(const struct archive_source *source, struct archived_shard *shard,
                                  const char *path)
{
    struct archive archive;
    struct archive_part part = {.mark_checksum = 0};
    enum ctl_exit answer = find_shard(&archive, source, shard, &part) ? CTL_OK : complain(&archive);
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
    if (answer == CTL_OK && shard->index != 0 && !shard->has_until) {
        shard->earlier_ms = find_earlier_end(&archive, shard);
    }
    archive_close(&archive);
    return answer;
}
