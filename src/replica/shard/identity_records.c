/* identity_records.c -- the generations of this shard and of the others, in memory and in the log.
 */
#include "replica/shard/shards_internal.h"

#include "base/assert.h"
#include "base/level.h"
#include "base/logger.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/value.h"

/* ---- This shard ---- */

struct shard_generation identity_own(const struct replica *replica)
{
    const struct shard_generation *logged = &replica->shards->identity.logged.own;
    struct shard_generation unlogged = {.number = 0};
    memcpy(unlogged.group.bytes, replica->applied_configuration.cluster_id,
           sizeof(unlogged.group.bytes));
    return shard_id_equals(&unlogged.group, &logged->group) ? *logged : unlogged;
}

bool identity_is_recovered(const struct replica *replica)
{
    return replica->shards->identity.logged.own.number != 0 && identity_own(replica).number == 0;
}

uint64_t identity_own_number(const struct replica *replica)
{
    uint64_t logged = replica->shards->identity.logged.own.number;
    if (logged != 0) {
        return logged + identity_is_recovered(replica);
    }
    /* A shard's ID is that of its first Raft group, so this shows a recovery at a lower level. */
    const struct shard_generation own = identity_own(replica);
    const struct shard_id id = shards_own_id(replica);
    return shard_id_equals(&own.group, &id) ? 1 : 2;
}

struct generation_position identity_position(const struct replica *replica)
{
    struct generation_position position = {identity_own(replica), replica->applied_term,
                                           replica->applied_index};
    /* Receivers remember nothing without a number, so a copy cannot mislead them. */
    if (!replica->shards->identity.is_reachable || !shard_identity_is_confirmed(replica)) {
        position.generation.number = 0;
    }
    return position;
}

/* ---- The other shards ---- */

const struct generation_position *identity_known(const struct replica *replica, uint32_t shard)
{
    const struct shard_catalog *catalog = replica->shards->catalog;
    const struct shard_record *record = &replica->shards->identity.known[shard];
    bool is_current = record->position.generation.number != 0 && catalog != NULL &&
                      shard_id_equals(&record->id, &catalog->shards[shard].id);
    return is_current ? &record->position : NULL;
}

uint64_t shard_identity_generation(const struct replica *replica, uint32_t shard)
{
    const struct generation_position *known = identity_known(replica, shard);
    if (shard == replica->shards->state.number) {
        return identity_own(replica).number;
    }
    return known == NULL ? 0 : known->generation.number;
}

bool shard_identity_is_at_level_5(const struct replica *replica, uint32_t shard)
{
    return shard == replica->shards->state.number
               ? keyspace_level(replica->keyspace) >= LEVEL_GENERATIONS
               : identity_known(replica, shard) != NULL;
}

static bool are_at_level_5(const struct replica *replica, bool counts_unheard)
{
    const struct shards *shards = replica->shards;
    for (uint32_t i = 0; shards->catalog != NULL && i < LIMIT_SHARDS; i++) {
        if (shards->catalog->shards[i].exists && !shard_identity_is_at_level_5(replica, i) &&
            (counts_unheard || shards_status(replica, i) != NULL)) {
            return false;
        }
    }
    return keyspace_level(replica->keyspace) >= LEVEL_GENERATIONS;
}

bool shard_identity_all_at_level_5(const struct replica *replica)
{
    return are_at_level_5(replica, true);
}

bool shard_identity_heard_at_level_5(const struct replica *replica)
{
    return are_at_level_5(replica, false);
}

/* A new shard reports no generation at first, but has logged one before it takes part in a move. */
bool shard_identity_any_below_level_5(const struct replica *replica)
{
    const struct shards *shards = replica->shards;
    for (uint64_t left = shards->heard; left != 0; left &= left - 1) {
        const uint32_t i = (uint32_t)__builtin_ctzll(left);
        const struct shard_status *status = shards_status(replica, i);
        if (i != shards->state.number && status != NULL && identity_known(replica, i) == NULL &&
            (!status->has_access || status->move.number != 0)) {
            return true;
        }
    }
    return keyspace_level(replica->keyspace) < LEVEL_GENERATIONS;
}

/* Of two generations with one number, the first stays. */
static bool supersedes(const struct shard_record *record, const struct shard_record *old)
{
    const struct generation_position *position = &record->position;
    if (position->generation.number == 0) {
        return false;
    }
    return !shard_id_equals(&record->id, &old->id) ||
           position->generation.number > old->position.generation.number ||
           (shard_generation_equals(&position->generation, &old->position.generation) &&
            position->index > old->position.index);
}

static void learn(struct replica *replica, uint32_t shard, const struct shard_record *record)
{
    struct shards *shards = replica->shards;
    struct shard_record *known = &shards->identity.known[shard];
    if (!supersedes(record, known)) {
        return;
    }
    bool is_new =
        !shard_generation_equals(&record->position.generation, &known->position.generation);
    if (is_new) { /* its log may be shorter than that of the last status */
        shards->contacts[shard].status.term = 0;
        shards->contacts[shard].status.index = 0;
    }
    shards->identity.has_unlogged |= is_new || record->position.term != known->position.term;
    *known = *record;
}

void identity_note_replacement(struct replica *replica, uint32_t shard,
                               const struct catalog_replacement *replacement)
{
    struct shards *shards = replica->shards;
    const struct shard_generation generation = {replacement->generation, replacement->group, 0};
    const struct generation_position *known = identity_known(replica, shard);
    if (generation.number == 0 || shard == shards->state.number ||
        (known != NULL && (known->generation.number > generation.number ||
                           shard_generation_equals(&known->generation, &generation)))) {
        return;
    }
    shards->identity.known[shard] =
        (struct shard_record){shards->catalog->shards[shard].id, {.generation = generation}};
    shards->identity.has_unlogged = true;
}

bool identity_check_sender(struct replica *replica, const struct shard_message *message)
{
    const struct shard_generation *generation = &message->position.generation;
    if (message->from == replica->shards->state.number) {
        const struct shard_generation own = identity_own(replica);
        if (!shard_generation_equals(generation, &own)) {
            identity_note_position(replica, &message->position);
        }
        return own.number == 0 || shard_generation_equals(generation, &own);
    }
    if (shard_id_equals(&message->sender, &replica->shards->catalog->shards[message->from].id)) {
        learn(replica, message->from, &(struct shard_record){message->sender, message->position});
    }
    const struct generation_position *known = identity_known(replica, message->from);
    return known == NULL || shard_generation_equals(generation, &known->generation);
}

/* ---- Proposing ---- */

static void decide(struct replica *replica, struct shard_step step, struct buf *bytes)
{
    step.bytes = buf_slice(bytes);
    shards_decide(replica, &step);
    buf_deinit(bytes);
}

void identity_log_own(struct replica *replica, const struct shard_generation *generation)
{
    const struct shard_identity *identity = &replica->shards->identity;
    struct buf bytes = {0};
    shard_generation_encode(generation, &bytes);
    /* A clone that still announces the original's address must not vouch for its directory. */
    bool is_admitted = generation->nonce != identity_own(replica).nonce;
    bytes_put_u64(&bytes, identity->is_reachable || is_admitted ? identity->directory
                                                                : identity->logged.directory);
    decide(replica, (struct shard_step){.type = STEP_GENERATION}, &bytes);
}

void identity_log_rejection(struct replica *replica, enum shard_rejection rejection)
{
    struct buf bytes = {0};
    bytes_put_varint(&bytes, rejection);
    shard_id_encode(&replica->shards->identity.expecting_cluster, &bytes);
    decide(replica, (struct shard_step){.type = STEP_REJECTION}, &bytes);
}

/* Only a new term is logged. If each new index were, two idle shards would keep each other busy. */
void identity_log_others(struct replica *replica)
{
    struct shard_identity *identity = &replica->shards->identity;
    struct buf bytes = {0};
    for (uint32_t i = 0; identity->has_unlogged && i < LIMIT_SHARDS; i++) {
        const struct shard_record *logged = &identity->logged.records[i];
        const struct generation_position *known = identity_known(replica, i);
        if (known != NULL && supersedes(&identity->known[i], logged) &&
            (known->term != logged->position.term ||
             !shard_generation_equals(&known->generation, &logged->position.generation))) {
            bytes_put_varint(&bytes, i);
            shard_record_encode(&identity->known[i], &bytes);
        }
    }
    identity->has_unlogged = buf_size(&bytes) > 0;
    if (identity->has_unlogged) {
        decide(replica, (struct shard_step){.type = STEP_RECORDS}, &bytes);
    }
}

/* ---- Applying ---- */

static void apply_generation(struct replica *replica, struct bytes_reader *reader)
{
    struct shard_generations *logged = &replica->shards->identity.logged;
    struct shard_generation generation;
    shard_generation_decode(reader, &generation);
    uint64_t directory = bytes_get_u64(reader);
    if (reader->bad || generation.number < logged->own.number) {
        return;
    }
    if (generation.number > logged->own.number) {
        logged->own = generation;
        logged->rejection = REJECTION_NONE;
        if (generation.number > 1 && replica->has_started) {
            logger_log(LOGGER_NOTICE, "these nodes are now generation %llu of shard %u",
                       (unsigned long long)generation.number, replica->shards->state.number);
        }
    }
    logged->directory = directory;
}

static void apply_rejection(struct shard_generations *logged, struct bytes_reader *reader)
{
    logged->rejection = (enum shard_rejection)shard_number_decode(reader, REJECTIONS);
    if (logged->rejection == REJECTION_LOST_DATA) {
        shard_id_decode(reader, &logged->left_cluster);
    }
}

static void apply_records(struct replica *replica, struct bytes_reader *reader)
{
    struct shard_generations *logged = &replica->shards->identity.logged;
    while (bytes_left(reader) > 0 && !reader->bad) {
        struct shard_record record;
        uint32_t shard = shard_number_decode(reader, LIMIT_SHARDS);
        shard_record_decode(reader, &record);
        if (!reader->bad && supersedes(&record, &logged->records[shard])) {
            shard_generations_put(logged, shard, &record);
        }
    }
    if (keyspace_level(replica->keyspace) < LEVEL_FORMER_GENERATIONS) {
        memset(logged->former, 0, sizeof(logged->former));
    }
}

static void learn_logged(struct replica *replica)
{
    const struct shards *shards = replica->shards;
    for (uint32_t i = 0; shards->catalog != NULL && i < LIMIT_SHARDS; i++) {
        const struct shard_record *record = &shards->identity.logged.records[i];
        if (shard_id_equals(&record->id, &shards->catalog->shards[i].id)) {
            learn(replica, i, record);
        }
    }
}

void identity_apply(struct replica *replica, const struct shard_step *step)
{
    struct shard_generations *logged = &replica->shards->identity.logged;
    struct bytes_reader reader = bytes_reader_of(step->bytes);
    if (step->type == STEP_GENERATION) {
        apply_generation(replica, &reader);
    } else if (step->type == STEP_REJECTION) {
        apply_rejection(logged, &reader);
    } else {
        apply_records(replica, &reader);
    }
    shard_store_generations(replica);
    learn_logged(replica);
}

void identity_load(struct replica *replica)
{
    struct shard_generations *logged = &replica->shards->identity.logged;
    const struct item *row =
        keyspace_peek(replica->keyspace, KEYSPACE_LIBRARY, SHARD_GENERATIONS_ROW);
    memset(logged, 0, sizeof(*logged));
    bool is_whole = row == NULL || shard_generations_decode(keyspace_row_value(row).string, logged);
    ASSERT(is_whole); /* snapshots have checksums, and a later format needs a later level */
    learn_logged(replica);
}
