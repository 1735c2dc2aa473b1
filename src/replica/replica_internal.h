/* replica_internal.h -- private to src/replica: its inside and what its files share. */
#ifndef QUORUM_REPLICA_REPLICA_INTERNAL_H
#define QUORUM_REPLICA_REPLICA_INTERNAL_H

#include "command/scripting/script_clock.h"
#include "kv/keyspace/change_log.h"
#include "replica/access.h"
#include "replica/announce.h"
#include "replica/audience.h"
#include "replica/batch.h"
#include "replica/copies.h"
#include "replica/currency.h"
#include "replica/disk_full.h"
#include "replica/divergence.h"
#include "replica/due_reads.h"
#include "replica/eviction.h"
#include "replica/expiry_pace.h"
#include "replica/fair_share.h"
#include "replica/first_users.h"
#include "replica/leader_priority.h"
#include "replica/log_clock.h"
#include "replica/log_debt.h"
#include "replica/membership.h"
#include "replica/metering.h"
#include "replica/orders.h"
#include "replica/outbox.h"
#include "replica/pace.h"
#include "replica/patience.h"
#include "replica/quarantine.h"
#include "replica/read_rounds.h"
#include "replica/recency.h"
#include "replica/replica.h"
#include "replica/replicas_up.h"
#include "replica/retries.h"
#include "replica/round_trips.h"
#include "replica/script_permit.h"
#include "replica/sequences.h"
#include "replica/service.h"
#include "replica/settings.h"
#include "replica/shared_options.h"
#include "replica/skip_request.h"
#include "replica/skip_survey.h"
#include "replica/skips.h"
#include "replica/snapshot.h"
#include "replica/throttle.h"
#include "replica/wall_clocks.h"
#include "replica/work.h"

struct shard_step;

/* What the judgement of health.h needs besides what is here anyway. */
struct health_notes {
    bool disk_hangs;
    uint64_t committed_index; /* of leaders, as their appends told it: this node may lack entries */
    uint64_t disk_waited_ms;
    bool is_disk_full;
    bool is_stopping;
};

/* A follower's batch that waits to be appended. */
struct inbox_batch {
    struct list link;
    struct batch_header header;
    uint64_t arguments_count;
    struct slice commands; /* in the same allocation */
};

/* Batches of followers; used by a leader. */
struct inbox {
    struct list batches;
    uint64_t bytes;
    /* The last sequence of each origin that this leader has taken in its present term. */
    struct sequences accepted;
};

struct replica {
    struct raft *raft;
    struct keyspace *keyspace;
    struct script_engine *scripts;
    struct script_clock script_clock;
    struct acl_users *users;
    struct first_users first_users;
    struct access access;
    struct currency currency;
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
    bool has_started; /* what was known to be committed at the start is applied */
    bool is_corrupt;  /* raft found a contradiction: the process has to stop */
    bool is_outdated; /* a committed entry needs a later version of Quorum: likewise */

    struct raft_status status; /* as of the last raft step */
    uint64_t commit_index;
    uint64_t raft_deadline_ms;
    bool role_changed;          /* since the last end of a turn */
    bool configuration_changed; /* likewise */
    struct outbox outbox;

    /* Applied state, besides the keyspace. */
    uint64_t applied_index;
    uint64_t applied_term;
    struct sequences sequences;
    struct raft_configuration applied_configuration;
    uint64_t hash_seed; /* of the keyspace */
    struct change_log changes;
    struct shards *shards; /* shard/shards.h */
    bool lacks_slots;      /* some slots are foreign or frozen */
    struct calls *calls;   /* call/calls.h */
    bool has_locks;        /* transactions over several shards have locked some keys */

    /* Snapshots of it: snapshot.h. */
    bool is_state_missing; /* there is none of use: one has to be fetched */
    bool is_data_dropped;  /* besides that, the databases were emptied to make room for one */
    struct snapshot_save save;
    struct snapshot_send send;
    struct snapshot_receive receive;
    struct orders orders;

    struct work work;
    struct script_permit permit;
    struct metering metering;
    struct fair_share share;
    struct quarantine quarantine;
    struct copies copies;
    struct skips skips;
    struct skip_request skip_request;
    struct skip_survey skip_survey;
    struct patience patience;
    struct round_trips round_trips;
    struct log_clock clock;
    int64_t proposed_stamp_ms; /* of the newest entry this leader proposed */
    bool keeps_due;            /* its entries leave due keys in memory (DEBUG SET-ACTIVE-EXPIRE) */
    struct expiry_pace expiry;
    struct due_reads due_reads;
    struct recency recency;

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
    bool has_new_requests;
    uint64_t give_up_again_ms; /* give_up.c: not before this while a command is paused */

    struct inbox inbox;
    struct pace pace;
    struct throttle throttle;
    struct log_debt debt;
    bool is_own_first; /* our own batches came first in the last entry */
    /* Nodes whose clients have waited for elements: a leader tells them of every commit at once,
     * for they are to see a push when its client sees the reply. Only a hint, and never taken back.
     */
    uint64_t waiting_nodes[LIMIT_MEMBERS];
    uint32_t waiting_nodes_count;
    struct membership membership;
    struct leader_priority priority;
    struct divergence divergence;
    struct settings settings;
    struct shared_options shared;
    struct wall_clocks wall_clocks;
    struct eviction eviction;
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
    struct retries retries;
    struct prng prng; /* of what is chosen before it is proposed */
};

/* replica_options.c: takes options over, with defaults filled in. */
void options_keep(struct replica *replica, const struct replica_options *options);
/* Has the parts react that do more than read them; the other nodes are not told yet. */
void options_changed(struct replica *replica);

/* Steps raft and takes up everything it wants; returns its answer. */
enum result replica_step(struct replica *replica, const struct raft_event *event);

/* The seed that all nodes of a cluster hash keys with. */
uint64_t replica_hash_seed(const uint8_t cluster_id[RAFT_CLUSTER_ID_BYTES]);

/* replica_options.c: has the keyspace, which may be another one, note its changes or not. */
void options_follow_changes(struct replica *replica);

/* apply.c: applies what is committed, in bounded bits; true while there is more. */
bool apply_committed(struct replica *replica);

/* propose.c: a leader cuts the next entry, or several, from what gathered on this node and from
 * followers. */
void propose_entries(struct replica *replica);
/* Appends a step of the shard protocols at once. False: Raft has refused it. */
bool propose_shard_step(struct replica *replica, const struct shard_step *step);
/* When the leader has to append an entry to move the clock, or UINT64_MAX. */
uint64_t propose_clock_deadline_ms(const struct replica *replica);
/* A client of that node waits for elements. */
void propose_note_waiting_node(struct replica *replica, uint64_t node);
/* Takes a follower's batch, or refuses it. */
void inbox_receive(struct replica *replica, uint64_t from, const struct peer_forward *forward);
/* Gives all waiting batches back to their origins: leadership is lost. */
void inbox_refuse_all(struct replica *replica);
void inbox_deinit(struct inbox *inbox);

/* origin.c: after applying: takes a new incarnation if this one is over. */
void origin_check(struct replica *replica);
/* Takes a new incarnation of at least this number. */
void origin_begin(struct replica *replica, uint64_t incarnation);

/* forward.c: the header that a batch of this node's goes into the log with; sequence is given apart
 * because an unsent batch has none yet. */
struct batch_header forward_header(const struct replica *replica, const struct batch *batch,
                                   uint64_t sequence);
/* A follower sends its clients' batches to the leader, again if need be. */
void forward_batches(struct replica *replica);
/* Raft's view of the leader changed: what was sent is sent again. */
void forward_leader_changed(struct replica *replica);
void forward_refused(struct replica *replica, uint64_t from,
                     const struct peer_forward_refused *refused);
/* A batch of ours was applied: there is progress. */
void forward_applied(struct replica *replica);
/* When forward_batches has something to send again, or UINT64_MAX. */
uint64_t forward_deadline_ms(const struct replica *replica);
/* Sends everything again at a time; an earlier one already set stays. */
void forward_resend_at(struct replica *replica, uint64_t at_ms);

/* give_up.c: answers what has waited longer than the limit. */
void give_up_overdue(struct replica *replica);
/* Takes away the sent batches up to a sequence, which were applied without their replies. */
void give_up_covered(struct replica *replica, uint64_t sequence);
/* Tells the clients of sent batches that their outcome is unknown; the batches keep their places,
 * but do not go again under another incarnation. */
void give_up_sent(struct replica *replica);
/* Reports an unknown outcome for all writes, and drops those that are unsent. */
void give_up_held(struct replica *replica);
/* The node ends, and answers nobody any more. */
void give_up_all(struct replica *replica);
uint64_t give_up_deadline_ms(const struct replica *replica);

#endif
