/* loop.h -- what everything on the event loop shares: the base, the time of this turn, the replica.
 *
 * A turn begins with the first callback after the loop slept (loop_wake, the first line of every
 * libevent callback of ours) and ends when the loop has run all ready callbacks.
 */
#ifndef QUORUM_NET_LOOP_H
#define QUORUM_NET_LOOP_H

#include <event2/event.h>
#include <stdbool.h>
#include <stdint.h>

#include "client/auth/certificate_login.h"
#include "client/executor.h"
#include "net/turn_share.h"
#include "replica/replica.h"

struct transport;

struct loop {
    struct event_base *base;
    struct transport *transport; /* of every connection */
    struct replica *replica;
    uint64_t woken_us; /* monotonic, of this turn's begin */
    uint64_t now_ms;   /* the same */
    int64_t wall_ms;   /* Unix milliseconds, as of this turn's begin */
    bool is_awake;     /* between loop_wake and the end of the turn */
    bool is_stopping;  /* an orderly stop has begun */
    struct turn_share share;
    struct turn_share shakes; /* the same of those who begin to speak TLS, which takes far longer */
    uint64_t (*measure_free_bytes)(void);   /* for loop_free_bytes; may be NULL */
    struct certificate_reader certificates; /* takes a struct connection; may be zeroed */
};

/* Makes base and transport of a loop that is all zero; false: the system has no base. */
bool loop_open(struct loop *loop);
/* Frees them, if they are there. Whatever was on the loop is closed. */
void loop_close(struct loop *loop);

/* A base for the loop, which the caller frees; NULL: the system has none. It tells epoll of changes
 * once a turn and only of those that last: connections take their events off and on again as they
 * wait for answers. No descriptor that it watches may be a dup of another that it watches. */
struct event_base *loop_new_base(void);

/* Reads the clocks and begins the replica's turn, once a turn. */
void loop_wake(struct loop *loop);

/* The end of a turn; the next loop_wake begins another. */
void loop_sleep(struct loop *loop);

/* Measures the memory that the process can still get, which is slow. UINT64_MAX: it is unknown. */
uint64_t loop_free_bytes(const struct loop *loop);

/* Monotonic microseconds, read at most a few microseconds ago. */
uint64_t loop_monotonic_us(void);

/* Unix microseconds, read now. */
int64_t loop_wall_us(void);

#endif
