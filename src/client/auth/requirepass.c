/* requirepass.c -- see requirepass.h. */
#include "client/auth/requirepass.h"

#include <string.h>

#include "client/auth/acl_log.h"
#include "client/auth/login.h"
#include "client/auth/password_check.h"
#include "client/executor_internal.h"
#include "command/acl/acl_users.h"

enum { FIRST_RULE = 3 };

/* Applies the rules to a copy of "default" that has the password, as it would in Redis. Returns
 * whether that user can then log in, but not with this password. */
static bool would_remove(const struct acl_users *users, const char hash[ACL_PASSWORD_BYTES],
                         const struct slice *rules, uint32_t count)
{
    char word[1 + ACL_PASSWORD_BYTES] = "#";
    memcpy(word + 1, hash, ACL_PASSWORD_BYTES);
    struct acl_user *user = acl_user_copy(acl_users_default(users));
    struct buf error = {0};
    bool is_removed = acl_user_apply_line(user, slice_of(word, sizeof(word)), &error) &&
                      acl_user_apply(user, rules, count, &error) && user->is_on &&
                      !user->has_no_password;
    for (uint32_t i = 0; i < user->passwords_count && is_removed; i++) {
        is_removed = !acl_is_same_hash(user->passwords[i], hash);
    }
    buf_deinit(&error);
    acl_user_destroy(user);
    return is_removed;
}

const char *requirepass_find_refusal(const struct replica *replica, const struct command *command,
                                     const struct slice *arguments, uint32_t arguments_count)
{
    if (command->id != COMMAND_ACL_SETUSER ||
        !slice_equals(arguments[2], SLICE_LITERAL("default"))) {
        return NULL;
    }
    const struct acl_users *users = replica_users(replica);
    const struct acl_node_password *password =
        users->own_password.is_set ? &users->own_password : &users->cluster_password;
    if (!password->is_set) {
        return NULL;
    }
    char hash[ACL_PASSWORD_BYTES];
    memcpy(hash, password->hash, sizeof(hash));
    if (hash[0] == '\0') {
        memset(hash, '0', sizeof(hash)); /* stands for a password that is not known */
    }
    if (!would_remove(users, hash, arguments + FIRST_RULE, arguments_count - FIRST_RULE)) {
        return NULL;
    }
    return "ERR ACL SETUSER cannot remove the password that requirepass sets on a node, so nothing "
           "was changed. Add the new password with ACL SETUSER default '>PASSWORD', then run "
           "CONFIG "
           "SET requirepass \"\" on every node and remove it from the configuration";
}

bool requirepass_try_login(struct session *session, struct slice password)
{
    const struct slice name = SLICE_LITERAL("default");
    const struct acl_users *users = replica_users(session->executor->replica);
    if (!acl_users_inherit_password(users)) {
        return true;
    }
    if (password_check_waits(session)) {
        return false;
    }
    /* Earlier versions report no hash. Until the upgrade ends, a local operator is trusted. */
    if (users->cluster_password.hash[0] == '\0' && acl_users_default(users)->is_on &&
        !executor_lacks_users(session->executor) && session_is_local(session) &&
        password.size > 0) {
        session_wait_end(session);
        login_as(session, name);
        return true;
    }
    enum password_verdict verdict = password_check_decide(session, name, password);
    if (verdict == PASSWORD_RIGHT) {
        login_as(session, name);
        login_tell(session);
    } else if (verdict == PASSWORD_WRONG) {
        acl_log_password(session, name, SLICE_LITERAL("config|set"));
    }
    return verdict != PASSWORD_WAITS;
}
