/* lab_bounds.c -- what a node holds in memory has limits. */
#include "sim/lab_bounds.h"

#include <inttypes.h>

#include "base/min_max.h"
#include "client/blocking/blocked.h"
#include "client/executor_internal.h"
#include "client/session_internal.h"
#include "client/transaction.h"
#include "raft/raft_internal.h"
#include "replica/members/membership.h"
#include "replica/replica_internal.h"
#include "replica/snapshot/snapshot.h"
#include "sim/lab.h"

enum {
    /* What one turn of a node may gather at most: messages and orders, and raft's held ones. */
    MESSAGES_MAX = 4096,
    /* As in log_retention.c and propose.c. */
    HELD_FACTOR = 4,
    INBOX_BYTES_MAX = 64 * 1024 * 1024,
    /* An order to drop entries may be lost with a crash: then they go with the next one. */
    CYCLES = 2,
    /* A follower learns that all have caught up from announcements, of which some are lost. */
    RELEASE_MS = 30 * 1000,
    REVIEWED_MS = 1000,
};

static void check_raft(struct lab_node *node)
{
    const struct raft *raft = node->replica->raft;
    bool is_bounded = raft->uncommitted_bytes <= LIMIT_UNCOMMITTED_BYTES + LIMIT_ENTRY_BYTES &&
                      raft->reads.pending_count <= LIMIT_READS_PENDING &&
                      raft->persistence.held_count <= LIMIT_MESSAGES_HELD &&
                      raft->memories_count <= RAFT_PEERS_MAX;
    for (uint32_t i = 0; i < raft->peers_count; i++) {
        is_bounded = is_bounded && raft->peers[i].in_flight_count <= LIMIT_APPENDS_IN_FLIGHT;
    }
    if (!is_bounded) {
        lab_fail(node->lab, "node %u: raft holds more than its limits allow", node->number + 1);
    }
}

void lab_check_bounds(struct lab_node *node, const struct replica_ready *ready)
{
    const struct replica *replica = node->replica;
    if (ready->outgoing.messages_count > MESSAGES_MAX || ready->orders_count > MESSAGES_MAX ||
        ready->outgoing.persists_count > MESSAGES_MAX) {
        lab_fail(node->lab, "node %u has %u messages, %u orders, %u units in one turn",
                 node->number + 1, ready->outgoing.messages_count, ready->orders_count,
                 ready->outgoing.persists_count);
    }
    if (replica->batches.sent_count > LIMIT_BATCHES_IN_FLIGHT ||
        replica->batches.bytes > LIMIT_UNANSWERED_BYTES + LIMIT_ENTRY_BYTES ||
        replica->inbox.bytes > INBOX_BYTES_MAX + LIMIT_ENTRY_BYTES) {
        lab_fail(node->lab,
                 "node %u holds %u batches of %" PRIu64 " bytes, and %" PRIu64 " bytes of others'",
                 node->number + 1, replica->batches.sent_count, replica->batches.bytes,
                 replica->inbox.bytes);
    }
    if (executor_of(replica)->blocked->bytes > LIMIT_BLOCKED_BYTES) {
        lab_fail(node->lab, "node %u holds %" PRIu64 " bytes of clients that wait for elements",
                 node->number + 1, executor_of(replica)->blocked->bytes);
    }
    if (replica->membership->pending_count > LIMIT_CHANGES_PENDING) {
        lab_fail(node->lab, "node %u has %u changes of members waiting", node->number + 1,
                 replica->membership->pending_count);
    }
    check_raft(node);
}

static uint64_t bytes_of(const struct raft_entry *entry)
{
    return raft_entry_bytes(entry) + sizeof(*entry);
}

/* Whether a node keeps log for a member that is catching up. That must end soon after all have. */
static bool may_retain_log(struct lab_node *node)
{
    const struct lab *lab = node->lab;
    const struct replica *replica = node->replica;
    const bool retains = replica->self_info.retained_index != 0;
    bool may_lag = !retains;
    for (uint32_t i = 0; i < lab->nodes_count; i++) {
        const struct replica *other = lab->nodes[i].replica;
        may_lag |= !lab_is_live(&lab->nodes[i]) || other->status.leader == RAFT_ID_NONE ||
                   other->is_state_missing || replica_is_paused(other) ||
                   other->applied_index < replica->save->trailing.index ||
                   other->status.persisted_index < replica->save->trailing.index;
    }
    if (may_lag) {
        node->state.lagged_ms = lab->now_ms;
    }
    return retains && lab->now_ms < node->state.lagged_ms + RELEASE_MS;
}

/* The log may take two thirds of the space that a merge leaves, and its headers a quarter of the
 * memory for the log. */
static uint64_t retention_budget(const struct replica *replica, uint64_t largest_bytes)
{
    const struct schedule_resources *resources = &replica->save->schedule.resources;
    const struct raft_log *log = &replica->raft->log;
    uint64_t space = resources->disk_free_bytes;
    for (uint64_t index = raft_log_first_index(log); index <= raft_log_last_index(log); index++) {
        space += bytes_of(raft_log_at(log, index));
    }
    const uint64_t spare = space - min_u64(log_retention_data_bytes(replica), space / 2);
    return min_u64(spare / 3 * 2,
                   resources->memory_bytes / 4 / sizeof(struct raft_entry) * largest_bytes);
}

/* Checks how much of the log stays for followers, although the last snapshot covers it. */
static void check_kept_log(struct lab_node *node)
{
    const struct replica *replica = node->replica;
    const bool may_retain = may_retain_log(node);
    if (replica->save->saves == 0) {
        return;
    }
    const struct replica_snapshot_options *options = &replica->options.snapshot;
    const struct raft_log *log = &replica->raft->log;
    uint64_t last = replica->save->index < raft_log_last_index(log) ? replica->save->index
                                                                    : raft_log_last_index(log);
    uint64_t bytes = 0;
    uint64_t largest = 0;
    uint64_t first = raft_log_first_index(log);
    /* If a save ends while a script is suspended, its entries are dropped after that script (seed
     * 18602). Until then the limit applies to what the node has decided to keep. */
    if (replica_is_paused(replica) && replica->save->compact_to >= first) {
        first = replica->save->compact_to + 1;
    }
    for (uint64_t index = first; index <= last; index++) {
        uint64_t size = bytes_of(raft_log_at(log, index));
        bytes += size;
        largest = size > largest ? size : largest;
    }
    uint64_t limit = options->log_bytes * HELD_FACTOR;
    limit = limit > options->trailing_bytes ? limit : options->trailing_bytes;
    limit = CYCLES * (limit + largest);
    if (may_retain) {
        limit = max_u64(limit, retention_budget(replica, largest));
    }
    /* A node reviews its budget only a few times a second, and only while it can apply entries. */
    if (bytes <= limit || !lab_is_live(node) || replica_is_paused(replica) ||
        snapshot_receive_holds_apply(replica)) {
        node->state.excess_ms = 0;
    } else if (node->state.excess_ms == 0) {
        node->state.excess_ms = node->lab->now_ms;
    }
    const bool has_lasted =
        node->state.excess_ms != 0 && node->lab->now_ms > node->state.excess_ms + REVIEWED_MS;
    if (may_retain ? has_lasted : bytes > limit) {
        lab_fail(node->lab,
                 "node %u keeps %" PRIu64 " bytes of log behind its snapshot of index %" PRIu64
                 ", not %" PRIu64,
                 node->number + 1, bytes, replica->save->index, limit);
    }
}

static void check_uncommitted(struct lab_node *node)
{
    const struct raft *raft = node->replica->raft;
    uint64_t bytes = 0;
    if (raft->role != RAFT_LEADER) {
        return;
    }
    for (uint64_t index = raft->commit_index + 1; index <= raft_log_last_index(&raft->log);
         index++) {
        bytes +=
            blob_slice(raft_log_at(&raft->log, index)->payload).size + RAFT_ENTRY_OVERHEAD_BYTES;
    }
    if (bytes != raft->uncommitted_bytes) {
        lab_fail(node->lab, "leader %u counts %" PRIu64 " uncommitted bytes, and has %" PRIu64,
                 node->number + 1, raft->uncommitted_bytes, bytes);
    }
}

void lab_check_memory(struct lab_node *node)
{
    struct executor *executor = executor_of(node->replica);
    check_kept_log(node);
    check_uncommitted(node);
    for (struct list *link = executor->sessions.next; link != &executor->sessions;
         link = link->next) {
        const struct session *session = LIST_MEMBER(link, struct session, link);
        if (session->requests_count > LIMIT_SESSION_REQUESTS ||
            buf_size(&session->transaction->commands) > LIMIT_ENTRY_BYTES) {
            lab_fail(node->lab, "node %u: a session holds %u requests", node->number + 1,
                     session->requests_count);
        }
    }
}
