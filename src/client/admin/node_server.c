/* node_server.c -- commands about the node: its facts, role, time, replication. */
#include "base/address.h"
#include "client/executor_internal.h"
#include "client/node_commands.h"
#include "client/request/refusal.h"
#include "command/command_modules.h"
#include "replica/members/roster.h"
#include "replica/read/currency.h"
#include "replica/snapshot/snapshot.h"

/* Raft's log is the append-only file, and what cuts it short is a snapshot. */
enum execute_result node_bgrewriteaof(struct session *session, const struct slice *arguments,
                                      uint32_t arguments_count)
{
    (void)arguments;
    (void)arguments_count;
    struct replica *replica = session->executor->replica;
    if (replica_is_state_missing(replica)) {
        reply_error(&session->reply, ERROR_STATE_MISSING);
        return EXECUTE_TAKEN;
    }
    bool is_in_exec = session->requests_count > 0;
    bool is_put_off = is_in_exec || snapshot_save_is_running(snapshot_save_state(replica));
    snapshot_save_request_now(replica);
    reply_status(&session->reply, is_put_off ? "Background append only file rewriting scheduled"
                                             : "Background append only file rewriting started");
    return EXECUTE_TAKEN;
}

enum execute_result node_info(struct session *session, const struct slice *arguments,
                              uint32_t arguments_count)
{
    struct buf text = {0};
    if (info_holds(session, arguments + 1, arguments_count - 1)) {
        return EXECUTE_STALLED;
    }
    info_write(session, arguments + 1, arguments_count - 1, &text);
    if (session_waits_for(session, WAIT_SURVEY)) {
        session_wait_end(session);
    }
    reply_verbatim(&session->reply, "txt", buf_slice(&text));
    buf_deinit(&text);
    return EXECUTE_TAKEN;
}

enum execute_result node_time(struct session *session, const struct slice *arguments,
                              uint32_t arguments_count)
{
    (void)arguments;
    (void)arguments_count;
    const struct replica_host *host = node_host(session);
    int64_t now_us = host->wall_us(host->context);
    /* Clients use the time as a unique name, and a pipeline can ask twice in one microsecond. A
     * clock that was set back further is reported as it is. */
    enum { AHEAD_US_MAX = 100 * 1000 };
    int64_t ahead_us = session->executor->time_us - now_us;
    now_us += ahead_us >= 0 && ahead_us < AHEAD_US_MAX ? ahead_us + 1 : 0;
    session->executor->time_us = now_us;
    reply_array(&session->reply, 2);
    reply_bulk_integer(&session->reply, now_us / 1000000);
    reply_bulk_integer(&session->reply, now_us % 1000000);
    return EXECUTE_TAKEN;
}

enum execute_result node_shutdown(struct session *session, const struct slice *arguments,
                                  uint32_t arguments_count)
{
    uint32_t saves = 0;
    uint32_t aborts = 0;
    uint32_t others = 0;
    bool is_sound = true;
    for (uint32_t i = 1; i < arguments_count; i++) {
        if (slice_is_word(arguments[i], "save") || slice_is_word(arguments[i], "nosave")) {
            saves++;
        } else if (slice_is_word(arguments[i], "abort")) {
            aborts++;
        } else if (slice_is_word(arguments[i], "now") || slice_is_word(arguments[i], "force")) {
            others++;
        } else {
            is_sound = false;
        }
    }
    if (!is_sound || saves > 1 || (aborts > 0 && saves + others > 0)) {
        reply_error(&session->reply, "ERR syntax error");
        return EXECUTE_TAKEN;
    }
    if (aborts > 0) {
        reply_error(&session->reply, "ERR No shutdown in progress.");
        return EXECUTE_TAKEN;
    }
    const struct replica_host *host = node_host(session);
    host->shutdown(host->context);
    session->is_closing = true;
    return EXECUTE_TAKEN;
}

static void reply_replica_role(struct session *session)
{
    const struct replica *replica = session->executor->replica;
    const struct raft_status *status = replica_raft_status(replica);
    struct reply *reply = &session->reply;
    struct address leader;
    /* A deposed leader must not name itself as its own master. */
    uint64_t master = replica_follows(replica) ? replica_last_leader(replica) : RAFT_ID_NONE;
    const char *state = replica_is_loading(replica) ? "sync" : "connected";
    roster_redis_address(replica, master, session->has_tls, &leader);
    reply_array(reply, 5);
    reply_bulk_string(reply, "slave");
    reply_bulk_string(reply, leader.host);
    reply_integer(reply, leader.port);
    reply_bulk_string(reply, status->leader == RAFT_ID_NONE ? "connect" : state);
    reply_integer(reply, (int64_t)replica_applied_index(replica));
}

/* Who leads is told by INFO raft, too; the leader alone knows how far the others are. */
enum execute_result node_role(struct session *session, const struct slice *arguments,
                              uint32_t arguments_count)
{
    (void)arguments;
    (void)arguments_count;
    if (node_calls_itself_replica(session)) {
        reply_replica_role(session);
        return EXECUTE_TAKEN;
    }
    const struct replica *replica = session->executor->replica;
    struct raft_progress progress[LIMIT_MEMBERS];
    uint32_t count = replica_get_progress(replica, progress, LIMIT_MEMBERS);
    struct reply *reply = &session->reply;
    reply_array(reply, 3);
    reply_bulk_string(reply, "master");
    reply_integer(reply, (int64_t)replica_applied_index(replica));
    size_t begin = reply_deferred_begin(reply);
    uint32_t listed = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct address address;
        if (!roster_is_online(replica, &progress[i])) {
            continue; /* as in Redis: clients read from the replicas that are listed */
        }
        roster_redis_address(replica, progress[i].id, session->has_tls, &address);
        reply_array(reply, 3);
        reply_bulk_string(reply, address.host);
        reply_bulk_integer(reply, address.port);
        reply_bulk_integer(reply, (int64_t)progress[i].match_index);
        listed++;
    }
    reply_deferred_array(reply, begin, listed);
    return EXECUTE_TAKEN;
}

/* Every node accepts writes already, so NO ONE has nothing to do. A node that reports the role of
 * a replica refuses, because its role would not change. */
enum execute_result node_replicaof(struct session *session, const struct slice *arguments,
                                   uint32_t arguments_count)
{
    (void)arguments_count;
    if (!slice_is_word(arguments[1], "no") || !slice_is_word(arguments[2], "one")) {
        reply_error(&session->reply, "ERR a Quorum node cannot be a replica of another server: use "
                                     "'quorumctl import' to copy data from Redis");
    } else if (node_calls_itself_replica(session)) {
        reply_error(&session->reply, "ERR the cluster elects its leader: use QUORUM TRANSFER to "
                                     "make this node the master");
    } else {
        reply_ok(&session->reply);
    }
    return EXECUTE_TAKEN;
}

enum execute_result node_module_list(struct session *session, const struct slice *arguments,
                                     uint32_t arguments_count)
{
    (void)arguments;
    (void)arguments_count;
    modules_reply(&session->reply, replica_keyspace(session->executor->replica));
    return EXECUTE_TAKEN;
}

enum execute_result node_module_refuse(struct session *session, const struct slice *arguments,
                                       uint32_t arguments_count)
{
    (void)arguments;
    (void)arguments_count;
    reply_error(&session->reply, "ERR Quorum does not support modules: use FUNCTION LOAD for code "
                                 "that runs in the server");
    return EXECUTE_TAKEN;
}
