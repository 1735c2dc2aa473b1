/* loop_standby.h -- a thread that runs the event loop while the main thread hangs in a disk write.
 *
 * The main thread writes small log entries itself, because waking another thread takes as long as
 * a fast disk. It cannot know that the disk is about to hang. It therefore releases the loop for
 * each write, and the standby takes the loop over if the write lasts 10 to 20 ms. Only one of the
 * two runs the loop at a time, so the loop's code needs no locks, but it must not keep state in
 * thread-local variables.
 */
#ifndef QUORUM_SERVER_LOOP_STANDBY_H
#define QUORUM_SERVER_LOOP_STANDBY_H

#include <stdbool.h>

struct loop_standby;

struct loop_standby_calls {
    /* Runs one iteration, in the standby. False: the loop has ended. */
    bool (*iterate)(void *context);
    /* Ends the wait of that iteration. The main thread calls it without holding the loop. */
    void (*interrupt)(void *context);
    void *context;
};

/* NULL: the thread cannot be started (logged). loop_standby_close accepts NULL. */
struct loop_standby *loop_standby_open(const struct loop_standby_calls *calls);
void loop_standby_close(struct loop_standby *standby);

/* For the main thread, outside of event callbacks. In between, it must not touch what belongs to
 * the loop. loop_standby_reclaim returns whether the standby has run the loop meanwhile. */
void loop_standby_release(struct loop_standby *standby);
bool loop_standby_reclaim(struct loop_standby *standby);

#endif
