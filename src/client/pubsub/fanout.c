/* fanout.c -- see fanout.h. */
#include "client/pubsub/fanout.h"

#include "base/logger.h"
#include "client/executor_internal.h"

/* An output may always grow to this size, so that one large client does not cost all small ones
 * their connections. */
enum { SMALL_OUTPUT_BYTES = 16 * 1024 };

bool fanout_has_memory(const struct session *session, size_t bytes)
{
    const struct buf *output = &session->output;
    if (session->is_killed) {
        return false; /* its memory may not be counted any more */
    }
    return buf_size(output) + bytes <= SMALL_OUTPUT_BYTES ||
           output->tail + bytes <= output->capacity ||
           !executor_clients_are_too_large(session->executor);
}

void fanout_close(struct session *session)
{
    /* Unlike session_kill, this leaves the client's memory counted while it is still allocated. */
    if (!session->is_killed) {
        session->is_killed = true;
        session->executor->fanout->closed_count++;
        session_touch(session);
    }
}

void fanout_end_turn(struct executor *executor)
{
    struct fanout *fanout = executor->fanout;
    if (fanout->closed_count > 0) {
        logger_log(LOGGER_NOTICE,
                   "closing the connections of listening clients (%u): their messages need more "
                   "memory or work than this node allows. Send fewer or smaller messages at once, "
                   "or spread the clients over more nodes",
                   fanout->closed_count);
        fanout->closed_count = 0;
    }
    fanout_renew(fanout);
}
