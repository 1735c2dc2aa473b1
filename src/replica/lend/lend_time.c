/* lend_time.c -- the clock of a scratch, and its shifts to the clocks of the shards. */
#include "kv/keyspace/keyspace_slots.h"
#include "replica/lend/lend_internal.h"
#include "replica/replica_internal.h"

enum {
    /* Clocks that differ by no more than this count as equal, as they do for a move. */
    AGREEING_MS = 100,
    RENEWALS_MAX = 2,
};

/* Sums of a few such times cannot overflow. */
#define TIME_MS_MAX (INT64_MAX / 16)

static bool is_time(int64_t time_ms)
{
    return time_ms >= -TIME_MS_MAX && time_ms <= TIME_MS_MAX;
}

/* How much a shard's clock is ahead of the home's. A slow answer leaves that in doubt, and is no
 * proof that the clocks differ. Times of day stay exactly as they are if they may agree. */
static int64_t find_skew_ms(struct lend_scratch *scratch, struct clock_offset offset)
{
    const int64_t least_ms = offset.least_ms - scratch->home_offset.most_ms;
    const int64_t most_ms = offset.most_ms - scratch->home_offset.least_ms;
    if (least_ms <= AGREEING_MS && most_ms >= -AGREEING_MS) {
        return 0;
    }
    scratch->doubt_ms += most_ms - least_ms;
    return least_ms + (most_ms - least_ms) / 2;
}

void lend_begin_time(struct lend_scratch *scratch)
{
    const struct replica *replica = scratch->replica;
    scratch->earliest_ms = KEYSPACE_NEVER;
    scratch->latest_offset_ms = replica->wall_ms - (int64_t)replica->now_ms;
    scratch->read_us = replica->script_clock.read_us;
}

static void find_shift(struct lend_scratch *scratch, struct lender *lender,
                       struct clock_offset offset, int64_t epoch_ms)
{
    const bool is_home = lender == scratch->lenders[0];
    scratch->home_offset = is_home ? offset : scratch->home_offset;
    const int64_t skew_ms = find_skew_ms(scratch, offset);
    if (is_home || offset.least_ms - skew_ms > scratch->latest_offset_ms) {
        scratch->latest_offset_ms = offset.least_ms - skew_ms;
    }
    lender->shift_ms = -skew_ms - epoch_ms;
    lender->has_shift = true;
    /* A trial cannot run before the grant of its lock, so the next pass needs a new time. */
    scratch->now_ms = TIME_MS_MAX;
}

static int64_t find_present_ms(const struct lend_scratch *scratch)
{
    return (int64_t)scratch->replica->now_ms + scratch->latest_offset_ms;
}

bool lend_take_times(struct lend_scratch *scratch, struct lender *lender,
                     const struct lent_values *lent, struct slice times)
{
    struct bytes_reader reader = bytes_reader_of(times);
    const int64_t epoch_ms = (int64_t)bytes_get_u64(&reader);
    const int64_t paused_ms = (int64_t)bytes_get_u64(&reader);
    const int64_t script_us = (int64_t)bytes_get_u64(&reader);
    const int64_t earliest_ms = (int64_t)bytes_get_u64(&reader);
    if (!is_time(epoch_ms) || !is_time(paused_ms) || !is_time(script_us) ||
        !is_time(lent->offset.least_ms) || !is_time(lent->offset.most_ms)) {
        return false;
    }
    if (!lender->has_shift) {
        find_shift(scratch, lender, lent->offset, epoch_ms);
    }
    if (script_us > scratch->lent_script_us) {
        scratch->lent_script_us = script_us;
    }
    if (is_time(earliest_ms) && earliest_ms + lender->shift_ms < scratch->earliest_ms) {
        scratch->earliest_ms = earliest_ms + lender->shift_ms;
    }
    keyspace_set_clock(scratch->keyspace, find_present_ms(scratch)); /* as the time of their use */
    if (paused_ms > 0) {
        keyspace_pause_expiry(scratch->keyspace, KEYSPACE_NEVER);
    }
    return true;
}

/* The time is the present, so that a slow shard shortens no lifetime, but whatever was lent stays
 * alive. Another time makes all answers of trials useless, so it is seldom renewed. */
void lend_choose_time(struct lend_scratch *scratch)
{
    int64_t now_ms = find_present_ms(scratch);
    if (now_ms >= scratch->earliest_ms && keyspace_paused_ms(scratch->keyspace) == 0) {
        now_ms = scratch->earliest_ms - 1;
    }
    const bool is_stale =
        now_ms - scratch->now_ms > AGREEING_MS && scratch->renewals < RENEWALS_MAX;
    if (scratch->passes == 0 || now_ms < scratch->now_ms || is_stale) {
        scratch->renewals += scratch->passes > 0 && is_stale;
        scratch->now_ms = now_ms;
    }
    keyspace_rewind_clock(scratch->keyspace, scratch->now_ms);
}
