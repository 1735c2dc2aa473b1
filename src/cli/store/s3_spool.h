/* s3_spool.h -- lets an upload start again, although its source can be read only once (private to
 * the store). The bytes are copied to a nameless file in TMPDIR. The copy is only a precaution, so
 * it is left out for an object of more than 256 MiB, or if disk space is short.
 */
#ifndef QUORUM_CLI_STORE_S3_SPOOL_H
#define QUORUM_CLI_STORE_S3_SPOOL_H

#include "cli/store/store_backend.h"

struct s3_spool {
    struct store_upload upload; /* to be read in place of the original */
    const struct store_upload *original;
    int file; /* -1: there is no copy */
    bool is_rewound;
};

/* The spool must not move afterwards. */
void s3_spool_open(struct s3_spool *spool, const struct store_upload *original, bool wants_copy);
void s3_spool_close(struct s3_spool *spool);

/* Lets the upload be read again, after it was read to its end. False: there is no copy. */
bool s3_spool_rewind(struct s3_spool *spool);

#endif
