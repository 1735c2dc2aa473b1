/* node_script.c -- SCRIPT KILL and FUNCTION KILL: see replica/apply/script_permit.h. */
#include "client/executor_internal.h"
#include "client/node_commands.h"
#include "client/scripting/resting.h"

#define NOT_BUSY "NOTBUSY No scripts in execution right now."
#define UNKILLABLE                                                                                 \
    "UNKILLABLE Sorry the script already executed write commands against the dataset. You can "    \
    "either wait the script termination or kill the server in a hard way using the SHUTDOWN "      \
    "NOSAVE command."

/* Asks again and again until the script is over. */
static enum execute_result kill_script(struct session *session, bool is_function)
{
    const struct executor *executor = session->executor;
    const struct resting *resting = executor->resting;
    bool has_asked = session_waits_for(session, WAIT_SCRIPT_KILL);
    bool is_over = !replica_is_paused(executor->replica) ||
                   !command_runs_script(resting->run->command) ||
                   (has_asked && session->wait.script_run != resting->runs);
    const char *error = NULL;
    if (has_asked && resting->killed_run == session->wait.script_run) {
        session_wait_end(session);
        reply_ok(&session->reply);
        return EXECUTE_TAKEN;
    }
    if (is_over) {
        error = NOT_BUSY;
    } else if (resting_runs_function(resting) != is_function) {
        error = resting_refusal(resting);
    } else {
        enum script_kill kill = replica_kill_script(executor->replica);
        error = kill == SCRIPT_KILL_NOTHING    ? NOT_BUSY
                : kill == SCRIPT_KILL_TOO_LATE ? UNKILLABLE
                                               : NULL;
    }
    if (error == NULL) {
        (void)session_wait_begin(session, WAIT_SCRIPT_KILL, WAIT_NO_DEADLINE);
        session->wait.script_run = resting->runs;
        return EXECUTE_STALLED;
    }
    session_wait_end(session);
    reply_error(&session->reply, error);
    return EXECUTE_TAKEN;
}

enum execute_result node_script_kill(struct session *session, const struct slice *arguments,
                                     uint32_t arguments_count)
{
    (void)arguments;
    (void)arguments_count;
    return kill_script(session, false);
}

enum execute_result node_function_kill(struct session *session, const struct slice *arguments,
                                       uint32_t arguments_count)
{
    (void)arguments;
    (void)arguments_count;
    return kill_script(session, true);
}
