/* s3_request.h -- a request to S3 with its retries, and the meaning of its errors (private to the
 * store).
 */
#ifndef QUORUM_CLI_STORE_S3_REQUEST_H
#define QUORUM_CLI_STORE_S3_REQUEST_H

#include "cli/store/s3_http.h"

/* Repeats the request after a temporary failure (s3_retry.h), in the right region, and with renewed
 * credentials. STORE_MISSING: the key or the upload does not exist. STORE_DIFFERENT: If-None-Match
 * has failed. The reply is the last one, and the caller frees its xml. */
MUST_CHECK enum store_outcome
s3_request_send(struct s3_client *client, const struct s3_request *request, struct s3_reply *reply);

/* Sends a request whose reply only matters as an outcome. */
MUST_CHECK enum store_outcome s3_request_run(struct s3_client *client,
                                             const struct s3_request *request);

/* Whether the server lacks the operation, or a header of the request. */
bool s3_reply_is_unsupported(const struct s3_reply *reply);

/* Whether another request for the same key has interfered with a conditional one. */
bool s3_reply_is_conflict(const struct s3_reply *reply);

/* Returns the header Content-MD5, whose value lives in text. It has no value if OpenSSL lacks MD5,
 * as in FIPS mode. */
struct s3_header s3_request_checksum(struct slice body, struct buf *text);

/* Records that a reply makes no sense, and returns STORE_UNAVAILABLE. */
enum store_outcome s3_request_malformed(struct s3_client *client, const struct s3_request *request);

#endif
