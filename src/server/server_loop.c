/* server_loop.c -- the event loop: wait, let callbacks feed the replica, end the turn, do what it
 * wants done.
 *
 * The order at the end of a turn is the latency of a write: what has to be persisted goes to the
 * storage thread first, then messages to the peers while the disk works, then the files of
 * state, then replies to clients. What events alone have brought goes ahead of all that, before
 * what is committed is applied. What is little is written here, behind all that, and the peers
 * write it meanwhile: waking a thread, and being woken by it, takes as long as a good disk. If such
 * a write hangs, another thread runs the loop (loop_standby.h).
 */
#include <sched.h>
#include <signal.h>
#include <stdlib.h>

#include "base/assert.h"
#include "base/level.h"
#include "base/logger.h"
#include "base/queue_memory.h"
#include "net/transport.h"
#include "replica/members/health.h"
#include "server/diagnostics.h"
#include "server/server_internal.h"
#include "server/server_options.h"

enum {
    /* An orderly stop: leadership handed over and clients answered within this, or closed as is. */
    STOP_MS_MAX = 4000,
    LOOP_WAIT_MS_MAX = 1000,
    DISK_WATCH_MS = 200,
};

/* Returns whether this thread is to write the log. */
static bool persist_and_send(struct server *server, const struct replica_outgoing *outgoing)
{
    bool may_write = server->standby != NULL && !server->is_writing;
    for (uint32_t i = 0; i < outgoing->persists_count; i++) {
        (may_write ? log_store_add : log_store_submit)(server->store, &outgoing->persists[i]);
    }
    bool is_to_write =
        may_write && outgoing->persists_count > 0 && log_store_is_for_caller(server->store);
    for (uint32_t i = 0; i < outgoing->messages_count; i++) {
        peer_net_send(server->peers, &outgoing->messages[i]);
    }
    peer_net_flush(server->peers);
    return is_to_write;
}

/* This thread writes the log, and waits for the disk. */
static void write_log(struct server *server)
{
    uint64_t begun_us = loop_monotonic_us();
    server->is_writing = true;
    loop_standby_release(server->standby);
    log_store_write(server->store);
    bool was_replaced = loop_standby_reclaim(server->standby);
    server->is_writing = false;
    if (was_replaced) {
        loop_wake(&server->loop);
    } else {
        server->writing_us += loop_monotonic_us() - begun_us;
    }
}

static void take_completed(struct server *server, uint64_t persist_id)
{
    if (persist_id != 0) {
        replica_on_persisted(server->loop.replica, persist_id);
    }
    const struct raft_entry *entries = NULL;
    uint32_t entries_count = 0;
    if (log_store_get_read(server->store, &entries, &entries_count)) {
        replica_on_log_read(server->loop.replica, entries, entries_count);
    }
}

/* What a leader has sent is on its way to the disk, or acknowledged, before a follower applies what
 * was committed by then; but the follower's own clients do not wait for that, they ask anew
 * meanwhile. Returns whether this thread is still to write the log. */
static bool hand_out_ahead(struct server *server)
{
    struct replica_outgoing outgoing;
    replica_take_outgoing(server->loop.replica, &outgoing);
    if (!persist_and_send(server, &outgoing)) {
        return false;
    }
    if (replica_may_answer_writes(server->loop.replica)) {
        return true;
    }
    write_log(server);
    take_completed(server, log_store_collect(server->store));
    replica_take_outgoing(server->loop.replica, &outgoing);
    return persist_and_send(server, &outgoing);
}

/* Those whom the turn's share does not reach are served in the next one. */
static void serve_clients(struct server *server)
{
    struct executor *executor = executor_of(server->loop.replica);
    struct turn_share *share = &server->loop.share;
    struct session *session;
    turn_share_renew(share);
    while (!turn_share_is_used_up(share) && (session = executor_next_touched(executor)) != NULL) {
        turn_share_use(share, 0);
        switch (session_kind(session)) {
        case SESSION_RESP:
            resp_server_serve(server->resp, session);
            break;
        case SESSION_SENTINEL:
            resp_server_serve(server->sentinel, session);
            break;
        case SESSION_HTTP:
            http_server_serve(server->http, session);
            break;
        }
    }
    transport_flush(server->loop.transport, TRANSPORT_CLIENTS);
    executor_evict_clients(executor);
}

void server_sync_peers(struct server *server)
{
    const struct raft_configuration *configuration = replica_configuration(server->loop.replica);
    struct peer_net_peer peers[2 * LIMIT_MEMBERS];
    struct server_standby standbys[LIMIT_MEMBERS];
    uint32_t count = 0;
    if (server_is_joining(server)) {
        server_join_begin(server);
        return;
    }
    for (uint32_t i = 0; i < configuration->members_count; i++) {
        const struct raft_member *member = &configuration->members[i];
        peers[count++] = (struct peer_net_peer){member->id, server_copy_address(server, member)};
    }
    struct replica_status status;
    replica_get_status(server->loop.replica, &status);
    if (server->founding.standby_checks > 0 && status.raft.last_index == 0) {
        for (uint32_t i = server_founding_list_standbys(server, standbys); i-- > 0;) {
            peers[count++] = standbys[i].peer;
        }
    }
    peer_net_set_has_log(server->peers, status.raft.last_index > 0);
    peer_net_set_cluster_id(server->peers, status.cluster_id);
    peer_net_set_level(server->peers, status.level);
    if (status.level >= LEVEL_LOG_FILES) {
        log_store_use_files(server->store);
    }
    peer_net_set_peers(server->peers, peers, count);
}

/* Says who leads to those who go by it. */
static void tell_role(struct server *server)
{
    struct replica_status status;
    replica_get_status(server->loop.replica, &status);
    peer_net_set_leader(server->peers, status.raft.leader);
    switch (status.raft.role) {
    case RAFT_LEADER:
        diagnostics_set_role('L');
        break;
    case RAFT_FOLLOWER:
        diagnostics_set_role('F');
        break;
    case RAFT_PRE_CANDIDATE:
    case RAFT_CANDIDATE:
        diagnostics_set_role('C');
        break;
    }
}

static void arm_deadline(struct server *server, uint64_t deadline_ms)
{
    uint64_t now_ms = server->loop.now_ms;
    uint64_t wait_ms = deadline_ms > now_ms ? deadline_ms - now_ms : 0;
    wait_ms = wait_ms > LOOP_WAIT_MS_MAX ? LOOP_WAIT_MS_MAX : wait_ms;
    struct timeval wait = {(time_t)(wait_ms / 1000), (suseconds_t)(wait_ms % 1000) * 1000};
    (void)evtimer_add(server->deadline_event, &wait);
}

static bool is_stopped(struct server *server)
{
    if (server->stop_begun_ms == 0) {
        return false;
    }
    struct replica_status status;
    replica_get_status(server->loop.replica, &status);
    bool is_handed_over =
        status.raft.role != RAFT_LEADER || status.raft.transfer_to == RAFT_ID_NONE;
    bool is_quiet = executor_clients_count(executor_of(server->loop.replica)) == 0 &&
                    http_server_unanswered(server->http) == 0 &&
                    !executor_owes_answers(executor_of(server->loop.replica));
    return (is_handed_over && is_quiet) ||
           server->loop.now_ms >= server->stop_begun_ms + STOP_MS_MAX;
}

/* At once, and without an orderly stop: what this node would still say is not to be believed. */
static void stop_diverged(const struct server *server)
{
    enum result result = data_dir_set_mark(server->config->data, DATA_DIR_DIVERGED);
    logger_log(LOGGER_ERROR, "stopping: this node's state differs from the majority's; %s",
               result == RESULT_OK
                   ? "restart it, and it will fetch the state from the other nodes"
                   : "move its data directory away (keep it) before you restart it");
    _Exit(result == RESULT_OK ? SERVER_EXIT_DIVERGED : SERVER_EXIT_CONTRADICTION);
}

static void end_turn(struct server *server)
{
    loop_wake(&server->loop);
    struct replica_ready ready;
    server_founding_turn(server);
    server_copy_turn(server);
    server_join_turn(server);
    server_disk_watch_growth(server);
    replica_note_state_backlog(server->loop.replica, state_store_backlog(server->state));
    replica_note_receive_backlog(server->loop.replica, snapshot_files_backlog(server->snapshots));
    replica_note_verified_bytes(server->loop.replica,
                                snapshot_files_verified_bytes(server->snapshots));
    bool is_to_write = hand_out_ahead(server);
    if (replica_end_turn(server->loop.replica, &ready) != RESULT_OK) {
        logger_log(LOGGER_ERROR,
                   "stopping: this node's log contradicts what the cluster committed");
        _Exit(SERVER_EXIT_CONTRADICTION);
    }
    if (ready.has_diverged) {
        stop_diverged(server);
    }
    is_to_write = persist_and_send(server, &ready.outgoing) || is_to_write;
    server_state_carry_out(server, &ready);
    if (ready.role_changed) {
        tell_role(server);
    }
    if (ready.configuration_changed) {
        server_sync_peers(server);
    }
    server_config_follow(server);
    server_audit_follow(server);
    ignored_users_turn(&server->ignored_users, server->loop.replica, server->config->aclfile);
    user_reset_turn(&server->user_reset, server->loop.replica, server->config, server->audit);
    serve_clients(server);
    peer_net_flush(server->peers); /* Serving a client may send messages to other shards. */
    server->has_more_work = ready.has_more_work || replica_has_new_requests(server->loop.replica) ||
                            executor_has_touched(executor_of(server->loop.replica));
    server->is_gathering = ready.is_gathering;
    transport_await_peers(server->loop.transport, ready.is_gathering);
    if (is_to_write) {
        write_log(server);
        event_active(server->store_event, EV_WRITE, 0); /* The next turn begins with that. */
    }
    uint64_t release_ms = server_release_turn(server);
    arm_deadline(server, release_ms < ready.deadline_ms ? release_ms : ready.deadline_ms);
    server->is_done = is_stopped(server);
    executor_note_turn(executor_of(server->loop.replica),
                       loop_monotonic_us() - server->loop.woken_us, server->writing_us);
    server->writing_us = 0;
    loop_sleep(&server->loop);
}

/* Until the writes of several clients are committed the next ones only gather. Clients and nodes
 * that share this processor go first then, and one turn takes what they send, instead of one for
 * each request. A single client would only wait the longer, and pipelines fill turns as it is. */
static void let_others_run(const struct server *server)
{
    if (server->is_gathering && !server->has_more_work) {
        (void)sched_yield();
    }
}

static void iterate(struct server *server)
{
    let_others_run(server);
    int flags = EVLOOP_ONCE | (server->has_more_work ? EVLOOP_NONBLOCK : 0);
    int failed = event_base_loop(server->loop.base, flags);
    ASSERT(failed >= 0);
    end_turn(server);
}

static bool iterate_in_standby(void *context)
{
    struct server *server = context;
    if (server->loop.is_awake) { /* the main thread has left in the middle of a turn */
        server->writing_us = 0;
        server->has_more_work = true;
        loop_sleep(&server->loop);
    }
    replica_note_disk_hangs(server->loop.replica, true);
    iterate(server);
    replica_note_disk_hangs(server->loop.replica, false);
    return !server->is_done;
}

static void interrupt_standby(void *context)
{
    const struct server *server = context;
    log_store_signal(server->store);
}

void server_loop_run(struct server *server)
{
    while (!server->is_done) {
        iterate(server);
    }
}

/* ---- Events ---- */

static void on_deadline(evutil_socket_t descriptor, short what, void *context)
{
    (void)descriptor;
    (void)what;
    struct server *server = context;
    loop_wake(&server->loop);
}

/* EV_READ: by the store's thread; EV_WRITE: by this one. */
static void on_persisted(evutil_socket_t descriptor, short what, void *context)
{
    (void)descriptor;
    struct server *server = context;
    loop_wake(&server->loop);
    take_completed(server, (what & EV_READ) != 0 ? log_store_completed(server->store)
                                                 : log_store_collect(server->store));
    server_archive_note_fetches(server);
}

static void on_second(evutil_socket_t descriptor, short what, void *context)
{
    (void)descriptor;
    (void)what;
    struct server *server = context;
    loop_wake(&server->loop);
    resp_server_tick(server->resp);
    resp_server_tick(server->plain);
    resp_server_tick(server->sentinel);
    replica_review_service(server->loop.replica);
    queue_memory_trim();
    server_moved_tick(server);
    server_tls_tick(server);
    server_archive_tick(server);
    debug_children_reap(&server->debugged);
    server_disk_watch_room(server);
}

static void on_disk_due(evutil_socket_t descriptor, short what, void *context)
{
    (void)descriptor;
    (void)what;
    struct server *server = context;
    loop_wake(&server->loop);
    server_disk_guard_files(server);
    server_disk_watch_speed(server);
    server_memory_watch(server);
    server_release_watch(server);
}

void server_begin_stop(struct server *server, const char *why)
{
    if (server->stop_begun_ms != 0) {
        return;
    }
    loop_wake(&server->loop);
    logger_log(LOGGER_NOTICE, "stopping (%s): handing over, answering clients, closing", why);
    server->stop_begun_ms = server->loop.now_ms;
    server->loop.is_stopping = true;
    replica_note_stop(server->loop.replica);
    replica_review_service(server->loop.replica);
    server_service_stops(server);
    replica_transfer_leadership(server->loop.replica);
    debug_children_end(&server->debugged);
    resp_server_drain(server->resp);
    resp_server_drain(server->plain);
    resp_server_drain(server->sentinel);
    http_server_drain(server->http);
    if (server->health != NULL) {
        http_server_drain(server->health);
    }
}

static void on_signal(evutil_socket_t number, short what, void *context)
{
    (void)what;
    struct server *server = context;
    if (number == SIGHUP) {
        server_service_reload_begins(server);
        server_reload(server);
        server_service_reload_ended(server);
        return;
    }
    server_begin_stop(server, number == SIGTERM ? "SIGTERM" : "SIGINT");
}

static void on_stop_asked(evutil_socket_t descriptor, short what, void *context)
{
    (void)descriptor;
    (void)what;
    server_begin_stop(context, "SHUTDOWN");
}

bool server_loop_open(struct server *server)
{
    struct event_base *base = server->loop.base;
    static const int signals[] = {SIGTERM, SIGINT, SIGHUP};
    for (size_t i = 0; i < sizeof(signals) / sizeof(signals[0]); i++) {
        server->signal_events[i] = evsignal_new(base, signals[i], on_signal, server);
        (void)evsignal_add(server->signal_events[i], NULL);
    }
    server->deadline_event = evtimer_new(base, on_deadline, server);
    server->store_event = event_new(base, log_store_descriptor(server->store), EV_READ | EV_PERSIST,
                                    on_persisted, server);
    server->second_event = event_new(base, -1, EV_PERSIST, on_second, server);
    server->disk_event = event_new(base, -1, EV_PERSIST, on_disk_due, server);
    server->stop_event = event_new(base, -1, 0, on_stop_asked, server);
    if (server->deadline_event == NULL || server->store_event == NULL ||
        server->second_event == NULL || server->disk_event == NULL || server->stop_event == NULL) {
        logger_log(LOGGER_ERROR, "cannot create the event loop's events");
        return false;
    }
    struct timeval second = {1, 0};
    struct timeval disk = {0, DISK_WATCH_MS * 1000};
    (void)event_add(server->store_event, NULL);
    (void)event_add(server->second_event, &second);
    (void)event_add(server->disk_event, &disk);
    server->standby = loop_standby_open(
        &(struct loop_standby_calls){iterate_in_standby, interrupt_standby, server});
    server->has_more_work = true;
    return true;
}

static void free_event(struct event **event)
{
    if (*event != NULL) {
        event_free(*event);
        *event = NULL;
    }
}

void server_loop_close(struct server *server)
{
    loop_standby_close(server->standby);
    server->standby = NULL;
    free_event(&server->deadline_event);
    free_event(&server->store_event);
    free_event(&server->second_event);
    free_event(&server->disk_event);
    free_event(&server->stop_event);
    free_event(&server->rewrite.event);
    free_event(&server->users_rewrite.event);
    for (size_t i = 0; i < sizeof(server->signal_events) / sizeof(server->signal_events[0]); i++) {
        free_event(&server->signal_events[i]);
    }
}
