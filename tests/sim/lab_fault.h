/* lab_fault.h -- the kinds of faults that the lab inflicts, counted where they take effect, and the
 * paths that clients must reach. */
#ifndef QUORUM_TESTS_SIM_LAB_FAULT_H
#define QUORUM_TESTS_SIM_LAB_FAULT_H

#include <stdint.h>

/* X(name, words, floor, mean, burst): the last three are a struct lab_floor (lab_floor.h). The
 * summary of 1,000 runs or more prints the mean and the burst that it has measured. */
#define LAB_FAULT_TABLE(X)                                                                         \
    X(LAB_PACKET_DROPPED, "packets dropped", 3000, 8350, 157)                                      \
    X(LAB_PACKET_REPEATED, "packets repeated", 2000, 5550, 112)                                    \
    X(LAB_PACKET_LATE, "packets late", 20000, 247000, 4562)                                        \
    X(LAB_PACKET_REORDERED, "packets overtaken", 7000, 29500, 397)                                 \
    X(LAB_PACKET_CORRUPTED, "packets corrupted", 700, 2070, 49)                                    \
    X(LAB_PACKET_TRUNCATED, "packets cut short", 700, 2010, 67)                                    \
    X(LAB_PACKET_CUT_OFF, "packets into a cut link", 25000, 55800, 172)                            \
    X(LAB_PACKET_RESET, "packets lost with a link", 4000, 12200, 237)                              \
    X(LAB_LINK_RESET, "links reset", 1600, 4200, 57)                                               \
    X(LAB_LINK_CUT, "links cut both ways", 700, 1170, 7.1)                                         \
    X(LAB_LINK_CUT_ONE_WAY, "links cut one way", 700, 1110, 7.4)                                   \
    X(LAB_LINK_CLOGGED, "links clogged", 1000, 1660, 9.2)                                          \
    X(LAB_NODE_ISOLATED, "nodes isolated", 1000, 1810, 11)                                         \
    X(LAB_NETWORK_SPLIT, "networks split in two", 1000, 1650, 9.2)                                 \
    X(LAB_NODE_CRASHED, "nodes crashed", 2500, 5960, 11)                                           \
    X(LAB_NODE_CRASHED_IN_TURN, "of them within a turn", 500, 977, 4.2)                            \
    X(LAB_NODE_CRASHED_IN_ORDERS, "of them between orders", 90, 254, 2)                            \
    X(LAB_NODE_CRASHED_IN_PERSIST, "of them by a failed fsync", 250, 461, 2.2)                     \
    X(LAB_CLUSTER_CRASHED, "clusters crashed whole", 300, 444, 3.4)                                \
    X(LAB_NODE_PAUSED, "nodes paused", 500, 972, 4.3)                                              \
    X(LAB_ENTRY_HEAVY, "entries that are long to apply", 500, 699, 3.4)                            \
    X(LAB_CLOCK_STEPPED, "clocks stepped", 1000, 1560, 8)                                          \
    X(LAB_CLOCK_DRIFTED, "clocks too fast or too slow", 500, 1230, 4.5)                            \
    X(LAB_UNIT_LOST, "unsynced units lost", 500, 1350, 63)                                         \
    X(LAB_UNIT_TORN, "unreported units kept", 500, 1410, 43)                                       \
    X(LAB_DISK_SLOW, "disks slowed", 1200, 2950, 8.4)                                              \
    X(LAB_DISK_STALLED, "disks stalled", 1100, 1680, 9.6)                                          \
    X(LAB_DISK_FULL, "snapshot writes without room", 80, 229, 3.3)                                 \
    X(LAB_DISK_LOW, "disks nearly full", 1000, 1600, 9.9)                                          \
    X(LAB_DISK_LOST, "disks lost", 40, 76, 1.7)                                                    \
    X(LAB_DISK_ROTTEN, "disks found rotten", 40, 62, 1.4)                                          \
    X(LAB_DISK_WENT_BACK, "disks put back from an older image", 25, 73, 1.4)                       \
    X(LAB_DISK_LOSS_NOTICED, "of them told so by others", 8, 25, 1.2)                              \
    X(LAB_STATE_ALTERED, "states altered", 40, 56, 1)                                              \
    X(LAB_STATE_FLIPPED, "bits flipped in memory", 30, 48, 1.1)                                    \
    X(LAB_STATE_NOTICED, "altered states noticed", 35, 49, 1)                                      \
    X(LAB_STATE_SPREAD, "of them handed on in a snapshot", 0, 6, 1)                                \
    X(LAB_STATE_REWRITTEN, "damaged snapshots written again from memory", 200, 750, 12)            \
    X(LAB_COPY_DAMAGED, "snapshots damaged on the way", 8, 151, 25)                                \
    X(LAB_TRANSFER_RESUMED, "snapshots fetched on from where it broke off", 3, 12, 1.2)            \
    X(LAB_TRANSFER_TAKEN_UP, "of them by a node that was restarted", 1, 8.3, 1)                    \
    X(LAB_DATA_DROPPED, "snapshots loaded after the old data was freed", 50, 118, 2.4)             \
    X(LAB_APPENDS_HELD, "times that a follower took no appends for lack of memory", 300, 2570, 94) \
    X(LAB_LEADER_TRANSFERRED, "hand-overs asked for", 300, 481, 3.3)                               \
    X(LAB_FOLLOWER_COMMITTED, "commits that a follower knew first", 7000, 21000, 311)              \
    X(LAB_MEMBERS_CHANGED, "membership changes asked for", 2000, 5280, 16)                         \
    X(LAB_NODE_UPGRADED, "nodes upgraded", 700, 2030, 96)                                          \
    X(LAB_NODE_DOWNGRADED, "nodes back at the version before", 400, 1380, 134)                     \
    X(LAB_MIXED_EXEC, "transactions pipelined after a write", 7000, 11500, 83)                     \
    X(LAB_MIXED_WATCH, "watches pipelined after a write", 7000, 10600, 76)                         \
    X(LAB_MIXED_SELECT, "SELECTs pipelined after a write", 4500, 7570, 40)                         \
    X(LAB_MIXED_POP, "blocking pops pipelined after a write", 4000, 6630, 52)                      \
    X(LAB_MIXED_TIMEOUT, "pops that timed out inside a pipeline", 2900, 4300, 32)                  \
    X(LAB_MIXED_SERVED, "pops served by a later push", 25, 73, 1.7)                                \
    X(LAB_MIXED_CONFLICT, "transactions aborted by another client", 70, 238, 3.2)                  \
    X(LAB_QUERY_COMPARED, "search queries compared with a scan", 1000, 9250, 97)                   \
    X(LAB_CLIENT_LOST, "clients disconnected", 8000, 73100, 159)                                   \
    X(LAB_CLIENT_RETRIED, "requests sent again", 600, 1440, 12)

#define LAB_FAULT_ENUM_ROW(name, ...) name,
enum lab_fault { LAB_FAULT_TABLE(LAB_FAULT_ENUM_ROW) LAB_FAULTS };
#undef LAB_FAULT_ENUM_ROW

struct lab_faults {
    uint64_t counts[LAB_FAULTS];
};

#endif
