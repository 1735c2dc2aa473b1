/* node_config.c -- CONFIG: the options of this node and of the cluster, and its counters. */
#include <string.h>

#include "base/slab.h"
#include "client/catch_up.h"
#include "client/executor_internal.h"
#include "client/node_commands.h"
#include "client/scripting/script_spans.h"
#include "client/stats/client_stats.h"
#include "command/admin/cluster_options.h"
#include "replica/figures.h"
#include "replica/resources/cold_limit.h"
#include "replica/settings/command_level.h"
#include "replica/shard/shards.h"

enum execute_result node_config_get(struct session *session, const struct slice *arguments,
                                    uint32_t arguments_count)
{
    if (catch_up_is_for_options(arguments, arguments_count) && catch_up_holds(session)) {
        return EXECUTE_STALLED;
    }
    const struct replica_host *host = node_host(session);
    host->config_get(host->context, arguments + 2, arguments_count - 2, &session->reply);
    return EXECUTE_TAKEN;
}

static bool any_shard_needs_maxdata(const struct replica *replica)
{
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        const struct shard_status *status =
            i == shards_state(replica)->number ? NULL : shards_status(replica, i);
        if (status != NULL && status->needs_maxdata) {
            return true;
        }
    }
    return cold_limit_is_needed(replica);
}

static bool strands_cold_values(const struct replica *replica,
                                const struct cluster_options_change *change)
{
    for (uint32_t i = 2; i < change->arguments_count; i += 2) {
        if (slice_is_word(change->arguments[i], OPTION_MAXDATA) &&
            slice_is_word(change->arguments[i + 1], "0")) {
            return any_shard_needs_maxdata(replica);
        }
    }
    return false;
}

/* Has the log take the cluster's options among the pairs, on all nodes at one index; those of this
 * node follow when that is applied here. Whoever waits is asked again with the same pairs. */
static enum execute_result begin_set(struct session *session, const struct slice *pairs,
                                     uint32_t pairs_count)
{
    const struct replica_host *host = node_host(session);
    struct cluster_options_change change;
    char refusal[COMMAND_LEVEL_REFUSAL_BYTES];
    /* Below LEVEL_CLUSTER_OPTIONS, the host would take these options for the node's own. */
    for (uint32_t i = 0; i < 2 * pairs_count; i += 2) {
        if (slice_is_word(pairs[i], OPTION_MAXDATA) &&
            command_level_refuses_option(session->executor->replica, pairs[i], SLICE_LITERAL("0"),
                                         refusal)) {
            reply_error(&session->reply, refusal);
            return EXECUTE_TAKEN;
        }
        if ((slice_is_word(pairs[i], OPTION_JSON) || slice_is_word(pairs[i], OPTION_REDIS_COMPAT) ||
             slice_is_word(pairs[i], OPTION_DIALECT) || slice_is_word(pairs[i], OPTION_SCORER) ||
             slice_is_word(pairs[i], OPTION_SAFE_EVICTION)) &&
            command_level_refuses_option(session->executor->replica, pairs[i], pairs[i + 1],
                                         refusal)) {
            reply_error(&session->reply, refusal);
            return EXECUTE_TAKEN;
        }
    }
    if (host->config_set(host->context, pairs, pairs_count, &change, &session->reply)) {
        return EXECUTE_TAKEN;
    }
    if (session->requests_count > 0) { /* only EXEC's, which is being applied */
        reply_error(&session->reply, "ERR cluster-wide options cannot be set inside a transaction");
        return EXECUTE_TAKEN;
    }
    for (uint32_t i = 2; i < change.arguments_count; i += 2) { /* the pairs after QUORUM SET */
        if (command_level_refuses_option(session->executor->replica, change.arguments[i],
                                         change.arguments[i + 1], refusal)) {
            reply_error(&session->reply, refusal);
            return EXECUTE_TAKEN;
        }
    }
    if (strands_cold_values(session->executor->replica, &change)) {
        reply_error(&session->reply,
                    "ERR maxdata cannot be 0 while the data does not fit into memory. Delete keys, "
                    "or raise maxmemory first");
        return EXECUTE_TAKEN;
    }
    return node_log_ask(session, change.arguments, change.arguments_count);
}

enum execute_result node_config_set(struct session *session, const struct slice *arguments,
                                    uint32_t arguments_count)
{
    const struct replica_host *host = node_host(session);
    const struct slice *pairs = arguments + 2;
    uint32_t pairs_count = (arguments_count - 2) / 2;
    if (arguments_count % 2 != 0) {
        reply_error(&session->reply, "ERR syntax error");
        return EXECUTE_TAKEN;
    }
    if (!session_waits_for(session, WAIT_LOG_WRITE)) {
        return begin_set(session, pairs, pairs_count);
    }
    enum node_log_answer answer = node_log_hear(session);
    if (answer == NODE_LOG_DONE) {
        host->config_set_rest(host->context, pairs, pairs_count, &session->reply);
    } else if (answer == NODE_LOG_PARTLY) {
        struct buf unread = {0};
        host->config_set_rest(host->context, pairs, pairs_count,
                              &(struct reply){.out = &unread, .protocol = REPLY_RESP2});
        buf_deinit(&unread);
    }
    return answer == NODE_LOG_WAITS ? EXECUTE_STALLED : EXECUTE_TAKEN;
}

enum execute_result node_config_resetstat(struct session *session, const struct slice *arguments,
                                          uint32_t arguments_count)
{
    (void)arguments;
    (void)arguments_count;
    struct executor *executor = session->executor;
    lifetime_keep(executor);
    memset(executor->stats->commands, 0, sizeof(executor->stats->commands));
    memset(executor->stats->histograms, 0, sizeof(executor->stats->histograms));
    memset(executor->stats->errors, 0, sizeof(executor->stats->errors));
    executor->stats->errors_count = 0;
    executor->stats->error_replies = 0;
    executor->stats->wrong_passwords = 0;
    executor->stats->refused_certificates = 0;
    memset(executor->stats->denials, 0, sizeof(executor->stats->denials));
    executor->stats->commands_processed = 0;
    keyspace_reset_stats(replica_keyspace(executor->replica));
    replica_reset_figures(executor->replica);
    executor->stats->evicted_clients = 0;
    executor->stats->memory_peak_bytes = 0;
    latency_reset_turns(executor);
    script_spans_clear(executor->spans);
    slab_reset_counts();
    const struct replica_host *host = node_host(session);
    host->config_resetstat(host->context);
    reply_ok(&session->reply);
    return EXECUTE_TAKEN;
}

enum execute_result node_config_rewrite(struct session *session, const struct slice *arguments,
                                        uint32_t arguments_count)
{
    (void)arguments;
    (void)arguments_count;
    const struct replica_host *host = node_host(session);
    if (!session_waits_for(session, WAIT_FILE) &&
        !host->config_rewrite_begin(host->context, &session->reply)) {
        return EXECUTE_TAKEN;
    }
    if (!host->config_rewrite_end(host->context, &session->reply)) {
        (void)session_wait_begin(session, WAIT_FILE, WAIT_NO_DEADLINE);
        return EXECUTE_STALLED;
    }
    session_wait_end(session);
    return EXECUTE_TAKEN;
}

enum execute_result node_config_help(struct session *session, const struct slice *arguments,
                                     uint32_t arguments_count)
{
    static const char *const lines[] = {
        "GET <pattern> [<pattern> ...]",
        "    Return the options that match the patterns, with their values.",
        "RESETSTAT",
        "    Reset the statistics that INFO reports.",
        "REWRITE",
        "    Save the changes made with CONFIG SET to the configuration file.",
        "SET <option> <value> [<option> <value> ...]",
        "    Set options. If one cannot be set, none is changed.",
    };
    (void)arguments;
    (void)arguments_count;
    node_reply_help(session, "CONFIG", lines, sizeof(lines) / sizeof(lines[0]));
    return EXECUTE_TAKEN;
}
