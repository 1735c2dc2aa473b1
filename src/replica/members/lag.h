/* lag.h -- how far this node is behind in time, and whether the cluster can rely on it.
 *
 * The messages that reach a follower over a slow link are old, so they do not show its lag. Twice
 * a second it therefore probes the leader with a ReadIndex request, which every version answers. A
 * leader answers its own probes with its commit index. A probe is done when the node has stored and
 * applied that index. The lag is the age of the oldest probe that is not done, whether the link,
 * the disk or a command delays it. No clocks are compared.
 *
 * Members announce their lag, and only the excess over the best other voter counts. A load that
 * slows all nodes alike therefore leaves none behind. A node falls behind when the excess stays
 * above half of request-timeout, and has caught up at a quarter. A sudden backlog takes longer to
 * work off than its age shows. With an excess above that quarter, the node therefore falls behind
 * at once if its probes finish too slowly to end the backlog well within request-timeout. After a
 * start or a long interruption, a follower also counts as behind until a probe is done.
 */
#ifndef QUORUM_REPLICA_MEMBERS_LAG_H
#define QUORUM_REPLICA_MEMBERS_LAG_H

#include <stdbool.h>
#include <stdint.h>

struct raft_message;
struct replica;

enum { LAG_PROBES_MAX = 64, LAG_TEXT_BYTES = 160, LAG_NOT_GAINING = -1, LAG_NO_ESTIMATE = -2 };

struct lag_probe {
    uint64_t sent_ms;
    uint64_t context; /* of the next read round, whose answer also serves */
    uint64_t index;   /* UINT64_MAX until it is answered */
};

/* The work that was left at one time: bytes during a snapshot's transfer, and otherwise entries. */
struct lag_backlog {
    uint64_t at_ms;
    uint64_t lag_ms;
    uint64_t size;
    uint64_t snapshot_index; /* 0: the size counts entries */
    uint32_t phase;          /* enum receive_phase */
};

/* Zeroed memory is valid. */
struct lag {
    struct lag_probe probes[LAG_PROBES_MAX]; /* oldest first */
    uint32_t probes_count;
    uint64_t probed_ms;
    uint64_t probed_term;    /* 0: the next probe is due at once */
    uint64_t interrupted_ms; /* Earlier probes do not show that the node has caught up. */
    uint64_t done_ms;        /* when the newest probe that is done was sent */
    uint64_t advanced_ms;    /* since when the node has been working on the oldest probe */
    uint64_t took_ms;        /* how long it worked on the previous probe */
    uint64_t last_index;     /* of the log */
    uint64_t appended_ms;    /* when that index last changed */
    uint64_t leader_index;   /* the newest answer */
    uint64_t behind_at_ms;   /* when the excess will have lasted too long; 0: there is none */
    uint64_t log_at_ms;
    bool is_measured; /* a probe was done since the start or the last long interruption */
    bool is_behind;
    struct lag_backlog backlogs[2]; /* the estimate starts from the first, which is older */
    int64_t seconds_left;
};

struct lag_report {
    bool is_behind;
    bool is_fetching_state; /* a snapshot is on its way, or the node's own state is unusable */
    uint64_t ms;
    uint64_t entries;          /* known to be committed, and not both stored and applied */
    uint32_t snapshot_percent; /* received so far */
    const char *step;          /* once all has arrived, "verified" or "loaded"; otherwise NULL */
    uint32_t step_percent;
    /* Until the snapshot's current step ends, or else until the node has caught up. It is 0 unless
     * the node is behind, and may be LAG_NOT_GAINING or LAG_NO_ESTIMATE. */
    int64_t seconds_left;
};

/* Call it once a turn, after applying. */
void lag_turn(struct replica *replica);

/* Takes every READ_REPLY, because Raft discards those that take longer than an election timeout. */
void lag_on_read_reply(struct replica *replica, const struct raft_message *message);

/* The link to the leader is new, so the last probe may be lost. */
void lag_probe_again(struct replica *replica);

/* Whether there is a leader, and no probe has waited half of request-timeout for its answer. */
bool lag_is_leader_answering(const struct replica *replica);

struct lag_report lag_report(const struct replica *replica);

/* Describes the progress of a node that is behind. */
void lag_describe(const struct lag_report *report, char out[LAG_TEXT_BYTES]);

/* Whether a member, which may be this node, is known to be unable to stand in for another one. */
bool lag_is_member_behind(const struct replica *replica, uint64_t id);

/* Whether another member lags by half a second or more. A joining member always lags, because it is
 * promoted otherwise. */
bool lag_is_member_lagging(const struct replica *replica, uint64_t id);

#endif
