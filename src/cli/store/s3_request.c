/* s3_request.c -- see s3_request.h. Source: "Amazon S3 API Reference", "Error responses". */
#include "cli/store/s3_request.h"

#include <stdio.h>
#include <unistd.h>

#include "base/hash.h"
#include "cli/ctl_clock.h"

enum {
    /* The pauses double, and add up to between 1.6 and 3.2 s. */
    RETRIES_MAX = 6,
    FIRST_PAUSE_MS = 50,
    /* No attempt begins later than this after the first failure. */
    RETRY_MS_MAX = 10000,
    STOP_CHECK_MS = 20,
};

#define CHECK_SERVER "check AWS_ENDPOINT_URL, AWS_REGION and the network, or try again later"

enum cause {
    CAUSE_OTHER,
    CAUSE_TEMPORARY,
    CAUSE_MISSING,
    CAUSE_EXISTS,
    CAUSE_BUCKET,
    CAUSE_REGION,
    CAUSE_CLOCK,
    CAUSE_ARCHIVED,
    CAUSE_NOT_S3,
    /* New credentials may help with these. */
    CAUSE_KEY_ID,
    CAUSE_SECRET,
    CAUSE_TOKEN,
    CAUSE_PERMISSION,
};

static const struct {
    const char *code;
    enum cause cause;
} CODES[] = {
    {"NoSuchKey", CAUSE_MISSING},
    {"NoSuchUpload", CAUSE_MISSING},
    {"PreconditionFailed", CAUSE_EXISTS},
    {"NoSuchBucket", CAUSE_BUCKET},
    {"InvalidBucketName", CAUSE_BUCKET},
    {"PermanentRedirect", CAUSE_REGION},
    {"AuthorizationHeaderMalformed", CAUSE_REGION},
    {"IllegalLocationConstraintException", CAUSE_REGION},
    {"InvalidRegion", CAUSE_REGION},
    {"RequestTimeTooSkewed", CAUSE_CLOCK},
    {"InvalidObjectState", CAUSE_ARCHIVED},
    {"InvalidAccessKeyId", CAUSE_KEY_ID},
    {"SignatureDoesNotMatch", CAUSE_SECRET},
    {"ExpiredToken", CAUSE_TOKEN},
    {"InvalidToken", CAUSE_TOKEN},
    {"InvalidTokenId", CAUSE_TOKEN},
    {"TokenRefreshRequired", CAUSE_TOKEN},
    {"AccessDenied", CAUSE_PERMISSION},
    {"NotImplemented", CAUSE_OTHER},
    {"RequestTimeout", CAUSE_TEMPORARY},
    {"IncompleteBody", CAUSE_TEMPORARY},
    {"BadDigest", CAUSE_TEMPORARY},
    {"XAmzContentSHA256Mismatch", CAUSE_TEMPORARY},
    {"QuotaExceeded", CAUSE_TEMPORARY},
};

static const char *const REMEDIES[] = {
    [CAUSE_OTHER] = "check the bucket's settings and the server's log",
    [CAUSE_TEMPORARY] = "the server is overloaded, full or failing; try again later",
    [CAUSE_MISSING] = "the object or its upload was removed; try again",
    [CAUSE_EXISTS] = "the object exists",
    [CAUSE_BUCKET] = "the bucket does not exist; create it, or correct its name",
    [CAUSE_REGION] = "the region or the endpoint is wrong; set AWS_REGION to",
    [CAUSE_CLOCK] = "this machine's clock differs from the server's; set the clock, for example "
                    "with NTP",
    [CAUSE_ARCHIVED] = "the object is in an archival storage class; restore it in S3 first",
    [CAUSE_NOT_S3] = "this is no reply of S3; check AWS_ENDPOINT_URL",
    [CAUSE_KEY_ID] = "the server does not know the access key; correct AWS_ENDPOINT_URL, or "
                     "AWS_ACCESS_KEY_ID in",
    [CAUSE_SECRET] = "the secret key is wrong; correct AWS_SECRET_ACCESS_KEY in",
    [CAUSE_TOKEN] = "the session token is expired or invalid; renew the credentials in",
    [CAUSE_PERMISSION] = "permission is denied; allow s3:ListBucket, s3:GetObject, s3:PutObject, "
                         "s3:DeleteObject, s3:ListBucketMultipartUploads and "
                         "s3:AbortMultipartUpload for the credentials in",
};

bool s3_reply_is_unsupported(const struct s3_reply *reply)
{
    return reply->status == 501 || reply->status == 405 ||
           strcmp(s3_xml_text(reply->xml, "Code"), "NotImplemented") == 0;
}

static enum cause find_cause(const struct s3_reply *reply)
{
    const char *code = s3_xml_text(reply->xml, "Code");
    for (size_t i = 0; i < sizeof(CODES) / sizeof(CODES[0]); i++) {
        if (strcmp(code, CODES[i].code) == 0) {
            return CODES[i].cause;
        }
    }
    long status = reply->status;
    if (status / 100 == 2 || (status >= 500 && status != 501) || status == 408 || status == 409 ||
        status == 429) {
        return CAUSE_TEMPORARY;
    }
    if (status == 412) {
        return CAUSE_EXISTS;
    }
    if (status / 100 == 3) {
        return CAUSE_REGION;
    }
    if (status == 401 || status == 403) {
        return CAUSE_PERMISSION;
    }
    return code[0] == '\0' ? CAUSE_NOT_S3 : CAUSE_OTHER;
}

/* The server's text, unless it repeats a secret. */
static const char *safe_text(const struct s3_client *client, const char *text)
{
    for (enum s3_setting i = S3_KEY_ID; i <= S3_TOKEN; i++) {
        if (client->profile.values[i] != NULL && strstr(text, client->profile.values[i]) != NULL) {
            return "";
        }
    }
    return text;
}

static enum store_outcome fail(struct s3_client *client, const struct s3_request *request,
                               enum store_outcome outcome, const char *cause, const char *remedy)
{
    return store_fail(client->status, outcome, "cannot %s %s%s at %s: %s; %s", request->verb,
                      client->address.location, request->name, client->address.host, cause, remedy);
}

enum store_outcome s3_request_malformed(struct s3_client *client, const struct s3_request *request)
{
    return fail(client, request, STORE_UNAVAILABLE, "the reply is malformed or incomplete",
                "check that AWS_ENDPOINT_URL names an S3 server, or try again later");
}

static enum store_outcome explain_error(struct s3_client *client, const struct s3_request *request,
                                        const struct s3_reply *reply)
{
    enum cause cause = find_cause(reply);
    const char *detail = cause >= CAUSE_KEY_ID ? client->profile.origin : "";
    if (cause == CAUSE_REGION) {
        detail = safe_text(client, reply->region[0] != '\0' ? reply->region
                                                            : s3_xml_text(reply->xml, "Region"));
        detail = detail[0] == '\0' ? "the bucket's region" : detail;
    }
    const char *code = safe_text(client, s3_xml_text(reply->xml, "Code"));
    const char *message = safe_text(client, s3_xml_text(reply->xml, "Message"));
    char what[S3_TEXT_BYTES];
    char remedy[S3_TEXT_BYTES];
    (void)snprintf(what, sizeof(what), "HTTP %ld%s%.64s%s%.300s%s", reply->status,
                   code[0] == '\0' ? "" : " ", code, message[0] == '\0' ? "" : " (", message,
                   message[0] == '\0' ? "" : ")");
    (void)snprintf(remedy, sizeof(remedy), "%s%s%s", REMEDIES[cause], detail[0] == '\0' ? "" : " ",
                   detail);
    enum store_outcome outcome = cause == CAUSE_TEMPORARY ? STORE_UNAVAILABLE
                                 : cause == CAUSE_MISSING ? STORE_MISSING
                                 : cause == CAUSE_EXISTS  ? STORE_DIFFERENT
                                                          : STORE_REFUSED;
    return fail(client, request, outcome, what, remedy);
}

static enum store_outcome explain(struct s3_client *client, const struct s3_request *request,
                                  const struct s3_reply *reply)
{
    switch (reply->transfer) {
    case S3_STOPPED:
        return STORE_STOPPED;
    case S3_BROKEN:
        return fail(client, request, STORE_UNAVAILABLE, reply->problem, CHECK_SERVER);
    case S3_UNTRUSTED:
        return fail(client, request, STORE_REFUSED, reply->problem,
                    "install ca-certificates, or set AWS_CA_BUNDLE to the file of the server's CA");
    case S3_REPLACED:
        return fail(client, request, STORE_UNAVAILABLE,
                    "the object was replaced during the download", "try again");
    case S3_COMPLETE:
        break;
    }
    if (reply->status / 100 != 2 || s3_xml_is(reply->xml, "Error")) {
        return explain_error(client, request, reply);
    }
    bool is_whole = (request->root == NULL || s3_xml_is(reply->xml, request->root)) &&
                    (!request->needs_etag || reply->etag[0] != '\0');
    return is_whole ? STORE_OK : s3_request_malformed(client, request);
}

/* Waits for a random time between half and all of the pause. False: the program is stopping. */
static bool pause_before_retry(const struct s3_client *client, int retry)
{
    double start_ms = ctl_clock_ms(CLOCK_MONOTONIC);
    uint64_t half_ms = ((uint64_t)FIRST_PAUSE_MS << retry) / 2;
    uint64_t jitter_ms = hash_mix((uint64_t)getpid(), (uint64_t)(start_ms * 1e6)) % half_ms;
    while (ctl_clock_ms(CLOCK_MONOTONIC) < start_ms + (double)(half_ms + jitter_ms)) {
        if (store_is_stopping(client->status)) {
            return false;
        }
        (void)usleep(STOP_CHECK_MS * 1000);
    }
    return true;
}

enum store_outcome s3_request_send(struct s3_client *client, const struct s3_request *request,
                                   struct s3_reply *reply)
{
    int retries = 0;
    double first_failure_ms = 0;
    bool has_refreshed = false;
    for (;;) {
        uint64_t delivered = request->download == NULL ? 0 : request->download->delivered;
        s3_http_attempt(client, request, reply);
        enum store_outcome outcome = explain(client, request, reply);
        if (request->download != NULL && request->download->delivered > delivered) {
            retries = 0;
            has_refreshed = false;
        }
        double now_ms = ctl_clock_ms(CLOCK_MONOTONIC);
        first_failure_ms = retries == 0 ? now_ms : first_failure_ms;
        if (outcome == STORE_REFUSED && find_cause(reply) >= CAUSE_KEY_ID && !has_refreshed &&
            s3_profile_refresh(&client->profile)) {
            has_refreshed = true;
        } else if (outcome != STORE_UNAVAILABLE || reply->transfer == S3_REPLACED ||
                   retries == RETRIES_MAX || now_ms - first_failure_ms > RETRY_MS_MAX) {
            return outcome;
        } else if (!pause_before_retry(client, retries++)) {
            return STORE_STOPPED;
        }
        s3_xml_free(reply->xml);
    }
}

enum store_outcome s3_request_run(struct s3_client *client, const struct s3_request *request)
{
    struct s3_reply reply;
    enum store_outcome outcome = s3_request_send(client, request, &reply);
    s3_xml_free(reply.xml);
    return outcome;
}
