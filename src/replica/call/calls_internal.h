/* calls_internal.h -- what the files of this directory share. */
#ifndef QUORUM_REPLICA_CALL_CALLS_INTERNAL_H
#define QUORUM_REPLICA_CALL_CALLS_INTERNAL_H

#include "base/min_max.h"
#include "replica/call/call_answers.h"
#include "replica/call/call_origins.h"
#include "replica/call/calls.h"
#include "replica/call/calls_turn.h"
#include "replica/call/locks.h"
#include "replica/call/sequencer.h"
#include "replica/shard/shards_internal.h"

struct call_link;

enum {
    /* A message takes no further call or answer once it has this size. */
    CALL_MESSAGE_BYTES_SOFT = 1024 * 1024,
    /* Of unanswered calls on a link, and of unacknowledged answers to a caller's reads or writes.
     */
    CALL_WINDOW_BYTES = 4 * 1024 * 1024,
    CALL_BYTES_A_MS = 16 * 1024, /* large messages get more time */
    CALL_KEEP_BYTES = 256 * 1024,
};

/* The call whose commands this node is running, as a progress report names it. */
struct running_call {
    struct call_name name; /* its number is 0 if there is none */
    bool is_read;
    uint64_t since_ms;
    uint32_t flags; /* of the call */
    bool is_spare;  /* another node has proposed it, and sends the answer unless it fails */
};

/* call_origin.node, and what it was computed from. */
struct own_name {
    uint64_t self;
    struct shard_id shard;
    uint64_t node;
};

struct calls {
    /* As an origin. */
    struct own_name own;
    uint64_t incarnation;
    uint64_t earlier_incarnation; /* a higher one that a shard has reported; 0: there is none */
    uint64_t renew_ms;            /* by then the incarnation changes, even with open calls */
    struct call_link *links[LIMIT_SHARDS];
    uint32_t links_end;   /* above the highest shard with a link */
    struct list answered; /* open calls that calls_take_answered has yet to return */
    uint8_t *owners;      /* of all slots, as of catalog version owners_version */
    uint64_t owners_version;
    uint64_t owners_changes;
    uint64_t delayed_ms; /* until then, its messages report a busy link or slow commits */

    /* As a node of the called shard. */
    struct list callers;
    struct list reads;           /* that wait for a round, oldest first */
    struct list lock_reads;      /* that wait for their lock */
    struct list cold_reads;      /* that wait for the disk: call_loads.h */
    uint64_t reads_bytes;        /* of all three */
    uint64_t lock_reads_index;   /* the applied index at the last look at them; 0: look again */
    const struct call *applying; /* the logged call that is being applied, or NULL */
    struct running_call running;
    struct bytes_reader ahead;  /* of its commands: replica/apply/prefetch.h */
    bool sender_lacks_password; /* of the message that is being received */
    struct call_answers answers;
    struct list recoveries;
    uint64_t recover_at_ms;
    struct sequencer sequencer;

    /* Replicated. */
    struct call_origins origins;
    struct locks locks;
    struct call_table decisions;
    uint64_t applied_client;
    uint32_t applied_flags;     /* of the last call or part that the log has begun */
    uint64_t entry_reply_bytes; /* of the entry's calls so far, as far as all nodes count alike */
    bool has_new_token;         /* the entry has raised the shard's token_offset */

    uint64_t created_ms;
    uint64_t served;
    uint64_t recovered;
    uint64_t due_ms;
    bool has_news;                      /* for the same node, since calls_turn began */
    struct buf replies;                 /* of the call that runs */
    struct buf trace;                   /* of that call */
    struct command_arguments arguments; /* of a call that has just come */
    struct buf scratch;
    struct buf message;
};

/* A record that this node sees for the first time, perhaps before its first turn. */
static inline struct call_record call_record_of(const struct replica *replica,
                                                const struct call_name *name)
{
    return (struct call_record){.name = *name,
                                .seen_ms = max_u64(replica->now_ms, replica->calls->created_ms)};
}

/* An empty buffer, until the next call. */
static inline struct buf *call_scratch(struct replica *replica)
{
    buf_clear_and_shrink(&replica->calls->scratch, CALL_KEEP_BYTES);
    return &replica->calls->scratch;
}

/* Whether a call goes on with a transaction that has its locks, so that nothing may hold it up. */
static inline bool call_is_decision(const struct call *call)
{
    return (call->flags & CALL_HOLDS_LOCK) != 0 ||
           (call->kind == CALL_RUN && (call->flags & CALL_IS_SHARED) != 0);
}

/* Whether a call's commands, or those of its later FINISH, may depend on replica_conditions. */
static inline bool call_needs_conditions(const struct call *call)
{
    return call->kind == CALL_LOCK || (call->flags & (CALL_HAS_SCRIPT | CALL_IS_SHARED)) != 0;
}

/* Whether a RUN or FINISH has only a part of its transaction's changes among its commands. */
static inline bool call_is_share(const struct call *call)
{
    return call->kind == CALL_FINISH || call->participants.size + call->effects.size > 0;
}

/* Whether a call is the empty read of calls_open_decision. Locks wait for it too. */
static inline bool call_is_probe(const struct call *call)
{
    return call->kind == CALL_READ && call->flags == 0 &&
           call->claims.size + call->watches.size + call->commands.size == 0;
}

/* ---- call_map.c ---- */

/* call_header.target for a shard of the catalog; 0: there is no such shard. */
uint32_t call_map_target(const struct replica *replica, uint32_t shard);
/* A shard has answered CALL_MOVED. */
void call_map_correct(struct replica *replica, const struct call_answer *answer);

/* ---- call_links.c ---- */

/* The address of the message is "" if this node has answered. */
void call_links_receive(struct replica *replica, const struct shard_message *message);
void call_links_turn(struct replica *replica);
void call_links_destroy(struct replica *replica);

/* ---- call_reach.c ---- */

/* As calls_can_reach, but an idle link sends heartbeats for a while, to find out. */
bool call_reach_probe(struct replica *replica, uint32_t shard);

/* ---- call_serve.c ---- */

/* Whether this node can propose calls and answer reads now. */
bool call_serve_is_ready(const struct replica *replica);
/* The address of the message is "" if this node is the origin. */
void call_serve_receive(struct replica *replica, const struct shard_message *message);
/* Whether an origin has acknowledged enough answers that its next read may run. */
bool call_serve_has_room(const struct replica *replica, const struct call_origin *origin);
/* A call has left the queue of call_read.c, so that another copy may enter it. */
void call_serve_end_read(struct calls *calls, const struct call_origin *origin,
                         const struct call *call);
/* Queues an answer for an origin, if that has called this node. */
void call_serve_answer(struct replica *replica, const struct call_origin *origin,
                       const struct call_answer *answer);
/* The same for a CALL_RUN or CALL_STEP that was applied before. */
void call_serve_answer_again(struct replica *replica, const struct call_name *name);
/* Proposes a CALL_STEP whose cold values call_read.c has loaded. */
void call_serve_propose(struct replica *replica, const struct call_origin *origin,
                        const struct call *call, struct slice bytes);
/* Appends a progress report to a message of answers. */
void call_serve_put_progress(struct replica *replica, const struct running_call *running,
                             struct buf *message);
/* Hands out the queued answers: those for this node, or those for the others too. */
void call_serve_flush(struct replica *replica, bool is_all);
/* Whether an origin has lately told this node that the call is still open. */
bool call_serve_is_awaited(const struct replica *replica, const struct call_name *name);
/* Whether an origin is alive, and the link between it and this node is busy. */
bool call_serve_is_lagging(const struct replica *replica, const struct call_origin *origin);
void call_serve_destroy(struct calls *calls);
/* Proposes the calls that need not wait any longer (held_calls.h). */
void call_serve_release_held(struct replica *replica);

/* ---- call_gate.c ---- */

/* Whether the call was planned by older definitions than the shard has. */
bool call_gate_has_newer_definitions(const struct replica *replica, const struct call *call);

/* Whether the shard's slots, locks and users allow a call now. If not, fills in the answer. */
bool call_gate_admits(struct replica *replica, const struct call *call, struct call_answer *answer);
/* The same for the slots alone. */
bool call_gate_admits_slots(struct replica *replica, const struct call *call,
                            struct call_answer *answer);
/* Checks only the slots and conflicting locks, and so needs no cold value. */
bool call_gate_admits_keys(struct replica *replica, const struct call *call,
                           struct call_answer *answer);
/* Whether the values of a LOCK's share, or of a RUN that may not fail in part, follow the rules of
 * replica/apply/exec_values.h. An error goes to reply. */
bool call_gate_admits_values(struct replica *replica, const struct call *call,
                             struct call_answer *answer, struct reply *reply,
                             const struct prng *prng);
/* Whether the shard may order another transaction. One that is about to be removed may not. The
 * shared lock that it holds for the transaction must also meet no links. */
bool call_gate_admits_decision(const struct replica *replica, struct call_answer *answer);
/* Whether no participant of a CALL_RUN was replaced since it granted its lock. */
bool call_gate_trusts_participants(const struct replica *replica, const struct call *call);
/* Whether a call breaks the assumption of CALL_ASSUMES_NO_LINKS. If so, this sets the answer. */
bool call_gate_meets_links(const struct replica *replica, const struct call *call,
                           struct call_answer *answer);

/* Whether a call has CALL_MAY_ESCAPE, and the shard's feature level honours that. */
bool call_may_escape(const struct replica *replica, const struct call *call);
/* Whether this node proposes a call with CALL_ENTRY_IS_DEFERRED. */
bool call_gate_defers(struct replica *replica, const struct call_origin *origin,
                      const struct call *call);

/* ---- call_look.c ---- */

/* Returns whether a read may run on this shard now. Otherwise, answer says why it may not. */
bool call_look_is_admitted(struct replica *replica, const struct call *call,
                           struct call_answer *answer);
/* Runs a call's reads. The slices of answer point into calls->replies and calls->trace. */
void call_look(struct replica *replica, const struct call *call, struct call_answer *answer);
/* Runs each part of a call with CALL_HAS_PARTS. Without has_room, all parts get CALL_LATER. */
void call_look_at_parts(struct replica *replica, const struct call *call, bool has_room,
                        struct call_answer *answer);

/* ---- call_read.c ---- */

/* Copies a CALL_READ, a CALL_LOCK or a call with CALL_AWAITS, to answer it when its round is done,
 * or its lock is granted or has run. False: it is answered already, or the queue is full and the
 * origin has to send it again. */
bool call_read_add(struct replica *replica, const struct call_origin *origin,
                   const struct call *call, struct slice bytes);
/* Appends a progress report for each query or cold read of an origin that is under way. */
void call_read_report_queries(struct replica *replica, const struct call_origin *origin,
                              struct buf *message);
void call_read_destroy(struct calls *calls);

/* Whether a read fails the condition that CALL_CHECKS_INDEX or CALL_FOLLOWS_LOCKS sets. */
bool call_is_stale(struct replica *replica, const struct call *call);

/* ---- call_step.c ---- */

/* Appends the values that a call asks for. False: they are too large. */
MUST_CHECK bool call_step_lend(struct replica *replica, const struct call *call, struct buf *out);
/* Runs a CALL_STEP in the log, or a CALL_READ with CALL_HOLDS_LOCK. The slices of the answer lie in
 * calls.replies. Returns the steps of its writes. */
uint64_t call_step_run(struct replica *replica, const struct call_origin *origin,
                       const struct call *call, struct call_answer *answer);

/* ---- call_recovery.c ---- */

void call_recovery_turn(struct replica *replica);
void call_recovery_end(struct replica *replica);
/* Has the log drop the record of a decision that all participants have finished. */
void call_recovery_forget(struct replica *replica, struct call_record *record, bool is_lazy);

#endif
