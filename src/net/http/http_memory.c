/* http_memory.c -- /memory: this node's memory by type and by key prefix, and its largest keys. */
#include "base/number.h"
#include "base/utf8.h"
#include "client/request/refusal.h"
#include "client/scripting/resting.h"
#include "client/stats/memory_sample.h"
#include "net/http/http_internal.h"
#include "replica/service.h"

enum { SAMPLES_DEFAULT = 10000, SAMPLES_MAX = 1000000 };

/* ---- The reply ---- */

static void put_share(struct jsonw *json, struct memory_share share)
{
    jsonw_uint(json, "keys", share.keys);
    jsonw_uint(json, "bytes", share.bytes);
}

/* Writes a row's name as the member `name`, in base64 if that is needed or was asked for. */
static void put_name(struct jsonw *json, const char *name, const struct memory_row *row,
                     bool wants_base64)
{
    struct slice bytes = slice_of(row->name, row->name_size);
    if (wants_base64 || !utf8_is_valid(bytes)) {
        jsonw_base64(json, name, bytes);
        jsonw_text(json, "encoding", "base64");
    } else {
        jsonw_string(json, name, bytes);
    }
}

static void put_types(struct jsonw *json, const struct memory_report *report)
{
    jsonw_begin_array(json, "types");
    for (uint32_t type = 0; type < VALUE_TYPE_COUNT; type++) {
        if (report->types[type].keys > 0) {
            jsonw_begin_object(json, NULL);
            jsonw_text(json, "type", value_type_name((enum value_type)type));
            put_share(json, report->types[type]);
            jsonw_end_object(json);
        }
    }
    jsonw_end_array(json);
}

static void put_prefixes(struct jsonw *json, const struct memory_ranking *ranking,
                         bool wants_base64)
{
    jsonw_begin_array(json, "prefixes");
    for (uint32_t i = 0; i < ranking->count; i++) {
        const struct memory_row *row = &ranking->rows[i];
        jsonw_begin_object(json, NULL);
        jsonw_uint(json, "database", row->database);
        put_name(json, "prefix", row, wants_base64);
        put_share(json, row->share);
        jsonw_end_object(json);
    }
    jsonw_end_array(json);
}

static void put_largest(struct jsonw *json, const struct memory_ranking *ranking, bool wants_base64)
{
    jsonw_begin_array(json, "largest");
    for (uint32_t i = 0; i < ranking->count; i++) {
        const struct memory_row *row = &ranking->rows[i];
        jsonw_begin_object(json, NULL);
        jsonw_uint(json, "database", row->database);
        put_name(json, "key", row, wants_base64);
        if (row->name_size < row->key_size) {
            jsonw_uint(json, "keyLength", row->key_size);
        }
        jsonw_text(json, "type", value_type_name(row->type));
        jsonw_uint(json, "bytes", row->share.bytes);
        jsonw_end_object(json);
    }
    jsonw_end_array(json);
}

static void answer(struct http_request *request, const struct memory_report *report)
{
    struct jsonw json = http_reply_begin(request);
    jsonw_bool(&json, "ok", true);
    jsonw_bool(&json, "estimate", true);
    jsonw_uint(&json, "sampledKeys", report->sampled_keys);
    jsonw_uint(&json, "totalKeys", report->total_keys);
    jsonw_bool(&json, "complete", report->is_complete);
    put_share(&json, report->all);
    put_types(&json, report);
    put_prefixes(&json, &report->prefixes, request->wants_base64);
    put_largest(&json, &report->largest, request->wants_base64);
    http_reply_end(request, &json, 200);
}

/* A step counts as all of the turn's share, so each turn takes one step of one request. */
static size_t take_step(struct http_request *request)
{
    struct executor *executor = executor_of(request->server->loop->replica);
    if (resting_is_busy(executor)) {
        http_reply_error(request, 503, "BUSY a script is running: try again when it has ended");
        return 0;
    }
    if (replica_is_state_missing(request->server->loop->replica)) {
        http_reply_error(request, 503, ERROR_STATE_MISSING);
        return 0;
    }
    const struct memory_report *report = memory_sample_step(request->memory_sample, executor);
    if (report == NULL) {
        return LIMIT_TURN_INPUT_BYTES;
    }
    answer(request, report);
    return 0;
}

/* ---- The request ---- */

/* Returns NULL, or what is wrong with the query. */
static const char *read_options(const struct http_query *query, struct memory_sample_options *out)
{
    struct slice text = {0};
    uint64_t database = 0;
    if (http_query_find(query, "db", &text) > 0) {
        if (!number_parse_uint64(text, &database) || database >= LIMIT_DATABASES) {
            return "db must be a number from 0 to 15";
        }
        out->databases = 1u << database;
    }
    if (http_query_find(query, "samples", &text) > 0 &&
        (!number_parse_uint64(text, &out->keys_max) || out->keys_max == 0 ||
         out->keys_max > SAMPLES_MAX)) {
        return "samples must be a number from 1 to 1000000";
    }
    if (http_query_find(query, "prefix", &out->prefix) > 0 &&
        out->prefix.size > MEMORY_SAMPLE_NAME_BYTES) {
        return "prefix may have at most 256 bytes";
    }
    return NULL;
}

void http_memory(struct http_request *request)
{
    if (!http_auth_check_right(request, COMMAND_MEMORY_USAGE) ||
        !http_request_read_encoding(request)) {
        return;
    }
    struct memory_sample_options options = {.user = buf_slice(&request->user),
                                            .databases = (1u << LIMIT_DATABASES) - 1,
                                            .keys_max = SAMPLES_DEFAULT};
    const char *error = read_options(&request->query, &options);
    if (error != NULL) {
        http_reply_error(request, 400, error);
        return;
    }
    request->memory_sample = memory_sample_create(&options);
    http_request_work(request, take_step);
}
