/* login.h -- private: as which user a client is here, and what becomes of it when he changes. */
#ifndef QUORUM_CLIENT_AUTH_LOGIN_H
#define QUORUM_CLIENT_AUTH_LOGIN_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"
#include "client/auth/identity.h"

struct command;
struct executor;
struct session;

/* How every client begins, and where RESET takes it back to. */
void login_begin(struct session *session);
void login_end(struct session *session);

/* Logs in as a user whose password was seen to be right. */
void login_as(struct session *session, struct slice name);

/* Has the audit log say so, and when it ends. */
void login_tell(struct session *session);

/* Whether this node would admit the client without a password, were it not for other nodes. */
bool login_falls_short(const struct session *session);

/* Whether a denial, or its record in ACL LOG, depends on unanswered requests. login_allows then
 * writes neither a refusal nor a record, and a denied command has to stall. */
bool login_defers_denial(const struct session *session);

/* Whether its user may give a command; false after having noted that he may not, and described it
 * (acl_describe_refusal). */
bool login_allows(struct session *session, const struct command *command,
                  const struct slice *arguments, uint32_t arguments_count, char *refusal);

/* Like login_allows, but also checks a command that is already in progress. */
bool login_allows_now(struct session *session, const struct command *command,
                      const struct slice *arguments, uint32_t arguments_count, char *refusal);

/* Whether the client may still be sent messages, MONITOR lines or the replication stream. A turn
 * may apply many commands after a change of users, so each delivery asks. False is final. */
bool login_may_receive(struct session *session);

/* Once a turn: when users have changed, closes the connections of those who are gone, and of those
 * who listen to channels that they may not hear any more. Also settles provisional logins. */
void login_turn(struct executor *executor);

#endif
