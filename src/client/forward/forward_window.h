/* forward_window.h -- private: backpressure (client/backpressure.h) for runs that write.
 *
 * Each shard has two windows: one for runs that need only that shard, and one for runs that span
 * shards. A spanning run uses the window of its first shard, unless another of its shards is much
 * slower. It changes windows when that changes, so a slow shard fills only its own windows. One
 * window for each set of shards would not do, because their sum would flood a slow shard.
 *
 * forward_window.c chooses the window and makes runs wait. window_charge.c counts the bytes in
 * flight.
 */
#ifndef QUORUM_CLIENT_FORWARD_FORWARD_WINDOW_H
#define QUORUM_CLIENT_FORWARD_FORWARD_WINDOW_H

#include "base/limits.h"
#include "client/backpressure.h"

struct forwarder;
struct run;

enum { FORWARD_WINDOWS = 2 * LIMIT_SHARDS };

struct shard_window {
    struct write_window window;
    struct write_queue queue;
    uint64_t charged_ms; /* when the newest run began */
    bool is_full;
    bool is_failing;     /* A run has timed out or found no shard since the last commit. */
    struct list charges; /* the oldest first */
};

/* What a session's run takes of a window. */
struct window_charge {
    struct list link;
    struct shard_window *of; /* NULL: the run is too small to count, or is not planned yet */
    uint64_t first_shards;   /* a bit for each shard of the first command */
    uint64_t shards;         /* a bit for each shard of all its commands */
    struct window_sample sample;
    uint64_t begun_ms;
    bool has_waited;
};

void forward_window_init(struct forwarder *forwarder);

/* Whether the session's next run has to wait. Otherwise the caller must begin that run. */
bool forward_window_holds(struct session *session);

/* Charges a planned run to its window before it sends its calls. Returns false if a slot move has
 * cost the run its turn. The run must then end, and its next try waits. */
bool forward_window_charge(const struct run *run);

/* Charges a run's effects to its window. A short command such as COPY can send large values, whose
 * size is known only once it holds its locks. Returns false if the window is full or has a queue.
 * The run must then unlock, and its next try waits. */
bool forward_window_admits_effects(const struct run *run);

/* Whether a lent command may run now that it has its keys. False: other scripts have already made
 * this turn long, so the run must unlock, and its next try is charged to its window. */
bool forward_window_admits_pass(const struct run *run);

/* Calls start for waiting sessions while their windows have room. */
void forward_window_turn(struct executor *executor, void (*start)(struct session *session));

/* ---- window_charge.c ---- */

/* Begins or ends counting charge.sample.bytes against charge.of. Ending twice is harmless. */
void window_charge_begin(struct forwarder *forwarder, struct window_charge *charge);
void window_charge_end(struct forwarder *forwarder, struct window_charge *charge);

/* Ends the charge of a run that is over, and adapts its window to the time that it took. */
void window_charge_release(const struct run *run);

/* Whether a waiting run may begin, because the window has room or a probe is due. */
bool window_charge_may_begin(const struct replica *replica, const struct shard_window *shard);

#endif
