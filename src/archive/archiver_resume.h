/* archiver_resume.h -- how an archiver continues from what an archive holds. */
#ifndef QUORUM_ARCHIVE_ARCHIVER_RESUME_H
#define QUORUM_ARCHIVE_ARCHIVER_RESUME_H

#include "archive/archiver_track.h"

/* What fetching one segment costs a restore, as bytes of log to replay. */
enum { ARCHIVER_SEGMENT_COST = 16 << 10 };

/* Its number is 0 if there is none. Only a session that repairs the archive may skip damaged
 * manifests. Any other could publish the same points under the name of a damaged manifest. */
MUST_CHECK bool resume_find_newest(struct archive *archive, bool skips_damage,
                                   struct archive_point *out);
/* If an archiver has stopped between a set and its first point, this publishes that point as the
 * newest. A different point in its place would look like damage once the set is the oldest. */
MUST_CHECK bool resume_publish_set(struct archive *archive, struct archive_point *newest);
/* Returns a session's new complete set, given the archive's newest one. A running session without a
 * set adopts none, and publishes its own. Another archiver's late set may begin after the session's
 * first points, and points before the oldest set count as expired. */
uint64_t resume_adopt_set(uint64_t complete_set, uint64_t newest_set, bool is_running);
/* Makes the next point follow the newest, and use no set before oldest_set. It raises *set, that of
 * the session's uploads, to the newest point's set, whose manifest may never have been uploaded. */
void resume_after(struct tracks *tracks, const struct archive_point *newest, uint64_t oldest_set,
                  uint64_t *set);

/* A group's track is resumed in the following three steps. The first sets its cut, and returns the
 * oldest set whose snapshots it may use. */
uint64_t resume_begin_track(struct track *track, const struct archive_point *published,
                            uint64_t oldest_set, uint64_t complete_set);
/* Finds the usable snapshots after track->start, and estimates the log after the newest. If that
 * one is damaged, it succeeds, sets wanted_index, and leaves the cause in the archive's error. */
MUST_CHECK bool resume_read_snapshots(struct archive *archive, struct track *track,
                                      uint64_t oldest_set);
/* Decides which marks are read back from the archive. Returns the set of its newest snapshot, or 0.
 */
uint64_t resume_finish_track(struct track *track, uint64_t complete_set);

#endif
