/* write_window.h -- how many bytes of clients' writes may be in flight, by the measured commit
 * rate.
 *
 * A write that is sent must commit long before its request-timeout. Otherwise an overloaded cluster
 * would store every write, and acknowledge none. Every byte in flight also delays the small writes
 * of other clients. A window therefore aims at a target time for a write: what it takes to overlap
 * flushes and round trips, plus WRITE_WINDOW_QUEUE_MS. After each commit, the limit becomes what
 * would commit in that time, plus a fixed part, as in FAST TCP. The fixed part gives the nodes that
 * compete for one leader similar shares, and shrinks as writes miss the target.
 *
 * On a very slow disk, the limit is what commits in a quarter of request-timeout. Further writes
 * wait in client/backpressure.h.
 */
#ifndef QUORUM_REPLICA_WRITE_WRITE_WINDOW_H
#define QUORUM_REPLICA_WRITE_WRITE_WINDOW_H

#include <stdint.h>

struct replica;

/* The time that writes may queue for a fast disk. */
enum { WRITE_WINDOW_QUEUE_MS = 50 };
enum { WRITE_WINDOW_FIRST_BYTES = 256 * 1024 };

struct write_window {
    uint64_t bytes_max;   /* WRITE_WINDOW_FIRST_BYTES until the first sample */
    uint64_t bytes;       /* in flight; the owner counts them */
    uint64_t distance_ms; /* of the last sample that had no backlog */
    uint64_t flight_us;   /* the recent time of a write, weighted by bytes */
    uint64_t progress_ms; /* when a write last committed */
};

/* A write that has committed. */
struct window_sample {
    uint64_t bytes;
    uint64_t total_bytes; /* of all writes that were in flight with it when it was sent */
    uint64_t took_ms;
    uint64_t commit_ms;   /* its time without any queue (commit_time.h) */
    uint64_t distance_ms; /* the part of that time which the round trips explain */
};

void write_window_adapt(struct write_window *window, const struct replica *replica,
                        struct window_sample sample);

#endif
