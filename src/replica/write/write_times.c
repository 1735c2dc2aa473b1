/* write_times.c -- see write_times.h. */
#include "replica/write/write_times.h"

#include "base/min_max.h"
#include "replica/replica_internal.h"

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

uint64_t write_times_note_applied(struct replica *replica, const struct batch *batch)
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
    struct write_sample *slowest = &times->slowest[sample.period % 2];
    if (slowest->period != sample.period || slowest->total_us < sample.total_us) {
        *slowest = sample;
    }
    return sample.total_us / 1000;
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
