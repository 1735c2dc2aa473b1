/* level_wait.c -- see level_wait.h. */
#include "client/level_wait.h"

#include "base/level.h"
#include "client/executor_internal.h"
#include "client/node_commands.h"
#include "command/cluster_options.h"
#include "replica/command_level.h"

/* After a wait has timed out, the rest of the pipeline does not wait again for this long. */
enum { GRACE_MS = 1000 };

static uint32_t needed_level(const struct session *session, const struct command *command,
                             const struct slice *arguments, uint32_t arguments_count)
{
    uint32_t level = command_level(command);
    if (session->numbering.is_on && command->class == COMMAND_CLASS_WRITE) {
        level = level > LEVEL_RETRIES ? level : LEVEL_RETRIES; /* an HTTP Idempotency-Key */
    }
    for (uint32_t i = 2; command->id == COMMAND_CONFIG_SET && i + 1 < arguments_count; i += 2) {
        uint32_t of_option = cluster_options_level(arguments[i], arguments[i + 1]);
        level = level > of_option ? level : of_option;
    }
    return level;
}

bool level_wait_holds(struct session *session, const struct command *command,
                      const struct slice *arguments, uint32_t arguments_count)
{
    const struct replica *replica = session->executor->replica;
    bool is_waiting = node_waits(session) && session->wait_until_ms == session->level_wait_until_ms;
    if (!is_waiting &&
        (keyspace_level(replica_keyspace(replica)) == LEVEL_LATEST || node_waits(session))) {
        return false;
    }
    if (!command_level_is_expected(replica,
                                   needed_level(session, command, arguments, arguments_count))) {
        node_wait_end(session);
        session->level_wait_until_ms = is_waiting ? 0 : session->level_wait_until_ms;
        return false;
    }
    uint64_t now_ms = executor_now_ms(session->executor);
    uint64_t until_ms = session->level_wait_until_ms;
    if (is_waiting && now_ms >= until_ms) {
        node_wait_end(session);
        session->level_wait_until_ms = now_ms;
        return false;
    }
    if (is_waiting || session->requests_count > 0) {
        return true;
    }
    if (until_ms != 0 && now_ms >= until_ms && now_ms < until_ms + GRACE_MS) {
        return false;
    }
    session->level_wait_until_ms = now_ms + replica_options(replica)->request_timeout_ms;
    (void)node_wait_begin(session, session->level_wait_until_ms);
    return true;
}
