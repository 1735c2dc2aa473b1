/* round_trips.h -- the round-trip time to each other node, which Raft's timeouts follow.
 *
 * Every NODE_INFO carries the sender's time, the last time that it received from the other node,
 * and how long it held that one (struct peer_echo). The rest of the elapsed time is a sample of the
 * round trip. No clocks are compared. A NODE_INFO that echoes nothing is a probe, and is answered
 * at once. A node probes until it has enough samples, and after a sample that is unusually long.
 *
 * The estimate is the shortest of the last samples, which must not overlap in time. One pause of
 * either node therefore never raises it, and one quick answer lowers it.
 */
#ifndef QUORUM_REPLICA_TIME_ROUND_TRIPS_H
#define QUORUM_REPLICA_TIME_ROUND_TRIPS_H

#include "base/histogram.h"
#include "wire/peer_message.h"

struct replica;

enum { ROUND_TRIP_SAMPLES = 3 };

struct round_trip {
    uint64_t peer;
    uint64_t peer_sent_us; /* the time to echo, by the peer's clock; 0: none */
    uint64_t received_us;  /* when that time arrived */
    uint64_t probed_us;    /* when the unanswered probe was sent; 0: there is none */
    uint64_t sampled_us;   /* when the newest sample ended */
    uint64_t samples_us[ROUND_TRIP_SAMPLES]; /* newest first */
    uint32_t samples_count;
    struct histogram all_us;
};

struct round_trips {
    struct round_trip rows[LIMIT_MEMBERS];
    uint64_t first_stamp_us; /* an echo of an earlier time is meant for an earlier process */
    uint32_t allowance_ms;
    bool has_warned; /* that the fixed election timeout is too short */
};

/* Fills the echo of a NODE_INFO that is about to be sent. */
void round_trips_stamp(struct replica *replica, uint64_t peer, struct peer_echo *echo);

/* Takes the echo of a NODE_INFO, passes the new estimate to Raft, and answers or probes. */
void round_trips_receive(struct replica *replica, uint64_t peer, const struct peer_echo *echo);

/* Makes the next NODE_INFO to the peer a probe, because the link to it is new. */
void round_trips_link_changed(struct replica *replica, uint64_t peer);

/* The estimate for a peer; 0 if it has not been measured. */
uint64_t round_trips_estimate_us(const struct replica *replica, uint64_t peer);

/* All samples of a peer, for metrics. */
const struct histogram *round_trips_histogram(const struct replica *replica, uint64_t peer);

/* The time to add to a wait for the leader's answer or for a commit: a few round trips to the
 * farthest voter. It is 0 on a local network. */
uint32_t round_trips_allowance_ms(const struct replica *replica);

/* The election timeouts that this node uses now. */
struct raft_timers round_trips_timers(const struct replica *replica);

#endif
