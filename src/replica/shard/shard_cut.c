/* shard_cut.c -- see shard_cut.h. */
#include "replica/shard/shard_cut.h"

#include "replica/call/calls.h"
#include "replica/members/node_info.h"
#include "replica/resources/disk_stall.h"
#include "replica/resources/log_debt.h"
#include "replica/shard/shards_internal.h"
#include "replica/snapshot/snapshot.h"

enum {
    SETTLE_MS = 2000,
    HOLD_MS = 1000,
    /* The client waits for the copies of all shards before it reads the first one. */
    FETCH_MS = 15 * 60 * 1000,
};

enum cut_phase shard_cut_phase(const struct replica *replica)
{
    return replica->shards->cut.phase;
}

bool shard_cut_is_blocked(const struct replica *replica)
{
    return replica->shards->cut.is_blocked;
}

void shard_cut_end(struct replica *replica)
{
    replica->has_new_requests |= replica->shards->cut.phase != CUT_NONE;
    replica->shards->cut = (struct shard_cut){.phase = CUT_NONE};
}

/* Clients are also served after a turn, so a change needs another one. */
static void enter(struct replica *replica, enum cut_phase phase)
{
    replica->shards->cut.phase = phase;
    replica->has_new_requests = true;
}

static enum cut_answer give_up(struct replica *replica)
{
    enter(replica, CUT_BROKEN);
    replica->send->backup.index = 0;
    return CUT_ANSWER_BROKEN;
}

static bool still_leads(const struct replica *replica)
{
    return shards_is_leading(replica) && replica->status.term == replica->shards->cut.term;
}

static bool is_settling(const struct replica *replica)
{
    const struct shard_cut *cut = &replica->shards->cut;
    return cut->phase == CUT_SETTLING && still_leads(replica) && replica->now_ms < cut->until_ms;
}

/* ---- The client's commands ---- */

enum cut_answer shard_cut_prepare(struct replica *replica)
{
    struct shard_cut *cut = &replica->shards->cut;
    if (cut->phase == CUT_NONE && snapshot_pin_contend(replica)) {
        return CUT_ANSWER_WAIT;
    }
    if (cut->phase == CUT_NONE) {
        cut->term = replica->status.term;
        replica->save->pace_ms = 0;
        enter(replica, CUT_PREPARED);
    }
    if ((cut->phase != CUT_PREPARED && cut->phase != CUT_SETTLING) || !still_leads(replica) ||
        replica->shards->state.standing != SHARD_MEMBER || replica->shards->is_restoring) {
        return give_up(replica);
    }
    cut->is_blocked |=
        replica->health.is_disk_full ||
        (node_info_most_disks_are_low(replica) && replica->stall->commit.waited_ms >= HOLD_MS);
    return cut->is_blocked || (replica->save->phase == SAVE_IDLE &&
                               keyspace_snapshot_may_begin(replica->keyspace))
               ? CUT_ANSWER_DONE
               : CUT_ANSWER_WAIT;
}

static bool has_decisions(const struct replica *replica)
{
    struct call_figures figures;
    calls_get_figures(replica, &figures);
    return figures.decisions > 0;
}

enum cut_answer shard_cut_settle(struct replica *replica)
{
    struct shard_cut *cut = &replica->shards->cut;
    if (cut->phase != CUT_SETTLING) {
        enum cut_answer answer = shard_cut_prepare(replica);
        if (answer != CUT_ANSWER_DONE) {
            return answer;
        }
        cut->until_ms = replica->now_ms + SETTLE_MS;
        enter(replica, CUT_SETTLING);
    }
    if (!is_settling(replica)) {
        return give_up(replica);
    }
    bool is_deferred = cut->defer_index != 0 && replica->applied_index >= cut->defer_index;
    return is_deferred && !has_decisions(replica) ? CUT_ANSWER_DONE : CUT_ANSWER_WAIT;
}

static bool has_snapshot_of(const struct snapshot_save *save, uint64_t index)
{
    return (save->phase == SAVE_IDLE ? save->index : save->meta.index) == index;
}

static uint64_t find_end(const struct replica *replica)
{
    return shard_cut_is_blocked(replica) ? replica->status.commit_index
                                         : replica->status.last_index;
}

enum cut_answer shard_cut_hold_unsettled(struct replica *replica)
{
    struct shard_cut *cut = &replica->shards->cut;
    if (cut->phase != CUT_DRAINING) {
        enum cut_answer answer = shard_cut_prepare(replica);
        if (answer != CUT_ANSWER_DONE) {
            return answer;
        }
        cut->until_ms = replica->now_ms + HOLD_MS;
        if (!cut->is_blocked) {
            replica->save->retry_at_ms = 0;
            snapshot_save_request(replica);
        }
        enter(replica, CUT_DRAINING);
    }
    if (!still_leads(replica) || replica->now_ms >= cut->until_ms) {
        return give_up(replica);
    }
    cut->index = find_end(replica);
    if (replica->applied_index != cut->index ||
        !(cut->is_blocked || has_snapshot_of(replica->save, cut->index))) {
        return CUT_ANSWER_WAIT;
    }
    enter(replica, CUT_HELD);
    return CUT_ANSWER_DONE;
}

enum cut_answer shard_cut_hold(struct replica *replica)
{
    enum cut_answer answer = shard_cut_hold_unsettled(replica);
    return answer == CUT_ANSWER_DONE && has_decisions(replica) ? give_up(replica) : answer;
}

/* The end of the log shows whether the hold was unbroken, whatever may have appended to it. The
 * read round shows that no other leader had committed anything when the client asked. */
enum cut_answer shard_cut_resume(struct replica *replica)
{
    struct shard_cut *cut = &replica->shards->cut;
    if (cut->phase == CUT_HELD && find_end(replica) == cut->index) {
        cut->round = replica_join_round(replica);
        enter(replica, CUT_RESUMED);
    }
    if (cut->phase != CUT_RESUMED || !still_leads(replica) ||
        (cut->is_blocked && find_end(replica) != cut->index)) {
        return give_up(replica);
    }
    enum replica_round_state state = replica_round_state(replica, cut->round);
    if (state != REPLICA_ROUND_DONE) {
        return state == REPLICA_ROUND_WAITS ? CUT_ANSWER_WAIT : give_up(replica);
    }
    cut->until_ms = replica->now_ms + FETCH_MS;
    replica->send->backup.index = cut->is_blocked ? 0 : cut->index;
    enter(replica, CUT_FIXED);
    return CUT_ANSWER_DONE;
}

/* ---- The replica ---- */

bool shard_cut_defers_commits(const struct replica *replica)
{
    return replica->shards->state.defers_commits;
}

bool shard_cut_holds_log(const struct replica *replica)
{
    const struct shard_cut *cut = &replica->shards->cut;
    return (cut->phase == CUT_DRAINING || cut->phase == CUT_HELD ||
            (cut->phase == CUT_RESUMED && cut->is_blocked)) &&
           replica->now_ms < cut->until_ms;
}

/* A copy is made of the newest snapshot, so the cut's must stay the newest until then. A node that
 * needs a snapshot to free memory does not wait, and the cut may break. */
bool shard_cut_delays_snapshot(const struct replica *replica)
{
    enum cut_phase phase = replica->shards->cut.phase;
    if (phase == CUT_DRAINING) {
        return shard_cut_holds_log(replica) && replica->applied_index < replica->status.last_index;
    }
    return phase != CUT_NONE && phase != CUT_BROKEN && !replica->send->backup.is_begun &&
           !replica->debt->wants_snapshot;
}

/* A backup that has begun keeps its copy, even if somebody else needs a newer one. */
static void claim_copy(struct replica *replica)
{
    const struct peer_snapshot *copy = snapshot_send_backup_copy(replica);
    struct backup *backup = &replica->send->backup;
    uint64_t index = replica->shards->cut.index;
    bool has_failed = replica->save->phase == SAVE_IDLE && replica->save->index < index;
    if (copy != NULL && copy->index == index) {
        backup->is_begun = true;
        backup->snapshot = *copy;
    } else if (has_failed || (copy != NULL && copy->index > index)) {
        (void)give_up(replica);
    }
}

/* The step is needed even if commits are deferred now: the end of that may be in the log. */
static void defer_commits(struct replica *replica)
{
    struct shard_cut *cut = &replica->shards->cut;
    if (cut->defer_index == 0 &&
        shards_propose(replica, &(struct shard_step){.type = STEP_DEFER_COMMITS})) {
        cut->defer_index = replica->status.last_index;
    }
}

void shard_cut_turn(struct replica *replica)
{
    const struct shard_cut *cut = &replica->shards->cut;
    struct backup *backup = &replica->send->backup;
    if (backup->client == 0) { /* it was idle for too long */
        shard_cut_end(replica);
    } else if (is_settling(replica)) {
        defer_commits(replica);
        shards_wake_at(replica, cut->until_ms);
    } else if (shard_cut_holds_log(replica)) {
        shards_wake_at(replica, cut->until_ms);
    } else if (cut->phase == CUT_FIXED) {
        backup->used_ms = replica->now_ms < cut->until_ms ? replica->now_ms : backup->used_ms;
        if (!backup->is_begun && !cut->is_blocked) {
            claim_copy(replica);
        }
    }
    if (shard_cut_defers_commits(replica) && !is_settling(replica)) { /* a hold refuses the step */
        shards_decide(replica, &(struct shard_step){.type = STEP_ALLOW_COMMITS});
    }
}
