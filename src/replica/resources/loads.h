/* loads.h -- private: the reads of cold values that are under way (kv/keyspace/keyspace_cold.h).
 *
 * This is the keyspace's loader. The host reads rows in other threads, and reports each one through
 * replica_on_row_read. Their number and their bytes are bounded, and there is no queue: whoever is
 * refused asks again in a later turn.
 */
#ifndef QUORUM_REPLICA_RESOURCES_LOADS_H
#define QUORUM_REPLICA_RESOURCES_LOADS_H

#include "base/histogram.h"
#include "base/list.h"
#include "kv/keyspace/keyspace_cold.h"

struct load;
struct replica;

enum { LOADS_MAX = 1024 };

struct loads {
    struct loader loader;
    struct load *by_number[LOADS_MAX];
    struct load *by_hash[LOADS_MAX];
    struct list all;     /* the oldest first */
    struct list for_log; /* those that entries wait for, in the order of the entries */
    bool is_detached;
    uint32_t count;
    uint32_t next_number;
    uint64_t bytes;
    uint64_t entry_index; /* whose values are being ordered; 0: none */
    uint64_t orders;      /* ever */
    uint64_t pauses;      /* turns in which a command waited for a value */
    uint64_t
        blocking_reads; /* that have held up the event loop of a running node, apart from digests */
    struct histogram durations_us;
};

const struct loads *loads_of(const struct replica *replica);

/* For a forked process, which has no threads: from now on, every load blocks. */
void loads_detach(struct replica *replica);

void loads_init(struct replica *replica);
void loads_deinit(struct loads *loads);

/* The keyspace is new, or has lost all data: what is under way is of no use. */
void loads_attach(struct replica *replica);

/* Whether a value of this entry or of an earlier one is still being read. */
bool loads_hold_entry(const struct loads *loads, uint64_t index);

/* The bytes that may be under way. */
uint64_t loads_bytes_max(const struct replica *replica);

#endif
