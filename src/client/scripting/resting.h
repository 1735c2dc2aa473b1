/* resting.h -- what clients see while a script takes a rest in the middle (replica/apply/work.h).
 *
 * The client that the script is for gets the replies to what it had asked before, and nothing of
 * the one that is being written. The others wait, as they would if the script ran on; once it has
 * taken longer than busy-reply-threshold they are answered BUSY, as Redis does, and may end it.
 */
#ifndef QUORUM_CLIENT_SCRIPTING_RESTING_H
#define QUORUM_CLIENT_SCRIPTING_RESTING_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "command/command.h"

struct executor;
struct session;
struct waiter;

/* The oldest script or function of this node's clients that has been in rounds between shards for a
 * while (forward/run_kill.c). */
struct lent_script {
    uint64_t id; /* 0: there is none. No other run has such a number. */
    uint64_t begun_ms;
    bool is_function;
};

struct resting {
    struct lent_script lent;
    uint64_t killed_lent; /* the ID of one that is to end after its round */
    /* Who has sent the command that runs, referenced: it may be given up and gone before its script
     * ends. NULL: another node's client. */
    struct session *client;
    struct session *session; /* client, if the command replies to its output; or NULL */
    const struct waiter
        *waiter;            /* of the log's command that runs; NULL: another node's, or a read */
    bool is_given_up;       /* that client was answered already */
    size_t reply_start;     /* where in it */
    uint64_t begun_ms;      /* when it rested first; 0: it did not */
    uint64_t busy_since_ms; /* since then every turn has ended in a pause; 0: the last did not */
    uint64_t pause_ms;      /* when the last pause began */
    uint64_t unexcused_ms;  /* the time in pauses since forward_turn last took it */
    uint64_t runs;          /* commands that have begun so */
    uint64_t killed_run;    /* the last whose script was killed */
    const struct command_context *run; /* the command that runs, or the one in EXEC */
    bool has_begun;                    /* between resting_begin and resting_end */
    struct command_context upkeep;     /* stands for work of the log that is no command */
    const struct command *waiting;     /* NULL, or the later script that a kill would end instead */
    /* The session's output for the network while the script is at rest, and meanwhile, when it goes
     * on, what is left of that. */
    struct buf earlier;
    bool has_earlier;
};

/* A client's command begins, or (NULL) another node's; is_heard: it replies to the client's output.
 */
void resting_begin(struct executor *executor, struct session *client, bool is_heard,
                   const struct waiter *waiter);
/* A client is about to be told that it waits in vain: if that is for the command that runs, its
 * reply will be dropped. */
void resting_note_given_up(struct executor *executor, const struct waiter *waiter);
/* It has ended. reply_start: where in the output its reply began, and does now. Returns the client,
 * to be released when nobody looks at the command any more; or NULL. */
struct session *resting_end(struct executor *executor, size_t *reply_start);
/* Changes begin that may be no command's doing, such as expiry. They can pause too. */
void resting_note_changes(struct executor *executor);

/* The audience's pause. */
void resting_pause(void *executor, bool is_begin);

/* After resting.run, also a part of a transaction: lets SCRIPT KILL know whether it has worked. */
void resting_note_kill(struct executor *executor);

/* Ends resting.lent. False: it has another ID by now. */
bool resting_kill_lent(struct resting *resting, uint64_t id);

/* Whether a script is at rest, and has taken so long that clients are told. */
bool resting_is_busy(const struct executor *executor);

/* Whether a command can be taken while a script is at rest. If not, it waits, or (resting_is_busy)
 * is refused. */
bool resting_allows(const struct session *session, const struct command *command);

/* Whether the paused command is FCALL or FCALL_RO. */
bool resting_runs_function(const struct resting *resting);

/* What is at rest, as far as a kill is concerned. Other nodes get these numbers. */
enum resting_kind { RESTING_NONE, RESTING_COMMAND, RESTING_SCRIPT, RESTING_FUNCTION };
enum resting_kind resting_kind(const struct resting *resting);
/* The BUSY error for it. */
const char *resting_refusal(enum resting_kind kind);

#endif
