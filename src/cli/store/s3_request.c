/* s3_request.c -- see s3_request.h. Source: "Amazon S3 API Reference", "Error responses". */
#include "cli/store/s3_request.h"

#include <openssl/evp.h>
#include <stdatomic.h>
#include <stdio.h>

#include "base/base64.h"
#include "cli/store/s3_credentials.h"
#include "cli/store/s3_retry.h"
#include "cli/store/store_text.h"

#define CHECK_SERVER "check AWS_ENDPOINT_URL, AWS_REGION and the network, or try again later"

enum cause {
    CAUSE_OTHER,
    CAUSE_TEMPORARY,
    CAUSE_MISSING,
    CAUSE_CONFLICT,
    CAUSE_EXISTS,
    CAUSE_BUCKET,
    CAUSE_REGION,
    CAUSE_CLOCK,
    CAUSE_ARCHIVED,
    CAUSE_NOT_S3,
    CAUSE_ADDRESSING,
    CAUSE_LOCKED,
    /* New credentials may help with these. */
    CAUSE_KEY_ID,
    CAUSE_SECRET,
    CAUSE_TOKEN,
    CAUSE_PERMISSION,
    CAUSE_KMS,
};

static const struct {
    const char *code;
    enum cause cause;
} CODES[] = {
    {"NoSuchKey", CAUSE_MISSING},
    {"NoSuchUpload", CAUSE_MISSING},
    {"ConditionalRequestConflict", CAUSE_CONFLICT},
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
    {"SlowDown", CAUSE_TEMPORARY},
    {"Throttling", CAUSE_TEMPORARY},
    {"ThrottlingException", CAUSE_TEMPORARY},
    {"KMS.ThrottlingException", CAUSE_TEMPORARY},
    {"KMS.KMSInternalException", CAUSE_TEMPORARY},
    {"RequestLimitExceeded", CAUSE_TEMPORARY},
    /* Codes of other providers. */
    {"SecondLevelDomainForbidden", CAUSE_ADDRESSING},
    {"PathStyleDomainForbidden", CAUSE_ADDRESSING},
    {"VirtualHostDomainRequired", CAUSE_ADDRESSING},
    {"ObjectLocked", CAUSE_LOCKED},
    {"ObjectLockedByBucketPolicy", CAUSE_LOCKED},
    {"RetentionPolicyNotMet", CAUSE_LOCKED},
    {"FileImmutable", CAUSE_LOCKED},
};

static const char *const REMEDIES[] = {
    [CAUSE_OTHER] = "check the bucket's settings and the server's log",
    [CAUSE_TEMPORARY] = "the server is overloaded, full or failing; try again later",
    [CAUSE_MISSING] = "the object or its upload was removed; try again",
    [CAUSE_CONFLICT] = "another request has changed the object at the same time; try again",
    [CAUSE_EXISTS] = "the object exists",
    [CAUSE_BUCKET] = "the bucket does not exist; create it, or correct its name",
    [CAUSE_REGION] = "the region or the endpoint is wrong; set AWS_REGION to",
    [CAUSE_CLOCK] = "this machine's clock differs from the server's; set the clock, for example "
                    "with NTP",
    [CAUSE_ARCHIVED] = "the object is in an archival storage class; restore it in S3 first",
    [CAUSE_NOT_S3] = "this is no reply of S3; check AWS_ENDPOINT_URL",
    [CAUSE_ADDRESSING] = "the bucket must be in the host name; set AWS_S3_ADDRESSING_STYLE=virtual",
    [CAUSE_LOCKED] = "the bucket locks the object, which stays until its retention period or legal "
                     "hold ends; keep backups for longer than the bucket locks them",
    [CAUSE_KEY_ID] = "the server does not know the access key; correct AWS_ENDPOINT_URL, or "
                     "AWS_ACCESS_KEY_ID in",
    [CAUSE_SECRET] = "the secret key is wrong; correct AWS_SECRET_ACCESS_KEY in",
    [CAUSE_TOKEN] = "the session token is expired or invalid; renew the credentials in",
    [CAUSE_PERMISSION] = "permission is denied; allow s3:ListBucket, s3:GetObject, s3:PutObject, "
                         "s3:DeleteObject, s3:ListBucketMultipartUploads and "
                         "s3:AbortMultipartUpload for the credentials in",
    [CAUSE_KMS] = "the KMS key is not usable; check that it is enabled, and allow "
                  "kms:GenerateDataKey and kms:Decrypt for the credentials in",
};

/* Whether S3 has accepted a request of this process, which proves that the endpoint is right. */
static atomic_bool has_reached_s3;

struct s3_header s3_request_checksum(struct slice body, struct buf *text)
{
    uint8_t md5[EVP_MAX_MD_SIZE];
    unsigned size = 0;
    if (EVP_Digest(body.bytes, body.size, md5, &size, EVP_md5(), NULL) != 1) {
        return (struct s3_header){"content-md5", NULL};
    }
    base64_encode(text, slice_of(md5, size));
    return (struct s3_header){"content-md5", store_text_string(text)};
}

bool s3_reply_is_unsupported(const struct s3_reply *reply)
{
    return reply->status == 501 || reply->status == 405 ||
           strcmp(s3_xml_text(reply->xml, "Code"), "NotImplemented") == 0;
}

static enum cause find_cause(const struct s3_reply *reply)
{
    const char *code = s3_xml_text(reply->xml, "Code");
    const char *message = s3_xml_text(reply->xml, "Message");
    /* Amazon and MinIO have no codes of their own for these causes. */
    if (strcasestr(message, "protected by object lock") != NULL ||
        strstr(message, "WORM protected") != NULL) {
        return CAUSE_LOCKED;
    }
    if (strcmp(code, "AccessDenied") == 0 && strstr(message, "kms:") != NULL) {
        return CAUSE_KMS;
    }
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
    if (strncmp(code, "KMS.", strlen("KMS.")) == 0) {
        return CAUSE_KMS;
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

bool s3_reply_is_conflict(const struct s3_reply *reply)
{
    return find_cause(reply) == CAUSE_CONFLICT;
}

/* The bucket's region, or "". */
static const char *region_in(const struct s3_reply *reply)
{
    return reply->region[0] != '\0' ? reply->region : s3_xml_text(reply->xml, "Region");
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
    const char *detail = cause >= CAUSE_KEY_ID ? s3_source_origin(&client->profile.source) : "";
    if (cause == CAUSE_REGION) {
        detail = s3_keys_censor(&client->keys, region_in(reply));
        detail = detail[0] == '\0' ? "the bucket's region" : detail;
    }
    bool may_need_encryption = cause == CAUSE_PERMISSION && strcmp(request->verb, "upload") == 0 &&
                               strcmp(request->method, "GET") != 0;
    char what[S3_TEXT_BYTES];
    char remedy[S3_TEXT_BYTES];
    s3_http_describe(what, reply->status,
                     s3_keys_censor(&client->keys, s3_xml_text(reply->xml, "Code")),
                     s3_keys_censor(&client->keys, s3_xml_text(reply->xml, "Message")));
    (void)snprintf(remedy, sizeof(remedy), "%s%s%s%s", REMEDIES[cause],
                   detail[0] == '\0' ? "" : " ", detail,
                   may_need_encryption ? ". If the bucket's policy demands encryption, set "
                                         "AWS_SERVER_SIDE_ENCRYPTION or AWS_SSE_KMS_KEY_ID"
                                       : "");
    bool is_temporary = cause == CAUSE_TEMPORARY || cause == CAUSE_CONFLICT;
    enum store_outcome outcome = is_temporary             ? STORE_UNAVAILABLE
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

/* Whether the failure is an overload or outage that is worth minutes of waiting. A server that has
 * never answered like S3 is more likely to be a wrong endpoint. */
static bool deserves_patience(const struct s3_client *client, const struct s3_request *request,
                              const struct s3_reply *reply)
{
    bool is_error_of_s3 = s3_xml_is(reply->xml, "Error") || reply->status == 429;
    return client->status->fails_fast ? is_error_of_s3 && request->continues_upload
                                      : is_error_of_s3 || has_reached_s3;
}

/* The remedies that a request has used up. */
struct recovery {
    struct s3_retry retry;
    bool has_renewed;
    bool has_moved;
};

/* Changes the region or the credentials, if that may help. */
static bool correct(struct s3_client *client, const struct s3_reply *reply,
                    struct recovery *recovery)
{
    enum cause cause = reply->transfer == S3_COMPLETE ? find_cause(reply) : CAUSE_OTHER;
    if (cause == CAUSE_REGION && !recovery->has_moved) {
        recovery->has_moved = true;
        return s3_address_correct_region(&client->profile, region_in(reply), &client->address);
    }
    if (cause >= CAUSE_KEY_ID && !recovery->has_renewed) {
        recovery->has_renewed = true;
        return s3_credentials_reject(client, cause == CAUSE_TOKEN);
    }
    return false;
}

static enum store_outcome attempt(struct s3_client *client, const struct s3_request *request,
                                  struct s3_reply *reply)
{
    enum store_outcome outcome = s3_credentials_update(client);
    if (outcome != STORE_OK) {
        *reply = (struct s3_reply){.transfer = S3_BROKEN};
        return outcome;
    }
    s3_http_attempt(client, request, reply);
    outcome = explain(client, request, reply);
    if (outcome == STORE_OK || outcome == STORE_MISSING) {
        has_reached_s3 = true;
    }
    return outcome;
}

enum store_outcome s3_request_send(struct s3_client *client, const struct s3_request *request,
                                   struct s3_reply *reply)
{
    struct recovery recovery = {0};
    struct store_outage outage = {.is_upload = strcmp(request->verb, "upload") == 0};
    for (;;) {
        uint64_t delivered = request->download == NULL ? 0 : request->download->delivered;
        enum store_outcome outcome = attempt(client, request, reply);
        if (request->download != NULL && request->download->delivered > delivered) {
            recovery = (struct recovery){0};
        }
        bool is_final = reply->transfer == S3_REPLACED ||
                        (request->continues_upload && s3_reply_is_conflict(reply));
        if (outcome == STORE_UNAVAILABLE && !is_final) {
            outcome = s3_retry_wait(&recovery.retry, client->status,
                                    deserves_patience(client, request, reply));
            if (outcome == STORE_UNAVAILABLE && store_outlasts(client->status, &outage)) {
                recovery = (struct recovery){0};
            } else if (outcome != STORE_OK) {
                return outcome;
            }
        } else if (outcome != STORE_REFUSED || !correct(client, reply, &recovery)) {
            return outcome;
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
