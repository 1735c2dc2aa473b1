/* password_check.c -- see password_check.h. */
#include "client/auth/password_check.h"

#include "client/auth/audit.h"
#include "client/auth/guesses.h"
#include "client/executor_internal.h"
#include "client/stats/client_stats.h"
#include "command/acl/acl_users.h"
#include "replica/quarantine/quarantine.h"
#include "replica/settings/access.h"
#include "replica/time/round_trips.h"

/* A command of a transaction cannot wait. It runs at its position in the log, where the users are
 * current. */
static bool is_in_transaction(const struct session *session)
{
    return session->requests_count > 0;
}

/* A quarantined node applies nothing. A node without a leader has had its chance if an earlier
 * login waited in vain and no round has completed since. */
static bool is_round_hopeless(const struct executor *executor)
{
    const struct replica *replica = executor->replica;
    if (replica_quarantined(replica) != NULL) {
        return true;
    }
    return replica_raft_status(replica)->leader == RAFT_ID_NONE &&
           replica_round_state(replica, executor->overdue_login_round) != REPLICA_ROUND_DONE;
}

/* Distant nodes need longer for a read round, but that extends no wait beyond request-timeout. */
static uint64_t round_ms_max(const struct replica *replica)
{
    uint64_t ms = PASSWORD_ROUND_MS_MAX + round_trips_allowance_ms(replica);
    uint64_t timeout_ms = replica_get_options(replica).request_timeout_ms;
    ms = ms < timeout_ms ? ms : timeout_ms;
    return ms > PASSWORD_ROUND_MS_MAX ? ms : PASSWORD_ROUND_MS_MAX;
}

static enum password_verdict park_login(struct session *session, enum wait_queue queue,
                                        uint64_t until_ms)
{
    session->wait.until_ms = until_ms;
    session_park(session, queue);
    return PASSWORD_WAITS;
}

bool password_check_waits(struct session *session)
{
    struct executor *executor = session->executor;
    struct session_wait *wait = &session->wait;
    struct password_check *check = &wait->password;
    uint64_t now_ms = executor_now_ms(executor);
    session_unpark(session); /* an HTTP login is not a command */
    /* The first users that a node applies may have been changed since, so the check starts over. */
    if (session_wait_begin(session, WAIT_PASSWORD, WAIT_NO_DEADLINE) ||
        (check->awaits_users && !executor_lacks_users(executor))) {
        *check = (struct password_check){0};
        wait->begun_ms = wait->until_ms = now_ms;
        if (is_in_transaction(session) || is_round_hopeless(executor)) {
            return false;
        }
        wait->target = replica_join_round(executor->replica);
    }
    if (now_ms >= wait->until_ms) { /* round trips may have become longer meanwhile */
        wait->until_ms = wait->begun_ms + round_ms_max(executor->replica);
    }
    if (replica_round_state(executor->replica, wait->target) == REPLICA_ROUND_WAITS) {
        if (now_ms < wait->until_ms) {
            session_stall(session);
            return true;
        }
        executor->overdue_login_round = wait->target;
    }
    wait->target = 0;
    if (now_ms < check->due_ms) {
        (void)park_login(session, QUEUE_TIME, check->due_ms);
    }
    return now_ms < check->due_ms;
}

void password_check_audit_refusal(const struct session *session, struct slice user,
                                  const char *reason)
{
    const struct audit_refusal refusal = {.via = session->kind == SESSION_HTTP ? "http" : "resp",
                                          .address = session->address,
                                          .user = user,
                                          .reason = reason};
    audit_note_refusal(session->executor, &refusal);
}

static bool may_delay(const struct session *session, uint64_t due_ms)
{
    const struct password_check *check = &session->wait.password;
    bool is_new = check->due_ms == 0;
    return !is_in_transaction(session) &&
           due_ms - session->wait.begun_ms <= PASSWORD_DELAY_MS_MAX &&
           (!is_new || session->executor->waiting_count <= PASSWORD_WAITING_MAX);
}

static bool lacks_user(const struct executor *executor, struct slice user)
{
    return executor_lacks_users(executor) &&
           !(replica_users(executor->replica)->own_password.is_set &&
             slice_equals(user, SLICE_LITERAL("default")));
}

static bool lacks_certificate(const struct session *session, struct slice name)
{
    const struct replica *replica = session->executor->replica;
    const struct acl_users *users = replica_users(replica);
    const struct acl_user *user = acl_users_find(users, name);
    return !session->has_certificate && access_inherits_certificate(replica) && user != NULL &&
           (user == acl_users_default(users) ? acl_users_ask_nothing(users)
                                             : user->has_no_password);
}

enum password_verdict password_check_await_users(struct session *session)
{
    const uint64_t now_ms = executor_now_ms(session->executor);
    struct password_check *check = &session->wait.password;
    uint64_t timeout_ms = replica_options(session->executor->replica)->request_timeout_ms;
    if (is_in_transaction(session) || now_ms - session->wait.begun_ms >= timeout_ms) {
        session_wait_end(session);
        return PASSWORD_NO_USERS;
    }
    check->awaits_users = true;
    return park_login(session, QUEUE_STATUS, session->wait.begun_ms + timeout_ms);
}

/* A delayed check reserves nothing, so a client that disconnects does not lengthen the queue.
 * Sessions are woken in the order in which they connected. */
enum password_verdict password_check_decide(struct session *session, struct slice user,
                                            struct slice password)
{
    struct executor *executor = session->executor;
    uint64_t now_ms = executor_now_ms(executor);
    if (lacks_user(executor, user)) {
        return password_check_await_users(session);
    }
    struct guess guess = guesses_identify(executor->guesses, session->address, user,
                                          executor_knows_user(executor, user), password);
    uint64_t due_ms = guesses_due_ms(executor->guesses, guess, now_ms);
    if (due_ms > now_ms && may_delay(session, due_ms)) {
        session->wait.password.due_ms = due_ms;
        return park_login(session, QUEUE_TIME, due_ms);
    }
    session_wait_end(session);
    if (due_ms > now_ms) {
        password_check_audit_refusal(session, user, AUDIT_TOO_MANY_TRIES);
        return PASSWORD_NOT_CHECKED;
    }
    if (lacks_certificate(session, user)) {
        password_check_audit_refusal(session, user, "authentication required");
        return PASSWORD_NO_CERTIFICATE;
    }
    if (executor_accepts(executor, user, password)) {
        return PASSWORD_RIGHT;
    }
    guesses_note_wrong(executor->guesses, guess, now_ms);
    password_check_audit_refusal(session, user, AUDIT_WRONG_PASSWORD);
    session->wrong_passwords++;
    executor->stats->wrong_passwords++;
    return PASSWORD_WRONG;
}
