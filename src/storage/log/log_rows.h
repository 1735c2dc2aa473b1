/* log_rows.h -- verified rows of one log file, for log_fetch.h (private to storage). */
#ifndef QUORUM_STORAGE_LOG_LOG_ROWS_H
#define QUORUM_STORAGE_LOG_LOG_ROWS_H

#include "storage/log/log_fetch.h"
#include "storage/sqlite/sqlite_file.h"

struct log_range {
    uint64_t from_index;
    uint64_t upto_index;
    bool refuses_large; /* a first entry of more than LOG_FETCH_BYTES: RESULT_LIMIT */
};

/* Appends entries from the start of the range to out, which is empty, and checks their checksums
 * and their chain. A failure after the first entry only ends the reading. RESULT_NOT_FOUND, not
 * logged: the file has no row in the range. */
MUST_CHECK enum result log_rows_read(struct sqlite_file *file, struct log_range range,
                                     struct log_fetched *out);

/* What ties a row to the row before it (log_checksum.h). */
struct log_link {
    uint64_t checksum;
    uint64_t chain;
};

/* RESULT_NOT_FOUND, not logged: the file has no such row. */
MUST_CHECK enum result log_rows_read_link(struct sqlite_file *file, uint64_t index,
                                          struct log_link *out);

#endif
