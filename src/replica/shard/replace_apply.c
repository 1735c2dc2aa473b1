/* replace_apply.c -- applies the steps of shard_replace.h, alike on every node of a group. */
#include "replica/shard/shard_replace.h"

#include "base/logger.h"
#include "command/admin/retry_store.h"
#include "command/transfer/transfer.h"
#include "kv/keyspace/keyspace_history.h"
#include "replica/call/call_restore.h"
#include "replica/shard/shards_internal.h"

/* ---- A survivor ---- */

/* The new group may have registered as a further shard. False: it is needed as that. */
static bool unregister(struct shards *shards, const struct shard_id *group)
{
    struct shard_catalog *catalog = shards->catalog;
    const uint32_t shard = shard_catalog_find(catalog, group);
    if (shard == SHARD_NONE) {
        return shard_catalog_find_replaced(catalog, group) == SHARD_NONE;
    }
    if (shard == SHARD_FIRST || shard == shards->state.number ||
        slot_set_count(&catalog->shards[shard].slots) > 0 ||
        shard_catalog_move_of(catalog, shard) != NULL) {
        return false;
    }
    shard_catalog_remove(catalog, shard);
    return true;
}

/* Takes the roster over if the claim wins. */
static void claim(struct replica *replica, uint32_t number,
                  const struct catalog_replacement *replacement, struct shard_roster *roster)
{
    struct catalog_shard *shard = &replica->shards->catalog->shards[number];
    const bool is_same_group = shard_id_equals(&replacement->group, &shard->replacement.group);
    if (replacement->generation <= shard->replacement.generation ||
        shard_id_equals(&replacement->group, &shard->id) ||
        !(is_same_group || unregister(replica->shards, &replacement->group))) {
        return;
    }
    shard_roster_deinit(&shard->roster);
    shard->roster = *roster;
    *roster = (struct shard_roster){.count = 0};
    shard->replacement = *replacement;
    catalog_publish(replica);
    if (replica->has_started) {
        logger_log(LOGGER_WARNING, "shard %u is being replaced; its former nodes are rejected",
                   number);
    }
}

static void fence(struct replica *replica, const struct shard_step *step)
{
    const struct shards *shards = replica->shards;
    struct bytes_reader reader = bytes_reader_of(step->bytes);
    struct catalog_replacement replacement;
    struct shard_roster roster = {.count = 0};
    catalog_replacement_decode(&reader, &replacement);
    shard_roster_decode(&reader, &roster);
    if (!reader.bad && replacement.is_pending && shards->state.standing == SHARD_MEMBER &&
        shards->identity.logged.rejection == REJECTION_NONE &&
        step->shard != shards->state.number && shards->catalog->shards[step->shard].exists) {
        claim(replica, step->shard, &replacement, &roster);
        /* A copy of shard 0's catalog may have brought the replacement before this step. */
        const struct catalog_replacement winner = shards_replacement(replica, step->shard);
        if (winner.is_pending && winner.generation == replacement.generation &&
            shard_id_equals(&winner.group, &replacement.group)) {
            move_apply_loss(replica, step->shard, step->move);
        }
    }
    shard_roster_deinit(&roster);
}

/* ---- The new group ---- */

struct load_progress replace_load_progress(const struct replica *replica)
{
    struct bytes_reader row = bytes_reader_of(shard_store_read(replica, SHARD_LOAD_ROW));
    const uint64_t chunks = bytes_get_u64(&row);
    return (struct load_progress){chunks, bytes_get_u64(&row)};
}

static void store_progress(struct replica *replica, struct load_progress progress)
{
    struct buf row = {0};
    bytes_put_u64(&row, progress.chunks);
    bytes_put_u64(&row, progress.hash);
    shard_store_row(replica, SHARD_LOAD_ROW, &row);
}

static void discard_data(struct replica *replica)
{
    (void)replica->audience.begin_changes(replica->audience.context);
    calls_discard(replica);
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        keyspace_flush(replica->keyspace, i);
    }
    (void)retry_store_clear(replica->keyspace);
    replica->audience.end_changes(replica->audience.context);
    buf_clear(&replica->shards->checked.origins);
    store_progress(replica, (struct load_progress){0, 0});
}

static bool may_adopt(const struct replica *replica, const struct adoption *adoption,
                      bool may_discard)
{
    const struct shards *shards = replica->shards;
    const struct shard_generations *logged = &shards->identity.logged;
    const bool has_keys = shard_join_has_keys(replica);
    if (logged->rejection == REJECTION_UNOPENED) {
        return shard_id_equals(&shards->state.cluster, &adoption->state.cluster) &&
               shards->state.number == adoption->state.number &&
               logged->own.number < adoption->generations.own.number;
    }
    if (logged->rejection == REJECTION_LOST_DATA) {
        return shard_id_equals(&logged->left_cluster, &adoption->state.cluster) &&
               (may_discard || !has_keys);
    }
    return adoption_is_harmless(&shards->state, shards->catalog, has_keys,
                                &adoption->state.cluster);
}

static void adopt(struct replica *replica, const struct shard_step *step)
{
    struct shards *shards = replica->shards;
    struct adoption adoption;
    if (!adoption_decode(step->bytes, &adoption)) {
        return;
    }
    if (!may_adopt(replica, &adoption, step->request == 1)) {
        shard_catalog_destroy(adoption.catalog);
        return;
    }
    discard_data(replica);
    catalog_adopt_hash_seed(replica, adoption.hash_seed);
    shard_catalog_destroy(shards->catalog);
    shards->catalog = adoption.catalog;
    shards->state = adoption.state;
    shards->identity.logged = adoption.generations;
    shard_store_catalog(replica);
    shard_store_state(replica);
    shard_store_generations(replica);
    /* The rest is what this node remembers of the group's former role. */
    identity_load(replica);
    shards->identity.missing.generation.number = 0;
    shards->identity.is_replaced = false;
    shards->join = (struct shard_join){.refusal = SHARD_REFUSAL_NONE};
    shards->checked.move = shards->checked.token_offset = shards->checked.catalog_version = 0;
    shards->losses++;
}

static bool load_data(struct replica *replica, const struct shard_step *step)
{
    struct bytes_reader reader = bytes_reader_of(step->bytes);
    const uint8_t kind = bytes_get_u8(&reader);
    const struct slice data = bytes_get_bytes(&reader, bytes_left(&reader));
    /* Times keep their time of day. */
    const struct transfer_target target = {.keyspace = replica->keyspace,
                                           .slots = &replica->shards->state.owned,
                                           .shift_ms =
                                               keyspace_epoch(replica->keyspace) - step->time_ms};
    if (kind == LOAD_CALLS) {
        return calls_restore(replica, data, target.shift_ms);
    }
    return kind == LOAD_KEYS && transfer_apply(&target, data) == RESULT_OK;
}

static void load(struct replica *replica, const struct shard_step *step)
{
    struct load_progress progress = replace_load_progress(replica);
    if (step->chunk == 0) {
        discard_data(replica);
    } else if (step->chunk == progress.chunks + 1 && step->request == progress.hash) {
        progress = load_progress_after(progress, step);
        /* No client has this hash, so nothing follows a chunk that was applied only in part. */
        progress.hash += !load_data(replica, step);
        store_progress(replica, progress);
    }
}

static void open_shard(struct replica *replica, const struct shard_step *step)
{
    struct shards *shards = replica->shards;
    struct shard_state *state = &shards->state;
    const struct load_progress progress = replace_load_progress(replica);
    const uint64_t index = keyspace_applied_index(replica->keyspace);
    if (step->chunk != progress.chunks || step->request != progress.hash ||
        state->definitions == 0) {
        return;
    }
    if (state->number == SHARD_FIRST) { /* its generation begins a new history */
        state->definitions = index;
        state->definitions_staged = state->definitions_staged_at = state->definitions_history = 0;
    } else {
        state->first_accept = index;
    }
    (void)keyspace_delete(replica->keyspace, KEYSPACE_LIBRARY, SHARD_LOAD_ROW);
    keyspace_forget_history(replica->keyspace);
    shard_marks_apply(replica, step);
    shards->catalog->shards[state->number].replacement.is_pending = false;
    shards->identity.logged.rejection = REJECTION_NONE;
    catalog_publish(replica);
    shard_store_state(replica);
    shard_store_generations(replica);
    shards->identity.inquiry = (struct identity_inquiry){.has_begun = false};
    shards->identity.has_started = false;
}

void replace_apply(struct replica *replica, const struct shard_step *step)
{
    const struct shards *shards = replica->shards;
    if (step->type == STEP_FENCE) {
        fence(replica, step);
    } else if (step->type == STEP_ADOPT) {
        adopt(replica, step);
    } else if (shards_is_unopened(shards) && step->index == shards->identity.logged.own.number) {
        (step->type == STEP_LOAD ? load : open_shard)(replica, step);
    }
}
