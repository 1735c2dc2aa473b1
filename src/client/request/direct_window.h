/* direct_window.h -- private: backpressure (client/backpressure.h) for writes without calls. */
#ifndef QUORUM_CLIENT_REQUEST_DIRECT_WINDOW_H
#define QUORUM_CLIENT_REQUEST_DIRECT_WINDOW_H

#include <stdbool.h>

struct admitted;
struct executor;
struct session;

enum window_verdict {
    WINDOW_ADMITS,
    WINDOW_HOLDS,     /* The session is touched when its turn comes. */
    WINDOW_TIMES_OUT, /* Nothing has committed for request-timeout. */
};

/* Holds a write while the window or the memory for pending writes is full. This is its last check,
 * because it uses up the connection's turn. */
enum window_verdict direct_window_check(struct session *session, const struct admitted *write);

/* Wakes as many connections as the window has room for. True: call it again soon, because they may
 * leave some of that room unused. */
bool direct_window_turn(struct executor *executor);

#endif
