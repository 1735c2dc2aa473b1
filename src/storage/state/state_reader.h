/* state_reader.h -- reads single rows of the state files, for cold values (private to storage).
 *
 * No location is stored. A row lies in the first file whose snapshot is not older than the row, or
 * in a later one. The reader tries those in order, and verifies the row's checksum. The parts of a
 * large value may lie in all of those files, and the newest version of each counts.
 *
 * Any number of threads may read at once. They hold the files' lock for reading, so a merge removes
 * a file only after the reads of it have ended. A connection keeps no descriptor open.
 */
#ifndef QUORUM_STORAGE_STATE_STATE_READER_H
#define QUORUM_STORAGE_STATE_STATE_READER_H

#include "storage/state/state_merge.h"

struct state_reader;

/* The files are borrowed. Whoever changes them has to hold their lock, which the reader owns.
 * It keeps pages in a small part of memory_bytes, which is that of the process; 0: ample. */
struct state_reader *state_reader_create(struct state_files *files, uint64_t memory_bytes);
/* Accepts NULL. */
void state_reader_destroy(struct state_reader *reader);

pthread_rwlock_t *state_reader_lock(struct state_reader *reader);

/* Replaces the contents of out with the row's value, or with the rows of the parts.
 * RESULT_NOT_FOUND, not logged: no file has that version. Other failures are logged. */
MUST_CHECK enum result state_reader_read(struct state_reader *reader, const struct row_name *name,
                                         struct buf *out);

/* For tools, whose reader needs no files. Call it with an empty buffer and the oldest file, and
 * with each later file while it returns RESULT_NOT_FOUND. The serial stands for the file. */
MUST_CHECK enum result state_reader_read_in(struct state_reader *reader, uint64_t serial,
                                            const struct state_span *place,
                                            const struct row_name *name, struct buf *out);

/* The result of a whole read, from that of its last file. */
static inline enum result state_reader_conclude(enum result result, const struct buf *out)
{
    return result == RESULT_NOT_FOUND && buf_size(out) > 0 ? RESULT_OK : result;
}

#endif
