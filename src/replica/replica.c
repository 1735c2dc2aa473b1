/* replica.c -- simple questions about a replica, which every part may ask. */
#include "replica/replica_internal.h"

#include "base/hash.h"

bool replica_has_new_requests(const struct replica *replica)
{
    const struct outbox *outbox = &replica->outbox;
    const bool has_output = outbox->persists_taken < outbox->persists_count ||
                            outbox->messages_taken < outbox->messages_count ||
                            replica->orders.count > 0;
    return replica->has_new_requests || (has_output && !replica->is_in_turn);
}

bool replica_may_answer_writes(const struct replica *replica)
{
    return replica->batches.sent_count > 0 && replica->applied_index < replica->commit_index;
}

uint64_t replica_hash_seed(const uint8_t cluster_id[RAFT_CLUSTER_ID_BYTES])
{
    return hash_bytes(0, slice_of(cluster_id, RAFT_CLUSTER_ID_BYTES));
}
