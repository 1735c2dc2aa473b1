/* archiver_publish.h -- the steps by which an archiver publishes a batch of points.
 *
 * Only publish_is_overtaken and publish_batch use the store, and they do not use the tracks.
 */
#ifndef QUORUM_ARCHIVE_ARCHIVER_PUBLISH_H
#define QUORUM_ARCHIVE_ARCHIVER_PUBLISH_H

#include "archive/archiver_track.h"

/* Appends the next point to a batch with space for it, or replaces its last one. False: as
 * tracks_advance. */
MUST_CHECK bool publish_add_point(struct tracks *tracks, struct archive_point *batch,
                                  uint32_t *count);

/* The first point of the set that this point completes. That is the pinned one if all snapshots
 * were taken there, although it was published with those of an earlier set. */
struct archive_point tracks_first_of_set(const struct tracks *tracks,
                                         const struct archive_point *completing);
/* Ends the tracks that a set has been completed without. Retention may delete their objects. */
void tracks_end_outdated(struct tracks *tracks, const struct archive_point *completing);
/* If the batch completes a set after complete_set, this finds the set's first point, and ends the
 * tracks that the set lacks. */
MUST_CHECK bool publish_find_set(struct tracks *tracks, const struct archive_point *batch,
                                 uint32_t count, uint64_t complete_set,
                                 struct archive_point *first);

/* Finds out whether another archiver has continued after the published point. Its points may have
 * other shards and keys, and would mix with the caller's. sent has the caller's later points that
 * may have reached the store. */
MUST_CHECK bool publish_is_overtaken(struct archive *archive, const struct archive_point *published,
                                     const struct archive_point *sent, uint32_t count,
                                     bool *is_overtaken);

/* completing is the result of publish_find_set, or NULL. A failed call may be repeated. */
MUST_CHECK bool publish_batch(struct archive *archive, const struct archive_point *batch,
                              uint32_t count, const struct archive_point *completing);

#endif
