/* http_command.c -- the routes that are commands: at the executor's door, and back with the reply.
 *
 * A request opens a session of its own, offers one command, and waits in server->deferred. Each
 * time its session is touched it either offers again (the executor was full, or the command goes on
 * for a while) or, when the one reply is whole, answers. The reply's class decides the status: done
 * 200, provably not done 503, outcome unknown 504.
 */
#include <stdio.h>
#include <string.h>

#include "net/http/http_internal.h"
#include "wire/reply_reader.h"

enum { LOCAL_TEXT_BYTES = 16 };

/* ---- Redirects, for those who ask for them ---- */

/* Nothing but "host:port" may get into a header and a client's next request. */
static bool is_plain_address(const char *address)
{
    static const char LETTERS[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                  "0123456789.-_:[]";
    return address[0] != '\0' && address[strspn(address, LETTERS)] == '\0';
}

static bool has_tls(const struct http_request *request)
{
    return request->connection->socket.tls != NULL;
}

bool http_command_can_redirect(const struct http_request *request, const char *http_address)
{
    return !has_tls(request) && is_plain_address(http_address);
}

void http_command_redirect(struct http_request *request, struct jsonw *json, const char *address)
{
    struct buf location;
    buf_init(&location);
    buf_append_format(&location, "%s://%s", has_tls(request) ? "https" : "http", address);
    buf_append_slice(&location, request->path);
    buf_append_byte(&location, '?');
    http_query_encode(&request->query, &location);
    jsonw_string(json, "redirect", buf_slice(&location));
    buf_append_byte(&location, '\0');
    http_reply_header(request, "Location", (const char *)buf_slice(&location).bytes);
    buf_deinit(&location);
    http_reply_end(request, json, 307);
}

/* True: carry on here. False: answered with a redirect or with why there is none. */
static bool pass_redirect(struct http_request *request)
{
    if (request->is_local || !http_query_is_true(&request->query, "redirect")) {
        return true;
    }
    struct replica_status replica;
    replica_get_status(request->server->loop->replica, &replica);
    if (replica.raft.role == RAFT_LEADER) {
        return true;
    }
    const struct peer_node_info *leader =
        replica_peer_info(request->server->loop->replica, replica.raft.leader);
    const char *https_address = leader == NULL ? "" : leader->https_address;
    const char *address = has_tls(request) ? https_address : replica.leader_http_address;
    /* A redirect never changes the scheme. If the leader does not offer it, this node answers. */
    if (leader != NULL && address[0] == '\0' && (has_tls(request) || leader->is_http_closed)) {
        return true;
    }
    if (replica.raft.leader == RAFT_ID_NONE || !is_plain_address(address)) {
        http_reply_error_with_leader(request, 503,
                                     replica.raft.leader == RAFT_ID_NONE
                                         ? SLICE_LITERAL("no leader")
                                         : SLICE_LITERAL("the leader's HTTP address is unknown"));
        return false;
    }
    struct jsonw json = http_reply_begin_error(request, SLICE_LITERAL("not leader"));
    jsonw_text(&json, "leader", replica.leader_name);
    http_command_redirect(request, &json, address);
    return false;
}

/* ---- To the executor ---- */

/* Whether the session is in the database that the request is for. If not, the error is its answer,
 * or it is to be tried again. */
static bool has_selected(struct http_request *request)
{
    struct executor *executor = executor_of(request->server->loop->replica);
    struct buf *output = session_output(request->session);
    const struct slice select[] = {SLICE_LITERAL("SELECT"), request->database};
    if (request->database.size == 0) {
        return true;
    }
    if (executor_execute(executor, request->session, select, 2) == EXECUTE_STALLED) {
        return false;
    }
    if (!slice_equals(buf_slice(output), SLICE_LITERAL("+OK\r\n"))) {
        request->is_taken = true;
        return false;
    }
    buf_clear(output);
    request->database = slice_of(NULL, 0);
    return true;
}

/* Offers what has not been taken yet; if that is not all it is offered again when the session is
 * touched. */
static void offer(struct http_request *request)
{
    struct executor *executor = executor_of(request->server->loop->replica);
    if (request->wants_ttl && !request->has_asked_ttl) {
        /* Both are answered from one state: they are reads of one session, taken in one turn.
         * If they are forwarded, they share one call, which cannot stop after the short reply. */
        const struct slice ttl[] = {SLICE_LITERAL("PTTL"), request->arguments[1]};
        if (executor_execute(executor, request->session, ttl, 2) == EXECUTE_STALLED) {
            return;
        }
        request->has_asked_ttl = true;
    }
    if (!has_selected(request)) {
        return;
    }
    size_t words_count = buf_size(&request->words) / sizeof(struct slice);
    const struct slice *words =
        (const struct slice *)(const void *)buf_slice(&request->words).bytes;
    if (executor_execute(executor, request->session, words_count > 0 ? words : request->arguments,
                         words_count > 0 ? (uint32_t)words_count : request->arguments_count) ==
        EXECUTE_TAKEN) {
        request->is_taken = true;
        http_request_forget_body(request);
    }
}

void http_command_execute(struct http_request *request)
{
    if (!pass_redirect(request)) {
        return;
    }
    struct http_server *server = request->server;
    char local[LOCAL_TEXT_BYTES];
    (void)snprintf(local, sizeof(local), "http:%u", (unsigned)http_server_port(server, DOOR_PLAIN));
    const struct session_options options = {
        .kind = SESSION_HTTP,
        .owner = request,
        .address = request->connection->address,
        .local_address = local,
        .descriptor = -1,
        .user = buf_slice(&request->user),
        .is_local_reader = request->is_local,
        .has_certificate = connection_has_certificate(&request->connection->socket),
        .stays_on_shard = request->stays_on_shard,
        .skipped_shards = request->skipped_shards,
        .retry_id = request->retry_key,
        .least_index = request->least_index,
    };
    request->session = session_open(executor_of(server->loop->replica), &options);
    if (request->on_output != NULL) {
        session_set_output_bounds(request->session, SIZE_MAX, server->options.body_bytes_max);
    }
    http_request_defer(request);
    offer(request);
}

/* ---- From the executor ---- */

static bool has_code(struct slice error, const char *code)
{
    size_t size = strlen(code);
    return error.size >= size && memcmp(error.bytes, code, size) == 0 &&
           (error.size == size || error.bytes[size] == ' ');
}

int http_command_status(struct slice error)
{
    static const struct {
        const char *code;
        int status;
    } CODES[] = {
        {"WRONGTYPE", 409},    {"CLUSTERDOWN", 503},    {"UNKNOWN", 504},    {"OOM", 507},
        {"TRYAGAIN", 503},     {"LOADING", 503},        {"MISCONF", 503},    {"READONLY", 503},
        {"BUSY", 503},         {"DISKFULL", 503},       {"NOPERM", 403},     {"NOAUTH", 401},
        {"MEMBEREXISTS", 409}, {"CHANGING", 409},       {"NOMEMBER", 404},   {"LASTVOTER", 409},
        {"GONE", 410},         {"REUSED", 422},         {"DONE", 409},       {"FORGOTTEN", 409},
        {"NOTCAUGHTUP", 409},  {"TOOMANYMEMBERS", 409}, {"NOQUORUM", 409},   {"NOREPLICAS", 503},
        {"WRONGSHARD", 421},   {"CROSSSLOT", 400},      {"MASTERDOWN", 503},
    };
    for (size_t i = 0; i < sizeof(CODES) / sizeof(CODES[0]); i++) {
        if (has_code(error, CODES[i].code)) {
            return CODES[i].status;
        }
    }
    /* "ERR": the command was refused for what it asks (a value over a limit). */
    return has_code(error, "ERR") ? 400 : 500;
}

void http_command_answer_error(struct http_request *request, struct slice error)
{
    int status = http_command_status(error);
    if (status == 503 || status == 504) {
        http_reply_error_with_leader(request, status, error);
        return;
    }
    if (status == 421) {
        http_shards_misdirected(request, error);
        return;
    }
    struct jsonw json = http_reply_begin_error(request, error);
    http_reply_end(request, &json, status);
}

/* Reads one reply off the front of output; false: it is not whole yet. */
static bool take_reply(struct slice *output, struct reply_element *reply)
{
    struct slice whole = reply_take_whole(output);
    if (whole.size == 0) {
        return false;
    }
    *reply = reply_take(&whole);
    return true;
}

void http_command_serve(struct http_request *request)
{
    struct session *session = request->session;
    struct slice output = buf_slice(session_output(session));
    struct reply_element ttl = {0};
    struct reply_element reply;
    if (request->stream != NULL) {
        session_refill(session);
        request->stream->on_room(request);
        return;
    }
    if (request->on_output != NULL) {
        if (request->is_taken && session_unanswered(session) == 0 &&
            (output.size > 0 || session_is_cut(session))) {
            request->on_output(request);
            return;
        }
    } else if (request->on_reply == NULL) {
        return; /* it has the reply, and works on it */
    } else if ((!request->wants_ttl || take_reply(&output, &ttl)) && take_reply(&output, &reply)) {
        request->ttl_ms = ttl.kind == REPLY_KIND_INTEGER ? ttl.integer : -1;
        request->answered_index = session_answered_index(session);
        request->on_reply(request, &reply);
        return;
    }
    if (session_is_killed(session) || session_is_closing(session)) {
        http_command_expire(request);
        return;
    }
    if (!request->is_taken) {
        offer(request);
    }
}

void http_command_expire(struct http_request *request)
{
    if (request->is_taken || request->acts_when_offered) {
        http_reply_error_with_leader(
            request, 504,
            SLICE_LITERAL(
                "UNKNOWN the request timed out, and it may or may not have been executed"));
    } else {
        http_reply_error_with_leader(request, 503,
                                     SLICE_LITERAL("BUSY the request was not executed: try again"));
    }
}
