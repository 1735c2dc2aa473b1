/* write_times.c -- see write_times.h. */
#include "replica/write/write_times.h"

#include "base/level.h"
#include "base/min_max.h"
#include "replica/members/node_info.h"
#include "replica/replica_internal.h"
#include "replica/resources/cold_limit.h"
#include "replica/resources/disk_stall.h"
#include "replica/resources/log_debt.h"
#include "replica/snapshot/snapshot.h"
#include "replica/time/round_trips.h"
#include "replica/write/throttle.h"

enum { AVERAGED_SAMPLES = 16 };

static struct entry_times *times_of(struct replica *replica, uint64_t index)
{
    return &replica->write_times->entries[index % WRITE_TIMES_ENTRIES];
}

void write_times_note_step(struct replica *replica, const struct raft_status *before,
                           const struct raft_ready *ready)
{
    const struct raft_status *now = &replica->status;
    if (ready->persist.entries_count == 0 && now->persisted_index == before->persisted_index &&
        now->commit_index == before->commit_index) {
        return;
    }
    uint64_t now_us = replica_monotonic_us(replica);
    for (uint32_t i = 0; i < ready->persist.entries_count; i++) {
        uint64_t index = ready->persist.entries[i].index;
        *times_of(replica, index) = (struct entry_times){.index = index, .appended_us = now_us};
    }
    uint64_t forgotten = minus_u64(now->last_index, WRITE_TIMES_ENTRIES);
    for (uint64_t i = max_u64(before->persisted_index, forgotten); i < now->persisted_index; i++) {
        times_of(replica, i + 1)->persisted_us = now_us;
    }
    for (uint64_t i = max_u64(before->commit_index, forgotten); i < now->commit_index; i++) {
        times_of(replica, i + 1)->committed_us = now_us;
    }
}

uint64_t write_times_committed_ago_ms(struct replica *replica, uint64_t index)
{
    const struct entry_times *entry = times_of(replica, index);
    if (index > replica->commit_index || (entry->index == index && entry->committed_us == 0)) {
        return 0;
    }
    return entry->index != index
               ? UINT64_MAX
               : minus_u64(replica_monotonic_us(replica), entry->committed_us) / 1000;
}

static struct write_sample split(struct replica *replica, const struct batch *batch)
{
    uint64_t now_us = max_u64(replica_monotonic_us(replica), batch->sent_us);
    struct entry_times entry = *times_of(replica, replica->applied_index + 1);
    if (entry.index != replica->applied_index + 1) { /* applying is that far behind */
        entry = (struct entry_times){0};
    }
    uint64_t appended_us = max_u64(entry.appended_us, batch->sent_us);
    uint64_t committed_us = max_u64(entry.committed_us, appended_us);
    uint64_t persisted_us = entry.persisted_us == 0 ? committed_us : entry.persisted_us;
    uint64_t left_us = replica->status.role == RAFT_LEADER ? appended_us : batch->sent_us;
    uint64_t log_us = minus_u64(min_u64(persisted_us, committed_us), appended_us);
    return (struct write_sample){.parts_us = {[WRITE_WAITING] = left_us - batch->opened_us,
                                              [WRITE_LOG] = log_us,
                                              [WRITE_REPLICATION] = committed_us - left_us - log_us,
                                              [WRITE_APPLY] = now_us - committed_us},
                                 .total_us = now_us - batch->opened_us,
                                 .period = replica->now_ms / WRITE_TIMES_RECENT_MS};
}

static void adapt_window(struct replica *replica, const struct batch *batch, uint64_t took_ms)
{
    const struct window_sample sample = {.bytes = buf_size(&batch->commands),
                                         .total_bytes = batch->bytes_up_to,
                                         .foreign_bytes =
                                             replica->batches.foreign_bytes - batch->foreign_bytes,
                                         .took_ms = took_ms,
                                         .distance_ms = round_trips_allowance_ms(replica)};
    if (batch->is_postponed) { /* Its time includes that of later batches. */
        replica->batches.clients.progress_ms = replica->now_ms;
        return;
    }
    write_window_adapt(&replica->batches.clients, replica, sample);
    /* A slow write with few bytes before it is no sign of a backlog. */
    if (sample.total_bytes >= sample.bytes + replica->options.write_window_bytes &&
        took_ms > WRITE_WINDOW_QUEUE_MS + sample.distance_ms) {
        replica->write_times->backlog_ms = replica->now_ms;
    }
}

void write_times_note_applied(struct replica *replica, const struct batch *batch)
{
    struct write_times *times = replica->write_times;
    struct write_sample sample = split(replica, batch);
    times->samples_count++;
    for (int part = 0; part < WRITE_PARTS; part++) {
        histogram_add(&times->parts_us[part], sample.parts_us[part]);
        times->recent_us[part] =
            (times->recent_us[part] * (AVERAGED_SAMPLES - 1) + sample.parts_us[part]) /
            AVERAGED_SAMPLES;
    }
    adapt_window(replica, batch, sample.total_us / 1000);
    struct write_sample *slowest = &times->slowest[sample.period % 2];
    if (slowest->period != sample.period || slowest->total_us < sample.total_us) {
        *slowest = sample;
    }
}

struct write_sample write_times_slowest(const struct write_times *times, uint64_t now_ms)
{
    struct write_sample found = {0};
    for (int i = 0; i < 2; i++) {
        const struct write_sample *sample = &times->slowest[i];
        if (sample->period + 1 >= now_ms / WRITE_TIMES_RECENT_MS &&
            sample->total_us > found.total_us) {
            found = *sample;
        }
    }
    return found;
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
    return bytes >=
               min_u64(replica->batches.clients.bytes_max, replica->options.write_window_bytes) &&
           waits_for_snapshot(replica) &&
           (replica->status.role != RAFT_LEADER || replica->debt->holds_writes ||
            cold_limit_holds_apply(replica));
}

void write_times_turn(struct replica *replica)
{
    const struct disk_stall *stall = replica->stall;
    if (replica->batches.bytes > 0 && replica->status.leader != RAFT_ID_NONE &&
        stall->snapshot.waited_ms == 0 && is_held_by_snapshot(replica)) {
        replica->write_times->backlog_ms = replica->batches.clients.progress_ms = replica->now_ms;
    }
}

bool write_times_are_slowed(const struct replica *replica)
{
    const uint64_t backlog_ms = replica->write_times->backlog_ms;
    return (backlog_ms != 0 && replica->now_ms < backlog_ms + WRITE_TIMES_SLOWED_MS) ||
           replica->throttle->is_on;
}

/* The time before a batch is sent is ignored, because it grows whichever resource is slow. */
enum bottleneck write_times_find_bottleneck(const struct replica *replica)
{
    const uint64_t *us = replica->write_times->recent_us;
    if (replica->save->retention.write_rate != 0) {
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
