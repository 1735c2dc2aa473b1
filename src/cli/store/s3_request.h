/* s3_request.h -- a request to S3 with its retries, and the meaning of its errors (private to the
 * store).
 */
#ifndef QUORUM_CLI_STORE_S3_REQUEST_H
#define QUORUM_CLI_STORE_S3_REQUEST_H

#include "cli/store/s3_http.h"

/* Repeats the request after a temporary failure, and after a refusal if the credentials have
 * changed. STORE_MISSING: the key or the upload does not exist. STORE_DIFFERENT: If-None-Match has
 * failed. The reply is the last one, and the caller frees its xml. */
MUST_CHECK enum store_outcome
s3_request_send(struct s3_client *client, const struct s3_request *request, struct s3_reply *reply);

/* Sends a request whose reply only matters as an outcome. */
MUST_CHECK enum store_outcome s3_request_run(struct s3_client *client,
                                             const struct s3_request *request);

/* Whether the server lacks the operation, or a header of the request. */
bool s3_reply_is_unsupported(const struct s3_reply *reply);

/* Records that a reply makes no sense, and returns STORE_UNAVAILABLE. */
enum store_outcome s3_request_malformed(struct s3_client *client, const struct s3_request *request);

#endif
