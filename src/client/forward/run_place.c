/* run_place.c -- where a command runs, and in which form. */
#include "client/forward/forward_internal.h"

#include "command/command_slots.h"
#include "command/command_values.h"
#include "command/meter.h"

bool run_concerns_all_shards(const struct run *run, const struct command *command,
                             const struct command_arguments *arguments)
{
    return command->across == ACROSS_ALL_SHARDS && !run_is_confined(run) &&
           run_split_find_slot(command, arguments) == HASH_SLOTS;
}

uint32_t run_place_of(const struct run *run, const struct command *command,
                      const struct command_arguments *arguments)
{
    if (command->across == ACROSS_ALL_SHARDS && !run_concerns_all_shards(run, command, arguments)) {
        return run_is_confined(run)
                   ? shards_state(run->replica)->number
                   : calls_find_owner(run->replica, run_split_find_slot(command, arguments));
    }
    uint32_t place = PLACE_ANY;
    struct command_slots walk;
    command_slots_begin(&walk, command, arguments->slices, arguments->count);
    for (struct slice key; place != PLACE_SEVERAL && command_slots_next(&walk, &key);) {
        place = run_join_places(place, calls_find_owner(run->replica, hash_slot(key)));
    }
    return place;
}

/* The number of a write is checked by the shard of its first key, or else always by shard 0. A
 * cluster client's numbers belong to its shard. */
uint32_t run_default_shard(const struct run *run, const struct forward_item *item)
{
    const struct shard_state *state = shards_state(run->replica);
    return (item->number != 0 && !item->is_confined) || state->standing == SHARD_REMOVED
               ? SHARD_FIRST
               : state->number;
}

void run_claim_keys(struct run *run, struct share *share, const struct command *command,
                    const struct command_arguments *arguments)
{
    struct command_slots walk;
    bool is_wide = command_uses_other_keys(command);
    command_slots_begin(&walk, command, arguments->slices, arguments->count);
    for (struct slice key; command_slots_next(&walk, &key);) {
        bytes_put_u32(&share->claims, is_wide ? claim_of_slot(hash_slot(key)) : claim_of_key(key));
        run_name_key(run, share, key);
        if (run_rechecks(run)) {
            call_key_put(&share->keys,
                         &(struct call_key){.database = arguments->database, .name = key});
        }
    }
    share->can_amplify |= command_may_amplify(command);
    share->flags |= command_needs_conditions(command) ? CALL_HAS_SCRIPT : 0;
    if (is_wide && (run->is_pipeline || run->expects_rounds)) {
        share->flags |= run_locks_own_shard(run) ? CALL_CLAIMS_ALL : CALL_MAY_ESCAPE;
    }
}

void run_choose_form(struct run *run, bool is_spread)
{
    run->queues = run->session->forwarding->tries.must_queue || run_locks_own_shard(run) ||
                  (run->claims_all && !run->is_read) ||
                  (run->planning.walks_keys && (run->claims_all || is_spread));
    if (run->queues || (is_spread && !run->is_read)) {
        run->form = RUN_LOCKED;
    } else {
        run->form = is_spread ? RUN_VALIDATED : RUN_DIRECT;
    }
}
