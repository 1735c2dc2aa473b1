/* refusal.c -- see refusal.h. */
#include "client/request/refusal.h"

#include "client/executor_internal.h"
#include "replica/resources/disk_stall.h"

const char *refusal_find_reason(struct replica *replica)
{
    struct replica_status status;
    replica_get_status(replica, &status);
    if (replica_is_data_dropped(replica)) {
        return ERROR_STATE_MISSING;
    }
    if (disk_stall_effect(replica) != STALL_NONE) {
        return disk_stall_find_refusal(replica, STALL_WRITES);
    }
    if (status.raft.leader == RAFT_ID_NONE) {
        return replica_options(replica)->is_unconfigured && status.raft.term == 0 ? ERROR_NO_LEADER
                   ". " REPLICA_UNCONFIGURED_HINT
                                                                                  : ERROR_NO_LEADER;
    }
    if (replica_is_paused(replica) && !replica_is_cut_off(replica)) {
        return "CLUSTERDOWN A long script or command kept this node busy for longer than "
               "request-timeout; nothing was done: try again";
    }
    return status.raft.leader == status.raft.id
               ? "CLUSTERDOWN This node is the leader, but could not reach a majority or was busy "
                 "for longer than request-timeout; nothing was done: try again"
               : "CLUSTERDOWN This node did not receive the leader's response or log entries for "
                 "this request within request-timeout; nothing was done: try again";
}
