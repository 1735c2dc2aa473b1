/* replace_run.c -- has the survivors and the new group log the steps of a replacement. */
#include "replica/replace/replace_internal.h"

#include "base/level.h"
#include "base/mem.h"
#include "base/min_max.h"

/* The lost shard 0 may have sent later versions to a shard that no survivor knows. */
#define CATALOG_VERSION_JUMP (UINT64_C(1) << 20)

enum { SETTLE_MS_MAX = 60000 };

/* ---- Fencing ---- */

static struct catalog_replacement make_claim(const struct replace *replace)
{
    const struct catalog_replacement latest = replace_latest(replace, replace->shard);
    const struct saved_shard *own = replace_own_saved(replace);
    if (latest.is_pending && shard_id_equals(&latest.group, &replace->group->group)) {
        return latest;
    }
    uint64_t generation = max_u64(latest.generation, 1);
    uint64_t token = own == NULL ? 0 : own->index + own->state.token_offset;
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        const struct replacement_report *report = replace->survivors[i];
        token = max_u64(token, replace_latest(replace, i).token);
        if (report != NULL) {
            const struct shard_record *record = &report->generations.records[replace->shard];
            generation = max_u64(generation, record->position.generation.number);
            token = max_u64(token, report->token);
        }
    }
    return (struct catalog_replacement){.generation = generation + 1,
                                        .group = replace->group->group,
                                        .lost_group = replace_lost_group(replace),
                                        .token = token + REPLACEMENT_TOKEN_JUMP,
                                        .is_pending = true};
}

static bool fence_one(struct replace *replace, uint32_t shard, struct catalog_replacement *claim)
{
    struct buf bytes = {0};
    catalog_replacement_encode(claim, &bytes);
    shard_roster_encode(&replace->group->roster, &bytes);
    const bool is_sent = replace_send(replace, shard,
                                      (struct shard_step){.type = STEP_FENCE,
                                                          .move = replace_accepted_move(replace),
                                                          .bytes = buf_slice(&bytes)});
    buf_deinit(&bytes);
    if (!is_sent) {
        return false;
    }
    const struct catalog_replacement *winner =
        &replace->survivors[shard]->catalog->shards[replace->shard].replacement;
    if (winner->generation != claim->generation ||
        !shard_id_equals(&winner->group, &claim->group)) {
        return replace_fail(replace,
                            "shard %u has not accepted these nodes: another run has replaced "
                            "shard %u first, or they have got slots. Check quorumctl shards",
                            shard, replace->shard);
    }
    claim->token = winner->token; /* another run for the same nodes may have been first */
    return true;
}

/* A fence's report may have a newer catalog, with further shards. */
static bool fence_all(struct replace *replace)
{
    struct catalog_replacement claim = make_claim(replace);
    replace_note(replace, REPLACE_FENCES, 0);
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        if (replace->survivors[i] != NULL && !fence_one(replace, i, &claim)) {
            return false;
        }
    }
    for (uint32_t shard; (shard = replace_find_unasked(replace)) != SHARD_NONE;) {
        if (!fence_one(replace, shard, &claim)) {
            return false;
        }
    }
    /* Until the last fence, the old nodes could finish a transaction whose other locks are newer
     * than their shards' reports. Unlike a mere report, that of a step cannot be outdated. */
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        if (replace->survivors[i] != NULL && replace->survivors[i]->level >= LEVEL_RECEIPTS &&
            !fence_one(replace, i, &claim)) {
            return false;
        }
    }
    return true;
}

/* ---- Adoption ---- */

static void describe_state(const struct replace *replace, struct shard_state *state)
{
    const struct catalog_move *move =
        shard_catalog_move_of(replace_newest(replace)->catalog, replace->shard);
    const bool is_done = replace->plan.completes_move;
    *state = (struct shard_state){.cluster = replace->cluster,
                                  .standing = SHARD_MEMBER,
                                  .number = replace->shard,
                                  .owned = replace->plan.slots,
                                  .token_offset = replace_latest(replace, replace->shard).token};
    if (move == NULL) {
        return;
    }
    const bool is_source = move->from == replace->shard;
    state->move =
        (struct move_report){.number = move->number,
                             .phase = is_source ? (is_done ? MOVE_RELEASED : MOVE_THAWED)
                                                : (is_done ? MOVE_ACCEPTED : MOVE_REJECTED),
                             .outcome = is_done ? MOVE_DONE : MOVE_CANCELLED};
    state->move_partner = is_source ? move->to : move->from;
    state->move_slots = move->slots;
}

static void describe_generations(const struct replace *replace, struct shard_generations *out)
{
    const struct replacement_report *newest = replace_newest(replace);
    const struct catalog_replacement own = replace_latest(replace, replace->shard);
    *out = (struct shard_generations){.own = {own.generation, own.group, 0},
                                      .rejection = REJECTION_UNOPENED};
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        if (replace->survivors[i] != NULL) {
            out->records[i] =
                (struct shard_record){newest->catalog->shards[i].id,
                                      {.generation = replace->survivors[i]->generations.own}};
        }
    }
}

static bool adopt(struct replace *replace)
{
    const struct replacement_report *newest = replace_newest(replace);
    struct adoption *adoption = mem_alloc_zeroed(1, sizeof(*adoption));
    struct buf bytes = {0};
    shard_catalog_encode(newest->catalog, &bytes);
    adoption->catalog = shard_catalog_decode(buf_slice(&bytes));
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) { /* shard 0 may not have spread an earlier fence */
        adoption->catalog->shards[i].replacement = replace_latest(replace, i);
    }
    adoption->catalog->version += replace->shard == SHARD_FIRST ? CATALOG_VERSION_JUMP : 0;
    adoption->hash_seed = newest->hash_seed;
    describe_state(replace, &adoption->state);
    describe_generations(replace, &adoption->generations);
    buf_clear(&bytes);
    adoption_encode(adoption, replace->group->level, &bytes);
    const bool is_sent = replace_send(replace, REPLACE_NEW_GROUP,
                                      (struct shard_step){.type = STEP_ADOPT,
                                                          .request = replace->is_forced,
                                                          .bytes = buf_slice(&bytes)});
    buf_deinit(&bytes);
    shard_catalog_destroy(adoption->catalog);
    mem_free(adoption);
    return is_sent &&
           (replace_is_adopted(replace) ||
            replace_fail(replace, "the new nodes have changed meanwhile. Run the command again"));
}

/* ---- Definitions ---- */

/* A copy of the same version may have been reduced for a lower feature level. */
static bool has_more_definitions(const struct replacement_report *a,
                                 const struct replacement_report *b)
{
    return a->state.definitions != b->state.definitions
               ? a->state.definitions > b->state.definitions
               : a->definitions_level > b->definitions_level;
}

/* Shard 0, or else the survivor that has got the most from it. */
static uint32_t find_definitions(const struct replace *replace)
{
    uint32_t best = SHARD_NONE;
    for (uint32_t i = 0; i < LIMIT_SHARDS && best != SHARD_FIRST; i++) {
        const struct replacement_report *report = replace->survivors[i];
        if (report != NULL &&
            (best == SHARD_NONE || has_more_definitions(report, replace->survivors[best]))) {
            best = i;
        }
    }
    return best;
}

static bool copy_definitions(struct replace *replace)
{
    const uint32_t source = find_definitions(replace);
    struct buf state = {0};
    struct buf before = {0};
    struct buf step = {0};
    bool is_well = true;
    do {
        buf_clear(&before);
        buf_append_slice(&before, buf_slice(&state));
        buf_clear(&state);
        buf_clear(&step);
        shard_state_encode(&replace->group->state, &state);
        if (slice_equals(buf_slice(&state), buf_slice(&before))) {
            is_well = replace_fail(replace,
                                   "the new nodes do not take the users and functions of "
                                   "shard %u. Start them with the version of that shard",
                                   source);
        }
        is_well = is_well &&
                  replace_ask(replace, source, "DEFINITIONS", buf_slice(&state), &step) &&
                  (buf_size(&step) == 0 ||
                   replace_send_bytes(replace, REPLACE_NEW_GROUP, buf_slice(&step)));
    } while (is_well && buf_size(&step) > 0);
    buf_deinit(&state);
    buf_deinit(&before);
    buf_deinit(&step);
    return is_well;
}

/* ---- Opening ---- */

/* The definitions come first, because they have the users and maxmemory. They may change during a
 * long load, so they also come last. */
static bool fill_and_open(struct replace *replace)
{
    struct load_progress loaded;
    replace_note(replace, REPLACE_LOADS, 0);
    if (!copy_definitions(replace) || !replace_load(replace, &loaded) ||
        !copy_definitions(replace)) {
        return false;
    }
    replace_note(replace, REPLACE_OPENS, 0);
    return replace_send(replace, REPLACE_NEW_GROUP,
                        (struct shard_step){.type = STEP_OPEN,
                                            .index = replace->group->generations.own.number,
                                            .chunk = loaded.chunks,
                                            .request = loaded.hash}) &&
           (replace_is_open(replace) ||
            replace_fail(replace,
                         "another run has changed the data of the new nodes. Stop it, and run "
                         "this command again"));
}

static bool is_settled(const struct replace *replace, const struct replacement_report *report,
                       const struct buf earlier[2])
{
    const struct catalog_move *move = shard_catalog_move_of(report->catalog, replace->shard);
    const uint32_t partner = move == NULL ? 0 : move->from + move->to - replace->shard;
    const bool awaits_move = move != NULL && move->number == replace->plan.move.number &&
                             (replace->also_lost >> partner & 1) == 0;
    return !report->catalog->shards[replace->shard].replacement.is_pending && !awaits_move &&
           report->silent_ms != UINT64_MAX &&
           replacement_names_common(buf_slice(&report->awaited), buf_slice(&earlier[0])) == 0 &&
           replacement_names_common(buf_slice(&report->owed), buf_slice(&earlier[1])) == 0;
}

static bool await_survivor(struct replace *replace, uint32_t shard, uint64_t until_ms)
{
    struct buf earlier[2] = {{0}, {0}};
    bool is_well = true;
    buf_append_slice(&earlier[0], buf_slice(&replace->survivors[shard]->awaited));
    /* A record stays until all its participants have finished. */
    if (replace->also_lost == 0) {
        buf_append_slice(&earlier[1], buf_slice(&replace->survivors[shard]->owed));
    }
    while (is_well && !is_settled(replace, replace->survivors[shard], earlier)) {
        if (replace->host.pause(replace->host.context) > until_ms) {
            is_well = replace_fail(
                replace,
                "the new nodes have the data, but shard %u does not hear from them. They need "
                "the cluster's secret or certificates, and all nodes must reach each other's Raft "
                "ports. Their logs name the cause",
                shard);
        }
        is_well = is_well && replace_refresh(replace, shard);
    }
    buf_deinit(&earlier[0]);
    buf_deinit(&earlier[1]);
    return is_well;
}

static bool await_all(struct replace *replace)
{
    replace_note(replace, REPLACE_SETTLES, 0);
    const uint64_t until_ms = replace->host.pause(replace->host.context) + SETTLE_MS_MAX;
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        if (replace->survivors[i] != NULL && !await_survivor(replace, i, until_ms)) {
            return false;
        }
    }
    return true;
}

/* The plan is made again only if a move has advanced since the survey. */
static bool update_plan(struct replace *replace)
{
    const struct slot_set planned = replace->plan.slots;
    replace_plan_slots(replace);
    return memcmp(&planned, &replace->plan.slots, sizeof(planned)) == 0 || replace_plan(replace);
}

bool replace_run(struct replace *replace)
{
    if (!replace_survey(replace)) {
        return false;
    }
    if (replace_is_open(replace)) {
        return await_all(replace);
    }
    /* The reports of the fences have the marks, and a state that no old node can change any more.
     */
    return fence_all(replace) && update_plan(replace) &&
           (replace_is_adopted(replace) || adopt(replace)) && fill_and_open(replace) &&
           await_all(replace);
}
