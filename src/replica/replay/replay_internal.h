/* replay_internal.h -- what the files of this directory share. */
#ifndef QUORUM_REPLICA_REPLAY_REPLAY_INTERNAL_H
#define QUORUM_REPLICA_REPLAY_REPLAY_INTERNAL_H

#include "replica/replay/replay.h"

struct replay {
    struct replica *replica;
    struct replica_host host;
    struct replay_store store;
    void *job_context;
};

/* Runs a job with work_do, or resumes the one that has paused. The job finds its context with
 * replay_job_context. */
void replay_work(struct replay *replay, bool (*job)(struct replica *replica), void *context);
void *replay_job_context(const struct replica *replica);

#endif
