/* audit.h -- the audit log (audit-log): who did what, or was refused, a JSON object each.
 *
 * Each node writes of its own clients. A write is told when it is applied here, with the index of
 * its entry; of a transaction and of a script each command, for they may do more than they say.
 * What a line has:
 *
 *     event       denied, admin, write; login, logout; dropped, with how many are missing
 *     user        null: it has not been seen who it is
 *     address     of the client
 *     via         resp, http, exec (a transaction), script; file (server/user_reset.h)
 *     command     as COMMAND names it, "config|set", and its arguments behind that; cut as SLOWLOG
 *                 cuts them, which "more_arguments" and "more_bytes" tell; bytes that are no UTF-8
 *                 are {"base64":...}; passwords are not shown
 *     outcome     done, denied with a reason, or error with its code: the rest of its text may hold
 *                 what the client sent
 *     index       of the entry in the log
 */
#ifndef QUORUM_CLIENT_AUTH_AUDIT_H
#define QUORUM_CLIENT_AUTH_AUDIT_H

#include "base/buf.h"
#include "command/command.h"

struct executor;
struct session;

/* Zeroed memory is valid. */
struct audit {
    struct buf line;
    uint8_t events[COMMAND_ID_COUNT]; /* that a command is, once it was looked up */
    uint64_t applied_index;           /* of the entry whose command runs; 0: none does */
    uint64_t strangers_second;        /* in which so many lines were about strangers, */
    uint32_t strangers_count;
    uint64_t omitted;       /* and so many more were not written */
    uint64_t omitted_calls; /* of scripts, beyond the allowance of fanout.h */
    uint64_t omitted_ever;
};
void audit_deinit(struct audit *audit);

/* What the options ask for now, enum audit_events. */
uint32_t audit_events(const struct executor *executor);

/* A command of a session, which has ended or was refused. */
struct audit_act {
    const struct command *command;
    const struct slice *arguments; /* NULL: they are not known any more */
    uint32_t arguments_count;
    const char *via;        /* "exec" or "script"; NULL: as the session came */
    uint64_t index;         /* 0: it is in no entry */
    struct slice reply;     /* begins with it */
    const char *denied;     /* why it was refused to this user; NULL: it was not */
    uint32_t events_before; /* that were asked for when it began: it may have changed that */
};

/* Tells it if the options ask for it. */
void audit_note(const struct session *session, const struct audit_act *act);

/* The same, with the command and any denial taken from its run. */
void audit_note_run(const struct session *session, const struct command_context *run,
                    struct audit_act act);

/* A script on another node has called more commands than its trace holds. */
void audit_omit_calls(struct executor *executor, uint64_t count);

/* A session's user has given his password, or is not its user any more. */
void audit_login(const struct session *session, bool is_begin);

/* Somebody was refused before there was a command. */
struct audit_refusal {
    const char *via;
    const char *address;
    struct slice user;  /* that he says he is; without bytes: he does not */
    const char *reason; /* without anything that he sent */
};
#define AUDIT_TOO_MANY_TRIES "too many wrong passwords from this address"
#define AUDIT_PROTECTED_MODE "protected mode"
#define AUDIT_WRONG_PASSWORD "wrong password"
void audit_note_refusal(struct executor *executor, const struct audit_refusal *refusal);

/* Once a second: tells how many lines were omitted. */
void audit_sample(struct executor *executor);

#endif
