/* lab_oracle.c -- the checks over a whole cluster of replicas. */
#include "sim/lab_oracle.h"

#include <inttypes.h>

#include "base/hash.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "replica/replica_internal.h"
#include "sim/lab.h"
#include "sim/lab_bounds.h"

static struct raft_status status_of(const struct lab_node *node)
{
    struct raft_status status;
    raft_get_status(node->replica->raft, &status);
    return status;
}

/* Wherever it is: what a node has dropped from memory must be on its disk, as it was. */
static struct slice payload_of(const struct lab_node *node, const struct raft_entry *entry)
{
    uint32_t count = 0;
    const struct raft_entry *stored = NULL;
    if (entry->dropped_bytes > 0) {
        stored = lab_disk_read(&node->disk, entry->index, 1, &count);
    }
    return blob_slice(stored == NULL ? entry->payload : stored->payload);
}

static uint64_t hash_entry(const struct lab_node *node, const struct raft_entry *entry)
{
    return hash_bytes((uint64_t)entry->type, payload_of(node, entry));
}

static struct raft_entry keep_entry(const struct lab_node *node, const struct raft_entry *entry)
{
    const struct slice payload = payload_of(node, entry);
    const bool is_kept = node->lab->oracle.keeps_entries && payload.size > 0;
    return (struct raft_entry){.index = entry->index,
                               .term = entry->term,
                               .type = entry->type,
                               .payload = is_kept ? blob_copy(payload) : NULL};
}

/* Zeroed room for an item of that number. */
static void *grow(void *array, uint64_t number, uint64_t *capacity, size_t item_bytes)
{
    if (number < *capacity) {
        return array;
    }
    uint64_t before = *capacity;
    *capacity = number * 2 + 256;
    uint8_t *bytes = mem_realloc(array, *capacity * item_bytes);
    memset(bytes + before * item_bytes, 0, (*capacity - before) * item_bytes);
    return bytes;
}

void lab_oracle_deinit(struct lab_oracle *oracle)
{
    for (uint64_t index = 1; index <= oracle->committed_count; index++) {
        blob_release(oracle->committed[index].entry.payload);
    }
    mem_free(oracle->leaders);
    mem_free(oracle->committed);
    *oracle = (struct lab_oracle){0};
}

void lab_oracle_started(struct lab_node *node)
{
    struct lab_seen *seen = &node->lab->oracle.seen[node->number];
    struct raft_status status = status_of(node);
    if (status.term < seen->durable_term) {
        lab_fail(node->lab, "node %u starts with an earlier term", node->number + 1);
    }
    if (!node->is_state_missing && node->replica->applied_index < node->state.saved.meta.index) {
        lab_fail(node->lab, "node %u starts before its snapshot", node->number + 1);
    }
    seen->term = status.term;
    seen->commit_index = status.commit_index;
    seen->applied_index = node->replica->applied_index;
    seen->led_term = 0;
    seen->concluded_count = 0;
    seen->configuration = *raft_configuration_latest(node->replica->raft);
}

void lab_oracle_wiped(struct lab_node *node)
{
    node->lab->oracle.seen[node->number] = (struct lab_seen){0};
}

/* ---- Leaders ---- */

/* Leader Completeness: what is committed is in the log of the leader of the highest term, unless it
 * is of an earlier term and does not know yet. */
static void check_complete(struct lab *lab, uint64_t from)
{
    const struct lab_oracle *oracle = &lab->oracle;
    const struct lab_node *leader = lab_leader(lab);
    if (leader == NULL) {
        return;
    }
    struct raft_status status = status_of(leader);
    from = from < status.first_index ? status.first_index : from;
    for (uint64_t index = from; index <= oracle->committed_count; index++) {
        const struct lab_committed *known = &oracle->committed[index];
        if (known->committed_term > status.term) {
            return; /* those behind it were not committed earlier */
        }
        const struct raft_entry *entry =
            index > status.last_index ? NULL : raft_entry_at(leader->replica->raft, index);
        if (entry == NULL || entry->term != known->term ||
            hash_entry(leader, entry) != known->hash) {
            lab_fail(lab, "leader %u of term %" PRIu64 " lacks committed entry %" PRIu64,
                     leader->number + 1, status.term, index);
            return;
        }
    }
}

/* Election Safety and Leader Append-Only. */
static void check_leader(struct lab_node *node, const struct raft_status *status)
{
    struct lab *lab = node->lab;
    struct lab_oracle *oracle = &lab->oracle;
    struct lab_seen *seen = &oracle->seen[node->number];
    if (status->role != RAFT_LEADER) {
        return;
    }
    oracle->leaders =
        grow(oracle->leaders, status->term, &oracle->terms_capacity, sizeof(*oracle->leaders));
    uint64_t *leader = &oracle->leaders[status->term];
    if (*leader != RAFT_ID_NONE && *leader != status->id) {
        lab_fail(lab, "two leaders in term %" PRIu64, status->term);
    }
    if (seen->led_term == status->term && status->last_index < seen->led_last_index) {
        lab_fail(lab, "leader %u took entries back", node->number + 1);
    }
    if (!status->is_voter && status->configuration_index <= status->commit_index) {
        lab_fail(lab, "node %u leads without a vote of its own", node->number + 1);
    }
    bool is_new = *leader == RAFT_ID_NONE;
    *leader = status->id;
    seen->led_term = status->term;
    seen->led_last_index = status->last_index;
    if (is_new) {
        check_complete(lab, 1);
    }
}

/* ---- What is committed ---- */

/* Whether a node's disk holds the entry, or held it until that was lost. */
static bool holds(const struct lab_node *node, uint64_t index, uint64_t term)
{
    return lab_disk_has(&node->disk, index, term) || node->state.saved.meta.index >= index ||
           node->disk.lost_index >= index;
}

static bool is_on_majority(const struct lab *lab, const struct raft_configuration *configuration,
                           uint64_t index, uint64_t term)
{
    uint32_t voters = 0;
    uint32_t holders = 0;
    for (uint32_t i = 0; i < configuration->members_count; i++) {
        const struct raft_member *member = &configuration->members[i];
        voters += member->role == RAFT_VOTER;
        for (uint32_t n = 0; member->role == RAFT_VOTER && n < lab->nodes_count; n++) {
            holders += lab_id(n) == member->id && holds(&lab->nodes[n], index, term);
        }
    }
    return holders > voters / 2;
}

/* The configuration that a committed entry was appended under; false: it does not decode. */
static bool find_configuration(const struct lab_node *node, uint64_t index,
                               struct raft_configuration *out)
{
    *out = node->replica->applied_configuration;
    for (uint64_t first = status_of(node).first_index; index >= first; index--) {
        const struct raft_entry *entry = raft_entry_at(node->replica->raft, index);
        if (entry->type == RAFT_ENTRY_CONFIGURATION) {
            return raft_configuration_decode(blob_slice(entry->payload), out) == RESULT_OK;
        }
    }
    return true;
}

/* A follower is the first to know of a commit (raft/follower_commit.c). The entry must be
 * durable on a majority of the configuration that the entry was appended under. */
static void check_concluded(struct lab_node *node, uint64_t index, uint64_t term)
{
    struct raft_configuration configuration;
    node->lab->faults.counts[LAB_FOLLOWER_COMMITTED]++;
    if (!find_configuration(node, index, &configuration) ||
        !is_on_majority(node->lab, &configuration, index, term)) {
        lab_fail(node->lab,
                 "follower %u concludes entry %" PRIu64 ", which no majority has on disk",
                 node->number + 1, index);
    }
}

/* A leader is the first to know of a commit: a majority of the voters then has it durably, by the
 * current configuration, or by the one from the beginning of the turn. */
static void check_durable(struct lab_node *node, uint64_t index, uint64_t term)
{
    const struct lab *lab = node->lab;
    const struct raft_configuration *latest = raft_configuration_latest(node->replica->raft);
    if (!is_on_majority(lab, latest, index, term) &&
        !is_on_majority(lab, &lab->oracle.seen[node->number].configuration, index, term)) {
        lab_fail(node->lab,
                 "node %u takes entry %" PRIu64
                 " for committed, which no majority has on its disks",
                 node->number + 1, index);
    }
}

/* State Machine Safety: what a node commits is what the first node to commit it had there. */
static void check_commit(struct lab_node *node, const struct raft_status *status)
{
    struct lab *lab = node->lab;
    struct lab_oracle *oracle = &lab->oracle;
    struct lab_seen *seen = &oracle->seen[node->number];
    uint64_t before = oracle->committed_count;
    if (status->commit_index < seen->commit_index) {
        lab_fail(lab, "commit index of node %u fell", node->number + 1);
    }
    if (status->first_index - 1 > oracle->committed_count) {
        lab_fail(lab, "node %u has a snapshot of more than is committed", node->number + 1);
        return;
    }
    uint64_t from = seen->commit_index + 1;
    from = from < status->first_index ? status->first_index : from;
    oracle->committed = grow(oracle->committed, status->commit_index, &oracle->committed_capacity,
                             sizeof(*oracle->committed));
    for (uint64_t index = from; index <= status->commit_index; index++) {
        const struct raft_entry *entry = raft_entry_at(node->replica->raft, index);
        struct lab_committed *known = &oracle->committed[index];
        if (index > oracle->committed_count) {
            *known = (struct lab_committed){entry->term, status->term, hash_entry(node, entry),
                                            keep_entry(node, entry)};
            oracle->committed_count = index;
        } else if (known->term != entry->term || known->hash != hash_entry(node, entry)) {
            lab_fail(lab, "node %u commits another entry %" PRIu64, node->number + 1, index);
        }
    }
    seen->commit_index = status->commit_index;
    if (oracle->committed_count > before) {
        uint64_t term = oracle->committed[oracle->committed_count].term;
        if (status->concluded_count > seen->concluded_count && seen->led_term < term) {
            check_concluded(node, oracle->committed_count, term);
        } else {
            check_durable(node, oracle->committed_count, term);
        }
        check_complete(lab, before + 1);
    }
    seen->concluded_count = status->concluded_count;
}

/* ---- Promises ---- */

/* Everything that a message promises must be on the sender's disk when it leaves. */
static void check_promise(struct lab_node *node, const struct raft_message *message)
{
    const struct raft_hard_state *durable = &node->disk.hard_state;
    bool is_promise =
        message->type != RAFT_MESSAGE_PRE_VOTE && message->type != RAFT_MESSAGE_PRE_VOTE_REPLY &&
        message->type != RAFT_MESSAGE_READ && message->type != RAFT_MESSAGE_READ_REPLY;
    if (is_promise && durable->term < message->term) {
        lab_fail(node->lab, "node %u states a term that is not durable", node->number + 1);
    }
    if (message->type == RAFT_MESSAGE_VOTE &&
        (durable->term != message->term || durable->vote != lab_id(node->number))) {
        lab_fail(node->lab, "node %u asks for votes before its own is durable", node->number + 1);
    }
    if (message->type == RAFT_MESSAGE_VOTE_REPLY && message->vote_reply.granted &&
        (durable->term != message->term || durable->vote != message->to)) {
        lab_fail(node->lab, "vote of node %u left before it was durable", node->number + 1);
    }
    bool is_vote = message->type == RAFT_MESSAGE_VOTE ||
                   (message->type == RAFT_MESSAGE_VOTE_REPLY && message->vote_reply.granted);
    if (is_vote && lab_lacks_what_it_knows_of(node)) {
        lab_fail(node->lab, "node %u votes without what it knows to have lost", node->number + 1);
    }
    bool is_report = message->type == RAFT_MESSAGE_DURABLE;
    if (is_report ||
        (message->type == RAFT_MESSAGE_APPEND_REPLY && !message->append_reply.rejected)) {
        uint64_t index = is_report ? message->durable.index : message->append_reply.match_index;
        const struct lab_disk *disk = &node->disk;
        if (index > disk->base_index + disk->entries_count &&
            index > node->state.saved.meta.index) {
            lab_fail(node->lab, "node %u acknowledges entry %" PRIu64 " before it is durable",
                     node->number + 1, index);
        }
    }
}

/* A node leads in a term: no leader of an earlier one may answer reads by itself any more. */
static void check_leases(struct lab *lab, uint64_t term)
{
    for (uint32_t i = 0; i < lab->nodes_count; i++) {
        const struct lab_node *node = &lab->nodes[i];
        if (node->replica != NULL && node->replica->status.term < term &&
            raft_lease_until_ms(node->replica->raft) > lab_node_ms(node)) {
            lab_fail(lab, "node %u has a lease, and term %" PRIu64 " another leader", i + 1, term);
        }
    }
}

/* ---- A turn ---- */

void lab_oracle_observe(struct lab_node *node, const struct replica_ready *ready)
{
    struct lab *lab = node->lab;
    struct lab_seen *seen = &lab->oracle.seen[node->number];
    struct raft_status status = status_of(node);
    if (status.term < seen->term) {
        lab_fail(lab, "term of node %u fell", node->number + 1);
    }
    seen->term = status.term;
    seen->durable_term = node->disk.hard_state.term;
    uint64_t applied_index = node->replica->applied_index;
    if (applied_index < seen->applied_index || applied_index > status.commit_index) {
        lab_fail(lab, "node %u has applied up to %" PRIu64 ", before that up to %" PRIu64,
                 node->number + 1, applied_index, seen->applied_index);
    }
    seen->applied_index = applied_index;
    check_leader(node, &status);
    if (status.role == RAFT_LEADER && lab->options.clocks_differ <= LAB_CLOCKS_ALLOWED) {
        check_leases(lab, status.term);
    }
    check_commit(node, &status);
    lab->oracle.highest_mark = max_u64(lab->oracle.highest_mark, node->replica->highest_mark);
    lab_oracle_hear(node, &ready->outgoing);
    lab_check_bounds(node, ready);
    if (ready->configuration_changed) {
        seen->configuration = *raft_configuration_latest(node->replica->raft);
    }
}

void lab_oracle_hear(struct lab_node *node, const struct replica_outgoing *outgoing)
{
    for (uint32_t i = 0; i < outgoing->messages_count; i++) {
        if (outgoing->messages[i].type == PEER_MESSAGE_RAFT) {
            check_promise(node, &outgoing->messages[i].raft);
        }
    }
}

/* ---- Logs ---- */

/* Log Matching: same index and term, then the same in all that goes before. */
static void check_pair(struct lab *lab, uint32_t a, uint32_t b)
{
    const struct raft *left = lab->nodes[a].replica->raft;
    const struct raft *right = lab->nodes[b].replica->raft;
    struct raft_status left_status = status_of(&lab->nodes[a]);
    struct raft_status right_status = status_of(&lab->nodes[b]);
    uint64_t first = left_status.first_index > right_status.first_index ? left_status.first_index
                                                                        : right_status.first_index;
    uint64_t last = left_status.last_index < right_status.last_index ? left_status.last_index
                                                                     : right_status.last_index;
    bool matching = false;
    for (uint64_t index = last; index >= first; index--) {
        const struct raft_entry *x = raft_entry_at(left, index);
        const struct raft_entry *y = raft_entry_at(right, index);
        bool same = x->term == y->term;
        if (matching && !same) {
            lab_fail(lab, "logs of %u and %u part before a match, at %" PRIu64, a + 1, b + 1,
                     index);
            return;
        }
        if (same && (x->type != y->type ||
                     !slice_equals(payload_of(&lab->nodes[a], x), payload_of(&lab->nodes[b], y)))) {
            lab_fail(lab, "logs of %u and %u differ in entry %" PRIu64 " of the same term", a + 1,
                     b + 1, index);
            return;
        }
        matching = matching || same;
    }
}

void lab_oracle_check_logs(struct lab *lab)
{
    for (uint32_t a = 0; a < lab->nodes_count; a++) {
        if (lab->nodes[a].replica != NULL) {
            lab_check_memory(&lab->nodes[a]);
        }
        for (uint32_t b = a + 1; b < lab->nodes_count; b++) {
            if (lab->nodes[a].replica != NULL && lab->nodes[b].replica != NULL) {
                check_pair(lab, a, b);
            }
        }
    }
}
