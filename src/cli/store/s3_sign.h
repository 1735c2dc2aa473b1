/* s3_sign.h -- AWS Signature Version 4 for S3 and STS (private to the store).
 *
 * libcurl 7.88 can sign too, but gets payload hashes, queries and paths wrong (curl issues 8810,
 * 9717 and 13754). Source: "Amazon S3 API Reference", "Signature Calculations for the Authorization
 * Header: Transferring Payload in a Single Chunk".
 */
#ifndef QUORUM_CLI_STORE_S3_SIGN_H
#define QUORUM_CLI_STORE_S3_SIGN_H

#include <time.h>

#include "base/buf.h"
#include "cli/store/s3_keys.h"

/* Appends text in the canonical percent-encoding of a path, which keeps "/". */
void s3_append_path(struct buf *out, const char *text);

/* Appends "name=value" to a query, in the canonical encoding. Callers add parameters in the order
 * of their names. */
void s3_append_parameter(struct buf *query, const char *name, const char *value);

struct s3_header {
    const char *name;  /* in lower case */
    const char *value; /* NULL: no header */
};

enum { S3_HEADERS_MAX = 4 };

struct s3_signing {
    const struct s3_keys *keys;
    const char *service; /* "s3" or "sts" */
    const char *region;
    time_t time;
    const char *method;
    const char *host;
    const char *path;  /* encoded */
    const char *query; /* encoded and sorted */
    struct s3_header headers[S3_HEADERS_MAX];
    struct slice body;
};

/* Appends all headers of the request, each as "name: value" and a NUL. The last is the signature.
 */
void s3_sign(const struct s3_signing *signing, struct buf *out);

#endif
