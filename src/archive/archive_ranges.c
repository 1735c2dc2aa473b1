/* archive_ranges.c -- see archive_ranges.h. */
#include "archive/archive_ranges.h"

#include "archive/archive_lags.h"
#include "base/mem.h"
#include "base/sort.h"

#define TIME(unix_ms) archive_time_text(unix_ms).text
#define PRINT(printing, ...) archive_print((printing)->archive, ARCHIVE_OUTPUT, __VA_ARGS__)

struct printing {
    const struct archive_ranges *ranges;
    struct archive *archive;
    struct time_range *listed;
    uint32_t listed_count;
    uint32_t listed_capacity;
    /* The manifests of version 0.4.0 lack the marks, so a walk has to find the clock steps. */
    bool has_walked;
    struct time_range unchecked; /* the walk may miss a single shard's clock step in this range */
    struct archive_lags lags;
    struct archive_leg *stretches; /* each joins consecutive legs with the same clocks */
    uint32_t count;
    uint32_t capacity;
    uint32_t passed; /* the steps of the stretches before this one are printed */
    /* The range of restorable points that is being read. */
    struct archive_point first;
    struct archive_point last;
    int64_t broken_ms; /* the last restorable time before damage; 0: there is no damage now */
};

static bool goes_on(const struct printing *printing, bool has_failed)
{
    return printing->ranges->goes_on(printing->ranges->context, has_failed);
}

/* The range reaches this far beyond its last point. */
static void end_range(struct printing *printing, int64_t beyond_ms)
{
    const struct archive_ranges *ranges = printing->ranges;
    if (printing->first.number == 0) {
        return;
    }
    ARCHIVE_HINT(ranges->archive, show_step, NULL);
    printing->first.clock_ms = archive_point_read_time(printing->archive, &printing->first);
    printing->last.clock_ms = archive_point_read_time(printing->archive, &printing->last);
    PRINT(printing, "  restorable %s to %s\n", TIME(printing->first.clock_ms),
          TIME(printing->last.clock_ms + beyond_ms));
    if (ranges->visit_end != NULL) {
        ranges->visit_end(ranges->context, &printing->first);
    }
    if (ranges->visit_end != NULL && printing->last.number != printing->first.number) {
        ranges->visit_end(ranges->context, &printing->last);
    }
    printing->listed = mem_grow(printing->listed, printing->listed_count,
                                &printing->listed_capacity, sizeof(*printing->listed));
    printing->listed[printing->listed_count++] =
        (struct time_range){printing->first.clock_ms, printing->last.clock_ms + beyond_ms + 1};
    printing->first.number = 0;
}

static void begin_damage(struct printing *printing, int64_t time_ms)
{
    const bool had_range = printing->first.number != 0;
    end_range(printing, 0);
    if (printing->broken_ms == 0) {
        printing->broken_ms = had_range ? printing->last.clock_ms : time_ms;
    }
}

static void end_damage(struct printing *printing, int64_t time_ms)
{
    if (printing->broken_ms != 0) {
        PRINT(printing, "  damaged    %s to %s\n", TIME(printing->broken_ms), TIME(time_ms));
        printing->broken_ms = 0;
    }
}

static void print_step(struct printing *printing, int64_t step_ms)
{
    struct buf text = {0};
    end_range(printing, 0);
    log_time_put_step(&text, step_ms);
    PRINT(printing, "  clock step: %.*s\n", (int)buf_size(&text),
          (const char *)buf_slice(&text).bytes);
    buf_deinit(&text);
}

/* ---- Clocks ---- */

/* A leg runs backwards if a shard with another clock joins or leaves the points. */
static bool is_steady(const struct archive_leg *leg)
{
    return leg->step_ms == 0 && !leg->has_election && leg->from_ms <= leg->to_ms &&
           leg->from_earliest_ms <= leg->to_earliest_ms;
}

static bool can_join(const struct archive_leg *leg, const struct archive_leg *next)
{
    return is_steady(leg) && is_steady(next) && !leg->has_recorded_step &&
           leg->is_skewed == next->is_skewed && leg->to_ms == next->from_ms &&
           archive_leg_lags(leg) == archive_leg_lags(next);
}

static void add_leg(struct printing *printing, const struct timed_point *point,
                    const struct timed_point *later)
{
    const struct archive_leg leg = archive_leg_of(point, later);
    struct archive_leg *last =
        printing->count == 0 ? NULL : &printing->stretches[printing->count - 1];
    archive_lags_take(&printing->lags, point, later);
    (void)goes_on(printing,
                  !archive_lags_read_log(&printing->lags, printing->archive, point, later));
    if (last != NULL && can_join(last, &leg)) {
        last->to_ms = leg.to_ms;
        last->to_earliest_ms = leg.to_earliest_ms;
        last->has_recorded_step = leg.has_recorded_step;
        last->span_ms += leg.span_ms;
        last->number = later->point.number;
        return;
    }
    printing->stretches =
        mem_grow(printing->stretches, printing->count, &printing->capacity, sizeof(*last));
    printing->stretches[printing->count++] = leg;
}

static bool has_marks(const struct archive_point *point)
{
    return point->parts[0].mark.time.is_known;
}

static void add_old_leg(void *context, const struct timed_point *point,
                        const struct timed_point *later)
{
    struct printing *printing = context;
    if (later != NULL && !has_marks(&point->point)) {
        struct time_range *unchecked = &printing->unchecked;
        if (later->point.count > 1) {
            unchecked->from_ms =
                unchecked->from_ms == 0 ? point->point.clock_ms : unchecked->from_ms;
            unchecked->to_ms = later->point.clock_ms + 1;
        }
        add_leg(printing, point, later);
    }
}

/* Ends the range if a clock was set just before the point. */
static void check_step(struct printing *printing, const struct archive_point *point)
{
    struct archive *archive = printing->archive;
    if (!printing->has_walked && !has_marks(point)) {
        printing->has_walked = true;
        (void)goes_on(printing,
                      !archive_timeline_walk(&(struct archive_walk){
                          archive, printing->ranges->kept_from_ms, 0, add_old_leg, printing}));
    }
    if (has_marks(&printing->last) && has_marks(point)) {
        struct timed_point before = {.point = printing->last};
        struct timed_point after = {.point = *point};
        if (timed_point_read(archive, &before) && timed_point_read(archive, &after)) {
            add_leg(printing, &before, &after);
            /* Without a step, this happens if a shard whose clock is ahead leaves the points. */
            if (after.point.clock_ms < archive_point_read_time(archive, &printing->first) ||
                after.point.clock_ms < before.point.clock_ms - LOG_TIME_STEP_MS) {
                end_range(printing, 0);
            }
        }
    }
    for (; printing->passed < printing->count &&
           printing->stretches[printing->passed].number <= point->number;
         printing->passed++) {
        if (printing->stretches[printing->passed].step_ms != 0) {
            print_step(printing, printing->stretches[printing->passed].step_ms);
        }
    }
}

static int compare_ranges(const void *a, const void *b)
{
    const struct time_range *left = a;
    const struct time_range *right = b;
    return (left->from_ms > right->from_ms) - (left->from_ms < right->from_ms);
}

/* Returns why the time is ambiguous, or NULL. */
static const char *find_ambiguity(const struct printing *printing, const struct archive_leg *end,
                                  struct leg_search *search)
{
    for (uint32_t i = 0; i < printing->count; i++) {
        (void)leg_search_take(search, &printing->stretches[i]);
    }
    (void)leg_search_take(search, end);
    const uint64_t number =
        search->count == 0 ? UINT64_MAX : search->hits[search->count - 1].number;
    /* A clock that was ahead may have skipped a time that the right clock has not reached yet. */
    const bool is_unreached =
        search->count == 1 && number == UINT64_MAX &&
        !leg_search_is_within(search, end->from_ms, end->from_ms + ARCHIVE_GAP_MS + 1);
    if (!search->is_skewed && (search->count == 0 || is_unreached) && search->skip_ms != 0) {
        return SKIPPED_TIMES;
    }
    if (!search->is_skewed && (search->count > 1 || search->repeats_in_leg)) {
        return "the clock showed these times more than once";
    }
    const char *cause = NULL;
    for (uint32_t i = 0; i < printing->lags.count; i++) {
        const struct lag_range *lag = &printing->lags.ranges[i];
        if (number <= lag->number &&
            leg_search_is_within(search, lag->times.from_ms, lag->times.to_ms)) {
            search->is_skewed |= lag->cause == NULL && printing->lags.has_shards;
            cause = lag->cause != NULL ? lag->cause : cause;
        }
    }
    return search->is_skewed ? "the clocks of the shards differed" : cause;
}

static void print_ambiguities(const struct printing *printing, const struct archive_leg *end,
                              struct time_range range)
{
    const char *cause = NULL;
    for (int64_t time_ms = range.from_ms; time_ms <= range.to_ms;) {
        struct leg_search search = {.until_ms = time_ms};
        const char *next = leg_search_is_within(&search, time_ms, range.to_ms)
                               ? find_ambiguity(printing, end, &search)
                               : NULL;
        if (next != cause && cause != NULL) {
            PRINT(printing, "  ambiguous  %s to %s: %s; use --until SHARD:INDEX\n",
                  TIME(range.from_ms), TIME(time_ms - 1), cause);
        }
        range.from_ms = next != cause ? time_ms : range.from_ms;
        cause = next;
        time_ms += search.same_ms == 0 ? 1 : search.same_ms;
    }
}

/* Prints the listed times that restore may refuse. After a step back, the ranges overlap. */
static void check_ranges(struct printing *printing)
{
    struct timed_point newest = {.point = printing->last};
    if (printing->listed_count == 0 ||
        !goes_on(printing, !timed_point_read(printing->archive, &newest))) {
        return;
    }
    const struct archive_leg end = archive_leg_of(&newest, NULL);
    archive_lags_take(&printing->lags, &newest, NULL);
    (void)goes_on(printing,
                  !archive_lags_read_omitted(&printing->lags, printing->archive, &newest.point));
    sort_stable(printing->listed, printing->listed_count, sizeof(*printing->listed),
                compare_ranges);
    for (uint32_t i = 0; i < printing->listed_count;) {
        struct time_range range = printing->listed[i++];
        for (; i < printing->listed_count && printing->listed[i].from_ms <= range.to_ms; i++) {
            range.to_ms =
                printing->listed[i].to_ms > range.to_ms ? printing->listed[i].to_ms : range.to_ms;
        }
        print_ambiguities(printing, &end, range);
    }
}

/* ---- Points ---- */

static void take_point(struct printing *printing, const struct archive_point *point)
{
    const struct archive_ranges *ranges = printing->ranges;
    if (ranges->is_sound != NULL && !ranges->is_sound(ranges->context, point)) {
        begin_damage(printing, point->time_ms);
        return;
    }
    if (point->gap_ms != 0 && printing->first.number != 0) {
        /* Another archiver may have published points within the gap. */
        const int64_t beyond_ms =
            point->gap_ms > printing->last.time_ms ? point->gap_ms - printing->last.time_ms : 0;
        end_range(printing, beyond_ms);
        PRINT(printing, "  gap        %s to %s: %s\n", TIME(printing->last.clock_ms + beyond_ms),
              TIME(archive_point_read_time(printing->archive, point)),
              archive_point_gap_cause(point));
    }
    check_step(printing, point);
    if (printing->broken_ms != 0) {
        end_damage(printing, archive_point_read_time(printing->archive, point));
    }
    printing->first = printing->first.number == 0 ? *point : printing->first;
    printing->last = *point;
}

bool archive_ranges_print(const struct archive_ranges *ranges)
{
    struct printing printing = {.ranges = ranges, .archive = ranges->archive};
    const int64_t kept_from_ms = ranges->kept_from_ms;
    struct archive_points points;
    struct archive_point before = {.time_ms = kept_from_ms};
    bool is_chained = true; /* no damaged manifest explains missing points */
    ARCHIVE_HINT(ranges->archive, show_step, "checking the points");
    archive_points_begin(&points, ranges->archive, kept_from_ms);
    while (goes_on(&printing, false) && before.time_ms < ranges->newest_ms + (before.number == 0)) {
        const struct archive_point *point = &points.current;
        if (!archive_points_next(&points)) {
            if (!points.has_failed || !goes_on(&printing, true)) {
                break;
            }
            begin_damage(&printing, (int64_t)points.object.detail);
            is_chained = false;
            continue;
        }
        if (point->time_ms < kept_from_ms) {
            continue;
        }
        /* Retention may be at work, or may have been interrupted. */
        const bool has_expired = before.number == 0 && point->time_ms <= ranges->newest_set_ms;
        if (is_chained && kept_from_ms != 0 && point->previous > before.number && !has_expired) {
            (void)archive_points_lack(ranges->archive, before.time_ms, point->time_ms);
            (void)goes_on(&printing, true);
            begin_damage(&printing, before.time_ms);
        }
        take_point(&printing, point);
        before = *point;
        is_chained = true;
        ARCHIVE_HINT(ranges->archive, add_progress, 0);
    }
    archive_points_close(&points);
    end_range(&printing, 0);
    end_damage(&printing, ranges->newest_ms);
    check_ranges(&printing);
    if (printing.unchecked.to_ms != 0) {
        PRINT(&printing,
              "  unchecked  %s to %s: version 0.4.0 did not record each shard's clock; if "
              "one was set back, use --until SHARD:INDEX\n",
              TIME(printing.unchecked.from_ms), TIME(printing.unchecked.to_ms - 1));
    }
    mem_free(printing.lags.ranges);
    mem_free(printing.stretches);
    mem_free(printing.listed);
    return printing.listed_count > 0;
}

bool archive_ranges_find_bounds(struct archive_ranges *ranges)
{
    const struct archive_tree points = archive_tree_of(ranges->archive, ARCHIVE_POINTS, NULL);
    struct archive_sets sets;
    struct archive_object object = {.key = 0};
    const bool is_listed = archive_sets_list(ranges->archive, &sets) &&
                           archive_tree_find_last(&points, UINT64_MAX, &object);
    if (sets.count > 0) {
        ranges->kept_from_ms = (int64_t)sets.items[0].detail;
        ranges->newest_set_ms = (int64_t)sets.items[sets.count - 1].detail;
    }
    mem_free(sets.items);
    ranges->newest_ms = (int64_t)object.key;
    return is_listed;
}
