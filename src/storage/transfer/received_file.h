/* received_file.h -- the snapshot that is being received (private to storage): written piece by
 * piece, flushed and noted now and then, so that a node that was restarted has what came before.
 *
 * Each state file of the bundle gets a name of its own (state_bundle.h), so that installing the
 * snapshot need not write it again.
 *
 * What a restart costs is an eighth of the snapshot at most, and no more than 32 MiB.
 */
#ifndef QUORUM_STORAGE_TRANSFER_RECEIVED_FILE_H
#define QUORUM_STORAGE_TRANSFER_RECEIVED_FILE_H

#include "base/slice.h"
#include "storage/transfer/snapshot_files.h"

struct received_file {
    char *path;
    char *note_path;
    int descriptor;            /* -1: nothing is being written */
    enum result write_result;  /* the first failure */
    uint64_t written;          /* bytes */
    uint32_t number;           /* of the file that is being written */
    uint64_t begin;            /* its offset in the bundle */
    uint64_t end;              /* 0: not known yet; UINT64_MAX: it takes all the rest */
    struct hash_stream *hash;  /* of all written bytes; NULL: the file has to be read for that */
    struct snapshot_kept kept; /* which one, and how much of it was flushed; index 0: none */
};

/* Takes up what was noted in the directory, if it is there: kept says so. Removes anything else. */
void received_file_open(struct received_file *file, const char *directory);

/* An empty file for a snapshot of that name, in the place of what there is. */
void received_file_begin(struct received_file *file, const struct snapshot_kept *name);

/* At the end of it. A failure shows in received_file_finish. */
void received_file_write(struct received_file *file, struct slice bytes);

/* Makes received_file_finish read the file back, as it does after a restart. */
void received_file_forget_hash(struct received_file *file);

/* Flushes the file, and compares its size and hash. RESULT_CORRUPT: it is not what was sent.
 * RESULT_NOT_FOUND: there is none. */
MUST_CHECK enum result received_file_finish(struct received_file *file, uint64_t bytes,
                                            uint64_t hash);

/* Its content is about to change: whatever becomes of it, it is not what was received. */
void received_file_let_go(struct received_file *file);

void received_file_drop(struct received_file *file);

/* What was received and not let go stays for received_file_open. */
void received_file_close(struct received_file *file);

#endif
