/* node_connection.c -- commands about the connection itself: who it is, what it speaks, where it
 * reads. Replies and error texts as in Redis 7.0.
 */
#include <stdio.h>

#include "base/mem.h"
#include "base/number.h"
#include "client/auth/acl_log.h"
#include "client/auth/login.h"
#include "client/auth/password_check.h"
#include "client/executor_internal.h"
#include "client/node_commands.h"
#include "client/numbering.h"
#include "client/pubsub/change_feed.h"
#include "client/pubsub/pubsub.h"
#include "client/pubsub/tracking.h"
#include "client/stats/monitor.h"
#include "client/transaction.h"
#include "command/acl/acl_users.h"
#include "command/command_modules.h"
#include "replica/members/leader_priority.h"

#define WRONG_PASSWORD "WRONGPASS invalid username-password pair or user is disabled."

enum execute_result node_ping(struct session *session, const struct slice *arguments,
                              uint32_t arguments_count)
{
    if (arguments_count > 2) {
        reply_error(&session->reply, "ERR wrong number of arguments for 'ping' command");
    } else if (session->reply.protocol == REPLY_RESP2 && pubsub_listens(session)) {
        reply_array(&session->reply, 2);
        reply_bulk_string(&session->reply, "pong");
        reply_bulk(&session->reply, arguments_count == 2 ? arguments[1] : slice_of(NULL, 0));
    } else if (arguments_count == 2) {
        reply_bulk(&session->reply, arguments[1]);
    } else {
        reply_status(&session->reply, "PONG");
    }
    return EXECUTE_TAKEN;
}

enum execute_result node_quit(struct session *session, const struct slice *arguments,
                              uint32_t arguments_count)
{
    (void)arguments;
    (void)arguments_count;
    reply_ok(&session->reply);
    session->is_closing = true;
    return EXECUTE_TAKEN;
}

enum execute_result node_readonly(struct session *session, const struct slice *arguments,
                                  uint32_t arguments_count)
{
    (void)arguments;
    (void)arguments_count;
    session->is_local_reader = true;
    reply_ok(&session->reply);
    return EXECUTE_TAKEN;
}

enum execute_result node_readwrite(struct session *session, const struct slice *arguments,
                                   uint32_t arguments_count)
{
    (void)arguments;
    (void)arguments_count;
    session->is_local_reader = false;
    reply_ok(&session->reply);
    return EXECUTE_TAKEN;
}

enum execute_result node_select(struct session *session, const struct slice *arguments,
                                uint32_t arguments_count)
{
    (void)arguments_count;
    int64_t database;
    if (!number_parse_int64(arguments[1], &database)) {
        reply_error(&session->reply, "ERR value is not an integer or out of range");
    } else if (database < INT32_MIN || database > INT32_MAX) {
        reply_error(&session->reply,
                    "ERR value is out of range, value must between -2147483648 and 2147483647");
    } else if (database < 0 || database >= LIMIT_DATABASES) {
        reply_error(&session->reply, "ERR DB index is out of range");
    } else {
        transaction_select(session, (uint32_t)database);
        reply_ok(&session->reply);
    }
    return EXECUTE_TAKEN;
}

/* command: AUTH or HELLO, as the client wrote it. Replies with the error, if there is one. */
static enum password_verdict authenticate(struct session *session, struct slice user,
                                          struct slice password, struct slice command)
{
    enum password_verdict verdict = password_check_decide(session, user, password);
    switch (verdict) {
    case PASSWORD_RIGHT:
        login_as(session, user);
        login_tell(session);
        break;
    case PASSWORD_WRONG:
        acl_log_password(session, user, command);
        reply_error(&session->reply, WRONG_PASSWORD);
        break;
    case PASSWORD_NOT_CHECKED:
        reply_error(&session->reply, PASSWORD_REFUSAL);
        break;
    case PASSWORD_NO_USERS:
        reply_error(&session->reply, PASSWORD_NO_USERS_REFUSAL);
        break;
    case PASSWORD_NO_CERTIFICATE:
        reply_error(&session->reply, PASSWORD_NO_CERTIFICATE_REFUSAL);
        break;
    case PASSWORD_WAITS:
        break;
    }
    return verdict;
}

enum execute_result node_auth(struct session *session, const struct slice *arguments,
                              uint32_t arguments_count)
{
    if (arguments_count > 3) {
        reply_error(&session->reply, "ERR syntax error");
        return EXECUTE_TAKEN;
    }
    if (password_check_waits(session)) {
        return EXECUTE_STALLED;
    }
    if (arguments_count == 2 && !executor_lacks_users(session->executor) &&
        acl_users_ask_nothing(replica_users(session->executor->replica))) {
        session_wait_end(session);
        reply_error(&session->reply,
                    "ERR AUTH <password> called without any password configured for the default "
                    "user. Are you sure your configuration is correct?");
        return EXECUTE_TAKEN;
    }
    struct slice user = arguments_count == 3 ? arguments[1] : SLICE_LITERAL("default");
    enum password_verdict verdict =
        authenticate(session, user, arguments[arguments_count - 1], arguments[0]);
    if (verdict == PASSWORD_RIGHT) {
        reply_ok(&session->reply);
    }
    return verdict == PASSWORD_WAITS ? EXECUTE_STALLED : EXECUTE_TAKEN;
}

static bool check_name(struct session *session, struct slice name)
{
    for (size_t i = 0; i < name.size; i++) {
        if (name.bytes[i] < '!' || name.bytes[i] > '~') {
            reply_error(&session->reply, "ERR Client names cannot contain spaces, newlines or "
                                         "special characters.");
            return false;
        }
    }
    return true;
}

bool node_set_name(struct session *session, struct slice name)
{
    if (!check_name(session, name)) {
        return false;
    }
    mem_free(session->name);
    session->name = name.size == 0 ? NULL : mem_copy_bytes(name.bytes, name.size);
    return true;
}

const char *node_mode(const struct session *session)
{
    if (session->kind == SESSION_SENTINEL) {
        return "sentinel";
    }
    return node_is_in_cluster_mode(session) ? "cluster" : "standalone";
}

struct redis_version_text node_redis_version(const struct session *session)
{
    return version_format_redis(replica_options(session->executor->replica)->redis_version);
}

bool node_calls_itself_replica(const struct session *session)
{
    const struct replica *replica = session->executor->replica;
    const struct raft_status *status = replica_raft_status(replica);
    const struct peer_node_info *self = replica_peer_info(replica, status->id);
    return (self->sentinel_address[0] != '\0' || node_is_in_cluster_mode(session)) &&
           !session->is_on_plain_port && status->role != RAFT_LEADER;
}

static void reply_hello(struct session *session)
{
    struct reply *reply = &session->reply;
    bool has_role = session->kind != SESSION_SENTINEL;
    const struct replica *replica = session->executor->replica;
    const char *zone = replica_placement(replica, replica_raft_status(replica)->id)->zone;
    reply_map(reply, 6u + has_role + (zone[0] != '\0'));
    reply_bulk_string(reply, "server");
    reply_bulk_string(reply, "redis");
    reply_bulk_string(reply, "version");
    reply_bulk_string(reply, node_redis_version(session).text);
    reply_bulk_string(reply, "proto");
    reply_integer(reply, (int64_t)reply->protocol);
    reply_bulk_string(reply, "id");
    reply_integer(reply, (int64_t)session->id);
    reply_bulk_string(reply, "mode");
    reply_bulk_string(reply, node_mode(session));
    if (has_role) {
        reply_bulk_string(reply, "role");
        reply_bulk_string(reply, node_calls_itself_replica(session) ? "replica" : "master");
    }
    reply_bulk_string(reply, "modules");
    if (session->kind == SESSION_SENTINEL) {
        reply_array(reply, 0);
    } else {
        modules_reply(reply, replica_keyspace(replica));
    }
    if (zone[0] != '\0') {
        reply_bulk_string(reply, "availability_zone");
        reply_bulk_string(reply, zone);
    }
}

/* Finds the name, and the user with its password; false when an error was replied. */
static bool read_hello_options(struct session *session, const struct slice *arguments,
                               uint32_t arguments_count, struct slice *name,
                               const struct slice **credentials)
{
    uint32_t i = 2;
    while (i < arguments_count) {
        uint32_t left = arguments_count - i - 1;
        if (slice_is_word(arguments[i], "auth") && left >= 2) {
            *credentials = &arguments[i + 1];
            i += 3;
        } else if (slice_is_word(arguments[i], "setname") && left >= 1) {
            *name = arguments[i + 1];
            if (!check_name(session, *name)) { /* before AUTH can change the user */
                return false;
            }
            i += 2;
        } else {
            reply_error_format(&session->reply, "ERR Syntax error in HELLO option '%.*s'",
                               (int)(arguments[i].size < 128 ? arguments[i].size : 128),
                               (const char *)arguments[i].bytes);
            return false;
        }
    }
    return true;
}

enum execute_result node_hello(struct session *session, const struct slice *arguments,
                               uint32_t arguments_count)
{
    int64_t protocol = (int64_t)session->reply.protocol;
    if (arguments_count > 1) {
        if (!number_parse_int64(arguments[1], &protocol)) {
            reply_error(&session->reply, "ERR Protocol version is not an integer or out of range");
            return EXECUTE_TAKEN;
        }
        if (protocol < REPLY_RESP2 || protocol > REPLY_RESP3) {
            reply_error(&session->reply, "NOPROTO unsupported protocol version");
            return EXECUTE_TAKEN;
        }
    }
    struct slice name = {0};
    const struct slice *credentials = NULL;
    if (!read_hello_options(session, arguments, arguments_count, &name, &credentials)) {
        return EXECUTE_TAKEN;
    }
    if (credentials != NULL) {
        enum password_verdict verdict =
            password_check_waits(session)
                ? PASSWORD_WAITS
                : authenticate(session, credentials[0], credentials[1], arguments[0]);
        if (verdict != PASSWORD_RIGHT) {
            return verdict == PASSWORD_WAITS ? EXECUTE_STALLED : EXECUTE_TAKEN;
        }
    }
    if (session_needs_auth(session)) {
        const char *reason = executor_explain_refusal(session->executor);
        reply_error(
            &session->reply,
            reason != NULL
                ? reason
                : "NOAUTH HELLO must be called with the client already authenticated, otherwise "
                  "the HELLO AUTH <user> <pass> option can be used to authenticate the client "
                  "and select the RESP protocol version at the same time");
        return EXECUTE_TAKEN;
    }
    if (name.bytes != NULL && !node_set_name(session, name)) {
        return EXECUTE_TAKEN;
    }
    session->reply.protocol = protocol == REPLY_RESP3 ? REPLY_RESP3 : REPLY_RESP2;
    reply_hello(session);
    return EXECUTE_TAKEN;
}

enum execute_result node_reset(struct session *session, const struct slice *arguments,
                               uint32_t arguments_count)
{
    (void)arguments;
    (void)arguments_count;
    session->reply.protocol = REPLY_RESP2;
    transaction_select(session, 0);
    session->is_local_reader = false;
    session->is_no_touch = false;
    session->routing = FORWARD_ORDERED;
    session->least_index = 0;
    numbering_end(session->numbering);
    session->reply_mode = SESSION_REPLY_ON;
    transaction_reset(session);
    tracking_stop(session);
    pubsub_leave(session);
    change_feed_end(session);
    monitor_end(session);
    login_begin(session);
    (void)node_set_name(session, slice_of(NULL, 0));
    reply_status(&session->reply, "RESET");
    return EXECUTE_TAKEN;
}
