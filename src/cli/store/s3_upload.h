/* s3_upload.h -- puts an object into S3, at once or in parts (private to the store). */
#ifndef QUORUM_CLI_STORE_S3_UPLOAD_H
#define QUORUM_CLI_STORE_S3_UPLOAD_H

#include "cli/store/s3_request.h"

/* The size of the parts of an object. An object that fits in one is put with a single request. */
uint64_t s3_upload_part_bytes(uint64_t object_bytes);

/* The put of store_backend.h. */
MUST_CHECK enum store_outcome s3_upload(struct s3_client *client,
                                        const struct store_upload *upload);

/* The abort_uploads of store_backend.h. */
MUST_CHECK enum store_outcome s3_upload_abort_old(struct s3_client *client, const char *folder,
                                                  uint64_t age_seconds);

#endif
