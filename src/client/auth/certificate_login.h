/* certificate_login.h -- logs a client in as the user that its certificate names
 * (tls-auth-clients-user).
 *
 * Redis does this during the handshake. Here it happens before the first request, because a login
 * must wait until the node's users are current (password_check.h). If the certificate names no
 * enabled user, the client continues like one without a certificate login.
 */
#ifndef QUORUM_CLIENT_AUTH_CERTIFICATE_LOGIN_H
#define QUORUM_CLIENT_AUTH_CERTIFICATE_LOGIN_H

#include "base/buf.h"
#include "client/auth/password_check.h"

struct executor;

/* Answers questions about the verified certificate of a connection. */
struct certificate_reader {
    void *context;
    /* Appends the user names, each with a NUL. There are none while the option is off. */
    void (*list_users)(void *context, const void *connection, struct buf *out);
    bool (*is_of_node)(void *context, const void *connection);
};

#define CERTIFICATE_NO_USERS_REFUSAL                                                               \
    "LOADING this node has not loaded the cluster's users yet, so the certificate cannot log in. " \
    "Start a majority of the nodes of this shard and of shard 0, and connect again"

/* Makes a login pending if the certificate has a user name. The reader may be zeroed. It and the
 * connection must stay valid while the session is open. */
void certificate_login_begin(struct session *session, const struct certificate_reader *reader,
                             const void *connection);
bool certificate_login_is_pending(const struct session *session);

/* Whether the node lacks the users, so that a pending login may have to wait long or fail. */
bool certificate_login_lacks_users(const struct executor *executor);

/* Continues a pending login. It stays pending after PASSWORD_WAITS and PASSWORD_NO_USERS.
 * PASSWORD_RIGHT has logged the session in, and PASSWORD_WRONG has left it as it was. */
enum password_verdict certificate_login_continue(struct session *session);

/* Whether the user exists and is enabled. */
bool certificate_login_accepts(const struct executor *executor, struct slice user);

#endif
