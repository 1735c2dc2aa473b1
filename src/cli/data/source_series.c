/* source_series.c -- see source_series.h. */
#include "cli/data/source_series.h"

#include <string.h>
#include <strings.h>

#include "archive/log_time.h"
#include "base/mem.h"
#include "cli/ctl_moment.h"
#include "cli/data/ctl_data.h"
#include "cli/data/encrypted_backup.h"
#include "cli/replay/backup_time.h"
#include "storage/offline/backup_file.h"

/* ---- Clusters ---- */

/* Damage is reported when a file is used, and not each time that it is listed. */
static bool read_cluster(const struct backup_series *series, uint32_t at, const char *key_file,
                         struct shard_id *out)
{
    char path[PATH_MAX];
    backup_series_path(series, &series->names[at], path);
    return encrypted_backup_peek_cluster(path, key_file, out->bytes);
}

bool source_series_allows(const struct source_request *request,
                          const uint8_t cluster_id[RAFT_CLUSTER_ID_BYTES])
{
    const char *prefix = request->place.cluster;
    struct shard_id id;
    memcpy(id.bytes, cluster_id, sizeof(id.bytes));
    return prefix == NULL || strncasecmp(archive_id_text(&id).text, prefix, strlen(prefix)) == 0;
}

/* Appends a line for each cluster, the newest first, and returns their number. */
static uint32_t put_clusters(const struct backup_series *series, const char *key_file,
                             struct buf *out)
{
    struct shard_id *ids = mem_alloc_zeroed(series->count, sizeof(*ids));
    uint32_t count = 0;
    for (uint32_t i = series->count; i-- > 0;) {
        bool is_new = read_cluster(series, i, key_file, &ids[count]);
        for (uint32_t known = 0; is_new && known < count; known++) {
            is_new = !shard_id_equals(&ids[known], &ids[count]);
        }
        if (is_new) {
            buf_append_format(out, "    --cluster %s  its newest backup is %s\n",
                              archive_id_text(&ids[count++]).text, series->names[i].text);
        }
    }
    mem_free(ids);
    return count;
}

static enum ctl_exit keep_cluster(const struct source_request *request,
                                  struct backup_series *series)
{
    uint32_t count = 0;
    bool is_found = false;
    for (uint32_t i = 0; i < series->count; i++) {
        struct shard_id id;
        const bool is_read = read_cluster(series, i, request->place.key_file, &id);
        if (!is_read || source_series_allows(request, id.bytes)) {
            series->names[count++] = series->names[i];
            is_found = is_found || is_read;
        }
    }
    series->count = count;
    if (!is_found) {
        (void)fprintf(stderr,
                      "quorumctl: %s has no backup of cluster %s; quorumctl verify lists the "
                      "backups of a series\n",
                      series->directory, request->place.cluster);
    }
    return is_found ? CTL_OK : CTL_FAILED;
}

static enum ctl_exit check_one_cluster(const struct source_request *request,
                                       const struct backup_series *series)
{
    struct buf lines = {0};
    const bool is_one = put_clusters(series, request->place.key_file, &lines) <= 1;
    const bool may_guess = request->may_guess_cluster && request->place.cluster == NULL;
    if (!is_one) {
        (void)fprintf(stderr,
                      "quorumctl: %s%s has backups of several clusters. A cluster that was wiped, "
                      "restored or recovered counts as another. %s:\n%.*s",
                      may_guess ? "warning: " : "", series->directory,
                      may_guess ? "All of them are considered, unless you choose one"
                                : "Choose one",
                      (int)buf_size(&lines), (const char *)buf_slice(&lines).bytes);
    }
    buf_deinit(&lines);
    return is_one || may_guess ? CTL_OK : CTL_FAILED;
}

enum ctl_exit source_series_list(const struct source_request *request, struct backup_series *out)
{
    const char *directory = request->place.location;
    const enum result result = backup_series_open(out, directory);
    if (result != RESULT_OK) {
        return ctl_data_exit(result);
    }
    if (encrypted_backup_check_series(out, request->place.key_file) != CTL_OK) {
        return CTL_FAILED;
    }
    if (out->count > 0) {
        return request->place.cluster == NULL ? CTL_OK : keep_cluster(request, out);
    }
    (void)fprintf(stderr, "quorumctl: %s has no series of backups and no archive%s\n", directory,
                  request->kind == SOURCE_NODE
                      ? ". It is a data directory; to replay its log, name a backup, and add "
                        "--until and --log"
                      : ", and no raft.db of a data directory; name a backup file, or what "
                        "quorumctl backup --to has written");
    return CTL_FAILED;
}

/* ---- Times ---- */

/* If the newest backups are dated ahead, only their names show that. */
static void warn_of_skipped(const struct backup_series *series, const int64_t *times_ms,
                            uint32_t first, int64_t until_ms)
{
    uint32_t at = series->count;
    while (at > first && series->names[at - 1].seconds >= until_ms / 1000) {
        at--;
    }
    if (at > first && times_ms[at - 1] > until_ms) {
        (void)fprintf(stderr,
                      "quorumctl: warning: by its name, %s/%s was taken before that time, but its "
                      "data is dated %s, so it is skipped. If the nodes' clock was wrong, name "
                      "that file instead\n",
                      series->directory, series->names[at - 1].text,
                      archive_time_text(times_ms[at - 1]).text);
    }
}

static int64_t read_time_ms(const char *path, const char *key_file, int64_t fallback_ms)
{
    if (key_file != NULL) {
        struct backup_summary summary;
        return encrypted_backup_summarize(path, key_file, &summary) ? summary.time_ms : fallback_ms;
    }
    struct backup_time time;
    return backup_time_read(path, &time) == RESULT_OK ? time.time_ms : fallback_ms;
}

/* A name has the time of the machine that took the backup, so it counts only for unreadable files.
 */
static enum ctl_exit choose_by_time(const struct backup_series *series, const char *key_file,
                                    int64_t until_ms, char path[PATH_MAX])
{
    int64_t *times_ms = mem_alloc_zeroed(series->count, sizeof(*times_ms));
    uint32_t *positions = mem_alloc_zeroed(series->count, sizeof(*positions));
    int64_t earliest_ms = INT64_MAX;
    for (uint32_t i = 0; i < series->count; i++) {
        backup_series_path(series, &series->names[i], path);
        times_ms[i] = read_time_ms(path, key_file, 1000 * series->names[i].seconds);
        earliest_ms = times_ms[i] < earliest_ms ? times_ms[i] : earliest_ms;
    }
    const uint32_t count = backup_time_choose(times_ms, series->count, until_ms, positions);
    if (count == 0) {
        (void)fprintf(stderr, "quorumctl: %s has no backup that early; its oldest is --until %s\n",
                      series->directory, archive_time_text(earliest_ms).text);
    } else if (count > 1) {
        (void)fprintf(stderr, "quorumctl: %s " LOG_TIME_AMBIGUOUS ". Name one of these backups:\n",
                      archive_time_text(until_ms).text);
    } else {
        backup_time_warn(times_ms, series->count, positions[0], until_ms);
    }
    if (count <= 1) {
        warn_of_skipped(series, times_ms, count == 0 ? 0 : positions[0] + 1, until_ms);
    }
    for (uint32_t i = 0; i < count; i++) {
        backup_series_path(series, &series->names[positions[i]], path);
        if (count > 1) {
            (void)fprintf(stderr, "    %s\n", path);
        }
    }
    mem_free(positions);
    mem_free(times_ms);
    return count == 1 ? CTL_OK : CTL_NO;
}

enum ctl_exit source_series_choose(const struct source_request *request, char path[PATH_MAX])
{
    struct backup_series series;
    struct ctl_moment until;
    enum ctl_exit answer = source_series_list(request, &series);
    answer = answer == CTL_OK ? check_one_cluster(request, &series) : answer;
    if (answer == CTL_OK && request->until != NULL && ctl_moment_parse(request->until, 0, &until)) {
        answer = choose_by_time(&series, request->place.key_file, until.unix_ms, path);
    } else if (answer == CTL_OK) {
        backup_series_path(&series, &series.names[series.count - 1], path);
    }
    backup_series_close(&series);
    return answer;
}
