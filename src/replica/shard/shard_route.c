/* shard_route.c -- which shard has a slot, and where that shard is. */
#include "replica/shard/shards_internal.h"

#include "base/hash.h"

const struct shard_state *shards_state(const struct replica *replica)
{
    return &replica->shards->state;
}

const struct shard_catalog *shards_catalog(const struct replica *replica)
{
    return replica->shards->catalog;
}

const char *shards_standing_name(const struct replica *replica)
{
    enum shard_standing standing = replica->shards->state.standing;
    if (standing == SHARD_REMOVED) {
        return "removed";
    }
    if (shard_join_refuses_keys(replica)) {
        return "joining";
    }
    return standing == SHARD_MEMBER ? "member" : "alone";
}

bool shards_is_excluded(const struct replica *replica)
{
    return replica->shards->state.standing == SHARD_REMOVED ||
           shard_identity_rejection(replica) != REJECTION_NONE;
}

uint64_t shards_ended_moves(const struct replica *replica, enum move_outcome outcome)
{
    return replica->shards->ended_moves[outcome];
}

uint64_t shards_token(const struct replica *replica, uint64_t index)
{
    return index + replica->shards->state.token_offset;
}

uint32_t shards_tag(const struct shard_catalog *catalog, uint32_t shard)
{
    enum { TAGS = 10 * 1000 * 1000 }; /* positions of the change feed show it in decimal */
    const struct shard_id *id = &catalog->shards[shard].id;
    const uint64_t replaced = catalog->shards[shard].replacement.generation;
    const uint64_t hash =
        shard == SHARD_FIRST ? 0 : hash_bytes(0, slice_of(id->bytes, sizeof(id->bytes)));
    return (uint32_t)((hash % TAGS + replaced) % TAGS);
}

struct catalog_replacement shards_replacement(const struct replica *replica, uint32_t shard)
{
    const struct shard_catalog *catalog = replica->shards->catalog;
    return catalog == NULL ? (struct catalog_replacement){.generation = 0}
                           : catalog->shards[shard].replacement;
}

uint64_t shards_losses(const struct replica *replica)
{
    return replica->shards->losses;
}

const struct slot_set *shards_lost_slots(const struct replica *replica, uint64_t losses)
{
    const struct shards *shards = replica->shards;
    return losses >= shards->move_losses_begin && shards->losses == shards->move_losses_end
               ? &shards->moved_slots
               : NULL;
}

bool shards_need_routing(const struct replica *replica)
{
    return replica->lacks_slots || replica->has_locks || shard_join_refuses_keys(replica);
}

bool shards_hold_everything(const struct replica *replica)
{
    return !replica->lacks_slots && replica->shards->state.move.phase != MOVE_EXPORTING;
}

enum slot_route shards_route(const struct replica *replica, uint32_t slot)
{
    const struct shard_state *state = &replica->shards->state;
    bool is_moving = slot_set_has(&state->move_slots, slot);
    if (shard_join_refuses_keys(replica)) {
        return SLOT_UNREGISTERED;
    }
    if (state->standing == SHARD_ALONE) {
        return SLOT_SERVED;
    }
    if (slot_set_has(&state->owned, slot)) {
        return is_moving && state->move.phase == MOVE_FROZEN ? SLOT_FROZEN : SLOT_SERVED;
    }
    return is_moving && state->move.phase == MOVE_IMPORTING ? SLOT_IMPORTING : SLOT_FOREIGN;
}

/* Whether this shard has released slots, and the catalog does not show that yet. */
static bool is_ahead_of_catalog(const struct shards *shards)
{
    const struct catalog_move *move = shard_catalog_move_of(shards->catalog, shards->state.number);
    return shards->state.move.phase == MOVE_RELEASED && move != NULL &&
           move->number == shards->state.move.number;
}

uint32_t shards_owner(const struct replica *replica, uint32_t slot)
{
    const struct shards *shards = replica->shards;
    const struct shard_state *state = &shards->state;
    if (shards->catalog == NULL) {
        return SHARD_NONE;
    }
    if (slot_set_has(&state->move_slots, slot) &&
        (state->move.phase == MOVE_FROZEN || is_ahead_of_catalog(shards))) {
        return state->move_partner;
    }
    return shard_catalog_owner(shards->catalog, slot);
}

void shards_slots_of(const struct replica *replica, uint32_t shard, struct slot_set *out)
{
    const struct shards *shards = replica->shards;
    const struct shard_state *state = &shards->state;
    if (shard == state->number && state->standing != SHARD_REMOVED) {
        *out = state->owned;
        return;
    }
    *out = shards->catalog->shards[shard].slots;
    slot_set_remove(out, &state->owned);
    if (shard == state->move_partner && is_ahead_of_catalog(shards)) {
        slot_set_add(out, &state->move_slots);
    }
}

/* ---- Nodes of other shards ---- */

const struct shard_status *shards_status(const struct replica *replica, uint32_t shard)
{
    const struct shard_contact *contact = &replica->shards->contacts[shard];
    const struct shard_catalog *catalog = replica->shards->catalog;
    /* The number of a removed shard is used again. */
    bool is_current = (replica->shards->heard >> shard & 1) != 0 && catalog != NULL &&
                      catalog->shards[shard].exists &&
                      (shard_id_equals(&contact->id, &catalog->shards[shard].id) ||
                       shard_id_is_zero(&catalog->shards[shard].id));
    return is_current ? &contact->status : NULL;
}

uint64_t shards_silent_ms(const struct replica *replica, uint32_t shard)
{
    return shards_status(replica, shard) == NULL
               ? UINT64_MAX
               : replica->now_ms - replica->shards->contacts[shard].heard_ms;
}

bool shards_is_awaited(const struct replica *replica, uint32_t shard)
{
    return shards_status(replica, shard) == NULL &&
           replica->shards->contacts[shard].asks <= SHARD_SILENT_MS_MAX / SHARD_RETRY_MS + 1;
}

const struct shard_roster *shards_roster(const struct replica *replica, uint32_t shard)
{
    const struct shard_status *status = shards_status(replica, shard);
    return status != NULL ? &status->roster : &replica->shards->catalog->shards[shard].roster;
}

/* Any node serves the shard's slots, so a guess at the leader only costs a hop. */
const struct shard_node *shards_master(const struct replica *replica, uint32_t shard)
{
    const struct shard_status *status = shards_status(replica, shard);
    const struct shard_roster *roster = shards_roster(replica, shard);
    const struct shard_node *best = NULL;
    uint32_t best_merit = 0;
    for (uint32_t i = 0; i < roster->count; i++) {
        const struct shard_node *node = &roster->nodes[i];
        uint32_t merit = node->role == RAFT_VOTER ? 2 : 1;
        if (status != NULL) {
            merit += (status->serving >> i & 1) * 2 + (node->id == status->leader ? 4 : 0);
        }
        if (node->redis_address[0] != '\0' && merit > best_merit) {
            best = node;
            best_merit = merit;
        }
    }
    return best;
}
