/* call_loads.h -- private: the calls of call_read.c wait for cold values without pausing the node.
 *
 * A pipeline gets a limited number of loads for each call, so clients take turns at a busy disk.
 */
#ifndef QUORUM_REPLICA_CALL_CALL_LOADS_H
#define QUORUM_REPLICA_CALL_CALL_LOADS_H

#include "replica/call/calls_internal.h"
#include "replica/read/due_reads.h"
#include "replica/resources/loads.h"

struct waiting_read {
    struct list link;
    struct call_origin origin;
    uint64_t round;
    uint64_t since_ms;
    struct due_wait due;
    struct query_call *query; /* with CALL_SEARCHES, once the round is done */
    bool is_committing;       /* It is a LOCK that this node has not applied yet. */
    bool has_run;             /* that query, at the last look at it */
    struct load_wait loads;
    uint64_t cold_ms;  /* when it began to wait for values; 0: it has not */
    bool is_split;     /* the origin must resend its parts singly: they queue or are refused */
    bool is_lone;      /* it needs so few cold values that they may pass the queue */
    bool is_shortened; /* the origin must resend the later commands, which need further loads */
    size_t size;
    struct call call; /* borrows from the bytes that follow */
};

/* Decides how much of a newly arrived call runs, and requests the cold values of that part. */
void call_loads_admit(struct replica *replica, struct waiting_read *read);

/* Returns whether a call that could run has to wait for values. The caller then moves it to
 * calls.cold_reads. It returns to its previous list when the values arrive. */
bool call_loads_park(struct replica *replica, struct waiting_read *read);

/* Whether transactions that hold locks are probably waiting for values. */
bool call_loads_hold_locks(const struct replica *replica);

/* Tells the origin to keep waiting for its parked calls, if the disk makes progress. */
void call_loads_report(struct replica *replica, const struct call_origin *origin,
                       struct buf *message);

#endif
