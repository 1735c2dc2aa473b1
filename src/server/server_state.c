/* server_state.c -- between the replica, which decides about snapshots, and the files of state.
 *
 * Orders go to the threads of state.db and of the files on their way between nodes, which do them
 * in order; what they report is told to the replica in the turn that hears of it.
 */
#include <stdlib.h>

#include "base/logger.h"
#include "replica/resources/cold_limit.h"
#include "replica/signals.h"
#include "replica/snapshot/snapshot_repair.h"
#include "server/server_internal.h"
#include "server/state_facts.h"
#include "storage/file/storage_fatal.h"
#include "storage/transfer/lent_files.h"

/* ---- Orders ---- */

static void commit(struct server *server, const struct replica_state_meta *of_replica)
{
    struct state_meta meta = state_facts_for_storage(of_replica);
    meta.gone_percent = of_replica->gone_percent;
    meta.data_bytes = of_replica->data_bytes;
    state_store_commit(server->state, &meta);
    if (meta.gone_percent > 0) {
        log_store_drop_spares(server->store);
    }
}

static struct snapshot_kept kept_of(const struct peer_snapshot *snapshot)
{
    return (struct snapshot_kept){.index = snapshot->index,
                                  .term = snapshot->term,
                                  .bytes = snapshot->bytes,
                                  .hash = snapshot->hash};
}

static void begin_receiving(struct snapshot_files *files, const struct peer_snapshot *snapshot)
{
    struct snapshot_kept name = kept_of(snapshot);
    snapshot_files_receive_begin(files, &name);
}

static void carry_out(struct server *server, const struct replica_order *order)
{
    struct state_store *state = server->state;
    struct snapshot_files *files = server->snapshots;
    switch (order->type) {
    case REPLICA_ORDER_STATE_BEGIN:
        (order->is_whole ? state_store_begin_whole : state_store_begin)(state);
        break;
    case REPLICA_ORDER_STATE_PUT:
        state_store_put(state, order->rows);
        break;
    case REPLICA_ORDER_STATE_COMMIT:
        commit(server, order->meta);
        break;
    case REPLICA_ORDER_STATE_DISCARD:
        state_store_discard(state);
        break;
    case REPLICA_ORDER_LOG_COMPACT:
        server_archive_retain(server);
        log_store_compact(server->store, order->index);
        break;
    case REPLICA_ORDER_LOG_READ:
        log_store_read(server->store, order->index);
        break;
    case REPLICA_ORDER_COPY_MAKE:
        snapshot_files_drop_copy(files); /* A leftover file must not block every later copy. */
        (order->is_whole ? state_store_copy : state_store_bundle)(state,
                                                                  snapshot_files_copy_path(files));
        break;
    case REPLICA_ORDER_COPY_READ:
        (order->read.is_held ? snapshot_files_read_held : snapshot_files_read)(
            files, order->read.number, order->read.offset, order->read.bytes);
        break;
    case REPLICA_ORDER_COPY_HOLD:
        snapshot_files_hold_copy(files);
        break;
    case REPLICA_ORDER_COPY_RELEASE:
        snapshot_files_release_held(files);
        break;
    case REPLICA_ORDER_COPY_DROP:
        snapshot_files_drop_copy(files);
        break;
    case REPLICA_ORDER_RECEIVE_BEGIN:
        begin_receiving(files, &order->snapshot);
        break;
    case REPLICA_ORDER_RECEIVE_WRITE:
        snapshot_files_receive_write(files, order->bytes);
        break;
    case REPLICA_ORDER_RECEIVE_VERIFY:
        snapshot_files_receive_verify(files, order->snapshot.bytes, order->snapshot.hash,
                                      order->checks_rows);
        break;
    case REPLICA_ORDER_RECEIVE_LOAD:
        snapshot_files_receive_load(files);
        break;
    case REPLICA_ORDER_RECEIVE_INSTALL:
        state_store_install(state, snapshot_files_received_path(files));
        break;
    case REPLICA_ORDER_RECEIVE_DROP:
        snapshot_files_receive_drop(files);
        break;
    }
}

void server_state_carry_out(struct server *server, const struct replica_ready *ready)
{
    for (uint32_t i = 0; i < ready->orders_count; i++) {
        carry_out(server, &ready->orders[i]);
    }
}

/* ---- Reports ---- */

/* The state is the others' from here on, so that it is of use again. */
static void report_installed(struct server *server, const struct state_store_outcome *outcome)
{
    enum result result = outcome->install_result;
    if (result == RESULT_OK) {
        server->state_saved_index = outcome->index; /* Nobody has to be told of that one. */
        result = data_dir_clear_mark(server->config->data, DATA_DIR_DIVERGED);
        if (result != RESULT_OK) {
            _Exit(1); /* Said why: a disk on which not even that can be done. */
        }
    }
    replica_on_received_installed(server->loop.replica, result);
}

static void report_copy(struct server *server, const struct state_store_outcome *outcome)
{
    struct peer_snapshot snapshot = {.index = outcome->copy_index,
                                     .term = outcome->copy_term,
                                     .bytes = outcome->copy_bytes,
                                     .hash = outcome->copy_hash};
    if (outcome->copy_result == RESULT_OK) {
        struct snapshot_kept copy = kept_of(&snapshot);
        snapshot_files_note_copy(server->snapshots, &copy);
    }
    replica_on_copy_made(server->loop.replica, outcome->copy_result, &snapshot);
}

static _Noreturn void stop_for_row(const struct server *server, enum result result)
{
    storage_fatal("read a cold value in", server->config->data,
                  result == RESULT_NOT_FOUND ? "no state file has its row"
                  : result == RESULT_OK      ? "its row does not fit its key"
                                             : "see the previous message",
                  "restart the node, and it will fetch the state from the other nodes");
}

void server_state_order_row(void *context, uint64_t number, const struct row_name *name,
                            bool is_urgent)
{
    const struct server *server = context;
    state_store_order_row(server->state, number, name, is_urgent);
}

void server_state_read_row(void *context, const struct row_name *name, struct buf *out)
{
    const struct server *server = context;
    const enum result result = state_store_read_row(server->state, name, out);
    if (result != RESULT_OK) {
        stop_for_row(server, result);
    }
}

/* Decoding the values takes a turn about a millisecond. */
static void report_rows(struct server *server)
{
    enum { TURN_US = 1000 };
    uint64_t end_us = 0;
    if (server_release_holds_loads(server) || cold_limit_holds_loads(server->loop.replica)) {
        state_store_leave_rows(server->state);
        return;
    }
    for (struct state_store_row row; state_store_take_row(server->state, &row);) {
        const struct slice value = buf_slice(&row.value);
        server->untrimmed_bytes += value.size;
        if (replica_on_row_read(server->loop.replica, row.number,
                                row.result == RESULT_OK ? &value : NULL) != RESULT_OK) {
            stop_for_row(server, row.result);
        }
        buf_deinit(&row.value);
        const uint64_t now_us = loop_monotonic_us();
        end_us = end_us == 0 ? now_us + TURN_US : end_us;
        if (now_us >= end_us) {
            state_store_leave_rows(server->state);
            return;
        }
    }
}

static void on_state(evutil_socket_t descriptor, short what, void *context)
{
    (void)descriptor;
    (void)what;
    struct server *server = context;
    struct state_store_outcome outcome;
    loop_wake(&server->loop);
    replica_signal(server->loop.replica, SIGNAL_HOST);
    state_store_completed(server->state, &outcome);
    if (outcome.is_install_done) {
        report_installed(server, &outcome);
    }
    if (outcome.is_given_up) {
        (void)log_store_keep(server->store, server->config->keep_log_days, true);
        log_store_drop_spares(server->store);
        replica_on_state_given_up(server->loop.replica);
    }
    if (outcome.index > server->state_saved_index || outcome.is_rewritten) {
        server->state_saved_index = outcome.index;
        replica_on_state_saved(server->loop.replica, outcome.index);
    }
    if (outcome.is_copy_done) {
        report_copy(server, &outcome);
    }
    if (outcome.is_damaged && !snapshot_repair(server->loop.replica)) {
        storage_fatal("trust the state in", server->config->data,
                      "a file is damaged, and not all values are in memory",
                      "restart the node, and it will fetch the state from the other nodes");
    }
    report_rows(server);
}

/* Returns whether the replica takes more in this turn. */
static bool report_file(struct server *server, struct snapshot_files_outcome *outcome)
{
    struct replica *replica = server->loop.replica;
    struct slice bytes = blob_slice(outcome->bytes);
    bool takes_more = true;
    switch (outcome->type) {
    case SNAPSHOT_FILES_READ_DONE:
        replica_on_copy_read(replica, outcome->number, bytes);
        break;
    case SNAPSHOT_FILES_VERIFIED: {
        struct replica_state_meta meta = {0};
        if (outcome->result == RESULT_OK) {
            meta = state_facts_for_replica(outcome->meta);
        }
        replica_on_received_verified(replica, outcome->result, &meta);
        break;
    }
    case SNAPSHOT_FILES_ROWS:
        takes_more = replica_on_received_rows(replica, bytes, outcome->is_last, outcome->result);
        break;
    }
    blob_release(outcome->bytes);
    return takes_more;
}

/* What is not taken stays, and the descriptor readable, for the next turn. */
static void on_file(evutil_socket_t descriptor, short what, void *context)
{
    (void)descriptor;
    (void)what;
    struct server *server = context;
    struct snapshot_files_outcome outcome;
    loop_wake(&server->loop);
    replica_signal(server->loop.replica, SIGNAL_HOST);
    while (snapshot_files_next(server->snapshots, &outcome)) {
        if (!report_file(server, &outcome)) {
            return;
        }
    }
}

static struct peer_snapshot snapshot_of(const struct snapshot_kept *kept)
{
    return (struct peer_snapshot){kept->index, kept->term, kept->bytes, kept->hash};
}

struct replica_transfers server_state_transfers(const struct server *server)
{
    const struct snapshot_kept *received = snapshot_files_kept_received(server->snapshots);
    return (struct replica_transfers){
        .copy = snapshot_of(snapshot_files_kept_copy(server->snapshots)),
        .received = snapshot_of(received),
        .received_bytes = received->have,
    };
}

bool server_state_open(struct server *server)
{
    struct event_base *base = server->loop.base;
    lent_files_clean(server->config->data);
    if (snapshot_files_open(server->config->data, &server->snapshots) != RESULT_OK) {
        return false;
    }
    server->state_event = event_new(base, state_store_descriptor(server->state),
                                    EV_READ | EV_PERSIST, on_state, server);
    server->snapshots_event = event_new(base, snapshot_files_descriptor(server->snapshots),
                                        EV_READ | EV_PERSIST, on_file, server);
    if (server->state_event == NULL || server->snapshots_event == NULL) {
        logger_log(LOGGER_ERROR, "cannot create the event loop's events");
        return false;
    }
    (void)event_add(server->state_event, NULL);
    (void)event_add(server->snapshots_event, NULL);
    return true;
}

void server_state_close(struct server *server)
{
    struct event **events[] = {&server->state_event, &server->snapshots_event};
    for (size_t i = 0; i < sizeof(events) / sizeof(events[0]); i++) {
        if (*events[i] != NULL) {
            event_free(*events[i]);
            *events[i] = NULL;
        }
    }
    /* First its thread, which may still be installing one of the files that are removed then. */
    if (server->state != NULL) {
        state_store_close(server->state);
        server->state = NULL;
    }
    server_archive_close(server);
    if (server->snapshots != NULL) {
        snapshot_files_close(server->snapshots);
        server->snapshots = NULL;
    }
}
