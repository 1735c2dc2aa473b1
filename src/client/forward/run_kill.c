/* run_kill.c -- SCRIPT KILL for a lent script that is waiting for a round. */
#include "client/forward/forward_internal.h"

#include "base/hash.h"
#include "client/scripting/resting.h"

enum { KILLABLE_MS = 50 };

static struct lent_script describe(const struct run *run)
{
    const struct forwarding *forwarding = run->session->forwarding;
    const struct command *command = forward_item_at(forwarding, 0)->command;
    const uint64_t running_ms = replica_now_ms(run->replica) - forwarding->tries.since_ms;
    if (run->phase != PHASE_STEP || running_ms < KILLABLE_MS || forwarding->tries.is_killed ||
        !(run->is_exec || run->is_pipeline ? run->has_scripts : command_runs_script(command))) {
        return (struct lent_script){.id = 0};
    }
    return (struct lent_script){
        .id = hash_mix(run->session->id, forwarding->tries.since_ms) | UINT64_C(1) << 63,
        .is_function = command->id == COMMAND_FCALL || command->id == COMMAND_FCALL_RO,
        .begun_ms = forwarding->tries.since_ms};
}

void run_kill_turn(struct executor *executor)
{
    const struct list *runs = &executor->forwarder->stepping_runs;
    struct resting *resting = executor->resting;
    resting->lent.id = 0;
    for (struct list *link = runs->next; link != runs; link = link->next) {
        const struct run *run = LIST_MEMBER(link, struct run, link);
        const struct lent_script script = describe(run);
        if (script.id != 0 && script.id == resting->killed_lent) {
            run->session->forwarding->tries.is_killed = true;
        } else if (resting->lent.id == 0) {
            resting->lent = script;
        }
    }
}
