/* fair_share.c -- see fair_share.h. */
#include "replica/write/fair_share.h"

#include "kv/keyspace/keyspace_change.h"
#include "kv/keyspace/keyspace_cold.h"
#include "replica/apply/metering.h"
#include "replica/apply/work.h"
#include "replica/quarantine/quarantine.h"
#include "replica/quarantine/skips.h"
#include "replica/replica_internal.h"
#include "replica/write/batch_requeue.h"
#include "replica/write/forward.h"
#include "replica/write/give_up.h"
#include "replica/write/origin.h"
#include "replica/write/similar_writes.h"

/* Part of the replicated behaviour. */
enum { SEQUENCE_JUMP = 1024, UNPACKED_ROOM_DIVISOR = 8 * LIMIT_BATCHES_IN_FLIGHT };
_Static_assert(SEQUENCE_JUMP > LIMIT_BATCHES_IN_FLIGHT, "no batch in flight stays valid");

enum { SAVED_BYTES_PER_MS = 8 * 1024 }; /* on a slow disk */

/* The origin's first sequence in an entry that is beyond all batches in flight with this one; 0:
 * the entry has none. */
static uint64_t find_later_sequence(const struct raft_entry *entry,
                                    const struct batch_header *after)
{
    struct bytes_reader reader = bytes_reader_of(blob_slice(entry->payload));
    struct entry_header header;
    struct batch_header batch;
    struct slice commands;
    if (entry->type != RAFT_ENTRY_COMMAND ||
        entry_payload_get_header(&reader, &header) != RESULT_OK) {
        return 0;
    }
    for (uint32_t i = 0;
         i < header.batches_count && batch_get_header(&reader, &batch, &commands) == RESULT_OK;
         i++) {
        if (batch.origin == after->origin && batch.incarnation == after->incarnation &&
            batch.sequence > after->sequence + LIMIT_BATCHES_IN_FLIGHT) {
            return batch.sequence;
        }
    }
    return 0;
}

/* A skipped command costs nothing. But its origin may have run it and jumped, and the writes that
 * it sent after that must not be lost. The log up to the SKIP entry shows whether it did. */
static bool has_origin_jumped(const struct replica *replica, const struct batch_header *header)
{
    uint64_t sequence = 0;
    for (uint64_t index = replica->applied_index + 2;
         index < replica->skips->taken_index && sequence == 0; index++) {
        sequence = find_later_sequence(raft_entry_at(replica->raft, index), header);
    }
    return sequence == header->sequence + SEQUENCE_JUMP + 1;
}

void fair_share_begin_entry(struct replica *replica)
{
    replica->share->steps = 0;
    replica->share->unpacked_begin = keyspace_unpacked_bytes(replica->keyspace);
}

void fair_share_begin_section(struct replica *replica)
{
    replica->share->unpacked_begin = keyspace_unpacked_bytes(replica->keyspace);
    replica->share->altered_begin = keyspace_altered_bytes(replica->keyspace);
}

void fair_share_end_section(struct replica *replica, const struct fair_share *outer)
{
    replica->share->unpacked_begin = outer->unpacked_begin;
    replica->share->altered_begin = outer->altered_begin;
}

static bool has_unpacked_much(const struct replica *replica)
{
    uint64_t bytes = keyspace_unpacked_bytes(replica->keyspace) - replica->share->unpacked_begin;
    return bytes != 0 && bytes > metering_entry_room(replica) / UNPACKED_ROOM_DIVISOR;
}

bool fair_share_is_used_up(const struct replica *replica, uint64_t steps)
{
    /* Some 50 ms, against which one more round trip is cheap. */
    return steps >= replica->options.script_part_steps / 2 || has_unpacked_much(replica) ||
           keyspace_altered_bytes(replica->keyspace) - replica->share->altered_begin >
               metering_values_share(replica);
}

bool fair_share_charge(struct replica *replica, const struct batch_header *header, uint64_t steps)
{
    struct fair_share *share = replica->share;
    share->steps = (share->origin == header->origin ? share->steps : 0) + steps;
    share->origin = header->origin;
    bool is_used_up = fair_share_is_used_up(replica, share->steps) ||
                      (replica->quarantine->is_skipping && has_origin_jumped(replica, header));
    if (!is_used_up || replica->work->is_ending) {
        return false;
    }
    if (has_unpacked_much(replica)) { /* the count starts again for the next origin of the entry */
        share->unpacked_begin = keyspace_unpacked_bytes(replica->keyspace);
    }
    sequences_jump(&replica->sequences, header->origin, SEQUENCE_JUMP);
    return true;
}

static void take_back(struct replica *replica, uint64_t sequence)
{
    batches_take_back(&replica->batches, sequence + 1);
    replica->resend_at_ms = 0;
    replica->resend_from = 0;
    forward_applied(replica);
}

void fair_share_requeue(struct replica *replica, uint32_t done_count, const void *client,
                        struct slice command)
{
    struct batch *batch = batches_first_sent(&replica->batches);
    uint64_t sequence = batch->sequence + SEQUENCE_JUMP;
    batches_drop_done(&replica->batches, batch, done_count);
    take_back(replica, sequence);
    if (replica->share->steps >= FAIR_SHARE_COSTLY_STEPS) {
        similar_writes_postpone(&replica->batches, command);
    }
    /* With maxdata, the rest waits until the changed values are saved. */
    uint64_t own_ms = fair_share_own_ms(replica->share->steps) +
                      keyspace_altered_bytes(replica->keyspace) / SAVED_BYTES_PER_MS;
    batches_postpone(&replica->batches, client, own_ms);
    replica->share->extended_ms += own_ms;
    replica->share->requeued_index = replica->applied_index + 1;
}

void fair_share_discard_from(struct replica *replica, uint64_t index)
{
    if (replica->share->requeued_index >= index) {
        replica->share->requeued_index = 0;
        give_up_held(replica);
        origin_begin(replica, replica->incarnation + 1);
    }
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
