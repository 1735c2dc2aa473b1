/* blocked.c -- a blocked client's life, from its first try to its answer: see blocked.h. */
#include "client/blocking/blocked.h"

#include <string.h>

#include "base/assert.h"
#include "base/hash_slot.h"
#include "base/level.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "base/redis_version.h"
#include "client/blocking/blocked_client.h"
#include "client/blocking/followers.h"
#include "client/client_memory.h"
#include "client/executor_internal.h"
#include "client/request/transport.h"
#include "client/shard/routing.h"
#include "client/stats/client_stats.h"
#include "client/stats/slow_log.h"
#include "command/command_slots.h"
#include "command/stream/stream_wait.h"
#include "replica/resources/disk_stall.h"
#include "replica/shard/shards.h"
#include "wire/reply_reader.h"

enum { REFUSED_REST_MS = 100 };

/* NULL: no error, but that there is nothing. */
static const char *const ending_errors[] = {
    [BLOCKED_STAYS] = NULL,
    [BLOCKED_TIMED_OUT] = NULL,
    [BLOCKED_UNBLOCKED] = "UNBLOCKED client unblocked via CLIENT UNBLOCK",
    [BLOCKED_WITHOUT_ROOM] = (BLOCKED_NO_ROOM),
    [BLOCKED_DISK_HANGS] = (ERROR_DISK_HANGS),
    [BLOCKED_KEY_GONE] = "UNBLOCKED the stream key no longer exists",
    [BLOCKED_WRONG_TYPE] = "UNBLOCKED the stream key no longer exists",
    [BLOCKED_GROUP_GONE] = "NOGROUP the consumer group this client was blocked on no longer exists",
};

void blocked_init(struct blocked *blocked, uint64_t hash_seed)
{
    list_init(&blocked->ready);
    list_init(&blocked->held);
    list_init(&blocked->lost_pops);
    blocked_key_table_init(&blocked->keys, hash_seed);
}

void blocked_deinit(struct blocked *blocked)
{
    ASSERT(blocked->bytes == 0);
    blocked_key_table_deinit(&blocked->keys);
    mem_free(blocked->event_ms);
    heap_deinit(&blocked->timers);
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
    blocked->has_news |= blocked->forwarded_count > 0;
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

struct slice *blocked_copy_arguments(const struct slice *arguments, uint32_t count)
{
    size_t bytes = (count + (size_t)1) * sizeof(*arguments);
    for (uint32_t i = 0; i < count; i++) {
        bytes += arguments[i].size;
    }
    struct slice *copies = mem_alloc(bytes);
    uint8_t *at = (uint8_t *)(copies + count);
    for (uint32_t i = 0; i < count; at += arguments[i++].size) {
        copies[i] = slice_of(at, arguments[i].size);
        if (arguments[i].size > 0) {
            memcpy(at, arguments[i].bytes, arguments[i].size);
        }
    }
    return copies;
}

/* Without room, the client has no arguments, and its ending is set. */
static struct blocked_client *create(struct session *session, const struct command_context *run,
                                     const struct data_transport *transport)
{
    struct blocked *blocked = blocked_of(session);
    const bool has_room = blocked_has_room(blocked, run->arguments, run->arguments_count);
    const uint32_t count = has_room ? run->arguments_count : 0;
    struct blocked_client *client = mem_alloc(sizeof(*client));
    *client = (struct blocked_client){.session = session,
                                      .transport = transport,
                                      .command = run->command,
                                      .arguments = blocked_copy_arguments(run->arguments, count),
                                      .arguments_count = count,
                                      .database = run->database,
                                      .state = BLOCKED_ASKING_FOR_IDS,
                                      .ending = has_room ? BLOCKED_STAYS : BLOCKED_WITHOUT_ROOM};
    if (has_room) {
        bool is_good = command_wait_read(run->command, client->arguments, count, &client->wait);
        ASSERT(is_good);
        client->bytes = size_of(run->arguments, count);
    }
    blocked->bytes += client->bytes;
    session->blocked = client;
    session->last_command = run->command; /* for CLIENT LIST: later ones may have been taken */
    client_memory_note(session);
    return client;
}

/* First tries can end in any order, so the place goes before those of later commands. A key that is
 * named twice gets one place. */
static void join_queue(struct blocked_client *client, uint32_t argument)
{
    struct blocked *blocked = blocked_of(client->session);
    const uint64_t now_ms = executor_now_ms(client->session->executor);
    struct blocked_key *key =
        blocked_key_table_add(&blocked->keys, client->database, client->arguments[argument]);
    struct list *next = &key->places;
    for (; next->previous != &key->places; next = next->previous) {
        const struct blocked_client *other =
            LIST_MEMBER(next->previous, struct blocked_place, link)->client;
        if (other == client) {
            return;
        }
        if (other->since_ms <= client->since_ms) {
            break;
        }
    }
    key->added_ms = list_is_empty(&key->places) ? now_ms : key->added_ms;
    key->has_readers |= client->wait.type == VALUE_TYPE_STREAM;
    struct blocked_place *place = &client->places[client->places_count++];
    *place = (struct blocked_place){
        .client = client, .key = key, .argument = argument, .tried_ms = now_ms};
    list_push_back(next, &place->link);
    if (client->wait.group != 0 && key->groups_count++ == 0) {
        blocked->group_keys++;
    }
}

static void park(struct blocked_client *client, const struct completion *done)
{
    struct blocked *blocked = blocked_of(client->session);
    const struct command_wait *wait = &client->wait;
    client->state = BLOCKED_PARKED;
    client->is_silent = done->waiter->is_silent;
    client->since_ms = client->transport->waits_since_ms(client->session);
    client->deadline_ms =
        wait->timeout_ms == 0 ? UINT64_MAX : client->since_ms + (uint64_t)wait->timeout_ms;
    client->places = mem_alloc_zeroed(wait->keys_count + (size_t)1, sizeof(*client->places));
    for (uint32_t i = 0; i < wait->keys_count; i++) {
        join_queue(client, wait->keys_first + i);
    }
    blocked->clients_count++;
    blocked->groups_count += wait->group != 0;
    client->transport->watch(client);
    blocked_wake_in(client, client->ending == BLOCKED_STAYS ? UINT64_MAX : 0);
    if (wait->type == VALUE_TYPE_STREAM) {
        blocked_streams_park(client);
    }
    session_touch(client->session); /* the network treats it as one that nothing is owed */
}

static void end_try(struct blocked_client *client)
{
    struct blocked_key *key = client->tried->key;
    ASSERT(client->state == BLOCKED_TRYING_AGAIN && key->tries > 0);
    client->state = BLOCKED_PARKED;
    client->tried = NULL;
    key->tries--;
    blocked_of(client->session)->tries--;
    blocked_look_at(blocked_of(client->session), key);
}

void blocked_leave(struct session *session)
{
    struct blocked_client *client = session->blocked;
    struct blocked *blocked = blocked_of(session);
    if (client == NULL) {
        return;
    }
    if (client->state == BLOCKED_TRYING_AGAIN) {
        end_try(client);
    }
    for (uint32_t i = 0; i < client->places_count; i++) {
        list_remove(&client->places[i].link);
        if (client->wait.group != 0 && --client->places[i].key->groups_count == 0) {
            blocked->group_keys--;
        }
        blocked_key_table_settle(&blocked->keys, client->places[i].key);
    }
    if (blocked_is_parked(session)) {
        blocked->clients_count--;
        client->transport->unwatch(client);
        blocked->groups_count -= client->wait.group != 0;
    }
    heap_remove(&client->timer);
    blocked->bytes -= client->bytes;
    mem_free(client->places);
    mem_free(client->arguments);
    buf_deinit(&client->settled);
    mem_free(client);
    session->blocked = NULL;
    followers_restart_timeout(session->followers, executor_now_ms(session->executor));
    if (session->requests_count > 1) {
        session_resume_later(session);
    }
}

/* ---- Answers ---- */

bool blocked_is_parked(const struct session *session)
{
    return blocked_has_places(session->blocked);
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
        if (forward_take_over_wait(client)) {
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
    client->transport->end_wait(client, buf_slice(&bytes));
    buf_deinit(&bytes);
}

void blocked_end(struct blocked_client *client, enum blocked_ending ending)
{
    client->ending = ending;
    heap_remove(&client->timer);
    if (client->state != BLOCKED_TRYING_AGAIN) {
        answer(client);
    }
}

/* ---- The outcomes of tries ---- */

bool blocked_prepare(struct session *session, const struct command_context *run)
{
    if (session->blocked != NULL || !session->is_open) {
        return false;
    }
    if (!blocked_streams_ask_for_ids(session, run)) {
        return blocked_let_go_first(session, run);
    }
    if (create(session, run, &forward_transport)->ending != BLOCKED_STAYS) {
        answer(session->blocked);
    }
    return true;
}

static bool take_first_try(struct session *session, const struct completion *done)
{
    const struct data_transport *transport = transport_of_completion(done);
    struct blocked_client *client = session->blocked;
    bool has_ids = client != NULL && client->state == BLOCKED_ASKING_FOR_IDS &&
                   done->state == REQUEST_RAN && !reply_is_error(request_reply(done), "");
    if (has_ids && blocked_streams_take_ids(client, request_reply(done))) {
        client->state = BLOCKED_TRYING_FIRST;
        transport->try_again(client, client->arguments, client->arguments_count);
    } else if (has_ids || transport->find_miss(done) == COMMAND_MISS_EMPTY) {
        park(client != NULL ? client : create(session, done->run, transport), done);
    } else {
        return false;
    }
    return true;
}

/* A move was refused, for example because its destination stays locked. The moves after it may have
 * the same problem, so they try together. If they tried one at a time, each would hold the element
 * until its timeout. */
static void doubt_moves(struct blocked_key *key)
{
    for (struct list *link = key->places.next; link != &key->places; link = link->next) {
        struct blocked_client *client = LIST_MEMBER(link, struct blocked_place, link)->client;
        client->is_doubtful = client->command->across == ACROSS_LIST_MOVE;
    }
}

/* A parked client gets no error when its key changes its type. */
static bool take_later_try(struct blocked_client *client, const struct completion *done)
{
    const struct data_transport *transport = client->transport;
    const enum command_miss miss = transport->find_miss(done);
    if (miss == COMMAND_MISS_WRONG_TYPE && client->wait.group != 0) {
        client->lost_key = blocked_key_name(client->tried->key);
        transport->note_loss(client, request_reply(done));
    } else if (miss == COMMAND_MISS_EMPTY ||
               (miss == COMMAND_MISS_WRONG_TYPE && transport->blames_source(client))) {
        blocked_note_supply(client, false);
    } else if (done->state == REQUEST_RAN ? !transport->is_held_up(client, client->tried->key)
                                          : done->state != REQUEST_NOT_RUN) {
        if (!reply_is_error(request_reply(done), "")) {
            blocked_note_supply(client, true);
        }
        return false;
    }
    if (done->state != REQUEST_NOT_RUN) {
        client->is_doubtful = false;
    } else if (!client->is_doubtful && client->command->across == ACROSS_LIST_MOVE) {
        doubt_moves(client->tried->key);
    }
    /* The client's other keys may have elements. If its wait has ended, blocked_turn answers. */
    end_try(client);
    for (uint32_t i = 0; i < client->places_count; i++) {
        blocked_look_at(blocked_of(client->session), client->places[i].key);
    }
    if (client->ending != BLOCKED_STAYS || done->state == REQUEST_NOT_RUN) {
        blocked_rest(client, client->ending == BLOCKED_STAYS ? REFUSED_REST_MS : 0);
    }
    return true;
}

bool blocked_complete(struct session *session, const struct completion *done)
{
    const struct command *command = done->run->command;
    struct blocked_client *client = session->blocked;
    blocked_note_write(session->executor, session, done);
    if (command == NULL || (command->flags & COMMAND_FLAG_BLOCKING) == 0 || !session->is_open) {
        return false;
    }
    if (client != NULL && client->state == BLOCKED_TRYING_AGAIN
            ? take_later_try(client, done)
            : done->waiter->may_block && take_first_try(session, done)) {
        if (done->run->reply == &session->reply) {
            buf_truncate(&session->output, done->reply_start);
        }
        return true;
    }
    if (client != NULL && done->is_again && done->state == REQUEST_RAN) {
        /* The try may have named one key alone. */
        slow_log_note(session, command, client->arguments, client->arguments_count);
    }
    blocked_leave(session);
    return false;
}

/* ---- Other endings ---- */

bool blocked_unblock(struct session *session, bool is_error)
{
    if (!blocked_is_parked(session)) {
        return false;
    }
    blocked_end(session->blocked, is_error ? BLOCKED_UNBLOCKED : BLOCKED_TIMED_OUT);
    return true;
}

void blocked_end_for_disk(struct session *session)
{
    struct blocked_client *client = session->blocked;
    const struct slot_set *owned = &shards_state(session->executor->replica)->owned;
    if (!blocked_is_parked(session) || client->ending != BLOCKED_STAYS) {
        return;
    }
    for (uint32_t i = 0; i < client->places_count; i++) {
        if (slot_set_has(owned, hash_slot(blocked_key_name(client->places[i].key)))) {
            blocked_end(client, BLOCKED_DISK_HANGS);
            return;
        }
    }
}

void blocked_redirect(struct blocked_client *client, struct slice key)
{
    if (client->ending == BLOCKED_STAYS && !client->transport->follows_moved_keys(client)) {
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
    if (!blocked_is_parked(session)) {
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

void blocked_wake_in(struct blocked_client *client, uint64_t wait_ms)
{
    struct executor *executor = client->session->executor;
    uint64_t due_ms = wait_ms == UINT64_MAX ? UINT64_MAX : executor_now_ms(executor) + wait_ms;
    due_ms = min_u64(due_ms, client->deadline_ms);
    heap_remove(&client->timer);
    if (due_ms != UINT64_MAX) {
        heap_put(&executor->blocked->timers, &client->timer, due_ms);
    }
}

uint64_t blocked_due_ms(const struct executor *executor)
{
    const struct blocked *blocked = executor->blocked;
    if (blocked->has_news) {
        return executor_now_ms(executor);
    }
    return heap_first_key(&blocked->timers);
}
