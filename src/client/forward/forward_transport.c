/* forward_transport.c -- waits and transactions through calls: see request/transport.h. */
#include "client/request/transport.h"

#include "client/auth/identity.h"
#include "client/blocking/blocked_client.h"
#include "client/blocking/followers.h"
#include "client/executor_internal.h"
#include "client/forward/forward_events.h"
#include "client/forward/forward_return.h"
#include "client/transaction.h"
#include "replica/shard/shards.h"
#include "wire/reply_reader.h"

/* ---- Waiting ---- */

static void watch(struct blocked_client *client)
{
    struct executor *executor = client->session->executor;
    executor->blocked->forwarded_count++;
    forward_events_want(executor, BLOCKED_CLASSES);
    for (uint32_t i = 0; i < client->places_count; i++) {
        blocked_catch_up(&client->places[i]);
    }
    blocked_announce(executor);
}

static void unwatch(struct blocked_client *client)
{
    client->session->executor->blocked->forwarded_count--;
}

static bool follows_moved_keys(const struct blocked_client *client)
{
    return forward_is_wanted(client->session) &&
           !shards_is_excluded(client->session->executor->replica);
}

static void end_wait(struct blocked_client *client, struct slice reply)
{
    struct session *session = client->session;
    blocked_leave(session);
    forward_end_wait(session, reply);
}

bool forward_take_over_wait(struct blocked_client *client)
{
    struct session *session = client->session;
    struct request read;
    bool is_read = session_peek(session, &read);
    /* A forwarded command counts as a write, and none can be put before the later requests. */
    if (client->transport == &forward_transport || !forward_is_on(session) ||
        (is_read && session->requests_count > 1)) {
        return false;
    }
    if (is_read) {
        followers_note_read_ended(session);
        session_pop(session, &read);
        session_push_write(session);
    }
    forward_adopt(session, client->command, client->is_silent,
                  &(struct given_command){.database = client->database,
                                          .arguments_count = client->arguments_count,
                                          .arguments = client->arguments,
                                          .user = login_given(session)});
    session->executor->blocked->doubt_ms = executor_now_ms(session->executor);
    client->ending = BLOCKED_STAYS;
    client->transport = &forward_transport;
    watch(client);
    blocked_rest(client, 0);
    return true;
}

/* ---- Trying again ---- */

/* The forward queue itself waits for locks and follows slot moves. A list move to a shard that is
 * down is held up here, because its try would keep the element from later clients. */
static bool is_held_up(const struct blocked_client *client, const struct blocked_key *key)
{
    struct replica *replica = client->session->executor->replica;
    if (client->command->across != ACROSS_LIST_MOVE || client->state != BLOCKED_PARKED) {
        return false;
    }
    const uint32_t shard = calls_find_owner(replica, hash_slot(client->arguments[2]));
    return shard < LIMIT_SHARDS &&
           shard != calls_find_owner(replica, hash_slot(blocked_key_name(key))) &&
           calls_is_shard_down(replica, shard);
}

static void try_again(const struct blocked_client *client, const struct slice *arguments,
                      uint32_t count)
{
    forward_try_again(client->session, arguments, count);
}

/* The answer to a call has only the reply. */
static enum command_miss find_miss(const struct completion *done)
{
    if (reply_is_error(request_reply(done), "WRONGTYPE ") ||
        reply_is_error(request_reply(done), "NOGROUP ")) {
        return COMMAND_MISS_WRONG_TYPE;
    }
    return done->state == REQUEST_RAN && reply_is_null(request_reply(done)) ? COMMAND_MISS_EMPTY
                                                                            : COMMAND_MISS_NONE;
}

/* The error of BLMOVE may be about the destination. The client gets it if the source may be a list,
 * unless a later event brings another try. */
static bool blames_source(const struct blocked_client *client)
{
    const struct blocked_key *source = client->tried->key;
    return client->command->across != ACROSS_LIST_MOVE || source->supplies[0].count == 0 ||
           source->events != client->tried_events;
}

static void note_loss(struct blocked_client *client, struct slice error)
{
    client->ending = reply_is_error(error, "WRONGTYPE ") ? BLOCKED_WRONG_TYPE
                     : client->tried->key->is_gone       ? BLOCKED_KEY_GONE
                                                         : BLOCKED_GROUP_GONE;
}

/* ---- Putting back ---- */

static struct open_call *put_back(struct replica *replica, uint32_t database,
                                  const struct slice *arguments, uint32_t count)
{
    return forward_return_push(replica, database, arguments, count, &(struct return_lock){0});
}

/* ---- Transactions ---- */

/* The shards check their own memory and disks at EXEC. */
static bool refuses_queueing(struct replica *replica, const struct command *command, uint32_t flags,
                             char refusal[DISK_REFUSAL_BYTES])
{
    (void)replica;
    (void)command;
    (void)flags;
    refusal[0] = '\0';
    return false;
}

static bool covers_queries(const struct session *session)
{
    (void)session;
    return true;
}

static struct buf *watches(struct transaction *transaction)
{
    return &transaction->shard_watches;
}

const struct data_transport forward_transport = {
    .uses_events = true,
    .waits_since_ms = forward_taken_ms,
    .watch = watch,
    .unwatch = unwatch,
    .follows_moved_keys = follows_moved_keys,
    .end_wait = end_wait,
    .is_held_up = is_held_up,
    .try_again = try_again,
    .find_miss = find_miss,
    .blames_source = blames_source,
    .note_loss = note_loss,
    .holds_writes_after_pop = true,
    .take_late_call = forward_take_late_call,
    .put_back = put_back,
    .refuses_queueing = refuses_queueing,
    .covers_queries = covers_queries,
    .watches = watches,
};
