/* lab_state.c -- a node's simulated state.db: see lab_state.h. */
#include "sim/lab_state.h"

#include "base/assert.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "kv/keyspace/keyspace_slots.h"
#include "replica/replica_internal.h"
#include "replica/snapshot/snapshot.h"
#include "replica/snapshot/snapshot_repair.h"
#include "sim/lab.h"
#include "sim/lab_rate.h"
#include "sim/lab_transfer.h"

enum { ROWS_AT_ONCE = 16, LOG_ENTRIES_MAX = 5 };

/* ---- Life ---- */

static void operation_deinit(struct lab_operation *operation)
{
    blob_release(operation->bytes);
    mem_free(operation->meta);
}

static void forget(struct lab_state *state)
{
    for (uint32_t i = 0; i < state->operations_count; i++) {
        operation_deinit(&state->operations[i]);
    }
    state->operations_count = 0;
    buf_deinit(&state->staged);
    buf_deinit(&state->held_copy);
    lab_image_deinit(&state->loading);
    state->is_begun = false;
    state->has_crashed = false;
    state->copy_due_ms = 0;
    state->free_us = 0;
}

void lab_state_crash(struct lab_state *state, struct prng *prng)
{
    forget(state);
    lab_transfer_crash(state, prng);
}

void lab_state_deinit(struct lab_state *state)
{
    forget(state);
    lab_transfer_deinit(state);
    lab_image_deinit(&state->saved);
    mem_free(state->operations);
    *state = (struct lab_state){0};
}

static uint64_t content_hash(struct lab_node *node)
{
    return keyspace_stored_hash(node->replica->keyspace);
}

struct replica_restore *lab_state_restore(struct lab_node *node, bool allows_cold)
{
    const struct lab_image *saved = &node->state.saved;
    if (saved->meta.index == 0) {
        return NULL;
    }
    struct replica_restore *restore = lab_image_restore(saved);
    if (keyspace_stored_hash(restore->keyspace) != saved->content_hash &&
        saved->alteration == LAB_SOUND) {
        lab_fail(node->lab, "node %u has saved something else than it had at index %llu",
                 node->number + 1, (unsigned long long)saved->meta.index);
    }
    if (allows_cold && restore->state.memory_bytes_max != 0) {
        replica_restore_destroy(restore);
        restore = lab_image_restore_cold(saved);
    }
    return restore;
}

/* ---- Orders ---- */

/* How many bytes the disk reads or writes for an order. */
static uint64_t bytes_moved(const struct lab_state *state, const struct replica_order *order)
{
    if (order->type == REPLICA_ORDER_RECEIVE_LOAD) {
        return buf_size(&state->received);
    }
    return order->type == REPLICA_ORDER_STATE_PUT       ? order->rows->size
           : order->type == REPLICA_ORDER_COPY_READ     ? order->read.bytes
           : order->type == REPLICA_ORDER_RECEIVE_WRITE ? order->bytes.size
                                                        : 0;
}

void lab_state_submit(struct lab_node *node, const struct replica_order *order)
{
    struct lab_state *state = &node->state;
    if (order->type == REPLICA_ORDER_LOG_COMPACT) {
        lab_disk_compact(&node->disk, order->index);
        return;
    }
    if (state->operations_count == state->operations_capacity) {
        state->operations_capacity = state->operations_capacity * 2 + 16;
        state->operations =
            mem_realloc(state->operations, state->operations_capacity * sizeof(*state->operations));
    }
    struct lab_operation operation = {.type = order->type};
    operation.due_ms = lab_rate_take(&state->free_us, state->bytes_per_ms,
                                     bytes_moved(state, order), node->lab->now_ms);
    operation.due_ms += prng_below(&node->lab->prng, state->delay_ms_max + 1);
    if (state->operations_count > 0) {
        uint64_t last_ms = state->operations[state->operations_count - 1].due_ms;
        operation.due_ms = operation.due_ms < last_ms ? last_ms : operation.due_ms;
    }
    if (order->type == REPLICA_ORDER_STATE_BEGIN) {
        operation.content_hash = content_hash(node);
        operation.alteration = node->alteration;
        operation.is_whole = order->is_whole;
    } else if (order->type == REPLICA_ORDER_STATE_PUT) {
        operation.bytes = blob_copy(blob_slice(order->rows));
        state->put_bytes += operation.bytes->size;
    } else if (order->type == REPLICA_ORDER_STATE_COMMIT) {
        operation.bytes = blob_copy(order->meta->replica_state);
        operation.meta = mem_alloc(sizeof(*operation.meta));
        *operation.meta = *order->meta;
        operation.meta->replica_state = blob_slice(operation.bytes);
    } else if (order->type == REPLICA_ORDER_COPY_READ) {
        operation.number = order->read.number;
        operation.offset = order->read.offset;
        operation.count = order->read.bytes;
        operation.is_held = order->read.is_held;
    } else if (order->type == REPLICA_ORDER_LOG_READ) {
        operation.number = order->index;
    } else if (order->type == REPLICA_ORDER_RECEIVE_WRITE) {
        operation.bytes = blob_copy(order->bytes);
    } else if (order->type == REPLICA_ORDER_RECEIVE_BEGIN ||
               order->type == REPLICA_ORDER_RECEIVE_VERIFY) {
        operation.snapshot = order->snapshot;
        state->row_checks += order->checks_rows;
    }
    state->operations[state->operations_count++] = operation;
}

uint64_t lab_state_due_ms(const struct lab_state *state)
{
    uint64_t due_ms = state->operations_count == 0 ? UINT64_MAX : state->operations[0].due_ms;
    return state->copy_due_ms != 0 && state->copy_due_ms < due_ms ? state->copy_due_ms : due_ms;
}

uint64_t lab_state_backlog(const struct lab_state *state, enum replica_order_type type)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < state->operations_count; i++) {
        if (state->operations[i].type == type) {
            bytes += state->operations[i].bytes->size;
        }
    }
    return bytes;
}

/* What an operation came to, to be told. */
struct outcome {
    enum result result;
    struct slice bytes;
};

static enum result draw_result(struct lab_node *node)
{
    bool fails = prng_below(&node->lab->prng, 1000) < node->state.fails_per_mille;
    node->lab->faults.counts[LAB_DISK_FULL] += fails;
    return fails ? RESULT_FULL : RESULT_OK;
}

static enum result commit(struct lab_node *node, const struct lab_operation *operation)
{
    struct lab_state *state = &node->state;
    enum result result = draw_result(node);
    ASSERT(state->is_begun);
    state->is_begun = false;
    if (result == RESULT_OK) {
        ASSERT(operation->meta->index + state->is_whole > state->saved.meta.index);
        if (state->is_whole) {
            lab_image_deinit(&state->saved);
        }
        lab_image_set_meta(&state->saved, operation->meta);
        lab_image_put_all(&state->saved, buf_slice(&state->staged));
        lab_image_sweep(&state->saved);
        state->saved.content_hash = state->staged_content_hash;
        state->saved.alteration = state->staged_alteration;
        state->commits++;
    }
    if (result == RESULT_OK && state->is_whole) {
        state->is_damaged = false;
        node->lab->faults.counts[LAB_STATE_REWRITTEN]++;
        replica_restore_destroy(lab_state_restore(node, false)); /* compares the contents */
    }
    buf_clear(&state->staged);
    return result;
}

static enum result make_copy(struct lab_node *node)
{
    struct lab_state *state = &node->state;
    enum result result = draw_result(node);
    ASSERT(state->saved.meta.index > 0);
    ASSERT(buf_size(&state->copy) == 0);
    if (result == RESULT_OK) {
        lab_image_encode(&state->saved, node->number, state->padding_bytes, &state->copy);
        state->copy_snapshot =
            (struct peer_snapshot){state->saved.meta.index, state->saved.meta.term,
                                   buf_size(&state->copy), hash_bytes(0, buf_slice(&state->copy))};
        state->copy_snapshot.index += state->misnames_copy;
        state->copies++;
    }
    return result;
}

static enum result verify(struct lab_node *node, const struct lab_operation *operation)
{
    struct lab_state *state = &node->state;
    struct slice file = buf_slice(&state->received);
    lab_image_deinit(&state->loading);
    state->loaded = 0;
    if (file.size != operation->snapshot.bytes || hash_bytes(0, file) != operation->snapshot.hash) {
        return RESULT_CORRUPT;
    }
    enum result result = lab_image_decode(file, &state->loading);
    ASSERT(result == RESULT_OK);
    lab_transfer_ended(node);
    return draw_result(node);
}

static enum result install(struct lab_node *node)
{
    struct lab_state *state = &node->state;
    state->is_begun = false; /* what was begun is given up */
    buf_clear(&state->staged);
    enum result result = draw_result(node);
    if (result == RESULT_OK) {
        lab_image_deinit(&state->saved);
        state->saved = state->loading;
        state->loading = (struct lab_image){0};
        state->installs++;
        node->is_state_missing = false;
    }
    return result;
}

static struct slice read_copy(struct lab_state *state, const struct lab_operation *operation,
                              struct lab_faults *faults)
{
    struct buf *copy = operation->is_held ? &state->held_copy : &state->copy;
    struct slice file = buf_slice(copy);
    if (operation->offset + operation->count > file.size) {
        return slice_of(NULL, 0);
    }
    if (state->corrupts_copy) {
        copy->bytes[copy->head + operation->offset] ^= 1;
        faults->counts[LAB_COPY_DAMAGED]++;
    }
    return slice_of(file.bytes + operation->offset, operation->count);
}

/* What the operation does to the disk. */
static struct outcome carry_out(struct lab_node *node, const struct lab_operation *operation)
{
    struct lab_state *state = &node->state;
    struct outcome outcome = {.result = RESULT_OK};
    switch (operation->type) {
    case REPLICA_ORDER_STATE_BEGIN:
        buf_clear(&state->staged);
        state->staged_content_hash = operation->content_hash;
        state->staged_alteration = operation->alteration;
        state->is_begun = true;
        state->is_whole = operation->is_whole;
        break;
    case REPLICA_ORDER_STATE_PUT:
        ASSERT(state->is_begun);
        buf_append_slice(&state->staged, blob_slice(operation->bytes));
        break;
    case REPLICA_ORDER_STATE_COMMIT:
        outcome.result = commit(node, operation);
        break;
    case REPLICA_ORDER_COPY_MAKE:
        outcome.result = make_copy(node);
        break;
    case REPLICA_ORDER_COPY_READ:
        outcome.bytes = read_copy(state, operation, &node->lab->faults);
        break;
    case REPLICA_ORDER_COPY_DROP:
        buf_deinit(&state->copy);
        break;
    case REPLICA_ORDER_COPY_HOLD:
        buf_clear(&state->held_copy);
        buf_append_slice(&state->held_copy, buf_slice(&state->copy));
        break;
    case REPLICA_ORDER_COPY_RELEASE:
        buf_deinit(&state->held_copy);
        break;
    case REPLICA_ORDER_RECEIVE_BEGIN:
    case REPLICA_ORDER_RECEIVE_DROP:
        buf_clear(&state->received);
        lab_image_deinit(&state->loading);
        state->received_snapshot = operation->snapshot;
        state->is_taken_up = false;
        break;
    case REPLICA_ORDER_RECEIVE_WRITE:
        buf_append_slice(&state->received, blob_slice(operation->bytes));
        break;
    case REPLICA_ORDER_RECEIVE_VERIFY:
        outcome.result = verify(node, operation);
        break;
    case REPLICA_ORDER_RECEIVE_INSTALL:
        outcome.result = install(node);
        break;
    case REPLICA_ORDER_STATE_DISCARD: /* The lab reports no files that may be deleted. */
    case REPLICA_ORDER_RECEIVE_LOAD:
    case REPLICA_ORDER_LOG_COMPACT:
    case REPLICA_ORDER_LOG_READ:
        break;
    }
    return outcome;
}

static void tell_installed(struct lab_node *node, enum result result)
{
    const struct lab_image *saved = &node->state.saved;
    replica_on_received_installed(node->replica, result);
    if (result == RESULT_OK) {
        node->alteration = saved->alteration;
    }
    if (result == RESULT_OK && content_hash(node) != saved->content_hash &&
        saved->alteration == LAB_SOUND) {
        lab_fail(node->lab, "node %u took over something else than was sent", node->number + 1);
    }
}

static void tell_log_read(struct lab_node *node, uint64_t index)
{
    uint32_t count = 0;
    const struct raft_entry *entries = lab_disk_read(&node->disk, index, LOG_ENTRIES_MAX, &count);
    replica_on_log_read(node->replica, entries, count);
    node->state.log_reads += count;
}

static void tell(struct lab_node *node, const struct lab_operation *operation,
                 const struct outcome *outcome)
{
    struct lab_state *state = &node->state;
    switch (operation->type) {
    case REPLICA_ORDER_STATE_COMMIT:
        if (outcome->result == RESULT_OK) {
            replica_on_state_saved(node->replica, operation->meta->index);
        } else {
            state->given_up++;
            replica_on_state_given_up(node->replica);
        }
        break;
    case REPLICA_ORDER_COPY_MAKE:
        if (outcome->result == RESULT_OK && state->copy_ms > 0) {
            state->copy_due_ms = node->lab->now_ms + state->copy_ms;
        } else {
            replica_on_copy_made(node->replica, outcome->result, &state->copy_snapshot);
        }
        break;
    case REPLICA_ORDER_COPY_READ:
        replica_on_copy_read(node->replica, operation->number, outcome->bytes);
        break;
    case REPLICA_ORDER_RECEIVE_VERIFY:
        replica_on_received_verified(node->replica, outcome->result, &state->loading.meta);
        break;
    case REPLICA_ORDER_RECEIVE_INSTALL:
        tell_installed(node, outcome->result);
        break;
    case REPLICA_ORDER_LOG_READ:
        tell_log_read(node, operation->number);
        break;
    case REPLICA_ORDER_STATE_BEGIN:
    case REPLICA_ORDER_STATE_PUT:
    case REPLICA_ORDER_STATE_DISCARD:
    case REPLICA_ORDER_LOG_COMPACT:
    case REPLICA_ORDER_COPY_DROP:
    case REPLICA_ORDER_COPY_HOLD:
    case REPLICA_ORDER_COPY_RELEASE:
    case REPLICA_ORDER_RECEIVE_BEGIN:
    case REPLICA_ORDER_RECEIVE_WRITE:
    case REPLICA_ORDER_RECEIVE_LOAD:
    case REPLICA_ORDER_RECEIVE_DROP:
        break;
    }
}

/* Hands over rows until the replica has enough for this turn; true when it has them all. */
static bool load(struct lab_node *node)
{
    struct lab_state *state = &node->state;
    struct buf rows = {0};
    bool is_last = false;
    bool takes_more = true;
    while (!is_last && takes_more) {
        buf_clear(&rows);
        for (uint32_t i = 0; i < ROWS_AT_ONCE && state->loaded < state->loading.rows_count; i++) {
            buf_append_slice(&rows, blob_slice(state->loading.rows[state->loaded++]));
        }
        is_last = state->loaded == state->loading.rows_count;
        enum result result = is_last ? draw_result(node) : RESULT_OK;
        takes_more = replica_on_received_rows(node->replica, buf_slice(&rows), is_last, result);
    }
    state->loads += is_last;
    node->lab->faults.counts[LAB_DATA_DROPPED] += is_last && node->replica->is_data_dropped;
    if (is_last) {
        state->received_snapshot.index = 0; /* Next it becomes this node's own. */
    }
    buf_deinit(&rows);
    return is_last;
}

/* Whether the node crashes here, and not just now carries the operation out, or tells of it. */
static bool crashes(struct lab_state *state, bool is_after)
{
    if (state->operations_done + 1 != state->crash_at || state->is_crash_after != is_after) {
        return false;
    }
    state->has_crashed = true;
    return true;
}

void lab_state_complete(struct lab_node *node)
{
    struct lab_state *state = &node->state;
    /* A node with cold values would have to stop, so it is spared this damage. */
    state->is_damaged = state->is_damaged && snapshot_repair(node->replica);
    while (!state->has_crashed && lab_state_due_ms(state) <= node->lab->now_ms) {
        replica_signal(node->replica, SIGNAL_HOST);
        if (state->copy_due_ms != 0 && state->copy_due_ms <= node->lab->now_ms) {
            state->copy_due_ms = 0;
            replica_on_copy_made(node->replica, RESULT_OK, &state->copy_snapshot);
            continue;
        }
        struct lab_operation operation = state->operations[0];
        if (crashes(state, false)) {
            return;
        }
        if (operation.type == REPLICA_ORDER_RECEIVE_LOAD && !load(node)) {
            return;
        }
        struct outcome outcome = carry_out(node, &operation);
        if (crashes(state, true)) {
            return;
        }
        state->operations_done++;
        state->operations_count--;
        memmove(&state->operations[0], &state->operations[1],
                state->operations_count * sizeof(state->operations[0]));
        tell(node, &operation, &outcome);
        operation_deinit(&operation);
    }
}
