/* track_types.h -- the state that archiver_track.h and archiver_absence.h share. */
#ifndef QUORUM_ARCHIVE_TRACK_TYPES_H
#define QUORUM_ARCHIVE_TRACK_TYPES_H

#include "archive/archive_point.h"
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
    struct log_time clock;   /* at the scanned index */
    uint64_t step_index;     /* of the last scanned entry with a clock step, or else of the first */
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
    uint64_t retried_index;  /* the changes up to here have had a second mark requested */
    /* For the thread that takes snapshots. */
    bool is_reachable; /* a node with this log is known now */
    double retry_ms;
};

struct tracks {
    struct track *first;
    struct shard_mark roster; /* the newest mark of shard 0 that lists the shards */
    uint64_t set_min;         /* later points use no snapshot of an earlier set */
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

#endif
