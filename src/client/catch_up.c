/* catch_up.c -- see catch_up.h. */
#include "client/catch_up.h"

#include "client/executor_internal.h"
#include "replica/quarantine.h"

static bool needs_round(const struct session *session)
{
    const struct replica *replica = session->executor->replica;
    bool is_in_exec = session->requests_count > 0; /* which has every earlier write */
    return !session_waits(session) && !is_in_exec && !session->is_local_reader &&
           replica_raft_status(replica)->leader != RAFT_ID_NONE &&
           !replica_is_state_missing(replica) && replica_quarantined(replica) == NULL &&
           !replica_is_paused(replica);
}

bool catch_up_holds(struct session *session)
{
    struct replica *replica = session->executor->replica;
    if (needs_round(session)) {
        (void)session_wait_begin(session, WAIT_CATCH_UP, WAIT_NO_DEADLINE);
        session->wait.round = replica_join_round(replica);
    }
    if (!session_waits_for(session, WAIT_CATCH_UP)) {
        return false;
    }
    if (replica_round_state(replica, session->wait.round) == REPLICA_ROUND_WAITS) {
        return true;
    }
    session_wait_end(session);
    return false;
}
