/* readers_join.c -- adds a session to a read round. It is separate from readers.c, which frees
 * sessions, so that code which runs when a session closes can use it without a call cycle.
 */
#include "client/executor_internal.h"
#include "client/request/readers.h"

uint64_t readers_join(struct session *session)
{
    struct executor *executor = session->executor;
    uint64_t round = replica_join_round(executor->replica);
    if (session->round_joined != round) {
        struct reader reader = {
            .session = session, .round = round, .joined_ms = executor_now_ms(executor)};
        session->round_joined = round;
        session_reference(session);
        buf_append(&executor->readers->queue, &reader, sizeof(reader));
    }
    return round;
}
