/* blocked_forwarded.c -- blocked clients whose commands are forwarded (forward/forward_events.h).
 *
 * Their node does not have their keys. An event says what type a key has, and how many elements.
 * That many clients try, oldest first. If events may have been missed, one client tries, and the
 * next one follows until a try finds nothing. A new entry of a stream has every XREAD try, and one
 * consumer of each group after the other.
 *
 * An answer says nothing about the events that came while its try was under way. So a key counts
 * its events, and an answer lowers its supply only if there was none meanwhile.
 */
#include "base/assert.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "client/blocking/blocked_client.h"
#include "client/blocking/followers.h"
#include "client/executor_internal.h"
#include "client/forward/forward_events.h"
#include "kv/container.h"
#include "kv/keyspace/keyspace_peek.h"
#include "wire/reply_reader.h"

enum {
    /* After a try that was refused. */
    REST_MS = 100,
    /* XREADGROUP with CLAIM tries four times in its idle time, within these bounds. */
    CLAIM_LOOK_MS_MIN = 20,
    CLAIM_LOOK_MS_MAX = 1000,
};

static struct blocked *blocked_of(const struct blocked_client *client)
{
    return client->session->executor->blocked;
}

static struct blocked_supply *supply_of(struct blocked_key *key, enum value_type type)
{
    return &key->supplies[type == VALUE_TYPE_ZSET];
}

static void look_at(struct blocked *blocked, struct blocked_key *key)
{
    blocked_look_at(blocked, key);
    blocked->forwarded.has_news = true;
}

/* ---- Events ---- */

static uint64_t *recent_cell(struct blocked_forwarded *forwarded, uint32_t database,
                             struct slice name)
{
    if (forwarded->ready_ms == NULL) {
        forwarded->ready_ms = mem_alloc_zeroed(FORWARD_RECENT_CELLS, sizeof(uint64_t));
    }
    uint64_t hash = hash_bytes(forwarded->keys.hash_seed + database, name);
    return &forwarded->ready_ms[hash & (FORWARD_RECENT_CELLS - 1)];
}

void blocked_forwarded_describe(struct executor *executor, struct command_event *event,
                                struct buf *text)
{
    const struct item *item =
        keyspace_peek(replica_keyspace(executor->replica), event->database, event->key);
    struct value value = {.type = VALUE_TYPE_STRING};
    if (item != NULL) {
        value = keyspace_item_value(item);
    }
    bool is_popped = value.type == VALUE_TYPE_LIST || value.type == VALUE_TYPE_ZSET;
    buf_clear(text);
    bytes_put_varint(text, value.type);
    bytes_put_varint(text, is_popped ? container_count(value.container) : 0);
    event->name = buf_slice(text);
}

void blocked_forwarded_hear(struct executor *executor, uint32_t shard,
                            const struct command_event *event)
{
    struct blocked *blocked = executor->blocked;
    *recent_cell(&blocked->forwarded, event->database, event->key) = executor_now_ms(executor);
    struct blocked_key *key =
        blocked_key_table_find(&blocked->forwarded.keys, event->database, event->key);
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
    look_at(blocked, key);
}

static void doubt_supply(struct blocked_supply *supply)
{
    supply->count = max_u64(supply->count, 1);
    supply->is_unsure = true;
}

void blocked_forwarded_doubt(struct executor *executor, uint32_t database)
{
    struct blocked *blocked = executor->blocked;
    const struct blocked_key_table *keys = &blocked->forwarded.keys;
    blocked->forwarded.doubt_ms = executor_now_ms(executor);
    for (uint32_t i = 0; i < keys->buckets_count; i++) {
        for (struct blocked_key *key = keys->buckets[i]; key != NULL; key = key->next) {
            if (key->database == database || database == LIMIT_DATABASES) {
                key->events++;
                key->is_gone |= database != LIMIT_DATABASES;
                doubt_supply(supply_of(key, VALUE_TYPE_LIST));
                doubt_supply(supply_of(key, VALUE_TYPE_ZSET));
                look_at(blocked, key);
            }
        }
    }
}

/* ---- Tries ---- */

static void try_with(struct blocked_place *place, const struct slice *arguments, uint32_t count)
{
    struct blocked_client *client = place->client;
    blocked_note_try(client, place->key);
    client->tried_events = place->key->events;
    forward_try_again(client->session, arguments, count);
}

static void try_at(struct blocked_place *place)
{
    const struct blocked_client *client = place->client;
    struct slice *arguments = mem_alloc(client->arguments_count * sizeof(*arguments));
    try_with(place, arguments,
             command_wait_narrow(client->command, client->arguments, client->arguments_count,
                                 place->key->name, arguments));
    mem_free(arguments);
}

static bool share_group(const struct blocked_client *a, const struct blocked_client *b)
{
    return a->wait.group != 0 && b->wait.group != 0 &&
           slice_equals(a->arguments[a->wait.group], b->arguments[b->wait.group]);
}

/* Whether a consumer of the client's group is trying at a key. */
static bool is_group_trying(const struct blocked_client *client, const struct blocked_key *key)
{
    uint32_t left = client->wait.group == 0 ? 0 : key->tries;
    for (struct list *link = key->places.next; left > 0; link = link->next) {
        const struct blocked_client *other = LIST_MEMBER(link, struct blocked_place, link)->client;
        if (other->tried == key && share_group(client, other)) {
            return true;
        }
        left -= other->tried == key;
    }
    return false;
}

void blocked_forwarded_try(struct blocked_key *key)
{
    uint64_t most = max_u64(key->supplies[0].count, key->supplies[1].count);
    for (struct list *link = key->places.next;
         link != &key->places && (key->has_readers || key->tries < most); link = link->next) {
        struct blocked_place *place = LIST_MEMBER(link, struct blocked_place, link);
        const struct blocked_client *client = place->client;
        if (client->state != BLOCKED_PARKED || client->is_settling) {
            continue;
        }
        if (client->wait.type == VALUE_TYPE_STREAM
                ? place->seen_events < key->events && !is_group_trying(client, key)
                : key->tries < supply_of(key, client->wait.type)->count) {
            try_at(place);
        }
    }
}

/* The try under way has found nothing at its key. */
static void note_empty(const struct blocked_client *client)
{
    struct blocked_key *key = client->tried;
    if (client->wait.type != VALUE_TYPE_STREAM) {
        if (key->events == client->tried_events) {
            *supply_of(key, client->wait.type) = (struct blocked_supply){.count = 0};
        }
        return;
    }
    for (uint32_t i = 0; i < client->places_count; i++) {
        if (client->places[i].key == key) {
            client->places[i].seen_events = client->tried_events;
        }
    }
    for (struct list *link = key->places.next; client->wait.group != 0 && link != &key->places;
         link = link->next) {
        struct blocked_place *place = LIST_MEMBER(link, struct blocked_place, link);
        if (share_group(client, place->client)) {
            place->seen_events = max_u64(place->seen_events, client->tried_events);
        }
    }
}

/* ---- The IDs $ and + of XREAD ---- */

static struct slice *id_of(struct blocked_client *client, uint32_t key)
{
    /* The copies of the arguments are the client's own. */
    return (struct slice *)(client + 1) + client->wait.keys_first + client->wait.keys_count + key;
}

static bool has_id(const struct command_wait *wait, const struct slice *arguments, bool is_dollar)
{
    for (uint32_t i = 0; i < wait->keys_count; i++) {
        struct slice id = arguments[wait->keys_first + wait->keys_count + i];
        if (slice_equals(id, SLICE_LITERAL("$")) == is_dollar) {
            return true;
        }
    }
    return false;
}

bool forward_blocked_needs_ids(const struct command *command, const struct slice *arguments,
                               uint32_t arguments_count)
{
    struct command_wait wait;
    return command->id == COMMAND_XREAD &&
           command_wait_read(command, arguments, arguments_count, &wait) &&
           has_id(&wait, arguments, true);
}

/* A try has found nothing, so the streams with the ID + are empty. */
static void settle_last_entries(struct blocked_client *client)
{
    for (uint32_t i = 0; i < client->wait.keys_count; i++) {
        if (slice_equals(*id_of(client, i), SLICE_LITERAL("+"))) {
            *id_of(client, i) = SLICE_LITERAL("0-0");
        }
    }
}

/* No timeout ends a command that has not been tried. */
static void begin_settling(struct blocked_client *client)
{
    client->is_settling = true;
    client->deadline_ms = UINT64_MAX;
    blocked_of(client)->settling_count++;
}

static void end_settling(struct blocked_client *client)
{
    settle_last_entries(client);
    client->is_settling = false;
    client->deadline_ms = blocked_deadline_ms(client);
    blocked_of(client)->settling_count--;
}

/* Asks for the last entry of each stream. */
static void ask_for_ids(struct blocked_client *client)
{
    struct slice *arguments = mem_alloc(client->arguments_count * sizeof(*arguments));
    for (uint32_t i = 0; i < client->arguments_count; i++) {
        bool is_id = i >= client->wait.keys_first + client->wait.keys_count;
        arguments[i] = is_id ? SLICE_LITERAL("+") : client->arguments[i];
    }
    try_with(&client->places[0], arguments, client->arguments_count);
    mem_free(arguments);
}

/* Takes one stream with one entry off a reply of XREAD. */
static void take_last_entry(struct slice *reply, bool is_map, struct slice *key, struct slice *id)
{
    if (!is_map) {
        (void)reply_take(reply);
    }
    *key = reply_take(reply).text;
    (void)reply_take(reply);
    (void)reply_take(reply);
    *id = reply_take(reply).text;
    for (uint64_t fields = reply_take(reply).count; fields > 0; fields--) {
        (void)reply_take(reply);
    }
}

/* The reply has the streams that are not empty, in the order of the arguments. */
static void settle(struct blocked_client *client, struct slice reply)
{
    enum { ID_BYTES_MAX = 41 };
    struct reply_element streams = reply_take(&reply);
    struct slice key = {0};
    struct slice id = {0};
    bool needs_try = has_id(&client->wait, client->arguments, false);
    /* The texts are pointed to, so the buffer must not move. */
    (void)buf_reserve(&client->settled, (size_t)client->wait.keys_count * ID_BYTES_MAX);
    for (uint32_t i = 0; i < client->wait.keys_count; i++) {
        if (id.size == 0 && reply.size > 0) {
            take_last_entry(&reply, streams.kind == REPLY_KIND_MAP, &key, &id);
        }
        struct slice last = SLICE_LITERAL("0-0");
        if (id.size > 0 && slice_equals(key, client->arguments[client->wait.keys_first + i])) {
            ASSERT(id.size <= ID_BYTES_MAX);
            size_t before = buf_size(&client->settled);
            buf_append_slice(&client->settled, id);
            last = slice_of(buf_slice(&client->settled).bytes + before, id.size);
            id.size = 0;
        }
        if (slice_equals(*id_of(client, i), SLICE_LITERAL("$"))) {
            *id_of(client, i) = last;
        }
    }
    client->has_ids = true;
    if (!needs_try) {
        end_settling(client);
    }
}

/* ---- Waiting ---- */

/* Sets the timer of a client that has no try under way. */
static void schedule(struct blocked_client *client)
{
    uint64_t wait_ms = UINT64_MAX;
    if (client->ending != BLOCKED_STAYS) {
        wait_ms = 0;
    } else if (client->state == BLOCKED_RESTING) {
        wait_ms = REST_MS;
    } else if (client->is_settling) {
        wait_ms = 0;
    } else if (client->wait.group != 0 && client->wait.claim_ms >= 0) {
        wait_ms = min_u64(max_u64((uint64_t)client->wait.claim_ms / 4, CLAIM_LOOK_MS_MIN),
                          CLAIM_LOOK_MS_MAX);
    }
    blocked_wake_in(client, wait_ms);
}

void blocked_forwarded_look(struct blocked_client *client, bool is_held)
{
    blocked_wake_in(client, is_held ? REST_MS : UINT64_MAX);
    if (is_held || client->state != BLOCKED_PARKED) {
        return;
    }
    if (client->is_settling && !client->has_ids) {
        ask_for_ids(client);
    } else if (client->is_settling || (client->wait.group != 0 && client->wait.claim_ms >= 0)) {
        try_with(&client->places[0], client->arguments, client->arguments_count);
    }
}

/* First tries end in any order, and so a place is moved before those of later commands. */
static void take_turn(struct blocked_place *place)
{
    struct list *next = &place->key->places;
    list_remove(&place->link);
    while (next->previous != &place->key->places &&
           LIST_MEMBER(next->previous, struct blocked_place, link)->client->since_ms >
               place->client->since_ms) {
        next = next->previous;
    }
    list_push_back(next, &place->link);
}

/* An event may have come between the first try and now, when the client was in no queue. */
static void catch_up(struct blocked_client *client, struct blocked_place *place)
{
    struct blocked *blocked = blocked_of(client);
    struct blocked_key *key = place->key;
    uint64_t event_ms = max_u64(*recent_cell(&blocked->forwarded, key->database, key->name),
                                blocked->forwarded.doubt_ms);
    bool has_event = event_ms >= client->since_ms;
    if (key->events == 0) {
        key->events = 1;
        key->added_ms = executor_now_ms(client->session->executor);
    }
    if (client->wait.type == VALUE_TYPE_STREAM) {
        key->has_readers = true;
        place->seen_events = key->events - has_event;
    } else if (has_event && key->added_ms >= client->since_ms) {
        key->events++;
        doubt_supply(supply_of(key, client->wait.type));
    }
    look_at(blocked, key);
}

static void begin_waiting(struct session *session, const struct command *command,
                          const struct forward_wait *wait)
{
    struct executor *executor = session->executor;
    bool has_room = blocked_has_room(executor->blocked, wait->arguments, wait->arguments_count);
    forward_events_want(executor, BLOCKED_FORWARDED_CLASSES);
    const struct command_context run = {.command = command,
                                        .database = wait->database,
                                        .arguments = wait->arguments,
                                        .arguments_count = wait->arguments_count};
    struct blocked_client *client = blocked_create(session, &run, wait->is_silent);
    client->is_forwarded = true;
    client->since_ms = wait->since_ms;
    client->ending = has_room ? BLOCKED_STAYS : BLOCKED_WITHOUT_ROOM;
    blocked_park(client);
    for (uint32_t i = 0; i < client->places_count; i++) {
        take_turn(&client->places[i]);
        catch_up(client, &client->places[i]);
    }
    if (command->id == COMMAND_XREAD && has_id(&client->wait, client->arguments, true)) {
        begin_settling(client);
    } else if (command->id == COMMAND_XREAD) {
        settle_last_entries(client);
    }
    schedule(client);
    blocked_announce(executor);
}

bool blocked_forwarded_adopt(struct blocked_client *client)
{
    struct session *session = client->session;
    struct request read;
    bool is_read = session_peek(session, &read);
    /* A forwarded command counts as a write, and none can be put before the later requests. */
    if (client->is_forwarded || !forward_is_on(session) ||
        (is_read && session->requests_count > 1)) {
        return false;
    }
    if (is_read) {
        followers_note_read_ended(session);
        session_pop(session, &read);
        session_push_write(session);
    }
    const struct forward_wait wait = {.database = client->database,
                                      .arguments = client->arguments,
                                      .arguments_count = client->arguments_count,
                                      .is_silent = client->is_silent,
                                      .since_ms = client->since_ms};
    forward_adopt(session, client->command, &wait);
    blocked_remove(client);
    session->executor->blocked->forwarded.doubt_ms = executor_now_ms(session->executor);
    begin_waiting(session, client->command, &wait);
    blocked_free(client);
    return true;
}

/* The try under way has brought nothing for the client. */
static void wait_on(struct blocked_client *client, enum blocked_state state)
{
    blocked_end_try(client);
    client->state = state;
    for (uint32_t i = 0; i < client->places_count; i++) {
        look_at(blocked_of(client), client->places[i].key);
    }
    schedule(client);
}

bool forward_blocked_park(struct session *session, const struct command *command,
                          const struct forward_wait *wait)
{
    struct blocked_client *client = session->blocked;
    struct command_wait read;
    if (client == NULL) {
        if (!command_wait_read(command, wait->arguments, wait->arguments_count, &read)) {
            return false;
        }
        begin_waiting(session, command, wait);
        return true;
    }
    if (client->is_settling && client->has_ids) {
        end_settling(client);
    } else if (client->is_settling) {
        settle(client, wait->reply);
    } else {
        note_empty(client);
    }
    wait_on(client, BLOCKED_PARKED);
    return true;
}

/* A client that is already blocked gets no error when a key changes its type. For BLMOVE the error
 * may be about the destination, so it stands, unless a later event brings another try. */
static bool ignores_wrong_type(const struct blocked_client *client)
{
    enum command_id id = client->command->id;
    return (id != COMMAND_BLMOVE && id != COMMAND_BRPOPLPUSH) ||
           client->tried->events != client->tried_events;
}

bool forward_blocked_stays(struct session *session, struct slice reply)
{
    struct blocked_client *client = session->blocked;
    if (client == NULL || !client->is_forwarded || client->state != BLOCKED_TRYING_AGAIN) {
        return false;
    }
    if (client->is_settling && (client->has_ids || reply_is_error(reply, ""))) {
        return false;
    }
    struct blocked_key *key = client->tried;
    bool is_wrong_type = reply_is_error(reply, "WRONGTYPE ");
    if (reply_is_error(reply, "CLUSTERDOWN ") ||
        reply_is_error(reply, "TRYAGAIN ")) { /* it was not run */
        wait_on(client, BLOCKED_RESTING);
        return true;
    }
    if (client->wait.group != 0 && (is_wrong_type || reply_is_error(reply, "NOGROUP "))) {
        client->lost_key = key->name;
        client->ending = is_wrong_type  ? BLOCKED_WRONG_TYPE
                         : key->is_gone ? BLOCKED_KEY_GONE
                                        : BLOCKED_GROUP_GONE;
    } else if (client->is_settling) {
        settle(client, reply);
    } else if (is_wrong_type && ignores_wrong_type(client)) {
        note_empty(client);
    } else {
        struct blocked_supply *supply = supply_of(key, client->wait.type);
        if (client->wait.type != VALUE_TYPE_STREAM && !reply_is_error(reply, "") &&
            key->events == client->tried_events && !supply->is_unsure) {
            supply->count = minus_u64(supply->count, 1);
        }
        return false;
    }
    wait_on(client, BLOCKED_PARKED);
    return true;
}

void forward_blocked_leave(struct session *session)
{
    if (session->blocked != NULL && session->blocked->is_forwarded) {
        blocked_leave(session);
    }
}
