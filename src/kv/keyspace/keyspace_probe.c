/* keyspace_probe.c -- see keyspace_probe.h. */
#include "kv/keyspace/keyspace_probe.h"

#include "kv/keyspace/keyspace_internal.h"

void keyspace_begin_probe(struct keyspace *keyspace, int64_t horizon_ms)
{
    keyspace->probe = (struct read_probe){.expiry = {.horizon_ms = horizon_ms},
                                          .hits = keyspace->stats.hits,
                                          .misses = keyspace->stats.misses};
    bool can_expire = horizon_ms > keyspace->clock_ms && horizon_ms >= keyspace->paused_until_ms;
    keyspace->expiry.probe = can_expire ? &keyspace->probe.expiry : NULL;
}

int64_t keyspace_end_probe(struct keyspace *keyspace)
{
    int64_t met_ms = keyspace->probe.expiry.met_ms;
    keyspace->expiry.probe = NULL;
    return met_ms == 0 || met_ms > keyspace->paused_until_ms ? met_ms : keyspace->paused_until_ms;
}

int64_t keyspace_probe_horizon_ms(const struct keyspace *keyspace)
{
    return expiry_clock_horizon_ms(&keyspace->expiry);
}

bool keyspace_probe_note(struct keyspace *keyspace, int64_t expiry_ms)
{
    return !expiry_clock_is_due(&keyspace->expiry, expiry_ms) &&
           expiry_ms <= keyspace_probe_horizon_ms(keyspace);
}

void keyspace_uncount_probe(struct keyspace *keyspace)
{
    struct keyspace_stats *stats = &keyspace->stats;
    /* CONFIG RESETSTAT may have run while a long read was paused. */
    if (stats->hits >= keyspace->probe.hits && stats->misses >= keyspace->probe.misses) {
        stats->hits = keyspace->probe.hits;
        stats->misses = keyspace->probe.misses;
    }
}
