/* archive_point.h -- the manifests of restorable points (wire/shard/shard_mark.h).
 *
 * A manifest has the header of archive.h with the kind 'p', and then one or more points. A point is
 * a 0, and the fields of struct archive_point in their order. IDs take 16 bytes, checksums are u64,
 * and all other numbers are varints. A mark's has_lead is the lowest bit of a varint whose other
 * bits are its basis. Version 0.4.0 wrote no 0 and no stepped_ms, and ended each part after its
 * mark_checksum. The manifest of a set has its first point, which other manifests may have with the
 * snapshots of an earlier set.
 *
 * Numbers and keys rise strictly from point to point. A point's key is its time, unless a clock was
 * set back. The first point after such a step then begins a manifest, and its key follows that of
 * the point before it by 1. Later keys advance at half speed until the times have caught up.
 *
 * The store cannot refuse the late upload of an archiver that froze while its standby took over.
 * The two may then give one number different keys and optional shards. The points of both are
 * consistent, so readers merge all manifests by key, and skip each point whose number does not
 * rise. A late upload therefore never makes a key select a lower number, or a point look missing.
 * Since version 0.6.0, all points of a manifest belong to one folder (archive_tree.h). A reader
 * therefore finds overlapping manifests in the same folder.
 *
 * Points before that of the oldest set have expired.
 * The functions here take keys; archive_timeline.h deals with times.
 */
#ifndef QUORUM_ARCHIVE_ARCHIVE_POINT_H
#define QUORUM_ARCHIVE_ARCHIVE_POINT_H

#include "archive/archive_tree.h"
#include "archive/log_time.h"

/* A change that waits longer than this for a point begins a gap. */
enum { ARCHIVE_GAP_MS = 5000 };

enum { ARCHIVE_POINTS_KIND = 'p' };

/* What the mark of a part says about the time (wire/shard/shard_mark.h). */
struct archive_mark {
    struct log_time time; /* its stamp, offset, number and term; unknown: only the log has them */
    int64_t time_ms;
    bool has_lead;
    /* Only for shard 0. If it is not 0, the times above may be those at which the other shards
     * marked the point (archiver_absence.h). */
    uint64_t basis;
};

struct archive_part {
    struct archive_group group;
    uint64_t snapshot; /* the index of one from which the log is unbroken */
    uint64_t cut;      /* the last entry that counts; the mark follows it */
    uint64_t end;      /* no later entry decides the outcome of one that counts */
    uint64_t mark_checksum;
    /* Not 0: the shard was idle after this entry, so the archived log may end there. */
    uint64_t idle_from;
    struct archive_mark mark;
};

/* The part as a restore reads it from the log. That of an idle shard ends early, without a mark. */
struct archive_part archive_part_stored(const struct archive_part *part);
/* False: the entry is no mark. */
MUST_CHECK bool archive_mark_read(const struct raft_entry *entry, struct archive_mark *out);

struct archive_point {
    uint64_t number;   /* 0: there is no such point */
    uint64_t previous; /* the number of the point that was published before it, or 0 */
    int64_t time_ms;   /* its key */
    int64_t gap_ms;    /* the times after this one and before time_ms have no point; 0: no gap */
    bool is_lost;      /* that gap is due to log that is missing, damaged or expired */
    uint64_t set;      /* the oldest set among the snapshots of its parts */
    /* The key of the last point up to this one before which a shard's clock was set, or may have
     * been. */
    int64_t stepped_ms;
    uint32_t count;
    struct archive_part parts[LIMIT_SHARDS]; /* by ascending shard */
    int64_t clock_ms; /* its time; not stored, so a point that is read has its key here */
    int64_t skew_ms; /* between the clocks of its shards, as the archiver measured it; not stored */
    bool follows_expired; /* its gap consists of skipped points of an expired set; not stored */
};

/* Whether its numbers, times, shards and indexes are in order. Writing a point asserts this, and
 * reading reports a point without it as damage. */
bool archive_point_is_valid(const struct archive_point *point);

/* NULL: the point does not have that shard. */
const struct archive_part *archive_point_part(const struct archive_point *point, uint32_t number);
/* NULL: the point does not have that Raft group. */
const struct archive_part *archive_point_group_part(const struct archive_point *point,
                                                    const struct archive_group *group);
/* Whether shard 0 has not marked the point, which has its part of an earlier one instead. */
bool archive_point_reuses_first(const struct archive_point *point);
/* Whether the point may need a snapshot from before the set, although an earlier point does not. */
bool archive_point_falls_behind(const struct archive_point *point,
                                const struct archive_point *before, uint64_t set);
/* Why the gap before the point has no points. */
const char *archive_point_gap_cause(const struct archive_point *point);

MUST_CHECK bool archive_points_put(struct archive *archive, const struct archive_point *points,
                                   uint32_t count);
MUST_CHECK bool archive_set_put(struct archive *archive, const struct archive_point *point);
MUST_CHECK bool archive_set_load(struct archive *archive, const struct archive_object *object,
                                 struct archive_point *out);

/* The caller frees items, also after a failure. */
struct archive_sets {
    struct archive_object *items;
    uint32_t count;
    uint32_t capacity;
};

/* Lists one manifest for each set, oldest first. It omits late uploads of what has expired. */
MUST_CHECK bool archive_sets_list(struct archive *archive, struct archive_sets *out);
/* Its key is 0 if there is no set. Its detail is the time from which points are kept. */
MUST_CHECK bool archive_set_find_oldest(struct archive *archive, struct archive_object *out);

/* Downloads and checks a manifest. reader is then at its first point. */
MUST_CHECK bool archive_points_load(const struct archive_tree *tree,
                                    const struct archive_object *object, struct buf *bytes,
                                    struct bytes_reader *reader);

/* Reads a loaded manifest's last number, and the number of the point before its first. */
void archive_points_read_ends(struct bytes_reader reader, uint64_t *previous, uint64_t *last);

/* ---- Reading points in order ---- */

struct archive_points {
    struct archive_cursor cursor;
    uint64_t ahead_key_max;       /* manifests that begin later are not downloaded ahead */
    struct archive_object object; /* the manifest that the cursor gave last */
    /* That manifest, and the later ones that overlap it. */
    struct open_manifest *manifests;
    uint32_t count;
    uint32_t capacity;
    struct archive_point current;
    /* The highest number in an unbroken series of skipped points that need an expired set. */
    uint64_t unusable_to;
    bool has_failed;
};

/* Begins with the first manifest that reaches the time. */
void archive_points_begin(struct archive_points *points, struct archive *archive, int64_t time_ms);
/* False: there are no more, or has_failed is set. After a damaged manifest, the caller may go on.
 */
MUST_CHECK bool archive_points_next(struct archive_points *points);
void archive_points_close(struct archive_points *points);

/* Fails with the error for a manifest that the archive lacks between two times. */
bool archive_points_lack(struct archive *archive, int64_t after_ms, int64_t before_ms);

/* Finds the newest point that is not after the time. Unless that has exactly this time, it also
 * finds the next point; after may be NULL. Both may have expired. */
MUST_CHECK bool archive_points_find(struct archive *archive, int64_t time_ms,
                                    struct archive_point *before, struct archive_point *after);

#endif
