/* run_kill.c -- see run_kill.h.
 *
 * A kill is stored in the script's item, because later tries may cut the queue differently. The
 * item also counts as escaped, so that no later try sends the script to a shard.
 */
#include "client/forward/run_kill.h"

#include "base/hash.h"
#include "client/forward/forward_internal.h"
#include "client/scripting/resting.h"

enum { KILLABLE_MS = 50 };

struct kill {
    uint32_t part;
    uint32_t previous; /* of the same item, as in forward_item.last_kill */
};

void run_kill_note(struct run *run, struct queue_position running)
{
    struct forwarding *forwarding = run->session->forwarding;
    const struct queue_position at = run->waiting.command != NULL ? run->waiting.at : running;
    struct forward_item *item = forward_item_at(forwarding, at.item);
    const struct kill kill = {at.part, item->last_kill};
    buf_append(&forwarding->kills, &kill, sizeof(kill));
    item->last_kill = (uint32_t)(buf_size(&forwarding->kills) / sizeof(kill));
    item->has_escaped = true;
    run->waiting.command = NULL;
}

static bool is_noted(const struct forwarding *forwarding, struct queue_position at)
{
    struct kill kill = {.previous = forward_item_at(forwarding, at.item)->last_kill};
    while (kill.previous != 0) {
        memcpy(&kill, buf_slice(&forwarding->kills).bytes + (kill.previous - 1) * sizeof(kill),
               sizeof(kill));
        if (kill.part == at.part) {
            return true;
        }
    }
    return false;
}

enum lend_kill run_kill_begin_command(struct run *run, struct queue_position at, bool is_guess)
{
    if (!is_guess && at.item == run->waiting.at.item && at.part == run->waiting.at.part) {
        run->waiting.command = NULL;
    }
    return is_noted(run->session->forwarding, at) ? LEND_KILL_HAS_ENDED_IT
           : run->waiting.command != NULL         ? LEND_KILL_ENDS_PASS
                                                  : LEND_KILL_ENDS_IT;
}

/* ---- Between two rounds ---- */

static struct lent_script describe(const struct run *run)
{
    const struct waiting_script *script = &run->waiting;
    const uint64_t since_ms = run->session->forwarding->tries.since_ms;
    if (run->phase != PHASE_STEP || script->command == NULL ||
        replica_now_ms(run->replica) - since_ms < KILLABLE_MS) {
        return (struct lent_script){.id = 0};
    }
    const uint64_t position = hash_mix(script->at.item, script->at.part);
    return (struct lent_script){.id = hash_mix(hash_mix(run->session->id, since_ms), position) |
                                      UINT64_C(1) << 63,
                                .is_function = command_id_calls_function(script->command->id),
                                .begun_ms = since_ms};
}

void run_kill_turn(struct executor *executor)
{
    const struct list *runs = &executor->forwarder->stepping_runs;
    struct resting *resting = executor->resting;
    resting->lent.id = 0;
    for (struct list *link = runs->next; link != runs; link = link->next) {
        struct run *run = LIST_MEMBER(link, struct run, link);
        const struct lent_script script = describe(run);
        if (script.id != 0 && script.id == resting->killed_lent) {
            run_kill_note(run, run->waiting.at);
        } else if (resting->lent.id == 0) {
            resting->lent = script;
        }
    }
}
