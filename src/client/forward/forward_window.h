/* forward_window.h -- private: backpressure (client/backpressure.h) for runs that write.
 *
 * Each shard has its own window, so that a slow one does not hold up the others. A run belongs to
 * the shard of its first command. Commands that span shards use one of a few further windows,
 * chosen by their set of shards. With more such windows, their sum would flood a slow shard.
 */
#ifndef QUORUM_CLIENT_FORWARD_FORWARD_WINDOW_H
#define QUORUM_CLIENT_FORWARD_FORWARD_WINDOW_H

#include "base/limits.h"
#include "client/backpressure.h"

struct forwarder;
struct run;

enum { SPANNING_WINDOWS = 7, FORWARD_WINDOWS = LIMIT_SHARDS + SPANNING_WINDOWS };

struct shard_window {
    struct write_window window;
    struct write_queue queue;
    uint64_t charged_ms; /* when the newest run began */
    bool is_failing;     /* A run has timed out or found no shard since the last commit. */
    struct list charges; /* the oldest first */
};

/* What a session's run takes of a window. */
struct window_charge {
    struct list link;
    struct shard_window *of; /* NULL: the run is too small to count */
    struct window_sample sample;
    uint64_t begun_ms;
    bool has_waited;
};

void forward_window_init(struct forwarder *forwarder);

/* Whether the session's next run has to wait. Otherwise the caller must begin that run. */
bool forward_window_holds(struct session *session);

/* Whether the session's commands are waiting for a window. */
bool forward_window_is_awaited(const struct session *session);

/* Fails the session's commands if they are waiting for a window. */
void forward_window_abandon(struct session *session);

/* Charge a planned run to its window before it sends its calls, and release it when it ends. */
void forward_window_charge(const struct run *run);
void forward_window_release(const struct run *run);

/* Charges a run's effects to its window. A short command such as COPY can send large values, whose
 * size is known only once it holds its locks. Returns false if the window is full or has a queue.
 * The run must then unlock, and its next try waits. */
bool forward_window_admits_effects(const struct run *run);

/* Whether a lent command may run now that it has its keys. False: other scripts have already made
 * this turn long, so the run must unlock, and its next try is charged to its window. */
bool forward_window_admits_pass(const struct run *run);

/* Calls start for waiting sessions while their windows have room. */
void forward_window_turn(struct executor *executor, void (*start)(struct session *session));

#endif
