/* forward_joint.h -- private: the runs of several clients, merged into one call for each shard.
 *
 * Validated reads have one phase, READ, and each succeeds or fails by itself. Runs with shared
 * locks become one transaction:
 *
 *     LOCK     every shard stores its part of each run
 *     DECIDE   the home commits, runs its own parts, and has the others run theirs (sequencer.h)
 *     FINISH   this node waits for their replies
 *
 * A run ends as soon as its own shards have answered. It is then in forwarder.ended_runs, and
 * borrows from its joint.
 *
 * An origin has only two undecided joints until they are full. Runs that need a slow shard are
 * merged apart from the others. A write to one shard that meets a shared lock takes one too.
 * A script's lock has the script's own shard as its home, so that it runs in the commit.
 * Numbered writes always take exclusive locks.
 */
#ifndef QUORUM_CLIENT_FORWARD_FORWARD_JOINT_H
#define QUORUM_CLIENT_FORWARD_FORWARD_JOINT_H

#include "client/forward/forward_internal.h"

/* No shard counts as slow before its LOCK has taken this long. */
enum { JOINT_SLOW_MS = 100 };

struct joint_member {
    struct run *run; /* NULL: it has ended */
    uint64_t shards; /* a bit for each */
};

struct joint_share {
    uint32_t shard;
    bool is_done;
    struct open_call *lock;
    struct open_call *finish; /* or its READ */
    struct large_replies large;
};

struct joint {
    bool is_joint; /* true: see struct run */
    struct list link;
    struct executor *executor;
    struct call_origin origin;
    enum run_phase phase;
    bool queues;
    uint32_t home;
    uint32_t awaited;
    /* The oldest version of the users by which this node has checked a part with CALL_IS_PERMITTED,
     * plus 1, or 0 if there is no such part. A home with newer users refuses the decision. */
    uint64_t definitions;
    uint64_t begun_ms;
    uint64_t locked_ms;
    uint64_t deadline_ms;
    uint64_t grace_ms; /* run_begin_try */
    struct open_call *decision;
    struct joint_member *members;
    uint32_t members_count;
    uint32_t shares_count;
    struct joint_share shares[]; /* in the order of their shards */
};

/* ---- joint_choice.c ---- */

/* Whether a shard can be the home of a shared lock now. */
bool joint_can_decide(struct replica *replica, uint32_t shard);
/* Whether a planned run is to be started by joint_add_run. */
bool joint_takes(const struct run *run);
/* Starts it, or keeps it for joint_merge_runs. */
void joint_add_run(struct run *run);
/* Starts as many of the kept runs as the limit on undecided joints allows. */
void joint_merge_runs(struct executor *executor);

/* ---- forward_joint.c ---- */

/* Takes over the members, which agree in form, home, queues and is_read. */
void joint_start(struct executor *executor, struct joint_member *members, uint32_t count);
/* One of its calls has been answered. True: it is over. */
bool joint_note_answer(struct joint *joint, uint64_t excused_ms);
/* Whether a call has timed out after the decision was sent. */
bool joint_is_in_doubt(const struct joint *joint);
/* A run has ended without waiting for its joint, if it has one. */
void joint_drop_run(struct run *run);
void joint_destroy(struct joint *joint);

#endif
