/* currency.c -- see currency.h. */
#include "replica/read/currency.h"

#include "base/min_max.h"
#include "replica/replica_internal.h"
#include "replica/snapshot/snapshot.h"

/* Short election timeouts leave no time to connect, or for a split vote. */
enum { ELECTION_MS_MIN = 1000 };

static bool is_election_over(const struct replica *replica, uint64_t since_ms)
{
    uint64_t timeout_ms = raft_get_timers(replica->raft).election_ms_max;
    return replica->now_ms >= since_ms + max_u64(timeout_ms, ELECTION_MS_MIN);
}

static bool has_long_had_no_leader(const struct replica *replica)
{
    return replica->status.leader == RAFT_ID_NONE &&
           is_election_over(replica,
                            max_u64(replica->currency->started_ms, replica->former_leader_ms));
}

/* The entry that records a voter's disk, or adds a learner, follows all data that existed then. A
 * node that was stopped during its first catch-up has not applied that entry. */
void currency_start(struct replica *replica)
{
    const struct raft_member *self =
        raft_configuration_find(&replica->applied_configuration, replica->self);
    replica->currency->started_ms = replica->now_ms;
    replica->currency->started_index = replica->status.last_index;
    replica->currency->has_own_data =
        replica->applied_index > 0 && self != NULL &&
        (self->role == RAFT_LEARNER || self->disk_id == replica->disk_id);
    replica->self_info.is_out_of_service = true;
}

/* A leader probes a follower that has reconnected with an append, which has its commit index. */
static bool has_caught_up(struct replica *replica)
{
    struct currency *currency = replica->currency;
    if (currency->awaited_index == 0) {
        currency->awaited_index = replica->health.committed_index;
    }
    if (currency->awaited_index == 0 && replica->status.role != RAFT_LEADER &&
        replica->status.last_index == currency->started_index) {
        return false;
    }
    /* A new leader's commit index is only complete once it has committed an entry of its term. */
    return replica->applied_index > 0 && replica->applied_index >= currency->awaited_index &&
           replica->applied_term == replica->status.term;
}

void currency_turn(struct replica *replica)
{
    struct currency *currency = replica->currency;
    if (replica->is_state_missing) {
        *currency = (struct currency){.started_ms = currency->started_ms};
    } else if (!currency->has_caught_up && has_caught_up(replica)) {
        currency->has_caught_up = true;
        currency->has_own_data = true;
    }
}

bool replica_lacks_data(const struct replica *replica)
{
    return !replica->currency->has_own_data;
}

bool replica_expects_data(const struct replica *replica)
{
    return replica_lacks_data(replica) && !has_long_had_no_leader(replica);
}

bool replica_is_loading(const struct replica *replica)
{
    return !replica->currency->has_caught_up &&
           (replica_lacks_data(replica) || !has_long_had_no_leader(replica));
}

bool replica_is_resuming(const struct replica *replica)
{
    return replica_is_loading(replica) && !replica_lacks_data(replica) &&
           !is_election_over(replica, replica->currency->started_ms);
}

bool replica_may_miss_keys(const struct replica *replica)
{
    return !replica->currency->has_caught_up && replica->status.leader == RAFT_ID_NONE &&
           replica->applied_index < replica->status.last_index;
}

bool replica_is_stranded(const struct replica *replica)
{
    return replica->status.leader == RAFT_ID_NONE &&
           (has_long_had_no_leader(replica) || !replica_reaches_majority(replica));
}

static bool is_stale(const struct replica *replica)
{
    return replica->status.leader == RAFT_ID_NONE || replica->receive->phase != RECEIVE_NONE ||
           raft_is_leader_overdue(replica->raft, replica->now_ms);
}

const char *replica_find_local_refusal(const struct replica *replica)
{
    if (replica_is_loading(replica)) {
        return ERROR_LOADING;
    }
    return replica->options.refuses_stale_reads && is_stale(replica)
               ? "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'."
               : NULL;
}
