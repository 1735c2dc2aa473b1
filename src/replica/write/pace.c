/* pace.c -- see pace.h. */
#include "replica/write/pace.h"

#include "replica/replica_internal.h"
#include "replica/write/throttle.h"

/* A commit takes one or two flushes and a way there and back; what takes longer is not waited for.
 */
enum { PROMPT_MS = 2 };

/* With BURST_ENTRIES uncommitted, further cuts are spread over the time of a commit. */
enum { BURST_ENTRIES = 8, CUTS_PER_COMMIT = LIMIT_APPENDS_IN_FLIGHT * 3 / 4 };

static bool has_gathered(const struct replica *replica)
{
    const struct batches *batches = &replica->batches;
    return batches->open != NULL || !list_is_empty(&batches->queued) ||
           !list_is_empty(&replica->inbox.batches);
}

void pace_note_step(struct replica *replica)
{
    struct pace *pace = replica->pace;
    bool is_persisted = !pace->is_persisted && replica->status.persisted_index >= pace->index;
    bool is_committed = !pace->is_committed && replica->commit_index >= pace->index;
    if (pace->index == 0 || !(is_persisted || is_committed)) {
        return;
    }
    uint64_t now_us = replica_monotonic_us(replica);
    if (is_persisted) {
        pace->is_persisted = true;
        throttle_note_flush(replica, now_us - pace->proposed_us);
        recent_min_add(&pace->disk, now_us, now_us - pace->proposed_us);
    }
    if (is_committed) {
        pace->is_committed = true;
        recent_min_add(&pace->commit, now_us, now_us - pace->proposed_us);
    }
}

static bool is_majority_near(const struct pace *pace)
{
    return pace->commit.min_us < pace->disk.min_us + NEAR_ROUND_TRIP_US;
}

/* The earliest time for the next cut on a distant majority's account; 0: any time. */
static uint64_t next_cut_us(const struct replica *replica)
{
    const struct pace *pace = replica->pace;
    bool is_spread = !is_majority_near(pace) && !pace->has_backlog && has_gathered(replica) &&
                     replica->status.last_index >= replica->commit_index + BURST_ENTRIES;
    return is_spread ? pace->cut_us + pace->commit.min_us / CUTS_PER_COMMIT : 0;
}

static bool waits_for_commit(struct replica *replica)
{
    struct pace *pace = replica->pace;
    pace->is_held = false;
    if (pace->index == 0) {
        return false;
    }
    uint64_t commit_us = replica_monotonic_us(replica) - pace->proposed_us;
    if (replica->commit_index >= pace->index) {
        pace->commit_us = commit_us;
        pace->index = 0;
        pace->is_answering = is_majority_near(pace) && has_gathered(replica);
        return pace->is_answering;
    }
    bool is_prompt = pace->commit_us <= PROMPT_MS * 1000 && commit_us <= PROMPT_MS * 1000;
    pace->is_held =
        is_prompt && is_majority_near(pace) && replica->resend_at_ms == 0 && has_gathered(replica);
    return pace->is_held;
}

bool pace_awaits_disk(const struct replica *replica, uint64_t index)
{
    uint64_t persisted_index = replica->status.persisted_index;
    return persisted_index < index && persisted_index >= replica->commit_index;
}

bool pace_holds(struct replica *replica)
{
    struct pace *pace = replica->pace;
    pace->spread_until_ms = 0;
    if (waits_for_commit(replica)) {
        return true;
    }
    uint64_t cut_us = next_cut_us(replica);
    uint64_t now_us = cut_us == 0 ? 0 : replica_monotonic_us(replica);
    if (now_us < cut_us) {
        pace->spread_until_ms = replica->now_ms + (cut_us - now_us + 999) / 1000;
    }
    return now_us < cut_us;
}

void pace_note_cut(struct replica *replica)
{
    struct pace *pace = replica->pace;
    pace->cut_us = replica_monotonic_us(replica);
    pace->has_backlog = has_gathered(replica);
    if (pace->index == 0) {
        pace->index = replica->status.last_index;
        pace->is_persisted = false;
        pace->is_committed = false;
        pace->proposed_us = pace->cut_us;
    }
}

uint64_t pace_deadline_ms(const struct replica *replica)
{
    const struct pace *pace = replica->pace;
    uint64_t deadline_ms =
        pace->is_held ? pace->proposed_us / 1000 + PROMPT_MS + 1 : pace->spread_until_ms;
    bool is_waiting = replica->status.role == RAFT_LEADER && deadline_ms > replica->now_ms;
    return is_waiting ? deadline_ms : UINT64_MAX;
}
