/* state_scrub.h -- slowly verifies the state files, again and again (private to storage).
 *
 * A file may not be read for months. The scrub finds its damage before a second node has some too,
 * and sets state_files.is_damaged. It runs in the thread that merges.
 */
#ifndef QUORUM_STORAGE_STATE_STATE_SCRUB_H
#define QUORUM_STORAGE_STATE_STATE_SCRUB_H

#include "storage/state/state_files.h"

/* Zeroed memory has not begun. */
struct state_scrub {
    uint32_t position; /* of its file */
    uint64_t serial;   /* of the same; 0: it is not open */
    uint64_t last_us;  /* when the last step ended */
    uint64_t bytes;    /* that it has read */
    struct state_db db;
    struct state_cursor cursor;
    struct buf value;
};

/* Verifies a few rows if that is due, at a pace that covers all files in period_s. Returns the
 * milliseconds until the next step. */
uint64_t state_scrub_step(struct state_scrub *scrub, struct state_files *files, uint64_t period_s,
                          uint64_t now_us);

/* Closes its file. The next step begins that file again. */
void state_scrub_stop(struct state_scrub *scrub);

#endif
