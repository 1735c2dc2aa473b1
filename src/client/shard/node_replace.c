/* node_replace.c -- QUORUM REPLACE-SHARD: the requests of replica/shard/shard_replace.h. */
#include "client/node_commands.h"

#include "base/number.h"
#include "client/executor_internal.h"
#include "replica/shard/shard_replace.h"

#define ERROR_DATA "ERR the data is malformed. Use the quorumctl of this node's version"

static enum execute_result refuse(struct session *session, const char *error)
{
    session_wait_end(session);
    reply_error(&session->reply, error);
    return EXECUTE_TAKEN;
}

/* Frees the bytes. */
static enum execute_result answer(struct session *session, struct buf *bytes)
{
    session_wait_end(session);
    reply_bulk(&session->reply, buf_slice(bytes));
    buf_deinit(bytes);
    return EXECUTE_TAKEN;
}

static enum execute_result report(struct session *session, uint32_t lost, uint64_t maxmemory_bytes)
{
    struct buf bytes = {0};
    shard_replace_put_report(session->executor->replica, lost, maxmemory_bytes, &bytes);
    return answer(session, &bytes);
}

static enum execute_result take_step(struct session *session, uint32_t lost, struct slice bytes)
{
    struct replica *replica = session->executor->replica;
    const struct raft_status *status = replica_raft_status(replica);
    struct shard_request *wait = &session->wait.shard_request;
    const uint64_t now_ms = executor_now_ms(session->executor);
    (void)session_wait_begin(session, WAIT_SHARD_REQUEST,
                             now_ms + replica_options(replica)->request_timeout_ms);
    if (wait->index == 0) {
        char text[SHARD_REPLACE_REFUSAL_BYTES];
        struct bytes_reader reader = bytes_reader_of(bytes);
        struct shard_step step;
        const char *refusal = shard_step_decode(&reader, &step) != RESULT_OK
                                  ? ERROR_DATA
                                  : shard_replace_find_refusal(replica, &step, text);
        if (refusal != NULL) {
            return refuse(session, refusal);
        }
        if (shard_replace_propose(replica, &step)) {
            wait->index = status->last_index;
            wait->term = status->term;
        }
    } else if (wait->term == status->term && replica_applied_index(replica) >= wait->index) {
        return report(session, lost, 0);
    }
    return now_ms < session->wait.until_ms
               ? EXECUTE_STALLED
               : refuse(session, "TRYAGAIN the step was not committed in time. Send it again");
}

enum execute_result node_quorum_replace_shard(struct session *session,
                                              const struct slice *arguments,
                                              uint32_t arguments_count)
{
    (void)arguments_count;
    struct replica *replica = session->executor->replica;
    const struct slice data = arguments[4];
    const bool is_report = slice_is_word(arguments[2], "report");
    const bool is_step = slice_is_word(arguments[2], "step");
    const bool is_greeting = slice_is_word(arguments[2], "greet");
    uint64_t lost = 0;
    uint64_t maxmemory_bytes = 0;
    if (!(is_report || is_step || is_greeting || slice_is_word(arguments[2], "definitions")) ||
        !number_parse_uint64(arguments[3], &lost) || lost >= LIMIT_SHARDS ||
        (is_report && !number_parse_uint64(data, &maxmemory_bytes))) {
        return refuse(session, "ERR syntax error. This command is for quorumctl shard replace");
    }
    if (!shard_replace_is_led(replica)) {
        return refuse(session, "TRYAGAIN this node is not the leader of its shard");
    }
    if (replica_is_paused(replica)) {
        return refuse(session, "TRYAGAIN this node is running a long command");
    }
    if (is_report) {
        return report(session, (uint32_t)lost, maxmemory_bytes);
    }
    if (is_step) {
        return take_step(session, (uint32_t)lost, data);
    }
    if (is_greeting) {
        return shard_replace_greet(replica, data) ? report(session, (uint32_t)lost, 0)
                                                  : refuse(session, ERROR_DATA);
    }
    struct buf step = {0};
    return shard_replace_put_definitions(replica, data, &step) ? answer(session, &step)
                                                               : refuse(session, ERROR_DATA);
}
