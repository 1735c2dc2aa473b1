/* http_request.c -- one request: its parts, its life while the answer is owed. */
#include <string.h>

#include "base/base64.h"
#include "base/mem.h"
#include "base/number.h"
#include "client/stats/memory_sample.h"
#include "net/http/http_internal.h"
#include "net/http/http_line.h"

/* ---- The head ---- */

static enum http_method method_of(struct slice name)
{
    static const struct {
        const char *name;
        enum http_method method;
    } METHODS[] = {
        {"GET", HTTP_GET}, {"POST", HTTP_POST}, {"HEAD", HTTP_HEAD}, {"OPTIONS", HTTP_OPTIONS}};
    for (size_t i = 0; i < sizeof(METHODS) / sizeof(METHODS[0]); i++) {
        if (slice_equals(name, slice_of_string(METHODS[i].name))) {
            return METHODS[i].method;
        }
    }
    return HTTP_OTHER;
}

/* Takes a line off lines, which has one. */
static struct slice take_line(struct slice *lines)
{
    const uint8_t *end = memchr(lines->bytes, '\n', lines->size);
    size_t size = (size_t)(end - lines->bytes) + 1;
    struct slice line = slice_of(lines->bytes, size - 2);
    *lines = slice_of(lines->bytes + size, lines->size - size);
    return line;
}

bool http_request_header(const struct http_request *request, const char *lower_case_name,
                         struct slice *value)
{
    size_t name_bytes = strlen(lower_case_name);
    struct slice lines = request->headers;
    while (lines.size > 2) {
        struct slice line = take_line(&lines);
        struct slice name;
        if (line.size > name_bytes && line.bytes[name_bytes] == ':' &&
            slice_is_word(slice_of(line.bytes, name_bytes), lower_case_name)) {
            return http_line_parse_header(line, &name, value) == NULL;
        }
    }
    return false;
}

static void read_head(struct http_request *request, struct slice head)
{
    struct http_request_line line;
    struct http_target target;
    request->headers = head;
    struct slice first = take_line(&request->headers);
    if (!http_line_parse_request(first, &line) || http_line_parse_target(&line, &target) != NULL) {
        return; /* http_front has let neither through */
    }
    request->method = method_of(line.method);
    request->path = target.path;
    request->query_text = target.query;
    request->authority = target.authority;
    if (target.authority.size == 0) {
        (void)http_request_header(request, "host", &request->authority);
    }
}

/* ---- Life ---- */

struct http_request *http_request_create(struct http_connection *connection, struct slice head)
{
    struct http_request *request = mem_alloc_zeroed(1, sizeof(*request) + head.size);
    request->server = connection->server;
    request->connection = connection;
    list_init(&request->link);
    list_init(&request->work_link);
    if (head.size > 0) {
        memcpy(request->head, head.bytes, head.size);
        read_head(request, slice_of(request->head, head.size));
    }
    return request;
}

void http_request_read_json(struct http_request *request, enum http_body kind)
{
    request->body = mem_alloc(sizeof(*request->body));
    if (kind == HTTP_BODY_WORDS) {
        http_json_init_words(request->body);
    } else {
        http_json_init(request->body);
    }
}

void http_request_forget_body(struct http_request *request)
{
    if (request->body != NULL) {
        http_json_deinit(request->body);
        mem_free(request->body);
        request->body = NULL;
    }
    buf_deinit(&request->decoded);
    buf_deinit(&request->words);
}

void http_request_end_session(struct http_request *request)
{
    http_request_end_deferral(request);
    if (request->session != NULL) {
        session_close(request->session);
        request->session = NULL;
    }
}

void http_request_destroy(struct http_request *request)
{
    if (request->stream != NULL) {
        request->stream->on_gone(request);
    }
    http_request_end_session(request);
    list_remove(&request->work_link);
    request->connection->request = NULL;
    http_request_forget_body(request);
    http_value_deinit(&request->value);
    http_tree_deinit(&request->tree);
    memory_sample_destroy(request->memory_sample);
    http_query_deinit(&request->query);
    buf_deinit(&request->extra);
    buf_deinit(&request->ignored);
    buf_deinit(&request->user);
    mem_free(request);
}

void http_request_defer(struct http_request *request)
{
    struct http_server *server = request->server;
    request->deadline_ms = server->loop->now_ms + HTTP_ANSWER_MS_MAX;
    list_push_back(&server->deferred, &request->link);
    server->deferred_count++;
}

void http_request_end_deferral(struct http_request *request)
{
    if (!list_is_empty(&request->link)) {
        list_remove(&request->link);
        request->server->deferred_count--;
    }
}

void http_request_work(struct http_request *request, size_t (*work)(struct http_request *request))
{
    static const struct timeval AT_ONCE = {0};
    request->work = work;
    list_remove(&request->work_link);
    list_push_back(&request->server->working, &request->work_link);
    (void)event_add(request->server->work_event, &AT_ONCE);
}

/* ---- What was asked for ---- */

bool http_request_query_key(struct http_request *request, struct slice *key)
{
    struct slice found = slice_of(NULL, 0);
    uint32_t count = http_query_find(&request->query, "key", &found);
    if (count > 1) {
        http_reply_error(request, 400, "repeated key");
        return false;
    }
    if (found.size == 0) {
        http_reply_error(request, 400, "missing key");
        return false;
    }
    *key = found;
    return true;
}

bool http_request_read_encoding(struct http_request *request)
{
    struct slice encoding = slice_of(NULL, 0);
    (void)http_query_find(&request->query, "encoding", &encoding);
    request->wants_base64 = slice_equals(encoding, SLICE_LITERAL("base64"));
    if (encoding.size > 0 && !request->wants_base64 &&
        !slice_equals(encoding, SLICE_LITERAL("utf-8"))) {
        http_reply_error(request, 400, "unknown encoding: use base64 or utf-8");
        return false;
    }
    return true;
}

bool http_request_read_least_index(struct http_request *request)
{
    struct slice text = {0};
    if (http_query_find(&request->query, "index", &text) == 0 ||
        number_parse_uint64(text, &request->least_index)) {
        return true;
    }
    http_reply_error(request, 400,
                     "index must be a number, as returned in the X-Quorum-Index header");
    return false;
}

bool http_request_read_retry_key(struct http_request *request)
{
    struct slice key;
    if (!http_request_header(request, "idempotency-key", &key)) {
        return true;
    }
    if (key.size >= 2 && key.bytes[0] == '"' && key.bytes[key.size - 1] == '"') {
        key = slice_of(key.bytes + 1, key.size - 2);
    }
    if (key.size == 0 || key.size > LIMIT_RETRY_ID_BYTES) {
        http_reply_error(request, 400, "Idempotency-Key must have 1 to 128 bytes");
        return false;
    }
    request->retry_key = key;
    return true;
}

bool http_request_decode(struct http_request *request)
{
    struct slice *rest = &request->encoded;
    struct slice piece = *rest;
    if (piece.size > HTTP_PIECE_BYTES) {
        piece.size = HTTP_PIECE_BYTES;
    }
    bool is_last = piece.size == rest->size;
    *rest = slice_of(rest->bytes + piece.size, rest->size - piece.size);
    return base64_decode(&request->decoded, piece) &&
           (is_last || piece.bytes[piece.size - 1] != '=');
}

bool http_request_member(const struct http_request *request, const char *name, struct slice *text)
{
    enum http_json_kind kind = http_json_find(request->body, name, text);
    return kind == HTTP_JSON_STRING || kind == HTTP_JSON_NULL;
}

bool http_request_flag(const struct http_request *request, const char *name, bool *flag)
{
    struct slice text;
    enum http_json_kind kind = http_json_find(request->body, name, &text);
    *flag = kind == HTTP_JSON_TRUE;
    return *flag || kind == HTTP_JSON_FALSE || kind == HTTP_JSON_NULL;
}
