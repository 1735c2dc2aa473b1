/* timeouts.c -- election timeouts that follow round trips and disk latency.
 *
 * A wait grows only with the round trip to the members that it is for, so a distant member does not
 * slow an election among members that are close together:
 *
 *   a follower        its leader
 *   without a leader  the nearest majority of the voters, and the candidate that got its vote
 *   a candidate       the nearest majority, and the voter that completed its pre-vote. That voter
 *                     is farther away if nearer ones are down.
 *   a leader          the farthest voter, which it may need at any time (CheckQuorum)
 *
 * A vote also waits for the voter's disk. A node that takes part in an election therefore waits at
 * least twice as long as its own last write took. election.c covers voters with slower disks.
 *
 * Safety does not depend on these times, so they may change at any moment and differ between nodes.
 * Lease promises do not use them: a promise is always the configured election_ms_min, which storage
 * records so that a restarted node keeps it (lease.c).
 */
#include "raft/raft_internal.h"

enum {
    /* The shortest timeout, in round trips. TCP needs two or three to replace a lost segment. */
    TIMEOUT_ROUND_TRIPS = 4,
};

static uint32_t larger(uint32_t a, uint32_t b)
{
    return a > b ? a : b;
}

/* 0 for a member that is not distant. */
static uint32_t round_trip_ms(const struct raft *raft, uint64_t id)
{
    for (uint32_t i = 0; i < raft->distant_count; i++) {
        if (raft->distant[i].id == id) {
            return raft->distant[i].round_trip_ms;
        }
    }
    return 0;
}

void raft_set_round_trip(struct raft *raft, uint64_t peer, uint32_t ms)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < raft->distant_count; i++) {
        if (raft->distant[i].id != peer && raft_is_member(raft, raft->distant[i].id)) {
            raft->distant[kept++] = raft->distant[i];
        }
    }
    ms = ms < RAFT_ROUND_TRIP_MS_MAX ? ms : RAFT_ROUND_TRIP_MS_MAX;
    if (raft->timers.follows_round_trips &&
        ms * TIMEOUT_ROUND_TRIPS > raft->timers.election_ms_min) {
        raft->distant[kept++] = (struct raft_distance){peer, ms};
    }
    raft->distant_count = kept;
    if (raft->leader == RAFT_ID_NONE) {
        raft_limit_election_deadline(raft); /* It may rest on an estimate that was too long. */
    }
}

static struct raft_timers timers_for(const struct raft *raft, uint32_t ms)
{
    struct raft_timers timers = raft->timers;
    timers.election_ms_min = larger(timers.election_ms_min, ms * TIMEOUT_ROUND_TRIPS);
    timers.election_ms_max = larger(timers.election_ms_max, 2 * ms * TIMEOUT_ROUND_TRIPS);
    return timers;
}

uint32_t raft_timeout_ms_with(const struct raft *raft, uint64_t peer)
{
    return timers_for(raft, round_trip_ms(raft, peer)).election_ms_max;
}

/* The round trip within which a majority of the voters answers, or all of them. */
static uint32_t voters_round_trip_ms(const struct raft *raft, bool needs_all)
{
    const struct raft_configuration *configuration = &raft->membership.latest;
    uint64_t nearness[LIMIT_MEMBERS];
    uint32_t count = 0;
    uint32_t farthest_ms = 0;
    for (uint32_t i = 0; i < configuration->members_count; i++) {
        if (configuration->members[i].role == RAFT_VOTER) {
            uint32_t ms = round_trip_ms(raft, configuration->members[i].id);
            nearness[count++] = RAFT_ROUND_TRIP_MS_MAX - ms;
            farthest_ms = larger(farthest_ms, ms);
        }
    }
    return needs_all || count == 0
               ? farthest_ms
               : RAFT_ROUND_TRIP_MS_MAX - (uint32_t)raft_quorum_value(nearness, count);
}

bool raft_has_slow_disk(const struct raft *raft)
{
    return 2 * raft->persistence.write_ms > raft->timers.election_ms_min;
}

struct raft_timers raft_get_timers(const struct raft *raft)
{
    bool awaits_disks = raft->timers.follows_round_trips && raft_has_slow_disk(raft) &&
                        (raft->role == RAFT_CANDIDATE || raft->election_partner != RAFT_ID_NONE);
    if (raft->distant_count == 0 && !awaits_disks) {
        return raft->timers;
    }
    if (raft->role == RAFT_LEADER) {
        return timers_for(raft, voters_round_trip_ms(raft, true));
    }
    if (raft->leader != RAFT_ID_NONE) {
        return timers_for(raft, round_trip_ms(raft, raft->leader));
    }
    uint32_t awaited_ms = round_trip_ms(raft, raft->election_partner);
    awaited_ms += awaits_disks ? 2 * raft->persistence.write_ms / TIMEOUT_ROUND_TRIPS : 0;
    return timers_for(raft, larger(voters_round_trip_ms(raft, false), awaited_ms));
}
