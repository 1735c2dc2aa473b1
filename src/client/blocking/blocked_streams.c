/* blocked_streams.c -- clients that wait for entries of streams.
 *
 * Every entry goes to all clients in XREAD, and to one consumer of each group. XREAD that is not
 * forwarded is answered from this node's state, right after the command that added the entry. All
 * other clients send a try. A consumer whose stream or group is gone gets an error. No event
 * reports that an entry has become idle, so a consumer with CLAIM also has a timer.
 */
#include "base/mem.h"
#include "base/min_max.h"
#include "client/auth/audit.h"
#include "client/blocking/blocked_client.h"
#include "client/client_memory.h"
#include "client/executor_internal.h"
#include "client/forward/forward.h"
#include "client/pubsub/fanout.h"
#include "client/request/transport.h"
#include "client/stats/slow_log.h"
#include "command/stream/stream_wait.h"
#include "replica/shard/shards.h"
#include "wire/reply_reader.h"

/* Has all nodes know, by an entry that does nothing else, that clients of this one wait: a leader
 * then tells it of every commit at once (propose_note_waiting_node). */
void blocked_announce(struct executor *executor)
{
    struct blocked *blocked = executor->blocked;
    uint64_t leader = replica_last_leader(executor->replica);
    if (!replica_follows(executor->replica) || leader == blocked->announced_to) {
        return;
    }
    const struct slice arguments[] = {SLICE_LITERAL("XREAD"), SLICE_LITERAL("STREAMS"),
                                      SLICE_LITERAL(""), SLICE_LITERAL("0")};
    blocked->announced_to = leader;
    replica_write_owed(executor->replica, 0, arguments, sizeof(arguments) / sizeof(arguments[0]));
}

/* ---- What becomes idle ---- */

enum {
    /* Not to look again and again where the nodes' clocks differ a little, or others are trying. */
    LOOK_AGAIN_MS = 10,
    /* At another shard's key, a client tries four times in its idle time, within these bounds. */
    POLL_MS_MIN = 20,
    POLL_MS_MAX = 1000,
};

/* In how many milliseconds something at a key will have been pending long enough for a client to
 * claim it: what is delivered from now on, if there is nothing else. */
static int64_t time_to_claim(const struct blocked_place *place)
{
    const struct blocked_client *client = place->client;
    const struct blocked_key *key = place->key;
    struct executor *executor = client->session->executor;
    if (!blocked_is_here(executor, key)) {
        uint64_t poll_ms =
            min_u64(max_u64((uint64_t)client->wait.claim_ms / 4, POLL_MS_MIN), POLL_MS_MAX);
        return (int64_t)minus_u64(place->tried_ms + poll_ms, executor_now_ms(executor));
    }
    struct command_context reading = {0};
    replica_prepare_read(executor->replica, &reading);
    int64_t oldest_ms =
        stream_wait_oldest_ms(reading.keyspace, key->database, blocked_key_name(key),
                              client->arguments[client->wait.group]);
    if (oldest_ms > reading.estimate_ms) { /* nothing is pending yet, not even for CLAIM 0 */
        return client->wait.claim_ms == 0 ? LOOK_AGAIN_MS : client->wait.claim_ms;
    }
    return client->wait.claim_ms - (reading.estimate_ms - oldest_ms);
}

void blocked_streams_look(struct blocked_client *client, bool is_held)
{
    int64_t wait_ms = is_held ? 0 : client->wait.claim_ms;
    for (uint32_t i = 0; i < client->places_count && !is_held; i++) {
        struct blocked_place *place = &client->places[i];
        int64_t key_ms = time_to_claim(place);
        if (key_ms <= 0 && client->state == BLOCKED_PARKED && place->key->tries == 0) {
            blocked_try(place);
        }
        wait_ms = key_ms < wait_ms ? key_ms : wait_ms;
    }
    bool is_soon = wait_ms < LOOK_AGAIN_MS || client->state == BLOCKED_RESTING;
    blocked_wake_in(client, is_soon ? LOOK_AGAIN_MS : (uint64_t)wait_ms);
}

/* ---- The ID $ of a forwarded XREAD ---- */

static struct slice *ids_of(const struct blocked_client *client)
{
    return client->arguments + client->wait.keys_first + client->wait.keys_count;
}

bool blocked_streams_ask_for_ids(struct session *session, const struct command_context *run)
{
    struct command_wait wait;
    bool has_dollar = false;
    if (!command_is_blocking_read(run->command) ||
        !command_wait_read(run->command, run->arguments, run->arguments_count, &wait)) {
        return false;
    }
    struct slice *arguments = mem_alloc(run->arguments_count * sizeof(*arguments));
    for (uint32_t i = 0; i < run->arguments_count; i++) {
        bool is_id = i >= wait.keys_first + wait.keys_count;
        has_dollar |= is_id && slice_equals(run->arguments[i], SLICE_LITERAL("$"));
        arguments[i] = is_id ? SLICE_LITERAL("+") : run->arguments[i];
        if (i > 0 && (i == wait.quota_arguments[0] || i == wait.quota_arguments[1])) {
            arguments[i] = SLICE_LITERAL("9223372036854775807"); /* Every stream has to answer. */
        }
    }
    if (has_dollar) {
        forward_try_again(session, arguments, run->arguments_count);
    }
    mem_free(arguments);
    return has_dollar;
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
    (void)reply_take_whole(reply);
}

/* The reply has the streams that are not empty, in the order of the arguments. */
bool blocked_streams_take_ids(struct blocked_client *client, struct slice reply)
{
    struct slice *ids = ids_of(client);
    struct slice key = {0};
    struct slice id = {0};
    bool has_others = false;
    /* The IDs point into this buffer, so it must not move. */
    (void)buf_reserve(&client->settled, min_u64(reply.size, client->wait.keys_count * 64ull));
    const bool is_map = reply_take(&reply).kind == REPLY_KIND_MAP;
    for (uint32_t i = 0; i < client->wait.keys_count; i++) {
        if (id.size == 0 && reply.size > 0) {
            take_last_entry(&reply, is_map, &key, &id);
        }
        struct slice last = SLICE_LITERAL("0-0");
        if (id.size > 0 && slice_equals(key, client->arguments[client->wait.keys_first + i])) {
            size_t before = buf_size(&client->settled);
            buf_append_slice(&client->settled, id);
            last = slice_of(buf_slice(&client->settled).bytes + before, id.size);
            id.size = 0;
        }
        bool is_dollar = slice_equals(ids[i], SLICE_LITERAL("$"));
        ids[i] = is_dollar ? last : ids[i];
        has_others |= !is_dollar;
    }
    return has_others;
}

/* ---- Waiting ---- */

void blocked_streams_park(struct blocked_client *client)
{
    struct executor *executor = client->session->executor;
    if (client->wait.group != 0) {
        if (client->wait.claim_ms >= 0) {
            blocked_wake_in(client, LOOK_AGAIN_MS); /* blocked_streams_look finds the time */
        }
        return;
    }
    for (uint32_t i = 0; i < client->wait.keys_count; i++) {
        /* The try found nothing, so that stream is empty, and all its entries will be new. */
        if (slice_equals(ids_of(client)[i], SLICE_LITERAL("+"))) {
            ids_of(client)[i] = SLICE_LITERAL("0-0");
        }
    }
    blocked_announce(executor);
}

enum blocked_ending blocked_streams_find_loss(const struct blocked_client *client,
                                              const struct blocked_key *key)
{
    switch (stream_wait_look(replica_keyspace(client->session->executor->replica), key->database,
                             blocked_key_name(key), client->arguments[client->wait.group])) {
    case STREAM_OUTLOOK_WAIT:
        break;
    case STREAM_OUTLOOK_WRONG_TYPE:
        return BLOCKED_WRONG_TYPE;
    case STREAM_OUTLOOK_NO_KEY:
        return BLOCKED_KEY_GONE;
    case STREAM_OUTLOOK_NO_GROUP:
        return BLOCKED_GROUP_GONE;
    }
    return BLOCKED_STAYS;
}

/* The price of one ID, field or value in a reply, apart from its bytes. */
enum { STRING_STEPS = 8 };

/* Runs XREAD again for one key; answers the client if there is something new. Returns the size
 * of the reply. */
static size_t read_again(struct executor *executor, const struct blocked_place *place)
{
    struct blocked_client *client = place->client;
    struct session *session = client->session;
    struct slice *arguments = mem_alloc((client->wait.keys_first + 2) * sizeof(*arguments));
    struct command_context context = {
        .command = client->command,
        .database = place->key->database,
        .arguments = arguments,
        .arguments_count = command_wait_narrow_streams(&client->wait, client->arguments,
                                                       place->argument, arguments),
        .reply = &session->reply};
    size_t before = buf_size(&session->output);
    uint64_t last_us = executor->last_us; /* of the command that put something there */
    uint64_t begin_us = executor_clock_us(executor);
    uint64_t strings_before = session->reply.strings_count;
    executor_run(executor, &context);
    if (context.denial.reason != ACL_ALLOWED) {
        audit_note_run(context.client, &context,
                       (struct audit_act){.arguments = context.arguments});
    }
    size_t bytes = buf_size(&session->output) - before;
    fanout_charge(executor->fanout, FANOUT_STREAMS,
                  fanout_copy_steps(bytes) +
                      STRING_STEPS * (session->reply.strings_count - strings_before));
    client_memory_note(session);
    executor->last_us = executor_clock_us(executor) - begin_us;
    mem_free(arguments);
    if (context.miss != COMMAND_MISS_NONE || client->is_silent) {
        buf_truncate(&session->output, before);
    }
    if (context.miss == COMMAND_MISS_NONE) {
        session->answered_index =
            shards_token(executor->replica, replica_shown_index(executor->replica));
        slow_log_note(session, client->command, client->arguments, client->arguments_count);
        blocked_finish(client);
    }
    executor->last_us = last_us;
    return bytes;
}

void blocked_streams_serve(struct executor *executor, struct blocked_key *key)
{
    size_t longest = 0; /* of the replies so far, as an estimate for the next one */
    struct list *link = key->places.next;
    while (link != &key->places) {
        const struct blocked_place *place = LIST_MEMBER(link, struct blocked_place, link);
        struct blocked_client *client = place->client;
        link = link->next; /* a client has one place at a key */
        if (client->state != BLOCKED_PARKED || client->wait.type != VALUE_TYPE_STREAM ||
            (client->transport->uses_events && client->wait.group == 0)) {
            continue;
        }
        if (client->wait.group != 0) {
            enum blocked_ending ending = blocked_streams_find_loss(client, key);
            if (ending != BLOCKED_STAYS) {
                client->lost_key = blocked_key_name(key);
                blocked_end(client, ending);
            }
        } else if (fanout_is_used_up(executor->fanout, FANOUT_STREAMS) ||
                   !fanout_has_memory(client->session, longest)) {
            fanout_close(client->session);
        } else {
            size_t bytes = read_again(executor, place);
            longest = bytes > longest ? bytes : longest;
        }
    }
}

/* ---- Tries ---- */

enum {
    /* Groups of a stream whose new entries are counted once; those of others several times, and
     * then some tries may be in vain. */
    SHARES_MAX = 16,
    NEW_ENTRIES_MAX = 1024,
};

/* New entries of a group that no try under way will take. */
struct share {
    struct slice group;
    uint64_t left;
};

/* One more than there is room for takes the last one's place. */
static struct share *find_share(struct executor *executor, const struct blocked_key *key,
                                struct slice group, struct share *shares, uint32_t *count)
{
    for (uint32_t i = 0; i < *count; i++) {
        if (slice_equals(shares[i].group, group)) {
            return &shares[i];
        }
    }
    *count -= *count == SHARES_MAX;
    struct share *share = &shares[(*count)++];
    share->group = group;
    /* Events do not count entries, so at another shard's key one consumer tries at a time. */
    share->left = !blocked_is_here(executor, key)
                      ? 1
                      : stream_wait_count_new(replica_keyspace(executor->replica), key->database,
                                              blocked_key_name(key), group, NEW_ENTRIES_MAX);
    return share;
}

void blocked_streams_try(struct executor *executor, struct blocked_key *key)
{
    const bool is_here = blocked_is_here(executor, key);
    struct share shares[SHARES_MAX];
    uint32_t count = 0;
    for (struct list *link = key->places.next; link != &key->places; link = link->next) {
        struct blocked_place *place = LIST_MEMBER(link, struct blocked_place, link);
        const struct blocked_client *client = place->client;
        const bool has_event = client->transport->uses_events && place->seen_events < key->events;
        if (client->wait.type != VALUE_TYPE_STREAM) {
            continue;
        }
        if (client->wait.group == 0) {
            if (has_event && client->state == BLOCKED_PARKED) {
                blocked_try(place);
            }
            continue;
        }
        if (is_here && client->state == BLOCKED_PARKED && client->wait.claim_ms >= 0 &&
            stream_wait_has_released(replica_keyspace(executor->replica), key->database,
                                     blocked_key_name(key),
                                     client->arguments[client->wait.group])) {
            blocked_wake_in(place->client, 1); /* blocked_streams_look then finds them */
        }
        struct share *share =
            find_share(executor, key, client->arguments[client->wait.group], shares, &count);
        if (share->left > 0 && (is_here || has_event) && client->state == BLOCKED_PARKED) {
            blocked_try(place);
        }
        if (client->tried == place) {
            share->left =
                client->wait.count_max == 0 ? 0 : minus_u64(share->left, client->wait.count_max);
        }
    }
}
