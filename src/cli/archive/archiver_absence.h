/* archiver_absence.h -- the points of a time in which shard 0 has no slots, and is down.
 *
 * As long as the other shards declare shard 0 absent, each point reuses its part of the point
 * before. replica/shard/shard_marks.h explains why that is consistent. Otherwise the points wait
 * for the mark that shard 0 appends when it returns, which cuts all of them.
 *
 * Either way, the mark of shard 0 is not of the point's time. But shard 0 has no keys, and the
 * transactions that it has decided took their locks before the marks of the other shards. So those
 * marks date the point, unless shard 0 has changed its definitions after them.
 */
#ifndef QUORUM_CLI_ARCHIVE_ARCHIVER_ABSENCE_H
#define QUORUM_CLI_ARCHIVE_ARCHIVER_ABSENCE_H

#include "cli/archive/archiver_track.h"

/* Makes a substitute for the missing mark of shard 0, from the newest marks of the other shards. It
 * lists those as members. False: one of them still needs shard 0. */
MUST_CHECK bool absence_make_mark(const struct tracks *tracks, struct shard_mark *out);

/* Whether the points of a member's mark can do without the shards that the substitute omits. */
bool absence_is_declared(const struct shard_mark *substitute, const struct shard_mark *mark);

/* Gives shard 0's mark the time of the other marks, if it is reused or late and the rule above
 * allows that. shares_basis: another mark of the point has the basis of shard 0's. */
void absence_date_first(const struct archive_point *before, struct archive_point *point,
                        bool shares_basis);

#endif
