/* stall_news.c -- see stall_news.h. */
#include "client/stall_news.h"

#include "client/blocking/blocked.h"
#include "client/executor_internal.h"
#include "client/log_gap.h"
#include "client/pubsub/change_feed.h"
#include "client/pubsub/tracking.h"
#include "replica/resources/disk_stall.h"

void stall_news_turn(struct executor *executor)
{
    bool was_stalled = executor->is_disk_stalled;
    executor->is_disk_stalled = disk_stall_effect(executor->replica) == STALL_ALL;
    if (was_stalled || !executor->is_disk_stalled) {
        return;
    }
    tracking_note_all_changed(executor);
    log_gap_close_listeners(executor, "the disk of this node hangs");
    for (struct list *link = executor->sessions.next; link != &executor->sessions;
         link = link->next) {
        struct session *session = LIST_MEMBER(link, struct session, link);
        blocked_end_for_disk(session);
        if (change_feed_is_on(session)) {
            session_kill(session);
        }
    }
}

const char *stall_news_find_refusal(const struct executor *executor, const struct command *command)
{
    bool listens = command_has(command, TRAIT_SUBSCRIBES) || command->id == COMMAND_QUORUM_CHANGES;
    return listens ? disk_stall_find_refusal(executor->replica, STALL_ALL) : NULL;
}
