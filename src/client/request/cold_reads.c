/* cold_reads.c -- see cold_reads.h. */
#include "client/request/cold_reads.h"

#include "base/min_max.h"
#include "client/executor_internal.h"
#include "command/command_values.h"
#include "replica/resources/loads.h"
#include "replica/service.h"

static enum wanted want(const struct session *session, const struct request *request,
                        const struct slice *arguments)
{
    const struct command_context context = {.keyspace =
                                                replica_keyspace(session->executor->replica),
                                            .command = request->command,
                                            .database = request->database,
                                            .arguments = arguments,
                                            .arguments_count = request->arguments_count};
    uint64_t bytes = 0;
    return command_want_values(&context, LOAD_FOR_CLIENT, &bytes);
}

void cold_reads_admit(struct session *session, struct request *request,
                      const struct slice *arguments)
{
    const struct keyspace *keyspace = replica_keyspace(session->executor->replica);
    if (session->requests_count == 0) {
        session->cold.coolings = keyspace_coolings(keyspace);
    }
    request->is_cold =
        keyspace_has_stubs(keyspace) && want(session, request, arguments) != WANTED_IS_THERE;
    session->cold.count += request->is_cold;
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
    if (reads->orders > 2 * (uint64_t)request->arguments_count) {
        return COLD_PAUSES;
    }
    const uint64_t orders = loads_of(replica)->orders;
    if (want(session, request, session_arguments(session, request, 0)) == WANTED_IS_THERE) {
        return COLD_READY;
    }
    const uint64_t now_ms = executor_now_ms(session->executor);
    reads->orders += loads_of(replica)->orders - orders;
    reads->since_ms =
        reads->since_ms == 0 ? max_u64(request->taken_ms, reads->free_ms) : reads->since_ms;
    return now_ms < reads->since_ms + replica_options(replica)->request_timeout_ms ? COLD_WAITS
                                                                                   : COLD_OVERDUE;
}
