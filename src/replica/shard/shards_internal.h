/* shards_internal.h -- what the files of this directory share. */
#ifndef QUORUM_REPLICA_SHARD_SHARDS_INTERNAL_H
#define QUORUM_REPLICA_SHARD_SHARDS_INTERNAL_H

#include "replica/replica_internal.h"
#include "replica/shard/identity_internal.h"
#include "replica/shard/shard_archives.h"
#include "replica/shard/shard_cut.h"
#include "replica/shard/shard_detour.h"
#include "replica/shard/shard_events_internal.h"
#include "replica/shard/shard_lag.h"
#include "replica/shard/shard_marks.h"
#include "replica/shard/shards.h"
#include "replica/shard/shards_turn.h"
#include "wire/shard/shard_replacement.h"

struct definitions;
struct transfer_progress;
struct transfer_sender;

enum {
    /* A message without an answer is sent again after this time. */
    SHARD_RESEND_MS = 200,
    /* The same for a shard that is unreachable. */
    SHARD_RETRY_MS = 2000,
    /* Chunks that the source has sent and the target has not applied. */
    MOVE_WINDOW_MIN = 8,
    MOVE_WINDOW_MAX = 32,
};

/* What this node knows about another shard, besides the catalog. */
struct shard_contact {
    uint64_t heard_ms;
    uint64_t move_step_ms; /* when its status last showed a new phase or chunk of a move */
    struct shard_id id;    /* of the shard that has sent the status */
    struct shard_status status;
    uint64_t replaced; /* the generation of the replacement that all this concerns */
    uint32_t asks;
    uint64_t urged_ms; /* when its status was last asked for ahead of time */
    struct node_lag lags[LIMIT_MEMBERS];
    /* On the leader of shard 0. */
    bool is_unchecked; /* the status may have another roster than the catalog */
    uint64_t catalog_sent_version;
    uint64_t catalog_due_ms;
    uint32_t catalog_attempts;
};

/* What the leader has last told the other shards. */
struct shard_reports {
    uint64_t generation;
    uint64_t term;
    uint64_t sent_ms;
    uint64_t look_at_ms; /* for changes of the roster */
    uint64_t operations_count;
    uint64_t operations_ms;
    /* Any node asks for the reports that it lacks. */
    uint64_t ask_at_ms;
    uint64_t asked_version; /* of the catalog */
    uint64_t busy_ms;       /* when any shard last reported is_busy */
    uint64_t stalled;       /* a bit for each shard that has reported OBSTACLE_DISK_HANGS */
};

struct shard_join {
    enum shard_refusal refusal;
    bool is_confirmed; /* the cluster at shard-of has this shard in its catalog */
    uint64_t due_ms;
    bool is_held_back; /* a member keeps this cluster below the level of shards; it was logged */
    bool is_disowned;  /* it is restored, and the other shards follow another shard 0 */
    uint32_t relays;   /* of other clusters' requests */
};

/* The measurements of move_pace.c. */
struct move_pace {
    uint64_t period_ms;       /* when the current period of measurement began */
    uint64_t period_bytes[2]; /* applied by the target in this period, and in the one before */
    uint64_t sent_bytes;
    uint64_t budget_bytes;  /* The move should have caught up before it has sent this much. */
    uint64_t backlog_bytes; /* at the last look */
    uint64_t lacking_bytes; /* the backlog, and the records that are on their way */
    uint64_t near_ms;       /* when the backlog first was small after the first copy; 0: not yet */
    bool is_late; /* Half of a budget was spent. A brief dip of the backlog does not undo that. */
    uint64_t debt_bytes;
    uint64_t copied_backlog_bytes; /* the backlog at the end of the first copy */
    uint64_t held_ms;              /* when writes last had to wait; 0: never */
    uint64_t released_ms;          /* when delayed writes were released for the freeze, or 0 */
};

/* The leader of a move's source. */
struct move_source {
    uint64_t move;             /* 0: none */
    enum move_outcome failure; /* MOVE_DONE: none */
    struct transfer_sender *sender;
    uint64_t keys;
    uint64_t keys_sent;
    struct buf records;                 /* of the next chunk */
    struct buf chunks[MOVE_WINDOW_MAX]; /* encoded steps, by number modulo MOVE_WINDOW_MAX */
    uint64_t chunks_sent;
    uint64_t chunks_applied;
    bool is_complete; /* the last chunk is the ACCEPT */
    uint64_t progress_ms;
    uint64_t copied_ms; /* when everything had been sent once; 0: not yet */
    uint64_t frozen_ms; /* 0: not yet */
    uint64_t resend_ms;
    uint32_t attempts; /* without an answer */
    struct move_pace pace;
};

/* The leader of a move's target. */
struct move_target {
    uint64_t move;
    uint64_t term;
    uint64_t chunks_proposed;
    uint64_t chunks_taken; /* proposed or queued */
    struct buf queue;      /* encoded steps, each as a slice */
    char sender[LIMIT_ADDRESS_BYTES];
};

struct shard_purge {
    uint32_t database;
    uint64_t cursor;
    struct buf names;
    uint64_t index; /* of the last entry that this node has proposed */
};

/* What shards_check_invariants saw after the last entry. Zeroed when a snapshot is loaded. */
struct shard_checked {
    uint64_t move;
    uint64_t token_offset;
    uint64_t catalog_version;
    struct buf origins; /* for each row CALL_ROW_ORIGIN: u64 node, and the value as a slice */
};

struct shards {
    uint64_t created_ms; /* replica.now_ms is still 0 while a starting node loads its snapshot. */
    struct shard_state state;
    struct shard_catalog *catalog;
    uint32_t shards_count; /* in the catalog */
    bool is_purging;       /* state.purging has slots */
    bool is_restoring;     /* the catalog has restored shards that have not claimed their numbers */
    uint64_t losses;
    /* The losses above the first number and up to the second concern only moved_slots. */
    uint64_t move_losses_begin;
    uint64_t move_losses_end;
    struct slot_set moved_slots;
    uint64_t ended_moves[MOVE_OUTCOMES];
    uint64_t decision_index; /* of the last step that this node proposed by shards_decide */
    uint64_t decision_term;
    uint64_t walked_ms;
    uint64_t turn_index; /* the end of the log after the last turn */
    uint64_t turn_bytes; /* of the commands that this turn has appended */
    uint64_t cut_us;     /* when commands were last appended */
    uint64_t due_ms;
    struct shard_contact contacts[LIMIT_SHARDS];
    uint64_t heard; /* a bit for each shard whose contact has a status */
    struct shard_reports reports;
    struct shard_detours detours;
    struct shard_join join;
    struct shard_identity identity;
    struct move_source source;
    struct move_target target;
    struct shard_purge purge;
    struct shard_checked checked;
    struct definitions *definitions;
    struct shard_cut cut;
    struct shard_marks marks;
    struct mark_survey survey;
    struct pending_summary summary;
    struct shard_archives archives;
    struct event_source events;
    struct event_follower follower;
    struct buf mail;      /* that has come: shard_mail.h */
    struct buf published; /* for other shards */
    struct buf received;  /* from them */
    struct buf message;   /* the one being sent; empty if this node may not send it */
    struct buf body;      /* and its body */
    bool may_detour;      /* that message may go through a relay */
};

/* ---- shards.c ---- */

/* This shard's ID: the one in the catalog, or else that of its Raft group. quorumctl recover
 * changes the latter throughout the log, so applying a step must not use this function. */
struct shard_id shards_own_id(const struct replica *replica);

/* The same for shard 0; zero: this node knows none. Two copies of shard 0 that were restored from
 * one backup differ in nothing else. */
struct shard_id shards_first_id(const struct replica *replica);

/* Whether this node leads, and has applied all entries of earlier terms. */
bool shards_leads_group(const struct replica *replica);
/* Whether it also speaks for its shard (shard_identity.h). */
bool shards_is_leading(const struct replica *replica);

/* Appends a step to the log of a leader. */
bool shards_propose(struct replica *replica, const struct shard_step *step);
/* The same for a step that follows from the applied state: only once that has caught up with the
 * last such step. */
void shards_decide(struct replica *replica, const struct shard_step *step);

/* Asks for a turn at that time. It holds until the next shards_turn. */
void shards_wake_at(struct replica *replica, uint64_t time_ms);

/* Whether a walk over the keys may take a step now. While clients wait for answers, it takes one a
 * millisecond. */
bool shards_may_walk(struct replica *replica);

/* Whether move chunks and purges wait for the write throttle. They pass whenever an entry of
 * commands does, because busy clients would otherwise take every turn. */
bool shards_is_throttled(const struct replica *replica);

/* ---- shard_store.c ---- */

/* Borrowed until the keyspace changes. It is empty if the library has no such row. */
struct slice shard_store_read(const struct replica *replica, struct slice key);
/* Frees the bytes. */
void shard_store_row(struct replica *replica, struct slice key, struct buf *bytes);

/* These store the changes of an applied step in the keyspace, and activate them. */
void shard_store_state(struct replica *replica);
void shard_store_catalog(struct replica *replica);
void shard_store_generations(struct replica *replica);
/* The same if only token_offset has changed. */
void shard_store_token(struct replica *replica);

/* Whether this group is replacing a lost shard, and does not serve yet. */
static inline bool shards_is_unopened(const struct shards *shards)
{
    return shards->identity.logged.rejection == REJECTION_UNOPENED;
}

/* ---- shard_send.c ---- */

/* A message of this node, without a body. */
struct shard_message shard_send_header(struct replica *replica, enum shard_message_type type,
                                       uint32_t to);

/* Prepares a message of this node. Each function below then sends it. */
void shard_send_begin(struct replica *replica, enum shard_message_type type, uint32_t to,
                      struct slice body);
void shard_send_begin_flow(struct replica *replica, enum shard_message_type type, uint32_t to,
                           struct slice body, const struct shard_flow *flow);
void shard_send_begin_step(struct replica *replica, uint32_t to, const struct shard_step *step);
/* The same for one that is passed on. False: it has travelled too far. */
bool shard_send_begin_relay(struct replica *replica, const struct shard_message *message);

void shard_send_to(struct replica *replica, const char *address);
void shard_send_to_nodes(struct replica *replica, uint32_t shard);
/* Later attempts go through the shard's other nodes, in case the leader is not the known one. */
void shard_send_to_leader(struct replica *replica, uint32_t shard, uint32_t attempt);

/* ---- shard_status.c ---- */

void shard_status_receive(struct replica *replica, const struct shard_message *message);
void shard_status_send_to(struct replica *replica, const char *address);
void shard_status_turn(struct replica *replica);
/* A shard's part in its last move, as far as this node knows. */
struct move_report shard_status_move(const struct replica *replica, uint32_t shard);
/* What keys and values may take on this shard; 0: no limit is known. */
uint64_t shard_status_memory_limit(const struct replica *replica);

/* ---- shard_join.c ---- */

/* Whether this node waits for its cluster to become a shard. */
bool shard_join_is_pending(const struct replica *replica);
/* Whether this node takes no keys for that reason, or because it may not be the shard that it or
 * others take it for. */
bool shard_join_refuses_keys(const struct replica *replica);
/* Looks at a message of another shard. False: its sender follows another copy of shard 0. */
bool shard_join_check_sender(struct replica *replica, const struct shard_message *message);
bool shard_join_has_keys(const struct replica *replica);
void shard_join_turn(struct replica *replica);
void shard_join_receive(struct replica *replica, const struct shard_message *message);
/* Another cluster asks this node for its status. */
void shard_join_take_ask(struct replica *replica, const struct shard_message *message);
void shard_join_refused(struct replica *replica, const struct shard_message *message);

/* ---- catalog_apply.c, catalog_drive.c ---- */

void catalog_apply(struct replica *replica, const struct shard_step *step);
/* Stores a catalog that the applied step has changed. On shard 0 it gets its next version. */
void catalog_publish(struct replica *replica);
/* All shards hash keys with one seed, so that a SCAN cursor is valid on each of them. */
void catalog_adopt_hash_seed(struct replica *replica, uint64_t hash_seed);
/* Whether this shard serves other slots than the catalog lists for it, outside a move. That happens
 * only if quorumctl recover has lost steps of a move. */
bool catalog_has_conflict(const struct replica *replica);
void catalog_drive_turn(struct replica *replica);
void catalog_drive_receive(struct replica *replica, const struct shard_step *step);
void catalog_drive_send_to(struct replica *replica, uint32_t shard, const char *address);
/* Proposes a STEP_REGISTER or STEP_ROSTER. */
void catalog_drive_record(struct replica *replica, struct shard_step step,
                          const struct shard_id *id, const struct shard_roster *roster);

/* ---- move_apply.c, move_source.c, move_target.c ---- */

void move_apply(struct replica *replica, uint64_t term, const struct shard_step *step);
/* The catalog has changed: an import that it no longer lists is over. */
void move_apply_catalog(struct replica *replica);
/* Ends this shard's part in a move with a lost shard. accepted: the last move that the saved state
 * of that shard has accepted, or 0. */
void move_apply_loss(struct replica *replica, uint32_t lost, uint64_t accepted);
/* The catalog's move with this number, if this shard is to be its target and has not begun. */
const struct catalog_move *move_apply_awaited(const struct replica *replica, uint64_t move);

bool move_source_turn(struct replica *replica);
void move_source_end(struct move_source *source);

void move_target_receive(struct replica *replica, const struct shard_message *message,
                         const struct shard_step *step);
void move_target_turn(struct replica *replica);

/* ---- move_pace.c ---- */

/* Call it once a turn while there is a sender, before the sender's step. */
void move_pace_turn(struct replica *replica, const struct transfer_progress *progress,
                    uint64_t lacking_bytes);
/* The sender's step has produced this many bytes of records. */
void move_pace_note_step(struct move_pace *pace, const struct transfer_progress *progress,
                         uint64_t bytes);
void move_pace_note_applied(struct move_pace *pace, uint64_t bytes);

/* How many chunks may be on their way. */
uint64_t move_pace_window(const struct replica *replica);

/* Whether the target lacks little enough to freeze the slots. */
bool move_pace_may_freeze(const struct move_pace *pace, uint64_t now_ms);

/* Call it while the slots are ready to be frozen. Delayed writes have too little time left to wait
 * for a freeze too, so it lets them through. Returns whether they are in the log. */
bool move_pace_release_writes(struct replica *replica);

/* The longest time for which the leader's queued writes should now wait, so that a move catches up.
 * It is 0 if they need not wait. */
uint64_t move_pace_write_wait_ms(const struct replica *replica);

/* ---- definitions*.c ---- */

struct definitions *definitions_create(void);
void definitions_destroy(struct definitions *definitions);
void definitions_turn(struct replica *replica);
/* A snapshot has replaced the state, which had that version. */
void definitions_note_snapshot(struct replica *replica, uint64_t version_before);

/* On shard 0: the name of its log's history, which its reports and copies carry. */
uint64_t definitions_own_history(const struct replica *replica);
/* This shard's copy of the definitions may lack what needs a higher feature level than this. */
uint32_t definitions_level(const struct replica *replica);
/* As shard_summary.definitions. */
uint64_t definitions_fingerprint(const struct replica *replica);
/* On shard 0: a shard whose definitions are of another history counts as having none. */
void definitions_check_history(const struct replica *replica, struct shard_status *status);

/* Appends an encoded STEP_DEFINITIONS with the next rows that a shard with this state lacks, or
 * nothing. Another shard than 0 gives its own copy, in a history of its own. */
void definitions_put_copy(struct replica *replica, const struct shard_state *lacking,
                          struct buf *out);

void definitions_receive_call(struct replica *replica, const struct shard_message *message);
void definitions_receive_answer(struct replica *replica, struct slice body);
void definitions_receive_copy(struct replica *replica, const struct shard_step *step);
void definitions_apply_copy(struct replica *replica, const struct shard_step *step);

/* ---- replace_apply.c ---- */

void replace_apply(struct replica *replica, const struct shard_step *step);
struct load_progress replace_load_progress(const struct replica *replica);

/* ---- shard_purge.c ---- */

void shard_purge_apply(struct replica *replica, struct slice names);
bool shard_purge_turn(struct replica *replica);

/* ---- shard_mail.c ---- */

void shard_mail_receive(struct replica *replica, uint32_t shard, const char *address,
                        struct slice body);

/* ---- shard_relay.c ---- */

void shard_relay_receive(struct replica *replica, struct slice body);

#endif
