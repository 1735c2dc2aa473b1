/* lab_rows.h -- a node's simulated reads of cold values (replica/resources/loads.h).
 *
 * A read takes its own time, so reads overtake each other. It sees the state files as they are
 * when it ends, so snapshots and installs overtake it too. It draws from a generator of its own,
 * which leaves the runs without cold values as they are.
 */
#ifndef QUORUM_TESTS_SIM_LAB_ROWS_H
#define QUORUM_TESTS_SIM_LAB_ROWS_H

#include "base/prng.h"
#include "base/state_row.h"

struct lab_node;
struct lab_row;

/* Whether every lab's nodes draw a limit for their values at each start. */
extern bool lab_rows_are_drawn;
/* Slow reads are a fault. This ignores delay_ms, for the times in which there is to be none. */
extern bool lab_rows_are_quick;

/* Whether a run has streams with tiny nodes, and clients that mostly use streams. That is a quarter
 * of the runs with cold values. */
static inline bool lab_rows_favour_streams(uint64_t seed)
{
    return lab_rows_are_drawn && seed / 10 % 4 == 1;
}

/* Zeroed memory reads nothing. */
struct lab_rows {
    struct lab_row *pending;
    uint32_t count;
    uint32_t capacity;
    struct prng prng;
    uint64_t blocking_reads; /* the replica's count at the last one */

    /* Set by the test at any time. */
    uint64_t value_bytes_max; /* debug-value-memory of the next start */
    uint64_t delay_ms;        /* added to the delay of the node's other state operations */
};

/* Returns debug-value-memory for a start of the node. */
uint64_t lab_rows_start(struct lab_node *node);

/* The host's order_row and read_row; context is the node. A blocking read in a turn of a node that
 * has started fails the lab. */
void lab_rows_order(void *context, uint64_t number, const struct row_name *name, bool is_urgent);
void lab_rows_read(void *context, const struct row_name *name, struct buf *out);

/* When the first read ends, or UINT64_MAX. */
uint64_t lab_rows_due_ms(const struct lab_rows *rows);

/* Reports what is due to the replica, which is in a turn. False: the node has to stop. */
bool lab_rows_complete(struct lab_node *node);

void lab_rows_forget(struct lab_rows *rows);

#endif
