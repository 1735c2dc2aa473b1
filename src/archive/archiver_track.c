/* archiver_track.c -- see archiver_track.h. */
#include "archive/archiver_track.h"

#include "archive/archive_log.h"
#include "archive/archiver_absence.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "wire/entry_payload.h"

/* Either holds the marks of about 15 minutes. Those of shard 0 list all shards. */
enum { QUEUE_BYTES = 112 << 10, FIRST_QUEUE_BYTES = 960 << 10 };

/* The queue has its first three fields as varints, and then the entry as in wire/entry_run.h. */
struct queued_mark {
    uint64_t lead_ms;  /* how long before the mark the first commands after the previous one ran */
    uint64_t quiet_ms; /* how long before the mark the last commands ran */
    uint64_t step_index; /* of the last clock step up to the mark */
    uint64_t index;
    uint64_t checksum;
    struct shard_mark mark;
    struct archive_mark timed;
};

/* ---- Tracks ---- */

struct track *tracks_add(struct tracks *tracks, const struct archive_group *group, uint64_t start)
{
    struct track **link = &tracks->first;
    while (*link != NULL) {
        link = &(*link)->next;
    }
    *link = mem_alloc(sizeof(**link));
    **link = (struct track){
        .group = *group, .holders = 1, .start = start, .durable = start, .scanned = start};
    return *link;
}

static bool is_spent(const struct track *track)
{
    return track->is_ended && track->holders == 0 &&
           (track->snapshots_count == 0 ||
            (buf_size(&track->marks) == 0 && track->scanned >= track->durable));
}

void tracks_sweep(struct tracks *tracks, bool frees_all)
{
    for (struct track **link = &tracks->first; *link != NULL;) {
        struct track *track = *link;
        if (frees_all || is_spent(track)) {
            *link = track->next;
            buf_deinit(&track->marks);
            mem_free(track);
        } else {
            link = &track->next;
        }
    }
}

/* The oldest snapshot stays for as long as a point that is not published may need it. */
void track_add_snapshot(struct track *track, const struct archive_object *snapshot)
{
    if (track->snapshots_count == TRACK_SNAPSHOTS) {
        uint32_t at = track->snapshots[1].key <= track->cut ? 0 : 1;
        memmove(&track->snapshots[at], &track->snapshots[at + 1],
                (--track->snapshots_count - at) * sizeof(*snapshot));
    }
    track->snapshots[track->snapshots_count++] = *snapshot;
}

const struct archive_object *track_newest_snapshot(const struct track *track)
{
    return track_snapshot_at(track, UINT64_MAX);
}

const struct archive_object *track_snapshot_at(const struct track *track, uint64_t index)
{
    uint32_t count = track->snapshots_count;
    while (count > 0 && track->snapshots[count - 1].key > index) {
        count--;
    }
    return count == 0 ? NULL : &track->snapshots[count - 1];
}

/* ---- The queue ---- */

static bool read_header(const struct raft_entry *entry, struct entry_header *out)
{
    struct bytes_reader reader = bytes_reader_of(blob_slice(entry->payload));
    return entry->type == RAFT_ENTRY_COMMAND && entry_payload_get_header(&reader, out) == RESULT_OK;
}

bool track_is_filler(const struct raft_entry *entry)
{
    struct entry_header header;
    struct shard_mark mark;
    return read_header(entry, &header) &&
           (header.kind == ENTRY_CHECK ||
            (header.kind == ENTRY_BATCHES && header.batches_count == 0) ||
            (shard_mark_is_for_archive(entry) && !shard_mark_read(entry, &mark)));
}

bool track_is_idle(const struct raft_entry *entry)
{
    struct entry_header header;
    struct shard_mark mark;
    if (shard_mark_read(entry, &mark)) {
        /* The log of a single shard is restored to any entry, so a restore reads its marks. */
        return mark.members != UINT64_C(1) << SHARD_FIRST && !shard_mark_cuts_set(&mark);
    }
    return shard_mark_is_for_archive(entry) ||
           (read_header(entry, &header) && header.kind == ENTRY_CHECK);
}

bool track_scan(struct tracks *tracks, struct track *track, const struct raft_entry *entry)
{
    struct entry_header header = {.batches_count = 0};
    struct shard_mark mark;
    const bool is_first = track->group.number == SHARD_FIRST;
    const bool is_mark =
        read_header(entry, &header) && header.kind == ENTRY_SHARD && shard_mark_read(entry, &mark);
    if (header.batches_count > 0) {
        track->change_index = max_u64(track->change_index, entry->index);
    }
    if (is_mark && mark.previous != 0) {
        track->last = entry->index > track->mark_index ? mark : track->last;
        track->mark_index = max_u64(track->mark_index, entry->index);
        track->decided = max_u64(track->decided, mark.applied_index);
        tracks->roster = is_first && mark.number > tracks->roster.number ? mark : tracks->roster;
    }
    if (entry->index != track->scanned + 1 ||
        buf_size(&track->marks) >= (is_first ? FIRST_QUEUE_BYTES : QUEUE_BYTES)) {
        return false;
    }
    track->scanned++;
    /* The entries before the first scanned one may hide clock steps that cancel each other. */
    if (log_time_follow(&track->clock, entry) != 0 || track->step_index == 0) {
        track->step_index = entry->index;
    }
    if (header.batches_count > 0) {
        track->changed_ms = track->changed_ms == 0 ? header.stamp_ms : track->changed_ms;
        track->last_changed_ms = header.stamp_ms;
    }
    if (is_mark) {
        bool has_lead = track->changed_ms != 0 && header.stamp_ms > track->changed_ms;
        bytes_put_varint(&track->marks,
                         has_lead ? (uint64_t)(header.stamp_ms - track->changed_ms) : 0);
        bytes_put_varint(&track->marks,
                         minus_u64((uint64_t)header.stamp_ms, (uint64_t)track->last_changed_ms));
        bytes_put_varint(&track->marks, track->step_index);
        entry_run_put(&track->marks, entry);
        track->changed_ms = 0;
    }
    return true;
}

static bool read_queued(struct bytes_reader *reader, struct queued_mark *out)
{
    struct entry_run_head head;
    struct slice payload;
    struct archive_entry entry;
    if (bytes_left(reader) == 0) {
        return false;
    }
    out->lead_ms = bytes_get_varint(reader);
    out->quiet_ms = bytes_get_varint(reader);
    out->step_index = bytes_get_varint(reader);
    if (!entry_run_next(reader, &head, &payload)) {
        return false;
    }
    archive_entry_set(&entry, &head, payload);
    out->index = head.index;
    out->checksum = archive_entry_checksum(&entry.entry);
    return shard_mark_read(&entry.entry, &out->mark) &&
           archive_mark_read(&entry.entry, &out->timed);
}

static bool peek(const struct track *track, struct queued_mark *out)
{
    struct bytes_reader reader = bytes_reader_of(buf_slice(&track->marks));
    return read_queued(&reader, out);
}

static int64_t shared_time(const struct track *track, const struct archive_mark *mark)
{
    return track->has_base ? mark->time.stamp_ms - track->base_ms : mark->time_ms;
}

/* Without slots, shard 0 changes nothing that the marks of the other shards do not follow. */
static void note_change(struct tracks *tracks, const struct track *track,
                        const struct queued_mark *queued)
{
    const int64_t time_ms = shared_time(track, &queued->timed) - (int64_t)queued->lead_ms;
    if (queued->mark.number > tracks->newest.number && queued->timed.basis == 0 &&
        (tracks->changed_ms == 0 || time_ms < tracks->changed_ms)) {
        tracks->changed_ms = time_ms;
    }
}

static void drop_passed(struct tracks *tracks, struct track *track)
{
    struct bytes_reader reader = bytes_reader_of(buf_slice(&track->marks));
    struct queued_mark queued;
    size_t left = bytes_left(&reader);
    while (read_queued(&reader, &queued) && queued.mark.number < tracks->next_number) {
        note_change(tracks, track, &queued);
        /* The newest point has formed without this shard, whose last changes need another mark.
         * The entries before its oldest snapshot were not scanned, and may be changes too. */
        const uint64_t changed =
            max_u64(track->change_index, track->snapshots_count == 0 ? 0 : track->snapshots[0].key);
        if (queued.mark.number == tracks->newest.number && queued.index - 1 > track->cut &&
            changed > max_u64(track->cut, track->retried_index)) {
            track->unmarked_index = max_u64(track->unmarked_index, max_u64(queued.index, changed));
            track->retried_index = changed;
        }
        /* If a mark is skipped, the changes before it need a new mark. */
        if (queued.mark.number > tracks->newest.number && track->change_index > track->cut) {
            track->unmarked_index = max_u64(track->unmarked_index, queued.index);
        }
        left = bytes_left(&reader);
    }
    buf_consume(&track->marks, buf_size(&track->marks) - left);
}

struct track *tracks_find_unscanned(const struct tracks *tracks)
{
    struct track *track = tracks->first;
    while (track != NULL && (buf_size(&track->marks) > 0 || track->scanned >= track->durable)) {
        track = track->next;
    }
    return track;
}

/* ---- Points ---- */

/* One shard's answer to the question whether a point can be published. */
struct answer {
    struct track *track; /* has its part; NULL: none has */
    struct queued_mark queued;
    struct archive_part part;
    uint64_t set;
    bool waits;
    uint64_t skip_to; /* otherwise: it has no part in the points below this one */
};

/* The earliest index up to which the log is known to have the decisions; 0: none is known. */
static uint64_t find_end(const struct track *track, uint64_t cut)
{
    struct bytes_reader reader = bytes_reader_of(buf_slice(&track->marks));
    struct queued_mark queued;
    while (read_queued(&reader, &queued)) {
        if (queued.mark.applied_index >= cut) {
            return queued.index;
        }
    }
    return track->decided >= cut ? track->durable : 0;
}

/* The track's first mark, which answer->queued holds, cuts the point. */
static void take_part(struct track *track, uint64_t set_min, struct answer *answer)
{
    const uint64_t cut = answer->queued.index - 1;
    const uint64_t stored = min_u64(cut, track->durable);
    const struct archive_object *snapshot = track_snapshot_at(track, stored);
    /* A set may have been completed while this shard was absent. Retention then deletes the earlier
     * snapshots. */
    const bool has_snapshot = snapshot != NULL && snapshot->detail >= set_min;
    const uint64_t end = has_snapshot ? find_end(track, stored) : 0;
    if (end != 0) {
        answer->track = track;
        answer->set = snapshot->detail;
        answer->part = (struct archive_part){.group = track->group,
                                             .snapshot = snapshot->key,
                                             .cut = cut,
                                             .end = max_u64(min_u64(end, track->durable), cut + 1),
                                             .mark_checksum = answer->queued.checksum,
                                             .idle_from = cut < track->durable ? 0 : stored,
                                             .mark = answer->queued.timed};
    }
    answer->waits |= !track->is_ended && (has_snapshot || track->snapshots_count == 0);
}

bool tracks_leave_out(const struct tracks *tracks, uint32_t shard)
{
    return absence_applies(tracks, shard) ||
           (tracks->roster.members != 0 && (tracks->roster.members >> shard & 1) == 0);
}

static struct answer ask_shard(const struct tracks *tracks, const struct shard_mark *first,
                               uint32_t shard)
{
    const uint64_t number = tracks->next_number;
    const struct shard_mark *roster = &tracks->roster;
    struct answer answer = {.skip_to = UINT64_MAX};
    bool is_reachable = false;
    bool may_come =
        (roster->members >> shard & 1) != 0 && roster->tags[shard] == first->tags[shard];
    for (struct track *track = tracks->first; track != NULL && answer.track == NULL;
         track = track->next) {
        const struct shard_mark *mark = &answer.queued.mark;
        if (track->group.number != shard) {
            continue;
        }
        is_reachable |= track->is_reachable;
        if (!peek(track, &answer.queued)) {
            may_come |= !track->is_ended;
            continue;
        }
        if (shard_mark_cuts(mark, number) && mark->shard == shard &&
            mark->tag == first->tags[shard]) {
            take_part(track, tracks->set_min, &answer);
        }
        answer.skip_to =
            min_u64(answer.skip_to, (mark->previous >= number ? mark->previous : mark->number) + 1);
    }
    if (answer.skip_to == UINT64_MAX) {
        answer.waits = may_come;
        answer.skip_to = first->number + 1;
    }
    answer.waits &=
        !absence_applies(tracks, shard) && (is_reachable || !tracks_leave_out(tracks, shard));
    return answer;
}

/* A point has shard 0's part, so any mark of shard 0 that cuts it lists its shards. */
static bool find_first_mark(const struct tracks *tracks, struct queued_mark *out)
{
    for (const struct track *track = tracks->first; track != NULL; track = track->next) {
        if (track->group.number == SHARD_FIRST && peek(track, out)) {
            return true;
        }
    }
    return false;
}

struct candidate {
    struct archive_point point;
    uint32_t reused; /* 1: the part of shard 0 is reused, and has no track */
    bool has_step;   /* in a log since the newest point, even if a second step has undone it */
    struct track *tracks[LIMIT_SHARDS];
};

/* Returns the members of the first mark, less the optional ones that have no part in the point or
 * whose late marks would delay its time. */
static uint64_t find_members(const struct tracks *tracks, const struct shard_mark *first)
{
    int64_t times_ms[LIMIT_SHARDS] = {0};
    int64_t needed_ms = 0;
    uint64_t members = first->members;
    for (uint32_t shard = 0; shard < LIMIT_SHARDS && (members & first->optional) != 0; shard++) {
        if ((members >> shard & 1) == 0 || (shard == SHARD_FIRST && first->basis != 0)) {
            continue;
        }
        const struct answer answer = ask_shard(tracks, first, shard);
        const bool may_come = answer.waits && (tracks->late >> shard & 1) == 0;
        times_ms[shard] = answer.track != NULL ? answer.queued.mark.time_ms
                          : may_come           ? 0
                                               : INT64_MAX;
        if ((first->optional >> shard & 1) == 0 && times_ms[shard] > needed_ms) {
            needed_ms = times_ms[shard];
        }
    }
    for (uint32_t shard = 0; shard < LIMIT_SHARDS; shard++) {
        if (times_ms[shard] == INT64_MAX || times_ms[shard] - ABSENCE_DELAY_MS > needed_ms) {
            members &= ~(first->optional & UINT64_C(1) << shard);
        }
    }
    return members;
}

/* Adds the parts of all shards. first is the mark of shard 0, or its substitute. False: it has to
 * wait, or it has raised next_number. */
static bool gather(struct tracks *tracks, const struct shard_mark *first, struct candidate *out)
{
    struct archive_point *point = &out->point;
    const uint64_t members = find_members(tracks, first);
    uint64_t skip_to = tracks->next_number;
    uint64_t quiet_ms = 0;
    bool is_whole = true;
    bool is_declared = true;
    *point = (struct archive_point){.number = first->number, .set = UINT64_MAX};
    out->has_step = false;
    out->reused = (members >> SHARD_FIRST & 1) == 0;
    if (out->reused != 0) {
        point->parts[point->count++] = tracks->newest.parts[0];
        point->set = tracks->newest.set;
    }
    for (uint32_t shard = 0; shard < LIMIT_SHARDS; shard++) {
        if ((members >> shard & 1) == 0) {
            continue;
        }
        const struct answer answer = ask_shard(tracks, first, shard);
        const struct shard_mark *mark = &answer.queued.mark;
        if (answer.track == NULL) {
            is_whole = false;
            tracks->awaited = answer.waits ? shard : tracks->awaited;
            skip_to = answer.waits ? skip_to
                                   : max_u64(skip_to, min_u64(answer.skip_to, first->number + 1));
            continue;
        }
        out->has_step |= answer.queued.step_index > answer.track->cut + 1;
        out->tracks[point->count] = answer.track;
        point->parts[point->count++] = answer.part;
        point->number = min_u64(point->number, mark->number);
        point->set = min_u64(point->set, answer.set);
        point->time_ms = mark->time_ms > point->time_ms ? mark->time_ms : point->time_ms;
        is_declared &= out->reused == 0 || absence_is_declared(first, mark);
        quiet_ms = shard == SHARD_FIRST ? answer.queued.quiet_ms : quiet_ms;
    }
    tracks->next_number = is_whole && !is_declared ? point->number + 1 : skip_to;
    if (is_whole) {
        absence_date_first(&tracks->newest, point, quiet_ms);
    }
    return is_whole && is_declared;
}

/* One point cannot show whether a shard's mark is late or its clock is ahead. But if the logs of
 * all shards have advanced equally since the last point, their marks count as simultaneous. */
static void compare_clocks(const struct archive_point *before, struct candidate *candidate)
{
    struct archive_point *point = &candidate->point;
    int64_t first_ms = 0;
    int64_t skew_ms = 0;
    point->skew_ms = before->skew_ms;
    for (uint32_t i = 0; i < point->count; i++) {
        const struct archive_mark *mark = &point->parts[i].mark;
        const struct archive_part *part = archive_point_group_part(before, &point->parts[i].group);
        if (part == NULL || !part->mark.time.is_known || part->cut == point->parts[i].cut) {
            return;
        }
        const int64_t elapsed_ms = mark->time.stamp_ms - part->mark.time.stamp_ms;
        first_ms = i == 0 ? elapsed_ms : first_ms;
        if (log_time_step(first_ms, elapsed_ms) != 0) {
            return;
        }
        skew_ms =
            point->time_ms - mark->time_ms > skew_ms ? point->time_ms - mark->time_ms : skew_ms;
    }
    point->skew_ms += log_time_step(skew_ms, before->skew_ms);
    for (uint32_t i = 0; i < point->count; i++) {
        candidate->tracks[i]->base_ms = point->parts[i].mark.time.stamp_ms - point->time_ms;
        candidate->tracks[i]->has_base = true;
    }
}

/* How long the first change has waited for the mark that gives the point its time. */
static int64_t find_wait(struct tracks *tracks, const struct candidate *candidate)
{
    const struct archive_point *point = &candidate->point;
    int64_t time_ms = 0;
    for (uint32_t i = candidate->reused; i < point->count; i++) {
        struct queued_mark queued;
        if (peek(candidate->tracks[i], &queued)) {
            note_change(tracks, candidate->tracks[i], &queued);
        }
        if (point->parts[i].mark.time_ms == point->time_ms) {
            time_ms = shared_time(candidate->tracks[i], &point->parts[i].mark);
        }
    }
    return time_ms - tracks->changed_ms;
}

static void find_gap(struct tracks *tracks, struct candidate *candidate)
{
    const struct archive_point *before = &tracks->newest;
    struct archive_point *point = &candidate->point;
    const int64_t changed_ms = point->time_ms - find_wait(tracks, candidate);
    for (uint32_t i = candidate->reused; i < point->count; i++) {
        const struct track *track = candidate->tracks[i];
        const struct archive_part *part = archive_point_part(before, track->group.number);
        point->is_lost |= part != NULL && shard_id_equals(&part->group.id, &track->group.id) &&
                          track->start > part->cut;
    }
    /* The log of a single shard can be restored to any time, with or without points. */
    const bool is_late = before->number != 0 && (before->count > 1 || point->count > 1) &&
                         point->time_ms - changed_ms > ARCHIVE_GAP_MS;
    if (point->is_lost || is_late) {
        point->gap_ms =
            point->is_lost || changed_ms < before->time_ms ? before->time_ms : changed_ms;
    }
}

/* A new shard whose clock is behind also repeats times. The manifests of version 0.4.0 do not show
 * what the clocks were. */
static bool follows_step(const struct archive_point *before, const struct archive_point *point)
{
    bool has_step = !before->parts[0].mark.time.is_known;
    for (const struct archive_part *part = point->parts; part < point->parts + point->count;
         part++) {
        const struct archive_part *earlier = archive_point_group_part(before, &part->group);
        has_step |= earlier != NULL ? log_time_step(earlier->mark.time.offset_ms,
                                                    part->mark.time.offset_ms) != 0
                                    : point->clock_ms - part->mark.time_ms > LOG_TIME_STEP_MS;
    }
    return has_step;
}

static void take_point(struct tracks *tracks, struct candidate *candidate, bool may_replace)
{
    struct archive_point *point = &candidate->point;
    const struct archive_point *before = &tracks->newest;
    point->previous = before->number;
    compare_clocks(before, candidate);
    find_gap(tracks, candidate);
    const int64_t elapsed_ms = point->time_ms - before->clock_ms;
    const bool is_set_back = elapsed_ms < -LOG_TIME_STEP_MS;
    point->clock_ms = point->time_ms;
    if (elapsed_ms <= 0 && !is_set_back && may_replace) {
        point->previous = before->previous;
        point->time_ms = before->time_ms;
        point->clock_ms = before->clock_ms;
        point->gap_ms = before->gap_ms;
        point->is_lost = before->is_lost;
    } else if (point->time_ms <= before->time_ms) {
        point->time_ms = before->time_ms + (elapsed_ms > 2 ? elapsed_ms / 2 : 1);
        point->gap_ms = point->is_lost || elapsed_ms > 0 ? point->gap_ms : 0;
    }
    point->stepped_ms =
        candidate->has_step || follows_step(before, point) ? point->time_ms : before->stepped_ms;
    for (uint32_t i = candidate->reused; i < point->count; i++) {
        candidate->tracks[i]->cut = point->parts[i].cut;
    }
    if (point->number % SHARD_MARK_SET_STEP == 0) {
        tracks->pinned = *point;
    } else if (point->count != tracks->pinned.count) {
        tracks->pinned.number = 0;
    }
    tracks->newest = *point;
    tracks->set_min = max_u64(tracks->set_min, point->set);
    tracks->next_number = point->number + 1;
    tracks->changed_ms = 0;
}

bool tracks_advance(struct tracks *tracks, bool may_replace)
{
    struct candidate candidate;
    struct queued_mark first;
    for (uint64_t tried = UINT64_MAX; tried != tracks->next_number;) {
        tried = tracks->next_number;
        for (struct track *track = tracks->first; track != NULL; track = track->next) {
            drop_passed(tracks, track);
        }
        if (tracks_find_unscanned(tracks) != NULL) {
            return false;
        }
        const bool has_first = find_first_mark(tracks, &first);
        const bool is_useless = has_first && !shard_mark_cuts(&first.mark, tried);
        const uint64_t late = tracks->late | (uint64_t)is_useless << SHARD_FIRST;
        struct shard_mark substitute;
        if ((has_first && !is_useless && gather(tracks, &first.mark, &candidate)) ||
            (tracks->next_number == tried && absence_make_mark(tracks, late, &substitute) &&
             gather(tracks, &substitute, &candidate))) {
            take_point(tracks, &candidate, may_replace);
            return true;
        }
        if (is_useless && tracks->next_number == tried) {
            tracks->next_number =
                (first.mark.previous == 0 ? first.mark.number : first.mark.previous) + 1;
        }
    }
    return false;
}

bool tracks_find_delay(const struct tracks *tracks, uint32_t *shard)
{
    const struct track *changed = NULL;
    bool has_mark = false;
    struct queued_mark first;
    for (const struct track *track = tracks->first; track != NULL; track = track->next) {
        const uint32_t number = track->group.number;
        const bool is_absent = absence_applies(tracks, number) ||
                               ((tracks->roster.optional >> number & 1) != 0 &&
                                archive_point_part(&tracks->newest, number) == NULL);
        changed =
            !track->is_ended && !is_absent && track->change_index > track->cut ? track : changed;
        has_mark |= buf_size(&track->marks) > 0;
    }
    /* The shard that has changed begins a mark, and all others have to follow. */
    *shard = find_first_mark(tracks, &first) ? tracks->awaited
             : has_mark || changed == NULL   ? SHARD_FIRST
                                             : changed->group.number;
    return changed != NULL;
}
