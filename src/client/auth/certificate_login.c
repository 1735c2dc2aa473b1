/* certificate_login.c -- see certificate_login.h. */
#include "client/auth/certificate_login.h"

#include "client/auth/acl_log.h"
#include "client/auth/login.h"
#include "client/executor_internal.h"
#include "command/acl/acl_users.h"
#include "replica/shard/definitions.h"

void certificate_login_begin(struct session *session, const struct certificate_reader *reader,
                             const void *connection)
{
    struct session_login *login = session->login;
    if (reader->list_users != NULL && session->kind != SESSION_SENTINEL) {
        login->certificate.reader = reader;
        login->certificate.connection = connection;
        reader->list_users(reader->context, connection, &login->certificate.users);
    }
}

bool certificate_login_is_pending(const struct session *session)
{
    return buf_size(&session->login->certificate.users) > 0;
}

bool certificate_login_lacks_users(const struct executor *executor)
{
    return executor_lacks_users(executor) || definitions_are_awaited(executor->replica);
}

bool certificate_login_accepts(const struct executor *executor, struct slice user)
{
    const struct acl_user *found = acl_users_find(replica_users(executor->replica), user);
    return found != NULL && found->is_on;
}

/* Returns the first name of an enabled user, or else the first name. */
static struct slice choose_certified_user(const struct executor *executor, struct slice names)
{
    for (size_t at = 0; at < names.size;) {
        const struct slice name = slice_of_string((const char *)names.bytes + at);
        if (certificate_login_accepts(executor, name)) {
            return name;
        }
        at += name.size + 1;
    }
    return slice_of_string((const char *)names.bytes);
}

enum password_verdict certificate_login_continue(struct session *session)
{
    const struct executor *executor = session->executor;
    struct pending_certificate *pending = &session->login->certificate;
    /* Probes and quorumctl use the node's certificate, and must not wait for the users. */
    const bool is_node = pending->reader->is_of_node(pending->reader->context, pending->connection);
    if (!is_node && password_check_waits(session)) {
        return PASSWORD_WAITS;
    }
    if (!is_node && executor_lacks_users(executor)) {
        return password_check_await_users(session);
    }
    session_wait_end(session);
    struct buf names = pending->users;
    const struct slice user = choose_certified_user(executor, buf_slice(&names));
    const bool is_user = certificate_login_accepts(executor, user);
    if (!is_node && !is_user && certificate_login_lacks_users(executor)) {
        return PASSWORD_NO_USERS;
    }
    pending->users = (struct buf){0};
    if (is_user && !is_node) {
        login_as(session, user);
    } else if (is_user || !is_node) {
        acl_log_certificate(session, user);
        password_check_audit_refusal(session, user,
                                     is_node ? "the certificate is valid for a node"
                                             : "the certificate names no enabled user");
    }
    buf_deinit(&names);
    return is_user && !is_node ? PASSWORD_RIGHT : PASSWORD_WRONG;
}
