/* expiry_clock.h -- decides whether the expiry time of a key or of a hash field has come.
 *
 * Only the log's clock decides that. A read can also ask whether it has relied on a key or field
 * that a later clock would have hidden: see keyspace_probe.h.
 */
#ifndef QUORUM_KV_TYPES_EXPIRY_CLOCK_H
#define QUORUM_KV_TYPES_EXPIRY_CLOCK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct expiry_probe {
    int64_t horizon_ms; /* later than due_ms */
    int64_t met_ms;     /* the latest time up to the horizon that was found not due; 0: none */
};

struct expiry_clock {
    int64_t due_ms;             /* keyspace_due_ms */
    struct expiry_probe *probe; /* NULL: none */
};

static inline bool expiry_clock_is_due(const struct expiry_clock *clock, int64_t time_ms)
{
    if (time_ms <= clock->due_ms) {
        return true;
    }
    struct expiry_probe *probe = clock->probe;
    if (probe != NULL && time_ms <= probe->horizon_ms && time_ms > probe->met_ms) {
        probe->met_ms = time_ms;
    }
    return false;
}

/* A time after this one is neither due nor of interest to the probe. */
static inline int64_t expiry_clock_horizon_ms(const struct expiry_clock *clock)
{
    return clock->probe == NULL ? clock->due_ms : clock->probe->horizon_ms;
}

#endif
