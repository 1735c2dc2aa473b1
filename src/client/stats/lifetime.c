/* lifetime.c -- see lifetime.h. */
#include "client/stats/lifetime.h"

#include <string.h>

#include "base/assert.h"
#include "client/executor_internal.h"
#include "client/stats/client_stats.h"
#include "replica/figures.h"

void error_stats_add(struct error_stat stats[ERROR_CODES_MAX], uint32_t *stats_count,
                     struct slice code, uint64_t errors)
{
    ASSERT(code.size < ERROR_CODE_BYTES);
    for (uint32_t i = 0; i < *stats_count; i++) {
        if (slice_equals(code, slice_of_string(stats[i].code))) {
            stats[i].count += errors;
            return;
        }
    }
    if (*stats_count < ERROR_CODES_MAX) {
        struct error_stat *stat = &stats[(*stats_count)++];
        memcpy(stat->code, code.bytes, code.size);
        stat->code[code.size] = '\0';
        stat->count = errors;
    }
}

void lifetime_get_totals(const struct executor *executor, const struct host_facts *facts,
                         struct lifetime_totals *out)
{
    const struct lifetime_totals *kept = &executor->stats->lifetime.totals;
    const struct latency *latency = executor->latency;
    struct keyspace_stats stats;
    keyspace_get_stats(replica_keyspace(executor->replica), &stats);
    struct replica_figures figures;
    replica_get_figures(executor->replica, &figures);
    *out = (struct lifetime_totals){
        .hits = kept->hits + stats.hits,
        .misses = kept->misses + stats.misses,
        .expired_keys = kept->expired_keys + stats.expired_keys,
        .evicted_keys = kept->evicted_keys + figures.evicted_keys,
        .evicted_clients = kept->evicted_clients + executor->stats->evicted_clients,
        .wrong_passwords = kept->wrong_passwords + executor->stats->wrong_passwords,
        .turns = kept->turns + latency->turns,
        .turns_over_5ms = kept->turns_over_5ms + latency->turns_over_5ms,
        .connections_received = kept->connections_received + facts->connections_received,
        .connections_rejected = kept->connections_rejected + facts->connections_rejected,
        .input_bytes = kept->input_bytes + facts->net_input_bytes,
        .output_bytes = kept->output_bytes + facts->net_output_bytes,
    };
}

void lifetime_get_command(const struct executor *executor, enum command_id id,
                          struct command_stats *stats, struct latency_histogram *histogram)
{
    const struct command_stats *now = &executor->stats->commands[id];
    *stats = executor->stats->lifetime.commands[id];
    stats->calls += now->calls;
    stats->microseconds += now->microseconds;
    stats->rejected_calls += now->rejected_calls;
    stats->failed_calls += now->failed_calls;
    *histogram = executor->stats->lifetime.histograms[id];
    for (uint32_t i = 0; i < LATENCY_BUCKETS; i++) {
        histogram->buckets[i] += executor->stats->histograms[id].buckets[i];
    }
}

uint32_t lifetime_get_errors(const struct executor *executor,
                             struct error_stat out[ERROR_CODES_MAX])
{
    uint32_t count = executor->stats->lifetime.errors_count;
    memcpy(out, executor->stats->lifetime.errors, sizeof(executor->stats->lifetime.errors));
    for (uint32_t i = 0; i < executor->stats->errors_count; i++) {
        const struct error_stat *stat = &executor->stats->errors[i];
        error_stats_add(out, &count, slice_of_string(stat->code), stat->count);
    }
    return count;
}

void lifetime_keep(struct executor *executor)
{
    struct lifetime *lifetime = &executor->stats->lifetime;
    const struct replica_host *host = replica_host(executor->replica);
    struct host_facts facts = {0};
    host->get_facts(host->context, &facts);
    lifetime_get_totals(executor, &facts, &lifetime->totals);
    for (int id = 0; id < COMMAND_ID_COUNT; id++) {
        lifetime_get_command(executor, (enum command_id)id, &lifetime->commands[id],
                             &lifetime->histograms[id]);
    }
    struct error_stat errors[ERROR_CODES_MAX];
    lifetime->errors_count = lifetime_get_errors(executor, errors);
    memcpy(lifetime->errors, errors, sizeof(errors));
}
