/* intake.h -- limits the memory of large requests that are arriving or waiting for their turn.
 *
 * Backpressure (client/backpressure.h) holds a write only once all of it has arrived. Hundreds of
 * large writes would exhaust a small node that way. While they fill their budget, the node
 * therefore leaves further large requests in their sockets, and reads them later in the order of
 * arrival. A slow sender soon stops counting against the budget, so that it cannot hold up the
 * others.
 */
#ifndef QUORUM_NET_INTAKE_H
#define QUORUM_NET_INTAKE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"

struct connection;
struct transport;

enum intake_state { INTAKE_NONE, INTAKE_QUEUED, INTAKE_ADMITTED };

/* The current request of one connection. */
struct intake_entry {
    struct list link; /* It is unlinked if the request is neither queued nor counted. */
    enum intake_state state;
    uint64_t bytes;
    uint64_t admitted_ms;
};

struct intake {
    struct list queued;
    struct list arriving; /* the oldest first */
    uint64_t arriving_bytes;
};

/* Whether the connection may read the rest of a request of at least this size. Otherwise its
 * protocol must stop reading, and intake_turn resumes that. Pass 0 if no request is arriving. */
bool intake_admits(struct connection *connection, uint64_t bytes);

/* Ends the connection's request, if it has one. */
void intake_end(struct connection *connection);

/* Whether requests are queued, so that a connection should begin with a small read. */
bool intake_is_full(const struct transport *transport);

/* Admits queued requests while the budget allows. Call it at the end of each turn. */
void intake_turn(struct transport *transport);

#endif
