/* health.h -- whether a node lives, and whether it is ready: the one judgement that /livez,
 * /readyz, INFO raft, quorumctl ping --ready and the service manager's status line share.
 *
 * Alive: a restart would mend nothing. Its event loop turns, for that asks the question, and its
 * disk answers. It says nothing of the cluster: to restart a node that has no leader helps nobody.
 *
 * Ready: reads and writes sent to this node will work, also if another node stops.
 */
#ifndef QUORUM_REPLICA_MEMBERS_HEALTH_H
#define QUORUM_REPLICA_MEMBERS_HEALTH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "replica/members/lag.h"

struct replica;

enum {
    /* A disk that has not answered for so long takes no writes; requests are given up after 5 s. */
    HEALTH_DISK_SLOW_MS = 3000,
    /* From then on it is taken for dead. */
    HEALTH_DISK_DEAD_MS = 60000,
    /* A leader that has left a request unanswered for so long does not get them. */
    HEALTH_LEADER_SILENT_MS = 3000,
    HEALTH_CHECKS_MAX = 7,
    HEALTH_REASON_BYTES = LAG_TEXT_BYTES,
    HEALTH_TEXT_BYTES = HEALTH_CHECKS_MAX * (HEALTH_REASON_BYTES + 16), /* of all of them */
};

/* What the judgement goes by. */
struct health_facts {
    bool is_loading; /* the data directory is still read: of the rest only the disk is known */
    bool has_leader;
    bool is_leader_overdue; /* raft_is_leader_overdue */
    bool reaches_leader;    /* what it sends gets there, and is answered */
    bool is_member;
    bool awaits_vote; /* it is no learner, and no voter yet */
    bool was_member;  /* it has members, and is none of them */
    bool is_rejected; /* shard/shard_identity.h */
    bool is_unconfirmed;
    bool is_shard_joining; /* its cluster waits to become a shard */
    bool is_shard_removed; /* its shard is no longer part of the sharded cluster */
    bool is_catching_up;   /* replica_is_loading */
    struct lag_report lag;
    uint64_t quarantine_index; /* the entry that it does not apply; 0: none */
    bool is_disk_low;          /* too little room for writes that need some */
    bool is_disk_full;         /* the last write found no room */
    uint64_t disk_waited_ms;   /* how long the oldest of what is not on disk yet has waited */
    uint64_t disk_worked_ms;   /* the part of that wait until the disk last completed a write */
    bool is_disk_stalled;      /* resources/disk_stall.h */
    bool is_stopping;          /* takes no new clients */
    bool awaits_users;         /* those of its configuration are not in force yet */
    bool rebuilds_indexes;     /* search_node_is_rebuilding */
};

/* Of one check; no names, addresses or keys are in a reason: strangers may read it. */
struct health_finding {
    const char *name;
    char reason[HEALTH_REASON_BYTES]; /* what is wrong; "": nothing */
};

struct health {
    struct health_finding findings[HEALTH_CHECKS_MAX];
    uint32_t findings_count;
};

void health_judge_alive(const struct health_facts *facts, struct health *out);
void health_judge_ready(const struct health_facts *facts, struct health *out);

/* Whether nothing is wrong. */
bool health_is_good(const struct health *health);

/* Writes what is wrong on one line, "disk: ...; leader: ..."; "" when nothing is. */
void health_describe(const struct health *health, char *out, size_t out_bytes);

/* The facts of a node. NULL: it is not there yet, for its data directory is still read. */
void replica_get_health_facts(const struct replica *replica, struct health_facts *out);

/* Says why a node is not ready, as health_describe does; "": it is. */
void replica_describe_health(const struct replica *replica, char out[HEALTH_TEXT_BYTES]);

/* Whether a node is ready, or lacks only what all other nodes then lack: a leader, or a place
 * among the shards. */
bool replica_is_ready_itself(const struct replica *replica);

/* Told by whoever watches the disk: how long the oldest of what is not on disk yet has waited, and
 * whether that is for want of room. */
void replica_note_disk(struct replica *replica, uint64_t waited_ms, bool is_full);
/* A write to a disk that was fast until now has not returned. */
void replica_note_disk_hangs(struct replica *replica, bool hangs);
/* An orderly stop has begun. */
void replica_note_stop(struct replica *replica);

#endif
