/* log_store.h -- Raft's hard state and log in SQLite, in raft.db and files behind it, written by a
 * thread of its own, or by the loop thread when that is quicker.
 *
 * The loop thread opens the store (which verifies everything and gives back what was durable),
 * submits units of persistence without ever waiting, and learns through a file descriptor which
 * ids are durable. The store's thread takes all that is queued, writes it in one transaction
 * (group commit), and only then reports. One connection, WAL, synchronous=FULL, EXCLUSIVE;
 * checkpoints are explicit and happen between commits, after they were reported.
 *
 * Any I/O error, or a bad checksum found while running, stops the process with a message that says
 * what failed, where, and what to do; no fsync is ever tried a second time. A full disk is no such
 * error: the transaction is rolled back whole, the reserve file (disk_reserve.h) is given up to
 * make room, and it is made again until it fits; meanwhile nothing is reported durable, and the
 * stats say that the store is stalled.
 */
#ifndef QUORUM_STORAGE_LOG_LOG_STORE_H
#define QUORUM_STORAGE_LOG_LOG_STORE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/histogram.h"
#include "base/limits.h"
#include "base/result.h"
#include "raft/raft.h"

struct disk_reserve;
struct log_store;

struct log_store_options {
    const char *directory; /* data directory; must be locked by this process (data_dir.h) */
    const char *node_name; /* whose directory this must be */
    uint64_t node_id;
    /* Used only when the directory is new: the first configuration, recorded as bootstrap. */
    const struct raft_configuration *bootstrap;
    /* A longer WAL is folded in if that saves room; else the log goes on in another file, when this
     * one has four times as much. 0: the default, 4 MiB. */
    uint32_t wal_bytes_max;
    /* Becomes the disk's id when the directory is new (raft.h, raft_member); random, not 0. */
    uint64_t new_disk_id;
    /* The incarnation is at least this: Unix milliseconds, so that a node whose directory was lost
     * does not count its starts from 1 again. */
    uint64_t incarnation_min;
    /* If the last one is greater, so much above that; 0: one. Drawn by chance: a start from an
     * older image of the disk, by a clock that is behind, is not to come upon one that was used
     * (O4). */
    uint32_t incarnation_step;
    /* How long a silence this node may promise while it runs (raft.h, raft_start.promised_ms). */
    uint32_t promise_ms;
    uint32_t keep_days;           /* log_store_keep, until that is called */
    bool awaits_archives;         /* old files stay until log_store_keep_for_archives is called */
    struct disk_reserve *reserve; /* given up when there is no room; NULL: none */
    /* The log stays in raft.db, as version 0.1.0 reads it, until log_store_use_files. */
    bool is_in_one_file;
    /* Commands up to this index are verified, and come without their payloads (dropped_bytes),
     * unless is_needed says otherwise. That may be NULL if the index is 0. */
    uint64_t covered_index;
    bool (*is_needed)(struct slice payload);
    /* Called behind every entry read, for a log may take long: time to do something else. NULL: the
     * caller need not. */
    void (*on_entry_read)(void *context);
    void *context;
};

/* What was found on disk, verified. Owned by the caller: log_recovery_deinit. */
struct log_recovery {
    bool created; /* the directory was new */
    struct raft_hard_state hard_state;
    struct raft_configuration bootstrap; /* as recorded when the directory was new */
    uint64_t commit_index; /* highest commit index recorded, a hint that is never too high */
    uint8_t cluster_id[RAFT_CLUSTER_ID_BYTES];
    uint64_t disk_id;
    uint64_t incarnation; /* grows with every start; durable before return */
    uint32_t promised_ms; /* the longest promise_ms that may still bind the node */
    uint64_t base_index;  /* the log begins behind it; 0: nothing was compacted. A snapshot of this
                           * index or a later one must exist */
    uint64_t base_term;
    struct raft_entry *entries; /* from base_index + 1, contiguous; payloads owned */
    uint64_t entries_count;
};

void log_recovery_deinit(struct log_recovery *recovery);

/*
 * Opens or creates raft.db in the directory, verifies format version, identity, every row's
 * checksum and the chain, counts the incarnation up, and starts the thread.
 *
 * Every failure is logged here, once, with cause and remedy: RESULT_IDENTITY (another node's or
 * cluster's directory), RESULT_VERSION, RESULT_CORRUPT (names the row), RESULT_LOCKED, RESULT_FULL
 * (the reserve, if there was one, was given up in vain), RESULT_IO.
 * On failure nothing is left open, and recovery and store are untouched.
 */
MUST_CHECK enum result log_store_open(const struct log_store_options *options,
                                      struct log_recovery *recovery, struct log_store **store);

/* Queues one unit, reset included; persist->id must grow. Retains the payloads until the unit is
 * durable. Never blocks on the disk. Only tests use it; the server goes by the steps below. */
void log_store_submit(struct log_store *store, const struct raft_persist *persist);

/*
 * The same in steps, for a loop that would rather write a little itself than wake a thread and be
 * woken by it: add the turn's units, then ask. log_store_is_for_caller: whether little was added,
 * the thread has nothing to do, and the disk has been quick of late; if not, the thread is
 * woken and writes it. log_store_write: writes what was added, to be called in the same turn when
 * it was for the caller; log_store_collect then tells what is durable. What finds no room on the
 * disk goes to the thread.
 */
void log_store_add(struct log_store *store, const struct raft_persist *persist);
MUST_CHECK bool log_store_is_for_caller(struct log_store *store);
void log_store_write(struct log_store *store);

/* Makes the descriptor readable. This and log_store_write may run while another thread has the
 * loop, provided that this one uses log_store_submit instead of log_store_add. */
void log_store_signal(struct log_store *store);

/* Has the thread flush the evidence of the log's end (log_end.h), if there were commits. Call it a
 * few times a second. On a slow disk, some calls do nothing. */
void log_store_flush_end(struct log_store *store);

/* From here on the log goes on in another file when one is full. May be said again. */
void log_store_use_files(struct log_store *store);

/* A snapshot of index is durable elsewhere: the log is to begin behind index, as far as it reaches,
 * with the next commit or soon. An index that is lower than one given before changes nothing. Files
 * that the log no longer begins in go. */
void log_store_compact(struct log_store *store, uint64_t index);

/* Removes all spare WALs, and keeps none until the log has filled a further file. For when much
 * data was deleted, and its disk space is expected back. Done in the thread. */
void log_store_drop_spares(struct log_store *store);

/* A snapshot up to (index, term) was installed: drops every row; the log is empty and goes on after
 * index. Queued in order: durable before, or together with, anything submitted later. index must
 * not be below a commit index that was submitted. */
void log_store_reset(struct log_store *store, uint64_t index, uint64_t term);

/*
 * What becomes of files that the log no longer begins in (kept_log.h), to be told about once a
 * second: from here on they are kept for so many days; 0: none is, and those that are kept stay.
 * If room is short, the oldest kept ones go at once. Returns whether there were any to go. Done in
 * the thread. These calls also pace the removal of spare WALs (log_store_spares.c).
 */
bool log_store_keep(struct log_store *store, uint32_t days, bool is_room_short);

/* Archives still need the entries after this index; UINT64_MAX: none. A file with such entries
 * stays in the log for a few more seconds, so that an archiver that keeps up costs nothing. It is
 * then kept, within the same limits as other kept files, until they are not needed any more. */
void log_store_keep_for_archives(struct log_store *store, uint64_t needed_after);

/* Reads some entries from index on, behind what was submitted before; log_store_get_read has them
 * after a later log_store_completed. One at a time. */
void log_store_read(struct log_store *store, uint64_t index);

/* What the last log_store_completed brought of that: false, nothing. Else the entries, none if they
 * are compacted, borrowed until the next one. */
bool log_store_get_read(const struct log_store *store, const struct raft_entry **entries,
                        uint32_t *entries_count);

/* A descriptor that becomes readable when ids have become durable, or a read is done (an eventfd).
 */
int log_store_descriptor(const struct log_store *store);

/* Clears the descriptor, releases payloads that are durable now, and returns the highest durable
 * persist id (0 before the first). Loop thread only. */
uint64_t log_store_completed(struct log_store *store);

/* The same without the system call that clears the descriptor: log_store_write does not set it. */
uint64_t log_store_collect(struct log_store *store);

/* Figures for INFO and metrics; may be called from the loop thread at any time. */
struct log_store_stats {
    uint64_t commits;            /* transactions made durable since the start */
    uint64_t units;              /* persist units in them */
    uint64_t fsync_microseconds; /* time spent in COMMIT, summed */
    uint64_t fsync_microseconds_max;
    struct histogram fsync_us;
    uint64_t checkpoints;
    uint64_t base_index;     /* the log begins behind it */
    uint64_t wal_bytes;      /* now */
    uint64_t database_bytes; /* now */
    uint64_t kept_bytes;     /* in kept-log, now */
    /* How long the oldest unit submitted and not durable has waited, beyond what even a good disk
     * needs for a large one. */
    uint64_t oldest_unit_us;
    bool is_full; /* the last try found no room on the disk */
};
void log_store_get_stats(const struct log_store *store, struct log_store_stats *out);

/* Waits for what is queued to become durable, checkpoints, stops the thread, closes the file. While
 * the disk is full it waits for nothing: what is not durable then, is dropped. */
void log_store_close(struct log_store *store);

#endif
