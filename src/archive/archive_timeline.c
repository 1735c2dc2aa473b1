/* archive_timeline.c -- see archive_timeline.h. */
#include "archive/archive_timeline.h"

#include <stdlib.h>

#include "archive/archive_log.h"
#include "base/mem.h"
#include "wire/shard/shard_mark.h"

/* After a step back, version 0.4.0 named all manifests as if each followed a step. Of a longer run
 * of such names, ever fewer are read. */
enum { RUN_MANIFESTS = 32 };

/* ---- One point ---- */

bool archive_part_read_mark(struct archive *archive, const struct archive_part *part,
                            struct archive_mark *out)
{
    *out = part->mark;
    if (out->time.is_known) {
        return true;
    }
    struct archive_log log;
    archive_log_begin(&log, archive, &part->group, part->cut);
    const bool is_read = archive_log_next(&log) == ARCHIVE_LOG_ENTRY &&
                         ((archive_entry_checksum(&log.current.entry) == part->mark_checksum &&
                           archive_mark_read(&log.current.entry, out)) ||
                          archive_log_lacks_mark(&log));
    archive_log_close(&log);
    return is_read;
}

bool timed_point_read(struct archive *archive, struct timed_point *out)
{
    struct archive_point *point = &out->point;
    out->has_marks = out->has_leads = true;
    out->earliest_ms = INT64_MAX;
    out->naming_part = 0;
    point->clock_ms = 0;
    for (uint32_t i = point->count; i-- > 0;) {
        struct archive_mark mark;
        if (!archive_part_read_mark(archive, &point->parts[i], &mark)) {
            out->has_marks = false;
            out->earliest_ms = point->clock_ms = point->time_ms;
            return archive_is_damaged(archive);
        }
        out->marks[i] = mark.time;
        out->has_leads &= mark.has_lead;
        out->naming_part = mark.time.mark == point->number ? i : out->naming_part;
        out->earliest_ms = mark.time_ms < out->earliest_ms ? mark.time_ms : out->earliest_ms;
        point->clock_ms = mark.time_ms > point->clock_ms ? mark.time_ms : point->clock_ms;
    }
    return true;
}

int64_t archive_point_read_time(struct archive *archive, const struct archive_point *point)
{
    struct timed_point timed = {.point = *point};
    return timed_point_read(archive, &timed) ? timed.point.clock_ms : point->time_ms;
}

static uint64_t select_shards(const struct timed_point *timed, bool is_late)
{
    uint64_t shards = 0;
    for (uint32_t i = archive_point_reuses_first(&timed->point); i < timed->point.count; i++) {
        if (timed_point_is_late(timed, i) == is_late) {
            shards |= UINT64_C(1) << timed->point.parts[i].group.number;
        }
    }
    return shards;
}

uint64_t timed_point_late_shards(const struct timed_point *timed)
{
    return select_shards(timed, true);
}

uint64_t timed_point_punctual_shards(const struct timed_point *timed)
{
    return select_shards(timed, false);
}

int64_t timed_point_step(const struct timed_point *point, const struct timed_point *later)
{
    int64_t largest_ms = 0;
    for (uint32_t i = 0; point->has_marks && later->has_marks && i < point->point.count; i++) {
        const struct archive_group *group = &point->point.parts[i].group;
        const struct archive_part *part = archive_point_part(&later->point, group->number);
        if (part != NULL && shard_id_equals(&part->group.id, &group->id)) {
            const int64_t step_ms = log_time_step(
                point->marks[i].offset_ms, later->marks[part - later->point.parts].offset_ms);
            largest_ms = llabs(step_ms) > llabs(largest_ms) ? step_ms : largest_ms;
        }
    }
    return largest_ms;
}

bool timed_point_has_election(const struct timed_point *point, const struct timed_point *later)
{
    bool has_election = false;
    for (uint32_t i = 0; point->has_marks && later->has_marks && i < point->point.count; i++) {
        const struct archive_part *part =
            archive_point_part(&later->point, point->point.parts[i].group.number);
        has_election |=
            part != NULL && point->marks[i].term != later->marks[part - later->point.parts].term;
    }
    return has_election;
}

bool timed_point_is_skewed(const struct timed_point *point, const struct timed_point *later)
{
    const int64_t spread_ms = point->point.clock_ms - point->earliest_ms;
    return spread_ms > ARCHIVE_GAP_MS && later->point.clock_ms != point->point.clock_ms &&
           log_time_step(spread_ms, later->point.clock_ms - later->earliest_ms) == 0;
}

/* ---- The walk ---- */

struct walking {
    const struct archive_walk *walk;
    struct timed_point last; /* that was visited; number 0: none yet */
    uint32_t depth;          /* of the recursion in advance */
};

static bool surrounds_time(const struct walking *walking, const struct timed_point *later)
{
    const struct timed_point *last = &walking->last;
    const int64_t until_ms = walking->walk->until_ms;
    return (last->point.clock_ms <= until_ms && until_ms < later->point.clock_ms) ||
           (last->earliest_ms <= until_ms && until_ms < later->earliest_ms);
}

/* Finds a point between the last one and that one, or sets its number to 0. It takes two points to
 * enclose a known step. Every third level bisects instead, which bounds the recursion. */
static bool find_between(const struct walking *walking, const struct archive_point *later,
                         struct timed_point *out)
{
    struct archive *archive = walking->walk->archive;
    const int64_t low_ms = walking->last.point.time_ms;
    const int64_t high_ms = later->time_ms;
    const int64_t key_ms = later->stepped_ms > low_ms && walking->depth % 3 != 2
                               ? later->stepped_ms - (later->stepped_ms == high_ms)
                               : low_ms + (high_ms - low_ms) / 2;
    struct archive_point after;
    if (!archive_points_find(archive, key_ms, &out->point, &after)) {
        return false;
    }
    out->point = out->point.time_ms > low_ms ? out->point : after;
    out->point.number = out->point.time_ms < high_ms ? out->point.number : 0;
    return out->point.number == 0 || timed_point_read(archive, out);
}

/* Visits the pairs up to that point. */
static bool advance(struct walking *walking, const struct timed_point *later)
{
    const struct archive_walk *walk = walking->walk;
    struct timed_point *last = &walking->last;
    struct timed_point *between = mem_alloc(sizeof(*between));
    bool is_read = true;
    /* A second archiver may have published the numbers that the later point has skipped. */
    while (is_read && last->point.number != 0 && later->point.number > last->point.number + 1 &&
           (surrounds_time(walking, later) || timed_point_step(last, later) != 0 ||
            later->point.clock_ms < last->point.clock_ms ||
            later->point.stepped_ms > last->point.time_ms)) {
        if (!find_between(walking, &later->point, between)) {
            is_read = archive_is_damaged(walk->archive) &&
                      (!surrounds_time(walking, later) || last->point.clock_ms == walk->until_ms);
            break;
        }
        if (between->point.number == 0) {
            break;
        }
        walking->depth++;
        is_read = advance(walking, between);
        walking->depth--;
    }
    mem_free(between);
    if (is_read && last->point.number != 0) {
        walk->visit(walk->context, last, later);
    }
    *last = *later;
    return is_read;
}

static bool advance_to_point(struct walking *walking, const struct archive_point *point)
{
    struct timed_point timed = {.point = *point};
    return point->number == 0 || point->time_ms <= walking->last.point.time_ms ||
           point->time_ms < walking->walk->kept_from_ms ||
           (timed_point_read(walking->walk->archive, &timed) && advance(walking, &timed));
}

/* Goes on to the points around a key. Damage that matters is met again by a bisection. */
static bool advance_to_key(struct walking *walking, int64_t key_ms, bool is_needed)
{
    struct archive_point before;
    struct archive_point after;
    if (!archive_points_find(walking->walk->archive, key_ms, &before, &after)) {
        return !is_needed && archive_is_damaged(walking->walk->archive);
    }
    return advance_to_point(walking, &before) && advance_to_point(walking, &after);
}

/* Goes on to the steps back whose keys are in that range. */
static bool advance_over_steps(struct walking *walking, int64_t from_ms, int64_t to_ms)
{
    const struct archive_walk *walk = walking->walk;
    const struct archive_tree tree = archive_tree_of(walk->archive, ARCHIVE_POINTS, NULL);
    struct archive_cursor cursor;
    struct archive_object object;
    uint64_t key = 0;
    uint64_t run = 0;
    bool is_read = true;
    archive_cursor_begin(&cursor, &tree, (uint64_t)from_ms);
    while (is_read && archive_cursor_next(&cursor, &object) && (int64_t)object.detail <= to_ms) {
        run = object.detail == key + 1 ? run + 1 : 0;
        if (run > 0 && (run <= RUN_MANIFESTS || (run & (run - 1)) == 0)) {
            is_read = ((int64_t)key <= walking->last.point.time_ms ||
                       advance_to_key(walking, (int64_t)key, false)) &&
                      advance_to_key(walking, (int64_t)object.detail, false);
        }
        key = object.key;
    }
    return is_read && !cursor.has_failed;
}

/* Points with lower keys are earlier than the time. So their steps matter only if the keys are
 * still ahead of the times there. */
static bool advance_to_time(struct walking *walking)
{
    const struct archive_walk *walk = walking->walk;
    struct archive_point point;
    return archive_points_find(walk->archive, walk->until_ms, &point, NULL) &&
           (point.number == 0 || archive_point_read_time(walk->archive, &point) == point.time_ms ||
            advance_over_steps(walking, 0, walk->until_ms)) &&
           advance_to_key(walking, walk->until_ms, true);
}

/* A point's time may be up to LOG_TIME_STEP_MS before its predecessor's without counting as a step.
 * So if the sought time is just before the first point, this visits the next points too. */
static bool advance_over_first(struct walking *walking)
{
    const struct archive_point *last = &walking->last.point;
    const int64_t until_ms = walking->walk->until_ms;
    bool is_read = true;
    for (int64_t key_ms = 0; is_read && key_ms < last->time_ms && until_ms < last->clock_ms &&
                             last->clock_ms <= until_ms + LOG_TIME_STEP_MS;) {
        key_ms = last->time_ms;
        is_read = advance_to_key(walking, key_ms + 1, false);
    }
    return is_read;
}

bool archive_timeline_walk(const struct archive_walk *walk)
{
    struct walking walking = {.walk = walk};
    const bool is_read =
        advance_to_key(&walking, walk->kept_from_ms, false) &&
        (walk->until_ms == 0 || (advance_over_first(&walking) && advance_to_time(&walking))) &&
        advance_over_steps(&walking, walk->until_ms, INT64_MAX);
    /* Without the newest point, the last one that was read would pass for it. */
    const bool needs_newest = walk->until_ms > walking.last.point.clock_ms;
    if (!is_read || !advance_to_key(&walking, INT64_MAX, needs_newest)) {
        return false;
    }
    if (walking.last.point.number != 0) {
        walk->visit(walk->context, &walking.last, NULL);
    }
    return true;
}

static void note_step(void *context, const struct timed_point *point,
                      const struct timed_point *later)
{
    struct archive_steps *steps = context;
    const int64_t step_ms = later == NULL ? 0 : timed_point_step(point, later);
    if (step_ms != 0) {
        steps->items =
            mem_grow(steps->items, steps->count, &steps->capacity, sizeof(*steps->items));
        steps->items[steps->count++] = (struct archive_step){later->point.number, step_ms};
    }
}

bool archive_timeline_find_steps(struct archive *archive, int64_t kept_from_ms,
                                 struct archive_steps *steps)
{
    steps->count = 0;
    return archive_timeline_walk(
        &(struct archive_walk){archive, kept_from_ms, 0, note_step, steps});
}
