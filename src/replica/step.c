/* step.c -- see step.h. */
#include "replica/step.h"

#include "replica/members/role.h"
#include "replica/quarantine/skips.h"
#include "replica/replica_internal.h"
#include "replica/resources/disk_stall.h"
#include "replica/time/patience.h"
#include "replica/write/commit_time.h"
#include "replica/write/pace.h"
#include "replica/write/write_times.h"

enum {
    /* A read round was refused because no leader is known: until one is, ask again this often. */
    READ_RETRY_MS = 20,
};

static void take_reads(struct replica *replica, const struct raft_ready *ready)
{
    for (uint32_t i = 0; i < ready->reads_count; i++) {
        const struct raft_read_result *read = &ready->reads[i];
        if (read->confirmed) {
            read_rounds_confirm(&replica->rounds, read->context, read->index);
        } else {
            read_rounds_refuse(&replica->rounds, read->context, replica->now_ms + READ_RETRY_MS);
        }
    }
}

/* Leases rest on times that are not before what they are the time of: a turn may stand still
 * between its begin and what comes in (raft/lease.c). */
static uint64_t time_of_event(const struct replica *replica, const struct raft_event *event)
{
    if (event->type != RAFT_EVENT_MESSAGE && event->type != RAFT_EVENT_READ) {
        return replica->now_ms;
    }
    return replica_monotonic_us(replica) / 1000;
}

enum result replica_step(struct replica *replica, const struct raft_event *event)
{
    struct raft_ready ready;
    struct raft_status before = replica->status;
    uint64_t now_ms = time_of_event(replica, event);
    enum result result = raft_step(replica->raft, now_ms, event, &ready);
    replica->is_corrupt = replica->is_corrupt || result == RESULT_CORRUPT;
    raft_get_status(replica->raft, &replica->status);
    replica->commit_index = ready.commit_index;
    pace_note_step(replica);
    write_times_note_step(replica, &before, &ready);
    commit_time_note_step(replica, &ready.persist);
    disk_stall_note_step(replica, event, &ready.persist);
    skips_note_step(replica, &ready);
    outbox_take_raft(&replica->outbox, &ready);
    patience_note_entries(replica, &ready.persist);
    replica->raft_deadline_ms = ready.deadline_ms;
    if (ready.leader_clock_ms != 0) {
        log_clock_heard(&replica->clock, replica->now_ms, (int64_t)ready.leader_clock_ms);
    }
    take_reads(replica, &ready);
    if (ready.wanted_index != 0) {
        struct replica_order order = {.type = REPLICA_ORDER_LOG_READ, .index = ready.wanted_index};
        orders_add(&replica->orders, &order);
    }
    replica->configuration_changed |= ready.configuration_changed;
    if (ready.role_or_leader_changed) {
        role_changed(replica, &before);
    }
    return result;
}
