/* archive_choice.h -- what --cluster and --until select in an archive. */
#ifndef QUORUM_CLI_ARCHIVE_ARCHIVE_CHOICE_H
#define QUORUM_CLI_ARCHIVE_ARCHIVE_CHOICE_H

#include <stdio.h>

#include "cli/archive/archive_overhang.h"

struct archive_choice {
    struct archive archive;
    struct archive_object backup; /* key 0: the point is chosen */
    /* With one shard, the cut may have been moved past the mark. Its checksum is then 0. */
    struct archive_point point;
    struct archive_overhang overhang; /* only if the newest point was asked for */
};

/* Opens the archive and selects its cluster. The caller closes it, also after a failure. */
MUST_CHECK bool archive_open_cluster(struct archive *archive, const struct archive_source *source);

/* until is TIME, INDEX, SHARD:INDEX, or NULL for the newest. Reports failures and warnings on
 * standard error. The caller closes out->archive, also after a failure. */
enum ctl_exit archive_choose(const struct archive_source *source, const char *until,
                             struct archive_choice *out);

/* What converts a time of day to a log's clock, given the stamp and the time of one mark. */
int64_t archive_clock_shift(int64_t stamp_ms, int64_t unix_ms);

/* Also warns of the overhang. */
void archive_choice_print(const struct archive_choice *choice, FILE *to);

/* The --until that selects the same data, also after the archive has grown. */
struct archive_text archive_choice_until(const struct archive_choice *choice);

#endif
