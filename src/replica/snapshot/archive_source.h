/* archive_source.h -- what a node reads for an archiver: committed entries, and its state files.
 *
 * The host (replica/host.h) does the I/O in other threads, and keeps what it has read for each
 * client. A call that returns RESULT_BUSY has begun the work; the caller repeats it in later turns.
 * RESULT_LIMIT means that too many clients are reading. What a call returns is borrowed until the
 * next call for that client, or the end of the turn.
 */
#ifndef QUORUM_REPLICA_SNAPSHOT_ARCHIVE_SOURCE_H
#define QUORUM_REPLICA_SNAPSHOT_ARCHIVE_SOURCE_H

#include "raft/raft.h"

struct replica;

struct archive_entries {
    const struct raft_entry *entries; /* consecutive, with their payloads */
    uint32_t count;
};

/* Hashes are XXH3 with seed 0. */
struct archive_files {
    uint64_t index;
    uint64_t term;
    uint64_t bytes;
    uint64_t hash;
    uint32_t count;
    const uint64_t *file_bytes; /* the base first */
    const uint64_t *file_hashes;
};

struct archive_source {
    /* Committed entries from index on, from the disk. committed_index: the log on the disk is
     * committed up to here; 0 if that is not known. Other failures: the entry is gone. */
    enum result (*read_log)(void *context, uint64_t client, uint64_t index,
                            uint64_t committed_index, struct archive_entries *out);
    /* Frees those entries. */
    void (*end_log)(void *context, uint64_t client);
    /* Holds the files of the newest durable snapshot until end_files, or until the client has been
     * idle for too long. merges: it first tries to make one file of them, without deleted rows. */
    enum result (*open_files)(void *context, uint64_t client, bool merges,
                              struct archive_files *out);
    /* RESULT_NOT_FOUND: the client holds no files. */
    enum result (*read_files)(void *context, uint64_t client, uint64_t offset, uint32_t bytes,
                              struct slice *out);
    void (*end_files)(void *context, uint64_t client);
};

/* The committed entry of that index, if its payload is in memory; else NULL. */
const struct raft_entry *archive_source_cached(const struct replica *replica, uint64_t index);

/* As read_log, for an index up to the commit index. */
MUST_CHECK enum result archive_source_read_log(struct replica *replica, uint64_t client,
                                               uint64_t index, struct archive_entries *out);

#endif
