/* archive_choice.c -- see archive_choice.h. */
#include "cli/archive/archive_choice.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/number.h"
#include "cli/archive/archive_log.h"
#include "cli/ctl_moment.h"
#include "storage/log/log_checksum.h"
#include "wire/entry_payload.h"
#include "wire/shard/shard_mark.h"

#define TIME(unix_ms) archive_time_text(unix_ms).text

/* A log clock that is further than this from the time of day counts from another epoch. */
enum { CLOCK_SLACK_MS = 2000 };

struct choosing {
    struct archive *archive;
    struct archive_choice *out;
    struct ctl_moment moment;
    uint32_t shard; /* of an index */
    bool names_shard;
    int64_t kept_from_ms;
    struct archive_point newest;
    struct archive_point after; /* the point that follows out->point */
};

/* ---- The cluster ---- */

static bool refuse_several(struct archive *archive, const struct archive_groups *clusters)
{
    struct buf list = {0};
    for (uint32_t i = 0; i < clusters->count; i++) {
        struct archive_object point;
        struct archive_object backup;
        archive->cluster = clusters->items[i].id;
        const struct archive_tree points = archive_tree_of(archive, ARCHIVE_POINTS, NULL);
        const struct archive_tree backups = archive_tree_of(archive, ARCHIVE_BACKUPS, NULL);
        buf_append_format(&list, "\n    --cluster %s", archive_id_text(&archive->cluster).text);
        if (archive_tree_find_last(&points, UINT64_MAX, &point) &&
            archive_tree_find_last(&backups, UINT64_MAX, &backup) && point.key + backup.key > 0) {
            buf_append_format(&list, "    until %s",
                              TIME((int64_t)(point.key > backup.key ? point.key : backup.key)));
        }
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

/* ---- Between the points of one shard ---- */

int64_t archive_clock_shift(int64_t stamp_ms, int64_t unix_ms)
{
    return llabs(stamp_ms - unix_ms) > CLOCK_SLACK_MS ? stamp_ms - unix_ms : 0;
}

/* Reads the mark that follows the cut. */
static bool read_mark(struct archive_log *log, const struct archive_part *part,
                      struct shard_mark *mark)
{
    return archive_log_next(log) == ARCHIVE_LOG_ENTRY &&
           ((log_checksum_of(&log->current.entry) == part->mark_checksum &&
             shard_mark_read(&log->current.entry, mark)) ||
            archive_log_lacks_mark(log));
}

static bool is_shard_step(const struct raft_entry *entry)
{
    struct bytes_reader reader = bytes_reader_of(blob_slice(entry->payload));
    struct entry_header header;
    return entry->type == RAFT_ENTRY_COMMAND &&
           entry_payload_get_header(&reader, &header) == RESULT_OK && header.kind == ENTRY_SHARD &&
           !shard_mark_is_for_archive(entry);
}

/* Moves the cut from the mark, which the log has just read, to the moment. shift_ms converts a time
 * of day to the log's clock. If other shards may be involved by then, the point stays as it is. */
static bool move_cut(struct choosing *choosing, struct archive_log *log, int64_t shift_ms)
{
    const struct ctl_moment *moment = &choosing->moment;
    struct archive_point *point = &choosing->out->point;
    struct archive_part part = point->parts[0];
    struct shard_mark mark;
    int64_t stamp_ms = point->time_ms + shift_ms;
    enum archive_log_step step = ARCHIVE_LOG_ENTRY;
    for (; step == ARCHIVE_LOG_ENTRY; step = archive_log_next(log)) {
        const struct raft_entry *entry = &log->current.entry;
        const int64_t entry_ms = archive_entry_stamp(entry, stamp_ms);
        const bool counts = entry->index == part.cut + 1 &&
                            (moment->is_time ? entry_ms - shift_ms <= moment->unix_ms
                                             : entry->index <= moment->index);
        if (counts && is_shard_step(entry)) {
            return true;
        }
        part.cut += counts;
        stamp_ms = counts ? entry_ms : stamp_ms;
        if (!counts && shard_mark_read(entry, &mark) && mark.applied_index >= part.cut) {
            break;
        }
    }
    const struct archive_point *after = &choosing->after;
    const bool is_short = step == ARCHIVE_LOG_END &&
                          (log->index < part.end || (after->number != 0 && !after->is_lost &&
                                                     log->index < after->parts[0].end));
    if (step == ARCHIVE_LOG_FAILED || is_short) {
        return false;
    }
    if (!moment->is_time && part.cut < moment->index) {
        return archive_fail(choosing->archive, STORE_REFUSED,
                            "the archived log stops at entry %" PRIu64 ", before entry %" PRIu64
                            "; choose an archived entry, or omit --until",
                            part.cut, moment->index);
    }
    part.mark_checksum = part.cut == point->parts[0].cut ? part.mark_checksum : 0;
    part.end = log->index;
    point->parts[0] = part;
    point->time_ms = stamp_ms - shift_ms;
    return true;
}

/* The log of a single shard can be cut after any entry. */
static bool refine(struct choosing *choosing)
{
    struct archive_point *point = &choosing->out->point;
    for (;;) {
        struct archive_log log;
        struct shard_mark mark = {.time_ms = 0};
        archive_log_begin(&log, choosing->archive, &point->parts[0].group, point->parts[0].cut);
        bool is_done = read_mark(&log, &point->parts[0], &mark);
        const int64_t stamp_ms = is_done ? archive_entry_stamp(&log.current.entry, 0) : 0;
        const int64_t shift_ms = archive_clock_shift(stamp_ms, mark.time_ms);
        /* The log's clock may be a little ahead, so the time may precede this point. */
        const bool is_late = choosing->moment.is_time && point->gap_ms == 0 &&
                             stamp_ms - shift_ms > choosing->moment.unix_ms &&
                             point->time_ms > choosing->kept_from_ms;
        struct archive_point earlier = {.number = 0};
        is_done = is_done && (!is_late || archive_points_find(choosing->archive, point->time_ms - 1,
                                                              &earlier, NULL));
        is_done = is_done && (earlier.count == 1 || move_cut(choosing, &log, shift_ms));
        archive_log_close(&log);
        if (!is_done || earlier.count != 1) {
            return is_done;
        }
        *point = earlier;
    }
}

/* ---- By time ---- */

static bool find_point(struct choosing *choosing, int64_t time_ms)
{
    struct archive_point *before = &choosing->out->point;
    const struct archive_point *after = &choosing->after;
    if (!archive_points_find(choosing->archive, time_ms, before, &choosing->after)) {
        return false;
    }
    if (before->time_ms < choosing->kept_from_ms) {
        *before = (struct archive_point){.number = 0};
    }
    const bool is_kept =
        before->number != 0 || (choosing->kept_from_ms != 0 && time_ms >= choosing->kept_from_ms);
    return !is_kept || after->number == 0 || after->previous <= before->number ||
           archive_points_lack(choosing->archive,
                               before->number != 0 ? before->time_ms : choosing->kept_from_ms,
                               after->time_ms);
}

static bool is_covered(const struct choosing *choosing, int64_t time_ms)
{
    const struct archive_point *before = &choosing->out->point;
    const struct archive_point *after = &choosing->after;
    return before->number != 0 &&
           (after->number == 0 ? time_ms <= before->time_ms + ARCHIVE_GAP_MS
                               : after->gap_ms == 0 || time_ms <= after->gap_ms);
}

static bool refuse_early(struct choosing *choosing)
{
    struct archive *archive = choosing->archive;
    const struct archive_tree backups = archive_tree_of(archive, ARCHIVE_BACKUPS, NULL);
    struct archive_object backup = {.key = INT64_MAX};
    struct archive_cursor cursor;
    int64_t first_ms = choosing->newest.number == 0  ? INT64_MAX
                       : choosing->kept_from_ms != 0 ? choosing->kept_from_ms
                                                     : choosing->after.time_ms;
    archive_cursor_begin(&cursor, &backups, 0);
    if (!archive_cursor_next(&cursor, &backup) && cursor.has_failed) {
        return false;
    }
    first_ms = (int64_t)backup.key < first_ms ? (int64_t)backup.key : first_ms;
    if (first_ms == INT64_MAX) {
        return archive_fail(archive, STORE_REFUSED,
                            "%s has no restorable point yet; let quorumctl backup --follow run "
                            "until it has uploaded a snapshot of every shard",
                            archive->location);
    }
    return archive_fail(archive, STORE_REFUSED,
                        "%s begins after the requested point; the oldest that it can restore is "
                        "--until %s",
                        archive->location, TIME(first_ms));
}

static bool refuse_time(struct choosing *choosing, int64_t time_ms)
{
    const struct archive_point *before = &choosing->out->point;
    const struct archive_point *after = &choosing->after;
    if (before->number == 0) {
        return refuse_early(choosing);
    }
    if (after->number != 0) {
        return archive_fail(choosing->archive, STORE_REFUSED,
                            "%s is in a gap of the archive: %s. Restore the point before the gap "
                            "with --until %s, or the one after it with --until %s",
                            TIME(time_ms), archive_point_gap_cause(after), TIME(before->time_ms),
                            TIME(after->time_ms));
    }
    const struct archive_overhang overhang = archive_overhang_find(choosing->archive, before);
    if (overhang.text[0] != '\0') {
        return archive_fail(choosing->archive, STORE_REFUSED,
                            "%s has no point, and %s. To restore that point anyway, use --until "
                            "%s, or omit --until",
                            TIME(time_ms), overhang.text, TIME(before->time_ms));
    }
    return archive_fail(choosing->archive, STORE_REFUSED,
                        "the archive ends %" PRId64 " s before %s. Either nothing changed after "
                        "its newest point, or later changes are in no point. Restore that point "
                        "with --until %s, or omit --until",
                        (time_ms - before->time_ms) / 1000, TIME(time_ms), TIME(before->time_ms));
}

/* Chooses the newest backup that is not after the time, if the chosen point is older. */
static bool prefer_backup(struct choosing *choosing, int64_t time_ms)
{
    const struct archive_tree tree = archive_tree_of(choosing->archive, ARCHIVE_BACKUPS, NULL);
    struct archive_choice *out = choosing->out;
    if (!archive_tree_find_last(&tree, time_ms < 0 ? 0 : (uint64_t)time_ms, &out->backup)) {
        return false;
    }
    out->backup.key = (int64_t)out->backup.key > out->point.time_ms ? out->backup.key : 0;
    return true;
}

static bool choose_time(struct choosing *choosing, int64_t time_ms)
{
    struct archive_choice *out = choosing->out;
    if (!find_point(choosing, time_ms) || !prefer_backup(choosing, time_ms)) {
        return false;
    }
    const int64_t age_ms = time_ms - (int64_t)out->backup.key;
    out->backup.key = age_ms > 0 && is_covered(choosing, time_ms) ? 0 : out->backup.key;
    if (out->backup.key != 0 && age_ms > ARCHIVE_GAP_MS) {
        (void)fprintf(stderr,
                      "quorumctl: the archive has no log for %s, so the backup from %" PRId64
                      " s earlier is used\n",
                      TIME(time_ms), age_ms / 1000);
    }
    if (out->backup.key != 0) {
        return true;
    }
    if (!is_covered(choosing, time_ms)) {
        return refuse_time(choosing, time_ms);
    }
    return out->point.count > 1 || refine(choosing);
}

/* ---- By index ---- */

/* Searches for the newest point in which the shard's present group is not beyond the index. */
static bool search_index(struct choosing *choosing, const struct archive_group *group)
{
    int64_t low_ms = choosing->kept_from_ms;
    int64_t high_ms = choosing->newest.time_ms;
    while (low_ms < high_ms) {
        const int64_t middle_ms = high_ms - (high_ms - low_ms) / 2;
        struct archive_point point;
        if (!archive_points_find(choosing->archive, middle_ms, &point, NULL)) {
            return false;
        }
        const struct archive_part *part = archive_point_part(&point, group->number);
        if (part != NULL && shard_id_equals(&part->group.id, &group->id) &&
            part->cut > choosing->moment.index) {
            high_ms = point.time_ms - 1;
        } else {
            low_ms = middle_ms;
        }
    }
    return find_point(choosing, high_ms < low_ms ? high_ms : low_ms);
}

static bool refuse_bare_index(struct archive *archive)
{
    return archive_fail(archive, STORE_REFUSED,
                        "the cluster had shards by then, and each has its own indexes; use "
                        "--until SHARD:INDEX, or a time");
}

static bool choose_index(struct choosing *choosing)
{
    struct archive *archive = choosing->archive;
    const struct archive_point *point = &choosing->out->point;
    const struct archive_part *newest = archive_point_part(&choosing->newest, choosing->shard);
    if (newest == NULL) {
        return archive_fail(archive, STORE_REFUSED,
                            "the archive has no recent log of shard %u; give --until a time with "
                            "its date, such as 2026-12-21T17:00:00Z",
                            choosing->shard);
    }
    if (!search_index(choosing, &newest->group)) {
        return false;
    }
    const struct archive_part *part = archive_point_part(point, choosing->shard);
    if (part == NULL && !choosing->names_shard && choosing->after.count > 1) {
        return refuse_bare_index(archive);
    }
    if (part == NULL || !shard_id_equals(&part->group.id, &newest->group.id)) {
        return archive_fail(archive, STORE_REFUSED,
                            "entry %" PRIu64 " precedes the first point of shard %u; give --until "
                            "a later index, or a time that quorumctl verify lists",
                            choosing->moment.index, choosing->shard);
    }
    if (point->count == 1 && !refine(choosing)) {
        return false;
    }
    if (!choosing->names_shard && (point->count > 1 || part->cut != choosing->moment.index)) {
        return refuse_bare_index(archive);
    }
    if (point->count > 1 && choosing->moment.index > newest->end) {
        (void)fprintf(stderr, "quorumctl: the newest point ends at entry %" PRIu64 " of shard %u\n",
                      newest->cut, choosing->shard);
    } else if (point->count > 1 && choosing->after.gap_ms != 0) {
        (void)fprintf(stderr, "quorumctl: a gap follows this point: %s\n",
                      archive_point_gap_cause(&choosing->after));
    }
    return true;
}

/* ---- The choice ---- */

static bool parse_until(struct choosing *choosing, const char *until)
{
    const char *colon = strchr(until, ':');
    uint64_t shard;
    choosing->names_shard =
        colon != NULL && number_parse_uint64(slice_of(until, (size_t)(colon - until)), &shard) &&
        shard < LIMIT_SHARDS &&
        number_parse_uint64(slice_of_string(colon + 1), &choosing->moment.index);
    choosing->shard = choosing->names_shard ? (uint32_t)shard : SHARD_FIRST;
    return choosing->names_shard ||
           ctl_moment_parse(until, choosing->newest.parts[0].end, &choosing->moment);
}

static bool choose(struct choosing *choosing, const char *until)
{
    struct archive_choice *out = choosing->out;
    struct archive_object oldest;
    if (!archive_set_find_oldest(choosing->archive, &oldest)) {
        return false;
    }
    choosing->kept_from_ms = (int64_t)oldest.detail;
    bool has_newest = archive_points_find(choosing->archive, INT64_MAX, &choosing->newest, NULL);
    if (until == NULL) {
        out->point = choosing->newest;
        if (!has_newest || !prefer_backup(choosing, INT64_MAX)) {
            return false;
        }
        if (out->backup.key == 0) {
            out->overhang = archive_overhang_find(choosing->archive, &out->point);
        }
        return out->point.number != 0 || out->backup.key != 0 || refuse_early(choosing);
    }
    /* Damage to the newest manifest does not keep an earlier time from being restored. */
    if (parse_until(choosing, until) && choosing->moment.is_time) {
        choosing->newest.number |= !has_newest;
        return choose_time(choosing, choosing->moment.unix_ms);
    }
    return has_newest && choose_index(choosing);
}

enum ctl_exit archive_choose(const struct archive_source *source, const char *until,
                             struct archive_choice *out)
{
    struct choosing choosing = {.archive = &out->archive, .out = out};
    *out = (struct archive_choice){.backup.key = 0};
    if (until != NULL && !parse_until(&choosing, until)) {
        (void)fprintf(stderr, "quorumctl: --until takes a time, such as 2026-12-21T17:00:00Z or "
                              "@SECONDS of Unix time, a log index, or SHARD:INDEX\n");
        return CTL_USAGE;
    }
    return archive_open_cluster(&out->archive, source) && choose(&choosing, until)
               ? CTL_OK
               : archive_complain(&out->archive);
}

void archive_choice_print(const struct archive_choice *choice, FILE *to)
{
    const struct archive_point *point = &choice->point;
    if (choice->backup.key != 0) {
        (void)fprintf(to, "Using the backup of %s", TIME((int64_t)choice->backup.key));
    } else if (point->count == 1) {
        (void)fprintf(to, "Using the point of %s (log entry %" PRIu64 ")", TIME(point->time_ms),
                      point->parts[0].cut);
    } else {
        (void)fprintf(to, "Using the point of %s (number %" PRIu64 ", %u shards)",
                      TIME(point->time_ms), point->number, point->count);
    }
    (void)fprintf(to, " of cluster %s\n", archive_id_text(&choice->archive.cluster).text);
    (void)fflush(to);
    archive_overhang_warn(&choice->overhang);
}

struct archive_text archive_choice_until(const struct archive_choice *choice)
{
    struct archive_text until = archive_time_text(
        choice->backup.key != 0 ? (int64_t)choice->backup.key : choice->point.time_ms);
    if (choice->backup.key == 0 && choice->point.count == 1) {
        (void)snprintf(until.text, sizeof(until.text), "0:%" PRIu64, choice->point.parts[0].cut);
    }
    return until;
}
