/* snapshot_files.h -- state files on their way between nodes: the copy that others read from, and
 * the file that is being received; both ends in a thread of their own, so that the loop never waits
 * for a disk (faults X4-X6).
 *
 * What is sent is a copy made by state_store_copy or state_store_bundle. What is received lies in
 * the data directory under a temporary name until it is verified whole. Both survive a restart, so
 * that a transfer goes on; whoever receives has the hash of the whole to tell what a crash has
 * spoilt. Calls are queued and done in order; outcomes come back in order. No failure here stops
 * the process: a file that cannot be written or does not verify is an outcome.
 */
#ifndef QUORUM_STORAGE_TRANSFER_SNAPSHOT_FILES_H
#define QUORUM_STORAGE_TRANSFER_SNAPSHOT_FILES_H

#include <stdbool.h>
#include <stdint.h>

#include "base/blob.h"
#include "base/result.h"
#include "base/slice.h"
#include "storage/state/state_store.h"

struct snapshot_files;

/* Which snapshot a file is of, and how much of it there is. */
struct snapshot_kept {
    uint64_t index; /* 0: there is none */
    uint64_t term;
    uint64_t bytes; /* of the whole */
    uint64_t hash;  /* the same */
    uint64_t have;  /* bytes, from the first on */
};

/* Starts the thread; directory is copied. RESULT_IO, logged. */
MUST_CHECK enum result snapshot_files_open(const char *directory, struct snapshot_files **out);

/* What there was when it was opened: the copy that can be read on, and of what is received the part
 * behind which snapshot_files_receive_write goes on. */
const struct snapshot_kept *snapshot_files_kept_copy(const struct snapshot_files *files);
const struct snapshot_kept *snapshot_files_kept_received(const struct snapshot_files *files);

/* Where the copy to be sent, and the received file, lie; valid for the store's life. */
const char *snapshot_files_copy_path(const struct snapshot_files *files);
const char *snapshot_files_received_path(const struct snapshot_files *files);

/* Reads a piece of the copy: SNAPSHOT_FILES_READ with the number and its bytes (NULL: failed). */
void snapshot_files_read(struct snapshot_files *files, uint64_t number, uint64_t offset,
                         uint32_t bytes);

/* For a backup: keeps the copy, which is one file, open when it is dropped; reads from it as
 * snapshot_files_read does; closes it. At most one is held: holding another releases it. */
void snapshot_files_hold_copy(struct snapshot_files *files);
void snapshot_files_read_held(struct snapshot_files *files, uint64_t number, uint64_t offset,
                              uint32_t bytes);
void snapshot_files_release_held(struct snapshot_files *files);

/* The copy was made, and is this: it stays when the node ends. */
void snapshot_files_note_copy(struct snapshot_files *files, const struct snapshot_kept *copy);

/* Removes the copy, or whatever else has its name. The name is free when this returns. */
void snapshot_files_drop_copy(struct snapshot_files *files);

/* Receiving: an empty file for a snapshot of that name (have is 0); bytes at its end (copied); sync
 * and verify: size, hash and format: SNAPSHOT_FILES_VERIFIED; its rows:
 * SNAPSHOT_FILES_ROWS, several times, a few blobs ahead of the caller at most; removal. A write
 * that failed shows in the verdict. Loading checks every row. With checks_rows, verifying reads
 * the file back and checks every row too. */
void snapshot_files_receive_begin(struct snapshot_files *files, const struct snapshot_kept *name);
void snapshot_files_receive_write(struct snapshot_files *files, struct slice bytes);
void snapshot_files_receive_verify(struct snapshot_files *files, uint64_t bytes, uint64_t hash,
                                   bool checks_rows);
void snapshot_files_receive_load(struct snapshot_files *files);
void snapshot_files_receive_drop(struct snapshot_files *files);

/* Bytes given to be written and not written yet: whoever receives holds back when it is much. */
uint64_t snapshot_files_backlog(const struct snapshot_files *files);

/* How many bytes of rows the running verification has read from the received files. */
uint64_t snapshot_files_verified_bytes(const struct snapshot_files *files);

/* Readable when there is an outcome (an eventfd). */
int snapshot_files_descriptor(const struct snapshot_files *files);

enum snapshot_files_outcome_type {
    SNAPSHOT_FILES_READ_DONE = 1,
    SNAPSHOT_FILES_VERIFIED,
    SNAPSHOT_FILES_ROWS,
};

struct snapshot_files_outcome {
    enum snapshot_files_outcome_type type;
    enum result result;
    uint64_t number;         /* READ_DONE */
    struct blob *bytes;      /* READ_DONE, ROWS: the caller's to release; NULL: none */
    bool is_last;            /* ROWS */
    struct state_meta *meta; /* VERIFIED with RESULT_OK: valid until the next call of this */
};

/* Takes the next outcome; false when there is none (the descriptor is cleared then). Outcomes that
 * are not taken stay, and hold a load back. */
bool snapshot_files_next(struct snapshot_files *files, struct snapshot_files_outcome *out);

/* Stops the thread after the call it is in. The copy, if it was noted, and what was received stay
 * for the next start. */
void snapshot_files_close(struct snapshot_files *files);

#endif
