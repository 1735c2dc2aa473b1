/* archiver_absence.c -- see archiver_absence.h. */
#include "archive/archiver_absence.h"

#include "base/min_max.h"

enum { UNREACHABLE_MS = 3000 };

void absence_note_time(struct tracks *tracks, double now_ms, uint64_t upload_ms, bool is_excused)
{
    uint64_t numbers[LIMIT_SHARDS] = {0};
    uint64_t highest = 0;
    uint64_t reachable = 0;
    for (const struct track *track = tracks->first; track != NULL; track = track->next) {
        const uint32_t shard = track->group.number;
        numbers[shard] = max_u64(numbers[shard], track->last.number);
        highest = max_u64(highest, track->last.number);
        reachable |= (uint64_t)(!track->is_ended && track->is_reachable) << shard;
    }
    for (uint32_t shard = 0; shard < LIMIT_SHARDS; shard++) {
        const uint64_t bit = UINT64_C(1) << shard;
        const bool is_missed = (reachable & bit) == 0 || numbers[shard] < highest;
        const double limit_ms =
            (reachable & bit) == 0 ? UNREACHABLE_MS : (double)upload_ms + ABSENCE_DELAY_MS;
        double *since_ms = &tracks->waits[shard].since_ms;
        if (!is_missed || *since_ms == 0 || numbers[shard] != tracks->waits[shard].number) {
            tracks->waits[shard].number = numbers[shard];
            *since_ms = is_missed ? now_ms : 0;
            tracks->late &= ~bit;
        } else if (is_excused) {
            *since_ms = now_ms;
        } else if (now_ms > *since_ms + limit_ms) {
            tracks->late |= bit;
        }
    }
}

bool absence_applies(const struct tracks *tracks, uint32_t shard)
{
    const struct archive_point *newest = &tracks->newest;
    if ((tracks->late >> shard & 1) == 0) {
        return false;
    }
    if (archive_point_reuses_first(newest) && tracks->roster.number <= newest->number) {
        return shard == SHARD_FIRST || archive_point_part(newest, shard) == NULL;
    }
    return (tracks->roster.optional >> shard & 1) != 0;
}

/* NULL: the group has not marked the next point. */
static const struct shard_mark *find_last_mark(const struct tracks *tracks,
                                               const struct archive_group *group)
{
    for (const struct track *track = tracks->first; track != NULL; track = track->next) {
        if (!track->is_ended && shard_id_equals(&track->group.id, &group->id) &&
            track->group.number == group->number && track->last.number >= tracks->next_number) {
            return &track->last;
        }
    }
    return NULL;
}

bool absence_is_declared(const struct shard_mark *substitute, const struct shard_mark *mark)
{
    return mark->basis == substitute->basis && (substitute->optional & ~mark->optional) == 0;
}

bool absence_make_mark(const struct tracks *tracks, uint64_t late, struct shard_mark *out)
{
    const struct archive_point *newest = &tracks->newest;
    uint64_t declared = UINT64_MAX;
    uint64_t unmarked = UINT64_C(1) << SHARD_FIRST;
    *out = (struct shard_mark){
        .number = UINT64_MAX, .basis = newest->parts[0].mark.basis, .optional = unmarked};
    for (uint32_t i = 1; i < newest->count && out->basis != 0; i++) {
        const uint32_t shard = newest->parts[i].group.number;
        const struct shard_mark *last = find_last_mark(tracks, &newest->parts[i].group);
        if (last == NULL || last->optional == 0 || last->basis != out->basis) {
            out->optional |= UINT64_C(1) << shard;
            unmarked |= (uint64_t)(last == NULL) << shard;
            continue;
        }
        declared &= last->optional;
        out->number = min_u64(out->number, last->number);
        out->members |= UINT64_C(1) << shard;
        out->tags[shard] = last->tag;
    }
    return out->members != 0 && (out->optional & ~declared) == 0 && (unmarked & ~late) == 0;
}

/* The stamp advances like that of another shard, and the offset stays. So the mark shows neither a
 * step nor a skew of shard 0's clock. */
void absence_date_first(const struct archive_point *before, struct archive_point *point,
                        uint64_t quiet_ms)
{
    struct archive_mark *mark = &point->parts[0].mark;
    const struct archive_mark *earlier = &before->parts[0].mark;
    if (point->count < 2 || mark->basis == 0 || !earlier->time.is_known) {
        return;
    }
    int64_t time_ms = 0;
    for (uint32_t i = 1; i < point->count; i++) {
        time_ms = point->parts[i].mark.time_ms > time_ms ? point->parts[i].mark.time_ms : time_ms;
    }
    if (mark->basis != earlier->basis &&
        mark->time_ms - (int64_t)quiet_ms > time_ms + LOG_TIME_STEP_MS) {
        return;
    }
    const struct archive_part *other = &point->parts[1];
    const struct archive_part *other_before = archive_point_group_part(before, &other->group);
    const int64_t stamp_ms =
        earlier->time.stamp_ms + (other_before != NULL
                                      ? other->mark.time.stamp_ms - other_before->mark.time.stamp_ms
                                      : time_ms - before->clock_ms);
    const bool is_late = mark->time_ms > time_ms + LOG_TIME_STEP_MS &&
                         mark->time.stamp_ms > stamp_ms + LOG_TIME_STEP_MS;
    if (is_late || archive_point_reuses_first(point)) {
        mark->time_ms = point->time_ms = time_ms;
        mark->time.stamp_ms = stamp_ms;
        mark->time.offset_ms = earlier->time.offset_ms;
        mark->time.term = earlier->time.term;
    }
}
