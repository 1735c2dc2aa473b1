/* http_auth.c -- who an HTTP client is: the users and passwords of AUTH, as Basic, or the password
 * of "default" as Bearer.
 *
 * RFC 7617 and RFC 6750. A name that is no user's stands for "default": programs that have to give
 * one give any.
 *
 * The first request with given credentials on a connection is a login
 * (client/auth/password_check.h), and may wait. Later requests with the same credentials are only
 * compared with this node's users. A request without credentials uses the connection's
 * certificate in the same way.
 */
#include <string.h>

#include "base/base64.h"
#include "client/auth/audit.h"
#include "client/auth/identity.h"
#include "client/auth/password_check.h"
#include "net/http/http_internal.h"

#define DEFAULT SLICE_LITERAL("default")

/* The credentials of an Authorization header of that scheme; false: it is of another one. */
static bool credentials_of(struct slice header, const char *lower_case_scheme, struct slice *out)
{
    size_t size = strlen(lower_case_scheme);
    if (header.size <= size || header.bytes[size] != ' ' ||
        !slice_is_word(slice_of(header.bytes, size), lower_case_scheme)) {
        return false;
    }
    while (size < header.size && header.bytes[size] == ' ') {
        size++;
    }
    *out = slice_of(header.bytes + size, header.size - size);
    return true;
}

/* "user:password" in base64; a password may hold colons, a user name may not. False: it is nothing
 * of the kind. */
static bool split_basic(struct slice credentials, struct buf *decoded, struct slice *user,
                        struct slice *password)
{
    if (!base64_decode(decoded, credentials)) {
        return false;
    }
    struct slice pair = buf_slice(decoded);
    const uint8_t *colon = pair.size == 0 ? NULL : memchr(pair.bytes, ':', pair.size);
    if (colon != NULL) {
        *user = slice_of(pair.bytes, (size_t)(colon - pair.bytes));
        *password = slice_of(colon + 1, pair.size - user->size - 1);
    }
    return colon != NULL;
}

static struct executor *executor_of_request(const struct http_request *request)
{
    return executor_of(request->server->loop->replica);
}

/* Sets request->user, and *password, which may point into decoded. False: there is no password. */
static bool read_credentials(struct http_request *request, struct slice header, struct buf *decoded,
                             struct slice *password)
{
    struct slice credentials;
    struct slice user = DEFAULT;
    bool has_password = credentials_of(header, "bearer", password) ||
                        (credentials_of(header, "basic", &credentials) &&
                         split_basic(credentials, decoded, &user, password));
    const struct executor *executor = executor_of_request(request);
    bool may_be_user = executor_knows_user(executor, user) || executor_lacks_users(executor);
    buf_clear(&request->user);
    buf_append_slice(&request->user, may_be_user ? user : DEFAULT);
    return has_password;
}

static bool is_admitted(const struct http_request *request)
{
    return executor_admits(executor_of_request(request),
                           connection_has_certificate(&request->connection->socket));
}

static bool needs_no_password(const struct http_request *request)
{
    return slice_equals(buf_slice(&request->user), DEFAULT) && is_admitted(request) &&
           !executor_lacks_users(executor_of_request(request));
}

/* Whether the connection has logged in with these credentials, and they are still right. */
static bool is_logged_in(struct http_request *request, struct slice header)
{
    if (!slice_equals(header, buf_slice(&request->connection->credentials))) {
        return false;
    }
    struct buf decoded = {0};
    struct slice password = {0};
    bool has_password = read_credentials(request, header, &decoded, &password);
    bool is_right = needs_no_password(request) ||
                    (has_password && executor_accepts(executor_of_request(request),
                                                      buf_slice(&request->user), password));
    buf_deinit(&decoded);
    return is_right;
}

/* The login waits in a session of its own, like a command. */
static void begin_login(struct http_request *request)
{
    const struct session_options options = {
        .kind = SESSION_HTTP,
        .owner = request,
        .address = request->connection->address,
        .local_address = "http",
        .has_certificate = connection_has_certificate(&request->connection->socket),
        .descriptor = -1};
    request->session = session_open(executor_of_request(request), &options);
    request->is_logging_in = true;
    http_request_defer(request);
}

static enum password_verdict log_in(struct http_request *request, struct slice header)
{
    if (!request->is_logging_in) {
        begin_login(request);
    }
    if (password_check_waits(request->session)) {
        return PASSWORD_WAITS;
    }
    struct buf decoded = {0};
    struct slice password = {0};
    bool has_password = read_credentials(request, header, &decoded, &password);
    enum password_verdict verdict = PASSWORD_RIGHT;
    if (!needs_no_password(request)) {
        /* No user has the empty name, so a header without a password is always wrong. */
        struct slice user = has_password ? buf_slice(&request->user) : SLICE_LITERAL("");
        verdict = password_check_decide(request->session, user, has_password ? password : header);
    }
    buf_deinit(&decoded);
    if (verdict != PASSWORD_WAITS) {
        request->is_logging_in = false;
        http_request_end_session(request);
    }
    return verdict;
}

void http_note_refusal(const struct http_request *request, const char *reason)
{
    const struct audit_refusal refusal = {.via = "http",
                                          .address = request->connection->address,
                                          .user = buf_slice(&request->user),
                                          .reason = reason};
    audit_note_refusal(executor_of(request->server->loop->replica), &refusal);
}

static void ask_for_password(struct http_request *request, const char *reason)
{
    http_reply_header(request, "WWW-Authenticate", "Basic realm=\"quorum\", charset=\"UTF-8\"");
    http_reply_error(request, 401, reason);
}

static bool check_anonymous(struct http_request *request)
{
    if (is_admitted(request)) {
        buf_append_slice(&request->user, DEFAULT);
        return true;
    }
    http_note_refusal(request, "authentication required");
    const char *reason = executor_explain_refusal(executor_of_request(request));
    ask_for_password(request, reason != NULL ? reason : "authentication required");
    return false;
}

static enum password_verdict log_in_by_certificate(struct http_request *request)
{
    struct http_connection *connection = request->connection;
    if (!request->is_logging_in) {
        begin_login(request);
        certificate_login_begin(request->session, &request->server->loop->certificates,
                                &connection->socket);
    }
    const enum password_verdict verdict = certificate_login_is_pending(request->session)
                                              ? certificate_login_continue(request->session)
                                              : PASSWORD_WRONG;
    connection->is_certificate_checked = verdict == PASSWORD_RIGHT || verdict == PASSWORD_WRONG;
    buf_clear(&connection->certified_user);
    if (verdict == PASSWORD_RIGHT) {
        buf_append_slice(&connection->certified_user, login_name(request->session));
    }
    if (verdict != PASSWORD_WAITS) {
        request->is_logging_in = false;
        http_request_end_session(request);
    }
    return verdict;
}

static bool check_certified(struct http_request *request)
{
    const struct http_connection *connection = request->connection;
    const struct buf *user = &connection->certified_user;
    const bool is_revoked =
        buf_size(user) > 0 &&
        !certificate_login_accepts(executor_of_request(request), buf_slice(user));
    if ((!connection->is_certificate_checked || is_revoked) &&
        log_in_by_certificate(request) == PASSWORD_NO_USERS) {
        http_reply_error(request, 503, CERTIFICATE_NO_USERS_REFUSAL);
        return false;
    }
    if (buf_size(user) == 0) {
        return !request->is_logging_in && check_anonymous(request);
    }
    buf_append_slice(&request->user, buf_slice(user));
    return true;
}

bool http_auth_check(struct http_request *request)
{
    struct http_connection *connection = request->connection;
    struct http_server *server = request->server;
    struct slice header = slice_of(NULL, 0);
    if (!http_request_header(request, "authorization", &header) || header.size == 0) {
        return connection_has_certificate(&connection->socket) ? check_certified(request)
                                                               : check_anonymous(request);
    }
    if (!request->is_logging_in && is_logged_in(request, header)) {
        return true;
    }
    buf_clear(&connection->credentials);
    switch (log_in(request, header)) {
    case PASSWORD_RIGHT:
        buf_append_slice(&connection->credentials, header);
        return true;
    case PASSWORD_WRONG:
        client_warn(&server->warnings, server->loop->now_ms, connection->address,
                    "HTTP: wrong password");
        ask_for_password(request, AUDIT_WRONG_PASSWORD);
        break;
    case PASSWORD_NOT_CHECKED:
        http_reply_error(request, 429, PASSWORD_REFUSAL);
        break;
    case PASSWORD_NO_USERS:
        http_reply_error(request, 503, PASSWORD_NO_USERS_REFUSAL);
        break;
    case PASSWORD_NO_CERTIFICATE:
        ask_for_password(request, PASSWORD_NO_CERTIFICATE_REFUSAL);
        break;
    case PASSWORD_WAITS:
        break;
    }
    return false;
}

bool http_auth_check_right(struct http_request *request, enum command_id right)
{
    char error[EXECUTOR_REFUSAL_BYTES];
    if (right == COMMAND_ID_COUNT || /* also before there is a replica */
        executor_allows(executor_of(request->server->loop->replica), buf_slice(&request->user),
                        right, error)) {
        return true;
    }
    http_note_refusal(request, error);
    http_reply_error(request, 403, error);
    return false;
}
