/* slow_disk.h -- when a leader gives up because its disk keeps the others waiting. */
#ifndef QUORUM_SERVER_SLOW_DISK_H
#define QUORUM_SERVER_SLOW_DISK_H

#include <stdbool.h>
#include <stdint.h>

#include "raft/raft.h"

/* The shortest time between two transfers of leadership. */
enum { SLOW_DISK_REST_MS = 5000 };

struct slow_disk_lag {
    uint64_t index; /* the other members had committed it at since_ms, and this disk lacked it */
    uint64_t since_ms;
};

/* For how long this disk has lacked an entry that the other members have committed. While their
 * disks are as slow, that is 0, and another leader would do no better. Call it regularly. */
uint64_t slow_disk_lag_ms(struct slow_disk_lag *lag, uint64_t persisted_index,
                          uint64_t commit_index, uint64_t now_ms);

/* A follower's delay is remembered for one to two such periods. */
enum { SLOW_DISK_PERIOD_MS = 30000 };

/* All zero at first. */
struct slow_disk_follower {
    uint64_t id;
    struct slow_disk_lag lag; /* behind the leader's last entry */
    uint64_t period;
    uint64_t longest_ms[2]; /* in that period and in the one before it */
};

/* The longest time that the fastest follower has recently taken to acknowledge an entry. Call it
 * regularly, with the progress of the other voters. Those that are not replicating do not count. */
uint64_t slow_disk_others_ms(struct slow_disk_follower followers[LIMIT_MEMBERS],
                             const struct raft_progress *voters, uint32_t count,
                             uint64_t last_index, uint64_t now_ms);

struct slow_disk_log {
    uint64_t waited_ms;  /* of the oldest write that is not on disk yet */
    uint64_t lag_ms;     /* slow_disk_lag_ms */
    uint64_t timeout_ms; /* request-timeout */
    bool is_full;
    uint64_t others_ms; /* slow_disk_others_ms */
};

/* Whether the Raft log gets priority over snapshots and merges. The other members commit at their
 * full rate while this node writes a snapshot. If its log fell seconds behind, the next election
 * would wait that long for it to persist its term and vote. A lag beyond request-timeout means that
 * the disk is too slow, and yielding would not help. */
bool slow_disk_prefers_log(struct slow_disk_log log);

/* The part of the wait that counts against slow-disk-ms. Equal disks take turns to lag under
 * overload, so others_ms does not count, up to request-timeout. */
uint64_t slow_disk_counted_ms(struct slow_disk_log log);

/* waited_ms: how long the oldest of what is not on disk yet has waited; limit_ms: slow-disk-ms, 0
 * for never; handed_over_ms: when this node gave up last for its disk, 0 for never. */
bool slow_disk_hands_over(uint64_t waited_ms, uint64_t limit_ms, uint64_t handed_over_ms,
                          uint64_t now_ms);

#endif
