/* notify.c -- from the tape to subscribers: see notify.h. */
#include "client/pubsub/notify.h"

#include "client/absences.h"
#include "client/blocking/blocked.h"
#include "client/executor_internal.h"
#include "client/forward/forward_events.h"
#include "client/log_gap.h"
#include "client/pubsub/held_news.h"
#include "client/pubsub/notify_sections.h"
#include "client/pubsub/pubsub.h"
#include "client/pubsub/tracking.h"
#include "client/scripting/trace.h"
#include "replica/call/calls.h"
#include "replica/shard/shard_events.h"

enum { TAPE_KEEP_BYTES = 64 * 1024 };

static uint64_t count_receivers(void *context, bool is_sharded, struct slice channel)
{
    struct executor *executor = context;
    return pubsub_receivers(executor->pubsub, executor->fanout, is_sharded, channel);
}

/* ---- What the keyspace tells ---- */

static void tell_tracking(struct executor *executor, enum keyspace_event event, struct slice key)
{
    if (event == KEYSPACE_FOUND || event == KEYSPACE_MISSED) {
        tracking_note_read(executor, key);
    } else if (event == KEYSPACE_CHANGED || event == KEYSPACE_EXPIRED) {
        tracking_note_change(executor, key, event == KEYSPACE_EXPIRED);
    }
}

static bool are_changes_given(const struct executor *executor)
{
    const struct replica *replica = executor->replica;
    return ((shard_events_asked(replica) | shard_events_wanted(replica)) & NOTIFY_CHANGED) != 0;
}

static void on_keyspace_event(void *context, enum keyspace_event event, uint32_t database,
                              struct slice key)
{
    static const struct {
        uint32_t class;
        const char *name;
    } rows[] = {[KEYSPACE_EXPIRED] = {NOTIFY_EXPIRED, "expired"},
                [KEYSPACE_ADDED] = {NOTIFY_NEW, "new"},
                [KEYSPACE_MISSED] = {NOTIFY_KEY_MISS, "keymiss"},
                [KEYSPACE_FIELDS_EXPIRED] = {NOTIFY_HASH, "hexpired"},
                [KEYSPACE_EMPTIED] = {NOTIFY_GENERIC, "del"},
                [KEYSPACE_STREAM_GONE] = {NOTIFY_READY, ""}};
    struct executor *executor = context;
    if (database >= LIMIT_DATABASES) {
        return; /* no client gets there */
    }
    if (event == KEYSPACE_SWAPPED) {
        absences_look_again(executor, database);
        return;
    }
    if (executor->tracking->clients_count > 0) {
        tell_tracking(executor, event, key);
    }
    if ((event == KEYSPACE_CHANGED || event == KEYSPACE_EXPIRED) && are_changes_given(executor)) {
        const struct news news = {
            .kind = NEWS_SHARD_CHANGE, .flag = event == KEYSPACE_EXPIRED, .key = key};
        if (!held_news_hold(executor->held_news, &news)) {
            forward_events_give_change(executor, key, news.flag);
        }
    }
    if (event == KEYSPACE_FOUND || event == KEYSPACE_CHANGED) {
        return; /* these have no class */
    }
    if (event == KEYSPACE_ADDED) {
        absences_note_added(executor, database, key);
    } else if (event == KEYSPACE_MISSED) {
        trace_miss(calls_trace_of_misses(executor->replica), database, key);
    }
    command_events_put(&executor->events, rows[event].class, database,
                       slice_of_string(rows[event].name), key);
}

/* ---- Listening ---- */

struct command_events *notify_listen(struct executor *executor)
{
    struct command_events *events = &executor->events;
    /* A forwarded command that will block needs the events from its first try on. */
    const uint32_t forwarded = shard_events_asked(executor->replica) |
                               (shard_events_wanted(executor->replica) & BLOCKED_CLASSES);
    events->wanted = forwarded;
    if (executor->blocked->clients_count > 0) {
        events->wanted |= BLOCKED_CLASSES;
    }
    if (executor->pubsub->subscriptions_count > 0) {
        events->wanted |= NOTIFY_MESSAGE | NOTIFY_SHARD_MESSAGE | executor->notify_classes;
    }
    bool are_absences_watched = executor->absent->names.count > 0;
    bool are_caches_told = executor->tracking->clients_count > 0;
    if (are_caches_told) {
        events->wanted |= NOTIFY_ALL_READY;
    }
    events->count_receivers = count_receivers;
    events->context = executor;
    bool is_keyspace_heard =
        are_absences_watched || are_caches_told || executor->blocked->groups_count > 0 ||
        (forwarded & (NOTIFY_READY | NOTIFY_CHANGED)) != 0 ||
        calls_trace_of_misses(executor->replica) != NULL ||
        (events->wanted &
         (NOTIFY_EXPIRED | NOTIFY_NEW | NOTIFY_KEY_MISS | NOTIFY_HASH | NOTIFY_GENERIC)) != 0;
    struct keyspace *keyspace = replica_keyspace(executor->replica);
    keyspace_set_listener(keyspace, is_keyspace_heard ? on_keyspace_event : NULL, executor);
    keyspace_journal_observe(keyspace, notify_section, executor);
    return events->wanted == 0 ? NULL : events;
}

void notify_options_changed(struct executor *executor)
{
    uint32_t classes = replica_options(executor->replica)->notify_classes;
    bool is_any = (classes & (NOTIFY_KEYSPACE | NOTIFY_KEYEVENT)) != 0;
    executor->notify_classes = is_any ? classes & ~(NOTIFY_KEYSPACE | NOTIFY_KEYEVENT) : 0;
}

/* ---- Handing out ---- */

/* A name like __keyspace@0__:key, with its message. */
static void publish_event(struct executor *executor, const char *prefix,
                          const struct command_event *event)
{
    bool is_by_key = prefix[0] == 's';
    struct buf channel = {0};
    buf_append_format(&channel, "__key%s@%u__:", prefix, (unsigned)event->database);
    buf_append_slice(&channel, is_by_key ? event->key : event->name);
    pubsub_publish(executor->pubsub, executor->fanout, false, buf_slice(&channel),
                   is_by_key ? event->name : event->key);
    buf_deinit(&channel);
}

void notify_publish(struct executor *executor, const struct command_event *event)
{
    uint32_t classes = replica_options(executor->replica)->notify_classes;
    if ((event->class & (NOTIFY_MESSAGE | NOTIFY_SHARD_MESSAGE)) != 0) {
        pubsub_publish(executor->pubsub, executor->fanout, event->class == NOTIFY_SHARD_MESSAGE,
                       event->key, event->name);
    } else if ((event->class & executor->notify_classes) != 0 &&
               executor->pubsub->subscriptions_count > 0) {
        if ((classes & NOTIFY_KEYSPACE) != 0) {
            publish_event(executor, "space", event);
        }
        if ((classes & NOTIFY_KEYEVENT) != 0) {
            publish_event(executor, "event", event);
        }
    }
}

void notify_hand_out(struct executor *executor)
{
    struct command_events *events = &executor->events;
    struct bytes_reader tape = bytes_reader_of(buf_slice(&events->tape));
    struct command_event event;
    if (bytes_left(&tape) > 0) {
        forward_events_give(executor);
    }
    while (command_events_next(&tape, &event)) {
        if (event.class == NOTIFY_ALL_READY) {
            tracking_note_all_changed(executor);
        } else {
            notify_publish(executor, &event);
        }
    }
    if (events->has_overflowed) {
        events->has_overflowed = false;
        tracking_note_all_changed(executor);
        log_gap_close_listeners(executor,
                                "one command produced more messages than a node can buffer");
    }
    buf_clear_and_shrink(&events->tape, TAPE_KEEP_BYTES);
    tracking_hand_out(executor);
}
