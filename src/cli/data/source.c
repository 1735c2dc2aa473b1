/* source.c -- see source.h. */
#include "cli/data/source.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/min_max.h"
#include "base/rdb.h"
#include "base/unmerged_backup.h"
#include "cli/archive/archive_fetch.h"
#include "cli/archive/archive_until.h"
#include "cli/ctl_moment.h"
#include "cli/ctl_scratch.h"
#include "cli/data/ctl_data.h"
#include "cli/data/ctl_until.h"
#include "cli/data/encrypted_backup.h"
#include "cli/data/source_download.h"
#include "cli/data/source_series.h"
#include "storage/offline/backup_file.h"
#include "storage/state/state_bundle.h"

/* ---- The request ---- */

static bool has_series(const char *location)
{
    struct backup_series series = {.count = 0};
    const bool has_any = !object_store_is_url(location) &&
                         backup_series_open(&series, location) == RESULT_OK && series.count > 0;
    backup_series_close(&series);
    return has_any;
}

static bool has_encrypted_series(const char *location)
{
    struct backup_series series;
    bool has_any = false;
    const bool is_listed = backup_series_open(&series, location) == RESULT_OK;
    for (uint32_t i = 0; is_listed && !has_any && i < series.count; i++) {
        char path[PATH_MAX];
        backup_series_path(&series, &series.names[i], path);
        has_any = encrypted_backup_has_magic(path);
    }
    backup_series_close(&series);
    return has_any;
}

static enum source_kind kind_of(const char *location, bool has_log)
{
    struct stat status;
    if (strcmp(location, "-") == 0) {
        return SOURCE_FILE;
    }
    /* A directory may hold both an archive and a series, and only the series takes a log. */
    if (archive_is_at(location) && !(has_log && has_series(location))) {
        return SOURCE_ARCHIVE;
    }
    if (stat(location, &status) != 0 || !S_ISDIR(status.st_mode)) {
        return SOURCE_FILE;
    }
    return ctl_data_is_of_node(location) ? SOURCE_NODE : SOURCE_SERIES;
}

/* Returns what is wrong with the options for a location that is no archive, or NULL. */
static const char *find_mistake(const struct source_request *request)
{
    struct ctl_moment moment;
    if (request->place.key_file != NULL && request->kind != SOURCE_FILE &&
        !has_encrypted_series(request->place.location)) {
        return "is not an archive or an encrypted series, so it takes no --encryption-key";
    }
    if (request->place.cluster != NULL && request->kind != SOURCE_SERIES) {
        return "is not an archive or a series of backups, so it takes no --cluster";
    }
    if (request->log != NULL) {
        return request->until != NULL ? NULL
                                      : "needs --until with --log: they must be used together, and "
                                        "--until is the point up to which the log is replayed";
    }
    if (request->until == NULL) {
        return NULL;
    }
    if (request->kind == SOURCE_FILE) {
        return "is not an archive or a series of backups, so --until and --log must be used "
               "together: --log is the data directory whose log reaches that point";
    }
    return ctl_moment_parse(request->until, 0, &moment) && moment.is_time
               ? NULL
               : "is not an archive, so --until takes a time, such as 2026-12-21T17:00:00Z. A log "
                 "index needs --log";
}

enum ctl_exit source_request_read(struct source_request *out, const char *command,
                                  const char *location, const struct ctl_options *options)
{
    *out = (struct source_request){.command = command,
                                   .kind = kind_of(location, options->log != NULL),
                                   .place = ctl_data_archive(options, location),
                                   .until = options->until,
                                   .log = options->log};
    const char *mistake = out->kind != SOURCE_ARCHIVE ? find_mistake(out)
                          : out->log != NULL ? "is an archive, which has its log; omit --log"
                                             : NULL;
    if (mistake == NULL) {
        return CTL_OK;
    }
    char why[PATH_MAX];
    (void)snprintf(why, sizeof(why), "%.2000s %s", location, mistake);
    return ctl_usage(command, why);
}

/* ---- The backup ---- */

static bool need_scratch(struct source *source, const struct source_request *request)
{
    if (!request->has_scratch && !source->owns_scratch) {
        source->owns_scratch = ctl_scratch_create(NULL, NULL);
    }
    return request->has_scratch || source->owns_scratch;
}

static void remove_temporary(struct source *source)
{
    if (source->owns_scratch) {
        ctl_scratch_remove();
        source->owns_scratch = false;
    }
    ctl_input_close(&source->input);
}

static enum ctl_exit find_in_archive(struct source *source, const struct source_request *request)
{
    struct archive_choice choice;
    enum ctl_exit answer = archive_choose(&request->place, request->until, &choice);
    if (answer == CTL_OK) {
        if (request->notes != NULL) {
            archive_choice_print(&choice, request->notes);
        }
        source->is_replayed = choice.backup.object.key == 0;
        source->until = choice.until;
        source->cluster = archive_id_text(&choice.archive.cluster);
        answer = archive_fetch_backup(&choice, request->new_shard, source->path, &source->point);
    }
    archive_close(&choice.archive);
    return answer;
}

enum file_format { FORMAT_OTHER, FORMAT_RDB, FORMAT_COMPRESSED, FORMAT_ENCRYPTED, FORMAT_UNMERGED };

/* A download may be truncated within its magic. */
static bool has_magic(const char *head, size_t size, const char *magic)
{
    return size > 0 && memcmp(head, magic, min_u64(size, strlen(magic))) == 0;
}

static enum file_format format_of(const char *path)
{
    char head[16];
    FILE *file = fopen(path, "rbe");
    const size_t size = file == NULL ? 0 : fread(head, 1, sizeof(head), file);
    if (file != NULL) {
        (void)fclose(file);
    }
    return rdb_is_file(slice_of(head, size))              ? FORMAT_RDB
           : has_magic(head, size, STORE_ENCRYPTED_MAGIC) ? FORMAT_ENCRYPTED
           : has_magic(head, size, ARCHIVE_MAGIC)         ? FORMAT_COMPRESSED
           : has_magic(head, size, UNMERGED_BACKUP_MAGIC) ? FORMAT_UNMERGED
                                                          : FORMAT_OTHER;
}

/* If the file at path is a download, this changes path to that of an unpacked copy. */
static enum ctl_exit unpack_file(struct source *source, const struct source_request *request,
                                 char path[PATH_MAX])
{
    const enum file_format format = format_of(path);
    if (format == FORMAT_RDB) {
        (void)fprintf(stderr,
                      "quorumctl: %s is an RDB file of Redis, and not a Quorum backup; load it "
                      "into a running cluster with quorumctl import\n",
                      source->name);
        return CTL_NO;
    }
    uint8_t id[RAFT_CLUSTER_ID_BYTES];
    if (format == FORMAT_OTHER && request->place.key_file != NULL &&
        !encrypted_backup_peek_cluster(path, NULL, id)) {
        const bool is_readable = access(path, R_OK) == 0;
        (void)fprintf(stderr, "quorumctl: %s %s%s; use another backup\n", source->name,
                      is_readable ? "is truncated or damaged, or is not a backup"
                                  : "cannot be read: ",
                      is_readable ? "" : strerror(errno));
        return is_readable ? CTL_NO : CTL_FAILED;
    }
    if (format != FORMAT_ENCRYPTED && request->place.key_file != NULL) {
        char why[PATH_MAX];
        (void)snprintf(
            why, sizeof(why),
            "%.2000s is not an archive or an encrypted backup, so it takes no --encryption-key",
            source->name);
        return ctl_usage(request->command, why);
    }
    if (format == FORMAT_OTHER) {
        return CTL_OK;
    }
    if (!need_scratch(source, request)) {
        return CTL_FAILED;
    }
    char packed[PATH_MAX];
    memcpy(packed, path, sizeof(packed));
    (void)ctl_scratch_path("unpacked-backup", path);
    return format == FORMAT_UNMERGED
               ? ctl_data_exit(state_bundle_merge_backup(packed, path))
               : source_download_unpack(packed, source->name, request->place.key_file, path);
}

/* A damaged download is linked as it is, so that it fails only if it is chosen. */
static bool mirror_backup(const char *path, const char *key_file)
{
    char mirror[PATH_MAX];
    char absolute[PATH_MAX];
    (void)ctl_scratch_path(basename(path), mirror);
    if (key_file != NULL || format_of(path) == FORMAT_COMPRESSED) {
        const enum ctl_exit answer = source_download_unpack(path, path, key_file, mirror);
        if (answer != CTL_NO) {
            return answer == CTL_OK;
        }
        if (key_file != NULL) { /* bytes that are not authentic must not be used */
            return truncate(mirror, 0) == 0;
        }
        (void)unlink(mirror);
    }
    if (realpath(path, absolute) == NULL || symlink(absolute, mirror) != 0) {
        (void)fprintf(
            stderr, "quorumctl: cannot link %s to %s: %s; name one backup instead of the series\n",
            mirror, path, strerror(errno));
        return false;
    }
    return true;
}

/* If the series has downloads, this changes directory to a mirror in which they are unpacked.
 * Only --log needs a mirror of an encrypted series. */
static enum ctl_exit unpack_series(struct source *source, const struct source_request *request,
                                   char directory[PATH_MAX])
{
    struct backup_series series = {.count = 0};
    char path[PATH_MAX];
    const char *key_file = request->place.key_file;
    bool has_downloads = false;
    enum ctl_exit answer = ctl_data_exit(backup_series_open(&series, request->place.location));
    answer = answer == CTL_OK ? encrypted_backup_check_series(&series, key_file) : answer;
    for (uint32_t i = 0; answer == CTL_OK && i < series.count; i++) {
        backup_series_path(&series, &series.names[i], path);
        has_downloads |=
            key_file != NULL ? request->log != NULL : format_of(path) == FORMAT_COMPRESSED;
    }
    for (uint32_t i = 0; answer == CTL_OK && has_downloads && i < series.count; i++) {
        backup_series_path(&series, &series.names[i], path);
        answer =
            need_scratch(source, request) && mirror_backup(path, key_file) ? CTL_OK : CTL_FAILED;
    }
    if (has_downloads) {
        (void)ctl_scratch_path(".", directory);
    }
    backup_series_close(&series);
    return answer;
}

static void name_in_series(struct source *source, const struct source_request *request,
                           const char *path)
{
    (void)snprintf(source->name, sizeof(source->name), "%s/%s", request->place.location,
                   basename(path));
}

static enum ctl_exit find_with_log(struct source *source, const struct source_request *request,
                                   const char *backups)
{
    struct ctl_until until;
    const enum ctl_exit answer =
        ctl_until_replay(request, backups, &until, ctl_scratch_path("replayed", source->path));
    if (answer == CTL_OK && request->kind != SOURCE_FILE) {
        name_in_series(source, request, until.backup);
    }
    source->is_replayed = true;
    source->base_index = until.backup_index;
    return answer;
}

static enum ctl_exit find_in_series(struct source *source, const struct source_request *request,
                                    const char *directory)
{
    struct source_request unpacked = *request;
    unpacked.place.location = directory;
    const enum ctl_exit answer = source_series_choose(&unpacked, source->path);
    if (answer == CTL_OK) {
        name_in_series(source, request, source->path);
    }
    if (answer == CTL_OK && request->notes != NULL) {
        (void)fprintf(request->notes, "Using the backup %s\n", source->name);
    }
    return answer == CTL_OK &&
                   (request->place.key_file != NULL || encrypted_backup_has_magic(source->path))
               ? unpack_file(source, request, source->path)
               : answer;
}

enum ctl_exit source_find(struct source *source, const struct source_request *request)
{
    const char *location = request->place.location;
    *source = (struct source){.parts = NULL};
    (void)snprintf(source->name, sizeof(source->name), "%s",
                   strcmp(location, "-") == 0 ? "standard input" : location);
    if (request->kind == SOURCE_ARCHIVE) {
        return need_scratch(source, request) ? find_in_archive(source, request) : CTL_FAILED;
    }
    if (!ctl_input_open(&source->input, location)) {
        return CTL_FAILED;
    }
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s", source->input.path);
    const enum ctl_exit answer = request->kind == SOURCE_FILE
                                     ? unpack_file(source, request, path)
                                     : unpack_series(source, request, path);
    if (answer != CTL_OK) {
        return answer;
    }
    if (request->log != NULL) {
        return need_scratch(source, request) ? find_with_log(source, request, path) : CTL_FAILED;
    }
    if (request->kind != SOURCE_FILE) {
        return find_in_series(source, request, path);
    }
    memcpy(source->path, path, sizeof(path));
    return CTL_OK;
}

static enum ctl_exit open_whole(struct source *source, const struct source_request *request)
{
    char delta[PATH_MAX];
    ctl_parts_close(source->parts);
    source->parts = NULL;
    if (!need_scratch(source, request)) {
        return CTL_FAILED;
    }
    memcpy(delta, source->path, sizeof(delta));
    const enum result result = backup_file_copy(delta, ctl_scratch_path("whole", source->path));
    if (result == RESULT_FULL || result == RESULT_IO) {
        (void)fprintf(stderr,
                      "quorumctl: %s is a delta, and needs space for a temporary full backup; set "
                      "TMPDIR to use another directory\n",
                      delta);
    }
    return ctl_data_exit(result == RESULT_OK ? ctl_parts_open(source->path, &source->parts)
                                             : result);
}

enum ctl_exit source_open(struct source *source, const struct source_request *request)
{
    enum ctl_exit answer = source_find(source, request);
    if (answer == CTL_OK) {
        answer = ctl_data_exit(ctl_parts_open(source->path, &source->parts));
    }
    if (answer == CTL_OK && source->parts->dbs[0].holds_changes) {
        answer = open_whole(source, request);
    }
    remove_temporary(source);
    return answer;
}

void source_close(struct source *source)
{
    ctl_parts_close(source->parts);
    source->parts = NULL;
    remove_temporary(source);
}
