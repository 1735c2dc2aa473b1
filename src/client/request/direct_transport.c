/* direct_transport.c -- waits and transactions on this node's own shard: see transport.h. */
#include "client/request/transport.h"

#include "client/auth/identity.h"
#include "client/blocking/blocked_client.h"
#include "client/blocking/followers.h"
#include "client/executor_internal.h"
#include "client/transaction.h"
#include "command/stream/stream_wait.h"
#include "kv/keyspace/keyspace_slots.h"
#include "replica/call/calls.h"
#include "replica/resources/eviction.h"

const struct data_transport *transport_of_completion(const struct completion *done)
{
    return done->transport == TRANSPORT_CALLS ? &forward_transport : &direct_transport;
}

const struct data_transport *transport_of_session(const struct session *session)
{
    return forward_is_on(session) ? &forward_transport : &direct_transport;
}

/* ---- Waiting ---- */

static uint64_t waits_since_ms(const struct session *session)
{
    return session->followers->since_ms;
}

/* The node sees every change of its own keys. Only the ID $ of XREAD has to be fixed now. */
static void watch(struct blocked_client *client)
{
    if (client->wait.type == VALUE_TYPE_STREAM && client->wait.group == 0) {
        stream_wait_settle(replica_keyspace(client->session->executor->replica), client->database,
                           &client->wait, client->arguments, &client->settled);
    }
}

static void unwatch(struct blocked_client *client)
{
    (void)client;
}

static bool follows_moved_keys(const struct blocked_client *client)
{
    (void)client;
    return false;
}

static void end_wait(struct blocked_client *client, struct slice reply)
{
    struct session *session = client->session;
    if (!client->is_silent) {
        buf_append_slice(&session->output, reply);
    }
    blocked_finish(client);
    followers_renew_reads(session);
}

/* ---- Trying again ---- */

/* Whether the key is locked, or moves so that the client will be forwarded. */
static bool is_held_up_at(const struct blocked_client *client, struct slice key)
{
    struct replica *replica = client->session->executor->replica;
    return calls_is_locked(replica, key) ||
           (!keyspace_serves(replica_keyspace(replica), key) && forward_is_on(client->session));
}

static bool is_held_up(const struct blocked_client *client, const struct blocked_key *key)
{
    bool moves = client->command->across == ACROSS_LIST_MOVE;
    return is_held_up_at(client, blocked_key_name(key)) ||
           (moves && is_held_up_at(client, client->arguments[2]));
}

static void try_again(const struct blocked_client *client, const struct slice *arguments,
                      uint32_t count)
{
    struct session *session = client->session;
    struct executor *executor = session->executor;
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
}

static enum command_miss find_miss(const struct completion *done)
{
    return done->run->miss;
}

/* A handler reports a miss only for the key that it waits for. */
static bool blames_source(const struct blocked_client *client)
{
    (void)client;
    return true;
}

static void note_loss(struct blocked_client *client, struct slice error)
{
    (void)error;
    const enum blocked_ending loss = blocked_streams_find_loss(client, client->tried->key);
    client->ending = loss == BLOCKED_STAYS ? client->ending : loss;
}

/* ---- Putting back ---- */

/* With shards, the elements go back by a call, which outlasts locks and moves. */
static struct open_call *put_back(struct replica *replica, uint32_t database,
                                  const struct slice *arguments, uint32_t count)
{
    if (calls_are_needed(replica)) {
        return forward_transport.put_back(replica, database, arguments, count);
    }
    replica_write_owed(replica, database, arguments, count);
    return NULL;
}

/* ---- Transactions ---- */

static bool refuses_queueing(struct replica *replica, const struct command *command, uint32_t flags,
                             char refusal[DISK_REFUSAL_BYTES])
{
    return disk_full_refuses(replica, flags, refusal) ||
           eviction_refuses(replica, command, flags, refusal);
}

static bool covers_queries(const struct session *session)
{
    return !forward_searches(session);
}

static struct buf *watches(struct transaction *transaction)
{
    return &transaction->watches;
}

const struct data_transport direct_transport = {
    .waits_since_ms = waits_since_ms,
    .watch = watch,
    .unwatch = unwatch,
    .follows_moved_keys = follows_moved_keys,
    .end_wait = end_wait,
    .is_held_up = is_held_up,
    .try_again = try_again,
    .find_miss = find_miss,
    .blames_source = blames_source,
    .note_loss = note_loss,
    .put_back = put_back,
    .refuses_queueing = refuses_queueing,
    .covers_queries = covers_queries,
    .watches = watches,
};
