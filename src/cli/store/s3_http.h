/* s3_http.h -- one attempt at a request, on a connection that stays open (private to the
 * store). Redirects are not followed.
 */
#ifndef QUORUM_CLI_STORE_S3_HTTP_H
#define QUORUM_CLI_STORE_S3_HTTP_H

#include <curl/curl.h>

#include "cli/store/s3_address.h"
#include "cli/store/s3_sign.h"
#include "cli/store/s3_xml.h"

struct s3_client {
    struct store_status *status;
    struct s3_profile profile;
    struct s3_address address;
    struct s3_keys keys;    /* set by s3_credentials.h */
    bool are_keys_rejected; /* by S3, since the last s3_credentials_update */
    CURL *curl;
    bool lacks_conditions; /* the server has refused If-None-Match as unsupported */
};

/* What a download has achieved. The next attempt resumes it. */
struct s3_download {
    object_sink *sink;
    void *context;
    uint64_t delivered;
    char etag[S3_NAME_BYTES];
};

struct s3_request {
    const char *method;
    const char *name;                         /* an object, or a folder that messages name */
    bool is_for_bucket;                       /* the name is not in the URL */
    const char *query;                        /* encoded and sorted; may be NULL */
    struct s3_header headers[S3_HEADERS_MAX]; /* a download leaves the last one free */
    struct slice body;
    struct s3_download *download; /* takes the body of a successful reply; may be NULL */
    int silence_seconds;          /* how long the connection may stall; 0: the default */
    bool ignores_stop;
    bool avoids_proxy;
    struct buf *reply_body; /* takes the body in place of the reply's xml; may be NULL */

    /* For s3_request.h. */
    const char *verb; /* for "cannot VERB NAME" */
    const char *root; /* the element that a successful reply must consist of; may be NULL */
    bool needs_etag;
    /* It belongs to an upload in parts. Giving up loses all parts, and so does a conflict. */
    bool continues_upload;
};

enum s3_transfer {
    S3_COMPLETE, /* the whole reply has arrived */
    S3_BROKEN,
    S3_UNTRUSTED, /* TLS could not verify the server */
    S3_REPLACED,  /* the object has changed since the download began */
    S3_STOPPED,
};

struct s3_reply {
    enum s3_transfer transfer;
    char problem[CURL_ERROR_SIZE]; /* the cause of S3_BROKEN or S3_UNTRUSTED */
    long status;
    char etag[S3_NAME_BYTES];
    char region[S3_NAME_BYTES]; /* the bucket's, if the server names it */
    struct s3_xml *xml;         /* NULL: the body is no XML */
};

/* Signs a request to the bucket with the client's keys, and sends it. Overwrites the reply. The
 * caller frees its xml. */
void s3_http_attempt(struct s3_client *client, const struct s3_request *request,
                     struct s3_reply *reply);

/* Sends a request to any URL, without signing it. The headers are in the format of s3_sign. */
void s3_http_send(struct s3_client *client, const struct s3_request *request, const char *url,
                  struct slice headers, struct s3_reply *reply);

/* Writes "HTTP 403 CODE (MESSAGE)". The code and the message may be "". */
void s3_http_describe(char out[S3_TEXT_BYTES], long status, const char *code, const char *message);

#endif
