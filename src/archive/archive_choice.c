/* archive_choice.c -- see archive_choice.h. */
#include "archive/archive_choice.h"

#include <inttypes.h>
#include <string.h>

#include "archive/archive_log.h"
#include "archive/archive_moment.h"
#include "base/mem.h"
#include "base/number.h"
#include "wire/entry_payload.h"
#include "wire/shard/shard_mark.h"

#define TIME(unix_ms) archive_time_text(unix_ms).text

struct choosing {
    struct archive *archive;
    struct archive_choice *out;
    const struct archive_request *request;
    struct archive_group group; /* of an index; see archive_parse_entry */
    int64_t kept_from_ms;
    struct archive_point newest;
    struct archive_point after; /* the point that follows the chosen one */
};

/* ---- Between the points of one shard ---- */

static bool is_shard_step(const struct raft_entry *entry)
{
    struct bytes_reader reader = bytes_reader_of(blob_slice(entry->payload));
    struct entry_header header;
    return entry->type == RAFT_ENTRY_COMMAND &&
           entry_payload_get_header(&reader, &header) == RESULT_OK && header.kind == ENTRY_SHARD &&
           !shard_mark_is_for_archive(entry);
}

/* Moves the cut from the mark to the entry. If other shards may be involved by then, the point
 * stays as it is. */
static bool move_cut(struct choosing *choosing, struct archive_log *log, uint64_t index)
{
    struct archive_point *point = &choosing->out->chosen.point;
    struct archive_part part = point->parts[0];
    struct shard_mark mark;
    struct log_time time = {.is_known = false};
    enum archive_log_step step;
    while ((step = archive_log_next(log)) == ARCHIVE_LOG_ENTRY) {
        const struct raft_entry *entry = &log->current.entry;
        if (entry->index > index && shard_mark_read(entry, &mark) && mark.applied_index >= index) {
            break;
        }
        if (entry->index <= index && is_shard_step(entry)) {
            return true;
        }
        if (entry->index <= index) {
            (void)log_time_follow(&time, entry);
            part.cut = entry->index;
        }
    }
    const struct archive_point *after = &choosing->after;
    const bool is_short =
        step == ARCHIVE_LOG_END && (log->index < archive_part_stored(&part).end ||
                                    (after->number != 0 && !after->is_lost &&
                                     log->index < archive_part_stored(&after->parts[0]).end));
    if (step == ARCHIVE_LOG_FAILED || is_short) {
        return false;
    }
    if (part.cut < index) {
        return archive_fail(choosing->archive, STORE_REFUSED,
                            "the archived log stops at entry %" PRIu64 ", before entry %" PRIu64
                            "; choose an archived entry, or omit --until",
                            part.cut, index);
    }
    /* While the other shards are absent, a point of one shard may be idle, and lack its mark. */
    if (log->index == point->parts[0].cut) {
        return true;
    }
    part.idle_from = 0;
    part.mark_checksum = part.cut == point->parts[0].cut ? part.mark_checksum : 0;
    part.end = log->index;
    point->parts[0] = part;
    point->clock_ms = time.is_known ? log_time_now(&time) : point->clock_ms;
    return true;
}

/* The log of a single shard can be cut after any entry. */
static bool refine(struct choosing *choosing, uint64_t index)
{
    const struct timed_point *chosen = &choosing->out->chosen;
    const struct archive_part *part = &chosen->point.parts[0];
    struct archive_log log;
    struct archive_mark unused;
    if (!chosen->has_marks && !archive_part_read_mark(choosing->archive, part, &unused)) {
        return false;
    }
    archive_log_begin(&log, choosing->archive, &part->group, part->cut);
    const bool is_done = move_cut(choosing, &log, index);
    archive_log_close(&log);
    return is_done;
}

/* ---- By time ---- */

static bool is_newer(const struct archive_backup *backup, const struct archive_point *point)
{
    return point->number == 0 || backup->index > point->parts[0].cut;
}

static bool refuse_early(struct archive *archive, int64_t first_ms)
{
    struct archive_backups backups;
    const bool is_listed = archive_backups_list(archive, &backups);
    for (uint32_t i = 0; i < backups.count; i++) {
        const int64_t time_ms = backups.items[i].time_ms;
        first_ms = first_ms == 0 || time_ms < first_ms ? time_ms : first_ms;
    }
    mem_free(backups.items);
    if (is_listed && first_ms == 0) {
        return archive_fail(archive, STORE_REFUSED,
                            "%s has no restorable point yet; let quorumctl backup --follow run "
                            "until it has uploaded a snapshot of every shard",
                            archive->location);
    }
    return is_listed &&
           archive_fail(archive, STORE_REFUSED,
                        "%s begins after the requested point; the oldest that it can restore is "
                        "--until %s",
                        archive->location, TIME(first_ms));
}

/* A time is easier to read, but may be ambiguous near a step. */
static struct archive_text offer(const struct archive_moment *moment,
                                 const struct timed_point *timed)
{
    return timed->point.clock_ms == timed->point.time_ms &&
                   timed_point_step(&moment->before, &moment->after) == 0
               ? archive_time_text(timed->point.clock_ms)
               : archive_point_name(timed, moment->newest);
}

static bool refuse_time(const struct archive_moment *moment)
{
    struct archive *archive = moment->archive;
    const struct timed_point *before = &moment->before;
    const struct timed_point *after = &moment->after;
    const int64_t time_ms = moment->until_ms;
    if (moment->ambiguity != NULL) {
        return archive_fail(archive, STORE_REFUSED, "%s %s" LOG_TIME_CHOOSE "%.*s", TIME(time_ms),
                            moment->ambiguity, (int)buf_size(&moment->choices),
                            (const char *)buf_slice(&moment->choices).bytes);
    }
    if (before->point.number == 0) {
        /* The oldest set has a point, which the walk would have begun with. */
        return moment->kept_from_ms != 0 && time_ms >= moment->kept_from_ms &&
                       moment->first_ms > moment->kept_from_ms
                   ? archive_points_lack(archive, moment->kept_from_ms, moment->first_ms)
                   : refuse_early(archive, moment->first_ms);
    }
    if (after->point.number != 0) {
        return archive_fail(archive, STORE_REFUSED,
                            "%s is in a gap of the archive: %s. Restore the point before the gap "
                            "with --until %s, or the one after it with --until %s",
                            TIME(time_ms), archive_point_gap_cause(&after->point),
                            offer(moment, before).text, offer(moment, after).text);
    }
    const struct archive_overhang overhang = archive_overhang_find(archive, &before->point);
    if (overhang.text[0] != '\0') {
        return archive_fail(archive, STORE_REFUSED,
                            "%s has no point, and %s. To restore that point anyway, use --until "
                            "%s, or omit --until",
                            TIME(time_ms), overhang.text, offer(moment, before).text);
    }
    return archive_fail(archive, STORE_REFUSED,
                        "the archive ends %" PRId64 " s before %s. Either nothing changed after "
                        "its newest point, or later changes are in no point. Restore that point "
                        "with --until %s, or omit --until",
                        (time_ms - before->point.clock_ms) / 1000, TIME(time_ms),
                        offer(moment, before).text);
}

/* Adds to the refusal of a time outside the archive that a leader's wrong clock may be the cause.
 */
static bool explain_leader_clock(const struct archive_moment *moment)
{
    struct archive *archive = moment->archive;
    const struct archive refusal = *archive;
    struct buf choices = {0};
    if (moment->doubtful_offset_ms != 0 && moment->ambiguity == NULL &&
        moment->after.point.number == 0 && archive->outcome == STORE_REFUSED) {
        archive_moment_offer(archive, moment->until_ms - moment->doubtful_offset_ms, &choices);
        *archive = refusal;
    }
    if (buf_size(&choices) > 0) {
        (void)archive_fail(archive, STORE_REFUSED,
                           "%s. The points are dated by the leader's clock, which differs from the "
                           "log's clock by %.3f s. If it was wrong, that time means:%.*s",
                           refusal.error, (double)-moment->doubtful_offset_ms / 1000,
                           (int)buf_size(&choices), (const char *)buf_slice(&choices).bytes);
    }
    buf_deinit(&choices);
    return false;
}

/* A backup with newer data than the point is used if it has exactly the time, or if the log does
 * not reach the time. */
static bool prefer_backup(struct choosing *choosing, struct archive_moment *moment)
{
    struct archive_choice *out = choosing->out;
    const struct archive_point *point = &moment->before.point;
    const int64_t until_ms = moment->until_ms;
    struct archive_backups backups;
    const bool is_listed =
        archive_backups_find(moment->archive, until_ms, point->number == 0 ? 0 : point->clock_ms,
                             choosing->request->examine, &backups);
    int64_t *times_ms = mem_alloc_zeroed(backups.count + 1, sizeof(*times_ms));
    uint32_t *positions = mem_alloc_zeroed(backups.count + 1, sizeof(*positions));
    uint32_t count = 0;
    for (uint32_t i = 0; is_listed && i < backups.count; i++) {
        backups.items[count] = backups.items[i];
        times_ms[count] = backups.items[i].time_ms;
        count += is_newer(&backups.items[i], point);
    }
    const uint32_t newer_count = count;
    count = backup_time_choose(times_ms, newer_count, until_ms, positions);
    const bool may_be_older = !moment->is_covered && moment->ambiguity == NULL;
    if (count == 1 && (may_be_older || times_ms[positions[0]] == until_ms)) {
        out->backup = backups.items[positions[0]];
        choosing->request->warn_of_dates(times_ms, newer_count, positions[0], until_ms);
    } else if (count > 1 && may_be_older) {
        moment->ambiguity = LOG_TIME_AMBIGUOUS;
        buf_clear(&moment->choices);
        for (uint32_t i = 0; i < count; i++) {
            buf_append_format(&moment->choices, "\n    --until %s    the backup of entry %" PRIu64,
                              TIME(times_ms[positions[i]]), backups.items[positions[i]].index);
        }
    }
    mem_free(positions);
    mem_free(times_ms);
    mem_free(backups.items);
    return is_listed;
}

static bool choose_time(struct choosing *choosing, struct archive_moment *moment)
{
    struct archive_choice *out = choosing->out;
    if (!archive_moment_find(moment) || !prefer_backup(choosing, moment)) {
        return false;
    }
    out->chosen = moment->before;
    out->until_ms = moment->until_ms;
    choosing->after = moment->after.point;
    const int64_t age_ms = moment->until_ms - out->backup.time_ms;
    if (out->backup.object.key != 0 && age_ms > ARCHIVE_GAP_MS) {
        archive_print(choosing->archive, ARCHIVE_WARNINGS,
                      "quorumctl: the archive has no log for %s, so the backup from %" PRId64
                      " s earlier is used\n",
                      TIME(moment->until_ms), age_ms / 1000);
    }
    if (out->backup.object.key != 0) {
        return true;
    }
    if (moment->is_covered && moment->after.point.number == 0 &&
        moment->until_ms > moment->before.point.clock_ms) {
        out->overhang = archive_overhang_find(choosing->archive, &moment->before.point);
    }
    if (moment->is_covered && moment->beyond_ms > 0 && out->overhang.text[0] == '\0') {
        archive_print(choosing->archive, ARCHIVE_WARNINGS,
                      "quorumctl: the archive ends %" PRId64 " ms before %s. Either nothing "
                      "changed in that time, or those changes are not restored\n",
                      moment->beyond_ms, TIME(moment->until_ms));
    }
    if (moment->is_covered && moment->complete.point.number != 0) {
        archive_print(choosing->archive, ARCHIVE_WARNINGS,
                      "quorumctl: the newest point up to %s lacks the last writes before that "
                      "time. The first point that has them may have later writes too: --until %s\n",
                      TIME(moment->until_ms),
                      archive_point_name(&moment->complete, moment->newest).text);
    }
    return moment->is_covered ? moment->index == 0 || refine(choosing, moment->index)
                              : refuse_time(moment) || explain_leader_clock(moment);
}

/* ---- By index ---- */

static bool find_point(struct choosing *choosing, int64_t key_ms)
{
    struct archive_point *before = &choosing->out->chosen.point;
    const struct archive_point *after = &choosing->after;
    if (!archive_points_find(choosing->archive, key_ms, before, &choosing->after)) {
        return false;
    }
    if (before->time_ms < choosing->kept_from_ms) {
        *before = (struct archive_point){.number = 0};
    }
    const bool is_kept =
        before->number != 0 || (choosing->kept_from_ms != 0 && key_ms >= choosing->kept_from_ms);
    if (is_kept && after->number != 0 && after->previous > before->number) {
        return archive_points_lack(choosing->archive,
                                   before->number != 0 ? before->time_ms : choosing->kept_from_ms,
                                   after->time_ms);
    }
    return before->number == 0 || timed_point_read(choosing->archive, &choosing->out->chosen);
}

/* Searches for the newest point in which the group is not beyond the index. The points that lack
 * the group precede it if their number is below mark, and otherwise follow it. A point that reuses
 * a part of shard 0 may have the effects of any entry up to that shard's next cut. */
static bool search_index(struct choosing *choosing, uint64_t index, uint64_t mark)
{
    const bool is_first = choosing->group.number == SHARD_FIRST;
    int64_t low_ms = choosing->kept_from_ms;
    int64_t high_ms = choosing->newest.time_ms;
    while (low_ms < high_ms) {
        const int64_t middle_ms = high_ms - (high_ms - low_ms) / 2;
        struct archive_point point;
        if (!archive_points_find(choosing->archive, middle_ms, &point, NULL)) {
            return false;
        }
        const struct archive_part *part = archive_point_group_part(&point, &choosing->group);
        const bool is_reused = is_first && archive_point_reuses_first(&point);
        if (part != NULL ? part->cut + is_reused > index : point.number >= mark) {
            high_ms = point.time_ms - 1;
        } else {
            low_ms = middle_ms;
        }
    }
    const struct archive_point *found = &choosing->out->chosen.point;
    return find_point(choosing, high_ms < low_ms ? high_ms : low_ms) &&
           (!is_first || !archive_point_reuses_first(found) || found->parts[0].cut >= index ||
            search_index(choosing, found->parts[0].cut, mark));
}

/* Points leave out a shard without slots while it is absent, which misleads search_index. If that
 * has ended beside a point without the group, this reads the points in order. Later damage does not
 * prevent the restore of a point that has the group.
 *
 * Shard 0 needs this too: an overtaken archiver's last batch may reuse an older part than the
 * points before it have. */
static bool search_past_absences(struct choosing *choosing, uint64_t index)
{
    const struct archive_group *group = &choosing->group;
    const struct archive_point *found = &choosing->out->chosen.point;
    const bool has_group = archive_point_group_part(found, group) != NULL;
    const bool is_first = group->number == SHARD_FIRST;
    if (is_first ? has_group && (found->parts[0].mark.basis == 0 || found->parts[0].cut >= index)
                 : has_group && (choosing->after.number == 0 ||
                                 archive_point_group_part(&choosing->after, group) != NULL)) {
        return true;
    }
    struct archive_points points;
    int64_t key_ms = 0;
    archive_points_begin(&points, choosing->archive,
                         has_group ? found->time_ms : choosing->kept_from_ms);
    while (archive_points_next(&points)) {
        const struct archive_part *part = archive_point_part(&points.current, group->number);
        const bool is_own = part != NULL && shard_id_equals(&part->group.id, &group->id);
        if (is_own ? part->cut > index : part != NULL && key_ms != 0) {
            break;
        }
        const bool is_useful = !is_first || (points.current.time_ms > found->time_ms &&
                                             !archive_point_reuses_first(&points.current));
        key_ms = is_own && is_useful ? points.current.time_ms : key_ms;
    }
    archive_points_close(&points);
    if (points.has_failed) {
        return has_group && archive_is_damaged(choosing->archive);
    }
    return key_ms == 0 || find_point(choosing, key_ms);
}

/* Completes choosing->group, and finds the mark for search_index. */
static bool find_group(struct choosing *choosing, uint64_t *mark)
{
    struct archive *archive = choosing->archive;
    struct archive_group *group = &choosing->group;
    const struct archive_part *newest = archive_point_part(&choosing->newest, group->number);
    struct archive_groups groups;
    struct log_time last = {.mark = 0};
    *mark = UINT64_MAX;
    if (group->number != SHARD_NONE) {
        *group = newest == NULL ? *group : newest->group;
        return newest != NULL ||
               archive_fail(archive, STORE_REFUSED,
                            "the archive has no recent log of shard %u; give --until a time with "
                            "its date, such as 2026-12-21T17:00:00Z",
                            group->number);
    }
    bool is_found = archive_list_groups(archive, &groups);
    for (uint32_t i = 0; i < groups.count; i++) {
        *group = shard_id_equals(&groups.items[i].id, &group->id) ? groups.items[i] : *group;
    }
    mem_free(groups.items);
    is_found = is_found &&
               (group->number != SHARD_NONE ||
                archive_fail(archive, STORE_REFUSED,
                             "the cluster has no log of the group %s; quorumctl log lists them",
                             archive_id_text(&group->id).text)) &&
               archive_log_find_time(archive, group, UINT64_MAX, &last);
    *mark = last.mark;
    return is_found;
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
    const struct archive_point *point = &choosing->out->chosen.point;
    const uint64_t index = choosing->request->index;
    uint64_t mark;
    if (!find_group(choosing, &mark) || !search_index(choosing, index, mark) ||
        !search_past_absences(choosing, index)) {
        return false;
    }
    const struct archive_part *newest =
        archive_point_group_part(&choosing->newest, &choosing->group);
    const struct archive_part *part = archive_point_group_part(point, &choosing->group);
    if (part == NULL && !choosing->request->names_shard && choosing->after.count > 1) {
        return refuse_bare_index(archive);
    }
    if (part == NULL) {
        return archive_fail(archive, STORE_REFUSED,
                            "entry %" PRIu64 " precedes the first point of shard %u; give --until "
                            "a later index, or a time that quorumctl verify lists",
                            index, choosing->group.number);
    }
    if (point->count == 1 && !refine(choosing, index)) {
        return false;
    }
    if (!choosing->request->names_shard && (point->count > 1 || part->cut != index)) {
        return refuse_bare_index(archive);
    }
    if (point->count > 1 && newest != NULL && index > newest->end) {
        archive_print(choosing->archive, ARCHIVE_WARNINGS,
                      "quorumctl: the newest point ends at entry %" PRIu64 " of shard %u\n",
                      newest->cut, choosing->group.number);
    } else if (point->count > 1 && choosing->after.gap_ms != 0) {
        archive_print(choosing->archive, ARCHIVE_WARNINGS,
                      "quorumctl: a gap follows this point: %s\n",
                      archive_point_gap_cause(&choosing->after));
    }
    return true;
}

/* ---- The choice ---- */

bool archive_parse_entry(const char *text, struct archive_group *group, uint64_t *index)
{
    const size_t size = strcspn(text, ":");
    uint64_t shard = SHARD_NONE;
    *group = (struct archive_group){.number = SHARD_NONE};
    const bool is_named =
        size == 2 * sizeof(group->id.bytes)
            ? archive_id_parse(text, &group->id)
            : number_parse_uint64(slice_of(text, size), &shard) && shard < LIMIT_SHARDS;
    group->number = (uint32_t)shard;
    return is_named && text[size] == ':' &&
           number_parse_uint64(slice_of_string(text + size + 1), index);
}

static bool choose_newest(struct choosing *choosing)
{
    struct archive_choice *out = choosing->out;
    const struct archive_point *point = &out->chosen.point;
    struct archive_backups backups = {.count = 0};
    out->chosen.point = choosing->newest;
    const bool is_read =
        (point->number == 0 || timed_point_read(choosing->archive, &out->chosen)) &&
        archive_backups_find(choosing->archive, INT64_MAX, point->clock_ms,
                             choosing->request->examine, &backups);
    if (is_read && backups.count > 0 && is_newer(&backups.items[backups.count - 1], point)) {
        out->backup = backups.items[backups.count - 1];
    } else if (is_read) {
        out->overhang = archive_overhang_find(choosing->archive, point);
    }
    mem_free(backups.items);
    return is_read && (point->number != 0 || out->backup.object.key != 0 ||
                       refuse_early(choosing->archive, 0));
}

static bool choose(struct choosing *choosing)
{
    const struct archive_request *request = choosing->request;
    struct archive_object oldest;
    if (!archive_set_find_oldest(choosing->archive, &oldest)) {
        return false;
    }
    choosing->kept_from_ms = (int64_t)oldest.detail;
    bool has_newest = archive_points_find(choosing->archive, INT64_MAX, &choosing->newest, NULL);
    if (!request->has_time && !request->has_index) {
        return has_newest && choose_newest(choosing);
    }
    /* Damage to the newest manifest does not keep an earlier time from being restored. */
    if (request->has_time &&
        (!request->has_index || request->index > choosing->newest.parts[0].end)) {
        struct archive_moment moment = {.archive = choosing->archive,
                                        .kept_from_ms = choosing->kept_from_ms,
                                        .newest = &choosing->newest,
                                        .until_ms = request->unix_ms};
        const bool is_chosen = choose_time(choosing, &moment);
        buf_deinit(&moment.choices);
        return is_chosen;
    }
    return has_newest && choose_index(choosing);
}

bool archive_choice_make(struct archive_choice *choice, const struct archive_request *request)
{
    struct choosing choosing = {
        .archive = &choice->archive, .out = choice, .request = request, .group = request->group};
    if (!choose(&choosing)) {
        return false;
    }
    choice->until = choice->backup.object.key != 0
                        ? archive_time_text(choice->backup.time_ms)
                        : archive_point_name(&choice->chosen, &choosing.newest);
    return true;
}
