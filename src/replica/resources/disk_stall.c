/* disk_stall.c -- see disk_stall.h. */
#include "replica/resources/disk_stall.h"

#include "base/logger.h"
#include "base/min_max.h"
#include "replica/replica_internal.h"
#include "replica/resources/log_debt.h"
#include "replica/snapshot/snapshot.h"
#include "replica/time/write_time.h"

enum {
    REVIEW_MS = 250,
    /* A longer time between two turns means that the process stood still, and not just its disk. */
    ELAPSED_MS_MAX = 2 * REVIEW_MS,
    /* The stall begins this part of request-timeout early. A client whose command has timed out
     * would otherwise send the next one just before it. */
    EARLY_PART = 20,
    /* A received snapshot is flushed and verified in one operation, which reports no progress. A
     * disk that works does that at least this fast. */
    VERIFIED_BYTES_PER_MS = 10 * 1000,
};

void disk_stall_note_step(struct replica *replica, const struct raft_event *event,
                          const struct raft_persist *persist)
{
    struct disk_stall *stall = replica->stall;
    if (event->type == RAFT_EVENT_PERSISTED) {
        stall->completed_id = max_u64(stall->completed_id, event->persist_id);
    }
    stall->submitted_id = max_u64(stall->submitted_id, persist->id);
    if (persist->hard_state_changed) {
        stall->term_id = persist->id;
    }
}

void disk_stall_note_state_progress(struct replica *replica, uint64_t progress)
{
    replica->stall->state_progress = progress;
}

static void run_timer(struct stall_timer *timer, bool is_waiting, uint64_t progress,
                      uint64_t elapsed_ms)
{
    bool is_stuck = is_waiting && timer->is_waiting && progress == timer->progress;
    *timer =
        (struct stall_timer){is_waiting, progress, is_stuck ? timer->waited_ms + elapsed_ms : 0};
}

/* The entries that clients can get: a snapshot that is being installed holds back the others. */
static uint64_t usable_index(const struct replica *replica)
{
    return snapshot_receive_holds_apply(replica) ? replica->applied_index : replica->commit_index;
}

static void run_timers(struct replica *replica)
{
    struct disk_stall *stall = replica->stall;
    const struct snapshot_save *save = replica->save;
    const struct snapshot_receive *receive = replica->receive;
    uint64_t elapsed_ms = min_u64(replica->now_ms - stall->reviewed_ms, ELAPSED_MS_MAX);
    stall->reviewed_ms = replica->now_ms;
    run_timer(&stall->log, stall->completed_id < stall->submitted_id, stall->completed_id,
              elapsed_ms);
    uint64_t backlog_bytes = save->backlog_bytes + receive->backlog_bytes;
    run_timer(&stall->snapshot,
              backlog_bytes > 0 || save->phase == SAVE_COMMITTING ||
                  receive->phase == RECEIVE_VERIFYING || receive->phase == RECEIVE_INSTALLING,
              backlog_bytes + stall->state_progress + save->index + receive->phase, elapsed_ms);
    uint64_t known_index = max_u64(replica->status.last_index, replica->health.committed_index);
    run_timer(&stall->commit, known_index > usable_index(replica), usable_index(replica),
              elapsed_ms);
}

static uint64_t find_limit_ms(const struct replica *replica)
{
    const struct batch *first = batches_first_sent(&replica->batches);
    uint64_t timeout_ms = replica->options.request_timeout_ms;
    return timeout_ms - timeout_ms / EARLY_PART +
           write_time_find_extra_ms(replica, first == NULL ? 0 : first->bytes_up_to);
}

static enum stall_effect find_effect(const struct replica *replica, uint64_t limit_ms)
{
    const struct disk_stall *stall = replica->stall;
    bool log_hangs = stall->log.waited_ms >= limit_ms;
    const struct snapshot_receive *receive = replica->receive;
    uint64_t verifying_ms =
        receive->phase == RECEIVE_VERIFYING ? receive->snapshot.bytes / VERIFIED_BYTES_PER_MS : 0;
    bool snapshot_hangs = stall->snapshot.waited_ms >= limit_ms + verifying_ms;
    if (log_hangs && stall->completed_id < stall->term_id) {
        return STALL_ALL;
    }
    if ((log_hangs || snapshot_hangs) && replica->debt->holds_writes) {
        return replica->status.role == RAFT_LEADER ? STALL_WRITES : STALL_ALL;
    }
    if ((log_hangs || (snapshot_hangs && receive->phase != RECEIVE_NONE)) &&
        stall->commit.waited_ms >= limit_ms) {
        return replica->health.committed_index > usable_index(replica) ? STALL_ALL : STALL_WRITES;
    }
    return STALL_NONE;
}

void disk_stall_turn(struct replica *replica)
{
    struct disk_stall *stall = replica->stall;
    run_timers(replica);
    uint64_t limit_ms = find_limit_ms(replica);
    enum stall_effect effect = find_effect(replica, limit_ms);
    stall->is_for_snapshot = effect != STALL_NONE && stall->log.waited_ms < limit_ms;
    if (effect == stall->effect) {
        return;
    }
    stall->effect = effect;
    if (effect == STALL_NONE) {
        logger_log(LOGGER_NOTICE, "disk: requests are accepted again");
        return;
    }
    logger_log(
        LOGGER_WARNING,
        "disk: %s has made no progress for %llu ms, so %s are refused until it does; check "
        "the disk, or replace this node",
        stall->is_for_snapshot ? "a snapshot" : "a write to the Raft log",
        (unsigned long long)(stall->is_for_snapshot ? stall->snapshot : stall->log).waited_ms,
        effect == STALL_ALL ? "reads and writes" : "writes");
}

uint64_t disk_stall_deadline_ms(const struct replica *replica)
{
    const struct disk_stall *stall = replica->stall;
    return stall->log.is_waiting || stall->snapshot.is_waiting ? replica->now_ms + REVIEW_MS
                                                               : UINT64_MAX;
}

enum stall_effect disk_stall_effect(const struct replica *replica)
{
    return replica->stall->effect;
}

bool disk_stall_blocks_commits(const struct replica *replica)
{
    return replica->stall->commit.waited_ms >= find_limit_ms(replica);
}

const char *disk_stall_find_refusal(const struct replica *replica, enum stall_effect least)
{
    if (replica->stall->effect < least) {
        return NULL;
    }
    if (replica->stall->is_for_snapshot) {
        return DISK_STALL_REFUSAL("makes no progress with a snapshot");
    }
    return replica->health.is_disk_full ? DISK_STALL_REFUSAL("is full") : ERROR_DISK_HANGS;
}

uint64_t disk_stall_snapshot_ms(const struct replica *replica)
{
    return replica->stall->is_for_snapshot ? replica->stall->snapshot.waited_ms : 0;
}
