/* memory_limit.h -- finds how much memory this process may use, and how much of it is free.
 *
 * The limits are the machine's RAM, the process's cgroup (version 1 or 2) with all its visible
 * parents, RLIMIT_DATA and RLIMIT_AS. Version 1 also reports the limit of hidden parents, but not
 * what their other children use. Swap does not count. Page cache counts as free.
 */
#ifndef QUORUM_SERVER_MEMORY_LIMIT_H
#define QUORUM_SERVER_MEMORY_LIMIT_H

#include <stdbool.h>
#include <stdint.h>

#include "replica/resources/memory_guard.h"

/* Where to look. A test supplies its own. */
struct memory_limit_sources {
    const char *root;         /* prefix of /proc and of the cgroup mount points; normally "" */
    uint64_t data_bytes_max;  /* RLIMIT_DATA; UINT64_MAX: none */
    uint64_t space_bytes_max; /* RLIMIT_AS; UINT64_MAX: none */
};

/* The sources of this process. */
struct memory_limit_sources memory_limit_own_sources(void);

/* Reads a few small files of the kernel. Returns false if no limit is found, or if the process has
 * no descriptor left for reading them; the caller then keeps its previous measurement. */
bool memory_limit_measure(const struct memory_limit_sources *sources,
                          struct memory_measurement *out);

/* Whether the tightest limit counts address space, including pages that are not resident. */
static inline bool memory_limit_counts_addresses(const struct memory_measurement *memory)
{
    return memory->source == PEER_MEMORY_RLIMIT_DATA || memory->source == PEER_MEMORY_RLIMIT_AS;
}

#endif
