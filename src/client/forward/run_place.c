/* run_place.c -- where a command runs, and in which form. */
#include "client/forward/forward_internal.h"

#include "command/command_links.h"
#include "command/command_slots.h"
#include "command/command_values.h"
#include "command/meter.h"

bool run_concerns_all_shards(const struct run *run, const struct command *command,
                             const struct command_arguments *arguments)
{
    return command->across == ACROSS_ALL_SHARDS && !run_is_confined(run) &&
           run_split_find_slot(command, arguments) == HASH_SLOTS;
}

struct key_owners {
    uint64_t shards;
    bool is_unknown; /* A slot has no known owner. */
};

static struct key_owners find_key_owners(struct replica *replica, const struct command *command,
                                         const struct command_arguments *arguments)
{
    struct key_owners owners = {0};
    struct command_slots walk;
    command_slots_begin(&walk, command, arguments->slices, arguments->count);
    for (struct slice key; command_slots_next(&walk, &key);) {
        const uint32_t owner = calls_find_owner(replica, hash_slot(key));
        owners.shards |= owner < LIMIT_SHARDS ? UINT64_C(1) << owner : 0;
        owners.is_unknown |= owner >= LIMIT_SHARDS;
    }
    return owners;
}

static uint32_t place_of_shards(uint64_t shards)
{
    return shards == 0                    ? PLACE_ANY
           : (shards & (shards - 1)) != 0 ? PLACE_SEVERAL
                                          : (uint32_t)__builtin_ctzll(shards);
}

uint32_t run_place_of(const struct run *run, const struct command *command,
                      const struct command_arguments *arguments)
{
    if (command->across == ACROSS_ALL_SHARDS && !run_concerns_all_shards(run, command, arguments)) {
        return run_is_confined(run)
                   ? shards_state(run->replica)->number
                   : calls_find_owner(run->replica, run_split_find_slot(command, arguments));
    }
    const struct key_owners owners = find_key_owners(run->replica, command, arguments);
    return run_join_places(place_of_shards(owners.shards),
                           owners.is_unknown ? SHARD_NONE : PLACE_ANY);
}

uint64_t forward_item_shards(const struct forwarding *forwarding, size_t at)
{
    struct executor *executor = forwarding->session->executor;
    struct forward_item *item = forward_item_at(forwarding, at);
    if (item->has_shards) {
        return item->shards;
    }
    const struct command_arguments *arguments =
        forward_decode(executor, forward_item_command(forwarding, at));
    item->has_shards = true;
    if (item->command->id != COMMAND_EXEC) {
        item->shards = find_key_owners(executor->replica, item->command, arguments).shards;
        return item->shards;
    }
    struct bytes_reader parts = bytes_reader_of(arguments->slices[2]);
    for (const struct command *part; (part = forward_next_part(executor, &parts)) != NULL;) {
        item->shards |=
            find_key_owners(executor->replica, part, &executor->forwarder->parts).shards;
    }
    return item->shards;
}

uint32_t forward_find_first_place(const struct forwarding *forwarding)
{
    return place_of_shards(forward_item_shards(forwarding, 0));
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

bool run_uses_other_keys(const struct run *run, const struct command *command,
                         const struct command_arguments *arguments)
{
    return command_uses_other_keys(command) ||
           (run->planning.follows_links &&
            command_may_use_links(command, arguments->slices, arguments->count));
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
    run->planning.may_meet_links |=
        command_may_use_links(command, arguments->slices, arguments->count);
    share->can_amplify |= command_may_amplify(command);
    share->flags |= command_needs_conditions(command) ? CALL_HAS_SCRIPT : 0;
    if (run_uses_other_keys(run, command, arguments) && (run->is_pipeline || run->expects_rounds)) {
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
