/* pace.c -- see pace.h. */
#include "replica/pace.h"

#include "replica/replica_internal.h"

/* A commit takes one or two flushes and a way there and back; what takes longer is not waited for.
 */
enum { PROMPT_MS = 2 };

static bool has_gathered(const struct replica *replica)
{
    const struct batches *batches = &replica->batches;
    return batches->open != NULL || !list_is_empty(&batches->queued) ||
           !list_is_empty(&replica->inbox.batches);
}

void pace_note_step(struct replica *replica)
{
    struct pace *pace = &replica->pace;
    bool is_persisted = !pace->is_persisted && replica->status.persisted_index >= pace->index;
    bool is_committed = !pace->is_committed && replica->commit_index >= pace->index;
    if (pace->index == 0 || !(is_persisted || is_committed)) {
        return;
    }
    uint64_t now_us = replica_monotonic_us(replica);
    if (is_persisted) {
        pace->is_persisted = true;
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

bool pace_holds(struct replica *replica)
{
    struct pace *pace = &replica->pace;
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

void pace_note_cut(struct replica *replica)
{
    struct pace *pace = &replica->pace;
    if (pace->index == 0) {
        pace->index = replica->status.last_index;
        pace->is_persisted = false;
        pace->is_committed = false;
        pace->proposed_us = replica_monotonic_us(replica);
    }
}

uint64_t pace_deadline_ms(const struct replica *replica)
{
    const struct pace *pace = &replica->pace;
    uint64_t deadline_ms = pace->proposed_us / 1000 + PROMPT_MS + 1;
    bool is_waiting =
        pace->is_held && replica->status.role == RAFT_LEADER && deadline_ms > replica->now_ms;
    return is_waiting ? deadline_ms : UINT64_MAX;
}
