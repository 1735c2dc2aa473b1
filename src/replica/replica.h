/* replica.h -- one copy of the state as a pure machine: raft and keyspace, moved by turns.
 *
 * A turn of the event loop is:
 *   replica_begin_turn; any number of replica_on_* calls and of those of service.h;
 *   replica_end_turn.
 * All writes that came in during the turn become one batch, all reads share one ReadIndex round;
 * replica_end_turn applies what is committed, tells the audience (audience.h), and says what has to
 * be persisted and sent. The caller does the I/O and reports back in later turns.
 *
 * There is nothing global: a process may hold several, each with its log, state and options.
 */
#ifndef QUORUM_REPLICA_REPLICA_H
#define QUORUM_REPLICA_REPLICA_H

#include <stdbool.h>
#include <stdint.h>

#include "base/result.h"
#include "raft/raft.h"
#include "replica/audience.h"
#include "replica/host.h"
#include "replica/settings/replica_options.h"
#include "replica/snapshot/snapshot_orders.h"
#include "wire/peer_message.h"

struct applying_page;
struct cluster_options;
struct replica;

/* What a node starts with. */
struct replica_start {
    struct raft_start raft;
    uint64_t incarnation; /* of this start of the node; grows with every start */
    uint8_t new_cluster_id[RAFT_CLUSTER_ID_BYTES]; /* names the cluster if this node founds it */
    struct peer_node_info self;      /* what /status, ROLE and peers say of this node */
    const struct replica_host *host; /* borrowed for the replica's life */
    const struct audience *audience; /* copied; NULL: nobody listens */
    /* The state that the log goes on from: filled by replica_restore_begin, _rows and _end; taken
     * over on success. NULL: none, and then raft.snapshot_index is 0 or is_state_missing set. */
    struct replica_restore *restore;
    /* This node's state is of no use (it differed from the others'): it holds its log, votes and
     * acknowledges, but applies nothing and answers nothing until it has fetched a snapshot. */
    bool is_state_missing;
    struct replica_transfers transfers; /* that were under way when the node ended */
    /* Outlives the process (quarantine.h); borrowed for the replica's life. NULL: there is none. */
    struct applying_page *applying;
    struct replica_options options;
    /* Called with host's context while the log is replayed, which may take long, a few milliseconds
     * apart: time to do something else. NULL: the caller need not. */
    void (*on_replayed)(void *context);
};

/* The state of a node while it is read from state.db, before the node is there. */
struct replica_restore;

/* Begins with what belongs to the state besides rows; meta is copied. RESULT_CORRUPT (logged) when
 * its opaque part cannot be read, RESULT_VERSION when a later version of Quorum wrote it. */
MUST_CHECK enum result replica_restore_begin(const struct replica_state_meta *meta,
                                             struct replica_restore **out);
/* Before the rows: if the state is that of a node with cold values, keeps only the values that fit.
 * safe_bytes is this node's safe limit of memory, or UINT64_MAX. The host has to read rows. */
void replica_restore_allow_cold(struct replica_restore *restore, uint64_t safe_bytes);
/* Adds encoded rows, in the order of slots and keys. RESULT_CORRUPT, logged, for one that cannot
 * be.
 */
MUST_CHECK enum result replica_restore_rows(struct replica_restore *restore, struct slice rows);
/* All rows were added. RESULT_CORRUPT, logged, when some are missing. */
MUST_CHECK enum result replica_restore_end(struct replica_restore *restore);
/* What was added, once that is all: borrowed, for whoever only wants to look at it. */
struct keyspace *replica_restore_keyspace(const struct replica_restore *restore);
/* Frees what replica_create did not take over; NULL is allowed. */
void replica_restore_destroy(struct replica_restore *restore);

/* Creates a node that starts as a follower and replays what is known to be committed.
 * RESULT_CORRUPT (logged) when the log contradicts itself or the state; RESULT_VERSION (logged)
 * when it holds what only a later version of Quorum knows. *out is set before the log is replayed,
 * for the audience hears of that. */
MUST_CHECK enum result replica_create(const struct replica_start *start, uint64_t now_ms,
                                      int64_t wall_ms, struct replica **out);
void replica_destroy(struct replica *replica);

/* The users that this node's configuration names, a line "user NAME RULE..." each: the cluster
 * takes them if it has none of its own. */
void replica_propose_users(struct replica *replica, struct slice lines);

/* The context of the audience it was created with; NULL: there is none. */
void *replica_audience(const struct replica *replica);

/* Times: now_ms monotonic milliseconds, wall_ms Unix milliseconds. Idempotent within a turn. */
void replica_begin_turn(struct replica *replica, uint64_t now_ms, int64_t wall_ms);

/* A message from a peer whose identity the network has checked. RESULT_CORRUPT: stop the process
 * (already logged). */
MUST_CHECK enum result replica_on_message(struct replica *replica,
                                          const struct peer_message *message);

/* A message that a node of any shard has sent with send_to_shard (host.h). Its bytes are untrusted,
 * and borrowed for the call. */
void replica_on_shard_message(struct replica *replica, struct slice message);
/* More bytes of an incomplete message have arrived. begin is its start, without a checked sum. */
void replica_on_shard_part(struct replica *replica, struct slice begin);

/* Everything handed out up to persist id is durable. */
void replica_on_persisted(struct replica *replica, uint64_t persist_id);

/* A link to a peer that knows so high a level (base/level.h) came up, or broke (frames sent to it
 * may be lost). */
void replica_on_peer_connected(struct replica *replica, uint64_t peer, uint32_t level);
void replica_on_peer_unreachable(struct replica *replica, uint64_t peer);

/* The peers have told that the cluster exists and has a name; see raft_wait_for_leader. */
void replica_on_cluster_found(struct replica *replica);

/* A new node among several that may found a cluster; see raft_hold_founding and
 * raft_forget_founders. */
void replica_hold_founding(struct replica *replica, bool is_held);
void replica_forget_founders(struct replica *replica);

/* A message of so many bytes is coming in: it may take long to handle. */
void replica_note_peer_input(struct replica *replica, uint64_t bytes);

/* Hands leadership to the best follower; for an orderly stop, or a disk that has stalled. */
void replica_transfer_leadership(struct replica *replica);

/* What this node does with writes that need room on its disk. Told by whoever watches the disk; a
 * write is refused where its client is, before it is proposed. */
enum replica_disk_state {
    REPLICA_DISK_OK,
    REPLICA_DISK_LOW, /* only commands that free room (DEL and the like) are taken */
};
void replica_set_disk_state(struct replica *replica, enum replica_disk_state state);

/* Puts what peers are told of the options into out. */
void replica_tell_memory_options(const struct replica_memory_options *options,
                                 struct peer_node_info *out);

/* Asks to be made a member: sent to the leader, by way of via (a member's id), until this node's
 * configuration in force lists it. For a node started with --join. */
void replica_join(struct replica *replica, uint64_t via);

/* This node is at other addresses than the cluster has on record: has the leader record them, as
 * soon as there is one. Empty ones stay as they are. The id RAFT_ID_NONE cancels a move. */
void replica_move(struct replica *replica, const struct raft_member *addresses);

/* Whether a move is under way. One that the leader has refused is retried, but may be replaced. */
bool replica_is_moving(const struct replica *replica);

/* Takes redis_address, tls_port, sentinel_address and https_address from info, and sends them to
 * the other nodes. */
void replica_set_client_addresses(struct replica *replica, const struct peer_node_info *info);

/* Once a second, and when a stop begins: tells the other nodes if clients are better served by them
 * from now on, or by this one again. */
void replica_review_service(struct replica *replica);

/* What is to be persisted and sent; borrowed until the replica is told anything else. */
struct replica_outgoing {
    const struct raft_persist *persists; /* in order */
    uint32_t persists_count;
    const struct peer_message *messages; /* in order for each receiver */
    uint32_t messages_count;
};

/* What this turn's events have brought up to now: the disk and the peers may go to work on it while
 * the turn ends, which applies what is committed. replica_end_turn has only what comes after it. */
void replica_take_outgoing(struct replica *replica, struct replica_outgoing *out);

/* What is to be done after a turn; borrowed until the next replica_begin_turn. */
struct replica_ready {
    struct replica_outgoing outgoing;
    uint64_t deadline_ms;               /* begin a turn no later than this */
    bool has_more_work;                 /* begin the next turn at once */
    bool is_gathering;                  /* single writes, until those before are committed */
    bool role_changed;                  /* role, term or leader: replica_get_status */
    bool configuration_changed;         /* replica_configuration: addresses of peers */
    const struct replica_order *orders; /* in order; see snapshot_orders.h */
    uint32_t orders_count;
    /* This node's state differs from the majority's (logged): stop the process, and start it again
     * with is_state_missing. */
    bool has_diverged;
};

/* RESULT_CORRUPT: stop the process (already logged). */
MUST_CHECK enum result replica_end_turn(struct replica *replica, struct replica_ready *ready);

/* Whether a script takes a rest (replica/apply/work.h), in an entry or in a client's read. The
 * state is that of no entry then: until the script goes on, no client reads it, no snapshot begins
 * or takes its next keys, no other state takes its place, and no batch is given up, for its
 * commands may be those that are being applied. */
bool replica_is_paused(const struct replica *replica);
/* And whether it waits for a leader that lets it go on (replica/apply/script_permit.h), and has
 * done so for longer than clients do. */
bool replica_waits_for_log(const struct replica *replica);
bool replica_is_cut_off(const struct replica *replica);

/* Whether commands were taken since the last replica_end_turn: they need another turn, now. */
bool replica_has_new_requests(const struct replica *replica);

/* Requests of this node's clients that are not answered yet, or writes still to be sent. */
bool replica_owes_answers(const struct replica *replica);

/* Whether writes of this node's clients wait, and the end of this turn has something to apply. */
bool replica_may_answer_writes(const struct replica *replica);

/* ---- Looking at the node ---- */

struct replica_status {
    struct raft_status raft;
    uint64_t applied_index;
    uint64_t state_hash;
    uint64_t unanswered_bytes;
    /* As committed: the name in an entry that is not may yet lose to another leader's. */
    uint8_t cluster_id[RAFT_CLUSTER_ID_BYTES];
    int64_t clock_ms; /* the log's clock now, about */
    uint32_t level;   /* the cluster's: base/level.h */
    uint64_t leader_changes;
    const char *leader_name;         /* "" when not known; borrowed until the next turn */
    const char *leader_http_address; /* "" when not known */
    const char *role_text;           /* "Leader", "Follower", "Candidate", "Learner", "Removed" */
    bool is_state_missing;           /* waits for a snapshot before it answers anything */
};
void replica_get_status(struct replica *replica, struct replica_status *out);

/* The configuration in force; borrowed until the next turn. */
const struct raft_configuration *replica_configuration(const struct replica *replica);

/* The members of the configuration in force in the order of their names, as people list them;
 * returns their number. Borrowed until the next turn. */
uint32_t replica_members_by_name(const struct replica *replica,
                                 const struct raft_member *out[LIMIT_MEMBERS]);

/* A member's role in the configuration in effect; 0 if the node is not a member. */
enum raft_member_role replica_member_role(const struct replica *replica, uint64_t id);

/* Name and addresses of a node, "" when not known. */
const char *replica_node_name(const struct replica *replica, uint64_t id);
const char *replica_node_http_address(const struct replica *replica, uint64_t id);
const char *replica_node_redis_address(const struct replica *replica, uint64_t id);

/* What a peer told of itself, or NULL. Addresses in the log win where both are known. */
const struct peer_node_info *replica_peer_info(const struct replica *replica, uint64_t peer);

/* Whether a peer that does not lead lives, as far as this node can tell: there is a link, and it
 * has spoken within REPLICA_SILENT_MS_MAX. One that led last has to have spoken since, for it may
 * be gone without a word. */
enum {
    REPLICA_SILENT_MS_MAX = 12000
}; /* all say something every 5 s (announce.c): two may be lost */
bool replica_is_heard(const struct replica *replica, uint64_t peer);

/* Whether replica_is_heard holds for a majority of the voters. This node counts as heard. */
bool replica_reaches_majority(const struct replica *replica);
/* Since it spoke; UINT64_MAX: it never did. */
uint64_t replica_silent_ms(const struct replica *replica, uint64_t peer);

/* Says in words, one text each, in what this node and the others should agree and do not: options
 * that each goes by its own, and nodes that only its list names. */
typedef void replica_difference_visitor(const char *text, void *context);
void replica_visit_differences(const struct replica *replica, replica_difference_visitor *visit,
                               void *context);

/* The options that the cluster has, borrowed until the next turn; NULL while its level does not
 * allow for any. */
const struct cluster_options *replica_cluster_options(struct replica *replica);
/* How often they may have changed. */
uint64_t replica_cluster_options_changes(const struct replica *replica);

/* The names of nodes that the options list and the cluster does not have; "": none. */
void replica_set_strangers(struct replica *replica, const char *names);

/* A leader's view of the others, as raft_get_progress. */
uint32_t replica_get_progress(const struct replica *replica, struct raft_progress *out,
                              uint32_t capacity);

#endif
