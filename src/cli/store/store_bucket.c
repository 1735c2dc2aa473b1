/* store_bucket.c -- see store_bucket.h. */
#include "cli/store/store_bucket.h"

#include <stdatomic.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "cli/store/s3_list.h"
#include "cli/store/s3_upload.h"
#include "cli/store/s3_warnings.h"
#include "cli/store/store_text.h"

enum { DELETE_KEYS_MAX = 1000 };

struct bucket {
    struct store_backend backend;
    struct s3_client client;
};

static struct s3_client *client_of(struct store_backend *backend)
{
    return &((struct bucket *)backend)->client;
}

static enum store_outcome put(struct store_backend *backend, const struct store_upload *upload)
{
    return s3_upload(client_of(backend), upload);
}

static enum store_outcome get(struct store_backend *backend, const char *name, object_sink *sink,
                              void *context)
{
    struct s3_download download = {.sink = sink, .context = context};
    struct s3_request request = {
        .method = "GET", .verb = "download", .name = name, .download = &download};
    return s3_request_run(client_of(backend), &request);
}

static enum store_outcome list(struct store_backend *backend, const struct object_listing *listing)
{
    return s3_list(client_of(backend), listing);
}

static enum store_outcome delete_singly(struct s3_client *client, const char *const *names,
                                        uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        struct s3_request request = {.method = "DELETE", .verb = "delete", .name = names[i]};
        enum store_outcome outcome = s3_request_run(client, &request);
        if (outcome != STORE_OK && outcome != STORE_MISSING) {
            return outcome;
        }
    }
    return STORE_OK;
}

static void append_delete_body(struct buf *body, const char *prefix, const char *const *names,
                               uint32_t count)
{
    struct buf key = {0};
    buf_append_format(body, "<Delete xmlns=\"" S3_XMLNS "\"><Quiet>true</Quiet>");
    for (uint32_t i = 0; i < count; i++) {
        buf_clear(&key);
        buf_append_format(&key, "%s%s", prefix, names[i]);
        buf_append_format(body, "<Object>");
        s3_xml_append(body, "Key", store_text_string(&key));
        buf_append_format(body, "</Object>");
    }
    buf_append_format(body, "</Delete>");
    buf_deinit(&key);
}

/* STORE_REFUSED: some objects may remain. */
static enum store_outcome delete_batch(struct s3_client *client, const char *const *names,
                                       uint32_t count)
{
    struct buf body = {0};
    struct buf checksum = {0};
    enum store_outcome outcome = STORE_REFUSED;
    append_delete_body(&body, client->address.prefix, names, count);
    struct s3_header md5 = s3_request_checksum(buf_slice(&body), &checksum);
    if (md5.value != NULL) {
        struct s3_request request = {
            .method = "POST",
            .verb = "delete objects in",
            .name = "",
            .is_for_bucket = true,
            .query = "delete=",
            .headers = {md5},
            .body = buf_slice(&body),
            .root = "DeleteResult",
        };
        struct s3_reply reply;
        outcome = s3_request_send(client, &request, &reply);
        if (outcome == STORE_MISSING ||
            (outcome == STORE_OK && s3_xml_child(reply.xml, "Error") != NULL)) {
            outcome = STORE_REFUSED;
        }
        s3_xml_free(reply.xml);
    }
    buf_deinit(&body);
    buf_deinit(&checksum);
    return outcome;
}

/* Single requests serve where DeleteObjects is unsupported. They also retry and explain the errors
 * of single keys. */
static enum store_outcome remove_objects(struct store_backend *backend, const char *const *names,
                                         uint32_t count)
{
    enum store_outcome outcome = STORE_OK;
    for (uint32_t done = 0; outcome == STORE_OK && done < count; done += DELETE_KEYS_MAX) {
        uint32_t size = (uint32_t)min_u64(count - done, DELETE_KEYS_MAX);
        outcome = delete_batch(client_of(backend), names + done, size);
        if (outcome == STORE_REFUSED) {
            outcome = delete_singly(client_of(backend), names + done, size);
        }
    }
    return outcome;
}

static enum store_outcome abort_uploads(struct store_backend *backend, const char *folder,
                                        uint64_t age_seconds)
{
    return s3_upload_abort_old(client_of(backend), folder, age_seconds);
}

static void close_bucket(struct store_backend *backend)
{
    curl_easy_cleanup(client_of(backend)->curl);
    s3_keys_clear(&client_of(backend)->keys);
    s3_profile_deinit(&client_of(backend)->profile);
    mem_free(backend);
}

enum store_outcome store_bucket_open(struct store_status *status, const char *url,
                                     struct store_backend **out)
{
    struct bucket *bucket = mem_alloc_zeroed(1, sizeof(*bucket));
    struct s3_client *client = &bucket->client;
    bucket->backend = (struct store_backend){
        client->address.location, put, get, list, remove_objects, abort_uploads, close_bucket,
    };
    *out = &bucket->backend;
    client->status = status;
    client->curl = curl_easy_init(); /* initializes libcurl, which is thread-safe since 7.84 */
    ASSERT(client->curl != NULL);
    if (s3_address_parse(status, url, &client->address) != STORE_OK ||
        s3_profile_read(status, &client->profile) != STORE_OK ||
        s3_address_locate(status, &client->profile, &client->address) != STORE_OK) {
        return STORE_REFUSED;
    }
    static atomic_flag has_warned = ATOMIC_FLAG_INIT;
    if (!atomic_flag_test_and_set(&has_warned)) {
        s3_warnings_log(&client->profile, &client->address);
    }
    return STORE_OK;
}
