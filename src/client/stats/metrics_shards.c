/* metrics_shards.c -- metrics of a sharded cluster. Other clusters do not have them. */
#include <stdio.h>

#include "client/stats/metrics_internal.h"
#include "client/stats/shard_figures.h"
#include "replica/shard/shards.h"

static void write_slots(struct metric_text *text, const struct shard_figures *figures)
{
    metric_text_gauge(text, "quorum_shard_slots_owned",
                      "Hash slots that this shard owns, including frozen ones.",
                      figures->slots_owned, METRIC_WHOLE);
    metric_text_gauge(text, "quorum_shard_slots_frozen",
                      "Slots whose commands wait while this shard hands them over.",
                      figures->slots_frozen, METRIC_WHOLE);
    metric_text_gauge(text, "quorum_shard_slots_importing",
                      "Slots whose keys this shard is receiving.", figures->slots_importing,
                      METRIC_WHOLE);
    metric_text_gauge(text, "quorum_shard_slots_purging",
                      "Slots of other shards whose leftover keys this shard is deleting.",
                      figures->slots_purging, METRIC_WHOLE);
    metric_text_gauge(text, "quorum_shard_memory_bytes", "Memory used by this shard's data.",
                      (int64_t)figures->memory_bytes, METRIC_WHOLE);
    metric_text_gauge(text, "quorum_shard_memory_limit_bytes",
                      "Memory that this shard's data may use; 0 if no limit is known.",
                      (int64_t)figures->memory_limit_bytes, METRIC_WHOLE);
}

static void write_other_shards(struct metric_text *text, const struct shard_figures *figures)
{
    metric_text_gauge(text, "quorum_shards", "Shards of the cluster.", figures->shards,
                      METRIC_WHOLE);
    metric_text_gauge(text, "quorum_shards_unreachable",
                      "Other shards whose leader has stopped reporting to this node.",
                      figures->unreachable, METRIC_WHOLE);
    metric_text_gauge(text, "quorum_shard_catalog_version",
                      "Version of this shard's copy of the list of shards, slots and moves.",
                      (int64_t)figures->catalog_version, METRIC_WHOLE);
    if (figures->shards < 2) {
        return;
    }
    metric_text_begin(text, METRIC_GAUGE, "quorum_shard_reachable",
                      "1 if the leader of another shard has reported to this node recently.");
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        if (figures->reach[i] != REACH_NO_OTHER_SHARD) {
            char number[12];
            (void)snprintf(number, sizeof(number), "%u", i);
            metric_text_label(text, "peer_shard", number);
            metric_text_value(text, figures->reach[i] == REACH_HEARD, METRIC_WHOLE);
        }
    }
}

static void write_moves(struct metrics *metrics, const struct shard_figures *figures)
{
    struct metric_text *text = &metrics->text;
    metric_text_gauge(text, "quorum_shard_move",
                      "Number of the running move from or to this shard; 0 if there is none.",
                      figures->move == NULL ? 0 : (int64_t)figures->move->number, METRIC_WHOLE);
    metric_text_gauge(text, "quorum_shard_move_keys", "Keys in the slots of the running move.",
                      (int64_t)figures->move_keys, METRIC_WHOLE);
    metric_text_gauge(text, "quorum_shard_move_keys_sent",
                      "Keys that the source of the running move has sent.",
                      (int64_t)figures->move_keys_sent, METRIC_WHOLE);
    metric_text_begin(text, METRIC_COUNTER, "quorum_shard_moves_total",
                      "Moves from or to this shard that have ended. Every outcome except done "
                      "means that the move was rolled back.");
    for (int i = 0; i < MOVE_OUTCOMES; i++) {
        enum move_outcome outcome = (enum move_outcome)i;
        metric_text_label(text, "outcome", move_outcome_name(outcome));
        metric_text_value(text, (int64_t)shards_ended_moves(metrics->replica, outcome),
                          METRIC_WHOLE);
    }
}

static void write_transactions(struct metric_text *text, const struct shard_figures *figures)
{
    metric_text_counter(text, "quorum_shard_forwarded_commands_total",
                        "Commands of this node's clients that were forwarded.",
                        figures->forwarded.commands, METRIC_WHOLE);
    metric_text_counter(text, "quorum_shard_transactions_total",
                        "Committed transactions of this node's clients that took locks.",
                        figures->forwarded.transactions, METRIC_WHOLE);
    metric_text_counter(text, "quorum_shard_conflicts_total",
                        "Tries of forwarded commands that met a lock or a changed key.",
                        figures->forwarded.conflicts, METRIC_WHOLE);
    metric_text_counter(text, "quorum_shard_forward_timeouts_total",
                        "Forwarded commands that were refused until request-timeout.",
                        figures->forwarded.timeouts, METRIC_WHOLE);
    metric_text_counter(text, "quorum_shard_recovered_transactions_total",
                        "Abandoned transactions that this node has ended.",
                        figures->calls.recovered, METRIC_WHOLE);
    metric_text_gauge(text, "quorum_shard_locks", "Transactions that hold a lock on this shard.",
                      (int64_t)figures->calls.locks, METRIC_WHOLE);
    metric_text_gauge(text, "quorum_shard_queued_locks",
                      "Transactions that wait for a lock on this shard.",
                      (int64_t)figures->calls.queued_locks, METRIC_WHOLE);
    metric_text_gauge(text, "quorum_shard_oldest_lock_seconds",
                      "Age of the oldest lock on this shard; 0 if there is none.",
                      (int64_t)figures->calls.oldest_lock_ms, METRIC_MILLI);
}

static void write_scripts(struct metric_text *text, const struct forward_figures *figures)
{
    metric_text_counter(text, "quorum_shard_escapes_total",
                        "Scripts, transactions and SORTs that were undone on the shard where they "
                        "began, and that this node took over for its clients.",
                        figures->escapes, METRIC_WHOLE);
    metric_text_counter(text, "quorum_shard_script_restarts_total",
                        "Tries of scripts, transactions and SORTs across shards that gave up their "
                        "locks and began again.",
                        figures->script_restarts, METRIC_WHOLE);
    metric_text_counter(text, "quorum_shard_script_rounds_total",
                        "Rounds in which scripts, transactions and SORTs across shards locked "
                        "further keys or tried commands on them.",
                        figures->script_rounds, METRIC_WHOLE);
    metric_text_counter(
        text, "quorum_shard_whole_shard_locks_total",
        "Tries of this node's clients' commands that locked all keys of at least one shard.",
        figures->shard_locks, METRIC_WHOLE);
    metric_text_counter(
        text, "quorum_shard_whole_cluster_locks_total",
        "Tries of this node's clients' commands that locked all keys of every shard.",
        figures->cluster_locks, METRIC_WHOLE);
}

void metrics_write_shards(struct metrics *metrics)
{
    struct metric_text *text = &metrics->text;
    struct shard_figures figures;
    if (!shard_figures_get(metrics->executor, &figures)) {
        return;
    }
    metric_text_begin(text, METRIC_GAUGE, "quorum_shard_info",
                      "Always 1. The label is shard_standing of INFO. An unsharded cluster has "
                      "no metric whose name begins with quorum_shard.");
    metric_text_label(text, "standing", shards_standing_name(metrics->replica));
    metric_text_value(text, 1, METRIC_WHOLE);
    metric_text_gauge(text, "quorum_shard_joining",
                      "1 while this node is not a shard of the cluster that shard-of names.",
                      figures.is_joining, METRIC_WHOLE);
    if (!figures.is_member) {
        return;
    }
    metric_text_gauge(text, "quorum_shard_number", "Number of this node's shard.",
                      shards_state(metrics->replica)->number, METRIC_WHOLE);
    write_slots(text, &figures);
    write_other_shards(text, &figures);
    write_moves(metrics, &figures);
    write_transactions(text, &figures);
    write_scripts(text, &figures.forwarded);
    metric_text_counter(text, "quorum_shard_redirects_total", "MOVED and WRONGSHARD replies.",
                        shard_figures_redirects(metrics->executor), METRIC_WHOLE);
}
