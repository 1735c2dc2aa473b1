/* state_copy.h -- gives the files of a state their second names, and then reads them in steps
 * (private to storage). The store's thread writes snapshots between the steps.
 */
#ifndef QUORUM_STORAGE_STATE_STATE_COPY_H
#define QUORUM_STORAGE_STATE_STATE_COPY_H

#include "storage/state/state_files.h"

struct state_copy {
    const char *path;
    struct state_merge *unverified; /* the rows that are still to be read; or NULL */
    struct hash_stream *stream;     /* NULL: no copy is under way */
    uint64_t hashed_bytes;
    uint64_t bytes; /* of the bundle (state_bundle.h) */
    uint64_t hash;  /* its XXH3, once the copy is done */
};

/* Both return RESULT_BUSY while another step is needed. Failures are logged, and leave no name
 * behind. The path is borrowed. verifies: also checks every row of the only file. */
MUST_CHECK enum result state_copy_begin(struct state_copy *copy, const struct state_files *files,
                                        const char *path, bool verifies);
MUST_CHECK enum result state_copy_step(struct state_copy *copy);

#endif
