/* archive_moment.c -- see archive_moment.h. */
#include "archive/archive_moment.h"

#include <inttypes.h>
#include <stdio.h>

#include "archive/archive_leg.h"
#include "archive/archive_log.h"
#include "base/mem.h"

#define SKEWED "is ambiguous, because the clocks of the shards differed"

/* The time falls between two points, this long after the first. */
struct hit {
    struct timed_point before;
    struct timed_point after;
    int64_t elapsed_ms;
};

struct search {
    struct archive_moment *moment;
    struct leg_search legs;
    struct hit hits[LOG_SEARCH_HITS]; /* the points of those in legs */
    struct hit skip;                  /* where a clock was set forward over the time */
    uint32_t choices_count;
    uint64_t old_end; /* the number of the point after those of version 0.4.0; 0: there are none */
    bool hides_step;  /* the points around a step after a hit are damaged */
};

struct archive_text archive_entry_name(const struct archive_group *group, uint64_t index,
                                       const struct archive_point *newest)
{
    struct archive_text name;
    const struct archive_part *part =
        newest == NULL ? NULL : archive_point_part(newest, group->number);
    if ((newest != NULL && group->number == SHARD_FIRST) ||
        (part != NULL && shard_id_equals(&part->group.id, &group->id))) {
        (void)snprintf(name.text, sizeof(name.text), "%u:%" PRIu64, group->number, index);
    } else {
        (void)snprintf(name.text, sizeof(name.text), "%.32s:%" PRIu64,
                       archive_id_text(&group->id).text, index);
    }
    return name;
}

struct archive_text archive_point_name(const struct timed_point *timed,
                                       const struct archive_point *newest)
{
    const struct archive_part *part = &timed->point.parts[timed->naming_part];
    return archive_entry_name(&part->group, part->cut, newest);
}

/* ---- Points ---- */

static void visit(void *context, const struct timed_point *point, const struct timed_point *later)
{
    struct search *search = context;
    struct archive_moment *moment = search->moment;
    const int64_t elapsed_ms = moment->until_ms - point->point.clock_ms;
    if (moment->first_ms == 0 || elapsed_ms >= 0) {
        moment->doubtful_offset_ms =
            point->has_marks && !point->has_leads ? point->marks[0].offset_ms : 0;
    }
    moment->first_ms = moment->first_ms == 0 ? point->point.clock_ms : moment->first_ms;
    if (!point->point.parts[0].mark.time.is_known) {
        search->old_end = later == NULL ? UINT64_MAX : later->point.number;
    }
    const struct archive_leg leg = archive_leg_of(point, later);
    const uint32_t count = search->legs.count;
    const struct leg_outcome outcome = leg_search_take(&search->legs, &leg);
    struct hit hit = {.before = *point};
    if (later != NULL) {
        hit.after = *later;
        search->hides_step |= count > 0 && later->point.previous > point->point.number &&
                              later->point.stepped_ms > point->point.time_ms;
    }
    if (outcome.drops_hit || outcome.is_skip) {
        search->skip = outcome.is_skip ? hit : search->hits[count - 1];
    }
    if (outcome.is_hit) {
        hit.elapsed_ms = search->legs.hits[search->legs.count - 1].elapsed_ms;
        search->hits[search->legs.count - 1] = hit;
    }
}

/* ---- Gaps ---- */

static bool check_cover(struct archive_moment *moment, const struct hit *hit)
{
    const struct archive_point *before = &hit->before.point;
    const struct archive_point *after = &hit->after.point;
    int64_t covered_ms;
    if (hit->elapsed_ms == 0 || after->number == 0) {
        moment->is_covered = hit->elapsed_ms <= ARCHIVE_GAP_MS;
        return true;
    }
    if (after->previous > before->number) {
        return archive_points_lack(moment->archive, before->clock_ms, after->clock_ms);
    }
    const bool is_read =
        archive_leg_find_cover(moment->archive, &hit->before, &hit->after, &covered_ms);
    moment->is_covered = is_read && !after->is_lost && hit->elapsed_ms <= covered_ms;
    return is_read;
}

/* ---- Between the points of one shard ---- */

/* Follows the clock to the entry. Returns false, and leaves time unchanged, if the entry steps the
 * clock after the mark of last and the requested time is listed. quorumctl times does not connect
 * such a step with that time, so the step must not make it ambiguous. */
static bool follow_clock(const struct archive_moment *moment, const struct archive_point *last,
                         struct log_time *time, const struct raft_entry *entry)
{
    struct log_time next = *time;
    const bool is_listed =
        moment->after.point.number != 0 || moment->until_ms == moment->before.point.clock_ms;
    if (log_time_follow(&next, entry) != 0 && is_listed && last->number != 0 &&
        time->mark >= last->number) {
        return false;
    }
    *time = next;
    return true;
}

static bool search_log(const struct archive_moment *moment, struct log_search *out)
{
    const struct archive_part *part = &moment->before.point.parts[0];
    const uint64_t step_until = timed_point_step(&moment->before, &moment->after) != 0
                                    ? moment->after.point.parts[0].cut
                                    : 0;
    struct archive_log log;
    struct log_time time = {.is_known = false};
    enum archive_log_step step = ARCHIVE_LOG_ENTRY;
    *out = (struct log_search){.until_ms = moment->until_ms};
    archive_log_begin(&log, moment->archive, &part->group, part->cut);
    while ((log.index <= step_until || log.index == part->cut ||
            log_time_now(&time) <= moment->until_ms) &&
           (step = archive_log_next(&log)) == ARCHIVE_LOG_ENTRY) {
        if (!follow_clock(moment,
                          moment->after.point.number != 0 ? &moment->after.point : moment->newest,
                          &time, &log.current.entry)) {
            step = ARCHIVE_LOG_END;
            break;
        }
        log_search_take(out, &time, &log.current.entry);
        if (out->count > 0 && log.index > step_until) {
            break;
        }
    }
    /* The log may end early after the clock was set back. If the next point is not later than
     * until_ms, the clock has not passed until_ms again in the missing part. */
    const bool is_bounded = out->count > 0 && moment->after.point.number != 0 &&
                            moment->after.point.clock_ms <= moment->until_ms;
    if (step == ARCHIVE_LOG_END && !is_bounded) {
        log_search_end(out);
    }
    archive_log_close(&log);
    return step != ARCHIVE_LOG_FAILED;
}

/* A mark without a lead may have an earlier time than the entries before it. */
static bool step_back(struct archive_moment *moment)
{
    struct timed_point *before = &moment->before;
    while (before->has_marks && before->point.clock_ms <= moment->until_ms &&
           log_time_now(&before->marks[0]) > moment->until_ms && before->point.gap_ms == 0 &&
           before->point.time_ms > moment->kept_from_ms) {
        struct timed_point earlier;
        if (!archive_points_find(moment->archive, before->point.time_ms - 1, &earlier.point,
                                 NULL)) {
            return false;
        }
        if (earlier.point.count != 1) {
            break;
        }
        moment->after = *before;
        *before = earlier;
        if (!timed_point_read(moment->archive, before)) {
            return false;
        }
    }
    return true;
}

/* ---- Writes up to the time that its point lacks ---- */

/* The last such write of each shard, by the times that quorumctl log prints. */
struct omissions {
    uint64_t shards;   /* a bit for each shard that has one */
    bool follows_step; /* one is dated by a clock that was set back after the point */
    struct shard_id groups[LIMIT_SHARDS];
    struct log_hit hits[LIMIT_SHARDS];
};

/* The archived log of an idle shard ends early, so only the points have its later marks. They show
 * whether a clock that was set back has shown the requested time again, or was set forward over it.
 * Damage only ends the search. */
static bool follow_idle_marks(const struct archive_moment *moment,
                              const struct archive_group *group, struct log_search *entries)
{
    struct archive_points points;
    archive_points_begin(&points, moment->archive, moment->before.point.time_ms + 1);
    while (entries->last.time_ms <= moment->until_ms && archive_points_next(&points)) {
        const struct archive_part *part = archive_point_group_part(&points.current, group);
        if (part != NULL && part->cut >= entries->last.index && part->mark.time.is_known) {
            log_search_advance(entries, &part->mark.time);
        }
    }
    const bool is_read = !points.has_failed || archive_is_damaged(moment->archive);
    archive_points_close(&points);
    return is_read;
}

/* Reads the group's log after the index, until it has passed both the time and that mark. Damage
 * after the point must not prevent its restore, so it is skipped. */
static bool find_omission(const struct archive_moment *moment, const struct archive_group *group,
                          uint64_t index, uint64_t mark, struct omissions *out)
{
    struct archive_log log;
    struct log_time time = {.is_known = false};
    struct log_search entries = {.until_ms = moment->until_ms};
    struct log_hit first = {.index = 0};
    enum archive_log_step step = ARCHIVE_LOG_ENTRY;
    archive_log_begin(&log, moment->archive, group, index);
    while ((bytes_left(&log.segment.entries) > 0 || time.mark <= mark ||
            log_time_now(&time) <= moment->until_ms) &&
           (step = archive_log_next_present(&log)) == ARCHIVE_LOG_ENTRY &&
           follow_clock(moment, moment->newest, &time, &log.current.entry)) {
        log_search_take(&entries, &time, &log.current.entry);
        first = first.index == 0 ? entries.last : first;
    }
    archive_log_close(&log);
    /* The log may have ended while the clock was still set back. */
    if (step == ARCHIVE_LOG_END && log_time_step(first.offset_ms, entries.last.offset_ms) < 0 &&
        !follow_idle_marks(moment, group, &entries)) {
        return false;
    }
    log_search_end(&entries);
    const struct log_hit *hit = &entries.hits[entries.count - (entries.count > 0)];
    if (hit->changed > first.index &&
        (group->number != SHARD_FIRST || hit->changed > moment->index)) {
        out->shards |= UINT64_C(1) << group->number;
        out->follows_step |=
            entries.has_step_back && log_time_step(first.offset_ms, hit->offset_ms) < 0;
        out->groups[group->number] = group->id;
        out->hits[group->number] = *hit;
    }
    return step != ARCHIVE_LOG_FAILED;
}

/* Among the points of version 0.4.0, only the log shows that one shard's clock was set back. */
static bool find_omissions(const struct search *search, struct omissions *out)
{
    const struct archive_moment *moment = search->moment;
    const struct archive_point *point = &moment->before.point;
    const uint64_t mark = search->old_end <= point->number ? 0 : search->old_end;
    bool is_read = true;
    char step[128];
    (void)snprintf(step, sizeof(step),
                   "checking the clocks in the later log (--until %s skips this)",
                   archive_point_name(&moment->before, moment->newest).text);
    ARCHIVE_HINT(moment->archive, show_step, step);
    for (uint32_t i = archive_point_reuses_first(point); is_read && i < point->count; i++) {
        is_read = find_omission(moment, &point->parts[i].group, point->parts[i].cut, mark, out);
    }
    for (uint32_t i = 0; is_read && mark != 0 && i < moment->newest->count; i++) {
        const struct archive_group *group = &moment->newest->parts[i].group;
        is_read = archive_point_group_part(point, group) != NULL ||
                  find_omission(moment, group, 0, mark, out);
    }
    ARCHIVE_HINT(moment->archive, show_step, NULL);
    return is_read;
}

/* Returns a bit for each shard whose omitted write the point still lacks. */
static uint64_t lacking_shards(const struct archive_point *point, const struct omissions *omissions)
{
    uint64_t shards = 0;
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        const struct archive_part *part =
            archive_point_group_part(point, &(struct archive_group){i, omissions->groups[i]});
        const struct log_hit *hit = &omissions->hits[i];
        if (part != NULL ? part->cut < hit->changed : point->number <= hit->mark) {
            shards |= UINT64_C(1) << i;
        }
    }
    return shards;
}

/* Finds the first point with the omitted writes, and whether a wrong clock has kept them out of the
 * chosen one. A shard's clock counts as right if its mark is punctual in the chosen point, or in a
 * later one that has its omitted write, with no clock step in between. */
static bool find_complete(struct search *search, const struct omissions *omissions)
{
    struct archive_moment *moment = search->moment;
    struct timed_point last = moment->before;
    struct archive_points points;
    uint64_t lagging = omissions->shards & ~timed_point_punctual_shards(&last);
    bool is_read = true;
    bool has_step = false;
    archive_points_begin(&points, moment->archive, last.point.time_ms + 1);
    for (int count = 0; is_read && count <= LAG_POINTS && (count == 0 || lagging != 0);) {
        if (!archive_points_next(&points)) {
            is_read = !points.has_failed || archive_is_damaged(moment->archive);
            if (!points.has_failed || points.cursor.has_failed) {
                break;
            }
            continue;
        }
        const uint64_t lacking = lacking_shards(&points.current, omissions);
        const bool is_complete = lacking == 0;
        struct timed_point next = {.point = points.current};
        /* As in archive_lags.c, only the difference between neighbours is a step. Those of version
         * 0.4.0 are skipped, because each would need its log. */
        if (is_complete || next.point.parts[0].mark.time.is_known) {
            is_read = timed_point_read(moment->archive, &next);
            has_step |=
                next.point.number > last.point.number && timed_point_step(&last, &next) != 0;
            last = next.point.number > last.point.number ? next : last;
            lagging &= has_step ? UINT64_MAX : lacking | ~timed_point_punctual_shards(&next);
        }
        if (is_complete) {
            moment->complete = count++ == 0 ? next : moment->complete;
            if (has_step) {
                lagging |= count == 1 ? omissions->shards & timed_point_late_shards(&next) : 0;
                break;
            }
        }
    }
    archive_points_close(&points);
    search->legs.is_skewed =
        moment->complete.point.number != 0 && (lagging != 0 || omissions->follows_step);
    return is_read;
}

static bool check_omissions(struct search *search)
{
    const struct archive_moment *moment = search->moment;
    struct omissions omissions = {.shards = 0};
    return (moment->before.point.count == 1 && moment->newest->count <= 1) ||
           (find_omissions(search, &omissions) &&
            (omissions.shards == 0 || find_complete(search, &omissions)));
}

/* ---- The choices ---- */

static void add_choice(struct search *search, struct archive_text name, int64_t time_ms)
{
    log_time_put_choice(&search->moment->choices, name.text, time_ms);
    search->choices_count++;
}

static void add_point(struct search *search, const struct timed_point *timed)
{
    add_choice(search, archive_point_name(timed, search->moment->newest), timed->point.clock_ms);
}

static bool resolve(struct search *search, const struct hit *hit)
{
    struct archive_moment *moment = search->moment;
    struct log_search entries = {.count = 0};
    moment->before = hit->before;
    moment->after = hit->after;
    if (!check_cover(moment, hit) || (moment->is_covered && hit->before.point.count == 1 &&
                                      !(step_back(moment) && search_log(moment, &entries)))) {
        return false;
    }
    const struct log_hit *last = entries.count == 0 ? NULL : &entries.hits[entries.count - 1];
    if (hit->after.point.number == 0 && (last == NULL || last->is_end)) {
        moment->beyond_ms = last == NULL ? hit->elapsed_ms : moment->until_ms - last->time_ms;
    }
    for (uint32_t i = 0; i < entries.count; i++) {
        moment->index = entries.hits[i].index;
        add_choice(
            search,
            archive_entry_name(&hit->before.point.parts[0].group, moment->index, moment->newest),
            entries.hits[i].time_ms);
    }
    if (entries.count == 0 && entries.skip.index != 0 &&
        moment->until_ms != hit->before.point.clock_ms) {
        search->skip = *hit;
        search->legs.skip_ms = timed_point_step(&hit->before, &hit->after);
    } else if (entries.count == 0) {
        add_point(search, &moment->before);
    }
    return true;
}

/* A skipped time may be by the clock before the step, or by the one after it. */
static bool find(struct archive_moment *moment, bool offers_readings)
{
    struct search *search = mem_alloc_zeroed(1, sizeof(*search));
    const struct archive_walk walk = {moment->archive, moment->kept_from_ms, moment->until_ms,
                                      visit, search};
    search->moment = moment;
    search->legs.until_ms = moment->until_ms;
    bool is_read = archive_timeline_walk(&walk);
    for (uint32_t i = 0; i < search->legs.count && is_read; i++) {
        is_read = resolve(search, &search->hits[i]);
    }
    if (is_read && offers_readings && moment->is_covered && search->choices_count == 1 &&
        !search->legs.is_skewed) {
        is_read = check_omissions(search);
        if (search->legs.is_skewed) {
            add_point(search, &moment->complete);
        }
    }
    const bool is_skipped = search->choices_count == 0 && search->skip.before.point.number != 0;
    if (is_read && is_skipped && offers_readings) {
        const int64_t step_ms = search->legs.skip_ms;
        archive_moment_offer(moment->archive, moment->until_ms - step_ms, &moment->choices);
        add_point(search, &search->skip.before);
        add_point(search, &search->skip.after);
        archive_moment_offer(moment->archive, moment->until_ms + step_ms, &moment->choices);
    }
    if (search->choices_count > 1 || search->legs.is_skewed || is_skipped) {
        moment->ambiguity = search->legs.is_skewed ? SKEWED
                            : is_skipped           ? LOG_TIME_SKIPPED
                                                   : LOG_TIME_AMBIGUOUS;
        moment->before.point.number = 0;
        moment->is_covered = false;
    }
    if (is_read && offers_readings && moment->is_covered && search->hides_step) {
        archive_print(moment->archive, ARCHIVE_WARNINGS,
                      "quorumctl: warning: a clock was set in a later, damaged part of the "
                      "archive, so %s may be ambiguous; quorumctl verify names the damage\n",
                      archive_time_text(moment->until_ms).text);
    }
    mem_free(search);
    return is_read;
}

bool archive_moment_find(struct archive_moment *moment)
{
    return find(moment, true);
}

void archive_moment_offer(struct archive *archive, int64_t until_ms, struct buf *choices)
{
    struct archive_object oldest;
    struct archive_point newest;
    struct archive_moment moment = {.archive = archive, .newest = &newest, .until_ms = until_ms};
    if (archive_set_find_oldest(archive, &oldest) &&
        archive_points_find(archive, INT64_MAX, &newest, NULL)) {
        moment.kept_from_ms = (int64_t)oldest.detail;
        moment.choices = *choices;
        (void)find(&moment, false);
        *choices = moment.choices;
    }
}
