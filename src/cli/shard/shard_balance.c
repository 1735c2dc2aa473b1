/* shard_balance.c -- see shard_balance.h.
 *
 * Large slots are chosen one by one. Small ones move as ranges, which keeps the slot map short, and
 * lets the errors of their sampled weights cancel out.
 */
#include "cli/shard/shard_balance.h"

#include "base/mem.h"
#include "base/min_max.h"

enum {
    LARGE_PART = 256,      /* of the mean */
    LARGE_MIN = 128,       /* a few samples do not make a slot large */
    NEGLIGIBLE_PART = 100, /* of the mean */
    PRECISION_PART = 2000, /* of the mean; what 63 shards keep must not starve the last one */
    ROUNDS_MAX = 40,
};

/* A shard as the moves planned so far leave it. */
struct pan {
    const struct ctl_shard *shard;
    struct slot_set slots; /* its own that have not moved */
    uint64_t total;
    uint64_t largest; /* the value of its heaviest slot */
    uint64_t room;
    uint64_t tried; /* a bit for each shard to which it has offered slots */
    bool is_full;
};

/* What one shard gives to another. */
struct transfer {
    const struct shard_balance *balance;
    uint64_t mean;
    struct pan *giver;
    struct pan *taker;
    double factor; /* of the two; see find_factor */
    struct slot_set slots;
};

static bool is_uneven(const struct pan *pan, uint64_t mean)
{
    uint64_t distance = max_u64(pan->total, mean) - min_u64(pan->total, mean);
    return 100 * distance > SHARD_BALANCE_PERCENT * mean;
}

/* What a value of the giver is multiplied by when it moves to the taker. */
static double find_factor(const struct shard_balance *balance, const struct pan *giver,
                          const struct pan *taker)
{
    return balance->values == balance->weights->bytes
               ? 1
               : shard_weights_load_factor(balance->weights, giver->shard->number,
                                           taker->shard->number);
}

static uint64_t scale(uint64_t value, double factor)
{
    return (uint64_t)((double)value * factor + 0.5);
}

/* The largest value of the giver that changes neither shard by more than the amount. */
static uint64_t limit_both(const struct transfer *transfer, uint64_t amount)
{
    return min_u64(amount, scale(amount, 1 / transfer->factor));
}

/* How much the giver may still give before one of the two passes the mean. */
static uint64_t find_due(const struct transfer *transfer)
{
    return min_u64(minus_u64(transfer->giver->total, transfer->mean),
                   scale(minus_u64(transfer->mean, transfer->taker->total), 1 / transfer->factor));
}

static bool has_room(struct transfer *transfer, uint64_t bytes)
{
    transfer->taker->is_full |= bytes > transfer->taker->room;
    return bytes <= transfer->taker->room;
}

static void take(struct transfer *transfer, const struct slot_set *slots)
{
    uint64_t value = shard_weights_sum(transfer->balance->values, slots);
    slot_set_add(&transfer->slots, slots);
    slot_set_remove(&transfer->giver->slots, slots);
    transfer->giver->total -= value;
    transfer->taker->total += scale(value, transfer->factor);
    transfer->taker->room -= shard_weights_sum(transfer->balance->weights->bytes, slots);
}

/* Takes the heaviest large slot of at most value_max. False: there is none. */
static bool take_large(struct transfer *transfer, uint64_t value_max)
{
    const uint64_t *values = transfer->balance->values;
    uint64_t best = max_u64(transfer->mean / LARGE_PART, LARGE_MIN);
    uint32_t found = HASH_SLOTS;
    for (uint32_t slot = 0; slot < HASH_SLOTS; slot++) {
        if (values[slot] > best && values[slot] <= value_max &&
            slot_set_has(&transfer->giver->slots, slot) &&
            has_room(transfer, transfer->balance->weights->bytes[slot])) {
            best = values[slot];
            found = slot;
        }
    }
    if (found < HASH_SLOTS) {
        struct slot_set slots = {{0}};
        slot_set_add_range(&slots, (struct slot_range){found, found});
        take(transfer, &slots);
    }
    return found < HASH_SLOTS;
}

/* Takes the giver's highest slots, as far as they fit. */
static void take_range(struct transfer *transfer)
{
    const uint64_t *values = transfer->balance->values;
    const uint64_t *bytes = transfer->balance->weights->bytes;
    const uint64_t due = find_due(transfer);
    const uint64_t negligible = transfer->mean / NEGLIGIBLE_PART;
    struct slot_set slots = {{0}};
    uint64_t value = 0;
    uint64_t size = 0;
    uint32_t lowest = HASH_SLOTS; /* of those that add something */
    for (uint32_t slot = HASH_SLOTS; slot-- > 0 && value + transfer->mean / PRECISION_PART < due;) {
        if (slot_set_has(&transfer->giver->slots, slot) && value + values[slot] <= due) {
            if (!has_room(transfer, size + bytes[slot])) {
                break;
            }
            slot_set_add_range(&slots, (struct slot_range){slot, slot});
            value += values[slot];
            size += bytes[slot];
            lowest = values[slot] > 0 ? slot : lowest;
        }
    }
    if (value > min_u64(negligible, due / 2)) {
        struct slot_set useful = {{0}};
        slot_set_add_range(&useful, (struct slot_range){lowest, HASH_SLOTS - 1});
        slots = shard_plan_common(&slots, &useful);
        take(transfer, &slots);
    }
}

static void fill_to_mean(struct transfer *transfer)
{
    const uint64_t slack = limit_both(transfer, transfer->mean / NEGLIGIBLE_PART);
    while (find_due(transfer) > slack && take_large(transfer, find_due(transfer) + slack)) {
    }
    take_range(transfer);
}

/* A slot that takes a shard past the mean still helps if it narrows the gap between the two. */
static bool narrow_gap(struct transfer *transfer)
{
    uint64_t gap = transfer->giver->total - transfer->taker->total;
    uint64_t margin = 1 + transfer->mean * SHARD_BALANCE_PERCENT / 100;
    return take_large(transfer, (uint64_t)((double)gap / (1 + transfer->factor))) ||
           take_large(transfer, limit_both(transfer, minus_u64(gap, margin)));
}

/* Finds the untried pair with the widest gap across the mean. False: there is none. */
static bool choose_pair(struct pan *pans, uint32_t count, struct transfer *transfer)
{
    uint64_t widest = 0;
    for (uint32_t pair = 0; pair < count * count; pair++) {
        struct pan *giver = &pans[pair / count];
        struct pan *taker = &pans[pair % count];
        if (giver->total > transfer->mean && taker->total < transfer->mean &&
            giver->total - taker->total > widest &&
            (giver->tried >> taker->shard->number & 1) == 0 &&
            (is_uneven(giver, max_u64(transfer->mean, giver->largest)) ||
             is_uneven(taker, transfer->mean))) {
            widest = giver->total - taker->total;
            transfer->giver = giver;
            transfer->taker = taker;
            transfer->factor = find_factor(transfer->balance, giver, taker);
        }
    }
    return widest > 0;
}

static void add_transfers(struct pan *pans, uint32_t count, struct transfer *transfer,
                          bool may_pass_mean, struct shard_plan *out)
{
    for (uint32_t i = 0; i < count; i++) {
        pans[i].tried = 0;
    }
    while (choose_pair(pans, count, transfer)) {
        transfer->slots = (struct slot_set){{0}};
        if (!may_pass_mean) {
            fill_to_mean(transfer);
        }
        if (!may_pass_mean || !narrow_gap(transfer)) {
            transfer->giver->tried |= UINT64_C(1) << transfer->taker->shard->number;
        }
        shard_plan_add(transfer->giver->shard, transfer->taker->shard, transfer->balance->weights,
                       transfer->slots, out);
    }
}

/* A slot is too heavy if its shard is, and the lightest shard would be so with it. */
static void judge(const struct shard_balance *balance, const struct pan *pans, uint32_t count,
                  struct shard_balance_result *result)
{
    const struct pan *lightest = pans;
    for (const struct pan *pan = pans; pan < pans + count; pan++) {
        lightest = pan->total < lightest->total ? pan : lightest;
        result->totals[pan->shard->number] = pan->total;
        result->uneven |= (uint64_t)is_uneven(pan, result->mean) << pan->shard->number;
        result->full |= (uint64_t)pan->is_full << pan->shard->number;
    }
    const uint64_t allowed = result->mean + result->mean * SHARD_BALANCE_PERCENT / 100;
    for (const struct pan *pan = pans; pan < pans + count; pan++) {
        const double factor = find_factor(balance, pan, lightest);
        for (uint32_t slot = 0; pan->total > allowed && slot < HASH_SLOTS; slot++) {
            if (slot_set_has(&pan->slots, slot) &&
                lightest->total + scale(balance->values[slot], factor) > allowed) {
                slot_set_add_range(&result->heavy, (struct slot_range){slot, slot});
            }
        }
    }
}

static uint64_t find_largest(const uint64_t *values, const struct slot_set *slots)
{
    uint64_t largest = 0;
    for (uint32_t slot = 0; slot < HASH_SLOTS; slot++) {
        largest = values[slot] > largest && slot_set_has(slots, slot) ? values[slot] : largest;
    }
    return largest;
}

/* A shard with a slot that is too heavy cannot come down to the mean, so the others cannot all
 * reach it. Returns the mean that they can reach, if such shards keep only their heaviest slot. */
static uint64_t find_reachable_mean(const struct pan *pans, uint32_t count, uint64_t total)
{
    uint64_t mean = total / max_u64(count, 1);
    for (uint32_t round = 0; round < count; round++) {
        uint64_t rest = total;
        uint32_t others = count;
        for (const struct pan *pan = pans; pan < pans + count; pan++) {
            if (pan->largest > mean + mean * SHARD_BALANCE_PERCENT / 100) {
                rest = minus_u64(rest, pan->largest);
                others--;
            }
        }
        mean = others == 0 ? mean : rest / others;
    }
    return mean;
}

/* Sets the pans to the shards as they are, and returns their count. */
static uint32_t fill_pans(const struct shard_balance *balance, struct pan *pans)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < balance->shards->count; i++) {
        const struct ctl_shard *shard = &balance->shards->shards[i];
        if ((balance->excluded >> shard->number & 1) == 0) {
            pans[count++] = (struct pan){.shard = shard,
                                         .slots = shard->slots,
                                         .total = shard_weights_sum(balance->values, &shard->slots),
                                         .largest = find_largest(balance->values, &shard->slots),
                                         .room = shard_weights_room(balance->weights, shard)};
        }
    }
    return count;
}

static uint64_t sum_pans(const struct pan *pans, uint32_t count)
{
    uint64_t total = 0;
    for (uint32_t i = 0; i < count; i++) {
        total += pans[i].total;
    }
    return total;
}

/* Moves between shards with different numbers of nodes change the mean load. So each round plans
 * from the start, for the mean that the previous plan has led to, until that stays the same. */
void shard_balance_plan(const struct shard_balance *balance, struct shard_plan *out,
                        struct shard_balance_result *result)
{
    struct pan *pans = mem_alloc_zeroed(balance->shards->count + 1, sizeof(*pans));
    const uint32_t count = fill_pans(balance, pans);
    uint64_t total = sum_pans(pans, count);
    for (int round = 1;; round++) {
        const uint64_t assumed = total;
        struct transfer transfer = {.balance = balance,
                                    .mean = find_reachable_mean(pans, count, assumed)};
        add_transfers(pans, count, &transfer, false, out);
        total = sum_pans(pans, count);
        if (round == ROUNDS_MAX ||
            max_u64(total, assumed) - min_u64(total, assumed) <= total / PRECISION_PART) {
            add_transfers(pans, count, &transfer, true, out);
            break;
        }
        shard_plan_release(out);
        (void)fill_pans(balance, pans);
    }
    *result = (struct shard_balance_result){.mean = sum_pans(pans, count) / max_u64(count, 1)};
    judge(balance, pans, count, result);
    mem_free(pans);
}
