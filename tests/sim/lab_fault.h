/* lab_fault.h -- the kinds of faults that the lab inflicts, counted where they take effect, and the
 * paths that mixed pipelines must reach. */
#ifndef QUORUM_TESTS_SIM_LAB_FAULT_H
#define QUORUM_TESTS_SIM_LAB_FAULT_H

#include <stdint.h>

/* X(name, words, floor, mean, burst): the last three are a struct lab_floor (lab_floor.h). The
 * summary of 1,000 runs or more prints the mean and the burst that it has measured. */
#define LAB_FAULT_TABLE(X)                                                                         \
    X(LAB_PACKET_DROPPED, "packets dropped", 3000, 6300, 119)                                      \
    X(LAB_PACKET_REPEATED, "packets repeated", 2000, 4600, 110)                                    \
    X(LAB_PACKET_LATE, "packets late", 20000, 44000, 580)                                          \
    X(LAB_PACKET_REORDERED, "packets overtaken", 7000, 21000, 342)                                 \
    X(LAB_PACKET_CORRUPTED, "packets corrupted", 700, 1600, 46)                                    \
    X(LAB_PACKET_TRUNCATED, "packets cut short", 700, 1500, 35)                                    \
    X(LAB_PACKET_CUT_OFF, "packets into a cut link", 25000, 50000, 159)                            \
    X(LAB_PACKET_RESET, "packets lost with a link", 4000, 9400, 170)                               \
    X(LAB_LINK_RESET, "links reset", 1600, 3600, 41)                                               \
    X(LAB_LINK_CUT, "links cut both ways", 700, 1300, 7.3)                                         \
    X(LAB_LINK_CUT_ONE_WAY, "links cut one way", 700, 1300, 8.5)                                   \
    X(LAB_LINK_CLOGGED, "links clogged", 1000, 1900, 11)                                           \
    X(LAB_NODE_ISOLATED, "nodes isolated", 1000, 1800, 9.2)                                        \
    X(LAB_NETWORK_SPLIT, "networks split in two", 1000, 1700, 8.8)                                 \
    X(LAB_NODE_CRASHED, "nodes crashed", 2500, 5900, 11)                                           \
    X(LAB_NODE_CRASHED_IN_TURN, "of them within a turn", 500, 1100, 4.2)                           \
    X(LAB_NODE_CRASHED_IN_ORDERS, "of them between orders", 90, 220, 1.9)                          \
    X(LAB_NODE_CRASHED_IN_PERSIST, "of them by a failed fsync", 250, 500, 2.4)                     \
    X(LAB_CLUSTER_CRASHED, "clusters crashed whole", 300, 580, 4.1)                                \
    X(LAB_NODE_PAUSED, "nodes paused", 500, 1100, 4.5)                                             \
    X(LAB_ENTRY_HEAVY, "entries that are long to apply", 500, 560, 2.8)                            \
    X(LAB_CLOCK_STEPPED, "clocks stepped", 1000, 2000, 11)                                         \
    X(LAB_CLOCK_DRIFTED, "clocks too fast or too slow", 500, 1200, 4.5)                            \
    X(LAB_UNIT_LOST, "unsynced units lost", 500, 1100, 50)                                         \
    X(LAB_UNIT_TORN, "unreported units kept", 500, 1300, 38)                                       \
    X(LAB_DISK_SLOW, "disks slowed", 1200, 2100, 11)                                               \
    X(LAB_DISK_STALLED, "disks stalled", 1100, 2100, 12)                                           \
    X(LAB_DISK_FULL, "snapshot writes without room", 80, 170, 2.9)                                 \
    X(LAB_DISK_LOW, "disks nearly full", 1000, 2100, 12)                                           \
    X(LAB_DISK_LOST, "disks lost", 40, 71, 1.4)                                                    \
    X(LAB_DISK_ROTTEN, "disks found rotten", 40, 68, 1.5)                                          \
    X(LAB_DISK_WENT_BACK, "disks put back from an older image", 25, 47, 1.3)                       \
    X(LAB_DISK_LOSS_NOTICED, "of them told so by others", 8, 19, 1.1)                              \
    X(LAB_STATE_ALTERED, "states altered", 40, 57, 1.1)                                            \
    X(LAB_STATE_FLIPPED, "bits flipped in memory", 30, 61, 1.1)                                    \
    X(LAB_STATE_NOTICED, "altered states noticed", 35, 57, 1.1)                                    \
    X(LAB_STATE_SPREAD, "of them handed on in a snapshot", 0, 5, 1)                                \
    X(LAB_COPY_DAMAGED, "snapshots damaged on the way", 8, 130, 44)                                \
    X(LAB_TRANSFER_RESUMED, "snapshots fetched on from where it broke off", 3, 9, 1.3)             \
    X(LAB_TRANSFER_TAKEN_UP, "of them by a node that was restarted", 1, 4, 1.3)                    \
    X(LAB_DATA_DROPPED, "snapshots loaded after the old data was freed", 50, 110, 3)               \
    X(LAB_APPENDS_HELD, "times that a follower took no appends for lack of memory", 300, 1000, 61) \
    X(LAB_LEADER_TRANSFERRED, "hand-overs asked for", 300, 540, 3)                                 \
    X(LAB_FOLLOWER_COMMITTED, "commits that a follower knew first", 7000, 15000, 226)              \
    X(LAB_MEMBERS_CHANGED, "membership changes asked for", 2000, 4500, 13)                         \
    X(LAB_NODE_UPGRADED, "nodes upgraded", 700, 1700, 111)                                         \
    X(LAB_NODE_DOWNGRADED, "nodes back at the version before", 400, 1100, 152)                     \
    X(LAB_MIXED_EXEC, "transactions pipelined after a write", 7000, 14000, 91)                     \
    X(LAB_MIXED_WATCH, "watches pipelined after a write", 7000, 13000, 92)                         \
    X(LAB_MIXED_SELECT, "SELECTs pipelined after a write", 4500, 9000, 45)                         \
    X(LAB_MIXED_POP, "blocking pops pipelined after a write", 4000, 8000, 56)                      \
    X(LAB_MIXED_TIMEOUT, "pops that timed out inside a pipeline", 2900, 5800, 45)                  \
    X(LAB_MIXED_SERVED, "pops served by a later push", 25, 65, 1.7)                                \
    X(LAB_MIXED_CONFLICT, "transactions aborted by another client", 70, 200, 4.1)                  \
    X(LAB_CLIENT_LOST, "clients disconnected", 8000, 35000, 63)                                    \
    X(LAB_CLIENT_RETRIED, "requests sent again", 600, 1700, 15)

#define LAB_FAULT_ENUM_ROW(name, ...) name,
enum lab_fault { LAB_FAULT_TABLE(LAB_FAULT_ENUM_ROW) LAB_FAULTS };
#undef LAB_FAULT_ENUM_ROW

struct lab_faults {
    uint64_t counts[LAB_FAULTS];
};

#endif
