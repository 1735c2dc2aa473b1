/* archiver_absence.c -- see archiver_absence.h. */
#include "cli/archive/archiver_absence.h"

#include "base/min_max.h"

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
    return mark->basis == substitute->basis && (substitute->absent & ~mark->absent) == 0;
}

bool absence_make_mark(const struct tracks *tracks, struct shard_mark *out)
{
    const struct archive_point *newest = &tracks->newest;
    uint64_t declared = UINT64_MAX;
    *out = (struct shard_mark){.number = UINT64_MAX,
                               .basis = newest->parts[0].mark.basis,
                               .absent = UINT64_C(1) << SHARD_FIRST};
    for (uint32_t i = 1; i < newest->count && out->basis != 0; i++) {
        const uint32_t shard = newest->parts[i].group.number;
        const struct shard_mark *last = find_last_mark(tracks, &newest->parts[i].group);
        if (last == NULL || last->absent == 0 || last->basis != out->basis) {
            out->absent |= UINT64_C(1) << shard;
            continue;
        }
        declared &= last->absent;
        out->number = min_u64(out->number, last->number);
        out->members |= UINT64_C(1) << shard;
        out->tags[shard] = last->tag;
    }
    return out->members != 0 && (out->absent & ~declared) == 0;
}

/* The stamp advances like that of another shard, and the offset stays. So the mark shows neither a
 * step nor a skew of shard 0's clock. */
void absence_date_first(const struct archive_point *before, struct archive_point *point,
                        bool shares_basis)
{
    struct archive_mark *mark = &point->parts[0].mark;
    const struct archive_mark *earlier = &before->parts[0].mark;
    if (point->count < 2 || mark->basis == 0 || !earlier->time.is_known ||
        (!shares_basis && mark->basis != earlier->basis)) {
        return;
    }
    int64_t time_ms = 0;
    for (uint32_t i = 1; i < point->count; i++) {
        time_ms = point->parts[i].mark.time_ms > time_ms ? point->parts[i].mark.time_ms : time_ms;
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
