/* cold_reads.c -- see cold_reads.h. */
#include "client/request/cold_reads.h"

#include "base/min_max.h"
#include "client/executor_internal.h"
#include "command/command_values.h"
#include "replica/resources/loads.h"
#include "replica/service.h"

struct value_request cold_reads_want(const struct session *session, const struct request *request,
                                     const struct slice *arguments, struct value_request values)
{
    const struct command_context context = {.keyspace =
                                                replica_keyspace(session->executor->replica),
                                            .command = request->command,
                                            .database = request->database,
                                            .arguments = arguments,
                                            .arguments_count = request->arguments_count};
    command_want_values(&context, &values);
    return values;
}

void cold_reads_admit(struct session *session, struct request *request,
                      const struct slice *arguments)
{
    const struct keyspace *keyspace = replica_keyspace(session->executor->replica);
    if (session->requests_count == 0) {
        session->cold.coolings = keyspace_coolings(keyspace);
        session->cold.is_pipeline = false;
    }
    if (!keyspace_has_stubs(keyspace)) {
        return;
    }
    /* Stream nodes may leave the cache again without any key becoming cold. */
    const struct value_request values =
        cold_reads_want(session, request, arguments, (struct value_request){.rank = LOAD_AHEAD});
    request->is_cold =
        values.worst != WANTED_IS_THERE || values.is_partial || values.parts_bytes > 0;
    session->cold.count += request->is_cold;
    session->cold.is_pipeline |= session->cold.count > LOADS_LONE_MAX;
}

static struct value_request look_for_values(struct session *session, const struct request *request)
{
    struct replica *replica = session->executor->replica;
    struct load_wait *wait = &session->cold.loads;
    const bool is_lone =
        !session->cold.is_pipeline && loads_is_small(request->command, request->arguments_count);
    const enum load_rank rank = loads_begin_look(replica, wait, is_lone);
    const struct value_request values =
        cold_reads_want(session, request, session_arguments(session, request, 0),
                        (struct value_request){.rank = rank});
    loads_end_look(replica, wait, is_lone, &values);
    return values;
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
    if (load_wait_is_in_vain(&reads->loads, 2 * (uint64_t)request->arguments_count)) {
        return COLD_PAUSES;
    }
    if (!load_wait_is_parked(&reads->loads)) {
        const struct value_request values = look_for_values(session, request);
        if (values.worst == WANTED_IS_THERE) {
            return values.is_partial ? COLD_PAUSES : COLD_READY;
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
