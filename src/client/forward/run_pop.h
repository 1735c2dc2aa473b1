/* run_pop.h -- private: how a pop from several keys, or a move between two, avoids or shares locks.
 *
 * The workers of a queue repeat one command, so the node remembers what that command found last
 * (struct pop_habit), and begins with the plan that would have been cheapest then. Every plan gives
 * the right result, so a wrong habit only costs another try.
 *
 * List moves such as LMOVE can keep a key locked without a gap for a poll. POP_SOURCE therefore
 * waits only for the locks that its first read has met. Any later holder commits after the command
 * has begun, so the command can be ordered before it.
 */
#ifndef QUORUM_CLIENT_FORWARD_RUN_POP_H
#define QUORUM_CLIENT_FORWARD_RUN_POP_H

#include "client/forward/forward_internal.h"

enum pop_plan {
    POP_ALONE,  /* Its only shard runs it, or it takes its own locks (run_compute.c). */
    POP_FIRST,  /* The shard of the first key tries its leading keys, without locks. */
    POP_POLL,   /* A read without locks confirms that there is no element (run_lend.h). */
    POP_SOURCE, /* After a conflict, a move only checks that its source is empty. */
    POP_SWEEP,  /* It takes locks that the pops of other nodes can share (run_sweep.h). */
    POP_WAIT,   /* The node has too many sweeps under way, so it tries again later. */
    POP_GROUP,  /* It runs on lent values, together with other clients' commands (run_group.c). */
};

static inline bool run_pop_covers(const struct command *command)
{
    return command->across == ACROSS_POP || command->across == ACROSS_LIST_MOVE ||
           command->across == ACROSS_SET_MOVE;
}

/* Whether the run's only command is a pop or a move. */
static inline bool run_is_pop(const struct run *run)
{
    return !run->is_pipeline &&
           run_pop_covers(forward_item_at(run->session->forwarding, 0)->command);
}

/* Returns the plan for the next try of the oldest command, and POP_ALONE for any other command. */
enum pop_plan run_pop_choose(const struct session *session);

static inline bool run_pop_only_reads(const struct session *session)
{
    const enum pop_plan plan = run_pop_choose(session);
    return plan == POP_POLL || plan == POP_SOURCE;
}

/* Plans a run with POP_POLL, POP_SOURCE, POP_WAIT or POP_GROUP. False: it has another plan, and
 * only locks_in_order and has_guessed_shard may have changed. */
bool run_pop_lend(struct run *run, const struct command *command,
                  const struct command_arguments *arguments);

struct pop_contention *run_pop_contention(const struct run *run);

/* Notes that a queue in this shard has had an element. */
void run_pop_note_job(const struct run *run, struct pop_contention *contention, uint32_t shard);

/* Updates the habit from run.reply. */
void run_pop_note_reply(const struct run *run);

/* After a conflict: remembers it, and returns whether the next locks would be those of a sweep. */
bool run_pop_note_conflict(const struct run *run);

/* After a conflict of a move. True: its next try checks the source, or takes locks without
 * queueing. */
bool run_pop_avoids_queue(const struct run *run);

/* A poll has seen an element. True: it polls again, because a waiting client will probably take
 * that element, and locks would delay the producers for nothing. */
bool run_pop_defers_locks(const struct run *run);

/* After a conflict: whether the queue is probably empty, so that the next try is a poll. */
bool run_pop_awaits_gap(const struct run *run);

#endif
