/* node_server.c -- commands about the node: its facts, role, time, replication. */
#include "base/address.h"
#include "base/number.h"
#include "client/executor_internal.h"
#include "client/node_commands.h"
#include "client/refusal.h"
#include "client/roster.h"
#include "replica/snapshot.h"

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
    info_write(session, arguments + 1, arguments_count - 1, &text);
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
    roster_redis_address(replica, replica_last_leader(replica), session->has_tls, &leader);
    reply_array(reply, 5);
    reply_bulk_string(reply, "slave");
    reply_bulk_string(reply, leader.host);
    reply_integer(reply, leader.port);
    reply_bulk_string(reply, status->leader == RAFT_ID_NONE ? "connect" : "connected");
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
    reply_array(reply, count);
    for (uint32_t i = 0; i < count; i++) {
        struct address address;
        roster_redis_address(replica, progress[i].id, session->has_tls, &address);
        reply_array(reply, 3);
        reply_bulk_string(reply, address.host);
        reply_bulk_integer(reply, address.port);
        reply_bulk_integer(reply, (int64_t)progress[i].match_index);
    }
    return EXECUTE_TAKEN;
}

/* How many other nodes are known to have the session's last write on disk. A follower knows only
 * what being answered proves: a majority has it. */
static int64_t acknowledged_by(const struct session *session)
{
    const struct replica *replica = session->executor->replica;
    if (replica_raft_status(replica)->role != RAFT_LEADER) {
        const struct raft_configuration *configuration = replica_configuration(replica);
        uint32_t voters = 0;
        for (uint32_t i = 0; i < configuration->members_count; i++) {
            voters += configuration->members[i].role == RAFT_VOTER;
        }
        return voters / 2;
    }
    struct raft_progress progress[LIMIT_MEMBERS];
    uint32_t count = replica_get_progress(replica, progress, LIMIT_MEMBERS);
    int64_t acknowledged = 0;
    for (uint32_t i = 0; i < count; i++) {
        acknowledged += progress[i].match_index >= session->write_index;
    }
    return acknowledged;
}

/* numreplicas and timeout, which stand at the end. */
static bool parse_wait(struct session *session, const struct slice *arguments, int64_t *wanted,
                       int64_t *timeout_ms)
{
    if (!number_parse_int64(arguments[0], wanted)) {
        reply_error(&session->reply, "ERR value is not an integer or out of range");
        return false;
    }
    if (!number_parse_int64(arguments[1], timeout_ms)) {
        reply_error(&session->reply, "ERR timeout is not an integer or out of range");
        return false;
    }
    if (*timeout_ms < 0) {
        reply_error(&session->reply, "ERR timeout is negative");
        return false;
    }
    return true;
}

/* Stalls the session until that is so, or the time is over; the network offers the command again
 * after every turn. */
static bool waits_on(struct session *session, bool is_enough, int64_t timeout_ms)
{
    uint64_t now_ms = executor_now_ms(session->executor);
    bool is_overdue = node_waits(session) && now_ms >= session->wait_until_ms;
    if (!is_enough && !is_overdue) {
        (void)node_wait_begin(session,
                              timeout_ms == 0 ? UINT64_MAX : now_ms + (uint64_t)timeout_ms);
        return true;
    }
    node_wait_end(session);
    return false;
}

enum execute_result node_wait(struct session *session, const struct slice *arguments,
                              uint32_t arguments_count)
{
    (void)arguments_count;
    int64_t wanted;
    int64_t timeout_ms;
    if (!parse_wait(session, arguments + 1, &wanted, &timeout_ms)) {
        return EXECUTE_TAKEN;
    }
    int64_t acknowledged = acknowledged_by(session);
    if (waits_on(session, acknowledged >= wanted, timeout_ms)) {
        return EXECUTE_STALLED;
    }
    reply_integer(&session->reply, acknowledged);
    return EXECUTE_TAKEN;
}

/* What is acknowledged is on disks: the log is what Redis has its append-only file for. */
enum execute_result node_waitaof(struct session *session, const struct slice *arguments,
                                 uint32_t arguments_count)
{
    (void)arguments_count;
    int64_t wanted_here;
    int64_t wanted;
    int64_t timeout_ms;
    if (!number_parse_int64(arguments[1], &wanted_here) || wanted_here < 0 || wanted_here > 1) {
        reply_error(&session->reply, "ERR value is out of range, value must between 0 and 1");
        return EXECUTE_TAKEN;
    }
    if (!parse_wait(session, arguments + 2, &wanted, &timeout_ms)) {
        return EXECUTE_TAKEN;
    }
    const struct raft_status *status = replica_raft_status(session->executor->replica);
    int64_t here = status->persisted_index >= session->write_index;
    int64_t acknowledged = acknowledged_by(session);
    if (waits_on(session, here >= wanted_here && acknowledged >= wanted, timeout_ms)) {
        return EXECUTE_STALLED;
    }
    reply_array(&session->reply, 2);
    reply_integer(&session->reply, here);
    reply_integer(&session->reply, acknowledged);
    return EXECUTE_TAKEN;
}
