/* forward_internal.h -- private: what the files of this directory offer to each other. */
#ifndef QUORUM_CLIENT_FORWARD_FORWARD_INTERNAL_H
#define QUORUM_CLIENT_FORWARD_FORWARD_INTERNAL_H

#include "client/forward/run_state.h"
#include "replica/shard/shards.h"

/* ---- forward_memory.c ---- */

/* The size of a large queue, or 0. A queue that may stand still for long does not count. */
uint64_t forward_large_bytes(const struct forwarding *forwarding);
/* Large commands take turns, the oldest first, if their copies do not fit into memory together. */
bool forward_waits_for_memory(const struct session *session);

/* ---- run.c ---- */

struct run *run_create(struct session *session);
/* Closes its calls. */
void run_destroy(struct run *run);
/* Closes the calls of its search round, and abandons its job. */
void run_end_search(struct run *run);
/* Closes only the calls of that round, so that it can ask the shards again. */
void run_end_search_calls(struct run *run);
/* Takes the pieces of that round's parts that have arrived, and asks for the next ones. */
void run_fetch_parts(struct run *run);
void run_free_parts(struct run *run);
void run_free_spares(struct forwarder *forwarder);
void run_enter(struct run *run, enum run_phase phase);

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
/* Whether a call that did not queue was refused by a lock that will probably end soon. */
bool run_has_met_young_lock(const struct run *run);

/* Notes a key for the operator, if the run takes exclusive locks. */
void run_name_key(const struct run *run, struct share *share, struct slice key);
/* A share of this run or of its host has an answer. If it has written, WAIT now covers that entry.
 */
void run_note_write(const struct run *run, const struct share *share);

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
/* A bit for each shard of the keys that a queued command names. It is computed once, so a slot may
 * have moved since. Use it only for estimates. */
uint64_t forward_item_shards(const struct forwarding *forwarding, size_t at);
/* The oldest command's shard according to forward_item_shards, or PLACE_ANY or PLACE_SEVERAL. */
uint32_t forward_find_first_place(const struct forwarding *forwarding);
bool run_concerns_all_shards(const struct run *run, const struct command *command,
                             const struct command_arguments *arguments);
/* Where an item without keys runs. */
uint32_t run_default_shard(const struct run *run, const struct forward_item *item);
/* Whether a command is planned as one that uses keys which it does not name. */
bool run_uses_other_keys(const struct run *run, const struct command *command,
                         const struct command_arguments *arguments);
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

/* ---- run_refusal.c ---- */

/* Whether the run was refused because of a lock or a change of its keys. */
bool run_has_conflict(const struct run *run);
/* Fails the oldest command of a refused run, or returns how long its next try waits. */
uint64_t run_follow_refusal(const struct run *run);

/* ---- run_conflict.c ---- */

/* For a run that has met a lock or a change. Returns how long the next try waits. */
uint64_t run_note_conflict(const struct run *run);
/* Makes a large single-shard write queue for locks on its first try, if a lock has recently refused
 * a large write in one of its slots. */
void run_expect_conflict(const struct run *run, struct slice claims);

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
/* For their rows of struct strategy. The shares have the replies to their looks, or to the pop. */
enum run_progress run_compute(struct run *run);
bool run_is_first_key_empty(struct run *run);

/* ---- run_define.c ---- */

/* Whether shard 0 must run a part of a transaction. That includes SCRIPT LOAD, unless shard 0 is
 * down. */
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
/* Whether that transaction needs lent values, because other shards get its definitions too late. */
bool run_catalog_needs_lending(const struct run *run);
/* For a lent transaction: decides whether its passes run the commands on indexes. */
void run_catalog_lend(struct run *run);
/* Completes the plan of a run that may flush or drop indexes. It may end the oldest item. */
void run_catalog_review(struct run *run);

/* ---- run_calls.c ---- */

struct call run_call(const struct run *run, const struct share *share, enum call_kind kind);
/* The first call to a shard, which checks whether its share can run. */
struct call run_first_call(const struct run *run, const struct share *share, enum call_kind kind);
/* Adds the number of a write that run_number_share checks. */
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

/* The next three set PHASE_OVER once the run has ended its items, or is refused. */
/* Sends the first calls of its form. */
void run_start(struct run *run);
/* If the last try met a frozen slot, may send reads that check the slots instead of the write, and
 * then returns true. Refused writes would fill the Raft log, and so delay the transactions that the
 * slot migration waits for. */
bool run_check_frozen(struct run *run);
/* One of its calls has been answered. */
void run_note_answer(struct run *run);
/* The context of FT.CURSOR for the functions about cursors in command/search/search_node.h. */
struct command_context forward_describe_cursor(const struct session *session,
                                               const struct command *command,
                                               const struct slice *arguments, uint32_t count);

/* Continues a run in PHASE_MERGE, or a search round that has sent no calls. */
void run_continue_search(struct run *run);
/* Ends a write as UNKNOWN if one of its calls has timed out, without looking at the state. */
void run_give_up(struct run *run);

/* ---- run_fetch.c ---- */

/* Asks for the next pieces of large replies. No shard waits for another, because it would drop its
 * replies meanwhile. False: the run awaits no call at all. */
bool run_fetch(struct run *run);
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

/* ---- run_strategy.c ---- */

/* Call this once the run is planned. */
void run_choose_row(struct run *run);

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
