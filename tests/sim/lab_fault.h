/* lab_fault.h -- the kinds of faults that the lab inflicts, counted where they take effect, and the
 * paths that clients must reach. */
#ifndef QUORUM_TESTS_SIM_LAB_FAULT_H
#define QUORUM_TESTS_SIM_LAB_FAULT_H

#include <stdint.h>

/* X(name, words, floor, mean, burst): the last three are a struct lab_floor (lab_floor.h). The
 * summary of 1,000 runs or more prints the mean and the burst that it has measured. */
#define LAB_FAULT_TABLE(X)                                                                         \
    X(LAB_PACKET_DROPPED, "packets dropped", 3000, 8580, 153)                                      \
    X(LAB_PACKET_REPEATED, "packets repeated", 2000, 5330, 119)                                    \
    X(LAB_PACKET_LATE, "packets late", 20000, 225000, 4901)                                        \
    X(LAB_PACKET_REORDERED, "packets overtaken", 7000, 32600, 556)                                 \
    X(LAB_PACKET_CORRUPTED, "packets corrupted", 700, 1870, 37)                                    \
    X(LAB_PACKET_TRUNCATED, "packets cut short", 700, 1640, 33)                                    \
    X(LAB_PACKET_CUT_OFF, "packets into a cut link", 25000, 53100, 185)                            \
    X(LAB_PACKET_RESET, "packets lost with a link", 4000, 10700, 145)                              \
    X(LAB_LINK_RESET, "links reset", 1600, 3790, 36)                                               \
    X(LAB_LINK_CUT, "links cut both ways", 700, 1180, 8.2)                                         \
    X(LAB_LINK_CUT_ONE_WAY, "links cut one way", 700, 1210, 8)                                   \
    X(LAB_LINK_CLOGGED, "links clogged", 1000, 1770, 11)                                          \
    X(LAB_NODE_ISOLATED, "nodes isolated", 1000, 1770, 11)                                         \
    X(LAB_NETWORK_SPLIT, "networks split in two", 1000, 1890, 12)                                 \
    X(LAB_NODE_CRASHED, "nodes crashed", 2500, 6080, 11)                                           \
    X(LAB_NODE_CRASHED_IN_TURN, "of them within a turn", 500, 939, 3.8)                           \
    X(LAB_NODE_CRASHED_IN_ORDERS, "of them between orders", 90, 247, 2)                            \
    X(LAB_NODE_CRASHED_IN_PERSIST, "of them by a failed fsync", 250, 435, 2.2)                     \
    X(LAB_CLUSTER_CRASHED, "clusters crashed whole", 300, 549, 4.2)                                \
    X(LAB_NODE_PAUSED, "nodes paused", 500, 960, 3.9)                                             \
    X(LAB_ENTRY_HEAVY, "entries that are long to apply", 500, 919, 4.4)                            \
    X(LAB_CLOCK_STEPPED, "clocks stepped", 1000, 1770, 11)                                         \
    X(LAB_CLOCK_DRIFTED, "clocks too fast or too slow", 500, 1190, 4.4)                            \
    X(LAB_UNIT_LOST, "unsynced units lost", 500, 1080, 22)                                         \
    X(LAB_UNIT_TORN, "unreported units kept", 500, 1170, 23)                                       \
    X(LAB_DISK_SLOW, "disks slowed", 1200, 3120, 9)                                              \
    X(LAB_DISK_STALLED, "disks stalled", 1100, 1790, 9.7)                                          \
    X(LAB_DISK_FULL, "snapshot writes without room", 80, 201, 3)                                 \
    X(LAB_DISK_LOW, "disks nearly full", 1000, 1780, 10)                                           \
    X(LAB_DISK_LOST, "disks lost", 40, 74, 1.3)                                                    \
    X(LAB_DISK_ROTTEN, "disks found rotten", 40, 85, 1.7)                                          \
    X(LAB_DISK_WENT_BACK, "disks put back from an older image", 25, 33, 1.1)                       \
    X(LAB_DISK_LOSS_NOTICED, "of them told so by others", 8, 16, 1.1)                              \
    X(LAB_STATE_ALTERED, "states altered", 40, 53, 1.1)                                            \
    X(LAB_STATE_FLIPPED, "bits flipped in memory", 30, 51, 1)                                      \
    X(LAB_STATE_NOTICED, "altered states noticed", 35, 54, 1)                                      \
    X(LAB_STATE_SPREAD, "of them handed on in a snapshot", 0, 6.7, 1)                              \
    X(LAB_COPY_DAMAGED, "snapshots damaged on the way", 8, 103, 20)                                \
    X(LAB_TRANSFER_RESUMED, "snapshots fetched on from where it broke off", 3, 9, 1.4)            \
    X(LAB_TRANSFER_TAKEN_UP, "of them by a node that was restarted", 1, 4.3, 1)                   \
    X(LAB_DATA_DROPPED, "snapshots loaded after the old data was freed", 50, 130, 2.6)             \
    X(LAB_APPENDS_HELD, "times that a follower took no appends for lack of memory", 300, 3320, 143)                                                                                         \
    X(LAB_LEADER_TRANSFERRED, "hand-overs asked for", 300, 459, 3)                                 \
    X(LAB_FOLLOWER_COMMITTED, "commits that a follower knew first", 7000, 20500, 459)              \
    X(LAB_MEMBERS_CHANGED, "membership changes asked for", 2000, 5370, 16)                         \
    X(LAB_NODE_UPGRADED, "nodes upgraded", 700, 1900, 125)                                         \
    X(LAB_NODE_DOWNGRADED, "nodes back at the version before", 400, 1300, 177)                     \
    X(LAB_MIXED_EXEC, "transactions pipelined after a write", 7000, 10900, 92)                     \
    X(LAB_MIXED_WATCH, "watches pipelined after a write", 7000, 9930, 83)                         \
    X(LAB_MIXED_SELECT, "SELECTs pipelined after a write", 4500, 7180, 41)                         \
    X(LAB_MIXED_POP, "blocking pops pipelined after a write", 4000, 6200, 59)                      \
    X(LAB_MIXED_TIMEOUT, "pops that timed out inside a pipeline", 2900, 4130, 34)                  \
    X(LAB_MIXED_SERVED, "pops served by a later push", 25, 73, 1.9)                                \
    X(LAB_MIXED_CONFLICT, "transactions aborted by another client", 70, 223, 4)                  \
    X(LAB_QUERY_COMPARED, "search queries compared with a scan", 1000, 7870, 79)                   \
    X(LAB_CLIENT_LOST, "clients disconnected", 8000, 72300, 161)                                   \
    X(LAB_CLIENT_RETRIED, "requests sent again", 600, 1430, 9.5)

#define LAB_FAULT_ENUM_ROW(name, ...) name,
enum lab_fault { LAB_FAULT_TABLE(LAB_FAULT_ENUM_ROW) LAB_FAULTS };
#undef LAB_FAULT_ENUM_ROW

struct lab_faults {
    uint64_t counts[LAB_FAULTS];
};

#endif
