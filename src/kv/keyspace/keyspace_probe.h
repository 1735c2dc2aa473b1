/* keyspace_probe.h -- finds out whether a read has seen a key or field that is about to expire.
 *
 * The keyspace's clock moves only with log entries, so it lags behind real time. A probe changes no
 * result: it notes the keys and fields that were alive for a read and expire up to a horizon.
 */
#ifndef QUORUM_KV_KEYSPACE_KEYSPACE_PROBE_H
#define QUORUM_KV_KEYSPACE_KEYSPACE_PROBE_H

#include <stdbool.h>
#include <stdint.h>

struct keyspace;

/* Begins to note lookups and scans. The clock must not change before keyspace_end_probe. */
void keyspace_begin_probe(struct keyspace *keyspace, int64_t horizon_ms);

/* Returns the clock at which all that was noted has expired, or 0 if nothing was noted. */
int64_t keyspace_end_probe(struct keyspace *keyspace);

/* The time up to which the present probe notes expiry times; keyspace_due_ms without a probe. */
int64_t keyspace_probe_horizon_ms(const struct keyspace *keyspace);

/* For a read that has relied on something with this expiry time without a lookup. Returns whether a
 * probe has noted it. */
bool keyspace_probe_note(struct keyspace *keyspace, int64_t expiry_ms);

/* The read of the last probe will be repeated, so its hits and misses do not count. */
void keyspace_uncount_probe(struct keyspace *keyspace);

#endif
