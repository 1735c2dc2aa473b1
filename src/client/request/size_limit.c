/* size_limit.c -- see size_limit.h. */
#include "client/request/size_limit.h"

#include "base/mem_reclaim.h"
#include "client/executor_internal.h"
#include "client/transaction.h"
#include "command/command_size.h"
#include "replica/resources/memory_guard.h"
#include "replica/time/write_time.h"

#define ERROR_TOO_SLOW                                                                             \
    "ERR this write is so large that it may not complete within request-timeout, which would "     \
    "leave its outcome unknown. Raise request-timeout, or split the write"
#define ERROR_TOO_LARGE                                                                            \
    "ERR this write is larger than 156 MB, the limit for one write in a cluster of several "       \
    "nodes. Split the write"

/* However long a request may take, the other nodes wait no longer than this for a leader that is
 * busy with one write. */
enum { SEVERAL_BYTES_MAX = WRITE_TIME_BYTES_A_MS * RAFT_PATIENCE_MS_MAX };

uint64_t size_limit_count_bytes(const struct session *session, const struct command *command,
                                const struct slice *arguments, uint32_t arguments_count)
{
    uint64_t bytes = command->id == COMMAND_EXEC ? buf_size(&session->transaction->commands) : 0;
    for (uint32_t i = 0; i < arguments_count; i++) {
        bytes += arguments[i].size + sizeof(uint64_t);
    }
    return bytes;
}

/* Why the command is refused if no string may be longer than bytes_max; NULL: it is not. */
static inline const char *find_string_refusal(const struct session *session,
                                              const struct command *command,
                                              const struct slice *arguments,
                                              uint32_t arguments_count, uint64_t bytes_max)
{
    if (bytes_max >= LIMIT_BULK_BYTES) {
        /* Every node judges that itself, by what the key holds then: another type comes first. */
        return NULL;
    }
    struct replica *replica = session->executor->replica;
    struct command_context context = {.keyspace = replica_keyspace(replica),
                                      .command = command,
                                      .database = transaction_database(session),
                                      .arguments = arguments,
                                      .arguments_count = arguments_count,
                                      .bulk_bytes_max = (uint32_t)bytes_max};
    return command_find_size_refusal(
        &context, session->requests_count > 0 ? replica_unanswered_bytes(replica) : 0);
}

const char *size_limit_find_refusal(const struct session *session, const struct command *command,
                                    const struct slice *arguments, uint32_t arguments_count)
{
    const struct executor *executor = session->executor;
    struct replica *replica = executor->replica;
    if (command->class != COMMAND_CLASS_WRITE) {
        return NULL;
    }
    uint64_t bytes = size_limit_count_bytes(session, command, arguments, arguments_count);
    if (bytes > EXECUTOR_WRITE_BYTES_MAX) {
        return "ERR command is too large for one log entry";
    }
    if (!write_time_is_alone(replica)) {
        if (bytes > SEVERAL_BYTES_MAX) {
            return ERROR_TOO_LARGE;
        }
        if (bytes / WRITE_TIME_BYTES_A_MS > replica_options(replica)->request_timeout_ms) {
            return ERROR_TOO_SLOW;
        }
    }
    const char *lack_of_memory = memory_guard_find_size_refusal(replica, bytes);
    if (lack_of_memory == NULL && command_stores_text(command, arguments, bytes)) {
        lack_of_memory = memory_guard_find_overrun_refusal(replica);
    }
    if (lack_of_memory != NULL) {
        return lack_of_memory;
    }
    uint64_t bulk_bytes_max = replica_options(replica)->bulk_bytes_max;
    const char *reason =
        find_string_refusal(session, command, arguments, arguments_count, bulk_bytes_max);
    if (reason == NULL && find_string_refusal(session, command, arguments, arguments_count,
                                              memory_guard_string_bytes_max(replica)) != NULL) {
        return memory_guard_refuse_string(replica);
    }
    mem_reclaim_for_copies(reason == NULL ? bytes : 0, 1); /* in a batch or a queue */
    return reason;
}
