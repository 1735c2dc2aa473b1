/* shard_events_follow.c -- follows the events of all other shards: see shard_events.h. */
#include "base/min_max.h"
#include "replica/shard/shards_internal.h"

enum {
    /* The answer to a renewal also shows whether the last message was lost. */
    RENEW_MS = 250,
    /* The least time between two requests to send again. */
    REPEAT_MS = 50,
    /* After this time without an answer, nobody waits for a shard, and all its nodes are asked. */
    PATIENCE_MS = 1000,
    SILENT_MS = 3000,
};

/* The header of a SHARD_MESSAGE_EVENTS. */
struct span {
    uint64_t from;
    uint64_t to;
    uint64_t flags;
    uint32_t classes;
    uint64_t since[EVENT_CLASS_BITS];
};

static bool is_followed(const struct shards *shards, uint32_t shard)
{
    return shards->state.standing == SHARD_MEMBER && shard != shards->state.number &&
           shards->catalog->shards[shard].exists;
}

/* ---- What is wanted ---- */

static void change_classes(struct replica *replica, uint32_t classes)
{
    struct event_follower *follower = &replica->shards->follower;
    for (uint32_t shard = 0; shard < LIMIT_SHARDS; shard++) {
        struct event_link *link = &follower->links[shard];
        if (follower->classes == 0) {
            *link = (struct event_link){.heard_ms = replica->now_ms};
        }
        bool is_late = link->classes != follower->classes;
        link->asked_ms = is_late && link->is_silent ? link->asked_ms : replica->now_ms;
        link->classes &= classes;
        link->due_ms = replica->now_ms;
    }
    follower->catalog_version = follower->classes == 0 ? 0 : follower->catalog_version;
    follower->classes = classes;
    follower->due_ms = replica->now_ms;
}

void shard_events_want(struct replica *replica, uint32_t classes)
{
    struct event_follower *follower = &replica->shards->follower;
    for (uint32_t rest = classes; rest != 0; rest &= rest - 1) {
        follower->until_ms[__builtin_ctz(rest)] = replica->now_ms + SHARD_EVENTS_LINGER_MS;
    }
    if ((classes & ~follower->classes) != 0) {
        change_classes(replica, follower->classes | classes);
    }
}

uint32_t shard_events_wanted(const struct replica *replica)
{
    return replica->shards->follower.classes;
}

uint64_t shard_events_awaited_until_ms(const struct replica *replica, uint32_t classes)
{
    const struct shards *shards = replica->shards;
    uint64_t until_ms = 0;
    for (uint32_t shard = 0; shard < LIMIT_SHARDS; shard++) {
        const struct event_link *link = &shards->follower.links[shard];
        if (is_followed(shards, shard) && (classes & ~link->classes) != 0) {
            until_ms = max_u64(until_ms, link->asked_ms + PATIENCE_MS);
        }
    }
    return until_ms;
}

bool shard_events_are_heard(const struct replica *replica, uint32_t shard, uint32_t classes)
{
    const struct event_link *link = &replica->shards->follower.links[shard];
    return (classes & ~link->classes) == 0 && !link->is_silent;
}

/* ---- Messages that come ---- */

void shard_event_follower_receive(struct replica *replica, const struct shard_message *message)
{
    struct event_follower *follower = &replica->shards->follower;
    if (follower->classes != 0 && buf_size(&follower->received) < EVENT_BYTES_MAX) {
        bytes_put_varint(&follower->received, message->from);
        bytes_put_slice(&follower->received, message->body);
    }
}

static bool read_span(struct bytes_reader *reader, struct span *span)
{
    span->from = bytes_get_varint(reader);
    span->to = bytes_get_varint(reader);
    span->flags = bytes_get_varint(reader);
    span->classes = (uint32_t)bytes_get_varint(reader);
    for (uint32_t bit = 0; bit < EVENT_CLASS_BITS; bit++) {
        span->since[bit] = (span->classes >> bit & 1) != 0 ? bytes_get_varint(reader) : UINT64_MAX;
    }
    return !reader->bad;
}

/* The classes of which the sender has every event after an index. */
static uint32_t complete_after(const struct span *span, uint64_t index)
{
    uint32_t classes = 0;
    for (uint32_t bit = 0; bit < EVENT_CLASS_BITS; bit++) {
        classes |= (uint32_t)(span->since[bit] <= index) << bit;
    }
    return classes;
}

static void lose(struct replica *replica, const struct shard_listener *listener, uint32_t shard,
                 uint32_t classes)
{
    struct event_link *link = &replica->shards->follower.links[shard];
    if (classes != 0) {
        link->classes &= ~classes;
        link->asked_ms = replica->now_ms;
        listener->note_break(listener->context, (struct shard_place){shard, link->position},
                             SHARD_BREAK_LOST, classes);
    }
}

static void begin(struct replica *replica, const struct shard_listener *listener, uint32_t shard,
                  const struct span *span)
{
    struct event_follower *follower = &replica->shards->follower;
    struct event_link *link = &follower->links[shard];
    uint32_t classes = complete_after(span, span->to) & follower->classes & ~link->classes;
    bool is_late = replica->now_ms >= link->asked_ms + PATIENCE_MS;
    link->classes |= classes;
    if (classes != 0) {
        replica_signal(replica, SIGNAL_SHARD_REPLY);
    }
    if (classes != 0 && (span->flags & EVENTS_WITHOUT_SLOTS) == 0) {
        listener->note_break(listener->context, (struct shard_place){shard, span->to},
                             is_late ? SHARD_BREAK_BEGUN_LATE : SHARD_BREAK_BEGUN, classes);
    }
}

static void take_message(struct replica *replica, const struct shard_listener *listener,
                         uint32_t shard, struct slice body)
{
    struct event_link *link = &replica->shards->follower.links[shard];
    struct bytes_reader reader = bytes_reader_of(body);
    struct span span;
    /* A node that lacks a class has missed a renewal. */
    if (!link->exists || !read_span(&reader, &span) || (link->classes & ~span.classes) != 0) {
        return;
    }
    if (span.to < link->position && link->is_silent && (span.flags & EVENTS_FROM_LEADER) != 0) {
        lose(replica, listener, shard, link->classes); /* quorumctl recover has cut the log */
        link->position = 0;
    }
    if (span.to < link->position) {
        return;
    }
    if (link->position != 0 && span.from > link->position) {
        /* On a busy link, this message may be older than the last request to send again. */
        if (replica->now_ms >= link->missed_ms + shard_lag_ms(replica, shard, NULL)) {
            link->has_missed = true;
            link->due_ms = min_u64(link->due_ms, link->sent_ms + REPEAT_MS);
        }
        return;
    }
    lose(replica, listener, shard, link->classes & ~complete_after(&span, link->position));
    struct shard_place place = {.shard = shard};
    struct command_event event;
    while (shard_event_record_next(&reader, &place.index, &event)) {
        if (place.index > link->position && (event.class & link->classes) != 0) {
            listener->hear(listener->context, place, &event);
        }
    }
    link->position = span.to;
    link->heard_ms = replica->now_ms;
    link->is_silent = false;
    begin(replica, listener, shard, &span);
}

static void follow_catalog(struct replica *replica, const struct shard_listener *listener)
{
    struct shards *shards = replica->shards;
    shards->follower.catalog_version = shards->catalog->version;
    for (uint32_t shard = 0; shard < LIMIT_SHARDS; shard++) {
        struct event_link *link = &shards->follower.links[shard];
        const struct shard_id *id = &shards->catalog->shards[shard].id;
        bool exists = is_followed(shards, shard);
        const uint64_t replaced = shards_replacement(replica, shard).generation;
        const bool is_same_shard = exists && shard_id_equals(&link->id, id);
        if (link->exists == exists && (!exists || (is_same_shard && link->replaced == replaced))) {
            continue;
        }
        if (link->exists) {
            listener->note_break(listener->context, (struct shard_place){shard, 0},
                                 is_same_shard ? SHARD_BREAK_LOST : SHARD_BREAK_REMOVED,
                                 link->classes);
        }
        *link = (struct event_link){.exists = exists,
                                    .id = *id,
                                    .replaced = replaced,
                                    .asked_ms = replica->now_ms,
                                    .heard_ms = replica->now_ms};
    }
}

void shard_events_take(struct replica *replica, const struct shard_listener *listener)
{
    struct shards *shards = replica->shards;
    struct event_follower *follower = &shards->follower;
    if (follower->classes == 0 || shards->catalog == NULL) {
        return;
    }
    if (follower->catalog_version != shards->catalog->version) {
        follow_catalog(replica, listener);
    }
    struct bytes_reader messages = bytes_reader_of(buf_slice(&follower->received));
    while (bytes_left(&messages) > 0) {
        uint32_t shard = (uint32_t)bytes_get_varint(&messages);
        take_message(replica, listener, shard, bytes_get_slice(&messages));
    }
    buf_clear_and_shrink(&follower->received, EVENT_KEEP_BYTES);
    for (uint32_t shard = 0; shard < LIMIT_SHARDS; shard++) {
        struct event_link *link = &follower->links[shard];
        if (link->exists && !link->is_silent &&
            replica->now_ms >= link->heard_ms + SILENT_MS + shard_lag_ms(replica, shard, NULL)) {
            link->is_silent = true;
            listener->note_break(listener->context, (struct shard_place){shard, link->position},
                                 SHARD_BREAK_SILENT, link->classes);
        }
    }
}

/* ---- Renewals ---- */

static void renew(struct replica *replica, uint32_t shard)
{
    struct shards *shards = replica->shards;
    struct event_link *link = &shards->follower.links[shard];
    /* While a script is paused, messages wait here unread. */
    bool asks_all =
        !replica_is_paused(replica) &&
        replica->now_ms >= link->heard_ms + PATIENCE_MS + shard_lag_ms(replica, shard, NULL);
    buf_clear_and_shrink(&shards->body, EVENT_KEEP_BYTES);
    bytes_put_varint(&shards->body, shards->follower.classes);
    bytes_put_varint(&shards->body, link->position);
    bytes_put_varint(&shards->body, (link->has_missed ? FOLLOW_HAS_MISSED : 0u) |
                                        (asks_all ? FOLLOW_ASKS_ALL : 0u));
    shard_send_begin(replica, SHARD_MESSAGE_FOLLOW, shard, buf_slice(&shards->body));
    shard_send_to_nodes(replica, shard);
    link->missed_ms = link->has_missed ? replica->now_ms : link->missed_ms;
    link->has_missed = false;
    link->sent_ms = replica->now_ms;
    link->due_ms = replica->now_ms + RENEW_MS;
}

static void take_follower_turn(struct replica *replica)
{
    struct event_follower *follower = &replica->shards->follower;
    uint32_t classes = follower->classes;
    for (uint32_t rest = classes; rest != 0; rest &= rest - 1) {
        if (follower->until_ms[__builtin_ctz(rest)] <= replica->now_ms) {
            classes &= ~(1u << __builtin_ctz(rest));
        }
    }
    if (classes != follower->classes) {
        change_classes(replica, classes);
    }
    follower->due_ms = replica->now_ms + RENEW_MS;
    for (uint32_t shard = 0; shard < LIMIT_SHARDS; shard++) {
        if (is_followed(replica->shards, shard)) {
            if (follower->links[shard].due_ms <= replica->now_ms) {
                renew(replica, shard);
            }
            follower->due_ms = min_u64(follower->due_ms, follower->links[shard].due_ms);
        }
    }
    if (classes == 0) {
        buf_deinit(&follower->received);
    }
}

bool shard_events_turn(struct replica *replica)
{
    if (replica->shards->follower.classes != 0) {
        take_follower_turn(replica);
    }
    return shard_event_source_turn(replica);
}

uint64_t shard_events_due_ms(const struct replica *replica)
{
    const struct event_follower *follower = &replica->shards->follower;
    return follower->classes == 0 ? UINT64_MAX : follower->due_ms;
}
