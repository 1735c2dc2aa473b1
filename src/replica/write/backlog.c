/* backlog.c -- see backlog.h. */
#include "replica/write/backlog.h"

#include "base/level.h"
#include "base/min_max.h"
#include "replica/members/lag.h"
#include "replica/members/node_info.h"
#include "replica/replica_internal.h"
#include "replica/resources/cold_limit.h"
#include "replica/resources/disk_stall.h"
#include "replica/resources/log_debt.h"
#include "replica/snapshot/snapshot.h"
#include "replica/time/round_trips.h"
#include "replica/write/commit_time.h"
#include "replica/write/fair_share.h"
#include "replica/write/throttle.h"
#include "replica/write/value_gate.h"
#include "replica/write/write_times.h"

/* Fewer waiting bytes than this are no backlog. */
static uint64_t find_backlog_bytes(const struct replica *replica)
{
    return min_u64(replica->batches.clients.bytes_max / 2, replica->options.write_window_bytes);
}

void backlog_note_applied(struct replica *replica, const struct batch *batch, uint64_t took_ms)
{
    const struct window_sample sample = {.bytes = buf_size(&batch->commands),
                                         .total_bytes = batch->bytes_up_to,
                                         .commit_ms = replica->commit_time->ms,
                                         .took_ms = took_ms,
                                         .distance_ms = round_trips_allowance_ms(replica)};
    if (batch->is_postponed) { /* Its time includes that of later batches. */
        replica->batches.clients.progress_ms = replica->now_ms;
        return;
    }
    write_window_adapt(&replica->batches.clients, replica, sample);
    /* A slow write with few bytes before it is no sign of a backlog, unless it fills the window. */
    const bool fills_window =
        sample.bytes >= max_u64(WRITE_WINDOW_FIRST_BYTES, replica->batches.clients.bytes_max);
    if ((fills_window || sample.total_bytes >= sample.bytes + find_backlog_bytes(replica)) &&
        took_ms > WRITE_WINDOW_QUEUE_MS + sample.distance_ms) {
        replica->batches.backlog_ms = replica->now_ms;
    }
}

uint64_t backlog_find_oldest_ms(const struct replica *replica)
{
    const struct batches *batches = &replica->batches;
    const struct batch *first = batches_peek_first(batches);
    uint64_t oldest_ms = first == NULL ? replica->now_ms : first->opened_ms;
    for (struct list *link = batches->queued.next;
         batches->postponed_count > 0 && link != &batches->queued; link = link->next) {
        oldest_ms = min_u64(oldest_ms, LIST_MEMBER(link, struct batch, link)->opened_ms);
    }
    return oldest_ms;
}

static bool have_writes_queued(const struct replica *replica)
{
    return replica->now_ms > backlog_find_oldest_ms(replica) + WRITE_WINDOW_QUEUE_MS +
                                 round_trips_allowance_ms(replica);
}

/* The load of other nodes must not keep a write waiting that the leader never gets or takes. */
static bool may_be_lost(const struct replica *replica)
{
    enum { PASSED_TIMEOUTS_MAX = 4 };
    const struct batch *first = batches_first_sent(&replica->batches);
    const uint64_t sent_ms =
        first == NULL ? 0 : minus_u64(replica->batches.now_us, first->sent_us) / 1000;
    return !lag_is_leader_answering(replica) ||
           sent_ms / PASSED_TIMEOUTS_MAX > replica->options.request_timeout_ms;
}

void backlog_note_bulk(struct replica *replica, bool is_own)
{
    if (have_writes_queued(replica) && (is_own || !may_be_lost(replica))) {
        replica->batches.backlog_ms = replica->batches.clients.progress_ms = replica->now_ms;
    }
}

void backlog_note_work(struct replica *replica, const struct batch_header *header)
{
    if (header->commands_bytes >= LIMIT_ENTRY_BYTES_SOFT / 2 ||
        replica->share->steps >= FAIR_SHARE_COSTLY_STEPS) {
        backlog_note_bulk(replica, header->origin == replica->self);
    }
}

bool backlog_is_moving(const struct replica *replica)
{
    const uint64_t backlog_ms = replica->batches.backlog_ms;
    return backlog_ms != 0 && replica->now_ms < backlog_ms + replica->options.request_timeout_ms &&
           have_writes_queued(replica) && !may_be_lost(replica);
}

/* Before level 7, a node reports a save as behind even while it hangs. */
static bool waits_for_snapshot(const struct replica *replica)
{
    if (replica->self_info.is_save_behind) {
        return true;
    }
    if (replica->status.role == RAFT_LEADER) {
        return false;
    }
    const struct peer_node_info *leader = replica_peer_info(replica, replica->status.leader);
    return leader != NULL && leader->is_save_behind &&
           keyspace_level(replica->keyspace) >= LEVEL_WHOLE_TRANSACTIONS;
}

/* Without a backlog, a write is more likely lost than held back, and must time out. */
static bool is_held_by_snapshot(const struct replica *replica)
{
    const uint64_t bytes =
        replica->batches.bytes + replica->inbox.bytes + replica->debt->waiting_bytes;
    return bytes >= find_backlog_bytes(replica) && waits_for_snapshot(replica) &&
           (replica->status.role != RAFT_LEADER || replica->debt->holds_writes ||
            cold_limit_holds_apply(replica));
}

/* Writes that were heavier than the value gate expected make later ones wait for the snapshot.
 * Short waits are routine, and must not keep a lost write from timing out. */
static bool is_held_by_values(const struct replica *replica)
{
    return cold_limit_holds_apply(replica) && replica->applied_index < replica->commit_index &&
           replica->stall->snapshot.is_waiting && log_debt_is_save_advancing(replica) &&
           cold_limit_is_save_slow(replica) && !replica_is_paused(replica) && !may_be_lost(replica);
}

void backlog_turn(struct replica *replica)
{
    const struct disk_stall *stall = replica->stall;
    const bool is_gate_moving = value_gate_turn(replica) && !may_be_lost(replica);
    struct batches *batches = &replica->batches;
    if (replica->status.leader != RAFT_ID_NONE &&
        (is_gate_moving || (stall->snapshot.waited_ms == 0 && batches->bytes > 0 &&
                            (is_held_by_snapshot(replica) || is_held_by_values(replica))))) {
        /* The time in which a snapshot hangs counts against request-timeout. So does the time in
         * which the leader is silent, because this node may be cut off. */
        const uint64_t silent_ms = raft_leader_silent_ms(replica->raft, replica->now_ms);
        const uint64_t progress_ms =
            minus_u64(replica->now_ms, max_u64(stall->snapshot.waited_ms, silent_ms));
        batches->backlog_ms = max_u64(batches->backlog_ms, progress_ms);
        batches->clients.progress_ms = max_u64(batches->clients.progress_ms, progress_ms);
    }
}

bool backlog_slows_writes(const struct replica *replica)
{
    const uint64_t backlog_ms = replica->batches.backlog_ms;
    return (backlog_ms != 0 && replica->now_ms < backlog_ms + BACKLOG_REPORTED_MS) ||
           backlog_is_moving(replica) || replica->throttle->is_on ||
           replica->save->retention.pace.write_rate != 0;
}

/* The time before a batch is sent is ignored, because it grows whichever resource is slow. */
enum bottleneck backlog_find_bottleneck(const struct replica *replica)
{
    const uint64_t *us = replica->write_times->recent_us;
    if (replica->save->retention.pace.write_rate != 0) {
        return BOTTLENECK_REPLICATION;
    }
    if (replica->throttle->is_on || waits_for_snapshot(replica)) {
        return BOTTLENECK_SNAPSHOT;
    }
    if (us[WRITE_APPLY] > max_u64(us[WRITE_LOG], us[WRITE_REPLICATION])) {
        return BOTTLENECK_EXECUTION;
    }
    return us[WRITE_LOG] >= us[WRITE_REPLICATION] ? BOTTLENECK_DISK : BOTTLENECK_REPLICATION;
}
