/* resting.c -- see resting.h.
 *
 * Whoever runs a command remembers places in the output that it replies to. So that output stays as
 * it is until the command has ended, and the network has another one in its place meanwhile.
 */
#include "client/scripting/resting.h"

#include <string.h>

#include "base/min_max.h"
#include "client/executor_internal.h"
#include "client/pubsub/fanout.h"
#include "script/script.h"

void resting_begin(struct executor *executor, struct session *client, bool is_heard,
                   const struct waiter *waiter)
{
    struct resting *resting = executor->resting;
    resting->client = client;
    replica_note_client(executor->replica, client);
    resting->session = is_heard ? client : NULL;
    resting->waiter = waiter;
    resting->waiting = NULL;
    resting->is_given_up = false;
    if (client != NULL) {
        session_reference(client);
    }
    resting->reply_start = resting->session == NULL ? 0 : buf_size(&resting->session->output);
    resting->begun_ms = 0;
    resting->has_begun = true;
    resting->runs++;
    fanout_renew(executor->fanout);
}

void resting_note_changes(struct executor *executor)
{
    struct resting *resting = executor->resting;
    if (!resting->has_begun) {
        resting->run = &resting->upkeep;
        resting->waiting = NULL;
        resting->begun_ms = 0;
    }
}

void resting_note_given_up(struct executor *executor, const struct waiter *waiter)
{
    struct resting *resting = executor->resting;
    resting->is_given_up |= replica_is_paused(executor->replica) && waiter == resting->waiter;
}

void resting_note_kill(struct executor *executor)
{
    struct resting *resting = executor->resting;
    if (resting->begun_ms != 0 && resting_kind(resting) != RESTING_COMMAND &&
        script_was_killed(replica_scripts(executor->replica))) {
        resting->killed_run = resting->runs++; /* the rest of a transaction is another run */
    }
}

/* Puts the output that the network has not sent meanwhile before the reply. The reply may be huge,
 * so it stays where it is unless that output has grown. */
static void join_outputs(struct resting *resting)
{
    struct buf *output = &resting->session->output;
    const struct slice earlier = buf_slice(&resting->earlier);
    if (resting->is_given_up) {
        buf_truncate(output, resting->reply_start);
    }
    const size_t reused = min_u64(earlier.size, resting->reply_start);
    buf_consume(output, resting->reply_start - reused);
    if (reused > 0) {
        memcpy(output->bytes + output->head, earlier.bytes, reused);
    }
    if (earlier.size > reused) {
        buf_insert(output, reused, earlier.bytes + reused, earlier.size - reused);
    }
    buf_deinit(&resting->earlier);
    resting->has_earlier = false;
}

struct session *resting_end(struct executor *executor, size_t *reply_start)
{
    struct resting *resting = executor->resting;
    if (resting->has_earlier) {
        *reply_start = buf_size(&resting->earlier);
        join_outputs(resting);
    }
    struct session *client = resting->client;
    resting->client = NULL;
    replica_note_client(executor->replica, NULL);
    resting->session = NULL;
    resting->has_begun = false;
    resting_note_kill(executor);
    return client;
}

static void exchange_outputs(struct resting *resting)
{
    struct buf output = resting->session->output;
    resting->session->output = resting->earlier;
    resting->earlier = output;
}

void resting_pause(void *context, bool is_begin)
{
    struct executor *executor = context;
    struct resting *resting = executor->resting;
    /* Work outside of any command can wait for a cold value, for example to lend it. */
    if (is_begin && (resting->busy_since_ms == 0 || resting->run != &resting->upkeep)) {
        resting_note_changes(executor);
    }
    if (is_begin && resting->begun_ms == 0) {
        resting->begun_ms = executor_now_ms(executor);
    }
    if (is_begin && resting->busy_since_ms == 0) {
        resting->busy_since_ms = resting->begun_ms;
    }
    if (is_begin) {
        resting->pause_ms = executor_now_ms(executor);
    } else {
        resting->unexcused_ms += executor_now_ms(executor) - resting->pause_ms;
    }
    if (resting->session == NULL) {
        return;
    }
    if (!resting->has_earlier) {
        buf_append(&resting->earlier, buf_slice(&resting->session->output).bytes,
                   resting->reply_start);
        resting->has_earlier = true;
    }
    exchange_outputs(resting);
    session_touch(resting->session);
}

bool resting_kill_lent(struct resting *resting, uint64_t id)
{
    if (id == 0 || id != resting->lent.id) {
        return false;
    }
    resting->killed_lent = resting->killed_run = id;
    resting->lent.id = 0;
    return true;
}

bool resting_is_busy(const struct executor *executor)
{
    uint64_t threshold_ms = replica_options(executor->replica)->busy_reply_ms;
    return replica_is_paused(executor->replica) && threshold_ms > 0 &&
           executor_now_ms(executor) - executor->resting->busy_since_ms >= threshold_ms;
}

static bool is_of(const struct command *command, const char *container)
{
    return command->container != NULL && strcmp(command->container, container) == 0;
}

bool resting_allows(const struct session *session, const struct command *command)
{
    const struct replica *replica = session->executor->replica;
    if (!replica_is_paused(replica)) {
        return true;
    }
    if (command->class != COMMAND_CLASS_NODE) {
        return false;
    }
    /* Who looks for the reason is answered, and who waits for something else, but not about the
     * state. */
    bool may_look = replica_is_cut_off(replica) || session_waits(session);
    return (command->flags & COMMAND_FLAG_ALLOW_BUSY) != 0 || is_of(command, "quorum") ||
           (may_look && command->id != COMMAND_DEBUG);
}

static enum resting_kind kind_of(const struct command *command)
{
    return command_id_calls_function(command->id) ? RESTING_FUNCTION
           : command_runs_script(command)         ? RESTING_SCRIPT
                                                  : RESTING_COMMAND;
}

bool resting_runs_function(const struct resting *resting)
{
    return kind_of(resting->run->command) == RESTING_FUNCTION;
}

enum resting_kind resting_kind(const struct resting *resting)
{
    const enum resting_kind kind = kind_of(resting->run->command);
    return kind == RESTING_COMMAND || resting->waiting == NULL ? kind : kind_of(resting->waiting);
}

const char *resting_refusal(enum resting_kind kind)
{
    if (kind == RESTING_COMMAND) {
        return "BUSY Redis is busy running a long command. It ends within command-max-steps: try "
               "again.";
    }
    return kind == RESTING_FUNCTION
               ? "BUSY Redis is busy running a script. You can only call FUNCTION KILL or SHUTDOWN "
                 "NOSAVE."
               : "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN "
                 "NOSAVE.";
}
