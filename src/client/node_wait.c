/* node_wait.c -- WAIT and WAITAOF: how many nodes have a client's writes on disk. */
#include "base/number.h"
#include "client/node_commands.h"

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
