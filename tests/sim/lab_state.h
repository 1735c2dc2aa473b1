/* lab_state.h -- a node's simulated state.db, the copy of it and the file being received: carries
 * out a replica's orders (replica/snapshot/snapshot_orders.h), later and in order.
 *
 * state.db is rows in memory. What is not committed is lost at a crash; what becomes of the copy
 * and of what was received: lab_transfer.h. Every image of the state carries the hash of the
 * contents that the node had then, so that a restore is compared with what was saved, key by key.
 */
#ifndef QUORUM_TESTS_SIM_LAB_STATE_H
#define QUORUM_TESTS_SIM_LAB_STATE_H

#include "base/buf.h"
#include "base/prng.h"
#include "replica/replica.h"
#include "sim/lab_image.h"

struct lab_node;

/* An order under way. */
struct lab_operation {
    enum replica_order_type type;
    uint64_t due_ms;
    struct blob *bytes;              /* STATE_PUT, RECEIVE_WRITE */
    struct replica_state_meta *meta; /* STATE_COMMIT, with bytes for its replica_state */
    uint64_t content_hash;           /* STATE_BEGIN */
    enum lab_alteration alteration;  /* the same */
    uint64_t number, offset;         /* COPY_READ; LOG_READ: number is its index */
    uint32_t count;
    bool is_whole;                 /* STATE_BEGIN */
    bool is_held;                  /* COPY_READ */
    struct peer_snapshot snapshot; /* RECEIVE_VERIFY */
};

struct lab_state {
    struct lab_image saved;
    struct buf staged; /* rows since the last begin */
    uint64_t staged_content_hash;
    enum lab_alteration staged_alteration;
    bool is_begun;
    bool is_whole;
    struct buf copy;
    struct buf held_copy;
    uint64_t excess_ms; /* since when its log is known to exceed its budget; 0: it does not */
    uint64_t lagged_ms; /* when the node last had a reason to keep log for another */
    struct peer_snapshot copy_snapshot;
    struct buf received;
    struct peer_snapshot received_snapshot; /* index 0: a crash leaves nothing of it */
    bool is_taken_up;                       /* a part of it is from before a crash */
    uint64_t resumptions;                   /* of transfers that have ended */
    struct lab_image loading;               /* decoded from it */
    uint32_t loaded;                        /* rows handed over */
    struct lab_operation *operations;
    uint32_t operations_count;
    uint32_t operations_capacity;
    uint64_t free_us; /* for lab_rate_take */

    /* Set by the test at any time. */
    uint64_t copy_ms;         /* a copy takes this much longer, while other operations go on */
    uint64_t copy_due_ms;     /* when it is reported; 0: none is under way */
    uint64_t delay_ms_max;    /* an operation takes 0 to this */
    uint64_t bytes_per_ms;    /* the rate of reads and writes; 0: no limit */
    uint64_t fails_per_mille; /* commits, copies, verdicts and installs fail */
    uint64_t padding_bytes;   /* makes files larger */
    bool keeps_transfers;     /* a crash loses nothing of what was sent and received */
    bool corrupts_copy;       /* the next pieces read are damaged */
    bool is_damaged;          /* the replica is told so, until it has replaced all rows */
    bool misnames_copy;       /* the next copy is said to be of the index behind its own */
    uint64_t crash_at;        /* the node crashes at this operation from here on; 0: never */
    bool is_crash_after;      /* it has taken effect by then, but nobody was told */
    bool has_crashed;         /* it did; the lab crashes the node at the end of the turn */
    uint64_t operations_done; /* in all */
    uint64_t commits, installs, copies, loads, given_up, row_checks;
    uint64_t log_reads; /* entries whose payloads a follower needed from the disk */
    uint64_t put_bytes; /* of rows, in all */
};

void lab_state_deinit(struct lab_state *state);

/* Takes an order over; it is carried out some time after the lab's present time. */
void lab_state_submit(struct lab_node *node, const struct replica_order *order);

/* When the first operation under way is done, or UINT64_MAX. */
uint64_t lab_state_due_ms(const struct lab_state *state);

/* Carries out what is due and tells the replica, which is in a turn. */
void lab_state_complete(struct lab_node *node);

/* Bytes given with orders of that type, STATE_PUT or RECEIVE_WRITE, and not written. */
uint64_t lab_state_backlog(const struct lab_state *state, enum replica_order_type type);

/* What is not durable is gone. */
void lab_state_crash(struct lab_state *state, struct prng *prng);

/* Reads what is saved, NULL when that is nothing. */
struct replica_restore *lab_state_restore(struct lab_node *node, bool allows_cold);

#endif
