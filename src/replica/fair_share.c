/* fair_share.c -- see fair_share.h. */
#include "replica/fair_share.h"

#include "replica/batch_requeue.h"
#include "replica/replica_internal.h"

/* Part of the replicated behaviour. */
enum { SEQUENCE_JUMP = 1024 };
_Static_assert(SEQUENCE_JUMP > LIMIT_BATCHES_IN_FLIGHT, "no batch in flight stays valid");

bool fair_share_charge(struct replica *replica, const struct batch_header *header, uint64_t steps)
{
    struct fair_share *share = &replica->share;
    share->steps = (share->origin == header->origin ? share->steps : 0) + steps;
    share->origin = header->origin;
    /* Some 50 ms, against which one more round trip is cheap. */
    if (share->steps < replica->options.script_part_steps / 2 || replica->work.is_ending) {
        return false;
    }
    sequences_jump(&replica->sequences, header->origin, SEQUENCE_JUMP);
    return true;
}

static void take_back(struct replica *replica, uint64_t sequence)
{
    batches_take_back(&replica->batches, sequence + 1);
    replica->resend_at_ms = 0;
    replica->resend_from = 0;
}

void fair_share_requeue(struct replica *replica, uint32_t done_count, const void *client)
{
    struct batch *batch = batches_first_sent(&replica->batches);
    uint64_t sequence = batch->sequence + SEQUENCE_JUMP;
    batches_drop_done(&replica->batches, batch, done_count);
    take_back(replica, sequence);
    batches_postpone(&replica->batches, client);
}

/* UINT64_MAX marks an incarnation that is over (sequences.c). */
static bool has_jumped(const struct replica *replica, uint64_t sequence)
{
    return sequence != UINT64_MAX && sequence > SEQUENCE_JUMP &&
           sequence >= replica->batches.next_sequence;
}

uint64_t fair_share_last_applied(const struct replica *replica, uint64_t sequence)
{
    return has_jumped(replica, sequence) ? sequence - SEQUENCE_JUMP : sequence;
}

void fair_share_follow_snapshot(struct replica *replica, uint64_t sequence)
{
    if (has_jumped(replica, sequence)) {
        take_back(replica, sequence);
    }
}
