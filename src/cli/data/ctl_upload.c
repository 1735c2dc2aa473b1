/* ctl_upload.c -- see ctl_upload.h. */
#include "cli/data/ctl_upload.h"

#include <stdio.h>

#include "cli/archive/archive_progress.h"
#include "cli/archive/archive_retention.h"
#include "cli/archive/archive_tree.h"
#include "cli/ctl_clock.h"
#include "cli/ctl_scratch.h"
#include "cli/data/ctl_copy.h"
#include "cli/data/ctl_data.h"
#include "cli/data/ctl_parts.h"
#include "storage/file/file_copy.h"

struct reading {
    int descriptor;
    uint64_t offset;
};

static bool read_backup(void *context, uint8_t *out, size_t size)
{
    struct reading *reading = context;
    archive_progress_add(size);
    reading->offset += size;
    return file_read_at(reading->descriptor, reading->offset - size, out, size);
}

static enum ctl_exit upload(struct archive *archive, const char *path,
                            struct archive_object *object)
{
    struct ctl_parts *parts = NULL;
    enum result result = state_file_hash(path, &object->detail, &object->hash);
    result = result == RESULT_OK ? ctl_parts_open(path, &parts) : result;
    if (result != RESULT_OK) {
        return ctl_data_exit(result);
    }
    struct reading reading = {parts->file.descriptor, 0};
    memcpy(archive->cluster.bytes, parts->dbs[0].meta.configuration.cluster_id,
           RAFT_CLUSTER_ID_BYTES);
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_BACKUPS, NULL);
    archive_progress_begin(object->detail, "uploading the backup");
    object->size = object->detail;
    bool is_put = archive_tree_put_stream(&tree, object, read_backup, &reading);
    archive_progress_hide();
    ctl_parts_close(parts);
    if (!is_put && archive->outcome == STORE_STOPPED) {
        (void)archive_fail(archive, STORE_UNAVAILABLE,
                           "cannot read %s back; set TMPDIR to use another disk", path);
    }
    return is_put ? CTL_OK : archive_complain(archive);
}

static enum ctl_exit add_backup(struct archive *archive, const struct ctl_options *options)
{
    struct ctl_copy copy = {.is_patient = true};
    char path[PATH_MAX];
    char note[96];
    enum ctl_exit answer = ctl_copy_begin(&copy, &options->target);
    /* The data is no newer than this time, so --until never gets a later change. */
    struct archive_object object = {.key = (uint64_t)ctl_clock_ms(CLOCK_REALTIME)};
    if (answer == CTL_OK) {
        answer = ctl_copy_save(&copy, &options->target, ctl_scratch_path("backup", path));
    }
    answer = answer == CTL_OK ? upload(archive, path, &object) : answer;
    if (answer == CTL_OK) {
        (void)snprintf(note, sizeof(note), ", every row verified, restorable as of %s",
                       archive_time_text((int64_t)object.key).text);
        ctl_copy_print(&copy, stdout, archive->location, note);
    }
    return answer;
}

enum ctl_exit ctl_upload_once(const struct ctl_options *options)
{
    const struct archive_source source = {options->directory, options->encryption_key, NULL};
    struct archive archive;
    uint64_t id;
    enum ctl_exit answer = CTL_FAILED;
    if (!archive_open(&archive, &source, NULL) || !archive_settle_id(&archive, &id)) {
        answer = archive_complain(&archive);
    } else if (ctl_scratch_create(NULL, NULL)) {
        answer = add_backup(&archive, options);
        ctl_scratch_remove();
    }
    if (answer == CTL_OK && !((!ctl_options_has(options, CTL_OPTION_KEEP) ||
                               archive_keep_backups(&archive, options->keep)) &&
                              archive_abort_uploads(&archive))) {
        (void)fprintf(stderr, "quorumctl: old objects are kept for now: %s\n", archive.error);
        answer = archive_is_damaged(&archive) ? CTL_NO : CTL_OK;
    }
    archive_close(&archive);
    (void)fflush(stdout);
    return answer;
}
