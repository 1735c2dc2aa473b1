/* shard_cut.h -- a leader's part in the consistent cut of a backup of all shards.
 *
 * The client asks every shard's leader to hold its log. When all have answered, it lets them
 * resume, and each confirms that it has appended nothing meanwhile and still leads. All shards then
 * stood still at one instant, and each has begun a snapshot of exactly that state. A hold is not
 * replicated and may break at any time; the client then tries again.
 *
 *     PREPARED --> SETTLING --> DRAINING --> HELD --> RESUMED --> FIXED
 *
 * A transaction across shards is half done only while its home has a record of the decision. So no
 * shard is held with such a record, and the locks in a cut belong to transactions that have not
 * committed. To get there under load, the client first lets all shards settle: each defers further
 * commits by a step in its log, and waits until its records are gone. Any leader that has no use
 * for the deferral ends it.
 *
 * A shard with no disk space for its log cannot finish its open transactions or save a snapshot.
 * The client replays that shard's committed log instead, and completes half-done transactions in
 * its own copies of the shards. A linearizable read confirms that the shard has committed nothing
 * since the HOLD step.
 *
 * The cut belongs to the backup of replica/snapshot/snapshot.h, and must be ended with it.
 */
#ifndef QUORUM_REPLICA_SHARD_SHARD_CUT_H
#define QUORUM_REPLICA_SHARD_SHARD_CUT_H

#include <stdbool.h>
#include <stdint.h>

struct replica;

enum cut_phase {
    CUT_NONE,
    CUT_PREPARED, /* no new snapshot begins */
    CUT_SETTLING, /* no transaction across shards commits */
    CUT_DRAINING, /* the leader appends nothing, and waits until its log is applied */
    CUT_HELD,     /* the snapshot has begun */
    CUT_RESUMED,  /* a read round is confirming the leadership */
    CUT_FIXED,
    CUT_BROKEN,
};

struct shard_cut {
    enum cut_phase phase;
    bool is_blocked; /* full disks block the log */
    uint64_t term;
    uint64_t index;
    uint64_t round;
    uint64_t defer_index; /* of the step that defers commits; 0: there is none */
    uint64_t until_ms;    /* of settling, then of the hold, then of the wait for the client */
};

/* ---- For the client's commands ---- */

enum cut_answer { CUT_ANSWER_WAIT, CUT_ANSWER_DONE, CUT_ANSWER_BROKEN };

/* Call each of these after every turn, for as long as it answers CUT_ANSWER_WAIT. */

/* Gets a running snapshot out of the way, so that the hold is short. */
enum cut_answer shard_cut_prepare(struct replica *replica);
/* Prepares if need be. Once it is done, all transactions that committed here are finished. */
enum cut_answer shard_cut_settle(struct replica *replica);
/* Prepares if need be. Once it is done, the applied state is that of the cut. */
enum cut_answer shard_cut_hold(struct replica *replica);
/* The same with records of decisions, which stay for as long as a participant is lost. The client
 * has to complete these transactions in its copies. */
enum cut_answer shard_cut_hold_unsettled(struct replica *replica);
/* Once it is done, the backup gets a copy of the cut, unless the phase becomes CUT_BROKEN. */
enum cut_answer shard_cut_resume(struct replica *replica);

enum cut_phase shard_cut_phase(const struct replica *replica);
bool shard_cut_is_blocked(const struct replica *replica);
void shard_cut_end(struct replica *replica);

/* ---- For the replica ---- */

/* Whether this shard must not commit a transaction across shards now. This is replicated state. */
bool shard_cut_defers_commits(const struct replica *replica);
bool shard_cut_holds_log(const struct replica *replica);
bool shard_cut_delays_snapshot(const struct replica *replica);
void shard_cut_turn(struct replica *replica);

#endif
