/* replace_plan.c -- the slots of the new shard, their data, and the transactions in doubt. */
#include "replica/replace/replace_internal.h"

#include "base/min_max.h"
#include "replica/call/call_restore.h"
#include "replica/resources/cold_limit.h"

const struct saved_shard *replace_own_saved(const struct replace *replace)
{
    for (uint32_t i = 0; i < replace->saved_count; i++) {
        const struct shard_state *state = &replace->saved[i].state;
        if (state->number == replace->shard &&
            shard_id_equals(&state->cluster, &replace->cluster)) {
            return &replace->saved[i];
        }
    }
    return NULL;
}

uint64_t replace_accepted_move(const struct replace *replace)
{
    const struct saved_shard *own = replace_own_saved(replace);
    return own != NULL && own->state.move.phase == MOVE_ACCEPTED ? own->state.move.number : 0;
}

/* ---- Slots ---- */

/* The same before and after the fence. A partner that is lost too has the move rolled back. */
static bool completes(const struct replace *replace, const struct catalog_move *move)
{
    const struct replacement_report *partner =
        replace->survivors[move->from == replace->shard ? move->to : move->from];
    if (partner == NULL || partner->state.move.number != move->number) {
        return false;
    }
    const enum move_phase phase = partner->state.move.phase;
    return phase == MOVE_ACCEPTED || phase == MOVE_RELEASED ||
           (phase == MOVE_FROZEN && replace_accepted_move(replace) == move->number);
}

void replace_find_slots(const struct replace *replace, struct slot_set *out)
{
    const struct shard_catalog *catalog = replace_newest(replace)->catalog;
    const struct catalog_move *move = shard_catalog_move_of(catalog, replace->shard);
    *out = catalog->shards[replace->shard].slots;
    if (move != NULL && completes(replace, move)) {
        (move->to == replace->shard ? slot_set_add : slot_set_remove)(out, &move->slots);
    }
}

const struct catalog_move *replace_find_lost_move(const struct replace *replace,
                                                  struct shard_id *target_group)
{
    const struct catalog_move *move =
        shard_catalog_move_of(replace_newest(replace)->catalog, replace->shard);
    if (move == NULL || move->from != replace->shard) {
        return NULL;
    }
    const struct replacement_report *target = replace->survivors[move->to];
    if (target == NULL) {
        *target_group = (struct shard_id){{0}};
        return move;
    }
    /* The nodes that replace a target begin with the move cancelled. */
    const struct move_report *report = &target->state.move;
    const bool is_cancelled = report->number == move->number && report->phase == MOVE_REJECTED &&
                              report->outcome == MOVE_CANCELLED;
    *target_group = replace_latest(replace, move->to).lost_group;
    return is_cancelled && !shard_id_is_zero(target_group) ? move : NULL;
}

void replace_plan_slots(struct replace *replace)
{
    struct replace_plan *plan = &replace->plan;
    const struct catalog_move *move =
        shard_catalog_move_of(replace_newest(replace)->catalog, replace->shard);
    if (move != NULL) { /* otherwise shard 0 may have ended the one of an earlier plan */
        plan->move = *move;
        plan->completes_move = completes(replace, move);
    }
    replace_find_slots(replace, &plan->slots);
    plan->empty_slots = plan->slots;
    for (uint32_t i = 0; i < replace->saved_count; i++) {
        slot_set_remove(&plan->empty_slots, &replace->saved[i].state.owned);
    }
}

void replace_slots_from(const struct replace *replace, const struct saved_shard *saved,
                        struct slot_set *out)
{
    struct slot_set absent = *out = replace->plan.slots;
    slot_set_remove(&absent, &saved->state.owned);
    slot_set_remove(out, &absent);
    for (const struct saved_shard *earlier = replace->saved; earlier < saved; earlier++) {
        slot_set_remove(out, &earlier->state.owned);
    }
}

bool replace_visit(struct replace *replace, const struct saved_shard *saved,
                   const struct saved_visitor *visitor)
{
    struct slot_set slots;
    replace_slots_from(replace, saved, &slots);
    if (slot_set_count(&slots) == 0 && saved != replace_own_saved(replace)) {
        return true;
    }
    buf_clear(&replace->error);
    if (saved_shard_visit(saved, &slots, visitor) == RESULT_OK) {
        return true;
    }
    return buf_size(&replace->error) == 0 &&
           replace_fail(replace,
                        "the saved data of shard %u cannot be read. Check it with quorumctl "
                        "verify, or use another backup",
                        saved->state.number);
}

/* ---- Data and transactions ---- */

struct inventory {
    struct replace *replace;
    struct slot_set lockable; /* the slots whose keys come from the lost shard's own state */
    struct buf locks;         /* names of those that are restored */
};

static enum result count_keys(void *context, struct keyspace *keyspace)
{
    struct replace *replace = ((struct inventory *)context)->replace;
    struct replace_plan *plan = &replace->plan;
    const struct replacement_report *newest = replace_newest(replace);
    plan->has_maxdata = newest != NULL && newest->maxdata_bytes != 0;
    plan->memory_bytes +=
        plan->has_maxdata ? cold_limit_least_bytes(keyspace) : keyspace_lasting_bytes(keyspace);
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        plan->keys += keyspace_keys_count(keyspace, i);
    }
    return RESULT_OK;
}

static uint64_t find_extensions(const struct replace *replace, struct slice lock)
{
    uint64_t count = 0;
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        if (replace->survivors[i] != NULL) {
            count = max_u64(count, replacement_report_extensions(replace->survivors[i], lock));
        }
    }
    return count;
}

static void keep_call_row(void *context, const struct state_row *row)
{
    struct inventory *inventory = context;
    const bool is_lock = row->key.bytes[0] == CALL_ROW_LOCK;
    const struct slice name = slice_of(row->key.bytes + 1, REPLACEMENT_NAME_BYTES);
    if (!is_lock || calls_may_restore_lock(row->value, &inventory->lockable,
                                           find_extensions(inventory->replace, name))) {
        buf_append_slice(&inventory->locks, is_lock ? name : slice_of(NULL, 0));
        bytes_put_slice(&inventory->replace->call_rows, row->key);
        bytes_put_slice(&inventory->replace->call_rows, row->value);
    }
}

/* Adds the names that no earlier survivor has listed. */
static void merge_names(struct buf *all, struct slice names)
{
    for (size_t at = 0; at < names.size; at += REPLACEMENT_NAME_BYTES) {
        const struct slice name = slice_of(names.bytes + at, REPLACEMENT_NAME_BYTES);
        if (!replacement_names_have(buf_slice(all), name)) {
            buf_append_slice(all, name);
        }
    }
}

static void count_transactions(struct replace *replace, const struct inventory *inventory)
{
    struct buf awaited = {0};
    struct buf owed = {0};
    struct buf records = {0};
    struct buf rows = {0};
    replace_rebuild_records(replace, &records, &rows);
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        if (replace->survivors[i] != NULL) {
            merge_names(&awaited, buf_slice(&replace->survivors[i]->awaited));
            merge_names(&owed, buf_slice(&replace->survivors[i]->owed));
        }
    }
    const uint64_t decided = replacement_names_common(buf_slice(&awaited), buf_slice(&records));
    const uint64_t locked =
        replacement_names_common(buf_slice(&owed), buf_slice(&inventory->locks));
    replace->plan.transactions = (struct replace_transactions){
        .finished = decided + locked,
        .undecided = buf_size(&awaited) / REPLACEMENT_NAME_BYTES - decided,
        .unrecorded = buf_size(&inventory->locks) / REPLACEMENT_NAME_BYTES - locked,
        .lost_shares = buf_size(&owed) / REPLACEMENT_NAME_BYTES - locked};
    buf_deinit(&awaited);
    buf_deinit(&owed);
    buf_deinit(&records);
    buf_deinit(&rows);
}

/* The catalog is wrong if a recovery from quorum loss has lost steps of a move. */
static bool check_owners(struct replace *replace)
{
    const struct replace_plan *plan = &replace->plan;
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        if (replace->survivors[i] == NULL) {
            continue;
        }
        struct slot_set owned = replace->survivors[i]->state.owned;
        if (plan->completes_move && plan->move.from == i) {
            slot_set_remove(&owned, &plan->move.slots);
        }
        if (slot_set_overlaps(&owned, &plan->slots)) {
            return replace_fail(replace,
                                "shard %u owns slots that the catalog lists for shard %u. "
                                "Restore all shards from a backup; see docs/recovery.md",
                                i, replace->shard);
        }
    }
    return true;
}

bool replace_plan(struct replace *replace)
{
    const struct saved_shard *own = replace_own_saved(replace);
    struct inventory inventory = {.replace = replace};
    replace->plan = (struct replace_plan){.keys = 0};
    buf_clear(&replace->call_rows);
    replace_plan_slots(replace);
    if (own != NULL) {
        replace_slots_from(replace, own, &inventory.lockable);
    }
    bool is_read = check_owners(replace);
    for (uint32_t i = 0; is_read && i < replace->saved_count; i++) {
        const struct saved_visitor visitor = {&inventory, count_keys,
                                              &replace->saved[i] == own ? keep_call_row : NULL};
        is_read = replace_visit(replace, &replace->saved[i], &visitor);
    }
    count_transactions(replace, &inventory);
    buf_deinit(&inventory.locks);
    return is_read;
}
