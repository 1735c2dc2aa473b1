/* definitions_request.c -- takes a command to shard 0, and waits until all shards have its change.
 *
 * A request first asks for a ticket. The command leaves this node only after that, so a request
 * that finds no leader is provably not done.
 */
#include "replica/shard/definitions_internal.h"

#include "base/hash.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "command/scripting/script_store.h"
#include "script/digest.h"

/* SCRIPT LOAD waits at most so long for the other shards. */
enum { SCRIPT_WAIT_MS = 1000 };

struct definition_request {
    struct list link;
    bool loads_script;
    uint64_t id;
    uint64_t until_ms;
    uint64_t resend_ms;
    uint32_t attempts;
    struct buf user;
    struct buf words;
    /* As answered. */
    uint64_t ticket;
    uint64_t version;
    uint32_t lacking;
    struct buf reply;
};

bool definitions_are_awaited(const struct replica *replica)
{
    const struct shard_state *state = &replica->shards->state;
    return state->standing == SHARD_ALONE
               ? shard_join_is_pending(replica)
               : state->standing == SHARD_MEMBER && state->number != SHARD_FIRST &&
                     state->definitions == 0;
}

bool definitions_are_shared(const struct replica *replica)
{
    const struct shards *shards = replica->shards;
    return shards->state.standing == SHARD_MEMBER ? shard_catalog_count(shards->catalog) > 1
                                                  : shard_join_is_pending(replica);
}

/* SCRIPT LOAD does not wait again for a shard that has been silent since it last did. */
static bool would_wait_in_vain(const struct replica *replica)
{
    const struct definitions *definitions = replica->shards->definitions;
    uint64_t since_ms = replica->now_ms - definitions->load_failed_ms;
    return definitions->load_failed_ms != 0 && since_ms < SHARD_SILENT_MS_MAX &&
           shards_silent_ms(replica, definitions->load_lacking) >= since_ms;
}

bool definitions_want_script(const struct replica *replica, struct slice text)
{
    const struct shards *shards = replica->shards;
    if (definitions_are_awaited(replica) || text.size > DEFINITIONS_COMMAND_BYTES_MAX / 2 ||
        would_wait_in_vain(replica)) {
        return false;
    }
    char digest[SCRIPT_DIGEST_BYTES];
    script_digest(text, digest);
    /* Some client libraries load their scripts on every connection. */
    return !definitions_have_script(replica, digest) &&
           (shards->state.number == SHARD_FIRST ||
            shards_silent_ms(replica, SHARD_FIRST) <= SHARD_SILENT_MS_MAX);
}

/* ---- Sending ---- */

static bool is_too_large(const struct definition_request *request)
{
    return buf_size(&request->words) > DEFINITIONS_COMMAND_BYTES_MAX;
}

static void send_call(struct replica *replica, struct definition_request *request)
{
    enum { BYTES_PER_MS = 64 * 1024 };
    struct shard_id shard = shards_own_id(replica);
    struct definition_call call = {
        .request = request->id,
        .ticket = request->ticket,
        .node = hash_bytes(replica->self, slice_of(shard.bytes, sizeof(shard.bytes)))};
    if (request->ticket != 0 && buf_size(&request->reply) == 0) {
        call.user = buf_slice(&request->user);
        call.words = buf_slice(&request->words);
    }
    struct buf body = {0};
    definition_call_encode(&call, &body);
    shard_send_begin(replica, SHARD_MESSAGE_DEFINE, SHARD_FIRST, buf_slice(&body));
    shard_send_to_leader(replica, SHARD_FIRST, request->attempts++);
    request->resend_ms = replica->now_ms + SHARD_RESEND_MS + call.words.size / BYTES_PER_MS;
    buf_deinit(&body);
}

struct definition_request *definitions_begin_request(struct replica *replica,
                                                     const struct given_command *given)
{
    struct definition_request *request = mem_alloc_zeroed(1, sizeof(*request));
    uint64_t wait_ms = replica->options.request_timeout_ms;
    request->loads_script =
        command_lookup_words(given->arguments, given->arguments_count)->id == COMMAND_SCRIPT_LOAD;
    request->id = shards_new_request(replica);
    request->until_ms =
        replica->now_ms + (request->loads_script ? min_u64(wait_ms, SCRIPT_WAIT_MS) : wait_ms);
    buf_append_slice(&request->user,
                     given->user.bytes == NULL ? SLICE_LITERAL("default") : given->user);
    for (uint32_t i = 0; i < given->arguments_count; i++) {
        bytes_put_slice(&request->words, given->arguments[i]);
    }
    list_push_back(&replica->shards->definitions->requests, &request->link);
    if (!is_too_large(request)) {
        send_call(replica, request);
    }
    return request;
}

struct definition_request *definitions_begin_load(struct replica *replica, struct slice text)
{
    const struct slice words[] = {SLICE_LITERAL("SCRIPT"), SLICE_LITERAL("LOAD"), text};
    const struct given_command given = {
        .arguments_count = 3, .arguments = words, .user = SLICE_LITERAL("")};
    return definitions_begin_request(replica, &given);
}

void definitions_end_request(struct definition_request *request)
{
    if (request != NULL) {
        list_remove(&request->link);
        buf_deinit(&request->user);
        buf_deinit(&request->words);
        buf_deinit(&request->reply);
        mem_free(request);
    }
}

/* ---- Answers ---- */

void definitions_receive_answer(struct replica *replica, struct slice body)
{
    struct list *requests = &replica->shards->definitions->requests;
    struct definition_answer answer;
    if (!definition_answer_decode(body, &answer)) {
        return;
    }
    for (struct list *link = requests->next; link != requests; link = link->next) {
        struct definition_request *request = LIST_MEMBER(link, struct definition_request, link);
        bool has_reply = buf_size(&request->reply) > 0;
        if (request->id != answer.request) {
            continue;
        }
        if (request->ticket == 0 && replica->now_ms < request->until_ms) {
            request->ticket = answer.ticket;
            request->attempts--; /* the same way again */
            send_call(replica, request);
        } else if (answer.reply.size > 0 && !(has_reply && request->lacking == SHARD_NONE)) {
            request->version = answer.version;
            request->lacking = answer.lacking;
            buf_clear(&request->reply);
            buf_append_slice(&request->reply, answer.reply);
        }
    }
}

/* Whether the command has run, and this node shows its change. */
static bool has_arrived(const struct replica *replica, const struct definition_request *request)
{
    return buf_size(&request->reply) > 0 && replica->shards->state.definitions >= request->version;
}

static enum definition_outcome give_up(const struct replica *replica,
                                       const struct definition_request *request,
                                       struct reply *reply)
{
    if (buf_size(&request->reply) > 0) {
        reply_error_format(reply,
                           "UNKNOWN shard 0 has made the change, but shard %u has not confirmed "
                           "it. That shard gets it as soon as it has a leader and can be reached",
                           request->lacking == SHARD_NONE ? replica->shards->state.number
                                                          : request->lacking);
        return DEFINITION_PARTLY;
    }
    if (request->ticket != 0) {
        reply_error(reply, "UNKNOWN shard 0 has not confirmed the change in time. If it makes the "
                           "change, all shards get it");
        return DEFINITION_UNKNOWN;
    }
    reply_error(reply, "CLUSTERDOWN shard 0 keeps the users, functions, scripts and options, and "
                       "it has no leader or cannot be reached. The command was not run");
    return DEFINITION_NOT_DONE;
}

enum definition_outcome definitions_hear(struct replica *replica,
                                         const struct definition_request *request,
                                         struct reply *reply)
{
    if (is_too_large(request)) {
        reply_error(reply, DEFINITIONS_TOO_LARGE);
        return DEFINITION_DONE;
    }
    bool is_here = has_arrived(replica, request);
    if (!is_here || request->lacking != SHARD_NONE) {
        if (replica->now_ms < request->until_ms) {
            return DEFINITION_WAITS;
        }
        if (request->loads_script) {
            struct definitions *definitions = replica->shards->definitions;
            definitions->load_failed_ms = replica->now_ms;
            definitions->load_lacking =
                is_here && request->lacking < LIMIT_SHARDS ? request->lacking : SHARD_FIRST;
        }
        if (!request->loads_script || !is_here) {
            return give_up(replica, request, reply);
        }
    }
    buf_append_slice(reply->out, buf_slice(&request->reply));
    return DEFINITION_DONE;
}

/* ---- Scripts that were loaded on this shard ---- */

static void end_offer(struct replica *replica)
{
    struct definitions *definitions = replica->shards->definitions;
    const struct definition_request *offer = definitions->offer;
    bool is_taken = has_arrived(replica, offer) && offer->version != 0;
    if (!is_taken && replica->now_ms < offer->until_ms) {
        return;
    }
    if (!is_taken) {
        definitions->offers_failed++;
        definitions->offer_due_ms = replica->now_ms + SHARD_RETRY_MS;
    }
    definitions_end_request(definitions->offer);
    definitions->offer = NULL;
}

/* The copy that brings a script back from shard 0 takes it off the list. */
static void begin_offer(struct replica *replica)
{
    struct definitions *definitions = replica->shards->definitions;
    struct slice digests = definitions_read(replica, DEFINITIONS_OFFERS_ROW);
    size_t count = digests.size / SCRIPT_DIGEST_BYTES;
    if (count == 0 || definitions_are_awaited(replica)) {
        return;
    }
    if (replica->now_ms < definitions->offer_due_ms) {
        shards_wake_at(replica, definitions->offer_due_ms);
        return;
    }
    struct slice text;
    const uint8_t *digest =
        digests.bytes + definitions->offers_failed % count * SCRIPT_DIGEST_BYTES;
    if (script_store_find(replica->keyspace, slice_of(digest, SCRIPT_DIGEST_BYTES), &text)) {
        definitions->offer = definitions_begin_load(replica, text);
        definitions->offer->until_ms = replica->now_ms + replica->options.request_timeout_ms;
    }
}

void definitions_request_turn(struct replica *replica)
{
    struct definitions *definitions = replica->shards->definitions;
    struct list *requests = &definitions->requests;
    if (definitions->offer != NULL) {
        end_offer(replica);
    }
    if (definitions->offer == NULL && replica->shards->state.number != SHARD_FIRST &&
        shards_is_leading(replica)) {
        begin_offer(replica);
    }
    for (struct list *link = requests->next; link != requests; link = link->next) {
        struct definition_request *request = LIST_MEMBER(link, struct definition_request, link);
        if (replica->now_ms >= request->until_ms || is_too_large(request)) {
            continue;
        }
        uint64_t lag_ms = shard_lag_ms(replica, SHARD_FIRST, NULL);
        if (replica->now_ms >= request->resend_ms + lag_ms) {
            send_call(replica, request);
        }
        shards_wake_at(replica, min_u64(request->resend_ms + lag_ms, request->until_ms));
    }
}
