/* archive_overhang.h -- changes in the archived logs that are well after the newest point.
 *
 * A point needs all shards. While one is down, the logs of the others are still archived, but no
 * restore can use them.
 */
#ifndef QUORUM_ARCHIVE_ARCHIVE_OVERHANG_H
#define QUORUM_ARCHIVE_ARCHIVE_OVERHANG_H

#include "archive/archive_point.h"

struct archive_overhang {
    char text[1024]; /* the facts and the remedy; empty: there are no such changes */
};

/* It skips the logs that it cannot read, and may overwrite the archive's error. */
struct archive_overhang archive_overhang_find(struct archive *archive,
                                              const struct archive_point *newest);

#endif
