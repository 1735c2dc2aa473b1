/* archive_backups.h -- the ordinary backups in an archive, in the order of the log.
 *
 * The name of a backup has its time (cli/replay/backup_time.h) and its index. Version 0.4.0 wrote
 * the time of the upload and the size instead, so such a backup has to be downloaded to learn them.
 */
#ifndef QUORUM_ARCHIVE_ARCHIVE_BACKUPS_H
#define QUORUM_ARCHIVE_ARCHIVE_BACKUPS_H

#include "archive/archive_tree.h"

struct archive_backup {
    struct archive_object object; /* key 0: there is no such backup */
    uint64_t index;               /* of shard 0; 0: it is not known */
    int64_t time_ms;
};

/* The owner frees items, also after a failure. */
struct archive_backups {
    struct archive_backup *items;
    uint32_t count;
    uint32_t capacity;
};

/* Lists them by their names alone. Those without an index come first. */
MUST_CHECK bool archive_backups_list(struct archive *archive, struct archive_backups *out);

/* Learns the index and the time from the contents, unless the name has them. */
typedef bool archive_backup_examiner(struct archive *archive, struct archive_backup *backup);

/* Lists and examines the backups that may have the newest data up to until_ms, given that the
 * archive has other data of known_ms. */
MUST_CHECK bool archive_backups_find(struct archive *archive, int64_t until_ms, int64_t known_ms,
                                     archive_backup_examiner *examine, struct archive_backups *out);

/* Takes the times of backups in the order of the log, and writes the positions of those that are
 * the newest not after until_ms. There are several if the clock was set back, unless one has
 * exactly that time. Returns how many. */
uint32_t backup_time_choose(const int64_t *times_ms, uint32_t count, int64_t until_ms,
                            uint32_t *positions);

#endif
