/* run_habits.c -- which scripts usually leave their shard, and how much they usually change.
 *
 * A script whose declared keys are in one shard begins there. If it needs another key, that shard
 * undoes it, and this node runs it on lent values. Knowing that beforehand saves the first call.
 */
#include "client/forward/run_lend.h"

#include "base/hash.h"
#include "base/level.h"
#include "client/forward/run_pop.h"
#include "replica/resources/cold_limit.h"
#include "replica/shard/shard_identity.h"

enum { USUAL_ESCAPES = 2 };

/* Returns the place of an item's script in the table, and the hash by which it is known there. */
static struct script_habit *find_habit(const struct run *run, size_t at, uint64_t *hash)
{
    struct executor *executor = run->session->executor;
    const struct forwarding *forwarding = run->session->forwarding;
    if (!command_runs_script(forward_item_at(forwarding, at)->command)) {
        return NULL;
    }
    *hash =
        hash_bytes(0, forward_decode(executor, forward_item_command(forwarding, at))->slices[1]);
    return &executor->forwarder->habits[*hash % FORWARD_HABITS];
}

/* Until all shards are upgraded, it can only wait for a lock or a move to end. */
void run_note_escape(struct run *run, size_t at)
{
    uint64_t hash = 0;
    struct script_habit *habit = find_habit(run, at, &hash);
    if (!shard_identity_heard_at_level_5(run->replica)) {
        run_refuse(run, CALL_LATER, run->shares[0]->shard);
        return;
    }
    forward_item_at(run->session->forwarding, at)->has_escaped = true;
    if (run_is_confined(run)) {
        return;
    }
    run->session->executor->forwarder->figures.escapes++;
    if (habit != NULL) {
        *habit = habit->hash == hash ? *habit : (struct script_habit){.hash = hash};
        habit->escapes = habit->escapes > 0 ? USUAL_ESCAPES : 1;
    }
}

bool run_waits_for_rounds(struct run *run)
{
    if (run->has_rounds || !run->expects_rounds) {
        return false;
    }
    run->reported.has_escaped = true;
    run_enter(run, PHASE_OVER);
    run_refuse(run, CALL_LATER, run->shares[0]->shard);
    return true;
}

bool run_expects_escape(const struct run *run, size_t at)
{
    if (forward_item_at(run->session->forwarding, at)->has_escaped) {
        return true;
    }
    uint64_t hash = 0;
    const struct script_habit *habit =
        run->session->executor->forwarder->figures.escapes == 0 ? NULL : find_habit(run, at, &hash);
    return habit != NULL && habit->hash == hash && habit->escapes >= USUAL_ESCAPES;
}

void run_note_stay(const struct run *run)
{
    uint64_t hash = 0;
    struct script_habit *habit = find_habit(run, 0, &hash);
    if (habit != NULL && habit->hash == hash) {
        habit->escapes = 0;
    }
}

bool run_expects_idle(const struct run *run)
{
    if (run_is_pop(run)) {
        return run_pop_choose(run->session) == POP_POLL;
    }
    uint64_t hash = 0;
    const struct script_habit *habit = find_habit(run, 0, &hash);
    return habit != NULL && habit->hash == hash && habit->is_idle;
}

void run_note_idle(const struct run *run, bool is_idle)
{
    uint64_t hash = 0;
    struct script_habit *habit = find_habit(run, 0, &hash);
    if (habit != NULL && habit->hash == hash) {
        habit->is_idle = is_idle;
    } else if (habit != NULL && is_idle) {
        *habit = (struct script_habit){.hash = hash, .is_idle = true};
    }
}

bool run_announces_effects(const struct run *run)
{
    return run->planning.has_scripts && !run->is_read && cold_limit_maxdata(run->replica) != 0 &&
           shards_are_at_level(run->replica, LEVEL_LIMITS_AT_LOCK);
}

uint64_t run_expect_effects(const struct run *run)
{
    if (!run_announces_effects(run)) {
        return 0;
    }
    uint64_t hash = 0;
    const struct script_habit *habit = find_habit(run, 0, &hash);
    return max_u64(run_tries(run)->heavy_bytes,
                   habit != NULL && habit->hash == hash ? habit->effect_bytes : 0);
}

/* Small effects mostly rewrite lent values, which their shards weigh. */
void run_note_effects(const struct run *run, uint64_t bytes)
{
    enum { SMALL_BYTES = 16 * 1024 };
    uint64_t hash = 0;
    struct script_habit *habit = find_habit(run, 0, &hash);
    if (habit != NULL && habit->hash == hash) {
        habit->effect_bytes = bytes > SMALL_BYTES ? bytes : 0;
    } else if (habit != NULL && bytes > SMALL_BYTES) {
        *habit = (struct script_habit){.hash = hash, .effect_bytes = bytes};
    }
}
