/* open_close.c -- opens, refills, closes and frees a session. These steps call most features, so
 * they are kept apart from session.c, which the features call (see reentry.h).
 */
#include <stdio.h>

#include "base/assert.h"
#include "base/mem.h"
#include "client/auth/audit.h"
#include "client/auth/login.h"
#include "client/blocking/blocked.h"
#include "client/blocking/followers.h"
#include "client/client_memory.h"
#include "client/client_pause.h"
#include "client/discovery/sentinel.h"
#include "client/executor_internal.h"
#include "client/forward/forward.h"
#include "client/node_commands.h"
#include "client/numbering.h"
#include "client/pubsub/change_feed.h"
#include "client/pubsub/pubsub.h"
#include "client/pubsub/tracking.h"
#include "client/replication/export.h"
#include "client/stats/monitor.h"
#include "client/transaction.h"
#include "command/command_search.h"
#include "command/search/search_node.h"

/* The session and its parts, in one allocation. */
struct whole_session {
    struct session session;
    struct session_login login;
    struct followers followers;
    struct session_memory memory;
    struct transaction transaction;
    struct numbering numbering;
    struct forwarding forwarding;
    struct session_subscriptions subscriptions;
    struct session_tracking tracking;
};

/* Zeroed. mem_free of the result frees the parts too. */
static struct session *allocate(void)
{
    struct whole_session *whole = mem_alloc_zeroed(1, sizeof(*whole));
    struct session *session = &whole->session;
    session->login = &whole->login;
    session->followers = &whole->followers;
    session->memory = &whole->memory;
    session->transaction = &whole->transaction;
    session->numbering = &whole->numbering;
    session->forwarding = &whole->forwarding;
    session->subscriptions = &whole->subscriptions;
    session->tracking = &whole->tracking;
    session->memory->session = session;
    session->memory->fixed_bytes = sizeof(*whole);
    session->forwarding->session = session;
    session->subscriptions->session = session;
    session->write_ticket.session = session;
    list_init(&session->write_ticket.link);
    return session;
}

static struct pubsub *pubsub_of(const struct session *session)
{
    struct executor *executor = session->executor;
    if (session->kind != SESSION_SENTINEL) {
        return executor->pubsub;
    }
    return session->has_tls ? &executor->sentinel->tls.pubsub : &executor->sentinel->plain.pubsub;
}

struct session *session_open(struct executor *executor, const struct session_options *options)
{
    struct session *session = allocate();
    session->executor = executor;
    session->owner = options->owner;
    session->kind = options->kind;
    session->references = 1;
    session->is_open = true;
    session->is_local_reader = options->is_local_reader;
    session->has_tls = options->has_tls;
    session->has_certificate = options->has_certificate;
    session->is_on_plain_port = options->is_on_plain_port;
    session->least_index = options->least_index;
    if (options->retry_id.size > 0) {
        numbering_begin(session->numbering, options->retry_id, 1);
    }
    session->descriptor = options->descriptor;
    session->is_unix = options->is_unix;
    session->reply.out = &session->output;
    session->output_hold_bytes = SIZE_MAX;
    session->reply.protocol = options->kind == SESSION_HTTP ? REPLY_RESP3 : REPLY_RESP2;
    session->id = ++executor->last_session_id;
    session->created_ms = executor_now_ms(executor);
    session->last_used_ms = session->created_ms;
    (void)snprintf(session->address, sizeof(session->address), "%s", options->address);
    (void)snprintf(session->local_address, sizeof(session->local_address), "%s",
                   options->local_address);
    list_init(&session->touched_link);
    session_wait_init(session);
    pubsub_session_init(session->subscriptions, pubsub_of(session));
    list_init(&session->held_link);
    list_init(&session->resumed_link);
    forwarding_init(session->forwarding);
    followers_init(session->followers);
    list_init(&session->monitor_link);
    login_begin(session);
    if (options->user.size > 0) {
        login_as(session, options->user);
    }
    session->skipped_shards = options->skipped_shards;
    if (options->stays_on_shard) {
        session->routing = FORWARD_NEVER;
    }
    client_memory_begin(session);
    list_push_back(&executor->sessions, &session->link);
    if (session->kind != SESSION_HTTP) {
        executor->clients_count++;
    }
    return session;
}

void session_note_certificate(struct session *session)
{
    if (!session->has_certificate) {
        session->has_certificate = true;
        if (!session->login->is_done) {
            login_begin(session);
        }
    }
}

void session_note_tls(struct session *session)
{
    session->has_tls = true;
    pubsub_session_init(session->subscriptions, pubsub_of(session));
}

void session_close(struct session *session)
{
    ASSERT(session->is_open);
    session->is_open = false;
    session->owner = NULL;
    if (session->kind != SESSION_HTTP) {
        session->executor->clients_count--;
    }
    if (session_waits(session) && session->last_command != NULL) { /* not an HTTP login */
        /* What it waits for may happen all the same. */
        audit_note(session, &(struct audit_act){.command = session->last_command,
                                                .reply = SLICE_LITERAL("-UNKNOWN")});
    }
    forward_cancel_queries(session);
    search_job_end(session->queries.job);
    session->queries.job = NULL;
    backpressure_leave(&session->write_ticket);
    blocked_leave(session);
    forward_leave(session);
    tracking_leave(session);
    pubsub_leave(session);
    change_feed_end(session);
    session_wait_end(session);
    session_unpark(session);
    export_leave(session);
    node_backup_leave(session);
    client_memory_end(session);
    client_pause_forget(session);
    monitor_end(session);
    list_remove(&session->link);
    list_remove(&session->touched_link);
    list_remove(&session->held_link);
    list_remove(&session->resumed_link);
    wait_entry_cancel(session->executor, &session->parked_read);
    wait_entry_cancel(session->executor, &session->parked_writes);
    followers_deinit(session->followers);
    buf_deinit(&session->output);
    session_release(session);
}

void session_release(struct session *session)
{
    ASSERT(session->references > 0);
    if (--session->references > 0) {
        return;
    }
    ASSERT(!session->is_open);
    ASSERT(list_is_empty(&session->monitor_link));
    ASSERT(!session->is_held_back);
    load_wait_cancel(&session->cold.loads);
    cold_reads_end_write(&session->cold);
    transaction_reset(session);
    buf_deinit(&session->requests);
    buf_deinit(&session->output);
    buf_deinit(&session->forwarding->items);
    buf_deinit(&session->forwarding->replies);
    buf_deinit(&session->forwarding->own_reply);
    buf_deinit(&session->forwarding->own_keys);
    mem_free(session->forwarding->write_indexes);
    numbering_end(session->numbering);
    login_end(session);
    mem_free(session->closing_error);
    mem_free(session->name);
    mem_free(session->library_name);
    mem_free(session->library_version);
    mem_free(session);
}

void session_note_taken(struct session *session)
{
    if (session->has_held_replies || session->forwarding->is_held || change_feed_is_full(session) ||
        export_is_client(session)) {
        session_touch(session);
    }
}

void session_refill(struct session *session)
{
    if (session->has_held_replies) {
        executor_drain(session, DRAIN_READY);
    }
    if (buf_size(&session->output) < session->output_hold_bytes) {
        forward_note_room(session);
    }
    change_feed_refill(session);
    if (export_is_client(session)) {
        export_refill(session);
    }
}

bool session_is_blocked(const struct session *session)
{
    return blocked_is_parked(session);
}

char session_expected_type(struct session *session)
{
    struct command_context query;
    struct request request;
    if (replica_is_paused(session->executor->replica) || session_is_listener(session) ||
        session->tracking->is_on || change_feed_is_on(session)) {
        return 0;
    }
    if (session->queries.job != NULL && session_peek(session, &request) && !request.is_silent) {
        query = (struct command_context){.command = request.command,
                                         .arguments = session_arguments(session, &request, 0),
                                         .arguments_count = request.arguments_count};
    } else if (!forward_describe_query(session, &query)) {
        return 0;
    }
    return command_query_reply_type(session->reply.protocol, &query);
}

bool session_is_subscriber(const struct session *session)
{
    return pubsub_listens(session);
}

bool session_is_replica(const struct session *session)
{
    return export_is_client(session);
}

uint64_t session_owed_bytes(const struct session *session)
{
    return export_owes(session);
}

bool session_is_listener(const struct session *session)
{
    return session_monitors(session) || pubsub_listens(session) || export_is_client(session);
}
