/* archive_timeline.h -- the times (archive/log_time.h) of an archive's points, and clock steps.
 *
 * Only the marks of a point have its time. Its key in the archive equals that time until a clock is
 * set back, and is ahead of it for a while afterwards (archive_point.h). A walk reads the marks of
 * a few points. Each point names the last step before it, so the walk finds all steps. Among the
 * points of version 0.4.0, it bisects between two wherever their offsets differ, and finds two
 * steps that cancel each other by the name of the manifest after the step back.
 */
#ifndef QUORUM_ARCHIVE_ARCHIVE_TIMELINE_H
#define QUORUM_ARCHIVE_ARCHIVE_TIMELINE_H

#include "archive/archive_point.h"
#include "wire/shard/shard_mark.h"

/* Takes the mark that follows the cut from the manifest, or else from the log. */
MUST_CHECK bool archive_part_read_mark(struct archive *archive, const struct archive_part *part,
                                       struct archive_mark *out);

/* A point with what its marks say. If a mark is damaged, its key stands in for its time. */
struct timed_point {
    struct archive_point point; /* clock_ms is set */
    bool has_marks;
    bool has_leads;                      /* all of them; see struct shard_mark */
    int64_t earliest_ms;                 /* the time of its first mark */
    uint32_t naming_part;                /* no later point has this part's cut */
    struct log_time marks[LIMIT_SHARDS]; /* of each part */
};

/* Reads the marks of out->point. Damage is no failure. */
MUST_CHECK bool timed_point_read(struct archive *archive, struct timed_point *out);
/* The time of a point, or its key if that cannot be read. */
int64_t archive_point_read_time(struct archive *archive, const struct archive_point *point);

/* Whether the mark of the part at that position is over half a second behind the point's time. */
static inline bool timed_point_is_late(const struct timed_point *timed, uint32_t at)
{
    return timed->has_marks &&
           timed->point.clock_ms - log_time_now(&timed->marks[at]) > LOG_TIME_STEP_MS;
}

/* These return a bit for each shard whose mark is late, or is not. A shard that the point omits is
 * in neither set. The same holds for a reused part of shard 0, because the archiver copies its time
 * from the other shards. */
uint64_t timed_point_late_shards(const struct timed_point *timed);
uint64_t timed_point_punctual_shards(const struct timed_point *timed);

/* The largest step of any shard's clock between two points, or 0. */
int64_t timed_point_step(const struct timed_point *point, const struct timed_point *later);
/* Whether any shard has elected a leader between two points. */
bool timed_point_has_election(const struct timed_point *point, const struct timed_point *later);
/* Whether the clocks of the shards are far apart at both points, and by the same amount. */
bool timed_point_is_skewed(const struct timed_point *point, const struct timed_point *later);

struct archive_walk {
    struct archive *archive;
    int64_t kept_from_ms; /* the key of the oldest point */
    int64_t until_ms;     /* the time that is sought; 0: all steps are sought instead */
    /* Gets pairs of points in order, each beginning where the last ended. They are neighbours if a
     * step or the time lies between them, unless damage hides the points in between. later is NULL
     * after the newest point. */
    void (*visit)(void *context, const struct timed_point *point, const struct timed_point *later);
    void *context;
};

/* It fails on damage only if that hides the points around the time. */
MUST_CHECK bool archive_timeline_walk(const struct archive_walk *walk);

/* Zeroed memory is an empty list. The owner frees items. */
struct archive_steps {
    struct archive_step {
        uint64_t number; /* of the point after it */
        int64_t ms;
    } * items;
    uint32_t count;
    uint32_t capacity;
};

/* Replaces the list with the steps that a walk finds. */
MUST_CHECK bool archive_timeline_find_steps(struct archive *archive, int64_t kept_from_ms,
                                            struct archive_steps *steps);

#endif
