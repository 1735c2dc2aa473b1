/* shard_archives.h -- what a shard knows about the continuous archives of its log.
 *
 * An archiver reports its progress to each leader, which logs it now and then. Every node therefore
 * knows which part of its log it has to retain, and how far each archive is behind. An archive that
 * has not reported for a day is inactive: it causes no marks (shard_marks.h), and retains no log.
 *
 * Row SHARD_ARCHIVES_ROW of the keyspace's library: the ID of the Raft group, and then the numbers
 * of each struct archive_record as varints. A restored or recovered group has another ID, and
 * ignores the records.
 */
#ifndef QUORUM_REPLICA_SHARD_SHARD_ARCHIVES_H
#define QUORUM_REPLICA_SHARD_SHARD_ARCHIVES_H

#include <stdbool.h>
#include <stdint.h>

#include "wire/shard/shard_state.h"

struct replica;
struct shard_step;

enum { SHARD_ARCHIVES_MAX = 4 };

/* Times are Unix milliseconds, by the clocks of the majority (replica/time/wall_clocks.h). */
struct archive_report {
    uint64_t archive;  /* not 0; the same for all archivers of one destination */
    uint64_t archiver; /* not 0; one run of one process */
    uint64_t index;    /* the archive needs none of this shard's entries up to here any more */
    uint64_t point;    /* the newest one that it can restore; 0: none */
    int64_t point_ms;
};

struct archive_record {
    uint64_t archive;
    uint64_t index;
    uint64_t point;
    int64_t reported_ms;
    int64_t behind_since_ms; /* the archive has every change from before; 0: it lacks none */
};

/* Only a leader knows it. It saves work, and nothing depends on it. */
struct archive_lease {
    uint64_t archive;
    uint64_t archiver; /* 0: it has released the lease */
    uint64_t until_ms;
    uint64_t logged_ms;      /* of the last report that went into the log */
    int64_t behind_since_ms; /* as in the record, but after the last report, logged or not */
    uint64_t standby;        /* the last archiver that was refused */
    uint64_t standby_ms;
};

struct shard_archives {
    struct shard_id group;
    uint32_t count;
    struct archive_record records[SHARD_ARCHIVES_MAX];
    /* For each record, by this node's monotonic clock: */
    uint64_t noticed_ms[SHARD_ARCHIVES_MAX];      /* when behind_since_ms changed */
    uint64_t active_until_ms[SHARD_ARCHIVES_MAX]; /* whatever the wall clock shows */
    struct archive_lease leases[SHARD_ARCHIVES_MAX];
    uint64_t led_since_ms; /* 0: this node does not lead */
};

enum archive_verdict {
    ARCHIVE_ACCEPTED,
    ARCHIVE_STANDBY,  /* another archiver of that archive is reporting */
    ARCHIVE_TOO_MANY, /* SHARD_ARCHIVES_MAX other archives are reporting */
};

/* Whether this node can take the next three calls, and shard_marks_request: it leads its shard. */
bool shard_archives_are_led(const struct replica *replica);
enum archive_verdict shard_archives_report(struct replica *replica,
                                           const struct archive_report *report);
/* Lets another archiver report at once, if this one holds the archive's lease. */
void shard_archives_release(struct replica *replica, uint64_t archive, uint64_t archiver);
/* Drops all records. An archiver that still runs gets a new one. False: try again. */
bool shard_archives_forget(struct replica *replica);

/* Active or not. */
uint32_t shard_archives_count(const struct replica *replica);
bool shard_archives_are_active(const struct replica *replica);

/* The entries after this index are still to be archived. UINT64_MAX: none are. */
uint64_t shard_archives_needed_after(const struct replica *replica);

/* The age of the oldest change that some archive cannot restore; 0: there is none. An inactive
 * archive is assumed to lack everything since its last report. Only the leader knows the reports
 * that are not logged, so the result may be up to two seconds higher on other nodes. Only
 * the leader counts the changes that no mark follows yet. */
int64_t shard_archives_lag_ms(const struct replica *replica);

/* Counts a leader's archivers for its periodic reports to the other nodes. */
void shard_archives_turn(struct replica *replica);
/* The archivers that have recently reported to the leader of shard 0, with at most one standby for
 * each archive. -1: that leader is unknown, new or of an older version. */
int64_t shard_archives_count_archivers(const struct replica *replica);

/* ---- For the other files of this directory ---- */

void shard_archives_load(struct replica *replica);
void shard_archives_apply(struct replica *replica, const struct shard_step *step);
/* A new mark was applied. */
void shard_archives_note_mark(struct replica *replica, int64_t time_ms);

#endif
