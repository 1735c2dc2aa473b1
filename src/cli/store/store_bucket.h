/* store_bucket.h -- objects under a prefix of an S3 bucket (private to the store). */
#ifndef QUORUM_CLI_STORE_STORE_BUCKET_H
#define QUORUM_CLI_STORE_STORE_BUCKET_H

#include "cli/store/store_backend.h"

/* Reads the settings, and contacts nothing. The caller closes the result, also after a failure. */
MUST_CHECK enum store_outcome store_bucket_open(struct store_status *status, const char *url,
                                                struct store_backend **out);

#endif
