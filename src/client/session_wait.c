/* session_wait.c -- see session_wait.h. This file calls no feature. */
#include "client/session_wait.h"

#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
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
    session->executor->waiting_count++;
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
    memset(wait, 0, sizeof(*wait));
}
