/* cold_reads.c -- see cold_reads.h. */
#include "client/request/cold_reads.h"

#include "base/min_max.h"
#include "client/executor_internal.h"
#include "command/command_values.h"
#include "replica/resources/loads.h"
#include "replica/service.h"

static enum wanted want(const struct session *session, const struct request *request,
                        const struct slice *arguments, enum load_rank rank)
{
    const struct command_context context = {.keyspace =
                                                replica_keyspace(session->executor->replica),
                                            .command = request->command,
                                            .database = request->database,
                                            .arguments = arguments,
                                            .arguments_count = request->arguments_count};
    uint64_t bytes = 0;
    return command_want_values(&context, rank, &bytes);
}

void cold_reads_admit(struct session *session, struct request *request,
                      const struct slice *arguments)
{
    const struct keyspace *keyspace = replica_keyspace(session->executor->replica);
    if (session->requests_count == 0) {
        session->cold.coolings = keyspace_coolings(keyspace);
        session->cold.is_pipeline = false;
    }
    request->is_cold = keyspace_has_stubs(keyspace) &&
                       want(session, request, arguments, LOAD_AHEAD) != WANTED_IS_THERE;
    session->cold.count += request->is_cold;
    session->cold.is_pipeline |= session->cold.count > LOADS_LONE_MAX;
}

static bool has_values(struct session *session, const struct request *request)
{
    struct replica *replica = session->executor->replica;
    struct load_wait *wait = &session->cold.loads;
    const bool is_lone =
        !session->cold.is_pipeline && loads_is_small(request->command, request->arguments_count);
    const enum load_rank rank = loads_begin_look(replica, wait, is_lone);
    const enum wanted wanted = want(session, request, session_arguments(session, request, 0), rank);
    loads_end_look(replica, wait, is_lone);
    return wanted == WANTED_IS_THERE;
}

void cold_reads_note_progress(struct session *session)
{
    struct cold_reads *reads = &session->cold;
    if (load_wait_is_parked(&reads->loads)) {
        reads->since_ms = loads_progress_ms(session->executor->replica, reads->since_ms);
    }
}

static void wake(struct replica *replica, struct load_wait *wait)
{
    (void)replica;
    struct session *session = LIST_MEMBER(wait, struct session, cold.loads);
    cold_reads_note_progress(session);
    session_resume_later(session);
}

enum cold_verdict cold_reads_judge(struct session *session, const struct request *request)
{
    struct replica *replica = session->executor->replica;
    struct cold_reads *reads = &session->cold;
    const struct keyspace *keyspace = replica_keyspace(replica);
    if (!keyspace_has_stubs(keyspace) ||
        (!request->is_cold && reads->coolings == keyspace_coolings(keyspace))) {
        return COLD_READY;
    }
    if (reads->loads.orders > 2 * (uint64_t)request->arguments_count) {
        return COLD_PAUSES;
    }
    if (!load_wait_is_parked(&reads->loads)) {
        if (has_values(session, request)) {
            return COLD_READY;
        }
        if (!loads_park(replica, &reads->loads, wake)) {
            return COLD_PAUSES;
        }
    }
    reads->since_ms =
        reads->since_ms == 0 ? max_u64(request->taken_ms, reads->free_ms) : reads->since_ms;
    cold_reads_note_progress(session);
    return executor_now_ms(session->executor) <
                   reads->since_ms + replica_options(replica)->request_timeout_ms
               ? COLD_WAITS
               : COLD_OVERDUE;
}
