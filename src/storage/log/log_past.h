/* log_past.h -- finds committed entries in full and kept log files while the node runs (private to
 * storage). It has connections of its own, and one thread uses it.
 *
 * A file may end with rows that were never committed: a later leader overwrote them, or the node
 * dropped its log for a snapshot. The state row of each file has the commit index of that time, and
 * these never decrease. A binary search finds the first file whose commit index covers an entry. If
 * the entry is in an earlier file, the chain (log_checksum.h) must lead from there to that file.
 */
#ifndef QUORUM_STORAGE_LOG_LOG_PAST_H
#define QUORUM_STORAGE_LOG_LOG_PAST_H

#include "storage/log/log_rows.h"
#include "storage/log/raft_db_names.h"

struct log_past_file {
    uint32_t number;
    bool is_kept;
    bool is_known;        /* the next two are */
    uint64_t after_index; /* its rows begin after it; UINT64_MAX: it has none that can be used */
    uint64_t commit_index;
};

/* The files at one moment, as the store's thread saw them. Any of them may be gone by now. */
struct log_past_view {
    struct raft_db_numbers kept;
    struct log_past_file *full; /* the oldest first; each is_known */
    uint32_t full_count;
    /* The file that is being written, which log_past cannot open. */
    struct log_past_file current;
    bool has_first_row;
    struct log_link first_row; /* without a row: only chain, of the end of the log */
    uint8_t cluster_id[RAFT_CLUSTER_ID_BYTES];
};

struct log_past;

struct log_past *log_past_create(const char *data_directory);
void log_past_destroy(struct log_past *past);

/* Fills out, which is empty. The index precedes the rows of the current file. */
void log_past_read(struct log_past *past, const struct log_past_view *view, uint64_t index,
                   struct log_fetched *out);

/* As log_past_read, for rows of a full file that are known to count and to be committed. */
void log_past_read_full(struct log_past *past, uint32_t number, struct log_range range,
                        struct log_fetched *out);

/* Closes the files that were not read since the previous call, so that they take no space once they
 * are removed. */
void log_past_close_idle(struct log_past *past);

#endif
