/* http_health.c -- /livez and /readyz: the judgement of replica/members/health.h, as etcd and
 * Kubernetes tell theirs.
 *
 * 200 or 503, and as text "ok" or what is wrong; ?verbose lists every check, ?exclude=NAME, as
 * often as wanted, passes one over. Who accepts JSON gets that.
 */
#include "net/http/http_internal.h"
#include "net/http/http_line.h"
#include "replica/members/health.h"

static bool is_excluded(const struct http_query *query, const char *name)
{
    for (uint32_t i = 0; i < query->parameters_count; i++) {
        const struct http_parameter *parameter = &query->parameters[i];
        if (slice_equals(parameter->name, SLICE_LITERAL("exclude")) &&
            slice_equals(parameter->value, slice_of_string(name))) {
            return true;
        }
    }
    return false;
}

/* Takes out what the client does not care for. */
static void exclude(const struct http_query *query, struct health *health)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < health->findings_count; i++) {
        if (!is_excluded(query, health->findings[i].name)) {
            health->findings[kept++] = health->findings[i];
        }
    }
    health->findings_count = kept;
}

/* Begins a line: the last one is ended by whoever sends the body. */
static void begin_line(struct buf *body)
{
    if (buf_size(body) > 0) {
        buf_append_byte(body, '\n');
    }
}

static void write_text(const struct health *health, bool is_verbose, struct buf *body)
{
    for (uint32_t i = 0; i < health->findings_count; i++) {
        const struct health_finding *finding = &health->findings[i];
        if (finding->reason[0] != '\0') {
            begin_line(body);
            buf_append_format(body, "[-]%s failed: %s", finding->name, finding->reason);
        } else if (is_verbose) {
            begin_line(body);
            buf_append_format(body, "[+]%s ok", finding->name);
        }
    }
    if (health_is_good(health)) {
        begin_line(body);
        buf_append_format(body, "ok");
    }
}

static void write_json(const struct health *health, struct jsonw *json)
{
    jsonw_bool(json, "ok", health_is_good(health));
    jsonw_begin_array(json, "checks");
    for (uint32_t i = 0; i < health->findings_count; i++) {
        const struct health_finding *finding = &health->findings[i];
        bool is_ok = finding->reason[0] == '\0';
        jsonw_begin_object(json, NULL);
        jsonw_text(json, "name", finding->name);
        jsonw_bool(json, "ok", is_ok);
        if (!is_ok) {
            jsonw_text(json, "reason", finding->reason);
        }
        jsonw_end_object(json);
    }
    jsonw_end_array(json);
}

static void answer(struct http_request *request,
                   void (*judge)(const struct health_facts *, struct health *))
{
    struct health_facts facts;
    struct health health;
    struct buf *body = &request->server->scratch;
    struct slice accept = slice_of(NULL, 0);
    struct slice value;
    replica_get_health_facts(request->server->loop->replica, &facts);
    judge(&facts, &health);
    exclude(&request->query, &health);
    int status = health_is_good(&health) ? 200 : 503;
    if (http_request_header(request, "accept", &accept) &&
        http_line_has_word(accept, "application/json")) {
        struct jsonw json = http_reply_begin(request);
        write_json(&health, &json);
        http_reply_end(request, &json, status);
        return;
    }
    request->type = "text/plain; charset=utf-8";
    buf_clear(body);
    write_text(&health, http_query_find(&request->query, "verbose", &value) > 0, body);
    http_reply_scratch(request, status);
}

void http_health_live(struct http_request *request)
{
    answer(request, health_judge_alive);
}

void http_health_ready(struct http_request *request)
{
    answer(request, health_judge_ready);
}
