/* metrics_clients.c -- metrics of this node's Redis clients, their traffic, and the event loop. */
#include "client/auth/audit.h"
#include "client/blocking/blocked.h"
#include "client/stats/metrics_internal.h"
#include "kv/keyspace/keyspace_limits.h"
#include "kv/keyspace/keyspace_retries.h"

static void write_backpressure(struct metric_text *text, const struct executor *executor)
{
    const enum bottleneck found = backpressure_find_bottleneck(executor);
    metric_text_begin(text, METRIC_GAUGE, "quorum_backpressure",
                      "1 for the resource that has slowed writes in the last two seconds.");
    for (enum bottleneck cause = BOTTLENECK_DISK; cause < BOTTLENECKS; cause++) {
        metric_text_label(text, "cause", bottleneck_name(cause));
        metric_text_value(text, cause == found, METRIC_WHOLE);
    }
    metric_text_gauge(text, "quorum_backpressure_clients",
                      "Connections whose next write waits because the cluster is at its capacity.",
                      executor->backpressure.waiting_count, METRIC_WHOLE);
    metric_text_counter(text, "quorum_backpressure_wait_seconds_total",
                        "Time that writes have waited because the cluster was at its capacity.",
                        executor->backpressure.waited_ms, METRIC_MILLI);
}

static void write_connections(struct metrics *metrics)
{
    const struct executor *executor = metrics->executor;
    struct metric_text *text = &metrics->text;
    metric_text_gauge(text, "quorum_connected_clients", "Redis clients that are connected.",
                      executor->clients_count, METRIC_WHOLE);
    metric_text_gauge(text, "quorum_clients_max", "Limit on connected Redis clients (maxclients).",
                      metrics->facts.clients_max, METRIC_WHOLE);
    metric_text_gauge(text, "quorum_blocked_clients",
                      "Clients that are blocked in a command such as BLPOP or WAIT.",
                      executor->waiting_count + executor->blocked->clients_count, METRIC_WHOLE);
    write_backpressure(text, executor);
    metric_text_counter(text, "quorum_connections_received_total",
                        "Connections received from Redis clients.",
                        metrics->totals.connections_received, METRIC_WHOLE);
    metric_text_counter(text, "quorum_connections_rejected_total",
                        "Redis connections that were refused, for example because of maxclients.",
                        metrics->totals.connections_rejected, METRIC_WHOLE);
    metric_text_counter(text, "quorum_wrong_passwords_total",
                        "Logins with a wrong password, over RESP and HTTP.",
                        metrics->totals.wrong_passwords, METRIC_WHOLE);
}

static void write_audit_log(struct metrics *metrics)
{
    const struct host_facts *facts = &metrics->facts;
    struct metric_text *text = &metrics->text;
    metric_text_counter(text, "quorum_audit_log_lines_total", "Lines written to the audit log.",
                        facts->audit_lines, METRIC_WHOLE);
    metric_text_counter(text, "quorum_audit_log_dropped_total",
                        "Lines that are missing from the audit log because its buffer was full.",
                        facts->audit_dropped + metrics->executor->audit->omitted_ever,
                        METRIC_WHOLE);
    metric_text_gauge(text, "quorum_audit_log_is_failing",
                      "1 while the audit log cannot be written.", facts->audit_error != NULL,
                      METRIC_WHOLE);
}

static void write_stored_replies(struct metrics *metrics)
{
    const struct keyspace *keyspace = replica_keyspace(metrics->replica);
    const struct retry_use *use = keyspace_retry_use(keyspace);
    struct metric_text *text = &metrics->text;
    metric_text_gauge(text, "quorum_retry_memory_bytes",
                      "Stored replies of CLIENT SESSION and Idempotency-Key.", (int64_t)use->bytes,
                      METRIC_WHOLE);
    metric_text_gauge(text, "quorum_retry_memory_max_bytes",
                      "The budget for stored replies (retry-max-memory).",
                      (int64_t)keyspace_budgets(keyspace)->retry_bytes_max, METRIC_WHOLE);
    metric_text_gauge(text, "quorum_retry_records",
                      "Sessions and idempotency keys that have stored replies.",
                      (int64_t)keyspace_keys_count(keyspace, KEYSPACE_RETRIES), METRIC_WHOLE);
    metric_text_counter(text, "quorum_retry_records_dropped_total",
                        "Sessions and idempotency keys that were forgotten before they expired.",
                        use->dropped, METRIC_WHOLE);
}

void metrics_write_clients(struct metrics *metrics)
{
    struct metric_text *text = &metrics->text;
    write_connections(metrics);
    write_audit_log(metrics);
    write_stored_replies(metrics);
    metric_text_counter(text, "quorum_net_input_bytes_total", "Bytes received from Redis clients.",
                        metrics->totals.input_bytes, METRIC_WHOLE);
    metric_text_counter(text, "quorum_net_output_bytes_total", "Bytes sent to Redis clients.",
                        metrics->totals.output_bytes, METRIC_WHOLE);
    metric_text_counter(text, "quorum_loop_turns_total", "Event-loop iterations.",
                        metrics->totals.turns, METRIC_WHOLE);
    metric_text_counter(text, "quorum_loop_slow_turns_total",
                        "Event-loop iterations that took over 5 ms, including Raft log writes.",
                        metrics->totals.turns_over_5ms, METRIC_WHOLE);
}
