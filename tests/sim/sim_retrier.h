/* sim_retrier.h -- a client of the simulation that counts its writes (CLIENT SESSION) and sends
 * again, on whichever node, what it has no answer to.
 *
 * It increments a counter that nobody else writes. Judged: every write is answered, the same each
 * time, no two alike; at the end the counter is exactly as high as there were writes.
 */
#ifndef QUORUM_TESTS_SIM_SIM_RETRIER_H
#define QUORUM_TESTS_SIM_SIM_RETRIER_H

#include "sim/sim_line.h"

enum { SIM_RETRIER_WRITES_MAX = 2000 };

struct sim_retrier {
    struct sim_line line;
    struct prng prng; /* of its own: the other clients draw what they drew without it */
    bool is_used;
    uint64_t next_ms;
    bool is_open;   /* the connection goes on with its writes' numbers */
    bool has_owner; /* with shards: the connection's shard has served the counter */
    uint32_t begun; /* writes: numbers 1 to this */
    uint32_t done;  /* of them have an answer all those up to this */
    int64_t answers[SIM_RETRIER_WRITES_MAX + 1]; /* by number; 0: none yet */
};

void sim_retrier_init(struct sim_retrier *retrier, struct sim *sim, uint64_t seed);

/* Does what is due: sends writes, or in a calm simulation only what is missing. */
void sim_retrier_act(struct sim_retrier *retrier);

/* Whether writes that it began have no answer yet. */
bool sim_retrier_is_behind(const struct sim_retrier *retrier);

/* At the end: asks a node for the counter. */
void sim_retrier_check_end(struct sim_retrier *retrier, struct lab_node *node);

#endif
