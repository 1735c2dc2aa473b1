/* shard_store.c -- the shard state and the catalog as rows of the keyspace. */
#include "replica/shard/shards_internal.h"

#include "base/assert.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/keyspace/keyspace_slots.h"
#include "kv/value.h"

static void put_in_force(struct replica *replica)
{
    const struct shard_state *state = &replica->shards->state;
    struct slot_set served = state->owned;
    struct slot_set hidden = state->purging;
    if (state->move.phase == MOVE_FROZEN) {
        slot_set_remove(&served, &state->move_slots);
    } else if (state->move.phase == MOVE_IMPORTING) {
        slot_set_add(&hidden, &state->move_slots);
    }
    const struct shard_generations *generations = &replica->shards->identity.logged;
    if (generations->rejection != REJECTION_NONE) {
        served = (struct slot_set){{0}};
    }
    const bool is_loading = shards_is_unopened(replica->shards);
    if (is_loading) {
        hidden = state->owned;
    }
    replica->shards->is_purging = slot_set_count(&state->purging) > 0;
    replica->lacks_slots = slot_set_count(&served) < HASH_SLOTS;
    if (state->standing != SHARD_ALONE || replica->lacks_slots ||
        !keyspace_serves_all(replica->keyspace)) {
        keyspace_count_slots(replica->keyspace);
        keyspace_serve_slots(replica->keyspace, replica->lacks_slots ? &served : NULL);
        keyspace_hide_slots(replica->keyspace, &hidden);
    }
    /* The shard that serves the slots after the decision expires their keys. */
    bool is_undecided = state->move.phase == MOVE_FROZEN || state->move.phase == MOVE_IMPORTING;
    keyspace_hold_expiry(replica->keyspace, is_loading     ? &state->owned
                                            : is_undecided ? &state->move_slots
                                                           : NULL);
}

/* What this node has heard from the nodes of a replaced shard no longer holds. */
static void note_replacements(struct replica *replica)
{
    struct shards *shards = replica->shards;
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        struct shard_contact *contact = &shards->contacts[i];
        const struct catalog_replacement replacement = shards_replacement(replica, i);
        if (contact->replaced != replacement.generation) {
            shard_roster_deinit(&contact->status.roster);
            *contact = (struct shard_contact){.replaced = replacement.generation};
            shards->heard &= ~(UINT64_C(1) << i);
            shards->follower.catalog_version = 0;
            shards->losses++;
        }
        identity_note_replacement(replica, i, &replacement);
    }
}

static void note_claims(struct shards *shards)
{
    shards->is_restoring = false;
    shards->shards_count = shards->catalog == NULL ? 0 : shard_catalog_count(shards->catalog);
    for (uint32_t i = 0; shards->catalog != NULL && i < LIMIT_SHARDS; i++) {
        const struct catalog_shard *shard = &shards->catalog->shards[i];
        shards->is_restoring |= shard->exists && shard_id_is_zero(&shard->id);
    }
}

struct slice shard_store_read(const struct replica *replica, struct slice key)
{
    const struct item *item = keyspace_peek(replica->keyspace, KEYSPACE_LIBRARY, key);
    return item == NULL ? slice_of("", 0) : keyspace_row_value(item).string;
}

void shard_store_row(struct replica *replica, struct slice key, struct buf *bytes)
{
    struct value value = value_of_bytes(buf_slice(bytes));
    keyspace_set(replica->keyspace, KEYSPACE_LIBRARY, key, &value, KEYSPACE_NEVER);
    buf_deinit(bytes);
}

void shard_store_token(struct replica *replica)
{
    struct buf bytes = {0};
    shard_state_encode(&replica->shards->state, &bytes);
    shard_store_row(replica, SHARD_STATE_ROW, &bytes);
}

void shard_store_state(struct replica *replica)
{
    shard_store_token(replica);
    put_in_force(replica);
}

void shard_store_catalog(struct replica *replica)
{
    struct buf bytes = {0};
    shard_catalog_encode(replica->shards->catalog, &bytes);
    shard_store_row(replica, SHARD_CATALOG_ROW, &bytes);
    note_claims(replica->shards);
    note_replacements(replica);
}

void shard_store_generations(struct replica *replica)
{
    struct buf bytes = {0};
    shard_generations_encode(&replica->shards->identity.logged, &bytes);
    shard_store_row(replica, SHARD_GENERATIONS_ROW, &bytes);
    put_in_force(replica);
}

void shards_unload(struct replica *replica)
{
    struct move_source *source = &replica->shards->source;
    uint64_t move = source->move;
    move_source_end(source);
    /* A second sender would number other chunks alike. */
    source->move = move;
    source->failure = MOVE_LEADER_CHANGED;
}

void shards_load(struct replica *replica)
{
    struct shards *shards = replica->shards;
    const struct item *state = keyspace_peek(replica->keyspace, KEYSPACE_LIBRARY, SHARD_STATE_ROW);
    const struct item *catalog =
        keyspace_peek(replica->keyspace, KEYSPACE_LIBRARY, SHARD_CATALOG_ROW);
    uint64_t definitions = shards->state.definitions;
    buf_deinit(&shards->checked.origins);
    shards->checked = (struct shard_checked){.move = 0};
    shard_state_init(&shards->state);
    shard_catalog_destroy(shards->catalog);
    shards->catalog = NULL;
    if (state != NULL && catalog != NULL) {
        enum result result = shard_state_decode(keyspace_row_value(state).string, &shards->state);
        shards->catalog = shard_catalog_decode(keyspace_row_value(catalog).string);
        /* Snapshots have checksums, and a later format needs a later feature level. */
        ASSERT(result == RESULT_OK && shards->catalog != NULL);
        shards->losses++;
        shard_events_note_gap(replica);
        definitions_note_snapshot(replica, definitions);
    }
    note_claims(shards);
    identity_load(replica);
    note_replacements(replica);
    shard_marks_load(replica);
    shard_archives_load(replica);
    put_in_force(replica);
}
