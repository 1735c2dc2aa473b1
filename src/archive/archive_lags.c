/* archive_lags.c -- see archive_lags.h. */
#include "archive/archive_lags.h"

#include "archive/archive_log.h"
#include "base/mem.h"
#include "base/min_max.h"

#define HIDDEN_STEPS "the log has clock steps between two points"

static int64_t earlier_of(int64_t a_ms, int64_t b_ms)
{
    return a_ms < b_ms ? a_ms : b_ms;
}

static int64_t later_of(int64_t a_ms, int64_t b_ms)
{
    return a_ms > b_ms ? a_ms : b_ms;
}

static bool is_empty(struct time_range range)
{
    return range.from_ms >= range.to_ms;
}

static void widen(struct time_range *range, struct time_range other)
{
    if (is_empty(*range)) {
        *range = other;
    } else if (!is_empty(other)) {
        range->from_ms = earlier_of(range->from_ms, other.from_ms);
        range->to_ms = later_of(range->to_ms, other.to_ms);
    }
}

static void append_range(struct archive_lags *lags, struct lag_range range)
{
    lags->ranges = mem_grow(lags->ranges, lags->count, &lags->capacity, sizeof(*lags->ranges));
    lags->ranges[lags->count++] = range;
}

static void add_range(struct archive_lags *lags, uint64_t number, int64_t from_ms, int64_t to_ms)
{
    if (from_ms >= to_ms) {
        return;
    }
    for (uint32_t i = lags->count; i-- > 0;) {
        struct time_range *times = &lags->ranges[i].times;
        if (lags->ranges[i].number == number && from_ms <= times->to_ms &&
            times->from_ms <= to_ms) {
            widen(times, (struct time_range){from_ms, to_ms});
            return;
        }
    }
    append_range(lags, (struct lag_range){{from_ms, to_ms}, number, NULL});
}

/* Returns the end of the time range that selects the leg's first point. */
static int64_t end_of(const struct archive_leg *leg)
{
    return later_of(leg->to_ms, leg->from_ms + leg->span_ms);
}

/* Adds the times that a shard's clock shows again between two marks, after it was set back. */
static void add_repeats(struct archive_lags *lags, struct shard_lag *lag,
                        const struct archive_leg *leg, const struct log_time *mark,
                        const struct log_time *next)
{
    const int64_t step_ms = log_time_step(mark->offset_ms, next->offset_ms);
    add_range(lags, lag->step_number, log_time_now(mark),
              earlier_of(log_time_now(next) - step_ms, lag->repeats_to_ms));
    if (step_ms < 0) {
        lag->repeats_to_ms = later_of(lag->repeats_to_ms, end_of(leg));
        lag->step_number = leg->number;
    }
    add_range(lags, lag->step_number, log_time_now(mark) + step_ms,
              earlier_of(log_time_now(next), lag->repeats_to_ms));
}

/* A short lag does not count if the shard's next mark shows that it has caught up. */
static void end_lag(struct archive_lags *lags, struct shard_lag *lag, bool has_caught_up)
{
    if (!has_caught_up || lag->legs > LAG_POINTS) {
        add_range(lags, UINT64_MAX, lag->late.from_ms, lag->late.to_ms);
    }
    lag->late = (struct time_range){0, 0};
    lag->legs = 0;
}

/* Covers each refusal of find_complete in archive_moment.c, with later as the complete point. */
static void add_lags(struct archive_lags *lags, const struct archive_leg *leg,
                     const struct timed_point *point, const struct timed_point *later)
{
    /* If a lagging shard's clock steps forward, times before the point can select it too. */
    const struct time_range times = {
        leg->step_ms > 0 ? earlier_of(leg->from_ms, leg->to_ms - leg->span_ms) : leg->from_ms,
        end_of(leg)};
    const uint64_t punctual = timed_point_punctual_shards(later);
    /* A reused part does not show how far the log of shard 0 has come. */
    int64_t passed_ms = archive_point_reuses_first(&later->point) ? 0 : later->earliest_ms;
    widen(&lags->open, times);
    lags->stepped = leg->step_ms != 0 ? lags->open : lags->stepped;
    for (uint32_t at = 0; at < point->point.count; at++) {
        const uint32_t shard = point->point.parts[at].group.number;
        if (timed_point_is_late(point, at)) {
            widen(&lags->shards[shard].open, times);
        }
        lags->shards[shard].unpassed = (struct time_range){
            point->has_marks ? log_time_now(&point->marks[at]) : times.from_ms, times.to_ms + 1};
    }
    for (uint32_t shard = 0; shard < LIMIT_SHARDS; shard++) {
        struct time_range *unpassed = &lags->shards[shard].unpassed;
        if ((!is_empty(*unpassed) || unpassed->to_ms > lags->stepped.from_ms) &&
            (punctual >> shard & 1) == 0) {
            add_range(lags, UINT64_MAX, lags->stepped.from_ms, lags->stepped.to_ms);
        }
        unpassed->from_ms += leg->span_ms;
        if (!is_empty(*unpassed) && archive_point_part(&later->point, shard) == NULL) {
            passed_ms = earlier_of(passed_ms, unpassed->from_ms);
        }
    }
    for (uint32_t shard = 0; shard < LIMIT_SHARDS; shard++) {
        struct shard_lag *lag = &lags->shards[shard];
        const struct archive_part *part = archive_point_part(&later->point, shard);
        if (leg->step_ms != 0 ||
            (part != NULL && !shard_id_equals(&part->group.id, &lag->last.group.id))) {
            /* A punctual mark after a step, or of another group, does not prove that the clock was
             * right before. */
            widen(&lag->late, lag->open);
            end_lag(lags, lag, false);
        } else if ((punctual >> shard & 1) != 0) {
            end_lag(lags, lag, true);
        } else {
            widen(&lag->late, lag->open);
            /* A walk of the timeline may skip points, whose marks count too. */
            lag->legs +=
                is_empty(lag->late) ? 0 : 1 + minus_u64(later->point.previous, point->point.number);
        }
        lag->open.from_ms = later_of(lag->open.from_ms, passed_ms);
    }
    lags->open.from_ms = later_of(lags->open.from_ms, passed_ms);
    lags->stepped.from_ms = later_of(lags->stepped.from_ms, passed_ms);
}

void archive_lags_take(struct archive_lags *lags, const struct timed_point *point,
                       const struct timed_point *later)
{
    const struct archive_leg leg = archive_leg_of(point, later);
    for (uint32_t at = 0; point->has_marks && at < point->point.count; at++) {
        const struct archive_group *group = &point->point.parts[at].group;
        const struct archive_part *part = later == NULL || !later->has_marks
                                              ? NULL
                                              : archive_point_group_part(&later->point, group);
        struct shard_lag *lag = &lags->shards[group->number];
        if (lag->last.end == 0 || !shard_id_equals(&lag->last.group.id, &group->id)) {
            lag->first_cut = point->point.parts[at].cut;
        }
        lag->last = point->point.parts[at];
        if (part != NULL) {
            add_repeats(lags, lag, &leg, &point->marks[at],
                        &later->marks[part - later->point.parts]);
        } else {
            add_range(lags, lag->step_number, log_time_now(&point->marks[at]), lag->repeats_to_ms);
        }
    }
    lags->has_shards |= point->point.count > 1;
    if (!archive_point_reuses_first(&point->point)) {
        lags->marked_to_ms = end_of(&leg);
    }
    if (later != NULL) {
        add_lags(lags, &leg, point, later);
    }
    for (uint32_t shard = 0; later == NULL && shard < LIMIT_SHARDS; shard++) {
        end_lag(lags, &lags->shards[shard], false);
    }
}

/* A step back may have come right after the shard's last write, which then has two times
 * (cross_step in log_time.c). This reads ever longer pieces of the log before the step's index,
 * until it finds that write. */
static bool add_last_write(struct archive_lags *lags, const struct shard_lag *lag,
                           const struct archive_log *at_step, const struct log_time *stepped,
                           int64_t step_ms)
{
    struct archive *archive = at_step->cursor.tree.archive;
    const uint64_t index = at_step->index;
    for (uint64_t from = index, size = 64; from > lag->first_cut; size *= 4) {
        struct archive_log log;
        struct log_time time = {.is_known = false};
        struct log_search search = {.last.index = index};
        enum archive_log_step outcome = ARCHIVE_LOG_ENTRY;
        int64_t written_ms = 0; /* the first time of that write; the clock may have drifted since */
        uint64_t first = 0;     /* a search takes its first entry for a write */
        from = max_u64(lag->first_cut, minus_u64(index, size));
        archive_log_begin(&log, archive, &lag->last.group, from);
        while ((outcome = archive_log_next_present(&log)) == ARCHIVE_LOG_ENTRY &&
               log.index < index) {
            (void)log_time_follow(&time, &log.current.entry);
            log_search_take(&search, &time, &log.current.entry);
            first = first == 0 ? search.last.changed : first;
            if (search.last.changed == log.index) {
                written_ms = time.is_known ? log_time_now(&time) : 0;
            }
        }
        archive_log_close(&log);
        if (outcome == ARCHIVE_LOG_FAILED) {
            return archive_is_damaged(archive);
        }
        if (from == lag->first_cut ? first != 0 : search.last.changed > first && written_ms != 0) {
            const int64_t time_ms = search.changed_stamp_ms - stepped->offset_ms;
            add_range(lags, lag->step_number, time_ms,
                      earlier_of(later_of(time_ms - step_ms, written_ms), log_time_now(stepped)));
            break;
        }
    }
    return true;
}

static bool read_steps(struct archive_lags *lags, struct archive *archive,
                       const struct archive_point *point, const struct archive_part *part,
                       uint64_t number)
{
    struct shard_lag *lag = &lags->shards[part->group.number];
    const struct archive_part *last = &lag->last;
    const bool was_absent = archive_point_group_part(point, &part->group) == NULL;
    bool is_read = true;
    struct archive_log log;
    struct log_time time = {.is_known = false};
    enum archive_log_step outcome = ARCHIVE_LOG_ENTRY;
    int64_t shown_ms =
        was_absent ? 0 : log_time_step(last->mark.time.offset_ms, part->mark.time.offset_ms);
    int64_t first_ms = 0; /* the first entry's stamp with its lead */
    int64_t from_ms = log_time_now(&last->mark.time);
    bool is_hidden = false;
    archive_log_begin(&log, archive, &part->group, last->cut);
    while (is_read && log.index <= part->cut &&
           (outcome = archive_log_next_present(&log)) == ARCHIVE_LOG_ENTRY) {
        const int64_t step_ms = log_time_follow(&time, &log.current.entry);
        first_ms = first_ms == 0 ? time.stamp_ms + time.lead_ms : first_ms;
        from_ms = earlier_of(from_ms, earlier_of(first_ms - time.offset_ms, log_time_now(&time)));
        if (step_ms < 0) {
            lag->step_number = number;
            is_read = add_last_write(lags, lag, &log, &time, step_ms);
            /* The step may have come long before the point, if that reuses an older mark. */
            if (part->group.number == SHARD_FIRST && archive_point_reuses_first(point)) {
                add_range(lags, number, log_time_now(&time), lags->marked_to_ms);
            }
        }
        if (step_ms != 0) {
            is_hidden |= log_time_step(step_ms, shown_ms) != 0;
            shown_ms = 0;
        }
    }
    archive_log_close(&log);
    if (is_hidden) {
        const int64_t to_ms = part->cut == UINT64_MAX ? lag->unpassed.to_ms : lags->open.to_ms;
        append_range(lags, (struct lag_range){{from_ms, to_ms}, number, HIDDEN_STEPS});
    }
    return is_read && (outcome != ARCHIVE_LOG_FAILED || archive_is_damaged(archive));
}

/* Reads the log of the shard's last known group, which this point and all later ones lack. */
static bool read_rest(struct archive_lags *lags, struct archive *archive,
                      const struct archive_point *point, uint32_t shard)
{
    const struct archive_part *last = &lags->shards[shard].last;
    const struct archive_part rest = {.group = last->group, .cut = UINT64_MAX};
    return !last->mark.time.is_known || read_steps(lags, archive, point, &rest, point->number);
}

bool archive_lags_read_omitted(struct archive_lags *lags, struct archive *archive,
                               const struct archive_point *newest)
{
    bool is_read = true;
    for (uint32_t shard = 0; is_read && shard < LIMIT_SHARDS; shard++) {
        is_read =
            archive_point_part(newest, shard) != NULL || read_rest(lags, archive, newest, shard);
    }
    return is_read;
}

bool archive_lags_read_log(struct archive_lags *lags, struct archive *archive,
                           const struct timed_point *point, const struct timed_point *later)
{
    const struct archive_leg leg = archive_leg_of(point, later);
    bool is_read = true;
    if ((leg.span_ms > ARCHIVE_GAP_MS || later->point.gap_ms != 0) &&
        later->point.previous <= point->point.number) {
        int64_t covered_ms;
        is_read = archive_leg_find_cover(archive, point, later, &covered_ms) ||
                  archive_is_damaged(archive);
        /* After an election or a step, these times may select a later point. */
        add_range(lags, leg.has_election || leg.step_ms != 0 ? leg.number : UINT64_MAX,
                  leg.from_ms + later_of(covered_ms, 0) + 1, leg.from_ms + leg.span_ms);
        if (leg.step_ms != 0 && covered_ms < leg.span_ms) {
            const int64_t from_ms = leg.to_ms - leg.span_ms + later_of(covered_ms, 0) + 1;
            append_range(lags, (struct lag_range){{from_ms, leg.to_ms}, leg.number, HIDDEN_STEPS});
        }
        /* If a clock was set back, this gap may lie in a range that is listed as restorable. */
        if (later->point.is_lost) {
            append_range(lags, (struct lag_range){{leg.from_ms + 1, leg.from_ms + leg.span_ms},
                                                  leg.number,
                                                  "the clock also showed these times in a gap"});
        }
    }
    /* A forward step may have skipped these times, so a restore may refuse them. If the clock then
     * went back by too little to count as a step, they also lie in a restorable range. */
    if (leg.step_ms > 0 && leg.is_one_log) {
        append_range(lags, (struct lag_range){
                               {leg.to_ms - leg.span_ms, leg.to_ms}, leg.number, SKIPPED_TIMES});
    }
    for (uint32_t at = 0; is_read && at < later->point.count; at++) {
        const struct archive_part *part = &later->point.parts[at];
        const struct archive_part *last = &lags->shards[part->group.number].last;
        /* With two archivers, a point that omits this shard may have recorded the shard's clock
         * step. So the log of a returning shard is read. */
        const bool returns = archive_point_group_part(&point->point, &part->group) == NULL;
        if (!shard_id_equals(&last->group.id, &part->group.id)) {
            is_read = !leg.has_recorded_step ||
                      read_rest(lags, archive, &later->point, part->group.number);
        } else if (last->mark.time.is_known && (leg.has_recorded_step || returns)) {
            is_read = read_steps(lags, archive, &point->point, part, leg.number);
        }
    }
    return is_read;
}
