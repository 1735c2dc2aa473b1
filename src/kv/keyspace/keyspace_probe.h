/* keyspace_probe.h -- finds out whether a read has seen a key or field that is about to expire.
 *
 * The keyspace's clock moves only with log entries, so it lags behind real time. A probe changes no
 * result: it notes the keys and fields that were alive for a read and expire up to a horizon.
 */
#ifndef QUORUM_KV_KEYSPACE_KEYSPACE_PROBE_H
#define QUORUM_KV_KEYSPACE_KEYSPACE_PROBE_H

#include <stdint.h>

struct keyspace;

/* Begins to note lookups and scans. The clock must not change before keyspace_end_probe. */
void keyspace_begin_probe(struct keyspace *keyspace, int64_t horizon_ms);

/* Returns the clock at which all that was noted has expired, or 0 if nothing was noted. */
int64_t keyspace_end_probe(struct keyspace *keyspace);

/* The read of the last probe will be repeated, so its hits and misses do not count. */
void keyspace_uncount_probe(struct keyspace *keyspace);

#endif
