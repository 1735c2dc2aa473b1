/* learned_weights.h -- private: weighs the writes whose arguments do not show their cost.
 *
 * A script may use undeclared keys or build large values, and so may a few commands. Each script,
 * function or such command is a kind, and value_gate.h weighs it by what its recent runs have
 * loaded and changed on this node. Few runs say little about many, so the number of a kind's writes
 * in flight at most doubles with each round trip.
 */
#ifndef QUORUM_REPLICA_WRITE_LEARNED_WEIGHTS_H
#define QUORUM_REPLICA_WRITE_LEARNED_WEIGHTS_H

#include <stdbool.h>
#include <stdint.h>

struct command;
struct command_context;
struct replica;

bool learned_weights_cover(const struct command *command);

/* Returns 0 for a command that is not covered. That kind weighs nothing, and never waits. */
uint64_t learned_weights_find_kind(const struct command_context *context);

/* The expected bytes of one run, beyond those that its arguments show. */
uint64_t learned_weights_estimate(const struct replica *replica, uint64_t kind);

/* Whether a write has to wait for the outcome of the others of its kind that are in flight. */
bool learned_weights_hold(const struct replica *replica, uint64_t kind);

/* Counts runs that are about to be added to this node's batches. */
void learned_weights_note_sent(struct replica *replica, uint64_t kind, uint32_t runs);

/* Calls command_run for a command in the log, and learns from it. */
void learned_weights_run(struct replica *replica, struct command_context *run);

#endif
