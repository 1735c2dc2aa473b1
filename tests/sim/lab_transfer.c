/* lab_transfer.c -- see lab_transfer.h. */
#include "sim/lab_transfer.h"

#include "replica/replica_internal.h"
#include "replica/snapshot/snapshot.h"
#include "sim/lab.h"

enum { COPY_LOST_IN = 4 };

static void lose_copy(struct lab_state *state)
{
    buf_deinit(&state->copy);
    state->copy_snapshot = (struct peer_snapshot){.index = 0};
}

static void lose_received(struct lab_state *state)
{
    buf_deinit(&state->received);
    state->received_snapshot = (struct peer_snapshot){.index = 0};
    state->is_taken_up = false;
}

void lab_transfer_deinit(struct lab_state *state)
{
    lose_copy(state);
    lose_received(state);
}

void lab_transfer_crash(struct lab_state *state, struct prng *prng)
{
    uint64_t bytes = buf_size(&state->received);
    uint64_t pieces = (bytes + PEER_SNAPSHOT_PIECE_BYTES - 1) / PEER_SNAPSHOT_PIECE_BYTES;
    uint64_t kept = 0;
    if (state->received_snapshot.index != 0 && pieces > 0) {
        uint64_t count = state->keeps_transfers ? pieces : prng_below(prng, pieces + 1);
        kept = count * PEER_SNAPSHOT_PIECE_BYTES;
    }
    state->resumptions = 0;
    if (kept == 0) {
        lose_received(state);
    } else if (kept < bytes) {
        buf_truncate(&state->received, kept);
    }
    if (buf_size(&state->copy) == 0 ||
        (!state->keeps_transfers && prng_below(prng, COPY_LOST_IN) == 0)) {
        lose_copy(state);
    }
}

struct replica_transfers lab_transfer_find(const struct lab_state *state)
{
    return (struct replica_transfers){.copy = state->copy_snapshot,
                                      .received = state->received_snapshot,
                                      .received_bytes = buf_size(&state->received)};
}

void lab_transfer_ended(struct lab_node *node)
{
    struct lab_state *state = &node->state;
    uint64_t resumptions = node->replica->receive->resumptions;
    node->lab->faults.counts[LAB_TRANSFER_RESUMED] += resumptions > state->resumptions;
    node->lab->faults.counts[LAB_TRANSFER_TAKEN_UP] += state->is_taken_up;
    state->resumptions = resumptions;
    state->is_taken_up = false;
}
