/* archive_ranges.c -- see archive_ranges.h. */
#include "cli/archive/archive_ranges.h"

#include <stdio.h>

#include "base/mem.h"
#include "cli/archive/archive_progress.h"
#include "cli/archive/archive_timeline.h"

#define TIME(unix_ms) archive_time_text(unix_ms).text

struct printing {
    const struct archive_ranges *ranges;
    struct archive *archive;
    bool has_any;
    /* The manifests of version 0.4.0 lack the marks, so a walk has to find the clock steps. */
    bool has_walked;
    struct archive_steps steps;
    uint32_t steps_passed;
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
    archive_progress_hide();
    printing->first.clock_ms = archive_point_read_time(printing->archive, &printing->first);
    printing->last.clock_ms = archive_point_read_time(printing->archive, &printing->last);
    (void)printf("  restorable %s to %s\n", TIME(printing->first.clock_ms),
                 TIME(printing->last.clock_ms + beyond_ms));
    if (ranges->visit_end != NULL) {
        ranges->visit_end(ranges->context, &printing->first);
    }
    if (ranges->visit_end != NULL && printing->last.number != printing->first.number) {
        ranges->visit_end(ranges->context, &printing->last);
    }
    printing->has_any = true;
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
        (void)printf("  damaged    %s to %s\n", TIME(printing->broken_ms), TIME(time_ms));
        printing->broken_ms = 0;
    }
}

static void print_step(struct printing *printing, int64_t step_ms)
{
    struct buf text = {0};
    end_range(printing, 0);
    log_time_put_step(&text, step_ms);
    (void)printf("  clock step: %.*s. restore refuses the times that this makes ambiguous\n",
                 (int)buf_size(&text), (const char *)buf_slice(&text).bytes);
    buf_deinit(&text);
}

/* Ends the range if a clock was set just before the point. */
static void check_step(struct printing *printing, const struct archive_point *point)
{
    struct archive_steps *steps = &printing->steps;
    if (!printing->has_walked && !point->parts[0].mark.time.is_known) {
        printing->has_walked = true;
        (void)goes_on(printing, !archive_timeline_find_steps(
                                    printing->archive, printing->ranges->kept_from_ms, steps));
    }
    while (printing->steps_passed < steps->count &&
           steps->items[printing->steps_passed].number <= point->number) {
        print_step(printing, steps->items[printing->steps_passed++].ms);
    }
    if (!printing->has_walked && printing->last.number != 0) {
        struct timed_point before = {.point = printing->last};
        struct timed_point after = {.point = *point};
        if (timed_point_read(printing->archive, &before) &&
            timed_point_read(printing->archive, &after) && timed_point_step(&before, &after) != 0) {
            print_step(printing, timed_point_step(&before, &after));
        }
    }
}

static void take_point(struct printing *printing, const struct archive_point *point)
{
    const struct archive_ranges *ranges = printing->ranges;
    if (ranges->is_sound != NULL && !ranges->is_sound(ranges->context, point)) {
        begin_damage(printing, point->time_ms);
        return;
    }
    if (point->gap_ms != 0 && printing->first.number != 0) {
        const int64_t beyond_ms = point->gap_ms - printing->last.time_ms;
        end_range(printing, beyond_ms);
        (void)printf("  gap        %s to %s: %s\n", TIME(printing->last.clock_ms + beyond_ms),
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
    archive_progress_begin(0, "checking the points");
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
        archive_progress_add(0);
    }
    archive_points_close(&points);
    end_range(&printing, 0);
    end_damage(&printing, ranges->newest_ms);
    mem_free(printing.steps.items);
    return printing.has_any;
}
