/* state_store.h -- the keyspace as of an applied index, in files that are written once, by a thread
 * of its own: state.db, and beside it what has changed since (state_files.h).
 *
 * A snapshot is a new file of the rows that changed, flushed, and then renamed into its place:
 * until that the snapshot before it counts, whole. Rows carry checksums, and each file says what
 * its rows add up to. The thread merges files while it has nothing else to do, so what was deleted
 * gives its room back.
 *
 * Errors as in log_store.h: an I/O error while writing stops the process, except where a function
 * says that it may fail. A full disk while a snapshot is written gives that snapshot up: what there
 * is stays as it was, and the outcome says so.
 */
#ifndef QUORUM_STORAGE_STATE_STATE_STORE_H
#define QUORUM_STORAGE_STATE_STATE_STORE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/blob.h"
#include "base/limits.h"
#include "base/result.h"
#include "base/state_row.h"
#include "raft/raft.h"
#include "storage/file/file_ownership.h"
#include "storage/state/state_identity.h"

struct state_store;

/*
 * Opens or creates state.db, checks version and identity, and starts the thread. meta is filled
 * with what the file holds (index 0: nothing); its slice is valid until the store is closed.
 *
 * Failures are logged here with cause and remedy: RESULT_IDENTITY, RESULT_VERSION, RESULT_CORRUPT,
 * RESULT_LOCKED, RESULT_FULL, RESULT_IO.
 */
MUST_CHECK enum result state_store_open(const struct state_store_options *options,
                                        struct state_meta *meta, struct state_store **store);

/* The size of the files when the store was opened. They may include overwritten rows. */
uint64_t state_store_found_bytes(const struct state_store *store);

/* Reads meta again, as the newest snapshot left it, and waits for that: between snapshots, for
 * loading while the store is in use. Its slice is valid until the next call. */
MUST_CHECK enum result state_store_read_meta(struct state_store *store, struct state_meta *meta);

/*
 * Reads every live row in the store's thread, verifying each checksum and their number, and hands
 * them over in blobs of encoded rows (base/state_row.h) through a bounded queue: at start, before
 * anything else is submitted, or right behind state_store_read_meta.
 */
void state_store_load_begin(struct state_store *store);

/* Waits for the next blob of rows, which is the caller's then; *rows is NULL at the end. A result
 * other than RESULT_OK (logged, names the row) ends the loading. */
MUST_CHECK enum result state_store_load_next(struct state_store *store, struct blob **rows);

/* A snapshot: begin, any number of rows, commit; none of them blocks. rows holds encoded rows
 * (base/state_row.h) and is retained until they are written. Rows of type STATE_ROW_REMOVED delete;
 * the others insert or replace. A begin without a
 * commit gives up what was begun before. commit deletes the rows of slots that meta does not name,
 * writes meta and makes everything durable. */
void state_store_begin(struct state_store *store);
void state_store_put(struct state_store *store, struct blob *rows);
void state_store_commit(struct state_store *store, const struct state_meta *meta);

/* Begins a snapshot that has all rows. It replaces all files, and so repairs damaged ones. */
void state_store_begin_whole(struct state_store *store);

/* Rows submitted and not taken up yet, in bytes: the caller holds back when it is much. What the
 * thread has gathered to be sorted, 64 MiB at most and one put more, does not count. */
uint64_t state_store_backlog(const struct state_store *store);

/* Makes snapshots and merges leave most of the disk to the Raft log for half a second. */
void state_store_yield_disk(void);

/* A number that changes while state files are being written, even within one long job. */
uint64_t state_store_progress(void);

/* Returns the newest figures, and lets the thread check whether the free space has changed. */
struct state_space state_store_review_space(struct state_store *store);

/* Merges the state as of the last commit into one file, and gives that a second name, path, synced,
 * directory included; what a backup and a restore are given. Nobody may write to it:
 * the store goes on in the same file. Done in the thread, in steps, and later snapshots may end
 * first. path must not exist. May fail (full disk): the outcome comes with state_store_completed.
 * One at a time. */
void state_store_copy(struct state_store *store, const char *path);

/* The same without the merge, so that nothing is written: the copy is all files as they are, which
 * only snapshot_files.h reads and takes. */
void state_store_bundle(struct state_store *store, const char *path);

/* Calls visit once, in the store's thread, with the files of the last commit.
 * Of their meta, only index and term are set. Closing the store does not skip it. */
struct state_files;
typedef void state_store_visitor(const struct state_files *files, void *context);
/* merges: it first makes one file of them, unless the disk has no space for that. */
void state_store_visit(struct state_store *store, bool merges, state_store_visitor *visit,
                       void *context);

/* Deletes all state files. The store then counts as damaged until state_store_install. */
void state_store_discard(struct state_store *store);

/* Puts a verified state file in the place of state.db, in the thread, and goes on with it: gives up
 * what was begun, closes, state_file_install, opens. The outcome comes with state_store_completed;
 * a failure before the rename leaves the old file in use. */
void state_store_install(struct state_store *store, const char *path);

/* Reads the value of one row in another thread, beside other such reads and all other work. name is
 * copied. The descriptor becomes readable when state_store_take_row has the result. */
void state_store_order_row(struct state_store *store, uint64_t number, const struct row_name *name,
                           bool is_urgent);

struct state_store_row {
    uint64_t number;
    enum result result; /* as of state_store_read_row */
    struct buf value;   /* the caller's */
};

/* Call it after state_store_completed until it returns false, or else call state_store_leave_rows,
 * which makes the descriptor readable again. */
bool state_store_take_row(struct state_store *store, struct state_store_row *out);
void state_store_leave_rows(struct state_store *store);

/* Replaces the contents of out with a verified value, or with the rows of its parts. It runs in the
 * caller's thread, or in a forked process. RESULT_NOT_FOUND, not logged: no file has that version.
 * Other failures are logged. */
MUST_CHECK enum result state_store_read_row(struct state_store *store, const struct row_name *name,
                                            struct buf *out);

/* Another reader of the files has found damage. The outcome then reports it. */
void state_store_note_damage(struct state_store *store);

/* From now on, the thread verifies all files once in this time (state_scrub.h); 0: never. */
void state_store_set_scrub(struct state_store *store, uint64_t period_s);

/* A descriptor that becomes readable when something was completed (an eventfd). */
int state_store_descriptor(const struct state_store *store);

struct state_store_outcome {
    uint64_t index;    /* of the newest durable snapshot, 0 before the first */
    bool is_copy_done; /* since the last call */
    enum result copy_result;
    uint64_t copy_index; /* of the state that was copied */
    uint64_t copy_term;
    uint64_t copy_bytes;
    uint64_t copy_hash; /* XXH3 of the whole file */
    bool is_given_up;   /* a snapshot could not be written for want of room */
    /* A file is damaged, as logged. Copies fail until a whole snapshot or an install succeeds. */
    bool is_damaged;
    bool is_rewritten; /* a whole snapshot has ended, perhaps at the index of the one before */
    bool is_install_done;
    enum result install_result;
};

/* Clears the descriptor, releases some of what was written, and says what was completed. The
 * descriptor becomes readable again while there is more to release. */
void state_store_completed(struct state_store *store, struct state_store_outcome *outcome);

/* Checks a state file that no process has open, row by row: format, checksums, number of rows.
 * Fills meta (its slice points into replica_state, which has STATE_REPLICA_STATE_BYTES_MAX). Logs
 * what is wrong. */
MUST_CHECK enum result state_file_verify(const char *path, struct state_meta *meta,
                                         uint8_t *replica_state);

/* Hands over a state file that nobody changes: what it is of, then each row in the order of slots
 * and keys, verified, and borrowed for the call. Anything but RESULT_OK from either ends it with
 * that result. May be used while a node has its data directory, and the file may be removed
 * meanwhile. */
struct state_file_reader {
    void *context;
    enum result (*on_meta)(void *context, const struct state_meta *meta);
    enum result (*on_row)(const struct state_row *row, void *context);
};
MUST_CHECK enum result state_file_read(struct held_file file,
                                       const struct state_file_reader *reader);

/* As state_file_read, but only for the library's rows whose keys begin with a letter. */
MUST_CHECK enum result state_file_read_library(struct held_file file, uint8_t letter,
                                               const struct state_file_reader *reader);

/* Puts a verified state file in the place of state.db, and of the changes beside it, in a directory
 * whose store is closed, by rename, synced; its identity becomes that of options. A crash leaves
 * the old or the new state. */
MUST_CHECK enum result state_file_install(const struct state_store_options *options,
                                          const char *path);

/* Waits for what is queued, stops the thread, closes the file; but gives up a snapshot whose rows
 * have not all been taken up. */
void state_store_close(struct state_store *store);

#endif
