/* shard_plan.c -- see shard_plan.h. */
#include "cli/shard/shard_plan.h"

#include "base/mem.h"
#include "base/min_max.h"

/* ---- Sets of slots ---- */

struct slot_set shard_plan_lowest(const struct slot_set *slots, uint32_t count)
{
    struct slot_set lowest = {{0}};
    struct slot_range range;
    for (uint32_t at = 0; count > 0 && slot_set_next_range(slots, at, &range);
         at = range.last + 1) {
        range.last = (uint32_t)min_u64(range.last, (uint64_t)range.first + count - 1);
        slot_set_add_range(&lowest, range);
        count -= range.last - range.first + 1;
    }
    return lowest;
}

struct slot_set shard_plan_common(const struct slot_set *slots, const struct slot_set *other)
{
    struct slot_set common = *slots;
    struct slot_set only = *slots;
    slot_set_remove(&only, other);
    slot_set_remove(&common, &only);
    return common;
}

/* ---- Moves ---- */

/* Splits the slots into the fewest moves of equal size. The part next to the target's own slots
 * goes first, so that an interrupted plan leaves no gap. */
static void add_moves(const struct ctl_shard *source, const struct ctl_shard *target,
                      struct slot_set slots, struct shard_plan *out)
{
    uint32_t count = slot_set_count(&slots);
    uint32_t owned = slot_set_count(&source->slots);
    struct slot_range first = {0, 0};
    bool is_upward = slot_set_next_range(&slots, 0, &first) &&
                     (first.first == 0 || slot_set_has(&target->slots, first.first - 1));
    for (uint32_t parts = (count + SHARD_PLAN_SLOTS_MAX - 1) / SHARD_PLAN_SLOTS_MAX; parts > 0;
         parts--) {
        uint32_t size = count / parts;
        struct slot_set part = shard_plan_lowest(&slots, is_upward ? size : count - size);
        if (!is_upward) {
            struct slot_set lower = part;
            part = slots;
            slot_set_remove(&part, &lower);
        }
        out->moves = mem_grow(out->moves, out->count, &out->capacity, sizeof(*out->moves));
        out->moves[out->count++] =
            (struct planned_move){.from = source->number,
                                  .to = target->number,
                                  .slots = part,
                                  .keys = source->keys * size / owned,
                                  .bytes = source->memory_bytes * size / owned};
        slot_set_remove(&slots, &part);
        count -= size;
    }
}

/* ---- Giving each shard its share ---- */

/* A shard as the moves planned so far leave it. */
struct account {
    const struct ctl_shard *shard;
    struct slot_set slots;
    uint32_t count;
    uint32_t share; /* the count that it should reach */
};

/* Slots at one end of a giver's range. A higher score leaves fewer ranges. */
struct offer {
    struct slot_range range;
    int score;
};

static bool borders_below(const struct slot_set *slots, struct slot_range range)
{
    return range.first > 0 && slot_set_has(slots, range.first - 1);
}

static bool borders_above(const struct slot_set *slots, struct slot_range range)
{
    return range.last + 1 < HASH_SLOTS && slot_set_has(slots, range.last + 1);
}

static struct offer find_offer(const struct account *giver, const struct account *taker,
                               uint32_t count)
{
    struct offer best = {.score = -1};
    struct slot_range range;
    for (uint32_t at = 0; slot_set_next_range(&giver->slots, at, &range); at = range.last + 1) {
        bool is_whole = range.last - range.first < count;
        struct slot_range part = range;
        if (!is_whole && borders_below(&taker->slots, range)) {
            part.last = range.first + count - 1;
        } else if (!is_whole) {
            part.first = range.last - count + 1;
        }
        int score = 2 * (borders_below(&taker->slots, part) + borders_above(&taker->slots, part)) +
                    is_whole;
        best = score >= best.score ? (struct offer){part, score} : best;
    }
    return best;
}

static void hand_over(struct account *giver, struct account *taker, struct shard_plan *out)
{
    uint32_t count = (uint32_t)min_u64(giver->count - giver->share, taker->share - taker->count);
    struct slot_set slots = {{0}};
    giver->count -= count;
    taker->count += count;
    while (count > 0) {
        struct slot_range range = find_offer(giver, taker, count).range;
        slot_set_add_range(&slots, range);
        slot_set_add_range(&taker->slots, range);
        slot_set_remove(&giver->slots, &slots);
        count -= range.last - range.first + 1;
    }
    add_moves(giver->shard, taker->shard, slots, out);
}

/* Neighbours are paired first. Among equal pairs the highest numbers win, and they get the highest
 * slots, so that a new cluster's ranges are in the order of its shards. */
static void settle(struct account *accounts, uint32_t count, struct shard_plan *out)
{
    for (;;) {
        struct account *giver = NULL;
        struct account *taker = NULL;
        int best = -1;
        for (uint32_t pair = 0; pair < count * count; pair++) {
            struct account *from = &accounts[pair / count];
            struct account *to = &accounts[pair % count];
            int score = from->count > from->share && to->count < to->share
                            ? find_offer(from, to, 1).score / 2
                            : -1;
            if (score >= 0 && score >= best) {
                best = score;
                giver = from;
                taker = to;
            }
        }
        if (giver == NULL) {
            return;
        }
        hand_over(giver, taker, out);
    }
}

/* The caller frees the result. Each share is what the shard has now. */
static struct account *open_accounts(const struct ctl_shards *shards, uint64_t excluded,
                                     uint32_t *count)
{
    struct account *accounts = mem_alloc_zeroed(shards->count + 1, sizeof(*accounts));
    *count = 0;
    for (uint32_t i = 0; i < shards->count; i++) {
        const struct ctl_shard *shard = &shards->shards[i];
        uint32_t slots = slot_set_count(&shard->slots);
        if ((excluded >> shard->number & 1) == 0) {
            accounts[(*count)++] = (struct account){shard, shard->slots, slots, slots};
        }
    }
    return accounts;
}

void shard_plan_even(const struct ctl_shards *shards, uint64_t excluded, struct shard_plan *out)
{
    uint32_t count;
    uint32_t total = 0;
    struct account *accounts = open_accounts(shards, excluded, &count);
    for (uint32_t i = 0; i < count; i++) {
        total += accounts[i].count;
    }
    /* The shards that have the most keep the remainder. */
    for (uint32_t i = 0; i < count; i++) {
        uint32_t rank = 0;
        for (uint32_t j = 0; j < count; j++) {
            rank += accounts[j].count > accounts[i].count ||
                    (accounts[j].count == accounts[i].count && j < i);
        }
        accounts[i].share = total / count + (rank < total % count);
    }
    settle(accounts, count, out);
    mem_free(accounts);
}

void shard_plan_drain(const struct ctl_shards *shards, uint32_t number, uint64_t excluded,
                      struct shard_plan *out)
{
    uint32_t count;
    struct account *accounts = open_accounts(shards, excluded & ~(UINT64_C(1) << number), &count);
    struct account *drained = NULL;
    for (uint32_t i = 0; i < count; i++) {
        drained = accounts[i].shard->number == number ? &accounts[i] : drained;
    }
    while (drained != NULL && drained->share > 0) {
        struct account *least = NULL;
        for (struct account *other = accounts; other < accounts + count; other++) {
            if (other != drained && (least == NULL || other->share < least->share)) {
                least = other;
            }
        }
        if (least == NULL) {
            break;
        }
        least->share++;
        drained->share--;
    }
    settle(accounts, count, out);
    mem_free(accounts);
}

void shard_plan_move(const struct ctl_shards *shards, const struct slot_set *slots, uint32_t to,
                     struct shard_plan *out)
{
    const struct ctl_shard *target = ctl_shards_find(shards, to);
    for (uint32_t i = 0; i < shards->count && target != NULL; i++) {
        const struct ctl_shard *source = &shards->shards[i];
        if (source != target) {
            add_moves(source, target, shard_plan_common(slots, &source->slots), out);
        }
    }
}

struct shard_plan_totals shard_plan_totals(const struct shard_plan *plan)
{
    struct shard_plan_totals totals = {0, 0, 0};
    for (uint32_t i = 0; i < plan->count; i++) {
        totals.slots += slot_set_count(&plan->moves[i].slots);
        totals.keys += plan->moves[i].keys;
        totals.bytes += plan->moves[i].bytes;
    }
    return totals;
}

void shard_plan_release(struct shard_plan *plan)
{
    mem_free(plan->moves);
    *plan = (struct shard_plan){.count = 0};
}
