/* http_reply.c -- answers: a JSON body, the headers around it, and the request's end. */
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/number.h"
#include "net/http/http_internal.h"

static const char *reason_of(int status)
{
    static const struct {
        int status;
        const char *reason;
    } REASONS[] = {
        {200, "OK"},
        {304, "Not Modified"},
        {307, "Temporary Redirect"},
        {400, "Bad Request"},
        {401, "Unauthorized"},
        {403, "Forbidden"},
        {404, "Not Found"},
        {405, "Method Not Allowed"},
        {408, "Request Timeout"},
        {409, "Conflict"},
        {410, "Gone"},
        {413, "Content Too Large"},
        {414, "URI Too Long"},
        {415, "Unsupported Media Type"},
        {417, "Expectation Failed"},
        {421, "Misdirected Request"},
        {422, "Unprocessable Content"},
        {429, "Too Many Requests"},
        {431, "Request Header Fields Too Large"},
        {500, "Internal Server Error"},
        {501, "Not Implemented"},
        {503, "Service Unavailable"},
        {504, "Gateway Timeout"},
        {505, "HTTP Version Not Supported"},
        {507, "Insufficient Storage"},
    };
    for (size_t i = 0; i < sizeof(REASONS) / sizeof(REASONS[0]); i++) {
        if (REASONS[i].status == status) {
            return REASONS[i].reason;
        }
    }
    return "Error";
}

void http_reply_header(struct http_request *request, const char *name, const char *value)
{
    buf_append_format(&request->extra, "%s: %s\r\n", name, value);
}

/* ---- The head ---- */

/* "Date: ...", made once a second. */
static struct slice date_line(struct http_server *server)
{
    static const char *const DAYS[] = {"Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"};
    static const char *const MONTHS[] = {"Jan", "Feb", "Mar", "Apr", "May", "Jun",
                                         "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"};
    time_t now = (time_t)(server->loop->wall_ms / 1000);
    if (now != server->date_s) {
        struct tm parts;
        (void)gmtime_r(&now, &parts);
        (void)snprintf(server->date, sizeof(server->date),
                       "Date: %s, %02d %s %d %02d:%02d:%02d GMT\r\n", DAYS[parts.tm_wday],
                       parts.tm_mday, MONTHS[parts.tm_mon], parts.tm_year + 1900, parts.tm_hour,
                       parts.tm_min, parts.tm_sec);
        server->date_s = now;
    }
    return slice_of_string(server->date);
}

static void put_text(struct buf *out, const char *text)
{
    buf_append(out, text, strlen(text));
}

static void put_number(struct buf *out, uint64_t number)
{
    char digits[NUMBER_INT64_BYTES];
    buf_append(out, digits, number_format_uint64(number, digits));
}

/* Whether the connection ends with this answer; from here on no further request is read. */
static bool decide_closing(const struct http_request *request)
{
    struct http_connection *connection = request->connection;
    const struct http_front *front = &connection->front;
    /* Whoever waits for a word and gets an answer may send the body or not. */
    bool is_unclear = front->head.expects_continue && http_front_is_in_body(front);
    connection->is_closing =
        connection->is_closing || front->is_last || is_unclear || request->server->is_draining;
    return connection->is_closing;
}

void http_reply_head(struct http_request *request, int status, uint64_t body_bytes)
{
    bool is_endless = body_bytes == HTTP_BYTES_UNKNOWN;
    struct buf *out = &request->connection->output;
    bool is_old = request->connection->front.head.is_old;
    put_text(out, is_old ? "HTTP/1.0 " : "HTTP/1.1 ");
    put_number(out, (uint64_t)status);
    buf_append_byte(out, ' ');
    put_text(out, reason_of(status));
    put_text(out, "\r\nContent-Type: ");
    put_text(out, request->type == NULL ? "application/json" : request->type);
    put_text(out, "\r\nX-Content-Type-Options: nosniff\r\nCache-Control: ");
    put_text(out, request->is_kept ? "no-cache\r\n" : "no-store\r\n");
    if (request->answered_index != 0) {
        put_text(out, "X-Quorum-Index: ");
        put_number(out, request->answered_index);
        put_text(out, "\r\n");
    }
    buf_append_slice(out, buf_slice(&request->extra));
    buf_append_slice(out, date_line(request->server));
    if (!is_endless) {
        put_text(out, "Content-Length: ");
        put_number(out, body_bytes);
        put_text(out, "\r\n");
    } else if (is_old) {
        request->connection->is_closing = true; /* what ends the body */
    } else {
        put_text(out, "Transfer-Encoding: chunked\r\n");
    }
    put_text(out, decide_closing(request) ? "Connection: close\r\n\r\n"
                  : is_old                ? "Connection: keep-alive\r\n\r\n"
                                          : "\r\n");
}

/* ---- Bodies ---- */

static void end_request(struct http_request *request)
{
    struct http_connection *connection = request->connection;
    connection->is_skipping = http_front_is_in_body(&connection->front);
    http_request_destroy(request);
}

void http_reply_scratch(struct http_request *request, int status)
{
    struct buf *body = &request->server->scratch;
    buf_append_byte(body, '\n');
    http_reply_head(request, status, buf_size(body));
    if (request->method != HTTP_HEAD) {
        buf_append_slice(&request->connection->output, buf_slice(body));
    }
    buf_clear(body);
    end_request(request);
}

void http_reply_content(struct http_request *request, int status, struct slice content)
{
    http_reply_head(request, status, content.size);
    if (request->method != HTTP_HEAD && status != 304) {
        buf_append_slice(&request->connection->output, content);
    }
    end_request(request);
}

struct jsonw http_reply_begin(struct http_request *request)
{
    struct jsonw json = jsonw_to(&request->server->scratch);
    buf_clear(json.out);
    jsonw_begin_object(&json, NULL);
    return json;
}

void http_reply_close_object(const struct http_request *request, struct jsonw *json)
{
    jsonw_members(json, buf_slice(&request->ignored));
    jsonw_end_object(json);
}

void http_reply_end(struct http_request *request, struct jsonw *json, int status)
{
    http_reply_close_object(request, json);
    http_reply_scratch(request, status);
}

/* The text before the value goes to server->scratch, and the text after it to connection->tail. */
struct jsonw http_reply_begin_value(struct http_request *request)
{
    struct jsonw json = http_reply_begin(request);
    jsonw_bool(&json, "ok", true);
    jsonw_begin_string(&json, "value");
    json.out = &request->connection->tail;
    jsonw_end_string(&json);
    if (request->value.is_base64) {
        jsonw_text(&json, "encoding", "base64");
    }
    return json;
}

void http_reply_end_value(struct http_request *request, struct jsonw *json)
{
    struct http_connection *connection = request->connection;
    struct slice before = buf_slice(&request->server->scratch);
    struct buf *tail = &connection->tail;
    http_reply_close_object(request, json);
    buf_append_byte(tail, '\n');
    http_reply_head(request, 200, before.size + request->value.encoded_bytes + buf_size(tail));
    if (request->method == HTTP_HEAD) {
        buf_deinit(tail);
    } else {
        buf_append_slice(&connection->output, before);
        connection->value = request->value;
        request->value = (struct http_value){0};
        connection->is_writing_value = true;
        http_connection_write_value(connection);
    }
    end_request(request);
}

void http_reply_ok(struct http_request *request)
{
    struct jsonw json = http_reply_begin(request);
    jsonw_bool(&json, "ok", true);
    http_reply_end(request, &json, 200);
}

struct jsonw http_reply_begin_error(struct http_request *request, struct slice text)
{
    struct jsonw json = http_reply_begin(request);
    jsonw_bool(&json, "ok", false);
    jsonw_string(&json, "error", text);
    return json;
}

void http_reply_detail(struct http_request *request, int status, const char *text,
                       const char *detail)
{
    struct jsonw json = http_reply_begin_error(request, slice_of_string(text));
    if (detail != NULL) {
        jsonw_text(&json, "detail", detail);
    }
    http_reply_end(request, &json, status);
}

void http_reply_error(struct http_request *request, int status, const char *text)
{
    http_reply_detail(request, status, text, NULL);
}

void http_reply_error_with_leader(struct http_request *request, int status, struct slice text)
{
    struct replica_status replica;
    replica_get_status(request->server->loop->replica, &replica);
    struct jsonw json = http_reply_begin_error(request, text);
    if (replica.leader_name[0] != '\0') {
        jsonw_text(&json, "leader", replica.leader_name);
    }
    http_reply_end(request, &json, status);
}

void http_reply_and_close(struct http_request *request, int status, const char *text)
{
    request->connection->is_closing = true;
    http_reply_error(request, status, text);
}

void http_reply_too_large(struct http_request *request, const char *text, const char *option,
                          uint64_t bytes_max)
{
    char detail[160];
    struct http_server *server = request->server;
    (void)snprintf(detail, sizeof(detail), "HTTP: %s, %s is %llu", text, option,
                   (unsigned long long)bytes_max);
    client_warn(&server->warnings, server->loop->now_ms, request->connection->address, detail);
    (void)snprintf(detail, sizeof(detail), "%s is %llu bytes: raise it on all nodes, or send less",
                   option, (unsigned long long)bytes_max);
    http_reply_detail(request, 413, text, detail);
}
