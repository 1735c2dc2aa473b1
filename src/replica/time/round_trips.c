/* round_trips.c -- the round-trip time to each other node: see round_trips.h. */
#include "replica/time/round_trips.h"

#include "base/logger.h"
#include "replica/members/node_info.h"
#include "replica/replica_internal.h"

enum {
    /* Clocks that differ in speed can make a short round trip negative, by up to this much. */
    DRIFT_US_MAX = 10000,
    /* A sample is unusual if it exceeds the estimate by half and by this much. */
    JITTER_US = 20000,
    PROBE_AGAIN_US = 1000000,
    /* A forwarded request takes two round trips. The rest is a margin. */
    ALLOWANCE_ROUND_TRIPS = 4,
    /* The fixed waits have room for a shorter round trip. */
    LOCAL_MS = 10,
};

/* Returns LIMIT_MEMBERS if the peer has no row. */
static uint32_t index_of(const struct round_trips *trips, uint64_t peer)
{
    uint32_t at = 0;
    while (at < LIMIT_MEMBERS && trips->rows[at].peer != peer) {
        at++;
    }
    return at;
}

/* Finds the peer's row, or takes a free one or that of a node that is not a member. */
static struct round_trip *row_of(struct replica *replica, uint64_t peer)
{
    struct round_trips *trips = replica->round_trips;
    uint32_t at = index_of(trips, peer);
    if (at < LIMIT_MEMBERS) {
        return &trips->rows[at];
    }
    at = index_of(trips, RAFT_ID_NONE);
    if (at == LIMIT_MEMBERS) {
        const struct raft_configuration *members = replica_configuration(replica);
        at = 0;
        while (at + 1 < LIMIT_MEMBERS &&
               raft_configuration_find(members, trips->rows[at].peer) != NULL) {
            at++;
        }
    }
    trips->rows[at] = (struct round_trip){.peer = peer};
    return &trips->rows[at];
}

static uint64_t estimate_us(const struct round_trip *row)
{
    uint64_t least_us = row->samples_us[0];
    for (uint32_t i = 1; i < row->samples_count; i++) {
        least_us = row->samples_us[i] < least_us ? row->samples_us[i] : least_us;
    }
    return least_us;
}

void round_trips_stamp(struct replica *replica, uint64_t peer, struct peer_echo *echo)
{
    const struct round_trip *row = row_of(replica, peer);
    uint64_t now_us = replica_monotonic_us(replica);
    *echo = (struct peer_echo){.sent_us = now_us};
    if (row->peer_sent_us != 0) {
        echo->echoed_us = row->peer_sent_us;
        echo->held_us = now_us - row->received_us;
    }
    if (replica->round_trips->first_stamp_us == 0) {
        replica->round_trips->first_stamp_us = now_us;
    }
}

static void add_sample(struct round_trip *row, const struct peer_echo *echo)
{
    int64_t measured_us = (int64_t)(row->received_us - echo->echoed_us - echo->held_us);
    if (measured_us < -DRIFT_US_MAX) {
        return;
    }
    uint64_t sample_us = measured_us < 1 ? 1 : (uint64_t)measured_us;
    histogram_add(&row->all_us, sample_us);
    if (echo->echoed_us < row->sampled_us) {
        /* It overlaps the newest sample, so the same pause may have delayed both. */
        row->samples_us[0] = sample_us < row->samples_us[0] ? sample_us : row->samples_us[0];
        return;
    }
    for (uint32_t i = ROUND_TRIP_SAMPLES - 1; i > 0; i--) {
        row->samples_us[i] = row->samples_us[i - 1];
    }
    row->samples_us[0] = sample_us;
    row->samples_count += row->samples_count < ROUND_TRIP_SAMPLES;
    row->sampled_us = row->received_us;
    row->probed_us = 0;
}

static void update_allowance(struct replica *replica)
{
    const struct raft_configuration *configuration = replica_configuration(replica);
    uint64_t farthest_ms = 0;
    for (uint32_t i = 0; i < configuration->members_count; i++) {
        const struct raft_member *member = &configuration->members[i];
        uint64_t ms = round_trips_estimate_us(replica, member->id) / 1000;
        farthest_ms = member->role == RAFT_VOTER && ms > farthest_ms ? ms : farthest_ms;
    }
    farthest_ms = farthest_ms < RAFT_ROUND_TRIP_MS_MAX ? farthest_ms : RAFT_ROUND_TRIP_MS_MAX;
    replica->round_trips->allowance_ms =
        farthest_ms < LOCAL_MS ? 0 : (uint32_t)farthest_ms * ALLOWANCE_ROUND_TRIPS;
}

/* A vote that arrives after the candidate's timeout is useless. */
static void warn_of_fixed_timeout(struct replica *replica, const struct round_trip *row)
{
    struct raft_timers timers = round_trips_timers(replica);
    uint64_t ms = estimate_us(row) / 1000;
    if (replica->round_trips->has_warned || timers.follows_round_trips ||
        row->samples_count < ROUND_TRIP_SAMPLES || ms < timers.election_ms_min ||
        !replica->status.is_voter || replica_member_role(replica, row->peer) != RAFT_VOTER) {
        return;
    }
    replica->round_trips->has_warned = true;
    logger_log(LOGGER_WARNING,
               "the election timeout is fixed at %u ms, but the round trip to %s takes %llu ms, so "
               "elections may fail; remove election-timeout-min and election-timeout-max from the "
               "configuration, and restart this node",
               timers.election_ms_min, replica_node_name(replica, row->peer),
               (unsigned long long)ms);
}

static void probe_if_unsure(struct replica *replica, struct round_trip *row)
{
    bool is_unsure = row->samples_count < ROUND_TRIP_SAMPLES ||
                     row->samples_us[0] > estimate_us(row) * 3 / 2 + JITTER_US;
    if (is_unsure && (row->probed_us == 0 || row->received_us > row->probed_us + PROBE_AGAIN_US)) {
        uint64_t peer_sent_us = row->peer_sent_us;
        row->probed_us = row->received_us;
        row->peer_sent_us = 0;
        announce_to(replica, row->peer);
        row->peer_sent_us = peer_sent_us;
    }
}

void round_trips_receive(struct replica *replica, uint64_t peer, const struct peer_echo *echo)
{
    if (echo->sent_us == 0) {
        return; /* The greeting of a new link has no times, and neither has version 0.1.0. */
    }
    struct round_trip *row = row_of(replica, peer);
    uint64_t first_us = replica->round_trips->first_stamp_us;
    row->peer_sent_us = echo->sent_us;
    row->received_us = replica_monotonic_us(replica);
    if (echo->echoed_us == 0) {
        announce_to(replica, peer);
    } else if (first_us != 0 && echo->echoed_us >= first_us) {
        add_sample(row, echo);
        uint64_t ms = estimate_us(row) / 1000;
        raft_set_round_trip(replica->raft, peer, ms < UINT32_MAX ? (uint32_t)ms : UINT32_MAX);
        if (replica->status.leader == RAFT_ID_NONE) {
            replica->raft_deadline_ms = replica->now_ms;
        }
        update_allowance(replica);
        warn_of_fixed_timeout(replica, row);
    }
    probe_if_unsure(replica, row);
}

void round_trips_link_changed(struct replica *replica, uint64_t peer)
{
    struct round_trip *row = row_of(replica, peer);
    row->peer_sent_us = 0;
    row->probed_us = 0;
}

static const struct round_trip *find(const struct replica *replica, uint64_t peer)
{
    static const struct round_trip unmeasured;
    uint32_t at = index_of(replica->round_trips, peer);
    return at < LIMIT_MEMBERS ? &replica->round_trips->rows[at] : &unmeasured;
}

uint64_t round_trips_estimate_us(const struct replica *replica, uint64_t peer)
{
    return estimate_us(find(replica, peer));
}

const struct histogram *round_trips_histogram(const struct replica *replica, uint64_t peer)
{
    return &find(replica, peer)->all_us;
}

uint32_t round_trips_allowance_ms(const struct replica *replica)
{
    return replica->round_trips->allowance_ms;
}

struct raft_timers round_trips_timers(const struct replica *replica)
{
    return raft_get_timers(replica->raft);
}
