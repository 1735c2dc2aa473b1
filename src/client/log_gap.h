/* log_gap.h -- private: what happens to clients when their node skips log entries.
 *
 * A node that installs a snapshot never applies the entries that the snapshot covers.
 *
 *     subscribers, MONITOR        are closed here, because they would miss messages silently
 *     WATCH of an absent key      makes EXEC fail (absences.h); other watches compare indexes
 *     change feeds                receive "gap" and are closed (change_feed.h)
 *     Redis replicas              are closed, and sync again (export.h)
 *     CLIENT TRACKING             invalidates all keys (tracking.h)
 *     blocked clients             look at their keys again (blocked.h)
 *     subscribers of Sentinel     miss nothing: their events do not come from the log
 */
#ifndef QUORUM_CLIENT_LOG_GAP_H
#define QUORUM_CLIENT_LOG_GAP_H

#include <stdint.h>

struct executor;
struct session;

/* Closes the subscribers and monitors, which have missed messages, and logs the reason. */
void log_gap_close_listeners(struct executor *executor, const char *reason);

/* The two halves of that, for a caller that knows which sessions have missed messages. */
void log_gap_close_listener(struct session *session);
void log_gap_report(uint32_t closed, const char *reason);

/* The audience's skip_entries. context is the executor. */
void log_gap_notify(void *context);

#endif
