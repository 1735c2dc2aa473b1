/* node_wait.c -- WAIT and WAITAOF, which count the copies of a write, and CLIENT UNBLOCK. */
#include "base/min_max.h"
#include "base/number.h"
#include "client/blocking/blocked.h"
#include "client/node_commands.h"
#include "replica/members/copies.h"
#include "replica/shard/shards.h"

/* A forwarded write is on a majority of its shard's voters, and this node knows no more. */
static int64_t copies_in_any_shard(const struct replica *replica)
{
    const struct shard_catalog *catalog = shards_catalog(replica);
    uint64_t least = LIMIT_MEMBERS;
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        const struct shard_roster *roster = &catalog->shards[i].roster;
        uint64_t voters = 0;
        for (uint32_t j = 0; j < roster->count; j++) {
            voters += roster->nodes[j].role == RAFT_VOTER;
        }
        least = catalog->shards[i].exists ? min_u64(least, voters / 2) : least;
    }
    return (int64_t)least;
}

static int64_t acknowledged_by(const struct session *session)
{
    const struct replica *replica = session->executor->replica;
    return forward_is_on(session) ? copies_in_any_shard(replica)
                                  : copies_count(replica, session->write_index);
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

/* An HTTP request always gets an answer, so it waits for request-timeout at most. */
static uint64_t find_deadline_ms(const struct session *session, uint64_t now_ms, int64_t timeout_ms)
{
    uint64_t deadline_ms = timeout_ms == 0 ? UINT64_MAX : now_ms + (uint64_t)timeout_ms;
    uint64_t limit_ms = now_ms + replica_options(session->executor->replica)->request_timeout_ms;
    return session->kind == SESSION_HTTP && deadline_ms > limit_ms ? limit_ms : deadline_ms;
}

/* Stalls the session until that is so, or the time is over; the network offers the command again
 * after every turn. */
static bool waits_on(struct session *session, bool is_enough, int64_t timeout_ms)
{
    uint64_t now_ms = executor_now_ms(session->executor);
    bool is_overdue = session_waits_for(session, WAIT_REPLICAS) && now_ms >= session->wait.until_ms;
    bool is_in_exec = session->requests_count > 0; /* which cannot wait */
    bool may_grow = !forward_is_on(session);
    if (!is_enough && !is_overdue && !is_in_exec && may_grow) {
        copies_watch(session->executor->replica);
        (void)session_wait_begin(session, WAIT_REPLICAS,
                                 find_deadline_ms(session, now_ms, timeout_ms));
        return true;
    }
    session_wait_end(session);
    return false;
}

/* Ends a client's WAIT or WAITAOF. False: it is in neither. */
static bool unblock_wait(struct session *session, bool is_error)
{
    if (!session_waits_for(session, WAIT_REPLICAS)) {
        return false;
    }
    session->wait.until_ms = 1; /* long ago */
    session->wait.is_aborted = is_error;
    return true;
}

/* Replies with the error of CLIENT UNBLOCK ... ERROR, if that has ended the wait. */
static bool was_aborted(struct session *session)
{
    bool is_aborted = session_waits_for(session, WAIT_REPLICAS) && session->wait.is_aborted;
    if (is_aborted) {
        session_wait_end(session);
        reply_error(&session->reply, "UNBLOCKED client unblocked via CLIENT UNBLOCK");
    }
    return is_aborted;
}

enum execute_result node_wait(struct session *session, const struct slice *arguments,
                              uint32_t arguments_count)
{
    (void)arguments_count;
    int64_t wanted;
    int64_t timeout_ms;
    if (was_aborted(session) || !parse_wait(session, arguments + 1, &wanted, &timeout_ms)) {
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
    if (was_aborted(session) || !parse_wait(session, arguments + 2, &wanted, &timeout_ms)) {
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

enum execute_result node_client_unblock(struct session *session, const struct slice *arguments,
                                        uint32_t arguments_count)
{
    bool is_error = arguments_count == 4 && slice_is_word(arguments[3], "error");
    int64_t id;
    if (arguments_count > 4) {
        node_refuse_subcommand(session, "CLIENT", arguments[1]);
    } else if (arguments_count == 4 && !is_error && !slice_is_word(arguments[3], "timeout")) {
        reply_error(&session->reply, "ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
    } else if (!number_parse_int64(arguments[2], &id)) {
        reply_error(&session->reply, "ERR value is not an integer or out of range");
    } else {
        struct session *found = id < 1 ? NULL : node_find_client(session->executor, (uint64_t)id);
        reply_integer(&session->reply, found != NULL && (blocked_unblock(found, is_error) ||
                                                         unblock_wait(found, is_error)));
    }
    return EXECUTE_TAKEN;
}
