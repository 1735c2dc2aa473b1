/* shard_news.c -- see shard_news.h. */
#include "client/shard/shard_news.h"

#include "client/absences.h"
#include "client/blocking/blocked.h"
#include "client/executor_internal.h"
#include "client/forward/forward_events.h"
#include "client/log_gap.h"
#include "client/node_commands.h"
#include "client/pubsub/fanout.h"
#include "client/pubsub/pubsub.h"
#include "client/pubsub/tracking.h"
#include "replica/shard/shard_identity.h"
#include "replica/shard/shards.h"

static void deliver(void *context, struct slice channel, struct slice message)
{
    struct executor *executor = context;
    fanout_renew(executor->fanout);
    pubsub_publish(executor->pubsub, executor->fanout, false, channel, message);
}

static bool has_left(const struct executor *executor, struct slice key)
{
    return shards_is_excluded(executor->replica) ||
           !slot_set_has(&shards_state(executor->replica)->owned, hash_slot(key));
}

void shard_news_turn(struct executor *executor)
{
    shards_take_published(executor->replica, deliver, executor);
    if (executor->slot_losses_seen == shards_losses(executor->replica)) {
        return;
    }
    const struct slot_set *slots = shards_lost_slots(executor->replica, executor->slot_losses_seen);
    executor->slot_losses_seen = shards_losses(executor->replica);
    if (slots == NULL) {
        tracking_note_all_changed(executor);
    } else {
        uint32_t shard = shards_state(executor->replica)->number;
        forward_note_floor(executor, shard, replica_shown_index(executor->replica));
        tracking_tell_slots_moved(executor, shard, slots);
    }
    blocked_doubt(executor, LIMIT_DATABASES);
    if (shards_state(executor->replica)->standing == SHARD_REMOVED) {
        log_gap_close_listeners(executor, "this shard was removed");
    } else if (shard_identity_rejection(executor->replica) != REJECTION_NONE) {
        log_gap_close_listeners(executor, "the other shards have rejected this node");
    }
    for (struct list *link = executor->sessions.next; link != &executor->sessions;
         link = link->next) {
        struct session *session = LIST_MEMBER(link, struct session, link);
        absences_note_gap(session->transaction);
        /* No invalidation of another shard arrives any more. A closed client empties its cache. */
        if (shards_is_excluded(executor->replica) && forward_is_wanted(session) &&
            (session->tracking->is_on || pubsub_count(session, PUBSUB_CHANNEL) > 0)) {
            log_gap_close_listener(session);
        }
        if (!forward_is_on(session)) {
            node_sunsubscribe_where(session, has_left);
        }
        blocked_redirect_where(session, has_left);
    }
}
