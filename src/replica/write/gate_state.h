/* gate_state.h -- private: what a replica keeps for value_gate.h. */
#ifndef QUORUM_REPLICA_WRITE_GATE_STATE_H
#define QUORUM_REPLICA_WRITE_GATE_STATE_H

#include <stdbool.h>
#include <stdint.h>

/* Clients and calls wait in different queues, so each kind has its own allowance. */
enum gate_lane { GATE_CLIENTS, GATE_CALLS, GATE_LANES };

struct gate_allowance {
    uint64_t older_bytes; /* in flight, in the batches up to value_gate.generation */
    uint64_t newer_bytes;
    uint64_t credit_bytes;
};

/* All zero at first. */
struct value_gate {
    bool is_on; /* The values are large enough in total to stop this node. */
    bool is_closed;
    bool awaits_slow_save;
    bool has_held; /* A write had to wait since the last turn. */
    uint64_t flight_bytes_max;
    uint64_t generation;
    uint64_t credited_ms;
    uint64_t peers_ready_ms; /* the last time at which no other voter's snapshot lagged */
    struct gate_allowance lanes[GATE_LANES];
};

#endif
