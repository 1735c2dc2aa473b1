/* sim_liveness.h -- the simulator's liveness mode: a cluster must recover while its load continues.
 *
 * Disks and links have a rate, and disks have a size. A run has four phases:
 *
 *   1. It measures the cluster's capacity for the run's kinds of jobs (sim_load.h).
 *   2. Jobs arrive at 60 % of that rate from then on, and the cluster must become steady.
 *   3. One trigger occurs, and ends.
 *   4. The cluster must become steady again, within a time that follows from the backlog.
 *
 * A cluster is steady if it completes 90 % of the arriving jobs of each kind for one
 * request-timeout, without an error. At the end of that time, no backlog is left, every member is a
 * ready voter that has caught up, and memory and files have about their size of phase 2.
 *
 * Load alone, including a burst, must never fail a request or hold up the bystander. The lab checks
 * the safety of Raft as always. The method follows TigerBeetle's "Simulation Testing For Liveness".
 */
#ifndef QUORUM_TESTS_SIM_SIM_LIVENESS_H
#define QUORUM_TESTS_SIM_SIM_LIVENESS_H

#include <stdbool.h>
#include <stdint.h>

struct sim_totals;

/* X(name, words, floor with one shard, floor with three). A floor is in runs of 1,000. */
#define LIVE_EVENT_TABLE(X)                                                                        \
    X(LIVE_PAUSE, "a paused shard", 80, 70)                                                        \
    X(LIVE_STALL, "stalled disks", 80, 70)                                                         \
    X(LIVE_BURST, "a burst", 80, 70)                                                               \
    X(LIVE_ELECTION, "an isolated leader", 80, 70)                                                 \
    X(LIVE_RESTART, "a restart", 80, 70)                                                           \
    X(LIVE_WIPE, "a wiped node", 80, 70)                                                           \
    X(LIVE_FULL_DISK, "full disks", 80, 70)                                                        \
    X(LIVE_MOVE, "a slot move", 0, 70)                                                             \
    X(LIVE_SATURATED, "a capacity that the disks limit", 700, 300)                                 \
    X(LIVE_BACKLOG, "a backlog beyond request-timeout", 80, 70)                                    \
    X(LIVE_RETRIED, "jobs repeated after errors", 200, 200)                                        \
    X(LIVE_FETCHED, "a snapshot fetched under load", 150, 100)                                     \
    X(LIVE_PIECES, "commands forwarded in pieces", 0, 500)                                         \
    X(LIVE_JOINT, "joint transactions", 0, 150)                                                    \
    X(LIVE_FIRST_POP, "pops that try their first key", 0, 50)                                      \
    X(LIVE_COMPUTED, "commands computed under locks", 0, 50)                                       \
    X(LIVE_LENT, "commands on lent values", 0, 100)                                                \
    X(LIVE_SEARCH, "search rounds", 0, 80)

#define LIVE_EVENT_NAME(name, ...) name,
enum live_event { LIVE_EVENT_TABLE(LIVE_EVENT_NAME) LIVE_EVENTS };
#undef LIVE_EVENT_NAME

/* Runs one seed on one shard or on three, as sim_run does. */
uint64_t sim_liveness_run(uint64_t seed, bool has_shards, struct sim_totals *totals);

/* Prints how many runs had each event, and returns the number of events below their floors. */
uint32_t sim_liveness_print(const struct sim_totals *totals, bool has_shards);

#endif
