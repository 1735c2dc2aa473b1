/* shard_link.h -- a connection to a sharded cluster that moves on to another node when its node
 * fails, and that keeps the rebalance lock.
 */
#ifndef QUORUM_CLI_SHARD_SHARD_LINK_H
#define QUORUM_CLI_SHARD_SHARD_LINK_H

#include "cli/ctl_shards.h"

enum {
    SHARD_LINK_LEASE_MS = 10000,
    SHARD_LINK_PATIENCE_MS = 60000, /* with a cluster that makes no progress */
    SHARD_LINK_HOLDER_BYTES = 128,
};

enum link_result {
    LINK_OK,
    LINK_RETRY,   /* no answer, or a passing refusal; a request may have taken effect */
    LINK_BUSY,    /* another program holds the lock */
    LINK_REFUSED, /* asking again will not help */
};

/* Begins as {.named = ...}. */
struct shard_link {
    struct ctl_target named; /* by the command line */
    struct ctl_shards view;  /* the last one that was read */
    char error[CTL_ERROR_BYTES];
    redisContext *context; /* NULL: the next call connects */
    struct ctl_target at;
    uint32_t next_node;                   /* counts through the named node and those of the view */
    char holder[SHARD_LINK_HOLDER_BYTES]; /* "": the lock is not wanted */
    double renew_ms;
};

/* Renews the lock if that is due, and reads the view. While the lock is wanted, the view shows
 * every request that was answered before, even if it comes from another node. */
enum link_result shard_link_refresh(struct shard_link *link);

/* Sends QUORUM SUBCOMMAND [TEXT] NUMBER. text may be NULL, and so may out, which receives an
 * integer reply. */
enum link_result shard_link_request(struct shard_link *link, const char *subcommand,
                                    const char *text, uint64_t number, uint64_t *out);

/* Takes the lock, and reads the view. It waits for the lease of a holder that was killed on this
 * machine, and with waits_for_lease for that of any holder. False: it has printed the cause. */
bool shard_link_lock(struct shard_link *link, const char *command, bool waits_for_lease);

/* Waits for the time between two refreshes, or until a signal arrives. */
void shard_link_pause(void);

/* For a time in which the link is not used. */
void shard_link_disconnect(struct shard_link *link);

/* Unlocks, and frees what the link holds. */
void shard_link_close(struct shard_link *link);

/* Prints "quorumctl: " and a line on standard error. Returns CTL_NO. */
enum ctl_exit shard_complain(const char *format, ...) PRINTF_LIKE(1, 2);

#endif
