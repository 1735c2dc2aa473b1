/* archive_moment.h -- the point of an archive, or the entry, that a time of day selects. */
#ifndef QUORUM_ARCHIVE_ARCHIVE_MOMENT_H
#define QUORUM_ARCHIVE_ARCHIVE_MOMENT_H

#include "archive/archive_timeline.h"

/* The caller zeroes it, sets the first group of fields, and frees choices. */
struct archive_moment {
    struct archive *archive;
    int64_t kept_from_ms;
    const struct archive_point *newest;
    int64_t until_ms;

    struct timed_point before; /* number 0: the time precedes all points, or is ambiguous */
    struct timed_point after;  /* number 0: there is none */
    /* The first point with all writes up to the time; number 0: before has them, or none does. */
    struct timed_point complete;
    bool is_covered;   /* the time is in no gap, and not long after the newest point */
    uint64_t index;    /* with one shard: the last entry that counts; otherwise 0 */
    int64_t first_ms;  /* the time of the oldest point; 0: there is none */
    int64_t beyond_ms; /* how long after the end of the archive the time is; 0: it is not */
    /* Of the oldest point or the chosen one, if its mark has no lead: it may be the error of a
     * clock. */
    int64_t doubtful_offset_ms;
    const char *ambiguity; /* its cause, to follow the time in a sentence; or NULL */
    struct buf choices;    /* a line for each point that the time may mean */
};

MUST_CHECK bool archive_moment_find(struct archive_moment *moment);

/* Appends the choices for another reading of a time. It may overwrite the archive's error. */
void archive_moment_offer(struct archive *archive, int64_t until_ms, struct buf *choices);

/* The --until for an entry of a group. A shard's number stands for its group in the newest point.
 * If that is NULL, the name has the group's ID. */
struct archive_text archive_entry_name(const struct archive_group *group, uint64_t index,
                                       const struct archive_point *newest);
/* The --until that selects exactly this point, whatever the clocks did. */
struct archive_text archive_point_name(const struct timed_point *timed,
                                       const struct archive_point *newest);

#endif
