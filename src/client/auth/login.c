/* login.c -- see login.h. */
#include "client/auth/login.h"

#include "base/mem.h"
#include "client/auth/acl_log.h"
#include "client/auth/audit.h"
#include "client/blocking/followers.h"
#include "client/executor_internal.h"
#include "client/pubsub/change_feed.h"
#include "client/pubsub/pubsub.h"
#include "client/pubsub/tracking.h"
#include "client/replication/export.h"
#include "client/request/startup_wait.h"
#include "client/transaction.h"
#include "command/acl/acl_users.h"
#include "replica/settings/access.h"
#include "replica/shard/definitions.h"

static struct acl_users *users_of(const struct session *session)
{
    return replica_users(session->executor->replica);
}

/* Admits a client as "default", which has no password as far as this node knows. */
static void admit(struct session *session)
{
    session->login->is_done = access_is_known(session->executor->replica);
    session->login->is_provisional = !session->login->is_done;
    session->executor->has_provisional_logins |= session->login->is_provisional;
    session->login->is_unconfirmed = session->login->is_provisional ||
                                     !access_of_cluster(session->executor->replica)->is_complete;
    session->executor->has_unconfirmed_logins |= session->login->is_unconfirmed;
}

void login_begin(struct session *session)
{
    login_end(session);
    if (executor_admits(session->executor, session->has_certificate)) {
        admit(session);
    }
}

void login_end(struct session *session)
{
    if (session->login->is_told) {
        audit_login(session, false);
    }
    mem_free(session->login->name);
    buf_deinit(&session->login->certificate.users);
    *session->login = (struct session_login){0};
}

void login_as(struct session *session, struct slice name)
{
    bool is_cut_off = !login_may_receive(session);
    login_end(session);
    session->login->is_done = true;
    /* As in Redis, a client keeps its subscriptions when it logs in as another user. */
    session->login->receives_generation = users_of(session)->generation;
    session->login->is_cut_off = is_cut_off;
    if (!slice_equals(name, LOGIN_DEFAULT_USER)) {
        session->login->name = mem_copy_bytes(name.bytes, name.size);
        session->login->since = acl_users_find(users_of(session), name)->since;
    } else if (acl_users_are_open(users_of(session))) {
        admit(session); /* any password was accepted */
    }
}

void login_tell(struct session *session)
{
    session->login->is_told = true;
    audit_login(session, true);
}

bool login_falls_short(const struct session *session)
{
    return acl_users_inherit_password(users_of(session)) ||
           (executor_is_open(session->executor) &&
            !executor_admits(session->executor, session->has_certificate));
}

bool login_defers_denial(const struct session *session)
{
    return session->changes_users || session->is_renamed || followers_may_wait(session->followers);
}

static bool is_allowed(struct session *session, const struct command *command,
                       const struct slice *arguments, uint32_t arguments_count,
                       struct acl_denial *denial)
{
    return acl_allows(login_user(session), command, arguments, arguments_count, denial) ||
           denial->reason == ACL_NO_SORT_OPTION; /* that is refused when it runs */
}

bool login_allows(struct session *session, const struct command *command,
                  const struct slice *arguments, uint32_t arguments_count, char *refusal)
{
    /* A command in progress, such as ACL LOAD, was authorized when it began. */
    if (session_waits(session) && !startup_wait_is_on(session)) {
        return true;
    }
    struct acl_denial denial;
    return login_defers_denial(session)
               ? is_allowed(session, command, arguments, arguments_count, &denial)
               : login_allows_now(session, command, arguments, arguments_count, refusal);
}

bool login_allows_now(struct session *session, const struct command *command,
                      const struct slice *arguments, uint32_t arguments_count, char *refusal)
{
    struct acl_denial denial;
    if (is_allowed(session, command, arguments, arguments_count, &denial)) {
        return true;
    }
    acl_describe_refusal(&denial, refusal);
    acl_log_denial(session, &denial,
                   session->transaction->is_open ? ACL_LOG_MULTI : ACL_LOG_TOPLEVEL);
    audit_note(session, &(struct audit_act){.command = command,
                                            .arguments = arguments,
                                            .arguments_count = arguments_count,
                                            .denied = refusal});
    return false;
}

static bool may_run(const struct acl_user *user, enum command_id id)
{
    const struct command *command = command_by_id(id);
    const struct slice name = slice_of_string(command->name);
    struct acl_denial denial;
    return acl_allows(user, command, &name, 1, &denial);
}

/* Whether the user may still receive all that the client has asked to be sent. */
static bool hears_what_it_may(struct session *session)
{
    const struct acl_user *user = login_user(session);
    return user->is_free ||
           (pubsub_may_listen(session, user) && change_feed_is_allowed(session, user) &&
            (!session_monitors(session) || may_run(user, COMMAND_MONITOR)) &&
            (!export_is_client(session) || may_run(user, COMMAND_PSYNC) ||
             may_run(user, COMMAND_SYNC)));
}

bool login_may_receive(struct session *session)
{
    struct session_login *login = session->login;
    uint64_t generation = users_of(session)->generation;
    if (login->receives_generation != generation && !login->is_cut_off) {
        login->receives_generation = generation;
        login->is_cut_off =
            session->kind != SESSION_SENTINEL &&
            (login_user(session) == acl_users_nobody() || !hears_what_it_may(session));
    }
    return !login->is_cut_off;
}

/* In BLPOP, WAIT and the like: the answer may never come. That of ACL LOAD does, and that of
 * shard 0. */
static bool waits_for_others(const struct session *session)
{
    return session->blocked != NULL ||
           (session_waits(session) && session->wait.definition == NULL &&
            session->last_command != NULL && session->last_command->id != COMMAND_ACL_LOAD);
}

/* Undoes the login of a client that has given no password. An idle client gets NOAUTH next. */
static void withdraw(struct session *session)
{
    session->login->is_done = false;
    session->login->is_provisional = false;
    session->login->is_unconfirmed = false;
    if (pubsub_listens(session) || session_monitors(session) || session->tracking->is_on ||
        change_feed_is_on(session) || export_is_client(session) || session->blocked != NULL ||
        session->requests_count > 0) {
        session_kill(session);
    }
}

/* Confirms logins once all nodes have reported, or withdraws them if a node demands more. */
static void settle_unconfirmed(struct executor *executor)
{
    struct replica *replica = executor->replica;
    bool is_weaker =
        acl_users_inherit_password(replica_users(replica)) || access_inherits_certificate(replica);
    if (!is_weaker && !(access_of_cluster(replica)->is_complete && access_is_known(replica))) {
        return;
    }
    executor->has_unconfirmed_logins = false;
    for (struct list *link = executor->sessions.next; link != &executor->sessions;
         link = link->next) {
        struct session *session = LIST_MEMBER(link, struct session, link);
        if (session->is_open && session->login->is_unconfirmed && login_falls_short(session)) {
            withdraw(session);
        }
        session->login->is_unconfirmed = false;
    }
}

/* Confirms provisional logins once the users are known, or withdraws them. */
static void settle_provisional(struct executor *executor)
{
    const struct acl_user *by_default = acl_users_default(replica_users(executor->replica));
    bool is_open = by_default->is_on && by_default->has_no_password;
    if (is_open && !access_is_known(executor->replica)) {
        return;
    }
    executor->has_provisional_logins = false;
    for (struct list *link = executor->sessions.next; link != &executor->sessions;
         link = link->next) {
        struct session *session = LIST_MEMBER(link, struct session, link);
        if (!session->is_open || !session->login->is_provisional) {
            continue;
        }
        if (is_open) {
            session->login->is_provisional = false;
            session->login->is_done = true;
        } else {
            withdraw(session);
        }
    }
}

/* A new shard has got the cluster's users. Whoever came in as its former "default" must not keep
 * the rights of the new one. requirepass stays valid, so its clients may remain. */
static void close_former_default(struct executor *executor)
{
    const struct acl_users *users = replica_users(executor->replica);
    const struct acl_user *by_default = acl_users_default(users);
    if (by_default->is_on && (by_default->has_no_password || users->own_password.is_set)) {
        return;
    }
    for (struct list *link = executor->sessions.next; link != &executor->sessions;
         link = link->next) {
        struct session *session = LIST_MEMBER(link, struct session, link);
        if (session->is_open && session->login->is_done && session->login->name == NULL &&
            session->kind != SESSION_SENTINEL) {
            session->login->is_done = false;
            session_kill(session);
        }
    }
}

void login_turn(struct executor *executor)
{
    if (executor->has_unconfirmed_logins) {
        settle_unconfirmed(executor);
    }
    if (executor->has_provisional_logins) {
        settle_provisional(executor);
    }
    uint64_t generation = replica_users(executor->replica)->generation;
    if (generation == executor->users_seen) {
        return;
    }
    if (definitions_take_new_default(executor->replica)) {
        close_former_default(executor);
    }
    bool are_all_done = true;
    for (struct list *link = executor->sessions.next; link != &executor->sessions;
         link = link->next) {
        struct session *session = LIST_MEMBER(link, struct session, link);
        if (!session->is_open || login_may_receive(session)) {
            continue;
        }
        if (waits_for_others(session)) {
            session_kill(session);
        } else if (session->requests_count > 0 || session_waits(session)) {
            are_all_done = false; /* it has an answer to come, if only that it may not */
        } else {
            session->is_closing = true;
            session_touch(session);
        }
    }
    executor->users_seen = are_all_done ? generation : executor->users_seen;
}
