/* archive_merge.h -- replaces small log segments and manifests of points with larger ones.
 *
 * The result is an ordinary object of its kind, so a crash at any moment only leaves objects that
 * overlap, which the next merge removes. Any subset of the parts may remain, so a reader that meets
 * a hole looks for the result (archive_cursor_look_ahead). These rules keep the data safe from a
 * second archiver, and from readers' stale listings:
 *
 * - An object is deleted only after a strictly larger one with its contents was read back. No two
 *   archivers can therefore delete each other's result.
 * - archive_log_trim deletes a larger object for a smaller one. That one has no previous checksum,
 *   so it counts as contained only in a segment that begins with the same entry.
 * - A result lies in the folder of its parts, and sorts after all but the last, so a listing has
 *   either it or them. A reader that misses a listed part finds it with archive_cursor_replace.
 *
 * If the store refuses a deletion, the archiver stops merging until its next start. A versioned
 * bucket keeps the small objects as noncurrent versions, which at most doubles the size of the log.
 */
#ifndef QUORUM_ARCHIVE_ARCHIVE_MERGE_H
#define QUORUM_ARCHIVE_ARCHIVE_MERGE_H

#include "archive/archive_point.h"

/* The key up to which points are five minutes older than the newest, whose clock_ms is set. */
int64_t archive_merge_last_key(const struct archive_point *newest);

/* Merges the objects whose keys are above after_key, up to last_key: the group's log, or the points
 * if group is NULL. It leaves damaged objects alone. It stops at the first refused deletion, and
 * repeats that before it writes again, so such a store gets only one needless object. */
MUST_CHECK bool archive_merge(struct archive *archive, const struct archive_group *group,
                              uint64_t after_key, uint64_t last_key);

/* Merges the points and their logs from one point, which may be zeroed, up to a later one. */
MUST_CHECK bool archive_merge_between(struct archive *archive, const struct archive_point *merged,
                                      const struct archive_point *point);

/* Removes the entries up to the index from the segments that have it, unless the log ends there. */
MUST_CHECK bool archive_log_trim(struct archive *archive, const struct archive_group *group,
                                 uint64_t index);

#endif
