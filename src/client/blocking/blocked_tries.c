/* blocked_tries.c -- learns which keys have elements, and has their clients try: see blocked.h.
 *
 * A key's supply says how many clients try. For a key of this shard, it is looked up. For another
 * key, the last event has reported it. If events may have been missed, one client tries, and the
 * next one follows until a try finds nothing. An answer says nothing about the events that came
 * while its try was under way, so it lowers the supply only if there was none.
 */
#include "base/hash.h"
#include "base/hash_slot.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "client/blocking/blocked_client.h"
#include "client/executor_internal.h"
#include "client/forward/forward_events.h"
#include "client/request/transport.h"
#include "kv/container.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/keyspace/keyspace_slots.h"
#include "replica/shard/shards.h"

enum { LOCKED_REST_MS = 5 };

static struct blocked *blocked_of(const struct session *session)
{
    return session->executor->blocked;
}

static struct blocked_supply *supply_of(struct blocked_key *key, enum value_type type)
{
    return &key->supplies[type == VALUE_TYPE_ZSET];
}

/* How many elements can be popped from an item, which may be NULL. */
static uint64_t count_elements(const struct item *item, enum value_type *type)
{
    *type = item == NULL ? VALUE_TYPE_STRING : keyspace_item_type(item);
    return *type == VALUE_TYPE_LIST || *type == VALUE_TYPE_ZSET ? keyspace_item_facts(item).count
                                                                : 0;
}

void blocked_rest(struct blocked_client *client, uint64_t ms)
{
    client->state = BLOCKED_RESTING;
    blocked_wake_in(client, ms);
}

/* ---- Keys of this shard ---- */

bool blocked_is_here(const struct executor *executor, const struct blocked_key *key)
{
    return shards_catalog(executor->replica) == NULL ||
           slot_set_has(&shards_state(executor->replica)->owned, hash_slot(blocked_key_name(key)));
}

static void redirect_all(struct blocked_key *key)
{
    for (struct list *link = key->places.next, *next; link != &key->places; link = next) {
        next = link->next;
        blocked_redirect(LIST_MEMBER(link, struct blocked_place, link)->client,
                         blocked_key_name(key));
    }
}

/* The command has ended, so serving a key again for another of its events would change nothing. */
static void serve_once(struct executor *executor, struct blocked_key *key)
{
    struct blocked *blocked = executor->blocked;
    key->missed_serving = calls_is_locked(executor->replica, blocked_key_name(key));
    if (key->missed_serving) {
        for (struct list *link = key->places.next; link != &key->places; link = link->next) {
            struct blocked_client *client = LIST_MEMBER(link, struct blocked_place, link)->client;
            if (client->state == BLOCKED_PARKED) {
                blocked_rest(client, LOCKED_REST_MS);
            }
        }
    } else if (key->served_in != blocked->hearings) {
        key->served_in = blocked->hearings;
        blocked_look_at(blocked, key); /* which also keeps the key */
        if (keyspace_serves(replica_keyspace(executor->replica), blocked_key_name(key))) {
            blocked_streams_serve(executor, key);
        } else { /* a snapshot has brought the move, and the key only seems to be gone */
            redirect_all(key);
        }
    }
}

static void look_at_database(struct executor *executor, uint32_t database)
{
    const struct list *all = &executor->blocked->keys.all;
    for (struct list *link = all->next; link != all; link = link->next) {
        struct blocked_key *key = LIST_MEMBER(link, struct blocked_key, link);
        if (key->database == database) {
            serve_once(executor, key);
        }
    }
}

void blocked_hear(struct executor *executor)
{
    struct blocked *blocked = executor->blocked;
    struct bytes_reader tape = bytes_reader_of(buf_slice(&executor->events.tape));
    struct command_event event;
    executor->events.wanted = 0; /* what is looked up here is nobody's affair */
    if (bytes_left(&tape) == 0) {
        return;
    }
    blocked->hearings++;
    bool is_looked_at[LIMIT_DATABASES] = {false};
    for (uint32_t i = 0; i < LIMIT_DATABASES && executor->events.has_overflowed; i++) {
        blocked_note_stir(executor);
        look_at_database(executor, i);
    }
    while (command_events_next(&tape, &event)) {
        struct blocked_key *key = NULL;
        if (event.class == NOTIFY_ALL_READY && !is_looked_at[event.database]) {
            is_looked_at[event.database] = true;
            blocked_note_stir(executor);
            look_at_database(executor, event.database);
        } else if (event.class == NOTIFY_READY &&
                   (key = blocked_key_table_find(&blocked->keys, event.database, event.key)) !=
                       NULL) {
            blocked_note_stir(executor);
            serve_once(executor, key);
        }
    }
}

/* ---- Events of any shard ---- */

static uint64_t *event_cell(struct blocked *blocked, uint32_t database, struct slice name)
{
    if (blocked->event_ms == NULL) {
        blocked->event_ms = mem_alloc_zeroed(FORWARD_RECENT_CELLS, sizeof(uint64_t));
    }
    uint64_t hash = hash_bytes(blocked->keys.names.seed + database, name);
    return &blocked->event_ms[hash & (FORWARD_RECENT_CELLS - 1)];
}

void blocked_describe_event(struct executor *executor, struct command_event *event,
                            struct buf *text)
{
    enum value_type type;
    uint64_t count = count_elements(
        keyspace_peek(replica_keyspace(executor->replica), event->database, event->key), &type);
    buf_clear(text);
    bytes_put_varint(text, type);
    bytes_put_varint(text, count);
    event->name = buf_slice(text);
}

void blocked_take_event(struct executor *executor, uint32_t shard,
                        const struct command_event *event)
{
    struct blocked *blocked = executor->blocked;
    *event_cell(blocked, event->database, event->key) = executor_now_ms(executor);
    struct blocked_key *key = blocked_key_table_find(&blocked->keys, event->database, event->key);
    if (key == NULL) {
        return;
    }
    struct bytes_reader reader = bytes_reader_of(event->name);
    uint64_t type = bytes_get_varint(&reader);
    uint64_t count = bytes_get_varint(&reader);
    key->events++;
    key->is_gone = type != VALUE_TYPE_STREAM;
    if (type == VALUE_TYPE_LIST || type == VALUE_TYPE_ZSET) {
        struct blocked_supply *supply = supply_of(key, (enum value_type)type);
        /* The events of two shards come in no order. */
        supply->count = shard == supply->shard ? count : max_u64(supply->count, count);
        supply->is_unsure &= shard != supply->shard;
        supply->shard = shard;
    }
    blocked_note_stir(executor);
    blocked_look_at(blocked, key);
}

static void doubt_key(struct blocked *blocked, struct blocked_key *key)
{
    key->events++;
    for (uint32_t i = 0; i < 2; i++) {
        key->supplies[i].count = max_u64(key->supplies[i].count, 1);
        key->supplies[i].is_unsure = true;
    }
    blocked_look_at(blocked, key);
}

void blocked_doubt(struct executor *executor, uint32_t database)
{
    struct blocked *blocked = executor->blocked;
    blocked->doubt_ms = executor_now_ms(executor);
    for (struct list *link = blocked->keys.all.next; link != &blocked->keys.all;
         link = link->next) {
        struct blocked_key *key = LIST_MEMBER(link, struct blocked_key, link);
        if (key->database == database || database == LIMIT_DATABASES) {
            key->is_gone |= database != LIMIT_DATABASES;
            doubt_key(blocked, key);
        }
    }
}

void blocked_catch_up(struct blocked_place *place)
{
    const struct blocked_client *client = place->client;
    struct blocked *blocked = blocked_of(client->session);
    struct blocked_key *key = place->key;
    bool has_event = max_u64(*event_cell(blocked, key->database, blocked_key_name(key)),
                             blocked->doubt_ms) >= client->since_ms;
    key->events = max_u64(key->events, 1);
    if (client->wait.type == VALUE_TYPE_STREAM) {
        place->seen_events = key->events - has_event;
    } else if (has_event && key->added_ms >= client->since_ms) {
        doubt_key(blocked, key);
    }
    blocked_look_at(blocked, key);
}

/* The clients that need at least as many elements as this one would find too few as well. */
static void note_too_short(const struct blocked_client *client)
{
    const struct list *places = &client->tried->key->places;
    for (struct list *link = places->next; link != places; link = link->next) {
        struct blocked_place *place = LIST_MEMBER(link, struct blocked_place, link);
        if (place->client->wait.elements_min >= client->wait.elements_min) {
            place->seen_events = max_u64(place->seen_events, client->tried_events);
        }
    }
}

void blocked_note_supply(const struct blocked_client *client, bool has_taken)
{
    struct blocked_key *key = client->tried->key;
    struct blocked_supply *supply = supply_of(key, client->wait.type);
    if (client->wait.type != VALUE_TYPE_STREAM) {
        if (!has_taken && client->wait.elements_min > 1) { /* The list may serve other clients. */
            note_too_short(client);
            if (key->events == client->tried_events) {
                supply->count = min_u64(supply->count, client->wait.elements_min - 1);
            }
        } else if (key->events == client->tried_events && !has_taken) {
            *supply = (struct blocked_supply){.count = 0};
        } else if (key->events == client->tried_events && !supply->is_unsure) {
            supply->count = minus_u64(supply->count, 1);
        }
        return;
    }
    client->tried->seen_events = client->tried_events;
    /* The other consumers of the group would find nothing either. */
    for (struct list *link = key->places.next; client->transport->uses_events && !has_taken &&
                                               client->wait.group != 0 && link != &key->places;
         link = link->next) {
        struct blocked_place *place = LIST_MEMBER(link, struct blocked_place, link);
        const struct blocked_client *other = place->client;
        if (other->wait.group != 0 && slice_equals(other->arguments[other->wait.group],
                                                   client->arguments[client->wait.group])) {
            place->seen_events = max_u64(place->seen_events, client->tried_events);
        }
    }
}

/* ---- Tries ---- */

enum {
    /* Of one turn: about a millisecond's work. */
    TRIES_A_TURN = 1000,
    /* The same for what is pending, of which there may be a million. */
    LOOKS_A_TURN = 10,
};

void blocked_try(struct blocked_place *place)
{
    struct blocked_client *client = place->client;
    if (client->transport->is_held_up(client, place->key)) {
        blocked_rest(client, LOCKED_REST_MS);
        return;
    }
    struct slice *arguments = mem_alloc(client->arguments_count * sizeof(*arguments));
    uint32_t count =
        command_wait_narrow(client->command, client->arguments, client->arguments_count,
                            blocked_key_name(place->key), arguments);
    client->transport->try_again(client, arguments, count);
    mem_free(arguments);
    client->state = BLOCKED_TRYING_AGAIN;
    client->tried = place;
    client->tried_events = place->key->events;
    place->tried_ms = executor_now_ms(client->session->executor);
    place->key->tries++;
    blocked_of(client->session)->tries++;
}

bool blocked_let_go_first(struct session *session, const struct command_context *run)
{
    struct blocked *blocked = blocked_of(session);
    const uint32_t tries_before = blocked->tries;
    struct command_wait wait;
    if (blocked->clients_count == 0 ||
        !command_wait_read(run->command, run->arguments, run->arguments_count, &wait)) {
        return false;
    }
    for (uint32_t i = 0; i < wait.keys_count; i++) {
        struct blocked_key *key = blocked_key_table_find(&blocked->keys, run->database,
                                                         run->arguments[wait.keys_first + i]);
        if (key == NULL || key->tries > 0 || list_is_empty(&key->places)) {
            continue;
        }
        struct blocked_place *first = LIST_MEMBER(key->places.next, struct blocked_place, link);
        if (first->client->state == BLOCKED_PARKED && first->client->wait.type == wait.type &&
            first->client->command->class == COMMAND_CLASS_WRITE) {
            blocked_try(first);
        }
    }
    return blocked->tries > tries_before;
}

/* Whether a key may have enough elements for a client, after `tries` earlier attempts have taken
 * one element each. */
static bool may_supply(const struct blocked_place *place, uint32_t tries)
{
    const struct command_wait *wait = &place->client->wait;
    const struct blocked_supply *supply = supply_of(place->key, wait->type);
    return wait->type != VALUE_TYPE_STREAM && tries < supply->count &&
           (supply->count - tries >= wait->elements_min ||
            (supply->is_unsure && place->seen_events != place->key->events));
}

/* A try an element, for the first in the queue. */
static void try_key(struct executor *executor, struct blocked_key *key)
{
    if (key->missed_serving) {
        executor->blocked->hearings++;
        serve_once(executor, key);
        return;
    }
    if (blocked_is_here(executor, key)) {
        enum value_type type;
        uint64_t count =
            count_elements(keyspace_lookup_read(replica_keyspace(executor->replica), key->database,
                                                blocked_key_name(key), KEYSPACE_UNTOUCHED),
                           &type);
        memset(key->supplies, 0, sizeof(key->supplies));
        supply_of(key, type)->count = count;
    }
    const uint64_t elements = max_u64(key->supplies[0].count, key->supplies[1].count);
    uint32_t doubtful = 0;
    for (struct list *link = key->places.next; link != &key->places && elements > 0;
         link = link->next) {
        struct blocked_place *place = LIST_MEMBER(link, struct blocked_place, link);
        if (place->client->state == BLOCKED_PARKED && key->tries - doubtful >= elements) {
            break;
        }
        if (place->client->state == BLOCKED_PARKED && may_supply(place, key->tries - doubtful)) {
            blocked_try(place);
        }
        doubtful += place->client->tried == place && place->client->is_doubtful;
    }
    if (key->has_readers) {
        blocked_streams_try(executor, key);
    }
}

static void look_at_client(struct blocked_client *client, bool is_held)
{
    if (client->state == BLOCKED_RESTING) {
        client->state = BLOCKED_PARKED;
        for (uint32_t i = 0; i < client->places_count; i++) {
            blocked_look_at(blocked_of(client->session), client->places[i].key);
        }
    }
    if (client->wait.group != 0 && client->wait.claim_ms >= 0) {
        blocked_streams_look(client, is_held);
    } else {
        blocked_wake_in(client, UINT64_MAX);
    }
}

static void look_at_due(struct executor *executor, bool is_held)
{
    struct blocked *blocked = executor->blocked;
    uint64_t now_ms = executor_now_ms(executor);
    uint32_t looks = 0;
    while (heap_first_key(&blocked->timers) <= now_ms && looks < LOOKS_A_TURN) {
        struct blocked_client *client =
            LIST_MEMBER(heap_first(&blocked->timers), struct blocked_client, timer);
        if (client->ending != BLOCKED_STAYS) {
            blocked_end(client, client->ending);
        } else if (client->deadline_ms <= now_ms) {
            blocked_end(client, BLOCKED_TIMED_OUT);
        } else {
            look_at_client(client, is_held);
            looks++;
        }
    }
}

bool blocked_turn(struct executor *executor)
{
    struct blocked *blocked = executor->blocked;
    bool is_held = replica_is_state_missing(executor->replica) ||
                   replica_is_paused(executor->replica) ||
                   executor->pause_until_ms > executor_now_ms(executor);
    look_at_due(executor, is_held);
    struct list *link;
    uint32_t looks = 0;
    while (!is_held && looks < TRIES_A_TURN &&
           replica_unanswered_bytes(executor->replica) < LIMIT_UNANSWERED_BYTES &&
           (link = list_pop_front(&blocked->ready)) != NULL) {
        struct blocked_key *key = LIST_MEMBER(link, struct blocked_key, ready_link);
        try_key(executor, key);
        blocked_key_table_settle(&blocked->keys, key);
        looks++;
    }
    blocked->has_news = false;
    return looks == TRIES_A_TURN && !list_is_empty(&blocked->ready);
}
