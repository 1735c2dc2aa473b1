/* offline_past.h -- what a log at rest still tells of the past: the entries before its beginning,
 * as far as their files have not gone, or are kept (option keep-log).
 *
 * As in offline.h the directory's lock is taken, nothing is changed, and errors are logged with
 * cause and remedy.
 */
#ifndef QUORUM_STORAGE_OFFLINE_OFFLINE_PAST_H
#define QUORUM_STORAGE_OFFLINE_OFFLINE_PAST_H

#include "storage/offline/offline.h"

struct offline_past_entry {
    struct raft_entry entry; /* borrowed for the call; retained by blob_retain */
    uint64_t chain;          /* log_checksum.h */
    /* It was written right behind the one before it, in the same log. Else entries are missing in
     * between, or what came before may not have been committed. True for the first. */
    bool follows;
    /* All up to it is committed, of the entries from which this one follows. */
    uint64_t commit_index;
};

/* Anything but RESULT_OK ends the reading with that result. */
typedef enum result offline_on_past_entry(const struct offline_past_entry *entry, void *context);

/* Hands over all entries from an index on, each verified by its own checksum. summary is filled
 * first. */
MUST_CHECK enum result offline_read_past(const char *directory, uint64_t from_index,
                                         struct offline_summary *summary,
                                         offline_on_past_entry *on_entry, void *context);

/* For reading in several steps. It holds the directory's lock until it is closed. */
struct offline_past;

/* Opens the files that have the entries from an index on. *out is NULL after a failure. */
MUST_CHECK enum result offline_past_open(const char *directory, uint64_t from_index,
                                         struct offline_past **out);
/* As offline_read_past, but of the files that were opened. */
MUST_CHECK enum result offline_past_read(struct offline_past *past, uint64_t from_index,
                                         offline_on_past_entry *on_entry, void *context);
/* NULL is allowed. */
void offline_past_close(struct offline_past *past);

/* The entries between a backup and a later moment. */
struct offline_span {
    const char *directory;         /* whose log has them */
    const struct state_meta *meta; /* of the backup */
    uint64_t until_index;
};

/* Whether the log has them all, and they are committed. RESULT_NOT_FOUND: some are missing, or the
 * log ends before; RESULT_IDENTITY: it is another cluster's; RESULT_CONFLICT: it is not known that
 * the last one is committed. */
MUST_CHECK enum result offline_check_span(const struct offline_span *span);

#endif
