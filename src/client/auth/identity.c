/* identity.c -- see identity.h. */
#include "client/auth/identity.h"

#include "client/executor_internal.h"
#include "command/acl/acl_users.h"

struct slice login_name(const struct session *session)
{
    return session->login->name == NULL ? LOGIN_DEFAULT_USER
                                        : slice_of_string(session->login->name);
}

const struct acl_user *login_user(struct session *session)
{
    const struct acl_users *users = replica_users(session->executor->replica);
    struct session_login *login = session->login;
    if (login->user == NULL || login->generation != users->generation) {
        const struct acl_user *found = acl_users_find(users, login_name(session));
        bool is_same = found != NULL && (login->name == NULL || found->since == login->since);
        login->user = is_same ? found : acl_users_nobody();
        login->generation = users->generation;
    }
    return login->user;
}

struct slice login_given(const struct session *session)
{
    return session->login->name == NULL ? slice_of(NULL, 0) : login_name(session);
}
