/* archive_ranges.h -- prints a cluster's restorable and ambiguous times, gaps and clock steps. */
#ifndef QUORUM_ARCHIVE_ARCHIVE_RANGES_H
#define QUORUM_ARCHIVE_ARCHIVE_RANGES_H

#include "archive/archive_point.h"

struct archive_ranges {
    struct archive *archive;
    /* Keys of points: */
    int64_t kept_from_ms;  /* that of the oldest set */
    int64_t newest_set_ms; /* retention may have deleted the points before it */
    int64_t newest_ms;     /* later ones are ignored */
    /* Is asked before each point, and gets each failure, which the archive's error describes. */
    bool (*goes_on)(void *context, bool has_failed);
    /* Whether the archive has what the point needs. NULL: that is assumed. */
    bool (*is_sound)(void *context, const struct archive_point *point);
    /* Gets the first and the last point of each range after its line. It may be NULL. */
    void (*visit_end)(void *context, const struct archive_point *point);
    void *context;
};

/* Sets the three keys, which are 0 before, from the listings. */
MUST_CHECK bool archive_ranges_find_bounds(struct archive_ranges *ranges);
/* Returns whether any time is restorable. */
bool archive_ranges_print(const struct archive_ranges *ranges);

#endif
