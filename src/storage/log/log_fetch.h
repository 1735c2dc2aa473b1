/* log_fetch.h -- reads committed entries from the disk for an archiver: from the log's files, also
 * before the log's base, and from the kept files (kept_log.h).
 *
 * The store's thread reads the files that it has open and cached, between two commits. A second
 * thread reads all others (log_past.h). Damage is logged, and does not stop the process. Any number
 * of fetches may be under way. All functions are for the loop thread.
 */
#ifndef QUORUM_STORAGE_LOG_LOG_FETCH_H
#define QUORUM_STORAGE_LOG_LOG_FETCH_H

#include "storage/log/log_store.h"

/* A fetch returns about this many bytes at most, or one larger entry. */
enum { LOG_FETCH_BYTES = 1024 * 1024 };

struct log_fetch;

struct log_fetched {
    /* RESULT_BUSY: the files are changing, or do not show yet that the entry is committed; fetch it
     * again. Any other failure: the entry is gone, or cannot be read (logged). */
    enum result result;
    struct raft_entry *entries; /* at least one after RESULT_OK */
    uint32_t count;
};

/* The log must be both committed and durable up to committed_index, because a fetch can overtake
 * writes on a full disk. Pass 0 if no such index is known. */
struct log_fetch *log_fetch_begin(struct log_store *store, uint64_t index,
                                  uint64_t committed_index);

/* NULL until a log_store_completed has collected it. Borrowed until log_fetch_end. */
const struct log_fetched *log_fetch_outcome(const struct log_fetch *fetch);

/* Frees it, at any time. NULL is allowed. */
void log_fetch_end(struct log_fetch *fetch);

#endif
