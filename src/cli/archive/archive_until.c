/* archive_until.c -- see archive_until.h. */
#include "cli/archive/archive_until.h"

#include <inttypes.h>
#include <unistd.h>

#include "base/mem.h"
#include "cli/archive/archive_fetch.h"
#include "cli/archive/archive_progress.h"
#include "cli/ctl_moment.h"
#include "cli/ctl_scratch.h"
#include "cli/replay/backup_time.h"

#define TIME(unix_ms) archive_time_text(unix_ms).text

static bool refuse_several(struct archive *archive, const struct archive_groups *clusters)
{
    struct buf list = {0};
    for (uint32_t i = 0; i < clusters->count; i++) {
        struct archive_point point;
        struct archive_backups backups = {.count = 0};
        archive->cluster = clusters->items[i].id;
        buf_append_format(&list, "\n    --cluster %s", archive_id_text(&archive->cluster).text);
        if (archive_points_find(archive, INT64_MAX, &point, NULL) &&
            archive_backups_list(archive, &backups) && point.number + backups.count > 0) {
            const struct archive_backup *last =
                backups.count == 0 ? NULL : &backups.items[backups.count - 1];
            buf_append_format(
                &list, "    until %s",
                TIME(last != NULL && (point.number == 0 || last->index > point.parts[0].cut)
                         ? last->time_ms
                         : archive_point_read_time(archive, &point)));
        }
        mem_free(backups.items);
    }
    (void)archive_fail(archive, STORE_REFUSED,
                       "%s holds %u clusters. A cluster that was wiped, restored or recovered "
                       "counts as another. Choose one:%.*s",
                       archive->location, clusters->count, (int)buf_size(&list),
                       (const char *)buf_slice(&list).bytes);
    buf_deinit(&list);
    return false;
}

bool archive_open_cluster(struct archive *archive, const struct archive_source *source)
{
    struct archive_groups clusters = {0};
    bool is_open = archive_open(archive, source, NULL) &&
                   archive_find_clusters(archive, source->cluster, &clusters) &&
                   (clusters.count == 1 || refuse_several(archive, &clusters));
    if (is_open) {
        archive->cluster = clusters.items[0].id;
    }
    mem_free(clusters.items);
    return is_open;
}

bool archive_backup_examine(struct archive *archive, struct archive_backup *backup,
                            bool has_scratch)
{
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_BACKUPS, NULL);
    char path[PATH_MAX];
    struct backup_time time = {.index = 0};
    if (backup->index != 0) {
        return true;
    }
    if (!has_scratch && !ctl_scratch_create(NULL, NULL)) {
        return archive_fail(archive, STORE_REFUSED, "cannot create temporary files");
    }
    archive_progress_begin(backup->object.size, "reading the log index of a backup");
    const bool is_read =
        archive_download(&tree, &backup->object, 1, ctl_scratch_path("examined", path)) &&
        (backup_time_read(path, &time) == RESULT_OK ||
         archive_tree_damaged(&tree, &backup->object, "is not a backup this quorumctl can read"));
    archive_progress_hide();
    (void)unlink(path);
    if (!has_scratch) {
        ctl_scratch_remove();
    }
    backup->index = is_read ? time.index : 0;
    backup->time_ms = is_read ? time.time_ms : backup->time_ms;
    return is_read;
}

static bool examine_in_scratch(struct archive *archive, struct archive_backup *backup)
{
    return archive_backup_examine(archive, backup, true);
}

static bool parse_until(const char *until, struct archive_request *out)
{
    struct ctl_moment as_time;
    struct ctl_moment as_index;
    out->has_index = out->names_shard = archive_parse_entry(until, &out->group, &out->index);
    if (out->names_shard || !ctl_moment_parse(until, 0, &as_time) ||
        !ctl_moment_parse(until, UINT64_MAX, &as_index)) {
        return out->names_shard;
    }
    out->group = (struct archive_group){.number = SHARD_FIRST};
    out->has_time = as_time.is_time;
    out->unix_ms = as_time.unix_ms;
    out->has_index = !as_index.is_time;
    out->index = as_index.index;
    return true;
}

enum ctl_exit archive_choose(const struct archive_source *source, const char *until,
                             struct archive_choice *out)
{
    struct archive_request request = {.examine = examine_in_scratch,
                                      .warn_of_dates = backup_time_warn};
    *out = (struct archive_choice){.until_ms = 0};
    if (until != NULL && !parse_until(until, &request)) {
        (void)fprintf(stderr, "quorumctl: --until takes a time, such as 2026-12-21T17:00:00Z or "
                              "@SECONDS of Unix time, a log index, or SHARD:INDEX\n");
        return CTL_USAGE;
    }
    if (!archive_open_cluster(&out->archive, source) || !archive_choice_make(out, &request)) {
        return archive_complain(&out->archive);
    }
    return CTL_OK;
}

void archive_choice_print(const struct archive_choice *choice, FILE *to)
{
    const struct archive_point *point = &choice->chosen.point;
    if (choice->backup.object.key != 0) {
        (void)fprintf(to, "Using the backup of %s", TIME(choice->backup.time_ms));
    } else if (point->count == 1) {
        (void)fprintf(to, "Using the point of %s (log entry %" PRIu64 ")", TIME(point->clock_ms),
                      point->parts[0].cut);
    } else {
        (void)fprintf(to, "Using the point of %s (number %" PRIu64 ", %u shards)",
                      TIME(point->clock_ms), point->number, point->count);
    }
    (void)fprintf(to, " of cluster %s\n", archive_id_text(&choice->archive.cluster).text);
    (void)fflush(to);
    archive_overhang_warn(&choice->overhang);
}

void archive_overhang_warn(const struct archive_overhang *overhang)
{
    if (overhang->text[0] != '\0') {
        (void)fflush(stdout);
        (void)fprintf(stderr, "quorumctl: warning: %s\n", overhang->text);
    }
}
