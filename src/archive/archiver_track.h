/* archiver_track.h -- what an archiver knows about its uploads, and which points they make.
 *
 * A track is an unbroken stretch of one Raft group's archived log, with the snapshots in it. A gap
 * or another group begins a new track. The marks of a track wait in a bounded queue until their
 * points are published. Marks that did not fit are read back from the archive later.
 *
 * The log of an idle shard has only marks and filler. Those are scanned without an upload, and the
 * manifests of the points have what a restore needs of them.
 *
 * Nothing here does I/O or takes a lock.
 */
#ifndef QUORUM_ARCHIVE_ARCHIVER_TRACK_H
#define QUORUM_ARCHIVE_ARCHIVER_TRACK_H

#include "archive/track_types.h"

/* Adds a track that is archived up to start, with one holder. */
struct track *tracks_add(struct tracks *tracks, const struct archive_group *group, uint64_t start);
/* Frees the tracks that no thread holds and no point needs, or all of them. */
void tracks_sweep(struct tracks *tracks, bool frees_all);

void track_add_snapshot(struct track *track, const struct archive_object *snapshot);
/* NULL: it has none. */
const struct archive_object *track_newest_snapshot(const struct track *track);

/* Whether the entry changes no data, decides nothing, and is not worth an upload by itself. */
bool track_is_filler(const struct raft_entry *entry);
/* Whether a point of several shards can do without the entry, although it may be its mark. */
bool track_is_idle(const struct raft_entry *entry);
/* Takes note of an entry, and queues it if it is the next mark. The entry is in the archive, or it
 * and all others after durable are idle. False: it is not the next one, or the queue is full. */
bool track_scan(struct tracks *tracks, struct track *track, const struct raft_entry *entry);

/* A track whose next marks have to be read from the archive; NULL: there is none. */
struct track *tracks_find_unscanned(const struct tracks *tracks);

/* Makes the next point the newest. False: there is none yet, or a track is unscanned. If the point
 * is no later than the newest, no clock was set back, and may_replace is set, it takes that point's
 * place and key. */
MUST_CHECK bool tracks_advance(struct tracks *tracks, bool may_replace);

/* Whether the newest marks have left out the shard: it was removed, or is absent. */
bool tracks_leave_out(const struct tracks *tracks, uint32_t shard);
/* The first point of the set that this point completes. That is the pinned one if all snapshots
 * were taken there, although it was published with those of an earlier set. */
struct archive_point tracks_first_of_set(const struct tracks *tracks,
                                         const struct archive_point *completing);
/* Ends the tracks that a set has been completed without. Retention may delete their objects. */
void tracks_end_outdated(struct tracks *tracks, const struct archive_point *completing);

/* After tracks_advance has failed: whether archived changes wait for a point, and for which shard.
 */
MUST_CHECK bool tracks_find_delay(const struct tracks *tracks, uint32_t *shard);

#endif
