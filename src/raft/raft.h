/* raft.h -- Raft as a pure function of events: the only public header of this directory.
 *
 * Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm (Extended Version)"
 * (2014), called "paper" here; Ongaro's dissertation (2014), called "thesis".
 *
 * raft_step takes the state, the time and one event, and says in struct raft_ready what has to be
 * done: what to persist, what to send, what is committed, which reads are confirmed, when to come
 * back. It does no I/O, reads no clock, and draws chance only from the seed it was given.
 *
 * The caller's duties:
 *  1. Hand each ready.persist to storage in the order of its id; when it is durable (fsync done),
 *     report its id with RAFT_EVENT_PERSISTED. Ids complete in order; reporting id N reports all
 *     below. A persist that fails never comes back: the process stops.
 *  2. Send ready.messages, in order. They may be lost, repeated, delayed and reordered. A member
 *     that was removed is sent to for two election timeouts more, so that it hears of it. Messages
 *     that depend on something not yet durable are held back here and come out of the step that
 *     reports it durable, so everything in ready.messages may go at once.
 *  3. Apply the entries up to ready.commit_index in order, with raft_entry_at.
 *  4. Step with RAFT_EVENT_DEADLINE no later than ready.deadline_ms (earlier is harmless).
 *  5. If it drops payloads of old entries from memory (raft_drop_payload), read them back from
 *     storage when ready.wanted_index asks for some.
 *
 * Departures from the paper, and why: PreVote and CheckQuorum (thesis 9.6, 6.2) so that a returning
 * or partly cut off node cannot unseat a leader; a leader replicates while its own write is in
 * flight and counts itself when it is done (thesis 10.2.1); heartbeats are messages of their own,
 * so that a read round never waits for a disk; membership changes one server at a time (thesis 4).
 *
 * Ids are 64-bit numbers other than RAFT_ID_NONE. Times are monotonic milliseconds.
 */
#ifndef QUORUM_RAFT_RAFT_H
#define QUORUM_RAFT_RAFT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/blob.h"
#include "base/buf.h"
#include "base/limits.h"
#include "base/result.h"
#include "base/slice.h"

#define RAFT_ID_NONE 0
#define RAFT_CLUSTER_ID_BYTES 16

/* ---- Membership ---- */

enum raft_member_role {
    RAFT_VOTER = 1,
    RAFT_LEARNER = 2, /* receives the log, has no vote, is in no majority (thesis 4.2.1) */
    RAFT_JOINING = 3, /* a learner that the leader makes a voter as soon as it has caught up */
};

/*
 * A member as the log records it. Strings are NUL-terminated; empty when not known.
 *
 * disk_id is drawn at random when a data directory is made (0: not known yet). A vote or an
 * acknowledgement is a promise that a disk keeps, so it counts only when it comes from the disk
 * that the configuration names: a member that lost its disk is no voter until the log says so
 * again. A leader records the disk of a member that has none recorded; one that answers with
 * another disk, or no longer has what it had acknowledged, is made RAFT_JOINING first.
 */
struct raft_member {
    uint64_t id;
    uint64_t disk_id;
    enum raft_member_role role;
    char name[LIMIT_NODE_NAME_BYTES];
    char raft_address[LIMIT_ADDRESS_BYTES]; /* host:port */
    char http_address[LIMIT_ADDRESS_BYTES];
    char redis_address[LIMIT_ADDRESS_BYTES];
};

/* The latest configuration in a log is the one in force, committed or not (thesis 4.1). */
struct raft_configuration {
    uint8_t cluster_id[RAFT_CLUSTER_ID_BYTES]; /* all zero: not named yet, before the first entry */
    uint32_t members_count;
    struct raft_member members[LIMIT_MEMBERS]; /* ascending id */
};

/* Encodes a configuration as the payload of a RAFT_ENTRY_CONFIGURATION, appending to out. */
void raft_configuration_encode(const struct raft_configuration *configuration, struct buf *out);

/* Decodes and validates. Returns RESULT_CORRUPT, and leaves out untouched, when the bytes are not
 * exactly one well-formed configuration, RESULT_VERSION when they are of a later format. */
MUST_CHECK enum result raft_configuration_decode(struct slice payload,
                                                 struct raft_configuration *out);

/* Whether it has a cluster id. */
bool raft_configuration_is_named(const struct raft_configuration *configuration);

/* Returns the member of that id, or NULL. */
const struct raft_member *raft_configuration_find(const struct raft_configuration *configuration,
                                                  uint64_t id);

/* The role in one word, for people and programs: "voter", "learner", "joining". */
const char *raft_member_role_text(enum raft_member_role role);

/* Inserts a member in id order, or replaces the one of that id. RESULT_LIMIT when full. */
MUST_CHECK enum result raft_configuration_put(struct raft_configuration *configuration,
                                              const struct raft_member *member);

/* Removes the member of that id if there is one. */
void raft_configuration_remove(struct raft_configuration *configuration, uint64_t id);

/* ---- The log ---- */

enum raft_entry_type {
    RAFT_ENTRY_NOOP = 1,          /* start of a term (paper section 8); no payload */
    RAFT_ENTRY_COMMAND = 2,       /* opaque here */
    RAFT_ENTRY_CONFIGURATION = 3, /* raft_configuration_encode */
};

struct raft_entry {
    uint64_t index; /* from 1, without gaps */
    uint64_t term;
    enum raft_entry_type type;
    uint32_t dropped_bytes; /* of the payload, if that is on disk only: raft_drop_payload */
    struct blob *payload;   /* NULL when empty or dropped */
};

/* Types are one byte in frames. */
#define RAFT_ENTRY_TYPE_MAX UINT8_MAX

/* The type in one word, for people; NULL when this version knows none of that number. */
const char *raft_entry_type_text(uint64_t type);

/* Judges an entry that comes from a disk or a peer; storage, peers and Raft itself go by it.
 * RESULT_VERSION: its type or its configuration is of a later version; RESULT_CORRUPT: of none.
 * What a command holds is judged by who applies it (entry_payload_judge): nodes store and pass on
 * commands that they do not know. */
MUST_CHECK enum result raft_entry_judge(const struct raft_entry *entry);

/* The size of an entry's payload, wherever that is. */
static inline uint32_t raft_entry_bytes(const struct raft_entry *entry)
{
    return entry->payload == NULL ? entry->dropped_bytes : entry->payload->size;
}

/* Figure 2, "Persistent state on all servers", but for the log. */
struct raft_hard_state {
    uint64_t term;
    uint64_t vote; /* RAFT_ID_NONE: none in this term */
};

/* ---- Messages: one struct for each RPC ---- */

enum raft_message_type {
    RAFT_MESSAGE_PRE_VOTE = 1, /* thesis 9.6; header.term is the term that would be campaigned in */
    RAFT_MESSAGE_PRE_VOTE_REPLY,
    RAFT_MESSAGE_VOTE,
    RAFT_MESSAGE_VOTE_REPLY,
    RAFT_MESSAGE_APPEND,
    RAFT_MESSAGE_APPEND_REPLY,
    RAFT_MESSAGE_HEARTBEAT,
    RAFT_MESSAGE_HEARTBEAT_REPLY,
    RAFT_MESSAGE_READ,       /* a follower asks the leader for a read index (thesis 6.4) */
    RAFT_MESSAGE_READ_REPLY, /* the answer */
    RAFT_MESSAGE_TIMEOUT_NOW,
    RAFT_MESSAGE_DURABLE, /* the leader reports its persisted index: follower_commit.c */
};

struct raft_vote { /* PRE_VOTE and VOTE */
    uint64_t last_log_index;
    uint64_t last_log_term;
    bool leadership_transfer; /* set only by TIMEOUT_NOW: voters then ignore a live leader */
};

struct raft_vote_reply { /* PRE_VOTE_REPLY and VOTE_REPLY */
    bool granted;
    uint64_t disk_id; /* the voter's */
};

struct raft_append {
    uint64_t previous_index;
    uint64_t previous_term;
    uint64_t commit_index;
    uint64_t clock_ms; /* the leader's raft_set_clock value, opaque here */
    uint64_t sequence; /* of the leader's appends, never reused by it; echoed */
    uint32_t entries_count;
    const struct raft_entry *entries; /* contiguous from previous_index + 1; borrowed */
};

struct raft_append_reply {
    bool rejected;
    uint64_t disk_id;     /* the follower's */
    uint64_t sequence;    /* of the newest append of this leader that it had handled by then */
    uint64_t match_index; /* accepted: the log is known to match, durably, up to here */
    /* Rejected: the fast back-up of the paper's section 5.3, end. */
    uint64_t rejected_index; /* the previous_index that did not match */
    uint64_t conflict_term;  /* the follower's term there, 0 when its log is shorter */
    uint64_t conflict_index; /* first index of that term, or the follower's last index + 1 */
};

enum { RAFT_PATIENCE_MS_MAX = 10000, RAFT_STANDSTILL_MS_MAX = 60000 };
enum { RAFT_ROUND_TRIP_MS_MAX = 1000 }; /* longer round trips do not extend timeouts further */

struct raft_heartbeat {
    uint64_t commit_index; /* at most what the follower is known to match */
    uint64_t read_round;   /* newest round of the leader, 0 for none; never reused (C3) */
    uint64_t clock_ms;
    uint32_t patience_ms; /* how much longer than usual the next one may take: raft_ask_patience */
    bool wants_promise;   /* the answer is to name one: lease.c */
    bool wants_persisted; /* the answer is to carry persisted_index */
};

struct raft_heartbeat_reply {
    uint64_t read_round;      /* echoed */
    uint64_t disk_id;         /* the follower's */
    uint32_t promise_ms;      /* so long it neither votes nor stands; 0: it was not asked */
    uint64_t persisted_index; /* the follower's; 0: it was not asked */
};

/* A read whose context has all these bits only measures its node's lag. No client waits for it, so
 * the leader may continue to delay that node's entries. Earlier versions treat it as any read. */
#define RAFT_READ_PROBE (UINT64_C(0xffff) << 48)

struct raft_read {
    uint64_t context; /* the asker's own number, echoed */
    /* The asker's, if its term is durable: then the question is also its word, as a heartbeat reply
     * is, that it was in this term after the read came in. 0: it is not. */
    uint64_t disk_id;
};

struct raft_read_reply {
    uint64_t context;
    bool confirmed;        /* false: not the leader, or lost it: ask again elsewhere */
    uint64_t index;        /* answer when applied >= index */
    uint64_t commit_index; /* as in a heartbeat */
};

struct raft_durable {
    uint64_t index;   /* the leader's log is on disk up to here */
    uint64_t disk_id; /* the receiver's disk, which is a majority together with the leader's */
};

struct raft_message {
    enum raft_message_type type;
    uint64_t from;
    uint64_t to;
    uint64_t term; /* the sender's term, but see RAFT_MESSAGE_PRE_VOTE */
    union {
        struct raft_vote vote;
        struct raft_vote_reply vote_reply;
        struct raft_append append;
        struct raft_append_reply append_reply;
        struct raft_heartbeat heartbeat;
        struct raft_heartbeat_reply heartbeat_reply;
        struct raft_read read;
        struct raft_read_reply read_reply;
        struct raft_durable durable;
    };
};

/* ---- Events in ---- */

enum raft_event_type {
    RAFT_EVENT_DEADLINE = 1,       /* the time of ready.deadline_ms may have come */
    RAFT_EVENT_MESSAGE,            /* from a peer; the core retains what it keeps of the payloads */
    RAFT_EVENT_PROPOSE,            /* append one COMMAND entry; leader only */
    RAFT_EVENT_READ,               /* confirm a read index, on any node; answered in ready.reads */
    RAFT_EVENT_PERSISTED,          /* everything up to persist id is durable */
    RAFT_EVENT_SNAPSHOT_SAVED,     /* a durable snapshot covers the log up to index: compact it */
    RAFT_EVENT_SNAPSHOT_INSTALLED, /* this node's state is now that of a durable snapshot */
    RAFT_EVENT_UNREACHABLE,        /* a send to a peer failed, or its connection broke */
    RAFT_EVENT_TRANSFER,           /* hand leadership to a peer (RAFT_ID_NONE: the best one) */
    RAFT_EVENT_CHANGE,             /* change the membership by one server; leader only */
    RAFT_EVENT_REMEMBERED,         /* a peer's raft_get_memory of this node; may come again */
    RAFT_EVENT_PAYLOADS,           /* the answer to ready.wanted_index */
};

/* A snapshot that was put in place of this node's state (paper, Figure 13). A log that has the
 * entry (index, term) keeps what follows it; any other is dropped whole, and storage told so by
 * raft_persist.reset_index. */
struct raft_snapshot {
    uint64_t index; /* above the index of the snapshot before it */
    uint64_t term;
    const struct raft_configuration *configuration; /* as of index; copied */
};

/*
 * The furthest acknowledgement that a node has from a peer, of a time when it led; all 0: none. A
 * disk that was put back to an earlier state is known by it only. So whenever a link to a peer
 * comes up, raft_get_memory goes to it as the first thing, and in there as RAFT_EVENT_REMEMBERED.
 * A node that finds that it has lost what it acknowledged neither campaigns nor votes until it has
 * everything again. Without an acknowledgement, disk_id is the one in the configuration, if any.
 */
struct raft_memory {
    uint64_t disk_id; /* the peer's */
    uint64_t term;    /* that the node led */
    uint64_t index;   /* the match_index acknowledged in it */
};

struct raft_remembered {
    uint64_t peer; /* who remembers */
    struct raft_memory memory;
};

enum raft_change_kind {
    /* Adds a member with its addresses, as RAFT_JOINING or RAFT_LEARNER. A member that is there
     * already with the same addresses: nothing to do, RESULT_OK. */
    RAFT_CHANGE_ADD = 1,
    RAFT_CHANGE_REMOVE,
    RAFT_CHANGE_PROMOTE,   /* a learner becomes a voter; must have caught up */
    RAFT_CHANGE_ADDRESSES, /* name stays; empty addresses of member leave what is recorded */
    RAFT_CHANGE_DEMOTE,    /* a member becomes RAFT_LEARNER; a leader then hands over */
};

/* One change of the membership (thesis 4.1: one server at a time). */
struct raft_change {
    enum raft_change_kind kind;
    struct raft_member member; /* its id says whom; the rest as the kind says */
    /* Do it although too few voters of the new configuration were heard from lately for it to be
     * committed. */
    bool force;
};

struct raft_event {
    enum raft_event_type type;
    union {
        const struct raft_message *message;
        struct blob *proposal;   /* PROPOSE: taken over on RESULT_OK, else left to the caller */
        uint64_t read_context;   /* READ: the caller's own number, not 0 */
        uint64_t persist_id;     /* PERSISTED */
        uint64_t snapshot_index; /* SNAPSHOT_SAVED */
        struct raft_snapshot snapshot;     /* SNAPSHOT_INSTALLED */
        uint64_t peer;                     /* UNREACHABLE, TRANSFER */
        const struct raft_change *change;  /* CHANGE */
        struct raft_remembered remembered; /* REMEMBERED */
        struct {
            const struct raft_entry *entries; /* contiguous, as the log has them; borrowed */
            uint32_t entries_count;           /* 0: they are compacted by now */
        } payloads;                           /* PAYLOADS */
    };
};

/* ---- What is to be done ---- */

/* One unit of persistence: reset or truncate first, then append, with the hard state, in one
 * transaction. */
struct raft_persist {
    uint64_t id;          /* 0: nothing to persist */
    uint64_t reset_index; /* drop every row, the log goes on behind this index; 0: no reset */
    uint64_t reset_term;
    bool hard_state_changed;
    struct raft_hard_state hard_state;
    uint64_t truncate_from;           /* delete rows from this index on; 0: none */
    const struct raft_entry *entries; /* contiguous; the receiver retains payloads it keeps */
    uint32_t entries_count;
    /* What was known to be committed at this step: a hint to record beside the log. Never beyond
     * the log as this unit leaves it, which the commit index of a later step may be. */
    uint64_t commit_index;
};

/* The answer to one RAFT_EVENT_READ. */
struct raft_read_result {
    uint64_t context;
    bool confirmed; /* false: leadership changed or is not known; ask again */
    uint64_t index; /* confirmed: serve the read once this index is applied */
};

/* Everything borrowed here is valid until the next raft_step. */
struct raft_ready {
    struct raft_persist persist;
    const struct raft_message *messages;
    uint32_t messages_count;
    const struct raft_read_result *reads;
    uint32_t reads_count;
    uint64_t commit_index;
    /* A follower needs entries whose payloads were dropped: some from this index on are to be read
     * from the disk and given back with one RAFT_EVENT_PAYLOADS. 0: none, or asked for already. */
    uint64_t wanted_index;
    uint64_t deadline_ms;
    uint64_t
        leader_clock_ms; /* clock_ms of a current leader's message handled in this step, or 0 */
    bool role_or_leader_changed; /* role, term or known leader differ from before the step */
    bool configuration_changed;  /* raft_configuration_latest differs from before the step */
};

/* ---- The node ---- */

enum raft_role { RAFT_FOLLOWER, RAFT_PRE_CANDIDATE, RAFT_CANDIDATE, RAFT_LEADER };

/* Milliseconds; 0 takes the default. heartbeat < election_min <= election_max. */
struct raft_timers {
    uint32_t election_ms_min; /* default 150 */
    uint32_t election_ms_max; /* default 300; drawn anew for every wait */
    uint32_t heartbeat_ms;    /* default 50 */
    /* How long new entries may wait for a voter that no commit and no client waits for, so that it
     * gets many at once; 0: not at all. */
    uint32_t replication_delay_ms;
    bool follows_round_trips; /* the election timeouts grow with raft_set_round_trip */
};

/* What a node starts from: recovered from disk, or the bootstrap of a new cluster. */
struct raft_start {
    uint64_t id;
    uint64_t disk_id; /* of this data directory, not 0 */
    uint64_t seed;    /* of this node's own random numbers */
    struct raft_timers timers;
    struct raft_hard_state hard_state;
    /*
     * The configuration as of snapshot_index, or of a later committed index: of the snapshot, or
     * the bootstrap when 0. One that carries a cluster id while there is neither a snapshot nor an
     * entry says that this node lost what it had: it waits for a leader (raft_wait_for_leader).
     */
    struct raft_configuration configuration;
    uint64_t snapshot_index; /* entries up to here are in the snapshot; 0: there is none */
    uint64_t snapshot_term;
    const struct raft_entry *entries; /* contiguous from snapshot_index + 1, durable; retained */
    uint64_t entries_count;
    uint64_t commit_index; /* known committed at least; 0 or snapshot_index when nothing is known */
    /* After a start, a node of an existing cluster neither campaigns nor votes until it has
     * received RAFT_EVENT_REMEMBERED from every other voter, or this time has passed. */
    uint32_t withhold_ms;
    /* The election_ms_min of the start before, for which it may have promised silence: so long this
     * node neither votes nor campaigns now. */
    uint32_t promised_ms;
    bool holds_founding; /* see raft_hold_founding */
};

struct raft;

/* Creates a follower. Returns RESULT_CORRUPT when entries have gaps, terms that fall, or a
 * configuration that does not decode; RESULT_INVALID for timers that contradict each other. */
MUST_CHECK enum result raft_create(const struct raft_start *start, uint64_t now_ms,
                                   struct raft **out);
void raft_destroy(struct raft *raft);

/*
 * Handles one event and fills ready.
 *
 * now_ms must not go back (an earlier time is taken as the last one). Returns RESULT_OK, or a
 * refusal that changed nothing: PROPOSE: RESULT_NOT_LEADER, RESULT_BUSY (LIMIT_UNCOMMITTED_BYTES,
 * or a transfer under way), RESULT_LIMIT (payload over LIMIT_ENTRY_BYTES); TRANSFER:
 * RESULT_NOT_LEADER, RESULT_NOT_FOUND (no such voter), RESULT_BUSY (one is under way); CHANGE:
 * RESULT_NOT_LEADER, RESULT_BUSY (a change is not committed yet, a transfer is under way, or this
 * leader has not committed an entry of its own term: M1), RESULT_NOT_FOUND (no such member),
 * RESULT_EXISTS (a member at other addresses, or another member at one of these), RESULT_LIMIT
 * (LIMIT_MEMBERS), RESULT_INVALID (the last voter cannot go), RESULT_CONFLICT (PROMOTE: it has not
 * caught up), RESULT_UNREACHABLE (the new configuration's voters that were heard from lately are no
 * majority of it, and force is not set). On RESULT_OK the change is in force, and committed once
 * raft_status.configuration_index is. A leader also makes changes of its own in any step: it
 * records disks, takes a voter that lost its disk out of the voters, and makes RAFT_JOINING members
 * voters. ready is filled in either case. RESULT_CORRUPT: a peer's message contradicts what this
 * node knows to be committed; the caller must stop the process.
 */
MUST_CHECK enum result raft_step(struct raft *raft, uint64_t now_ms, const struct raft_event *event,
                                 struct raft_ready *ready);

/* A reluctant node lets election timeouts pass before it campaigns, so that other voters win. */
void raft_set_reluctant(struct raft *raft, bool is_reluctant);
/* A leader that chooses its successor prefers the highest rank. Ranks start at 0 in each term. */
void raft_rank_successor(struct raft *raft, uint64_t id, uint32_t rank);

/* Reports the round trip to a peer (timeouts.c). The next step returns the new deadline. */
void raft_set_round_trip(struct raft *raft, uint64_t peer, uint32_t ms);

/* The timers, with the election timeouts that this node uses now. */
struct raft_timers raft_get_timers(const struct raft *raft);

/* Sets the value that append and heartbeat messages carry as clock_ms. Opaque to raft. */
void raft_set_clock(struct raft *raft, uint64_t clock_ms);

/*
 * Says that this node may soon be busy for up to patience_ms in one piece, with something large.
 *
 * While it leads, its heartbeats ask the followers to wait so much longer before they take it for
 * dead, and it waits so much longer for them, who have the same work to do. Lasts for patience_ms
 * after the last call. Bounded by RAFT_PATIENCE_MS_MAX; nothing but the time of elections depends
 * on it. Returns whether the followers should hear of it at once: a heartbeat is then due.
 */
bool raft_ask_patience(struct raft *raft, uint32_t patience_ms);

/*
 * Says that this node has stood still for busy_ms from now_ms on, applying what is committed.
 *
 * It heard nobody meanwhile, and the others have the same to apply: so a follower gives its leader
 * as long again before it campaigns or lets others do so, and a leader its followers before it
 * gives up. Only the time of elections depends on it, and nothing that is answered: reads are
 * confirmed by answers to questions asked after them, never by time that has not passed. Who is
 * dead meanwhile is replaced all the same, after as long again, and at most
 * RAFT_STANDSTILL_MS_MAX: the dead commit nothing more that others could be busy with.
 */
void raft_note_standstill(struct raft *raft, uint64_t now_ms, uint64_t busy_ms);

/* Whether a follower has not heard its leader, or a leader a majority, for the longest election
 * timeout. The leader is then recognised only because of raft_ask_patience or raft_note_standstill.
 * False if no leader is known. */
bool raft_is_leader_overdue(const struct raft *raft, uint64_t now_ms);

/* Says that this follower's leader is gone and not merely busy: the normal election timeout applies
 * again. The next step returns the new deadline. Does nothing on a leader. */
void raft_end_extension(struct raft *raft);

/* Whether this node, when it leads, confirms reads by itself while a majority has promised that
 * nobody else is elected. Every member must know what a heartbeat asks for then. Reads are stale if
 * clocks differ more than lease.c allows for, or now_ms of a RAFT_EVENT_READ or of a message was
 * read before the read, or the message, came in. Off at first. */
void raft_use_leases(struct raft *raft, bool are_used);

/* Whether a leader sends RAFT_MESSAGE_DURABLE, which every member must know. Off at first. */
void raft_use_follower_commits(struct raft *raft, bool are_used);

/* So long, by its own clock, this node answers reads by itself; in the past: it asks the others. */
uint64_t raft_lease_until_ms(const struct raft *raft);

/* Drops the payload of the COMMAND entry at index from memory; of other types it stays. The entry
 * is committed and durable here, and the caller needs it no more: a leader reads it from its disk
 * for followers that are so far behind (ready.wanted_index). */
void raft_drop_payload(struct raft *raft, uint64_t index);

/* Asks a leader to tell peer of the commit of index at once, not with the next message: that node
 * has a client waiting for it. index may be that of an entry to come: the peer is then sent it
 * without a delay. No effect when not the leader. */
void raft_announce_commit(struct raft *raft, uint64_t peer, uint64_t index);

/* Asks the leader to name cluster_id in the first configuration entry it appends to an empty log
 * (static bootstrap). Call right after raft_create; no effect on a log that has entries. */
void raft_bootstrap_cluster_id(struct raft *raft, const uint8_t cluster_id[RAFT_CLUSTER_ID_BYTES]);

/* Tells a node without snapshot and entries that the cluster exists already: until it has an entry
 * or a snapshot it never campaigns and votes for nobody whose log is empty, so that blank nodes do
 * not found a second cluster under the same name. No effect on a node that has either. */
void raft_wait_for_leader(struct raft *raft);

/* The same until it is taken back: it is not known yet whether there is a cluster already. */
void raft_hold_founding(struct raft *raft, bool is_held);

/* Tells a node without snapshot and entries that it founds no cluster, but joins one: it forgets
 * with whom it would have founded it, and waits for a leader. */
void raft_forget_founders(struct raft *raft);

struct raft_status {
    uint64_t id;
    enum raft_role role;
    /* By the latest configuration, with this disk, not waiting for a leader, and with all that it
     * is known to have acknowledged. */
    bool is_voter;
    bool is_member; /* by the latest configuration */
    uint64_t term;
    uint64_t vote;
    uint64_t leader;      /* RAFT_ID_NONE: not known */
    uint64_t transfer_to; /* RAFT_ID_NONE: no transfer under way */
    uint64_t first_index; /* of the log in memory; last_index + 1 when it is empty */
    uint64_t last_index;
    uint64_t persisted_index; /* durable here */
    uint64_t commit_index;
    uint64_t concluded_count;     /* entries committed as a follower, without the leader's word */
    uint64_t configuration_index; /* of the configuration in force */
    bool own_term_committed;      /* leader: an entry of this term is committed */
    bool is_leader_settled;       /* and on any node: the leader is known to have got so far */
    bool needs_snapshots;         /* leader: some member's progress is RAFT_SNAPSHOT */
};

enum raft_progress_state { RAFT_PROBE, RAFT_REPLICATE, RAFT_SNAPSHOT };

/* A leader's view of one other member. */
struct raft_progress {
    uint64_t id;
    enum raft_progress_state state;
    uint64_t match_index;
    uint64_t next_index;
    uint64_t last_contact_ms; /* when it was last heard from */
    bool recently_active;     /* heard from within an election timeout */
};

void raft_get_status(const struct raft *raft, struct raft_status *out);

/* The time from a follower's last contact with a leader until now_ms; 0 on the leader. The caller
 * passes the time because Raft's own clock advances only with events. */
uint64_t raft_leader_silent_ms(const struct raft *raft, uint64_t now_ms);

/* What this node remembers of a peer, whether it leads now or not. */
struct raft_memory raft_get_memory(const struct raft *raft, uint64_t peer);

/* Fills up to capacity rows, one a peer in id order; returns their number; 0 when not the leader.
 */
uint32_t raft_get_progress(const struct raft *raft, struct raft_progress *out, uint32_t capacity);

/* The configuration in force; borrowed until the next raft_step. */
const struct raft_configuration *raft_configuration_latest(const struct raft *raft);

/* Borrows the entry at first_index <= index <= last_index until the next raft_step. */
const struct raft_entry *raft_entry_at(const struct raft *raft, uint64_t index);

/* The role as the status route says it: "Leader", "Follower", "Candidate". */
const char *raft_role_text(enum raft_role role);

/* ASSERTs every invariant that one node can check of itself; debug builds call it in raft_step. */
void raft_check_invariants(const struct raft *raft);

#endif
