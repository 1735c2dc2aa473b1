/* note_file.h -- a small file that is overwritten in place (private to storage).
 *
 * A note ends in a hash of its other bytes. A crash therefore leaves the old note, the new one, or
 * none. Nothing here logs.
 */
#ifndef QUORUM_STORAGE_FILE_NOTE_FILE_H
#define QUORUM_STORAGE_FILE_NOTE_FILE_H

#include <stdbool.h>

#include "base/buf.h"
#include "base/result.h"

/* Appends the hash to note, and writes it to an open file, without a flush. False: see errno. */
MUST_CHECK bool note_file_put(int descriptor, struct buf *note);

/* As note_file_put, but creates the file if necessary, and makes it durable. */
MUST_CHECK bool note_file_write(const char *path, struct buf *note);

/* Fills an empty buffer with the note and its hash. RESULT_NOT_FOUND: the file is missing or
 * damaged. RESULT_IO: see errno. */
MUST_CHECK enum result note_file_read(const char *path, struct buf *note);

#endif
