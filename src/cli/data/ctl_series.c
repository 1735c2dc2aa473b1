/* ctl_series.c -- see ctl_series.h.
 *
 * A run has the directory to itself. A backup gets its name once it is whole, verified and on the
 * disk; only then the one before it is made smaller (backup_file.h) and the oldest ones go. So a
 * run may end anywhere: what it leaves, the next one removes.
 */
#include "cli/data/ctl_series.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "cli/ctl_text.h"
#include "cli/data/ctl_copy.h"
#include "cli/data/ctl_data.h"
#include "cli/data/encrypted_backup.h"
#include "storage/file/data_dir.h"
#include "storage/offline/backup_file.h"
#include "storage/offline/backup_series.h"
#include "storage/state/state_db.h"

enum {
    FOREIGN_ACCESS_MASK = 0077,
    CLOCK_SLACK_SECONDS = 60, /* clocks are set back by a little all the time */
};

typedef long long i64;

static const struct backup_name *newest_of(const struct backup_series *series)
{
    return series->count == 0 ? NULL : &series->names[series->count - 1];
}

/* Whether the newest backup is that very copy, byte for byte. */
static bool is_there(const struct backup_series *series, struct ctl_copy *copy)
{
    char path[PATH_MAX];
    uint64_t bytes;
    uint64_t hash;
    const struct backup_name *newest = newest_of(series);
    if (newest == NULL || newest->index != copy->index || copy->shards_count > 0) {
        return false;
    }
    backup_series_path(series, newest, path);
    if (state_file_hash(path, &bytes, &hash) == RESULT_OK && bytes == copy->bytes &&
        hash == copy->hash) {
        return true;
    }
    /* Reading may have taken longer than the node waits for us. */
    ctl_copy_end(copy);
    return false;
}

/* A name that sorts behind all others, whatever the clock says. */
static struct backup_name next_name(const struct backup_series *series, uint64_t index)
{
    int64_t now = time(NULL);
    const struct backup_name *newest = newest_of(series);
    if (newest == NULL || now > newest->seconds) {
        return backup_name_of(now, index);
    }
    if (now < newest->seconds - CLOCK_SLACK_SECONDS) {
        (void)fprintf(stderr,
                      "quorumctl: the clock is %lld s behind the newest backup, %s; the new backup "
                      "is named as if it had been made right after that one\n",
                      (i64)(newest->seconds - now), newest->text);
    }
    return backup_name_of(newest->seconds + 1, index);
}

/* The newest backup is of the present state: when that was seen, its time of change says. */
static void note_unchanged(const struct backup_series *series, const struct ctl_copy *copy)
{
    char path[PATH_MAX];
    backup_series_path(series, newest_of(series), path);
    (void)utimensat(AT_FDCWD, path, NULL, 0);
    ctl_copy_print(copy, stdout, path, ", unchanged");
}

/* What does not work here costs room, and no backup. */
static void tidy(const struct backup_series *series, const struct ctl_options *options)
{
    if (options->encryption_key == NULL && series->count > 1 &&
        backup_file_shrink(series, series->count - 2) != RESULT_OK) {
        (void)fprintf(stderr,
                      "quorumctl: %s could not be converted to a delta and is kept unchanged\n",
                      series->names[series->count - 2].text);
    }
    if (ctl_options_has(options, CTL_OPTION_KEEP)) {
        backup_series_keep(series, options->keep);
    }
}

/* Takes the copy in the place of the newest backup, which holds the same data. It keeps the time,
 * and gets the later index, by which the next run sees that it need not fetch anything. */
static enum ctl_exit replace_newest(struct backup_series *series, const struct ctl_copy *copy,
                                    const char *part)
{
    char old_path[PATH_MAX];
    char path[PATH_MAX];
    struct backup_name *newest = &series->names[series->count - 1];
    backup_series_path(series, newest, old_path);
    *newest = backup_name_of(newest->seconds, copy->index);
    backup_series_path(series, newest, path);
    enum ctl_exit answer = ctl_copy_put_in_place(part, path);
    if (answer == CTL_OK && strcmp(path, old_path) != 0) {
        (void)unlink(old_path);
    }
    if (answer == CTL_OK) {
        note_unchanged(series, copy);
    }
    return answer;
}

/* Whether the copy has the newest backup's data, and can replace it without overwriting another. */
static bool can_replace_newest(const struct backup_series *series, const struct ctl_copy *copy,
                               const char *part)
{
    char path[PATH_MAX];
    const struct backup_name *newest = newest_of(series);
    if (newest == NULL) {
        return false;
    }
    struct stat status;
    struct backup_name renamed = backup_name_of(newest->seconds, copy->index);
    backup_series_path(series, &renamed, path);
    if (renamed.index != newest->index && stat(path, &status) == 0 && S_ISREG(status.st_mode)) {
        return false;
    }
    backup_series_path(series, newest, path);
    return backup_file_is_same(part, path);
}

/* Gives the copy at part its name. Only backups of the copy's own cluster are changed. */
static enum ctl_exit take_in(struct backup_series *series, const struct ctl_options *options,
                             const struct ctl_copy *copy, const char *part)
{
    char path[PATH_MAX];
    struct backup_name name = next_name(series, copy->index);
    uint32_t listed = series->count;
    const char *key_file = options->encryption_key;
    enum result result = key_file != NULL ? encrypted_backup_select_own(series, part, key_file)
                                          : backup_file_select_own(series, part);
    if (result != RESULT_OK) {
        (void)unlink(part);
        return ctl_data_exit(result);
    }
    if (series->count < listed) {
        (void)fprintf(stderr,
                      "quorumctl: %s has backups that belong to another cluster or are unreadable. "
                      "A cluster that was wiped, restored or recovered counts as another. Files "
                      "kept for that reason, beyond --keep: %u. Check that this is the right "
                      "cluster, and remove those files when you no longer need them\n",
                      series->directory, listed - series->count);
    }
    const struct backup_name *newest = newest_of(series);
    if (copy->may_be_stale && newest != NULL && copy->index < newest->index) {
        (void)fprintf(stderr,
                      "quorumctl: the node has older data than %s, and is cut off from its "
                      "cluster; back up another node\n",
                      newest->text);
        (void)unlink(part);
        return CTL_NO;
    }
    if (key_file == NULL && can_replace_newest(series, copy, part)) {
        return replace_newest(series, copy, part);
    }
    backup_series_path(series, &name, path);
    enum ctl_exit answer = ctl_copy_put_in_place(part, path);
    if (answer == CTL_OK) {
        ctl_copy_print(copy, stdout, path, ", every row verified");
        backup_series_add(series, &name);
        tidy(series, options);
    }
    return answer;
}

static enum ctl_exit add(struct backup_series *series, const struct ctl_options *options)
{
    struct ctl_copy copy = {.is_patient = true};
    char part[PATH_MAX];
    backup_series_part_path(series, part);
    (void)unlink(part); /* What a run that was interrupted left. */
    const char *key_file = options->encryption_key;
    enum ctl_exit answer = encrypted_backup_check_series(series, key_file);
    answer = answer == CTL_OK ? ctl_copy_begin(&copy, &options->target) : answer;
    if (answer != CTL_OK) {
        return answer;
    }
    if (key_file == NULL && is_there(series, &copy)) {
        ctl_copy_end(&copy);
        note_unchanged(series, &copy);
        return CTL_OK;
    }
    answer = ctl_copy_save_with_key(&copy, &options->target, key_file, part);
    return answer == CTL_OK ? take_in(series, options, &copy, part) : answer;
}

enum ctl_exit ctl_series_add(const struct ctl_options *options)
{
    struct data_dir_lock lock;
    struct backup_series series;
    enum result result = data_dir_lock_other(options->directory, "backup directory", &lock);
    if (result != RESULT_OK) {
        return ctl_data_exit(result);
    }
    result = backup_series_open(&series, options->directory);
    enum ctl_exit answer = result == RESULT_OK ? add(&series, options) : ctl_data_exit(result);
    if (answer != CTL_OK) {
        (void)fprintf(stderr,
                      "quorumctl: no new backup was made in %s; the existing backups are kept\n",
                      options->directory);
    }
    backup_series_close(&series);
    data_dir_unlock(&lock);
    (void)fflush(stdout); /* It may be a journal, and we go on for long. */
    return answer;
}

/* Waits for the next time that is a multiple of the interval away from begin. */
static void wait_for_next(const struct timespec *begin, uint64_t seconds, bool has_failed)
{
    struct timespec now;
    struct timespec next = *begin;
    (void)clock_gettime(CLOCK_BOOTTIME, &now);
    uint64_t passed = (uint64_t)(now.tv_sec - begin->tv_sec);
    next.tv_sec += (time_t)((passed / seconds + 1) * seconds);
    if (has_failed) {
        struct buf text = {0};
        ctl_text_time(&text, ((int64_t)time(NULL) + next.tv_sec - now.tv_sec) * 1000);
        (void)fprintf(stderr, "quorumctl: the next attempt is at %.*s\n", (int)buf_size(&text),
                      (const char *)buf_slice(&text).bytes);
        buf_deinit(&text);
    }
    while (clock_nanosleep(CLOCK_BOOTTIME, TIMER_ABSTIME, &next, NULL) == EINTR) {
    }
}

enum ctl_exit ctl_series_repeat(const struct ctl_options *options,
                                enum ctl_exit (*run_once)(const struct ctl_options *options))
{
    struct timespec begin;
    (void)umask(FOREIGN_ACCESS_MASK);
    (void)clock_gettime(CLOCK_BOOTTIME, &begin); /* Nobody sets this clock. */
    enum ctl_exit answer = run_once(options);
    while (ctl_options_has(options, CTL_OPTION_EVERY)) {
        wait_for_next(&begin, options->every_seconds, answer != CTL_OK);
        answer = run_once(options);
    }
    return answer;
}
