/* metrics_keys.c -- metrics of the keys, how they are used, and the memory that they take. */
#include <stdio.h>

#include "client/stats/cold_figures.h"
#include "client/stats/metrics_internal.h"
#include "command/search/search_node.h"
#include "replica/resources/eviction.h"
#include "replica/resources/memory_guard.h"

static void write_memory(struct metrics *metrics)
{
    const struct replica *replica = metrics->replica;
    struct metric_text *text = &metrics->text;
    struct keyspace_stats stats;
    keyspace_get_stats(replica_keyspace(replica), &stats);
    metric_text_gauge(text, "quorum_memory_used_bytes",
                      "Memory used by keys and values, plus the memory allocated at startup.",
                      (int64_t)(stats.memory_bytes + search_node_bytes(replica_search(replica)) +
                                metrics->facts.memory_startup_bytes),
                      METRIC_WHOLE);
    metric_text_gauge(text, "quorum_memory_max_bytes",
                      "Memory limit for data (maxmemory); 0 means no limit.",
                      (int64_t)replica_options(replica)->memory.bytes_max, METRIC_WHOLE);
    metric_text_gauge(
        text, "quorum_memory_evicts",
        "1 if keys are evicted at the memory limit, 0 if writes are refused (maxmemory-policy).",
        eviction_in_effect(replica) != PEER_EVICTS_NOTHING, METRIC_WHOLE);
    const struct memory_guard *guard = memory_guard_of(replica);
    metric_text_gauge(text, "quorum_memory_safe_limit_bytes",
                      "Memory that the data may use on the smallest member; 0 if unknown.",
                      guard->is_known ? (int64_t)guard->safe_bytes : 0, METRIC_WHOLE);
    metric_text_gauge(text, "quorum_memory_safe_limit_used_bytes",
                      "Memory that counts toward the safe limit; 0 if the limit is unknown.",
                      guard->is_known ? (int64_t)guard->data_bytes : 0, METRIC_WHOLE);
    metric_text_gauge(
        text, "quorum_memory_safe_limit_reached",
        "1 while the data is at the safe limit and writes that need memory are refused.",
        guard->is_full, METRIC_WHOLE);
    metric_text_gauge(text, "quorum_memory_clients_bytes", "Memory used by client buffers.",
                      (int64_t)metrics->executor->clients_bytes, METRIC_WHOLE);
}

/* An empty database has no sample, but for the first. */
static void write_databases(struct metrics *metrics, const char *name, const char *help,
                            uint64_t (*count)(const struct keyspace *keyspace, uint32_t database))
{
    const struct keyspace *keyspace = replica_keyspace(metrics->replica);
    metric_text_begin(&metrics->text, METRIC_GAUGE, name, help);
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        if (i == 0 || keyspace_keys_count(keyspace, i) > 0) {
            char database[8];
            (void)snprintf(database, sizeof(database), "db%u", i);
            metric_text_label(&metrics->text, "db", database);
            metric_text_value(&metrics->text, (int64_t)count(keyspace, i), METRIC_WHOLE);
        }
    }
}

void metrics_write_keys(struct metrics *metrics)
{
    const struct lifetime_totals *totals = &metrics->totals;
    struct metric_text *text = &metrics->text;
    write_memory(metrics);
    cold_figures_write_metrics(metrics->replica, text);
    write_databases(metrics, "quorum_db_keys", "Keys in a database.", keyspace_keys_count);
    write_databases(metrics, "quorum_db_keys_expiring", "Keys that have a time to live.",
                    keyspace_expiring_count);
    metric_text_counter(text, "quorum_keyspace_hits_total", "Key lookups that found the key.",
                        totals->hits, METRIC_WHOLE);
    metric_text_counter(text, "quorum_keyspace_misses_total",
                        "Key lookups that did not find the key.", totals->misses, METRIC_WHOLE);
    metric_text_counter(text, "quorum_expired_keys_total", "Keys that expired.",
                        totals->expired_keys, METRIC_WHOLE);
    metric_text_counter(text, "quorum_evicted_keys_total",
                        "Keys that this node evicted for lack of memory while it was the leader.",
                        totals->evicted_keys, METRIC_WHOLE);
}
