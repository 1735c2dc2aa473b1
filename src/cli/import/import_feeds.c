/* import_feeds.c -- the servers that a live import follows: see import_live.h. */
#include "cli/import/import_live.h"

#include "base/mem.h"
#include "cli/ctl_interrupt.h"
#include "cli/import/import_load.h"

/* An import of a cluster into itself would empty its source, and then repeat each write forever. */
static bool is_distinct(struct import_target *target, struct import_control *control)
{
    static const char *words[] = {"INFO", "raft"};
    bool is_other = true;
    for (uint32_t i = 0; i < import_target_count(target) && is_other; i++) {
        redisReply *info = import_target_ask(import_target_at(target, i), 2, words);
        is_other = info != NULL && import_control_check_distinct(control, info->str);
        freeReplyObject(info);
    }
    return is_other;
}

/* Asks as Dapr does. A server with JSON complains about the arguments instead. */
static bool check_json(const struct import_target *target, struct import_control *control)
{
    static const char *const unknown[] = {"ERR unknown command", NULL};
    struct import_pipeline query = {.count = 0};
    (void)import_pipeline_begin(&query, "JSON.GET", 0);
    const bool is_answered = import_control_query(control, &query);
    if (is_answered && query.replies[0]->type == REDIS_REPLY_ERROR &&
        import_error_is_one_of(query.replies[0]->str, unknown)) {
        import_warn_of_json(target, "the source has no JSON commands");
    }
    import_pipeline_clear(&query);
    return is_answered;
}

/* The operator has named one server, and may not expect others to be paused. */
static void announce_masters(struct import_report *report, const struct import_masters *masters)
{
    import_report_say(report, "The source is a Redis Cluster of %u master%s.", masters->count,
                      masters->count == 1 ? "" : "s");
    import_report_say(report,
                      "The import copies these servers, and a cut-over pauses their writes:");
    for (uint32_t i = 0; i < masters->count; i++) {
        import_report_say(report, "  %s:%d", masters->all[i].node.host, masters->all[i].node.port);
    }
    import_report_say(report, "To copy and pause only the named node, use --single-node.");
}

enum ctl_exit import_live_open(struct import_live *live, const struct ctl_target *node,
                               bool is_single)
{
    struct import_source named = {.node = *node, .report = live->target.report};
    struct import_control control = {.source = &named};
    bool is_found = is_distinct(&live->target, &control) &&
                    (!live->target.limits.has_json || check_json(&live->target, &control)) &&
                    (is_single || import_masters_find(&control, &live->masters));
    import_control_close(&control);
    if (!is_found) {
        return CTL_NO;
    }
    uint32_t count = live->masters.count == 0 ? 1 : live->masters.count;
    live->feeds = mem_alloc_zeroed(count, sizeof(*live->feeds));
    for (uint32_t i = 0; i < count; i++) {
        struct import_feed *feed = &live->feeds[live->feeds_count++];
        feed->source = named;
        feed->source.node = live->masters.count == 0 ? *node : live->masters.all[i].node;
        feed->source.is_one_of_several = count > 1;
        feed->source.needs_full_sync = true;
        feed->source.changes.descriptor = -1;
        feed->control.source = &feed->source;
        if (!import_spool_open(&feed->dump) || !import_spool_open(&feed->source.changes)) {
            return CTL_FAILED;
        }
    }
    if (live->masters.count > 0) {
        announce_masters(named.report, &live->masters);
    }
    return CTL_OK;
}

void import_live_close(struct import_live *live)
{
    for (uint32_t i = 0; i < live->feeds_count; i++) {
        struct import_feed *feed = &live->feeds[i];
        import_source_close(&feed->source);
        import_control_close(&feed->control);
        import_stream_end(&feed->stream);
        import_spool_close(&feed->dump);
        import_spool_close(&feed->source.changes);
        buf_deinit(&feed->pending);
    }
    mem_free(live->feeds);
    live->feeds = NULL;
    live->feeds_count = 0;
    import_masters_free(&live->masters);
}

/* The other feeds are served whenever this one or the cluster has something, or a tick is over. */
int import_live_descriptor(void *context)
{
    struct import_live *live = context;
    return live->feeds_count == 0 ? -1 : import_source_descriptor(&live->feeds[0].source);
}

void import_live_serve(void *context)
{
    struct import_live *live = context;
    for (uint32_t i = 0; i < live->feeds_count; i++) {
        import_source_serve(&live->feeds[i].source);
    }
}

bool import_live_check_masters(struct import_live *live, bool is_patient)
{
    bool is_same = true;
    /* The first round does not wait, because the others know soonest that a master was replaced. */
    for (int round = 0; round <= is_patient; round++) {
        for (uint32_t i = 0; i < live->masters.count && is_same; i++) {
            is_same = import_masters_check(&live->masters, i, &live->feeds[i].control, round > 0);
            live->feeds[i].source.has_failed |= !is_same;
        }
    }
    live->checked_ms = import_now_ms();
    return is_same;
}

bool import_live_keep_paused(struct import_live *live)
{
    bool is_kept = true;
    for (uint32_t i = 0; i < live->feeds_count && is_kept; i++) {
        is_kept = import_control_keep_paused(&live->feeds[i].control);
    }
    return is_kept;
}

bool import_live_needs_full_sync(const struct import_live *live)
{
    bool has_gap = false;
    for (uint32_t i = 0; i < live->feeds_count; i++) {
        has_gap = has_gap || live->feeds[i].source.needs_full_sync;
    }
    return has_gap;
}

bool import_live_has_failed(const struct import_live *live)
{
    bool has_failed = false;
    for (uint32_t i = 0; i < live->feeds_count; i++) {
        has_failed = has_failed || live->feeds[i].source.has_failed;
    }
    return has_failed;
}

bool import_live_is_over(const struct import_live *live)
{
    return ctl_is_interrupted() || import_live_has_failed(live);
}

bool import_feed_has_applied(const struct import_feed *feed, const struct import_position *position)
{
    const struct import_source *source = &feed->source;
    return !source->needs_full_sync && !source->has_failed &&
           import_source_has_history(source, position) && source->applied >= position->offset;
}
