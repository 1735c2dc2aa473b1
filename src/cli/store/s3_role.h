/* s3_role.h -- fetches credentials from STS, a command, a container's agent or EC2's instance
 * metadata (private to the store). It neither caches nor retries.
 */
#ifndef QUORUM_CLI_STORE_S3_ROLE_H
#define QUORUM_CLI_STORE_S3_ROLE_H

#include "cli/store/s3_http.h"

/* Performs the steps of the client's source. The caller clears the keys, also after a failure. */
MUST_CHECK enum store_outcome s3_role_fetch(struct s3_client *client, struct s3_keys *keys);

#endif
