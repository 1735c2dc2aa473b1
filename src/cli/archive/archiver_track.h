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
#ifndef QUORUM_CLI_ARCHIVE_ARCHIVER_TRACK_H
#define QUORUM_CLI_ARCHIVE_ARCHIVER_TRACK_H

#include "cli/archive/archive_point.h"
#include "wire/shard/shard_mark.h"

enum { TRACK_SNAPSHOTS = 16 };

struct track {
    struct track *next; /* a later one */
    struct archive_group group;
    uint32_t holders; /* threads that use it; it is not freed before they are done */
    bool is_ended;    /* it gets no more log or snapshots */
    /* The log. */
    uint64_t start;         /* the entries after this index are in the archive, */
    uint64_t durable;       /* up to this one, */
    uint64_t decided;       /* with all that decide the outcome of the entries up to this one */
    uint64_t mark_index;    /* of the last mark that can cut a point */
    uint64_t change_index;  /* of the last entry with commands */
    uint64_t busy_index;    /* of the last uploaded entry that is not idle */
    uint64_t summarized;    /* the index that the last uploaded summary describes */
    struct shard_mark last; /* the mark at mark_index */
    /* Segments of other archivers, which may follow a copy of the cluster. */
    uint64_t compared;   /* those that end up to here agree with the cluster's log */
    uint64_t stray_from; /* one that has this entry or later ones is to be compared; 0: none */
    /* The queue. */
    struct buf marks;
    uint64_t scanned;        /* the entries up to this index have been searched for marks */
    int64_t changed_ms;      /* the stamp of the first commands after the last mark; 0: none */
    int64_t last_changed_ms; /* the stamp of the last commands; 0: none */
    uint64_t cut;            /* of the newest point */
    /* A stamp less this is comparable with those of the other tracks, whatever the clocks show. */
    int64_t base_ms;
    bool has_base;
    /* Snapshots, by ascending index. */
    struct archive_object snapshots[TRACK_SNAPSHOTS];
    uint32_t snapshots_count;
    uint64_t state_bytes;
    uint64_t replay_bytes;   /* the cost of replaying the log after the newest snapshot */
    uint64_t wanted_index;   /* a snapshot is needed at this index or later */
    uint64_t unmarked_index; /* a mark is needed after this index; 0: none is */
    /* For the thread that takes snapshots. */
    struct ctl_target node; /* has this log; port 0: no node is known now */
    double retry_ms;
};

struct tracks {
    struct track *first;
    struct shard_mark roster; /* the newest mark of shard 0 that lists the shards */
    uint64_t next_number;     /* lower points are published or skipped */
    int64_t changed_ms;       /* of the first change that no point has, less base_ms; 0: none */
    uint32_t awaited;         /* the shard that the last attempt at a point had to wait for */
    uint64_t late;            /* a bit for each shard whose marks are overdue */
    struct {
        uint64_t number; /* of the shard's last mark */
        double since_ms; /* its next one is missed from then on; 0: it is not */
    } waits[LIMIT_SHARDS];
    struct archive_point newest;
    struct archive_point pinned; /* the last one of a set's mark, unless the shards have changed */
};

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
