/* run_kill.h -- SCRIPT KILL for lent scripts. */
#ifndef QUORUM_CLIENT_FORWARD_RUN_KILL_H
#define QUORUM_CLIENT_FORWARD_RUN_KILL_H

#include "replica/lend/lend.h"

struct executor;
struct run;

/* Where a command is in the queue. */
struct queue_position {
    size_t item;
    uint32_t part; /* of a transaction */
};

/* The script in which a pass first lacked a value. One server would be running this script, so a
 * kill is meant for it, also while a pass repeats earlier scripts or guesses at later ones. */
struct waiting_script {
    const struct command *command; /* NULL: there is none */
    struct queue_position at;
};

/* Keeps resting.lent up to date, and notes a kill between two rounds. */
void run_kill_turn(struct executor *executor);

/* For each command of a pass, in order. is_guess: an earlier command has lacked a value. */
enum lend_kill run_kill_begin_command(struct run *run, struct queue_position at, bool is_guess);

/* Notes a kill of the waiting script, or else of the one that was running. */
void run_kill_note(struct run *run, struct queue_position running);

#endif
