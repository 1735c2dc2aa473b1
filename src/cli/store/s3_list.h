/* s3_list.h -- lists a folder with ListObjectsV2 (private to the store). */
#ifndef QUORUM_CLI_STORE_S3_LIST_H
#define QUORUM_CLI_STORE_S3_LIST_H

#include "cli/store/s3_request.h"

/* The list of store_backend.h. It succeeds only if the server has declared the listing complete. */
MUST_CHECK enum store_outcome s3_list(struct s3_client *client,
                                      const struct object_listing *listing);

#endif
