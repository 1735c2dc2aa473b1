/* s3_upload.c -- see s3_upload.h. A part stays in memory, because a retry needs it again. */
#include "cli/store/s3_upload.h"

#include <stdio.h>

#include "base/mem.h"
#include "base/min_max.h"
#include "base/number.h"
#include "cli/store/store_text.h"

enum {
    PART_BYTES_MIN = 8 * 1024 * 1024,
    PARTS_MAX = 10000,
    READ_BYTES = 1024 * 1024,
    /* A server may be silent while it joins the parts. */
    COMPLETE_SECONDS = 300,
    ABORT_SECONDS = 2,
};

/* The positions in a request's headers. */
enum { HEADER_CONDITION, HEADER_CHECKSUM, HEADER_ENCRYPTION, HEADER_KMS_KEY };

uint64_t s3_upload_part_bytes(uint64_t object_bytes)
{
    return max_u64(PART_BYTES_MIN, object_bytes / PARTS_MAX + 1);
}

static bool read_part(const struct s3_client *client, const struct store_upload *upload,
                      uint8_t *part, uint64_t size)
{
    for (uint64_t done = 0; done < size; done += READ_BYTES) {
        if (store_is_stopping(client->status) ||
            !upload->source(upload->context, part + done, min_u64(size - done, READ_BYTES))) {
            return false;
        }
    }
    return true;
}

static bool note_existence(void *context, struct slice bytes)
{
    (void)bytes;
    *(bool *)context = true;
    return false;
}

/* STORE_DIFFERENT: the object exists. The request is a GET, because the errors of HEAD have no
 * body that names their cause. */
static enum store_outcome check_absent(struct s3_client *client, const char *name)
{
    bool exists = false;
    struct s3_download download = {.sink = note_existence, .context = &exists};
    struct s3_request request = {
        .method = "GET", .verb = "upload", .name = name, .download = &download, .needs_etag = true};
    enum store_outcome outcome = s3_request_run(client, &request);
    if (exists || outcome == STORE_OK) {
        return STORE_DIFFERENT;
    }
    return outcome == STORE_MISSING ? STORE_OK : outcome;
}

/* S3 takes these headers at the start of an upload, and refuses them in its later requests. */
static void ask_for_encryption(const struct s3_client *client, struct s3_request *request)
{
    char *const *values = client->profile.values;
    request->headers[HEADER_ENCRYPTION] =
        (struct s3_header){"x-amz-server-side-encryption", values[S3_ENCRYPTION]};
    request->headers[HEADER_KMS_KEY] =
        (struct s3_header){"x-amz-server-side-encryption-aws-kms-key-id", values[S3_KMS_KEY]};
}

/* Sends the request that creates the object. */
static enum store_outcome publish(struct s3_client *client, struct s3_request request)
{
    struct s3_reply reply;
    request.headers[HEADER_CONDITION] =
        (struct s3_header){"if-none-match", client->lacks_conditions ? NULL : "*"};
    enum store_outcome outcome = s3_request_send(client, &request, &reply);
    if (outcome == STORE_REFUSED && !client->lacks_conditions && s3_reply_is_unsupported(&reply)) {
        request.headers[HEADER_CONDITION].value = NULL;
        outcome = s3_request_run(client, &request);
        /* The unsupported header may have been another one. */
        client->lacks_conditions = outcome == STORE_OK;
    }
    client->status->needs_new_upload =
        request.continues_upload && outcome == STORE_UNAVAILABLE && s3_reply_is_conflict(&reply);
    s3_xml_free(reply.xml);
    /* An upload is missing if an attempt whose reply was lost has completed it. The caller then
     * compares the object. */
    return outcome == STORE_MISSING ? STORE_DIFFERENT : outcome;
}

/* A bucket with Object Lock refuses data without a checksum. */
static enum store_outcome upload_at_once(struct s3_client *client, const char *name,
                                         struct slice body)
{
    struct buf checksum = {0};
    struct s3_request request = {
        .method = "PUT",
        .verb = "upload",
        .name = name,
        .headers = {[HEADER_CHECKSUM] = s3_request_checksum(body, &checksum)},
        .body = body,
        .needs_etag = true,
    };
    ask_for_encryption(client, &request);
    enum store_outcome outcome = publish(client, request);
    buf_deinit(&checksum);
    return outcome;
}

/* ---- Uploads in parts ---- */

struct multipart {
    struct s3_client *client;
    const struct store_upload *upload;
    uint8_t *part;
    const char *id;
    struct buf manifest; /* the body of CompleteMultipartUpload */
};

static enum store_outcome send_part(struct multipart *multipart, uint64_t number, uint64_t size)
{
    if (!read_part(multipart->client, multipart->upload, multipart->part, size)) {
        return STORE_STOPPED;
    }
    char number_text[NUMBER_INT64_BYTES] = "";
    (void)number_format_uint64(number, number_text);
    struct slice body = slice_of(multipart->part, size);
    struct buf checksum = {0};
    struct buf query = {0};
    s3_append_parameter(&query, "partNumber", number_text);
    s3_append_parameter(&query, "uploadId", multipart->id);
    struct s3_request request = {
        .method = "PUT",
        .verb = "upload",
        .name = multipart->upload->name,
        .query = store_text_string(&query),
        .headers = {s3_request_checksum(body, &checksum)},
        .body = body,
        .needs_etag = true,
        .continues_upload = true,
    };
    struct s3_reply reply;
    enum store_outcome outcome = s3_request_send(multipart->client, &request, &reply);
    buf_append_format(&multipart->manifest, "<Part><PartNumber>%s</PartNumber>", number_text);
    s3_xml_append(&multipart->manifest, "ETag", reply.etag);
    buf_append_format(&multipart->manifest, "</Part>");
    s3_xml_free(reply.xml);
    buf_deinit(&query);
    buf_deinit(&checksum);
    return outcome == STORE_MISSING ? STORE_UNAVAILABLE : outcome;
}

/* One attempt, which keeps the error of the upload. s3_upload_abort_old handles a failure. */
static void abandon(struct s3_client *client, const char *name, const char *query)
{
    struct s3_request request = {
        .method = "DELETE",
        .name = name,
        .query = query,
        .silence_seconds = ABORT_SECONDS,
        .ignores_stop = true,
    };
    struct s3_reply reply;
    s3_http_attempt(client, &request, &reply);
    s3_xml_free(reply.xml);
}

static enum store_outcome send_parts(struct multipart *multipart)
{
    const struct store_upload *upload = multipart->upload;
    uint64_t part_bytes = s3_upload_part_bytes(upload->size);
    enum store_outcome outcome = STORE_OK;
    buf_append_format(&multipart->manifest, "<CompleteMultipartUpload xmlns=\"" S3_XMLNS "\">");
    for (uint64_t done = 0; outcome == STORE_OK && done < upload->size; done += part_bytes) {
        outcome =
            send_part(multipart, done / part_bytes + 1, min_u64(upload->size - done, part_bytes));
    }
    buf_append_format(&multipart->manifest, "</CompleteMultipartUpload>");
    struct buf query = {0};
    s3_append_parameter(&query, "uploadId", multipart->id);
    struct s3_request complete = {
        .method = "POST",
        .verb = "upload",
        .name = upload->name,
        .query = store_text_string(&query),
        .body = buf_slice(&multipart->manifest),
        .root = "CompleteMultipartUploadResult",
        .silence_seconds = COMPLETE_SECONDS,
        .continues_upload = true,
    };
    if (outcome == STORE_OK) {
        outcome = publish(multipart->client, complete);
    }
    if (outcome != STORE_OK) {
        abandon(multipart->client, upload->name, complete.query);
    }
    buf_deinit(&query);
    buf_deinit(&multipart->manifest);
    return outcome;
}

static enum store_outcome upload_in_parts(struct multipart *multipart)
{
    struct s3_request request = {
        .method = "POST",
        .verb = "upload",
        .name = multipart->upload->name,
        .query = "uploads=",
        .root = "InitiateMultipartUploadResult",
    };
    ask_for_encryption(multipart->client, &request);
    struct s3_reply reply;
    enum store_outcome outcome = s3_request_send(multipart->client, &request, &reply);
    multipart->id = s3_xml_text(reply.xml, "UploadId");
    if (outcome == STORE_OK) {
        outcome = multipart->id[0] == '\0' ? s3_request_malformed(multipart->client, &request)
                                           : send_parts(multipart);
    }
    s3_xml_free(reply.xml);
    return outcome;
}

enum store_outcome s3_upload(struct s3_client *client, const struct store_upload *upload)
{
    uint64_t part_bytes = min_u64(upload->size, s3_upload_part_bytes(upload->size));
    bool has_parts = part_bytes < upload->size;
    /* Other servers may ignore If-None-Match. At Amazon, the check only saves a large upload. */
    bool checks_first = has_parts || !client->address.is_amazon || client->lacks_conditions;
    enum store_outcome outcome = checks_first ? check_absent(client, upload->name) : STORE_OK;
    if (outcome != STORE_OK) {
        return outcome;
    }
    uint8_t *part = mem_alloc(part_bytes);
    if (has_parts) {
        outcome =
            upload_in_parts(&(struct multipart){.client = client, .upload = upload, .part = part});
    } else if (read_part(client, upload, part, part_bytes)) {
        outcome = upload_at_once(client, upload->name, slice_of(part, part_bytes));
    } else {
        outcome = STORE_STOPPED;
    }
    mem_free(part);
    return outcome;
}

/* ---- Abandoned uploads ---- */

struct sweep {
    struct s3_client *client;
    const char *folder;
    const char *prefix; /* of the folder's keys */
    uint64_t age_seconds;
};

/* An upload whose time is unreadable stays. */
static bool is_old(const char *initiated, uint64_t age_seconds)
{
    struct tm utc = {0};
    return strptime(initiated, "%Y-%m-%dT%H:%M:%S", &utc) != NULL &&
           minus_u64((uint64_t)time(NULL), (uint64_t)timegm(&utc)) >= age_seconds;
}

static enum store_outcome abort_if_old(const struct sweep *sweep, const struct s3_xml *upload)
{
    const char *key = s3_xml_text(upload, "Key");
    const char *id = s3_xml_text(upload, "UploadId");
    /* Without an ID, the request would delete the object. */
    if (id[0] == '\0' || strncmp(key, sweep->prefix, strlen(sweep->prefix)) != 0 ||
        !store_is_valid_name(key + strlen(sweep->client->address.prefix), false) ||
        !is_old(s3_xml_text(upload, "Initiated"), sweep->age_seconds)) {
        return STORE_OK;
    }
    struct buf query = {0};
    s3_append_parameter(&query, "uploadId", id);
    struct s3_request request = {
        .method = "DELETE",
        .verb = "abort the upload of",
        .name = key + strlen(sweep->client->address.prefix),
        .query = store_text_string(&query),
    };
    enum store_outcome outcome = s3_request_run(sweep->client, &request);
    buf_deinit(&query);
    return outcome == STORE_MISSING ? STORE_OK : outcome;
}

/* The previous page is NULL at first. */
static void append_page_query(struct buf *query, const char *prefix, const struct s3_xml *previous)
{
    if (previous != NULL) {
        s3_append_parameter(query, "key-marker", s3_xml_text(previous, "NextKeyMarker"));
    }
    s3_append_parameter(query, "prefix", prefix);
    if (previous != NULL) {
        s3_append_parameter(query, "upload-id-marker", s3_xml_text(previous, "NextUploadIdMarker"));
    }
    s3_append_parameter(query, "uploads", "");
}

/* Replaces the query with that of the next page, or with nothing after the last page. */
static enum store_outcome sweep_page(const struct sweep *sweep, struct buf *query)
{
    struct s3_request request = {
        .method = "GET",
        .verb = "list the uploads in",
        .name = sweep->folder,
        .is_for_bucket = true,
        .query = store_text_string(query),
        .root = "ListMultipartUploadsResult",
    };
    struct s3_reply reply;
    struct buf next = {0};
    enum store_outcome outcome = s3_request_send(sweep->client, &request, &reply);
    const struct s3_xml *child = outcome == STORE_OK ? reply.xml->first_child : NULL;
    for (; outcome == STORE_OK && child != NULL; child = child->next) {
        outcome = s3_xml_is(child, "Upload") ? abort_if_old(sweep, child) : STORE_OK;
    }
    if (outcome == STORE_OK && strcmp(s3_xml_text(reply.xml, "IsTruncated"), "true") == 0) {
        append_page_query(&next, sweep->prefix, reply.xml);
        if (slice_equals(buf_slice(&next), buf_slice(query))) {
            outcome = s3_request_malformed(sweep->client, &request);
        }
    }
    s3_xml_free(reply.xml);
    buf_deinit(query);
    *query = next;
    /* Some servers answer NoSuchUpload in place of an empty list. */
    return outcome == STORE_MISSING ? STORE_OK : outcome;
}

enum store_outcome s3_upload_abort_old(struct s3_client *client, const char *folder,
                                       uint64_t age_seconds)
{
    struct buf prefix = {0};
    struct buf query = {0};
    buf_append_format(&prefix, "%s%s", client->address.prefix, folder);
    struct sweep sweep = {client, folder, store_text_string(&prefix), age_seconds};
    append_page_query(&query, sweep.prefix, NULL);
    enum store_outcome outcome = STORE_OK;
    while (outcome == STORE_OK && buf_size(&query) > 0) {
        outcome = sweep_page(&sweep, &query);
    }
    buf_deinit(&query);
    buf_deinit(&prefix);
    return outcome;
}
