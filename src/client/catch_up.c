/* catch_up.c -- see catch_up.h. */
#include "client/catch_up.h"

#include "client/blocking/followers.h"
#include "client/executor_internal.h"
#include "command/admin/cluster_options.h"
#include "replica/quarantine/quarantine.h"

static bool needs_round(const struct session *session)
{
    const struct replica *replica = session->executor->replica;
    bool follows_write = session->requests_count > 0; /* in EXEC, or catch_up_comes_in_turn */
    return !session_waits(session) && !follows_write && !session->is_local_reader &&
           replica_raft_status(replica)->leader != RAFT_ID_NONE &&
           !replica_is_state_missing(replica) && replica_quarantined(replica) == NULL &&
           !replica_is_paused(replica);
}

bool catch_up_holds(struct session *session)
{
    struct replica *replica = session->executor->replica;
    if (needs_round(session)) {
        (void)session_wait_begin(session, WAIT_CATCH_UP, WAIT_NO_DEADLINE);
        session->wait.target = replica_join_round(replica);
    }
    if (!session_waits_for(session, WAIT_CATCH_UP)) {
        return false;
    }
    if (replica_round_state(replica, session->wait.target) == REPLICA_ROUND_WAITS) {
        return true;
    }
    session_wait_end(session);
    return false;
}

bool catch_up_is_for_options(const struct slice *arguments, uint32_t arguments_count)
{
    for (uint32_t i = 2; i < arguments_count; i++) {
        if (cluster_options_level_of_name(arguments[i]) != 0) {
            return true;
        }
    }
    return false;
}

bool catch_up_comes_in_turn(const struct session *session)
{
    /* As for an attached read, the entry of an unsent write follows every acknowledged one. */
    return session->is_local_reader ||
           (session->writes_count > 0 && !followers_may_wait(session->followers) &&
            !replica_has_sent(session->executor->replica, session->write_batch));
}
