/* pace.h -- private: when a leader cuts the next entry.
 *
 * DESIGN. An entry costs two flushes and half a dozen wake-ups, whatever is in it. While the leader
 * writes one entry, commands gather for the next. They never wait for a network: that would add
 * half a round trip to every write.
 *
 * If the followers are so near that a commit takes hardly longer than the leader's own fsync, the
 * commands also wait for the commit, unless it is late. The next entry is then cut one turn after
 * the commit, so that it includes the next commands of the first clients that were answered.
 *
 * If the followers are distant, entries keep a small fraction of a commit's time between them. The
 * appends in flight would otherwise run out early in each round trip, and later writes would wait.
 *
 * Throughput is lower if the entry is cut earlier, and also if the leader waits for the clients
 * that it has answered to send their next commands.
 */
#ifndef QUORUM_REPLICA_WRITE_PACE_H
#define QUORUM_REPLICA_WRITE_PACE_H

#include <stdbool.h>
#include <stdint.h>

#include "replica/time/recent_min.h"

struct replica;

/* All zero at first. */
struct pace {
    uint64_t index;       /* of the entry whose commit is measured; 0: none */
    uint64_t proposed_us; /* when it was proposed */
    uint64_t commit_us;   /* what the last one that was measured took */
    bool is_persisted;    /* the measured entry is on the leader's disk */
    bool is_committed;
    struct recent_min disk;   /* from the proposal to the leader's fsync */
    struct recent_min commit; /* from the proposal to the commit */
    bool is_held;             /* what has gathered waits for it */
    bool is_answering;        /* it does so for the next turn: the last commit is being answered */
    uint64_t cut_us;          /* when the last entry was cut */
    bool has_backlog;         /* that cut left commands behind, which do not wait */
    uint64_t spread_until_ms; /* when the next cut is allowed; 0: it does not wait for that */
};

/* Whether the next entry waits until this one is on the leader's disk. It does not once the
 * followers have overtaken that disk, because they are a majority without it. */
bool pace_awaits_disk(const struct replica *replica, uint64_t index);

/* Whether the gathered commands wait: until pace_deadline_ms at most, or for the next turn, which
 * must come at once if is_answering. Call it once a turn, unless pace_awaits_disk. */
bool pace_holds(struct replica *replica);

/* Raft was stepped: measures the fsync and the commit. */
void pace_note_step(struct replica *replica);

/* An entry was cut, and is the log's last one. */
void pace_note_cut(struct replica *replica);

/* When the gathered commands stop waiting; UINT64_MAX: they do not wait. */
uint64_t pace_deadline_ms(const struct replica *replica);

#endif
