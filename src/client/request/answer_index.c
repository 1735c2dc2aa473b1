/* answer_index.c -- see answer_index.h. */
#include "client/request/answer_index.h"

#include <stdio.h>

#include "base/number.h"
#include "client/node_commands.h"

static void refuse(const struct session *session, char refusal[ANSWER_INDEX_REFUSAL_BYTES])
{
    const struct replica *replica = session->executor->replica;
    const struct raft_status *status = replica_raft_status(replica);
    unsigned long long least = session->least_index;
    if (status->leader != RAFT_ID_NONE && status->last_index < least) {
        (void)snprintf(refusal, ANSWER_INDEX_REFUSAL_BYTES,
                       "ERR the Raft log has no entry %llu, it ends at %llu. An index is valid "
                       "only in the cluster that returned it",
                       least, (unsigned long long)status->last_index);
    } else {
        (void)snprintf(refusal, ANSWER_INDEX_REFUSAL_BYTES,
                       "TRYAGAIN this node has applied the Raft log up to index %llu, not yet "
                       "%llu. Try again, or use another node",
                       (unsigned long long)replica_shown_index(replica), least);
    }
}

enum answer_index_state answer_index_look(struct session *session,
                                          char refusal[ANSWER_INDEX_REFUSAL_BYTES])
{
    const struct replica *replica = session->executor->replica;
    uint64_t now_ms = executor_now_ms(session->executor);
    if (session->least_index <= replica_shown_index(replica)) {
        session_wait_end(session);
        return ANSWER_INDEX_SHOWN;
    }
    if (session_waits_for(session, WAIT_INDEX) && now_ms >= session->wait.until_ms) {
        session_wait_end(session);
        refuse(session, refusal);
        return ANSWER_INDEX_MISSED;
    }
    (void)session_wait_begin(session, WAIT_INDEX,
                             now_ms + replica_options(replica)->request_timeout_ms);
    session->wait.target = session->least_index;
    return ANSWER_INDEX_WAITS;
}

uint64_t session_answered_index(const struct session *session)
{
    return session->answered_index;
}

enum execute_result node_client_index(struct session *session, const struct slice *arguments,
                                      uint32_t arguments_count)
{
    if (arguments_count == 2) {
        reply_integer(&session->reply, (int64_t)session->answered_index);
    } else if (arguments_count > 3) {
        node_refuse_subcommand(session, "CLIENT", arguments[1]);
    } else {
        int64_t index;
        if (number_parse_int64(arguments[2], &index) && index >= 0) {
            session->least_index = (uint64_t)index;
            reply_ok(&session->reply);
        } else {
            reply_error(&session->reply, "ERR index is not an integer or out of range");
        }
    }
    return EXECUTE_TAKEN;
}
