/* executor.h -- the one door: every command of every client enters here and nowhere else.
 *
 * The executor looks the command up, checks it, and sends it one of three ways: node commands are
 * answered by this node; reads join the read round of this turn; writes join the batch of this
 * turn.
 */
#ifndef QUORUM_CLIENT_EXECUTOR_H
#define QUORUM_CLIENT_EXECUTOR_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"
#include "client/session.h"
#include "command/command.h"

struct replica;
struct replica_options;
struct replica_start;

/* Creates a replica whose clients it serves: as replica_create. */
MUST_CHECK enum result executor_create(const struct replica_start *start, uint64_t now_ms,
                                       int64_t wall_ms, struct executor **out);
/* All sessions are closed. */
void executor_destroy(struct executor *executor);

struct replica *executor_replica(const struct executor *executor);
/* Whose clients a replica serves. */
struct executor *executor_of(const struct replica *replica);

/* Puts all options in force, those of the replica included. */
void executor_set_options(struct executor *executor, const struct replica_options *options);

/* By which Sentinel's clients ask for the cluster; copied. */
void executor_set_sentinel_name(struct executor *executor, const char *name);

/* A turn of the event loop took so long, and of that the writing of the log. */
void executor_note_turn(struct executor *executor, uint64_t us, uint64_t writing_us);

/* Requests that are not answered yet, or writes still to be sent. */
bool executor_owes_answers(const struct executor *executor);

enum execute_result {
    EXECUTE_TAKEN,   /* the reply is in the session's output or will be */
    EXECUTE_STALLED, /* not taken: offer the same command again when the session is touched */
};

/* Takes one command of at least one argument. Arguments are borrowed for the call only. */
enum execute_result executor_execute(struct executor *executor, struct session *session,
                                     const struct slice *arguments, uint32_t arguments_count);

/* Replies with a protocol error behind all earlier replies and marks the session as closing. */
void executor_protocol_error(struct executor *executor, struct session *session, const char *error);

/*
 * Takes the next session that needs the network's attention: it has new output, may execute again
 * after a stall, or is to be closed. NULL when there is none. Each touched session is returned once
 * until it is touched again.
 */
struct session *executor_next_touched(struct executor *executor);
bool executor_has_touched(const struct executor *executor);

/* Beyond maxmemory-clients: has the clients closed that take most, the largest first. For the end
 * of a turn, when replies are written out. */
void executor_evict_clients(struct executor *executor);

/* RESP sessions open now. */
uint32_t executor_clients_count(const struct executor *executor);

/* The memory budget for arriving requests, minus the writes that backpressure holds. It is at least
 * 1 if no write waits. */
uint64_t executor_intake_bytes(const struct executor *executor);

/* Whether clients may give commands without a password, as the user "default". */
bool executor_is_open(const struct executor *executor);

/* Whether that holds for a client with or without a certificate: other nodes may demand one. */
bool executor_admits(const struct executor *executor, bool has_certificate);

/* The NOAUTH error for a client that this node refuses only because other nodes demand more than
 * its own options do (replica/settings/access.h); NULL if that is not the reason. */
const char *executor_explain_refusal(const struct executor *executor);

/* Whether the users of this node's configuration are not in effect yet. */
bool executor_awaits_users(const struct executor *executor);

/* Whether the node cannot check a password yet: it awaits its configured users, or it has no users
 * and has not caught up with a cluster that may have some. */
bool executor_lacks_users(const struct executor *executor);

/* The largest value that clients may set (proto-max-bulk-len), for the HTTP side to check. */
uint32_t executor_bulk_bytes_max(const struct executor *executor);

bool executor_knows_user(const struct executor *executor, struct slice name);
/* Whether a user can log in with a password: in a time that does not tell where it is wrong. */
bool executor_accepts(const struct executor *executor, struct slice user, struct slice password);

/* Whether a user has the right to a command, whatever its arguments; else the error. */
enum { EXECUTOR_REFUSAL_BYTES = 160 };
bool executor_allows(const struct executor *executor, struct slice user, enum command_id id,
                     char *error);

/* Whether a session's forwarded commands wait for their turn because of overload. */
bool forward_window_is_awaited(const struct session *session);
/* Fails the forwarded commands that wait for their turn. Closing the session would not stop
 * them. */
void forward_window_abandon(struct session *session);

#endif
