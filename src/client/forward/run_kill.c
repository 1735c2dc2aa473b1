/* run_kill.c -- SCRIPT KILL for a lent script that is waiting for a round. */
#include "client/forward/forward_internal.h"

enum { KILLABLE_MS = 50 };

static bool is_killable(const struct run *run, bool is_function)
{
    if (run == NULL || run->phase != PHASE_STEP) {
        return false;
    }
    const struct forwarding *forwarding = run->session->forwarding;
    const struct command *command = forward_item_at(forwarding, 0)->command;
    const bool calls_function = command->id == COMMAND_FCALL || command->id == COMMAND_FCALL_RO;
    return replica_now_ms(run->replica) - forwarding->tries.since_ms >= KILLABLE_MS &&
           (run->is_exec ? run->has_scripts
                         : command_runs_script(command) && calls_function == is_function);
}

bool forward_kill_script(struct executor *executor, bool is_function)
{
    struct list *sessions = &executor->forwarder->sessions;
    struct forwarding *oldest = NULL;
    for (struct list *link = sessions->next; link != sessions; link = link->next) {
        struct forwarding *forwarding = LIST_MEMBER(link, struct forwarding, link);
        if (is_killable(forwarding->run, is_function) &&
            (oldest == NULL || forwarding->tries.since_ms < oldest->tries.since_ms)) {
            oldest = forwarding;
        }
    }
    if (oldest != NULL) {
        oldest->tries.is_killed = true;
    }
    return oldest != NULL;
}
