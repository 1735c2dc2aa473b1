/* archive_retention.h -- deletes the old objects of one cluster from an archive.
 *
 * A batch of deletions may stop after any subset. So the manifests of the old sets go first. The
 * oldest one that remains still has all that follows it, and restores ignore what precedes it. A
 * note in the folder "expiring" exists until those objects are gone too. It distinguishes them from
 * the objects of a set whose manifest was lost. The note in the folder "kept" stays, so that the
 * late upload of a suspended archiver cannot bring an expired set back.
 *
 * A store that accepts only deletions cannot record anything that a late upload could not undo. So
 * the notes are written as soon as it has space, at the latest by the next call.
 */
#ifndef QUORUM_ARCHIVE_ARCHIVE_RETENTION_H
#define QUORUM_ARCHIVE_ARCHIVE_RETENTION_H

#include "archive/archive_tree.h"

struct archive_keep {
    uint64_t count;    /* at least 1 */
    uint64_t every_ms; /* at most one set in this time counts */
};

/* Takes sets by ascending key, each with the stamp of its point as its detail, and returns the
 * position of the oldest one to keep. The sets from there on reach back count - 1 intervals,
 * however many extra or late sets are among them. */
uint32_t archive_keep_from(const struct archive_object *objects, uint32_t count,
                           struct archive_keep keep);

/* The stamp of a set's point by the log's clock of shard 0, which no wall clock can set back. It is
 * 0 if the set is damaged. */
MUST_CHECK bool archive_set_read_stamp(struct archive *archive, const struct archive_object *set,
                                       int64_t *stamp_ms);

/* The oldest point after a deletion. */
struct archive_kept {
    int64_t from_ms; /* 0: no set was deleted */
    bool is_exact;   /* false: its snapshots are older, and may hold values that it lacks */
};

/* Keeps the sets that archive_keep_from chooses, and all that follows the oldest of them. It first
 * reads back and checks everything that the point of that set needs. The next call finishes an
 * interrupted one. No log entry that precedes the snapshots of the oldest set remains. It keeps up
 * to two more sets if only then those snapshots are exactly of the oldest point. It also keeps
 * an earlier set if the points of a second archiver or of a replaced shard still need it. */
MUST_CHECK bool archive_keep_sets(struct archive *archive, struct archive_keep keep,
                                  struct archive_kept *out);

/* Finds out whether a note of the kind ARCHIVE_EXPIRING or ARCHIVE_KEPT names the oldest set. */
MUST_CHECK bool archive_find_note(struct archive *archive, enum archive_kind kind,
                                  const struct archive_object *oldest, bool *is_noted);

/* Keeps the count backups with the newest data, after it has read back and checked the newest. */
MUST_CHECK bool archive_keep_backups(struct archive *archive, uint64_t count);

/* Removes what uploads have left unfinished for a day. */
MUST_CHECK bool archive_abort_uploads(struct archive *archive);

#endif
