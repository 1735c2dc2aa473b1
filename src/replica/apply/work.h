/* work.h -- what a turn does with the state, on a stack of its own, so that it can pause.
 *
 * A script may go on for seconds, and is one unit: nobody may see the state between its commands.
 * So it pauses in the middle and the turn ends, heartbeats and votes pass, and the next turn goes
 * on where it was. When it pauses depends on this node's clock; what it does never depends on that.
 *
 * Meanwhile the state is that of no entry. Whoever looks at it or changes it from outside this
 * stack asks replica_is_paused first.
 */
#ifndef QUORUM_REPLICA_APPLY_WORK_H
#define QUORUM_REPLICA_APPLY_WORK_H

#include <stdbool.h>
#include <stdint.h>

struct fiber;
struct replica;

struct work {
    struct fiber *fiber;
    bool (*job)(struct replica *replica);
    const void *client; /* replica_note_client */
    bool has_more;
    bool is_running;
    bool is_ending;     /* nobody needs what it does: no more pauses */
    bool waits;         /* a script does, for what comes behind it in the log: script_permit.h */
    bool awaits_rows;   /* it waits for cold values: resources/loads.h */
    uint64_t waited_ms; /* so, in this job */
    bool kills_read;    /* the script that a client's read runs is to end */
    uint64_t pauses;    /* ever */
    uint64_t begun_us;  /* the present slice */
    uint64_t looked_us; /* replica_looked_us */
    uint32_t looks;     /* at the time, in this slice */
    uint32_t looks_max; /* a test has it pause after so many; 0: the clock decides */
};

void work_init(struct replica *replica);
/* Behind work_give_up. */
void work_deinit(struct replica *replica);

/* Does a job, or goes on with the one that has paused, whichever it was. Returns whether there is
 * more to do now; look at replica_is_paused before anything else is done. */
bool work_do(struct replica *replica, bool (*job)(struct replica *replica));

/* A script or long command calls this often; it may pause here. False: the command has to end. */
bool work_rest(void *replica);
/* Pauses if the slice is over. Unlike work_rest, it never decides anything about the command. */
void work_pause(void *replica);
/* Pauses until the next turn, without asking for one. */
void work_await_rows(void *replica);
/* As work_rest, for the script engine. */
bool work_rest_in_script(void *replica);

/* Brings a job that has paused to its end, as quickly as it can: the state is of no use behind it,
 * and the clients of what was not done are told that they do not know. */
void work_give_up(struct replica *replica);

#endif
