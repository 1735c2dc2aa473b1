/* checks.h -- private: the checks that every command passes before it is dispatched.
 *
 * A check is a function `static bool check_NAME(struct offer *offer)` in checks.c. It
 * returns true to let the command through. Otherwise it returns refuse or refuse_now to reply with
 * an error, or hold to have the command offered again later. All three return false.
 *
 * To add a check, write that function and add one line to offer_may_enter or offer_may_run. The
 * first check that fails decides the reply, so the order matters. A check runs again each time a
 * stalled command is offered.
 */
#ifndef QUORUM_CLIENT_REQUEST_CHECKS_H
#define QUORUM_CLIENT_REQUEST_CHECKS_H

#include "client/executor.h"

enum { OFFER_ERROR_BYTES = 512 };

/* A command that a client offers to the executor. */
struct offer {
    struct session *session;
    const struct slice *arguments;
    uint32_t arguments_count;
    char *error_text; /* OFFER_ERROR_BYTES in which a check may format its error */

    /* Set by the checks. */
    const struct command *command;
    uint32_t flags;             /* transaction_flags */
    bool has_entered;           /* it has passed offer_may_enter */
    enum execute_result result; /* after a check has failed */
};

/* Looks the command up and runs the checks that come before MULTI queues it. A refusal aborts an
 * open transaction. */
bool offer_may_enter(struct offer *offer);

/* Runs the checks for a command that is to run now, and so was not queued by MULTI. */
bool offer_may_run(struct offer *offer);

/* Leaves the session's command untaken. The network offers it again when the session is touched. */
enum execute_result executor_stall(struct session *session);

/* Answers a command with an error instead of running it, after the earlier replies. */
enum execute_result executor_refuse_now(struct session *session, const struct command *command,
                                        const char *error);

/* Like executor_refuse_now, but stalls while writes of the connection are unanswered. They may
 * remove the reason, for example by freeing memory. */
enum execute_result executor_refuse(struct session *session, const struct command *command,
                                    const char *error);

#endif
