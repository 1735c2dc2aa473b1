/* catalog_apply.c -- applies the steps that change the catalog, alike on every node of a shard. */
#include "replica/shard/shards_internal.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/assert.h"
#include "base/level.h"
#include "base/logger.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "kv/keyspace/keyspace_seed.h"

void catalog_publish(struct replica *replica)
{
    replica->shards->catalog->version += replica->shards->state.number == SHARD_FIRST;
    shard_store_catalog(replica);
    move_apply_catalog(replica);
}

/* ---- Shards ---- */

/* Even shard 0 takes the seed from the log: quorumctl recover changes the ID from which its first
 * seed was derived. */
void catalog_adopt_hash_seed(struct replica *replica, uint64_t hash_seed)
{
    replica->hash_seed = hash_seed;
    keyspace_set_hash_seed(replica->keyspace, hash_seed);
}

/* The first catalog may be the only one that a new shard gets, and must lead it to shard 0. */
static struct shard_roster list_members(const struct raft_configuration *configuration)
{
    struct shard_roster roster = {.count = configuration->members_count};
    roster.nodes = mem_alloc_zeroed(roster.count, sizeof(*roster.nodes));
    for (uint32_t i = 0; i < roster.count; i++) {
        const struct raft_member *member = &configuration->members[i];
        struct shard_node *node = &roster.nodes[i];
        *node = (struct shard_node){.id = member->id, .role = member->role};
        (void)snprintf(node->name, sizeof(node->name), "%s", member->name);
        (void)snprintf(node->raft_address, sizeof(node->raft_address), "%s", member->raft_address);
        (void)snprintf(node->redis_address, sizeof(node->redis_address), "%s",
                       member->redis_address);
    }
    return roster;
}

static void become_first_shard(struct replica *replica, const struct shard_id *id)
{
    struct shards *shards = replica->shards;
    shards->state.cluster = *id;
    shards->state.standing = SHARD_MEMBER;
    shards->state.definitions = keyspace_applied_index(replica->keyspace);
    shards->catalog = shard_catalog_create();
    shards->catalog->shards[SHARD_FIRST] =
        (struct catalog_shard){.exists = true,
                               .id = shards->state.cluster,
                               .slots = shards->state.owned,
                               .roster = list_members(&replica->applied_configuration)};
    shard_store_state(replica);
}

/* The number for the shard of a STEP_REGISTER or STEP_ROSTER; SHARD_NONE: the step is not due. */
static uint32_t find_place(const struct shard_catalog *catalog, const struct shard_step *step,
                           const struct shard_id *id)
{
    uint32_t found = shard_catalog_find(catalog, id);
    if (step->type == STEP_ROSTER) {
        const struct catalog_shard *shard = &catalog->shards[step->shard];
        bool is_unclaimed = found == SHARD_NONE && shard->exists && shard_id_is_zero(&shard->id);
        bool is_current = step->index == shard->replacement.generation;
        return (found == step->shard && is_current) || is_unclaimed ? step->shard : SHARD_NONE;
    }
    found = found == SHARD_NONE ? shard_catalog_find_replaced(catalog, id) : found;
    for (uint32_t i = 0; found == SHARD_NONE && i < LIMIT_SHARDS; i++) {
        if (!catalog->shards[i].exists) {
            return i;
        }
    }
    return SHARD_NONE;
}

static void record_shard(struct replica *replica, const struct shard_step *step)
{
    struct shards *shards = replica->shards;
    struct bytes_reader reader = bytes_reader_of(step->bytes);
    struct shard_id id;
    struct shard_id first;
    struct shard_roster roster = {.count = 0};
    shard_id_decode(&reader, &id);
    shard_roster_decode(&reader, &roster);
    shard_id_decode(&reader, &first);
    uint64_t hash_seed = bytes_get_u64(&reader);
    if (!reader.bad && shards->catalog == NULL && step->type == STEP_REGISTER) {
        catalog_adopt_hash_seed(replica, hash_seed);
        become_first_shard(replica, &first);
    }
    uint32_t number =
        reader.bad || shards->catalog == NULL ? SHARD_NONE : find_place(shards->catalog, step, &id);
    if (number == SHARD_NONE) {
        shard_roster_deinit(&roster);
        return;
    }
    struct catalog_shard *shard = &shards->catalog->shards[number];
    if (!shard->exists && replica->has_started) {
        logger_log(LOGGER_NOTICE, "shard %u has registered; it owns no slots until a rebalance",
                   number);
    }
    shard_roster_deinit(&shard->roster);
    shard->exists = true;
    shard->id = id;
    shard->roster = roster;
    shard->replacement.is_pending = false; /* only nodes that serve report their roster */
    shards->catalog->version = max_u64(shards->catalog->version, step->token);
    catalog_publish(replica);
}

/* ---- Moves ---- */

static struct catalog_move *find_running(struct shard_catalog *catalog, uint64_t number)
{
    for (uint32_t i = 0; i < catalog->moves_count; i++) {
        if (catalog->moves[i].number == number && !catalog->moves[i].has_ended) {
            return &catalog->moves[i];
        }
    }
    return NULL;
}

/* Makes room for one more. The move that has just ended stays, however old it is. */
static void forget_ended_move(struct shard_catalog *catalog, uint64_t kept)
{
    uint32_t ended_count = 0;
    uint32_t oldest = 0;
    for (uint32_t i = catalog->moves_count; i-- > 0;) {
        ended_count += catalog->moves[i].has_ended;
        oldest = catalog->moves[i].has_ended && catalog->moves[i].number != kept ? i : oldest;
    }
    if (ended_count > CATALOG_ENDED_MOVES) {
        catalog->moves_count--;
        memmove(&catalog->moves[oldest], &catalog->moves[oldest + 1],
                (catalog->moves_count - oldest) * sizeof(catalog->moves[0]));
    }
}

/* The drain of quorumctl 0.4.0 and earlier shows only in the name under which it holds the lock. */
static void record_drains(struct shard_catalog *catalog, const struct catalog_move *move,
                          int64_t now_ms)
{
    static const char HOLDER[] = "quorumctl shard drain";
    struct catalog_shard *source = &catalog->shards[move->from];
    bool ends_drain = slot_set_count(&source->slots) == 0 && now_ms < catalog->lock_until_ms &&
                      strncmp(catalog->lock_holder, HOLDER, sizeof(HOLDER) - 1) == 0;
    source->drain =
        ends_drain || source->drain == CATALOG_DRAIN_YES ? CATALOG_DRAIN_YES : CATALOG_DRAIN_NO;
    catalog->shards[move->to].drain = CATALOG_DRAIN_NO;
}

static void end_move(struct replica *replica, const struct shard_step *step)
{
    struct shard_catalog *catalog = replica->shards->catalog;
    struct catalog_move *move = find_running(catalog, step->move);
    if (move == NULL) {
        return;
    }
    move->has_ended = true;
    move->outcome = step->outcome;
    if (step->outcome == MOVE_DONE) {
        slot_set_remove(&catalog->shards[move->from].slots, &move->slots);
        slot_set_add(&catalog->shards[move->to].slots, &move->slots);
        if (keyspace_level(replica->keyspace) >= LEVEL_DRAINED_SHARDS) {
            record_drains(catalog, move, keyspace_clock(replica->keyspace));
        }
    }
    forget_ended_move(catalog, step->move);
    catalog_publish(replica);
}

/* ---- Requests ---- */

PRINTF_LIKE(2, 3) static void refuse(struct catalog_answer *answer, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(answer->error, sizeof(answer->error), format, arguments);
    va_end(arguments);
}

static bool check_idle(const struct shard_catalog *catalog, uint32_t shard,
                       struct catalog_answer *answer)
{
    const struct catalog_move *move = shard_catalog_move_of(catalog, shard);
    if (!catalog->shards[shard].exists) {
        refuse(answer, "ERR there is no shard %u. QUORUM SHARDS lists the shards", shard);
    } else if (move != NULL) {
        refuse(answer,
               "TRYAGAIN shard %u takes part in move %llu. Wait until that has ended, or cancel "
               "it with QUORUM CANCEL-MOVE",
               shard, (unsigned long long)move->number);
    }
    return answer->error[0] == '\0';
}

static void plan(struct shard_catalog *catalog, const struct shard_step *step,
                 struct catalog_answer *answer)
{
    struct catalog_move move = {.number = catalog->last_move + 1, .to = step->shard};
    struct bytes_reader reader = bytes_reader_of(step->bytes);
    struct slot_range first = {0, 0};
    slot_set_decode(&reader, &move.slots);
    bool has_slots = !reader.bad && slot_set_next_range(&move.slots, 0, &first);
    move.from = shard_catalog_owner(catalog, first.first);
    if (!has_slots || move.from == SHARD_NONE) {
        refuse(answer, "ERR the request names no slots");
    } else if (!check_idle(catalog, move.to, answer) || !check_idle(catalog, move.from, answer)) {
        return;
    } else if (catalog->shards[move.from].replacement.is_pending ||
               catalog->shards[move.to].replacement.is_pending) {
        refuse(answer, "ERR shard %u is being replaced. Complete quorumctl shard replace first",
               catalog->shards[move.to].replacement.is_pending ? move.to : move.from);
    } else if (!slot_set_contains(&catalog->shards[move.from].slots, &move.slots)) {
        refuse(answer, "ERR these slots belong to several shards. Move those of one at a time");
    } else if (move.from == move.to) {
        refuse(answer, "ERR shard %u already owns these slots", move.to);
    } else {
        DEBUG_ASSERT(catalog->moves_count < CATALOG_MOVES); /* a shard has one move at most */
        catalog->moves[catalog->moves_count++] = move;
        catalog->last_move = move.number;
        answer->move = move.number;
    }
}

static void cancel(struct shard_catalog *catalog, uint64_t number, struct catalog_answer *answer)
{
    struct catalog_move *move = find_running(catalog, number);
    if (move == NULL) {
        refuse(answer, "ERR move %llu is not running. QUORUM SHARDS lists the moves",
               (unsigned long long)number);
    } else {
        move->is_cancelled = true;
    }
}

static void remove_shard(struct shard_catalog *catalog, uint32_t number,
                         struct catalog_answer *answer)
{
    struct catalog_shard *shard = &catalog->shards[number];
    if (number == SHARD_FIRST) {
        refuse(answer, "ERR shard 0 keeps the catalog of the cluster, and cannot be removed");
    } else if (!check_idle(catalog, number, answer)) {
        return;
    } else if (slot_set_count(&shard->slots) > 0) {
        refuse(answer,
               "ERR shard %u still owns %u slots. Move them away first: quorumctl shard drain %u",
               number, slot_set_count(&shard->slots), number);
    } else {
        shard_catalog_remove(catalog, number);
    }
}

static void mark_drained(struct shard_catalog *catalog, uint32_t number,
                         struct catalog_answer *answer)
{
    if (check_idle(catalog, number, answer)) {
        catalog->shards[number].drain = CATALOG_DRAIN_YES;
    }
}

static void lock(struct shard_catalog *catalog, const struct shard_step *step, int64_t now_ms,
                 struct catalog_answer *answer)
{
    bool is_holder = slice_equals(step->bytes, slice_of_string(catalog->lock_holder));
    bool is_name = step->bytes.size > 0 && step->bytes.size < sizeof(catalog->lock_holder);
    for (size_t i = 0; i < step->bytes.size; i++) {
        is_name = is_name && step->bytes.bytes[i] >= ' ';
    }
    if (!is_name) {
        refuse(answer, "ERR the holder must be a name of 1 to %d printable characters",
               CATALOG_HOLDER_BYTES - 1);
    } else if (!is_holder && catalog->lock_holder[0] != '\0' && now_ms < catalog->lock_until_ms) {
        refuse(answer, "BUSY another rebalance is running (%s). Wait for it, or interrupt it",
               catalog->lock_holder);
    } else {
        size_t size = step->time_ms > 0 ? step->bytes.size : 0;
        memcpy(catalog->lock_holder, step->bytes.bytes, size);
        catalog->lock_holder[size] = '\0';
        catalog->lock_until_ms = now_ms + step->time_ms;
    }
}

static void carry_out(struct replica *replica, const struct shard_step *step)
{
    struct shard_catalog *catalog = replica->shards->catalog;
    struct catalog_answer answer = {.request = step->request};
    if (shard_catalog_answer(catalog, step->request) != NULL) {
        return;
    }
    if (step->type == STEP_PLAN) {
        plan(catalog, step, &answer);
    } else if (step->type == STEP_CANCEL) {
        cancel(catalog, step->move, &answer);
    } else if (step->type == STEP_REMOVE) {
        remove_shard(catalog, step->shard, &answer);
    } else if (step->type == STEP_DRAIN) {
        mark_drained(catalog, step->shard, &answer);
    } else {
        lock(catalog, step, keyspace_clock(replica->keyspace), &answer);
    }
    if (catalog->answers_count == CATALOG_ANSWERS) {
        catalog->answers_count--;
        memmove(catalog->answers, catalog->answers + 1, catalog->answers_count * sizeof(answer));
    }
    catalog->answers[catalog->answers_count++] = answer;
    catalog_publish(replica);
}

/* ---- A copy in another shard ---- */

/* Whether a catalog was sent before a STEP_FENCE that this shard has applied. */
static bool lacks_replacement(const struct shard_catalog *catalog, const struct shard_catalog *own)
{
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        if (catalog->shards[i].replacement.generation < own->shards[i].replacement.generation &&
            shard_id_equals(&catalog->shards[i].id, &own->shards[i].id)) {
            return true;
        }
    }
    return false;
}

/* Updates the state for a catalog. False: the catalog is not for this shard. */
static bool follow(struct replica *replica, const struct shard_id *cluster,
                   const struct shard_catalog *catalog, uint32_t listed)
{
    struct shard_state *state = &replica->shards->state;
    uint32_t number = listed != SHARD_FIRST && catalog->shards[listed].exists ? listed : SHARD_NONE;
    if (state->standing == SHARD_ALONE) {
        if (number == SHARD_NONE || shard_join_has_keys(replica)) {
            return false;
        }
        *state =
            (struct shard_state){.cluster = *cluster, .standing = SHARD_MEMBER, .number = number};
        if (replica->has_started) {
            logger_log(LOGGER_NOTICE, "this cluster is now shard %u", number);
        }
    } else if (state->standing == SHARD_REMOVED || state->number == SHARD_FIRST ||
               !shard_id_equals(cluster, &state->cluster) ||
               catalog->version <= replica->shards->catalog->version ||
               lacks_replacement(catalog, replica->shards->catalog)) {
        return false;
    } else if (number == state->number || number == SHARD_FIRST ||
               slot_set_count(&state->owned) > 0) {
        return number == state->number;
    } else if (number != SHARD_NONE) {
        state->number = number; /* It was removed, and a repeated JOIN has registered it again. */
    } else {
        const struct shard_id *id = &replica->shards->catalog->shards[state->number].id;
        state->standing = SHARD_REMOVED;
        if (shard_catalog_find_replaced(catalog, id) == SHARD_NONE) {
            logger_log(
                LOGGER_WARNING,
                "shard %u was removed from its cluster: stop its nodes, and delete their data",
                state->number);
        }
    }
    replica->shards->losses++;
    shard_store_state(replica);
    return true;
}

bool catalog_has_conflict(const struct replica *replica)
{
    const struct shard_catalog *catalog = replica->shards->catalog;
    const struct shard_state *state = &replica->shards->state;
    return state->standing == SHARD_MEMBER &&
           shard_catalog_move_of(catalog, state->number) == NULL &&
           (state->move.phase == MOVE_FROZEN || memcmp(&catalog->shards[state->number].slots,
                                                       &state->owned, sizeof(state->owned)) != 0);
}

static void compare_slots(const struct replica *replica)
{
    const struct shard_state *state = &replica->shards->state;
    if (replica->has_started && catalog_has_conflict(replica)) {
        logger_log(LOGGER_ERROR,
                   "shard %u owns other slots than the catalog lists for it, because a recovery "
                   "from quorum loss has lost part of a move. Restore all shards from a backup; "
                   "see docs/recovery.md",
                   state->number);
    }
}

static void take_copy(struct replica *replica, const struct shard_step *step)
{
    struct shards *shards = replica->shards;
    struct bytes_reader reader = bytes_reader_of(step->bytes);
    struct shard_id cluster;
    shard_id_decode(&reader, &cluster);
    uint64_t hash_seed = bytes_get_u64(&reader);
    struct shard_catalog *catalog =
        shard_catalog_decode(bytes_get_bytes(&reader, bytes_left(&reader)));
    if (catalog == NULL || !follow(replica, &cluster, catalog, step->shard)) {
        shard_catalog_destroy(catalog);
        return;
    }
    if (shards->catalog == NULL) {
        catalog_adopt_hash_seed(replica, hash_seed);
    }
    shard_catalog_destroy(shards->catalog);
    shards->catalog = catalog;
    shard_store_catalog(replica);
    move_apply_catalog(replica);
    compare_slots(replica);
}

void catalog_apply(struct replica *replica, const struct shard_step *step)
{
    const struct shards *shards = replica->shards;
    if (step->type == STEP_CATALOG) {
        take_copy(replica, step);
    } else if (shards->state.number != SHARD_FIRST) {
        return;
    } else if (step->type == STEP_REGISTER || step->type == STEP_ROSTER) {
        record_shard(replica, step);
    } else if (shards->catalog != NULL && step->type == STEP_END) {
        end_move(replica, step);
    } else if (shards->catalog != NULL) {
        carry_out(replica, step);
    }
}
