/* archiver_absence.h -- the points of a time in which a shard without slots gives no marks.
 *
 * The shard may be down, its disks may hang, or only the archiver may fail to reach it. Points
 * leave it out if shard 0's mark calls it optional. If it is shard 0, and the other marks call it
 * optional, each point reuses its part of the point before. replica/shard/shard_marks.h explains
 * why both are consistent. Otherwise the points wait for the mark that shard 0 appends when it
 * returns, which cuts all of them.
 *
 * Either way, the mark of shard 0 is not of the point's time. But shard 0 has no keys, and the
 * transactions that it has decided took their locks before the marks of the other shards. So those
 * marks date the point, unless shard 0 has changed its definitions after them.
 *
 * A shard counts as absent once it has given no log for three seconds or one upload interval. A
 * transaction that an absent shard 0 was deciding is in a point completely if any shard has run its
 * part, and otherwise not at all.
 */
#ifndef QUORUM_ARCHIVE_ARCHIVER_ABSENCE_H
#define QUORUM_ARCHIVE_ARCHIVER_ABSENCE_H

#include "archive/track_types.h"

/* How long a mark may follow those of the other shards, in addition to the upload interval. */
enum { ABSENCE_DELAY_MS = 2000 };

/* Updates tracks->late. A shard is late if it has made no progress for a while, and either lacks a
 * mark that another shard has or cannot be reached. is_excused: the archiver itself was held up, so
 * the waits that have not run out begin again. */
void absence_note_time(struct tracks *tracks, double now_ms, uint64_t upload_ms, bool is_excused);

/* Whether the shard is late, and the newest marks do without it. */
bool absence_applies(const struct tracks *tracks, uint32_t shard);

/* Makes a substitute for the missing mark of shard 0, from the newest marks of the other shards. It
 * lists those as members, and the shards that it omits as optional. False: a shard without a mark
 * is not in late, or is still needed. */
MUST_CHECK bool absence_make_mark(const struct tracks *tracks, uint64_t late,
                                  struct shard_mark *out);

/* Whether the points of a member's mark can do without the shards that the substitute omits. */
bool absence_is_declared(const struct shard_mark *substitute, const struct shard_mark *mark);

/* Gives shard 0's mark the time of the other marks, if it is reused or late and the rule above
 * allows that. quiet_ms: how long before its mark shard 0 ran its last commands. */
void absence_date_first(const struct archive_point *before, struct archive_point *point,
                        uint64_t quiet_ms);

#endif
