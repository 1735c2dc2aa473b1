/* due_reads.h -- keeps a read from seeing a key or field after its TTL.
 *
 * A key expires when an entry moves the log's clock past its time, which takes a commit. A read may
 * not hide the key sooner: a write with an earlier stamp could still renew it, and so could a
 * leader whose clock is behind. So a read runs under a probe (keyspace_probe.h). If it has seen a
 * key or field whose time had come when the read arrived, its reply is dropped. It runs again once
 * this node has applied the entry that the leader appends for every expiry (propose.c).
 *
 * This node's estimate of the clock decides only whether a read waits, never what it returns.
 *
 * If that entry is not committed within request-timeout, the read fails with CLUSTERDOWN. A local
 * read waits only while its node knows a leader, and at most until one second after the TTL. It
 * then returns the key, because the node cannot know whether it was renewed.
 */
#ifndef QUORUM_REPLICA_READ_DUE_READS_H
#define QUORUM_REPLICA_READ_DUE_READS_H

#include <stdbool.h>
#include <stdint.h>

struct replica;

/* Of a replica. */
struct due_reads {
    uint64_t awaited_until_ms; /* some read probably waits until then */
    uint64_t ask_at_ms;        /* the earliest time for the next read round on their behalf */
};

/* Of one read. Zeroed memory does not wait. */
struct due_wait {
    int64_t clock_ms; /* that the log has to reach */
    uint64_t since_ms;
    uint64_t arrived_ms;
    uint64_t overdue_ms; /* when an earlier read of its client last ended a full wait */
    bool is_local;
};

/* Surround a read that arrived at a monotonic time. True: drop its reply, and wait. A local read
 * waits only while a leader is known, and only in the first second after the expiry time. */
void due_reads_begin(struct replica *replica, struct due_wait *wait, uint64_t arrived_ms,
                     bool is_local);
bool due_reads_end(struct replica *replica, struct due_wait *wait);
/* A read has been answered, and the next one of its client takes over the wait. */
void due_reads_pass_on(const struct replica *replica, struct due_wait *wait);

enum due_state {
    DUE_READY,   /* run the read */
    DUE_WAITS,   /* ask again in every turn; there is one every few milliseconds */
    DUE_OVERDUE, /* it has waited for request-timeout */
};
enum due_state due_reads_state(struct replica *replica, const struct due_wait *wait);
/* The time at which DUE_WAITS ends at the latest. Until then, a caller with several waits needs to
 * poll due_reads_state only for the wait with the lowest clock_ms. */
uint64_t due_reads_until_ms(const struct replica *replica, const struct due_wait *wait);

void due_reads_turn(struct replica *replica);
uint64_t due_reads_deadline_ms(const struct replica *replica);

#endif
