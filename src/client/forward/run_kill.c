/* run_kill.c -- SCRIPT KILL for lent scripts.
 *
 * A kill is stored in the script's item, because later tries may cut the queue differently. The
 * item also counts as escaped, so that no later try sends the script to a shard.
 */
#include "client/forward/forward_internal.h"

#include "base/hash.h"
#include "client/scripting/resting.h"

enum { KILLABLE_MS = 50 };

/* ---- During a pass ---- */

struct kill {
    uint32_t part;
    uint32_t previous; /* of the same item, as in forward_item.last_kill */
};

void run_kill_note(struct forwarding *forwarding, size_t at, uint32_t part)
{
    struct forward_item *item = forward_item_at(forwarding, at);
    const struct kill kill = {part, item->last_kill};
    buf_append(&forwarding->kills, &kill, sizeof(kill));
    item->last_kill = (uint32_t)(buf_size(&forwarding->kills) / sizeof(kill));
    item->has_escaped = true;
}

bool run_kill_is_noted(const struct forwarding *forwarding, size_t at, uint32_t part)
{
    struct kill kill = {.previous = forward_item_at(forwarding, at)->last_kill};
    while (kill.previous != 0) {
        memcpy(&kill, buf_slice(&forwarding->kills).bytes + (kill.previous - 1) * sizeof(kill),
               sizeof(kill));
        if (kill.part == part) {
            return true;
        }
    }
    return false;
}

/* ---- Between two rounds ---- */

static struct lent_script describe(const struct run *run)
{
    const struct forwarding *forwarding = run->session->forwarding;
    const struct forward_item *item = forward_item_at(forwarding, run->waiting_item);
    const struct command *command = item->command;
    const bool has_script = run->is_pipeline ? run->waits_in_script
                            : run->is_exec   ? run->has_scripts
                                             : command_runs_script(command);
    const uint64_t running_ms = replica_now_ms(run->replica) - forwarding->tries.since_ms;
    if (run->phase != PHASE_STEP || running_ms < KILLABLE_MS || item->is_killed || !has_script) {
        return (struct lent_script){.id = 0};
    }
    return (struct lent_script){
        .id = hash_mix(hash_mix(run->session->id, forwarding->tries.since_ms), run->waiting_item) |
              UINT64_C(1) << 63,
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
            struct forward_item *item =
                forward_item_at(run->session->forwarding, run->waiting_item);
            item->is_killed = item->has_escaped = true;
        } else if (resting->lent.id == 0) {
            resting->lent = script;
        }
    }
}
