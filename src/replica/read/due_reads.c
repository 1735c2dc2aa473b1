/* due_reads.c -- see due_reads.h. */
#include "replica/read/due_reads.h"

#include "kv/keyspace/keyspace_probe.h"
#include "replica/apply/work.h"
#include "replica/replica_internal.h"
#include "replica/resources/disk_stall.h"
#include "replica/settings/settings.h"

enum { POLL_MS = 2, LOCAL_WAIT_MS = 1000 };

/* What the leader's clock showed at a monotonic time of this node. */
static int64_t clock_at(const struct replica *replica, uint64_t time_ms)
{
    /* After a restart of all nodes, the first leader begins at the time of day. */
    int64_t now_ms = replica->clock.is_known ? log_clock_estimate(&replica->clock, replica->now_ms)
                                             : settings_clock_now(replica);
    if (replica->status.role != RAFT_LEADER) { /* the estimate is as old as a message */
        now_ms += (int64_t)(replica->rounds.round_trip.min_us / 2 / 1000);
    }
    return now_ms - (int64_t)(replica->now_ms - time_ms);
}

static bool is_waiting(const struct replica *replica, const struct due_wait *wait)
{
    if (wait->clock_ms <= keyspace_clock(replica->keyspace) ||
        wait->clock_ms > clock_at(replica, wait->arrived_ms)) {
        return false;
    }
    if (wait->is_local && (replica->status.leader == RAFT_ID_NONE ||
                           clock_at(replica, replica->now_ms) >= wait->clock_ms + LOCAL_WAIT_MS)) {
        return false;
    }
    /* No entry comes for a key that was deleted or renewed meanwhile. */
    return keyspace_next_expiry(replica->keyspace) <= wait->clock_ms;
}

static bool is_overdue(const struct replica *replica, uint64_t since_ms)
{
    return replica->now_ms >= since_ms + replica->options.request_timeout_ms;
}

void due_reads_begin(struct replica *replica, struct due_wait *wait, uint64_t arrived_ms,
                     bool is_local)
{
    wait->arrived_ms = arrived_ms;
    wait->is_local = is_local;
    keyspace_begin_probe(replica->keyspace, clock_at(replica, arrived_ms));
}

bool due_reads_end(struct replica *replica, struct due_wait *wait)
{
    bool has_waited = wait->clock_ms != 0;
    wait->clock_ms = keyspace_end_probe(replica->keyspace);
    if (wait->clock_ms == 0 || replica->work->is_ending || !is_waiting(replica, wait)) {
        wait->clock_ms = 0;
        return false;
    }
    keyspace_uncount_probe(replica->keyspace);
    if (!has_waited) {
        /* The wait for its round counts, and so does that of an earlier read. Only a slow client or
         * a script holds a read for longer. */
        bool was_held =
            is_overdue(replica, wait->arrived_ms) && wait->overdue_ms != replica->now_ms;
        wait->since_ms = was_held ? replica->now_ms : wait->arrived_ms;
    }
    return true;
}

void due_reads_pass_on(const struct replica *replica, struct due_wait *wait)
{
    bool was_overdue = wait->since_ms != 0 && is_overdue(replica, wait->since_ms);
    *wait = (struct due_wait){.overdue_ms = was_overdue ? replica->now_ms : wait->overdue_ms};
}

enum due_state due_reads_state(struct replica *replica, const struct due_wait *wait)
{
    if (wait->clock_ms == 0 || !is_waiting(replica, wait)) {
        return DUE_READY;
    }
    if (!wait->is_local &&
        (is_overdue(replica, wait->since_ms) || disk_stall_effect(replica) != STALL_NONE)) {
        return DUE_OVERDUE;
    }
    replica->due_reads->awaited_until_ms = replica->now_ms + POLL_MS;
    return DUE_WAITS;
}

uint64_t due_reads_until_ms(const struct replica *replica, const struct due_wait *wait)
{
    return wait->is_local ? (uint64_t)(wait->clock_ms + LOCAL_WAIT_MS - clock_at(replica, 0))
                          : wait->since_ms + replica->options.request_timeout_ms;
}

/* A follower that asks nothing learns of a commit only with the next entry or heartbeat. */
void due_reads_turn(struct replica *replica)
{
    struct due_reads *reads = replica->due_reads;
    bool has_other_leader =
        replica->status.leader != RAFT_ID_NONE && replica->status.role != RAFT_LEADER;
    if (replica->now_ms < reads->awaited_until_ms && replica->now_ms >= reads->ask_at_ms &&
        has_other_leader && !read_rounds_are_waiting(&replica->rounds)) {
        reads->ask_at_ms = replica->now_ms + POLL_MS;
        (void)read_rounds_open(&replica->rounds, replica->now_ms);
    }
}

uint64_t due_reads_deadline_ms(const struct replica *replica)
{
    uint64_t until_ms = replica->due_reads->awaited_until_ms;
    return until_ms > replica->now_ms ? until_ms : UINT64_MAX;
}
