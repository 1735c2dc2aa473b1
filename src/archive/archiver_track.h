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
#include "base/min_max.h"

/* Adds a track that is archived up to start, with one holder. */
struct track *tracks_add(struct tracks *tracks, const struct archive_group *group, uint64_t start);
/* Frees the tracks that no thread holds and no point needs, or all of them. */
void tracks_sweep(struct tracks *tracks, bool frees_all);

void track_add_snapshot(struct track *track, const struct archive_object *snapshot);
/* NULL: it has none. */
const struct archive_object *track_newest_snapshot(const struct track *track);
/* The newest snapshot at or before the index, or NULL. */
const struct archive_object *track_snapshot_at(const struct track *track, uint64_t index);

/* Whether a new snapshot or an omitted change waits for a mark that the leader has to be asked for.
 */
static inline bool track_needs_mark(const struct track *track)
{
    return track != NULL && track->unmarked_index != 0 &&
           track->mark_index <= track->unmarked_index;
}

/* Whether its next snapshot is its first in that set. */
static inline bool track_begins_set(const struct track *track, uint64_t set)
{
    const struct archive_object *newest = track_newest_snapshot(track);
    return newest == NULL || newest->detail < set;
}

/* Adds a snapshot that has just been uploaded. */
static inline void track_note_upload(struct track *track, uint64_t index, uint64_t set)
{
    track_add_snapshot(track, &(struct archive_object){.key = index, .detail = set});
    track->unmarked_index = max_u64(index, max_u64(track->durable, track->mark_index));
}

/* Ends a track whose next marks cannot be read, because its archived log is damaged. */
static inline void track_abandon(struct track *track)
{
    track->is_ended = true;
    track->scanned = UINT64_MAX;
}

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

/* After tracks_advance has failed: whether archived changes wait for a point, and for which shard.
 */
MUST_CHECK bool tracks_find_delay(const struct tracks *tracks, uint32_t *shard);

#endif
