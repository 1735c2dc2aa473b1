/* http_data.c -- /put, /get and /delete: what is asked for as a command, its reply as JSON. */
#include <math.h>
#include <stdio.h>

#include "base/number.h"
#include "client/executor.h"
#include "net/http/http_internal.h"

/* Milliseconds that SET takes for sure; a longer time to live is as good as none. */
#define TTL_MS_MAX 1e15

static void set_command(struct http_request *request, const char *name, struct slice key,
                        void (*on_reply)(struct http_request *, const struct reply_element *))
{
    request->arguments[0] = slice_of_string(name);
    request->arguments[1] = key;
    request->arguments_count = 2;
    request->on_reply = on_reply;
}

/* ---- /get ---- */

/* The value has been measured. */
static void answer_value(struct http_request *request)
{
    struct jsonw json = http_reply_begin_value(request);
    if (request->wants_ttl && request->ttl_ms < 0) {
        jsonw_null(&json, "ttl");
    } else if (request->wants_ttl) {
        char seconds[32];
        (void)snprintf(seconds, sizeof(seconds), "%lld.%03d", (long long)(request->ttl_ms / 1000),
                       (int)(request->ttl_ms % 1000));
        jsonw_number(&json, "ttl", slice_of_string(seconds));
    }
    http_reply_end_value(request, &json);
}

static size_t measure(struct http_request *request)
{
    uint64_t before = request->value.encoded_bytes;
    if (http_value_measure(&request->value, HTTP_PIECE_BYTES)) {
        answer_value(request);
        return 0;
    }
    return (size_t)(request->value.encoded_bytes - before);
}

static void on_value(struct http_request *request, const struct reply_element *reply)
{
    if (reply->kind == REPLY_KIND_ERROR) {
        http_command_answer_error(request, reply->text);
    } else if (reply->kind != REPLY_KIND_BULK) {
        http_reply_error(request, 404, "key not found");
    } else {
        http_value_init(&request->value, session_output(request->session), reply->text,
                        request->wants_base64);
        request->on_reply = NULL;
        if (http_value_measure(&request->value, HTTP_PIECE_BYTES)) {
            answer_value(request);
        } else {
            http_request_work(request, measure);
        }
    }
}

void http_data_get(struct http_request *request)
{
    struct slice key;
    if (!http_request_query_key(request, &key) || !http_request_read_encoding(request)) {
        return;
    }
    if (!http_request_read_least_index(request)) {
        return;
    }
    request->is_local = http_query_is_true(&request->query, "local");
    request->wants_ttl = http_query_is_true(&request->query, "ttl");
    set_command(request, "GET", key, on_value);
    http_command_execute(request);
}

/* ---- /put and /delete ---- */

static void on_done(struct http_request *request, const struct reply_element *reply)
{
    if (reply->kind == REPLY_KIND_ERROR) {
        http_command_answer_error(request, reply->text);
    } else {
        http_reply_ok(request);
    }
}

/* A value that is not there is the empty string, as clients leave empty members out; but not beside
 * a member that may be a misspelt "value". False after having answered. */
static bool check_members(struct http_request *request)
{
    uint32_t next = 0;
    char text[160];
    struct slice other;
    if (http_json_has(request->body, "value") ||
        !http_ignored_find_member(request, &next, &other)) {
        return true;
    }
    (void)snprintf(text, sizeof(text), "unknown member \"%.*s\", and no \"value\"",
                   other.size < 80 ? (int)other.size : 80, (const char *)other.bytes);
    http_reply_error(request, 400, text);
    return false;
}

/* Seconds, of which fractions count. False after having answered. */
static bool read_ttl(struct http_request *request)
{
    struct slice text;
    double seconds = 0;
    enum http_json_kind kind = http_json_find(request->body, "ttl", &text);
    if (kind == HTTP_JSON_NULL) {
        return true;
    }
    if (kind != HTTP_JSON_NUMBER || !number_parse_double(text, &seconds) || seconds <= 0) {
        http_reply_error(request, 400, "ttl must be a number of seconds above 0");
        return false;
    }
    double milliseconds = fmin(fmax(round(seconds * 1000), 1), TTL_MS_MAX);
    size_t size = number_format_int64((int64_t)milliseconds, request->ttl_text);
    request->arguments[request->arguments_count++] = SLICE_LITERAL("PX");
    request->arguments[request->arguments_count++] = slice_of(request->ttl_text, size);
    return true;
}

/* The value is request->arguments[2]. */
static void execute_put(struct http_request *request)
{
    const struct executor *executor = executor_of(request->server->loop->replica);
    uint32_t bytes_max = executor_bulk_bytes_max(executor);
    if (request->arguments[2].size > bytes_max) {
        http_reply_too_large(request, "value too large", "proto-max-bulk-len", bytes_max);
        return;
    }
    if (read_ttl(request)) {
        http_command_execute(request);
    }
}

/* Takes a further piece of a value in base64. */
static size_t decode(struct http_request *request)
{
    size_t before = request->encoded.size;
    if (!http_request_decode(request)) {
        http_reply_error(request, 400, "value is not valid base64");
        return 0;
    }
    if (request->encoded.size == 0) {
        request->arguments[2] = buf_slice(&request->decoded);
        execute_put(request);
        return 0;
    }
    return before - request->encoded.size;
}

static void put_base64(struct http_request *request, struct slice text)
{
    const size_t size = text.size / 4 * 3 + 1;
    if (!http_body_may_allocate(request, size)) {
        return;
    }
    request->encoded = text;
    (void)buf_reserve(&request->decoded, size);
    if (text.size <= HTTP_PIECE_BYTES) {
        (void)decode(request);
    } else {
        http_request_work(request, decode);
    }
}

void http_data_put(struct http_request *request)
{
    struct slice key;
    struct slice value;
    struct slice encoding;
    if (!http_request_read_retry_key(request)) {
        return;
    }
    if (!http_request_member(request, "key", &key)) {
        http_reply_error(request, 400, "invalid JSON: key must be a string");
    } else if (key.size == 0) {
        http_reply_error(request, 400, "missing key");
    } else if (!check_members(request)) {
        return;
    } else if (!http_request_member(request, "value", &value)) {
        http_reply_error(request, 400, "invalid JSON: value must be a string");
    } else if (!http_request_member(request, "encoding", &encoding)) {
        http_reply_error(request, 400, "invalid JSON: encoding must be a string");
    } else {
        set_command(request, "SET", key, on_done);
        request->arguments[request->arguments_count++] = value;
        if (slice_equals(encoding, SLICE_LITERAL("base64"))) {
            put_base64(request, value);
        } else if (encoding.size == 0 || slice_equals(encoding, SLICE_LITERAL("utf-8"))) {
            execute_put(request);
        } else {
            http_reply_error(request, 400, "unknown encoding: use base64 or utf-8");
        }
    }
}

void http_data_delete(struct http_request *request)
{
    struct slice key;
    if (http_request_read_retry_key(request) && http_request_query_key(request, &key)) {
        set_command(request, "DEL", key, on_done);
        http_command_execute(request);
    }
}
