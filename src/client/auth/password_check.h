/* password_check.h -- checks the password of a login, for RESP and HTTP alike.
 *
 * A check may wait twice. First it waits for a read round, so that it sees every change of users
 * that was acknowledged before it began. A node without a quorum uses the users that it has, so
 * that operators can still log in. Then the check waits if the address is guessing (guesses.h).
 *
 * Until the users of the node's configuration are in effect, only requirepass can be checked. Other
 * logins wait for those users, up to request-timeout.
 *
 * A session that waits is stalled. When it is touched, the caller repeats the same calls.
 */
#ifndef QUORUM_CLIENT_AUTH_PASSWORD_CHECK_H
#define QUORUM_CLIENT_AUTH_PASSWORD_CHECK_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"

struct session;

enum {
    PASSWORD_ROUND_MS_MAX = 500,
    PASSWORD_DELAY_MS_MAX = 30 * 1000,
    /* No login is delayed while this many clients of the node are waiting. */
    PASSWORD_WAITING_MAX = 1024,
};

enum password_verdict {
    PASSWORD_WAITS,
    PASSWORD_RIGHT,
    PASSWORD_WRONG,
    PASSWORD_NOT_CHECKED, /* the delay would exceed its limits; the error is PASSWORD_REFUSAL */
    PASSWORD_NO_USERS,    /* the error is PASSWORD_NO_USERS_REFUSAL */
    /* The user needs no password, so the client needs a certificate (replica/settings/access.h). */
    PASSWORD_NO_CERTIFICATE,
};

#define PASSWORD_REFUSAL                                                                           \
    "TRYAGAIN too many wrong passwords for this user came from your address, so this one was not " \
    "checked. Try again later"

#define PASSWORD_NO_USERS_REFUSAL                                                                  \
    "LOADING this node has not loaded the cluster's users yet, so the password was "               \
    "not checked. Start a majority of the nodes, or finish the upgrade, and try again"

#define PASSWORD_NO_CERTIFICATE_REFUSAL                                                            \
    "NOAUTH Authentication required. Other nodes of the cluster accept only clients with a "       \
    "certificate. Present one or log in with a password, and give all nodes the same ports and "   \
    "tls-auth-clients"

/* Begins or continues a check. Returns true while it waits. Otherwise the node's users are as
 * current as they can be, and the caller must call password_check_decide, end the wait
 * (session_wait.h) or close the session. */
bool password_check_waits(struct session *session);

/* Counts a wrong password, and writes a refusal to the audit log. Does not log the session in. */
enum password_verdict password_check_decide(struct session *session, struct slice user,
                                            struct slice password);

/* Takes the place of password_check_decide on a node that lacks the users. Returns PASSWORD_WAITS,
 * or PASSWORD_NO_USERS after request-timeout. */
enum password_verdict password_check_await_users(struct session *session);

void password_check_audit_refusal(const struct session *session, struct slice user,
                                  const char *reason);

#endif
