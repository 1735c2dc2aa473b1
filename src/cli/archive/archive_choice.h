/* archive_choice.h -- what --cluster and --until select in an archive.
 *
 * A time is refused if it is in a gap, before the first point, or over five seconds after the last
 * one. SHARD:INDEX selects the newest point that has nothing after that entry. For a shard that was
 * replaced or recovered since, the ID of its Raft group takes the place of SHARD. 0:INDEX never
 * selects a point that reuses an earlier part of shard 0 (archiver_absence.h).
 */
#ifndef QUORUM_CLI_ARCHIVE_ARCHIVE_CHOICE_H
#define QUORUM_CLI_ARCHIVE_ARCHIVE_CHOICE_H

#include <stdio.h>

#include "cli/archive/archive_backups.h"
#include "cli/archive/archive_overhang.h"
#include "cli/archive/archive_timeline.h"

struct archive_choice {
    struct archive archive;
    struct archive_backup backup; /* key 0: the point is chosen */
    /* With one shard, the cut may have been moved past the mark. Its checksum is then 0. */
    struct timed_point chosen;
    int64_t until_ms;                 /* 0: it was not chosen by a time */
    struct archive_text until;        /* selects the same data, also after the archive has grown */
    struct archive_overhang overhang; /* only if the newest point was asked for */
};

/* Opens the archive and selects its cluster. The caller closes it, also after a failure. */
MUST_CHECK bool archive_open_cluster(struct archive *archive, const struct archive_source *source);

/* Reads SHARD:INDEX or GROUP:INDEX. The number is SHARD_NONE for a GROUP, and the ID is zero for a
 * SHARD. */
MUST_CHECK bool archive_parse_entry(const char *text, struct archive_group *group, uint64_t *index);

/* until is TIME, INDEX, SHARD:INDEX, GROUP:INDEX, or NULL for the newest. Reports failures and
 * warnings on standard error. The caller has created the directory of cli/ctl_scratch.h, and closes
 * out->archive, also after a failure. */
enum ctl_exit archive_choose(const struct archive_source *source, const char *until,
                             struct archive_choice *out);

/* Also warns of the overhang. */
void archive_choice_print(const struct archive_choice *choice, FILE *to);

#endif
