/* shard_owners.c -- see shard_owners.h. */
#include "cli/data/shard_owners.h"

#include <stdio.h>

#include "cli/ctl.h"

static bool is_accepted(const struct shard_state *source, const struct shard_state *states,
                        uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (states[i].number == source->move_partner) {
            return states[i].move.number == source->move.number &&
                   states[i].move.phase == MOVE_ACCEPTED;
        }
    }
    return false;
}

static void release_accepted(struct shard_state *states, uint32_t count)
{
    for (struct shard_state *state = states; state < states + count; state++) {
        if (state->move.phase == MOVE_FROZEN && is_accepted(state, states, count)) {
            slot_set_remove(&state->owned, &state->move_slots);
        }
    }
}

static bool is_later(const struct move_report *move, const struct move_report *other)
{
    return move->number != other->number
               ? move->number > other->number
               : move->phase == MOVE_ACCEPTED && other->phase != MOVE_ACCEPTED;
}

void shard_owners_resolve(struct shard_state *states, uint32_t count, struct slot_set *disputed)
{
    release_accepted(states, count);
    for (uint32_t i = 0; i < count; i++) {
        for (uint32_t j = 0; j < i; j++) {
            const bool wins = is_later(&states[i].move, &states[j].move);
            struct slot_set *loser = &states[wins ? j : i].owned;
            struct slot_set lost = *loser;
            slot_set_remove(loser, &states[wins ? i : j].owned);
            slot_set_remove(&lost, loser);
            slot_set_add(disputed, &lost);
        }
    }
}

bool shard_owners_settle_some(struct shard_state *states, uint32_t count, struct slot_set *missing,
                              char *error)
{
    struct slot_set all = {{0}};
    release_accepted(states, count);
    for (uint32_t i = 0; i < count; i++) {
        struct shard_state *state = &states[i];
        if (!shard_id_equals(&state->cluster, &states[0].cluster)) {
            (void)snprintf(error, CTL_ERROR_BYTES, "shard %u belongs to another cluster",
                           state->number);
            return false;
        }
        if (slot_set_overlaps(&all, &state->owned)) {
            (void)snprintf(error, CTL_ERROR_BYTES,
                           "shard %u owns slots that another shard owns too", state->number);
            return false;
        }
        slot_set_add(&all, &state->owned);
    }
    slot_set_add_range(missing, (struct slot_range){0, HASH_SLOTS - 1});
    slot_set_remove(missing, &all);
    return true;
}

bool shard_owners_settle(struct shard_state *states, uint32_t count, char *error)
{
    struct slot_set missing = {{0}};
    if (!shard_owners_settle_some(states, count, &missing, error)) {
        return false;
    }
    if (slot_set_count(&missing) > 0) {
        (void)snprintf(error, CTL_ERROR_BYTES, "only %u of the %u slots are present",
                       HASH_SLOTS - slot_set_count(&missing), (unsigned)HASH_SLOTS);
        return false;
    }
    if (states[0].number != SHARD_FIRST) {
        (void)snprintf(error, CTL_ERROR_BYTES, "shard 0 is missing");
        return false;
    }
    return true;
}
