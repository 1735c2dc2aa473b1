/* ctl.h -- what quorumctl's commands share: exit codes, whom to ask, and asking. */
#ifndef QUORUM_CLI_CTL_H
#define QUORUM_CLI_CTL_H

#include <hiredis/hiredis.h>
#include <stdbool.h>
#include <stddef.h>

#include "base/limits.h"
#include "base/result.h"
#include "base/slice.h"
#include "cli/ctl_tls.h"

/* What quorumctl exits with. */
enum ctl_exit {
    CTL_OK = 0,
    CTL_NO = 1,     /* asked, and the answer is no: unreachable, refused, no leader, damaged */
    CTL_USAGE = 2,  /* not asked: the command line makes no sense */
    CTL_LOCKED = 3, /* a node runs on the data directory */
    CTL_FAILED = 4, /* could not be found out or done: a file cannot be read or written */
};

/* Room for the cause of a failure, with its NUL. */
enum { CTL_ERROR_BYTES = 256 };

/* The port of a target whose host is the path of a Unix socket. */
enum { CTL_PORT_OF_SOCKET = 0 };

/* A node as the command line names it. Strings are borrowed from it. */
struct ctl_target {
    char host[LIMIT_ADDRESS_BYTES];
    int port;
    const char *password;      /* NULL: none */
    const struct ctl_tls *tls; /* NULL: none */
    const char *user;          /* whose password it is; NULL: the default one's */
};

/* Reads "host:port" or "[v6]:port" into target's host and port; false when it is neither. */
bool ctl_target_set_address(struct ctl_target *target, const char *address);

/* Connects within two seconds and gives the password if there is one. NULL when that fails, with
 * the cause in error (error_bytes, NUL-terminated). The caller frees with redisFree. */
redisContext *ctl_connect(const struct ctl_target *target, char *error, size_t error_bytes);

/* What helps against an error that ctl_connect or ctl_call tells: "" unless it is a password that
 * is missing or wrong. */
const char *ctl_remedy(const char *error);

/* Returns why the last request on this connection got no reply. */
const char *ctl_describe_failure(const redisContext *context);

/* Appends the likely cause to the error of a first request, which has CTL_ERROR_BYTES. */
void ctl_explain_first_failure(const struct ctl_target *target, char *error);

/* Says on standard error that the node answers with an error or not at all, and what may help. */
enum ctl_exit ctl_complain(const struct ctl_target *target, const char *error);

/* Sends a command of argc arguments and waits up to timeout_seconds. NULL when there is no answer,
 * or when it is an error, with the cause in error (CTL_ERROR_BYTES). The caller frees with
 * freeReplyObject. */
redisReply *ctl_call(redisContext *context, int timeout_seconds, int argc, const char **argv,
                     char *error);

/* The two halves of ctl_call, for binary arguments. ctl_receive first sends what was appended.
 * After a failure, context->err is 0 only if the node has answered with an error. */
enum { CTL_WORDS_MAX = 8 };
void ctl_append(redisContext *context, const struct slice *words, int count);
redisReply *ctl_receive(redisContext *context, int timeout_ms, char *error);

/* The outcome of a request, from best to worst. */
enum link_result {
    LINK_OK,
    LINK_RETRY,   /* no answer, or a temporary error; the request may have taken effect */
    LINK_BUSY,    /* another program holds the rebalance lock */
    LINK_REFUSED, /* asking again will not help */
};

/* Classifies the error of a connection or of a QUORUM command. A failed login is LINK_RETRY,
 * because another node may accept it. */
enum link_result ctl_error_classify(const char *error);

/* Whether the login has failed, or the user lacks a permission. */
bool ctl_error_is_denial(const char *error);

/* Whether an error begins with this code or text. */
bool ctl_error_is(const char *error, const char *start);

/* Prints a question on standard error and reads a line from standard input: whether it is word. */
bool ctl_confirm(const char *question, const char *word);

#endif
