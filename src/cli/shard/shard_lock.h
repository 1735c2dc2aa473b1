/* shard_lock.h -- the client of the rebalance lock, for the commands that move slots or that need
 * slots to stay in place.
 */
#ifndef QUORUM_CLI_SHARD_SHARD_LOCK_H
#define QUORUM_CLI_SHARD_SHARD_LOCK_H

#include "cli/ctl_link.h"

/* The lock of a killed command ends after this time. An import cannot renew it during a batch. */
enum { SHARD_LOCK_LEASE_MS = 10000, SHARD_LOCK_IMPORT_LEASE_MS = 30000 };

/* Set link and lease_ms, and zero the rest. */
struct shard_lock {
    struct ctl_link *link;
    uint32_t lease_ms;
    char holder[128]; /* "": the lock is not wanted */
    double renew_ms;
    uint64_t connection; /* of the link, at the last renewal */
};

/* Takes the lock, and reads the view. It waits for the lease of a holder that was killed on this
 * machine, and with waits_for_lease for that of any holder. False: it has printed the cause. */
bool shard_lock_take(struct shard_lock *lock, const char *command, bool waits_for_lease);

/* Whether the lock is wanted, and must be renewed now. */
bool shard_lock_is_due(const struct shard_lock *lock);

/* Renews the lock if that is due, and refreshes the link's view. While the lock is wanted, the view
 * shows every request that was answered before, even if it comes from another node. */
enum link_result shard_lock_refresh(struct shard_lock *lock);

/* Releases the lock if it is wanted. If that fails, the lease ends it. */
void shard_lock_release(struct shard_lock *lock);

#endif
