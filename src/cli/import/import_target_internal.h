/* import_target_internal.h -- private: what the files of import_target.h share. */
#ifndef QUORUM_CLI_IMPORT_IMPORT_TARGET_INTERNAL_H
#define QUORUM_CLI_IMPORT_IMPORT_TARGET_INTERNAL_H

#include "cli/import/import_target.h"

/* Without a byte from the cluster for so long, the connection is given up. */
enum { ANSWER_MS = 30000 };

/* The source is served at least this often while the cluster is waited for. */
enum { TICK_MS = 500 };

/* The marker expires, because nothing else would remove it if the import is killed. */
#define IMPORT_MARKER_SECONDS "3600"

enum outcome {
    OUTCOME_DONE,
    OUTCOME_AGAIN, /* not done, or nobody knows */
    OUTCOME_END,   /* the next try would fail, too: see error */
};

/* Tries something over a connection that is there; error has CTL_ERROR_BYTES. */
typedef enum outcome import_attempt(struct import_target *target, bool is_first, char *error);

/* Tries it until it is done, each time over a new connection. Answers as import_target_flush. */
enum ctl_exit import_target_persist(struct import_target *target, import_attempt *try);

/* What an error of the cluster says about all that was sent; OUTCOME_DONE: it is about one command
 * alone. Copies the text to error. */
enum outcome import_target_judge(struct slice text, char *error);

/* The node that connections go to. */
static inline const struct ctl_target *import_target_node(const struct import_target *target)
{
    return target->is_redirected ? &target->leader : target->node;
}

/* Chooses the node for the next attempt, from the error that ended the last one. */
void import_target_choose_node(struct import_target *target, const char *error);

/* These do for one shard what the functions of similar names in import_target.h do for all. */
enum ctl_exit import_one_open(struct import_target *target);
void import_one_close(struct import_target *target);
bool import_one_is_full(const struct import_target *target, bool is_once);
void import_one_drop(struct import_target *target);
enum ctl_exit import_one_pause_expiry(struct import_target *target);
enum ctl_exit import_one_keep_paused(struct import_target *target);
enum ctl_exit import_one_resume_expiry(struct import_target *target);

/* Moves the batch into a copy of the target. The caller frees the copy's batch and commands. */
static inline struct import_target import_one_take_batch(struct import_target *target)
{
    const struct import_target taken = *target;
    target->batch = (struct buf){0};
    target->commands = NULL;
    target->commands_count = target->commands_capacity = 0;
    return taken;
}

/* A command of the batch, as RESP. */
struct slice import_one_command(const struct import_target *target, uint32_t number);

/* Whether a command of the batch is a SELECT that import_target_add has inserted. */
bool import_one_is_select(const struct import_target *target, uint32_t number);

/* Says that a command was refused: by its key, and by its name unless that is RESTORE. */
void import_one_note_refusal(struct import_target *target, uint32_t number, const char *error);

/* Finds out whether an earlier attempt has committed the batch, and returns false if there is no
 * answer. It watches the marker first, so a later commit aborts the next transaction. */
bool import_one_find_marker(struct import_target *target, bool *is_done, char *error);

/* One attempt to send the batch, for import_target_persist. */
enum outcome import_one_try_batch(struct import_target *target, bool is_first, char *error);

/* Sends the batch, if there is one, and waits for the replies. */
enum ctl_exit import_one_send(struct import_target *target);

/* Adds the commands that remove all keys and function libraries to the batch. */
enum ctl_exit import_one_add_flush(struct import_target *target);

#endif
