/* log_gap.c -- see log_gap.h. */
#include "client/log_gap.h"

#include "base/logger.h"
#include "client/absences.h"
#include "client/blocking/blocked.h"
#include "client/executor_internal.h"
#include "client/pubsub/pubsub.h"
#include "client/pubsub/tracking.h"
#include "client/stats/monitor.h"

/* A RESP2 connection that only receives the invalidations of another one misses nothing. */
static bool misses_messages(const struct session *session)
{
    uint32_t count = pubsub_count(session, PUBSUB_CHANNEL) + pubsub_count(session, PUBSUB_SHARD);
    struct slice channel;
    bool only_tracks = count == 1 && pubsub_first(session, PUBSUB_CHANNEL, &channel) &&
                       slice_equals(channel, SLICE_LITERAL("__redis__:invalidate"));
    return session_monitors(session) || (count > 0 && !only_tracks);
}

/* The client still receives the messages from before the gap, and none from after it. A client that
 * waits for a reply is closed at once, because its wait may have no end. */
void log_gap_close_listener(struct session *session)
{
    tracking_stop(session);
    pubsub_leave(session);
    monitor_end(session);
    if (session->requests_count > 0 || session->is_stalled || session->write_ticket.is_waiting) {
        session_kill(session);
    } else {
        session->is_closing = true;
        session_touch(session);
    }
}

void log_gap_close_listeners(struct executor *executor, const char *reason)
{
    uint32_t closed = 0;
    for (struct list *link = executor->sessions.next; link != &executor->sessions;
         link = link->next) {
        struct session *session = LIST_MEMBER(link, struct session, link);
        if (session->kind != SESSION_SENTINEL && misses_messages(session)) {
            log_gap_close_listener(session);
            closed++;
        }
    }
    log_gap_report(closed, reason);
}

void log_gap_report(uint32_t closed, const char *reason)
{
    if (closed > 0) {
        logger_log(LOGGER_NOTICE,
                   "closing the connections of subscribers and monitors (%u): %s, so they have "
                   "missed messages and must reconnect",
                   closed, reason);
    }
}

void log_gap_notify(void *context)
{
    struct executor *executor = context;
    for (struct list *link = executor->sessions.next; link != &executor->sessions;
         link = link->next) {
        absences_note_gap(LIST_MEMBER(link, struct session, link)->transaction);
    }
    blocked_forget_pops(executor->blocked);
    log_gap_close_listeners(executor,
                            "this node skipped Raft log entries by installing a snapshot");
}
