/* blocked.c -- a blocked client's life, from its first try to its answer: see blocked.h. */
#include "client/blocking/blocked.h"

#include <string.h>

#include "base/assert.h"
#include "base/hash_slot.h"
#include "base/level.h"
#include "base/mem.h"
#include "base/redis_version.h"
#include "client/blocking/blocked_client.h"
#include "client/blocking/followers.h"
#include "client/client_memory.h"
#include "client/executor_internal.h"
#include "client/forward/forward.h"
#include "client/shard/routing.h"
#include "client/stats/client_stats.h"
#include "client/stats/slow_log.h"
#include "command/command_slots.h"
#include "command/stream/stream_wait.h"
#include "kv/keyspace/keyspace_slots.h"
#include "replica/call/calls.h"
#include "replica/shard/shards.h"

/* NULL: no error, but that there is nothing. */
static const char *const ending_errors[] = {
    [BLOCKED_STAYS] = NULL,
    [BLOCKED_TIMED_OUT] = NULL,
    [BLOCKED_UNBLOCKED] = "UNBLOCKED client unblocked via CLIENT UNBLOCK",
    [BLOCKED_WITHOUT_ROOM] = (BLOCKED_NO_ROOM),
    [BLOCKED_KEY_GONE] = "UNBLOCKED the stream key no longer exists",
    [BLOCKED_WRONG_TYPE] = "UNBLOCKED the stream key no longer exists",
    [BLOCKED_GROUP_GONE] = "NOGROUP the consumer group this client was blocked on no longer exists",
};

void blocked_init(struct blocked *blocked, uint64_t hash_seed)
{
    list_init(&blocked->ready);
    list_init(&blocked->held);
    list_init(&blocked->lost_pops);
    blocked->keys.hash_seed = hash_seed;
    blocked->forwarded.keys.hash_seed = hash_seed;
}

void blocked_deinit(struct blocked *blocked)
{
    ASSERT(blocked->bytes == 0);
    blocked_forget_pops(blocked);
    blocked_key_table_deinit(&blocked->keys);
    blocked_key_table_deinit(&blocked->forwarded.keys);
    mem_free(blocked->forwarded.ready_ms);
    mem_free((void *)blocked->timers);
}

static struct blocked *blocked_of(const struct session *session)
{
    return session->executor->blocked;
}

void blocked_look_at(struct blocked *blocked, struct blocked_key *key)
{
    if (list_is_empty(&key->ready_link)) {
        list_push_back(&blocked->ready, &key->ready_link);
    }
}

/* ---- Into the queues and out of them ---- */

/* What holding the arguments takes, the places in the queues included. */
static size_t size_of(const struct slice *arguments, uint32_t arguments_count)
{
    size_t bytes = sizeof(struct blocked_client);
    for (uint32_t i = 0; i < arguments_count; i++) {
        /* A key is held twice, for its queue may have been opened for it. */
        bytes += sizeof(struct slice) + sizeof(struct blocked_place) + sizeof(struct blocked_key) +
                 2 * arguments[i].size;
    }
    return bytes;
}

bool blocked_has_room(const struct blocked *blocked, const struct slice *arguments,
                      uint32_t arguments_count)
{
    return blocked->bytes + size_of(arguments, arguments_count) <= LIMIT_BLOCKED_BYTES;
}

struct blocked_client *blocked_create(struct session *session, const struct command_context *run,
                                      bool is_silent)
{
    const struct slice *arguments = run->arguments;
    const uint32_t arguments_count = run->arguments_count;
    struct blocked *blocked = blocked_of(session);
    size_t text = 0;
    for (uint32_t i = 0; i < arguments_count; i++) {
        text += arguments[i].size;
    }
    struct blocked_client *client =
        mem_alloc_zeroed(1, sizeof(*client) + arguments_count * sizeof(struct slice) + text);
    struct slice *copies = (struct slice *)(client + 1);
    uint8_t *at = (uint8_t *)(copies + arguments_count);
    for (uint32_t i = 0; i < arguments_count; i++) {
        copies[i] = slice_of(at, arguments[i].size);
        if (arguments[i].size > 0) {
            memcpy(at, arguments[i].bytes, arguments[i].size);
        }
        at += arguments[i].size;
    }
    client->session = session;
    client->command = run->command;
    client->database = run->database;
    client->arguments = copies;
    client->arguments_count = arguments_count;
    client->bytes = size_of(arguments, arguments_count);
    client->is_silent = is_silent;
    client->since_ms = session->followers->since_ms;
    client->timer_position = BLOCKED_NO_TIMER;
    blocked->bytes += client->bytes;
    session->blocked = client;
    session->last_command = run->command; /* for CLIENT LIST: later ones may have been taken */
    client_memory_note(session);
    return client;
}

/* A key named twice has one place. */
static bool has_place(const struct blocked_client *client, const struct blocked_key *key)
{
    /* What this client put there last is at the end of the queue. */
    return !list_is_empty(&key->places) &&
           LIST_MEMBER(key->places.previous, struct blocked_place, link)->client == client;
}

void blocked_park(struct blocked_client *client)
{
    struct blocked *blocked = blocked_of(client->session);
    struct command_wait *wait = &client->wait;
    bool is_good =
        command_wait_read(client->command, client->arguments, client->arguments_count, wait);
    ASSERT(is_good);
    client->state = BLOCKED_PARKED;
    client->places = mem_alloc_zeroed(wait->keys_count, sizeof(*client->places));
    for (uint32_t i = 0; i < wait->keys_count; i++) {
        struct blocked_key *key =
            blocked_key_table_add(blocked_table_of(blocked, client->is_forwarded), client->database,
                                  client->arguments[wait->keys_first + i]);
        key->is_forwarded = client->is_forwarded;
        if (!has_place(client, key)) {
            struct blocked_place *place = &client->places[client->places_count++];
            place->client = client;
            place->key = key;
            place->argument = wait->keys_first + i;
            list_push_back(&key->places, &place->link);
            if (wait->group != 0 && key->groups_count++ == 0) {
                blocked->group_keys++;
            }
        }
    }
    client->deadline_ms = blocked_deadline_ms(client);
    client->due_ms = client->deadline_ms;
    blocked->groups_count += wait->group != 0;
    if (wait->type == VALUE_TYPE_STREAM && !client->is_forwarded) {
        blocked_streams_park(client);
    }
    if (client->due_ms != UINT64_MAX) {
        blocked_timers_add(blocked, client);
    }
    blocked->clients_count++;
    session_touch(client->session); /* the network treats it as one that nothing is owed */
}

bool blocked_begin(struct session *session, const struct command_context *run, bool is_silent,
                   size_t before)
{
    ASSERT(session->blocked == NULL);
    if (run->miss != COMMAND_MISS_EMPTY) {
        return false;
    }
    buf_truncate(&session->output, before);
    if (!blocked_has_room(blocked_of(session), run->arguments, run->arguments_count)) {
        if (!is_silent) {
            reply_error(&session->reply, BLOCKED_NO_ROOM);
        }
        executor_count_error(session->executor, SLICE_LITERAL(BLOCKED_NO_ROOM));
        return false;
    }
    blocked_park(blocked_create(session, run, is_silent));
    return true;
}

void blocked_note_try(struct blocked_client *client, struct blocked_key *key)
{
    client->state = BLOCKED_TRYING_AGAIN;
    client->tried = key;
    key->tries++;
    blocked_of(client->session)->tries++;
}

void blocked_end_try(struct blocked_client *client)
{
    ASSERT(client->state == BLOCKED_TRYING_AGAIN);
    client->state = BLOCKED_PARKED;
    ASSERT(client->tried->tries > 0);
    client->tried->tries--;
    blocked_of(client->session)->tries--;
    blocked_look_at(blocked_of(client->session), client->tried);
    blocked_of(client->session)->forwarded.has_news |= client->is_forwarded;
    client->tried = NULL;
}

void blocked_remove(struct blocked_client *client)
{
    struct session *session = client->session;
    struct blocked *blocked = blocked_of(session);
    if (client->state == BLOCKED_TRYING_AGAIN) {
        blocked_end_try(client);
    }
    for (uint32_t i = 0; i < client->places_count; i++) {
        list_remove(&client->places[i].link);
        if (client->wait.group != 0 && --client->places[i].key->groups_count == 0) {
            blocked->group_keys--;
        }
        blocked_key_table_settle(blocked_table_of(blocked, client->is_forwarded),
                                 client->places[i].key);
    }
    blocked_timers_remove(blocked, client);
    blocked->clients_count--;
    blocked->settling_count -= client->is_settling;
    blocked->groups_count -= client->wait.group != 0;
    blocked->bytes -= client->bytes;
    session->blocked = NULL;
}

void blocked_free(struct blocked_client *client)
{
    mem_free(client->places);
    buf_deinit(&client->settled);
    mem_free(client);
}

void blocked_leave(struct session *session)
{
    struct blocked_client *client = session->blocked;
    if (client == NULL) {
        return;
    }
    blocked_remove(client);
    blocked_free(client);
    session->followers->since_ms = executor_now_ms(session->executor);
    if (session->requests_count > 1) {
        session_resume_later(session);
    }
}

/* ---- Answers ---- */

bool blocked_is_parked(const struct session *session)
{
    return session->blocked != NULL;
}

void blocked_finish(struct blocked_client *client)
{
    struct session *session = client->session;
    struct request read;
    blocked_leave(session);
    if (session_peek(session, &read)) {
        followers_note_read_ended(session);
        session_pop(session, &read);
    } else {
        session_pop_write(session);
    }
    executor_answered(session);
}

/* Since Redis 7.2, a consumer that loses its stream or group gets the error of a new XREADGROUP. */
static void reply_ending(const struct blocked_client *client, const char *error,
                         struct reply *reply)
{
    struct replica *replica = client->session->executor->replica;
    const enum blocked_ending ending = client->ending;
    const bool has_fixes = replica_options(replica)->redis_version >= REDIS_VERSION_7_2 &&
                           keyspace_level(replica_keyspace(replica)) >= LEVEL_REDIS_FIXES;
    if (has_fixes && ending == BLOCKED_WRONG_TYPE) {
        reply_error(reply, "WRONGTYPE Operation against a key holding the wrong kind of value");
    } else if (has_fixes && (ending == BLOCKED_KEY_GONE || ending == BLOCKED_GROUP_GONE)) {
        stream_wait_refuse_group(reply, client->lost_key, client->arguments[client->wait.group]);
    } else {
        reply_error(reply, error);
    }
}

/* Answers a client that is not to wait any longer, and for which no try is under way. */
static void answer(struct blocked_client *client)
{
    struct session *session = client->session;
    const char *error = ending_errors[client->ending];
    char moved[ROUTING_ERROR_BYTES];
    if (client->ending == BLOCKED_MOVED) {
        if (blocked_forwarded_adopt(client)) {
            return;
        }
        routing_describe(session->executor, session, client->moved_slot, moved);
        error = moved;
    }
    struct buf bytes = {0};
    struct reply reply = {.out = &bytes, .protocol = session->reply.protocol};
    if (error != NULL) {
        reply_ending(client, error, &reply);
        executor_count_error(session->executor,
                             slice_of(buf_slice(&bytes).bytes + 1, buf_size(&bytes) - 1));
        session->executor->stats->commands[client->command->id].failed_calls++;
    } else {
        reply_null_array(&reply);
    }
    if (client->is_forwarded) {
        blocked_leave(session);
        forward_end_wait(session, buf_slice(&bytes));
    } else {
        if (!client->is_silent) {
            buf_append_slice(&session->output, buf_slice(&bytes));
        }
        blocked_finish(client);
        followers_renew_reads(session);
    }
    buf_deinit(&bytes);
}

void blocked_end(struct blocked_client *client, enum blocked_ending ending)
{
    client->ending = ending;
    blocked_timers_remove(blocked_of(client->session), client);
    if (client->state != BLOCKED_TRYING_AGAIN) {
        answer(client);
    }
}

/* A try popped nothing: another client was faster at its key, but others may have elements. */
static void go_on(struct blocked_client *client)
{
    blocked_end_try(client);
    if (client->ending != BLOCKED_STAYS) {
        answer(client);
        return;
    }
    for (uint32_t i = 0; i < client->places_count; i++) {
        blocked_look_at(blocked_of(client->session), client->places[i].key);
    }
}

/* Whether a try would be refused now, for a reason that its client is not told: a lock, or a move
 * after which it will be forwarded. */
static bool is_held_up_at(const struct blocked_client *client, struct slice key)
{
    struct replica *replica = client->session->executor->replica;
    return calls_is_locked(replica, key) ||
           (!keyspace_serves(replica_keyspace(replica), key) && forward_is_on(client->session));
}

bool blocked_is_held_up(const struct blocked_client *client, const struct blocked_key *key)
{
    bool moves = client->command->id == COMMAND_BLMOVE || client->command->id == COMMAND_BRPOPLPUSH;
    return is_held_up_at(client, key->name) ||
           (moves && is_held_up_at(client, client->arguments[2]));
}

bool blocked_stays(struct session *session, enum command_miss miss, size_t before)
{
    struct blocked_client *client = session->blocked;
    if (miss == COMMAND_MISS_NONE && blocked_is_held_up(client, client->tried)) {
        miss = COMMAND_MISS_EMPTY;
    }
    /* A client that is already blocked gets no error when a key changes its type. */
    if (miss == COMMAND_MISS_NONE) {
        /* The try that is over named one key alone. */
        slow_log_note(session, client->command, client->arguments, client->arguments_count);
        blocked_leave(session);
        return false;
    }
    buf_truncate(&session->output, before);
    if (miss == COMMAND_MISS_WRONG_TYPE && client->wait.group != 0) {
        enum blocked_ending ending =
            blocked_streams_judge(session->executor, client, client->tried);
        client->ending = ending == BLOCKED_STAYS ? client->ending : ending;
    }
    go_on(client);
    return true;
}

bool blocked_try_dropped(struct session *session)
{
    if (session->blocked == NULL || session->blocked->state != BLOCKED_TRYING_AGAIN) {
        return false;
    }
    go_on(session->blocked);
    return true;
}

bool blocked_unblock(struct session *session, bool is_error)
{
    if (!blocked_is_parked(session)) {
        return false;
    }
    blocked_end(session->blocked, is_error ? BLOCKED_UNBLOCKED : BLOCKED_TIMED_OUT);
    return true;
}

void blocked_redirect(struct blocked_client *client, struct slice key)
{
    if (client->ending == BLOCKED_STAYS) {
        client->moved_slot = hash_slot(key);
        blocked_end(client, BLOCKED_MOVED);
    }
}

void blocked_redirect_where(struct session *session,
                            bool (*matches)(const struct executor *executor, struct slice key))
{
    struct blocked_client *client = session->blocked;
    struct command_slots walk;
    struct slice key;
    if (client == NULL ||
        (client->is_forwarded && !shards_is_excluded(session->executor->replica))) {
        return;
    }
    command_slots_begin(&walk, client->command, client->arguments, client->arguments_count);
    while (command_slots_next(&walk, &key)) {
        if (matches(session->executor, key)) {
            blocked_redirect(client, key);
            return;
        }
    }
}

uint64_t blocked_due_ms(const struct executor *executor)
{
    const struct blocked *blocked = executor->blocked;
    return blocked->timers_count == 0 ? UINT64_MAX : blocked->timers[0]->due_ms;
}
