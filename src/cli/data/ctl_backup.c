/* ctl_backup.c -- quorumctl backup: the data of a running node, copied into a file.
 *
 * A file at its final name is whole: until it is, there is FILE.part. On standard output ("-") the
 * pieces go out as they come, and their hash is compared at the end.
 */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/archive/archive.h"
#include "cli/archive/archiver.h"
#include "cli/ctl_commands.h"
#include "cli/data/ctl_copy.h"
#include "cli/data/ctl_series.h"
#include "cli/data/ctl_survivors.h"
#include "cli/data/ctl_upload.h"
#include "cli/data/encrypted_backup.h"
#include "storage/offline/backup_series.h"

enum { PATH_BYTES = 4096 };

static enum ctl_exit save(const struct ctl_options *options, const char *path)
{
    struct ctl_copy copy = {.context = NULL};
    char part[PATH_BYTES];
    int size = snprintf(part, sizeof(part), "%s.part", path);
    if (size < 0 || (size_t)size >= sizeof(part)) {
        return ctl_usage("backup", "the path is too long");
    }
    if (ctl_copy_is_taken(path, ctl_options_has(options, CTL_OPTION_FORCE))) {
        return CTL_FAILED;
    }
    if (options->excluded_shards != 0) {
        return ctl_survivors_back_up(options, path, part);
    }
    const char *key_file = options->encryption_key;
    enum ctl_exit answer = ctl_copy_save_with_key(&copy, &options->target, key_file, part);
    if (answer == CTL_OK) {
        answer = ctl_copy_put_in_place(part, path);
    }
    if (answer == CTL_OK) {
        ctl_copy_print(&copy, stdout, path, ", every row verified");
    }
    return answer;
}

static enum ctl_exit pipe_out(const struct ctl_options *options)
{
    static const char name[] = "standard output";
    struct ctl_copy copy = {.context = NULL};
    if (isatty(STDOUT_FILENO) == 1) {
        return ctl_usage("backup",
                         "standard output is a terminal; redirect it to a file or a pipe");
    }
    if (options->excluded_shards != 0) {
        return ctl_survivors_back_up(options, NULL, NULL);
    }
    enum ctl_exit answer = ctl_copy_begin(&copy, &options->target);
    if (answer == CTL_OK) {
        answer =
            options->encryption_key != NULL
                ? ctl_copy_save_with_key(&copy, &options->target, options->encryption_key, NULL)
                : ctl_copy_write(&copy, STDOUT_FILENO, name);
    }
    ctl_copy_end(&copy);
    if (answer == CTL_OK) {
        ctl_copy_print(&copy, stderr, name, "");
    }
    return answer;
}

static bool holds_only_series(const char *location)
{
    struct backup_series series;
    if (archive_is_at(location) || access(location, R_OK | X_OK) != 0) {
        return false;
    }
    const bool has_backups = backup_series_open(&series, location) == RESULT_OK && series.count > 0;
    backup_series_close(&series);
    return has_backups;
}

static enum ctl_exit run_to(const struct ctl_options *options)
{
    if (options->excluded_shards != 0) {
        return ctl_usage("backup", "--exclude needs a FILE, because --to keeps only whole backups");
    }
    if (ctl_options_has(options, CTL_OPTION_FOLLOW)) {
        return holds_only_series(options->directory)
                   ? ctl_usage("backup", "that directory holds a series of backups, which could "
                                         "not be continued beside an archive; name another "
                                         "directory for --follow")
                   : archiver_run(options);
    }
    if (object_store_is_url(options->directory)) {
        return ctl_series_repeat(options, ctl_upload_once);
    }
    if (encrypted_backup_check_key(options->encryption_key) != CTL_OK) {
        return CTL_FAILED;
    }
    if (archive_is_at(options->directory)) {
        return ctl_usage("backup", "that directory holds a continuous archive; add --follow, or "
                                   "name another directory for a series");
    }
    return ctl_series_repeat(options, ctl_series_add);
}

static enum ctl_exit try_archive(const struct ctl_options *options)
{
    if (options->directory == NULL || !ctl_options_has(options, CTL_OPTION_FOLLOW)) {
        return ctl_usage("backup", "--dry-run requires --follow and --to ARCHIVE");
    }
    const struct archive_source source = {
        .location = options->directory, .key_file = options->encryption_key, .fails_fast = true};
    struct archive archive;
    const enum ctl_exit status =
        archive_open(&archive, &source, NULL) && archive_try_writing(&archive)
            ? CTL_OK
            : archive_complain(&archive);
    archive_close(&archive);
    return status;
}

static enum ctl_exit run(const struct ctl_options *options)
{
    const char *path = options->arguments[0];
    if (ctl_options_has(options, CTL_OPTION_FORGET)) {
        return path == NULL && (options->given & ~CTL_OPTIONS_NODE) == CTL_BIT(CTL_OPTION_FORGET)
                   ? archiver_forget(options)
                   : ctl_usage("backup", "--forget takes only the options of the connection");
    }
    if (ctl_options_has(options, CTL_OPTION_DRY_RUN)) {
        return try_archive(options);
    }
    if (options->upload_seconds != 0 && !ctl_options_has(options, CTL_OPTION_FOLLOW)) {
        return ctl_usage("backup", "--upload-every requires --follow");
    }
    if (ctl_options_has(options, CTL_OPTION_TO_DIRECTORY)) {
        return path == NULL && !ctl_options_has(options, CTL_OPTION_FORCE)
                   ? run_to(options)
                   : ctl_usage("backup", "--to DIR cannot be combined with FILE or --force");
    }
    if (ctl_options_has(options, CTL_OPTION_FOLLOW)) {
        return ctl_usage("backup", "--follow requires --to ARCHIVE");
    }
    if (path != NULL && object_store_is_url(path)) {
        return ctl_usage("backup", "to back up to S3, put --to before the URL");
    }
    if (path == NULL) {
        return ctl_usage("backup", "an argument is missing");
    }
    if (ctl_options_has(options, CTL_OPTION_EVERY) || ctl_options_has(options, CTL_OPTION_KEEP)) {
        return ctl_usage("backup", "--every and --keep require --to DIR");
    }
    if (encrypted_backup_check_key(options->encryption_key) != CTL_OK) {
        return CTL_FAILED;
    }
    return strcmp(path, "-") == 0 ? pipe_out(options) : save(options, path);
}

const struct ctl_command ctl_command_backup = {
    .name = "backup",
    .summary = "back up a running cluster to a file, or archive it continuously",
    .usage = "FILE|- [--force] [--exclude N]\n"
             "       | --to DIR [--every TIME] [--keep COUNT]\n"
             "       | --to ARCHIVE [--follow] [--every TIME] [--keep COUNT]\n"
             "         [--upload-every TIME] [--dry-run] | --forget\n"
             "       [--encryption-key FILE] [-h HOST] [-p PORT] [-a PASSWORD]",
    .help = "Copies the data of a running cluster from any node, while the cluster keeps\n"
            "serving. The backup is consistent as of one log index, which is printed. It\n"
            "contains everything that the node had applied when the backup was requested.\n\n"
            "In a sharded cluster, FILE gets the data of all shards as of one instant. It is\n"
            "read from their leaders, which hold back writes for a moment.\n\n"
            "The data is written to FILE.part, which is renamed to FILE once it is complete,\n"
            "flushed to disk and verified row by row. FILE contains all data, so only its\n"
            "owner can read it.\n\n"
            "Use '-' to write to standard output: quorumctl backup - | gzip >FILE.gz. The\n"
            "exit status then reports whether the output is complete. The rows are checked\n"
            "later, by verify or restore.\n\n"
            "  -f, --force  replace FILE if it exists\n"
            "  --exclude N  leave out the lost shard N, which may be a list: 0,4-5. The\n"
            "               backup then lacks its slots\n"
            "  --encryption-key FILE\n"
            "               encrypt the backup, series or archive with the key in FILE.\n"
            "               Backups are then always full, and are verified in $TMPDIR\n\n"
            "With --to, DIR holds a series of backups, named by time and log index. Unchanged\n"
            "data is stored once, and no new file is added if nothing has changed. The newest\n"
            "file is always a full backup. Older files may be reverse deltas that need the\n"
            "next newer file, so keep the files together. Other commands accept DIR, or any\n"
            "file of the series while it is in DIR.\n\n"
            "  --to DIR      add the backup to the series in DIR; DIR is created if needed\n"
            "  --every TIME  keep running: back up now and then at this interval (such as\n"
            "                30s, 5m, 1h or 1d), even after a backup fails\n"
            "  --keep COUNT  keep the newest COUNT backups and delete older ones; default:\n"
            "                keep all. Backups of other clusters are never deleted\n\n"
            "ARCHIVE is a directory or s3://BUCKET/PREFIX. With --follow, the command keeps\n"
            "running, and uploads snapshots and the log of every shard, so that any second\n"
            "can be restored. Without --follow, S3 gets ordinary backups, by way of $TMPDIR.\n\n"
            "  --follow      archive continuously. --every is then the time between full\n"
            "                sets of snapshots (default: 1d), and --keep counts at most one\n"
            "                set for each such interval\n"
            "  --upload-every TIME\n"
            "                with --follow, the time between uploads of the log, from 1s\n"
            "                (the default) to 10m. A longer time needs fewer requests, and\n"
            "                loses that much more if all nodes are lost\n"
            "  --dry-run     with --follow, only test the key and the access to ARCHIVE\n"
            "  --forget      after the last archiver has stopped for good: the nodes keep\n"
            "                no more log for archives, and report no lag\n\n"
            "quorumctl restore creates a cluster from a backup or an archive, and quorumctl\n"
            "verify checks either. See docs/backup.md.\n",
    .exits = "0 success; 1 the node refused, is unreachable, or sent damaged\n"
             "data; 2 invalid command line; 3 another backup to DIR is running; 4 FILE exists,\n"
             "or a file or the archive cannot be written.",
    .options = CTL_OPTIONS_NODE | CTL_BIT(CTL_OPTION_FORCE) | CTL_BIT(CTL_OPTION_TO_DIRECTORY) |
               CTL_BIT(CTL_OPTION_EVERY) | CTL_BIT(CTL_OPTION_KEEP) | CTL_BIT(CTL_OPTION_FOLLOW) |
               CTL_BIT(CTL_OPTION_EXCLUDE) | CTL_BIT(CTL_OPTION_FORGET) |
               CTL_BIT(CTL_OPTION_ENCRYPTION_KEY) | CTL_BIT(CTL_OPTION_UPLOAD_EVERY) |
               CTL_BIT(CTL_OPTION_DRY_RUN),
    .arguments_min = 0,
    .arguments_max = 1,
    .run = run,
};
