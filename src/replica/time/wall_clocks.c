/* wall_clocks.c -- the time of day, by the clocks of all voters: see wall_clocks.h. */
#include "replica/time/wall_clocks.h"

#include <stdlib.h>

#include "base/logger.h"
#include "replica/replica_internal.h"
#include "replica/time/round_trips.h"

enum {
    /* What is older says little: its node may have been set since, or be gone. */
    TOLD_MS_MAX = 30 * 1000,
    ONE_WAY_MS_MAX = RAFT_ROUND_TRIP_MS_MAX / 2,
    NOISE_MS = 500, /* clocks that differ by less agree */
    FAR_MS = 2000,
    FAR_AGAIN_MS = 600 * 1000,
};

static bool is_voter(const struct replica *replica, uint64_t id)
{
    const struct raft_member *member = raft_configuration_find(replica_configuration(replica), id);
    return member != NULL && member->role == RAFT_VOTER;
}

/* Puts a time among sorted ones. */
static void put_sorted(int64_t *times, uint32_t count, int64_t time)
{
    uint32_t at = count;
    for (; at > 0 && times[at - 1] > time; at--) {
        times[at] = times[at - 1];
    }
    times[at] = time;
}

/* The clocks that are known, sorted, this node's own among them. */
static uint32_t collect(const struct replica *replica, int64_t times[LIMIT_MEMBERS + 1])
{
    uint32_t count = 0;
    put_sorted(times, count++, replica->wall_ms);
    for (uint32_t i = 0; i < replica->peers_count; i++) {
        const struct peer_node_info *info = &replica->peers[i].info;
        uint64_t age_ms = replica->now_ms - replica->peers[i].told_ms;
        if (info->told_more && age_ms <= TOLD_MS_MAX && is_voter(replica, replica->peers[i].id)) {
            uint64_t one_way_ms = round_trips_estimate_us(replica, replica->peers[i].id) / 2000;
            one_way_ms = one_way_ms < ONE_WAY_MS_MAX ? one_way_ms : ONE_WAY_MS_MAX;
            put_sorted(times, count++, info->wall_ms + (int64_t)(age_ms + one_way_ms));
        }
    }
    return count;
}

int64_t wall_clocks_now(const struct replica *replica)
{
    int64_t times[LIMIT_MEMBERS + 1];
    uint32_t count = collect(replica, times);
    return times[(count - 1) / 2];
}

int64_t wall_clocks_error_ms(const struct replica *replica)
{
    return replica->wall_ms - wall_clocks_now(replica);
}

void wall_clocks_saw_date(struct replica *replica, int64_t dated_ms)
{
    if (dated_ms > replica->wall_clocks->dated_ms) {
        replica->wall_clocks->dated_ms = dated_ms;
    }
}

/* The time since replica->wall_ms, rounded up. That field was rounded down, which can hide one more
 * millisecond. The wall clock adds no more than that, because it may have been set meanwhile. */
static int64_t elapsed_wall_ms(const struct replica *replica)
{
    const struct replica_host *host = &replica->host;
    const uint64_t turn_us = replica_monotonic_us(replica) - host->turn_us(host->context);
    const int64_t ms = (int64_t)((turn_us + 999) / 1000);
    const bool is_later =
        host->wall_us != NULL && host->wall_us(host->context) > (replica->wall_ms + ms) * 1000;
    return is_later ? ms + 1 : ms;
}

struct entry_date wall_clocks_date(struct replica *replica, int64_t stamp_ms)
{
    const int64_t now_ms = wall_clocks_now(replica);
    const int64_t logged_ms = stamp_ms - keyspace_epoch(replica->keyspace);
    const int64_t time_ms = llabs(logged_ms - now_ms) > NOISE_MS ? now_ms : logged_ms;
    const int64_t error_ms = replica->wall_ms - now_ms;
    const int64_t latest_ms =
        now_ms + (error_ms > 0 && error_ms <= NOISE_MS ? error_ms : 0) + elapsed_wall_ms(replica);
    int64_t lead_ms = replica->wall_clocks->dated_ms - stamp_ms;
    lead_ms = latest_ms - time_ms > lead_ms ? latest_ms - time_ms : lead_ms;
    lead_ms = lead_ms < 0 ? 0 : lead_ms < ENTRY_LEAD_MS_MAX ? lead_ms : ENTRY_LEAD_MS_MAX;
    wall_clocks_saw_date(replica, stamp_ms + lead_ms);
    return (struct entry_date){time_ms, (uint16_t)lead_ms};
}

void wall_clocks_compare(struct replica *replica)
{
    struct wall_clocks *clocks = replica->wall_clocks;
    int64_t times[LIMIT_MEMBERS + 1];
    uint32_t count = collect(replica, times);
    int64_t spread_ms = times[count - 1] - times[0];
    int64_t error_ms = replica->wall_ms - times[(count - 1) / 2];
    /* Of two nobody can say which one is wrong. */
    bool is_far = count == 2 ? spread_ms > FAR_MS : error_ms > FAR_MS || error_ms < -FAR_MS;
    bool is_due = !clocks->is_far || replica->now_ms >= clocks->far_log_ms;
    if (is_far && is_due) {
        clocks->far_log_ms = replica->now_ms + FAR_AGAIN_MS;
        if (count == 2) {
            logger_log(LOGGER_WARNING,
                       "the clocks of this machine and of another node are %lld ms apart: "
                       "synchronize them (timedatectl, chrony)",
                       (long long)spread_ms);
        } else {
            logger_log(LOGGER_WARNING,
                       "the clock of this machine is %lld ms %s the clocks of the other nodes, "
                       "whose time the cluster uses: synchronize it (timedatectl, chrony)",
                       (long long)(error_ms < 0 ? -error_ms : error_ms),
                       error_ms < 0 ? "behind" : "ahead of");
        }
    } else if (!is_far && clocks->is_far) {
        logger_log(LOGGER_NOTICE, "the clock of this machine agrees with the other nodes again");
    }
    clocks->is_far = is_far;
}
