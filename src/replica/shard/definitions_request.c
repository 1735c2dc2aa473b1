/* definitions_request.c -- takes a command of this node to shard 0, and waits until all shards have
 * a change. The reports of the shards' leaders show that, and a waiting node asks for them.
 */
#include "replica/shard/definitions_internal.h"

#include "base/level.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "command/scripting/script_store.h"
#include "replica/call/calls.h"
#include "script/digest.h"

/* The longest time that SCRIPT LOAD waits for the other shards. */
enum { SCRIPT_WAIT_MS = 1000 };

bool definitions_are_awaited(const struct replica *replica)
{
    const struct shard_state *state = &replica->shards->state;
    if (shards_is_unopened(replica->shards)) {
        return true;
    }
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
    if (definitions_are_awaited(replica) || text.size > DEFINITIONS_SCRIPT_BYTES_MAX ||
        would_wait_in_vain(replica) || calls_is_shard_stalled(replica, SHARD_FIRST)) {
        return false;
    }
    char digest[SCRIPT_DIGEST_BYTES];
    script_digest(text, digest);
    /* Some client libraries load their scripts on every connection. */
    return !definitions_have_script(replica, digest) &&
           (shards->state.number == SHARD_FIRST ||
            shards_silent_ms(replica, SHARD_FIRST) <= SHARD_SILENT_MS_MAX);
}

/* ---- Requests ---- */

bool definitions_go_by_call(const struct replica *replica, const struct command *command,
                            bool is_for_shard)
{
    bool has_level = replica->shards->state.number == SHARD_FIRST
                         ? keyspace_level(replica->keyspace) >= LEVEL_DEFINITION_CALLS
                         : shard_identity_generation(replica, SHARD_FIRST) != 0;
    return !replica->shards->is_restoring &&
           (has_level || (!is_for_shard && command->id != COMMAND_QUORUM_SET));
}

static struct definition_request *add_request(struct replica *replica)
{
    struct definition_request *request = mem_alloc_zeroed(1, sizeof(*request));
    request->until_ms = replica->now_ms + replica->options.request_timeout_ms;
    list_push_back(&replica->shards->definitions->requests, &request->link);
    replica->has_new_requests = true;
    shards_wake_at(replica, replica->now_ms);
    return request;
}

void definitions_note_reply(struct definition_request *request, struct slice reply, uint64_t index)
{
    buf_append_slice(&request->reply, reply);
    request->index = index;
    request->lacking = reply.bytes[0] == '-' ? SHARD_NONE : SHARD_FIRST;
    request->attempts = 0;
    request->due_ms = 0;
}

struct definition_request *definitions_begin_wait(struct replica *replica, struct slice reply,
                                                  uint64_t index)
{
    struct definition_request *request = add_request(replica);
    definitions_note_reply(request, reply, index);
    return request;
}

struct definition_request *definitions_begin_request(struct replica *replica,
                                                     const struct given_command *given)
{
    const struct command *command = command_lookup_words(given->arguments, given->arguments_count);
    struct definition_request *request = add_request(replica);
    if (definitions_go_by_call(replica, command, given->database == BATCH_IS_FOR_SHARD)) {
        batch_put_command_with(&request->command, given->database, given->arguments,
                               given->arguments_count, &(struct command_tail){.user = given->user});
    } else {
        request->id = shards_new_request(replica);
        buf_append_slice(&request->user,
                         given->user.bytes == NULL ? SLICE_LITERAL("default") : given->user);
        bytes_put_slices(&request->command, given->arguments, given->arguments_count);
    }
    if (buf_size(&request->command) > DEFINITIONS_COMMAND_BYTES_MAX) {
        definitions_note_reply(request, SLICE_LITERAL("-" DEFINITIONS_TOO_LARGE "\r\n"), 0);
    }
    return request;
}

struct definition_request *definitions_begin_load(struct replica *replica, struct slice text)
{
    const struct slice words[] = {SLICE_LITERAL("SCRIPT"), SLICE_LITERAL("LOAD"), text};
    const struct given_command given = {
        .arguments_count = 3, .arguments = words, .user = SLICE_LITERAL("")};
    struct definition_request *request = definitions_begin_request(replica, &given);
    request->loads_script = true;
    request->until_ms = min_u64(request->until_ms, replica->now_ms + SCRIPT_WAIT_MS);
    return request;
}

void definitions_end_request(struct definition_request *request)
{
    if (request != NULL) {
        list_remove(&request->link);
        buf_deinit(&request->user);
        calls_close(request->call);
        buf_deinit(&request->command);
        buf_deinit(&request->reply);
        mem_free(request);
    }
}

/* A call that has provably not run, for example because of a lock, is followed by another. */
static void drive_call(struct replica *replica, struct definition_request *request)
{
    const struct call_answer *answer = calls_answer(request->call);
    if (request->call == NULL && replica->now_ms >= request->due_ms &&
        calls_can_reach(replica, SHARD_FIRST)) {
        request->call = calls_open(replica, SHARD_FIRST, false, NULL);
        request->may_have_run = true;
        calls_send(replica, request->call,
                   &(struct call){.kind = CALL_RUN, .commands = buf_slice(&request->command)},
                   request->until_ms);
    } else if (answer != NULL && answer->replies.size > 0) {
        definitions_note_reply(request, answer->replies, answer->index);
    } else if (answer != NULL && answer->outcome >= CALL_MOVED && answer->outcome != CALL_LOST &&
               answer->outcome != CALL_UNKNOWN) {
        calls_close(request->call);
        request->call = NULL;
        request->may_have_run = false;
    }
    if (replica->now_ms >= request->due_ms && buf_size(&request->reply) == 0) {
        request->due_ms = replica->now_ms + SHARD_RESEND_MS;
    }
}

uint32_t definitions_find_lacking(const struct replica *replica, uint64_t version, uint32_t from)
{
    const struct shards *shards = replica->shards;
    const struct shard_status *first = shards_status(replica, SHARD_FIRST);
    uint64_t history = first == NULL ? 0 : first->definitions_history;
    for (uint32_t i = from; i < LIMIT_SHARDS; i++) {
        const struct shard_status *status = shards_status(replica, i);
        bool has_it = i == shards->state.number
                          ? shards->state.definitions >= version
                          : status != NULL && status->definitions >= version &&
                                (history == 0 || status->definitions_history == history);
        if (shards->catalog->shards[i].exists && !has_it) {
            return i;
        }
    }
    return SHARD_NONE;
}

/* The first report of shard 0 that covers the command's entry has the version to wait for. */
static void watch_shards(struct replica *replica, struct definition_request *request)
{
    enum { DOUBLINGS_MAX = 7 };
    const struct shard_state *state = &replica->shards->state;
    const struct shard_status *first = shards_status(replica, SHARD_FIRST);
    if (request->version == 0 && state->number == SHARD_FIRST) {
        request->version = replica->applied_index >= request->index ? state->definitions : 0;
    } else if (request->version == 0 && first != NULL && first->index >= request->index) {
        request->version = first->definitions;
    }
    uint64_t version = request->version == 0 ? UINT64_MAX : request->version;
    request->lacking = definitions_find_lacking(replica, version, SHARD_FIRST);
    if (replica->now_ms < request->due_ms) {
        return;
    }
    for (uint32_t i = request->lacking; i != SHARD_NONE;
         i = definitions_find_lacking(replica, version, i + 1)) {
        if (i != state->number) {
            shard_send_begin(replica, SHARD_MESSAGE_ASK, i, slice_of(NULL, 0));
            shard_send_to_leader(replica, i, request->attempts);
        }
    }
    request->due_ms = replica->now_ms + (1u << min_u64(request->attempts++, DOUBLINGS_MAX));
}

static bool awaits_stalled_shard(const struct replica *replica,
                                 const struct definition_request *request)
{
    return buf_size(&request->reply) > 0
               ? calls_is_shard_stalled(replica, request->lacking)
               : !request->may_have_run && calls_is_shard_stalled(replica, SHARD_FIRST);
}

enum definition_outcome definitions_hear(struct replica *replica,
                                         const struct definition_request *request,
                                         struct reply *reply)
{
    bool has_run = buf_size(&request->reply) > 0;
    if (has_run && request->lacking == SHARD_NONE) {
        buf_append_slice(reply->out, buf_slice(&request->reply));
        return DEFINITION_DONE;
    }
    const bool is_hopeless = awaits_stalled_shard(replica, request);
    if (replica->now_ms < request->until_ms && !is_hopeless) {
        return DEFINITION_WAITS;
    }
    if (request->loads_script) {
        replica->shards->definitions->load_failed_ms = replica->now_ms;
        replica->shards->definitions->load_lacking = request->lacking;
    }
    if (has_run) {
        reply_error_format(reply,
                           "UNKNOWN shard 0 has made the change, but shard %u has not confirmed "
                           "it. That shard gets it as soon as it has a leader and can be reached",
                           request->lacking);
        return DEFINITION_PARTLY;
    }
    if (request->may_have_run) {
        reply_error(reply, "UNKNOWN shard 0 has not confirmed the change in time. If it makes the "
                           "change, all shards get it");
        return DEFINITION_UNKNOWN;
    }
    reply_error_format(reply,
                       "CLUSTERDOWN shard 0 keeps the users, functions, scripts and options, and "
                       "it %s. The command was not run",
                       is_hopeless ? shard_obstacle_text(OBSTACLE_DISK_HANGS)
                                   : "has no leader or cannot be reached");
    return DEFINITION_NOT_DONE;
}

/* ---- Scripts that were loaded on this shard ---- */

static void end_offer(struct replica *replica)
{
    struct definitions *definitions = replica->shards->definitions;
    const struct definition_request *offer = definitions->offer;
    bool is_taken = offer->version != 0 && replica->shards->state.definitions >= offer->version;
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

/* A signal in every turn would keep waking the clients that wait for other requests. */
static void signal_outcome(struct replica *replica, struct definition_request *request,
                           bool has_one)
{
    if (has_one && !request->is_signalled) {
        replica_signal(replica, SIGNAL_SHARD_REPLY);
    }
    request->is_signalled = has_one;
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
        if (replica->now_ms >= request->until_ms || request->lacking == SHARD_NONE ||
            (buf_size(&request->reply) == 0 && awaits_stalled_shard(replica, request))) {
            signal_outcome(replica, request, true);
            continue;
        }
        if (buf_size(&request->reply) == 0 && request->id == 0) {
            drive_call(replica, request);
        } else if (buf_size(&request->reply) == 0 && replica->now_ms >= request->due_ms) {
            definitions_send_message(replica, request);
        }
        if (buf_size(&request->reply) > 0 && request->lacking != SHARD_NONE) {
            watch_shards(replica, request);
        }
        signal_outcome(replica, request,
                       request->lacking == SHARD_NONE || awaits_stalled_shard(replica, request));
        shards_wake_at(replica, min_u64(request->due_ms, request->until_ms));
    }
}
