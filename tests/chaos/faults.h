/* faults.h -- what goes wrong in a campaign, drawn from a seed: one fault after another, some of
 * them at the same time, each over after a while.
 *
 * At most a minority of the members is down, paused or without its disk at any time, but for the
 * faults that say "all": those lose nothing that was synced. Members come and go among the
 * cluster's nodes; those outside are down, or not told yet that they are.
 */
#ifndef QUORUM_TESTS_CHAOS_FAULTS_H
#define QUORUM_TESTS_CHAOS_FAULTS_H

#include <stdbool.h>
#include <stdint.h>

#include "chaos/wires.h"
#include "lib/cluster.h"

/* Each with the function that lets it begin, last and end (faults_internal.h). */
#define FAULTS_TABLE(X)                                                                            \
    X(FAULT_KILL, "kill -9", fault_kill)                                                           \
    X(FAULT_KILL_ALL, "kill -9 of all", fault_kill_all)                                            \
    X(FAULT_RESTART, "SIGTERM and start", fault_restart)                                           \
    X(FAULT_PAUSE, "SIGSTOP", fault_pause)                                                         \
    X(FAULT_PAUSE_ALL, "SIGSTOP of all", fault_pause_all)                                          \
    X(FAULT_TRANSFER, "leadership handed over", fault_transfer)                                    \
    X(FAULT_SNAPSHOT, "BGSAVE", fault_snapshot)                                                    \
    X(FAULT_CLOCK, "wall clock stepped", fault_clock)                                              \
    X(FAULT_ISOLATE, "node cut off", fault_isolate)                                                \
    X(FAULT_ONE_WAY, "node not heard", fault_one_way)                                              \
    X(FAULT_DEAF, "node hears nothing", fault_deaf)                                                \
    X(FAULT_PAIR, "one pair cut", fault_pair)                                                      \
    X(FAULT_SPLIT, "network in halves", fault_split)                                               \
    X(FAULT_SLOW, "slow wires", fault_slow)                                                        \
    X(FAULT_BREAK, "all connections reset", fault_break)                                           \
    X(FAULT_REFUSE, "node's connections refused", fault_refuse)                                    \
    X(FAULT_SPOIL, "a bit turned over", fault_spoil)                                               \
    X(FAULT_WIPE, "disk lost", fault_wipe)                                                         \
    X(FAULT_FULL_DISK, "disk full", fault_full_disk)                                               \
    X(FAULT_SLOW_DISK, "disk slow", fault_slow_disk)                                               \
    X(FAULT_SYNC, "fsync failed", fault_sync)                                                      \
    X(FAULT_ADD, "member added", fault_add)                                                        \
    X(FAULT_REMOVE, "member removed", fault_remove)                                                \
    X(FAULT_REMOVE_LEADER, "leader removed", fault_remove_leader)                                  \
    X(FAULT_REPLACE, "member replaced by an empty one", fault_replace)

#define FAULTS_ENUM_ROW(name, text, function) name,
enum fault { FAULTS_TABLE(FAULTS_ENUM_ROW) FAULTS_COUNT };
#undef FAULTS_ENUM_ROW

struct faults {
    struct cluster *cluster;
    struct wires *wires;
    uint32_t first_wire; /* the number that the cluster's node 0 has in wires */
    uint64_t random;
    uint64_t counts[FAULTS_COUNT];
    uint32_t weights[FAULTS_COUNT]; /* of this run; 0: does not happen */
    bool has_small_disks;           /* each node one of its own, so that it can be full */
};

/* Draws the weights: about a third of the faults do not happen in a run. Before the nodes are
 * started, which it gives all that the faults need; can_mount: small disks, too (small_disk.h). */
void faults_init(struct faults *faults, struct cluster *cluster, struct wires *wires, uint64_t seed,
                 bool can_mount);

/* For one of several shards: only the faults of processes and of the network. */
void faults_init_shard(struct faults *faults, struct cluster *cluster, struct wires *wires,
                       uint32_t first_wire, uint64_t seed);

/* Lets one fault begin, last and end; takes up to a few seconds. */
void faults_one(struct faults *faults);

/* Ends all that may still go on: every member runs, every wire is whole. */
void faults_heal(struct faults *faults);

/* Prints how often each fault has happened, and ends the line. */
void faults_show(const struct faults *faults);

#endif
