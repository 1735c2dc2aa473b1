/* blocked_streams.c -- clients that wait for entries of streams.
 *
 * Every entry goes to all who wait in XREAD, and to one consumer of each group: so the former are
 * answered by their node alone, right behind the command that added it, and the latter try through
 * the log as those who pop. A client of a group that is gone is told so. One who also claims what
 * is pending tries when something has been so for long enough: nothing happens then that would have
 * this node look, so the client is due at that time.
 */
#include "base/assert.h"
#include "base/mem.h"
#include "client/auth/audit.h"
#include "client/blocking/blocked_client.h"
#include "client/client_memory.h"
#include "client/executor_internal.h"
#include "client/pubsub/fanout.h"
#include "client/stats/slow_log.h"
#include "command/stream/stream_wait.h"
#include "replica/shard/shards.h"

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

/* Not to look again and again where the nodes' clocks differ a little, or others are trying. */
enum { LOOK_AGAIN_MS = 10 };

/* In how many milliseconds something at a key will have been pending long enough for a client to
 * claim it: what is delivered from now on, if there is nothing else. */
static int64_t time_to_claim(const struct blocked_client *client, const struct blocked_key *key)
{
    struct executor *executor = client->session->executor;
    struct command_context reading = {0};
    replica_prepare_read(executor->replica, &reading);
    int64_t oldest_ms = stream_wait_oldest_ms(reading.keyspace, key->database, key->name,
                                              client->arguments[client->wait.group]);
    if (oldest_ms > reading.estimate_ms) { /* nothing is pending yet, not even for CLAIM 0 */
        return client->wait.claim_ms == 0 ? LOOK_AGAIN_MS : client->wait.claim_ms;
    }
    return client->wait.claim_ms - (reading.estimate_ms - oldest_ms);
}

/* Has a client be due when there may be something to claim, or its time is over. */
static void set_due(struct blocked_client *client, int64_t wait_ms)
{
    wait_ms = wait_ms < LOOK_AGAIN_MS ? LOOK_AGAIN_MS : wait_ms;
    uint64_t look_ms = executor_now_ms(client->session->executor) + (uint64_t)wait_ms;
    client->due_ms = look_ms < client->deadline_ms ? look_ms : client->deadline_ms;
}

void blocked_streams_look(struct blocked_client *client, bool is_held)
{
    struct executor *executor = client->session->executor;
    int64_t wait_ms = is_held ? 0 : client->wait.claim_ms;
    for (uint32_t i = 0; i < client->places_count && !is_held; i++) {
        struct blocked_key *key = client->places[i].key;
        int64_t key_ms = time_to_claim(client, key);
        if (key_ms <= 0 && client->state == BLOCKED_PARKED && key->tries == 0) {
            blocked_try(executor, client, key);
        }
        wait_ms = key_ms < wait_ms ? key_ms : wait_ms;
    }
    blocked_timers_remove(executor->blocked, client);
    set_due(client, client->state == BLOCKED_RESTING ? 0 : wait_ms);
    blocked_timers_add(executor->blocked, client);
}

/* ---- Waiting ---- */

void blocked_streams_park(struct blocked_client *client)
{
    struct executor *executor = client->session->executor;
    if (client->wait.group != 0) {
        if (client->wait.claim_ms >= 0) {
            set_due(client, 0); /* looks for itself then */
        }
        return;
    }
    /* The copies of the arguments are the client's own. */
    stream_wait_settle(replica_keyspace(executor->replica), client->database, &client->wait,
                       (struct slice *)(client + 1), &client->settled);
    blocked_announce(executor);
}

enum blocked_ending blocked_streams_judge(struct executor *executor, struct blocked_client *client,
                                          const struct blocked_key *key)
{
    enum stream_outlook outlook =
        stream_wait_look(replica_keyspace(executor->replica), key->database, key->name,
                         client->arguments[client->wait.group]);
    if (outlook != STREAM_OUTLOOK_WAIT) {
        client->lost_key = key->name;
    }
    switch (outlook) {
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
        if (client->state != BLOCKED_PARKED || client->wait.type != VALUE_TYPE_STREAM) {
            continue;
        }
        if (client->wait.group != 0) {
            enum blocked_ending ending = blocked_streams_judge(executor, client, key);
            if (ending != BLOCKED_STAYS) {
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
    share->left = stream_wait_count_new(replica_keyspace(executor->replica), key->database,
                                        key->name, group, NEW_ENTRIES_MAX);
    return share;
}

void blocked_streams_try(struct executor *executor, struct blocked_key *key)
{
    struct share shares[SHARES_MAX];
    uint32_t count = 0;
    for (struct list *link = key->places.next; link != &key->places; link = link->next) {
        struct blocked_client *client = LIST_MEMBER(link, struct blocked_place, link)->client;
        if (client->wait.type != VALUE_TYPE_STREAM || client->wait.group == 0) {
            continue;
        }
        struct share *share =
            find_share(executor, key, client->arguments[client->wait.group], shares, &count);
        if (share->left == 0) {
            continue;
        }
        uint64_t taken = client->wait.count_max == 0 ? share->left : client->wait.count_max;
        bool is_trying = client->state == BLOCKED_TRYING_AGAIN && client->tried == key;
        if (client->state == BLOCKED_PARKED) {
            blocked_try(executor, client, key);
            is_trying = true;
        }
        if (is_trying) {
            share->left -= taken < share->left ? taken : share->left;
        }
    }
}
