/* http_ignored.c -- names the parts of a request that its route does not read.
 *
 * Released versions accept unknown members and query parameters, so refusing them would break
 * programs. The reply lists them instead, which shows a person that "TTL" or "db" had no effect.
 */
#include "base/utf8.h"
#include "net/http/http_internal.h"
#include "net/http/http_text.h"

/* Longer names are cut. This keeps the head of a reply within the 4 KB that nginx accepts. */
enum { NAME_BYTES_MAX = 48 };

/* What a route reads, as names with blanks between them. A route without a row reads nothing. */
static const struct inputs {
    void (*handle)(struct http_request *request);
    const char *members;    /* of the body */
    const char *parameters; /* only the first of each name is read */
    const char *switches;   /* parameters that are true, 1, false or 0 */
    const char *repeatable; /* parameters that may occur several times */
} INPUTS[] = {
    {http_data_get, "", "key encoding index", "local ttl redirect", ""},
    {http_data_put, "key value encoding ttl", "", "redirect", ""},
    {http_data_delete, "", "key", "redirect", ""},
    {http_any_command, "", "db encoding index skipShards", "local redirect", ""},
    {http_changes, "", "after from match db", "values redirect", ""},
    {http_backup, "", "", "redirect", ""},
    {http_memory, "", "db prefix samples encoding", "", ""},
    {http_health_live, "", "", "", "verbose exclude"},
    {http_health_ready, "", "", "", "verbose exclude"},
    {http_members_add, "nodeId raftAddr httpAddr redisAddr learner force", "", "redirect", ""},
    {http_members_remove, "nodeId force", "", "redirect", ""},
    {http_members_promote, "nodeId force", "", "redirect", ""},
    {http_members_demote, "nodeId force", "", "redirect", ""},
};

static const struct inputs *find_inputs(const struct http_route *route)
{
    static const struct inputs NONE = {NULL, "", "", "", ""};
    for (size_t i = 0; i < sizeof(INPUTS) / sizeof(INPUTS[0]); i++) {
        if (INPUTS[i].handle == route->handle) {
            return &INPUTS[i];
        }
    }
    return &NONE;
}

static bool is_among(struct slice name, const char *names)
{
    struct slice left = slice_of_string(names);
    for (struct slice word; (word = slice_take_word(&left)).size > 0;) {
        if (slice_equals(word, name)) {
            return true;
        }
    }
    return false;
}

static bool is_read(const struct inputs *inputs, const struct http_query *query, uint32_t number)
{
    const struct http_parameter *parameter = &query->parameters[number];
    struct slice after;
    for (uint32_t i = 0; i < number; i++) {
        if (slice_equals(query->parameters[i].name, parameter->name)) {
            return is_among(parameter->name, inputs->repeatable);
        }
    }
    if (slice_equals(parameter->name, SLICE_LITERAL("from")) &&
        http_query_find(query, "after", &after) > 0) {
        return false; /* /changes starts at one position */
    }
    return is_among(parameter->name, inputs->parameters) ||
           is_among(parameter->name, inputs->repeatable) ||
           (is_among(parameter->name, inputs->switches) &&
            is_among(parameter->value, "true 1 false 0"));
}

static struct slice cut(struct slice name)
{
    return slice_of(name.bytes, name.size < NAME_BYTES_MAX ? name.size : NAME_BYTES_MAX);
}

/* Appends a name to a JSON array that is opened by its first element. */
static void add_name(struct jsonw *json, const char *array, bool is_first, struct slice name)
{
    if (is_first) {
        jsonw_begin_array(json, array);
    }
    jsonw_begin_string(json, NULL);
    utf8_escape_json(json->out, cut(name));
    if (name.size > NAME_BYTES_MAX) {
        utf8_escape_json(json->out, SLICE_LITERAL("..."));
    }
    jsonw_end_string(json);
}

bool http_ignored_find_member(const struct http_request *request, uint32_t *next,
                              struct slice *name)
{
    while (http_json_member_name(request->body, (*next)++, name)) {
        if (!is_among(*name, find_inputs(request->route)->members)) {
            return true;
        }
    }
    return false;
}

static void note_members(struct http_request *request, struct jsonw *json)
{
    uint32_t count = 0;
    struct slice name;
    for (uint32_t next = 0; http_ignored_find_member(request, &next, &name);) {
        add_name(json, "ignored", count++ == 0, name);
    }
    if (count > 0) {
        jsonw_end_array(json);
    }
}

/* They also go into a header, because not every reply is JSON. */
static void note_parameters(struct http_request *request, struct jsonw *json)
{
    const struct inputs *inputs = find_inputs(request->route);
    uint32_t count = 0;
    for (uint32_t i = 0; i < request->query.parameters_count; i++) {
        struct slice name = request->query.parameters[i].name;
        if (!is_read(inputs, &request->query, i)) {
            buf_append_format(&request->extra, "%s", count == 0 ? "X-Quorum-Ignored: " : ", ");
            http_percent_encode(&request->extra, cut(name));
            add_name(json, "ignoredParameters", count++ == 0, name);
        }
    }
    if (count > 0) {
        buf_append(&request->extra, "\r\n", 2);
        jsonw_end_array(json);
    }
}

void http_ignored_note(struct http_request *request)
{
    struct jsonw json = jsonw_to(&request->ignored);
    if (request->route->body == HTTP_BODY_OBJECT) {
        note_members(request, &json);
    }
    note_parameters(request, &json);
    if (request->has_ignored_body) {
        jsonw_bool(&json, "ignoredBody", true);
    }
}
