/* ctl_upload.c -- see ctl_upload.h. */
#include "cli/data/ctl_upload.h"

#include <stdio.h>

#include "archive/archive_backups.h"
#include "archive/archive_retention.h"
#include "archive/archive_timeline.h"
#include "archive/archive_tree.h"
#include "base/mem.h"
#include "cli/archive/archive.h"
#include "cli/archive/archive_contents.h"
#include "cli/archive/archive_progress.h"
#include "cli/ctl_scratch.h"
#include "cli/data/ctl_copy.h"
#include "cli/data/ctl_data.h"
#include "cli/data/ctl_parts.h"
#include "cli/replay/backup_time.h"
#include "storage/file/file_copy.h"

enum { UPLOAD_TRIES = 3 };

struct reading {
    int descriptor;
    uint64_t offset;
    bool is_uploaded;
};

static bool read_backup(void *context, uint8_t *out, size_t size)
{
    struct reading *reading = context;
    archive_progress_add(reading->is_uploaded ? size : 0);
    reading->offset += size;
    return file_read_at(reading->descriptor, reading->offset - size, out, size);
}

static bool put_backup(struct archive *archive, const struct archive_object *object, int descriptor)
{
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_BACKUPS, NULL);
    for (int tries = 1;; tries++) {
        struct reading readings[] = {{descriptor, 0, false}, {descriptor, 0, true}};
        struct archive_object stored = *object;
        archive_progress_begin(object->size, "compressing and uploading the backup");
        const bool is_put = archive_tree_put_large(&tree, &stored, read_backup,
                                                   (void *[]){&readings[0], &readings[1]});
        archive_progress_hide();
        if (is_put || tries == UPLOAD_TRIES || !object_store_needs_new_upload(archive->store)) {
            return is_put;
        }
    }
}

/* In one history, an entry with a higher index is not earlier. A restore would prefer it. */
static bool check_history(struct archive *archive, const struct backup_time *time)
{
    struct archive_backups backups;
    struct archive_point point;
    const int64_t before_ms = time->time_ms - LOG_TIME_STEP_MS;
    const bool is_listed = archive_backups_list(archive, &backups);
    bool differs = false;
    for (uint32_t i = 0; i < backups.count; i++) {
        differs |= backups.items[i].index > time->index && backups.items[i].time_ms < before_ms;
    }
    mem_free(backups.items);
    differs = differs || (is_listed && archive_points_find(archive, INT64_MAX, &point, NULL) &&
                          point.number != 0 && point.parts[0].cut > time->index &&
                          archive_point_read_time(archive, &point) < before_ms);
    return is_listed &&
           (!differs ||
            archive_fail(archive, STORE_DIFFERENT,
                         "%s has entries that this cluster lacks, so the cluster was rolled back, "
                         "or it or an earlier writer is a copy; back it up to a new location",
                         archive->location));
}

static enum ctl_exit upload(struct archive *archive, const char *path, bool may_be_stale,
                            struct archive_object *object)
{
    struct ctl_parts *parts = NULL;
    struct backup_time time;
    enum result result = state_file_hash(path, &object->size, &object->hash);
    result = result == RESULT_OK ? backup_time_read(path, &time) : result;
    result = result == RESULT_OK ? ctl_parts_open(path, &parts) : result;
    if (result != RESULT_OK) {
        return ctl_data_exit(result);
    }
    memcpy(archive->cluster.bytes, parts->dbs[0].meta.configuration.cluster_id,
           RAFT_CLUSTER_ID_BYTES);
    object->key = time.time_ms > 0 ? (uint64_t)time.time_ms : 1;
    object->detail = time.index;
    bool is_put = (may_be_stale || check_history(archive, &time)) &&
                  put_backup(archive, object, parts->file.descriptor);
    ctl_parts_close(parts);
    if (!is_put && archive->outcome == STORE_STOPPED) {
        (void)archive_fail(archive, STORE_UNAVAILABLE,
                           "cannot read %s back; set TMPDIR to use another disk", path);
    }
    return is_put ? CTL_OK : archive_complain(archive);
}

static enum ctl_exit add_backup(struct archive *archive, const struct ctl_options *options,
                                bool *may_be_stale)
{
    struct ctl_copy copy = {.is_patient = true};
    char path[PATH_MAX];
    char note[128];
    enum ctl_exit answer = ctl_copy_begin(&copy, &options->target);
    struct archive_object object = {.key = 0};
    *may_be_stale = copy.may_be_stale;
    if (answer == CTL_OK) {
        answer = ctl_copy_save(&copy, &options->target, ctl_scratch_path("backup", path));
    }
    answer = answer == CTL_OK ? upload(archive, path, copy.may_be_stale, &object) : answer;
    if (answer == CTL_OK) {
        (void)snprintf(note, sizeof(note), ", every row verified, restorable as of %s",
                       archive_time_text((int64_t)object.key).text);
        ctl_copy_print(&copy, stdout, archive->location, note);
    }
    return answer;
}

enum ctl_exit ctl_upload_once(const struct ctl_options *options)
{
    const struct archive_source source = {.location = options->directory,
                                          .key_file = options->encryption_key};
    struct archive archive;
    uint64_t id;
    bool may_be_stale = false;
    enum ctl_exit answer = CTL_FAILED;
    if (!archive_open(&archive, &source, NULL) || !archive_settle_id(&archive, &id)) {
        answer = archive_complain(&archive);
    } else if (ctl_scratch_create(NULL, NULL)) {
        answer = add_backup(&archive, options, &may_be_stale);
        ctl_scratch_remove();
    }
    /* The backups of a node that is cut off must not displace those with newer data. */
    if (answer == CTL_OK && !((!ctl_options_has(options, CTL_OPTION_KEEP) || may_be_stale ||
                               archive_keep_backups(&archive, options->keep)) &&
                              archive_abort_uploads(&archive))) {
        (void)fprintf(stderr, "quorumctl: old objects are kept for now: %s\n", archive.error);
        answer = archive_is_damaged(&archive) ? CTL_NO : CTL_OK;
    }
    archive_close(&archive);
    (void)fflush(stdout);
    return answer;
}
