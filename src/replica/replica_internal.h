/* replica_internal.h -- private to src/replica: its inside and what its files share. */
#ifndef QUORUM_REPLICA_REPLICA_INTERNAL_H
#define QUORUM_REPLICA_REPLICA_INTERNAL_H

#include "command/admin/cluster_options.h"
#include "command/scripting/script_clock.h"
#include "kv/keyspace/change_log.h"
#include "replica/audience.h"
#include "replica/outbox.h"
#include "replica/read/read_rounds.h"
#include "replica/replica.h"
#include "replica/service.h"
#include "replica/signals.h"
#include "replica/snapshot/orders.h"
#include "replica/time/log_clock.h"
#include "replica/write/batch.h"
#include "replica/write/inbox.h"
#include "replica/write/sequences.h"

enum { HEALTH_DISK_HANGS_MS = 100 }; /* a log write that has waited this long may never end */

/* What the judgement of health.h needs besides what is here anyway. */
struct health_notes {
    bool disk_hangs;
    uint64_t committed_index; /* of leaders, as their appends told it: this node may lack entries */
    uint64_t disk_waited_ms;
    bool is_disk_full;
    bool is_stopping;
};

struct replica {
    struct raft *raft;
    struct keyspace *keyspace;
    struct script_engine *scripts;
    struct search_node *search; /* resources/indexes.h */
    struct script_clock script_clock;
    int64_t written_ms; /* snapshot/replicated_state.h */
    struct acl_users *users;
    struct first_users *first_users;
    struct access *access;
    struct currency *currency;
    struct lag *lag;
    struct audience audience;
    struct replica_host host;
    struct replica_options options; /* in force, with defaults filled in */
    struct buf password;            /* what options.password is */
    uint64_t self;
    uint64_t disk_id;
    uint64_t incarnation;
    uint8_t new_cluster_id[RAFT_CLUSTER_ID_BYTES];
    uint64_t now_ms;
    int64_t wall_ms;
    bool is_in_turn;
    bool has_started;           /* what was known to be committed at the start is applied */
    bool is_corrupt;            /* raft found a contradiction: the process has to stop */
    bool is_outdated;           /* a committed entry needs a later version of Quorum: likewise */
    bool role_changed;          /* since the last end of a turn */
    bool configuration_changed; /* likewise */
    bool has_new_requests;      /* from this node's own clients */
    bool is_own_first;          /* our own batches came first in the last entry */

    struct raft_status status; /* as of the last raft step */
    uint64_t commit_index;
    uint64_t raft_deadline_ms;
    struct outbox outbox;

    /* Applied state, besides the keyspace. */
    uint64_t applied_index;
    uint64_t applied_term;
    struct sequences sequences;
    struct raft_configuration applied_configuration;
    uint64_t hash_seed; /* of the keyspace */
    struct change_log changes;
    struct shards *shards; /* shard/shards.h */
    struct calls *calls;   /* call/calls.h */
    bool lacks_slots;      /* some slots are foreign or frozen */
    bool has_locks;        /* transactions over several shards have locked some keys */

    /* Snapshots of it: snapshot.h. */
    bool is_state_missing; /* there is none of use: one has to be fetched */
    bool is_data_dropped;  /* besides that, the databases were emptied to make room for one */
    struct snapshot_save *save;
    struct snapshot_send *send;
    struct snapshot_receive *receive;
    struct orders orders;

    struct work *work;
    struct script_permit *permit;
    struct metering *metering;
    struct fair_share *share;
    struct quarantine *quarantine;
    struct copies *copies;
    struct skips *skips;
    struct skip_request *skip_request;
    struct skip_survey *skip_survey;
    struct patience *patience;
    struct round_trips *round_trips;
    struct log_clock clock;
    int64_t proposed_stamp_ms; /* of the newest entry this leader proposed */
    struct expiry_pace *expiry;
    struct due_reads *due_reads;
    struct recency *recency;

    /* This node's own clients. */
    struct batches batches;
    uint64_t sent_to;         /* the leader that the sent batches were given to last */
    uint64_t sent_term;       /* and its term */
    uint64_t resend_at_ms;    /* refused or lost: send them all again then; 0: no need */
    uint64_t resend_from;     /* a leader has those before it in the log again already */
    uint64_t sent_at_ms;      /* of the newest sending */
    uint64_t forwarded_us;    /* when the newest batch was first sent to the leader */
    uint64_t refused_wait_ms; /* from a refusal to the next sending */
    struct read_rounds rounds;
    uint64_t signals[REPLICA_SIGNALS];
    uint64_t give_up_again_ms; /* give_up.c: not before this while a command is paused */

    struct inbox inbox;
    struct pace *pace;
    struct write_times *write_times;
    struct commit_time *commit_time;
    struct throttle *throttle;
    struct log_debt *debt;
    struct loads *loads;
    struct cold_limit *cold;
    struct entry_values *entry_values;
    struct disk_stall *stall;
    uint64_t highest_mark; /* that this node has applied or received: shard/shard_marks.h */
    /* Nodes whose clients have waited for elements: a leader tells them of every commit at once,
     * for they are to see a push when its client sees the reply. Only a hint, and never taken back.
     */
    uint64_t waiting_nodes[LIMIT_MEMBERS];
    uint32_t waiting_nodes_count;
    struct membership *membership;
    struct leader_priority *priority;
    struct divergence *divergence;
    struct settings *settings;
    struct cluster_options cluster_options; /* in effect: shared_options.h */
    struct shared_options *shared;
    struct wall_clocks *wall_clocks;
    struct eviction *eviction;
    uint64_t count_replicas_at_ms; /* replicas_up.c: a leader does then */
    struct health_notes health;
    uint64_t
        refusals_told_ms; /* give_up.c: when the log said last that there is no leader; 0: never */
    uint64_t hand_over_at_ms; /* a leader with a low disk tries then */
    uint64_t announce_at_ms;

    struct peer_node_info self_info;
    struct {
        uint64_t id;
        struct peer_node_info info;
        uint64_t told_ms; /* when it was heard */
    } peers[LIMIT_MEMBERS];
    uint32_t peers_count;
    uint64_t leader_changes;
    uint64_t known_leader;
    bool keeps_due;            /* a leader leaves due keys in memory (DEBUG SET-ACTIVE-EXPIRE) */
    bool is_ready;             /* at the last look: announce.c */
    bool is_unready;           /* at the last two looks, or it is stopping */
    uint64_t former_leader;    /* the last one that was lost, or gave way */
    uint64_t former_leader_ms; /* when */

    struct buf assembly;                      /* an entry's payload while it is put together */
    struct command_arguments arguments;       /* decoded from an entry */
    uint64_t arguments_applied;               /* of all entries so far */
    struct command_arguments inner_arguments; /* and from a transaction in it */
    struct buf unread;                        /* replies that nobody wants */
    struct reply nowhere;                     /* writes them there */
    struct retries *retries;
    struct prng prng; /* of what is chosen before it is proposed */
};

/* The seed that all nodes of a cluster hash keys with. */
uint64_t replica_hash_seed(const uint8_t cluster_id[RAFT_CLUSTER_ID_BYTES]);

static inline void replica_note_mark(struct replica *replica, uint64_t number)
{
    /* No leader counts beyond that limit, and the next mark must not overflow. */
    if (number > replica->highest_mark && number <= INT64_MAX / 2) {
        replica->highest_mark = number;
    }
}

#endif
