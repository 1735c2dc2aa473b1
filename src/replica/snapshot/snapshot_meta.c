/* snapshot_meta.c -- describes the state that a snapshot shows: see snapshot.h. */
#include "base/level.h"
#include "replica/replica_internal.h"
#include "replica/resources/cold_limit.h"
#include "replica/settings/settings.h"
#include "replica/snapshot/snapshot.h"

void snapshot_save_describe(struct replica *replica, const struct keyspace_meta *keyspace)
{
    struct snapshot_save *save = replica->save;
    struct replicated_state state = {.hash_seed = replica->hash_seed,
                                     .sequences = replica->sequences,
                                     .settings = settings_in_force(replica),
                                     .script_time_us = replica->script_clock.applied_us,
                                     .written_ms = replica->written_ms,
                                     .memory_bytes_max = cold_limit_restore_bytes(replica)};
    buf_clear(&save->replica_state);
    replicated_state_encode(&state, &save->replica_state);
    save->meta = (struct replica_state_meta){.index = replica->applied_index,
                                             .term = replica->applied_term,
                                             .configuration = replica->applied_configuration,
                                             .clock_ms = keyspace->clock_ms,
                                             .state_hash = keyspace->state_hash,
                                             .next_slot = keyspace->next_slot,
                                             .replica_state = buf_slice(&save->replica_state)};
    if (state.memory_bytes_max != 0 && state.settings.level >= LEVEL_COLD_VALUES) {
        save->meta.layout = STATE_LAYOUT_PACKED;
    }
    memcpy(save->meta.slots, keyspace->slots, sizeof(save->meta.slots));
}
