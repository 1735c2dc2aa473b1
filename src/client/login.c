/* login.c -- see login.h. */
#include "client/login.h"

#include "base/mem.h"
#include "client/executor_internal.h"
#include "command/acl_users.h"

#define DEFAULT SLICE_LITERAL("default")

static struct acl_users *users_of(const struct session *session)
{
    return replica_users(session->executor->replica);
}

void login_begin(struct session *session)
{
    login_end(session);
    session->login.is_done = acl_users_are_open(users_of(session));
}

void login_end(struct session *session)
{
    if (session->login.is_told) {
        audit_login(session, false);
    }
    mem_free(session->login.name);
    session->login = (struct session_login){0};
}

void login_as(struct session *session, struct slice name)
{
    login_end(session);
    session->login.is_done = true;
    if (!slice_equals(name, DEFAULT)) {
        session->login.name = mem_copy_bytes(name.bytes, name.size);
        session->login.since = acl_users_find(users_of(session), name)->since;
    }
}

void login_tell(struct session *session)
{
    session->login.is_told = true;
    audit_login(session, true);
}

struct slice login_name(const struct session *session)
{
    return session->login.name == NULL ? DEFAULT : slice_of_string(session->login.name);
}

const struct acl_user *login_user(struct session *session)
{
    const struct acl_users *users = users_of(session);
    struct session_login *login = &session->login;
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
    return session->login.name == NULL ? slice_of(NULL, 0) : login_name(session);
}

bool login_allows(struct session *session, const struct command *command,
                  const struct slice *arguments, uint32_t arguments_count, char *refusal)
{
    struct acl_denial denial;
    if (session->wait_until_ms != 0 || /* it was allowed, and is under way: ACL LOAD */
        acl_allows(login_user(session), command, arguments, arguments_count, &denial) ||
        denial.reason == ACL_NO_SORT_OPTION) { /* that is refused when it runs */
        return true;
    }
    acl_describe_refusal(&denial, refusal);
    if (session->requests_count == 0) { /* else it is offered again, to be answered behind them */
        acl_log_denial(session, &denial,
                       session->transaction.is_open ? ACL_LOG_MULTI : ACL_LOG_TOPLEVEL);
        audit_note(session, &(struct audit_act){.command = command,
                                                .arguments = arguments,
                                                .arguments_count = arguments_count,
                                                .denied = refusal});
    }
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

/* In BLPOP, WAIT and the like: the answer may never come. That of ACL LOAD does. */
static bool waits_for_others(const struct session *session)
{
    return session->blocked != NULL ||
           (session->wait_until_ms != 0 && session->last_command != NULL &&
            session->last_command->id != COMMAND_ACL_LOAD);
}

void login_turn(struct executor *executor)
{
    uint64_t generation = replica_users(executor->replica)->generation;
    if (generation == executor->users_seen) {
        return;
    }
    bool are_all_done = true;
    for (struct list *link = executor->sessions.next; link != &executor->sessions;
         link = link->next) {
        struct session *session = LIST_MEMBER(link, struct session, link);
        if (!session->is_open || session->kind == SESSION_SENTINEL ||
            (login_user(session) != acl_users_nobody() && hears_what_it_may(session))) {
            continue;
        }
        if (waits_for_others(session)) {
            session_kill(session);
        } else if (session->requests_count > 0 || session->wait_until_ms != 0) {
            are_all_done = false; /* it has an answer to come, if only that it may not */
        } else {
            session->is_closing = true;
            session_touch(session);
        }
    }
    executor->users_seen = are_all_done ? generation : executor->users_seen;
}
