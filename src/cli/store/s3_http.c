/* s3_http.c -- see s3_http.h. */
#include "cli/store/s3_http.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/assert.h"
#include "base/min_max.h"
#include "cli/ctl_clock.h"
#include "cli/store/store_text.h"

enum {
    SILENCE_SECONDS = 15,
    /* A page of a listing has 1,000 keys of at most 3 KB when they are encoded. */
    REPLY_BYTES_MAX = 8 * 1024 * 1024,
    RECEIVE_BYTES = 256 * 1024,
    RANGE_BYTES = 48,
};

struct attempt {
    struct s3_client *client;
    const struct s3_request *request;
    struct s3_reply *reply;
    struct buf body;
    bool has_headers;   /* all headers of the final reply have arrived */
    bool is_download;   /* the body goes to the sink */
    uint64_t skip;      /* bytes of the body that the sink already has */
    double progress_ms; /* when the transfer last advanced */
    curl_off_t progress_bytes;
};

/* Returns false, which ends the transfer in libcurl's callbacks. */
static bool end_with(struct attempt *attempt, enum s3_transfer transfer, const char *problem)
{
    if (attempt->reply->transfer == S3_COMPLETE) {
        attempt->reply->transfer = transfer;
        (void)snprintf(attempt->reply->problem, sizeof(attempt->reply->problem), "%s", problem);
    }
    return false;
}

static const char *header_value(CURL *curl, const char *name)
{
    struct curl_header *header = NULL;
    return curl_easy_header(curl, name, 0, CURLH_HEADER, -1, &header) == CURLHE_OK ? header->value
                                                                                   : "";
}

static bool begin_download(struct attempt *attempt)
{
    CURL *curl = attempt->client->curl;
    struct s3_download *download = attempt->request->download;
    if (download->delivered > 0 && strcmp(download->etag, attempt->reply->etag) != 0) {
        return end_with(attempt, S3_REPLACED, "");
    }
    memcpy(download->etag, attempt->reply->etag, sizeof(download->etag));
    attempt->is_download = true;
    if (attempt->reply->status != 206) {
        attempt->skip = download->delivered; /* the server ignores Range */
    } else {
        char start[RANGE_BYTES];
        int size = snprintf(start, sizeof(start), "bytes %" PRIu64 "-", download->delivered);
        if (strncmp(header_value(curl, "content-range"), start, (size_t)size) != 0) {
            return end_with(attempt, S3_BROKEN, "the reply has the wrong range");
        }
    }
    /* Otherwise a broken connection would look like the end of the object. */
    return header_value(curl, "content-length")[0] != '\0' ||
           header_value(curl, "transfer-encoding")[0] != '\0' ||
           end_with(attempt, S3_BROKEN, "the reply has no length");
}

/* NOLINTNEXTLINE(readability-non-const-parameter): libcurl's signature */
static size_t on_header(char *line, size_t one, size_t size, void *context)
{
    (void)one;
    struct attempt *attempt = context;
    struct s3_reply *reply = attempt->reply;
    CURL *curl = attempt->client->curl;
    if (attempt->has_headers || store_text_trim(slice_of(line, size)).size > 0) {
        return size;
    }
    (void)curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &reply->status);
    attempt->has_headers = reply->status >= 200;
    (void)snprintf(reply->etag, sizeof(reply->etag), "%s", header_value(curl, "etag"));
    (void)snprintf(reply->region, sizeof(reply->region), "%s",
                   header_value(curl, "x-amz-bucket-region"));
    bool is_download = attempt->request->download != NULL && reply->status / 100 == 2;
    return !is_download || begin_download(attempt) ? size : 0;
}

static bool take_body(struct attempt *attempt, struct slice bytes)
{
    if (!attempt->is_download) {
        buf_append_slice(&attempt->body, bytes);
        return buf_size(&attempt->body) <= REPLY_BYTES_MAX ||
               end_with(attempt, S3_BROKEN, "the reply is too large");
    }
    struct s3_download *download = attempt->request->download;
    size_t skipped = min_u64(attempt->skip, bytes.size);
    attempt->skip -= skipped;
    bytes = slice_of(bytes.bytes + skipped, bytes.size - skipped);
    download->delivered += bytes.size;
    return bytes.size == 0 || download->sink(download->context, bytes) ||
           end_with(attempt, S3_STOPPED, "");
}

/* NOLINTNEXTLINE(readability-non-const-parameter): libcurl's signature */
static size_t on_body(char *bytes, size_t one, size_t size, void *context)
{
    (void)one;
    return take_body(context, slice_of(bytes, size)) ? size : 0;
}

/* Unlike libcurl's speed limit, this does not count the time in a slow sink as a stall. */
static int on_progress(void *context, curl_off_t to_receive, curl_off_t received,
                       curl_off_t to_send, curl_off_t sent)
{
    (void)to_receive, (void)to_send;
    struct attempt *attempt = context;
    const struct s3_request *request = attempt->request;
    double now_ms = ctl_clock_ms(CLOCK_MONOTONIC);
    int seconds = request->silence_seconds == 0 ? SILENCE_SECONDS : request->silence_seconds;
    if (received + sent != attempt->progress_bytes) {
        attempt->progress_bytes = received + sent;
        attempt->progress_ms = now_ms;
    }
    if (!request->ignores_stop && store_is_stopping(attempt->client->status)) {
        return !end_with(attempt, S3_STOPPED, "");
    }
    return now_ms - attempt->progress_ms > seconds * 1e3 &&
           !end_with(attempt, S3_BROKEN, "the connection has stalled");
}

static void sign(const struct s3_client *client, const struct s3_request *request, const char *path,
                 struct buf *lines)
{
    char range[RANGE_BYTES];
    struct s3_signing signing = {
        .keys = &client->keys,
        .service = "s3",
        .region = client->address.region,
        .time = time(NULL),
        .method = request->method,
        .host = client->address.host,
        .path = path,
        .query = request->query == NULL ? "" : request->query,
        .body = request->body,
    };
    memcpy(signing.headers, request->headers, sizeof(signing.headers));
    if (request->download != NULL && request->download->delivered > 0) {
        (void)snprintf(range, sizeof(range), "bytes=%" PRIu64 "-", request->download->delivered);
        signing.headers[S3_HEADERS_MAX - 1] = (struct s3_header){"range", range};
    }
    s3_sign(&signing, lines);
}

static struct curl_slist *make_headers(struct slice lines)
{
    /* This removes libcurl's default, which would declare the body a form. */
    struct curl_slist *headers = curl_slist_append(NULL, "Content-Type:");
    for (size_t at = 0; at < lines.size; at += strlen((const char *)lines.bytes + at) + 1) {
        headers = curl_slist_append(headers, (const char *)lines.bytes + at);
        ASSERT(headers != NULL);
    }
    return headers;
}

static void set_options(struct attempt *attempt)
{
    CURL *curl = attempt->client->curl;
    const struct s3_request *request = attempt->request;
    const char *ca_bundle = attempt->client->profile.values[S3_CA_BUNDLE];
    (void)curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    (void)curl_easy_setopt(curl, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    (void)curl_easy_setopt(curl, CURLOPT_USERAGENT, "quorumctl");
    (void)curl_easy_setopt(curl, CURLOPT_BUFFERSIZE, (long)RECEIVE_BYTES);
    (void)curl_easy_setopt(curl, CURLOPT_SUPPRESS_CONNECT_HEADERS, 1L);
    (void)curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "http,https");
    if (request->avoids_proxy) {
        (void)curl_easy_setopt(curl, CURLOPT_PROXY, "");
    }
    if (ca_bundle != NULL) {
        (void)curl_easy_setopt(curl, CURLOPT_CAINFO, ca_bundle);
        (void)curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
    }
    (void)curl_easy_setopt(curl, CURLOPT_HEADERFUNCTION, on_header);
    (void)curl_easy_setopt(curl, CURLOPT_HEADERDATA, attempt);
    (void)curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_body);
    (void)curl_easy_setopt(curl, CURLOPT_WRITEDATA, attempt);
    (void)curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, on_progress);
    (void)curl_easy_setopt(curl, CURLOPT_XFERINFODATA, attempt);
    (void)curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
    (void)curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, request->method);
    if (strcmp(request->method, "PUT") == 0 || strcmp(request->method, "POST") == 0) {
        (void)curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)request->body.size);
        (void)curl_easy_setopt(curl, CURLOPT_POSTFIELDS,
                               request->body.size == 0 ? "" : (const char *)request->body.bytes);
    }
}

static void perform(struct attempt *attempt, const char *url, struct curl_slist *headers)
{
    CURL *curl = attempt->client->curl;
    char error[CURL_ERROR_SIZE] = "";
    set_options(attempt);
    (void)curl_easy_setopt(curl, CURLOPT_URL, url);
    (void)curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
    (void)curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, error);
    attempt->progress_ms = ctl_clock_ms(CLOCK_MONOTONIC);
    CURLcode code = curl_easy_perform(curl);
    curl_easy_reset(curl); /* keeps the connection */
    if (code != CURLE_OK) {
        bool is_untrusted =
            code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE;
        (void)end_with(attempt, is_untrusted ? S3_UNTRUSTED : S3_BROKEN,
                       error[0] == '\0' ? curl_easy_strerror(code) : error);
    } else if (!attempt->has_headers || attempt->skip > 0) {
        (void)end_with(attempt, S3_BROKEN, "the reply is incomplete");
    }
}

void s3_http_send(struct s3_client *client, const struct s3_request *request, const char *url,
                  struct slice headers, struct s3_reply *reply)
{
    struct attempt attempt = {.client = client, .request = request, .reply = reply};
    struct curl_slist *list = make_headers(headers);
    *reply = (struct s3_reply){.transfer = S3_COMPLETE};
    perform(&attempt, url, list);
    curl_slist_free_all(list);
    if (request->reply_body != NULL) {
        *request->reply_body = attempt.body;
        return;
    }
    if (reply->transfer == S3_COMPLETE) {
        reply->xml = s3_xml_parse(buf_slice(&attempt.body));
    }
    buf_deinit(&attempt.body);
}

void s3_http_attempt(struct s3_client *client, const struct s3_request *request,
                     struct s3_reply *reply)
{
    const struct s3_address *address = &client->address;
    struct buf path = {0};
    struct buf url = {0};
    struct buf headers = {0};
    buf_append_format(&path, "%s", address->base_path);
    if (!request->is_for_bucket || buf_size(&path) == 0) {
        buf_append_byte(&path, '/');
    }
    if (!request->is_for_bucket) {
        s3_append_path(&path, address->prefix);
        s3_append_path(&path, request->name);
    }
    buf_append_format(&url, "%s://%s%s", address->is_https ? "https" : "http", address->host,
                      store_text_string(&path));
    if (request->query != NULL) {
        buf_append_format(&url, "?%s", request->query);
    }
    sign(client, request, store_text_string(&path), &headers);
    s3_http_send(client, request, store_text_string(&url), buf_slice(&headers), reply);
    buf_deinit(&headers);
    buf_deinit(&path);
    buf_deinit(&url);
}

void s3_http_describe(char out[S3_TEXT_BYTES], long status, const char *code, const char *message)
{
    (void)snprintf(out, S3_TEXT_BYTES, "HTTP %ld%s%.64s%s%.500s%s", status,
                   code[0] == '\0' ? "" : " ", code, message[0] == '\0' ? "" : " (", message,
                   message[0] == '\0' ? "" : ")");
}
