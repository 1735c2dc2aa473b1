/* forward_events.c -- the events that this node needs, gives and hears: see forward_events.h. */
#include "client/forward/forward_events.h"

#include <stdio.h>

#include "client/blocking/blocked.h"
#include "client/executor_internal.h"
#include "client/log_gap.h"
#include "client/pubsub/fanout.h"
#include "client/pubsub/notify.h"
#include "client/pubsub/pubsub.h"
#include "client/pubsub/tracking.h"
#include "replica/shard/shard_events.h"
#include "replica/shard/shards.h"

/* Well within SHARD_EVENTS_LINGER_MS. */
enum { LOOK_MS = 1000 };

#define TRACKING_CLASSES (NOTIFY_CHANGED | NOTIFY_ALL_READY)
/* Misses travel in the traces of calls, because reads have no place in the log. */
#define NOTIFICATION_CLASSES NOTIFY_WRITES

static bool is_sharded(const struct executor *executor)
{
    return shards_catalog(executor->replica) != NULL && calls_are_needed(executor->replica);
}

/* ---- What sessions listen to ---- */

/* Whether a channel, or one that a pattern matches, can be that of a keyspace notification. */
static bool is_for_notifications(enum pubsub_kind kind, struct slice name)
{
    const struct slice prefix = SLICE_LITERAL("__key");
    size_t same = 0;
    while (same < name.size && same < prefix.size && name.bytes[same] == prefix.bytes[same]) {
        same++;
    }
    return same == prefix.size || (kind == PUBSUB_PATTERN && same < name.size &&
                                   memchr("*?[\\", name.bytes[same], 4) != NULL);
}

/* The classes that a session would listen to if the node published these notifications. */
static uint32_t classes_of(const struct session *session, uint32_t notifications)
{
    uint32_t classes = session->tracking->is_on ? TRACKING_CLASSES : 0;
    classes |= pubsub_count(session, PUBSUB_SHARD) > 0 ? NOTIFY_SHARD_MESSAGE : 0;
    if (notifications != 0 && pubsub_has_channel(session, is_for_notifications)) {
        classes |= notifications & NOTIFICATION_CLASSES;
    }
    return classes != 0 && forward_is_on(session) ? classes : 0;
}

static uint32_t classes_of_all(const struct executor *executor, uint32_t notifications)
{
    uint32_t classes = 0;
    if (executor->pubsub->subscriptions_count == 0 && executor->tracking->clients_count == 0) {
        return 0;
    }
    for (struct list *link = executor->sessions.next; link != &executor->sessions;
         link = link->next) {
        classes |= classes_of(LIST_MEMBER(link, struct session, link), notifications);
    }
    return classes;
}

void forward_events_want(struct executor *executor, uint32_t classes)
{
    if ((classes & ~shard_events_wanted(executor->replica) & NOTIFY_READY) != 0) {
        blocked_doubt(executor, LIMIT_DATABASES);
    }
    shard_events_want(executor->replica, classes);
}

static uint32_t classes_of_setting(const struct executor *executor, const struct slice *arguments,
                                   uint32_t arguments_count)
{
    uint32_t classes = 0;
    for (uint32_t i = 2; i + 1 < arguments_count; i += 2) {
        if (slice_is_word(arguments[i], "notify-keyspace-events") &&
            command_events_parse_classes(arguments[i + 1], &classes)) {
            return classes_of_all(executor, classes);
        }
    }
    return 0;
}

static uint32_t classes_of_command(const struct session *session, const struct command *command,
                                   const struct slice *arguments, uint32_t arguments_count)
{
    enum pubsub_kind kind = command->id == COMMAND_PSUBSCRIBE ? PUBSUB_PATTERN : PUBSUB_CHANNEL;
    if (command->id == COMMAND_CONFIG_SET) {
        return classes_of_setting(session->executor, arguments, arguments_count);
    }
    if (!forward_is_on(session)) {
        return 0;
    }
    if (command_has(command, TRAIT_SHARD_CHANNEL)) {
        return NOTIFY_SHARD_MESSAGE;
    }
    if (command->id == COMMAND_CLIENT_TRACKING) {
        return slice_is_word(arguments[2], "on") ? TRACKING_CLASSES : 0;
    }
    for (uint32_t i = 1; i < arguments_count; i++) {
        if (is_for_notifications(kind, arguments[i])) {
            return session->executor->notify_classes & NOTIFICATION_CLASSES;
        }
    }
    return 0;
}

bool forward_events_hold(struct session *session, const struct command *command,
                         const struct slice *arguments, uint32_t arguments_count)
{
    struct executor *executor = session->executor;
    const bool listens = command_has(command, TRAIT_MAY_WANT_EVENTS);
    /* A command that waits for something else has passed already. */
    if (!listens || (session_waits(session) && !session_waits_for(session, WAIT_EVENTS))) {
        return false;
    }
    uint32_t classes =
        is_sharded(executor) ? classes_of_command(session, command, arguments, arguments_count) : 0;
    forward_events_want(executor, classes);
    const uint64_t until_ms = shard_events_awaited_until_ms(executor->replica, classes);
    if (until_ms <= executor_now_ms(executor)) {
        session_wait_end(session);
        return false;
    }
    if (session->requests_count == 0) {
        (void)session_wait_begin(session, WAIT_EVENTS, WAIT_NO_DEADLINE);
        session_wake_by(session, until_ms);
    }
    return true;
}

/* ---- This shard's events ---- */

static struct shard_place own_place(const struct executor *executor)
{
    return (struct shard_place){.shard = shards_state(executor->replica)->number,
                                .index = replica_shown_index(executor->replica)};
}

void forward_events_give_change(struct executor *executor, struct slice key, bool has_expired)
{
    uint64_t changer = has_expired ? 0 : calls_applied_client(executor->replica);
    uint8_t name[sizeof(changer)];
    bytes_set_u64(name, changer);
    shard_events_record(
        executor->replica,
        &(struct command_event){.class = NOTIFY_CHANGED,
                                .name = slice_of(name, changer == 0 ? 0 : sizeof(name)),
                                .key = key});
    if ((shard_events_wanted(executor->replica) & NOTIFY_CHANGED) != 0) {
        forward_note_change(executor, own_place(executor), key, changer);
    }
}

void forward_events_give(struct executor *executor)
{
    struct replica *replica = executor->replica;
    uint32_t wanted = shard_events_wanted(replica);
    uint32_t classes = shard_events_asked(replica) | wanted;
    if (classes == 0) {
        return;
    }
    struct bytes_reader tape = bytes_reader_of(buf_slice(&executor->events.tape));
    struct command_event event;
    struct buf supply = {0};
    while (command_events_next(&tape, &event)) {
        if ((event.class & classes) == NOTIFY_READY) {
            blocked_describe_event(executor, &event, &supply);
        }
        shard_events_record(replica, &event);
        if ((event.class & wanted) == NOTIFY_READY) {
            blocked_take_event(executor, own_place(executor).shard, &event);
        } else if ((event.class & wanted) == NOTIFY_ALL_READY) {
            blocked_doubt(executor, event.database);
        }
    }
    buf_deinit(&supply);
    if (executor->events.has_overflowed) {
        shard_events_note_gap(replica);
        blocked_doubt(executor, LIMIT_DATABASES);
    }
}

/* ---- Those of other shards ---- */

static void hear(void *context, struct shard_place place, const struct command_event *event)
{
    struct executor *executor = context;
    if (event->class == NOTIFY_READY) {
        blocked_take_event(executor, place.shard, event);
    } else if (event->class == NOTIFY_CHANGED) {
        uint64_t changer =
            event->name.size == sizeof(uint64_t) ? bytes_read_u64(event->name.bytes) : 0;
        forward_note_change(executor, place, event->key, changer);
        tracking_note_foreign_change(executor, event->key, forward_find_changer(executor, changer),
                                     forward_is_overtaken(executor, place));
    } else if (event->class == NOTIFY_ALL_READY && event->database == LIMIT_DATABASES) {
        struct bytes_reader reader = bytes_reader_of(event->key);
        struct slot_set slots;
        slot_set_decode(&reader, &slots);
        forward_note_floor(executor, place.shard, place.index);
        if (reader.bad) {
            tracking_tell_shard_changed(executor, place.shard);
        } else {
            tracking_tell_slots_moved(executor, place.shard, &slots);
        }
        blocked_doubt(executor, event->database);
    } else if (event->class == NOTIFY_ALL_READY) {
        /* FLUSHALL has an event for each database. */
        const struct forward_changes *changes = &executor->forward_events->changes[place.shard];
        if (changes->floor != place.index || changes->cells != NULL) {
            forward_note_floor(executor, place.shard, place.index);
            tracking_tell_shard_changed(executor, place.shard);
        }
        blocked_doubt(executor, event->database);
    } else {
        fanout_renew(executor->fanout);
        executor->pubsub->admits = forward_is_on;
        notify_publish(executor, event);
        executor->pubsub->admits = NULL;
    }
}

static void close_subscribers(struct executor *executor, uint32_t shard, uint32_t classes)
{
    uint32_t closed = 0;
    for (struct list *link = executor->sessions.next; link != &executor->sessions;
         link = link->next) {
        struct session *session = LIST_MEMBER(link, struct session, link);
        if ((classes_of(session, executor->notify_classes) & classes & ~TRACKING_CLASSES) != 0) {
            log_gap_close_listener(session);
            closed++;
        }
    }
    char reason[64];
    (void)snprintf(reason, sizeof(reason), "events of shard %u did not reach this node", shard);
    log_gap_report(closed, reason);
}

static void note_break(void *context, struct shard_place place, enum shard_break kind,
                       uint32_t classes)
{
    struct executor *executor = context;
    bool has_begun = kind == SHARD_BREAK_BEGUN || kind == SHARD_BREAK_BEGUN_LATE;
    if (place.index == 0) { /* the next indexes may be those of another log */
        executor->forward_events->changes[place.shard].read_index = 0;
    }
    if ((classes & NOTIFY_CHANGED) != 0) {
        forward_note_floor(executor, place.shard, place.index);
        tracking_tell_shard_changed(executor, place.shard);
    }
    if ((classes & NOTIFY_READY) != 0 && (has_begun || kind == SHARD_BREAK_REMOVED)) {
        blocked_doubt(executor, LIMIT_DATABASES);
    }
    if (kind == SHARD_BREAK_LOST || kind == SHARD_BREAK_BEGUN_LATE) {
        close_subscribers(executor, place.shard, classes);
    }
}

void forward_events_take(struct executor *executor)
{
    if (shard_events_wanted(executor->replica) != 0) {
        shard_events_take(executor->replica, &(struct shard_listener){executor, hear, note_break});
        tracking_hand_out(executor);
    }
}

/* ---- Turns ---- */

bool forward_events_turn(struct executor *executor)
{
    struct forward_events *events = executor->forward_events;
    const struct shard_catalog *catalog = shards_catalog(executor->replica);
    uint64_t now_ms = executor_now_ms(executor);
    if (catalog != NULL &&
        (now_ms >= events->look_ms || catalog->version != events->catalog_version)) {
        events->look_ms = now_ms + LOOK_MS;
        events->catalog_version = catalog->version;
        if (is_sharded(executor)) {
            forward_events_want(executor, classes_of_all(executor, executor->notify_classes));
        }
        if (executor->blocked->forwarded_count > 0) {
            forward_events_want(executor, BLOCKED_CLASSES);
            blocked_announce(executor);
        }
    }
    return shard_events_turn(executor->replica);
}

uint64_t forward_events_due_ms(const struct executor *executor)
{
    return shard_events_due_ms(executor->replica);
}
