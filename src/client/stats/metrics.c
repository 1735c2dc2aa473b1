/* metrics.c -- all metrics in their order, and those of the process. */
#include "client/stats/metrics.h"

#include "base/version.h"
#include "client/node_commands.h"
#include "client/stats/metrics_internal.h"
#include "client/stats/node_health.h"

void metrics_write_process(struct metrics *metrics)
{
    const struct host_facts *facts = &metrics->facts;
    const struct replica_host *host = replica_host(metrics->replica);
    struct metric_text *text = &metrics->text;
    metric_text_begin(text, METRIC_GAUGE, "quorum_build_info",
                      "Always 1. The labels identify the build.");
    metric_text_label(text, "version", facts->version);
    metric_text_label(text, "revision", version_commit());
    metric_text_value(text, 1, METRIC_WHOLE);
    metric_text_gauge(text, "quorum_up_seconds", "Time since the node started.",
                      (int64_t)facts->uptime_ms, METRIC_MILLI);
    if (facts->certificate_ends_s != 0) {
        metric_text_gauge(text, "quorum_tls_certificate_end_time_seconds",
                          "Unix time at which this node's certificate, its chain or a CA expires.",
                          facts->certificate_ends_s, METRIC_WHOLE);
    }
    double cpu_seconds = facts->cpu_user_seconds + facts->cpu_system_seconds;
    metric_text_counter(text, "process_cpu_seconds_total", "User and system CPU time.",
                        (uint64_t)(cpu_seconds * METRIC_MICRO), METRIC_MICRO);
    metric_text_gauge(text, "process_start_time_seconds", "Unix time at which the node started.",
                      facts->started_wall_ms, METRIC_MILLI);
    metric_text_gauge(text, "process_resident_memory_bytes", "Resident memory (RSS).",
                      (int64_t)facts->memory_resident_bytes, METRIC_WHOLE);
    metric_text_gauge(text, "process_virtual_memory_bytes", "Virtual memory size.",
                      (int64_t)facts->memory_virtual_bytes, METRIC_WHOLE);
    uint64_t open = 0;
    uint64_t max = 0;
    host->count_descriptors(host->context, &open, &max);
    metric_text_gauge(text, "process_open_fds", "Open file descriptors.", (int64_t)open,
                      METRIC_WHOLE);
    metric_text_gauge(text, "process_max_fds", "Limit on open file descriptors.", (int64_t)max,
                      METRIC_WHOLE);
}

void metrics_write(struct executor *executor, struct buf *out)
{
    struct replica *replica = executor->replica;
    struct metrics metrics = {.executor = executor, .replica = replica};
    metric_text_init(&metrics.text, out);
    replica_host(replica)->get_facts(replica_host(replica)->context, &metrics.facts);
    replica_get_figures(replica, &metrics.figures);
    lifetime_get_totals(executor, &metrics.facts, &metrics.totals);
    metrics_write_process(&metrics);
    metrics_write_raft(&metrics);
    metrics_write_peers(&metrics);
    metrics_write_disk(&metrics);
    metrics_write_commands(&metrics);
    metrics_write_clients(&metrics);
    metrics_write_keys(&metrics);
    metrics_write_search(&metrics);
    metrics_write_shards(&metrics);
    struct buf facts = {0};
    node_health_write_metrics(replica, info_write_health_facts(executor, &metrics.facts, &facts),
                              &metrics.text);
    buf_deinit(&facts);
    metric_text_deinit(&metrics.text);
}
