/* call_map.c -- where an origin sends the calls for a slot: by the catalog, and by refusals. */
#include "replica/call/calls_internal.h"

#include "base/mem.h"

uint32_t call_map_target(const struct replica *replica, uint32_t shard)
{
    const struct catalog_shard *listed = &replica->shards->catalog->shards[shard];
    const uint32_t replaced = (uint32_t)listed->replacement.generation;
    return listed->exists ? (bytes_read_u32(listed->id.bytes) + 2 * replaced) | 1 : 0;
}

static uint8_t *find_owners(struct replica *replica)
{
    struct calls *calls = replica->calls;
    const struct shard_catalog *catalog = replica->shards->catalog;
    if (calls->owners != NULL && calls->owners_version == catalog->version) {
        return calls->owners;
    }
    calls->owners = mem_realloc(calls->owners, HASH_SLOTS);
    calls->owners_version = catalog->version;
    calls->owners_changes++;
    memset(calls->owners, SHARD_NONE, HASH_SLOTS);
    for (uint32_t shard = 0; shard < LIMIT_SHARDS; shard++) {
        struct slot_range range;
        for (uint32_t from = 0; catalog->shards[shard].exists && from < HASH_SLOTS &&
                                slot_set_next_range(&catalog->shards[shard].slots, from, &range);
             from = range.last + 1) {
            memset(calls->owners + range.first, (int)shard, range.last - range.first + 1);
        }
    }
    return calls->owners;
}

uint32_t calls_find_owner(struct replica *replica, uint32_t slot)
{
    const struct shard_state *state = &replica->shards->state;
    return slot_set_has(&state->owned, slot) ? state->number : find_owners(replica)[slot];
}

uint64_t calls_known_index(const struct replica *replica, uint32_t shard)
{
    if (shard == replica->shards->state.number) {
        return replica->applied_index;
    }
    const struct generation_position *known = identity_known(replica, shard);
    return known == NULL ? 0 : known->index;
}

uint64_t calls_map_changes(struct replica *replica)
{
    const struct move_report *move = &replica->shards->state.move;
    (void)find_owners(replica);
    return replica->calls->owners_changes + move->number * MOVE_PHASES + move->phase;
}

void call_map_correct(struct replica *replica, const struct call_answer *answer)
{
    if (answer->owner < LIMIT_SHARDS && call_map_target(replica, answer->owner) != 0) {
        find_owners(replica)[answer->slot] = (uint8_t)answer->owner;
        replica->calls->owners_changes++;
    }
}
