/* archive_choice.h -- what --until selects in an archive.
 *
 * A time is refused if it is in a gap, before the first point, or over five seconds after the last
 * one. It is also refused if the marks or the log show that it is ambiguous.
 *
 * SHARD:INDEX selects the newest point that has nothing after that entry. For a shard that was
 * replaced or recovered since, the ID of its Raft group takes the place of SHARD. 0:INDEX never
 * selects a point that reuses an earlier part of shard 0 (archiver_absence.h).
 */
#ifndef QUORUM_ARCHIVE_ARCHIVE_CHOICE_H
#define QUORUM_ARCHIVE_ARCHIVE_CHOICE_H

#include "archive/archive_backups.h"
#include "archive/archive_overhang.h"
#include "archive/archive_timeline.h"

struct archive_choice {
    struct archive archive;
    struct archive_backup backup; /* key 0: the point is chosen */
    /* With one shard, the cut may have been moved past the mark. Its checksum is then 0. */
    struct timed_point chosen;
    int64_t until_ms;                 /* 0: it was not chosen by a time */
    struct archive_text until;        /* selects the same data, also after the archive has grown */
    struct archive_overhang overhang; /* only if the newest point was asked for */
};

/* Reads SHARD:INDEX or GROUP:INDEX. The number is SHARD_NONE for a GROUP, and the ID is zero for a
 * SHARD. */
MUST_CHECK bool archive_parse_entry(const char *text, struct archive_group *group, uint64_t *index);

/* Without a time or an index, it asks for the newest data. A number that may be either has both,
 * and counts as a time if it is beyond the newest point. */
struct archive_request {
    bool has_time;
    int64_t unix_ms;
    bool has_index;
    uint64_t index;
    bool names_shard;
    struct archive_group group; /* of the index; see archive_parse_entry */
    /* These are called only if the archive has ordinary backups. */
    archive_backup_examiner *examine;
    void (*warn_of_dates)(const int64_t *times_ms, uint32_t count, uint32_t chosen,
                          int64_t until_ms);
};

/* The caller zeroes the choice, and sets its archive. */
MUST_CHECK bool archive_choice_make(struct archive_choice *choice,
                                    const struct archive_request *request);

#endif
