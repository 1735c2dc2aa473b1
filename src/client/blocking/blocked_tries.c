/* blocked_tries.c -- hears of keys that have elements, and has their clients try: see blocked.h. */
#include "base/mem.h"
#include "client/auth/identity.h"
#include "client/blocking/blocked_client.h"
#include "client/executor_internal.h"
#include "kv/container.h"
#include "kv/keyspace/keyspace_slots.h"
#include "replica/call/calls.h"

static struct blocked *blocked_of(const struct session *session)
{
    return session->executor->blocked;
}

static void rest(struct blocked_client *client)
{
    enum { LOCKED_REST_MS = 5 };
    client->state = BLOCKED_RESTING;
    blocked_wake_in(client, LOCKED_REST_MS);
}

static void redirect_all(struct blocked_key *key)
{
    for (struct list *link = key->places.next, *next; link != &key->places; link = next) {
        next = link->next;
        blocked_redirect(LIST_MEMBER(link, struct blocked_place, link)->client, key->name);
    }
}

/* ---- Keys that have elements ---- */

/* The command has ended, so serving a key again for another of its events would change nothing. */
static void serve_once(struct executor *executor, struct blocked_key *key)
{
    struct blocked *blocked = executor->blocked;
    key->missed_serving = calls_is_locked(executor->replica, key->name);
    if (key->missed_serving) {
        for (struct list *link = key->places.next; link != &key->places; link = link->next) {
            struct blocked_client *client = LIST_MEMBER(link, struct blocked_place, link)->client;
            if (client->state == BLOCKED_PARKED) {
                rest(client);
            }
        }
    } else if (key->served_in != blocked->hearings) {
        key->served_in = blocked->hearings;
        blocked_look_at(blocked, key); /* which also keeps the key */
        if (keyspace_serves(replica_keyspace(executor->replica), key->name)) {
            blocked_streams_serve(executor, key);
        } else { /* a snapshot has brought the move, and the key only seems to be gone */
            redirect_all(key);
        }
    }
}

static void look_at_database(struct executor *executor, uint32_t database)
{
    struct blocked *blocked = executor->blocked;
    for (uint32_t i = 0; i < blocked->keys.buckets_count; i++) {
        for (struct blocked_key *key = blocked->keys.buckets[i]; key != NULL; key = key->next) {
            if (key->database == database) {
                serve_once(executor, key);
            }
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

/* ---- Tries ---- */

enum {
    /* Of one turn: about a millisecond's work. */
    TRIES_A_TURN = 1000,
    /* The same for what is pending, of which there may be a million. */
    LOOKS_A_TURN = 10,
};

void blocked_try(struct executor *executor, struct blocked_client *client, struct blocked_key *key)
{
    if (blocked_is_held_up(client, key)) {
        rest(client);
        return;
    }
    struct session *session = client->session;
    struct slice *arguments = mem_alloc(client->arguments_count * sizeof(*arguments));
    uint32_t count = command_wait_narrow(client->command, client->arguments,
                                         client->arguments_count, key->name, arguments);
    struct waiter waiter = {.client = session,
                            .sender = session->id,
                            .command_id = (uint16_t)client->command->id,
                            .is_silent = client->is_silent};
    session_reference(session);
    uint32_t database = client->database | executor_conditions(executor, client->command);
    const struct given_command given = {.database = database,
                                        .arguments_count = count,
                                        .arguments = arguments,
                                        .user = login_given(session)};
    session->write_batch = replica_write(executor->replica, &waiter, &given);
    mem_free(arguments);
    blocked_note_try(client, key);
}

void blocked_let_go_first(struct session *session, const struct command *command,
                          const struct slice *arguments, uint32_t arguments_count)
{
    struct command_wait wait;
    if (blocked_of(session)->clients_count == 0 ||
        !command_wait_read(command, arguments, arguments_count, &wait)) {
        return;
    }
    for (uint32_t i = 0; i < wait.keys_count; i++) {
        struct blocked_key *key = blocked_key_table_find(
            &blocked_of(session)->keys, session->database, arguments[wait.keys_first + i]);
        if (key == NULL || key->tries > 0 || list_is_empty(&key->places)) {
            continue;
        }
        struct blocked_client *first =
            LIST_MEMBER(key->places.next, struct blocked_place, link)->client;
        if (first->state == BLOCKED_PARKED && first->wait.type == wait.type &&
            first->command->class == COMMAND_CLASS_WRITE) {
            blocked_try(session->executor, first, key);
        }
    }
}

/* How many elements are there to be popped by those who wait for a type. */
static uint64_t elements_at(const struct executor *executor, const struct blocked_key *key,
                            enum value_type *type)
{
    const struct item *item = keyspace_lookup_read(replica_keyspace(executor->replica),
                                                   key->database, key->name, KEYSPACE_UNTOUCHED);
    if (item == NULL) {
        return 0;
    }
    struct value value = keyspace_item_value(item);
    *type = value.type;
    return value.type == VALUE_TYPE_STRING ? 0 : container_count(value.container);
}

/* A try an element, for the first in the queue. */
static void try_key(struct executor *executor, struct blocked_key *key)
{
    if (key->missed_serving) {
        executor->blocked->hearings++;
        serve_once(executor, key);
        return;
    }
    enum value_type type = VALUE_TYPE_STRING;
    uint64_t elements = elements_at(executor, key, &type);
    if (type == VALUE_TYPE_STREAM) {
        blocked_streams_try(executor, key);
        return;
    }
    for (struct list *link = key->places.next; link != &key->places && key->tries < elements;
         link = link->next) {
        struct blocked_client *client = LIST_MEMBER(link, struct blocked_place, link)->client;
        if (client->state == BLOCKED_PARKED && client->wait.type == type) {
            blocked_try(executor, client, key);
        }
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
    if (client->is_forwarded) {
        blocked_forwarded_look(client, is_held);
    } else if (client->wait.group != 0 && client->wait.claim_ms >= 0) {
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
    while (blocked_due_ms(executor) <= now_ms && looks < LOOKS_A_TURN) {
        struct blocked_client *client = blocked->timers[0];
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
    blocked->forwarded.has_news = false;
    if (is_held) {
        return false;
    }
    struct list *link;
    uint32_t looks = 0;
    while (replica_unanswered_bytes(executor->replica) < LIMIT_UNANSWERED_BYTES &&
           (link = list_pop_front(&blocked->ready)) != NULL) {
        struct blocked_key *key = LIST_MEMBER(link, struct blocked_key, ready_link);
        if (key->is_forwarded) {
            blocked_forwarded_try(key);
        } else {
            try_key(executor, key);
        }
        blocked_key_table_settle(blocked_table_of(blocked, key->is_forwarded), key);
        if (++looks == TRIES_A_TURN) {
            return !list_is_empty(&blocked->ready);
        }
    }
    return false;
}
