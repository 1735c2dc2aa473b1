/* cold_writes.c -- see cold_writes.h. */
#include "client/request/cold_writes.h"

#include "base/min_max.h"
#include "client/executor_internal.h"
#include "client/request/checks.h"
#include "client/request/request.h"
#include "client/transaction.h"
#include "command/command_support.h"
#include "command/command_values.h"
#include "command/stream/stream_reach.h"
#include "replica/apply/entry_values.h"
#include "replica/resources/loads.h"
#include "replica/service.h"
#include "wire/shard/shard_call.h"

/* Whether the write must wait. False if its values are dropped as fast as they arrive. */
static bool lacks_values(struct session *session, const struct admitted *write,
                         struct entry_counts *taken)
{
    struct replica *replica = session->executor->replica;
    struct load_wait *wait = &session->cold.write_loads;
    wait->passes_queue = true; /* This also marks it for cold_reads_end_write. */
    if (write->command->id == COMMAND_EXEC) {
        const struct call call = {.commands = buf_slice(&session->transaction->commands)};
        return entry_values_await(replica, &call, false, wait, taken);
    }
    const struct request request = {.command = write->command,
                                    .database = session->database,
                                    .arguments_count = write->arguments_count};
    const struct value_request values = cold_reads_want(
        session, &request, write->arguments,
        (struct value_request){.rank = loads_begin_look(replica, wait, false), .taken = taken});
    loads_end_look(replica, wait, false, &values);
    return values.worst != WANTED_IS_THERE && !load_wait_is_in_vain(wait, write->arguments_count);
}

/* As lacks_values, but for the entries after those that the writes in flight will take. */
static bool lacks_later_values(struct session *session, const struct admitted *write)
{
    if (write->command->id != COMMAND_EXEC && !command_takes_entries(write->command)) {
        return lacks_values(session, write, NULL);
    }
    const struct replica *replica = session->executor->replica;
    struct cold_writes *writes = &session->executor->cold_writes;
    const uint64_t applied_index = replica_applied_index(replica);
    if (applied_index >= writes->until_index) {
        const uint64_t last_index = replica_raft_status(replica)->last_index;
        const bool is_idle = applied_index >= last_index && replica_unanswered_bytes(replica) == 0;
        *writes =
            (struct cold_writes){.older = is_idle ? (struct entry_counts){{0}} : writes->newer,
                                 .until_index = last_index + 1};
    }
    struct entry_counts taken;
    for (uint32_t i = 0; i < ENTRY_COUNTS; i++) {
        taken.counts[i] = writes->older.counts[i] + writes->newer.counts[i];
    }
    if (lacks_values(session, write, &taken)) {
        return true;
    }
    for (uint32_t i = 0; i < ENTRY_COUNTS; i++) {
        writes->newer.counts[i] = (uint32_t)minus_u64(taken.counts[i], writes->older.counts[i]);
    }
    return false;
}

static void wake_write(struct replica *replica, struct load_wait *wait)
{
    (void)replica;
    struct session *session = LIST_MEMBER(wait, struct session, cold.write_loads);
    session_unpark(session);
    session_touch(session);
}

bool cold_writes_park(struct session *session)
{
    const struct replica *replica = session->executor->replica;
    const uint64_t left_ms =
        minus_u64(replica_options(replica)->request_timeout_ms, replica_row_waited_ms(replica));
    if (left_ms > 0) {
        session_park(session, QUEUE_VALUES);
        session_wake_by(session, executor_now_ms(session->executor) + left_ms);
    }
    return left_ms > 0;
}

bool cold_writes_admit(struct session *session, const struct admitted *write,
                       enum execute_result *result)
{
    struct replica *replica = session->executor->replica;
    struct load_wait *wait = &session->cold.write_loads;
    const uint64_t orders = loads_of(replica)->orders;
    /* A write that has queued for the log must not lose its place. */
    if (!load_wait_is_parked(wait) &&
        (!keyspace_has_stubs(replica_keyspace(replica)) || session->write_ticket.is_waiting ||
         session->write_ticket.is_granted || !lacks_later_values(session, write) ||
         !loads_park(replica, wait, wake_write))) {
        return true;
    }
    if (!cold_writes_park(session)) {
        *result = executor_refuse(session, write->command, COLD_READS_ERROR);
        return false;
    }
    session->cold.wants_look_ahead = loads_of(replica)->orders > orders;
    *result = EXECUTE_STALLED;
    return false;
}

bool session_wants_look_ahead(struct session *session)
{
    const bool wants = session->cold.wants_look_ahead;
    session->cold.wants_look_ahead = false;
    return wants;
}

bool session_look_ahead(struct session *session, const struct slice *arguments,
                        uint32_t arguments_count)
{
    const struct request request = {.command = command_lookup_words(arguments, arguments_count),
                                    .database = session->database,
                                    .arguments_count = arguments_count};
    /* SORT takes too long to find its values for many commands at once. */
    return request.command == NULL || request.command->class == COMMAND_CLASS_NODE ||
           command_has(request.command, TRAIT_USES_OTHER_KEYS) ||
           !command_accepts_count(request.command, arguments_count) ||
           cold_reads_want(session, &request, arguments, (struct value_request){.rank = LOAD_AHEAD})
                   .worst != WANTED_LATER;
}
