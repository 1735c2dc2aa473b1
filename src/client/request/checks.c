/* checks.c -- see checks.h. */
#include "client/request/checks.h"

#include "client/admin/node_quarantine.h"
#include "client/auth/audit.h"
#include "client/auth/certificate_login.h"
#include "client/auth/login.h"
#include "client/auth/requirepass.h"
#include "client/blocking/followers.h"
#include "client/catch_up.h"
#include "client/client_pause.h"
#include "client/executor_internal.h"
#include "client/forward/forward.h"
#include "client/node_commands.h"
#include "client/pubsub/pubsub.h"
#include "client/request/module_check.h"
#include "client/request/pipeline.h"
#include "client/request/refusal.h"
#include "client/request/size_limit.h"
#include "client/request/startup_wait.h"
#include "client/scripting/remote_scripts.h"
#include "client/scripting/script_debug.h"
#include "client/shard/routing.h"
#include "client/stall_news.h"
#include "client/stats/monitor.h"
#include "client/transaction.h"
#include "command/acl/acl_user.h"
#include "command/command_modules.h"
#include "command/command_secret.h"
#include "command/left_out.h"
#include "replica/members/replicas_up.h"
#include "replica/read/currency.h"
#include "replica/settings/command_level.h"
#include "replica/shard/definitions.h"
#include "replica/shard/shard_identity.h"

_Static_assert((int)PUBSUB_REFUSAL_BYTES <= OFFER_ERROR_BYTES &&
                   (int)ACL_REFUSAL_BYTES <= OFFER_ERROR_BYTES &&
                   (int)NODE_MOVED_BYTES <= OFFER_ERROR_BYTES &&
                   (int)ROUTING_ERROR_BYTES <= OFFER_ERROR_BYTES &&
                   (int)COMMAND_LEVEL_REFUSAL_BYTES <= OFFER_ERROR_BYTES,
               "every check's error fits into error_text");

/* ---- Stalling and refusing ---- */

enum execute_result executor_stall(struct session *session)
{
    session_stall(session);
    return EXECUTE_STALLED;
}

static void take_refusal(struct session *session, const struct command *command, size_t start)
{
    const struct request request = {
        .command = command, .kind = REQUEST_REPLY, .is_silent = session_take_silence(session)};
    session_wait_end(session); /* it may have been offered before */
    pipeline_take_reply(session, &request, NULL, start);
}

enum execute_result executor_refuse_now(struct session *session, const struct command *command,
                                        const char *error)
{
    size_t before = buf_size(&session->output);
    if (command->id == COMMAND_EXEC) {
        transaction_reset(session); /* it ends whatever it is answered */
    }
    reply_error(&session->reply, error);
    take_refusal(session, command, before);
    return EXECUTE_TAKEN;
}

enum execute_result executor_refuse(struct session *session, const struct command *command,
                                    const char *error)
{
    if (session->writes_count > 0 || followers_may_wait(session->followers)) {
        return executor_stall(session);
    }
    transaction_note_failure(session, command);
    return executor_refuse_now(session, command, error);
}

/* Refuses an unknown command, or a client that has not logged in. command_resolve runs again here,
 * to write its error to the client's output. */
static void refuse_at_entry(struct session *session, const struct slice *arguments,
                            uint32_t arguments_count)
{
    size_t before = buf_size(&session->output);
    const struct command *command = command_resolve(arguments, arguments_count, &session->reply);
    if (command != NULL) {
        const char *reason = executor_explain_refusal(session->executor);
        reply_error(&session->reply, reason != NULL ? reason : "NOAUTH Authentication required.");
        audit_note(session, &(struct audit_act){.command = command,
                                                .arguments = arguments,
                                                .arguments_count = arguments_count,
                                                .denied = "authentication required"});
    } else {
        left_out_explain(arguments, arguments_count, &session->reply);
    }
    if (slice_is_word(arguments[0], "exec")) {
        transaction_refuse_exec(session, before);
    }
    take_refusal(session, command_lookup_words(arguments, arguments_count), before);
}

static bool hold(struct offer *offer)
{
    offer->result = executor_stall(offer->session);
    return false;
}

static bool hold_on(struct offer *offer, enum wait_queue queue)
{
    session_park(offer->session, queue);
    return hold(offer);
}

/* Whether an error is due to the state of the cluster, and neither a mistake nor a redirect. */
static bool is_unavailable(const char *error)
{
    struct slice text = slice_of_string(error);
    const struct slice code = slice_take_word(&text);
    return slice_is_word(code, "clusterdown") || slice_is_word(code, "tryagain");
}

/* For a reason that no unanswered write of the connection can remove. */
static bool refuse_now(struct offer *offer, const char *error)
{
    struct session *session = offer->session;
    if (followers_may_wait(session->followers)) { /* the reason may pass before its turn */
        return hold(offer);
    }
    if (!offer->has_entered) {
        session->transaction->is_aborted = session->transaction->is_open;
    }
    if (offer->command != NULL && is_unavailable(error)) {
        transaction_note_failure(session, offer->command);
    }
    offer->result = executor_refuse_now(session, offer->command, error);
    return false;
}

static bool refuse(struct offer *offer, const char *error)
{
    struct session *session = offer->session;
    if (session->writes_count > 0 || followers_may_wait(session->followers)) {
        return hold(offer);
    }
    transaction_note_failure(session, offer->command);
    return refuse_now(offer, error);
}

/* Ends a check that has written the reply itself. */
static bool answered(struct offer *offer)
{
    offer->result = EXECUTE_TAKEN;
    return false;
}

/* ---- The checks ---- */

static struct replica *replica_of(const struct offer *offer)
{
    return offer->session->executor->replica;
}

static bool is_forwarded(const struct offer *offer)
{
    return forward_takes(offer->session, offer->command, offer->arguments, offer->arguments_count);
}

static bool check_queue(struct offer *offer)
{
    return offer->session->requests_count == 0 ||
           pipeline_admits(offer->session, offer->command, offer->arguments_count) || hold(offer);
}

/* requirepass works before the node has its users, so a password does not wait for them here. */
static bool check_certificate(struct offer *offer)
{
    struct session *session = offer->session;
    if (!certificate_login_is_pending(session) ||
        ((offer->command != NULL &&
          command_logs_in(offer->command, offer->arguments, offer->arguments_count)) &&
         certificate_login_lacks_users(session->executor))) {
        return true;
    }
    const enum password_verdict verdict = certificate_login_continue(session);
    if (verdict == PASSWORD_RIGHT) {
        login_tell(session);
    } else if (verdict == PASSWORD_NO_USERS) {
        const size_t before = buf_size(&session->output);
        reply_error(&session->reply, CERTIFICATE_NO_USERS_REFUSAL);
        take_refusal(session, offer->command, before);
        /* The rest of a pipeline must not run without its first command, which may be MULTI. */
        session->is_closing = true;
        return answered(offer);
    }
    return verdict != PASSWORD_WAITS || hold(offer);
}

static bool check_implied_login(struct offer *offer)
{
    const struct slice *password =
        offer->command != NULL && session_needs_auth(offer->session)
            ? command_find_requirepass(offer->command, offer->arguments, offer->arguments_count)
            : NULL;
    return password == NULL || requirepass_try_login(offer->session, *password) || hold(offer);
}

/* A wrong number of arguments or a wrong subcommand must not reveal a command that is not offered.
 */
static bool check_modules(struct offer *offer)
{
    struct session *session = offer->session;
    const struct command *named = offer->command;
    if (named == NULL) {
        named = command_lookup(offer->arguments[0]);
        if (named == NULL || command_module(named) == NULL) {
            return true;
        }
    } else if (named->level < LEVEL_MODULE_TYPES && named->class != COMMAND_CLASS_NODE) {
        return true;
    }
    enum module_verdict verdict =
        module_check(session, named, offer->arguments, offer->arguments_count);
    if (verdict == MODULE_PASSES || verdict == MODULE_HOLDS) {
        return verdict == MODULE_PASSES || hold(offer);
    }
    size_t before = buf_size(&session->output);
    if (verdict == MODULE_UNKNOWN) {
        command_refuse_unknown(offer->arguments, offer->arguments_count, &session->reply);
    } else if (verdict == MODULE_REJECTED) {
        routing_describe(session->executor, session, HASH_SLOTS, offer->error_text);
        reply_error(&session->reply, offer->error_text);
    } else {
        reply_error(&session->reply, ERROR_MODULES_UNCONFIRMED);
    }
    session->transaction->is_aborted = session->transaction->is_open;
    take_refusal(session, NULL, before);
    return answered(offer);
}

static bool check_name_and_login(struct offer *offer)
{
    struct session *session = offer->session;
    const struct command *command = offer->command;
    if (command != NULL &&
        (!session_needs_auth(session) || (command->flags & COMMAND_FLAG_NO_AUTH) != 0)) {
        return true;
    }
    session->transaction->is_aborted = session->transaction->is_open;
    refuse_at_entry(session, offer->arguments, offer->arguments_count);
    return answered(offer);
}

static bool check_monitor(struct offer *offer)
{
    return !monitor_refuses(offer->session, offer->command) || refuse_now(offer, MONITOR_REFUSAL);
}

static bool check_subscriber(struct offer *offer)
{
    return !pubsub_refuses(offer->session, offer->command, offer->error_text) ||
           refuse_now(offer, offer->error_text);
}

/* While a long script is suspended, a command waits for a limited time and is then refused. */
static bool check_busy(struct offer *offer)
{
    struct session *session = offer->session;
    struct executor *executor = session->executor;
    if (offer->command->id == COMMAND_FUNCTION_STATS && session->requests_count == 0 &&
        remote_scripts_answer_stats(session, offer->command, offer->arguments,
                                    offer->arguments_count)) {
        return answered(offer);
    }
    if (resting_allows(session, offer->command)) {
        return true;
    }
    bool is_cut_off = replica_is_cut_off(executor->replica);
    if (!is_cut_off && !resting_is_busy(executor)) {
        return hold_on(offer, QUEUE_SUSPENSION);
    }
    size_t before = buf_size(&session->output);
    (void)refuse(offer, is_cut_off ? refusal_find_reason(executor->replica)
                                   : resting_refusal(resting_kind(executor->resting)));
    if (offer->command->id == COMMAND_EXEC && buf_size(&session->output) > before) {
        transaction_refuse_exec(session, before);
    }
    return false;
}

static bool check_acl(struct offer *offer)
{
    return login_allows(offer->session, offer->command, offer->arguments, offer->arguments_count,
                        offer->error_text) ||
           (login_defers_denial(offer->session) ? hold(offer)
                                                : refuse_now(offer, offer->error_text));
}

static bool check_slots(struct offer *offer)
{
    enum routing_verdict verdict = routing_check(offer->session, offer->command, offer->arguments,
                                                 offer->arguments_count, offer->error_text);
    return verdict == ROUTING_PASS ||
           (verdict == ROUTING_HOLD ? hold(offer) : refuse_now(offer, offer->error_text));
}

static bool check_redirect(struct offer *offer)
{
    bool is_moved = replica_options(replica_of(offer))->redirects &&
                    node_cluster_redirects(offer->session, offer->command, offer->arguments,
                                           offer->arguments_count, offer->error_text);
    return !is_moved || refuse_now(offer, offer->error_text);
}

static bool check_database(struct offer *offer)
{
    const char *error = transaction_find_database_refusal(offer->session, offer->command);
    return error == NULL || refuse(offer, error);
}

static bool check_pause(struct offer *offer)
{
    return !client_pause_holds(offer->session, offer->command, offer->flags) ||
           hold_on(offer, QUEUE_CLIENT_PAUSE);
}

static bool check_startup(struct offer *offer)
{
    return !startup_wait_holds(offer->session, offer->command, offer->arguments,
                               offer->arguments_count) ||
           hold(offer);
}

static bool check_level(struct offer *offer)
{
    return !command_level_refuses(replica_of(offer), offer->command, offer->error_text) ||
           refuse(offer, offer->error_text);
}

static bool check_size(struct offer *offer)
{
    const char *error = size_limit_find_refusal(offer->session, offer->command, offer->arguments,
                                                offer->arguments_count);
    return error == NULL || refuse(offer, error);
}

static bool check_replicas(struct offer *offer)
{
    const char *error = replicas_up_find_refusal(replica_of(offer), offer->command, offer->flags);
    return error == NULL || is_forwarded(offer) || refuse(offer, error);
}

static bool check_debugger(struct offer *offer)
{
    const char *error = script_debug_find_refusal(offer->session, offer->command);
    return error == NULL || refuse(offer, error);
}

static bool check_requirepass(struct offer *offer)
{
    const char *error = requirepass_find_refusal(replica_of(offer), offer->command,
                                                 offer->arguments, offer->arguments_count);
    return error == NULL || refuse(offer, error);
}

/* A new shard's own users must not reach shard 0, where the same names may stand for others. */
/* The shards write the replies before HELLO runs here, so it must be certain to succeed. */
static bool check_protocol(struct offer *offer)
{
    const struct session *session = offer->session;
    enum reply_protocol protocol = session->reply.protocol;
    return !session->transaction->is_open || !forward_is_on(session) ||
           transaction_protocol_after(offer->command, offer->arguments, offer->arguments_count,
                                      protocol) == protocol ||
           (offer->arguments_count == 2 && shard_identity_all_at_level_5(replica_of(offer))) ||
           refuse(offer, "ERR inside MULTI, a sharded cluster changes the protocol only without "
                         "AUTH and SETNAME, and from feature level 5 on. Send HELLO before MULTI");
}

static bool check_definitions(struct offer *offer)
{
    struct session *session = offer->session;
    if (!definitions_need_first_shard(offer->command)) {
        return true;
    }
    if (definitions_are_awaited(replica_of(offer))) {
        (void)(session->requests_count == 0 && session_wait_for_definitions(session));
        return hold(offer);
    }
    if (command_level_refuses_definition(replica_of(offer), offer->command, offer->arguments,
                                         offer->arguments_count, offer->error_text)) {
        return refuse(offer, offer->error_text);
    }
    const char *error = session->transaction->is_open && !forward_is_on(session)
                            ? definitions_find_refusal(replica_of(offer), offer->command)
                            : NULL;
    return error == NULL || refuse(offer, error);
}

/* Anchors (acl_anchors.h) depend on the user's rules, which an earlier command of the pipeline
 * or another node may just have changed. */
static bool check_user_is_current(struct offer *offer)
{
    bool is_needed = offer->command->id == COMMAND_ACL_SETUSER &&
                     (command_level_of_definitions(replica_of(offer)) < LEVEL_LASTING_DENIALS ||
                      session_waits_for(offer->session, WAIT_CATCH_UP));
    return !is_needed || (offer->session->requests_count == 0 && !catch_up_holds(offer->session)) ||
           hold(offer);
}

/* The wait ends before the other checks, because the users may have been replaced. */
static bool check_new_shard(struct offer *offer)
{
    struct session *session = offer->session;
    if (!session_waits_for(session, WAIT_DEFINITIONS)) {
        return true;
    }
    if (!definitions_are_awaited(replica_of(offer))) {
        session_wait_end(session);
        return true;
    }
    return executor_now_ms(session->executor) < session->wait.until_ms
               ? hold(offer)
               : refuse_now(offer, "CLUSTERDOWN this new shard has not received the cluster's "
                                   "users yet. The command was not run");
}

static bool check_watch(struct offer *offer)
{
    bool is_misplaced = offer->command->id == COMMAND_WATCH && offer->session->transaction->is_open;
    return !is_misplaced || refuse_now(offer, "ERR WATCH inside MULTI is not allowed");
}

static bool check_state(struct offer *offer)
{
    return offer->command->class == COMMAND_CLASS_NODE ||
           !replica_is_state_missing(replica_of(offer)) || refuse(offer, ERROR_STATE_MISSING);
}

static bool check_quarantine(struct offer *offer)
{
    const char *error = node_quarantine_find_refusal(replica_of(offer), offer->command);
    return error == NULL || refuse(offer, error);
}

static bool check_stall(struct offer *offer)
{
    const char *error = stall_news_find_refusal(offer->session->executor, offer->command);
    return error == NULL || refuse(offer, error);
}

static bool check_local_read(struct offer *offer)
{
    const char *error = startup_wait_is_local_read(offer->session, offer->command, offer->arguments,
                                                   offer->arguments_count)
                            ? replica_find_local_refusal(replica_of(offer))
                            : NULL;
    return error == NULL || is_forwarded(offer) || refuse(offer, error);
}

static bool check_provisional_login(struct offer *offer)
{
    struct replica *replica = replica_of(offer);
    return !startup_wait_lacks_login(offer->session, offer->command, offer->arguments,
                                     offer->arguments_count) ||
           refuse(offer, replica_is_state_missing(replica) ? ERROR_STATE_MISSING
                                                           : refusal_find_reason(replica));
}

/* ---- Their order ---- */

bool offer_may_enter(struct offer *offer)
{
    struct session *session = offer->session;
    struct executor *executor = session->executor;
    buf_clear(&executor->scratch);
    struct reply nowhere = {.out = &executor->scratch, .protocol = session->reply.protocol};
    offer->command = command_resolve(offer->arguments, offer->arguments_count, &nowhere);
    if (!check_new_shard(offer) || !check_queue(offer) || !check_certificate(offer) ||
        !check_implied_login(offer) || !check_modules(offer) || !check_name_and_login(offer)) {
        return false;
    }
    session->last_used_ms = executor_now_ms(executor);
    session->last_command = offer->command;
    bool is_allowed = check_monitor(offer) &&    /* MONITOR or a Redis replica */
                      check_subscriber(offer) && /* RESP2 subscriber */
                      check_busy(offer) &&       /* BUSY */
                      check_acl(offer) &&        /* NOPERM */
                      check_slots(offer) &&      /* MOVED to another shard */
                      check_redirect(offer) &&   /* MOVED to the leader */
                      check_database(offer);     /* EXEC with SELECT got UNKNOWN */
    if (!is_allowed) {
        return false;
    }
    offer->flags = transaction_flags(session, offer->command, offer->arguments);
    offer->has_entered = check_pause(offer) &&         /* CLIENT PAUSE */
                         check_startup(offer) &&       /* feature level or users not known yet */
                         check_level(offer) &&         /* feature level too low */
                         check_size(offer) &&          /* write too large */
                         check_replicas(offer) &&      /* min-replicas-to-write */
                         check_debugger(offer) &&      /* SCRIPT DEBUG */
                         check_protocol(offer) &&      /* HELLO in a forwarded MULTI */
                         check_definitions(offer) &&   /* in MULTI on a shard other than 0 */
                         check_requirepass(offer) &&   /* ACL SETUSER default */
                         check_user_is_current(offer); /* ACL SETUSER below level 6 */
    return offer->has_entered;
}

bool offer_may_run(struct offer *offer)
{
    return check_watch(offer) &&           /* WATCH inside MULTI */
           check_state(offer) &&           /* the node waits for a snapshot */
           check_quarantine(offer) &&      /* the node is quarantined */
           check_stall(offer) &&           /* SUBSCRIBE while the disk hangs */
           check_local_read(offer) &&      /* LOADING, MASTERDOWN */
           check_provisional_login(offer); /* the users are still not known */
}
