/* client_memory.h -- private: what the Redis clients of this node take, and which are closed for it
 * (maxmemory-clients, or else a limit that follows from the node's memory).
 *
 * DESIGN. What a client takes is what CLIENT LIST tells as tot-mem. It is taken anew whenever the
 * network has read from the client or written to it, and the sum of all is kept by the way: no turn
 * looks at every client. They stand in classes by the power of two of what they take, and a client
 * changes its class seldom. Beyond the limit clients of the highest class are closed until the sum
 * is below it again.
 *
 * As in Redis 7.0, a client with CLIENT NO-EVICT counts like any other and is never closed. Other
 * nodes and HTTP requests are no such clients.
 */
#ifndef QUORUM_CLIENT_CLIENT_MEMORY_H
#define QUORUM_CLIENT_CLIENT_MEMORY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/list.h"

struct executor;
struct session;

/* 0: those that are not to be closed; else the number of bits of what they take. */
enum { CLIENT_MEMORY_CLASSES = 65 };

struct client_memory {
    struct list classes[CLIENT_MEMORY_CLASSES];
};

/* Of one session. */
struct session_memory {
    struct session *session;
    size_t fixed_bytes;       /* of the session itself, with its parts */
    struct list link;         /* in its class; unlinked: it does not count */
    uint64_t bytes;           /* its part of the sum */
    uint64_t announced_bytes; /* see session_note_announced */
    uint32_t class_bits;      /* of the class it is in */
};

void client_memory_init(struct client_memory *memory);

/* What a client takes just now. */
size_t client_memory_of(const struct session *session);

/* A session begins to count, if it is one of a Redis client. */
void client_memory_begin(struct session *session);

/* Takes its memory anew; no effect on one that does not count. */
void client_memory_note(struct session *session);

/* It counts no more: it is closed, or is about to be. */
void client_memory_end(struct session *session);

#endif
