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

/* The weight of a write. Its learned part is looked up on use, because it changes during a wait. */
struct gate_weight {
    uint64_t bytes;
    uint64_t kind; /* learned_weights.h */
    uint32_t runs; /* of that kind */
};

enum { LEARNED_SETS = 64, LEARNED_WAYS = 4 };

struct learned_weight {
    uint64_t kind; /* 0: unused */
    uint64_t used_ms;
    uint64_t bytes; /* the moving average of the samples */
    uint64_t samples;
    uint64_t flight_runs; /* in the batches up to generation */
    uint64_t generation;
    uint64_t peak_runs;   /* the highest flight_runs so far */
    uint64_t earned_runs; /* by which the limit on flight_runs has grown */
};

/* All zero at first. */
struct value_gate {
    bool is_on;
    bool has_many_values; /* The values are large enough in total to stop this node. */
    bool is_closed;
    bool awaits_slow_save;
    bool has_held;           /* A write had to wait since the last turn. */
    uint64_t promised_bytes; /* value_gate_note_promise */
    uint64_t flight_bytes_max;
    uint64_t generation;
    uint64_t applied_index; /* at the last turn */
    uint64_t credited_ms;
    uint64_t peers_ready_ms; /* the last time at which no other voter's snapshot lagged */
    struct gate_allowance lanes[GATE_LANES];
    struct learned_weight learned[LEARNED_SETS][LEARNED_WAYS];
    struct learned_weight new_scripts; /* their first runs */
};

#endif
