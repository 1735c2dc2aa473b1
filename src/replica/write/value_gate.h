/* value_gate.h -- private: with maxdata, heavy writes wait before they are sent to the log.
 *
 * A changed value stays in memory until a snapshot has it, and too many such values stop a node
 * from applying any entry (resources/cold_limit.h). The size of a command does not show that cost,
 * because a short APPEND changes a whole value. So a write is weighed by the values that it names,
 * and by earlier runs if they may not show its cost (learned_weights.h).
 *
 * An open gate limits the weight in flight. The gate closes while this node or another voter waits
 * for its snapshot. A small credit then still lets the lighter writes pass.
 */
#ifndef QUORUM_REPLICA_WRITE_VALUE_GATE_H
#define QUORUM_REPLICA_WRITE_VALUE_GATE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"
#include "replica/write/gate_state.h"

struct command;
struct replica;

/* A lone write of up to this weight waits only for value_gate_awaits_kind. */
enum { VALUE_GATE_EXEMPT_BYTES = 1024 };

/* Whether a write may have a weight now. */
bool value_gate_covers(const struct replica *replica, const struct command *command);

/* The weight of one command, or of commands as batch_put_command wrote them. */
struct gate_weight value_gate_weigh(const struct replica *replica, uint32_t database,
                                    const struct slice *arguments, uint32_t count);
struct gate_weight value_gate_weigh_batch(const struct replica *replica, struct slice commands);

/* The bytes that become unsaved if all keys in a list of struct call_key change. */
uint64_t value_gate_weigh_keys(const struct replica *replica, struct slice keys);

uint64_t value_gate_count_bytes(const struct replica *replica, struct gate_weight weight);

/* Whether a write has to wait until more of its kind have run, however light it seems. */
bool value_gate_awaits_kind(struct replica *replica, struct gate_weight weight);

/* Whether a write may be sent after others that weigh promised_bytes and are not charged yet. */
bool value_gate_admits(struct replica *replica, enum gate_lane lane, struct gate_weight weight,
                       uint64_t promised_bytes);

/* Counts a write that is about to be added to this node's batches. Returns whether the credit has
 * covered it. */
bool value_gate_charge(struct replica *replica, enum gate_lane lane, struct gate_weight weight);

/* A promise is the bytes that an admitted transaction has yet to write. Each turn recounts them. */
void value_gate_clear_promises(struct replica *replica);
void value_gate_note_promise(struct replica *replica, uint64_t bytes);

/* Call it once a turn. Returns whether writes wait here for work that is advancing. */
bool value_gate_turn(struct replica *replica);

#endif
