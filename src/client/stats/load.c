/* load.c -- see load.h. */
#include "client/stats/load.h"

#include "client/executor_internal.h"
#include "client/stats/client_stats.h"

void load_get(struct executor *executor, struct load *out)
{
    const struct replica_host *host = replica_host(executor->replica);
    struct host_facts facts = {0};
    struct keyspace_stats stats;
    host->get_facts(host->context, &facts);
    keyspace_get_stats(replica_keyspace(executor->replica), &stats);
    *out = (struct load){.commands = executor->stats->commands_processed,
                         .clients = executor->clients_count,
                         .memory_bytes = executor_note_memory(executor, &facts, &stats),
                         .log_commits = facts.storage_commits,
                         .log_fsync_us = facts.storage_fsync_us_total};
}
