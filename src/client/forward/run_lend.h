/* run_lend.h -- private: commands that this node runs on the values that the shards lend (lend.h).
 *
 * The life of a script whose keys are in several shards:
 *
 *     run_habits.c     If its declared keys are in one shard, it begins there, and ESCAPES when it
 *                      needs another key. A script that usually does is lent at once.
 *     run_lend_plan.c  A pass without values finds the keys that it builds from its arguments. The
 *                      keys that its tries have found are its REACH.
 *     run_group.c      If another client's run is about to use those keys, it becomes a GUEST of
 * that HOST, and sends no calls. run_drive.c      The shards lock the keys, and lend their values.
 * A script that only reads takes no locks, nor does a POLL: a script that has changed nothing last
 * time. run_lend_pass.c  A PASS runs it, and then the guests that have become MEMBERS. run_lend.c
 * decides what follows the pass: a round, a search, another try, or the commit. run_step.c       A
 * ROUND brings further keys, trials and pieces, and the pass is repeated. run_drive.c      The home
 * commits, and every shard applies its effects. run_kill.c       SCRIPT KILL can end it until then.
 */
#ifndef QUORUM_CLIENT_FORWARD_RUN_LEND_H
#define QUORUM_CLIENT_FORWARD_RUN_LEND_H

#include "client/forward/forward_internal.h"

/* ---- run_habits.c ---- */

/* An item was undone on its shard, because it needs a key that is not served there. */
void run_note_escape(struct run *run, size_t at);
/* For a command that has failed without rounds. True: it may soon have them, so it is tried again.
 */
bool run_waits_for_rounds(struct run *run);
/* Whether an item should be lent at once, because it has escaped, or its script usually does. */
bool run_expects_escape(const struct run *run, size_t at);
/* The oldest item was lent, and has turned out to need only one shard. */
void run_note_stay(const struct run *run);
/* Whether the oldest item is a script or a pop that will probably change nothing. */
bool run_expects_idle(const struct run *run);
void run_note_idle(const struct run *run, bool is_idle);
/* Whether the run's LOCKs announce the size of its effects, for replica/write/value_gate.h. */
bool run_announces_effects(const struct run *run);
/* The size to announce, or 0. */
uint64_t run_expect_effects(const struct run *run);
void run_note_effects(const struct run *run, uint64_t bytes);

/* ---- run_lend_plan.c ---- */

/* Gives the run this strategy. */
void run_lend_begin(struct run *run);
/* Has the shards lend the keys that a command names. */
void run_lend_plan(struct run *run, const struct command *command,
                   const struct command_arguments *arguments);
/* After all commands are planned: adds the keys and the wider locks that they are known to need. */
void run_lend_widen(struct run *run);
/* Has a shard lend a key. Returns its share. */
struct share *run_lend_key(struct run *run, const struct call_key *key);
/* Adds the keys that the last pass has lacked to the reach, and returns their list. */
struct slice run_lend_note_keys(const struct run *run);
/* Adds the wider lock that the last pass has lacked. */
void run_lend_note_width(const struct run *run);
/* A shard has failed. True: the command may not need it, and begins again with only those shards
 * that it certainly needs. */
bool run_lend_drop_guesses(struct run *run);

/* ---- run_group.c ---- */

/* The run that takes guests for a claim, or NULL. */
struct run *run_group_host_of(const struct forwarder *forwarder, uint32_t claim);
/* The host of the first of these claims that has one, or NULL. */
const struct run *run_group_first_host(const struct run *run, struct slice claims);
/* Returns whether the keys that are planned so far make the run a guest. */
bool run_group_find_host(struct run *run);
/* A guest waits for its host. Another run becomes a host if it can, and sends its calls. */
void run_group_start(struct run *run);
/* The timer of a guest has expired. It leaves its host, unless the queue for the locks moves. */
void run_group_stop_waiting(struct run *guest);
/* Before the first pass: makes members of the guests that fit. */
void run_group_admit(struct run *host);
/* Whether the host's LOCKs prove that the shards that refuse some writes accept this run. */
bool run_group_vouches_for(const struct run *host, const struct run *run);
/* A shard has refused the host's LOCK. If it refuses all such writes, guests get that error too. */
void run_group_share_refusal(struct run *host);
/* The next groups of the host and its members have half as many runs. */
void run_group_halve(struct run *host);
/* Ends the members and guests of a run that is over. They go to forwarder.ended_runs. */
void run_group_end(struct run *host);

/* The next member after a host or one of its members; NULL: there is none. */
struct run *run_group_next(const struct run *host, const struct run *run);

static inline bool run_has_members(const struct run *run)
{
    return run_is_lent(run) && run->lent.group.members_count > 0;
}

/* ---- run_lend_pass.c ---- */

/* Sets the reply, the trace and lent.passed_count of the run and its members. This may pause. */
void run_lend_pass(struct run *run);
void run_lend_discard_pass(struct run *run);
/* Where the scripts of a pass find the results of their searches; NULL: they cannot search. */
struct search_memo *run_lend_searches(const struct run *run);
/* Moves the replies into the steps, for a pipeline and for a transaction of which shard 0 runs some
 * commands. */
void run_lend_keep_replies(struct run *run);

/* ---- run_lend.c ---- */

/* For its row of struct strategy. The first one runs passes. */
enum run_progress run_lend_advance(struct run *run);
bool run_lend_recovers(struct run *run, const struct call_answer *answer);
void run_lend_end(struct run *run);

/* Takes the values in a share's answer. False: they are malformed. */
MUST_CHECK bool run_lend_take(struct run *run, struct share *share);
/* One command of a group or pipeline needs what the others must not depend on, so the next try has
 * half as many. */
void run_lend_separate(struct run *run);
/* A round has failed, so the next try takes more care. */
void run_lend_note_restart(struct run *run, enum call_outcome outcome);

#define ERROR_LENT_TOO_LARGE                                                                       \
    "CROSSSLOT the keys are in different shards, and their values exceed 1 MB or include JSON "    \
    "documents or sketches. Nothing was changed. That works once all nodes are upgraded, or if "   \
    "the keys have the same hash tag"

/* ---- run_step.c ---- */

/* Sends the calls of a round. */
void run_step_send(struct run *run);
/* Takes their answers. Returns the share of one that has not succeeded, or NULL. */
const struct share *run_step_take(struct run *run);

/* ---- run_kill.c ---- */

/* Keeps resting.lent up to date, and notes a kill between two rounds. */
void run_kill_turn(struct executor *executor);
/* For each command of a pass, in order. is_guess: an earlier command has lacked a value. */
enum lend_kill run_kill_begin_command(struct run *host, struct queue_position at, bool is_guess);
/* Notes a kill of the waiting script, or else of the one that was running. */
void run_kill_note(struct run *host, struct queue_position running);

#endif
