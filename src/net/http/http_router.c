/* http_router.c -- which path answers to which method, and what every request passes first. */
#include "net/http/http_internal.h"

#define GET_ONLY HTTP_GET | HTTP_HEAD, "GET, HEAD", "use GET"
#define POST_ONLY HTTP_POST, "POST", "use POST"
/* The route is a command, and judged as such; or it needs no right. */
#define BY_ITSELF COMMAND_ID_COUNT

/* What the server as a whole understands (RFC 9110, section 9.3.7). */
static void answer_options(struct http_request *request)
{
    http_reply_header(request, "Allow", "GET, HEAD, POST, OPTIONS");
    http_reply_ok(request);
}

static const struct http_route ROUTES[] = {
    {"/get", GET_ONLY, HTTP_GUARDED, BY_ITSELF, HTTP_BODY_NONE, http_data_get},
    {"/put", POST_ONLY, HTTP_GUARDED, BY_ITSELF, HTTP_BODY_OBJECT, http_data_put},
    {"/delete", POST_ONLY, HTTP_GUARDED, BY_ITSELF, HTTP_BODY_NONE, http_data_delete},
    {"/cmd", POST_ONLY, HTTP_GUARDED, BY_ITSELF, HTTP_BODY_WORDS, http_any_command},
    {"/changes", GET_ONLY, HTTP_GUARDED, BY_ITSELF, HTTP_BODY_NONE, http_changes},
    {"/backup", GET_ONLY, HTTP_GUARDED, COMMAND_QUORUM_BACKUP, HTTP_BODY_NONE, http_backup},
    {"/status", GET_ONLY, HTTP_GUARDED, COMMAND_INFO, HTTP_BODY_NONE, http_status_status},
    {"/health", GET_ONLY, HTTP_PUBLIC, BY_ITSELF, HTTP_BODY_NONE, http_status_health},
    {"/version", GET_ONLY, HTTP_PUBLIC, BY_ITSELF, HTTP_BODY_NONE, http_status_version},
    {"/openapi.json", GET_ONLY, HTTP_PUBLIC, BY_ITSELF, HTTP_BODY_NONE, http_openapi},
    {"/metrics", GET_ONLY, HTTP_GUARDED, COMMAND_INFO, HTTP_BODY_NONE, http_metrics},
    {"/history", GET_ONLY, HTTP_GUARDED, COMMAND_INFO, HTTP_BODY_NONE, http_history},
    {"/memory", GET_ONLY, HTTP_GUARDED, COMMAND_SCAN, HTTP_BODY_NONE, http_memory},
    {"/livez", GET_ONLY, HTTP_PROBE, BY_ITSELF, HTTP_BODY_NONE, http_health_live},
    {"/readyz", GET_ONLY, HTTP_PROBE, BY_ITSELF, HTTP_BODY_NONE, http_health_ready},
    {"/cluster/members", GET_ONLY, HTTP_GUARDED, COMMAND_QUORUM_MEMBERS, HTTP_BODY_NONE,
     http_members_list},
    {"/cluster/shards", GET_ONLY, HTTP_GUARDED, COMMAND_QUORUM_SHARDS, HTTP_BODY_NONE,
     http_shards_list},
    {"/cluster/add", POST_ONLY, HTTP_GUARDED, BY_ITSELF, HTTP_BODY_OBJECT, http_members_add},
    {"/cluster/remove", POST_ONLY, HTTP_GUARDED, BY_ITSELF, HTTP_BODY_OBJECT, http_members_remove},
    {"/cluster/promote", POST_ONLY, HTTP_GUARDED, BY_ITSELF, HTTP_BODY_OBJECT,
     http_members_promote},
    {"/cluster/demote", POST_ONLY, HTTP_GUARDED, BY_ITSELF, HTTP_BODY_OBJECT, http_members_demote},
    {"*", HTTP_OPTIONS, "OPTIONS", "use OPTIONS", HTTP_PUBLIC, BY_ITSELF, HTTP_BODY_NONE,
     answer_options},
};

static const struct http_route CONSOLE = {NULL,      GET_ONLY,       HTTP_PROBE,
                                          BY_ITSELF, HTTP_BODY_NONE, http_console};

static const struct http_route *find_route(const struct http_request *request)
{
    for (size_t i = 0; i < sizeof(ROUTES) / sizeof(ROUTES[0]); i++) {
        if (slice_equals(request->path, slice_of_string(ROUTES[i].path))) {
            return &ROUTES[i];
        }
    }
    return http_console_has(request) ? &CONSOLE : NULL;
}

/* Whether this client may talk to us; false after having answered. */
static bool admits(struct http_request *request, enum http_access access)
{
    if (access == HTTP_PROBE) {
        return true;
    }
    if (request->server->loop->replica == NULL) {
        http_reply_error(
            request, 503,
            "LOADING this node is still reading its data, or is waiting for disk space "
            "or for its peers to bootstrap the cluster");
        return false;
    }
    return http_check_protected_mode(request) &&
           (access == HTTP_PUBLIC || http_auth_check(request));
}

static bool is_health_check(const struct http_route *route)
{
    return route != NULL &&
           (route->handle == http_health_live || route->handle == http_health_ready ||
            route->handle == http_status_health);
}

/* The order: may this client talk to us, is there such a thing, may it be done so. */
static void check_head(struct http_request *request)
{
    const struct http_route *route = find_route(request);
    if (!admits(request, route == NULL ? HTTP_GUARDED : route->access)) {
        return;
    }
    if (route == NULL) {
        http_reply_detail(request, 404, "not found", http_console_hint(request));
        return;
    }
    if ((route->methods & request->method) == 0) {
        http_reply_header(request, "Allow", route->allow);
        http_reply_error(request, 405, route->wrong_method);
        return;
    }
    if (!http_check_origin(request) || !http_auth_check_right(request, route->right)) {
        return;
    }
    const char *error = http_query_init(&request->query, request->query_text);
    if (error != NULL) {
        http_reply_error(request, 400, error);
        return;
    }
    request->route = route;
    if (route->body != HTTP_BODY_NONE) {
        http_request_read_json(request, route->body);
    }
}

void http_route_begin(struct http_request *request)
{
    if (request->server->options.is_for_health && !is_health_check(find_route(request))) {
        http_reply_error(request, 404, "this port serves only /livez, /readyz and /health");
        return;
    }
    http_origins_tell(request);
    if (!http_origins_are_asked_for(request)) {
        check_head(request);
    } else if (admits(request, HTTP_PUBLIC)) {
        http_origins_answer(request);
    }
}

void http_route_resume(struct http_request *request)
{
    const struct http_connection *connection = request->connection;
    check_head(request);
    if (connection->request != NULL && connection->request->is_whole) { /* not answered yet */
        http_route_run(connection->request);
    }
}

void http_route_run(struct http_request *request)
{
    if (request->is_logging_in) {
        return;
    }
    const char *detail = request->body == NULL ? NULL : http_json_end(request->body);
    if (detail != NULL) {
        http_reply_detail(request, 400, "invalid JSON", detail);
        return;
    }
    http_ignored_note(request);
    request->route->handle(request);
}
