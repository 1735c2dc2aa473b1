/* run_kill.c -- SCRIPT KILL for a lent script that is waiting for a round. */
#include "client/forward/forward_internal.h"

#include "base/hash.h"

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
        .running_ms = running_ms};
}

struct lent_script forward_find_script(const struct executor *executor)
{
    const struct list *runs = &executor->forwarder->stepping_runs;
    struct lent_script script = {.id = 0};
    for (struct list *link = runs->next; link != runs && script.id == 0; link = link->next) {
        script = describe(LIST_MEMBER(link, struct run, link));
    }
    return script;
}

bool forward_kill_script(struct executor *executor, uint64_t id)
{
    const struct list *runs = &executor->forwarder->stepping_runs;
    for (struct list *link = runs->next; link != runs && id != 0; link = link->next) {
        const struct run *run = LIST_MEMBER(link, struct run, link);
        if (describe(run).id == id) {
            run->session->forwarding->tries.is_killed = true;
            return true;
        }
    }
    return false;
}
