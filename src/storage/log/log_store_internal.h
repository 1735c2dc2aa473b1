/* log_store_internal.h -- what the two sides of log_store.c share: the store and its units (private
 * to the log's store). */
#ifndef QUORUM_STORAGE_LOG_LOG_STORE_INTERNAL_H
#define QUORUM_STORAGE_LOG_LOG_STORE_INTERNAL_H

#include "storage/file/worker.h"
#include "storage/log/kept_log.h"
#include "storage/log/log_fetch.h"
#include "storage/log/log_store.h"
#include "storage/log/raft_db.h"

enum unit_kind { UNIT_PERSIST, UNIT_RESET, UNIT_COMPACT, UNIT_READ, UNIT_USE_FILES, UNIT_FETCH };

/* What one UNIT_READ brings: commits wait for it. */
enum { READ_ENTRIES_MAX = 256, READ_BYTES_MAX = 256 * 1024 };

struct unit {
    struct worker_job job;
    enum unit_kind kind;
    uint64_t index;              /* RESET, COMPACT, READ */
    uint64_t term;               /* RESET */
    struct raft_persist persist; /* its entries are the array below; payloads retained. READ: its
                                  * entries_count is that of those that were read */
    uint64_t bytes;
    uint64_t wait_from_us;   /* when a disk that is not slow has written it and those before it */
    struct unit *newer;      /* persist units in the order of their ids; the loop thread's */
    struct log_fetch *fetch; /* FETCH */
    struct raft_entry entries[];
};

/* How many calls of log_store_keep, one a second, make up the recent past. */
enum { SPARES_WINDOW = 16 };

/* Under the worker's mutex. */
struct log_spares {
    uint32_t number;                 /* of the file being written */
    uint32_t count;                  /* of spare WALs */
    uint32_t extra;                  /* the next raft_db.extra_spares */
    uint32_t numbers[SPARES_WINDOW]; /* a ring of earlier values of number */
    uint32_t oldest;                 /* position in that ring */
    uint32_t none_until;             /* none is kept until the file of this number begins */
};

/* A file that an archive needs stays in the log for this many calls of log_store_keep. */
enum { HOLD_WINDOW = 8 };

/* Under the worker's mutex. */
struct log_archives {
    uint64_t needed_after;              /* log_store_keep_for_archives */
    bool is_unknown;                    /* that was not called yet */
    bool is_room_short;                 /* log_store_keep */
    uint64_t base_indexes[HOLD_WINDOW]; /* a ring of earlier bases of the log */
    uint32_t oldest;                    /* position in that ring */
};

/* The thread that reads old files (log_past.h). The first fetch that needs it starts it. */
struct log_reader {
    struct log_past *past;
    struct worker *worker; /* under the mutex of the store's worker, as is the next */
    bool is_tick_due;
};

struct log_store {
    struct raft_db db;       /* the store thread's while it runs, as are the next five */
    uint64_t compact_index;  /* the log may begin behind it */
    bool is_in_one_file;     /* and has to stay there */
    uint64_t file_bytes;     /* of the file being written, without its WAL */
    bool is_full;            /* the last try found no room */
    bool has_given_up;       /* the store is to stop, and there was no room for the rest */
    struct kept_log kept;    /* files that the log no longer begins in */
    uint64_t group_bytes;    /* the writing thread's limit for one transaction */
    uint64_t small_group_us; /* the duration of its last transaction of the smallest size */
    uint64_t wal_bytes_max;
    struct disk_reserve *reserve;
    uint32_t promise_ms; /* that this run may have made */
    uint64_t opened_us;
    struct worker *worker;
    uint64_t submitted_id; /* loop thread only, as are the next three */
    struct unit *oldest;   /* of the units not collected yet */
    struct unit *newest;
    struct unit *read;      /* UNIT_READ that came back, until the next collection */
    uint64_t added_bytes;   /* since the last choice of who writes */
    bool uses_files;        /* said so */
    uint64_t durable_id;    /* under the worker's mutex, as are the next three */
    uint64_t slow_until_us; /* the disk is not trusted to be quick before */
    uint64_t quick_commits; /* since one that was not */
    struct {
        uint32_t days;          /* as log_store_keep was told */
        uint32_t count;         /* of kept files */
        uint64_t looked_at_us;  /* for those that are too old */
        bool is_due, is_urgent; /* the thread is to look; to remove some whatever their age */
    } keeping;                  /* under the worker's mutex, too */
    struct {
        bool is_due;
        uint64_t commits; /* stats.commits at the last flush */
        uint64_t rest_until_us;
    } end_flush; /* under the worker's mutex */
    struct log_archives archives;
    struct log_reader reader;
    struct log_spares spares;
    struct {
        uint32_t first, last; /* the numbers of the log's files at the last check */
        bool fits;            /* the disk had space for them to wait for an archive */
    } waiting;                /* the store thread's */
    struct log_store_stats stats;
};

static inline struct unit *unit_of(struct worker_job *job)
{
    return (struct unit *)job;
}

/* CLOCK_MONOTONIC. */
uint64_t log_store_now_us(void);

/* ---- Files that are kept: log_store_kept.c ---- */

void log_kept_open(struct log_store *store, const struct log_store_options *options);
void log_kept_close(struct log_store *store);

/* In the store's thread: does some of what log_store_keep asked for; true if there may be more. */
bool log_kept_tend(struct log_store *store);

/* In the store's thread: removes the oldest kept files to free space; false if there are none. */
bool log_kept_give_up(struct log_store *store);

/* Whether the oldest full file is obsolete, and need not wait for an archive either. */
bool log_kept_releases_file(struct log_store *store);

/* ---- Fetches: log_fetch.c ---- */

/* In the store's thread: answers a UNIT_FETCH, or passes it to the reader's thread. */
void log_fetch_run(struct log_store *store, struct worker_job *job);

/* In the loop thread: a fetch's unit came back; a second has passed; the store's thread has ended.
 */
void log_fetch_take_back(struct log_fetch *fetch);
void log_fetch_tick(struct log_store *store);
void log_fetch_close(struct log_store *store);

/* ---- Spare WALs: log_store_spares.c ---- */

/* In the loop thread: starts the count; adapts the number of spare WALs, once a second. */
void log_spares_open(struct log_store *store);
void log_spares_tick(struct log_store *store, bool is_room_short);

/* In the store's thread: removes one needless spare WAL; returns whether it did. */
bool log_spares_tend(struct log_store *store);

/* In the store's thread, on a full disk: removes all extra ones; returns whether there were any. */
bool log_spares_give_up(struct log_store *store);

/* ---- Group commit: log_store_groups.c ---- */

/* The worker's on_jobs and on_idle (worker.h); context is the store. */
void log_groups_write(struct worker_job *first, void *context);
bool log_groups_tidy(void *context);

/* The loop thread writes a chain that it took from the worker, while that has nothing to do.
 * Returns what found no room on the disk, for the worker; or NULL. */
struct worker_job *log_groups_write_here(struct log_store *store, struct worker_job *first);

#endif
