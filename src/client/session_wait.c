/* session_wait.c -- see session_wait.h. This file calls no feature. */
#include "client/session_wait.h"

#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "client/executor_internal.h"
#include "client/replication/migration.h"
#include "replica/members/membership.h"
#include "replica/shard/definitions.h"

bool session_wait_begin(struct session *session, enum wait_kind kind, uint64_t until_ms)
{
    ASSERT(kind != WAIT_NONE);
    if (session_waits_for(session, kind)) {
        return false;
    }
    session_wait_end(session);
    session->wait.kind = kind;
    session->wait.until_ms = until_ms;
    session->wait.begun_ms = executor_now_ms(session->executor);
    session->executor->waiting_count++;
    session->executor->surveys_count += kind == WAIT_SURVEY;
    return true;
}

bool session_wait_for_definitions(struct session *session)
{
    struct executor *executor = session->executor;
    if (!definitions_are_awaited(executor->replica)) {
        return false;
    }
    uint64_t wait_ms = replica_options(executor->replica)->request_timeout_ms;
    (void)session_wait_begin(session, WAIT_DEFINITIONS,
                             replica_now_ms(executor->replica) + wait_ms);
    return true;
}

static void free_migration(const struct replica_host *host, struct migration *migration)
{
    if (migration->call != NULL) {
        host->remote_call_end(host->context, migration->call);
    }
    buf_deinit(&migration->error);
    buf_deinit(&migration->watches);
    mem_free(migration->keys);
    mem_free(migration);
}

void session_wait_end(struct session *session)
{
    struct executor *executor = session->executor;
    struct session_wait *wait = &session->wait;
    if (wait->kind == WAIT_NONE) {
        return;
    }
    if (wait->kind == WAIT_MEMBERSHIP && wait->ticket != 0) {
        membership_abandon(executor->replica, wait->ticket);
    } else if (wait->kind == WAIT_SLOT_WALK) {
        executor->slot_walks_count -= wait->slot_walk.has_begun;
        buf_deinit(&wait->slot_walk.keys);
        mem_free(wait->slot_walk.bytes);
    } else if (wait->release != NULL) {
        wait->release(wait);
    } else if (wait->kind == WAIT_MIGRATION) {
        free_migration(replica_host(executor->replica), wait->migration);
    }
    definitions_end_request(wait->definition);
    executor->waiting_count--;
    executor->surveys_count -= wait->kind == WAIT_SURVEY;
    session_unpark(session);
    memset(wait, 0, sizeof(*wait));
}

/* ---- Parking ---- */

static void offer_again(struct executor *executor, struct wait_entry *entry)
{
    (void)executor;
    struct session *session = LIST_MEMBER(entry, struct session, parked);
    session->is_stalled = false;
    session_touch(session);
}

static void resume_read(struct executor *executor, struct wait_entry *entry)
{
    (void)executor;
    session_resume_later(LIST_MEMBER(entry, struct session, parked_read));
}

/* A query has its own timeout, so the time that it has waited for its job does not count. */
static void resume_query(struct executor *executor, struct wait_entry *entry)
{
    LIST_MEMBER(entry, struct session, parked_read)->queries.waited_ms = executor_now_ms(executor);
    resume_read(executor, entry);
}

static void resume_writes(struct executor *executor, struct wait_entry *entry)
{
    (void)executor;
    session_resume_later(LIST_MEMBER(entry, struct session, parked_writes));
}

void session_park_read(struct session *session, enum wait_queue queue, uint64_t due_ms)
{
    if (session->is_open) {
        session->parked_read.wake = queue == QUEUE_QUERY ? resume_query : resume_read;
        wait_entry_park(session->executor, &session->parked_read, queue,
                        (uint64_t)session->due.clock_ms);
        wait_entry_wake_by(session->executor, &session->parked_read, due_ms);
    }
}

void session_wait_init(struct session *session)
{
    session->parked = (struct wait_entry){
        .place.rank = session->id, .timer.rank = session->id, .wake = offer_again};
    session->parked_read = session->parked_writes = session->parked;
    session->parked_writes.wake = resume_writes;
}

void session_wake_by(struct session *session, uint64_t due_ms)
{
    /* A command that a pause holds beyond its deadline must not wake in every turn. */
    if (session->requests_count == 0 && due_ms > executor_now_ms(session->executor)) {
        wait_entry_wake_by(session->executor, &session->parked, due_ms);
    }
}

/* The interval grows with the wait, so that short waits end promptly and long ones cost little. */
static uint64_t next_poll_ms(const struct session *session)
{
    enum { POLL_DIVISOR = 16, POLL_MS_MAX = 20 };
    const uint64_t now_ms = executor_now_ms(session->executor);
    return now_ms + min_u64(1 + (now_ms - session->wait.begun_ms) / POLL_DIVISOR, POLL_MS_MAX);
}

void session_park(struct session *session, enum wait_queue queue)
{
    session->is_stalled = true;
    if (session->requests_count > 0) {
        return;
    }
    wait_entry_park(session->executor, &session->parked, queue, session->wait.target);
    session_wake_by(session, session->wait.until_ms);
    if (queue == QUEUE_HOST || queue == QUEUE_ADMIN) {
        session_wake_by(session, next_poll_ms(session));
    }
}

void session_stall(struct session *session)
{
#define WAIT_KIND_QUEUE(kind, queue) queue,
    static const enum wait_queue queues[] = {WAIT_KINDS(WAIT_KIND_QUEUE)};
    const struct session_wait *wait = &session->wait;
    if (!wait_entry_is_parked(&session->parked)) {
        session_park(session, wait->definition != NULL ? QUEUE_SHARD_REPLY : queues[wait->kind]);
    }
}

void session_wake(void *session)
{
    struct session *woken = session;
    wait_entry_wake(woken->executor, &woken->parked);
}

void session_unpark(struct session *session)
{
    session->is_stalled = false;
    wait_entry_cancel(session->executor, &session->parked);
}
