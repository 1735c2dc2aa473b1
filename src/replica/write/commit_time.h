/* commit_time.h -- estimates how long an entry takes to be flushed and committed on an idle log.
 *
 * Write windows grow with this time (write_window.h). It must not include any queue, because a
 * longer queue would then widen the windows, which would lengthen the queue again. Each measured
 * entry gives two bounds. Its whole time is the upper bound. The lower bound is the part of that
 * time which the bytes before it do not explain, even on a very slow disk. The estimate changes
 * only to stay between them.
 */
#ifndef QUORUM_REPLICA_WRITE_COMMIT_TIME_H
#define QUORUM_REPLICA_WRITE_COMMIT_TIME_H

#include <stdint.h>

struct raft_persist;
struct replica;

/* All zero at first. */
struct commit_time {
    uint64_t ms;       /* the estimate */
    uint64_t lower_ms; /* the previous entry's lower bound */
    uint64_t index;    /* of the entry that is being measured; 0: none */
    uint64_t begun_ms;
    uint64_t ahead_bytes; /* the most that this entry can wait for, including itself */
    uint64_t later_bytes; /* appended after it */
};

/* Call this after each step of Raft, with the write that the step has asked for. */
void commit_time_note_step(struct replica *replica, const struct raft_persist *persist);

#endif
