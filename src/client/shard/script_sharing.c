/* script_sharing.c -- see script_sharing.h. */
#include "client/shard/script_sharing.h"

#include "client/executor_internal.h"
#include "client/transaction.h"
#include "replica/shard/definitions.h"

static void begin_load(struct session *session, uint32_t argument, struct slice text)
{
    (void)session_wait_begin(session, WAIT_SCRIPT_LOAD, WAIT_NO_DEADLINE);
    session->wait.argument = argument;
    session->wait.definition = definitions_begin_load(session->executor->replica, text);
}

static bool is_loading(struct session *session)
{
    struct buf unread = {0};
    enum definition_outcome outcome = definitions_hear(
        session->executor->replica, session->wait.definition, &(struct reply){.out = &unread});
    buf_deinit(&unread);
    return outcome == DEFINITION_WAITS;
}

/* Finds the text that an argument has or names, if other shards may lack it. */
static bool find_unshared(struct replica *replica, const struct command *command,
                          struct slice argument, struct slice *text)
{
    *text = argument;
    return command->id == COMMAND_SCRIPT_LOAD ? definitions_want_script(replica, argument)
                                              : definitions_find_evaluated(replica, argument, text);
}

/* A cluster client loads its scripts on every shard, so its pipelines need not wait. */
static bool shares(const struct session *session, const struct command *command)
{
    return forward_is_on(session) ||
           (command->id == COMMAND_SCRIPT_LOAD && session->requests_count == 0 &&
            !session->transaction->is_open && definitions_are_shared(session->executor->replica));
}

/* Loads the scripts of the arguments from first up to end. */
static bool load_scripts(struct session *session, const struct command *command,
                         const struct slice *arguments, uint32_t first, uint32_t end)
{
    if (session_waits_for(session, WAIT_SCRIPT_LOAD)) {
        if (is_loading(session)) {
            return true;
        }
        first = session->wait.argument + 1;
        session_wait_end(session);
    } else if (session_waits(session) || !shares(session, command)) {
        return false; /* a command that waits for something else has passed already */
    }
    for (uint32_t i = first; i < end; i++) {
        struct slice text;
        if (find_unshared(session->executor->replica, command, arguments[i], &text)) {
            if (session->requests_count == 0) {
                begin_load(session, i, text);
            }
            return true;
        }
    }
    return false;
}

bool script_sharing_holds(struct session *session, const struct command *command,
                          const struct slice *arguments, uint32_t arguments_count)
{
    enum command_id id = command->id;
    if (id == COMMAND_EVALSHA || id == COMMAND_EVALSHA_RO) {
        return load_scripts(session, command, arguments, 1, 2);
    }
    if (id == COMMAND_SCRIPT_EXISTS || id == COMMAND_SCRIPT_LOAD) {
        return load_scripts(session, command, arguments, 2, arguments_count);
    }
    if ((id == COMMAND_EVAL || id == COMMAND_EVAL_RO) && forward_is_on(session)) {
        definitions_note_evaluated(session->executor->replica, arguments[1]);
    }
    return false;
}
