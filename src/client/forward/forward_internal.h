/* forward_internal.h -- what the files of this directory share: the queue, and a run. */
#ifndef QUORUM_CLIENT_FORWARD_FORWARD_INTERNAL_H
#define QUORUM_CLIENT_FORWARD_FORWARD_INTERNAL_H

#include "base/min_max.h"
#include "client/executor_internal.h"
#include "client/forward/forward.h"
#include "client/forward/large_replies.h"
#include "client/forward/run_kill.h"
#include "client/forward/search_round.h"
#include "client/request/request.h"
#include "client/stats/slow_log.h"
#include "replica/call/calls.h"
#include "replica/lend/lend.h"
#include "replica/shard/shards.h"

enum { RUN_COMMANDS_MAX = 1024, RUN_BYTES_MAX = 256 * 1024, FORWARD_KEEP_BYTES = 16 * 1024 };

/* ---- The queue ---- */

/* It is followed by its command, as batch_put_command_with writes it. */
struct forward_item {
    const struct command *command;
    struct waiter waiter;
    uint32_t bytes; /* of that command */
    uint64_t taken_ms;
    uint64_t number; /* of a numbered write; else 0 */
    bool is_no_touch;
    bool is_own;         /* forward_push_own */
    bool is_unconfirmed; /* as its client's login was, which ends with the connection */
    bool was_shown;      /* at the first try of a command that blocks */
    bool has_escaped;    /* from its shard, so this node runs it on lent values */
    bool has_searches;   /* among the commands of its transaction */
    uint32_t last_kill;  /* its newest entry in forwarding.kills, from 1; 0: it has none */

    enum request_state state;
    size_t reply_at; /* in forwarding.replies */
    size_t reply_size;
    uint64_t token;
    uint64_t took_us;
    struct slow_spread spread; /* zero unless took_us includes the waiting for other shards */
    /* For tracking: a shard that has answered, as of which entry, and by which map. */
    uint32_t shard;
    uint64_t index;
    uint64_t map_changes;
};

static inline struct forward_item *forward_item_at(const struct forwarding *forwarding, size_t at)
{
    return (struct forward_item *)(void *)(forwarding->items.bytes + forwarding->items.head + at);
}

static inline size_t forward_item_size(const struct forward_item *item)
{
    return sizeof(*item) + ((size_t)item->bytes + 7) / 8 * 8;
}

/* Time in the queue counts only while no earlier command succeeds. */
static inline uint64_t forward_waiting_since_ms(const struct forwarding *forwarding)
{
    return max_u64(forward_item_at(forwarding, 0)->taken_ms, forwarding->progress_ms);
}

/* The command that a try of an item sends. */
struct slice forward_item_command(const struct forwarding *forwarding, size_t at);

/* Decodes a command into forwarder.arguments. */
const struct command_arguments *forward_decode(struct executor *executor, struct slice command);

/* Takes the next command of a transaction into forwarder.parts, and returns the row by which it
 * runs. NULL: there is none. */
const struct command *forward_next_part(struct executor *executor, struct bytes_reader *parts);

/* An item has ended. Its reply is what forwarding.replies has from reply_at on. */
void forward_item_end(struct forwarding *forwarding, size_t at, enum request_state state,
                      size_t reply_at);
void forward_item_fail(struct forwarding *forwarding, size_t at, enum request_state state,
                       const char *error);

/* Whether the next reply and the next run wait until the client has read its output. */
static inline bool forward_output_is_full(const struct session *session)
{
    return session->is_open && buf_size(&session->output) >= session->output_hold_bytes;
}

/* Has forward_turn look at the session's queue. */
void forward_make_ready(struct session *session);

/* ---- Runs ---- */

/* What one shard does for a run. */
struct share {
    uint32_t shard;
    uint32_t flags; /* CALL_* */
    uint32_t command_flags;
    uint32_t count;               /* of commands */
    uint32_t extensions;          /* of its lock: call.request */
    enum reply_protocol protocol; /* of the reply to the newest one */
    bool is_stepping;             /* the present round has a call for it: its LOCK, or else call */
    bool has_left; /* the shard was removed meanwhile, and its replies are not needed */
    struct buf claims;
    struct buf watches;
    struct buf keys;
    struct buf looks; /* commands that only read, which run once the lock is granted */
    struct buf commands;
    struct buf effects;
    struct buf names;        /* of its first few keys, for call.reply of an exclusive lock */
    struct open_call *first; /* its LOCK, or the first READ of a validated read */
    struct open_call *call;
    const struct call_answer *answer; /* that has the replies; NULL: there is none */
    struct slice replies;             /* those that were not taken yet */
    struct large_replies large;
    struct call_answer part; /* of a joint's answer */
    size_t wrap_at;          /* in commands: where those of the present transaction begin */
};

/* How the reply to an item, or to a command of its transaction, is made. */
struct step {
    size_t item;
    enum merge merge;
    enum reply_protocol protocol;
    /* In run.tape: the position of a share for each piece, or the reply of MERGE_LOCAL. */
    size_t tape_at;
    size_t tape_size;
    uint64_t number; /* SCAN's cursor, the number in CLIENT SESSION, or EXEC's count of replies */
    bool opens_exec; /* in a pipeline: the tape has the shares whose replies are in an array */
};

enum run_form {
    RUN_DIRECT,    /* one call for each share, which takes effect by itself */
    RUN_VALIDATED, /* reads, and a check that nothing has changed */
    RUN_LOCKED,    /* two-phase commit */
    RUN_SHARED,    /* the same with shared locks: forward_joint.h */
};

enum run_phase {
    PHASE_DIRECT,
    PHASE_READ,
    PHASE_RECHECK,
    PHASE_LOCK,
    PHASE_STEP,
    PHASE_DECIDE,
    PHASE_FINISH,
    PHASE_RECORD, /* a numbered write that changes nothing gets its number all the same */
    PHASE_KEEP,
    PHASE_SPREAD, /* run_define.c */
    PHASE_SEARCH, /* run_search.h */
    PHASE_MERGE,
    PHASE_JOINT,
    PHASE_OVER,
};

struct run {
    bool is_joint; /* false. A struct joint, which also owns calls, begins with true. */
    struct session *session;
    struct replica *replica;
    uint64_t deadline_ms;
    uint64_t grace_ms; /* run_begin_try */
    uint64_t map_changes;
    uint64_t definitions; /* their version when it was planned */

    /* The plan. */
    enum run_form form;
    enum reply_protocol protocol; /* of the next step: a transaction may have HELLO */
    bool is_pipeline;             /* its items succeed or fail separately; else it has one */
    bool is_read;                 /* the commands of its shares only read */
    bool is_exec;                 /* the steps are the commands of a transaction */
    bool is_lent;
    bool is_search;    /* it is only a search round, and its shares have no calls */
    bool may_stop;     /* its shares, because no other share has to run later commands */
    bool may_share;    /* another try of its commands could take shared locks */
    bool has_spanning; /* some of its items need lent values even when they run alone */
    bool wraps;        /* the pieces that are being added will be inside an EXEC */
    uint32_t items_count;
    uint32_t passed_count; /* of them, those that the last pass on lent values has run */
    size_t planned_item;   /* to which new steps belong */
    struct waiting_script waiting;
    bool has_rounds;             /* all shards that have reported are at feature level 5 */
    bool expects_rounds;         /* they are, or this node has yet to learn that of a new shard */
    bool has_scripts;            /* or SORT, which may use keys that they do not name */
    uint32_t lend_flags;         /* CALL_LENDS_KEYS and its relatives */
    uint32_t lent_command_flags; /* for the shards that a round adds */
    /* While the commands of a transaction are walked, from its first change of definitions on. */
    struct definitions_preview *preview;
    bool is_computed;
    bool is_first_pop; /* nil does not answer the command */
    bool queues;
    bool claims_all;
    bool walks_keys;   /* a transaction uses keys that it does not name, which no watch can check */
    bool checks_users; /* this node has checked permissions, and the shards do not */
    bool needs_user;   /* its pieces name the user all the same, as for a script's commands */
    bool is_unmetered;
    bool has_number; /* the home checks it; else the commands have theirs */
    bool has_node_parts;
    bool changes_definitions;
    bool uses_catalog;     /* a transaction lists or changes search indexes */
    bool drops_documents;  /* it was planned by the definition of an index, which must not change */
    bool has_reply;        /* reply is known before the shares run */
    uint32_t shares_count; /* the first is the home */

    /* The calls. */
    enum run_phase phase;
    uint32_t awaited;
    struct call_origin origin;
    struct open_call *decision;
    struct open_call *keeping; /* apart from decision, whose answer the home's share still uses */
    uint64_t token;
    enum call_outcome refusal; /* CALL_DONE: there was none */
    uint32_t refusing_shard;
    struct met_lock {
        uint8_t bits; /* CALL_MET_* */
        uint32_t slot;
        uint32_t home;
    } met;
    /* Of a run in a joint. */
    uint32_t home;
    struct joint *joint;
    uint64_t shards;       /* a bit for each share */
    size_t bytes;          /* of their commands */
    struct share *lacking; /* the first whose reply run_merge has missed */
    uint64_t first_index;  /* of shard 0's last answer */
    struct definition_request *change;
    struct lend_scratch *scratch;
    struct search_round *search;
    bool has_escaped;    /* as an answer has said */
    bool is_cut;         /* a reply is too large for the client, or nobody needs it */
    bool is_over_budget; /* as an answer has said */
    /* Of CLIENT SESSION: whether a record may be missing, and the highest number that is done. */
    bool may_lack_session;
    uint64_t session_last;

    /* A spare run keeps the memory of these. */
    struct list link;
    struct buf reply;
    struct buf trace; /* of the scripts that have run here, on lent values */
    struct buf tape;
    struct buf steps;
    struct share *shares[LIMIT_SHARDS];
    uint8_t positions[LIMIT_SHARDS]; /* of each shard's share, plus 1 */
};

/* ---- run.c ---- */

struct run *run_create(struct session *session);
/* Closes its calls. */
void run_destroy(struct run *run);
/* Closes the calls of its search round, and abandons its job. */
void run_end_search(struct run *run);
void run_free_spares(struct forwarder *forwarder);

/* When the oldest command times out, and when it must have its reply: one timeout later. */
uint64_t run_deadline_ms(const struct run *run);
uint64_t run_limit_ms(const struct run *run);
/* Extends the deadline of a try that begins now, and returns its grace: the time that the phases
 * after the first may add in all. That is request-timeout, or what is left before the limit. */
uint64_t run_begin_try(const struct replica *replica, uint64_t limit_ms, uint64_t *deadline_ms);
/* This much time, such as that on a busy link, does not count against request-timeout. */
void run_excuse(struct run *run, uint64_t excused_ms);

/* Whether a shard can be reached, and is known to have the feature level that the run needs. */
bool run_can_use(const struct run *run, uint32_t shard);
/* Adds the share if it is new. */
struct share *run_share(struct run *run, uint32_t shard);
/* That of a key's shard, which now claims the key. If no shard is known, the run is refused, and
 * some share is returned. */
struct share *run_claim(struct run *run, struct slice key);

void run_refuse(struct run *run, enum call_outcome outcome, uint32_t shard);

/* Notes a key for the operator, if the run takes exclusive locks. */
void run_name_key(const struct run *run, struct share *share, struct slice key);
/* A share has an answer. If it has written, WAIT now covers that entry. */
void run_note_write(const struct run *run, const struct share *share);

/* Whether its commands run in log entries. */
static inline bool run_is_logged(const struct run *run)
{
    return !run->is_read || run->form == RUN_SHARED;
}

/* Whether it checks its reads in a second round, as shards below feature level 5 need. */
static inline bool run_rechecks(const struct run *run)
{
    return run->form == RUN_VALIDATED && !run->has_rounds;
}

/* The last entry of a shard whose changes an answer reflects fully. */
static inline uint64_t run_shown_index(const struct run *run, const struct call_answer *answer)
{
    return !run_is_logged(run) || answer->index == 0 ? answer->index : answer->index - 1;
}

/* The reads of a computed command are not the client's. */
static inline bool run_traces_misses(const struct run *run)
{
    return (run->session->executor->notify_classes & NOTIFY_KEY_MISS) != 0 && !run->is_computed;
}

static inline uint32_t run_steps_count(const struct run *run)
{
    return (uint32_t)(buf_size(&run->steps) / sizeof(struct step));
}

static inline struct step *run_step_at(const struct run *run, uint32_t position)
{
    return (struct step *)(void *)run->steps.bytes + position;
}

/* The position after the steps of one item of a pipeline. */
uint32_t run_item_end(const struct run *run, uint32_t position);

struct step *run_add_step(struct run *run, enum merge merge);
void run_add_local_step(struct run *run, struct slice reply);
/* The newest step gets a reply from the command that was just added to a share. */
void run_note_piece(struct run *run, struct share *share);

/* A command of a plan, and who may run it. */
struct piece {
    const struct command_arguments *like; /* has its database and conditions */
    const struct slice *words;
    uint32_t count;
};

/* Appends a piece. */
void run_put_piece(const struct run *run, struct buf *out, const struct piece *piece);
/* The same into a share's commands, for the newest step. */
void run_add_piece(struct run *run, struct share *share, const struct piece *piece);

/* Room for the words of a piece, until the next call. */
struct slice *run_words(const struct run *run, size_t count);

/* Writes to run.reply, which is then known. */
struct reply run_begin_reply(struct run *run);

/* ---- run_plan.c ---- */

/* Plans a try of the oldest commands. It may refuse the run, or end the oldest item. */
void run_plan(struct run *run);

/* ---- run_place.c ---- */

enum {
    PLACE_ANY = SHARD_NONE - 2, /* it has no keys */
    PLACE_SEVERAL = SHARD_NONE - 1,
};

static inline uint32_t run_join_places(uint32_t a, uint32_t b)
{
    return a == PLACE_ANY || a == b ? b : b == PLACE_ANY ? a : PLACE_SEVERAL;
}

/* The shard of a command's keys, or one of those two. */
uint32_t run_place_of(const struct run *run, const struct command *command,
                      const struct command_arguments *arguments);
bool run_concerns_all_shards(const struct command *command,
                             const struct command_arguments *arguments);
/* Where an item without keys runs. */
uint32_t run_default_shard(const struct run *run, const struct forward_item *item);
/* For a command that runs whole on the shard of the share. */
void run_claim_keys(struct run *run, struct share *share, const struct command *command,
                    const struct command_arguments *arguments);
/* Any form but RUN_SHARED. */
void run_choose_form(struct run *run, bool is_spread);

/* ---- run_exec.c ---- */

/* Plans a transaction that is a run by itself. */
void run_exec_plan(struct run *run, const struct forward_item *item,
                   const struct command_arguments *arguments);
/* Adds one without watches, scripts and definitions to a pipeline. */
void run_exec_add(struct run *run, const struct command_arguments *arguments);
/* Looks up the searches of the oldest command, a transaction, in forwarding.searches. Returns
 * whether some of them are wanted. */
bool run_exec_wants_searches(struct run *run);

/* ---- run_pipeline.c ---- */

/* False: the oldest command has to be planned by itself, and nothing was done. */
bool run_pipeline_plan(struct run *run);

/* ---- run_conflict.c ---- */

/* For a run that has met a lock or a change. Returns how long the next try waits. */
uint64_t run_note_conflict(const struct run *run);

/* ---- run_split.c ---- */

/* The only slot that KEYS or SCAN concerns, if its pattern has a hash tag; else HASH_SLOTS. */
uint32_t run_split_find_slot(const struct command *command,
                             const struct command_arguments *arguments);
/* Adds the step and the pieces of either kind of command. */
void run_split(struct run *run, const struct command *command,
               const struct command_arguments *arguments);

/* ---- run_merge.c ---- */

/* Appends the reply of a step. False: that of a piece is missing, and nothing was appended. */
MUST_CHECK bool run_merge(struct run *run, const struct step *step, struct reply *reply);

/* ---- run_compute.c ---- */

/* Plans a command of ACROSS_POP or a later kind. */
void run_compute_plan(struct run *run, const struct command *command,
                      const struct command_arguments *arguments);
/* The shares have the replies to their looks. It may refuse the run. */
void run_compute(struct run *run);

/* ---- run_lend.c ---- */

/* Has the shards lend the keys that a command names. */
void run_lend_plan(struct run *run, const struct command *command,
                   const struct command_arguments *arguments);
/* After all commands are planned: adds the keys and the wider locks that they are known to need. */
void run_lend_widen(struct run *run);
/* Has a shard lend a key. Returns its share. */
struct share *run_lend_key(struct run *run, const struct call_key *key);

enum lent_progress {
    /* The effects are set if there are any, and the reply. If shard 0 has commands of the
     * transaction to run, the replies of the other steps are set instead. */
    LENT_IS_READY,
    LENT_NEEDS_ROUND,
    LENT_NEEDS_SEARCH,
    LENT_BEGINS_AGAIN,
};
/* Runs passes, after the first answers of the shares or after a round. This may pause. */
enum lent_progress run_lend(struct run *run);
/* Takes the values in a share's answer. False: they are malformed. */
MUST_CHECK bool run_lend_take(struct run *run, struct share *share);
/* Notes the keys that the last pass has lacked for later tries, and returns their list. */
struct slice run_lend_note_keys(const struct run *run);
/* A shard has failed. True: the command may not need it, and begins again with only those shards
 * that it certainly needs. */
bool run_lend_drop_guesses(struct run *run);
/* One command of a lent pipeline needs what the others must not depend on, so the next try has half
 * as many. */
void run_lend_separate(struct run *run);
/* A round has failed, so the next try takes more care. */
void run_lend_note_restart(struct run *run, enum call_outcome outcome);

#define ERROR_LENT_TOO_LARGE                                                                       \
    "CROSSSLOT the keys are in different shards, and their values exceed 1 MB or include JSON "    \
    "documents or sketches. Nothing was changed. That works once all nodes are upgraded, or if "   \
    "the "                                                                                         \
    "keys have the same hash tag"

/* ---- run_step.c ---- */

/* Sends the calls of a round. */
void run_step_send(struct run *run);
/* Takes their answers. Returns the share of one that has not succeeded, or NULL. */
const struct share *run_step_take(struct run *run);

/* ---- run_escape.c ---- */

/* An item was undone on its shard, because it needs a key that is not served there. */
void run_note_escape(struct run *run, size_t at);
/* For a command that has failed without rounds. True: it may soon have them, so it is tried again.
 */
bool run_waits_for_rounds(struct run *run);
/* Whether an item should be lent at once, because it has escaped, or its script usually does. */
bool run_expects_escape(const struct run *run, size_t at);
/* The oldest item was lent, and has turned out to need only one shard. */
void run_note_stay(const struct run *run);

/* ---- run_define.c ---- */

/* Whether only shard 0 may run the command. */
bool run_is_definition(const struct command *command);
/* The same within a transaction, where SCRIPT LOAD goes to shard 0 too unless that is down. */
bool run_is_definition_part(const struct run *run, const struct command *part);

/* The following concern the next command of a transaction. Each walk over the commands calls
 * run_define_note after every permitted one, and run_define_end at its end. */
void run_define_note(struct run *run, const struct command *part,
                     const struct command_arguments *arguments);
void run_define_end(struct run *run);
const struct acl_user *run_define_user(const struct run *run);
/* The keyspace that has its script, function or index. */
struct keyspace *run_define_library(const struct run *run, const struct command *part,
                                    const struct command_arguments *arguments);
/* Whether it changes definitions, lists the indexes, or reads definitions that the transaction has
 * changed. */
bool run_define_needs_first(const struct run *run, const struct command *part);
/* Whether it would run with outdated code or permissions outside shard 0. */
bool run_define_affects(const struct run *run, const struct command *part,
                        const struct command_arguments *arguments);
/* Adds its error as a step, and returns true, if the transaction has removed its code. */
bool run_define_refuses(struct run *run, const struct command *part,
                        const struct command_arguments *arguments);

/* Sends the oldest command, and returns true, if it is a change that cannot go by a call. */
bool run_define_by_message(struct run *run);
/* Refuses a change of definitions if a hung disk keeps shard 0 from making it, or this node from
 * applying it. Returns whether it has. */
bool run_define_meets_stall(struct run *run);
/* For a run that is over. True: the reply waits for other shards, so call this again later. */
bool run_define_waits(struct run *run);

/* ---- run_catalog.c ---- */

/* Whether a command drops an index, and has to be planned by one of the next two functions. */
bool run_catalog_is_drop(const struct command *command, const struct command_arguments *arguments);
/* Plans it as a run by itself. */
void run_catalog_plan_drop(struct run *run, const struct command *command,
                           const struct command_arguments *arguments);
/* Adds its step to a transaction. */
void run_catalog_add_drop(struct run *run, const struct command *command,
                          const struct command_arguments *arguments);

/* Notes what the next command of a transaction needs because of search indexes. */
void run_catalog_survey(struct run *run, const struct command *part,
                        const struct command_arguments *arguments);
/* Completes the plan of a run that may flush or drop indexes. It may end the oldest item. */
void run_catalog_review(struct run *run);

/* ---- run_calls.c ---- */

struct call run_call(const struct run *run, const struct share *share, enum call_kind kind);
/* The first call to a shard, which checks whether its share can run. */
struct call run_first_call(const struct run *run, const struct share *share, enum call_kind kind);
/* Adds the number of a write that the home checks. */
void run_add_number(const struct run *run, struct call *call);
/* The next phase gets at least this part of the grace, however long the commands took. */
void run_allow_time(struct run *run, uint32_t divisor);
struct open_call *run_send(struct run *run, uint32_t shard, const struct call *call);
/* False: some are missing. Those that are left may end in the middle of a reply. */
bool run_take_replies(struct run *run, struct share *share, const struct call_answer *answer);

void run_lock(struct run *run, struct share *share);
/* Ends a lock of that origin if its call, which may be NULL, may have taken effect. */
void run_unlock(struct replica *replica, const struct call_origin *origin,
                const struct open_call *lock);
void run_unlock_all(struct run *run);
/* A shard's answer, as the reason why a transaction has not committed. */
struct call_answer run_as_refusal(struct replica *replica, const struct call_answer *given,
                                  uint32_t shard, bool has_queued);
/* When several commands stop queueing for a lock, because only later ones may need it. */
uint64_t run_queue_deadline_ms(const struct replica *replica, uint64_t deadline_ms);

/* ---- run_drive.c ---- */

/* Both set PHASE_OVER once the run has ended its items, or is refused. */
void run_start(struct run *run);
/* One of its calls has been answered. */
void run_note_answer(struct run *run);
/* Continues a run in PHASE_MERGE. */
void run_continue_search(struct run *run);
/* Ends a write as UNKNOWN if one of its calls has timed out, without looking at the state. */
void run_give_up(struct run *run);

/* ---- run_fetch.c ---- */

/* Asks for the next pieces of large replies. No shard waits for another, because it would drop its
 * replies meanwhile. False: the run awaits no call at all. */
bool run_fetch(struct run *run);
/* As large_replies_take, and counts the bytes as memory of the client. */
bool run_take_piece(struct run *run, struct large_replies *large, const struct call_answer *answer);
/* The items have their replies. Frees the other copies, here and on the shards. */
void run_release_replies(struct run *run);

/* ---- run_end.c ---- */

/* Ends the items of a pipeline whose shares have answered. */
void run_end_pipeline(struct run *run);
/* Makes run.reply from the steps, for the one item. False: replies are missing. */
MUST_CHECK bool run_make_reply(struct run *run);
/* Ends that item with run.reply. */
void run_end_item(struct run *run, enum request_state state);
/* Ends all items, or refuses the run, because a call has not succeeded. */
void run_end_by(struct run *run, const struct call_answer *answer, uint32_t shard);

/* ---- deliver.c ---- */

/* Completes the oldest items that have ended. */
void forward_deliver(struct session *session);

/* ---- forward_tracking.c ---- */

struct trace;

/* Whether the traces of a run's scripts need the arguments of their calls. */
bool run_traces_arguments(const struct run *run);

/* A command of an item has run for a client with tracking. Notes the keys that it has read. */
void forward_gather_reads(struct session *session, const struct command_context *run,
                          const struct trace *trace);
/* Tracks those keys, once the item's whole reply is in the output. */
void forward_track_reads(struct session *session, const struct forward_item *item);

#endif
