/* signals.h -- events that waiting clients depend on, and that no index or state shows.
 *
 * The module that owns an event raises its signal. The client layer then wakes the clients that
 * wait for it, at the end of the turn.
 */
#ifndef QUORUM_REPLICA_SIGNALS_H
#define QUORUM_REPLICA_SIGNALS_H

#include <stdint.h>

struct replica;

enum replica_signal {
    SIGNAL_LOCKS,       /* a transaction across shards has taken or released its locks */
    SIGNAL_SHARD_REPLY, /* a definition, a subscription or a read without an owner has an outcome */
    SIGNAL_HOST,        /* the host has completed work on files, a remote call or a purge */
    SIGNAL_ADMIN,       /* a node has answered an administrative request, or reported its shard */
    REPLICA_SIGNALS,
};

void replica_signal(struct replica *replica, enum replica_signal signal);

/* How often the signal has been raised. */
uint64_t replica_signal_count(const struct replica *replica, enum replica_signal signal);

#endif
