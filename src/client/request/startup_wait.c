/* startup_wait.c -- see startup_wait.h. */
#include "client/request/startup_wait.h"

#include "base/level.h"
#include "client/admin/node_quarantine.h"
#include "client/auth/identity.h"
#include "client/executor_internal.h"
#include "client/forward/forward.h"
#include "client/numbering.h"
#include "command/admin/cluster_options.h"
#include "command/command_secret.h"
#include "replica/read/currency.h"
#include "replica/settings/command_level.h"

/* After a wait has timed out, the rest of the pipeline does not wait again for this long. */
enum { GRACE_MS = 1000 };

static uint32_t needed_level(const struct session *session, const struct command *command,
                             const struct slice *arguments, uint32_t arguments_count)
{
    uint32_t level = command_level(command);
    if (session->numbering->is_on && command->class == COMMAND_CLASS_WRITE) {
        level = level > LEVEL_RETRIES ? level : LEVEL_RETRIES; /* an HTTP Idempotency-Key */
    }
    for (uint32_t i = 2; command->id == COMMAND_CONFIG_SET && i + 1 < arguments_count; i += 2) {
        uint32_t of_option = cluster_options_level_of_name(arguments[i]);
        level = level > of_option ? level : of_option;
    }
    return level;
}

static bool reaches_cluster(const struct session *session, const struct command *command)
{
    /* A local read sees a state in which no password was demanded. */
    return command_has(command, TRAIT_REACHES_CLUSTER) || command->class == COMMAND_CLASS_WRITE ||
           (command->class == COMMAND_CLASS_READ && !session->is_local_reader);
}

/* A password of its own choice would let the client in, whatever the cluster turns out to demand.
 */
static bool chooses_password(const struct session *session, const struct command *command,
                             const struct slice *arguments, uint32_t arguments_count)
{
    return session->login->is_provisional &&
           command_find_requirepass(command, arguments, arguments_count) != NULL;
}

bool startup_wait_lacks_login(const struct session *session, const struct command *command,
                              const struct slice *arguments, uint32_t arguments_count)
{
    /* After waiting in vain, a local operator may still protect a node that has no quorum. */
    if (chooses_password(session, command, arguments, arguments_count) &&
        !session_is_local(session)) {
        return true;
    }
    return session->login->is_provisional &&
           (reaches_cluster(session, command) ||
            (command->id == COMMAND_CONFIG_SET &&
             needed_level(session, command, arguments, arguments_count) > LEVEL_FIRST));
}

bool startup_wait_is_local_read(const struct session *session, const struct command *command,
                                const struct slice *arguments, uint32_t arguments_count)
{
    return session->is_local_reader && (command->flags & COMMAND_FLAG_LOADING) == 0 &&
           command_read_form(command, arguments, arguments_count)->class == COMMAND_CLASS_READ;
}

bool startup_wait_is_on(const struct session *session)
{
    return session_waits_for(session, WAIT_STARTUP);
}

static bool awaits_data(const struct session *session, const struct command *command,
                        const struct slice *arguments, uint32_t arguments_count)
{
    const struct replica *replica = session->executor->replica;
    return startup_wait_is_local_read(session, command, arguments, arguments_count) &&
           (replica_is_resuming(replica) ||
            (session->least_index != 0 && replica_is_loading(replica) &&
             !forward_takes(session, command, arguments, arguments_count)));
}

/* A node that lacks its state or is quarantined has an answer at once. */
static bool has_reason(const struct session *session, const struct command *command,
                       const struct slice *arguments, uint32_t arguments_count)
{
    const struct replica *replica = session->executor->replica;
    if (replica_is_state_missing(replica) ||
        node_quarantine_find_refusal(replica, command) != NULL) {
        return false;
    }
    return startup_wait_lacks_login(session, command, arguments, arguments_count) ||
           chooses_password(session, command, arguments, arguments_count) ||
           awaits_data(session, command, arguments, arguments_count) ||
           command_level_is_expected(replica,
                                     needed_level(session, command, arguments, arguments_count));
}

bool startup_wait_holds(struct session *session, const struct command *command,
                        const struct slice *arguments, uint32_t arguments_count)
{
    const struct replica *replica = session->executor->replica;
    bool is_waiting = startup_wait_is_on(session);
    bool has_started = keyspace_level(replica_keyspace(replica)) == LEVEL_LATEST &&
                       !session->login->is_provisional && !replica_is_loading(replica);
    if (!is_waiting && (has_started || session_waits(session))) {
        return false;
    }
    if (!has_reason(session, command, arguments, arguments_count)) {
        session_wait_end(session);
        return false;
    }
    uint64_t now_ms = executor_now_ms(session->executor);
    if (is_waiting && now_ms >= session->wait.until_ms) {
        session_wait_end(session);
        session->startup_timed_out_ms = now_ms;
        return false;
    }
    if (is_waiting || session->requests_count > 0) {
        return true;
    }
    uint64_t timed_out_ms = session->startup_timed_out_ms;
    if (timed_out_ms != 0 && now_ms < timed_out_ms + GRACE_MS) {
        return false;
    }
    (void)session_wait_begin(session, WAIT_STARTUP,
                             now_ms + replica_options(replica)->request_timeout_ms);
    return true;
}
