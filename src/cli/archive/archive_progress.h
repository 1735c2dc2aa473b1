/* archive_progress.h -- the progress of long work on an archive, on standard error.
 *
 * A terminal gets one line that is redrawn. Anything else gets a line every few seconds.
 */
#ifndef QUORUM_CLI_ARCHIVE_ARCHIVE_PROGRESS_H
#define QUORUM_CLI_ARCHIVE_ARCHIVE_PROGRESS_H

#include <stdint.h>

#include "base/result.h"

/* Begins a step. total_bytes is 0 if it is not known. */
void archive_progress_begin(uint64_t total_bytes, const char *format, ...) PRINTF_LIKE(2, 3);
void archive_progress_add(uint64_t bytes);
/* Names a step that reports no bytes on a line of its own, if the work so far has been long. */
void archive_progress_announce(const char *step);
/* Erases the line of a terminal. Call it before printing anything else. */
void archive_progress_hide(void);

#endif
