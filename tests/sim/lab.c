/* lab.c -- a cluster of real replicas in one thread. */
#include "sim/lab.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/assert.h"
#include "base/cell.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "client/executor_internal.h"
#include "kv/keyspace/keyspace_compact.h"
#include "replica/replica_internal.h"
#include "replica/resources/cold_limit.h"
#include "replica/resources/log_debt.h"
#include "sim/lab_client.h"
#include "sim/lab_host.h"
#include "sim/lab_level.h"
#include "sim/lab_shards.h"

enum {
    /* A node that takes more turns than this without time passing does not come to rest. */
    TURNS_AT_ONCE_MAX = 2000,
};

void lab_fail(struct lab *lab, const char *format, ...)
{
    char text[8192];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    lab->failures++;
    if (lab->failures <= 10) {
        char site[32] = "";
        if (lab->options.shards != NULL) {
            (void)snprintf(site, sizeof(site), ", site %u", lab->options.site);
        }
        (void)fprintf(stderr, "SEED=%" PRIu64 " at %" PRIu64 " ms%s: %s\n", lab->options.seed,
                      lab->now_ms, site, text);
    }
}

/* ---- A turn ---- */

/* Every node must have the same at the same index. */
static void check_common(struct lab_node *node)
{
    struct lab *lab = node->lab;
    struct replica_status status;
    replica_get_status(node->replica, &status);
    uint64_t index = status.applied_index;
    if (index >= lab->common_capacity) {
        uint64_t capacity = index * 2 + 1024;
        lab->common = mem_realloc(lab->common, capacity * sizeof(*lab->common));
        memset(lab->common + lab->common_capacity, 0,
               (capacity - lab->common_capacity) * sizeof(*lab->common));
        lab->common_capacity = capacity;
    }
    struct lab_common *known = &lab->common[index];
    struct lab_common seen = lab_common_of(node->replica);
    if (node->alteration == LAB_ALTERED && known->state_hash == seen.state_hash) {
        node->alteration = LAB_SOUND; /* it started from what was not */
    }
    if (node->alteration == LAB_SOUND) {
        if (!lab_is_common(known, &seen) && !lab->allows_divergence) {
            lab_fail(lab, "node %u has another state hash or random key at index %" PRIu64,
                     node->number + 1, index);
        }
        *known = seen;
    }
    lab->trace = hash_mix(hash_mix(lab->trace, lab->now_ms ^ ((uint64_t)node->number << 56)),
                          hash_mix(index, seen.state_hash));
}

/* A frame that is damaged ends the connection it came over, at both ends. */
static void give_up_link(struct lab_node *node, uint32_t from)
{
    struct lab *lab = node->lab;
    struct lab_node *sender = &lab->nodes[from];
    lab->faults.counts[LAB_LINK_RESET]++;
    lab_network_reset(&lab->network, from, node->number);
    lab_network_reset(&lab->network, node->number, from);
    replica_on_peer_unreachable(node->replica, lab_id(from));
    replica_on_peer_connected(node->replica, lab_id(from), lab_level(sender));
    if (lab_is_live(sender)) {
        lab_begin_turn(sender);
        replica_on_peer_unreachable(sender->replica, lab_id(node->number));
        replica_on_peer_connected(sender->replica, lab_id(node->number), lab_level(node));
    }
}

/* As the reader of a connection does: header, then as many bytes as that says, then the rest. */
static enum result decode(struct lab_node *node, struct slice frame, struct peer_message *out)
{
    struct peer_frame_header header;
    if (frame.size < PEER_FRAME_HEADER_BYTES) {
        return RESULT_CORRUPT;
    }
    enum result result = peer_frame_header_decode(frame.bytes, &header);
    if (result != RESULT_OK) {
        return result;
    }
    struct slice body =
        slice_of(frame.bytes + PEER_FRAME_HEADER_BYTES, frame.size - PEER_FRAME_HEADER_BYTES);
    if (header.body_bytes != body.size) {
        return RESULT_CORRUPT; /* it would wait for more, or read on into what follows */
    }
    return peer_frame_decode(&header, body, &node->scratch, out);
}

static void deliver(struct lab_node *node, const struct lab_packet *packet)
{
    struct lab *lab = node->lab;
    struct peer_message message;
    enum result result = decode(node, buf_slice(&packet->frame), &message);
    if ((result == RESULT_OK) == packet->is_damaged) {
        lab_fail(lab, "node %u: a frame that was %s decodes as: %s", node->number + 1,
                 packet->is_damaged ? "damaged" : "whole", result_text(result));
    }
    if (result != RESULT_OK) {
        give_up_link(node, packet->from);
    } else if (replica_on_message(node->replica, &message) != RESULT_OK) {
        lab_fail(lab, "node %u found its log corrupt", node->number + 1);
    }
}

static void deliver_packets(struct lab_node *node)
{
    struct lab_packet packet;
    while (lab_network_take(&node->lab->network, node->number, node->lab->now_ms, &packet)) {
        if (!packet.is_part) {
            deliver(node, &packet);
        }
        buf_deinit(&packet.frame);
    }
    while (lab_network_take(&node->lab->inbound, node->number, node->lab->now_ms, &packet)) {
        struct peer_message message;
        if (packet.is_part) {
            replica_on_shard_part(node->replica, buf_slice(&packet.frame));
        } else if (decode(node, buf_slice(&packet.frame), &message) != RESULT_OK) {
            lab_network_reset(&node->lab->inbound, packet.from, node->number);
        } else if (!lab_is_isolated(node)) {
            replica_on_shard_message(node->replica, message.shard);
        }
        buf_deinit(&packet.frame);
    }
}

/* How many of those things are done before a node that crashes in its turn does. */
static uint32_t draw_part(struct lab_node *node, uint32_t count)
{
    return node->crashes_in_turn ? (uint32_t)prng_below(&node->lab->prng, count + 1) : count;
}

static void hand_out(struct lab_node *node, const struct replica_outgoing *outgoing)
{
    struct lab *lab = node->lab;
    uint64_t now_ms = lab->now_ms > node->busy_until_ms ? lab->now_ms : node->busy_until_ms;
    uint32_t persists = draw_part(node, outgoing->persists_count);
    for (uint32_t i = 0; i < persists; i++) {
        lab_disk_submit(&node->disk, &outgoing->persists[i], now_ms, &lab->prng);
    }
    uint32_t messages = draw_part(node, outgoing->messages_count);
    for (uint32_t i = 0; i < messages; i++) {
        uint32_t to = lab_number_of(lab, outgoing->messages[i].to);
        if (to < lab->nodes_count) {
            lab_network_send(&lab->network, node->number, to, &outgoing->messages[i], now_ms,
                             &lab->prng);
        }
    }
}

static void carry_out(struct lab_node *node, const struct replica_ready *ready)
{
    uint32_t orders = draw_part(node, ready->orders_count);
    for (uint32_t i = 0; i < orders; i++) {
        lab_state_submit(node, &ready->orders[i]);
    }
    hand_out(node, &ready->outgoing);
}

static void crash_in_turn(struct lab_node *node)
{
    node->lab->faults.counts[LAB_NODE_CRASHED_IN_TURN]++;
    lab_crash(node);
}

/* In every other turn, as the server does in each. False: the node has crashed in the middle. */
static bool hand_out_ahead(struct lab_node *node)
{
    if (node->turns % 2 == 0) {
        return true;
    }
    struct replica_outgoing outgoing;
    replica_take_outgoing(node->replica, &outgoing);
    if (!node->lab->is_unjudged) {
        lab_oracle_hear(node, &outgoing);
    }
    hand_out(node, &outgoing);
    if (node->crashes_in_turn) {
        crash_in_turn(node);
        return false;
    }
    return true;
}

/* When the node's monotonic clock shows that, or has shown it. */
static uint64_t time_of(const struct lab_node *node, uint64_t node_ms)
{
    if (node_ms == UINT64_MAX) {
        return UINT64_MAX;
    }
    uint64_t passed_ms = node_ms > node->monotonic_base_ms ? node_ms - node->monotonic_base_ms : 0;
    return (passed_ms * 1000 + node->clock_per_mille - 1) / node->clock_per_mille;
}

uint64_t lab_heavy_ms(const struct lab_node *node)
{
    uint64_t index = node->lab->heavy_index;
    bool is_at_it = node->is_ending_turn && node->applied_before < index &&
                    node->replica->applied_index >= index;
    return is_at_it ? node->heavy_ms : 0;
}

/* The turn that has just ended takes until then. */
static void note_heavy(struct lab_node *node)
{
    uint64_t heavy_ms = lab_heavy_ms(node);
    const bool awaits_save = node->replica->applied_index < node->replica->commit_index &&
                             node->state.operations_count > 0 &&
                             cold_limit_holds_apply(node->replica);
    /* A snapshot counts too, because it may contain the write that later ones wait for. */
    if (node->noted_index < node->replica->applied_index || replica_is_paused(node->replica) ||
        awaits_save) {
        node->applied_ms = node->lab->now_ms;
    }
    node->noted_index = node->replica->applied_index;
    node->is_ending_turn = false;
    if (heavy_ms > 0) {
        node->busy_until_ms = node->lab->now_ms + heavy_ms;
        node->paused_since_ms = node->lab->now_ms;
        node->is_paused = true;
    }
}

/* The server compacts between turns. Here every cell moves, so that a stale pointer shows. No
 * random number is drawn, because compaction must not change the course of a run. */
static void compact(const struct lab_node *node)
{
    enum { TURNS_PER_STEP = 4, CELLS_MAX = 31 };
    if (node->turns % TURNS_PER_STEP == 0 && !replica_is_paused(node->replica)) {
        cell_force_moves(true);
        (void)keyspace_compact_step(node->replica->keyspace, 1 + (uint32_t)node->turns % CELLS_MAX);
        cell_force_moves(false);
    }
}

static void end_turn(struct lab_node *node)
{
    struct lab *lab = node->lab;
    struct replica_ready ready;
    node->applied_before = node->replica->applied_index;
    node->is_ending_turn = true;
    bool held_appends = node->replica->debt->holds_appends;
    if (replica_end_turn(node->replica, &ready) != RESULT_OK) {
        lab_fail(lab, "node %u found its log corrupt", node->number + 1);
    }
    lab->faults.counts[LAB_APPENDS_HELD] += !held_appends && node->replica->debt->holds_appends &&
                                            node->replica->status.role == RAFT_FOLLOWER;
    node->is_in_turn = false;
    note_heavy(node);
    if (!node->lab->is_unjudged) {
        lab_oracle_observe(node, &ready);
    }
    lab_level_observe(node);
    carry_out(node, &ready);
    node->deadline_ms = time_of(node, ready.deadline_ms);
    if (node->crashes_in_turn) {
        crash_in_turn(node);
        return;
    }
    if (ready.has_diverged) {
        node->has_diverged = true;
        lab_crash(node); /* as the server does, before a client hears anything */
        return;
    }
    if (!replica_is_paused(node->replica) && !node->replica->is_state_missing) {
        check_common(node);
    }
    lab_clients_serve(node);
    compact(node);
    if (lab_clients_have_room(node) && node->deadline_ms > lab->now_ms + 1) {
        node->deadline_ms = lab->now_ms + 1; /* as a socket that takes bytes again */
    }
    node->has_work = ready.has_more_work || replica_has_new_requests(node->replica);
    if (replica_is_paused(node->replica)) { /* a slice of a script takes a while */
        node->has_work = false;
        node->deadline_ms = lab->now_ms + 1;
    }
}

static void take_turn(struct lab_node *node)
{
    struct lab *lab = node->lab;
    lab_resume(node);
    if (node->turns_at_ms != lab->now_ms) {
        node->turns_at_ms = lab->now_ms;
        node->turns_at = 0;
    }
    node->turns++;
    if (++node->turns_at == TURNS_AT_ONCE_MAX) {
        lab_fail(lab, "node %u does not come to rest", node->number + 1);
        abort();
    }
    lab_begin_turn(node);
    deliver_packets(node);
    if (node->disk.fails_next && lab_disk_due_ms(&node->disk) <= lab->now_ms) {
        lab->faults.counts[LAB_NODE_CRASHED_IN_PERSIST]++;
        lab_crash(node);
        return;
    }
    uint64_t persist_id = lab_disk_complete(&node->disk, lab->now_ms);
    if (node->disk.violation != NULL) {
        lab_fail(lab, "node %u %s", node->number + 1, node->disk.violation);
    }
    if (persist_id != 0) {
        replica_on_persisted(node->replica, persist_id);
    }
    lab_state_complete(node);
    if (node->state.has_crashed || !lab_rows_complete(node)) {
        lab->faults.counts[LAB_NODE_CRASHED_IN_ORDERS]++;
        node->state.crash_at = 0;
        lab_crash(node);
        return;
    }
    replica_note_state_backlog(node->replica,
                               lab_state_backlog(&node->state, REPLICA_ORDER_STATE_PUT));
    replica_note_receive_backlog(node->replica,
                                 lab_state_backlog(&node->state, REPLICA_ORDER_RECEIVE_WRITE));
    if (hand_out_ahead(node)) {
        end_turn(node);
    }
}

/* ---- Time ---- */

static uint64_t due_ms(const struct lab_node *node)
{
    const struct lab *lab = node->lab;
    if (node->busy_until_ms != 0) {
        return node->busy_until_ms;
    }
    if (!lab_is_live(node)) {
        return UINT64_MAX;
    }
    if (node->has_work) {
        return lab->now_ms;
    }
    uint64_t due = node->deadline_ms;
    uint64_t disk_ms = lab_disk_due_ms(&node->disk);
    uint64_t state_ms = min_u64(lab_state_due_ms(&node->state), lab_rows_due_ms(&node->rows));
    due = state_ms < due ? state_ms : due;
    uint64_t packet_ms = lab_network_due_ms(&lab->network, node->number);
    due = disk_ms < due ? disk_ms : due;
    due = packet_ms < due ? packet_ms : due;
    return min_u64(due, lab_network_due_ms(&lab->inbound, node->number));
}

uint64_t lab_due_ms(const struct lab *lab)
{
    uint64_t next_ms = UINT64_MAX;
    for (uint32_t i = 0; i < lab->nodes_count; i++) {
        next_ms = min_u64(next_ms, due_ms(&lab->nodes[i]));
    }
    return next_ms;
}

void lab_run_alone_until(struct lab *lab, uint64_t until_ms)
{
    for (;;) {
        uint64_t next_ms = UINT64_MAX;
        uint32_t first = 0;
        uint32_t begin = (uint32_t)prng_below(&lab->prng, lab->nodes_count);
        for (uint32_t i = 0; i < lab->nodes_count; i++) {
            uint32_t number = (begin + i) % lab->nodes_count;
            uint64_t node_ms = due_ms(&lab->nodes[number]);
            if (node_ms < next_ms) {
                next_ms = node_ms;
                first = number;
            }
        }
        if (next_ms > until_ms) {
            lab->now_ms = until_ms > lab->now_ms ? until_ms : lab->now_ms;
            return;
        }
        lab->now_ms = next_ms > lab->now_ms ? next_ms : lab->now_ms;
        take_turn(&lab->nodes[first]);
    }
}

void lab_run_until(struct lab *lab, uint64_t until_ms)
{
    if (lab->options.shards != NULL) {
        lab_shards_run_until(lab->options.shards, until_ms);
    } else {
        lab_run_alone_until(lab, until_ms);
    }
}

void lab_run_for(struct lab *lab, uint64_t ms)
{
    lab_run_until(lab, lab->now_ms + ms);
}

struct lab_node *lab_leader(struct lab *lab)
{
    struct lab_node *leader = NULL;
    uint64_t term = 0;
    for (uint32_t i = 0; i < lab->nodes_count; i++) {
        struct replica_status status;
        if (!lab_is_live(&lab->nodes[i])) {
            continue;
        }
        replica_get_status(lab->nodes[i].replica, &status);
        if (status.raft.role == RAFT_LEADER && status.raft.term > term) {
            leader = &lab->nodes[i];
            term = status.raft.term;
        }
    }
    return leader;
}

struct lab_node *lab_follower(struct lab *lab)
{
    const struct lab_node *leader = lab_leader(lab);
    for (uint32_t i = 0; i < lab->nodes_count; i++) {
        if (lab_is_live(&lab->nodes[i]) && &lab->nodes[i] != leader) {
            return &lab->nodes[i];
        }
    }
    return NULL;
}

struct lab_node *lab_run_to_leader(struct lab *lab, uint64_t max_ms)
{
    uint64_t until_ms = lab->now_ms + max_ms;
    while (lab->now_ms < until_ms) {
        lab_run_for(lab, 10);
        struct lab_node *leader = lab_leader(lab);
        if (leader != NULL) {
            struct replica_status status;
            replica_get_status(leader->replica, &status);
            if (status.raft.own_term_committed &&
                status.raft.commit_index == status.applied_index &&
                status.raft.commit_index == status.raft.last_index) {
                return leader;
            }
        }
    }
    return NULL;
}

/* With leases clocks are wrong by all that is allowed, or right: what is between proves less. */
static uint64_t draw_clock(struct lab *lab, uint32_t number)
{
    uint64_t differ = lab->options.clocks_differ;
    if (differ == 0) {
        return 1000;
    }
    if (lab->options.has_worst_clocks) {
        return number == 0 ? 1000 - differ : 1000 + differ;
    }
    return lab->options.uses_leases ? 1000 - differ + differ * prng_below(&lab->prng, 3)
                                    : 1000 - differ + prng_below(&lab->prng, 2 * differ + 1);
}

void lab_open(struct lab *lab, const struct lab_options *options)
{
    ASSERT(options->nodes_count <= LAB_NODES_MAX);
    *lab = (struct lab){.options = *options, .nodes_count = options->nodes_count, .now_ms = 1000};
    if (options->members_count == 0) {
        lab->options.members_count = options->nodes_count;
    }
    if (options->site > 0) {
        lab->now_ms = options->shards->labs[0]->now_ms;
    }
    prng_init(&lab->prng,
              options->site == 0 ? options->seed : hash_mix(options->seed, options->site));
    list_init(&lab->clients);
    lab->network.delay_ms_max = 1;
    lab->network.faults = &lab->faults;
    lab->inbound = lab->network;
    for (uint32_t i = 0; i < lab->nodes_count; i++) {
        struct lab_node *node = &lab->nodes[i];
        node->lab = lab;
        node->number = i;
        node->directory = options->site * LAB_NODES_MAX + i + 1;
        node->clock_per_mille = draw_clock(lab, i);
        node->monotonic_base_ms = 1000 + prng_below(&lab->prng, 1000000);
        node->disk.delay_ms_max = 2;
        node->state.delay_ms_max = 2;
        node->disk.faults = &lab->faults;
        node->disk.incarnation = 1000;
        node->disk.disk_id = lab_id(i) ^ options->seed;
        node->level = (options->outdated >> i & 1) == 0 ? 0 : LEVEL_FIRST;
        if (i < lab->options.members_count) {
            lab_start(node);
        }
    }
}

void lab_close(struct lab *lab)
{
    lab_clients_close(lab);
    for (uint32_t i = 0; i < lab->nodes_count; i++) {
        struct lab_node *node = &lab->nodes[i];
        if (node->replica != NULL) {
            executor_destroy(executor_of(node->replica));
            node->replica = NULL; /* the nodes of other shards may send while they close */
        }
        lab_disk_deinit(&node->disk);
        lab_state_deinit(&node->state);
        lab_rows_forget(&node->rows);
        lab_backup_deinit(&node->backup);
        peer_frame_scratch_deinit(&node->scratch);
        buf_deinit(&node->audit);
    }
    lab_network_deinit(&lab->network);
    lab_network_deinit(&lab->inbound);
    lab_oracle_deinit(&lab->oracle);
    mem_free(lab->common);
}
