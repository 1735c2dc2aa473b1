/* entry_rules.c -- who may log in and do what, as the network asks it for clients that have no
 * session yet. */
#include "client/auth/identity.h"
#include "client/auth/password_check.h"
#include "client/executor_internal.h"
#include "command/acl/acl_users.h"
#include "replica/settings/access.h"

bool executor_is_open(const struct executor *executor)
{
    return acl_users_are_open(replica_users(executor->replica));
}

bool executor_admits(const struct executor *executor, bool has_certificate)
{
    return executor_is_open(executor) &&
           (has_certificate || !access_inherits_certificate(executor->replica));
}

const char *executor_explain_refusal(const struct executor *executor)
{
    if (acl_users_inherit_password(replica_users(executor->replica))) {
        return "NOAUTH Authentication required. This node has no requirepass, but other nodes of "
               "the cluster do. Log in with their password, and set requirepass on all nodes or "
               "on none";
    }
    return executor_is_open(executor) ? PASSWORD_NO_CERTIFICATE_REFUSAL : NULL;
}

bool executor_awaits_users(const struct executor *executor)
{
    return replica_users(executor->replica)->are_awaited;
}

bool executor_lacks_users(const struct executor *executor)
{
    const struct replica *replica = executor->replica;
    return executor_awaits_users(executor) ||
           (!replica_knows_users(replica) && !acl_users_were_changed(replica_keyspace(replica)));
}

bool executor_knows_user(const struct executor *executor, struct slice name)
{
    return acl_users_find(replica_users(executor->replica), name) != NULL;
}

_Static_assert((int)EXECUTOR_REFUSAL_BYTES >= (int)ACL_REFUSAL_BYTES, "the error fits");

bool executor_allows(const struct executor *executor, struct slice user, enum command_id id,
                     char *error)
{
    const struct command *command = command_by_id(id);
    const struct slice name = slice_of_string(command->name);
    struct acl_denial denial;
    if (acl_allows(acl_users_find(replica_users(executor->replica), user), command, &name, 1,
                   &denial)) {
        return true;
    }
    acl_describe_refusal(&denial, error);
    return false;
}

bool executor_accepts(const struct executor *executor, struct slice user, struct slice password)
{
    return acl_users_accept(replica_users(executor->replica), user, password);
}

bool session_needs_auth(const struct session *session)
{
    return session->kind != SESSION_SENTINEL && !session->login->is_done &&
           !executor_admits(session->executor, session->has_certificate);
}
