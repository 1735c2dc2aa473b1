/* import_control.c -- see import_control.h. */
#include "cli/import/import_control.h"

#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "cli/ctl_clock.h"
#include "cli/ctl_info.h"

enum {
    PATIENCE_MS = 60000,
    RETRY_MS = 100,
    FIRST_BREAKS_MAX = 3, /* of connections to a source that has never answered */
    PAUSE_MS = 10000,
    PAUSE_RENEW_MS = 1000,
    PAUSE_LONG_MS = 3600000,
};

static bool fail(const struct import_control *control, const char *error)
{
    (void)import_source_complain(control->source, error);
    return false;
}

void import_control_close(struct import_control *control)
{
    redisFree(control->context);
    control->context = NULL;
}

/* Returns false if the query has to be sent again. */
static bool run(struct import_control *control, struct import_pipeline *query, char *error)
{
    if (!import_pipeline_run(query, control->context, error)) {
        import_control_close(control);
        return false;
    }
    for (uint32_t i = 0; i < query->count; i++) {
        const redisReply *reply = query->replies[i];
        if (reply->type == REDIS_REPLY_ERROR && import_error_is_temporary(reply->str)) {
            (void)snprintf(error, CTL_ERROR_BYTES, "%s", reply->str);
            return false;
        }
    }
    return true;
}

bool import_control_query(struct import_control *control, struct import_pipeline *query)
{
    char error[CTL_ERROR_BYTES] = "";
    bool was_reached = control->context != NULL || control->source->full_syncs > 0;
    uint32_t breaks = 0;
    for (int64_t end_ms = import_now_ms() + PATIENCE_MS; import_now_ms() < end_ms;
         (void)poll(NULL, 0, RETRY_MS)) {
        if (control->context == NULL) {
            control->context = ctl_connect(&control->source->node, error, sizeof(error));
        }
        if (control->context == NULL && !import_error_is_temporary(error) &&
            (!was_reached || import_source_is_refusal(error))) {
            break;
        }
        if (control->context != NULL && run(control, query, error)) {
            return true;
        }
        if (!was_reached && !import_error_is_temporary(error) && ++breaks == FIRST_BREAKS_MAX) {
            break;
        }
    }
    return fail(control, error);
}

/* ---- INFO ---- */

static bool parse_state(const char *info, struct import_source_state *out)
{
    char *history = out->position.history;
    out->is_quorum = ctl_info_value(info, "export_replid", history, IMPORT_HISTORY_BYTES);
    /* Before Redis 4, the run ID names the replication history. */
    bool has_history = out->is_quorum ||
                       ctl_info_value(info, "master_replid", history, IMPORT_HISTORY_BYTES) ||
                       ctl_info_value(info, "run_id", history, IMPORT_HISTORY_BYTES);
    out->position.offset =
        ctl_info_number(info, out->is_quorum ? "export_offset" : "master_repl_offset", UINT64_MAX);
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        char name[16];
        char value[64];
        unsigned long long keys = 0;
        (void)snprintf(name, sizeof(name), "db%u", i);
        (void)ctl_info_value(info, name, value, sizeof(value));
        out->keys[i] = sscanf(value, "keys=%llu", &keys) == 1 ? keys : 0;
    }
    return has_history && out->position.offset != UINT64_MAX;
}

static bool read_state(const struct import_control *control, const redisReply *reply,
                       struct import_source_state *out)
{
    if (reply->type != REDIS_REPLY_STRING) {
        return fail(control, reply->type == REDIS_REPLY_ERROR
                                 ? reply->str
                                 : "the reply to INFO is not a string");
    }
    if (strstr(reply->str, "_mode:sentinel") != NULL) {
        return fail(control, "it is a Sentinel");
    }
    if (!parse_state(reply->str, out)) {
        return fail(control, "INFO does not report its replication ID and offset");
    }
    return out->is_quorum || strstr(reply->str, "role:slave") == NULL ||
           fail(control, "it is a replica");
}

bool import_control_read_state(struct import_control *control, struct import_source_state *out)
{
    struct import_pipeline query = {.count = 0};
    (void)import_pipeline_begin(&query, "INFO", 0);
    /* Read before the query, so that a delay overestimates the source's time. */
    int64_t now_ms = (int64_t)ctl_clock_ms(CLOCK_REALTIME);
    bool is_read =
        import_control_query(control, &query) && read_state(control, query.replies[0], out);
    uint64_t time_us = is_read ? ctl_info_number(query.replies[0]->str, "server_time_usec", 0) : 0;
    out->clock_ahead_ms = time_us == 0 ? 0 : (int64_t)(time_us / 1000) - now_ms;
    import_pipeline_clear(&query);
    return is_read;
}

bool import_control_check_distinct(struct import_control *control, const char *cluster_info)
{
    struct import_pipeline query = {.count = 0};
    char ours[IMPORT_HISTORY_BYTES];
    char theirs[IMPORT_HISTORY_BYTES];
    (void)import_pipeline_ask(&query, "INFO", SLICE_LITERAL("raft"));
    bool is_answered = import_control_query(control, &query);
    control->is_quorum =
        is_answered && query.replies[0]->type == REDIS_REPLY_STRING &&
        ctl_info_value(query.replies[0]->str, "raft_cluster_id", theirs, sizeof(theirs));
    bool is_same = control->is_quorum &&
                   ctl_info_value(cluster_info, "raft_cluster_id", ours, sizeof(ours)) &&
                   strcmp(ours, theirs) == 0;
    import_pipeline_clear(&query);
    return is_answered && (!is_same || fail(control, "it is a node of the target cluster"));
}

/* ---- Sentinel ---- */

/* Each Sentinel subscribes to its hello channel, on a connection named sentinel-ID-pubsub. */
static bool ask_about_sentinel(struct import_control *control, bool *is_monitored)
{
    struct import_pipeline query = {.count = 0};
    (void)import_pipeline_begin(&query, "PUBSUB", 2);
    import_pipeline_add_text(&query, "NUMSUB");
    import_pipeline_add_text(&query, "__sentinel__:hello");
    bool is_answered = import_control_query(control, &query);
    if (is_answered && query.replies[0]->elements == 2) {
        *is_monitored = query.replies[0]->element[1]->integer > 0;
    } else if (is_answered) { /* The user may lack +pubsub. */
        import_pipeline_clear(&query);
        (void)import_pipeline_begin(&query, "CLIENT", 3);
        import_pipeline_add_text(&query, "LIST");
        import_pipeline_add_text(&query, "TYPE");
        import_pipeline_add_text(&query, "pubsub");
        is_answered = import_control_query(control, &query);
        if (is_answered && query.replies[0]->type == REDIS_REPLY_STRING) {
            *is_monitored = strstr(query.replies[0]->str, " name=sentinel-") != NULL;
        } else if (is_answered) {
            import_report_say(control->source->report,
                              "Warning: the source refuses PUBSUB and CLIENT LIST, so a Sentinel "
                              "that monitors it cannot be detected.");
        }
    }
    import_pipeline_clear(&query);
    return is_answered;
}

bool import_control_check_sentinel(struct import_control *control)
{
    bool is_monitored = false;
    return ask_about_sentinel(control, &is_monitored) &&
           (!is_monitored || fail(control, "Sentinel monitors it"));
}

/* ---- The pause ---- */

/* A refusal is a failure only if the source has accepted a pause before. */
static bool pause_for(struct import_control *control, uint64_t time_ms)
{
    struct import_pipeline query = {.count = 0};
    (void)import_pipeline_begin(&query, "CLIENT", 3);
    import_pipeline_add_text(&query, "PAUSE");
    import_pipeline_add_number(&query, time_ms);
    import_pipeline_add_text(&query, "WRITE");
    control->paused_ms = import_now_ms();
    bool is_done = import_control_query(control, &query);
    if (is_done && query.replies[0]->type == REDIS_REPLY_ERROR) {
        is_done = !control->is_paused || fail(control, query.replies[0]->str);
    } else {
        control->is_paused = true; /* Without a reply, the source may be paused, too. */
    }
    import_pipeline_clear(&query);
    return is_done;
}

bool import_control_pause(struct import_control *control)
{
    return pause_for(control, PAUSE_MS);
}

bool import_control_keep_paused(struct import_control *control)
{
    return !control->is_paused || import_now_ms() - control->paused_ms < PAUSE_RENEW_MS ||
           pause_for(control, PAUSE_MS);
}

bool import_control_pause_long(struct import_control *control)
{
    return pause_for(control, PAUSE_LONG_MS);
}

void import_control_unpause(struct import_control *control)
{
    struct import_pipeline query = {.count = 0};
    if (!control->is_paused) {
        return;
    }
    control->is_paused = false;
    (void)import_pipeline_ask(&query, "CLIENT", SLICE_LITERAL("UNPAUSE"));
    bool is_done =
        import_control_query(control, &query) && query.replies[0]->type != REDIS_REPLY_ERROR;
    const struct import_source *source = control->source;
    char name[LIMIT_ADDRESS_BYTES + 32] = "source";
    if (source->is_one_of_several) {
        (void)snprintf(name, sizeof(name), "master %s:%d", source->node.host, source->node.port);
    }
    import_report_say(source->report,
                      is_done ? "The %s is no longer paused."
                              : "The %s may still be paused: run CLIENT UNPAUSE on it.",
                      name);
    import_pipeline_clear(&query);
}
