/* lock_report.h -- shows operators which keys stay locked here, and for which shard they wait. */
#ifndef QUORUM_REPLICA_CALL_LOCK_REPORT_H
#define QUORUM_REPLICA_CALL_LOCK_REPORT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"
#include "base/slot_set.h"

struct call_entry;
struct replica;

enum { LOCK_REPORT_NAMES_MAX = 20 };

/* The granted locks of one home that are older than a second. */
struct lock_report {
    uint64_t transactions;
    uint64_t keys; /* distinct claims, so a slot that is locked as a whole counts as one */
    uint64_t oldest_ms;
    bool has_all_keys; /* one of them covers the whole shard */
    struct slot_set slots;
    /* A lock need not know the names of its keys. They are borrowed until an entry is applied. */
    struct slice names[LOCK_REPORT_NAMES_MAX];
    uint32_t names_count;
};

/* Returns false if no such lock waits for that home. */
bool lock_report_make(const struct replica *replica, uint32_t home, struct lock_report *out);

/* The home of the oldest lock, whatever its age; SHARD_NONE: there is no lock. */
uint32_t lock_report_oldest_home(const struct replica *replica);

/* The commands that a logged call runs: its own, or those of the shared lock that it ends. */
struct slice lock_report_find_commands(const struct replica *replica,
                                       const struct call_entry *entry);

#endif
