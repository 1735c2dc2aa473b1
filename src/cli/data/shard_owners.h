/* shard_owners.h -- which shard has the data of each slot at the cut of a backup. */
#ifndef QUORUM_CLI_DATA_SHARD_OWNERS_H
#define QUORUM_CLI_DATA_SHARD_OWNERS_H

#include <stdbool.h>
#include <stdint.h>

#include "wire/shard/shard_state.h"

/* Takes the states of all shards at one instant, shard 0 first. Removes from each one's owned slots
 * those that it has frozen and that the target has already accepted.
 *
 * False, with the cause in error (CTL_ERROR_BYTES): the states are not those of one cluster in
 * which every slot has exactly one owner. */
MUST_CHECK bool shard_owners_settle(struct shard_state *states, uint32_t count, char *error);

/* The same for some of the shards. It sets the slots that none of them owns. */
MUST_CHECK bool shard_owners_settle_some(struct shard_state *states, uint32_t count,
                                         struct slot_set *missing, char *error);

/* Gives each slot with several owners to the one with the latest move, because the others have lost
 * the end of a move in a recovery. Adds these slots to disputed. */
void shard_owners_resolve(struct shard_state *states, uint32_t count, struct slot_set *disputed);

#endif
