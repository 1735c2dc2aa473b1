/* run_kill.c -- SCRIPT KILL for lent scripts.
 *
 * A kill is stored in the script's item, because later tries may cut the queue differently. The
 * item also counts as escaped, so that no later try sends the script to a shard.
 */
#include "client/forward/run_lend.h"

#include "base/hash.h"
#include "client/scripting/resting.h"

enum { KILLABLE_MS = 50 };

struct kill {
    uint32_t part;
    uint32_t previous; /* of the same item, as in forward_item.last_kill */
};

void run_kill_note(struct run *host, struct queue_position running)
{
    struct waiting_script *waiting = &host->lent.waiting;
    const struct queue_position at = waiting->command != NULL ? waiting->at : running;
    struct forwarding *forwarding = at.queue;
    struct forward_item *item = forward_item_at(forwarding, at.item);
    const struct kill kill = {at.part, item->last_kill};
    buf_append(&forwarding->kills, &kill, sizeof(kill));
    item->last_kill = (uint32_t)(buf_size(&forwarding->kills) / sizeof(kill));
    item->has_escaped = true;
    waiting->command = NULL;
}

static bool is_noted(struct queue_position at)
{
    const struct forwarding *forwarding = at.queue;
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

enum lend_kill run_kill_begin_command(struct run *host, struct queue_position at, bool is_guess)
{
    struct waiting_script *waiting = &host->lent.waiting;
    if (!is_guess && at.queue == waiting->at.queue && at.item == waiting->at.item &&
        at.part == waiting->at.part) {
        waiting->command = NULL;
    }
    return is_noted(at)               ? LEND_KILL_HAS_ENDED_IT
           : waiting->command != NULL ? LEND_KILL_ENDS_PASS
                                      : LEND_KILL_ENDS_IT;
}

/* ---- Between two rounds ---- */

static struct lent_script describe(const struct run *run)
{
    const struct waiting_script *script = &run->lent.waiting;
    const uint64_t since_ms = run->session->forwarding->tries.since_ms;
    if (run->phase != PHASE_STEP || script->command == NULL ||
        replica_now_ms(run->replica) - since_ms < KILLABLE_MS) {
        return (struct lent_script){.id = 0};
    }
    const uint64_t position = hash_mix(script->at.item, script->at.part);
    const uint64_t client = script->at.queue->session->id;
    return (struct lent_script){.id = hash_mix(hash_mix(client, since_ms), position) | UINT64_C(1)
                                                                                           << 63,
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
            run_kill_note(run, run->lent.waiting.at);
        } else if (resting->lent.id == 0) {
            resting->lent = script;
        }
    }
}
