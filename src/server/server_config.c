/* server_config.c -- CONFIG, beneath the replies: the options of this node, and in the place of
 * some those of the cluster. */
#include <event2/event.h>
#include <string.h>

#include "base/logger.h"
#include "base/mem.h"
#include "command/admin/cluster_options.h"
#include "replica/service.h"
#include "replica/signals.h"
#include "server/config/config_cluster.h"
#include "server/config/config_internal.h"
#include "server/server_internal.h"
#include "server/server_options.h"

struct option_reply {
    struct reply *reply;
    uint64_t count;
};

static void reply_option(struct slice name, struct slice value, void *context)
{
    struct option_reply *options = context;
    reply_bulk(options->reply, name);
    reply_bulk(options->reply, value);
    options->count++;
}

/* The options as CONFIG GET has them; borrowed from those of this node. */
static const struct cluster_options *show(const struct server *server, struct config *out)
{
    const struct cluster_options *cluster = replica_cluster_options(server->loop.replica);
    config_show(server->config, cluster, out);
    return cluster;
}

static void host_config_get(void *context, const struct slice *patterns, uint32_t count,
                            struct reply *reply)
{
    const struct server *server = context;
    struct config shown;
    struct option_reply options = {reply, 0};
    size_t begin = reply_deferred_begin(reply);
    (void)show(server, &shown);
    config_get(&shown, patterns, count, reply_option, &options);
    reply_deferred_map(reply, begin, options.count);
}

/* Makes next of config and the pairs; or replies why that cannot be, and there is no next. */
static bool make_next(const struct config *config, const struct slice *pairs, uint32_t pairs_count,
                      struct config *next, struct reply *reply)
{
    struct buf error = {0};
    config_copy(config, next);
    bool is_sound = config_set_pairs(next, pairs, pairs_count, &error) == RESULT_OK;
    if (!is_sound) {
        buf_append_byte(&error, '\0');
        reply_error(reply, (const char *)buf_slice(&error).bytes);
        config_deinit(next);
    }
    buf_deinit(&error);
    return is_sound;
}

/* Whoever names one of these wants its files read, also if the name of the file is the old one. */
static unsigned listen_flags(const struct slice *pairs, uint32_t pairs_count)
{
    for (uint32_t i = 0; i < pairs_count; i++) {
        struct slice name = pairs[2 * i];
        struct slice begin = slice_of(name.bytes, name.size < 4 ? name.size : 4);
        if (slice_is_word(begin, "tls-") || slice_is_word(name, "https")) {
            return SERVER_LISTEN_READS_TLS;
        }
    }
    return 0;
}

/* Opens what next names, before it takes the place of the options in force; or replies why that
 * cannot be. */
static bool open_as(struct server *server, const struct config *next, unsigned flags,
                    struct reply *reply)
{
    struct buf reason = {0};
    const char *option = config_find_bad_host(server->config, next, &reason);
    if (option == NULL) {
        option = server_audit_allows(server->config, next, &reason)
                     ? server_listen(server, next, flags, &reason)
                     : "audit-log";
    }
    if (option != NULL) {
        reply_error_format(reply, CONFIG_SET_FAILED "%.*s", option, (int)buf_size(&reason),
                           (const char *)buf_slice(&reason).bytes);
    }
    buf_deinit(&reason);
    return option == NULL;
}

/* Sets options of this node alone. */
static void set_own(struct server *server, const struct slice *pairs, uint32_t pairs_count,
                    struct reply *reply)
{
    struct config next;
    struct buf idle = {0};
    if (!make_next(server->config, pairs, pairs_count, &next, reply)) {
        return;
    }
    if (!oom_score_follow(&server->oom_score, &next)) {
        reply_error_format(reply,
                           CONFIG_SET_FAILED "Failed to set current oom_score_adj. Check "
                                             "server logs.",
                           "oom-score-adj");
        config_deinit(&next);
        return;
    }
    if (!open_as(server, &next, listen_flags(pairs, pairs_count), reply)) {
        (void)oom_score_follow(&server->oom_score, server->config);
        config_deinit(&next);
        return;
    }
    config_name_idle(server->config, pairs, pairs_count, &idle);
    if (buf_size(&idle) > 0) {
        logger_log(LOGGER_NOTICE,
                   "CONFIG SET: these options are stored but have no effect in Quorum: %.*s",
                   (int)buf_size(&idle), (const char *)buf_slice(&idle).bytes);
    }
    buf_deinit(&idle);
    config_deinit(server->config);
    *server->config = next;
    server_apply_options(server);
    reply_ok(reply);
}

static bool host_config_set(void *context, const struct slice *pairs, uint32_t pairs_count,
                            struct cluster_options_change *change, struct reply *reply)
{
    struct server *server = context;
    struct config shown;
    const struct cluster_options *cluster = show(server, &shown);
    if (cluster == NULL || config_own_pairs(pairs, pairs_count, NULL) == pairs_count) {
        set_own(server, pairs, pairs_count, reply);
        return true;
    }
    struct config next;
    if (!make_next(&shown, pairs, pairs_count, &next, reply)) {
        return true;
    }
    unsigned flags = listen_flags(pairs, pairs_count) | SERVER_LISTEN_TRIAL;
    bool is_possible = open_as(server, &next, flags, reply);
    if (is_possible) {
        config_describe_change(&next, cluster, pairs, pairs_count, change);
    }
    config_deinit(&next);
    return !is_possible;
}

static void host_config_set_rest(void *context, const struct slice *pairs, uint32_t pairs_count,
                                 struct reply *reply)
{
    struct server *server = context;
    struct slice *own = mem_alloc((size_t)pairs_count * 2 * sizeof(*own));
    uint32_t own_count = config_own_pairs(pairs, pairs_count, own);
    set_own(server, own, own_count, reply);
    mem_free(own);
}

static void host_config_resetstat(void *context)
{
    struct server *server = context;
    resp_server_reset_stats(server->resp);
    resp_server_reset_stats(server->plain);
}

static void merge_changes(struct slice content, void *context, struct buf *out)
{
    const struct server *server = context;
    config_merge_changes(content, &server->rewritten, out);
}

static void on_rewritten(evutil_socket_t descriptor, short what, void *context)
{
    (void)descriptor;
    (void)what;
    replica_signal(context, SIGNAL_HOST);
}

bool server_rewrite_begin(struct server *server, struct server_rewrite *rewrite, const char *path,
                          file_rewriter *rewriter)
{
    rewrite->job = file_rewrite_begin(path, rewriter, server);
    if (rewrite->job == NULL) {
        return false;
    }
    rewrite->event = event_new(server->loop.base, file_rewrite_descriptor(rewrite->job), EV_READ,
                               on_rewritten, server->loop.replica);
    (void)event_add(rewrite->event, NULL);
    return true;
}

bool server_rewrite_is_over(struct server_rewrite *rewrite, int *error)
{
    if (rewrite->job == NULL) {
        return true;
    }
    /* The descriptor must stay open for as long as the loop watches it. */
    if (event_pending(rewrite->event, EV_READ, NULL) != 0 ||
        !file_rewrite_end(rewrite->job, error)) {
        return false;
    }
    event_free(rewrite->event);
    *rewrite = (struct server_rewrite){0};
    return true;
}

static bool host_config_rewrite_begin(void *context, struct reply *reply)
{
    struct server *server = context;
    const char *path = server->config->file;
    int error = 0;
    if (path[0] == '\0' || strcmp(path, "-") == 0) {
        reply_error(reply, "ERR The server is running without a config file");
        return false;
    }
    if (!server_rewrite_is_over(&server->rewrite, &error)) {
        reply_error(reply, "ERR Rewriting config file: another client's rewrite is in progress");
        return false;
    }
    config_list_clear(&server->rewritten);
    struct config shown;
    (void)show(server, &shown);
    config_list_changes(&shown, &server->rewritten);
    if (!server_rewrite_begin(server, &server->rewrite, path, merge_changes)) {
        reply_error(reply, "ERR Rewriting config file: cannot start a thread");
        return false;
    }
    return true;
}

static bool host_config_rewrite_end(void *context, struct reply *reply)
{
    struct server *server = context;
    int error = 0;
    if (!server_rewrite_is_over(&server->rewrite, &error)) {
        return false;
    }
    if (error == 0) {
        logger_log(LOGGER_NOTICE, "CONFIG REWRITE wrote %s", server->config->file);
        reply_ok(reply);
    } else {
        logger_log(LOGGER_WARNING, "CONFIG REWRITE cannot write %s: %s", server->config->file,
                   strerror(error));
        reply_error_format(reply, "ERR Rewriting config file: %s", strerror(error));
    }
    return true;
}

void server_config_init(struct server *server)
{
    server->host.config_get = host_config_get;
    server->host.config_set = host_config_set;
    server->host.config_set_rest = host_config_set_rest;
    server->host.config_resetstat = host_config_resetstat;
    server->host.config_rewrite_begin = host_config_rewrite_begin;
    server->host.config_rewrite_end = host_config_rewrite_end;
}

void server_config_tell_ignored(struct server *server)
{
    const struct cluster_options *cluster = replica_cluster_options(server->loop.replica);
    if (cluster == NULL || !cluster->has_memory) {
        return;
    }
    struct buf text = {0};
    config_list_ignored(server->config, cluster, &text);
    if (buf_size(&text) > 0) {
        logger_log(LOGGER_WARNING,
                   "ignoring the local values of cluster-wide options: %.*s; to change them for "
                   "all nodes, run CONFIG SET on any node",
                   (int)buf_size(&text), (const char *)buf_slice(&text).bytes);
    }
    buf_deinit(&text);
}

static void tell_changes(const struct cluster_options *before, const struct cluster_options *after)
{
    struct buf text = {0};
    config_list_cluster_changes(before, after, &text);
    if (buf_size(&text) > 0) {
        logger_log(LOGGER_NOTICE, "cluster-wide options in effect: %.*s", (int)buf_size(&text),
                   (const char *)buf_slice(&text).bytes);
    }
    buf_deinit(&text);
}

void server_config_follow(struct server *server)
{
    uint64_t changes = replica_cluster_options_changes(server->loop.replica);
    if (changes == server->cluster_changes) {
        return;
    }
    server->cluster_changes = changes;
    server_apply_options(server);
    const struct cluster_options *cluster = replica_cluster_options(server->loop.replica);
    if (cluster == NULL || !cluster->has_memory) {
        return;
    }
    if (server->cluster_options.has_memory) {
        tell_changes(&server->cluster_options, cluster);
    } else {
        server_config_tell_ignored(server);
    }
    server->cluster_options = *cluster;
}
